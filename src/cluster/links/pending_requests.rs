//! Tracks the pending requests of one link. Their number is limited, and all fail immediately when the link ends.

use std::collections::HashMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use bytes::Bytes;
use tokio::sync::oneshot;

/// Pending requests by ID.
#[derive(Debug)]
pub struct PendingRequests {
    state: Mutex<PendingState>,
    count_max: usize,
}

#[derive(Debug)]
struct PendingState {
    /// `None` after the link has ended.
    waiting: Option<HashMap<u64, oneshot::Sender<Bytes>>>,
    last_id: u64,
}

impl PendingRequests {
    /// Allows at most `count_max` pending requests.
    #[must_use]
    pub fn new(count_max: usize) -> Arc<PendingRequests> {
        Arc::new(PendingRequests { state: Mutex::new(PendingState { waiting: Some(HashMap::new()), last_id: 0 }), count_max })
    }

    /// Registers a request. Returns `None` if the limit is reached or the link has ended.
    pub fn begin(self: &Arc<PendingRequests>) -> Option<PendingRequest> {
        let mut state = self.lock();
        let id = state.last_id + 1;
        let waiting = state.waiting.as_mut().filter(|waiting| waiting.len() < self.count_max)?;
        let (sender, receiver) = oneshot::channel();
        waiting.insert(id, sender);
        state.last_id = id;
        Some(PendingRequest { id, requests: Arc::clone(self), receiver })
    }

    /// Completes a request. A response to an unknown request is dropped.
    pub fn complete(&self, id: u64, body: Bytes) {
        if let Some(sender) = self.remove(id) {
            // The caller may just have given up.
            let _ = sender.send(body);
        }
    }

    /// Fails a request.
    pub fn fail(&self, id: u64) {
        drop(self.remove(id));
    }

    /// Fails all pending requests and rejects new ones.
    pub fn end(&self) {
        let waiting = self.lock().waiting.take();
        drop(waiting);
    }

    fn remove(&self, id: u64) -> Option<oneshot::Sender<Bytes>> {
        self.lock().waiting.as_mut()?.remove(&id)
    }

    fn lock(&self) -> MutexGuard<'_, PendingState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A pending request. Resolves to the response, or to `None` if the request failed. Dropping it frees its slot.
#[derive(Debug)]
pub struct PendingRequest {
    pub id: u64,
    requests: Arc<PendingRequests>,
    receiver: oneshot::Receiver<Bytes>,
}

impl Future for PendingRequest {
    type Output = Option<Bytes>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Bytes>> {
        Pin::new(&mut self.receiver).poll(context).map(Result::ok)
    }
}

impl Drop for PendingRequest {
    fn drop(&mut self) {
        self.requests.fail(self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_limited_and_freed_on_drop() {
        let requests = PendingRequests::new(2);
        let first = requests.begin().unwrap();
        let second = requests.begin().unwrap();
        assert!(requests.begin().is_none(), "third request exceeds the limit");
        assert_ne!(first.id, second.id);
        drop(first);
        assert!(requests.begin().is_some(), "slot was freed");
    }

    #[tokio::test]
    async fn link_end_fails_pending_requests() {
        let requests = PendingRequests::new(8);
        let completed = requests.begin().unwrap();
        let left = requests.begin().unwrap();
        requests.complete(completed.id, Bytes::from_static(b"yes"));
        requests.end();
        assert_eq!(completed.await, Some(Bytes::from_static(b"yes")));
        assert_eq!(left.await, None);
        assert!(requests.begin().is_none(), "link has ended");
    }
}
