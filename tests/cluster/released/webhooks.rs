//! A webhook of the previous release keeps working during an upgrade, and its URL is encrypted after the switch.

use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::binary::{self, Installation};
use crate::support::api::Api;
use crate::support::cluster::{Cluster, Plan};
use crate::support::received::Received;
use crate::support::wait;

const PATH: &str = "/v1/webhooks/crm";

async fn stored_url(api: &Api) -> Value {
    api.until_available(Method::GET, PATH, &Value::Null).await.ok(200)["url"].take()
}

/// Saves the URL that the node returns, and checks that a test message from that node has the full one.
async fn assert_round_trip(api: &Api, receiver: &TcpListener) {
    api.until_available(Method::PUT, PATH, &json!({"url": stored_url(api).await, "campaigns": ["unused"]})).await.ok(200);
    let receive = async {
        let (socket, _) = wait::within("a webhook request", receiver.accept()).await.expect("a connection");
        let mut received = Received::read(socket).await;
        received.respond(204).await;
        received.head
    };
    let empty = json!({});
    let (_, head) = tokio::join!(api.until_available(Method::POST, "/v1/webhooks/crm/test", &empty), receive);
    assert!(head.starts_with("POST /credential "), "{head}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn webhook_url_works_on_every_node_and_is_masked_after_the_switch() {
    let released = binary::previous();
    let installations = [(); 3].map(|()| Installation::of(&released));
    let mut cluster = Cluster::start(Plan::of(3).on_hosts(installations.iter().map(Installation::host).collect())).await;
    let receiver = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let origin = format!("http://{}", receiver.local_addr().expect("a bound address"));
    let hook = json!({"url": format!("{origin}/credential"), "campaigns": ["unused"]});
    cluster.admin().until_available(Method::PUT, PATH, &hook).await.ok(200);
    for (index, installation) in installations.iter().enumerate() {
        installation.upgrade(&mut cluster, index).await;
        for member in 0..installations.len() {
            assert_round_trip(&cluster.member(member).admin(), &receiver).await;
        }
    }
    // Saving a campaign switches the formats.
    let api = cluster.admin();
    api.until_available(Method::PUT, "/v1/campaigns/nps", &json!({"engagement": {"payload": 1}, "audience": "listed"})).await;
    let masked = format!("{origin}/…");
    wait::until("the URL is masked", || async { (stored_url(&api).await == masked).then_some(()) }).await;
    assert_round_trip(&api, &receiver).await;
}
