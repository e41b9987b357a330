//! Membership changes that are interrupted and then repeated.

use std::future::ready;
use std::time::Duration;

use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::Settings;
use crate::support::wait::{pass, until};
use engage::tools::history::record::Fault;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn interrupted_join_can_be_repeated() {
    let mut cluster = Cluster::start(Plan::of(2)).await;
    let load = Load::start("join", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    let joiner = cluster.add();
    let name = cluster.name(joiner);
    load.fault(&name, Fault::Kill);
    for after_ms in [30, 150, 500, 1_200] {
        cluster.join(joiner);
        cluster.hide_from_clients(joiner);
        pass(Duration::from_millis(after_ms)).await;
        cluster.member_mut(joiner).kill();
    }
    cluster.expect_removal(joiner);
    cluster.join(joiner);
    cluster.until_ready(joiner).await;
    load.fault(&name, Fault::Start);
    cluster.until_healthy().await;
    cluster.until_balanced().await;
    assert_enough_samples(&load.finish(&cluster).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn node_stopped_while_catching_up_exits_cleanly_and_resumes() {
    let mut cluster = Cluster::start(Plan::of(2)).await;
    let joiner = cluster.add();
    cluster.join(joiner);
    let member = cluster.member(joiner);
    until("the node has started", || ready(member.log().contains("node started").then_some(()))).await;
    cluster.stop(joiner).await;
    cluster.join(joiner);
    cluster.until_healthy().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_stopped_during_startup_exits_immediately() {
    let mut member = Member::new("n1", Settings::new().with("node.storage", "disk"), Host::on_loopback());
    // One sync takes longer than the test waits, so the node must exit without finishing its start.
    member.start(&["serve", "--slower-syncs", "60s"]);
    until("startup has begun", || ready(member.data_dir().join("node.json").exists().then_some(()))).await;
    member.request_stop();
    let (status, _) = member.wait_for_exit();
    assert_eq!(status.code(), Some(1), "SIGTERM must be handled during startup, or PID 1 in a container would ignore it");
    assert!(member.log_tail(1).contains("received SIGTERM during startup"), "{}", member.log());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn interrupted_drain_and_removal_can_be_repeated() {
    let mut cluster = Cluster::start(Plan::of(4)).await;
    let load = Load::start("interrupted", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    let (leaving, name) = (3, cluster.name(3));
    load.fault(&name, Fault::Drain);
    cluster.hide_from_clients(leaving);
    cluster.interrupt_cli(leaving, &["drain", &name], Duration::from_millis(150)).await;
    // Also kill other nodes in turn, to hit the node that coordinates the drain.
    for index in [0, 1] {
        let other = cluster.name(index);
        load.fault(&other, Fault::Kill);
        cluster.member_mut(index).kill();
        cluster.until_all_led().await;
        cluster.restart(index).await;
        load.fault(&other, Fault::Start);
    }
    cluster.run_cli(leaving, &["drain", &name]).await.succeeds();
    cluster.until_drained(leaving).await;
    // A removal is rejected while other nodes are down.
    for index in [0, 1] {
        cluster.until_ready(index).await;
    }
    cluster.expect_removal(leaving);
    cluster.interrupt_cli(leaving, &["remove", &name], Duration::from_millis(50)).await;
    let again = cluster.run_cli(leaving, &["remove", &name]).await;
    assert!(again.code == 0 || cluster.view().await.node(&name).is_none(), "the removal failed: {}{}", again.stdout, again.stderr);
    cluster.until_removed(&name).await;
    cluster.stop_if_running(leaving).await;
    cluster.until_healthy().await;
    assert_enough_samples(&load.finish(&cluster).await);
}
