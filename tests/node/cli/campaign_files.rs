//! `engage campaign export`, `diff`, `apply`, `definition` and `revisions`.

use serde_json::{Value, json};

use crate::nodes::dedicated;
use crate::support::node::{ADMIN_KEY, Node};
use crate::support::runner::{CommandOutput, run};

const PAYLOAD: &str = r#"{"kind":"banner","title":{"de":"Hallo","en":"Hello"},"closable":true}"#;

pub(super) fn try_campaign(node: &Node, arguments: &[&str]) -> CommandOutput {
    run(&[&["campaign"], arguments, &["--url", &node.url()]].concat(), &[("ENGAGE_API_KEY", ADMIN_KEY)])
}

pub(super) fn campaign(node: &Node, arguments: &[&str]) -> String {
    let output = try_campaign(node, arguments);
    output.succeeds();
    output.stdout
}

pub(super) fn status(node: &Node, id: &str) -> Value {
    serde_json::from_str(&campaign(node, &["show", id, "--json"])).expect("JSON")
}

#[test]
fn put_launches_a_draft_only_if_its_file_asks_for_that() {
    let (node, directory) = (dedicated(&[]), tempfile::tempdir().unwrap());
    campaign(&node, &["put", "news", "--payload", "1", "--everyone", "--draft"]);
    let edited = try_campaign(&node, &["put", "news", "--payload", PAYLOAD, "--everyone"]);
    assert!(edited.stderr.contains("still a draft"), "{}", edited.stderr);
    let file = directory.path().join("news.json");
    for (extra, state) in [("", "draft"), (r#", "draft": false"#, "running"), ("", "running")] {
        std::fs::write(&file, format!(r#"{{"engagement": {{"payload": {PAYLOAD}}}, "audience": "everyone"{extra}}}"#)).unwrap();
        campaign(&node, &["put", "news", "--file", file.to_str().unwrap()]);
        assert_eq!(status(&node, "news")["state"], state);
    }
}

#[test]
fn repeated_key_in_a_file_or_an_option_changes_nothing() {
    let (node, directory) = (dedicated(&[]), tempfile::tempdir().unwrap());
    campaign(&node, &["put", "news", "--payload", "1", "--listed", "--draft"]);
    let assert_rejected = |arguments: &[&str], path: &str| {
        let output = try_campaign(&node, arguments);
        assert!(output.code != 0 && output.stderr.contains(&format!("`{path}` appears more than once")), "{}", output.stderr);
    };
    let file = directory.path().join("news.json");
    let range = r#"{"seats": {"$gt": 5}, "seats": {"$lt": 50}}"#;
    for (audience, path) in
        [(r#""listed", "audience": "everyone""#.to_owned(), "audience"), (format!(r#"{{"match": {range}}}"#), "audience.match.seats")]
    {
        std::fs::write(&file, format!(r#"{{"engagement": {{"payload": 1}}, "audience": {audience}}}"#)).unwrap();
        assert_rejected(&["put", "news", "--file", file.to_str().unwrap()], path);
        assert_rejected(&["apply", directory.path().to_str().unwrap()], path);
    }
    assert_rejected(&["put", "news", "--payload", "1", "--match", range], "seats");
    assert_eq!(status(&node, "news")["revision"], 1);
}

#[test]
fn files_move_campaigns_between_clusters() {
    let (staging, production, directory) = (dedicated(&[]), dedicated(&[]), tempfile::tempdir().unwrap());
    let dir = directory.path().to_str().unwrap();
    for id in ["news", "../a b", "old"] {
        campaign(&staging, &["put", id, "--payload", PAYLOAD, "--everyone", "--again"]);
    }
    campaign(&staging, &["end", "old"]);
    campaign(&staging, &["export", dir]);
    assert_eq!(campaign(&staging, &["diff", dir, "--check"]), "../a b: unchanged\nnews: unchanged\n");
    assert_eq!(try_campaign(&production, &["diff", dir, "--check"]).code, 1);
    assert_eq!(campaign(&production, &["apply", dir]), "../a b: created\nnews: created\n");
    assert!(campaign(&production, &["definition", "news", "--json"]).contains(PAYLOAD), "the payload keeps its text");

    let file = directory.path().join("news.json");
    let edited = std::fs::read_to_string(&file).unwrap().replace("Hello", "Hi").replace('\n', "\r\n");
    std::fs::write(&file, format!("\u{feff}{edited}")).unwrap();
    let broken = directory.path().join("zz.json");
    std::fs::write(&broken, r#"{"audience": "everyone"}"#).unwrap();
    let rejected = try_campaign(&production, &["apply", dir]);
    assert!(
        rejected.code == 1 && rejected.stderr.contains("zz.json") && rejected.stderr.contains("`engagement` is required"),
        "{}",
        rejected.stderr
    );
    assert_eq!(status(&production, "news")["revision"], 1);

    std::fs::remove_file(broken).unwrap();
    let change = r#"  engagement.payload.title.en: "Hello" -> "Hi""#;
    assert_eq!(campaign(&production, &["diff", dir]), format!("../a b: unchanged\nnews: to update\n{change}\n"));
    campaign(&production, &["apply", dir]);
    assert!(campaign(&production, &["revisions", "news"]).lines().nth(1).unwrap().ends_with("engagement.payload.title.en"));
    assert!(campaign(&production, &["definition", "news", "--revision", "1"]).contains("Hello"));
}

#[test]
fn apply_never_deletes_resumes_or_repeats() {
    let (node, directory) = (dedicated(&[]), tempfile::tempdir().unwrap());
    let dir = directory.path().to_str().unwrap();
    for id in ["deleted", "ended", "paused", "repeated", "unlisted"] {
        campaign(&node, &["put", id, "--payload", "1", "--everyone"]);
        let body =
            json!({"engagement": {"payload": if id == "repeated" { 1 } else { 2 }}, "audience": "everyone", "again": id == "repeated"});
        std::fs::write(directory.path().join(format!("{id}.json")), body.to_string()).unwrap();
    }
    std::fs::remove_file(directory.path().join("unlisted.json")).unwrap();
    campaign(&node, &["delete", "deleted"]);
    campaign(&node, &["end", "ended"]);
    campaign(&node, &["pause", "paused"]);

    let applied = try_campaign(&node, &["apply", dir]);
    assert_eq!(applied.stdout, "deleted: skipped\nended: skipped\npaused: updated\n  engagement.payload: 1 -> 2\nrepeated: unchanged\n");
    assert_eq!((applied.code, applied.stderr.matches("warning: ").count()), (0, 5), "{}", applied.stderr);
    assert!(applied.stderr.contains("unlisted: the campaign has no file"));
    let states = ["deleted", "ended", "paused", "repeated", "unlisted"].map(|id| status(&node, id)["state"].take());
    assert_eq!(states, ["ended", "ended", "paused", "running", "running"]);

    let exported = try_campaign(&node, &["export", dir]).stderr;
    let is_named = ["deleted", "ended", "paused"].map(|id| exported.contains(&format!("{id}.json: its campaign has ended")));
    assert_eq!(is_named, [true, true, false], "{exported}");
}

#[test]
fn put_checks_the_revision() {
    let node = dedicated(&[]);
    let put = |payload: &str, options: &[&str]| {
        try_campaign(&node, &[&["put", "news", "--everyone", "--payload", payload], options].concat()).code
    };
    assert_eq!([put("1", &["--dry-run"]), put("1", &["--create-only"]), put("1", &["--create-only"])], [0, 0, 1]);
    let printed = try_campaign(&node, &["definition", "news"]).stderr;
    let etag = printed.trim().strip_prefix("ETag: ").expect("an ETag");
    assert_eq!([put("2", &["--if-match", etag]), put("3", &["--if-match", etag])], [0, 1]);
}
