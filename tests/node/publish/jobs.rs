//! `expires_at` and withdrawals before the publish, for jobs that are late, repeated or out of order.

use engage::client::{self, Publish, Published, PublishedOrExpired};
use engage::util::clock;
use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::{Api, engagement, engagements};
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::node::PUBLISH_KEY;

const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 86_400_000;

fn job(id: &str, expires_at: u64) -> Value {
    json!({"id": id, "payload": {"kind": "toast", "title": "Your card was declined"}, "expires_at": expires_at})
}

fn with(mut job: Value, fields: &Value) -> Value {
    job.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    job
}

#[tokio::test]
async fn late_job_is_expired_on_every_route() {
    let (api, user, now) = (Api::publisher(common()), fresh("user"), clock::wall_ms());
    let late = job("late", now - MINUTE_MS);
    assert_eq!(api.publish(&user, &late).await.ok(200), json!({"user": user, "id": "late", "status": "expired"}));
    assert_eq!(api.post(&format!("{}?dry_run=true", engagements(&user)), &late).await.ok(200)["status"], "expired");
    let shared = api.post("/v1/engagements", &json!({"users": [user], "engagement": late})).await.ok(200);
    assert_eq!(shared["results"], json!([{"user": user, "id": "late", "status": "expired"}]));

    let items = [late, job("due", now + DAY_MS)].map(|job| with(job, &json!({"user": user})));
    let results = api.post("/v1/engagements", &json!({"items": items})).await.ok(200)["results"].take();
    assert_eq!((&results[0]["status"], &results[1]["status"]), (&json!("expired"), &json!("queued")));
    api.get(&engagement(&user, "late")).await.problem(404, "not_found");
}

#[tokio::test]
async fn urgent_job_ends_at_its_time_and_its_retry_is_a_duplicate() {
    let (api, user, expires_at) = (Api::publisher(common()), fresh("user"), clock::wall_ms() + 4 * MINUTE_MS);
    let prompt = with(job("x", expires_at), &json!({"priority": 100}));
    assert_eq!(api.queue(&user, &prompt).await["warnings"], Value::Null);
    let offer = Device::connect(common(), &user, "phone").await.offers_until_caught_up().await.remove(0);
    assert_eq!(offer["urgent"], true);
    assert_eq!(offer["at"].as_u64().unwrap() + offer["ttl_ms"].as_u64().unwrap(), expires_at);
    assert_eq!(api.publish(&user, &prompt).await.ok(200)["status"], "duplicate");
    api.publish(&user, &with(prompt, &json!({"expires_at": expires_at + 1}))).await.problem(409, "different_engagement");
}

#[tokio::test]
async fn impossible_time_is_rejected() {
    let (api, user, now) = (Api::publisher(common()), fresh("user"), clock::wall_ms());
    for (fields, cause) in [
        (json!({"expires_at": now / 1_000}), "looks like seconds"),
        (json!({"expires_at": now + 367 * DAY_MS}), "in the future"),
        (json!({"not_before": now + DAY_MS}), "must be after `not_before`"),
        (json!({"mode": "fire_and_forget"}), "fire_and_forget"),
    ] {
        let problem = api.publish(&user, &with(job("x", now + DAY_MS), &fields)).await.problem(400, "bad_request");
        assert!(problem["field"] == "expires_at" && problem["detail"].as_str().unwrap().contains(cause), "{problem}");
    }
}

#[tokio::test]
async fn time_that_has_no_effect_gets_a_warning() {
    let (api, user, end) = (Api::publisher(common()), fresh("user"), clock::wall_ms() + 3 * DAY_MS);
    let warnings = async |id: &str, fields: Value| api.publish(&user, &with(job(id, end), &fields)).await.json()["warnings"].to_string();
    assert_eq!(warnings("long", json!({"unseen_after": "2d", "ttl": "4d"})).await, "null");
    assert!(warnings("short", json!({"unseen_after": "4d"})).await.contains("`expires_at` comes first"));
    for revision in [1, 2] {
        assert_eq!(warnings("revised", json!({"revision": revision})).await, "null");
    }
    for (revision, moved) in [(3, end - 1), (4, end + 1)] {
        let warning = warnings("revised", json!({"revision": revision, "expires_at": moved})).await;
        assert!(warning.contains(&format!("still ends at {end}")), "{warning}");
    }
}

#[tokio::test]
async fn withdrawal_overtakes_its_publish_only_if_it_asks_to() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let path = |value: &str| format!("{}?before_publish={value}", engagement(&user, "x"));
    api.delete(&path("false")).await.problem(404, "not_found");
    api.delete(&path("yes")).await.problem(400, "bad_request");
    assert_eq!(api.delete(&path("true")).await.ok(200), json!({"state": "withdrawn", "reason": "publisher", "step": 0}));
    assert_eq!(api.delivery(&user, "x").await["state"], "withdrawn");

    let published = api.publish(&user, &job("x", clock::wall_ms() + DAY_MS)).await.ok(200);
    assert_eq!((&published["status"], &published["state"]), (&json!("duplicate"), &json!("withdrawn")));
    Device::connect_idle(common(), &user, "phone").await;
}

#[tokio::test]
async fn rust_client_publishes_and_withdraws_jobs() {
    let (api, user) = (client::Api::new(&common().url(), Some(PUBLISH_KEY)).unwrap(), fresh("user"));
    let (job, past) = (Publish::new("x", json!(1)), clock::wall_ms() - MINUTE_MS);
    assert!(matches!(api.publish_until(&user, &job, past).await.unwrap(), PublishedOrExpired::Expired { .. }));
    assert!(api.withdraw(&user, "x").await.unwrap_err().to_string().contains("`before_publish`"));
    assert_eq!(api.withdraw_before_publish(&user, "x").await.unwrap().state, "withdrawn");
    assert!(matches!(api.publish_until(&user, &job, past).await.unwrap(), PublishedOrExpired::Published(Published::Duplicate { .. })));
}
