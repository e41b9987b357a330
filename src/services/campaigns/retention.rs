//! Deletes the responses that are older than `keep_responses`, while this node owns shard 0.
//!
//! The store has no index by time, so each round scans it. A wrong clock must not destroy responses: the highest
//! cutoff is stored, and advances at most twice as fast as the monotonic clock.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures_util::stream::{self, Stream, TryStreamExt as _};
use tracing::{debug, info, warn};

use super::checklists::is_checklist;
use super::maintenance::CHECK_INTERVAL;
use super::{CampaignError, Campaigns, HOME};
use crate::interfaces::ReadError;
use crate::ledger::campaign::registry::CatalogScope;
use crate::ledger::campaign::team::Retention;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::responses::Response;
use crate::ledger::responses::deletion::{DELETIONS_MAX, Deletion, Expiry};
use crate::ledger::responses::query::{ResponseQuery, ResponseReply, TimeRange};
use crate::util::clock;

/// The wait after a round is 50 times as long as its scans took, within these limits.
const ROUND_WAIT_FACTOR: u32 = 50;
const ROUND_WAIT_MIN: Duration = Duration::from_secs(20);
const ROUND_WAIT_MAX: Duration = Duration::from_secs(3_600);
/// The wait after each command, which leaves the shard to other work.
const COMMAND_WAIT: Duration = Duration::from_millis(5);
/// A deletion that searches the outcomes takes this many of a command's slots.
const SEARCH_WEIGHT: usize = 16;

/// The start of the previous round, and the wait after it.
struct Schedule {
    set_at: LedgerTime,
    began: Instant,
    next: Instant,
}

impl Campaigns {
    /// Runs retention. Never returns.
    pub(crate) async fn run_retention(self: Arc<Self>) {
        let mut schedule: Option<Schedule> = None;
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let settings = if self.owns_home() { self.team_settings().await.ok() } else { None };
            let Some(retention) = settings.and_then(|settings| settings.retention) else {
                schedule = None;
                self.retention_done_until_ms.store(0, Ordering::Relaxed);
                continue;
            };
            let (began, previous) = (clock::monotonic(), schedule.as_ref().filter(|previous| previous.set_at == retention.set_at));
            if previous.is_some_and(|previous| began < previous.next) {
                continue;
            }
            if previous.is_none() && self.load_retention_progress(retention).await.is_err() {
                continue;
            }
            let elapsed = previous.map_or(Duration::ZERO, |previous| began.saturating_duration_since(previous.began));
            let scanned_for = self.run_round(retention, elapsed).await.unwrap_or_else(|error| {
                warn!(%error, "failed to delete expired responses; retrying");
                Duration::ZERO
            });
            let next = clock::monotonic() + (scanned_for * ROUND_WAIT_FACTOR).clamp(ROUND_WAIT_MIN, ROUND_WAIT_MAX);
            schedule = Some(Schedule { set_at: retention.set_at, began, next });
        }
    }

    /// Returns how far retention is behind the cluster's clock. Zero unless this node runs retention.
    pub(crate) fn retention_lag(&self) -> Duration {
        match self.retention_done_until_ms.load(Ordering::Relaxed) {
            0 => Duration::ZERO,
            done_until_ms => Duration::from_millis(clock::cluster_ms().saturating_sub(done_until_ms)),
        }
    }

    /// Reads how far the rounds of earlier owners got. A round reaches the last shard only after it has finished the others.
    async fn load_retention_progress(&self, retention: Retention) -> Result<(), ReadError> {
        let stored = match self.stored_expiry(self.shards().last().unwrap_or(HOME)).await {
            Ok(stored) => stored,
            Err(ReadError) => self.stored_expiry(HOME).await?,
        };
        self.retention_done_until_ms.store(highest_cutoff(retention, stored).plus(retention.period).0, Ordering::Relaxed);
        Ok(())
    }

    async fn stored_expiry(&self, shard: ShardId) -> Result<Expiry, ReadError> {
        match self.parts.read.targeting(shard, &TargetingQuery::Expiry).await? {
            TargetingReply::Expiry(stored) => Ok(stored),
            _ => Err(ReadError),
        }
    }

    /// Returns the time before which retention has deleted responses.
    pub(crate) async fn expired_before(&self) -> Result<LedgerTime, ReadError> {
        match self.parts.read.targeting(HOME, &TargetingQuery::ExpiredBefore).await? {
            TargetingReply::ExpiredBefore(cutoff) => Ok(cutoff),
            _ => Err(ReadError),
        }
    }

    /// Returns how many responses are older than `period`, and would be deleted.
    pub(crate) async fn count_expired(&self, period: Millis) -> Result<usize, CampaignError> {
        let (cutoff, mut count) = (Retention::new(period).cutoff(wall_time()), 0);
        for shard in self.shards() {
            let add = async |count, page: Vec<Response>| Ok(count + page.iter().filter(|response| response.record.data.is_some()).count());
            count = self.expired(shard, cutoff).await?.try_fold(count, add).await?;
        }
        Ok(count)
    }

    /// Returns the time that the scans took.
    async fn run_round(&self, retention: Retention, elapsed: Duration) -> Result<Duration, CampaignError> {
        let stored = self.stored_expiry(HOME).await?;
        let expiry = next_expiry(retention, stored, wall_time(), elapsed);
        let (mut scanned_for, mut count) = (Duration::ZERO, 0);
        // Shard 0 stores the cutoff before any response is deleted.
        self.delete_responses(HOME, Vec::new(), Some(expiry)).await?;
        for shard in self.shards() {
            let mut pages = std::pin::pin!(self.expired(shard, expiry.cutoff).await?);
            loop {
                let started = clock::monotonic();
                let page = pages.try_next().await?;
                scanned_for += clock::monotonic().saturating_duration_since(started);
                let Some(page) = page else { break };
                // An admin may have changed the setting, or another node may have taken over.
                if !page.is_empty() && (!self.owns_home() || self.team_settings().await?.retention != Some(retention)) {
                    return Ok(Duration::ZERO);
                }
                for batch in batches(&page, expiry.cutoff) {
                    self.delete_responses(shard, batch, Some(expiry)).await?;
                    tokio::time::sleep(COMMAND_WAIT).await;
                }
                count += page.len();
            }
            while self.delete_responses(shard, Vec::new(), Some(expiry)).await? {
                tokio::time::sleep(COMMAND_WAIT).await;
            }
        }
        self.retention_done_until_ms.fetch_max(expiry.cutoff.plus(retention.period).0, Ordering::Relaxed);
        debug!(cutoff_ms = expiry.cutoff.0, "retention round completed");
        if count > 0 {
            info!(count, cutoff_ms = expiry.cutoff.0, "expired responses deleted");
        }
        Ok(scanned_for)
    }

    /// Returns the pages of a shard's records from before the cutoff, without those of open checklists.
    async fn expired(&self, shard: ShardId, cutoff: LedgerTime) -> Result<impl Stream<Item = Result<Vec<Response>, ReadError>>, ReadError> {
        let campaigns = self.definitions(CatalogScope::All).await?;
        let old_enough = || campaigns.iter().map(|view| &view.campaign).filter(|campaign| campaign.created_at < cutoff);
        let running_checklists = old_enough().filter(|campaign| is_checklist(campaign) && !campaign.is_withdrawn());
        let checklists: Arc<BTreeSet<u64>> = Arc::new(running_checklists.map(|campaign| campaign.number).collect());
        let numbers: Vec<u64> = old_enough().map(|campaign| campaign.number).collect();
        Ok(stream::try_unfold((numbers, None), move |(mut numbers, after)| {
            let checklists = Arc::clone(&checklists);
            async move {
                let Some(&campaign) = numbers.last() else { return Ok(None) };
                let query = ResponseQuery::Campaign { campaign, range: TimeRange { from: None, to: Some(cutoff) }, after };
                let ResponseReply::Page { mut responses, next } = self.parts.read.responses(shard, &query).await? else {
                    return Err(ReadError);
                };
                responses.retain(|response| response.record.state.is_settled() || !checklists.contains(&campaign));
                numbers.pop_if(|_| next.is_none());
                Ok(Some((responses, (numbers, next))))
            }
        }))
    }
}

