//! The commit delay batches publishes and acks, never exceeds its limit, and ends early when waiting saves nothing.
//! Time is paused, so nothing else takes any time.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::sync::oneshot;
use tokio::time::{sleep, sleep_until};

use super::cluster::*;
use super::support::*;
use crate::interfaces::{Propose as _, ProposeError, Read as _};
use crate::ledger::Command;
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::ids::{EdgeId, NoteName, ShardId, WindowId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::Millis;
use crate::shard::ShardsConfig;
use crate::util::clock::{self, Clocks};

pub(super) const SHARD: ShardId = ShardId(0);
const DELAY_MS: u64 = 50;

fn delayed(config: &mut ShardsConfig) {
    config.tuning.commit_delay_ms = DELAY_MS;
}

/// Returns a single node at the start of a delay interval, and a user in [`SHARD`].
pub(super) async fn node_with(tune: fn(&mut ShardsConfig)) -> (Cluster, String) {
    clock::simulate(Some(Clocks { start: clock::monotonic(), wall_at_start_ms: 1_900_000_000_000, agreement: Box::leak(Box::default()) }));
    let cluster = Cluster::start(1, None, tune).await;
    sleep_until(clock::next_multiple(DELAY_MS).into()).await;
    let name = user_of(&cluster.node(1).shards, SHARD);
    (cluster, name)
}

pub(super) async fn end(cluster: Cluster) {
    cluster.stop().await;
    clock::simulate(None);
}

/// Publishes to each user after the given number of ms. Returns each completion time, in ms from now.
async fn completed_after(cluster: &Cluster, publishes: impl IntoIterator<Item = (&str, u64)>) -> Vec<u64> {
    let started_ms = clock::monotonic_ms();
    join_all(publishes.into_iter().enumerate().map(async |(number, (name, after_ms))| {
        sleep(Duration::from_millis(after_ms)).await;
        try_propose(&cluster.node(1).shards, publish(name, &format!("e{number}"))).await.unwrap();
        clock::monotonic_ms() - started_ms
    }))
    .await
}

#[tokio::test(start_paused = true)]
async fn commands_in_one_interval_share_an_entry() {
    let (cluster, name) = node_with(delayed).await;
    let before = cluster.node(1).members(SHARD).last_index;
    let completed = completed_after(&cluster, [1, 20, 45, 55, 95].map(|after_ms| (name.as_str(), after_ms))).await;
    assert_eq!(completed, [50, 50, 50, 100, 100]);
    cluster.settle(SHARD).await;
    assert_eq!(cluster.node(1).members(SHARD).last_index - before, 2);
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn shards_commit_at_the_same_time() {
    let (cluster, name) = node_with(delayed).await;
    let other = user_of(&cluster.node(1).shards, ShardId(1));
    assert_eq!(completed_after(&cluster, [(name.as_str(), 5), (other.as_str(), 40)]).await, [50, 50]);
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn zero_delay_commits_immediately() {
    let (cluster, name) = node_with(|_| ()).await;
    assert_eq!(completed_after(&cluster, [(name.as_str(), 5), (name.as_str(), 40)]).await, [5, 40]);
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn full_entry_ends_the_delay() {
    let (cluster, name) = node_with(|config| (config.tuning.commit_delay_ms, config.tuning.entry_commands_max) = (DELAY_MS, 3)).await;
    assert_eq!(completed_after(&cluster, [1, 5, 9, 13].map(|after_ms| (name.as_str(), after_ms))).await, [9, 9, 9, 50]);
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn user_in_flight_limit_ends_the_delay() {
    let (cluster, name) = node_with(|config| (config.tuning.commit_delay_ms, config.tuning.user_in_flight_max) = (DELAY_MS, 2)).await;
    assert_eq!(completed_after(&cluster, [1, 5, 9].map(|after_ms| (name.as_str(), after_ms))).await, [5, 5, 50]);
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn half_full_queue_ends_the_delay() {
    let (cluster, name) = node_with(|config| (config.tuning.commit_delay_ms, config.tuning.queue_commands_max) = (DELAY_MS, 4)).await;
    assert_eq!(completed_after(&cluster, (1..=6).map(|after_ms| (name.as_str(), after_ms))).await, [2, 2, 4, 4, 6, 6]);
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn due_timer_flushes_delayed_commands() {
    let (cluster, name) = node_with(delayed).await;
    cluster.propose(publish_for(&name, "short", Millis(10))).await;
    assert_eq!(completed_after(&cluster, [(name.as_str(), 3)]).await, [10]);
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn connection_ack_is_delayed_but_urgent_commands_are_not() {
    let (cluster, name) = node_with(delayed).await;
    let Command::Attach { attach: hello, .. } = attach(&name, EdgeId(7)) else { unreachable!() };
    let ack = |connection| Command::Ack {
        user: user(&name),
        by: By { connection, ..By::posted(hello.device.clone()) },
        ack: Ack::new(engagement("nps").id, WindowId::default(), 0, None),
    };
    let note = Command::Note { name: NoteName::parse("hooks/crm").unwrap(), seen: 0, text: None };
    let started_ms = clock::monotonic_ms();
    let (sender, is_applied) = oneshot::channel();
    cluster.node(1).shards.propose_to(SHARD, note, Box::new(|result| drop(sender.send(result))));
    is_applied.await.unwrap().unwrap();
    for command in [attach(&name, EdgeId(7)), ack(None), Command::Forget { user: user(&name) }] {
        cluster.propose(command).await;
    }
    // openraft waits for a timer between two back-to-back writes.
    assert!(clock::monotonic_ms() < started_ms + 10);
    cluster.propose(ack(Some(hello.connection))).await;
    assert_eq!(clock::monotonic_ms(), started_ms + DELAY_MS);
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn withdraw_does_not_overtake_a_delayed_publish() {
    let (cluster, name) = node_with(delayed).await;
    let (completed, withdrawn) = tokio::join!(completed_after(&cluster, [(name.as_str(), 1)]), async {
        sleep(Duration::from_millis(5)).await;
        cluster.propose(Command::Withdraw { user: user(&name), id: engagement("e0").id }).await;
        cluster.node(1).held(SHARD, &name)
    });
    assert_eq!((completed, withdrawn[0].state), (vec![5], State::Withdrawn));
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn delayed_command_is_invisible_and_rejected_on_stop() {
    let (cluster, name) = node_with(delayed).await;
    let shards = cluster.node(1).shards.clone();
    let (held, ()) = tokio::join!(try_propose(&shards, publish(&name, "nps")), async {
        sleep(Duration::from_millis(5)).await;
        assert!(shards.deliveries(&user(&name), 0, 10).await.unwrap().is_empty());
        end(cluster).await;
    });
    assert_eq!(held.err(), Some(ProposeError::Unavailable));
}
