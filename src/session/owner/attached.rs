//! A user actor's attached connections, on any node. Searches are linear because a user has few devices.

use std::sync::Arc;

use super::edge_sender::{EdgeSender, NotDelivered};
use super::work::AttachRequest;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::command::{By, Visibility};
use crate::ledger::model::engagement::Targets;
use crate::ledger::model::ids::{ConnectionId, DeviceId, ShardId};
use crate::ledger::model::time::Millis;
use crate::session::messages::{Attempt, DeviceMessage, Item, ToEdge};
use crate::util::clock;

/// A connection that an edge asked to attach. If it is dropped without being released, its actor has died, and the drop
/// asks the edge to re-attach.
pub(crate) struct AttachedConnection {
    pub connection: ConnectionId,
    pub device: DeviceId,
    /// The node that holds the socket.
    pub node: NodeId,
    attempt: u32,
    shard: ShardId,
    term: u64,
    sender: Arc<dyn EdgeSender>,
    has_left: bool,
    /// The ledger has accepted this attach. Earlier effects are ignored, because the ledger repeats them with the
    /// attach.
    pub is_attached: bool,
    /// The `iat` of this attach's token in seconds since the epoch, or 0 if absent.
    issued_at: u64,
    /// This attach replaces one with an older token.
    is_renewal: bool,
    /// The visibility that the device last reported.
    pub visibility: Visibility,
    /// A `Visible` command is in flight.
    pub has_visibility_in_flight: bool,
    /// When the user last used the device or made it visible, by [`use_time_ms`].
    used_at_ms: i64,
    /// Per-user sequence numbers that order those uses and when connections connected.
    visible_order: u64,
    connect_order: u64,
}

impl AttachedConnection {
    /// Creates the entry for an attach that is about to be proposed.
    pub fn new(shard: ShardId, request: &AttachRequest) -> AttachedConnection {
        let AttachRequest { node, sender, term, attempt, attach, messages } = request;
        let idle = messages.iter().find_map(DeviceMessage::idle).unwrap_or_default();
        AttachedConnection {
            connection: attach.connection,
            device: attach.device.clone(),
            node: *node,
            attempt: *attempt,
            shard,
            term: *term,
            sender: Arc::clone(sender),
            has_left: false,
            is_attached: false,
            issued_at: attach.issued_at,
            is_renewal: false,
            visibility: attach.visibility,
            has_visibility_in_flight: false,
            used_at_ms: use_time_ms(idle),
            visible_order: 0,
            connect_order: 0,
        }
    }

    pub fn attempt(&self) -> Attempt {
        Attempt { connection: self.connection, number: self.attempt }
    }

    /// Whether the connection uses a link's token. Such a connection is not presence.
    pub fn is_link(&self) -> bool {
        self.device.link_campaign().is_some()
    }

    /// Returns the author of this connection's acks and dismisses. The ledger checks the token for sign-out on attach,
    /// and on each ack until the attach is accepted.
    pub fn by(&self) -> By {
        // A token without `iat` gets 1, which predates every sign-out.
        let issued_at = if self.is_attached { 0 } else { self.issued_at.max(1) };
        By { device: self.device.clone(), connection: Some(self.connection), issued_at }
    }

    /// Sends items to the connection's edge.
    ///
    /// # Errors
    /// [`NotDelivered`].
    pub fn send(&self, items: Vec<Item>) -> Result<(), NotDelivered> {
        self.sender.deliver(ToEdge { attempt: self.attempt(), shard: self.shard, term: self.term, items })
    }

    /// Drops the connection without notifying its edge.
    pub fn leave(mut self) {
        self.has_left = true;
    }

    /// Drops the connection and asks its edge to re-attach. Returns a handle for retrying if the request was not sent.
    pub fn request_reattach(mut self) -> Option<PendingReattach> {
        self.has_left = true;
        let reattach = PendingReattach {
            sender: Arc::clone(&self.sender),
            to_edge: reattach_request(self.attempt(), self.shard, self.term),
            tries: 0,
        };
        reattach.send()
    }
}

/// Returns the time of a use on the monotonic clock. It is negative for a use before that clock began.
fn use_time_ms(idle: Millis) -> i64 {
    0_i64.saturating_add_unsigned(clock::monotonic_ms()).saturating_sub_unsigned(idle.0)
}

impl std::fmt::Debug for AttachedConnection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "AttachedConnection({} {})", self.connection, self.attempt)
    }
}

impl Drop for AttachedConnection {
    fn drop(&mut self) {
        if !self.has_left {
            // A failed send means that the link is down. The edge re-attaches when it is back up.
            let _ = self.send(vec![Item::NotNow]);
        }
    }
}

/// A re-attach request that could not be sent to an edge yet.
pub(crate) struct PendingReattach {
    sender: Arc<dyn EdgeSender>,
    to_edge: ToEdge,
    tries: u32,
}

impl PendingReattach {
    /// Returns the number of failed sends.
    pub fn tries(&self) -> u32 {
        self.tries
    }

    /// Sends the request. Returns it if it must be retried.
    pub fn send(self) -> Option<PendingReattach> {
        match self.sender.deliver(self.to_edge.clone()) {
            Err(NotDelivered::NotSent) => Some(PendingReattach { tries: self.tries + 1, ..self }),
            Ok(()) | Err(NotDelivered::Cut) => None,
        }
    }
}

/// Builds the message that asks an edge to re-attach.
pub(crate) fn reattach_request(attempt: Attempt, shard: ShardId, term: u64) -> ToEdge {
    ToEdge { attempt, shard, term, items: vec![Item::NotNow] }
}

