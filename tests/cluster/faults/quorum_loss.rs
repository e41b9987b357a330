//! Without a quorum, writes are rejected and nothing is offered. Service resumes when the quorum returns.

use std::time::Duration;

use serde_json::json;

use crate::load::{Load, Size, assert_enough_samples};
use crate::probe::user_owned_by;
use crate::support::cluster::{Cluster, Plan};
use crate::support::device::{Device, Event};
use crate::support::hello::Hello;
use crate::support::{fresh, wait};
use engage::tools::history::record::Fault;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn quorum_loss_rejects_writes_and_stops_offers() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let (api, address, user) = (cluster.member(0).admin(), cluster.member(0).address(), fresh("user"));
    let local_user = user_owned_by(&cluster, &[0]).await;
    api.queue(&user, &json!({"id": "held", "payload": 1, "steps": 3})).await;
    let mut device = Hello::new(&user, "d1").connect_to(&address).await;
    let offer = device.offers_until_caught_up().await.remove(0);
    for index in [1, 2] {
        cluster.member_mut(index).kill();
    }

    // The survivor still proposes for the shards that it owns, but must not report success.
    let later = json!({"id": "later", "payload": 1});
    let publishes = async { tokio::join!(api.publish(&user, &later), api.publish(&local_user, &later)) };
    let (rejected, uncommitted) = wait::within("the publishes are rejected", publishes).await;
    uncommitted.problem(503, "unavailable");
    rejected.problem(503, "unavailable");
    assert!(rejected.header("retry-after").parse::<u64>().is_ok(), "{rejected:?}");
    wait::until("the node is not ready", || async { (api.get("/readyz").await.status == 503).then_some(()) }).await;
    let messages = ack_without_quorum(&mut device, &offer).await;
    assert!(
        messages.iter().any(|message| message["type"] == "withdraw" && message["reason"] == "moved"),
        "the offer must be withdrawn when the lease expires: {messages:?}"
    );
    let error = messages.iter().find(|message| message["type"] == "error").expect("the ack gets an error");
    assert_eq!((&error["code"], &error["retry"]), (&json!("unavailable"), &json!(true)), "{error}");

    let mut new_device =
        Device::try_open(&address, &[("Sec-WebSocket-Protocol", "engage.v1.json")]).await.expect("the edge accepts connections");
    new_device.send(Hello::new(&user, "d2").message()).await;
    new_device.expect_error("unavailable").await;
    assert!(matches!(new_device.next().await, Event::Closed(_)));

    cluster.restart(1).await;
    cluster.until_all_led().await;
    wait::until("the node is ready", || async { (api.get("/readyz").await.status == 200).then_some(()) }).await;
    assert!(
        matches!(api.publish(&user, &later).await.status, 200 | 201),
        "the retry must succeed, whether or not the rejected publish was committed"
    );
    cluster.restart(2).await;
    cluster.until_healthy().await;
    let acks = [json!({"id": "held", "window": offer["window"], "step": 3})];
    let mut reconnected = Hello::new(&user, "d1").acks(&acks).connect_to(&address).await;
    assert_eq!(reconnected.welcome["acks"][0]["state"], "completed", "{}", reconnected.welcome);
    let offers = reconnected.offers_until_caught_up().await;
    assert_eq!(offers.iter().map(|offer| &offer["id"]).collect::<Vec<_>>(), ["later"]);
}

/// Acks the offer, and returns the next two messages: the ack's error and the withdrawal, in either order.
async fn ack_without_quorum(device: &mut Device, offer: &serde_json::Value) -> Vec<serde_json::Value> {
    device.send(&json!({"type": "ack", "id": offer["id"], "window": offer["window"], "step": 1, "ref": 1})).await;
    let mut messages = Vec::new();
    while messages.len() < 2 {
        messages.push(device.expect_any_of(&["error", "withdraw"]).await);
    }
    messages
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn quorum_loss_under_load_keeps_all_guarantees() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let load = Load::start("majority", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    load.fault("all", Fault::NoMajority);
    for index in [0, 2] {
        load.fault(&cluster.name(index), Fault::Kill);
        cluster.member_mut(index).kill();
    }
    // Longer than the lease and the request timeout.
    wait::pass(Duration::from_secs(8)).await;
    for index in [0, 2] {
        cluster.restart_without_waiting(index);
    }
    for index in [0, 2] {
        cluster.until_ready(index).await;
        load.fault(&cluster.name(index), Fault::Start);
    }
    cluster.until_healthy().await;
    load.fault("all", Fault::Majority);
    load.until_more_publishes(40).await;
    assert_enough_samples(&load.finish(&cluster).await);
}
