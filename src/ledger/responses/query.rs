//! Reads of one shard's response store. Each reply has a limited size and cost, so long reads take several queries.

use serde::{Deserialize, Serialize};

use super::feed::{AnsweredDelivery, ChangePage, DeletionPage, FeedKey, Position, ShardCursor};
use super::rows::{Row, RowQuery};
use super::summary::{SummarySpec, Tally};
use super::topics::Topics;
use super::{PendingDuplicate, Response, ResponseKey};
use crate::ledger::model::{LedgerTime, Retired, UserId};

/// A read of a shard's responses. `after` is the `next` of the previous reply, or `None` at the start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ResponseQuery {
    /// Returns [`ResponseReply::Usage`].
    Usage,
    /// Returns a [`ResponseReply::Page`] of a campaign's records whose `at` is in `range`, including those without data.
    Campaign {
        campaign: u64,
        range: TimeRange,
        after: Option<ResponseKey>,
    },
    /// Returns a [`ResponseReply::Page`] of a user's records in all campaigns.
    User {
        user: UserId,
        after: Option<ResponseKey>,
    },
    PlainSummary(Retired),
    Summary(Retired),
    /// Returns [`ResponseReply::Tally`].
    Tally {
        spec: SummarySpec,
        changed_since: Option<LedgerTime>,
        after: Option<ResponseKey>,
    },
    /// Like `Campaign`, for the records that changed at or after `since`.
    Changed {
        campaign: u64,
        range: TimeRange,
        since: LedgerTime,
        after: Option<ResponseKey>,
    },
    /// Like `Usage`, without the entries of archived campaigns.
    UnarchivedUsage,
    /// Returns [`ResponseReply::PendingDuplicates`].
    PendingDuplicates,
    /// A `Tally` that groups or filters by topic.
    TopicTally {
        spec: SummarySpec,
        changed_since: Option<LedgerTime>,
        topics: Topics,
        after: Option<ResponseKey>,
    },
    /// Returns [`ResponseReply::Rows`]. A node of 0.8.0 does not respond to it.
    Rows(Box<RowQuery>),
    /// Returns [`ResponseReply::Changes`]. This and the next two queries need rule version 14.
    Changes {
        after: Option<ShardCursor>,
        limit: usize,
    },
    /// Returns [`ResponseReply::Deletions`]. Without `after`, it starts after the newest deletion.
    Deletions {
        after: Option<Position>,
        limit: usize,
    },
    /// Returns [`ResponseReply::FeedKeys`].
    FeedKeys(Vec<AnsweredDelivery>),
}

/// The result of a [`ResponseQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ResponseReply {
    NoStore(Retired),
    Usage(StoreUsage),
    /// Records in key order. The page may be empty even if `next` is set.
    Page {
        responses: Vec<Response>,
        next: Option<ResponseKey>,
    },
    /// The counts of a part of the campaign. `digest` is the campaign's digest after the scan.
    Tally {
        tally: Tally,
        digest: u64,
        next: Option<ResponseKey>,
    },
    /// `Usage`, from a shard that blocks the responses of visitors.
    UsageWithoutVisitors(StoreUsage),
    PendingDuplicates(Vec<PendingDuplicate>),
    /// Like `Tally`, with rows instead of the tally's groups.
    Rows {
        rows: Vec<Row>,
        tally: Tally,
        digest: u64,
        next: Option<ResponseKey>,
    },
    /// `None` if the cursor has expired.
    Changes(Option<ChangePage>),
    Deletions(DeletionPage),
    /// One entry for each delivery, which is `None` unless its response is stored.
    FeedKeys(Vec<Option<FeedKey>>),
}

/// The contents of one shard's store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreUsage {
    /// The size of all keys and values before compression, without those of deleted campaigns.
    pub bytes: u64,
    /// Whether the shard currently blocks campaigns that collect responses.
    pub is_full: bool,
    pub campaigns: Vec<CampaignUsage>,
}

impl StoreUsage {
    /// Returns the digest of a campaign's records, or `None` if it has none here.
    pub(crate) fn digest_of(&self, campaign: u64) -> Option<u64> {
        self.campaigns.iter().find(|usage| usage.campaign == campaign).map(|usage| usage.digest).filter(|digest| *digest != 0)
    }
}

/// One campaign's part of a shard's store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CampaignUsage {
    /// The campaign's number.
    pub campaign: u64,
    /// The number of records with data.
    pub responses: u64,
    /// A hash of all records. It is equal on all replicas and changes with every change.
    pub digest: u64,
    /// Whether a full store blocks the campaign.
    pub collects: bool,
}

/// A range of times that includes `from` and excludes `to`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeRange {
    pub from: Option<LedgerTime>,
    pub to: Option<LedgerTime>,
}

impl TimeRange {
    /// Returns whether `at` is in the range.
    #[must_use]
    pub fn contains(&self, at: LedgerTime) -> bool {
        self.from.is_none_or(|from| from <= at) && self.to.is_none_or(|to| at < to)
    }
}
