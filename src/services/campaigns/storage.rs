//! Measures the response store across all shards and enforces `responses.max_bytes`. Also reports full ledgers.

use std::collections::BTreeMap;

use futures_util::future::{join_all, try_join, try_join_all};
use metrics::gauge;
use tracing::{info, warn};

use super::{CampaignError, Campaigns};
use crate::interfaces::ReadError;
use crate::ledger::Command;
use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::registry::CatalogScope;
use crate::ledger::capacity::Capacity;
use crate::ledger::model::ids::ShardId;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::responses::query::{CampaignUsage, ResponseQuery, ResponseReply, StoreUsage};
use crate::telemetry::names;

/// The percentage of the limit at which the store counts as nearly full.
const WARNING_PERCENT: u64 = 80;
const STORE_LIMIT: &str = "responses.max_bytes";

/// The contents of the response store, and the capacity of the ledgers.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(Default))]
pub struct Storage {
    /// Indexed by shard, with the campaigns sorted by number.
    shards: Vec<StoreUsage>,
    /// Indexed by shard: whether it keeps surveys from visitors.
    blocks_visitors: Vec<bool>,
    pub max_bytes: u64,
    /// The capacity of the fullest ledger.
    pub ledger: Capacity,
    /// Whether a ledger has no capacity for visitors.
    ledger_blocks_visitors: bool,
    /// Indexed by shard: the number of imported completions, by campaign number.
    imported: Vec<BTreeMap<u64, i64>>,
}

/// The state of one shard's ledger.
#[derive(Default)]
struct LedgerUsage {
    capacity: Capacity,
    blocks_visitors: bool,
    imported: BTreeMap<u64, i64>,
}

/// The limits that were last reported as reached.
#[derive(Default)]
pub(super) struct Reported {
    pub level: Level,
    /// The settings that keep campaigns from visitors.
    visitor_limits: Vec<&'static str>,
}

impl Reported {
    /// Returns whether the size of the store keeps a campaign from users or visitors.
    pub(crate) fn needs_space(&self) -> bool {
        self.level == Level::Full || self.visitor_limits.contains(&STORE_LIMIT)
    }
}

/// How full the store is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Level {
    #[default]
    Normal,
    NearlyFull,
    Full,
}

impl Storage {
    /// Returns the size of all responses.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.shards.iter().map(|usage| usage.bytes).sum()
    }

    /// Returns whether campaigns that collect responses are blocked.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.shards.iter().any(|usage| usage.is_full)
    }

    /// Returns the number of stored campaigns, including deleted ones.
    pub(crate) fn campaign_count(&self) -> usize {
        self.shards.first().map_or(0, |usage| usage.campaigns.len())
    }

    /// Returns the number of responses to a campaign.
    #[must_use]
    pub(crate) fn responses_of(&self, campaign: &Campaign) -> u64 {
        self.response_count(campaign.number)
    }

    /// Returns the number of responses to the campaign with this number.
    pub(super) fn response_count(&self, number: u64) -> u64 {
        self.usage_of(number).map(|usage| usage.responses).sum()
    }

    /// Returns the number of users who are marked as having finished the campaign elsewhere.
    pub(crate) fn imports_of(&self, campaign: &Campaign) -> i64 {
        self.imported.iter().filter_map(|counts| counts.get(&campaign.number)).sum()
    }

    /// Returns whether the store is full and the campaign collects responses.
    #[must_use]
    pub fn blocks(&self, campaign: &Campaign) -> bool {
        self.is_full() && self.usage_of(campaign.number).any(|usage| usage.collects)
    }

    /// Returns the value of `blocked_by` for a campaign that has not ended.
    pub(crate) fn blocked_by(&self, campaign: &Campaign) -> Option<&'static str> {
        let collects = || self.usage_of(campaign.number).any(|usage| usage.collects);
        match campaign.spec().options.is_for_visitors {
            _ if self.blocks(campaign) => Some("storage"),
            _ if self.ledger.blocks(campaign) => Some("ledger"),
            true if self.blocks_visitors.contains(&true) && collects() => Some("visitor_storage"),
            true if self.ledger_blocks_visitors => Some("visitor_ledger"),
            _ => None,
        }
    }

    fn usage_of(&self, number: u64) -> impl Iterator<Item = &CampaignUsage> {
        self.shards.iter().filter_map(move |StoreUsage { campaigns, .. }| {
            campaigns.binary_search_by_key(&number, |usage| usage.campaign).ok().map(|index| &campaigns[index])
        })
    }

    fn level(&self) -> Level {
        match self.bytes() {
            bytes if bytes >= self.max_bytes => Level::Full,
            bytes if bytes >= self.max_bytes.saturating_mul(WARNING_PERCENT) / 100 => Level::NearlyFull,
            _ => Level::Normal,
        }
    }
}

