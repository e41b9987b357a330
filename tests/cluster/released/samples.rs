//! This build opens data directories and backups from released versions, and returns the same results as they did.
//!
//! A data directory is checked as it opens, after the switch to the newest rules, and after two more restarts. The
//! first of those replays the switch from the log, and the second reads snapshots in the newest format.
//!
//! Deliveries expire, so each node runs with its clock set to a fixed time after its sample was written.

use std::cell::RefCell;
use std::future::ready;
use std::path::PathBuf;
use std::process::Command;

use jsonwebtoken::Algorithm;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::fixture_path;
use super::matching::Placeholders;
use crate::support::api::{Api, engagements};
use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::{Address, Settings};
use crate::support::runner::run;
use crate::support::{DEADLINE, faketime, token, wait};

/// The number of log lines printed when a test fails.
const LOG_LINES: usize = 40;

/// The number of erased users after which every shard must have had one.
const SWITCH_ERASURES_MAX: usize = 500;

/// The campaign that the `campaigns` samples delete. From rule version 9, its records are freed after ten seconds.
const DELETED_CAMPAIGN: &str = "over";

/// A sample is valid for a year, and is opened this long before the end of that year.
const VALID_FOR_S: u64 = 335 * 86_400;

/// The outcomes of a sample must still be retained when it is opened.
const OUTCOME_RETENTION: (&str, &str) = ("outcomes.keep", "366d");

