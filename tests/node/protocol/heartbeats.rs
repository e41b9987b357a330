//! Heartbeats, on a node with a short heartbeat.

use serde_json::json;

use crate::nodes::{MARGIN_MS, short_heartbeat};
use crate::support::api::Api;
use crate::support::device::{Device, Event};
use crate::support::{fresh, wait};

#[tokio::test]
async fn welcome_reports_the_heartbeat_interval() {
    let device = Device::connect_idle(short_heartbeat(), &fresh("user"), "d1").await;
    assert_eq!(device.welcome["heartbeat_ms"], MARGIN_MS);
}

#[tokio::test]
async fn only_a_connection_that_ignores_pings_is_closed() {
    let mut responsive = Device::connect_idle(short_heartbeat(), &fresh("user"), "d1").await;
    let (api, user) = (Api::reader(short_heartbeat()), fresh("user"));
    let mut silent = Device::connect_idle(short_heartbeat(), &user, "d1").await;
    // Reading from `silent` would respond to its pings, so watch it through the API.
    let silent_is_closed = wait::until("the node closes the silent connection", || async {
        let status = api.get(&format!("/v1/users/{user}")).await.ok(200);
        status["devices"].as_array()?.iter().all(|device| device["lease_until"].is_u64()).then_some(())
    });
    tokio::select! {
        event = responsive.next_without_deadline() => panic!("a device that responds to pings received {event:?}"),
        () = silent_is_closed => {}
    }
    // This connection is the older one, so it would be closed by now if pongs did not count.
    responsive.assert_silent().await;
    let mut event = silent.next().await;
    while let Event::Message(_) = event {
        event = silent.next().await;
    }
    assert!(matches!(event, Event::Closed(_) | Event::Broken), "{event:?}");
}

#[tokio::test]
async fn silent_device_stops_counting_for_notices() {
    let api = Api::admin(short_heartbeat());
    let user = fresh("user");
    let silent = Device::connect_idle(short_heartbeat(), &user, "d1").await;
    wait::until("no notice is sent to a device that is gone", || async {
        let sent = api.publish(&user, &json!({"id": fresh("n"), "payload": 1, "mode": "fire_and_forget", "targets": "all"})).await.ok(202);
        (sent["devices"] == 0).then_some(())
    })
    .await;
    silent.vanish();
}
