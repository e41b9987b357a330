//! Data directories and a backup that released versions made: this build opens them, and finds what that one found. Says nothing of how they were made.

use std::cell::RefCell;
use std::future::ready;
use std::path::PathBuf;
use std::process::Command;

use engage::clock;
use jsonwebtoken::Algorithm;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::kept;
use super::matching::Names;
use crate::support::api::{Api, engagements};
use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;
use crate::support::member::Member;
use crate::support::node::{Address, Settings};
use crate::support::runner::run;
use crate::support::seat::Seat;
use crate::support::{DEADLINE, token, wait};

/// So much of a log is shown when a test fails.
const LOG_LINES: usize = 40;

/// Outcomes older than this are given up. A sample stands for a year, and so do its outcomes.
const OUTCOMES_KEPT: (&str, &str) = ("outcomes.keep", "366d");

#[tokio::test]
async fn a_released_log_opens_whole() {
    Sample::of("log-only").opens().await;
}

#[tokio::test]
async fn a_released_snapshot_with_the_log_behind_it_opens_whole() {
    Sample::of("log-and-snapshot").opens().await;
}

#[tokio::test]
async fn every_released_state_opens_as_it_was() {
    Sample::of("states").opens().await;
}

#[tokio::test]
async fn released_campaigns_go_on_with_their_totals() {
    Sample::of("campaigns").opens().await;
}

#[tokio::test]
async fn what_a_merge_brought_beyond_the_bounds_of_a_buffer_is_still_there() {
    Sample::of("merges").opens().await;
}

#[tokio::test]
async fn what_was_corrected_before_anybody_saw_it_stays_so() {
    Sample::of("corrected").opens().await;
}

#[tokio::test]
async fn whom_a_campaign_has_asked_and_whom_not_is_known_still() {
    Sample::of("rounds").opens().await;
}

#[tokio::test]
async fn what_each_device_has_done_under_either_id_is_known_still() {
    Sample::of("devices").opens().await;
}

#[tokio::test]
async fn data_directories_of_f9d87e2_open() {
    for name in ["log-only", "log-and-snapshot", "states", "campaigns"] {
        Sample::of(&format!("f9d87e2/{name}")).opens().await;
    }
}

