//! Ledger time goes by what the clocks of the cluster agree on, whoever leads.

use serde_json::json;

use crate::clocks::Clock;
use crate::said::skipped;
use crate::scenario::{CLOCKS_OFF_S, Needs, Stage};
use crate::support::cluster::{Cluster, Plan};
use crate::support::{fresh, wait};

/// The member whose clock is off. The first one founds the cluster, alone with its clock.
const OFF: usize = 1;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ttl_ended_early_when_the_owner_was_an_hour_ahead_of_the_others() {
    let stage = match Stage::build(Needs { clocks: true, ..Needs::default() }) {
        Ok(stage) => stage,
        Err(why) => return skipped("a_ttl_ended_early_when_the_owner_was_an_hour_ahead_of_the_others", &why),
    };
    let cluster = Cluster::start(Plan::of(3).without_election_timeouts().seated(stage.seats())).await;
    cluster.spread().await;
    let (api, name) = (cluster.admin(), cluster.member(OFF).name.clone());
    // One whom that member owns.
    let path = loop {
        let user = fresh("user");
        api.queue(&user, &json!({"id": "tip", "payload": 1, "ttl": "10m"})).await;
        let path = format!("/v1/users/{user}");
        if api.get(&path).await.ok(200)["owner"] == name.as_str() {
            break path;
        }
    };
    stage.clocks().set(OFF, Clock::Off(CLOCKS_OFF_S));

    let off_ms = CLOCKS_OFF_S * 1_000;
    let seen = || async {
        let offset_ms = cluster.view().await.node(&name)?["clock_offset_ms"].as_i64()?;
        ((off_ms - offset_ms).abs() < 5_000).then_some(())
    };
    wait::until("the cluster says whose clock is off", seen).await;
    let told = || async {
        // Whoever reads makes time pass.
        let tips = api.get(&format!("{path}/engagements")).await.ok(200);
        assert_eq!(tips["deliveries"][0]["state"], "queued", "ten minutes have not passed: {tips}");
        cluster.member(OFF).log().contains("this node's clock is off").then_some(())
    };
    wait::until("the node says so itself", told).await;
    let offset_s = cluster.member(OFF).admin().metric("engage_clock_offset_seconds").await;
    assert!((offset_s - CLOCKS_OFF_S as f64).abs() < 5.0, "{offset_s}");
}
