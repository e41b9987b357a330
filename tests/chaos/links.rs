//! Delays and broken connections, injected by a proxy in front of each node. A firewall cannot cause them, and the
//! kernel may lack `netem`.

use std::time::Duration;

use engage::tools::history::record::Fault;
use engage::util::clock;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::load::Load;
use crate::report::Report;
use crate::scenario::{HEAVY_LOAD, Needs, Testbed};
use crate::support::cluster::{Cluster, Plan};
use crate::support::network::{LinkState, NodeIndex};
use crate::support::wait::pass;

/// The one-way delay of a slow link.
const DELAY_MS: std::ops::Range<u64> = 5..150;

/// In each iteration, gives every link a random delay in each direction, and repeatedly breaks connections.
pub async fn slow_and_broken(name: &'static str, span: Duration) {
    let testbed = Testbed::build(Needs::default()).unwrap_or_else(|error| panic!("{error}"));
    let mut cluster = Cluster::start(Plan::of(3).with_network()).await;
    let load = Load::start(name, &cluster, HEAVY_LOAD);
    load.until_warmed_up().await;
    let mut rng = StdRng::seed_from_u64(load.seed());
    let until = clock::monotonic() + span;
    let (mut slow, mut broken) = (0, 0);
    while slow == 0 || clock::monotonic() < until {
        for index in 0..3 {
            load.fault(&cluster.name(index), Fault::Delay);
            load.fault(&cluster.name(index), Fault::Loss);
        }
        for (from, to) in pairs() {
            cluster.network().set(from, to, LinkState::Slow(Duration::from_millis(rng.random_range(DELAY_MS))));
            slow += 1;
        }
        for _ in 0..rng.random_range(2..8) {
            pass(Duration::from_millis(rng.random_range(100..1_000))).await;
            let (one, other) = pairs()[rng.random_range(0..pairs().len())];
            cluster.network().break_links(one, other);
            broken += 1;
        }
        cluster.network().heal();
        cluster.until_healthy().await;
        for index in 0..3 {
            load.fault(&cluster.name(index), Fault::Heal);
        }
        pass(Duration::from_millis(rng.random_range(200..1_500))).await;
    }
    let report = Report::of(name, &std::collections::BTreeMap::new()).and("delay", slow).and("broken connection", broken);
    report.finish(load, (&cluster, &testbed)).await;
}

fn pairs() -> Vec<(NodeIndex, NodeIndex)> {
    (0..3).flat_map(|from| (0..3).map(move |to| (from, to))).filter(|(from, to)| from != to).collect()
}
