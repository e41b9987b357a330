//! Tracks the owner of each shard and when its lease ends. All times are this node's monotonic time, passed in by the
//! caller.
//!
//! An owner reports the age of its last quorum acknowledgement, and echoes a timestamp of this node that it received
//! before measuring that age. The timestamp minus the age is never later than the actual acknowledgement, so a lease
//! counted from there never outlasts the real one.

use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;

/// A node's ownership of a shard during one term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OwnerTerm {
    pub node: NodeId,
    pub term: u64,
    /// The link on which the claim arrived, or 0 for this node.
    pub link: u64,
    /// When the lease ends, in this node's monotonic time (exclusive).
    pub until_ms: u64,
}

/// A node's claim to own a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Claim {
    pub node: NodeId,
    pub term: u64,
    pub link: u64,
    pub proven: ProvenAt,
}

/// A lower bound on when a quorum last acknowledged an owner. Stored as two numbers because their difference can be
/// negative.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ProvenAt {
    echoed_ms: u64,
    age_ms: u64,
}

impl ProvenAt {
    /// At some point after the local time `echoed_ms`, the last quorum acknowledgement was `age_ms` old.
    #[must_use]
    pub fn new(echoed_ms: u64, age_ms: u64) -> ProvenAt {
        ProvenAt { echoed_ms, age_ms }
    }
}

/// The latest owner of each shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OwnerTerms {
    /// Slightly less than `cluster.lease`, to allow for clock drift and rounding to milliseconds.
    lease_ms: u64,
    shards: Vec<Newest>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Newest {
    term: u64,
    /// `None` if this term's owner is unknown or has given up the shard.
    current: Option<OwnerTerm>,
    /// The term and lease end of the previous owner.
    last: Option<(u64, u64)>,
}

impl Newest {
    /// Returns the value of `last` for when the current ownership ends.
    fn ended(self) -> Option<(u64, u64)> {
        self.current.map(|current| (current.term, current.until_ms)).or(self.last)
    }
}

impl OwnerTerms {
    /// Creates a table with no known owners.
    #[must_use]
    pub fn new(shard_count: u16, lease_ms: u64) -> OwnerTerms {
        let margin_ms = (lease_ms / 100).max(5);
        OwnerTerms { lease_ms: lease_ms.saturating_sub(margin_ms), shards: vec![Newest::default(); usize::from(shard_count)] }
    }

    /// Records a claim. A newer term immediately supersedes older ones, and claims for older terms are ignored.
    pub fn claim(&mut self, shard: ShardId, claim: Claim) {
        let lease_ms = self.lease_ms;
        let Some(newest) = self.shards.get_mut(usize::from(shard.0)) else { return };
        let Claim { node, term, link, proven } = claim;
        if term < newest.term {
            return;
        }
        let mut until_ms =
            proven.echoed_ms.saturating_add(lease_ms).saturating_sub(if mutant!(QuorumAgeIgnored) { 0 } else { proven.age_ms });
        if let Some(before) = newest.current.filter(|before| before.term == term) {
            // A term cannot have two leaders. Keep the first claim.
            if before.node != node {
                return;
            }
            // Both claims are valid, so keep the later end.
            until_ms = until_ms.max(before.until_ms);
        }
        let last = if newest.term == term { newest.last } else { newest.ended() };
        *newest = Newest { term, current: Some(OwnerTerm { node, term, link, until_ms }), last };
    }

    /// Records a newer term without granting a lease.
    pub fn saw_term(&mut self, shard: ShardId, term: u64) {
        if let Some(newest) = self.shards.get_mut(usize::from(shard.0)).filter(|newest| newest.term < term) {
            *newest = Newest { term, current: None, last: newest.ended() };
        }
    }

    /// Records that a node no longer owns a shard.
    pub fn disown(&mut self, shard: ShardId, node: NodeId) {
        let newest = self.shards.get_mut(usize::from(shard.0));
        if let Some(newest) = newest.filter(|newest| newest.current.is_some_and(|current| current.node == node)) {
            *newest = Newest { current: None, last: newest.ended(), ..*newest };
        }
    }

    /// Returns the owner of a shard if its lease is valid.
    #[must_use]
    pub fn owner(&self, shard: ShardId, now_ms: u64) -> Option<OwnerTerm> {
        self.shards.get(usize::from(shard.0))?.current.filter(|current| now_ms < current.until_ms)
    }

    /// Whether the owner in `term` is current and its lease is valid.
    #[must_use]
    pub fn is_valid(&self, shard: ShardId, term: u64, now_ms: u64) -> bool {
        self.owner(shard, now_ms).is_some_and(|current| current.term == term)
    }

    /// Returns the remaining lease of the owner in `term`, even if it no longer owns the shard.
    #[must_use]
    pub fn lease_left_ms(&self, shard: ShardId, term: u64, now_ms: u64) -> u64 {
        let Some(newest) = self.shards.get(usize::from(shard.0)) else { return 0 };
        let current = newest.current.map(|current| (current.term, current.until_ms));
        let of_term = [current, newest.last].into_iter().flatten().find(|(of, _)| *of == term);
        of_term.map_or(0, |(_, until_ms)| until_ms.saturating_sub(now_ms))
    }
}

