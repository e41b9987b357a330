//! The messages of rule version 8 work in a cluster that still has a node of 0.2.0.

use reqwest::Method;
use serde_json::json;

use super::binary::{self, Installation};
use super::targeting::{needs_upgrade, send};
use crate::support::api::Api;
use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;
use crate::support::token::token;

const NODES: usize = 3;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn new_client_fields_are_downgraded_for_an_older_node() {
    let released = binary::released("3bbb3be");
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    installations[1..].iter().for_each(|installation| installation.replace(&binary::current()));
    let cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
    let (api, address) = (cluster.member(1).admin(), cluster.member(1).address());
    // Enough users that each node owns some of them.
    for user in (0..12).map(|number| format!("user-{number}")) {
        let path = format!("/v1/users/{user}/engagements");
        let mobile = json!({"id": "rate", "payload": 1, "show_on": {"platform": "ios"}});
        assert!(needs_upgrade(&send(&api, Method::POST, &path, &mobile).await));
        let window = send(&api, Method::POST, &path, &json!({"id": "nps", "payload": 1, "steps": 3})).await.json()["window"].clone();
        let message =
            |kind: &str, step: u32| json!({"type": kind, "id": "nps", "window": window, "step": step, "data": step, "revision": 1});

        let hello = Hello::new(&user, "phone").acks(&[message("ack", 1)]).with("dismissals", json!([message("dismiss", 1)]));
        let mut phone = hello.with("context", json!({"platform": "ios"})).connect_to(&address).await;
        assert_eq!((&phone.welcome["acks"][0]["step"], &phone.welcome["features"]), (&json!(1), &json!([])), "{}", phone.welcome);
        phone.offers_until_caught_up().await;
        let posted = json!({"token": token(&user), "device": "phone", "messages": [message("ack", 2)]});
        assert_eq!(send(&Api::at(&address, None), Method::POST, "/v1/messages", &posted).await.ok(200)[0]["step"], 2);
        assert_eq!(phone.request(message("dismiss", 2), "confirm").await["state"], "dismissed");
    }
}
