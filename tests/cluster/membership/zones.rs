//! Zones, the replacement of dead nodes, and edge nodes.

use std::collections::BTreeSet;

use engage::tools::history;
use serde_json::{Value, json};

use crate::load::{Load, Size, assert_enough_samples};
use crate::outages::{kill_nodes, nine_nodes_in_three_zones};
use crate::probe::Probe;
use crate::support::cluster::{CHANGE_DEADLINE, Cluster, Plan};
use crate::support::runner;
use crate::support::view::View;
use crate::support::wait::until_with_deadline;
use engage::tools::history::record::Fault;

async fn until_view(cluster: &Cluster, what: &str, is_met: impl Fn(&View) -> bool) -> View {
    until_with_deadline(CHANGE_DEADLINE, || async { Some(cluster.view().await).filter(&is_met) }, || what.to_owned()).await
}

/// Returns the zones of a shard's voters.
fn zones_of<'a>(view: &'a View, shard: &'a Value) -> Vec<&'a str> {
    let voters = shard["voters"].as_array().expect("a list of voters").iter();
    voters.filter_map(|name| view.node(name.as_str()?)?["zone"].as_str()).collect()
}

fn is_spread(view: &View) -> bool {
    view.shards().iter().map(|shard| zones_of(view, shard)).all(|zones| zones.len() == 3 && BTreeSet::from_iter(zones).len() == 3)
}

fn has_no_replicas(view: &View, name: &str) -> bool {
    view.node(name).is_some_and(|node| node["replicas"] == 0)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nine_nodes_survive_a_zone_and_then_a_node() {
    let mut cluster = nine_nodes_in_three_zones(Plan::of(9).with("cluster.replace_after", "5s")).await;
    let load = Load::start("zones", &cluster, Size::STEADY);
    load.until_warmed_up().await;

    // The zone of the first node, which is likely to lead the metadata group.
    let zone = [0, 3, 6];
    kill_nodes(&mut cluster, &load, &zone).await;
    let has_failed = || cluster.running().iter().any(|index| cluster.member(*index).log().contains("cluster.replace_after"));
    until_with_deadline(CHANGE_DEADLINE, || std::future::ready(has_failed().then_some(())), || "the zone counts as failed".to_owned())
        .await;
    load.until_more_publishes(30).await;
    assert!(is_spread(&cluster.view().await), "the lost zone's replicas are not rebuilt in the other zones");
    let status = cluster.run_cli(0, &["status"]).await;
    assert!(status.stderr.contains("does not survive the loss of a zone: losing zone b would stop 6 shards"), "{}", status.stderr);

    zone.into_iter().for_each(|index| cluster.restart_without_waiting(index));
    for index in zone {
        cluster.until_ready(index).await;
        load.fault(&cluster.name(index), Fault::Start);
    }
    cluster.until_healthy().await;

    kill_nodes(&mut cluster, &load, &[4]).await;
    let view = until_view(&cluster, "n5 is replaced", |view| view.node("n5").unwrap()["replaced"] == true && is_spread(view)).await;
    assert_eq!((view.state_of("n5"), has_no_replicas(&view, "n5")), ("unreachable", true));
    cluster.restart(4).await;
    load.fault("n5", Fault::Start);
    until_view(&cluster, "n5 gets replicas again", |view| !has_no_replicas(view, "n5")).await;
    cluster.until_healthy().await;

    let ended = load.end(&cluster).await;
    assert_enough_samples(&ended.check());
    let file = tempfile::NamedTempFile::new().unwrap();
    history::file::write(file.path(), &ended.entries).unwrap();
    runner::run(&["check-history", file.path().to_str().unwrap()], &[]).succeeds();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn zones_set_on_a_running_cluster_move_replicas() {
    let mut cluster = Cluster::start(Plan::of(4)).await;
    assert_eq!(cluster.view().await.0["zones"], json!([]));
    for (index, zone) in ["a", "a", "b", "c"].into_iter().enumerate() {
        cluster.stop(index).await;
        cluster.member_mut(index).set("node.zone", zone);
        cluster.restart(index).await;
        cluster.until_healthy().await;
    }
    cluster.until_zone_safe(3).await;
    cluster.until_healthy().await;
    // Each member learns the last zone from its own replica of the metadata.
    for index in 0..4 {
        let poll = || async { cluster.view_of(index).await.filter(is_spread) };
        until_with_deadline(CHANGE_DEADLINE, poll, || "every shard spans three zones".to_owned()).await;
    }
    let status = cluster.run_cli(0, &["status"]).await;
    assert!(status.stdout.contains("ZONE") && status.stderr.contains("survives the loss of any one zone"), "{}", status.stderr);
    assert_eq!(cluster.admin().metric(r#"engage_zone_groups_at_risk{zone="a"}"#).await, 0.0);

    let dry_run = cluster.admin().delete("/v1/cluster/nodes/n4?dry_run=true").await.ok(200);
    assert!(dry_run["warnings"][0].as_str().is_some_and(|warning| warning.contains("zone c")), "{dry_run}");
    assert_eq!(cluster.view().await.state_of("n4"), "ready");
    let drain = cluster.run_cli(3, &["drain", "n4"]).await;
    assert!(drain.code == 0 && drain.stderr.starts_with("warning: without n4, 6 of 6 shards"), "{}", drain.stderr);
    let drain = cluster.run_cli(1, &["drain", "n2"]).await;
    assert!(drain.code == 0 && !drain.stderr.contains("warning"), "n1 can take over in zone a: {}", drain.stderr);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn edge_node_serves_clients_and_holds_no_replicas() {
    let mut cluster = Cluster::start(Plan::of(1)).await;
    let edge = cluster.add();
    cluster.join_via(edge, &[0], &["--edge"]);
    cluster.until_ready(edge).await;
    // The role belongs to the member, so a restart without the flag keeps it.
    cluster.stop(edge).await;
    cluster.restart(edge).await;
    for mut probe in Probe::for_each_shard(&cluster).await {
        probe.connect(&cluster, edge).await;
        probe.ack().await;
    }
    let view = cluster.view().await;
    assert!(has_no_replicas(&view, "n2") && view.node("n2").unwrap()["edge"] == true, "{}", view.0);

    let api = cluster.member(edge).admin();
    let campaign = json!({"audience": "everyone", "engagement": {"payload": 1}});
    api.send(api.request(reqwest::Method::PUT, "/v1/campaigns/tip").json(&campaign)).await.ok(201);
    assert!(!api.get("/v1/outcomes").await.lines().is_empty());
    api.post("/v1/cluster/nodes/n1/drain", &json!({})).await.problem(409, "last_node");
    cluster.run_cli(edge, &["drain", "n2"]).await.succeeds();
    cluster.run_cli(edge, &["remove", "n2"]).await.succeeds();
}
