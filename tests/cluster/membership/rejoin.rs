//! Nodes that restart with obsolete data are rejected with an explanation. `--set-aside` lets them join as new nodes.

use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::Path;

use rustix::process::{Pid, Resource, Rlimit, prlimit};

use crate::load::{Load, Size, assert_enough_samples};
use crate::membership::scaling::drain_and_remove;
use crate::support::cluster::{Cluster, Plan};
use crate::support::fresh;
use crate::support::host::Host;
use crate::support::runner::run;
use crate::support::wait;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn removed_node_rejoins_as_new_and_keeps_its_old_data() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let load = Load::start("returns", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    // Cover both link directions: the other nodes dial the node with the lowest ID.
    for index in [2, 0] {
        let old = cluster.view().await.id_of(&cluster.name(index));
        drain_and_remove(&mut cluster, &load, index).await;
        let peer = (index + 1) % 3;
        cluster.join_via(index, &[peer], &[]);
        let (status, _) = cluster.member_mut(index).wait_for_exit();
        let log = cluster.member(index).log_tail(3);
        assert!(
            status.success() && log.contains("was removed") && log.contains("--set-aside"),
            "a removed node must exit with 0 and a hint: {log}"
        );

        let data_dir = cluster.member(index).data_dir();
        // Give the directory to a service user, if the test has permission.
        let _ = chown(&data_dir, Some(7_400), Some(7_400));
        cluster.join_via(index, &[peer], &["--set-aside"]);
        cluster.until_ready(index).await;
        let view = cluster.until_healthy().await;
        assert!(view.id_of(&cluster.name(index)) > old, "the node must get a new ID");
        assert!(data_dir.join("set-aside/1/node.json").exists() && data_dir.join("set-aside/1/log").exists());
        // The flag has no effect if the data is usable.
        let new = view.id_of(&cluster.name(index));
        cluster.stop(index).await;
        let owner = |path: &Path| std::fs::metadata(path).expect("read the metadata").uid();
        for entry in std::fs::read_dir(&data_dir).expect("list the directory") {
            let path = entry.expect("read the file").path();
            assert_eq!(owner(&path), owner(&data_dir), "the service user must own {}", path.display());
        }
        cluster.join_via(index, &[peer], &["--set-aside"]);
        assert_eq!(cluster.until_healthy().await.id_of(&cluster.name(index)), new);
        assert!(!data_dir.join("set-aside/2").exists());
    }
    assert_enough_samples(&load.finish(&cluster).await);
}

/// Backs the cluster up, stops its three nodes, and restores the backup on the first.
async fn restore_on_first_node(cluster: &mut Cluster) {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let backup = folder.path().join("backup");
    let file = backup.to_str().expect("a UTF-8 path");
    cluster.run_cli(1, &["backup", file]).await.succeeds();
    for index in 0..3 {
        cluster.stop(index).await;
    }
    let data_dir = cluster.member(0).data_dir();
    let environment = [("ENGAGE_CLUSTER__SHARDS", "6"), ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().expect("a UTF-8 path"))];
    let rejected = run(&["restore", file], &environment);
    assert!(rejected.code == 1 && rejected.stderr.contains("--set-aside"), "{}", rejected.stderr);
    run(&["restore", file, "--set-aside"], &environment).succeeds();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn old_data_is_set_aside_if_the_restored_node_responds_late() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let user = fresh("user");
    cluster.admin().queue_plain(&user, "kept").await;
    restore_on_first_node(&mut cluster).await;
    cluster.join_via(1, &[0], &["--set-aside"]);
    let member = cluster.member(1);
    wait::until("the node has started", || std::future::ready((member.log().matches("node started").count() == 2).then_some(()))).await;
    cluster.restart(0).await;
    cluster.until_ready(1).await;
    assert!(cluster.member(1).data_dir().join("set-aside/1/node.json").exists());
    cluster.join_via(2, &[0], &["--set-aside"]);
    cluster.until_healthy().await;
    cluster.admin().delivery(&user, "kept").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn restored_cluster_rejects_old_data_until_it_is_set_aside() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let user = fresh("user");
    cluster.admin().queue_plain(&user, "kept").await;
    let old_id = cluster.view().await.0["cluster_id"].as_str().expect("an id").to_owned();
    restore_on_first_node(&mut cluster).await;
    cluster.restart(0).await;
    let new_id = cluster.view_of(0).await.expect("the node responds").0["cluster_id"].as_str().expect("an id").to_owned();
    assert_ne!(new_id, old_id);

    for index in [1, 2] {
        cluster.join_via(index, &[0], &[]);
    }
    for index in [1, 2] {
        let (status, _) = cluster.member_mut(index).wait_for_exit();
        let log = cluster.member(index).log_tail(3);
        assert!(!status.success() && [&old_id, &new_id, "--set-aside"].iter().all(|part| log.contains(*part)), "{log}");
    }
    for index in [1, 2] {
        cluster.join_via(index, &[0], &["--set-aside"]);
    }
    let view = cluster.until_healthy().await;
    assert_eq!(view.0["cluster_id"], new_id.as_str());
    cluster.admin().delivery(&user, "kept").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn member_with_a_different_lease_does_not_start() {
    const SECRET: &str = "the-secret-of-nodes-that-must-agree-0123456789";
    let mut cluster = Cluster::start(Plan::of(2).with("cluster.secret", SECRET)).await;
    cluster.stop(1).await;
    let data_dir = cluster.member(1).data_dir();
    let environment = [
        ("ENGAGE_NODE__NAME", "n2"),
        ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().expect("a UTF-8 path")),
        ("ENGAGE_HTTP__LISTEN", "127.0.0.1:0"),
        ("ENGAGE_CLUSTER__LISTEN", "127.0.0.1:0"),
        ("ENGAGE_CLUSTER__SECRET", SECRET),
        ("ENGAGE_CLUSTER__SHARDS", "6"),
        ("ENGAGE_CLUSTER__LEASE", "30s"),
    ];
    let rejected = run(&["serve"], &environment);
    assert!(
        rejected.code == 1 && rejected.stderr.contains("cluster.lease is 30000ms here and 3000ms in the cluster"),
        "{}",
        rejected.stderr
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn permanent_shard_failure_during_catch_up_exits_the_process() {
    // With SIGXFSZ ignored, a write beyond the file size limit fails with an I/O error.
    let launcher = ["sh", "-c", "trap '' XFSZ; exec \"$@\"", "sh"].map(str::to_owned).to_vec();
    let host = || Host::on_loopback().launched_by(launcher.clone());
    let mut cluster = Cluster::start(Plan::of(2).on_hosts(vec![host(), host()])).await;
    for index in [1, 0] {
        cluster.stop(index).await;
    }
    // The node has no quorum on its own, so it waits.
    cluster.join_via(1, &[0], &[]);
    let member = cluster.member(1);
    wait::until("the node has started", || std::future::ready((member.log().matches("node started").count() == 2).then_some(()))).await;
    let process = Pid::from_raw(i32::try_from(member.process_id().expect("the node is running")).expect("a process id fits"));
    prlimit(process, Resource::Fsize, Rlimit { current: Some(1), maximum: Some(1) }).expect("a limit can be lowered");
    // Once its peer is back, the node has entries to write. The limit also blocks its log, so check only the exit code.
    cluster.join_via(0, &[1], &[]);
    let (status, _) = cluster.member_mut(1).wait_for_exit();
    assert_eq!(status.code(), Some(1));
}
