//! Each device keeps its own token tags when its user gets another owner.

use jsonwebtoken::Algorithm;
use reqwest::Method;
use serde_json::json;

use crate::support::api::Api;
use crate::support::cluster::{Cluster, Plan};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::Address;
use crate::support::token::{SECRET, seconds_from_now, signed};

async fn connect(address: &Address, device: &str, account: &str) -> Device {
    let claims = json!({"sub": "ann", "exp": seconds_from_now(3_600), "tags": {"account.id": account}});
    let hello = Hello::new("ann", device).with("token", json!(signed(&claims, Algorithm::HS256, SECRET)));
    let mut device = hello.connect_to(address).await;
    device.expect("caught_up").await;
    device
}

/// Launches a survey for one account. The device must get it, and its response must have that account.
async fn assert_answers(api: &Api, device: &mut Device, account: &str, round: &str) {
    let path = format!("/v1/campaigns/{account}-{round}");
    let engagement = json!({"payload": "{{account.id}}", "steps": 2});
    let body = json!({"audience": {"match": {"account.id": account}}, "personalize": ["account.id"], "engagement": engagement});
    assert!(api.until_available(Method::PUT, &path, &body).await.status < 300);
    let offer = device.expect("offer").await;
    assert_eq!(offer["payload"], account);
    device.ack_with_data(&offer, 2, &json!({"nps": 9})).await;
    assert_eq!(api.get(&format!("{path}/responses")).await.lines()[0]["attributes"], json!({"account.id": account}));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn devices_keep_their_tags_through_a_failover_and_a_restart() {
    // Calls must outlast an election, also on a busy machine.
    let mut cluster = Cluster::start(Plan::of(3).with("cluster.shards", "3").with("http.request_timeout", "60s")).await;
    cluster.until_balanced().await;
    cluster.admin().queue("ann", &json!({"id": "unused", "payload": 1, "show_on": {"platform": "tv"}})).await;
    let owner = cluster.index_of(cluster.admin().get("/v1/users/ann").await.ok(200)["owner"].as_str().expect("an owner"));
    let api = cluster.member((owner + 1) % 3).admin();
    let mut laptop = connect(&cluster.member((owner + 1) % 3).address(), "laptop", "acme").await;
    let mut phone = connect(&cluster.member((owner + 2) % 3).address(), "phone", "tiny").await;

    cluster.member_mut(owner).kill();
    cluster.until_all_led().await;
    assert_answers(&api, &mut laptop, "acme", "failover").await;
    assert_answers(&api, &mut phone, "tiny", "failover").await;

    let restart = async {
        cluster.restart(owner).await;
        cluster.until_balanced().await;
    };
    // A device responds to pings only while it is read.
    tokio::select! {
        () = restart => {}
        event = laptop.next_without_deadline() => panic!("the laptop got {event:?}"),
        event = phone.next_without_deadline() => panic!("the phone got {event:?}"),
    }
    assert_answers(&api, &mut laptop, "acme", "restart").await;
    assert_answers(&api, &mut phone, "tiny", "restart").await;
}
