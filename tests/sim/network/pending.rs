//! Matches responses to requests that are sent outside the peer links: joins and webhook deliveries.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use tokio::sync::oneshot;

/// The last request ID, and the waiting callers by request ID.
pub struct PendingRequests<T>(Mutex<(u64, BTreeMap<u64, oneshot::Sender<T>>)>);

impl<T> Default for PendingRequests<T> {
    fn default() -> PendingRequests<T> {
        PendingRequests(Mutex::default())
    }
}

impl<T> PendingRequests<T> {
    /// Calls `send` with a new request ID and waits for the response. Returns `None` on a timeout.
    pub async fn request(&self, send: impl FnOnce(u64), timeout: Duration) -> Option<T> {
        let (sender, receiver) = oneshot::channel();
        let id = {
            let mut pending = self.lock();
            pending.0 += 1;
            let id = pending.0;
            pending.1.insert(id, sender);
            id
        };
        send(id);
        let result = tokio::time::timeout(timeout, receiver).await;
        self.lock().1.remove(&id);
        result.ok()?.ok()
    }

    /// Passes a response to its caller, if the caller is still waiting.
    pub fn complete(&self, id: u64, response: T) {
        let sender = self.lock().1.remove(&id);
        if let Some(sender) = sender {
            let _ = sender.send(response);
        }
    }

    fn lock(&self) -> MutexGuard<'_, (u64, BTreeMap<u64, oneshot::Sender<T>>)> {
        self.0.lock().expect("lock poisoned")
    }
}