/// Returns the earlier of this node's clock and the cluster's.
fn wall_time() -> LedgerTime {
    LedgerTime(clock::wall_ms().min(clock::cluster_ms()))
}

/// Returns the setting's highest cutoff so far. A slow clock can have stored one below the setting's own.
fn highest_cutoff(retention: Retention, stored: Expiry) -> LedgerTime {
    let first = retention.cutoff(retention.set_at);
    if stored.set_at == retention.set_at { stored.cutoff.max(first) } else { first }
}

/// `elapsed` is the monotonic time since `stored` was chosen, or less.
fn next_expiry(retention: Retention, stored: Expiry, now: LedgerTime, elapsed: Duration) -> Expiry {
    let limit = if mutant!(RetentionTrustsClock) { now } else { highest_cutoff(retention, stored).plus((2 * elapsed).into()) };
    Expiry { set_at: retention.set_at, cutoff: limit.min(retention.cutoff(now)) }
}

fn batches(responses: &[Response], cutoff: LedgerTime) -> Vec<Vec<Deletion>> {
    let (searching, plain): (Vec<_>, Vec<_>) =
        responses.iter().map(Deletion::from).partition(|deletion| deletion.has_outcomes_after(cutoff));
    plain.chunks(DELETIONS_MAX).chain(searching.chunks(DELETIONS_MAX / SEARCH_WEIGHT)).map(<[_]>::to_vec).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cutoff_follows_the_clock_at_most_at_double_speed() {
        let retention = Retention { period: Millis(1_000), set_at: LedgerTime(5_000) };
        let cutoff = |stored, now| next_expiry(retention, stored, LedgerTime(now), Duration::from_millis(100)).cutoff.0;
        let stored = Expiry { set_at: retention.set_at, cutoff: LedgerTime(6_000) };
        assert_eq!([7_100, 900_000, 3_000, 0].map(|now| cutoff(stored, now)), [6_100, 6_200, 2_000, 0]);
    }

    #[test]
    fn cutoff_starts_at_that_of_the_setting() {
        let retention = Retention { period: Millis(1_000), set_at: LedgerTime(5_000) };
        let lowered = Expiry { set_at: retention.set_at, cutoff: LedgerTime(10) };
        let of_earlier_setting = Expiry { set_at: LedgerTime(1), cutoff: LedgerTime(4_900) };
        for stored in [Expiry::default(), lowered, of_earlier_setting] {
            let cutoff = |now| next_expiry(retention, stored, LedgerTime(now), Duration::ZERO).cutoff.0;
            assert_eq!([5_100, 900_000, 3_000].map(cutoff), [4_000, 4_000, 2_000], "{stored:?}");
        }
    }
}
