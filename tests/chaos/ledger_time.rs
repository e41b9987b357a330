//! Ledger time follows the cluster's agreed time, not the leader's own clock.

use serde_json::json;

use crate::UNAVAILABLE;
use crate::clocks::Clock;
use crate::scenario::{CLOCKS_OFF_S, Needs, Testbed};
use crate::support::cluster::{Cluster, Plan};
use crate::support::{fresh, wait};

/// The member whose clock is wrong. It is not the bootstrap node, which starts with only its own clock.
const OFF: usize = 1;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn ttl_survives_an_owner_clock_an_hour_ahead() {
    let testbed = Testbed::build(Needs { clocks: true, ..Needs::default() }).expect(UNAVAILABLE);
    let cluster = Cluster::start(Plan::of(3).without_election_timeouts().on_hosts(testbed.hosts())).await;
    cluster.until_balanced().await;
    let (api, name) = (cluster.admin(), cluster.member(OFF).name.clone());
    // Find a user that this member owns.
    let path = loop {
        let user = fresh("user");
        api.queue(&user, &json!({"id": "tip", "payload": 1, "ttl": "10m"})).await;
        let path = format!("/v1/users/{user}");
        if api.get(&path).await.ok(200)["owner"] == name.as_str() {
            break path;
        }
    };
    testbed.clocks().set(OFF, Clock::Off(CLOCKS_OFF_S));

    let off_ms = CLOCKS_OFF_S * 1_000;
    let seen = || async {
        let offset_ms = cluster.view().await.node(&name)?["clock_offset_ms"].as_i64()?;
        ((off_ms - offset_ms).abs() < 5_000).then_some(())
    };
    wait::until("the cluster reports the clock offset", seen).await;
    let is_logged = || async {
        // Each read advances ledger time.
        let tips = api.get(&format!("{path}/engagements")).await.ok(200);
        assert_eq!(tips["deliveries"][0]["state"], "queued", "ten minutes have not passed: {tips}");
        cluster.member(OFF).log().contains("this node's clock is off").then_some(())
    };
    wait::until("the node logs its clock offset", is_logged).await;
    let offset_s = cluster.member(OFF).admin().metric("engage_clock_offset_seconds").await;
    assert!((offset_s - CLOCKS_OFF_S as f64).abs() < 5.0, "{offset_s}");
}
