//! A publish that does not do what it asked for gets a warning. An ordinary publish and its retry get none.

use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::{Api, engagement, engagements};
use crate::support::device::Device;
use crate::support::fresh;

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;

/// A new user, and a publisher of the engagement `x` to that user.
struct Recipient {
    api: Api,
    user: String,
}

impl Recipient {
    fn new() -> Recipient {
        Recipient { api: Api::publisher(common()), user: fresh("user") }
    }

    async fn publish(&self, fields: Value) -> Value {
        self.api.publish(&self.user, &with_id(fields)).await.json()
    }

    async fn connect(&self) -> Device {
        Device::connect(common(), &self.user, "d1").await
    }

    /// Connects a device that shows the pending offer.
    async fn show(&self) -> Device {
        let mut device = self.connect().await;
        let offers = device.offers_until_caught_up().await;
        device.ack(&offers[0], 0).await;
        device
    }

    async fn withdraw(&self) {
        self.api.delete(&engagement(&self.user, "x")).await.ok(200);
    }

    async fn reset(&self) {
        self.api.post(&format!("{}/reset", engagement(&self.user, "x")), &json!({})).await.ok(200);
    }
}

fn with_id(mut fields: Value) -> Value {
    fields["id"] = json!("x");
    fields
}

async fn server_time() -> u64 {
    Device::connect_idle(common(), &fresh("clock"), "d1").await.server_time().await
}

#[track_caller]
fn assert_warns(response: &Value, status: &str, text: &str) {
    assert_eq!(response["status"], status, "{response}");
    assert_eq!(response["warnings"].as_array().map(Vec::len), Some(1), "{response}");
    assert!(response["warnings"][0].as_str().is_some_and(|warning| warning.contains(text)), "{response}");
}

#[track_caller]
fn assert_no_warning(response: &Value, status: &str) {
    assert_eq!((response["status"].as_str(), response.get("warnings")), (Some(status), None), "{response}");
}

#[tokio::test]
async fn revision_of_a_settled_delivery_warns() {
    for (first, next_revision) in [
        (json!({"payload": "10 %"}), 1),
        (json!({"payload": "10 %", "revision": 1}), 2),
        (json!({"payload": "10 %", "revision": 1_700_000_000}), 1_700_000_001),
    ] {
        let ann = Recipient::new();
        assert_no_warning(&ann.publish(first.clone()).await, "queued");
        assert_no_warning(&ann.publish(first.clone()).await, "duplicate");
        ann.show().await;
        assert_no_warning(&ann.publish(first).await, "duplicate");
        let revised = ann.publish(json!({"payload": "60 %", "revision": next_revision})).await;
        assert_warns(&revised, "duplicate", "has already settled");
    }
}

#[tokio::test]
async fn retry_of_the_last_revision_does_not_warn_after_it_has_settled() {
    let ann = Recipient::new();
    let (original, revised) = (json!({"payload": "10 %"}), json!({"payload": "60 %", "revision": 2}));
    assert_no_warning(&ann.publish(original.clone()).await, "queued");
    assert_no_warning(&ann.publish(revised.clone()).await, "updated");
    ann.show().await;
    assert_no_warning(&ann.publish(revised).await, "duplicate");
    assert_no_warning(&ann.publish(original).await, "duplicate");
}

#[tokio::test]
async fn revisions_of_an_open_delivery_do_not_warn() {
    let ann = Recipient::new();
    let progress = |revision: u64| json!({"payload": revision, "revision": revision, "settle_on": "completed"});
    assert_no_warning(&ann.publish(progress(1)).await, "queued");
    let _device = ann.show().await;
    for (revision, status) in [(3, "updated"), (3, "duplicate"), (2, "duplicate")] {
        assert_no_warning(&ann.publish(progress(revision)).await, status);
    }
}

#[tokio::test]
async fn revision_warns_if_one_device_has_settled() {
    let ann = Recipient::new();
    let tip = |revision: u64| json!({"payload": revision, "revision": revision, "scope": "device"});
    assert_no_warning(&ann.publish(tip(2)).await, "queued");
    ann.show().await;
    assert_no_warning(&ann.publish(tip(2)).await, "duplicate");
    assert_warns(&ann.publish(tip(3)).await, "updated", "does not reach the devices");
}

#[tokio::test]
async fn revision_that_moves_the_start_warns() {
    let ann = Recipient::new();
    let start = server_time().await + 2 * HOUR_MS;
    let reminder = |revision: u64, not_before: u64| json!({"payload": revision, "revision": revision, "not_before": not_before});
    assert_no_warning(&ann.publish(reminder(1, start)).await, "queued");
    for (revision, moved) in [(2, start + HOUR_MS), (3, start - HOUR_MS), (4, 0)] {
        assert_warns(&ann.publish(reminder(revision, moved)).await, "updated", &format!("still starts at {start}"));
    }
    assert_no_warning(&ann.publish(reminder(5, start)).await, "updated");
    assert_no_warning(&ann.publish(reminder(5, start)).await, "duplicate");
    assert_no_warning(&ann.publish(json!({"payload": 6, "revision": 6})).await, "updated");

    ann.reset().await;
    assert_no_warning(&ann.publish(reminder(7, start + HOUR_MS)).await, "queued");
    assert_eq!(ann.api.delivery(&ann.user, "x").await["waits_until"], start + HOUR_MS, "the hint works");
}

