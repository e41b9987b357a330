//! Requests and links on a node that does not own the user.

use serde_json::{Value, json};

use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;
use crate::support::requests::{create_survey, link_token, page_hello, requested_offer};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn request_survives_a_failover_and_a_merged_link_resumes_it() {
    // The request must outlast the election, also on a busy machine.
    let mut cluster = Cluster::start(Plan::of(3).with("cluster.shards", "3").with("http.request_timeout", "60s")).await;
    cluster.until_balanced().await;
    let api = cluster.admin();
    create_survey(&api, "nps", json!({"on_request": "once", "automatic": false})).await;
    let link = link_token(&api, "nps", "anon").await;
    api.post("/v1/users/ann/merge", &json!({"from": "anon"})).await.ok(200);
    let owner = cluster.index_of(api.get("/v1/users/ann").await.ok(200)["owner"].as_str().expect("an owner"));
    let mut app = Hello::new("ann", "phone").connect_to(&cluster.member((owner + 1) % 3).address()).await;
    assert_eq!(app.welcome["features"], json!(["dismissals", "request"]));
    app.expect("caught_up").await;

    cluster.member_mut(owner).kill();
    let offer = requested_offer(&mut app, "nps").await;
    app.ack_with_data(&offer, 1, &json!({"nps": 9})).await;

    let mut page = page_hello(&link).connect_to(&cluster.member((owner + 2) % 3).address()).await;
    assert_eq!(page.offers_until_caught_up().await, Vec::<Value>::new());
    assert_eq!(requested_offer(&mut page, "nps").await["data"], json!({"nps": 9}));
    assert_eq!(app.expect("withdraw").await["reason"], "moved");
}
