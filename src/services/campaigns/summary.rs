//! Computes a campaign's summary from the counts of all shards, and caches each shard's counts until they change.
//!
//! Weights and the scores of many groups cannot be computed from those counts. `row_scan` reads a row for each response
//! instead, and `row_table` counts the rows.

mod cache;
mod row_scan;
mod row_table;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use tokio::sync::Semaphore;

pub(super) use self::row_table::TABLE_MIB_MAX;

use self::cache::{Cache, Entry};
use super::{CampaignError, Campaigns};
use crate::interfaces::ReadError;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::responses::Response;
use crate::ledger::responses::filter::ResponseFilter;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply, TimeRange};
use crate::ledger::responses::question_map::QuestionMap;
use crate::ledger::responses::summary::{GroupKey, Interval, PageCursor, SummarySpec, Tally};
use crate::ledger::responses::weights::GroupWeights;

/// Maximum number of distinct values of the attribute that a summary groups by.
pub(crate) const VALUES_MAX: usize = 500;
/// Limits on the distinct values among which a summary with `top` finds the largest.
pub(super) const RANKED_VALUES_MAX: usize = 100_000;
const RANKING_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Maximum number of groups in a summary.
pub(crate) const GROUPS_MAX: usize = 10_000;
/// The number of shards that one summary scans concurrently.
const SCANS_MAX: usize = 4;
/// The number of summaries that a node counts from rows concurrently. The others wait.
const ROW_TABLES_MAX: usize = 2;
/// The size counted for a cache entry without its questions, filter and tally.
const ENTRY_BYTES: usize = 8 * 1024;

/// Some or all of a campaign's responses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selection {
    /// The campaign's number.
    pub campaign: u64,
    pub map: QuestionMap,
    pub range: TimeRange,
    pub filter: Option<ResponseFilter>,
    /// Selects only the responses that changed at or after this time.
    pub changed_since: Option<LedgerTime>,
}

/// How a summary groups and weights its responses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Grouping {
    pub interval: Option<Interval>,
    pub by: Option<String>,
    /// The attribute whose values each have a weight of one.
    pub unit: Option<String>,
    pub top: Option<Top>,
    /// Whether every node can return rows, which a node of 0.8.0 cannot.
    pub allows_rows: bool,
}

/// Keeps only the first values of `by`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Top {
    pub count: usize,
    pub order: Order,
}

/// Which values of `by` come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    /// Those with the most responses.
    Largest,
    /// Those with the lowest score in the question with this index.
    LowestScore { question: usize },
}

/// The result of [`Campaigns::summarize`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Summary {
    pub tally: Tally,
    /// The weights of each group. Empty unless [`Grouping::needs_rows`].
    pub weights: BTreeMap<GroupKey, GroupWeights>,
    /// The position of each value of `by`. Empty unless the order is [`Order::LowestScore`].
    pub ranks: BTreeMap<String, usize>,
    /// The number of responses in the groups that were left out.
    pub omitted: Option<u64>,
}

/// The state that a node's summaries share.
pub(super) struct Summaries {
    tallies: Cache<(ShardId, SummarySpec, GroupFilter), Tally>,
    /// The keys have the unit and the `top`.
    from_rows: Cache<(SummarySpec, Option<String>, Option<Top>), Summary>,
    row_tables: Semaphore,
}

/// Responses, newest first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    pub responses: Vec<Response>,
    /// The cursor for the next page, if there are more responses.
    pub next: Option<PageCursor>,
}

impl Selection {
    fn spec(&self) -> SummarySpec {
        let Selection { campaign, map, range, filter, changed_since } = self.clone();
        SummarySpec { campaign, map, range, filter, changed_since, ..SummarySpec::default() }
    }
}

impl Grouping {
    /// Returns whether the summary can only be counted from rows.
    pub(crate) fn needs_rows(&self) -> bool {
        self.unit.is_some() || self.top.is_some_and(|top| top.order != Order::Largest)
    }
}

impl Summary {
    /// Returns the approximate memory use.
    fn bytes(&self) -> usize {
        let value_bytes = |key: &GroupKey| key.value.as_ref().map_or(0, String::len);
        let weights: usize = self.weights.iter().map(|(key, weights)| value_bytes(key) + weights.bytes()).sum();
        self.tally.bytes() + weights + self.ranks.keys().map(String::len).sum::<usize>()
    }
}

impl Default for Summaries {
    fn default() -> Summaries {
        Summaries { tallies: Cache::default(), from_rows: Cache::default(), row_tables: Semaphore::new(ROW_TABLES_MAX) }
    }
}

impl Campaigns {
    /// Counts responses with any grouping.
    pub(crate) async fn summarize(&self, selection: &Selection, grouping: Grouping) -> Result<Summary, CampaignError> {
        let spec = SummarySpec { interval: grouping.interval, by: grouping.by.clone(), ..selection.spec() };
        if grouping.needs_rows() {
            return self.summary_from_rows(&spec, grouping.unit, grouping.top).await;
        }
        let (tally, omitted) = match grouping.top {
            Some(top) => {
                let (tally, omitted) = self.summary_of_largest(&spec, top.count, grouping.allows_rows).await?;
                (tally, Some(omitted))
            }
            None if spec.is_by_event_value() => {
                let (tally, omitted) = self.summary_that_fits(&spec).await?;
                (tally, (omitted > 0).then_some(omitted))
            }
            None => (self.summary(selection, grouping.interval, grouping.by).await?, None),
        };
        Ok(Summary { tally, omitted, ..Summary::default() })
    }

