//! Reads of one shard's response store. Each reply has a limited size and cost, so long reads take several queries.

use serde::{Deserialize, Serialize};

use super::question_map::QuestionMap;
use super::questions::Question;
use super::summary::{BY_LANGUAGE, Interval, SummarySpec, Tally};
use super::topics::Topics;
use super::{PendingDuplicate, Response, ResponseKey};
use crate::ledger::model::{LedgerTime, UserId, Version};

/// A read of a shard's responses. `after` is the `next` of the previous reply, or `None` at the start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ResponseQuery {
    /// Returns [`ResponseReply::Usage`].
    Usage,
    /// Returns a [`ResponseReply::Page`] of a campaign's records whose `at` is in `range`, including those without data.
    Campaign { campaign: u64, range: TimeRange, after: Option<ResponseKey> },
    /// Returns a [`ResponseReply::Page`] of a user's records in all campaigns.
    User { user: UserId, after: Option<ResponseKey> },
    /// A `Summary` in the form that rule version 7 decodes.
    PlainSummary { spec: PlainSummarySpec, after: Option<ResponseKey> },
    /// Returns [`ResponseReply::Tally`]. An owner of an earlier release counts duplicates too.
    Summary { spec: SummarySpec, after: Option<ResponseKey> },
    /// A `Summary` that only owners which omit duplicates decode.
    Tally { spec: SummarySpec, changed_since: Option<LedgerTime>, after: Option<ResponseKey> },
    /// Like `Campaign`, for the records that changed at or after `since`. An owner of an earlier release returns the
    /// others too.
    Changed { campaign: u64, range: TimeRange, since: LedgerTime, after: Option<ResponseKey> },
    /// Like `Usage`, without the entries of archived campaigns.
    UnarchivedUsage,
    /// Returns [`ResponseReply::PendingDuplicates`].
    PendingDuplicates,
    /// A `Tally` that groups or filters by topic.
    TopicTally { spec: SummarySpec, changed_since: Option<LedgerTime>, topics: Topics, after: Option<ResponseKey> },
}

/// A [`SummarySpec`] with one layout, and without a filter or cursor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlainSummarySpec {
    campaign: u64,
    questions: Vec<Question>,
    range: TimeRange,
    interval: Option<Interval>,
    by: Option<String>,
    newest: usize,
}

impl From<PlainSummarySpec> for SummarySpec {
    fn from(PlainSummarySpec { campaign, questions, range, interval, by, newest }: PlainSummarySpec) -> SummarySpec {
        SummarySpec { campaign, map: QuestionMap::unedited(questions), range, interval, by, newest, ..SummarySpec::default() }
    }
}

impl ResponseQuery {
    /// Returns the query in a form that an owner with this rule version decodes, if there is one.
    #[must_use]
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub fn for_version(&self, version: Version) -> Option<ResponseQuery> {
        match self {
            _ if version < Version::RESPONSE_STORE => None,
            // An older owner takes a question for an attribute. It also counts an invalid language, so that result must
            // come from `Summary`, which is not cached.
            ResponseQuery::Tally { spec, .. } if spec.is_by_client_data() && !version.groups_by_valid_answers() => None,
            ResponseQuery::Summary { spec, .. } if spec.by_question().is_some() && !version.groups_by_valid_answers() => None,
            ResponseQuery::Summary { spec, after } if version < Version::REVISIONS => {
                let SummarySpec { campaign, map, range, filter: None, interval, by, newest, after: None, .. } = spec.clone() else {
                    return None;
                };
                let is_plain = !map.is_edited() && interval != Some(Interval::Quarter) && by.as_deref() != Some(BY_LANGUAGE);
                let questions = map.questions.into_iter().map(|mapped| mapped.question).collect();
                let spec = PlainSummarySpec { campaign, questions, range, interval, by, newest };
                is_plain.then(|| ResponseQuery::PlainSummary { spec, after: after.clone() })
            }
            ResponseQuery::TopicTally { .. } if version < Version::TOPICS => None,
            ResponseQuery::UnarchivedUsage if version < Version::ARCHIVES => Some(ResponseQuery::Usage),
            ResponseQuery::PendingDuplicates if version < Version::ONCE_PER_PERSON => None,
            ResponseQuery::Tally { .. } if version < Version::RESPONSE_SYNC => None,
            ResponseQuery::Changed { campaign, range, after, .. } if version < Version::RESPONSE_SYNC => {
                Some(ResponseQuery::Campaign { campaign: *campaign, range: *range, after: after.clone() })
            }
            ResponseQuery::Usage
            | ResponseQuery::Campaign { .. }
            | ResponseQuery::User { .. }
            | ResponseQuery::PlainSummary { .. }
            | ResponseQuery::Summary { .. }
            | ResponseQuery::Tally { .. }
            | ResponseQuery::TopicTally { .. }
            | ResponseQuery::Changed { .. }
            | ResponseQuery::UnarchivedUsage
            | ResponseQuery::PendingDuplicates => Some(self.clone()),
        }
    }
}

/// The result of a [`ResponseQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ResponseReply {
    /// The shard runs older rules and keeps answers only in its outcomes, or its owner cannot decode the query.
    NoStore,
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
