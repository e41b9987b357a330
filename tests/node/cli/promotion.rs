//! `engage campaign apply` undoes nothing that was done by hand, and starts nothing that was paused or has ended.

use std::path::PathBuf;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::campaign_files::{campaign, status, try_campaign};
use crate::nodes::dedicated;
use crate::support::node::{ADMIN_KEY, Node, READ_KEY};
use crate::support::runner::run;

/// A directory of campaign files.
struct Checkout(TempDir);

impl Checkout {
    fn new() -> Checkout {
        Checkout(tempfile::tempdir().unwrap())
    }

    /// Returns a new directory whose only file is `news.json`, as a CI job has it.
    fn with_news(payload: u32, settings: Value) -> Checkout {
        let checkout = Checkout::new();
        checkout.write("news", payload, settings);
        checkout
    }

    fn dir(&self) -> &str {
        self.0.path().to_str().unwrap()
    }

    fn file(&self, id: &str) -> PathBuf {
        self.0.path().join(format!("{id}.json"))
    }

    fn write(&self, id: &str, payload: u32, mut settings: Value) {
        settings["audience"] = json!("everyone");
        settings["engagement"] = json!({"payload": payload});
        std::fs::write(self.file(id), settings.to_string()).unwrap();
    }

    fn apply(&self, node: &Node, arguments: &[&str]) -> String {
        campaign(node, &[&["apply", self.dir()], arguments].concat())
    }

    /// Asserts that `apply` stops, with a line about `news` that has all these words.
    #[track_caller]
    fn assert_conflict(&self, node: &Node, words: &[&str]) {
        let output = try_campaign(node, &["apply", self.dir()]);
        let is_explained = |line: &str| line.starts_with("conflict: news: ") && words.iter().all(|word| line.contains(word));
        assert!(output.code == 1 && output.stderr.lines().any(is_explained), "{}{}", output.stdout, output.stderr);
    }

    /// Asserts that `apply` skips `news`, with a warning that has this cause and names `--restart`.
    #[track_caller]
    fn assert_skipped(&self, node: &Node, cause: &str) {
        let output = try_campaign(node, &["apply", self.dir(), "--overwrite"]);
        assert_eq!((output.code, output.stdout.as_str()), (0, "news: skipped\n"), "{}", output.stderr);
        assert!(output.stderr.contains(cause) && output.stderr.contains("--restart"), "{}", output.stderr);
    }
}

/// Saves `news` by hand, with the same key that `apply` uses.
fn put_news(node: &Node, payload: &str, percent: &str) {
    campaign(node, &["put", "news", "--payload", payload, "--everyone", "--percent", percent]);
}

#[test]
fn hotfix_is_overwritten_only_with_the_flag() {
    let node = dedicated(&[]);
    let checkout = Checkout::with_news(1, json!({}));
    checkout.apply(&node, &[]);
    put_news(&node, "1", "10");
    checkout.write("added", 1, json!({}));
    checkout.assert_conflict(&node, &["since the last apply", "by admin", "`percent`", "--overwrite"]);
    assert_eq!(status(&node, "news")["percent"], 10);
    let stopped = try_campaign(&node, &["apply", checkout.dir(), "--json"]);
    let steps: Vec<Value> = serde_json::from_str(&stopped.stdout).unwrap();
    assert_eq!((stopped.code, steps.len(), &steps[0]["id"], &steps[0]["action"]), (1, 1, &json!("news"), &json!("conflict")));
    let one_file = try_campaign(&node, &["apply", checkout.file("added").to_str().unwrap()]).stderr;
    assert!(one_file.contains("pass its directory and then the ID added"), "{one_file}");
    assert_eq!(campaign(&node, &["diff", checkout.dir()]), "added: to create\nnews: conflict\n  percent: 10 -> null\n");
    assert_eq!(try_campaign(&node, &["diff", checkout.dir(), "news", "--check"]).code, 1);

    assert_eq!(checkout.apply(&node, &["added"]), "added: created\n");
    assert_eq!(checkout.apply(&node, &["news", "--overwrite"]), "news: updated\n  percent: 10 -> null\n");
    Checkout::with_news(2, json!({})).apply(&node, &[]);
}

