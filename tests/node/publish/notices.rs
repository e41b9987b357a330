//! Fire-and-forget notices, which are sent once and reported in the feed, but never buffered.

use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::{Api, engagement, engagements};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::{fresh, keys, wait, words};

fn notice_to(targets: &str) -> Value {
    json!({"id": "flash", "payload": {"text": "now"}, "mode": "fire_and_forget", "targets": targets})
}

#[tokio::test]
async fn notice_is_sent_once_and_reports_the_device_count() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let mut device = Device::connect_idle(common(), &user, "d1").await;
    let sent = api.publish(&user, &notice_to("active")).await.ok(202);
    assert_eq!((&sent["status"], &sent["devices"]), (&json!("sent"), &json!(1)));
    let notice = device.expect("notice").await;
    assert_eq!(keys(&notice), words("type id payload at"));
    assert_eq!((&notice["id"], &notice["payload"]), (&json!("flash"), &json!({"text": "now"})));
    device.assert_silent().await;
    device.close().await;
    Device::connect_idle(common(), &user, "d1").await;
}

#[tokio::test]
async fn notice_without_a_connected_device_is_dropped() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    assert_eq!(api.publish(&user, &notice_to("all")).await.ok(202)["devices"], 0);
    Device::connect_idle(common(), &user, "d1").await;
    api.get(&engagement(&user, "flash")).await.problem(404, "not_found");
    let list = api.get(&engagements(&user)).await.ok(200);
    assert_eq!(list["deliveries"], json!([]));
}

#[tokio::test]
async fn notice_to_all_reaches_hidden_devices() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let mut visible = Device::connect_idle(common(), &user, "d1").await;
    let mut hidden = Hello::new(&user, "d2").hidden().connect(common()).await;
    hidden.expect("caught_up").await;
    assert_eq!(api.publish(&user, &notice_to("all")).await.ok(202)["devices"], 2);
    visible.expect("notice").await;
    hidden.expect("notice").await;
}

#[tokio::test]
async fn notice_to_active_reaches_only_the_active_device() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let mut older = Device::connect_idle(common(), &user, "d1").await;
    let mut newer = Device::connect_idle(common(), &user, "d2").await;
    assert_eq!(api.publish(&user, &notice_to("active")).await.ok(202)["devices"], 1);
    newer.expect("notice").await;
    older.assert_silent().await;
}

#[tokio::test]
async fn notice_reaches_the_only_device_even_if_hidden() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let mut hidden = Hello::new(&user, "d1").hidden().connect(common()).await;
    hidden.expect("caught_up").await;
    assert_eq!(api.publish(&user, &notice_to("active")).await.ok(202)["devices"], 1);
    hidden.expect("notice").await;
}

#[tokio::test]
async fn notice_appears_in_outcomes_and_metrics() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let sent_before = api.metric("engage_notices_sent_total").await;
    let seen_before = api.metric("engage_notices_seen_total").await;
    let mut device = Device::connect_idle(common(), &user, "d1").await;
    api.publish(&user, &notice_to("active")).await.ok(202);
    device.expect("notice").await;
    device.send(&json!({"type": "seen", "id": "flash"})).await;
    let outcomes = wait::until("the notice was sent and seen", || async {
        let outcomes = api.outcomes_of(&user).await;
        (outcomes.len() >= 2).then_some(outcomes)
    })
    .await;
    let events: Vec<(&str, &str)> =
        outcomes.iter().map(|line| (line["outcome"].as_str().unwrap_or_default(), line["device"].as_str().unwrap_or_default())).collect();
    assert_eq!(events.iter().map(|(outcome, _)| *outcome).collect::<Vec<_>>(), ["notice_sent", "notice_seen"]);
    assert_eq!(events[1].1, "d1", "the outcome names the device: {outcomes:?}");
    assert!(outcomes.iter().all(|line| line["id"] == "flash" && line["window"].is_null()), "{outcomes:?}");
    assert!(api.metric("engage_notices_sent_total").await > sent_before);
    assert!(api.metric("engage_notices_seen_total").await > seen_before);
    device.assert_silent().await;
}

#[tokio::test]
async fn notices_are_not_deduplicated() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let mut device = Device::connect_idle(common(), &user, "d1").await;
    for _ in 0..2 {
        api.publish(&user, &notice_to("active")).await.ok(202);
        device.expect("notice").await;
    }
}

#[tokio::test]
async fn notice_with_a_faulty_view_gets_a_warning() {
    let api = Api::publisher(common());
    let toast = json!({"kind": "toast", "title": "Saved"});
    let cases = [
        (json!(toast.to_string()), Some("encoding it twice")),
        (json!({"kind": "Toast", "title": "Saved"}), Some("payload.kind")),
        (json!({"kind": "toast", "titel": "Saved"}), Some("titel")),
        (toast, None),
    ];
    for (payload, expected) in cases {
        let sent = api.publish(&fresh("u"), &json!({"id": "flash", "payload": payload, "mode": "fire_and_forget"})).await.ok(202);
        match expected {
            Some(text) => assert!(sent["warnings"].to_string().contains(text), "{sent}"),
            None => assert!(sent.get("warnings").is_none(), "{sent}"),
        }
    }
}
