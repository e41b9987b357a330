//! The `failover` job: kills and restarts nodes one at a time under load.
//!
//! It measures how long each affected shard takes to confirm again, and the latency while leadership moves back. At the
//! end, it checks that every accepted engagement was confirmed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::deliver;
use crate::client::Api;
use crate::tools::bench::BenchError;
use crate::tools::bench::generator::workers::{Outage, Slowest, Workers};
use crate::tools::bench::options::Options;
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage, user_name};
use crate::tools::bench::target_nodes::TargetNodes;
use crate::tools::bench::waits::Waits;
use crate::util::clock;

/// A shard that has not confirmed within this time is reported as a failure.
const OUTAGE_MAX: Duration = Duration::from_secs(30);
/// Pause before each kill and each restart.
const PAUSE: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Concurrent user lookups.
const LOOKUPS_MAX: usize = 64;

pub(crate) async fn run(nodes: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let workers = deliver::begin(nodes, options, show).await?;
    tokio::time::sleep(options.warm_up).await;
    let shards = shards_of_users(&nodes.api(0)?, options.user_count, show).await?;
    let begun = clock::monotonic();
    let (mut outages, mut marks, mut lost) = (Waits::new(), Vec::new(), 0);
    let (mut moved, mut stayed) = (Waits::new(), Waits::new());
    for kill in 0..options.kill_count {
        show(Stage::Count { done: kill as u64, all: options.kill_count as u64, what: "kills" });
        tokio::time::sleep(PAUSE).await;
        let victim = kill % nodes.addresses.len();
        let led = led_by(nodes, victim).await?;
        let mine: Vec<Option<u32>> = shards.iter().map(|shard| Some(*shard).filter(|shard| led.contains(shard))).collect();
        marks.push(((clock::monotonic() - begun).as_secs_f64(), format!("{} killed", nodes.name(victim).unwrap_or_default())));
        let took = outage(&workers, nodes, victim, mine, led.len()).await;
        lost += led.len() - took.len();
        took.iter().for_each(|took| outages.note(Duration::ZERO, *took));
        tokio::time::sleep(PAUSE).await;
        let slowest = restart_and_rebalance(&workers, nodes, victim, &shards).await?;
        let led = led_by(nodes, victim).await?;
        for (shard, took) in slowest {
            let waits = if led.contains(&shard) { &mut moved } else { &mut stayed };
            waits.note(Duration::ZERO, took);
        }
        workers.shared.directive.send_modify(|directive| directive.dead = None);
    }
    tokio::time::sleep(PAUSE).await;
    let unfinished = deliver::drain(&workers).await;
    let exchanges = workers.shared.exchange_count.load(Ordering::Relaxed);
    let skipped = workers.shared.skipped_count.load(Ordering::Relaxed);
    let tally = workers.finish().await?;

    let rate = options.rate.unwrap_or_default();
    let mut report = Report::new(format!("failover, {} users, {rate}/s, {} kills", options.user_count, options.kill_count));
    report.add("outages", "shards that lost their owner", (outages.count() + lost as u64) as f64);
    for (word, part) in [("p50", 0.5), ("p95", 0.95)] {
        report.add(
            &format!("next_confirm_{word}_s"),
            &format!("kill to the shard's next confirm, {word}, s"),
            outages.quantile_ms(part) / 1_000.0,
        );
    }
    report.add("next_confirm_max_s", "kill to the shard's next confirm, max, s", outages.max_ms() / 1_000.0);
    report.add("moves", "shards moved back", moved.count() as f64);
    for (word, part) in [("p50", 0.5), ("p95", 0.95)] {
        for (key, which, waits) in [("moved", "moved back", &moved), ("stayed", "did not move", &stayed)] {
            let label = format!("slowest delivery of a shard that {which}, {word}, ms");
            report.add(&format!("slowest_{key}_{word}_ms"), &label, waits.quantile_ms(part));
        }
    }
    report.add("rounds", "deliveries confirmed", exchanges as f64);
    report.add("not_begun", "rounds skipped (too many in flight)", skipped as f64);
    report.add("unfinished", "published but never confirmed", unfinished as f64);
    report.add("reconnects", "reconnects", tally.reconnects as f64);
    report.add_guarantee_counts(&tally);
    report.series.push(("publish to confirm".to_owned(), tally.confirmed.points()));
    report.marks = marks;
    if lost > 0 {
        report.broken.push(format!("{lost} shards confirmed nothing for {} s after a kill", OUTAGE_MAX.as_secs()));
    }
    if unfinished > 0 {
        report.broken.push(format!("{unfinished} engagements were accepted but not confirmed within 15 s of the end"));
    }
    Ok(report)
}

