//! On a busy shard, an ack that nothing depends on waits for the next command. Time is paused, so nothing else takes
//! any time.

use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::{sleep, sleep_until};

use super::cluster::*;
use super::commit_delay::{SHARD, end, node_with};
use super::support::*;
use crate::interfaces::Propose as _;
use crate::ledger::model::command::{Ack, Attach, By};
use crate::ledger::model::ids::{ConnectionId, DeviceId, EdgeId};
use crate::ledger::model::reply::{AckReply, PublishReply};
use crate::ledger::{Command, Reply};
use crate::util::clock;

const DELAY_MS: u64 = 15;
const CONNECTION: ConnectionId = ConnectionId { edge: EdgeId(7), number: 1 };

/// Connects a device with one slot, and returns its ack of the delivery that it holds.
async fn hold_delivery(cluster: &Cluster, name: &str) -> Command {
    let device = DeviceId::parse("phone").unwrap();
    cluster
        .propose(Command::Attach { user: user(name), attach: Attach { max_in_flight: 1, ..Attach::new(device.clone(), CONNECTION) } })
        .await;
    let Reply::Publish(PublishReply::Queued { window, .. }) = cluster.propose(publish(name, "nps")).await.reply else { unreachable!() };
    let by = By { connection: Some(CONNECTION), ..By::posted(device) };
    Command::Ack { user: user(name), by, ack: Ack::new(engagement("nps").id, window, 1, None) }
}

/// Waits for the start of a delay interval, and counts an ack from each of these connections.
async fn start_interval(cluster: &Cluster, connections: impl IntoIterator<Item = u64>) {
    sleep(Duration::from_millis(DELAY_MS)).await;
    sleep_until(clock::next_multiple(DELAY_MS).into()).await;
    for number in connections {
        cluster.node(1).group(SHARD).queue.count_ack(ConnectionId { number, ..CONNECTION });
    }
}

/// Returns the time in ms until an ack is confirmed.
async fn confirmed_after(cluster: &Cluster, ack: Command) -> u64 {
    let started_ms = clock::monotonic_ms();
    let (sender, result) = oneshot::channel();
    cluster.node(1).shards.propose_ack(ack, Box::new(|result| drop(sender.send(result))));
    assert!(matches!(result.await.unwrap().unwrap().reply, Reply::Ack(AckReply::Confirm(_))));
    clock::monotonic_ms() - started_ms
}

#[tokio::test(start_paused = true)]
async fn ack_waits_only_while_other_connections_ack_often() {
    let (cluster, name) = node_with(|_| ()).await;
    let ack = hold_delivery(&cluster, &name).await;
    start_interval(&cluster, [1; 20]).await;
    assert_eq!(confirmed_after(&cluster, ack.clone()).await, 0);
    start_interval(&cluster, 2..20).await;
    assert_eq!(confirmed_after(&cluster, ack.clone()).await, DELAY_MS);
    sleep(Duration::from_secs(1)).await;
    assert_eq!(confirmed_after(&cluster, ack).await, 0);
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn ack_shares_the_entry_of_the_next_publish() {
    let (cluster, name) = node_with(|_| ()).await;
    let ack = hold_delivery(&cluster, &name).await;
    start_interval(&cluster, 2..20).await;
    let before = cluster.node(1).members(SHARD).last_index;
    let (waited_ms, _) = tokio::join!(confirmed_after(&cluster, ack), async {
        sleep(Duration::from_millis(4)).await;
        cluster.propose(publish(&name, "next")).await
    });
    cluster.settle(SHARD).await;
    assert_eq!((waited_ms, cluster.node(1).members(SHARD).last_index - before), (4, 1));
    end(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn ack_does_not_wait_if_an_offer_or_another_device_depends_on_it() {
    for dependent in [|name: &str| publish(name, "next"), |name: &str| attach(name, EdgeId(8))] {
        let (cluster, name) = node_with(|_| ()).await;
        let ack = hold_delivery(&cluster, &name).await;
        cluster.propose(dependent(&name)).await;
        start_interval(&cluster, 2..20).await;
        assert_eq!(confirmed_after(&cluster, ack).await, 0);
        end(cluster).await;
    }
}

#[tokio::test(start_paused = true)]
async fn zero_disables_the_ack_delay() {
    let (cluster, name) = node_with(|config| config.tuning.ack_delay_ms = 0).await;
    let ack = hold_delivery(&cluster, &name).await;
    start_interval(&cluster, 2..20).await;
    assert_eq!(confirmed_after(&cluster, ack).await, 0);
    end(cluster).await;
}
