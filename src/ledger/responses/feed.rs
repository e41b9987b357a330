//! One shard's part of the feed of changed responses: its keys, positions and pages.
//!
//! The feed is compacted. A response appears once, at the number of its last change, and a deleted one leaves a
//! tombstone at the number of its deletion. Those numbers come from the ledger, so a position is valid on every replica.
//!
//! A reader has one position in the tombstones and one in the responses. It gets responses only once it has all
//! tombstones, so a deletion never follows a later put of its key.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Response;
use crate::ledger::model::limits::HashKey;
use crate::ledger::model::{EngagementId, LedgerTime, Millis, UserId, WindowId};

/// How long a cursor is valid after it was issued.
pub const CURSOR_LIFETIME: Millis = Millis(30 * 24 * 3_600_000);

/// The name of a response in the feed. It is a keyed hash, so a reader cannot test it against a guessed user ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FeedKey(pub [u8; 16]);

impl FeedKey {
    /// Hashes the output of [`super::ResponseKey::to_bytes`]. That starts with a zero byte, so it is never a user ID.
    #[must_use]
    pub fn of(hash_key: HashKey, response_key: &[u8]) -> FeedKey {
        FeedKey(hash_key.hash(&[response_key]))
    }
}

impl fmt::Display for FeedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

/// A position among entries that are sorted by the number of their change, and then by key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    pub sequence: u64,
    /// The last entry that was read of this change, which can have many. `None` means all of them.
    pub key: Option<FeedKey>,
}

impl Position {
    /// Precedes the responses that last changed before rule version 14, whose number is 0.
    pub const START: Position = Position { sequence: 0, key: Some(FeedKey([0; 16])) };

    /// Returns the position after all entries of a change.
    #[must_use]
    pub fn after(sequence: u64) -> Position {
        Position { sequence, key: None }
    }

    /// Returns whether all entries of a change precede this position.
    #[must_use]
    pub fn has_passed(self, sequence: u64) -> bool {
        self.sequence > sequence || self.sequence == sequence && self.key.is_none()
    }
}

/// Identifies a shard's changes up to a number. Another history has another `id` for the same number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryMark {
    pub sequence: u64,
    pub id: u32,
}

/// A reader's progress in one shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardCursor {
    /// Covers every change that has affected the reader's pages.
    pub history: HistoryMark,
    pub deletions: Position,
    pub puts: Position,
}

/// A change to a reader's copy of the responses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FeedChange {
    Put { key: FeedKey, campaign: EngagementId, response: Box<Response> },
    Delete { key: FeedKey },
}

impl FeedChange {
    /// Returns the approximate size.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            FeedChange::Put { response, .. } => response.bytes(),
            FeedChange::Delete { .. } => size_of::<FeedKey>(),
        }
    }
}

/// The next changes of one shard. The page may be empty even if `has_more` is set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangePage {
    pub changes: Vec<FeedChange>,
    pub next: ShardCursor,
    pub has_more: bool,
}

/// The deletion of a response. A key that is stored again can have several.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tombstone {
    pub key: FeedKey,
    /// The number of the change.
    pub sequence: u64,
    pub at: LedgerTime,
}

/// The next deletions of one shard. The page may be empty even if `has_more` is set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletionPage {
    pub tombstones: Vec<Tombstone>,
    pub next: Position,
    pub has_more: bool,
    /// Whether the shard may lack some deletions after the requested position.
    pub has_gap: bool,
}

/// A delivery that may have a stored response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnsweredDelivery {
    pub id: EngagementId,
    pub user: UserId,
    pub window: WindowId,
}
