//! The table of this node's sessions. It routes owner messages to them. One background task re-attaches them when
//! owners change and handles their timeouts.

use dashmap::DashMap;
use metrics::gauge;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;
use tokio::sync::watch;

use super::hello::VerifiedHello;
use super::outbox::Outbox;
use super::routes::Routes;
use super::session_handle::SessionHandle;
use crate::interfaces::calls::CallError;
use crate::interfaces::owners::Owner;
use crate::ledger::model::command::Departure;
use crate::ledger::model::ids::{ConnectionId, ShardId};
use crate::ledger::model::time::Millis;
use crate::runtime::admission::attaches::AttachEnd;
use crate::session::messages::{ToEdge, ToOwner};
use crate::telemetry::names;
use crate::util::clock;

/// Maximum and minimum interval between maintenance passes.
const MAINTENANCE_INTERVAL_MAX: Duration = Duration::from_millis(200);
const MAINTENANCE_INTERVAL_MIN: Duration = Duration::from_millis(10);
/// Number of sessions processed before yielding to other tasks.
const SESSIONS_PER_YIELD: usize = 128;

/// All sessions of this node.
pub struct Sessions {
    routes: Arc<Routes>,
    handles: DashMap<ConnectionId, Arc<SessionHandle>>,
    /// The owner of each shard during the last maintenance pass.
    last_owners: Mutex<Vec<Option<Owner>>>,
}

impl Sessions {
    /// Creates an empty table. The caller must run [`Sessions::run_maintenance`].
    #[must_use]
    pub fn new(routes: Routes) -> Arc<Sessions> {
        let last_owners = Mutex::new(routes.schedule.shards().map(|_| None).collect());
        Arc::new(Sessions { routes: Arc::new(routes), handles: DashMap::new(), last_owners })
    }

    /// Opens a session for a verified hello, and attaches it as soon as its shard has an owner.
    /// `idle` is the hello's `idle_ms`.
    pub(crate) fn open(&self, outbox: Arc<dyn Outbox>, verified: VerifiedHello, idle: Option<Millis>) -> Arc<SessionHandle> {
        let handle = SessionHandle::new(Arc::clone(&self.routes), outbox, verified, idle);
        // Insert before looking up the owner, so that the maintenance task sees the session if the owner changes.
        self.handles.insert(handle.connection, Arc::clone(&handle));
        handle.maintain_now();
        handle
    }

    /// Removes the session of a connection that ended.
    pub fn close(&self, handle: &SessionHandle, departure: Departure) {
        self.handles.remove(&handle.connection);
        handle.close(departure);
    }

    /// Forwards a message that a device posted outside its connection to the owner.
    ///
    /// # Errors
    /// [`CallError::Unavailable`] if no owner is reachable.
    pub fn post(&self, message: ToOwner) -> Result<(), CallError> {
        debug_assert!(matches!(message, ToOwner::Posted { .. } | ToOwner::NewToken { .. } | ToOwner::RevokeLinks { .. }));
        let owner = self.routes.owners.owner_of(self.routes.owners.shard_of(message.user())).ok_or(CallError::Unavailable)?;
        let sent = self.routes.send(owner.node, &|| unreachable!("posted messages need no sender"), message);
        sent.map_err(|_| CallError::Unavailable)
    }

    /// Routes a message from another node to its session. Drops it if the session is gone.
    pub fn take(&self, to_edge: ToEdge) {
        if let Some(handle) = self.get(to_edge.attempt.connection) {
            handle.receive_remote(to_edge);
        }
    }

    /// Whether the client of a connection holds a delivery.
    pub(crate) fn is_holding(&self, connection: ConnectionId) -> bool {
        self.get(connection).is_some_and(|handle| handle.is_holding())
    }