/// Kills a node and returns how long each shard that it led took to confirm again.
async fn outage(workers: &Workers, nodes: &TargetNodes, victim: usize, shards: Vec<Option<u32>>, led_count: usize) -> Vec<Duration> {
    workers.shared.directive.send_modify(|directive| directive.dead = Some(victim));
    let killed_at = clock::monotonic();
    nodes.kill(victim);
    next_confirms(workers, killed_at, shards, led_count).await
}

/// Waits until `count` shards have confirmed an exchange that started after `since`, and returns how long each took.
/// `shards` has the shard of each tracked user.
async fn next_confirms(workers: &Workers, since: Instant, shards: Vec<Option<u32>>, count: usize) -> Vec<Duration> {
    *workers.shared.outage.lock().expect("lock is not poisoned") = Some(Outage { since, shards, took: Vec::new() });
    let took = || {
        let outage = workers.shared.outage.lock().expect("lock is not poisoned");
        outage.as_ref().map_or_else(Vec::new, |outage| outage.took.iter().map(|(_, took)| *took).collect())
    };
    while took().len() < count && clock::monotonic() < since + OUTAGE_MAX {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let took = took();
    *workers.shared.outage.lock().expect("lock is not poisoned") = None;
    took
}

/// Restarts a node and waits until leaders are balanced. Returns each shard's highest publish-to-confirm latency during
/// that time.
async fn restart_and_rebalance(
    workers: &Workers,
    nodes: &TargetNodes,
    victim: usize,
    shards: &[u32],
) -> Result<BTreeMap<u32, Duration>, BenchError> {
    let slowest = || workers.shared.slowest.lock().expect("lock is not poisoned");
    *slowest() = Some(Slowest { since: clock::monotonic(), took: vec![Duration::ZERO; shards.len()] });
    nodes.restart(victim).await?;
    // Include exchanges that a leader move delayed, even if they finish later.
    let shard_count = shards.iter().collect::<BTreeSet<_>>().len();
    next_confirms(workers, clock::monotonic(), shards.iter().copied().map(Some).collect(), shard_count).await;
    let by_user = slowest().take().map(|slowest| slowest.took).unwrap_or_default();
    let mut of_shards = BTreeMap::new();
    for (shard, took) in shards.iter().zip(by_user).filter(|(_, took)| !took.is_zero()) {
        let longest = of_shards.entry(*shard).or_default();
        *longest = took.max(*longest);
    }
    Ok(of_shards)
}

/// The shards that a node leads.
async fn led_by(nodes: &TargetNodes, node_index: usize) -> Result<Vec<u32>, BenchError> {
    let name = nodes.name(node_index);
    let cluster = nodes.cluster((node_index + 1) % nodes.addresses.len()).await?;
    Ok(cluster.shards.iter().filter(|shard| shard.leader == name).map(|shard| shard.shard).collect())
}

/// Asks a node for each user's shard.
async fn shards_of_users(api: &Api, count: usize, show: Show<'_>) -> Result<Vec<u32>, BenchError> {
    let mut shards = BTreeMap::new();
    let mut lookups = tokio::task::JoinSet::new();
    for number in 0..count {
        if lookups.len() >= LOOKUPS_MAX {
            record_shard(lookups.join_next().await, &mut shards)?;
            show(Stage::Count { done: shards.len() as u64, all: count as u64, what: "users located" });
        }
        let api = api.clone();
        lookups.spawn(async move { (number, api.user(&user_name(number)).await) });
    }
    while let Some(lookup) = lookups.join_next().await {
        record_shard(Some(lookup), &mut shards)?;
    }
    Ok(shards.into_values().collect())
}

type LookupResult = Result<(usize, Result<crate::client::User, crate::client::ApiError>), tokio::task::JoinError>;

fn record_shard(lookup: Option<LookupResult>, shards: &mut BTreeMap<usize, u32>) -> Result<(), BenchError> {
    if let Some(lookup) = lookup {
        let (number, user) = lookup.map_err(|_| BenchError::ThreadEnded)?;
        shards.insert(number, user?.shard);
    }
    Ok(())
}
