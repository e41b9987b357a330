//! Stored attributes, audience conditions, percentage rollout and the explanation of who sees a campaign.

use std::collections::BTreeSet;

use jsonwebtoken::Algorithm;
use reqwest::Method;
use serde_json::{Map, Value, json};

use super::responses::start_survey;
use crate::nodes::{common, dedicated};
use crate::support::api::{Api, ApiResponse};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::Node;
use crate::support::survey::columns;
use crate::support::token::{SECRET, seconds_from_now, signed};
use crate::support::{fresh, wait};

/// A campaign for the users whose `test` attribute is its ID, so that tests can share a node.
pub(super) struct Campaign {
    pub api: Api,
    pub id: String,
}

impl Campaign {
    /// Reserves an ID without creating the campaign.
    pub fn new(node: &Node) -> Campaign {
        Campaign { api: Api::admin(node), id: fresh("campaign") }
    }

    /// Creates a campaign on the common node. See [`Campaign::put`] for `settings`.
    pub async fn start(settings: Value) -> Campaign {
        let campaign = Campaign::new(common());
        campaign.put(settings).await.ok(201);
        campaign
    }

    /// Sends a PUT in which `settings` replaces fields of the default body.
    pub async fn put(&self, settings: Value) -> ApiResponse {
        let mut body = json!({"engagement": {"payload": 1, "steps": 2}, "audience": {"match": {"test": self.id}}});
        body.as_object_mut().unwrap().extend(settings.as_object().unwrap().clone());
        self.api.send(self.api.request(Method::PUT, &self.path("")).json(&body)).await
    }

    pub async fn patch(&self, body: Value) {
        self.api.send(self.api.request(Method::PATCH, &self.path("")).json(&body)).await.ok(200);
    }

    pub async fn get(&self) -> Value {
        self.api.get(&self.path("")).await.ok(200)
    }

    pub fn path(&self, suffix: &str) -> String {
        format!("/v1/campaigns/{}{suffix}", self.id)
    }

    /// Returns settings that add `condition` to the default audience.
    fn requiring(&self, mut condition: Value) -> Value {
        condition["test"] = json!(self.id);
        json!({"audience": {"match": condition}})
    }

    /// Creates a user in the default audience.
    pub async fn user(&self) -> String {
        let user = fresh("user");
        set_attributes(&self.api, &user, &json!({"test": self.id})).await.ok(200);
        user
    }

    /// Returns this campaign's entry in a user's explanation, or null if there is none.
    pub async fn explain(&self, user: &str) -> Value {
        let all = self.api.get(&format!("/v1/users/{user}/campaigns")).await.ok(200);
        all["campaigns"].as_array().expect("a list").iter().find(|entry| entry["id"] == self.id).cloned().unwrap_or_default()
    }

    pub async fn reason(&self, user: &str) -> Value {
        self.explain(user).await["reason"].clone()
    }

    pub async fn until_reason(&self, user: &str, reason: &str) {
        wait::until(&format!("the reason is {reason}"), || async { (self.reason(user).await == reason).then_some(()) }).await;
    }
}

pub async fn set_attributes(api: &Api, user: &str, patch: &Value) -> ApiResponse {
    api.send(api.request(Method::PATCH, &format!("/v1/users/{user}/attributes")).json(patch)).await
}

async fn attributes(api: &Api, user: &str) -> Value {
    api.get(&format!("/v1/users/{user}/attributes")).await.ok(200)["attributes"].clone()
}

/// Returns an object with `count` keys.
fn numbered_keys(count: usize) -> Value {
    (0..count).map(|number| (format!("k{number}"), json!(number))).collect::<Map<String, Value>>().into()
}

