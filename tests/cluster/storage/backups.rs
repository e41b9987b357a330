//! Scheduled backups to a directory: pruned, continued by the next leader, and restorable.

use std::future::ready;
use std::path::Path;

use serde_json::Value;

use crate::support::cluster::{CHANGE_DEADLINE, Cluster, Plan};
use crate::support::runner::run;
use crate::support::wait;

const FOREIGN: &str = "engage-2020-01-01T00-00-00.000Z-another.backup";
const USER_COUNT: u64 = 12;

/// Returns the names of the cluster's backups, oldest first.
fn backups(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).expect("the directory can be listed");
    let names = entries.map(|entry| entry.expect("an entry").file_name().into_string().expect("a UTF-8 name"));
    let mut names: Vec<String> = names.filter(|name| name.ends_with(".backup") && name != FOREIGN).collect();
    names.sort();
    names
}

/// Returns the time in a backup's name, in milliseconds since the epoch.
fn made_at_ms(name: &str) -> u64 {
    let time = format!("{}{}", &name[7..18], name[18..31].replace('-', ":"));
    time.parse::<jiff::Timestamp>().expect("the name contains a time").as_millisecond() as u64
}

/// Waits until exactly two backups remain, both started after this call. Returns their names.
async fn until_replaced(directory: &Path) -> Vec<String> {
    let now_ms = engage::util::clock::wall_ms();
    let poll = || ready(Some(backups(directory)).filter(|names| names.len() == 2 && made_at_ms(&names[0]) > now_ms));
    wait::until_with_deadline(CHANGE_DEADLINE, poll, || format!("two new backups replace the others; found {:?}", backups(directory))).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn scheduled_backups_are_pruned_and_survive_a_leader_change() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let directory = folder.path();
    let url = format!("file://{}", directory.display());
    let plan = Plan::of(3).with("cluster.shards", "3").with("backup.url", &url).with("backup.every", "1s").with("backup.keep", "2");
    let mut cluster = Cluster::start(plan).await;
    // Each node now owns one shard, so a backup needs the links.
    let view = cluster.until_balanced().await;
    let leftover = format!("engage-2020-01-01T00-00-00.000Z-{}.backup.unfinished", view.0["cluster_id"].as_str().expect("an ID"));
    for name in [FOREIGN, "notes.txt", leftover.as_str()] {
        std::fs::write(directory.join(name), "planted").expect("the file can be written");
    }
    for number in 0..USER_COUNT {
        cluster.admin().queue_plain(&format!("user-{number}"), "hello").await;
    }
    let names = until_replaced(directory).await;
    assert!(directory.join(FOREIGN).exists() && directory.join("notes.txt").exists() && !directory.join(leftover).exists());

    let is_creator = |index: &usize| cluster.member(*index).log().contains(names[1].as_str());
    let leader = wait::until("a node logs the newest backup", || ready((0..3).find(is_creator))).await;
    cluster.member_mut(leader).kill();
    until_replaced(directory).await;
    assert_eq!(cluster.admin().metric("engage_backup_interval_seconds").await, 1.0);
    for index in cluster.running() {
        cluster.member_mut(index).kill();
    }

    let newest = directory.join(backups(directory).pop().expect("a backup remains"));
    let data_dir = directory.join("restored");
    let environment = [("ENGAGE_CLUSTER__SHARDS", "3"), ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().expect("a UTF-8 path"))];
    let restored = run(&["restore", newest.to_str().expect("a UTF-8 path"), "--json"], &environment);
    restored.succeeds();
    let summary: Value = serde_json::from_str(&restored.stdout).expect("JSON on stdout");
    assert_eq!(summary["buffered_deliveries"], USER_COUNT, "{summary}");
}
