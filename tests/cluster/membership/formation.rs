//! Cluster formation with `engage join --expect`, which uses the same command on every machine.

use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use crate::support::cluster::CHANGE_DEADLINE;
use crate::support::formation::until_one_cluster;
use crate::support::host::Host;
use crate::support::member::{Member, ProcessState};
use crate::support::node::Settings;
use crate::support::wait;

const SECRET: &str = "the-secret-of-founders-0123456789-abcdef";

/// Returns an in-memory bootstrap node with one additional setting.
fn bootstrap_node(name: &str, key: &str, value: &str) -> Member {
    let settings = Settings::new().with("node.storage", "memory").with("cluster.secret", SECRET);
    // `cluster.secret` and `cluster.secret_file` are mutually exclusive.
    let settings = if key == "cluster.secret_file" { settings.without("cluster.secret") } else { settings };
    Member::new(name, settings.with(key, value), Host::on_loopback())
}

async fn until_logged(members: &[Member], part: &str) {
    let has_logged = || std::future::ready(members.iter().any(|member| member.log().contains(part)).then_some(()));
    wait::until_with_deadline(CHANGE_DEADLINE, has_logged, || format!("a node logs {part}: {}", members[0].log_tail(5))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn bootstrap_nodes_log_mismatched_settings() {
    let other_secret = "another-secret-of-founders-0123456789-abcdef";
    for (key, value, expect, part) in [
        ("cluster.secret", other_secret, "2", "could not prove the cluster secret"),
        ("cluster.shards", "5", "2", "cluster.shards is 4 here and 5 on n2"),
        ("cluster.shards", "4", "1", "the same --expect"),
    ] {
        let mut members = [bootstrap_node("n1", "cluster.shards", "4"), bootstrap_node("n2", key, value)];
        let names = members.each_ref().map(Member::cluster_address);
        members[0].start(&["join", "--expect", "2", &names[0], &names[1]]);
        members[1].start(&["join", "--expect", expect, &names[0]]);
        until_logged(&members[..1], part).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_bootstrap_node_reloads_its_secret() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("secret");
    std::fs::write(&file, "another-secret-of-founders-0123456789-abcdef").expect("write the file");
    let file_name = file.to_str().expect("a UTF-8 path");
    let mut members = [bootstrap_node("n1", "cluster.secret_file", file_name), bootstrap_node("n2", "cluster.shards", "4")];
    let names = members.each_ref().map(Member::cluster_address);
    members.iter_mut().for_each(|member| member.start(&["join", "--expect", "2", &names[0], &names[1]]));
    until_logged(&members[..1], "could not prove the cluster secret").await;
    std::fs::write(&file, SECRET).expect("write the file");
    let process = i32::try_from(members[0].process_id().expect("the node is running")).expect("a process id fits");
    kill_process(Pid::from_raw(process).expect("a process id is not 0"), Signal::HUP).expect("send SIGHUP");
    until_logged(&members, "creating the cluster").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn same_join_command_forms_and_restarts_the_cluster() {
    let settings = Settings::new().with("node.storage", "disk").with("cluster.secret", SECRET);
    let mut members = ["n1", "n2", "n3", "n4"].map(|name| Member::new(name, settings.clone(), Host::on_loopback()));
    // `localhost` usually resolves to two addresses, and no node listens on the IPv6 one.
    let bootstrap_addresses: Vec<String> = members[..3].iter().map(|member| format!("localhost:{}", member.listen().port())).collect();
    let command: Vec<&str> = ["join", "--expect", "3"].into_iter().chain(bootstrap_addresses.iter().map(String::as_str)).collect();

    // Start two of the three bootstrap nodes and one other node. No cluster forms, and each logs the missing node.
    let missing = format!("waiting for {}", bootstrap_addresses[2]);
    for index in [3, 0, 1] {
        members[index].start(&command);
    }
    for index in [3, 0, 1] {
        let member = &members[index];
        let has_logged = || std::future::ready(member.log().contains(&missing).then_some(()));
        wait::until_with_deadline(CHANGE_DEADLINE, has_logged, || format!("the node logs the missing peer: {}", member.log_tail(5))).await;
    }
    wait::pass(Duration::from_secs(3)).await;
    assert!([3, 0, 1].iter().all(|index| !members[*index].is_ready_now()), "two of three are not enough");

    members[2].start(&command);
    let id = until_one_cluster(&mut members).await;

    // Restart all nodes together. One bootstrap node has lost its disk.
    for member in &mut members {
        member.kill();
    }
    members[0].wipe();
    for member in &mut members {
        member.start(&command);
    }
    assert_eq!(until_one_cluster(&mut members).await, id, "the wiped bootstrap node must rejoin the same cluster");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn only_one_of_several_standalone_nodes_keeps_serving() {
    let settings = Settings::new().with("node.storage", "disk").with("cluster.secret", SECRET);
    let mut members = ["n1", "n2", "n3"].map(|name| Member::new(name, settings.clone(), Host::on_loopback()));
    for member in &mut members {
        member.start(&["serve"]);
        wait::until("the node has started", || std::future::ready(member.is_ready_now().then_some(()))).await;
        member.kill();
    }
    let names = members.each_ref().map(Member::cluster_address);
    for member in &mut members {
        member.start(&["join", "--expect", "3", &names[0], &names[1], &names[2]]);
    }
    let two_have_exited = || {
        for member in members.iter_mut().filter(|member| member.state() == ProcessState::Up) {
            member.has_stopped();
        }
        std::future::ready((members.iter().filter(|member| member.state() == ProcessState::Down).count() == 2).then_some(()))
    };
    wait::until("two nodes exit", two_have_exited).await;
    for member in &mut members {
        if member.state() == ProcessState::Up {
            wait::until("the remaining node is ready", || std::future::ready(member.is_ready_now().then_some(()))).await;
        } else {
            assert!(member.log().contains("belongs to cluster"), "{}", member.log_tail(5));
        }
    }
}