#[tokio::test]
async fn patch_merges_attributes_and_null_removes_them() {
    let (api, reader, ann) = (Api::publisher(common()), Api::reader(common()), fresh("ann"));
    assert_eq!(attributes(&reader, &ann).await, json!({}));
    let first = json!({"plan": "free", "seats": 3, "ratio": 0.5, "beta": true, "teams": ["a", 2]});
    assert_eq!(set_attributes(&api, &ann, &first).await.ok(200), json!({"user": ann, "attributes": first}));

    let merged = json!({"plan": "pro", "seats": 3, "ratio": 0.5, "teams": ["a", 2]});
    let patch = json!({"plan": "pro", "beta": null, "unknown": null});
    assert_eq!(set_attributes(&api, &ann, &patch).await.ok(200)["attributes"], merged);
    assert_eq!(set_attributes(&reader, &ann, &first).await.status, 403);
    assert_eq!(attributes(&reader, &ann).await, merged);
}

#[tokio::test]
async fn invalid_attributes_change_nothing() {
    let (api, ann) = (Api::publisher(common()), fresh("ann"));
    let full = numbered_keys(64);
    set_attributes(&api, &ann, &full).await.ok(200);
    // The first and last patch exceed a limit only together with the stored attributes.
    for patch in [json!({"k0": "new", "more": 1}), numbered_keys(65), json!({"k0": "x".repeat(5_000)}), json!({"k0": "x".repeat(4_000)})] {
        set_attributes(&api, &ann, &patch).await.problem(413, "too_large");
    }
    for value in [json!({"city": "Oslo"}), json!([[1]])] {
        assert_eq!(set_attributes(&api, &ann, &json!({"k0": "new", "k1": value})).await.problem(400, "bad_request")["field"], "k1");
    }
    set_attributes(&api, &ann, &json!(["plan"])).await.problem(400, "bad_request");
    assert_eq!(attributes(&api, &ann).await, full);
    set_attributes(&api, &ann, &json!({"k0": null, "more": 1})).await.ok(200);
}

#[tokio::test]
async fn attributes_follow_a_merge() {
    let (api, ann, visitor) = (Api::publisher(common()), fresh("ann"), fresh("visitor"));
    set_attributes(&api, &ann, &json!({"plan": "pro"})).await.ok(200);
    set_attributes(&api, &visitor, &json!({"source": "ad"})).await.ok(200);
    api.post(&format!("/v1/users/{ann}/merge"), &json!({"from": visitor})).await.ok(200);
    assert_eq!(attributes(&api, &ann).await, json!({"plan": "pro", "source": "ad"}));
}

#[tokio::test]
async fn attributes_and_counts_are_exported_and_erased() {
    let campaign = Campaign::start(json!({"trigger": {"event": "exported", "count": 3}})).await;
    let (api, ann) = (&campaign.api, campaign.user().await);
    let track = async || api.post(&format!("/v1/users/{ann}/events"), &json!({"event": "exported"})).await.ok(200);
    let export = async || columns(&[api.get(&format!("/v1/users/{ann}/export")).await.ok(200)], &["attributes", "triggers"]);
    track().await;
    track().await;
    assert_eq!(export().await, json!([[{"test": campaign.id}, [{"campaign": campaign.id, "count": 2}]]]));

    assert_eq!(api.delete(&format!("/v1/users/{ann}")).await.status, 204);
    assert_eq!(attributes(api, &ann).await, json!({}));
    track().await;
    assert_eq!(export().await, json!([[{}, [{"campaign": campaign.id, "count": 1}]]]));
}

#[tokio::test]
async fn connected_user_is_offered_once_the_attributes_match() {
    let campaign = Campaign::new(common());
    let condition = json!({"plan": {"$in": ["pro"]}, "seats": {"$gt": 5}, "signed_up": {"$olderThan": "30d"}});
    campaign.put(campaign.requiring(condition)).await.ok(201);
    let ann = campaign.user().await;
    let mut device = Device::connect_idle(common(), &ann, "phone").await;
    let misses = [
        (json!({"plan": "pro", "signed_up": "2020-01-01"}), "seats"),
        (json!({"seats": 5}), "seats"),
        (json!({"seats": 6, "signed_up": "last spring"}), "signed_up"),
    ];
    for (patch, cause) in misses {
        set_attributes(&campaign.api, &ann, &patch).await.ok(200);
        device.assert_silent().await;
        let entry = campaign.explain(&ann).await;
        assert!(entry["reason"] == "audience" && entry["detail"].as_str().unwrap().contains(cause), "{patch}: {entry}");
    }
    set_attributes(&campaign.api, &ann, &json!({"signed_up": "2020-01-01T10:00:00Z"})).await.ok(200);
    assert_eq!(device.expect("offer").await["id"], campaign.id);
}

