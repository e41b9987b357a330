//! Leases and schedules after a jump of the wall clock.

use std::sync::Arc;
use std::time::Duration;

use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};

use super::cluster::*;
use super::support::*;
use crate::interfaces::ProposeError;
use crate::ledger::Command;
use crate::ledger::model::engagement::Engagement;
use crate::ledger::model::ids::{EdgeId, ShardId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::view::DeliveryView;
use crate::telemetry::names;
use crate::util::clock::{self, Clocks};

const SHARD: ShardId = ShardId(0);
const HOUR_MS: i64 = 3_600_000;

/// The number of entries proposed on this thread.
fn entries(metrics: &PrometheusHandle) -> u64 {
    let text = metrics.render();
    let count = format!("{}_count ", names::ENTRY_COMMANDS);
    text.lines().find_map(|line| line.strip_prefix(&count)).map_or(0, |number| number.parse().unwrap())
}

/// A leader without a quorum must not retry a rejected lease renewal in a busy loop.
#[tokio::test(start_paused = true)]
async fn leader_without_quorum_does_not_spin_after_a_clock_jump() {
    let recorder = PrometheusBuilder::new().build_recorder();
    let metrics = recorder.handle();
    let _recording = metrics::set_default_local_recorder(&recorder);
    let mut clocks = Clocks { start: clock::monotonic(), wall_at_start_ms: 1_900_000_000_000, agreement: Box::leak(Box::default()) };
    clock::simulate(Some(clocks));
    let cluster = Cluster::full(3, None).await;
    let leader = cluster.owner(SHARD).await;
    let name = user_of(&leader.shards, SHARD);
    cluster.propose(attach(&name, EdgeId(7))).await;
    for node in cluster.nodes.iter().filter(|node| node.id != leader.id) {
        cluster.net.cut_off(node.id);
    }
    let age_ms =
        || leader.shards.ownership().iter().find(|owned| owned.shard == SHARD).expect("no other node can be elected").quorum_age_ms;
    eventually("the leader's lease expires", async || age_ms() > 1_500).await;
    clocks.wall_at_start_ms += HOUR_MS;
    clock::simulate(Some(clocks));
    assert_eq!(try_propose(&leader.shards, publish(&name, "nps")).await.err(), Some(ProposeError::Unavailable));
    let before = entries(&metrics);
    assert!(before > 0, "no entries were counted");
    tokio::time::sleep(Duration::from_secs(1)).await;
    let proposed = entries(&metrics) - before;
    assert!(proposed < 50, "{proposed} entries within a second");
    cluster.net.heal();
    let applied = cluster.propose(publish(&name, "nps")).await;
    // Another node may be the leader by now.
    eventually(&format!("{applied:?}"), async || !leader.held(SHARD, &name).is_empty()).await;
    cluster.stop().await;
    clock::simulate(None);
}

#[tokio::test(start_paused = true)]
async fn scheduled_publish_is_not_early_after_a_clock_correction() {
    let mut clocks = Clocks { start: clock::monotonic(), wall_at_start_ms: 1_900_000_000_000, agreement: Box::leak(Box::default()) };
    clock::simulate(Some(clocks));
    let cluster = Cluster::full(3, None).await;
    let owner = cluster.owner(SHARD).await;
    let name = user_of(&owner.shards, SHARD);
    let attached_at = cluster.propose(attach(&name, EdgeId(7))).await.at;
    clocks.wall_at_start_ms -= 8 * HOUR_MS;
    clock::simulate(Some(clocks));
    let not_before = clock::cluster_ms() + 1_000;
    // Ledger time is far beyond this, but the clock is not.
    let expires_at = Some(LedgerTime(not_before + HOUR_MS.cast_unsigned()));
    let scheduled = Engagement { not_before: Some(LedgerTime(not_before)), expires_at, ..engagement("tour") };
    assert!(cluster.propose(Command::Publish { user: user(&name), engagement: Arc::new(scheduled) }).await.at >= attached_at);
    assert!(owner.group(SHARD).status().ledger_ahead_ms > 7 * HOUR_MS.cast_unsigned());
    let is_offered = |delivery: &DeliveryView| delivery.state == State::Offered;
    eventually("the tour is offered", async || owner.held(SHARD, &name).iter().any(is_offered)).await;
    // The conversion rounds to whole milliseconds.
    assert!(clock::cluster_ms() + 2 >= not_before, "offered {} ms early", not_before - clock::cluster_ms());
    cluster.stop().await;
    clock::simulate(None);
}
