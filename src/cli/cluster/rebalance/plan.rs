//! The decisions of a rebalance, as pure functions of the connection counts.
//!
//! The load balancer decides where a closed connection goes. With `n` nodes, a round-robin or random balancer sends
//! only one in `n` to a given node, so a rebalance takes many passes.

/// A node may always differ from the mean by this many connections, whatever the tolerance.
const SLACK_MIN: u64 = 2;
/// Closed connections per node that are needed to rule out bad luck with a random balancer.
const STALL_SAMPLE: u64 = 16;
/// A rebalance makes progress if it achieves at least 1 / this of what a random balancer would.
const STALL_MARGIN: u64 = 4;

/// The connection count of each ready node. Not empty.
#[derive(Clone, Copy, Debug)]
pub(super) struct Distribution<'a> {
    pub(super) counts: &'a [u64],
    /// Allowed difference from the mean.
    pub(super) tolerance_percent: u64,
}

impl Distribution<'_> {
    /// Returns the minimum number of connections that must move until every node is within the tolerance.
    pub(super) fn to_move(self) -> u64 {
        let (lowest, highest) = self.tolerated();
        self.below(lowest).max(self.above(highest))
    }

    /// Returns how many connections each node has to shed. All are 0 if and only if the nodes are balanced.
    pub(super) fn excess(self) -> Vec<u64> {
        let (lowest, highest) = self.tolerated();
        let (mean_floor, mean_ceiling) = self.mean();
        // Rounding down ensures that some node sheds. Rounding up avoids needless moves when no node has too few.
        let keep = match (self.below(lowest), self.above(highest)) {
            (0, 0) => u64::MAX,
            (0, _) => mean_ceiling,
            _ => mean_floor,
        };
        self.counts.iter().map(|count| count.saturating_sub(keep)).collect()
    }

    /// Returns how many connections each node sheds in a pass of about `budget` connections.
    ///
    /// Nodes get equal shares. Clients with a list of URLs move to the next URL, so a node with a small excess must be
    /// able to pass on all that it received.
    pub(super) fn plan_pass(self, budget: u64) -> Vec<u64> {
        let excess = self.excess();
        let shedding_count = excess.iter().filter(|excess| **excess > 0).count() as u64;
        let share = budget.div_ceil(shedding_count.max(1));
        excess.into_iter().map(|excess| excess.min(share)).collect()
    }

    /// Returns the number of connections that must move for a perfectly even distribution.
    fn imbalance(self) -> u64 {
        let (mean_floor, mean_ceiling) = self.mean();
        self.below(mean_floor).max(self.above(mean_ceiling))
    }

    /// Returns the mean, rounded down and up.
    fn mean(self) -> (u64, u64) {
        let (total, node_count) = (self.counts.iter().sum::<u64>(), self.counts.len() as u64);
        (total / node_count, total.div_ceil(node_count))
    }

    /// Returns the lowest and highest count within the tolerance.
    fn tolerated(self) -> (u64, u64) {
        // The mean and the slack are multiplied by `scale`, which makes them integers.
        let (total, scale) = (self.counts.iter().sum::<u64>(), 100 * self.counts.len() as u64);
        let (mean, slack) = (100 * total, (total * self.tolerance_percent).max(SLACK_MIN * scale));
        (mean.saturating_sub(slack).div_ceil(scale), (mean + slack) / scale)
    }

    fn below(self, level: u64) -> u64 {
        self.counts.iter().map(|count| level.saturating_sub(*count)).sum()
    }

    fn above(self, level: u64) -> u64 {
        self.counts.iter().map(|count| count.saturating_sub(level)).sum()
    }
}

/// Detects a rebalance that closes connections without evening them out. Its fields cover the time since the last
/// progress.
#[derive(Debug)]
pub(super) struct StallDetector {
    node_count: u64,
    imbalance: u64,
    passes: u64,
    closed: u64,
}

impl StallDetector {
    pub(super) fn new(distribution: Distribution<'_>) -> StallDetector {
        StallDetector { node_count: distribution.counts.len() as u64, imbalance: distribution.imbalance(), passes: 0, closed: 0 }
    }

    /// Records a pass that closed `closed` connections and resulted in `after`.
    pub(super) fn record(&mut self, closed: u64, after: Distribution<'_>) {
        self.passes += 1;
        self.closed += closed;
        let gain = self.imbalance.saturating_sub(after.imbalance());
        let has_progressed = gain > 0 && gain * self.node_count * STALL_MARGIN >= self.closed;
        if has_progressed || after.counts.len() as u64 != self.node_count {
            *self = StallDetector::new(after);
        }
    }

