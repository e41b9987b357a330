//! The attached connections of one user, as its actor knows them, on whichever nodes. Small: a user has a handful of devices.

use std::sync::Arc;

use super::edge_sender::{EdgeSender, NotDelivered};
use super::work::AttachRequest;
use crate::ledger::model::command::{By, Visibility};
use crate::ledger::model::engagement::Targets;
use crate::ledger::model::ids::{ConnectionId, DeviceId, ShardId};
use crate::ports::peers::NodeId;
use crate::ports::session::{Attempt, Item, ToEdge};

/// A connection that an edge asked to attach. Dropped without having been let go of, it tells its edge to ask anew: its actor died.
pub struct AttachedConnection {
    pub connection: ConnectionId,
    pub device: DeviceId,
    /// The node that holds it.
    pub node: NodeId,
    /// Which attach of it this is.
    attempt: u32,
    shard: ShardId,
    term: u64,
    sender: Arc<dyn EdgeSender>,
    has_left: bool,
    /// The ledger has taken this attach. Before, its effects for the connection mean nothing: it tells them again with the attach.
    pub is_attached: bool,
    /// When the token of this attach was made, in seconds since the epoch; 0: it does not say.
    issued_at: u64,
    /// What the device said last.
    pub visibility: Visibility,
    /// A `Visible` command is on its way.
    pub is_telling: bool,
    /// Counts up over the user's connections: when it became visible, and when it connected.
    visible_order: u64,
    connect_order: u64,
}

impl AttachedConnection {
    /// A connection whose attach goes to the ledger now.
    pub fn new(shard: ShardId, arrival: &AttachRequest) -> AttachedConnection {
        let AttachRequest { node, sender, term, attempt, attach, .. } = arrival;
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
            visibility: attach.visibility,
            is_telling: false,
            visible_order: 0,
            connect_order: 0,
        }
    }

    /// Which attach of which connection it is.
    pub fn attempt(&self) -> Attempt {
        Attempt { connection: self.connection, number: self.attempt }
    }

    /// Who acks and dismisses on it. The ledger judges a token by its attach, and until that is taken, with each ack.
    pub fn by(&self) -> By {
        // 1: made before any second that a sign-out can name, as far as is known.
        let issued_at = if self.is_attached { 0 } else { self.issued_at.max(1) };
        By { device: self.device.clone(), connection: Some(self.connection), issued_at }
    }

    /// Tells its edge something.
    ///
    /// # Errors
    /// [`NotDelivered`].
    pub fn tell(&self, items: Vec<Item>) -> Result<(), NotDelivered> {
        self.sender.deliver(ToEdge { attempt: self.attempt(), shard: self.shard, term: self.term, items })
    }

    /// Drops it without a word.
    pub fn leave(mut self) {
        self.has_left = true;
    }

    /// Drops it and tells its edge to ask anew. Gives the way back, where that was not heard.
    pub fn send_back(mut self) -> Option<SentBack> {
        self.has_left = true;
        let back = SentBack { sender: Arc::clone(&self.sender), words: not_now(self.attempt(), self.shard, self.term), tries: 0 };
        back.tell()
    }
}

impl std::fmt::Debug for AttachedConnection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "AttachedConnection({} {})", self.connection, self.attempt)
    }
}

impl Drop for AttachedConnection {
    fn drop(&mut self) {
        if !self.has_left {
            // Unheard, it is a link that is down: the edge asks anew when it is up.
            let _ = self.tell(vec![Item::NotNow]);
        }
    }
}

/// The way to an edge that must be told to ask anew, and could not be told yet.
pub struct SentBack {
    sender: Arc<dyn EdgeSender>,
    words: ToEdge,
    tries: u32,
}

impl SentBack {
    /// How often it was tried in vain.
    pub fn tries(&self) -> u32 {
        self.tries
    }

    /// Tells it; gives it back, when it was not heard.
    pub fn tell(self) -> Option<SentBack> {
        match self.sender.deliver(self.words.clone()) {
            Err(NotDelivered::NotSent) => Some(SentBack { tries: self.tries + 1, ..self }),
            Ok(()) | Err(NotDelivered::Cut) => None,
        }
    }
}

