//! The sessions of this node: takes new ones in, brings owners' words to them, and has one task tend them: attach them anew when owners change, and do what is due.

use dashmap::DashMap;
use metrics::counter;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;
use tokio::sync::watch;

use super::admission::Admitted;
use super::client_queue::ClientQueue;
use super::outbox::Outbox;
use super::routes::Routes;
use super::session_handle::SessionHandle;
use crate::clock;
use crate::ledger::model::command::Departure;
use crate::ledger::model::ids::{ConnectionId, DeviceId, ShardId, UserId};
use crate::ports::calls::CallError;
use crate::ports::owners::Owner;
use crate::ports::session::{ToEdge, ToOwner};
use crate::telemetry::names;

/// How often all are looked at; what is due sooner is seen to sooner, but for this.
const TEND_EVERY: Duration = Duration::from_millis(200);
const TEND_AT_MOST_EVERY: Duration = Duration::from_millis(10);
/// After so many, others get their turn on the thread.
const CHUNK: usize = 128;

/// See the head of the file.
pub struct Sessions {
    routes: Arc<Routes>,
    handles: DashMap<ConnectionId, Arc<SessionHandle>>,
    /// The owners of all shards, as they were when the sessions were tended last.
    seen: Mutex<Vec<Option<Owner>>>,
}

impl Sessions {
    /// None yet. [`Sessions::tend`] must run.
    #[must_use]
    pub fn new(routes: Routes, shard_count: u16) -> Arc<Sessions> {
        let seen = Mutex::new(vec![None; usize::from(shard_count)]);
        Arc::new(Sessions { routes: Arc::new(routes), handles: DashMap::new(), seen })
    }

    /// Takes an admitted hello to its owner; where there is none now, as soon as there is.
    pub fn open(&self, outbox: Arc<dyn Outbox>, admitted: Admitted) -> Arc<SessionHandle> {
        let handle = SessionHandle::new(Arc::clone(&self.routes), outbox, admitted);
        // Before its owner is looked up, so that who tends sees it if that changes.
        self.handles.insert(handle.connection, Arc::clone(&handle));
        handle.tend_now();
        handle
    }

    /// A connection is over.
    pub fn close(&self, handle: &SessionHandle, departure: Departure) {
        self.handles.remove(&handle.connection);
        handle.close(departure);
    }

    /// What a device said without its connection, for its owner.
    ///
    /// # Errors
    /// [`CallError::Unavailable`]: there is no owner now that can be told.
    pub fn post(&self, message: ToOwner) -> Result<(), CallError> {
        debug_assert!(matches!(message, ToOwner::Posted { .. } | ToOwner::NewToken { .. }));
        let owner = self.routes.owners.owner_of(self.routes.owners.shard_of(message.user())).ok_or(CallError::Unavailable)?;
        let sent = self.routes.send(owner.node, &|| unreachable!("what is posted needs no sender"), message);
        sent.map_err(|_| CallError::Unavailable)
    }

    /// Brings words of another node to their session. Who is gone hears nothing.
    pub fn take(&self, words: ToEdge) {
        let handle = self.handles.get(&words.attempt.connection).map(|handle| Arc::clone(&handle));
        if let Some(handle) = handle {
            handle.take_letter(words);
        }
    }

    /// Tends the sessions until the table is dropped. One task per node, on any runtime with timers, away from the connections.
    pub async fn tend(sessions: Weak<Sessions>) {
        let Some(mut changed) = sessions.upgrade().map(|sessions| sessions.routes.owners.changed()) else { return };
        loop {
            let Some(strong) = sessions.upgrade() else { return };
            let wait = strong.tend_once().await;
            let routes = Arc::clone(&strong.routes);
            drop(strong);
            tokio::time::sleep(TEND_AT_MOST_EVERY).await;
            tokio::select! {
                () = tokio::time::sleep(wait.saturating_sub(TEND_AT_MOST_EVERY)) => {}
                () = owners_changed(&mut changed) => {}
                () = routes.woken() => {}
            }
        }
    }

    /// Looks at those whose owner has changed, and at those that are due. Tells when to look again.
    pub async fn tend_once(&self) -> Duration {
        let now_ms = self.routes.ms(clock::monotonic());
        let (owners, has_changed) = self.look_at_owners();
        let mut next_ms = u64::MAX;
        let mut due = Vec::new();
        for handle in &self.handles {
            let shard = usize::from(handle.shard.0);
            if has_changed[shard] || handle.due_ms() <= now_ms {
                due.push(Arc::clone(&handle));
            } else {
                next_ms = next_ms.min(handle.due_ms());
            }
        }
        for chunk in due.chunks(CHUNK) {
            for handle in chunk {
                handle.tend(owners[usize::from(handle.shard.0)]);
                next_ms = next_ms.min(handle.due_ms());
            }
            tokio::task::yield_now().await;
        }
        self.routes.say_goodbyes();
        Duration::from_millis(next_ms.saturating_sub(now_ms)).min(TEND_EVERY)
    }

    /// All owners of now, and for each shard whether it has another one than when that was asked last.
    fn look_at_owners(&self) -> (Vec<Option<Owner>>, Vec<bool>) {
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let owners: Vec<Option<Owner>> = (0..seen.len())
            .map(|shard| self.routes.owners.owner_of(ShardId(u16::try_from(shard).expect("shards are counted by a u16"))))
            .collect();
        let has_changed = owners.iter().zip(seen.iter()).map(|(now, before)| now != before).collect();
        seen.clone_from(&owners);
        (owners, has_changed)
    }

    /// How many there are.
    #[must_use]
    pub fn count(&self) -> usize {
        self.handles.len()
    }
}

/// Never, where nobody can change owners any more.
async fn owners_changed(changed: &mut watch::Receiver<u64>) {
    if changed.changed().await.is_err() {
        std::future::pending().await
    }
}

/// See the head of the file.
pub struct OpenSession {
    pub user: UserId,
    pub device: DeviceId,
    /// How the connection ends, if it ends now.
    pub departure: Departure,
    pub handle: Arc<SessionHandle>,
    sessions: Arc<Sessions>,
}

impl OpenSession {
    /// Takes an admitted hello to its owner.
    #[must_use]
    pub fn attach(sessions: &Arc<Sessions>, queue: &Arc<ClientQueue>, mut admitted: Admitted) -> OpenSession {
        // Its client may have given up this connection, and opened another one, before the hello came.
        admitted.attach.waited = queue.hello_waited(clock::monotonic_ms());
        queue.renew(admitted.expires_at_ms);
        queue.greeted();
        counter!(names::CONNECTIONS_OPENED_TOTAL, "kind" => queue.kind.word()).increment(1);
        let (user, device) = (admitted.user.clone(), admitted.attach.device.clone());
        let outbox: Arc<dyn Outbox> = queue.clone();
        let handle = sessions.open(outbox, admitted);
        OpenSession { user, device, departure: Departure::Lost, handle, sessions: Arc::clone(sessions) }
    }
}

impl Drop for OpenSession {
    fn drop(&mut self) {
        self.sessions.close(&self.handle, self.departure);
    }
}

#[cfg(test)]
mod tests;
