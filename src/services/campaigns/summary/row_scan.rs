//! Computes a summary that has a unit, is sorted by score or ranks many values, from the rows of all shards.
//!
//! One scan is enough, unless the summary has both periods and a `top`. The first scan then ranks the values over the
//! whole range, and the second counts the periods of those that remain. Rows are too large to keep, so the cache has
//! only the finished summary.

use std::sync::{Arc, Mutex};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};

use super::cache::Entry;
use super::row_table::{Kept, RowTable};
use super::{Order, SCANS_MAX, Summary, Top, VALUES_MAX, spec_bytes};
use crate::interfaces::ReadError;
use crate::ledger::model::ids::ShardId;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};
use crate::ledger::responses::rows::RowQuery;
use crate::ledger::responses::summary::SummarySpec;
use crate::services::campaigns::{CampaignError, Campaigns};
use crate::util::blocking;

/// The scans of one summary.
struct RowScan<'a> {
    campaigns: &'a Campaigns,
    /// Each shard, with the digest of its responses before the first scan.
    shards: Vec<(ShardId, u64)>,
    unit: Option<String>,
    /// Whether every reply has had that digest.
    is_unchanged: bool,
}

impl Campaigns {
    pub(super) async fn summary_from_rows(
        &self,
        spec: &SummarySpec,
        unit: Option<String>,
        top: Option<Top>,
    ) -> Result<Summary, CampaignError> {
        let shards = self.shards_to_scan(spec.campaign).await?;
        let digest = shards.iter().fold(0, |all, (_, digest)| all ^ digest);
        let key = (spec.clone(), unit.clone(), top);
        if let Some(cached) = self.summaries.from_rows.get(&key, digest) {
            return Ok(Summary::clone(&cached));
        }

        let _turn = self.summaries.row_tables.acquire().await.map_err(|_| ReadError)?;
        let mut scan = RowScan { campaigns: self, shards, unit, is_unchanged: true };
        let summary = match top {
            Some(top) => scan.count_top(spec, top).await?,
            // Made-up values must not take the result away from everyone.
            None if spec.may_have_made_up_values() => {
                let largest = scan.count_top(spec, Top { count: VALUES_MAX, order: Order::Largest }).await?;
                Summary { omitted: largest.omitted.filter(|count| *count > 0), ..largest }
            }
            None => scan.count(spec, Kept::All).await?,
        };
        if scan.is_unchanged {
            let bytes = spec_bytes(spec) + summary.bytes();
            self.summaries.from_rows.insert(Entry { key, digest, value: Arc::new(summary.clone()), bytes });
        }
        Ok(summary)
    }
}

impl RowScan<'_> {
    async fn count_top(&mut self, spec: &SummarySpec, top: Top) -> Result<Summary, CampaignError> {
        let ranked = self.count(&SummarySpec { interval: None, ..spec.clone() }, Kept::Top(top)).await?;
        if spec.interval.is_none() {
            return Ok(ranked);
        }
        let values = ranked.tally.groups.keys().map(|key| key.value.clone()).collect();
        let periods = self.count(spec, Kept::Only(values)).await?;
        Ok(Summary { ranks: ranked.ranks, omitted: ranked.omitted, ..periods })
    }

    async fn count(&mut self, spec: &SummarySpec, kept: Kept) -> Result<Summary, CampaignError> {
        let table = Arc::new(Mutex::new(RowTable::new(spec.clone(), kept)));
        let scans = self.shards.iter().map(|&(shard, digest)| self.add_shard(shard, digest, spec, &table));
        let are_unchanged: Vec<bool> = stream::iter(scans).buffer_unordered(SCANS_MAX).try_collect().await?;
        self.is_unchanged &= !are_unchanged.contains(&false);
        Ok(with_table(&table, RowTable::finish).await?)
    }

    /// Adds a shard's rows to the table. Returns whether its responses still have the digest.
    async fn add_shard(
        &self,
        shard: ShardId,
        digest: u64,
        spec: &SummarySpec,
        table: &Arc<Mutex<RowTable>>,
    ) -> Result<bool, CampaignError> {
        let mut after = None;
        let mut is_unchanged = true;
        loop {
            let query = ResponseQuery::Rows(Box::new(RowQuery::new(spec.clone(), self.unit.clone(), after)));
            let ResponseReply::Rows { rows, tally, digest: now, next } = self.campaigns.parts.read.responses(shard, &query).await? else {
                return Err(ReadError.into());
            };
            with_table(table, move |table| table.add(rows, &tally)).await??;
            is_unchanged &= now == digest;
            if next.is_none() {
                return Ok(is_unchanged);
            }
            after = next;
        }
    }
}

/// Runs `work` on the blocking pool, because a table is too large for the thread that serves connections.
async fn with_table<T: Send + 'static>(
    table: &Arc<Mutex<RowTable>>,
    work: impl FnOnce(&mut RowTable) -> T + Send + 'static,
) -> Result<T, ReadError> {
    let table = Arc::clone(table);
    blocking::run(move || work(&mut table.lock().expect("lock poisoned"))).await.map_err(|_| ReadError)
}
