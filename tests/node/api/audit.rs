//! The audit log: which requests are recorded, and what an entry may contain.

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::markers::marker;
use crate::support::node::Node;
use crate::support::wait;

async fn entries(node: &Node) -> Vec<Value> {
    Api::admin(node).get("/v1/audit").await.ok(200)["entries"].as_array().expect("a list of entries").clone()
}

/// Returns each entry as `key action target`, oldest first.
fn lines(entries: &[Value]) -> Vec<String> {
    let line = |entry: &Value| ["key", "action", "target"].map(|field| entry[field].as_str().expect("a string")).join(" ");
    entries.iter().rev().map(line).collect()
}

async fn send(api: &Api, method: Method, path: &str, body: &Value) {
    let response = api.send(api.request(method, path).json(body)).await;
    assert!((200..300).contains(&response.status), "{path}: {response:?}");
}

#[tokio::test]
async fn first_page_of_responses_is_recorded_only_with_names_or_addresses() {
    let node = dedicated(&[]);
    let (admin, reader) = (Api::admin(&node), Api::reader(&node));
    for include in ["topics", "name", "email"] {
        let path = format!("/v1/campaigns/{include}");
        send(&admin, Method::PUT, &path, &json!({"engagement": {"payload": 1}, "audience": "listed"})).await;
        assert_eq!(reader.get(&format!("{path}/responses?limit=1000&include={include}")).await.status, 200);
    }
    let mut exports = lines(&entries(&node).await);
    exports.retain(|line| line.starts_with("reader"));
    assert_eq!(exports, ["reader campaign.export name", "reader campaign.export email"]);
}

#[tokio::test]
async fn changes_are_recorded_and_survive_a_crash() {
    let mut node = dedicated(&[]);
    let (publisher, reader, admin) = (Api::publisher(&node), Api::reader(&node), Api::admin(&node));
    let live = json!({"engagement": {"payload": 1}, "audience": "listed"});
    let draft = json!({"engagement": {"payload": 1}, "audience": "listed", "draft": true});
    let path = "/v1/campaigns/nps";
    send(&publisher, Method::PUT, path, &draft).await;
    send(&publisher, Method::POST, "/v1/campaigns/nps/test", &json!({"user": "ann"})).await;
    send(&admin, Method::PUT, path, &live).await;
    send(&publisher, Method::POST, "/v1/campaigns/nps/users", &json!({"users": ["ann"]})).await;
    send(&publisher, Method::POST, "/v1/campaigns/nps/users", &json!({"users": ["bob"], "undo": true})).await;
    for undo in [false, false, true] {
        send(&publisher, Method::POST, "/v1/campaigns/nps/finished", &json!({"users": ["bob"], "undo": undo})).await;
    }
    for change in [json!({"paused": true}), json!({"paused": false}), json!({"ended": true})] {
        send(&publisher, Method::PATCH, path, &change).await;
    }
    for export in ["responses", "answers", "responses"] {
        reader.get(&format!("/v1/campaigns/nps/{export}")).await.lines();
    }
    publisher.delete(path).await.ok(200);
    assert_eq!(admin.send(admin.request(Method::GET, "/v1/cluster/backup?shard=0").header("x-request-id", "nightly-7")).await.status, 200);

    let before = entries(&node).await;
    let expected = [
        "publisher campaign.create nps",
        "publisher campaign.test nps",
        "admin campaign.launch nps",
        "publisher campaign.add_users nps",
        "publisher campaign.remove_users nps",
        "publisher campaign.mark_finished nps",
        "publisher campaign.unmark_finished nps",
        "publisher campaign.pause nps",
        "publisher campaign.resume nps",
        "publisher campaign.end nps",
        "reader campaign.export nps",
        "publisher campaign.delete nps",
        "admin backup.download shard 0",
    ];
    assert_eq!(lines(&before), expected);
    assert_eq!(json!([before[1]["count"], before[2]["count"]]), json!([1, 3]));
    assert_eq!(before[0]["request_id"], "nightly-7");
    assert_eq!(admin.get("/v1/audit?limit=2").await.ok(200)["entries"], json!(before[..2]));

    node.kill();
    node.start_again();
    assert_eq!(entries(&node).await, before);
}

#[tokio::test]
async fn failures_dry_runs_and_routine_requests_are_not_recorded() {
    let node = dedicated(&[]);
    let admin = Api::admin(&node);
    send(&admin, Method::PUT, "/v1/campaigns/nps", &json!({"engagement": {"payload": 1}, "audience": "listed"})).await;
    Api::reader(&node).delete("/v1/campaigns/nps").await.problem(403, "forbidden");
    admin.delete("/v1/campaigns/unknown").await.problem(404, "not_found");
    admin.post("/v1/campaigns/nps/finished?dry_run=true", &json!({"users": ["ann"]})).await.ok(200);
    let edit = json!({"name": "NPS", "engagement": {"payload": 1}, "audience": "listed"});
    send(&admin, Method::PUT, "/v1/campaigns/nps?dry_run=true", &edit).await;
    admin.get("/v1/campaigns/nps/responses?limit=5").await.lines();
    admin.queue_plain("ann", "welcome").await;
    let outcome = wait::until("an outcome exists", || async { admin.get("/v1/outcomes?limit=1").await.lines().pop() }).await;
    for _ in 0..2 {
        admin.post("/v1/outcomes/readers/etl", &json!({"cursor": outcome["cursor"]})).await.ok(200);
    }
    assert_eq!(admin.delete("/v1/outcomes/readers/etl").await.status, 204);
    assert_eq!(lines(&entries(&node).await), ["admin campaign.create nps", "admin reader.create etl", "admin reader.delete etl"]);
}

#[tokio::test]
async fn erased_user_id_is_not_recorded() {
    let node = dedicated(&[]);
    let (admin, user) = (Api::admin(&node), marker("user"));
    admin.queue_plain(&user, "welcome").await;
    // These parameters have no effect on an export, so they must not hide it.
    let export = admin.request(Method::GET, &format!("/v1/users/{user}/export?dry_run=true&limit=1"));
    assert_eq!(admin.send(export.header("x-request-id", "ticket-12")).await.status, 200);
    let erase = admin.request(Method::DELETE, &format!("/v1/users/{user}")).header("x-request-id", format!("gdpr-{user}"));
    assert_eq!(admin.send(erase).await.status, 204);

    let entries = entries(&node).await;
    assert_eq!(lines(&entries), ["admin user.export user", "admin user.erase user"]);
    assert_eq!((&entries[0]["request_id"], &entries[1]["request_id"]), (&json!("redacted"), &json!("ticket-12")));
    assert!(!json!(entries).to_string().contains(&user), "{entries:?}");
}
