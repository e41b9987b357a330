//! Campaigns in a cluster. If an owner dies while a campaign starts, the next owner finishes the start, and each user
//! is reached once.

use std::time::Duration;

use engage::util::clock;
use reqwest::Method;
use serde_json::json;

use crate::support::api::Api;
use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;
use crate::support::{DEADLINE, fresh, wait};

const USER_COUNT: usize = 24;

/// Creates a campaign, retrying at each node in turn until the request succeeds.
async fn create_campaign(nodes: Vec<Api>, id: String) {
    let body = json!({"engagement": {"payload": {"q": id}}, "audience": "everyone"});
    let start = clock::monotonic();
    for node in nodes.iter().cycle() {
        let request = node.request(Method::PUT, &format!("/v1/campaigns/{id}")).json(&body).timeout(Duration::from_secs(5));
        match node.try_send(request).await {
            Ok(response) if [200, 201].contains(&response.status) => return,
            Ok(response) => assert!([429, 502, 503, 504].contains(&response.status), "{response:?}"),
            Err(error) => assert!(error.is_timeout() || error.is_request(), "{error}"),
        }
        assert!(clock::monotonic() - start < DEADLINE, "campaign {id} did not start");
        wait::pass(Duration::from_millis(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn campaign_start_survives_a_leader_kill() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    for iteration in 0..4 {
        // Shard 0 coordinates campaigns. Kill its leader during the request, slightly later in each iteration.
        let leader = cluster.index_of(cluster.until_balanced().await.leader(0).expect("a leader"));
        let nodes = (0..3).filter(|index| *index != leader).map(|index| cluster.member(index).publisher()).collect();
        let id = fresh("campaign");
        let creation = tokio::spawn(create_campaign(nodes, id.clone()));
        wait::pass(Duration::from_millis(1 + 4 * iteration)).await;
        cluster.member_mut(leader).kill();
        creation.await.expect("the campaign starts despite the kill");

        for number in 0..USER_COUNT {
            let (user, index) = (fresh("person"), (leader + 1 + number % 2) % 3);
            let mut phone = Hello::new(&user, "phone").connect_to(&cluster.member(index).address()).await;
            let offers = phone.offers_until_caught_up().await;
            let offer = offers.iter().find(|offer| offer["id"] == id).unwrap_or_else(|| panic!("{user} got no offer: {offers:?}"));
            phone.ack(offer, 1).await;
            let mut laptop = Hello::new(&user, "laptop").connect_to(&cluster.member(index).address()).await;
            assert!(laptop.offers_until_caught_up().await.iter().all(|offer| offer["id"] != id), "{user} got the offer twice");
        }
        cluster.restart(leader).await;
        cluster.until_healthy().await;
        let totals = cluster.admin().get(&format!("/v1/campaigns/{id}")).await.ok(200)["totals"].clone();
        assert_eq!(totals["completed"], USER_COUNT, "{totals}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn payload_crosses_a_link_once() {
    const PAYLOAD_BYTES: usize = 16_000;
    let cluster = Cluster::start(Plan::of(3).with("cluster.shards", "1")).await;
    let owner = cluster.index_of(cluster.until_balanced().await.leader(0).expect("the shard has a leader"));
    let (address, api) = (cluster.member((owner + 1) % 3).address(), cluster.member((owner + 1) % 3).admin());
    let mut devices = Vec::new();
    for number in 0..USER_COUNT {
        let mut device = Hello::new(&format!("user-{number}"), "laptop").connect_to(&address).await;
        device.expect("caught_up").await;
        devices.push(device);
    }
    let session_bytes = async || {
        let metrics = api.get("/metrics").await.text;
        let samples = metrics.lines().filter(|line| line.starts_with("engage_link_bytes_total") && line.contains("lane=\"session\""));
        samples.map(|line| line.rsplit(' ').next().unwrap().parse::<usize>().unwrap()).sum::<usize>()
    };
    let (before, payload) = (session_bytes().await, "x".repeat(PAYLOAD_BYTES));
    let (body, started) = (json!({"engagement": {"payload": payload}, "audience": "everyone"}), engage::util::clock::monotonic());
    api.send(api.request(Method::PUT, "/v1/campaigns/news").json(&body)).await.ok(201);
    for device in &mut devices {
        assert_eq!(device.expect("offer").await["payload"], payload);
    }
    let bytes = session_bytes().await - before;
    // The owner sends the payload again after each second, so a stalled run may take more copies.
    let copies_max = USER_COUNT / 2 + (engage::util::clock::monotonic() - started).as_secs() as usize;
    assert!((PAYLOAD_BYTES..copies_max * PAYLOAD_BYTES).contains(&bytes), "{bytes} bytes for {USER_COUNT} offers");
}
