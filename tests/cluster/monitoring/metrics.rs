//! Any node reports the metrics of all nodes. A dead node has none.

mod counts;

use serde_json::Value;

use crate::probe::Probe;
use crate::support::cluster::{Cluster, Plan};
use crate::support::wait;

fn node_named<'a>(metrics: &'a Value, name: &str) -> &'a Value {
    let nodes = metrics["nodes"].as_array().expect("nodes");
    nodes.iter().find(|node| node["name"] == name).unwrap_or_else(|| panic!("{name} is missing: {metrics}"))
}

fn sum(metrics: &Value, count: impl Fn(&Value) -> u64) -> u64 {
    metrics["nodes"].as_array().expect("nodes").iter().map(|node| count(&node["figures"])).sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn any_node_reports_the_metrics_of_all_live_nodes() {
    let mut cluster = Cluster::start(Plan::of(3).without_election_timeouts()).await;
    cluster.until_balanced().await;
    let mut probes = Probe::for_each_shard(&cluster).await;
    let shards = probes.len() as u64;
    for probe in &mut probes {
        probe.connect(&cluster, probe.shard % 3).await;
        probe.ack().await;
    }
    for index in 0..3 {
        // A node that responds slowly is left out of that response.
        let complete = || async {
            let metrics = cluster.member(index).admin().get("/v1/cluster/figures").await.ok(200);
            ["n1", "n2", "n3"].iter().all(|name| node_named(&metrics, name)["figures"].is_object()).then_some(metrics)
        };
        let metrics = wait::until("all nodes report their metrics", complete).await;
        assert_eq!(metrics["node"], cluster.name(index));
        assert!(sum(&metrics, |node| node["counts"]["offers"].as_u64().expect("offers")) >= shards, "{metrics}");
        assert!(sum(&metrics, |node| node["counts"]["acks"]["confirm"].as_u64().unwrap_or(0)) >= shards, "{metrics}");
        assert_eq!(sum(&metrics, |node| node["shards"].as_array().map_or(0, Vec::len) as u64), shards, "each shard has one owner");
        for name in ["n1", "n2", "n3"] {
            let node = &node_named(&metrics, name)["figures"];
            assert!(node["memory_bytes"].as_u64() > Some(1_000_000), "{node}");
            let up = node["links"].as_array().expect("links").iter().filter(|link| link["up"] == true).count();
            assert_eq!(up, 2, "links of {name}: {node}");
            assert!(
                node_named(&metrics, name)["clock_ahead_ms"].as_i64().is_some_and(|ahead| ahead.abs() < 1_000),
                "nodes on one machine share a clock"
            );
        }
        let cursor = metrics["outcomes_cursor"].as_str().expect("every shard's owner responds");
        let rest = cluster.member(index).admin().get(&format!("/v1/outcomes?after={cursor}")).await;
        assert!(rest.lines().is_empty(), "no outcome may follow the newest cursor: {rest:?}");
    }
    cluster.member_mut(2).kill();
    let is_missing = || async {
        let metrics = cluster.member(0).admin().get("/v1/cluster/figures").await.ok(200);
        (node_named(&metrics, "n3")["figures"].is_null() && node_named(&metrics, "n2")["figures"].is_object()).then_some(())
    };
    wait::until("only the dead node has no metrics", is_missing).await;
}
