//! Deletes single responses, on request or for retention.
//!
//! The answers leave the store, the outcomes, the open delivery and the remembered result. The delivery's record stays
//! with a mark, which keeps later acks from storing the answers again. Totals and duplicates do not change.
//!
//! The ledger cannot read the store, so the caller describes each response in a [`Deletion`]. A response that settled
//! before a merge is stored under the old ID, while its record has moved. The caller then deletes the record first and
//! the response last, so that a retry still finds the response.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use super::{Response, ResponseKey};
use crate::ledger::model::engagement::hash_of;
use crate::ledger::model::{EngagementId, LedgerTime, UserId};

/// Maximum number of deletions in one command.
pub(crate) const DELETIONS_MAX: usize = 64;

/// A stored response that is to be deleted. It has no answers, because it is written to the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deletion {
    pub key: ResponseKey,
    /// Recognizes the answers that the caller has read. 0 if the record has none.
    pub(crate) hash: u32,
    /// When the delivery may have settled. This identifies a result that has no `AnswerSource`.
    pub(crate) settled: RangeInclusive<LedgerTime>,
    /// The time of the response's last outcome is not after this.
    pub(crate) changed_at: LedgerTime,
    pub(crate) part: Part,
}

/// The part of a response that a deletion covers. After a merge, the parts may be on different shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Part {
    /// Everything. The deletion has no effect if the user was merged into another.
    Whole,
    /// The delivery or its record, which a merge has moved to the user in the key.
    MovedByMerge,
    /// The stored response and its outcomes, which have stayed under a merged ID.
    LeftByMerge,
}

impl From<&Response> for Deletion {
    fn from(Response { key, record }: &Response) -> Deletion {
        let first = if record.is_late { key.window.opened_at() } else { record.at };
        // A duplicate last changed when a later delivery got data, which may also have completed that one.
        let last = LedgerTime(record.changed_at.0.saturating_sub(record.is_superseded.into())).max(record.at);
        let (hash, changed_at) = (record.data.as_ref().map_or(0, hash_of), record.changed_at.max(record.at));
        Deletion { key: key.clone(), hash, settled: first..=last, changed_at, part: Part::Whole }
    }
}

impl Deletion {
    /// Returns the deletion for the user that the response's ID was merged into.
    #[must_use]
    pub fn moved_to(&self, user: UserId) -> Deletion {
        Deletion { key: ResponseKey { user, ..self.key.clone() }, part: Part::MovedByMerge, ..self.clone() }
    }

    /// Returns the deletion for what has stayed under a merged ID.
    #[must_use]
    pub fn left_with(&self, user: UserId) -> Deletion {
        Deletion { key: ResponseKey { user, ..self.key.clone() }, part: Part::LeftByMerge, ..self.clone() }
    }

    /// Returns whether retention has to search the outcomes for this response, which costs much more than the rest.
    pub(crate) fn has_outcomes_after(&self, cutoff: LedgerTime) -> bool {
        self.hash != 0 && self.changed_at >= cutoff
    }
}

/// Limits a deletion to the responses that retention has expired.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expiry {
    /// Identifies the setting. See [`crate::ledger::campaign::team::Retention`].
    pub set_at: LedgerTime,
    /// Responses expire if their last answer is before this time.
    pub cutoff: LedgerTime,
}

/// The result of deleting responses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletionReply {
    /// The deletions that had no effect because their user was merged, each with the user that it was merged into.
    pub merged: Vec<(Deletion, UserId)>,
    /// Whether expired outcomes still have data, so that the caller must send another command.
    pub has_more: bool,
}

/// The progress of retention on one shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ExpiryProgress {
    /// The highest cutoff of the latest setting.
    pub latest: Expiry,
    /// The campaigns' outcomes before this time have no data.
    pub(crate) cleared_until: LedgerTime,
}

/// Distinguishes the outcomes of a removed campaign from those of direct publishes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RemovedCampaign {
    pub(crate) id: EngagementId,
    pub(crate) lifetime: RangeInclusive<LedgerTime>,
}
