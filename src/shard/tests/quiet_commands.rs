//! Page views with nothing to deliver share log entries. Time is paused, so only deliberate waits take any time.

use std::time::Duration;

use tokio::sync::oneshot;

use super::cluster::*;
use super::support::*;
use crate::interfaces::Propose as _;
use crate::interfaces::peers::NodeId;
use crate::ledger::Command;
use crate::ledger::model::ids::{EdgeId, ShardId};
use crate::shard::hash::shard_of;
use crate::shard::replication::wire::Kind;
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

#[tokio::test(start_paused = true)]
async fn quiet_command_waits_a_second_or_for_the_next_command() {
    let (cluster, names) = with_users(2).await;
    tokio::time::sleep_until(clock::next_multiple(1_000).into()).await;
    let started = clock::monotonic();
    assert_eq!(propose_quiet(&cluster, attach(&names[0], EDGE)).await, Ok(true));
    let waited = clock::monotonic() - started;
    assert!(waited > Duration::from_millis(900), "{waited:?}");

    let mut quiet = propose_quiet(&cluster, attach(&names[0], EDGE));
    cluster.propose(publish(&names[1], "nps")).await;
    assert_eq!(quiet.try_recv(), Ok(true));
    assert!(clock::monotonic() - started < waited + Duration::from_millis(20));
    cluster.stop().await;
}

/// Returns a cluster in which node 1 welcomes the returned hello before its commit.
async fn with_quiet_hello() -> (Cluster, Command) {
    let (cluster, names) = with_users(1).await;
    let hello = attach(&names[0], EDGE);
    cluster.propose(hello.clone()).await;
    cluster.settle(SHARD).await;
    assert!(cluster.node(1).shards.preview_quiet(&hello).is_some(), "the test would check nothing");
    (cluster, hello)
}

/// The owner cannot tell a lost transfer request from a successor that already serves.
#[tokio::test(start_paused = true)]
async fn owner_stops_welcoming_early_when_a_transfer_begins() {
    let (cluster, hello) = with_quiet_hello().await;
    let owner = &cluster.node(1).shards;
    cluster.net.lose(|body| body[3] == Kind::TransferLeader as u8);
    assert!(tokio::time::timeout(Duration::from_millis(10), owner.transfer(SHARD, NodeId(2))).await.is_err());
    assert_eq!(cluster.owner(SHARD).await.id, NodeId(1));
    assert_eq!(owner.preview_quiet(&hello), None);
    cluster.stop().await;
}

/// A firewall that rejects connections makes a running owner look like an exited process.
#[tokio::test(start_paused = true)]
async fn deposed_owner_does_not_welcome_a_signed_out_user() {
    let (cluster, hello) = with_quiet_hello().await;
    let (deposed, successor) = (cluster.node(1), cluster.node(2));
    cluster.net.cut_off(deposed.id);
    successor.shards.process_ended(deposed.id);
    let sign_out = Command::SignOut { user: hello.user().unwrap().clone(), before: 1 };
    eventually("the sign-out is confirmed", async || try_propose(&successor.shards, sign_out.clone()).await.is_ok()).await;
    assert!(deposed.group(SHARD).is_served(), "the test checked nothing");
    assert_eq!(deposed.shards.preview_quiet(&hello), None);
    cluster.stop().await;
}
