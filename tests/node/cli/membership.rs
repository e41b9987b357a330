//! The errors and output of the membership commands on a single node.

use crate::nodes::common;
use crate::support::api::Api;
use crate::support::node::ADMIN_KEY;
use crate::support::runner::run;

#[test]
fn drain_and_remove_reject_the_last_node_and_unknown_nodes() {
    let url = common().url();
    for verb in ["drain", "remove"] {
        let output = run(&[verb, "n1", "--url", &url], &[("ENGAGE_API_KEY", ADMIN_KEY)]);
        assert!(output.code == 1 && output.stderr.contains("last_node") && output.stderr.contains("hint"), "{}", output.stderr);
        let output = run(&[verb, "n9", "--url", &url], &[("ENGAGE_API_KEY", ADMIN_KEY)]);
        assert!(output.code == 1 && output.stderr.contains("not_found") && output.stderr.contains("n9"), "{}", output.stderr);
    }
}

#[tokio::test]
async fn dry_runs_reject_the_last_node() {
    let api = Api::admin(common());
    api.post("/v1/cluster/nodes/n1/drain?dry_run=true", &serde_json::json!({})).await.problem(409, "last_node");
    api.delete("/v1/cluster/nodes/n1?dry_run=true").await.problem(409, "last_node");
}

#[test]
fn join_checks_its_secrets_before_connecting() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let data = folder.path().join("data");
    let environment = [("ENGAGE_NODE__DATA_DIR", data.to_str().expect("a UTF-8 path"))];
    let output = run(&["join", "127.0.0.1:1"], &environment);
    assert!(
        output.code == 1 && output.stderr.contains("cluster.secret is missing") && output.stderr.contains("--secrets"),
        "{}",
        output.stderr
    );
    let output = run(&["join", "127.0.0.1:1", "--secrets", "/nowhere/secrets.toml"], &environment);
    assert!(output.code == 1 && output.stderr.contains("secrets.toml does not exist"), "{}", output.stderr);
    assert!(!data.exists(), "no data directory was created");
    assert_eq!(run(&["join", "nowhere"], &environment).code, 2);
}

#[test]
fn status_ends_with_a_health_summary() {
    let output = run(&["status", "--url", &common().url()], &[("ENGAGE_API_KEY", ADMIN_KEY)]);
    assert!(
        output.code == 0 && output.stdout.contains("LAG") && output.stderr.contains("every shard has a leader"),
        "{} {}",
        output.stdout,
        output.stderr
    );
}

#[test]
fn status_reports_that_a_new_cluster_has_switched() {
    let status = |options: &[&str]| run(&[&["status", "--url", &common().url(), "--key", ADMIN_KEY], options].concat(), &[]);
    let json: serde_json::Value = serde_json::from_str(&status(&["--json"]).stdout).expect("JSON on stdout");
    assert_eq!(json["formats"]["switched"], true, "{json}");
    let release = json["formats"]["oldest_release"].as_str().expect("a release");
    let text = status(&[]).stderr;
    assert!(text.contains(&format!("formats: switched; releases before {release} cannot read the data")), "{text}");
}