/// All connections of one user.
#[derive(Debug, Default)]
pub(crate) struct AttachedConnections {
    all: Vec<AttachedConnection>,
    order: u64,
}

impl AttachedConnections {
    /// Adds a connection, replacing an earlier attempt of it. Returns `false` if a later attempt already exists.
    pub fn add(&mut self, mut attached: AttachedConnection) -> bool {
        self.order += 1;
        (attached.connect_order, attached.visible_order) = (self.order, self.order);
        match self.all.iter().position(|earlier| earlier.connection == attached.connection) {
            Some(index) if self.all[index].attempt > attached.attempt => {
                attached.leave();
                return false;
            }
            Some(index) => {
                // A re-attach keeps the device's position in both orders.
                (attached.connect_order, attached.visible_order) = (self.all[index].connect_order, self.all[index].visible_order);
                attached.used_at_ms = self.all[index].used_at_ms;
                attached.is_renewal = attached.issued_at != self.all[index].issued_at;
                std::mem::replace(&mut self.all[index], attached).leave();
            }
            None => {
                // Most users have one device, so avoid over-allocating.
                self.all.reserve_exact(1);
                self.all.push(attached);
            }
        }
        true
    }

    pub fn remove(&mut self, connection: ConnectionId) -> Option<AttachedConnection> {
        let index = self.all.iter().position(|attached| attached.connection == connection)?;
        Some(self.all.swap_remove(index))
    }

    /// Removes and returns all connections.
    pub fn take(&mut self) -> Vec<AttachedConnection> {
        std::mem::take(&mut self.all)
    }

    /// Removes and returns the connections on `node`.
    pub fn take_of(&mut self, node: NodeId) -> Vec<AttachedConnection> {
        self.all.extract_if(.., |attached| attached.node == node).collect()
    }

    pub fn get(&self, connection: ConnectionId) -> Option<&AttachedConnection> {
        self.all.iter().find(|attached| attached.connection == connection)
    }

    pub fn get_mut(&mut self, connection: ConnectionId) -> Option<&mut AttachedConnection> {
        self.all.iter_mut().find(|attached| attached.connection == connection)
    }

    /// Returns the connection if `attempt` is its latest attempt.
    pub fn of_attempt(&self, attempt: Attempt) -> Option<&AttachedConnection> {
        self.get(attempt.connection).filter(|attached| attached.attempt == attempt.number)
    }

    /// Returns the newest connection of a device.
    pub fn of_device(&self, device: &DeviceId) -> Option<&AttachedConnection> {
        self.all.iter().filter(|attached| attached.device == *device).max_by_key(|attached| attached.connect_order)
    }

    /// Returns the accepted connections of the devices other than that of `connection`.
    pub fn of_other_devices(&self, connection: ConnectionId) -> impl Iterator<Item = ConnectionId> {
        let device = self.get(connection).map(|attached| &attached.device);
        self.all.iter().filter(move |other| other.is_attached && Some(&other.device) != device).map(|other| other.connection)
    }

    /// Whether the latest attach of any connection renews its token.
    pub fn has_renewal(&self) -> bool {
        self.all.iter().any(|attached| attached.is_renewal)
    }

    /// Returns the connections of links.
    pub fn links(&self) -> impl Iterator<Item = ConnectionId> {
        self.all.iter().filter(|attached| attached.is_link()).map(|attached| attached.connection)
    }

    /// Records a device's visibility. Returns whether a `Visible` command must be proposed now.
    pub fn show(&mut self, connection: ConnectionId, visibility: Visibility) -> bool {
        let Some(attached) = self.get_mut(connection) else { return false };
        let became_visible = visibility == Visibility::Visible && attached.visibility != Visibility::Visible;
        attached.visibility = attached.visibility.followed_by(visibility);
        // Only one command is in flight. When it completes, another follows if the visibility has changed again.
        let must_propose = !std::mem::replace(&mut attached.has_visibility_in_flight, true);
        if became_visible {
            self.mark_used(connection);
        }
        must_propose
    }

    /// Makes the connection the one that was used last.
    pub(super) fn mark_used(&mut self, connection: ConnectionId) {
        self.order += 1;
        let order = self.order;
        if let Some(attached) = self.get_mut(connection) {
            attached.used_at_ms = use_time_ms(Millis(0));
            attached.visible_order = order;
        }
    }

    /// Returns whether a device other than `device` has an accepted connection that is visible.
    pub(super) fn is_other_device_visible(&self, device: &DeviceId) -> bool {
        self.all.iter().any(|other| other.is_attached && other.visibility == Visibility::Visible && other.device != *device)
    }

    /// Returns the recipients of a notice. For `active`, that is the visible device that was used last or, if
    /// none is visible, the one that most recently connected.
    pub fn targets(&self, targets: Targets) -> Vec<ConnectionId> {
        let attached = || self.all.iter().filter(|attached| attached.is_attached && !attached.is_link());
        match targets {
            Targets::All => attached().map(|attached| attached.connection).collect(),
            Targets::Active => {
                let visible = attached()
                    .filter(|attached| attached.visibility == Visibility::Visible)
                    .max_by_key(|attached| (attached.used_at_ms, attached.visible_order));
                let chosen = visible.or_else(|| attached().max_by_key(|attached| attached.connect_order));
                chosen.map(|attached| attached.connection).into_iter().collect()
            }
        }
    }

    pub fn len(&self) -> usize {
        self.all.len()
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }
}
