//! Computes a campaign's summary from the counts of all shards, and caches each shard's counts until they change.

use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};

use super::{CampaignError, Campaigns};
use crate::interfaces::ReadError;
use crate::ledger::campaign::Campaign;
use crate::ledger::model::ids::ShardId;
use crate::ledger::responses::Response;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply, StoreUsage, TimeRange};
use crate::ledger::responses::questions::Question;
use crate::ledger::responses::summary::{Interval, SummarySpec, Tally};

/// Maximum number of distinct values of the attribute that a summary groups by.
pub const VALUES_MAX: usize = 500;
/// Maximum number of groups in a summary.
pub const GROUPS_MAX: usize = 10_000;
/// The number of shards that one summary scans concurrently.
const SCANS_MAX: usize = 4;
const CACHE_BYTES_MAX: usize = 32 * 1024 * 1024;
/// The size counted for a cache entry without its tally.
const ENTRY_BYTES: usize = 8 * 1024;

/// The options of a summary.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SummaryRequest {
    pub range: TimeRange,
    pub interval: Option<Interval>,
    /// The attribute to group by.
    pub by: Option<String>,
}

/// The counts of a campaign's responses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// The questions of the campaign's current payload. The tally's lists are indexed like them.
    pub questions: Vec<Question>,
    pub tally: Tally,
}

impl Campaigns {
    /// Counts a campaign's responses. `campaign` must include its payload.
    ///
    /// # Errors
    /// [`CampaignError`].
    pub async fn summary(&self, campaign: &Campaign, request: SummaryRequest) -> Result<Summary, CampaignError> {
        let SummaryRequest { range, interval, by } = request;
        let questions = Question::all_of(&campaign.spec().engagement.payload);
        let spec = SummarySpec { campaign: campaign.number, questions, range, interval, by, newest: 0 };
        Ok(Summary { tally: self.tally(&spec).await?, questions: spec.questions })
    }

    /// Returns the `count` newest responses in `range`, newest first.
    ///
    /// # Errors
    /// [`CampaignError`].
    pub async fn newest(&self, campaign: &Campaign, range: TimeRange, count: usize) -> Result<Vec<Response>, CampaignError> {
        Ok(self.tally(&SummarySpec { campaign: campaign.number, range, newest: count, ..SummarySpec::default() }).await?.newest)
    }

    async fn tally(&self, spec: &SummarySpec) -> Result<Tally, CampaignError> {
        let digest =
            |usage: StoreUsage| usage.campaigns.iter().find(|usage| usage.campaign == spec.campaign).map_or(0, |usage| usage.digest);
        let digests: Vec<u64> = self.upgraded_usage().await?.into_iter().map(digest).collect();
        let shards = (0..).map(ShardId).zip(digests);
        let mut tallies = stream::iter(shards).map(|(shard, digest)| self.shard_tally(spec, shard, digest)).buffer_unordered(SCANS_MAX);
        let mut total = Tally::default();
        while let Some(tally) = tallies.try_next().await? {
            add_within_limits(&mut total, spec, &tally)?;
        }
        Ok(total)
    }

    async fn shard_tally(&self, spec: &SummarySpec, shard: ShardId, digest: u64) -> Result<Arc<Tally>, CampaignError> {
        if let Some(cached) = self.tallies.get(spec, shard, digest) {
            return Ok(cached);
        }
        let (mut total, mut after, mut is_unchanged) = (Tally::default(), None, true);
        loop {
            let query = ResponseQuery::Summary { spec: spec.clone(), after };
            let ResponseReply::Tally { tally, digest: now, next } = self.parts.read.responses(shard, &query).await? else {
                return Err(ReadError.into());
            };
            add_within_limits(&mut total, spec, &tally)?;
            is_unchanged &= now == digest;
            if next.is_none() {
                break;
            }
            after = next;
        }
        let tally = Arc::new(total);
        if is_unchanged {
            self.tallies.insert(CachedTally {
                spec: spec.clone(),
                shard,
                digest,
                bytes: ENTRY_BYTES + tally.bytes(),
                tally: Arc::clone(&tally),
            });
        }
        Ok(tally)
    }
}

fn add_within_limits(total: &mut Tally, spec: &SummarySpec, tally: &Tally) -> Result<(), CampaignError> {
    total.add(spec, tally);
    if total.groups.keys().filter_map(|key| key.value.as_deref()).collect::<BTreeSet<_>>().len() > VALUES_MAX {
        return Err(CampaignError::TooManyValues);
    }
    if total.groups.len() > GROUPS_MAX { Err(CampaignError::TooManyGroups) } else { Ok(()) }
}

/// The latest counts for each spec and shard, oldest first.
#[derive(Default)]
pub(super) struct TallyCache(Mutex<VecDeque<CachedTally>>);

struct CachedTally {
    spec: SummarySpec,
    shard: ShardId,
    /// The digest of the responses that were counted.
    digest: u64,
    tally: Arc<Tally>,
    bytes: usize,
}

impl TallyCache {
    fn get(&self, spec: &SummarySpec, shard: ShardId, digest: u64) -> Option<Arc<Tally>> {
        let entries = self.entries();
        entries
            .iter()
            .find(|entry| (entry.shard, entry.digest) == (shard, digest) && entry.spec == *spec)
            .map(|entry| Arc::clone(&entry.tally))
    }

    fn insert(&self, new: CachedTally) {
        let mut entries = self.entries();
        entries.retain(|entry| entry.shard != new.shard || entry.spec != new.spec);
        entries.push_back(new);
        let mut bytes: usize = entries.iter().map(|entry| entry.bytes).sum();
        while bytes > CACHE_BYTES_MAX
            && let Some(oldest) = entries.pop_front()
        {
            bytes -= oldest.bytes;
        }
    }

    fn entries(&self) -> MutexGuard<'_, VecDeque<CachedTally>> {
        self.0.lock().expect("lock poisoned")
    }
}
