//! SIGTERM: every client gets `bye` and a Close frame, and the node exits.
//!
//! `ENGAGE_TEST_CONNECTIONS=10000 cargo test --test node draining` is the benchmark: it uses the default timeouts and
//! requires the node to exit within 5 s. Run it on an idle machine, with enough file descriptors (`ulimit -n`).

use std::time::Duration;

use engage::util::clock;
use futures_util::StreamExt;
use serde_json::json;
use tokio::net::UnixDatagram;

use crate::nodes::{MARGIN_MS, settings};
use crate::support::api::Api;
use crate::support::device::{Device, Event};
use crate::support::hello::Hello;
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::{Node, Settings};
use crate::support::stream::Stream;
use crate::support::{DEADLINE, number_from_env, wait};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopping_node_sends_bye_to_every_client_and_exits() {
    let count = number_from_env("ENGAGE_TEST_CONNECTIONS", 300);
    let is_benchmark = std::env::var_os("ENGAGE_TEST_CONNECTIONS").is_some();
    // The drain timeout outlasts the test, so the node exits only if it notices that every client has left.
    let settings = if is_benchmark { Settings::new() } else { settings().with("limits.drain_timeout", "10m") };
    let mut node = Node::start(settings.with("node.storage", "memory"));
    let connects = futures_util::stream::iter(0..count).map(|number| {
        let node = &node;
        async move { Device::connect_idle(node, &format!("user-{number}"), "d1").await }
    });
    let devices: Vec<Device> = connects.buffer_unordered(32).collect().await;
    let mut stream = Stream::connect(&node, &Hello::new("user-0", "streaming")).await;
    stream.expect("welcome").await;
    stream.expect("caught_up").await;
    let bye_tasks: Vec<_> = devices.into_iter().map(|device| tokio::spawn(expect_draining_bye(device))).collect();

    let start = clock::monotonic();
    node.request_stop();
    assert_eq!(stream.expect("bye").await["code"], "draining");
    for task in bye_tasks {
        task.await.expect("every device receives a bye");
    }
    let (status, _) = tokio::task::block_in_place(|| node.wait_for_exit());
    let elapsed = clock::monotonic() - start;
    assert!(status.success(), "expected exit code 0, got {status}");
    assert!(!is_benchmark || elapsed < Duration::from_secs(5), "draining took {elapsed:?} with {count} connections");
}

async fn expect_draining_bye(mut device: Device) {
    let bye = device.expect("bye").await;
    assert_eq!((&bye["code"], &bye["reconnect"]), (&json!("draining"), &json!(true)));
    assert!(bye["after_ms"].is_u64() && bye["reason"].is_string(), "{bye}");
    assert_eq!(device.next().await, Event::Closed(1012));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ack_during_shutdown_is_confirmed_or_can_be_resent() {
    let mut node = Node::start(Settings::new());
    let api = Api::publisher(&node);
    api.queue_plain("u", "x").await;
    let mut device = Device::connect(&node, "u", "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    let ack = json!({"id": "x", "window": offer["window"], "step": 0});
    node.request_stop();
    let mut message = ack.clone();
    message["type"] = json!("ack");
    let _ = device.try_send(&message).await;
    let mut confirmed = false;
    while let Event::Message(message) = device.next().await {
        confirmed |= message["type"] == "confirm";
    }
    let (status, _) = tokio::task::block_in_place(|| node.wait_for_exit());
    assert!(status.success(), "{status}");
    node.start_again();
    let acks = if confirmed { Vec::new() } else { vec![ack] };
    let mut reconnected = Hello::new("u", "d1").acks(&acks).connect(&node).await;
    reconnected.expect("caught_up").await;
    reconnected.assert_silent().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopping_node_notifies_systemd_and_serves_during_the_grace_period() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let path = folder.path().join("notify");
    let systemd = UnixDatagram::bind(&path).expect("a socket");
    let next_notification = async || {
        let mut buffer = [0; 64];
        let count = tokio::time::timeout(DEADLINE, systemd.recv(&mut buffer))
            .await
            .expect("a notification before the deadline")
            .expect("a message");
        String::from_utf8_lossy(&buffer[..count]).trim().to_owned()
    };
    let host = Host::on_loopback().with("NOTIFY_SOCKET", path.to_str().expect("a UTF-8 path"));
    let mut member =
        Member::new("n1", Settings::new().with("http.shutdown_grace", &format!("{MARGIN_MS}ms")).with("node.storage", "memory"), host);
    member.start(&["serve"]);
    assert_eq!(next_notification().await, "READY=1");
    wait::until("the node is ready", || std::future::ready(member.is_ready_now().then_some(()))).await;

    let start = clock::monotonic();
    member.request_stop();
    assert_eq!(next_notification().await, "STOPPING=1");
    wait::until("the readiness check fails", || std::future::ready((!member.is_ready_now()).then_some(()))).await;
    member.publisher().queue_plain("user", "late").await;
    let (status, _) = tokio::task::block_in_place(|| member.wait_for_exit());
    assert!(status.success() && clock::monotonic() - start >= Duration::from_millis(MARGIN_MS), "{status}: {}", member.log_tail(5));
}
