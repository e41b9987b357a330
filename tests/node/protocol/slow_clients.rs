//! A client that does not read is disconnected when its queue exceeds the limit. No delivery is lost, and other clients
//! are unaffected (G7).

use serde_json::json;
use tokio::net::TcpSocket;

use crate::nodes::common;
use crate::support::api::Api;
use crate::support::device::{Device, Event, SUBPROTOCOL};
use crate::support::fresh;
use crate::support::hello::Hello;

/// Enough batches of notices (60 MB) to exceed any reasonable queue limit.
const BATCHES: usize = 80;

#[tokio::test]
async fn slow_client_is_disconnected_without_affecting_others() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let important = api.queue(&user, &json!({"id": "important", "payload": 1, "targets": "all", "settle_on": "completed"})).await;
    let mut fast = Device::connect(common(), &user, "fast").await;
    let offer = fast.expect("offer").await;
    fast.expect("caught_up").await;

    let socket = TcpSocket::new_v4().expect("a socket");
    socket.set_recv_buffer_size(16 * 1024).expect("a small buffer");
    let mut slow = Device::open_on(socket, common(), &[("Sec-WebSocket-Protocol", SUBPROTOCOL)]).await.expect("the upgrade is accepted");
    slow.send(Hello::new(&user, "slow").message()).await;
    slow.expect("welcome").await;

    let body = json!({
        "users": vec![user.clone(); 50],
        "engagement": {"id": "noise", "payload": "x".repeat(15_000), "mode": "fire_and_forget", "targets": "all"}
    });
    let mut is_disconnected = false;
    for _ in 0..BATCHES {
        api.post("/v1/engagements", &body).await.ok(200);
        for _ in 0..50 {
            fast.expect("notice").await;
        }
        let status = api.get(&format!("/v1/users/{user}")).await.ok(200);
        let connected = status["devices"].as_array().expect("devices").iter().any(|device| device["device"] == "slow");
        let sent = api.publish(&user, &json!({"id": "count", "payload": 1, "mode": "fire_and_forget", "targets": "all"})).await.ok(202);
        fast.expect("notice").await;
        if !connected || sent["devices"] == 1 {
            is_disconnected = true;
            break;
        }
    }
    assert!(is_disconnected, "the slow client was never disconnected");
    loop {
        match slow.next().await {
            Event::Message(_) => {}
            Event::Closed(code) => {
                assert_eq!(code, 4440);
                break;
            }
            Event::Broken => break,
        }
    }
    fast.assert_silent().await;
    let mut reconnected = Hello::new(&user, "slow").connect(common()).await;
    let offered = reconnected.expect("offer").await;
    assert_eq!((&offered["id"], &offered["window"]), (&json!("important"), &important["window"]), "the disconnect loses no delivery");
    reconnected.expect("caught_up").await;
    assert_eq!(fast.ack(&offer, 1).await["state"], "completed");
}