/// The word to an edge that it must ask anew.
pub fn not_now(attempt: Attempt, shard: ShardId, term: u64) -> ToEdge {
    ToEdge { attempt, shard, term, items: vec![Item::NotNow] }
}

/// All of them.
#[derive(Debug, Default)]
pub struct AttachedConnections {
    all: Vec<AttachedConnection>,
    order: u64,
}

impl AttachedConnections {
    /// Adds a connection; in the place of an earlier attach of it. False: there is a later one already.
    pub fn add(&mut self, mut attached: AttachedConnection) -> bool {
        self.order += 1;
        (attached.connect_order, attached.visible_order) = (self.order, self.order);
        match self.all.iter().position(|earlier| earlier.connection == attached.connection) {
            Some(at) if self.all[at].attempt > attached.attempt => {
                attached.leave();
                return false;
            }
            Some(at) => {
                // The device is where it was.
                (attached.connect_order, attached.visible_order) = (self.all[at].connect_order, self.all[at].visible_order);
                std::mem::replace(&mut self.all[at], attached).leave();
            }
            None => {
                // Most users have one device: no room is made for more ahead of time.
                self.all.reserve_exact(1);
                self.all.push(attached);
            }
        }
        true
    }

    /// Takes one out.
    pub fn remove(&mut self, connection: ConnectionId) -> Option<AttachedConnection> {
        let at = self.all.iter().position(|attached| attached.connection == connection)?;
        Some(self.all.swap_remove(at))
    }

    /// Takes all out.
    pub fn take(&mut self) -> Vec<AttachedConnection> {
        std::mem::take(&mut self.all)
    }

    /// Takes those of one node out.
    pub fn take_of(&mut self, node: NodeId) -> Vec<AttachedConnection> {
        self.all.extract_if(.., |attached| attached.node == node).collect()
    }

    /// Finds one.
    pub fn get(&self, connection: ConnectionId) -> Option<&AttachedConnection> {
        self.all.iter().find(|attached| attached.connection == connection)
    }

    /// Finds one, to change it.
    pub fn get_mut(&mut self, connection: ConnectionId) -> Option<&mut AttachedConnection> {
        self.all.iter_mut().find(|attached| attached.connection == connection)
    }

    /// Finds one, if this attach of it is the last.
    pub fn of_attempt(&self, attempt: Attempt) -> Option<&AttachedConnection> {
        self.get(attempt.connection).filter(|attached| attached.attempt == attempt.number)
    }

    /// The newest connection of a device.
    pub fn of_device(&self, device: &DeviceId) -> Option<&AttachedConnection> {
        self.all.iter().filter(|attached| attached.device == *device).max_by_key(|attached| attached.connect_order)
    }

    /// Notes what a device said of itself. Returns whether the ledger must be told now.
    pub fn show(&mut self, connection: ConnectionId, visibility: Visibility) -> bool {
        let order = self.order + 1;
        let Some(attached) = self.get_mut(connection) else { return false };
        let became_visible = visibility == Visibility::Visible && attached.visibility == Visibility::Hidden;
        attached.visibility = visibility;
        if became_visible {
            attached.visible_order = order;
        }
        // One at a time: when it is answered, what the device said last is told if it differs.
        let tell = !std::mem::replace(&mut attached.is_telling, true);
        self.order = order;
        tell
    }

    /// Who gets a notice: with `active` the visible device that became visible last, or, where none is visible, the one that connected last.
    pub fn targets(&self, targets: Targets) -> Vec<ConnectionId> {
        let attached = || self.all.iter().filter(|attached| attached.is_attached);
        match targets {
            Targets::All => attached().map(|attached| attached.connection).collect(),
            Targets::Active => {
                let visible =
                    attached().filter(|attached| attached.visibility == Visibility::Visible).max_by_key(|attached| attached.visible_order);
                let chosen = visible.or_else(|| attached().max_by_key(|attached| attached.connect_order));
                chosen.map(|attached| attached.connection).into_iter().collect()
            }
        }
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }
}
