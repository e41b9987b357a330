//! Nodes that come back with data that their cluster has no use for any more: they are told so, and one flag lets them in as new ones.

use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::Path;

use rustix::process::{Pid, Resource, Rlimit, prlimit};

use crate::growth::take_out;
use crate::load::{Load, Size, shows_enough};
use crate::support::cluster::{Cluster, Plan};
use crate::support::fresh;
use crate::support::runner::run;
use crate::support::seat::Seat;
use crate::support::wait;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_removed_comes_back_as_a_new_one_and_its_old_data_is_kept() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let load = Load::start("returns", &cluster, Size::CROWD);
    load.in_full_swing().await;
    // The one with the lowest id is to be dialed, the others dial.
    for place in [2, 0] {
        let old = cluster.view().await.id_of(&cluster.name(place));
        take_out(&mut cluster, &load, place).await;
        let peer = (place + 1) % 3;
        cluster.join_by(place, &[peer], &[]);
        let (status, _) = cluster.member_mut(place).wait_for_exit();
        let log = cluster.member(place).log_tail(3);
        assert!(status.success() && log.contains("was removed") && log.contains("--set-aside"), "whoever starts it is to stop: {log}");

        let data_dir = cluster.member(place).data_dir();
        // A service's own user, where the test may give it away.
        let _ = chown(&data_dir, Some(7_400), Some(7_400));
        cluster.join_by(place, &[peer], &["--set-aside"]);
        cluster.ready(place).await;
        let view = cluster.whole().await;
        assert!(view.id_of(&cluster.name(place)) > old, "it is a new node");
        assert!(data_dir.join("set-aside/1/node.json").exists() && data_dir.join("set-aside/1/log").exists());
        // Where there is no need, the flag does nothing.
        let new = view.id_of(&cluster.name(place));
        cluster.stop(place).await;
        let owner = |path: &Path| std::fs::metadata(path).expect("it is there").uid();
        for entry in std::fs::read_dir(&data_dir).expect("it can be listed") {
            let path = entry.expect("it can be read").path();
            assert_eq!(owner(&path), owner(&data_dir), "the service can go on with {}", path.display());
        }
        cluster.join_by(place, &[peer], &["--set-aside"]);
        assert_eq!(cluster.whole().await.id_of(&cluster.name(place)), new);
        assert!(!data_dir.join("set-aside/2").exists());
    }
    shows_enough(&load.finish(&cluster).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_restore_the_other_machines_are_refused_with_their_old_data_and_join_without_it() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let (user, folder) = (fresh("user"), tempfile::tempdir().expect("a temporary directory"));
    cluster.admin().queue_plain(&user, "kept").await;
    let backup = folder.path().join("backup");
    let file = backup.to_str().expect("a path of UTF-8");
    cluster.operate(1, &["backup", file]).await.succeeds();
    let old_id = cluster.view().await.0["cluster_id"].as_str().expect("an id").to_owned();
    for place in 0..3 {
        cluster.stop(place).await;
    }
    let data_dir = cluster.member(0).data_dir();
    let environment = [("ENGAGE_CLUSTER__SHARDS", "6"), ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().expect("a path of UTF-8"))];
    let refused = run(&["restore", file], &environment);
    assert!(refused.code == 1 && refused.stderr.contains("--set-aside"), "{}", refused.stderr);
    run(&["restore", file, "--set-aside"], &environment).succeeds();
    cluster.restart(0).await;
    let new_id = cluster.view_of(0).await.expect("it answers").0["cluster_id"].as_str().expect("an id").to_owned();
    assert_ne!(new_id, old_id);

    for place in [1, 2] {
        cluster.join_by(place, &[0], &[]);
    }
    for place in [1, 2] {
        let (status, _) = cluster.member_mut(place).wait_for_exit();
        let log = cluster.member(place).log_tail(3);
        assert!(!status.success() && [&old_id, &new_id, "--set-aside"].iter().all(|part| log.contains(*part)), "{log}");
    }
    for place in [1, 2] {
        cluster.join_by(place, &[0], &["--set-aside"]);
    }
    let view = cluster.whole().await;
    assert_eq!(view.0["cluster_id"], new_id.as_str());
    cluster.admin().delivery(&user, "kept").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_that_comes_back_with_another_lease_does_not_start() {
    const SECRET: &str = "the-secret-of-nodes-that-must-agree-0123456789";
    let mut cluster = Cluster::start(Plan::of(2).with("cluster.secret", SECRET)).await;
    cluster.stop(1).await;
    let data_dir = cluster.member(1).data_dir();
    let environment = [
        ("ENGAGE_NODE__NAME", "n2"),
        ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().expect("a path of UTF-8")),
        ("ENGAGE_HTTP__LISTEN", "127.0.0.1:0"),
        ("ENGAGE_CLUSTER__LISTEN", "127.0.0.1:0"),
        ("ENGAGE_CLUSTER__SECRET", SECRET),
        ("ENGAGE_CLUSTER__SHARDS", "6"),
        ("ENGAGE_CLUSTER__LEASE", "30s"),
    ];
    let refused = run(&["serve"], &environment);
    assert!(refused.code == 1 && refused.stderr.contains("cluster.lease is 30000ms here and 3000ms in the cluster"), "{}", refused.stderr);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shard_that_fails_for_good_while_the_node_catches_up_ends_the_process() {
    // What is beyond the limit of a file's size is an error of the disk to it then, and no signal.
    let launcher = ["sh", "-c", "trap '' XFSZ; exec \"$@\"", "sh"].map(str::to_owned).to_vec();
    let seat = || Seat::on_loopback().launched_by(launcher.clone());
    let mut cluster = Cluster::start(Plan::of(2).seated(vec![seat(), seat()])).await;
    for place in [1, 0] {
        cluster.stop(place).await;
    }
    // Alone it has no majority, and waits.
    cluster.join_by(1, &[0], &[]);
    let member = cluster.member(1);
    wait::until("it serves", || std::future::ready((member.log().matches("node started").count() == 2).then_some(()))).await;
    let process = Pid::from_raw(i32::try_from(member.process_id().expect("it runs")).expect("a process id fits"));
    prlimit(process, Resource::Fsize, Rlimit { current: Some(1), maximum: Some(1) }).expect("a limit can be lowered");
    // With the other one there is something to write down. That it can't be, the log can't say.
    cluster.join_by(0, &[1], &[]);
    let (status, _) = cluster.member_mut(1).wait_for_exit();
    assert_eq!(status.code(), Some(1));
}
