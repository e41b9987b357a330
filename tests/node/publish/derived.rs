//! The defaults that a direct publish takes from its payload, from its open delivery and from its `not_before`.

use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::{Api, engagements};
use crate::support::device::Device;
use crate::support::fresh;

const DAY_MS: u64 = 86_400_000;

fn survey(question_count: usize) -> Value {
    let questions: Vec<Value> =
        (0..question_count).map(|index| json!({"id": format!("q{index}"), "type": "text", "title": "Why?"})).collect();
    json!({"kind": "survey", "questions": questions})
}

#[tokio::test]
async fn prompt_waits_for_its_click() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let payload = json!({"kind": "modal", "title": "Approve the refund?", "buttons": [{"text": "Approve"}, {"text": "Deny"}]});
    assert_eq!(api.queue(&user, &json!({"id": "x", "payload": payload})).await["warnings"], Value::Null);
    let mut device = Device::connect(common(), &user, "phone").await;
    let offer = device.offers_until_caught_up().await.remove(0);
    assert_eq!(device.ack(&offer, 0).await["state"], "shown");
    assert_eq!(device.ack_with_data(&offer, 1, &json!({"button": 1})).await["stored"], true);
}

#[tokio::test]
async fn spelling_out_the_derived_values_is_a_duplicate() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "x", "payload": survey(2)})).await;
    let explicit = json!({"id": "x", "payload": survey(2), "steps": 2, "settle_on": "completed"});
    assert_eq!(api.publish(&user, &explicit).await.ok(200)["status"], "duplicate");
    api.publish(&user, &json!({"id": "x", "payload": survey(2), "steps": 3})).await.problem(409, "different_engagement");
}

#[tokio::test]
async fn revision_inherits_what_it_omits() {
    let api = Api::publisher(common());
    let first_publishes =
        [json!({"payload": survey(2)}), json!({"payload": survey(2), "steps": 1, "settle_on": "shown"}), json!({"payload": 1, "steps": 5})];
    for mut first in first_publishes {
        let user = fresh("user");
        first["id"] = json!("x");
        api.queue(&user, &first).await;
        let steps = api.delivery(&user, "x").await["steps"].take();
        let revision = json!({"id": "x", "payload": survey(3), "revision": 1});
        assert_eq!(api.post(&format!("{}?dry_run=true", engagements(&user)), &revision).await.ok(200)["status"], "updated");
        for expected in ["updated", "duplicate"] {
            assert_eq!(api.publish(&user, &revision).await.ok(200)["status"], expected, "{first}");
        }
        assert_eq!(api.delivery(&user, "x").await["steps"], steps);
        api.publish(&user, &json!({"id": "x", "payload": 2, "revision": 2, "steps": 9})).await.problem(409, "different_engagement");
    }
}

#[tokio::test]
async fn toast_with_a_revision_is_revised_after_it_was_shown() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let toast = |text: &str, revision: u32| json!({"id": "export", "payload": {"kind": "toast", "text": text}, "revision": revision});
    api.queue(&user, &toast("Exporting", 1)).await;
    let mut device = Device::connect(common(), &user, "phone").await;
    let offer = device.offers_until_caught_up().await.remove(0);
    device.ack(&offer, 0).await;
    api.publish(&user, &toast("Export failed", 2)).await.ok(200);
    assert_eq!(device.expect("update").await["payload"]["text"], "Export failed");
}

#[tokio::test]
async fn scheduled_message_lives_for_a_whole_default_window() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let not_before = engage::util::clock::wall_ms() + 30 * DAY_MS;
    let queued = api.queue(&user, &json!({"id": "x", "payload": 1, "not_before": not_before})).await;
    assert_eq!((&queued["closes_at"], &queued["warnings"]), (&json!(not_before + DAY_MS), &Value::Null));
    let queued = api.queue(&user, &json!({"id": "y", "payload": 1, "not_before": not_before, "ttl": "40d"})).await;
    assert!(queued["warnings"].to_string().contains("`ttl` outlasts the default window"), "{queued}");
}
