//! Page views with nothing to deliver share log entries. Time is paused, so only deliberate waits take any time.

use std::time::Duration;

use tokio::sync::oneshot;

use super::cluster::*;
use super::support::*;
use crate::interfaces::Propose as _;
use crate::ledger::Command;
use crate::ledger::model::ids::{EdgeId, ShardId};
use crate::shard::hash::shard_of;
use crate::util::clock;

const SHARD: ShardId = ShardId(0);
const EDGE: EdgeId = EdgeId(1);

/// Returns a cluster and `count` users of one shard.
async fn with_users(count: usize) -> (Cluster, Vec<String>) {
    let cluster = Cluster::full(3, None).await;
    let shard_count = cluster.node(1).shards.count();
    let names = (0..).map(|number| format!("user{number}")).filter(|name| shard_of(&user(name), shard_count) == SHARD);
    (cluster, names.take(count).collect())
}

/// Queues a quiet command. The receiver completes when it is applied.
fn propose_quiet(cluster: &Cluster, command: Command) -> oneshot::Receiver<bool> {
    let (sender, receiver) = oneshot::channel();
    cluster.node(1).shards.propose_quiet(command, Box::new(move |result| assert!(sender.send(result.is_ok()).is_ok())));
    receiver
}

async fn time_of(cluster: &Cluster, command: Command) -> Duration {
    let start = clock::monotonic();
    cluster.propose(command).await;
    clock::monotonic() - start
}

#[tokio::test(start_paused = true)]
async fn empty_hello_waits_only_on_a_shard_with_quiet_commands() {
    let (cluster, names) = with_users(4).await;
    let undelayed = time_of(&cluster, attach(&names[0], EDGE)).await;

    tokio::time::sleep_until(clock::next_multiple(1_000).into()).await;
    let quiet = propose_quiet(&cluster, attach(&names[1], EDGE));
    let delayed = time_of(&cluster, attach(&names[2], EDGE)).await;
    assert!((Duration::from_millis(50)..Duration::from_millis(150)).contains(&(delayed - undelayed)), "{delayed:?}");
    assert_eq!(quiet.await, Ok(true));

    cluster.propose(publish(&names[3], "waiting")).await;
    let quiet = propose_quiet(&cluster, attach(&names[1], EDGE));
    assert!(time_of(&cluster, attach(&names[3], EDGE)).await < Duration::from_millis(20), "an offer is never delayed");
    assert_eq!(quiet.await, Ok(true));
    cluster.stop().await;
}
