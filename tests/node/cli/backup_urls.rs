//! Backups under a `file://` URL: which one a restore chooses, and how the schedule handles restarts and failures.

use std::future::ready;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::support::api::Api;
use crate::support::node::{ADMIN_KEY, Node, Settings};
use crate::support::runner::{Ran, run};
use crate::support::wait;

fn url(path: &Path) -> String {
    format!("file://{}", path.display())
}

fn summary(ran: &Ran) -> Value {
    ran.succeeds();
    serde_json::from_str(&ran.stdout).expect("JSON on stdout")
}

/// Takes a manual backup, and returns its path.
fn back_up(node: &Node, directory: &Path) -> String {
    let ran = run(&["backup", &url(directory), "--json", "--url", &node.url()], &[("ENGAGE_API_KEY", ADMIN_KEY)]);
    summary(&ran)["file"].as_str().expect("a path").to_owned()
}

fn restore(url: &str) -> Ran {
    let data_dir = tempfile::tempdir().expect("a temporary directory");
    let data_dir = data_dir.path().to_str().expect("a UTF-8 path");
    run(&["restore", url, "--json"], &[("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", data_dir)])
}

fn backups(directory: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(directory).into_iter().flatten().map(|entry| entry.expect("an entry").path());
    paths.filter(|path| path.extension().is_some_and(|extension| extension == "backup")).collect()
}

#[test]
fn restore_chooses_the_newest_good_backup_of_a_single_cluster() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let directory = folder.path().join("backups");
    let empty = restore(&url(&directory));
    assert!(empty.code == 1 && empty.stderr.contains("no usable backup"), "{}", empty.stderr);

    let node = Node::start(Settings::new());
    let [_, good, damaged, unverified] = [(); 4].map(|()| back_up(&node, &directory));
    let bytes = std::fs::read(&damaged).expect("the backup can be read");
    std::fs::write(&damaged, &bytes[..bytes.len() - 1]).expect("the backup can be truncated");
    std::fs::rename(&unverified, format!("{unverified}.unfinished")).expect("the backup can be renamed");
    let restored = restore(&url(&directory));
    assert_eq!(summary(&restored)["file"], good);
    assert!(restored.stderr.contains("skipping a backup") && restored.stderr.contains(&damaged), "{}", restored.stderr);

    let foreign = back_up(&Node::start(Settings::new()), &directory);
    let ambiguous = restore(&url(&directory));
    assert!(ambiguous.code == 1 && ambiguous.stderr.contains("2 clusters") && ambiguous.stderr.contains(&foreign), "{}", ambiguous.stderr);
    assert_eq!(summary(&restore(&url(Path::new(&good))))["file"], good);
}

#[tokio::test]
async fn schedule_takes_the_age_from_the_destination() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let directory = folder.path().join("backups");
    let mut node = Node::start(Settings::new().with("backup.url", &url(&directory)).with("backup.every", "366d").with("backup.keep", "1"));
    let first = wait::until("the first backup exists", || ready(backups(&directory).pop())).await;
    node.kill();

    // Make the backup a day old, which is still within the interval.
    let yesterday = std::time::UNIX_EPOCH + std::time::Duration::from_millis(engage::clock::wall_ms() - 86_400_000);
    let mut name = first.file_name().and_then(|name| name.to_str()).expect("a UTF-8 name").to_owned();
    name.replace_range(7..31, &humantime::format_rfc3339_millis(yesterday).to_string().replace(':', "-"));
    let aged = directory.join(name);
    std::fs::rename(&first, &aged).expect("the backup can be renamed");
    node.start_again();
    let api = Api::admin(&node);
    let is_a_day_old = || async { (api.metric("engage_backup_age_seconds").await > 86_000.0).then_some(()) };
    wait::until("the node reports the backup's age", is_a_day_old).await;
    assert_eq!(backups(&directory), [aged], "no backup is due");
}

#[tokio::test]
async fn failed_scheduled_backup_is_counted_and_retried() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let directory = folder.path().join("backups");
    std::fs::write(&directory, "not a directory").expect("the file can be written");
    let node = Node::start(Settings::new().with("backup.url", &url(&directory)).with("backup.every", "1s"));
    let api = Api::admin(&node);
    let has_failed_twice = || async { (api.metric("engage_backup_failures_total").await >= 2.0).then_some(()) };
    wait::until("two backups have failed", has_failed_twice).await;
    wait::until("the failure is logged", || ready(node.log().find("scheduled backup failed"))).await;
    std::fs::remove_file(&directory).expect("the file can be removed");
    wait::until("a backup exists", || ready(backups(&directory).pop())).await;
}
