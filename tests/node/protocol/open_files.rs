//! Connections beyond the open-file budget are rejected, so that the node can still write its log and snapshots.

use crate::nodes::settings;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::Node;
use crate::support::wait;

/// Low enough that the test's connections would exhaust it.
const OPEN_FILES: u32 = 400;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_leave_file_descriptors_for_the_log() {
    // Snapshots open files: one becomes due after a few publishes.
    let settings = settings().with("cluster.snapshot_log_bytes", "1MiB").with("cluster.shards", "1");
    let node = Node::start_with_open_files(settings, OPEN_FILES);
    let api = Api::publisher(&node);
    let mut open = Vec::new();
    let mut rejected = 0;
    for number in 0..OPEN_FILES / 2 {
        match Device::try_open(&node.address_of(), &[]).await {
            Some(mut device) => {
                // A socket without a hello would make room for the next one.
                device.send(Hello::new(&format!("holder-{number}"), "d1").message()).await;
                device.expect("welcome").await;
                open.push(device);
            }
            None => rejected += 1,
        }
    }
    assert!(!open.is_empty() && rejected > 0, "{} open, {rejected} rejected", open.len());
    let payload = "x".repeat(15_000);
    for number in 0..200 {
        let body = serde_json::json!({"id": "big", "payload": payload});
        api.queue(&format!("user-{number}"), &body).await;
    }
    drop(open);
    wait::until("the node has released the connections", || async { (api.metric("engage_connections").await == 0.0).then_some(()) }).await;
    let mut device = Device::connect(&node, "user-7", "d1").await;
    assert_eq!(device.expect("offer").await["id"], "big");
}
