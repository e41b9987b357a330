//! Routes session messages to local and remote owners.
//!
//! `Gone` messages that cannot be sent yet are retried, because the ledger would otherwise keep the connection.

use bytes::Bytes;
use metrics::counter;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;
use tokio::sync::Notify;

use super::schedule::Schedule;
use crate::interfaces::owners::{Owner, Owners};
use crate::interfaces::peers::{Lane, NodeId, Peers, Service};
use crate::ledger::model::ids::ShardId;
use crate::session::limits::Limits;
use crate::session::messages::{Item, ToOwner};
use crate::session::owner::edge_sender::EdgeSender;
use crate::session::owner::registry::Registry;
use crate::session::wire::SessionMessage;
use crate::telemetry::names;
use crate::util::clock;

/// Routing state shared by all sessions of this node.
pub struct Routes {
    pub owners: Arc<dyn Owners>,
    pub peers: Arc<dyn Peers>,
    pub registry: Arc<Registry>,
    pub limits: Arc<Limits>,
    /// The name of this node.
    pub node: String,
    pub schedule: Schedule,
    me: NodeId,
    started_at: Instant,
    woken: Notify,
    pending_detaches: Mutex<VecDeque<PendingDetach>>,
}

struct PendingDetach {
    shard: ShardId,
    gone: ToOwner,
}

impl Routes {
    #[must_use]
    pub fn new(owners: Arc<dyn Owners>, peers: Arc<dyn Peers>, registry: Arc<Registry>, node: String, shard_count: u16) -> Routes {
        let (me, limits) = (owners.me(), registry.limits());
        let (started_at, woken, pending_detaches) = (clock::monotonic(), Notify::new(), Mutex::default());
        Routes { owners, peers, registry, limits, node, schedule: Schedule::new(shard_count), me, started_at, woken, pending_detaches }
    }

    /// Sends a message to an owner. A local owner is called directly on this thread.
    ///
    /// # Errors
    /// The items that an owner would return when rejecting the message.
    pub fn send(&self, to: NodeId, sender: &dyn Fn() -> Arc<dyn EdgeSender>, message: ToOwner) -> Result<(), Vec<Item>> {
        if to == self.me {
            return self.registry.take(self.me, sender, message);
        }
        let envelope = if matches!(message, ToOwner::Attach { .. }) {
            SessionMessage::ToOwnerAt { sent_at_ms: clock::monotonic_ms(), message }
        } else {
            SessionMessage::ToOwner(message)
        };
        self.peers.tell(to, Lane::Session, Service::Session, Bytes::from(envelope.encode())).map_err(|_| vec![Item::NotNow])
    }

    /// Sends `Gone` to the shard's current owner, now or as soon as one is reachable. A new owner needs it too, because
    /// it may have accepted a delayed attach after its takeover.
    pub(super) fn detach(&self, shard: ShardId, gone: ToOwner) {
        let send_to = |owner: Owner| self.send(owner.node, &|| unreachable!("a detach needs no sender"), gone.clone());
        if self.owners.owner_of(shard).is_none_or(|owner| send_to(owner).is_err()) {
            self.queue_detach(PendingDetach { shard, gone });
        }
    }

    /// Retries the pending `Gone` messages.
    pub(crate) fn send_queued_detaches(&self) {
        let waiting = std::mem::take(&mut *self.pending_detaches.lock().unwrap_or_else(PoisonError::into_inner));
        for PendingDetach { shard, gone } in waiting {
            self.detach(shard, gone);
        }
    }

    fn queue_detach(&self, detach: PendingDetach) {
        let mut waiting = self.pending_detaches.lock().unwrap_or_else(PoisonError::into_inner);
        if waiting.len() >= self.limits.connections_max {
            // The ledger keeps that device attached until it reconnects or the shard changes owner.
            waiting.pop_front();
            counter!(names::SESSION_DROPPED_TOTAL, "reason" => "gone").increment(1);
        }
        waiting.push_back(detach);
    }

    /// Converts `moment` to ms since the routes were created.
    #[must_use]
    pub fn ms(&self, moment: Instant) -> u64 {
        u64::try_from(moment.saturating_duration_since(self.started_at).as_millis()).unwrap_or(u64::MAX)
    }

    /// Wakes the maintenance task because a session needs to attach.
    pub fn wake(&self) {
        self.woken.notify_one();
    }

    /// Waits for [`Routes::wake`].
    pub(crate) async fn woken(&self) {
        self.woken.notified().await;
    }
}