#[tokio::test]
async fn token_tags_override_stored_attributes() {
    let campaign = Campaign::new(common());
    campaign.put(campaign.requiring(json!({"seats": {"$gt": 5}}))).await.ok(201);
    let ann = campaign.user().await;
    set_attributes(&campaign.api, &ann, &json!({"seats": 9})).await.ok(200);
    let token = |seats: u32, age_s: i64| {
        let claims = json!({"sub": ann, "iat": seconds_from_now(-age_s), "exp": seconds_from_now(3_600), "tags": {"seats": seats}});
        json!(signed(&claims, Algorithm::HS256, SECRET))
    };
    let mut device = Hello::new(&ann, "phone").with("token", token(2, 100)).connect(common()).await;
    device.expect("caught_up").await;
    device.send(&json!({"type": "token", "token": token(10, 10)})).await;
    assert_eq!(device.expect("offer").await["id"], campaign.id);
}

#[tokio::test]
async fn invalid_settings_name_their_field_and_change_nothing() {
    let campaign = Campaign::start(json!({"name": "Checkout", "percent": 10})).await;
    let before = campaign.get().await;
    let matching = |condition: Value| json!({"audience": {"match": condition}});
    let nested = |levels: usize| (1..levels).fold(json!({"plan": "pro"}), |inner, _| json!({"$not": inner}));
    let cases = [
        (matching(json!({"seats": {"$above": 5}})), "audience.match.seats.$above"),
        (matching(json!({"seats": {"$gt": [5]}})), "audience.match.seats.$gt"),
        (matching(json!({"plan": {"$in": "pro"}})), "audience.match.plan.$in"),
        (matching(json!({"signed_up": {"$olderThan": "last spring"}})), "audience.match.signed_up.$olderThan"),
        (matching(nested(9)), "audience.match"),
        (matching(numbered_keys(101)), "audience.match"),
        (json!({"percent": 150}), "percent"),
        (json!({"percent": -1}), "percent"),
        (json!({"name": ""}), "name"),
        (json!({"trigger": {"count": 2}}), "trigger.event"),
        (json!({"trigger": {"event": "e", "count": 0}}), "trigger.count"),
        (json!({"trigger": {"event": "e", "delay": "31d"}}), "trigger.delay"),
        (json!({"trigger": {"event": "e", "expires": "0s"}}), "trigger.expires"),
        (json!({"trigger": {"event": "e", "match": {"total": {"$above": 5}}}}), "trigger.match.total.$above"),
    ];
    for (settings, field) in cases {
        let problem = campaign.put(settings).await.problem(400, "bad_request");
        assert!(problem["field"].as_str().is_some_and(|found| found.starts_with(field)), "{field}: {problem}");
    }
    campaign.put(matching(json!({"plan": "x".repeat(17_000)}))).await.problem(413, "too_large");
    let names: Vec<String> = (0..17).map(|number| format!("k{number}")).collect();
    assert_eq!(campaign.put(json!({"record": names})).await.problem(413, "too_large")["field"], "record");
    assert_eq!(campaign.get().await, before);

    // A draft does not reach the users of other tests.
    for condition in [nested(8), numbered_keys(100)] {
        campaign.put(json!({"audience": {"match": condition}, "draft": true})).await.ok(200);
    }
}

#[tokio::test]
async fn tag_that_looks_like_a_comparison_returns_a_warning() {
    let campaign = Campaign::new(common());
    let with_seats = |seats: &str| json!({"audience": {"tags": {"test": [campaign.id], "seats": [seats]}}});
    assert!(campaign.put(with_seats("5")).await.ok(201).get("warnings").is_none());
    let warnings = campaign.put(with_seats(">5")).await.ok(200)["warnings"].to_string();
    assert!(warnings.contains("seats"), "{warnings}");
}

