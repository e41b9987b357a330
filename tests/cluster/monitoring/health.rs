//! The health verdict: lost nodes, a stalled disk, a lagging replica, failing backups, and the votes of replaced nodes.

use std::cell::RefCell;
use std::future::ready;

use rand::distr::{Alphanumeric, SampleString as _};
use rand::{SeedableRng as _, rngs::StdRng};
use serde_json::{Value, json};

use crate::disks::{Disk, Disks};
use crate::support::cluster::{CHANGE_DEADLINE, Cluster, Plan};
use crate::support::host::Host;
use crate::support::network::LinkState;
use crate::support::node::ADMIN_KEY;
use crate::support::view::View;
use crate::support::wait::until_with_deadline;
use crate::support::{fresh, runner};

/// Waits until the status of every running node meets a condition.
async fn until_all(cluster: &Cluster, what: &str, is_met: impl Fn(&View) -> bool) {
    for index in cluster.running() {
        let last = RefCell::new(Value::Null);
        let check = || async { cluster.view_of(index).await.inspect(|view| drop(last.replace(view.0.clone()))).filter(&is_met) };
        let describe = || format!("{} reports: {what}; its last status: {}", cluster.name(index), last.borrow());
        until_with_deadline(CHANGE_DEADLINE, check, describe).await;
    }
}

/// Waits until every running node reports this state and exactly these problem codes.
async fn until_health(cluster: &Cluster, state: &str, codes: &[&str]) {
    let is_met = |view: &View| {
        let problems = view.0["health"]["problems"].as_array().expect("a list of problems");
        view.0["health"]["state"] == state && problems.iter().map(|problem| &problem["code"]).eq(codes)
    };
    until_all(cluster, &format!("{state} {codes:?}"), is_met).await;
}

