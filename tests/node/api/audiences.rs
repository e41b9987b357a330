//! Audience estimates, lookups and the list of attributes in use.

use engage::ledger::model::ids::{ShardId, UserId};
use engage::shard::hash::shard_of;
use jsonwebtoken::Algorithm;
use serde_json::{Value, json};

use crate::nodes::{common, dedicated};
use crate::support::api::Api;
use crate::support::hello::Hello;
use crate::support::requests::put_campaign;
use crate::support::token::{SECRET, seconds_from_now, signed};

const ESTIMATE: &str = "/v1/audiences/estimate";
const LOOKUP: &str = "/v1/audiences/lookup";

async fn identify(api: &Api, users: impl Iterator<Item = (String, Value)>) {
    let items: Vec<Value> = users.map(|(user, traits)| json!({"type": "identify", "userId": user, "traits": traits})).collect();
    for batch in items.chunks(1_000) {
        assert_eq!(api.post("/v1/batch", &json!({"batch": batch})).await.ok(200)["accepted"], batch.len());
    }
}

async fn estimate(api: &Api, audience: Value) -> Value {
    api.post(ESTIMATE, &json!({"audience": audience})).await.ok(200)
}

#[tokio::test]
#[ignore = "slow"]
async fn estimate_is_exact_when_one_shard_has_all_users() {
    let node = dedicated(&[("cluster.shards", "16")]);
    let (admin, reader) = (Api::admin(&node), Api::reader(&node));
    let ids = (0..).map(|number| format!("user-{number}")).filter(|id| shard_of(&UserId::parse(id).unwrap(), 16) == ShardId(3));
    identify(&admin, ids.zip(0..10_000).map(|(id, number)| (id, json!({"seats": number})))).await;

    let audience = json!({"match": {"seats": {"$lt": 1_234}}});
    assert_eq!(estimate(&reader, audience.clone()).await, json!({"users": 1_234, "known": 10_000, "exact": true, "warnings": []}));
    assert_eq!(reader.post(ESTIMATE, &json!({"audience": audience, "percent": 50})).await.ok(200)["users"], 617);
    assert_eq!(reader.get("/v1/attributes").await.ok(200)["exact"], true);
    assert_eq!(admin.get("/v1/audit").await.ok(200)["entries"], json!([]));
}

#[tokio::test]
async fn every_audience_is_counted_with_its_warnings() {
    let node = dedicated(&[("cluster.shards", "4")]);
    let api = Api::publisher(&node);
    assert_eq!(estimate(&api, json!("everyone")).await, json!({"users": 0, "known": 0, "exact": true, "warnings": []}));
    identify(&api, ["ann", "bob", "cat"].into_iter().map(|user| (user.to_owned(), json!({"plan": "free", "seats": 2})))).await;
    let claims = json!({"sub": "ann", "exp": seconds_from_now(3_600), "tags": {"plan": "pro", "role": "admin"}});
    let mut device = Hello::new("ann", "phone").with("token", json!(signed(&claims, Algorithm::HS256, SECRET))).connect(&node).await;
    device.expect("caught_up").await;

    for (audience, users, warning) in [
        (json!("everyone"), 3, None),
        (json!("listed"), 0, Some("totals.listed")),
        (json!({"match": {"plan": "free"}}), 2, None),
        (json!({"match": {}}), 3, Some("has no rules")),
        (json!({"match": {"role": "admin"}}), 1, Some("only while a user is connected")),
        (json!({"match": {"$or": [{"seats": 2}, {"$not": {"Plan": {"$in": ["x"]}}}]}}), 3, Some("named `Plan`")),
        (json!({"tags": {"plan": ["pro", "free"]}}), 1, Some("only while a user is connected")),
        (json!({"tags": {"seats": 2}}), 0, Some("`seats`; hint: it is a stored attribute")),
    ] {
        let body = estimate(&api, audience.clone()).await;
        let warnings = body["warnings"].as_array().expect("a list");
        assert_eq!((&body["users"], warnings.len()), (&json!(users), usize::from(warning.is_some())), "{audience}: {body}");
        assert!(warning.is_none_or(|warning| warnings[0].as_str().unwrap().contains(warning)), "{audience}: {body}");
    }
    for (kind, name, needs_tags) in [("match", "plan", false), ("match", "role", true), ("tags", "plan", true)] {
        assert_eq!(estimate(&api, json!({kind: {name: "x"}})).await["needs_tags"] == true, needs_tags, "{kind}: {name}");
    }
    let both = api.post(&format!("{ESTIMATE}?x=1"), &json!({"audience": "listed"})).await;
    assert_eq!(both.ok(200)["warnings"].as_array().map(Vec::len), Some(2));
}

#[tokio::test]
async fn invalid_estimate_names_its_field() {
    for (body, field) in [
        (json!({}), "audience"),
        (json!({"audience": {"match": {"seats": {"$more": 1}}}}), "audience.match.seats.$more"),
        (json!({"audience": "everyone", "percent": 101}), "percent"),
    ] {
        assert_eq!(Api::reader(common()).post(ESTIMATE, &body).await.problem(400, "bad_request")["field"], field);
    }
}

