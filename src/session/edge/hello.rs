//! A hello whose token has been verified. A session starts from it.

use crate::ledger::model::command::Attach;
use crate::ledger::model::ids::UserId;
use crate::protocol::rejection::Rejection;
use crate::protocol::token::{Access, Claims};

/// An authenticated hello, ready to be attached.
#[derive(Clone, Debug)]
pub struct VerifiedHello {
    pub user: UserId,
    pub attach: Attach,
    pub acks: HelloAcks,
    /// The token's expiry, in ms since the epoch.
    pub expires_at_ms: u64,
    /// Whether the client supports deferring deliveries.
    pub can_defer: bool,
    pub access: Access,
    /// The claims of a visitor that must be merged into the user before the attach.
    pub visitor: Option<Box<Claims>>,
}

/// The data needed, besides the ledger's replies, to respond to a hello's acks, followed by its dismissals.
#[derive(Clone, Debug, Default)]
pub struct HelloAcks {
    /// Invalid acks, each with its index in the hello.
    pub refused: Vec<(usize, Rejection)>,
    /// The `ref` of each ack, to be echoed.
    pub references: Vec<Option<i64>>,
    pub dismissal_count: usize,
}