#[tokio::test]
async fn revision_of_a_due_delivery_warns_only_about_a_future_start() {
    let now = server_time().await;
    for is_offered in [false, true] {
        let ann = Recipient::new();
        let _device = if is_offered { Some(Device::connect_idle(common(), &ann.user, "d1").await) } else { None };
        let reminder = |revision: u64, not_before: u64| json!({"payload": revision, "revision": revision, "not_before": not_before});
        assert_no_warning(&ann.publish(reminder(1, now - HOUR_MS)).await, "queued");
        assert_no_warning(&ann.publish(reminder(2, now - HOUR_MS)).await, "updated");
        assert_no_warning(&ann.publish(reminder(3, 0)).await, "updated");
        assert_warns(&ann.publish(reminder(4, now + HOUR_MS)).await, "updated", "is already due");
    }
}

#[tokio::test]
async fn revision_moves_a_device_scoped_start_only_until_a_device_connects() {
    let ann = Recipient::new();
    let start = server_time().await + HOUR_MS;
    let tip = |revision: u64| json!({"payload": 1, "revision": revision, "scope": "device", "not_before": start + revision});
    assert_no_warning(&ann.publish(tip(1)).await, "queued");
    assert_no_warning(&ann.publish(tip(2)).await, "updated");
    let _device = Device::connect_idle(common(), &ann.user, "d1").await;
    assert_warns(&ann.publish(tip(3)).await, "updated", &format!("still starts at {}", start + 2));
}

#[tokio::test]
async fn start_is_compared_under_the_merged_id() {
    let (visitor, user) = (Recipient::new(), fresh("user"));
    let start = server_time().await + HOUR_MS;
    let reminder = |revision: u64, not_before: u64| json!({"payload": revision, "revision": revision, "not_before": not_before});
    assert_no_warning(&visitor.publish(reminder(1, start)).await, "queued");
    let alias = json!({"userId": user, "previousId": visitor.user});
    assert_eq!(visitor.api.post("/v1/alias", &alias).await.ok(200)["accepted"], 1);
    assert_no_warning(&visitor.publish(reminder(2, start)).await, "updated");
    assert_warns(&visitor.publish(reminder(3, start + 1)).await, "updated", &format!("still starts at {start}"));
}

#[tokio::test]
async fn publish_after_a_withdrawal_warns_until_a_reset() {
    for body in [json!({"payload": 1}), json!({"payload": 1, "revision": 2}), json!({"payload": 1, "scope": "device"})] {
        let ann = Recipient::new();
        assert_no_warning(&ann.publish(body.clone()).await, "queued");
        ann.withdraw().await;
        assert_warns(&ann.publish(body.clone()).await, "duplicate", "withdrawn");
        ann.reset().await;
        assert_no_warning(&ann.publish(body).await, "queued");
    }
}

#[tokio::test]
async fn schedule_warns_if_the_wait_uses_up_the_lifetime() {
    let now = server_time().await;
    for (wait_minutes, mut body, cause) in [
        (24 * 60 - 2, json!({"window": "24h"}), Some("leaves only 2m to deliver the engagement; hint: the `window`")),
        (7 * 24 * 60 - 30, json!({"window": "7d"}), Some("leaves only 30m")),
        (58, json!({"ttl": "1h"}), Some("hint: the `ttl`")),
        (22 * 60, json!({"window": "24h"}), None),
        (24 * 60 - 2, json!({}), None),
        (24 * 60 - 2, json!({"window": "2d"}), None),
        (24 * 60 - 2, json!({"window": "forever"}), None),
        (1, json!({"window": "3m", "priority": 100}), None),
        (30, json!({"ttl": "45m"}), None),
        (0, json!({"ttl": "2m"}), None),
    ] {
        let ann = Recipient::new();
        body["payload"] = json!(1);
        body["not_before"] = json!(now + wait_minutes * MINUTE_MS);
        let response = ann.publish(body.clone()).await;
        match cause {
            Some(cause) => assert_warns(&response, "queued", cause),
            None => assert_no_warning(&response, "queued"),
        }
        assert_no_warning(&ann.publish(body).await, "duplicate");
    }
}

#[tokio::test]
async fn bulk_publish_and_dry_run_have_the_same_warnings() {
    let now = server_time().await;
    let [settled, scheduled, withdrawn, new, retried] = std::array::from_fn(|_| Recipient::new());
    for recipient in [&settled, &withdrawn, &retried] {
        recipient.publish(json!({"payload": 1})).await;
    }
    settled.show().await;
    withdrawn.withdraw().await;
    scheduled.publish(json!({"payload": 1, "not_before": now + HOUR_MS})).await;
    let cases = [
        (&settled, json!({"payload": 2, "revision": 1}), "duplicate", "has already settled"),
        (&scheduled, json!({"payload": 2, "revision": 1, "not_before": now + 2 * HOUR_MS}), "updated", "still starts at"),
        (&withdrawn, json!({"payload": 1}), "duplicate", "withdrawn"),
        (&new, json!({"payload": 1, "not_before": now + 58 * MINUTE_MS, "window": "1h"}), "queued", "leaves only"),
    ];
    let mut items = Vec::new();
    for (recipient, fields, status, text) in &cases {
        let mut body = with_id(fields.clone());
        let predicted = recipient.api.post(&format!("{}?dry_run=true", engagements(&recipient.user)), &body).await;
        assert_warns(&predicted.json(), status, text);
        body["user"] = json!(recipient.user);
        items.push(body);
    }
    items.push(json!({"user": retried.user, "id": "x", "payload": 1}));

    let response = retried.api.post("/v1/engagements", &json!({"items": items})).await.ok(200);
    for (index, (_, _, status, text)) in cases.iter().enumerate() {
        assert_warns(&response["results"][index], status, text);
    }
    assert_no_warning(&response["results"][cases.len()], "duplicate");
}
