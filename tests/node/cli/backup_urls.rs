//! Backups under a `file://` URL: listing and verifying them, which one a restore chooses, and how the schedule
//! handles restarts and failures. `tests/s3` covers `s3://` URLs, except for errors that need a mock.

use std::future::ready;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tokio::net::TcpListener;

use crate::support::api::Api;
use crate::support::node::{ADMIN_KEY, Node, Settings};
use crate::support::received::Received;
use crate::support::runner::{CommandOutput, run};
use crate::support::wait;

const DAY_MS: u64 = 86_400_000;

fn url(path: &Path) -> String {
    format!("file://{}", path.display())
}

fn summary(output: &CommandOutput) -> Value {
    output.succeeds();
    serde_json::from_str(&output.stdout).expect("JSON on stdout")
}

/// Takes a manual backup, and returns its path.
fn back_up(node: &Node, directory: &Path) -> String {
    let output = run(&["backup", &url(directory), "--json", "--url", &node.url()], &[("ENGAGE_API_KEY", ADMIN_KEY)]);
    summary(&output)["file"].as_str().expect("a path").to_owned()
}

fn restore(url: &str) -> CommandOutput {
    let data_dir = tempfile::tempdir().expect("a temporary directory");
    let data_dir = data_dir.path().to_str().expect("a UTF-8 path");
    run(&["restore", url, "--json", "--new-secrets"], &[("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", data_dir)])
}

fn backups(directory: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(directory).into_iter().flatten().map(|entry| entry.expect("an entry").path());
    paths.filter(|path| path.extension().is_some_and(|extension| extension == "backup")).collect()
}

/// Changes the time in a backup's name, and returns the new path.
fn redate(file: &Path, made_at_ms: u64) -> PathBuf {
    let time = engage::util::clock::utc(made_at_ms);
    let mut name = file.file_name().and_then(|name| name.to_str()).expect("a UTF-8 name").to_owned();
    name.replace_range(7..31, &format!("{time:.3}Z").replace(':', "-"));
    let renamed = file.with_file_name(name);
    std::fs::rename(file, &renamed).expect("the backup can be renamed");
    renamed
}

#[test]
fn backups_are_listed_and_verified_without_a_node() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let (directory, named) = (url(folder.path()), folder.path().join("nightly.backup"));
    let mut node = Node::start(Settings::new());
    let [_, newest] = [&named, folder.path()].map(|target| back_up(&node, target));
    node.kill();
    std::fs::write(folder.path().join("notes.backup"), "not a backup").expect("the file can be written");

    let inspect = |flag: &str, url: &str| run(&["backup", flag, url, "--json"], &[]);
    let listing = inspect("--list", &directory);
    assert!(listing.stderr.contains("notes.backup"), "{}", listing.stderr);
    let listed = summary(&listing)["backups"].as_array().expect("a list").clone();
    assert_eq!(listed.iter().map(|entry| entry["file"].as_str()).collect::<Vec<_>>(), [Some(newest.as_str()), named.to_str()]);
    for entry in &listed {
        let file = entry["file"].as_str().expect("a path");
        let verified = summary(&inspect("--verify", file));
        assert_eq!((&entry["cluster_id"], &entry["made_at"]), (&verified["cluster_id"], &verified["made_at"]));
        assert_eq!(entry["bytes"], std::fs::metadata(file).expect("the backup exists").len());
    }
    assert!(run(&["backup", "--list", &directory], &[]).stdout.contains(&newest));
    assert_eq!(inspect("--list", &format!("{directory}/missing")).code, 1);

    assert_eq!(summary(&inspect("--verify", &directory))["file"], newest);
    let mut bytes = std::fs::read(&newest).expect("the backup can be read");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&newest, bytes).expect("the backup can be damaged");
    let damaged = inspect("--verify", &directory);
    assert!(damaged.code == 1 && damaged.stdout.is_empty() && damaged.stderr.contains("cannot read"), "{}", damaged.stderr);
}

#[test]
fn restore_skips_a_future_dated_backup_and_mentions_erasures() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let node = Node::start(Settings::new());
    let [older, newer] = [(); 2].map(|()| back_up(&node, folder.path()));
    let future = redate(Path::new(&older), engage::util::clock::wall_ms() + DAY_MS);
    let restored = restore(&url(folder.path()));
    assert_eq!(summary(&restored)["file"], newer);
    assert!(
        restored.stderr.contains("dated in the future") && restored.stderr.contains("no record of later erasures"),
        "{}",
        restored.stderr
    );

    std::fs::remove_file(newer).expect("the backup can be removed");
    assert_eq!(restore(&url(folder.path())).code, 1);
    restore(&url(&future)).succeeds();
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
    assert!(run(&["backup", "--verify", &url(&directory)], &[]).stderr.contains("holds backups of 2 clusters"));
    assert_eq!(summary(&restore(&url(Path::new(&good))))["file"], good);
}