/// Runs `engage status` against the first node, and returns its exit code and stderr.
fn status(cluster: &Cluster, options: &[&str]) -> (i32, String) {
    let url = format!("http://{}", cluster.member(0).address().0);
    let output = runner::run(&[&["status", "--url", &url, "--key", ADMIN_KEY], options].concat(), &[]);
    (output.code, output.stderr)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn status_check_follows_the_loss_of_nodes() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    until_health(&cluster, "healthy", &[]).await;
    assert_eq!(status(&cluster, &["--check"]).0, 0);

    cluster.member_mut(2).kill();
    until_health(&cluster, "degraded", &["too_few_replicas", "metadata_at_risk", "node_unreachable"]).await;
    assert_eq!(cluster.admin().metric("engage_health").await, 1.0);
    assert_eq!(cluster.admin().metric(r#"engage_health_problem{code="too_few_replicas"}"#).await, 1.0);

    cluster.expect_removal(2);
    cluster.run_cli(2, &["remove", "n3"]).await.succeeds();
    until_health(&cluster, "degraded", &["too_few_replicas"]).await;
    let (code, text) = status(&cluster, &["--check"]);
    assert!(code == 1 && text.contains("fewer than 3 working replicas in 6 of 6 shards"), "{code}: {text}");
    assert_eq!(status(&cluster, &[]).0, 0);

    cluster.member_mut(1).kill();
    until_all(&cluster, "no quorum", |view| view.0["health"]["problems"][0]["code"] == "no_quorum").await;
    assert_eq!(status(&cluster, &["--check", "--json"]).0, 2);
    cluster.member_mut(0).kill();
    assert_eq!(status(&cluster, &["--check"]).0, 2, "a node that does not respond is not merely degraded");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn stalled_node_steps_down_and_counts_towards_no_quorum() {
    let folder = tempfile::tempdir().unwrap();
    let disks = Disks::prepare(folder.path()).expect("a C compiler is installed");
    let plan = Plan::of(3).on_hosts(vec![disks.on(Host::on_loopback(), 0)]).with("node.disk_stall", "1s").with("cluster.quorum_wait", "1m");
    let mut cluster = Cluster::start(plan).await;
    assert!(!cluster.until_balanced().await.led_by("n1").is_empty());

    disks.set(0, Disk::Slow { ms: u32::MAX });
    let api = cluster.member(2).admin();
    let engagement = json!({"id": "hello", "payload": 1});
    api.queue(&fresh("user"), &engagement).await;
    until_health(&cluster, "degraded", &["too_few_replicas", "metadata_at_risk", "node_not_ready", "disk_stalled"]).await;
    let is_led_by_others = |shard: &Value| shard["leader"] == "n2" || shard["leader"] == "n3";
    until_all(&cluster, "n1 leads nothing", |view| view.shards().iter().all(is_led_by_others)).await;
    assert_eq!(cluster.member(0).admin().get("/readyz?shards=most").await.status, 503);
    assert!(cluster.member(0).log().contains("disk is stalled"));

    cluster.member(1).request_stop();
    let is_delayed = || ready(cluster.member(1).log().contains("shutdown delayed").then_some(()));
    until_with_deadline(CHANGE_DEADLINE, is_delayed, || "n2 delays its shutdown".to_owned()).await;

    disks.set(0, Disk::Good);
    assert!(cluster.member_mut(1).wait_for_exit().0.success());
    until_health(&cluster, "degraded", &["too_few_replicas", "metadata_at_risk", "node_unreachable"]).await;
    api.queue(&fresh("user"), &engagement).await;
}

fn has_problem(view: &View, code: &str) -> bool {
    view.0["health"]["problems"].as_array().expect("a list of problems").iter().any(|problem| problem["code"] == code)
}

/// Starts a cluster in which n3 is ready and has not restarted, but needs minutes to receive what it missed.
async fn cluster_with_lagging_node() -> Cluster {
    let plan = Plan::of(3).with_network().with("cluster.shards", "1").with("cluster.quorum_wait", "10m");
    let cluster = Cluster::start(plan).await;
    cluster.until_balanced().await;
    for other in [0, 1] {
        cluster.network().set_both(other, 2, LinkState::Cut);
    }
    let has_failed_over = || async { cluster.view_of(0).await.filter(|view| view.led_by("n1").len() + view.led_by("n2").len() == 1) };
    until_with_deadline(CHANGE_DEADLINE, has_failed_over, || "n1 or n2 leads".to_owned()).await;
    let mut rng = StdRng::seed_from_u64(1);
    for number in 0..60 {
        let items: Vec<Value> = (0..50)
            .map(|item| json!({"user": format!("u{number}-{item}"), "id": "stock", "payload": Alphanumeric.sample_string(&mut rng, 4_000)}))
            .collect();
        cluster.member(0).admin().post("/v1/engagements", &json!({"items": items})).await.ok(200);
    }
    for other in [0, 1] {
        cluster.network().set(other, 2, LinkState::Throttled(100_000));
        cluster.network().set(2, other, LinkState::Open);
    }
    until_health(&cluster, "degraded", &["replicas_behind"]).await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cluster_is_unavailable_while_its_quorum_waits_for_a_replica() {
    let mut cluster = cluster_with_lagging_node().await;
    let follower = usize::from(cluster.view().await.led_by("n2").is_empty());
    cluster.member_mut(follower).kill();
    until_all(&cluster, "an outage", |view| view.0["health"]["state"] == "unavailable" && has_problem(view, "quorum_behind")).await;
    cluster.network().heal();
    until_health(&cluster, "degraded", &["too_few_replicas", "metadata_at_risk", "node_unreachable"]).await;
    cluster.admin().queue_plain(&fresh("user"), "hello").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn stopping_node_waits_for_a_lagging_voter() {
    let mut cluster = cluster_with_lagging_node().await;
    cluster.member(1).request_stop();
    let is_delayed = || ready(cluster.member(1).log().contains("shutdown delayed").then_some(()));
    until_with_deadline(CHANGE_DEADLINE, is_delayed, || "n2 delays its shutdown".to_owned()).await;
    cluster.admin().queue_plain(&fresh("user"), "hello").await;

    cluster.network().heal();
    assert!(cluster.member_mut(1).wait_for_exit().0.success());
    assert!(cluster.member(1).log().contains("no quorum depends on this node"), "{}", cluster.member(1).log());
    cluster.admin().queue_plain(&fresh("user"), "hello").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn broken_link_moves_leaders_to_the_node_that_all_reach() {
    let mut cluster = Cluster::start(Plan::of(3).with_network()).await;
    cluster.until_balanced().await;
    cluster.network().set_both(0, 2, LinkState::Cut);
    let has_moved = |view: &View| {
        let mut problems = view.0["health"]["problems"].as_array().expect("a list of problems").iter();
        view.led_by("n2").len() == view.shards().len() && problems.any(|problem| problem["code"] == "link_broken")
    };
    until_all(&cluster, "n2 leads every shard, and a link is broken", has_moved).await;
    for index in 0..3 {
        cluster.until_ready(index).await;
        for number in 0..10 {
            cluster.member(index).admin().queue_plain(&format!("user-{number}"), &format!("from-{index}")).await;
        }
    }
    cluster.network().heal();
    until_health(&cluster, "healthy", &[]).await;
    cluster.until_balanced().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn single_node_is_healthy_until_its_backups_fail() {
    let folder = tempfile::tempdir().unwrap();
    let backups = folder.path().join("backups");
    std::fs::create_dir(&backups).unwrap();
    let cluster = Cluster::start(Plan::of(1).with("backup.url", &format!("file://{}", backups.display())).with("backup.every", "1s")).await;
    until_health(&cluster, "healthy", &[]).await;

    std::fs::rename(&backups, folder.path().join("moved")).unwrap();
    std::fs::write(&backups, "not a directory").unwrap();
    until_health(&cluster, "degraded", &["backup_failing"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nearly_full_ledger_degrades_the_cluster() {
    let plan = Plan::of(1).with("cluster.shards", "1").with("limits.ledger_bytes_per_shard", "1MiB").with("buffer.max_bytes", "64KiB");
    let cluster = Cluster::start(plan).await;
    for number in 0..56 {
        let payload = format!("{number:015000}");
        cluster.admin().queue(&fresh("user"), &json!({"id": "large", "payload": payload})).await;
    }
    until_health(&cluster, "degraded", &["ledger_nearly_full"]).await;

    let mut items = (0..20).map(|number| json!({"id": "large", "payload": format!("{number:015000}")}));
    let rejected = loop {
        let path = format!("/v1/users/{}/engagements", fresh("user"));
        let response = cluster.admin().post(&path, &items.next().expect("the ledger fills")).await;
        if response.status != 201 {
            break response.ok(507);
        }
    };
    assert_eq!((&rejected["code"], &rejected["title"]), (&json!("buffer_full"), &json!("The shard's ledger is full")));
    let is_logged = || ready(cluster.member(0).log().contains("the ledger is at least 75% full").then_some(()));
    until_with_deadline(CHANGE_DEADLINE, is_logged, || "the node logs the problem".to_owned()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn replaced_nodes_lose_their_metadata_vote() {
    let mut cluster = Cluster::start(Plan::of(5).with("cluster.replace_after", "1s")).await;
    for index in [4, 3] {
        cluster.member_mut(index).kill();
        let name = cluster.name(index);
        let is_replaced = |view: &View| view.node(&name).is_some_and(|node| node["replaced"] == true && node["replicas"] == 0);
        until_all(&cluster, &format!("{name} is replaced"), is_replaced).await;
    }
    until_health(&cluster, "degraded", &["node_unreachable"]).await;

    // Two of the three remaining nodes can still change the membership.
    cluster.member_mut(2).kill();
    let remove = || async { (cluster.admin().delete("/v1/cluster/nodes/n5").await.status == 202).then_some(()) };
    until_with_deadline(CHANGE_DEADLINE, remove, || "n5 is removed".to_owned()).await;
}
