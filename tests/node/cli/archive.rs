//! `engage campaign archive`, and recovering from a full ledger with it.

use serde_json::{Value, json};

use super::campaign_files::{campaign, status, try_campaign};
use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::node::ADMIN_KEY;
use crate::support::runner::run_on_terminal;
use crate::support::{fresh, wait};

#[test]
fn archive_asks_on_a_terminal() {
    let node = dedicated(&[]);
    let archive = |id: &str, options: &[&str], answer: &str| {
        run_on_terminal(&[&["campaign", "archive", id, "--url", &node.url(), "--key", ADMIN_KEY], options].concat(), answer)
    };
    for id in ["asked", "forced"] {
        campaign(&node, &["put", id, "--payload", "1", "--everyone"]);
    }
    let declined = archive("asked", &[], "n\n");
    assert!(declined.code == 1 && declined.stdout.contains("permanently"), "{}", declined.stdout);
    assert_eq!(status(&node, "asked")["state"], "running");
    for archived in [archive("asked", &[], "y\n"), archive("forced", &["--yes"], "")] {
        assert!(archived.code == 0 && archived.stdout.contains("archived at 2"), "{}", archived.stdout);
    }
}

#[test]
fn archived_campaign_is_marked_and_treated_as_ended() {
    let (node, directory) = (dedicated(&[]), tempfile::tempdir().unwrap());
    let dir = directory.path().to_str().unwrap();
    for id in ["edited", "same"] {
        campaign(&node, &["put", id, "--payload", "1", "--everyone"]);
    }
    campaign(&node, &["export", dir]);
    std::fs::write(directory.path().join("edited.json"), r#"{"engagement": {"payload": 2}, "audience": "everyone"}"#).unwrap();
    for id in ["edited", "same"] {
        campaign(&node, &["archive", id]);
    }
    assert_eq!(campaign(&node, &["diff", dir, "--check"]), "edited: to skip\nsame: to skip\n");
    assert_eq!(campaign(&node, &["apply", dir]), "edited: skipped\nsame: skipped\n");
    assert_eq!(campaign(&node, &["export", dir, "--json"]), "[]\n");

    let archived = status(&node, "edited");
    assert!(archived["state"] == "ended" && archived["archived_at"].is_u64() && archived["deleted_at"].is_null(), "{archived}");
    assert_eq!(campaign(&node, &["list"]).lines().filter(|line| line.ends_with(" archived")).count(), 2);
    assert_eq!(try_campaign(&node, &["archive", "unknown"]).code, 1);
}

/// Returns the detail of the health problem with this code.
async fn problem(api: &Api, code: &str) -> Option<String> {
    let cluster = api.get("/v1/cluster").await.ok(200);
    let problems: &[Value] = cluster["health"]["problems"].as_array().expect("a list of problems");
    problems.iter().find(|problem| problem["code"] == code).map(|problem| problem["detail"].to_string())
}

#[tokio::test]
#[ignore = "slow"]
async fn archiving_the_named_campaign_restores_deliveries() {
    let node = dedicated(&[("limits.ledger_bytes_per_shard", "1MiB"), ("buffer.max_bytes", "64KiB")]);
    let api = Api::admin(&node);
    campaign(&node, &["put", "old", "--payload", "1", "--everyone"]);
    // Their records take more than 1% of the limit.
    let users: Vec<String> = (0..100).map(|number| format!("user-{number}")).collect();
    for user in &users {
        let mut device = Device::connect(&node, user, "phone").await;
        let offers = device.offers_until_caught_up().await;
        device.ack(&offers[0], 1).await;
        device.close().await;
    }
    for user in &users {
        api.until_disconnected(user).await;
    }
    campaign(&node, &["end", "old"]);
    let mut connected = Device::connect(&node, "ann", "phone").await;
    connected.expect("caught_up").await;

    for payload in [json!("x".repeat(15_000)), json!("x".repeat(1_000)), json!(1)] {
        let filler = json!({"id": "filler", "payload": payload});
        let rejected = loop {
            let response = api.publish(&fresh("user"), &filler).await;
            if response.status >= 300 {
                break response.problem(507, "buffer_full");
            }
        };
        assert!(rejected["detail"].to_string().contains("archive ended campaigns"), "{rejected}");
    }
    campaign(&node, &["put", "waiting", "--payload", "2", "--everyone"]);
    for code in ["ledger_full", "ledger_nearly_full"] {
        let detail = wait::until(code, || problem(&api, code)).await;
        assert!(detail.contains("are `old`;") && detail.contains("`engage campaign archive ID`"), "{detail}");
    }
    assert_eq!(api.metric(r#"engage_health_problem{code="ledger_full"}"#).await, 1.0);
    assert_eq!(api.metric("engage_health").await, 2.0, "a full ledger is an outage");
    assert_eq!(status(&node, "waiting")["blocked_by"], "ledger");
    connected.assert_silent().await;

    campaign(&node, &["archive", "old"]);
    assert_eq!(connected.expect("offer").await["id"], "waiting");
    wait::until("the ledger is no longer full", || async { problem(&api, "ledger_full").await.is_none().then_some(()) }).await;
    assert_eq!(status(&node, "old")["totals"]["completed"], 100);
}