    /// Counts responses, grouped by period and by an attribute.
    ///
    /// # Errors
    /// [`CampaignError`].
    pub async fn summary(&self, selection: &Selection, interval: Option<Interval>, by: Option<String>) -> Result<Tally, CampaignError> {
        let spec = SummarySpec { interval, by, ..selection.spec() };
        // Made-up values must not take the result away from everyone.
        self.tally(&spec, if spec.is_by_client_data() { &GroupFilter::Frequent } else { &GroupFilter::All }).await
    }

    /// Like [`Campaigns::summary`], for the `top` values of `by` that have the most responses. Also returns the sum of
    /// the other values' counts.
    async fn summary_of_largest(&self, spec: &SummarySpec, top: usize, allows_rows: bool) -> Result<(Tally, u64), CampaignError> {
        match self.tally(spec, &GroupFilter::All).await {
            Ok(mut tally) => {
                let (values, omitted) = largest_values(&tally, top);
                tally.retain_values(&values);
                return Ok((tally, omitted));
            }
            Err(CampaignError::TooManyValues | CampaignError::TooManyGroups) => {}
            Err(error) => return Err(error),
        }
        // Rows save a scan. They have fixed limits, though, which made-up values or a long survey can exceed.
        if allows_rows && !spec.may_have_made_up_values() {
            match self.summary_from_rows(spec, None, Some(Top { count: top, order: Order::Largest })).await {
                Ok(summary) => return Ok((summary.tally, summary.omitted.unwrap_or(0))),
                Err(CampaignError::SummaryTooLarge) => {}
                Err(error) => return Err(error),
            }
        }
        let sizes = self.tally(&SummarySpec { interval: None, ..spec.clone() }, &GroupFilter::Sizes).await?;
        let (values, omitted) = largest_values(&sizes, top);
        let tally = self.tally(spec, &GroupFilter::Only(Arc::new(values))).await?;
        let unranked = sizes.missing_count().saturating_sub(tally.missing_count());
        Ok((tally, omitted + unranked))
    }

    /// Like [`Campaigns::summary_of_largest`], with a `top` for which the groups fit.
    ///
    /// This is for event values. Counting the rare ones as missing would add a response to that group once for each item
    /// of a made-up list.
    async fn summary_that_fits(&self, spec: &SummarySpec) -> Result<(Tally, u64), CampaignError> {
        let allows_rows = false;
        let mut top = VALUES_MAX;
        loop {
            match self.summary_of_largest(spec, top, allows_rows).await {
                Err(CampaignError::TooManyGroups) if top > 1 => top /= 2,
                result => return result,
            }
        }
    }

    /// Returns the `limit` newest responses that are older than `after`.
    ///
    /// # Errors
    /// [`CampaignError`].
    pub async fn page(&self, selection: &Selection, after: Option<PageCursor>, limit: usize) -> Result<Page, CampaignError> {
        let mut responses = self.tally(&SummarySpec { newest: limit + 1, after, ..selection.spec() }, &GroupFilter::All).await?.newest;
        let has_more = responses.len() > limit;
        responses.truncate(limit);
        Ok(Page { next: responses.last().filter(|_| has_more).map(PageCursor::from), responses })
    }

    async fn tally(&self, spec: &SummarySpec, filter: &GroupFilter) -> Result<Tally, CampaignError> {
        let shards = self.shards_to_scan(spec.campaign).await?;
        let mut tallies =
            stream::iter(shards).map(|(shard, digest)| self.shard_tally(spec, filter, shard, digest)).buffer_unordered(SCANS_MAX);
        let mut total = Tally::default();
        while let Some(tally) = tallies.try_next().await? {
            filter.add_within_limits(&mut total, spec, &tally)?;
        }
        Ok(total)
    }

    async fn shard_tally(
        &self,
        spec: &SummarySpec,
        filter: &GroupFilter,
        shard: ShardId,
        digest: u64,
    ) -> Result<Arc<Tally>, CampaignError> {
        let key = (shard, spec.clone(), filter.clone());
        if let Some(cached) = self.summaries.tallies.get(&key, digest) {
            return Ok(cached);
        }
        let (mut total, mut after, mut is_cacheable) = (Tally::default(), None, true);
        loop {
            // Once a page is full, the shard can skip everything that is older than its last response.
            let page_start = total.newest.last().filter(|_| total.newest.len() == spec.newest).map(|oldest| oldest.record.at);
            let range = TimeRange { from: spec.range.from.max(page_start), ..spec.range };
            let part = || SummarySpec { range, ..spec.clone() };
            let changed_since = spec.changed_since;
            let query = match spec.map.topics.clone() {
                Some(topics) => ResponseQuery::TopicTally { spec: part(), changed_since, topics, after: after.clone() },
                None => ResponseQuery::Tally { spec: part(), changed_since, after: after.clone() },
            };
            let ResponseReply::Tally { mut tally, digest: now, next } = self.parts.read.responses(shard, &query).await? else {
                return Err(ReadError.into());
            };
            filter.trim(&mut tally);
            filter.add_within_limits(&mut total, spec, &tally)?;
            is_cacheable &= now == digest;
            if next.is_none() {
                break;
            }
            after = next;
        }
        let tally = Arc::new(total);
        if is_cacheable {
            let bytes = spec_bytes(spec) + filter.bytes() + tally.bytes();
            self.summaries.tallies.insert(Entry { key, digest, value: Arc::clone(&tally), bytes });
        }
        Ok(tally)
    }
}