#[tokio::test]
#[ignore = "slow"]
async fn log_of_1f145af_opens() {
    Sample::of("log-only").assert_opens().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn snapshot_and_log_of_1f145af_open() {
    Sample::of("log-and-snapshot").assert_opens().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn delivery_states_of_1f145af_are_preserved() {
    Sample::of("states").assert_opens().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn device_progress_of_merged_users_is_preserved() {
    Sample::of("devices").assert_opens().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn data_directories_of_f9d87e2_open() {
    for name in ["log-only", "log-and-snapshot", "states", "campaigns"] {
        Sample::of(&format!("f9d87e2/{name}")).assert_opens().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn data_directories_of_3bbb3be_open() {
    for name in ["log-only", "log-and-snapshot", "states", "campaigns", "targeting"] {
        Sample::of(&format!("3bbb3be/{name}")).assert_opens().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn data_directories_of_db8544f_open() {
    for name in ["log-only", "log-and-snapshot", "states", "campaigns", "targeting", "experiments"] {
        Sample::of(&format!("db8544f/{name}")).assert_opens().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn data_directories_of_7caf48e_open() {
    for name in ["log-only", "log-and-snapshot", "states", "campaigns", "targeting", "experiments", "requests"] {
        Sample::of(&format!("7caf48e/{name}")).assert_opens().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn data_directories_of_5274d2f_open() {
    for name in ["log-only", "log-and-snapshot", "states", "campaigns", "targeting", "experiments", "requests", "deletions"] {
        Sample::of(&format!("5274d2f/{name}")).assert_opens().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn data_directories_of_df277f4_open() {
    for name in ["log-only", "log-and-snapshot", "states", "campaigns", "targeting", "experiments", "requests", "deletions", "topics"] {
        Sample::of(&format!("df277f4/{name}")).assert_opens().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn data_directories_of_9293ea4_open() {
    for name in
        ["log-only", "log-and-snapshot", "states", "campaigns", "targeting", "experiments", "requests", "deletions", "topics", "imports"]
    {
        Sample::of(&format!("9293ea4/{name}")).assert_opens().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn data_directories_of_a4dfb19_open() {
    let earlier = ["log-only", "log-and-snapshot", "states", "campaigns", "targeting", "experiments", "requests", "deletions", "topics"];
    for name in earlier.into_iter().chain(["imports", "usage"]) {
        Sample::of(&format!("a4dfb19/{name}")).assert_opens().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cluster_of_1f145af_resumes() {
    resume_cluster(Sample::of("three-nodes")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cluster_of_f9d87e2_resumes() {
    resume_cluster(Sample::of("f9d87e2/three-nodes")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cluster_of_3bbb3be_resumes() {
    resume_cluster(Sample::of("3bbb3be/three-nodes")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cluster_of_db8544f_resumes() {
    resume_cluster(Sample::of("db8544f/three-nodes")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cluster_of_7caf48e_resumes() {
    resume_cluster(Sample::of("7caf48e/three-nodes")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cluster_of_5274d2f_resumes() {
    resume_cluster(Sample::of("5274d2f/three-nodes")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cluster_of_df277f4_resumes() {
    resume_cluster(Sample::of("df277f4/three-nodes")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cluster_of_9293ea4_resumes() {
    resume_cluster(Sample::of("9293ea4/three-nodes")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cluster_of_a4dfb19_resumes() {
    resume_cluster(Sample::of("a4dfb19/three-nodes")).await;
}

async fn resume_cluster(sample: Sample) {
    let plan = sample.settings().fold(Plan::of(1).on_hosts(vec![sample.host(); 3]), |plan, (key, value)| plan.with(key, value));
    // The first node's data is replaced with the sample below.
    let mut cluster = Cluster::start(plan).await;
    cluster.stop(0).await;
    cluster.add();
    cluster.add();
    for index in 0..3 {
        cluster.member(index).replace_disk(sample.unpack(&cluster.name(index)).path());
    }
    // All addresses have changed. Two nodes join through the first, and find each other through it.
    cluster.join_via(1, &[0], &[]);
    cluster.join_via(2, &[0], &[]);
    cluster.join_via(0, &[1], &[]);
    cluster.until_healthy().await;
    // The first node was furthest behind.
    let address = cluster.member(0).address();
    sample.assert_reads_at(&address).await;
    sample.switch_rules_at(&address).await;
    sample.assert_reads_at(&address).await;
    for index in 0..3 {
        cluster.stop(index).await;
        cluster.restart(index).await;
        cluster.until_healthy().await;
    }
    sample.assert_content_at(&address).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn backup_of_1f145af_is_restored() {
    restore_backup(Sample::of("backup")).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn backup_of_f9d87e2_is_restored() {
    restore_backup(Sample::of("f9d87e2/backup")).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn backup_of_3bbb3be_is_restored() {
    restore_backup(Sample::of("3bbb3be/backup")).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn backup_of_db8544f_is_restored() {
    restore_backup(Sample::of("db8544f/backup")).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn backup_of_7caf48e_is_restored() {
    restore_backup(Sample::of("7caf48e/backup")).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn backup_of_5274d2f_is_restored() {
    restore_backup(Sample::of("5274d2f/backup")).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn backup_of_df277f4_is_restored() {
    restore_backup(Sample::of("df277f4/backup")).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn backup_of_9293ea4_is_restored() {
    restore_backup(Sample::of("9293ea4/backup")).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn backup_of_a4dfb19_is_restored() {
    restore_backup(Sample::of("a4dfb19/backup")).await;
}

async fn restore_backup(sample: Sample) {
    let mut node = SampleNode::new(&sample, Settings::new());
    let (file, data_dir) = (sample.folder.join("backup.engage"), node.0.data_dir());
    let shards = text(&sample.expected["settings"], "cluster.shards");
    let clock = sample.host().environment;
    let mut environment = vec![("ENGAGE_CLUSTER__SHARDS", shards), ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().expect("a UTF-8 path"))];
    environment.extend(clock.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    run(&["restore", file.to_str().expect("a UTF-8 path")], &environment).succeeds();
    node.start().await;
    sample.assert_survives_switch_and_restarts(&mut node).await;
}

/// A folder of released data, and the results expected from it.
struct Sample {
    folder: PathBuf,
    expected: Value,
}

impl Sample {
    fn of(name: &str) -> Sample {
        let folder = fixture_path(name);
        let expected = std::fs::read_to_string(folder.join("expected.json")).expect("read expected.json");
        Sample { folder, expected: serde_json::from_str(&expected).expect("expected.json is valid JSON") }
    }

    /// Returns the sample's original settings plus the outcome retention.
    fn settings(&self) -> impl Iterator<Item = (&str, &str)> {
        let settings = self.expected["settings"].as_object().expect("a sample has settings");
        settings.iter().map(|(key, value)| (key.as_str(), value.as_str().expect("a setting is a string"))).chain([OUTCOME_RETENTION])
    }

    /// Returns the Unix time at which the sample is opened.
    fn opened_at_s(&self) -> u64 {
        self.expected["stands_until"].as_u64().expect("a sample has an end") / 1000 - VALID_FOR_S
    }

    /// Returns a host whose clock starts at [`Sample::opened_at_s`].
    fn host(&self) -> Host {
        faketime::preload(Host::on_loopback()).with("FAKETIME_FMT", "%s").with("FAKETIME", &format!("@{}", self.opened_at_s()))
    }

    /// Unpacks one node's data directory.
    fn unpack(&self, node: &str) -> TempDir {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let archive = self.folder.join(format!("{node}.tar.xz"));
        let unpacked = Command::new("tar").arg("-xJf").arg(&archive).arg("-C").arg(folder.path()).status().expect("run tar");
        assert!(unpacked.success(), "{} can't be unpacked; hint: tar needs xz for it", archive.display());
        folder
    }

    /// Starts a node with the sample's data and stored secrets.
    async fn open(&self) -> SampleNode {
        let bare = Settings::new().without("auth.jwt_secret").without("auth.api_keys").without("cluster.shards");
        let mut node = SampleNode::new(self, bare);
        node.0.replace_disk(self.unpack("n1").path());
        node.start().await;
        node
    }

    /// Opens two copies, because the devices that check the offers change the data.
    async fn assert_opens(&self) {
        let as_opened = async { self.assert_content_at(&self.open().await.0.address()).await };
        let after_switch = async { self.assert_survives_switch_and_restarts(&mut self.open().await).await };
        tokio::join!(as_opened, after_switch);
    }

    async fn assert_survives_switch_and_restarts(&self, node: &mut SampleNode) {
        let address = node.0.address();
        self.assert_reads_at(&address).await;
        self.switch_rules_at(&address).await;
        self.assert_reads_at(&address).await;
        let cluster = self.admin_at(&address).get("/v1/cluster").await.ok(200);
        node.restart_and_take_snapshots(list(&cluster, "shards").len()).await;
        self.assert_reads_at(&address).await;
        node.0.kill();
        node.start().await;
        self.assert_content_at(&address).await;
    }

    fn admin_at(&self, address: &Address) -> Api {
        Api::at(address, Some(text(&self.expected, "admin_key")))
    }

    /// Switches every shard to the newest rules. Erasing an unknown user does that, and changes only the audit log.
    async fn switch_rules_at(&self, address: &Address) {
        let api = self.admin_at(address);
        for number in 0..SWITCH_ERASURES_MAX {
            let formats = api.get("/v1/cluster/formats").await.ok(200);
            if formats["pending_shards"] == 0 && formats["unknown_shards"] == 0 {
                return;
            }
            assert_eq!(api.delete(&format!("/v1/users/unknown-{number}")).await.status, 204);
        }
        panic!("{SWITCH_ERASURES_MAX} erasures did not switch every shard");
    }

    /// Asserts that reads return the sample's content. This changes nothing, so it can be repeated.
    async fn assert_reads_at(&self, address: &Address) {
        let api = self.admin_at(address);
        for user in list(&self.expected, "users") {
            until_leases_end(&api, text(user, "user")).await;
        }
        for (path, recorded) in self.expected["reads"].as_object().into_iter().flatten() {
            let mut lines = api.get(path).await.lines();
            if path == "/v1/audit" {
                self.remove_new_audit_entries(&mut lines[0]);
            }
            assert_eq!(Placeholders::default().difference(&json!(lines), recorded), None, "{}: {path}", self.folder.display());
        }
        for user in list(&self.expected, "users") {
            assert_user_unchanged(&api, user).await;
        }
    }

    /// Removes the entries of the erasures that caused the switch.
    fn remove_new_audit_entries(&self, page: &mut Value) {
        let entries = page["entries"].as_array_mut().expect("a page has entries");
        entries.retain(|entry| entry["at"].as_u64().expect("an entry has a time") < self.opened_at_s() * 1000);
    }

    /// Asserts that the API, publishers and devices see all of the sample's content.
    async fn assert_content_at(&self, address: &Address) {
        self.assert_reads_at(address).await;
        let api = self.admin_at(address);
        for user in list(&self.expected, "users") {
            assert_publishes_are_duplicates(&api, user).await;
            self.assert_open_offers(address, user).await;
        }
        // Check these last, because the devices above affect them.
        for (path, name) in [("/v1/campaigns", "campaigns"), ("/v1/outcomes/readers", "readers")] {
            if let Some(recorded) = self.expected.get(name) {
                let actual = api.get(path).await.ok(200);
                assert_eq!(Placeholders::default().difference(&actual[name], recorded), None, "{name} must be unchanged");
            }
        }
    }

    /// Asserts that a new device is offered the open deliveries, each at its next step.
    async fn assert_open_offers(&self, address: &Address, user: &Value) {
        let name = text(user, "user");
        let claims = json!({"sub": name, "exp": self.opened_at_s() + 3_600});
        let token = token::signed(&claims, Algorithm::HS256, text(&self.expected, "token_secret"));
        let mut device = Hello::new(name, "tablet").with("token", json!(token)).max_in_flight(256).connect_to(address).await;
        let offers = json!(device.offers_until_caught_up().await);
        assert_eq!(Placeholders::default().difference(&offers, &user["offers"]), None, "{name} must be offered the open deliveries");
        device.close().await;
    }
}

/// Waits until no device holds a delivery. A device that was connected when the sample was written gets a new lease at
/// the start, and keeps its deliveries from other devices meanwhile.
async fn until_leases_end(api: &Api, user: &str) {
    let is_held = |delivery: &Value| delivery["holders"].as_array().is_some_and(|holders| !holders.is_empty());
    let poll = || async {
        let page = api.get(&format!("{}?limit=1000", engagements(user))).await.ok(200);
        (!list(&page, "deliveries").iter().any(is_held)).then_some(())
    };
    wait::until_with_deadline(DEADLINE, poll, || format!("the leases of {user} end")).await;
}

/// Asserts that a user's deliveries and outcomes are unchanged.
async fn assert_user_unchanged(api: &Api, user: &Value) {
    let name = text(user, "user");
    let difference = RefCell::new(None);
    // A superseded record is kept for only a day, so only its outcomes are compared.
    let is_superseded = |delivery: &Value| user["superseded"].as_array().is_some_and(|windows| windows.contains(&delivery["window"]));
    let kept = |page: &Value| -> Vec<Value> {
        let is_kept = |delivery: &&Value| !is_superseded(delivery) && delivery["id"] != DELETED_CAMPAIGN;
        list(page, "deliveries").iter().filter(is_kept).cloned().collect()
    };
    // Timers that became due while no node was running may take a moment to fire.
    let poll = || async {
        let page = api.get(&format!("{}?limit=1000", engagements(name))).await.ok(200);
        // An `unseen` outcome may have become due since the sample was written.
        let outcomes: Vec<Value> = api.outcomes_of(name).await.into_iter().filter(|outcome| outcome["outcome"] != "unseen").collect();
        let actual = json!({"deliveries": kept(&page), "outcomes": outcomes});
        let recorded = json!({"deliveries": kept(user), "outcomes": user["outcomes"]});
        difference.replace(Placeholders::default().difference(&actual, &recorded));
        difference.borrow().is_none().then_some(())
    };
    wait::until_with_deadline(DEADLINE, poll, || {
        format!("{name} matches the sample{}", difference.borrow().as_deref().unwrap_or_default())
    })
    .await;
}

async fn assert_publishes_are_duplicates(api: &Api, user: &Value) {
    let name = text(user, "user");
    for again in list(user, "again") {
        let response = api.publish(name, &again["engagement"]).await.ok(200);
        assert_eq!(
            Placeholders::default().difference(&response, &again["answer"]),
            None,
            "a repeated publish for {name} must be a duplicate"
        );
    }
}

/// A node that runs on a sample's data.
struct SampleNode(Member);

impl SampleNode {
    /// Creates the node without starting it. The sample's settings override `base`.
    fn new(sample: &Sample, base: Settings) -> SampleNode {
        let settings = sample.settings().fold(base, |settings, (key, value)| settings.with(key, value));
        SampleNode(Member::new("n1", settings, sample.host()))
    }

    async fn start(&mut self) {
        self.0.start(&["serve"]);
        wait::until("the node is ready", || ready(self.0.is_ready_now().then_some(()))).await;
    }

    /// Kills and restarts the node, and waits until it has written a new snapshot of every shard.
    async fn restart_and_take_snapshots(&mut self, shard_count: usize) {
        self.0.kill();
        let folder = self.0.data_dir().join("snapshots");
        let read_snapshot = |shard: usize| std::fs::read(folder.join(shard.to_string()).join("snapshot")).ok();
        let earlier: Vec<Option<Vec<u8>>> = (0..shard_count).map(read_snapshot).collect();
        self.0.set("cluster.snapshot_interval", "1s");
        self.start().await;
        let are_all_new = || (0..shard_count).all(|shard| read_snapshot(shard) != earlier[shard]);
        wait::until("every shard has a new snapshot", || ready(are_all_new().then_some(()))).await;
    }
}

impl Drop for SampleNode {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("end of the node's log:\n{}", self.0.log_tail(LOG_LINES));
        }
    }
}

fn text<'a>(object: &'a Value, field: &str) -> &'a str {
    object[field].as_str().unwrap_or_else(|| panic!("no {field} in {object}"))
}

fn list<'a>(object: &'a Value, field: &str) -> &'a [Value] {
    object[field].as_array().unwrap_or_else(|| panic!("no {field} in {object}"))
}