#[tokio::test]
async fn schedule_takes_the_age_from_the_destination() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let directory = folder.path().to_owned();
    let mut node = Node::start(Settings::new().with("backup.url", &url(&directory)).with("backup.every", "366d").with("backup.keep", "1"));
    let first = wait::until("the first backup exists", || ready(backups(&directory).pop())).await;
    node.kill();

    // Make the backup a day old, which is still within the interval.
    let aged = redate(&first, engage::util::clock::wall_ms() - DAY_MS);
    node.start_again();
    let api = Api::admin(&node);
    let is_a_day_old = || async { (api.metric("engage_backup_age_seconds").await > 86_000.0).then_some(()) };
    wait::until("the node reports the backup's age", is_a_day_old).await;
    assert_eq!(backups(&directory), [aged], "no backup is due");
}

#[tokio::test]
async fn schedule_fails_until_its_directory_exists() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let directory = folder.path().join("backups");
    let node = Node::start(Settings::new().with("backup.url", &url(&directory)).with("backup.every", "1s"));
    let api = Api::admin(&node);
    let has_failed_twice = || async { (api.metric("engage_backup_failures_total").await >= 2.0).then_some(()) };
    wait::until("two backups have failed", has_failed_twice).await;
    wait::until("the failure is logged", || ready(node.log().find("scheduled backup failed"))).await;
    std::fs::create_dir(&directory).expect("the node has not created the directory");
    wait::until("a backup exists", || ready(backups(&directory).pop())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn store_without_checksums_gets_a_hint() {
    let store = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let endpoint = format!("http://{}", store.local_addr().expect("a bound address"));
    tokio::spawn(async move {
        while let Ok((socket, _)) = store.accept().await {
            let mut request = Received::read(socket).await;
            let (status, body) = match request.head.split(' ').next() {
                Some("PUT") if request.head.contains("x-amz-checksum-sha256") => (501, "<Error><Code>NotImplemented</Code></Error>"),
                Some("POST") => (200, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"),
                _ => (200, "<ListBucketResult></ListBucketResult>"),
            };
            request.respond_with(status, "", body.as_bytes()).await;
        }
    });
    let node = Node::start(Settings::new());
    let environment = [
        ("ENGAGE_API_KEY", ADMIN_KEY),
        ("AWS_ENDPOINT_URL", endpoint.as_str()),
        ("AWS_ACCESS_KEY_ID", "id"),
        ("AWS_SECRET_ACCESS_KEY", "secret"),
    ];
    let output = run(&["backup", "s3://bucket/nightly.backup", "--url", &node.url()], &environment);
    assert!(output.code == 1 && output.stderr.contains("AWS_REQUEST_CHECKSUM_CALCULATION=when_required"), "{}", output.stderr);
}

#[test]
fn named_backups_count_unless_they_are_from_another_cluster() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let directory = url(folder.path());
    let node = Node::start(Settings::new());
    let assert_newest = |file: &str| {
        let outputs = [restore(&directory), run(&["backup", "--verify", &directory, "--json"], &[])];
        outputs.iter().for_each(|output| assert_eq!(summary(output)["file"], file));
        outputs.map(|output| output.stderr)
    };
    std::fs::write(folder.path().join("notes.txt"), "not a backup").expect("the file can be written");
    let only = back_up(&node, &folder.path().join("first.backup"));
    assert!(assert_newest(&only).iter().all(|stderr| !stderr.contains("warning")));
    assert_newest(&back_up(&node, folder.path()));
    assert_newest(&back_up(&node, &folder.path().join("engage.backup")));

    let without_extension = folder.path().join("before-upgrade").display().to_string();
    run(&["backup", &without_extension, "--url", &node.url()], &[("ENGAGE_API_KEY", ADMIN_KEY)]).succeeds();
    let foreign = back_up(&Node::start(Settings::new()), &folder.path().join("staging.backup"));
    for stderr in assert_newest(&without_extension) {
        assert!(stderr.contains(&format!("skipping {foreign}")) && stderr.contains("another cluster"), "{stderr}");
    }
}