#[tokio::test]
async fn data_directories_of_3bbb3be_open() {
    for name in ["log-only", "log-and-snapshot", "states", "campaigns", "targeting"] {
        Sample::of(&format!("3bbb3be/{name}")).opens().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_released_nodes_go_on_as_one_cluster() {
    resume_cluster(Sample::of("three-nodes")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_of_f9d87e2_resumes() {
    resume_cluster(Sample::of("f9d87e2/three-nodes")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_of_3bbb3be_resumes() {
    resume_cluster(Sample::of("3bbb3be/three-nodes")).await;
}

async fn resume_cluster(sample: Sample) {
    let plan = sample.settings().fold(Plan::of(1), |plan, (key, value)| plan.with(key, value));
    // The first one is made to give way to the released one.
    let mut cluster = Cluster::start(plan).await;
    cluster.stop(0).await;
    cluster.add();
    cluster.add();
    for place in 0..3 {
        cluster.member(place).put_disk(sample.unpack(&cluster.name(place)).path());
    }
    // None is where it was: two find the first, and by way of it each other.
    cluster.join_by(1, &[0], &[]);
    cluster.join_by(2, &[0], &[]);
    cluster.join_by(0, &[1], &[]);
    cluster.whole().await;
    // The first lacked the most.
    sample.is_whole_at(&cluster.member(0).address()).await;
}

#[tokio::test]
async fn a_released_backup_is_restored_whole() {
    restore_backup(Sample::of("backup")).await;
}

#[tokio::test]
async fn backup_of_f9d87e2_is_restored() {
    restore_backup(Sample::of("f9d87e2/backup")).await;
}

#[tokio::test]
async fn backup_of_3bbb3be_is_restored() {
    restore_backup(Sample::of("3bbb3be/backup")).await;
}

async fn restore_backup(sample: Sample) {
    let mut node = Opened::new(sample.settings().fold(Settings::new(), |settings, (key, value)| settings.with(key, value)));
    let (file, data_dir) = (sample.folder.join("backup.engage"), node.0.data_dir());
    let shards = text(&sample.expected["settings"], "cluster.shards");
    let environment = [("ENGAGE_CLUSTER__SHARDS", shards), ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().expect("a path of UTF-8"))];
    run(&["restore", file.to_str().expect("a path of UTF-8")], &environment).succeeds();
    node.start().await;
    sample.is_whole_at(&node.0.address()).await;
}

/// What was kept, and what must be found in it.
struct Sample {
    folder: PathBuf,
    expected: Value,
}

impl Sample {
    fn of(name: &str) -> Sample {
        let folder = kept(name);
        let expected = std::fs::read_to_string(folder.join("expected.json")).expect("a sample says what is in it");
        Sample { folder, expected: serde_json::from_str(&expected).expect("it is JSON") }
    }

    /// What its nodes were configured with, and how long they keep its outcomes.
    fn settings(&self) -> impl Iterator<Item = (&str, &str)> {
        let settings = self.expected["settings"].as_object().expect("a sample has settings");
        settings.iter().map(|(key, value)| (key.as_str(), value.as_str().expect("a setting is a text"))).chain([OUTCOMES_KEPT])
    }

    /// The data of one of its nodes.
    fn unpack(&self, node: &str) -> TempDir {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let archive = self.folder.join(format!("{node}.tar.xz"));
        let unpacked = Command::new("tar").arg("-xJf").arg(&archive).arg("-C").arg(folder.path()).status().expect("there is a tar");
        assert!(unpacked.success(), "{} can't be unpacked; hint: tar needs xz for it", archive.display());
        folder
    }

    /// A node starts on the data of one, with the secrets in it, and has all of it.
    async fn opens(&self) {
        let bare = Settings::new().without("auth.jwt_secret").without("auth.api_keys").without("cluster.shards");
        let mut node = Opened::new(self.settings().fold(bare, |settings, (key, value)| settings.with(key, value)));
        node.0.put_disk(self.unpack("n1").path());
        node.start().await;
        self.is_whole_at(&node.0.address()).await;
    }

    /// Publishers and devices find all that there was.
    async fn is_whole_at(&self, address: &Address) {
        let api = Api::at(address, Some(text(&self.expected, "admin_key")));
        let stands = self.expected["stands_until"].as_u64().is_some_and(|until| clock::wall_ms() < until);
        for (path, lines) in self.expected["reads"].as_object().filter(|_| stands).into_iter().flatten() {
            assert_eq!(Names::default().difference(&json!(api.get(path).await.lines()), lines), None, "{path}");
        }
        for user in list(&self.expected, "users") {
            if stands {
                is_as_it_was(&api, user).await;
                self.is_offered_the_rest(address, user).await;
            } else {
                has_expired(&api, user).await;
            }
        }
        // Last: the devices above count in them.
        for (path, name) in [("/v1/campaigns", "campaigns"), ("/v1/outcomes/readers", "readers")] {
            if let Some(kept) = self.expected.get(name).filter(|_| stands) {
                let found = api.get(path).await.ok(200);
                assert_eq!(Names::default().difference(&found[name], kept), None, "{name} are as they were");
            }
        }
    }

    /// A new device gets what is open, from where it stopped.
    async fn is_offered_the_rest(&self, address: &Address, user: &Value) {
        let name = text(user, "user");
        let claims = json!({"sub": name, "exp": token::seconds_from_now(3_600)});
        let token = token::signed(&claims, Algorithm::HS256, text(&self.expected, "token_secret"));
        let mut device = Hello::new(name, "tablet").with("token", json!(token)).max_in_flight(256).say_to(address).await;
        let offers = json!(device.offers_until_caught_up().await);
        assert_eq!(Names::default().difference(&offers, &user["offers"]), None, "what {name} is offered is what was open");
        device.close().await;
    }
}

/// The deliveries and outcomes of a user are those that there were, and a publish of the same is a duplicate.
async fn is_as_it_was(api: &Api, user: &Value) {
    let name = text(user, "user");
    let difference = RefCell::new(None);
    // What became due while no node ran may take a moment.
    let look = || async {
        let list = api.get(&format!("{}?limit=1000", engagements(name))).await.ok(200);
        // The time in which somebody should have been shown it may be over since.
        let outcomes: Vec<Value> = api.outcomes_of(name).await.into_iter().filter(|outcome| outcome["outcome"] != "unseen").collect();
        let found = json!({"deliveries": list["deliveries"], "outcomes": outcomes});
        let kept = json!({"deliveries": user["deliveries"], "outcomes": user["outcomes"]});
        difference.replace(Names::default().difference(&found, &kept));
        difference.borrow().is_none().then_some(())
    };
    wait::until_or_tell(DEADLINE, look, || format!("{name} is as before{}", difference.borrow().as_deref().unwrap_or_default())).await;
    for again in list(user, "again") {
        let answer = api.publish(name, &again["engagement"]).await.ok(200);
        assert_eq!(Names::default().difference(&answer, &again["answer"]), None, "a publish of the same for {name} is a duplicate");
    }
}

/// So long after a sample was made, all that was open has ended by itself, and publishers are told so.
async fn has_expired(api: &Api, user: &Value) {
    let name = text(user, "user");
    for open in list(user, "deliveries").iter().filter(|delivery| delivery["expires_at"].is_number()) {
        let is_end = |line: &Value| line["outcome"] == "expired" && line["id"] == open["id"] && line["window"] == open["window"];
        let look = || async { api.outcomes_of(name).await.iter().any(is_end).then_some(()) };
        wait::until_or_tell(DEADLINE, look, || format!("{} of {name} is reported as expired", open["id"])).await;
    }
}

/// A node on data that was there before it.
struct Opened(Member);

impl Opened {
    /// One that was not started.
    fn new(settings: Settings) -> Opened {
        Opened(Member::new("n1", settings, Seat::on_loopback()))
    }

    async fn start(&mut self) {
        self.0.start(&["serve"]);
        wait::until("the node is ready", || ready(self.0.is_ready_now().then_some(()))).await;
    }
}

impl Drop for Opened {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the node's log ends:\n{}", self.0.log_tail(LOG_LINES));
        }
    }
}

fn text<'a>(object: &'a Value, field: &str) -> &'a str {
    object[field].as_str().unwrap_or_else(|| panic!("no {field} in {object}"))
}

fn list<'a>(object: &'a Value, field: &str) -> &'a [Value] {
    object[field].as_array().unwrap_or_else(|| panic!("no {field} in {object}"))
}
