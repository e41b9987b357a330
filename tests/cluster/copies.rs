//! One identity, one process: a copy of a member's disk, and a disk that went back in time, are not heard, and nobody else is touched.

use std::path::Path;

use crate::load::{Load, Size, shows_enough};
use crate::support::cluster::{Cluster, Plan};
use engage::history::record::Fault;

/// Copies a node's disk. The node is paused during the copy, and the history records that.
fn snapshot_disk(cluster: &mut Cluster, load: &Load, node: usize, into: &Path) {
    load.fault(&cluster.name(node), Fault::Pause);
    cluster.member_mut(node).snapshot_disk(into);
    load.fault(&cluster.name(node), Fault::Resume);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_that_is_started_beside_a_living_member_is_refused_and_nobody_else_notices() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let load = Load::start("copied", &cluster, Size::CROWD);
    load.in_full_swing().await;
    // The founder, whom all others dial, and the last, who dials all others.
    for (place, peer) in [(0, 1), (2, 0)] {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let snapshot = folder.path().join("data");
        snapshot_disk(&mut cluster, &load, place, &snapshot);
        let mut copy = cluster.twin_of(place);
        copy.put_disk(&snapshot);
        copy.start(&["join", &cluster.member(peer).cluster_address()]);
        let (status, _) = copy.wait_for_exit();
        assert_eq!(status.code(), Some(1), "{}", copy.log_tail(20));
        let first = format!("another process with this node's identity is running at {}", cluster.member(place).cluster_address());
        assert!(copy.log().contains(&first), "it says where the first one runs: {}", copy.log_tail(20));
        assert!(!copy.log().contains("engage serves"), "{}", copy.log_tail(20));
    }
    cluster.whole().await;
    shows_enough(&load.finish(&cluster).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disk_that_went_back_in_time_does_not_count_and_its_node_comes_back_as_a_new_one() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let load = Load::start("rolled-back", &cluster, Size::CROWD);
    load.in_full_swing().await;
    for place in [0, 2] {
        let name = cluster.name(place);
        let folder = tempfile::tempdir().expect("a temporary directory");
        let snapshot = folder.path().join("data");
        snapshot_disk(&mut cluster, &load, place, &snapshot);
        load.until_more_publishes(50).await;
        load.fault(&name, Fault::Kill);
        cluster.member_mut(place).kill();
        cluster.member(place).put_disk(&snapshot);
        cluster.restart_without_waiting(place);
        let (status, _) = cluster.member_mut(place).wait_for_exit();
        let log = cluster.member(place).log_tail(20);
        assert_eq!(status.code(), Some(1), "{log}");
        assert!(log.contains("has been rolled back") && log.contains("--set-aside"), "{log}");
        cluster.join_by(place, &[1], &["--set-aside"]);
        cluster.ready(place).await;
        load.fault(&name, Fault::Start);
        cluster.whole().await;
    }
    shows_enough(&load.finish(&cluster).await);
}
