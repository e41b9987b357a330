//! Heartbeats, on a node with a short heartbeat.

use serde_json::json;

use crate::nodes::{MARGIN_MS, lively};
use crate::support::api::Api;
use crate::support::device::{Device, Event};
use crate::support::{fresh, wait};

#[tokio::test]
async fn the_welcome_says_how_often_the_server_pings() {
    let device = Device::connect_idle(lively(), &fresh("user"), "d1").await;
    assert_eq!(device.welcome["heartbeat_ms"], MARGIN_MS);
}

#[tokio::test]
async fn a_connection_that_answers_pings_stays_and_a_silent_one_is_closed() {
    let mut answering = Device::connect_idle(lively(), &fresh("user"), "d1").await;
    let (api, user) = (Api::reader(lively()), fresh("user"));
    let mut silent = Device::connect_idle(lively(), &user, "d1").await;
    // Reading from `silent` would respond to its pings, so watch it through the API.
    let silent_is_closed = wait::until("the node closes the silent connection", || async {
        let known = api.get(&format!("/v1/users/{user}")).await.ok(200);
        known["devices"].as_array()?.iter().all(|device| device["lease_until"].is_u64()).then_some(())
    });
    tokio::select! {
        event = answering.next_without_deadline() => panic!("a device that responds to pings received {event:?}"),
        () = silent_is_closed => {}
    }
    // This connection is the older one, so it would be closed by now if pongs did not count.
    answering.assert_silent().await;
    let mut event = silent.next().await;
    while let Event::Message(_) = event {
        event = silent.next().await;
    }
    assert!(matches!(event, Event::Closed(_) | Event::Broken), "{event:?}");
}

#[tokio::test]
async fn a_silent_device_is_gone_for_the_publisher_too() {
    let api = Api::admin(lively());
    let user = fresh("user");
    let silent = Device::connect_idle(lively(), &user, "d1").await;
    wait::until("no notice is sent to a device that is gone", || async {
        let sent = api.publish(&user, &json!({"id": fresh("n"), "payload": 1, "mode": "fire_and_forget", "targets": "all"})).await.ok(202);
        (sent["devices"] == 0).then_some(())
    })
    .await;
    silent.vanish();
}
