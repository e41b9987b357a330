//! A node that starts from a copy of a member's disk, or from a rolled-back disk, is rejected without affecting the
//! other nodes.

use std::path::Path;

use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use engage::tools::history::record::Fault;

/// Copies a node's disk. The node is paused during the copy, and the history records that.
fn snapshot_disk(cluster: &mut Cluster, load: &Load, node: usize, into: &Path) {
    load.fault(&cluster.name(node), Fault::Pause);
    cluster.member_mut(node).snapshot_disk(into);
    load.fault(&cluster.name(node), Fault::Resume);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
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
        let (status, _) = cluster.member_mut(index).wait_for_exit();
        let log = cluster.member(index).log_tail(20);
        assert_eq!(status.code(), Some(1), "{log}");
        assert!(log.contains("has been rolled back") && log.contains("--set-aside"), "{log}");
        cluster.join_via(index, &[1], &["--set-aside"]);
        cluster.until_ready(index).await;
        load.fault(&name, Fault::Start);
        cluster.until_healthy().await;
    }
    assert_enough_samples(&load.finish(&cluster).await);
}
