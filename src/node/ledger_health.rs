//! Reports the ledgers that are full or nearly full, and names the ended campaigns that hold the most memory in them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::interfaces::health::{HealthProblem, codes};
use crate::ledger::Ledger;
use crate::ledger::capacity::Capacity;
use crate::ledger::model::ids::{EngagementId, ShardId};
use crate::shard::Shards;

/// From this share of its limit, a ledger starts to reject targeting data.
const NEARLY_FULL_PERCENT: u64 = 75;
/// Each ack or disconnect frees a few bytes. Without this margin, the problem would come and go, and never fire an alert.
const FULL_PERCENT: u64 = 99;
/// With these limits, a problem's detail is never truncated.
const NAMED_CAMPAIGNS_MAX: usize = 5;
const NAMED_SHARDS_MAX: usize = 16;

/// Checks the ledgers of the owned shards, because the owner's limit applies.
pub(super) struct LedgerHealth {
    max_bytes: u64,
    /// The ledgers that were at least nearly full when last read.
    usage: BTreeMap<ShardId, HighUsage>,
}

/// A ledger that is at least nearly full.
struct HighUsage {
    is_full: bool,
    /// The ended campaigns, with the bytes that archiving would free.
    campaigns: Vec<(EngagementId, u64)>,
}

impl LedgerHealth {
    pub(super) fn new(max_bytes: u64) -> LedgerHealth {
        LedgerHealth { max_bytes, usage: BTreeMap::new() }
    }

    /// Reads the ledgers and returns their problems. A ledger that is locked keeps its last result.
    pub(super) fn check(&mut self, shards: &Shards) -> Vec<HealthProblem> {
        let mut before = std::mem::take(&mut self.usage);
        for shard in shards.ownership().into_iter().map(|owned| owned.shard) {
            let usage = shards.try_read_ledger(shard, |ledger| self.measure(ledger)).unwrap_or_else(|| before.remove(&shard));
            self.usage.extend(usage.map(|usage| (shard, usage)));
        }
        self.problems()
    }

    fn measure(&self, ledger: &Ledger) -> Option<HighUsage> {
        let has_reached = |percent: u64| ledger.counts().ledger_bytes >= self.max_bytes / 100 * percent;
        let is_full = ledger.capacity() == Capacity::Full || has_reached(FULL_PERCENT);
        (is_full || has_reached(NEARLY_FULL_PERCENT)).then(|| HighUsage { is_full, campaigns: ledger.ended_campaign_sizes() })
    }

    /// A full ledger is also nearly full, so that an alert on that code does not resolve when the ledger fills up.
    fn problems(&self) -> Vec<HealthProblem> {
        let full = self.problem(codes::LEDGER_FULL, "is full and rejects new users and deliveries", |usage| usage.is_full);
        let nearly_full = self.problem(codes::LEDGER_NEARLY_FULL, &format!("is at least {NEARLY_FULL_PERCENT}% full"), |_| true);
        full.into_iter().chain(nearly_full).collect()
    }

    fn problem(&self, code: &str, state: &str, applies: impl Fn(&HighUsage) -> bool) -> Option<HealthProblem> {
        let affected = || self.usage.iter().filter(|(_, usage)| applies(usage));
        let shards = match affected().count() {
            0 => return None,
            1..=NAMED_SHARDS_MAX => format!("shard {}", affected().map(|(shard, _)| shard.to_string()).collect::<Vec<_>>().join(", ")),
            count => format!("{count} shards"),
        };
        let campaigns = largest_campaigns(affected().map(|(_, usage)| usage)).join(", ");
        let advice = if campaigns.is_empty() {
            "hint: add memory, or raise limits.ledger_bytes_per_shard".to_owned()
        } else {
            format!(
                "the largest ended campaigns are {campaigns}; hint: run `engage campaign archive ID` for each, add memory, or raise limits.ledger_bytes_per_shard"
            )
        };
        Some(HealthProblem::new(code, format!("the ledger {state} in {shards}; {advice}")))
    }
}

/// Returns the IDs, in backticks, of the campaigns that hold the most in all these ledgers together.
fn largest_campaigns<'a>(ledgers: impl Iterator<Item = &'a HighUsage>) -> Vec<String> {
    let mut sums: BTreeMap<&EngagementId, u64> = BTreeMap::new();
    for (id, bytes) in ledgers.flat_map(|usage| &usage.campaigns) {
        *sums.entry(id).or_default() += bytes;
    }
    let mut sizes: Vec<_> = sums.into_iter().collect();
    sizes.sort_by_key(|(_, bytes)| Reverse(*bytes));
    sizes.iter().take(NAMED_CAMPAIGNS_MAX).map(|(id, _)| format!("`{}`", id.as_str())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sizes(campaigns: &[(&str, u64)]) -> Vec<(EngagementId, u64)> {
        campaigns.iter().map(|(id, bytes)| (EngagementId::parse(id).unwrap(), *bytes)).collect()
    }

    #[test]
    fn campaigns_are_ranked_over_the_affected_shards() {
        let mut health = LedgerHealth::new(100);
        health.usage.insert(ShardId(1), HighUsage { is_full: true, campaigns: sizes(&[("a", 3), ("b", 2)]) });
        health.usage.insert(ShardId(4), HighUsage { is_full: false, campaigns: sizes(&[("b", 2), ("c", 1)]) });
        let [full, nearly_full] = &health.problems()[..] else { panic!("expected two problems") };
        assert!(full.detail.contains("in shard 1; the largest ended campaigns are `a`, `b`;"), "{full:?}");
        assert!(nearly_full.detail.contains("in shard 1, 4; the largest ended campaigns are `b`, `a`, `c`;"), "{nearly_full:?}");
    }

    #[test]
    fn longest_detail_keeps_its_hint() {
        let mut health = LedgerHealth::new(100);
        for shard in 1_000..1_040 {
            health.usage.insert(ShardId(shard), HighUsage { is_full: true, campaigns: sizes(&[(&format!("{shard:0128}"), 1)]) });
            assert!(health.problems().iter().all(|problem| problem.detail.ends_with("limits.ledger_bytes_per_shard")), "{shard}");
        }
    }
}