#[test]
fn file_that_has_the_hotfix_needs_no_flag() {
    let node = dedicated(&[]);
    Checkout::with_news(1, json!({})).apply(&node, &[]);
    put_news(&node, "1", "10");
    assert_eq!(Checkout::with_news(2, json!({"percent": 10})).apply(&node, &[]), "news: updated\n  engagement.payload: 1 -> 2\n");

    put_news(&node, "2", "5");
    assert_eq!(Checkout::with_news(2, json!({"percent": 5})).apply(&node, &[]), "news: unchanged\n");
    assert_eq!(Checkout::with_news(2, json!({"percent": 50})).apply(&node, &[]), "news: updated\n  percent: 5 -> 50\n");
}

#[test]
fn campaign_that_was_never_applied_is_compared_with_its_first_revision() {
    let node = dedicated(&[]);
    put_news(&node, "1", "50");
    put_news(&node, "1", "10");
    Checkout::with_news(2, json!({"percent": 50})).assert_conflict(&node, &["no apply is recorded", "`percent`", "--overwrite"]);
    Checkout::with_news(2, json!({"percent": 10})).apply(&node, &[]);
}

#[test]
fn deleted_campaign_is_created_again_only_with_the_flag() {
    let node = dedicated(&[]);
    let checkout = Checkout::with_news(1, json!({}));
    checkout.apply(&node, &[]);
    campaign(&node, &["delete", "news"]);
    checkout.assert_skipped(&node, "was deleted");
    assert_eq!(checkout.apply(&node, &["--restart"]), "news: created\n");
    Checkout::with_news(2, json!({})).apply(&node, &[]);

    campaign(&node, &["delete", "news"]);
    put_news(&node, "1", "10");
    checkout.assert_conflict(&node, &["created again", "--overwrite"]);
}

#[test]
fn ended_campaign_restarts_only_with_the_flag() {
    let node = dedicated(&[]);
    let checkout = Checkout::with_news(1, json!({"ends_at": 4_000_000_000_000_u64}));
    checkout.apply(&node, &[]);
    Checkout::with_news(1, json!({"ends_at": 1_000_000_000_000_u64})).apply(&node, &[]);
    assert_eq!(status(&node, "news")["state"], "ended");
    checkout.assert_skipped(&node, "has ended");
    checkout.apply(&node, &["--restart"]);
    assert_eq!(status(&node, "news")["state"], "running");

    campaign(&node, &["end", "news"]);
    Checkout::with_news(2, json!({})).assert_skipped(&node, "has ended");
}

#[test]
fn equal_file_of_an_ended_campaign_is_skipped() {
    let node = dedicated(&[]);
    let checkout = Checkout::with_news(1, json!({}));
    checkout.apply(&node, &[]);
    campaign(&node, &["end", "news"]);
    checkout.assert_skipped(&node, "has ended");
    assert_eq!(checkout.apply(&node, &["--restart"]), "news: skipped\n");
    assert_eq!(campaign(&node, &["diff", checkout.dir(), "--check"]), "news: to skip\n");
    let steps: Value = serde_json::from_str(&checkout.apply(&node, &["--json"])).unwrap();
    assert_eq!(steps[0]["action"], "skip");
}

#[test]
fn launched_campaign_never_becomes_a_draft_again() {
    let node = dedicated(&[]);
    let checkout = Checkout::with_news(1, json!({"draft": true}));
    checkout.apply(&node, &[]);
    Checkout::with_news(2, json!({"draft": true})).apply(&node, &[]);
    campaign(&node, &["launch", "news"]);
    assert_eq!(checkout.apply(&node, &["--overwrite"]), "news: skipped\n");
    assert_eq!(status(&node, "news")["state"], "running");
    assert_eq!(Checkout::with_news(3, json!({})).apply(&node, &[]), "news: updated\n  engagement.payload: 2 -> 3\n");
}

#[test]
fn paused_campaign_starts_elsewhere_only_with_the_flag() {
    let (staging, production, checkout) = (dedicated(&[]), dedicated(&[]), Checkout::new());
    campaign(&staging, &["put", "news", "--payload", "1", "--everyone"]);
    campaign(&staging, &["export", checkout.dir()]);
    campaign(&staging, &["put", "unfinished", "--payload", "1", "--everyone"]);
    for id in ["news", "unfinished"] {
        campaign(&staging, &["pause", id]);
    }
    let exported = try_campaign(&staging, &["export", checkout.dir()]).stderr;
    assert!(exported.contains("left out unfinished, because it is paused") && !checkout.file("unfinished").exists(), "{exported}");
    checkout.assert_conflict(&production, &["was paused", "--ignore-paused"]);
    assert_eq!(checkout.apply(&staging, &[]), "news: unchanged\n");
    assert_eq!(checkout.apply(&production, &["--ignore-paused"]), "news: created\n");
    assert_eq!(checkout.apply(&production, &[]), "news: unchanged\n");

    campaign(&staging, &["export", checkout.dir(), "--paused"]);
    assert!(std::fs::read_to_string(checkout.file("unfinished")).unwrap().starts_with("{\n  \"paused\": true,\n  \"audience\""));
}

