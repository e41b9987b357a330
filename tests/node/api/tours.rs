//! A tour's summary and warnings.

use serde_json::{Value, json};

use super::responses::start_survey;
use crate::support::api::encode;
use crate::support::fresh;
use crate::support::survey::Survey;

/// Starts a tour with two stops, which records them. Its campaign was a survey first.
pub(super) async fn start_tour() -> Survey {
    let tour = start_survey().await;
    tour.put_payload(&json!({"kind": "tour", "record_stops": true, "stops": [{"title": "A", "optional": true}, {"title": "B"}]})).await;
    tour
}

#[tokio::test]
async fn summary_counts_where_users_leave_or_miss_a_target() {
    let tour = start_tour().await;
    for (plan, step, stops, is_dismissed) in [
        ("pro", 2, json!(["seen", "seen"]), false),
        ("pro", 2, json!([null, "missing"]), false),
        ("pro", 1, json!(["seen"]), false),
        ("free", 0, json!(["seen"]), true),
        ("free", 0, json!(["skipped", "seen"]), true),
        ("free", 0, json!([7, "made up", "seen"]), false),
        ("free", 0, json!("made up"), false),
    ] {
        let (mut device, offer) = tour.offer_to(&tour.user(&fresh("ann")).with("plan", json!(plan))).await;
        device.ack_with_data(&offer, step, &json!({"$stops": stops})).await;
        if is_dismissed {
            device.dismiss(&offer).await;
        }
    }

    let stop = |[seen, missing, skipped, left, open]: [u64; 5]| json!({"seen": seen, "missing": missing, "skipped": skipped, "left": left, "open": open});
    let summary = tour.get("/summary?by=plan").await.ok(200);
    let (free, pro) = (&summary["groups"][0], &summary["groups"][1]);
    assert_eq!(free["responses"], 4);
    assert_eq!(free["tour"], json!({"users": 3, "completed": 0, "dismissed": 2, "stops": [stop([1, 0, 1, 1, 0]), stop([1, 0, 0, 1, 0])]}));
    assert_eq!(pro["tour"], json!({"users": 3, "completed": 2, "dismissed": 0, "stops": [stop([2, 0, 0, 0, 0]), stop([1, 1, 0, 0, 1])]}));
    let missed = tour.get(&format!("/summary?match={}", encode(r#"{"answer.$stops":"missing"}"#))).await.ok(200);
    assert_eq!(missed["groups"][0]["tour"]["users"], 1);
    assert_eq!(tour.get("/summary?to=1").await.ok(200)["groups"][0]["tour"]["users"], 0);
    assert_eq!(start_survey().await.get("/summary").await.ok(200)["groups"][0]["tour"], Value::Null);
}

#[tokio::test]
async fn page_that_next_cannot_open_warns() {
    let payload = json!({"kind": "tour", "stops": [{"title": "A"}, {"title": "B", "where": "/pages/*/edit"}]});
    let warnings = start_survey().await.put_payload(&payload).await["warnings"].to_string();
    assert!(warnings.contains("`engagement.payload.stops[1].where` has a wildcard, so Next cannot open this page"), "{warnings}");
}