impl Campaigns {
    /// Measures the response store and the ledgers.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn storage(&self) -> Result<Storage, ReadError> {
        self.storage_for(CatalogScope::All).await
    }

    /// Like [`Campaigns::storage`], but the result describes only the campaigns in `scope`.
    pub(crate) async fn storage_for(&self, scope: CatalogScope) -> Result<Storage, ReadError> {
        // The first shard lists all campaigns, for their count.
        let is_partial = |shard: ShardId| scope == CatalogScope::Unarchived && shard.0 > 0;
        let query = |shard: ShardId| if is_partial(shard) { ResponseQuery::UnarchivedUsage } else { ResponseQuery::Usage };
        let usage = try_join_all(self.shards().map(|shard| self.usage(shard, query(shard))));
        let (shards, ledgers) = try_join(usage, try_join_all(self.shards().map(|shard| self.ledger_usage(shard)))).await?;
        let (shards, blocks_visitors) = shards.into_iter().unzip();
        Ok(Storage {
            shards,
            blocks_visitors,
            max_bytes: self.parts.responses_max_bytes,
            ledger: ledgers.iter().map(|ledger| ledger.capacity).max().unwrap_or_default(),
            ledger_blocks_visitors: ledgers.iter().any(|ledger| ledger.blocks_visitors),
            imported: ledgers.into_iter().map(|ledger| ledger.imported).collect(),
        })
    }

    async fn ledger_usage(&self, shard: ShardId) -> Result<LedgerUsage, ReadError> {
        match self.parts.read.targeting(shard, &TargetingQuery::Capacity).await? {
            TargetingReply::Capacity(capacity) => Ok(LedgerUsage { capacity, ..LedgerUsage::default() }),
            TargetingReply::CapacityWithoutVisitors(capacity) => {
                Ok(LedgerUsage { capacity, blocks_visitors: true, ..LedgerUsage::default() })
            }
            TargetingReply::CapacityWithImports { capacity, blocks_visitors, imported } => {
                Ok(LedgerUsage { capacity, blocks_visitors, imported })
            }
            _ => Err(ReadError),
        }
    }

    /// Returns a shard's usage, and whether it blocks the responses of visitors.
    async fn usage(&self, shard: ShardId, query: ResponseQuery) -> Result<(StoreUsage, bool), ReadError> {
        let reply = self.parts.read.responses(shard, &query).await?;
        let blocks_visitors = matches!(reply, ResponseReply::UsageWithoutVisitors(_));
        match reply {
            ResponseReply::Usage(mut usage) | ResponseReply::UsageWithoutVisitors(mut usage) => {
                usage.campaigns.sort_unstable_by_key(|usage| usage.campaign);
                Ok((usage, blocks_visitors))
            }
            _ => Err(ReadError),
        }
    }

    /// Returns the shards to scan for a campaign's records, each with their digest.
    pub(super) async fn shards_to_scan(&self, campaign: u64) -> Result<Vec<(ShardId, u64)>, CampaignError> {
        let usage = try_join_all(self.shards().map(|shard| self.usage(shard, ResponseQuery::Usage))).await?;
        Ok(self.shards().zip(usage).filter_map(|(shard, (usage, _))| Some((shard, usage.digest_of(campaign)?))).collect())
    }

    /// Blocks or unblocks the shards according to the store's size, and reports the size.
    pub(super) async fn enforce_storage_limit(&self, Reported { level, visitor_limits }: &mut Reported) {
        // Failures are retried at the next check.
        let Ok(storage) = self.storage_for(CatalogScope::Unarchived).await else { return };
        let (bytes, max_bytes, is_full) = (storage.bytes(), storage.max_bytes, storage.level() == Level::Full);
        gauge!(names::RESPONSES_BYTES).set(bytes as f64);
        if std::mem::replace(level, storage.level()) != *level {
            match level {
                Level::Normal => info!(bytes, max_bytes, "response store has enough space again"),
                Level::NearlyFull => warn!(
                    bytes,
                    max_bytes, "response store is nearly full; hint: export and delete old campaigns, or raise responses.max_bytes"
                ),
                Level::Full => warn!(
                    bytes,
                    max_bytes,
                    "response store is full; campaigns that collect responses are blocked; hint: export and delete old campaigns, or raise responses.max_bytes"
                ),
            }
        }
        let outdated = self.shards().zip(&storage.shards).filter(|(_, usage)| usage.is_full != is_full);
        join_all(outdated.map(|(shard, _)| self.parts.users.call_shard(shard, Command::ResponseStore { is_full }))).await;
        // Anyone can create visitors, so the second half of the store is reserved for users.
        let is_blocked = bytes >= max_bytes / 2;
        let outdated = self.shards().zip(&storage.blocks_visitors).filter(|(_, blocks)| **blocks != is_blocked);
        join_all(outdated.map(|(shard, _)| self.parts.users.call_shard(shard, Command::VisitorResponses { is_blocked }))).await;
        let reached = [(STORE_LIMIT, is_blocked), ("limits.ledger_bytes_per_shard", storage.ledger_blocks_visitors)];
        self.report_visitor_limits(
            reached.into_iter().filter_map(|(limit, is_reached)| is_reached.then_some(limit)).collect(),
            visitor_limits,
        )
        .await;
    }

    /// Logs each limit once when it begins to keep a running campaign from visitors.
    async fn report_visitor_limits(&self, mut reached: Vec<&'static str>, reported: &mut Vec<&'static str>) {
        if !reached.is_empty() {
            // A failure is retried at the next check.
            let Ok(has_campaign) = self.is_any_for_visitors().await else { return };
            reached.retain(|_| has_campaign);
        }
        for limit in reached.iter().filter(|limit| !reported.contains(limit)) {
            warn!(
                limit,
                "campaigns reach no more visitors, because half of the limit is used and the rest is reserved for users; hint: raise it"
            );
        }
        *reported = reached;
    }
}