#[tokio::test]
async fn stray_spaces_and_ordered_versions_return_warnings() {
    let campaign = Campaign::new(common());
    let settings = json!({
        "draft": true,
        "audience": {"match": {"plan ": "pro"}},
        "trigger": {"event": "Order Completed ", "match": {"coupon": {"$in": [" SALE"]}}},
        "engagement": {"payload": 1, "show_on": {"app_version": {"$gt": "1.9.0"}}},
        "record": [" plan"],
    });
    let fields = |response: Value| -> Vec<String> {
        let warnings = response["warnings"].as_array().expect("a list").iter();
        warnings.map(|warning| warning.as_str().unwrap().split('`').nth(1).unwrap().to_owned()).collect()
    };
    assert_eq!(
        fields(campaign.put(settings).await.ok(201)),
        ["audience.match.plan ", "trigger.event", "trigger.match.coupon.$in", "engagement.show_on.app_version.$gt", "record[0]"]
    );
    let tags = json!({"draft": true, "audience": {"tags": {"plan": ["pro "]}}});
    assert_eq!(fields(campaign.put(tags).await.ok(200)), ["audience.tags.plan"]);
}

#[tokio::test]
async fn offer_is_withdrawn_while_the_user_does_not_match() {
    let campaign = Campaign::new(common());
    let mut settings = campaign.requiring(json!({"email": {"$not": {"$endsWith": "@acme.com"}}}));
    settings["trigger"] = json!({"event": campaign.id, "match": {"paid": true, "items": {"$in": [3]}}});
    campaign.put(settings).await.ok(201);
    let ann = campaign.user().await;
    let mut device = Device::connect_idle(common(), &ann, "phone").await;
    let event = json!({"event": campaign.id, "properties": {"paid": "True", "items": "3"}});
    campaign.api.post(&format!("/v1/users/{ann}/events"), &event).await.ok(200);
    let offer = device.expect("offer").await;
    set_attributes(&campaign.api, &ann, &json!({"email": "ann@ACME.com"})).await.ok(200);
    assert_eq!(device.expect("withdraw").await["reason"], "moved");
    assert_eq!(campaign.reason(&ann).await, "audience");
    set_attributes(&campaign.api, &ann, &json!({"email": null})).await.ok(200);
    assert_eq!(device.expect("offer").await["window"], offer["window"]);
}

#[tokio::test]
async fn empty_condition_returns_a_warning() {
    let campaign = Campaign::new(common());
    let draft = |condition: Value| json!({"audience": {"match": condition}, "draft": true});
    assert!(campaign.put(draft(json!({"plan": "pro"}))).await.ok(201).get("warnings").is_none());
    for condition in [json!({}), json!({"$or": []})] {
        let warnings = campaign.put(draft(condition)).await.ok(200)["warnings"].to_string();
        assert!(warnings.contains("matches every user"), "{warnings}");
    }
}

#[tokio::test]
async fn raising_the_percentage_keeps_selected_users() {
    const USERS: usize = 48;
    let node = dedicated(&[]);
    // The fixed ID makes the selection the same in every run.
    let campaign = Campaign { api: Api::admin(&node), id: "rollout".to_owned() };
    let select = async |percent: u32| {
        let response = campaign.put(json!({"audience": "everyone", "percent": percent})).await;
        assert_eq!(response.json()["percent"].as_f64(), Some(f64::from(percent)), "{response:?}");
        let mut selected = BTreeSet::new();
        for user in (0..USERS).map(|number| format!("user-{number}")) {
            if campaign.reason(&user).await != "percent" {
                selected.insert(user);
            }
        }
        selected
    };
    assert_eq!(select(0).await.len(), 0);
    let (few, many) = (select(30).await, select(70).await);
    assert!(few.is_subset(&many) && few.len() < many.len() && many.len() < USERS, "{few:?} {many:?}");
    Device::connect(&node, few.first().expect("a selected user"), "phone").await.expect("offer").await;

    let excluded = (0..USERS).map(|number| format!("user-{number}")).find(|user| !many.contains(user)).unwrap();
    let mut device = Device::connect_idle(&node, &excluded, "phone").await;
    assert_eq!(select(100).await.len(), USERS);
    device.expect("offer").await;
}