    /// Runs maintenance until the table is dropped. Spawn once per node.
    pub(crate) async fn run_maintenance(sessions: Weak<Sessions>) {
        let Some(mut changed) = sessions.upgrade().map(|sessions| sessions.routes.owners.changed()) else { return };
        loop {
            let Some(strong) = sessions.upgrade() else { return };
            let wait = strong.maintain_once().await;
            let routes = Arc::clone(&strong.routes);
            drop(strong);
            tokio::time::sleep(MAINTENANCE_INTERVAL_MIN).await;
            tokio::select! {
                () = tokio::time::sleep(wait.saturating_sub(MAINTENANCE_INTERVAL_MIN)) => {}
                () = owners_changed(&mut changed) => {}
                () = routes.woken() => {}
            }
        }
    }

    /// Processes the sessions whose owner changed, whose deadline passed or whose turn has come. Returns the delay
    /// until the next pass.
    pub(crate) async fn maintain_once(&self) -> Duration {
        let (schedule, now_ms) = (&self.routes.schedule, self.routes.ms(clock::monotonic()));
        let (owners, has_changed) = self.poll_owners();
        let mut due: Vec<_> =
            schedule.take_due(now_ms).into_iter().filter_map(|(ms, id)| self.get(id).filter(|handle| handle.take_deadline(ms))).collect();
        if has_changed.contains(&true) {
            due.extend(self.handles.iter().filter(|handle| has_changed[usize::from(handle.shard().0)]).map(|handle| Arc::clone(&handle)));
        }
        for chunk in due.chunks(SESSIONS_PER_YIELD) {
            chunk.iter().for_each(|handle| handle.maintain(owners[usize::from(handle.shard().0)]));
            tokio::task::yield_now().await;
        }
        self.routes.send_queued_detaches();
        for shard in schedule.shards() {
            self.start_turns(shard).await;
        }
        let waiting_count = schedule.waiting_count();
        gauge!(names::ATTACHES_WAITING).set(waiting_count as f64);
        let next_ms = if waiting_count > 0 { now_ms } else { schedule.next_ms() };
        Duration::from_millis(next_ms.saturating_sub(now_ms)).min(MAINTENANCE_INTERVAL_MAX)
    }

    /// Gives a shard's free slots to the sessions that wait to attach.
    async fn start_turns(&self, shard: ShardId) {
        let slots = || self.routes.schedule.attach_slots(shard);
        // Sessions that arrive meanwhile wait for the next pass, so that this one ends.
        let waiting_count = slots().waiting_count();
        for started_count in 1..=waiting_count {
            let Some((ticket, connection)) = slots().take_for_next() else { return };
            match self.get(connection).filter(|handle| handle.take_turn(shard, ticket)) {
                Some(handle) => handle.maintain_now(),
                None => slots().release(AttachEnd::Cancelled),
            }
            if started_count.is_multiple_of(SESSIONS_PER_YIELD) {
                tokio::task::yield_now().await;
            }
        }
    }

    /// Returns a clone, so that the caller does not hold the table's lock.
    fn get(&self, connection: ConnectionId) -> Option<Arc<SessionHandle>> {
        self.handles.get(&connection).map(|handle| Arc::clone(&handle))
    }

    /// Returns each shard's owner, and whether it changed since the last call.
    fn poll_owners(&self) -> (Vec<Option<Owner>>, Vec<bool>) {
        let mut last_owners = self.last_owners.lock().unwrap_or_else(PoisonError::into_inner);
        let owners: Vec<Option<Owner>> = (0..last_owners.len())
            .map(|shard| self.routes.owners.owner_of(ShardId(u16::try_from(shard).expect("the shard count fits in a u16"))))
            .collect();
        let has_changed = owners.iter().zip(last_owners.iter()).map(|(now, before)| now != before).collect();
        last_owners.clone_from(&owners);
        (owners, has_changed)
    }

    #[must_use]
    pub fn count(&self) -> usize {
        self.handles.len()
    }
}

/// Waits for an owner change. Never completes if the sender is dropped.
async fn owners_changed(changed: &mut watch::Receiver<u64>) {
    if changed.changed().await.is_err() {
        std::future::pending().await
    }
}

#[cfg(test)]
mod tests;