#[test]
fn file_of_an_ended_campaign_starts_nothing_elsewhere() {
    let (staging, production, checkout) = (dedicated(&[]), dedicated(&[]), Checkout::new());
    for id in ["deleted", "ended", "running"] {
        campaign(&staging, &["put", id, "--payload", "1", "--everyone"]);
    }
    campaign(&staging, &["export", checkout.dir()]);
    campaign(&staging, &["delete", "deleted"]);
    campaign(&staging, &["end", "ended"]);
    for id in ["ended", "new"] {
        checkout.write(id, 2, json!({}));
    }
    let read = |id: &str| std::fs::read_to_string(checkout.file(id)).unwrap();
    let by_hand = read("new");

    campaign(&staging, &["export", checkout.dir(), "ended"]);
    assert!(!read("deleted").contains("ended"));
    campaign(&staging, &["export", checkout.dir()]);
    assert_eq!(read("ended"), by_hand.replacen('{', "{\n  \"ended\": true,", 1));
    assert_eq!(read("new"), by_hand);
    assert_eq!(checkout.apply(&production, &[]), "deleted: skipped\nended: skipped\nnew: created\nrunning: created\n");

    campaign(&staging, &["put", "deleted", "--payload", "3", "--everyone"]);
    campaign(&staging, &["export", checkout.dir()]);
    assert_eq!(checkout.apply(&production, &["deleted"]), "deleted: created\n");
}

#[test]
fn put_explains_the_flags_that_export_adds() {
    let node = dedicated(&[]);
    for (flag, cause) in [("ended", "has ended or was deleted"), ("paused", "is paused")] {
        let checkout = Checkout::with_news(1, json!({flag: true}));
        let output = try_campaign(&node, &["put", "news", "--file", checkout.file("news").to_str().unwrap()]);
        let is_explained = output.stderr.contains(cause) && output.stderr.contains("remove that field");
        assert!(output.code == 1 && is_explained, "{flag}: {}", output.stderr);
    }
}

#[test]
fn export_writes_only_the_named_campaigns() {
    let (node, checkout) = (dedicated(&[]), Checkout::new());
    for id in ["news", "other"] {
        campaign(&node, &["put", id, "--payload", "1", "--everyone"]);
    }
    checkout.write("unrelated", 1, json!({}));
    assert_eq!(try_campaign(&node, &["export", checkout.dir(), "news", "unknown"]).code, 1);
    assert!(!checkout.file("news").exists());
    let exported = try_campaign(&node, &["export", checkout.dir(), "news"]);
    assert!(exported.code == 0 && !exported.stderr.contains("unrelated"), "{}", exported.stderr);
    assert_eq!(["news", "other"].map(|id| checkout.file(id).exists()), [true, false]);
}

#[test]
fn read_key_can_diff_but_not_apply() {
    let node = dedicated(&[]);
    Checkout::with_news(1, json!({})).apply(&node, &[]);
    let checkout = Checkout::with_news(2, json!({}));
    let as_reader = |verb: &str| run(&["campaign", verb, checkout.dir(), "--url", &node.url(), "--key", READ_KEY], &[]);
    assert_eq!(as_reader("diff").stdout, "news: to update\n  engagement.payload: 1 -> 2\n");
    assert!(as_reader("apply").stderr.contains("403 forbidden"));
    assert_eq!(status(&node, "news")["revision"], 1);
}

#[test]
fn racing_applies_all_succeed_and_save_once() {
    let node = dedicated(&[]);
    let url = node.url();
    for payload in [1, 2] {
        let checkout = Checkout::with_news(payload, json!({}));
        let arguments = ["campaign", "apply", checkout.dir(), "--url", &url, "--key", ADMIN_KEY];
        std::thread::scope(|scope| {
            for _ in 0..3 {
                scope.spawn(|| run(&arguments, &[]).succeeds());
            }
        });
        assert_eq!(status(&node, "news")["revision"], payload);
    }
}
