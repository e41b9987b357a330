//! A user actor's address and the number of messages waiting for it.
//!
//! The count enforces an exact limit across all senders, whereas actix's own limit grows with each clone of an address.
//! It also shows whether the actor may stop.

use actix::Addr;
use actix::prelude::SendError;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use super::user::User;
use super::work::ToUser;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;

/// The mailbox of one actor, shared by all senders.
pub struct Mailbox {
    pub shard: ShardId,
    addr: Addr<User>,
    waiting_count: AtomicUsize,
    waiting_max: usize,
    /// One bit per node (its ID modulo 64) that has had connections of this user.
    edges: AtomicU64,
    /// Tells the actor of a rejection before it proposes its next command. The result itself arrives later.
    has_rejected_call: AtomicBool,
}

/// A failed send. Each variant returns the message.
#[derive(Debug)]
pub enum NotSent {
    /// The mailbox is full.
    Full(ToUser),
    /// The actor has stopped.
    Gone(ToUser),
}

impl Mailbox {
    /// `addr` must have an unbounded mailbox.
    pub fn new(shard: ShardId, addr: Addr<User>, waiting_max: usize) -> Mailbox {
        Mailbox {
            shard,
            addr,
            waiting_count: AtomicUsize::new(0),
            waiting_max,
            edges: AtomicU64::new(0),
            has_rejected_call: AtomicBool::new(false),
        }
    }

    /// Sends an external message, such as a call, an attach or a client message, subject to the limit.
    ///
    /// # Errors
    /// [`NotSent`].
    pub fn try_send(&self, message: ToUser) -> Result<(), NotSent> {
        if self.waiting_count.fetch_add(1, Ordering::AcqRel) >= self.waiting_max {
            self.record_received();
            return Err(NotSent::Full(message));
        }
        self.enqueue(message)
    }

    /// Sends a message that must not be rejected: a result, effects or the end of a connection.
    ///
    /// Their number is already limited by the commands in flight, the ledger's size and the number of connections. The
    /// message is dropped if the actor has stopped.
    pub fn send(&self, message: ToUser) {
        let _ = self.force_send(message);
    }

    /// Like [`Mailbox::send`], but returns the message if the actor has stopped.
    ///
    /// # Errors
    /// [`NotSent::Gone`].
    pub(crate) fn force_send(&self, message: ToUser) -> Result<(), NotSent> {
        self.waiting_count.fetch_add(1, Ordering::AcqRel);
        self.enqueue(message)
    }

    /// Whether a node may have connections of this user.
    pub(crate) fn may_have_edge(&self, node: NodeId) -> bool {
        self.edges.load(Ordering::Acquire) & edge_bit(node) != 0
    }

    fn enqueue(&self, message: ToUser) -> Result<(), NotSent> {
        if let ToUser::Attach(request) = &message {
            self.edges.fetch_or(edge_bit(request.node), Ordering::AcqRel);
        }
        self.addr.try_send(message).map_err(|error| {
            self.record_received();
            match error {
                SendError::Full(message) => NotSent::Full(message),
                SendError::Closed(message) => NotSent::Gone(message),
            }
        })
    }

    /// Records that the shard has rejected a caller's command.
    pub(super) fn record_rejected_call(&self) {
        self.has_rejected_call.store(true, Ordering::Release);
    }

    /// Whether the shard has rejected a caller's command since this was last asked.
    pub(super) fn take_rejected_call(&self) -> bool {
        self.has_rejected_call.swap(false, Ordering::AcqRel)
    }

    /// Records that a message has left the mailbox.
    pub(crate) fn record_received(&self) {
        self.waiting_count.fetch_sub(1, Ordering::AcqRel);
    }

    /// Whether the mailbox is empty. The result is stable only under the registry's lock.
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting_count.load(Ordering::Acquire) == 0
    }
}

fn edge_bit(node: NodeId) -> u64 {
    1 << (node.0 % 64)
}