#[tokio::test]
async fn values_are_listed_only_while_five_users_share_them() {
    let node = dedicated(&[("cluster.shards", "16")]);
    let (admin, reader) = (Api::admin(&node), Api::reader(&node));
    let traits = |number: usize| match number {
        0..5 => json!({"plan": "pro", "teams": ["sales", format!("own-{number}")], "seats": 3}),
        5..9 => json!({"plan": "rare", "teams": ["legal", "legal"], "seats": "many"}),
        _ => json!({"plan": "free", "beta": true}),
    };
    identify(&admin, (0..15).map(|number| (format!("user-{number}"), traits(number)))).await;
    let attributes = json!([
        {"name": "beta", "types": ["boolean"], "values": [true]},
        {"name": "plan", "types": ["string"], "values": ["free", "pro"]},
        {"name": "seats", "types": ["string", "number"], "values": [3]},
        {"name": "teams", "types": ["list"], "values": ["sales"]},
    ]);
    assert_eq!(reader.get("/v1/attributes").await.ok(200), json!({"attributes": attributes, "known": 15, "exact": true}));
    Api::publisher(&node).get("/v1/attributes").await.problem(403, "forbidden");

    assert!(admin.delete("/v1/users/user-0").await.status < 300);
    let after = reader.get("/v1/attributes").await.ok(200);
    assert_eq!((&after["attributes"][1]["values"], &after["known"]), (&json!(["free"]), &json!(14)));
}

#[tokio::test]
async fn pages_list_each_matching_user_once() {
    let node = dedicated(&[("cluster.shards", "4")]);
    let api = Api::admin(&node);
    identify(&api, (0..60).map(|number| (format!("user {number}/é"), json!({"seats": number})))).await;
    api.post("/v1/users/other/merge", &json!({"from": "user 0/é"})).await.ok(200);
    let (mut found, mut body) = (Vec::new(), json!({"audience": {"match": {"seats": {"$lt": 25}}}, "limit": 4}));
    while found.is_empty() || !body["after"].is_null() {
        let mut page = api.post("/v1/audiences/users", &body).await.ok(200);
        let users = page["users"].as_array().unwrap();
        assert!(users.len() <= 4 && found.len() < 30);
        found.extend(users.iter().map(|user| user.as_str().unwrap().to_owned()));
        body["after"] = page["next"].take();
    }
    let mut expected: Vec<String> = (1..25).map(|number| format!("user {number}/é")).chain(["other".to_owned()]).collect();
    found.sort();
    expected.sort();
    assert_eq!(found, expected);
}

/// Returns the sorted matches of a lookup that has one page.
async fn look_up(api: &Api, by: &str, values: &[&str]) -> Vec<String> {
    let page = api.post(LOOKUP, &json!({"by": by, "values": values})).await.ok(200);
    assert_eq!(page["next"], Value::Null);
    let describe = |found: &Value| format!("{}={}", found["value"].as_str().unwrap(), found["user"].as_str().unwrap());
    let mut matches: Vec<String> = page["matches"].as_array().unwrap().iter().map(describe).collect();
    matches.sort();
    matches
}

#[tokio::test]
async fn lookup_finds_users_by_id_and_address() {
    let node = dedicated(&[("cluster.shards", "4")]);
    let (api, reader) = (Api::admin(&node), Api::reader(&node));
    let emails = [
        ("ann", json!(" Ann@X.example")),
        ("old", json!("old@x")),
        ("a", json!(["both@x", 7])),
        ("b", json!("both@x")),
        ("gone", json!("gone@x")),
    ];
    identify(&api, emails.into_iter().map(|(user, email)| (user.to_owned(), json!({"email": email})))).await;
    api.post("/v1/users/new/merge", &json!({"from": "old"})).await.ok(200);
    api.post("/v1/users/gone/sign-out", &json!({})).await.ok(200);
    api.delete("/v1/users/gone").await;
    put_campaign(&api, "list", &json!({"engagement": {"payload": 1}, "audience": "listed"})).await;
    api.post("/v1/campaigns/list/users", &json!({"users": ["ann", "ann@x.example"]})).await.ok(200);

    assert_eq!(look_up(&reader, "id", &["ann", "Ann", "old", "gone", "", "ann", "ann@x.example"]).await, ["ann=ann", "old=old"]);
    let found = look_up(&reader, "email", &["ann@x.example", "ANN@x.example ", "old@x", "both@x", "gone@x", "7"]).await;
    assert_eq!(found, ["ANN@x.example =ann", "ann@x.example=ann", "both@x=a", "both@x=b", "old@x=new"]);
    assert_eq!(
        reader.post(LOOKUP, &json!({"by": "email", "values": ["a".repeat(321)]})).await.problem(400, "bad_request")["field"],
        "values[0]"
    );
    reader.post(LOOKUP, &json!({"by": "email", "values": vec!["a"; 10_001]})).await.problem(413, "too_large");
}
