//! A checklist's ticks, summary and warnings.

use serde_json::{Value, json};

use super::responses::start_survey;
use super::targeting::{Campaign, set_attributes};
use crate::nodes::common;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::survey::Survey;

fn checklist(items: &Value) -> Value {
    json!({"kind": "engage.checklist", "title": "Get started", "items": items})
}

async fn counts(campaign: &Survey) -> [Value; 2] {
    let summary = campaign.get("/summary").await.ok(200);
    ["team", "report"].map(|id| summary["groups"][0]["questions"][id]["count"].clone())
}

#[tokio::test]
async fn ticks_follow_the_user_and_are_counted_by_item() {
    let campaign = start_survey().await;
    let mut spec = campaign.spec(1);
    let (team, report) = (json!({"id": "team", "text": "Invite", "done": "{{has_team}}"}), json!({"id": "report", "text": "Report"}));
    (spec["engagement"]["payload"], spec["personalize"]) = (checklist(&json!([team, report])), json!(["has_team"]));
    campaign.put(&spec).await.ok(200);

    let ann = campaign.user(&fresh("ann")).with("has_team", json!("true"));
    assert_eq!(campaign.respond(&ann, 0, &json!({"team": true})).await["state"], "shown");
    let (mut device, offer) = campaign.offer_to(&ann).await;
    assert_eq!((&offer["data"], &offer["payload"]["items"][0]["done"]), (&json!({"team": true}), &json!("true")));
    assert_eq!(device.ack_with_data(&offer, 1, &json!({"team": true, "report": true})).await["state"], "completed");
    campaign.respond(&campaign.user(&fresh("bob")), 0, &json!({"report": true})).await;
    assert_eq!(counts(&campaign).await, [json!(1), json!(2)]);

    spec["engagement"]["payload"]["title"] = json!("Welcome");
    campaign.put(&spec).await.ok(200);
    campaign.respond(&campaign.user(&fresh("eve")), 0, &json!({"report": true})).await;
    spec["engagement"]["payload"]["items"] = json!([report]);
    campaign.put(&spec).await.ok(200);
    assert_eq!(counts(&campaign).await, [json!(1), json!(3)], "a removed item keeps its ticks");
    let csv = campaign.csv("/responses").await;
    assert!(csv.contains(",at,report,") && csv.contains(",team,"), "{csv}");
}

#[tokio::test]
async fn items_that_cannot_be_ticked_warn() {
    let (campaign, automatic, requestable) = (start_survey().await, start_survey().await, start_survey().await);
    let mut spec = requestable.spec(1);
    spec["on_request"] = json!("once");
    spec["audience"]["tags"]["survey"] = json!([campaign.id, requestable.id]);
    requestable.put(&spec).await.ok(200);
    let items = json!([
        {"id": "a", "text": "A", "done": "{{has_team}}"},
        {"id": "b", "text": "B", "request": requestable.id},
        {"id": "c", "text": "C", "request": automatic.id},
        {"id": "d", "text": "D", "request": fresh("missing")},
    ]);
    let warnings = campaign.put_payload(&checklist(&items)).await["warnings"].to_string();
    for expected in ["items[0].done` has the placeholder", "items[2].request` names", "`on_request`", "items[3].request` names"] {
        assert!(warnings.contains(expected), "{warnings}");
    }
    assert!(!warnings.contains("items[1]"), "{warnings}");
}

#[tokio::test]
async fn item_warns_if_its_campaign_has_a_narrower_audience() {
    let (campaign, tour) = (start_survey().await, start_survey().await);
    let (own, is_new) = (json!({"test": campaign.id}), json!({"signed_up": {"$newerThan": "7d"}}));
    for (of_checklist, of_tour, is_warned) in [
        (json!({"match": own}), json!({"match": own}), false),
        (json!({"match": {"$and": [own, is_new]}}), json!({"match": own}), false),
        (json!({"match": own}), json!({"match": {"$and": [own, is_new]}}), true),
        (json!({"match": {"$or": [own, {"test": tour.id}]}}), json!({"match": own}), true),
        (json!({"tags": {"survey": [campaign.id, tour.id]}}), json!({"tags": {"survey": [tour.id]}}), true),
    ] {
        let mut spec = tour.spec(1);
        (spec["on_request"], spec["audience"]) = (json!("once"), of_tour.clone());
        tour.put(&spec).await.ok(200);
        let payload = checklist(&json!([{"id": "tour", "text": "Take the tour", "request": tour.id}]));
        let warnings =
            campaign.put(&json!({"engagement": {"payload": payload}, "audience": of_checklist})).await.ok(200)["warnings"].take();
        assert_eq!(warnings.to_string().contains("narrower"), is_warned, "{of_checklist} opens {of_tour}: {warnings}");
    }
}

#[tokio::test]
async fn deleting_a_requested_campaign_names_its_checklists() {
    let tour = start_survey().await;
    let requesting = |id: &str| checklist(&json!([{"id": "tour", "text": "Take the tour", "request": id}]));
    let (plain, in_variant, ended, unrelated) = (start_survey().await, start_survey().await, start_survey().await, start_survey().await);
    plain.put_payload(&requesting(&tour.id)).await;
    unrelated.put_payload(&requesting(&ended.id)).await;
    ended.put_payload(&requesting(&tour.id)).await;
    ended.patch(&json!({"ended": true})).await.ok(200);
    let mut spec = in_variant.spec(1);
    spec["engagement"]["payload"] = checklist(&json!([{"id": "tour", "text": "Read the guide"}]));
    spec["variants"] = json!([{"id": "a", "weight": 1}, {"id": "b", "weight": 1, "payload": requesting(&tour.id)}]);
    in_variant.put(&spec).await.ok(200);

    for change in ["paused", "ended", "archived"] {
        assert!(tour.patch(&json!({change: true})).await.ok(200)["warnings"].is_null());
    }
    let warnings = tour.delete().await.ok(200)["warnings"].take();
    assert_eq!(warnings.as_array().map(Vec::len), Some(2), "{warnings}");
    for checklist in [&plain, &in_variant] {
        assert!(warnings.to_string().contains(&format!("`{}`", checklist.id)), "{warnings}");
    }
    assert!(plain.delete().await.ok(200)["warnings"].is_null());
}

#[tokio::test]
async fn attribute_ticks_an_open_checklist() {
    let items = json!(["early", "late", "never"].map(|id| json!({"id": id, "text": id, "done": format!("{{{{{id}}}}}")})));
    let campaign = Campaign::start(json!({"engagement": {"payload": checklist(&items)}, "personalize": ["early", "late", "never"]})).await;
    let user = campaign.user().await;
    let mut device = Device::connect(common(), &user, "phone").await;
    let offer = device.offers_until_caught_up().await.remove(0);
    set_attributes(&campaign.api, &user, &json!({"early": true})).await.ok(200);
    assert_eq!(campaign.get().await["responses"], 0, "an unseen checklist has no response");

    device.ack(&offer, 0).await;
    assert_eq!(device.expect("progress").await["data"], json!({"early": true}));
    set_attributes(&campaign.api, &user, &json!({"early": false, "late": "true", "never": "no"})).await.ok(200);
    assert_eq!(device.expect("progress").await["data"], json!({"early": true, "late": true}));
}