/// Selects the groups that a scan keeps from the shards' replies.
#[derive(Clone, PartialEq, Eq)]
enum GroupFilter {
    All,
    /// The most frequent values that fit. The others count as missing.
    Frequent,
    /// Only each value's number of responses, so that many more values fit. If clients can make up values and still too
    /// many remain, the rarest count as missing.
    Sizes,
    Only(Arc<BTreeSet<String>>),
}

impl GroupFilter {
    /// Removes the other groups and counts from one reply.
    fn trim(&self, tally: &mut Tally) {
        match self {
            GroupFilter::All | GroupFilter::Frequent => {}
            GroupFilter::Sizes => tally.groups.values_mut().for_each(|group| group.questions.clear()),
            GroupFilter::Only(values) => tally.retain_values(values),
        }
    }

    fn add_within_limits(&self, total: &mut Tally, spec: &SummarySpec, tally: &Tally) -> Result<(), CampaignError> {
        total.add(spec, tally);
        if *self == GroupFilter::Frequent && total.groups.len() > VALUES_MAX {
            total.keep_frequent_values(VALUES_MAX, GROUPS_MAX);
        }
        if *self == GroupFilter::Sizes {
            return limit_ranking(total, spec);
        }
        check_group_limits(total.groups.keys())
    }

    fn bytes(&self) -> usize {
        if let GroupFilter::Only(values) = self { values.iter().map(String::len).sum() } else { 0 }
    }
}

/// Returns the `top` values that have the most responses, and the sum of the other values' counts.
fn largest_values(tally: &Tally, top: usize) -> (BTreeSet<String>, u64) {
    let mut ranked = tally.ranked_values().into_iter();
    let values = ranked.by_ref().take(top).map(|(value, _)| value.to_owned()).collect();
    (values, ranked.map(|(_, responses)| responses).sum())
}

/// Fails if a summary cannot return this many groups.
fn check_group_limits<'a>(keys: impl ExactSizeIterator<Item = &'a GroupKey>) -> Result<(), CampaignError> {
    let group_count = keys.len();
    if keys.filter_map(|key| key.value.as_deref()).collect::<BTreeSet<_>>().len() > VALUES_MAX {
        return Err(CampaignError::TooManyValues);
    }
    if group_count > GROUPS_MAX { Err(CampaignError::TooManyGroups) } else { Ok(()) }
}

/// Keeps a tally of [`GroupFilter::Sizes`] within its limits.
fn limit_ranking(sizes: &mut Tally, spec: &SummarySpec) -> Result<(), CampaignError> {
    loop {
        let value_count = sizes.groups.keys().filter(|key| key.value.is_some()).count();
        if value_count <= RANKED_VALUES_MAX && sizes.bytes() <= RANKING_BYTES_MAX {
            return Ok(());
        }
        if !spec.may_have_made_up_values() || value_count == 0 {
            return Err(CampaignError::TooManyValues);
        }
        sizes.keep_frequent_values(value_count / 2, usize::MAX);
    }
}

/// Returns the size counted for a cache entry with this spec, without its value.
fn spec_bytes(spec: &SummarySpec) -> usize {
    ENTRY_BYTES + spec.map.bytes() + spec.filter.as_ref().map_or(0, |filter| filter.condition().text().len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::responses::summary::GroupTally;

    #[test]
    fn ranking_drops_rare_values_only_if_clients_can_make_them_up() {
        let group = |value: String, responses| (GroupKey { period: None, value: Some(value) }, GroupTally { responses, questions: vec![] });
        let made_up = (0..RANKED_VALUES_MAX).map(|number| group(number.to_string(), 1));
        let mut sizes = Tally { groups: made_up.chain([group("Kim Example".to_owned(), 2)]).collect(), ..Tally::default() };
        let spec = |by: &str| SummarySpec { by: Some(by.to_owned()), ..SummarySpec::default() };
        assert!(matches!(limit_ranking(&mut sizes, &spec("agent")), Err(CampaignError::TooManyValues)));

        limit_ranking(&mut sizes, &spec("$event.agent")).unwrap();
        let ranked = sizes.ranked_values();
        assert_eq!((ranked[0], ranked.len(), sizes.missing_count()), (("Kim Example", 2), 50_000, 50_001));
    }
}
