//! The CPU use of three idle nodes in one process, with 16 shards and the metadata group replicated on all of them.
//! Sockets and HTTP are not included.

use std::time::Duration;

use engage::interfaces::peers::NodeId;
use engage::ledger::model::ids::ShardId;
use engage::shard::ShardsConfig;
use tokio::runtime::Builder;

use crate::nodes::{self, InProcessLinks};

const SPAN: Duration = Duration::from_secs(10);

/// Runs the benchmark and prints the result.
pub fn run() {
    let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime starts");
    runtime.block_on(async {
        tokio::spawn(measure()).await.expect("the task does not panic");
    });
}

fn tune(config: &mut ShardsConfig) {
    config.shard_count = 16;
}

async fn measure() {
    let links = InProcessLinks::default();
    let first = nodes::start(NodeId(1), (None, tune), &links, None).await;
    first.wait_until_led(Duration::from_secs(30)).await.expect("a single node becomes leader");
    let mut all = vec![first.clone()];
    for id in [2, 3] {
        all.push(nodes::start(NodeId(id), (None, tune), &links, Some(&first)).await);
    }
    let voters = [NodeId(1), NodeId(2), NodeId(3)];
    for shard in (0..16).map(ShardId) {
        for id in [2, 3] {
            first.add_learner(shard, NodeId(id), "n").await.expect("the learner is added");
        }
        while first.set_voters(shard, &voters).await.is_err() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let to = voters[usize::from(shard.0) % 3];
        while first.transfer(shard, to).await.is_err() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
    for id in [2, 3] {
        first.meta().add_learner(NodeId(id), "n").await.expect("the learner is added");
    }
    while first.meta().set_voters(&voters).await.is_err() {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    tokio::time::sleep(Duration::from_secs(2)).await;
    let before = cpu_ticks();
    tokio::time::sleep(SPAN).await;
    let percent = (cpu_ticks() - before) as f64 / SPAN.as_secs_f64();
    println!("three idle nodes use {percent:.1} % of one core in total");
    for shards in all {
        shards.stop().await;
    }
}

/// Returns the CPU time of this process in clock ticks, at 100 per second.
fn cpu_ticks() -> u64 {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("/proc is available");
    let fields: Vec<&str> = stat.rsplit(')').next().expect("the line is not empty").split_whitespace().collect();
    [11, 12].iter().map(|index| fields[*index].parse::<u64>().expect("the field is a number")).sum()
}