#[tokio::test]
async fn recorded_attributes_appear_in_responses_and_summaries() {
    let (survey, api) = (start_survey().await, Api::publisher(common()));
    let mut spec = survey.spec(1);
    spec["record"] = json!(["plan", "seats", "missing"]);
    assert_eq!(survey.put(&spec).await.ok(200)["record"].as_array().map(Vec::len), Some(3));
    let (ann, bob) = (survey.user(&fresh("ann")), survey.user(&fresh("bob")).with("plan", json!("team")));
    for user in [&ann, &bob] {
        set_attributes(&api, &user.id, &json!({"plan": "pro", "seats": 7, "email": "private"})).await.ok(200);
        survey.respond(user, 2, &json!({"nps": 9})).await;
    }
    set_attributes(&api, &ann.id, &json!({"plan": "free"})).await.ok(200);

    let recorded = |plan: &str| json!([{"plan": plan, "seats": 7, "survey": survey.id}]);
    assert_eq!(columns(&survey.responses().await, &["attributes"]), json!([recorded("pro"), recorded("team")]));
    for (by, expected) in [("plan", json!([["pro", 1], ["team", 1]])), ("seats", json!([["7", 2]]))] {
        let summary = survey.get(&format!("/summary?by={by}")).await.ok(200);
        assert_eq!(columns(summary["groups"].as_array().expect("a list"), &["value", "responses"]), expected);
    }
}

#[tokio::test]
async fn explain_follows_the_campaign_and_the_delivery() {
    let campaign = Campaign::start(json!({"name": "Checkout", "draft": true})).await;
    let ann = campaign.user().await;
    let entry = campaign.explain(&ann).await;
    assert!(entry["reason"] == "draft" && entry["name"] == "Checkout" && entry["detail"].is_string(), "{entry}");
    let cases = [
        (json!({"starts_at": 4_000_000_000_000_u64}), "scheduled"),
        (json!({"percent": 0, "trigger": {"event": "explained"}}), "percent"),
        (json!({"trigger": {"event": "explained"}}), "trigger"),
        (json!({}), "offline"),
    ];
    for (settings, reason) in cases {
        campaign.put(settings).await.ok(200);
        assert_eq!(campaign.reason(&ann).await, reason);
    }
    assert_eq!(campaign.reason(&fresh("unknown")).await, "offline", "a token may have the tested name");

    let mut device = Device::connect(common(), &ann, "phone").await;
    let offer = device.offers_until_caught_up().await.remove(0);
    assert_eq!(campaign.reason(&ann).await, "open");
    device.ack(&offer, 2).await;
    assert_eq!(campaign.reason(&ann).await, "settled");
    for state in ["paused", "ended"] {
        campaign.patch(json!({state: true})).await;
        assert_eq!(campaign.reason(&ann).await, state);
    }
    campaign.api.delete(&campaign.path("")).await.ok(200);
    assert_eq!(campaign.explain(&ann).await, Value::Null);
}

#[tokio::test]
async fn explain_reports_group_and_spacing() {
    let campaign = Campaign::new(common());
    let ann = campaign.user().await;
    campaign.api.queue(&ann, &json!({"id": "other", "payload": 1, "steps": 2, "group": "survey"})).await;
    let mut device = Device::connect(common(), &ann, "phone").await;
    let other = device.offers_until_caught_up().await.remove(0);
    campaign.put(json!({"engagement": {"payload": 1, "group": "survey", "spacing": "7d"}})).await.ok(201);
    campaign.until_reason(&ann, "group").await;
    device.ack(&other, 2).await;
    assert_eq!(campaign.reason(&ann).await, "spacing");
}

#[tokio::test]
async fn explain_reports_a_delivery_that_waits_for_its_page() {
    let campaign = Campaign::start(json!({})).await;
    let ann = campaign.user().await;
    let mut device = Hello::new(&ann, "phone").with("defer", json!(true)).connect(common()).await;
    let offer = device.offers_until_caught_up().await.remove(0);
    device.send(&json!({"type": "defer", "id": offer["id"], "window": offer["window"], "deferred": true, "request": 1})).await;
    campaign.until_reason(&ann, "page").await;
}
