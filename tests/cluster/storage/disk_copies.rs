//! A node that starts from a copy of a member's disk, or from a rolled-back disk, is rejected without affecting the
//! other nodes. So is a former member that has lost its disk and starts alone.

use std::path::Path;

use serde_json::json;

use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use crate::support::member::Member;
use engage::tools::history::record::Fault;

/// Copies a node's disk. The node is paused during the copy, and the history records that.
fn snapshot_disk(cluster: &mut Cluster, load: &Load, node: usize, into: &Path) {
    load.fault(&cluster.name(node), Fault::Pause);
    cluster.member_mut(node).snapshot_disk(into);
    load.fault(&cluster.name(node), Fault::Resume);
}

/// Returns the error with which a node has exited. A handshake that is in flight can still log a line after it.
fn exit_message(log: &str) -> &str {
    log.lines().rfind(|line| line.starts_with("engage: ")).unwrap_or_default()
}

/// Waits until a node exits with an error that contains `cause` and the remedy.
fn assert_rejected(cluster: &mut Cluster, index: usize, cause: &str) {
    let (status, _) = cluster.member_mut(index).wait_for_exit();
    let log = cluster.member(index).log_tail(20);
    let message = exit_message(&log);
    assert_eq!(status.code(), Some(1), "{log}");
    assert!(message.contains(cause) && message.contains("--set-aside"), "{log}");
}

/// Checks that the first node stays rejected while no peer runs, and that `--set-aside` brings it back.
async fn assert_stays_rejected_until_set_aside(cluster: &mut Cluster, cause: &str) {
    for index in [1, 2] {
        cluster.member_mut(index).kill();
    }
    cluster.member_mut(0).start(&["serve"]);
    assert_rejected(cluster, 0, cause);
    for index in [1, 2] {
        cluster.join_via(index, &[3 - index], &[]);
    }
    cluster.join_via(0, &[1], &["--set-aside"]);
    cluster.until_healthy().await;
    cluster.member(0).admin().publish("ann", &json!({"id": "welcome", "payload": "x"})).await.ok(200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn copy_that_ran_alone_stops_when_a_peer_reaches_it() {
    let mut cluster = Cluster::start(Plan::of(1)).await;
    let folder = tempfile::tempdir().expect("a temporary directory");
    let snapshot = folder.path().join("data");
    cluster.member_mut(0).snapshot_disk(&snapshot);
    for _ in 0..2 {
        let joiner = cluster.add();
        cluster.join(joiner);
    }
    cluster.until_healthy().await;
    cluster.admin().queue("ann", &json!({"id": "welcome", "payload": "x"})).await;
    let syncs = async |cluster: &Cluster| cluster.member(0).admin().metric("engage_log_sync_seconds_count").await;
    let original_syncs = syncs(&cluster).await;
    cluster.member_mut(0).kill();
    cluster.member(0).replace_disk(&snapshot);
    for other in [1, 2] {
        cluster.member_mut(other).pause();
    }
    cluster.member_mut(0).start(&["serve"]);
    cluster.until_ready(0).await;
    for number in 0.. {
        cluster.member(0).admin().queue_plain(&format!("user-{number}"), "lost").await;
        if number % 20 == 0 && syncs(&cluster).await > original_syncs {
            break;
        }
    }
    for other in [1, 2] {
        cluster.member_mut(other).resume();
    }
    assert_rejected(&mut cluster, 0, "has been rolled back");
    assert_stays_rejected_until_set_aside(&mut cluster, "has been rolled back").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn first_node_with_an_empty_disk_does_not_become_a_second_cluster() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    cluster.admin().queue("ann", &json!({"id": "welcome", "payload": "x"})).await;
    cluster.member_mut(0).kill();
    cluster.member(0).wipe();
    cluster.member_mut(0).start(&["serve"]);
    assert_rejected(&mut cluster, 0, "expects a member of another cluster");
    assert_stays_rejected_until_set_aside(&mut cluster, "expects a member of another cluster").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn copy_of_a_running_member_is_rejected() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let load = Load::start("copied", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    // All other nodes dial the first node, and the last node dials all others.
    for (index, peer) in [(0, 1), (2, 0)] {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let snapshot = folder.path().join("data");
        snapshot_disk(&mut cluster, &load, index, &snapshot);
        let mut copy = cluster.duplicate_of(index);
        copy.replace_disk(&snapshot);
        copy.start(&["join", &cluster.member(peer).cluster_address()]);
        let (status, _) = copy.wait_for_exit();
        assert_eq!(status.code(), Some(1), "{}", copy.log_tail(20));
        let first = format!("another process with this node's identity is running at {}", cluster.member(index).cluster_address());
        assert!(copy.log().contains(&first), "the log must name the original's address: {}", copy.log_tail(20));
        assert!(!copy.log().contains("engage serves"), "{}", copy.log_tail(20));
    }
    cluster.until_healthy().await;
    assert_enough_samples(&load.finish(&cluster).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn rolled_back_disk_is_rejected_and_its_node_rejoins_as_new() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let load = Load::start("rolled-back", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    for index in [0, 2] {
        let name = cluster.name(index);
        let folder = tempfile::tempdir().expect("a temporary directory");
        let snapshot = folder.path().join("data");
        snapshot_disk(&mut cluster, &load, index, &snapshot);
        load.until_more_publishes(50).await;
        load.fault(&name, Fault::Kill);
        cluster.member_mut(index).kill();
        cluster.member(index).replace_disk(&snapshot);
        cluster.restart_without_waiting(index);
        assert_rejected(&mut cluster, index, "has been rolled back");
        cluster.join_via(index, &[1], &["--set-aside"]);
        cluster.until_ready(index).await;
        load.fault(&name, Fault::Start);
        cluster.until_healthy().await;
    }
    assert_enough_samples(&load.finish(&cluster).await);
}

/// Stops all nodes, calls `change` with each, and starts them again.
async fn restart_all(cluster: &mut Cluster, mut change: impl FnMut(usize, &mut Member)) {
    for index in 0..3 {
        cluster.stop(index).await;
        change(index, cluster.member_mut(index));
    }
    for index in 0..3 {
        cluster.join_via(index, &[(index + 1) % 3], &[]);
    }
    cluster.until_healthy().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn forgotten_machine_does_not_stop_a_rolled_back_cluster() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let folder = tempfile::tempdir().expect("a temporary directory");
    let snapshot = |index: usize| folder.path().join(index.to_string());
    restart_all(&mut cluster, |index, member| member.snapshot_disk(&snapshot(index))).await;
    cluster.admin().queue_plain("ann", "lost").await;
    let mut forgotten = cluster.duplicate_of(2);
    restart_all(&mut cluster, |index, member| {
        if index == 2 {
            forgotten.replace_disk(&member.data_dir());
        }
        member.replace_disk(&snapshot(index));
    })
    .await;
    let welcome = json!({"id": "welcome", "payload": "x"});
    cluster.admin().queue("ann", &welcome).await;

    let mut assert_turned_away = |cause: &str| {
        forgotten.start(&["serve"]);
        forgotten.wait_for_exit();
        let log = forgotten.log_tail(20);
        assert!(exit_message(&log).contains(cause), "{log}");
    };
    assert_turned_away("another process with this node's identity");
    cluster.stop(2).await;
    assert_turned_away("has been rolled back");
    cluster.restart(2).await;
    cluster.until_healthy().await;
    cluster.admin().publish("ann", &welcome).await.ok(200);
}
