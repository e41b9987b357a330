//! Clusters that make themselves: `engage join --expect`, the same command on every machine.

use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use crate::support::cluster::CHANGE_DEADLINE;
use crate::support::formed::one_cluster;
use crate::support::member::{Member, Run};
use crate::support::node::Settings;
use crate::support::seat::Seat;
use crate::support::wait;

const SECRET: &str = "the-secret-of-founders-0123456789-abcdef";

/// A founder in memory.
fn founder(name: &str, key: &str, value: &str) -> Member {
    let settings = Settings::new().with("node.storage", "memory").with("cluster.secret", SECRET);
    // A secret stands in one place.
    let settings = if key == "cluster.secret_file" { settings.without("cluster.secret") } else { settings };
    Member::new(name, settings.with(key, value), Seat::on_loopback())
}

async fn says(members: &[Member], part: &str) {
    let said = || std::future::ready(members.iter().any(|member| member.log().contains(part)).then_some(()));
    wait::until_or_tell(CHANGE_DEADLINE, said, || format!("one says {part}: {}", members[0].log_tail(5))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn founders_that_were_started_differently_say_what_differs() {
    let other_secret = "another-secret-of-founders-0123456789-abcdef";
    for (key, value, expect, part) in [
        ("cluster.secret", other_secret, "2", "could not prove the cluster secret"),
        ("cluster.shards", "5", "2", "cluster.shards is 4 here and 5 on n2"),
        ("cluster.shards", "4", "1", "the same --expect"),
    ] {
        let mut members = [founder("n1", "cluster.shards", "4"), founder("n2", key, value)];
        let names = members.each_ref().map(Member::cluster_address);
        members[0].start(&["join", "--expect", "2", &names[0], &names[1]]);
        members[1].start(&["join", "--expect", expect, &names[0]]);
        says(&members[..1], part).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_founder_that_waits_for_want_of_the_right_secret_reads_it_when_it_is_there() {
    let folder = tempfile::tempdir().expect("there is room");
    let file = folder.path().join("secret");
    std::fs::write(&file, "another-secret-of-founders-0123456789-abcdef").expect("it can be written");
    let file_name = file.to_str().expect("a path of UTF-8");
    let mut members = [founder("n1", "cluster.secret_file", file_name), founder("n2", "cluster.shards", "4")];
    let names = members.each_ref().map(Member::cluster_address);
    members.iter_mut().for_each(|member| member.start(&["join", "--expect", "2", &names[0], &names[1]]));
    says(&members[..1], "could not prove the cluster secret").await;
    std::fs::write(&file, SECRET).expect("it can be written");
    let process = i32::try_from(members[0].process_id().expect("it runs")).expect("a process id fits");
    kill_process(Pid::from_raw(process).expect("a process id is not 0"), Signal::HUP).expect("it lives");
    says(&members, "creating the cluster").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn founders_that_start_at_once_make_one_cluster_and_the_same_command_starts_all_that_comes_later() {
    let settings = Settings::new().with("node.storage", "disk").with("cluster.secret", SECRET);
    let mut members = ["n1", "n2", "n3", "n4"].map(|name| Member::new(name, settings.clone(), Seat::on_loopback()));
    // A name with two addresses, as a rule: nobody listens at the one of IPv6.
    let founders: Vec<String> = members[..3].iter().map(|member| format!("localhost:{}", member.listen().port())).collect();
    let command: Vec<&str> = ["join", "--expect", "3"].into_iter().chain(founders.iter().map(String::as_str)).collect();

    // One that is no founder, and two that are: nobody makes a cluster, and each says for whom it waits.
    let missing = format!("waiting for {}", founders[2]);
    for place in [3, 0, 1] {
        members[place].start(&command);
    }
    for place in [3, 0, 1] {
        let member = &members[place];
        let says = || std::future::ready(member.log().contains(&missing).then_some(()));
        wait::until_or_tell(CHANGE_DEADLINE, says, || format!("it says who is missing: {}", member.log_tail(5))).await;
    }
    wait::pass(Duration::from_secs(3)).await;
    assert!([3, 0, 1].iter().all(|place| !members[*place].is_ready_now()), "two of three are not enough");

    members[2].start(&command);
    let id = one_cluster(&mut members).await;

    // All of them at once, from their disks, and one founder without.
    for member in &mut members {
        member.kill();
    }
    members[0].wipe();
    for member in &mut members {
        member.start(&command);
    }
    assert_eq!(one_cluster(&mut members).await, id, "the founder that lost its disk takes its place in the same cluster");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_have_each_served_alone_do_not_serve_side_by_side() {
    let settings = Settings::new().with("node.storage", "disk").with("cluster.secret", SECRET);
    let mut members = ["n1", "n2", "n3"].map(|name| Member::new(name, settings.clone(), Seat::on_loopback()));
    for member in &mut members {
        member.start(&["serve"]);
        wait::until("it serves", || std::future::ready(member.is_ready_now().then_some(()))).await;
        member.kill();
    }
    let names = members.each_ref().map(Member::cluster_address);
    for member in &mut members {
        member.start(&["join", "--expect", "3", &names[0], &names[1], &names[2]]);
    }
    let two_have_ended = || {
        for member in members.iter_mut().filter(|member| member.run() == Run::Up) {
            member.has_stopped();
        }
        std::future::ready((members.iter().filter(|member| member.run() == Run::Down).count() == 2).then_some(()))
    };
    wait::until("two give way", two_have_ended).await;
    for member in &mut members {
        if member.run() == Run::Up {
            wait::until("one goes on", || std::future::ready(member.is_ready_now().then_some(()))).await;
        } else {
            assert!(member.log().contains("belongs to cluster"), "{}", member.log_tail(5));
        }
    }
}
