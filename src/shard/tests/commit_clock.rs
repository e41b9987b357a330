//! A busy node commits acks and page views on ticks, but does not slow down senders that wait for their results. Time
//! is paused, so only deliberate waits take any time.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::sync::oneshot;
use tokio::time::{sleep, sleep_until};

use super::cluster::*;
use super::commit_delay::{SHARD, end, node_with};
use super::support::*;
use crate::interfaces::{Done, Propose as _};
use crate::ledger::Command;
use crate::ledger::features::writes::Identify;
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::ids::{ConnectionId, DeviceId, EdgeId, EventName, ShardId, WindowId};
use crate::ledger::targeting::Identity;
use crate::ledger::targeting::attributes::AttributePatch;
use crate::ledger::targeting::trigger::Track;
use crate::shard::Shards;
use crate::util::clock;

const EDGE: EdgeId = EdgeId(7);
/// The time that a sender needs between a result and its next command.
const TURNAROUND: Duration = Duration::from_millis(2);

type Propose = fn(&Shards, Command, Done);

async fn commit(cluster: &Cluster, propose: Propose, command: Command) {
    let (sender, result) = oneshot::channel();
    propose(&cluster.node(1).shards, command, Box::new(|result| drop(sender.send(result))));
    result.await.unwrap().unwrap();
}

/// Sends a command at each of these times, alternating between two shards. Returns when each was applied. Times are in ms.
async fn send_at(cluster: &Cluster, times: Vec<u64>, propose: Propose, command: fn(&str) -> Command) -> Vec<u64> {
    let names = [SHARD, ShardId(1)].map(|shard| user_of(&cluster.node(1).shards, shard));
    sleep_until(clock::next_multiple(100).into()).await;
    let started_ms = clock::monotonic_ms();
    join_all(times.into_iter().zip(names.iter().cycle()).map(async |(at, name)| {
        sleep(Duration::from_millis(at)).await;
        commit(cluster, propose, command(name)).await;
        clock::monotonic_ms() - started_ms
    }))
    .await
}

/// Returns a time every 2 ms for a second.
fn steady() -> Vec<u64> {
    (1..1_000).step_by(2).collect()
}

fn ack_from(name: &str, number: u64) -> Command {
    let by = By { connection: Some(ConnectionId { edge: EDGE, number }), ..By::posted(DeviceId::parse("phone").unwrap()) };
    Command::Ack { user: user(name), by, ack: Ack::new(engagement("nps").id, WindowId::default(), 0, None) }
}

/// Returns an ack from a new connection.
fn ack(name: &str) -> Command {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    ack_from(name, NEXT.fetch_add(1, Ordering::Relaxed))
}

fn identify(name: &str) -> Command {
    let identify = Identify { patch: AttributePatch::default(), identity: Identity::Known, occurred_at: None };
    Command::Identify { user: user(name), identify }
}

fn track(name: &str) -> Command {
    let event = EventName::parse("export").unwrap();
    let track = Track { event, key: 1, evaluations: Vec::new(), issued_at: 0, is_anonymous: false, occurred_at: None, is_visitor: false };
    Command::Track { user: user(name), track }
}

fn multiples(interval_ms: u64) -> BTreeSet<u64> {
    (1..=1_000 / interval_ms).map(|tick| tick * interval_ms).collect()
}

#[tokio::test(start_paused = true)]
async fn shards_share_ticks_after_a_burst() {
    let (cluster, name) = node_with(|_| ()).await;
    let applied = send_at(&cluster, steady(), Shards::propose, ack).await;
    assert_eq!(applied[..8], [1, 3, 5, 7, 9, 11, 13, 15]);
    assert_eq!(applied[8..].iter().copied().collect::<BTreeSet<_>>(), multiples(25));

    sleep(Duration::from_millis(410)).await;
    let started = clock::monotonic();
    cluster.propose(ack(&name)).await;
    assert_eq!(clock::monotonic(), started, "the node is quiet again");
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn ticks_continue_while_commands_pause_or_arrive_early() {
    let (cluster, _) = node_with(|_| ()).await;
    let times = steady().into_iter().filter(|at| !(200..500).contains(at) || at % 25 < 3).collect();
    let applied = send_at(&cluster, times, Shards::propose, ack).await;
    assert!(applied[8..].iter().all(|at| at % 25 == 0), "{applied:?}");
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn full_tick_comes_early() {
    let (cluster, _) = node_with(|config| config.tuning.user_in_flight_max = 256).await;
    let applied = send_at(&cluster, [vec![1; 8], vec![5; 140]].concat(), Shards::propose, ack).await;
    assert_eq!(applied[8..], [7; 140]);
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn page_views_share_longer_ticks() {
    let (cluster, _) = node_with(|_| ()).await;
    let applied = send_at(&cluster, steady(), Shards::propose_page_view, |name| attach(name, EDGE)).await;
    assert_eq!(applied[8..].iter().copied().collect::<BTreeSet<_>>(), multiples(100));
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn urgent_commands_and_a_zero_interval_skip_the_clock() {
    let (cluster, _) = node_with(|config| config.tuning.ack_delay_ms = 0).await;
    assert_eq!(send_at(&cluster, steady(), Shards::propose, ack).await, steady());
    end(cluster).await;

    let (cluster, _) = node_with(|_| ()).await;
    assert_eq!(send_at(&cluster, steady(), Shards::propose, |name| attach(name, EDGE)).await, steady());
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn api_calls_and_repeated_acks_never_wait_on_a_busy_node() {
    let commands: [fn(&str) -> Command; 4] = [|name| publish(name, "nps"), identify, track, |name| ack_from(name, 0)];
    for command in commands {
        let (cluster, _) = node_with(|_| ()).await;
        let times: Vec<u64> = (2..1_000).step_by(10).collect();
        let (acks, applied) =
            tokio::join!(send_at(&cluster, steady(), Shards::propose, ack), send_at(&cluster, times.clone(), Shards::propose, command));
        assert_ne!(acks, steady(), "the other connections' acks wait");
        assert_eq!(applied, times, "{:?}", command("ann"));
        end(cluster).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn senders_that_wait_for_their_results_keep_their_rate() {
    const ACK_COUNT: u32 = 1_500;
    for sender_count in [1, 8] {
        let (cluster, name) = node_with(|_| ()).await;
        let started = clock::monotonic();
        join_all((0..sender_count).map(async |_| {
            for _ in 0..ACK_COUNT {
                cluster.propose(ack(&name)).await;
                sleep(TURNAROUND).await;
            }
        }))
        .await;
        let share = (TURNAROUND * ACK_COUNT).div_duration_f64(clock::monotonic() - started);
        assert!(share > 0.9, "{sender_count} senders kept {share} of their rate");
        end(cluster).await;
    }
}