    /// Whether more passes are pointless. With a list of URLs, an excess can take one pass per node to reach a node
    /// that has too few connections.
    pub(super) fn is_stalled(&self) -> bool {
        self.passes >= self.node_count && self.closed >= STALL_SAMPLE * self.node_count
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    const BUDGET: u64 = 1_000;

    fn distribution(counts: &[u64]) -> Distribution<'_> {
        Distribution { counts, tolerance_percent: 10 }
    }

    /// Runs passes until the nodes are balanced (`Ok`) or the rebalance stalls (`Err`), and returns the number of
    /// closed connections. `route` maps a client's previous node and the current counts to its next node.
    fn rebalance(start: &[u64], mut route: impl FnMut(usize, &[u64]) -> usize) -> Result<u64, u64> {
        let (mut counts, mut closed) = (start.to_vec(), 0);
        let mut detector = StallDetector::new(distribution(&counts));
        while distribution(&counts).to_move() > 0 {
            if detector.is_stalled() {
                return Err(closed);
            }
            let pass = distribution(&counts).plan_pass(BUDGET);
            for from in pass.iter().enumerate().flat_map(|(node, count)| (0..*count).map(move |_| node)) {
                counts[from] -= 1;
                let to = route(from, &counts);
                counts[to] += 1;
            }
            let pass_closed: u64 = pass.iter().sum();
            assert!(pass_closed > 0, "{counts:?} is unbalanced, but no node sheds");
            closed += pass_closed;
            detector.record(pass_closed, distribution(&counts));
        }
        Ok(closed)
    }

    /// Clusters whose last node is new, and clusters whose first node has all connections.
    fn uneven_clusters() -> Vec<Vec<u64>> {
        let mut clusters = Vec::new();
        for others in [1, 3, 9, 19] {
            for count in [10, 100, 5_000] {
                clusters.push([vec![count; others], vec![0]].concat());
                clusters.push([vec![count], vec![0; others]].concat());
            }
        }
        clusters
    }

    #[test]
    fn nodes_within_the_tolerance_shed_nothing() {
        for counts in [&[110, 100, 90][..], &[3, 0, 0], &[0, 0], &[500]] {
            assert_eq!(distribution(counts).to_move(), 0, "{counts:?}");
            assert!(distribution(counts).plan_pass(BUDGET).iter().all(|count| *count == 0), "{counts:?}");
        }
        assert_eq!(distribution(&[111, 100, 89]).to_move(), 1);
    }

    #[test]
    fn nodes_above_the_mean_share_the_budget() {
        let uneven = distribution(&[700, 500, 400, 0]);
        assert_eq!(uneven.excess(), [300, 100, 0, 0]);
        assert_eq!(uneven.plan_pass(400), [200, 100, 0, 0]);
        assert_eq!(distribution(&[11, 11, 11, 11, 8]).excess(), [1, 1, 1, 1, 0], "the mean is 10.4");
    }

    #[test]
    fn rebalance_converges_behind_common_balancers() {
        let mut rng = StdRng::seed_from_u64(1);
        for start in uneven_clusters() {
            let mut turns = (0..start.len()).cycle();
            let results = [
                ("round robin", rebalance(&start, |_, _| turns.next().unwrap())),
                ("random", rebalance(&start, |_, counts| rng.random_range(0..counts.len()))),
                ("least connections", rebalance(&start, |_, counts| (0..counts.len()).min_by_key(|node| counts[*node]).unwrap())),
                ("list of URLs", rebalance(&start, |from, counts| (from + 1) % counts.len())),
            ];
            for (balancer, result) in results {
                assert!(result.is_ok(), "{balancer} stalls on {start:?}");
            }
        }
    }

    #[test]
    fn sticky_balancer_stalls_after_one_pass_per_node() {
        assert_eq!(rebalance(&[50_000, 50_000, 0], |from, _| from), Err(3 * BUDGET));
    }

    #[test]
    fn node_outside_the_balancer_stalls() {
        let mut rng = StdRng::seed_from_u64(1);
        for start in uneven_clusters().into_iter().filter(|start| start[0] >= 100) {
            let random = rebalance(&start, |_, counts| rng.random_range(0..counts.len() - 1));
            let listed = rebalance(&start, |from, counts| (from + 1) % (counts.len() - 1));
            assert!(random.is_err() && listed.is_err(), "{start:?}");
        }
    }
}