#[cfg(test)]
mod tests {
    use crate::seeded::seeded;
    use proptest::prelude::*;

    use super::*;

    const S: ShardId = ShardId(0);

    fn claim(node: u64, term: u64, echoed_ms: u64, age_ms: u64) -> Claim {
        Claim { node: NodeId(node), term, link: 1, proven: ProvenAt::new(echoed_ms, age_ms) }
    }

    #[test]
    fn lease_runs_its_course_after_handover() {
        let mut terms = OwnerTerms::new(1, 10_000);
        terms.claim(S, claim(1, 3, 50_000, 200));
        terms.disown(S, NodeId(1));
        assert!(!terms.is_valid(S, 3, 50_001));
        assert_eq!((terms.lease_left_ms(S, 3, 59_699), terms.lease_left_ms(S, 3, 59_700)), (1, 0));
        terms.claim(S, claim(2, 4, 55_000, 0));
        assert_eq!((terms.lease_left_ms(S, 3, 59_600), terms.lease_left_ms(S, 4, 60_900)), (100, 4_000));
        assert_eq!(terms.lease_left_ms(S, 2, 55_000), 0);
        terms.saw_term(S, 5);
        assert_eq!(
            (terms.lease_left_ms(S, 4, 60_900), terms.lease_left_ms(S, 3, 55_000), terms.lease_left_ms(S, 5, 55_000)),
            (4_000, 0, 0)
        );
    }

    #[test]
    fn lease_ends_with_a_safety_margin() {
        let mut terms = OwnerTerms::new(1, 10_000);
        terms.claim(S, claim(1, 3, 50_000, 200));
        assert!(terms.is_valid(S, 3, 59_699));
        assert!(!terms.is_valid(S, 3, 59_700));
        assert!(!terms.is_valid(S, 2, 50_000) && !terms.is_valid(S, 4, 50_000));
    }

    #[test]
    fn newer_term_supersedes_older_permanently() {
        let mut terms = OwnerTerms::new(1, 10_000);
        terms.claim(S, claim(1, 3, 50_000, 0));
        // The newer term wins even though its own lease has expired.
        terms.claim(S, claim(2, 4, 10_000, 0));
        assert_eq!(terms.owner(S, 50_001), None);
        terms.claim(S, claim(1, 3, 60_000, 0));
        assert_eq!(terms.owner(S, 60_001), None);
        terms.claim(S, claim(2, 4, 60_000, 0));
        assert_eq!(terms.owner(S, 60_001).map(|current| current.node), Some(NodeId(2)));
        terms.saw_term(S, 5);
        assert!(!terms.is_valid(S, 4, 60_001));
    }

    #[test]
    fn only_the_owner_can_disown() {
        let mut terms = OwnerTerms::new(1, 10_000);
        terms.claim(S, claim(1, 3, 50_000, 0));
        terms.disown(S, NodeId(2));
        assert!(terms.is_valid(S, 3, 50_001));
        terms.disown(S, NodeId(1));
        assert!(!terms.is_valid(S, 3, 50_001));
    }

    #[test]
    fn second_owner_of_a_term_is_ignored() {
        let mut terms = OwnerTerms::new(1, 10_000);
        terms.claim(S, claim(1, 3, 50_000, 0));
        terms.claim(S, claim(2, 3, 50_000, 0));
        assert_eq!(terms.owner(S, 50_001).map(|current| current.node), Some(NodeId(1)));
    }

    #[test]
    fn claims_never_shorten_a_lease_or_add_a_shard() {
        let mut terms = OwnerTerms::new(1, 10_000);
        terms.claim(S, claim(1, 3, 50_000, 0));
        terms.claim(S, claim(1, 3, 50_100, 5_000));
        assert!(terms.is_valid(S, 3, 59_899));
        terms.claim(ShardId(9), claim(1, 3, 50_000, 0));
        assert_eq!(terms.owner(ShardId(9), 50_001), None);
        // Just after startup, the quorum time can be before the clock's zero.
        let mut terms = OwnerTerms::new(1, 10_000);
        terms.claim(S, claim(1, 3, 100, 20_000));
        assert_eq!(terms.owner(S, 100), None);
    }

    #[test]
    fn lease_ends_when_a_late_claim_reports_an_old_quorum() {
        let mut terms = OwnerTerms::new(1, 1_000);
        terms.claim(S, claim(1, 1, 0, 5_998));
        assert!(!terms.is_valid(S, 1, 296));
    }

    proptest! {
        #![proptest_config(seeded())]

        /// With unrelated clocks, an owner receives the timestamp `echoed`, then measures and reports its quorum age.
        #[test]
        fn lease_never_outlasts_the_real_one(
            echoed in 0_u64..100_000, wait in 0_u64..5_000, age in 0_u64..12_000, late in 0_u64..5_000, lease in 1_000_u64..20_000,
        ) {
            let reported_at = echoed + wait;
            let mut terms = OwnerTerms::new(1, lease);
            terms.claim(S, claim(1, 1, echoed, age));
            let now = reported_at + late;
            let true_end = (reported_at + lease).saturating_sub(age);
            prop_assert!(!terms.is_valid(S, 1, now) || now < true_end);
        }
    }
}
