//! Placeholders become the user's attributes, as plain text, on every path to a device.

use engage::ledger::model::effect::PersonalValues;
use engage::ledger::model::engagement::Payload;
use engage::ledger::personalize::{PlaceholderError, fill, first_error};
use engage::ledger::targeting::attributes::{self, Scalar};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::api::{Api, ApiResponse};
use crate::support::cluster::{Cluster, Plan};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::{Node, Settings};
use crate::support::stream::Stream;

/// Fills a payload for a user whose attribute `n` is `value`.
fn filled_json(json: &str, value: &str) -> String {
    let values = PersonalValues(vec![("n".to_owned(), Some(attributes::Value::One(Scalar::Text(value.into()))))]);
    String::from_utf8(fill(&Payload(json.to_owned().into()), &values).0.to_vec()).unwrap()
}

fn filled(payload: &Value, value: &str) -> Value {
    assert_eq!(error(payload), None, "{payload}");
    serde_json::from_str(&filled_json(&payload.to_string(), value)).unwrap()
}

fn error(payload: &Value) -> Option<PlaceholderError> {
    first_error(&payload.to_string(), &["n".to_owned()]).map(|(_, error)| error)
}

fn markdown(text: &str) -> Value {
    json!({"kind": "modal", "format": "markdown", "text": text})
}

#[test]
fn only_listed_placeholders_change() {
    let json = r#"{"z": 1.10, "{{n}}":["\"\u007b{n}}", "ä{{{ n | x }}} {{m}} {n} {{n"]}"#;
    assert_eq!(filled_json(json, "\"\n{{n}}"), r#"{"z": 1.10, "{{n}}":["\"\"\n{{n}}", "ä{\"\n{{n}}} {{m}} {n} {{n"]}"#);
}

#[test]
fn encoding_follows_the_field() {
    let modal = |plain: &str, text: &str, link: &str| {
        let url = format!("https://example.com/{link}");
        json!({"kind": "modal", "format": "markdown", "title": {"id": plain}, "image": {"url": url, "alt": plain},
               "text": {"en": format!("[{text}](/a(b)?c={link}){text}")}, "buttons": [{"text": plain, "href": url}]})
    };
    assert_eq!(filled(&modal("{{n}}", "{{n}}", "{{n}}"), "*ä\n)"), modal("*ä\n)", r"\*ä \)", "%2A%C3%A4%0A%29"));
    assert_eq!(filled(&markdown(r"\{{n}}"), "*"), markdown(r"\\\*"));
    assert_eq!(filled(&markdown("[a](/{{n|b/c}}/{{n}})"), ".."), markdown("[a](/b%2Fc/)"));
    let custom = json!({"a": "{{n}} at acme://b/{{n}}", "imageUrl": "?{{n}}"});
    assert_eq!(filled(&custom, "&"), json!({"a": "& at acme://b/%26", "imageUrl": "?%26"}));
}

#[test]
fn hosts_and_settings_cannot_be_personalised() {
    for start in ["", "java", "https:", "https:///", "https://a.example", "https://a.example:", "//", "/\\", "mailto:", "acme://"] {
        let link = format!("{start}{{{{n}}}}/a");
        for payload in [json!({"href": link}), markdown(&format!("![a]({link})")), markdown(&format!("[a]{{{{n}}}}({link})"))] {
            assert_eq!(error(&payload), Some(PlaceholderError::InHost), "{payload}");
        }
    }
    assert_eq!(error(&json!({"href": "/{{n}}/a"})), Some(PlaceholderError::EmptyRoot));
    for payload in [json!({"kind": "{{n}}"}), json!({"theme": {"text": "{{n}}"}}), json!({"kind": "tour", "stops": [{"where": "/{{n}}"}]})]
    {
        assert_eq!(error(&payload), Some(PlaceholderError::InSetting), "{payload}");
    }
}

#[test]
fn growth_is_limited() {
    let value = "\"".repeat(1_500);
    assert_eq!(filled(&json!(vec!["{{n|x}}"; 4]), &value), json!([value, value, "x", "x"]));
    assert_eq!(error(&json!(vec!["{{n}}"; 201])), Some(PlaceholderError::TooMany));
}

fn campaign(payload: &Value) -> Value {
    json!({"engagement": {"payload": payload}, "audience": "everyone", "personalize": ["name", "seats", "paid", "list", "blank"]})
}

async fn put(api: &Api, body: &Value) -> ApiResponse {
    api.send(api.request(Method::PUT, "/v1/campaigns/hello").json(body)).await
}

async fn set_attributes(api: &Api, user: &str, attributes: Value) {
    api.send(api.request(Method::PATCH, &format!("/v1/users/{user}/attributes")).json(&attributes)).await.ok(200);
}

#[tokio::test]
async fn offers_updates_replays_and_tests_are_personalised() {
    let node = Node::start(Settings::new());
    let api = Api::admin(&node);
    let rejected = put(&api, &campaign(&json!({"links": [1, {"href": "https://{{name}}/"}]}))).await;
    assert!(rejected.status >= 400 && rejected.json().to_string().contains("payload.links[1].href"), "{rejected:?}");

    set_attributes(&api, "ann", json!({"name": "Ann", "seats": 1200, "paid": false, "list": ["a"], "blank": " "})).await;
    put(&api, &campaign(&json!("{{name|you}},{{seats}},{{paid}},{{list|-}},{{blank|-}}"))).await.ok(201);
    let mut ann = Device::connect(&node, "ann", "phone").await;
    let offer = ann.offers_until_caught_up().await.remove(0);
    assert_eq!(offer["payload"], "Ann,1200,false,-,-");
    let mut bob = Stream::connect(&node, &Hello::new("bob", "phone")).await;
    bob.expect("welcome").await;
    assert_eq!(bob.expect("offer").await["payload"], "you,,,-,-");
    bob.expect("caught_up").await;

    put(&api, &campaign(&json!("Hi {{name|you}}"))).await.ok(200);
    assert_eq!(ann.expect("update").await["payload"], "Hi Ann");
    assert_eq!(bob.expect("update").await["payload"], "Hi you");
    let mut outdated = Hello::new("ann", "phone").open(&[&offer]).connect(&node).await;
    assert_eq!(outdated.expect("update").await["payload"], "Hi Ann");

    set_attributes(&api, "ann", json!({"name": "Anna"})).await;
    let mut ann = Device::connect(&node, "ann", "phone").await;
    assert_eq!(ann.offers_until_caught_up().await[0]["payload"], "Hi Anna");
    assert!(api.post("/v1/campaigns/hello/test", &json!({"user": "ann"})).await.status < 300);
    assert_eq!(ann.expect("offer").await["payload"], "Hi Anna");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cached_variants_stay_personal_across_nodes_and_a_failover() {
    let mut cluster = Cluster::start(Plan::of(3).with("cluster.shards", "1")).await;
    let owner = cluster.index_of(cluster.until_balanced().await.leader(0).unwrap());
    let (api, edge) = (cluster.admin(), cluster.member((owner + 1) % 3).address());
    // Short payloads are not cached.
    let payload = |variant: &str, name: &str| json!([variant.repeat(200), name]);
    let mut devices = Vec::new();
    for user in (0..8).map(|number| format!("u{number}")) {
        set_attributes(&api, &user, json!({"name": user})).await;
        let mut device = Hello::new(&user, "phone").connect_to(&edge).await;
        device.expect("caught_up").await;
        devices.push((user, device));
    }
    let mut body = campaign(&payload("a", "{{name}}"));
    body["variants"] = json!([{"id": "a", "weight": 50}, {"id": "b", "weight": 50, "payload": payload("b", "{{name}}")}]);
    put(&api, &body).await.ok(201);
    let mut variants = Vec::new();
    for (user, device) in &mut devices {
        let offer = device.expect("offer").await;
        let variant = offer["variant"].as_str().unwrap().to_owned();
        assert_eq!(offer["payload"], payload(&variant, user));
        variants.push(variant);
    }
    (body["engagement"]["payload"], body["variants"][1]["payload"]) = (payload("a", "{{name}}!"), payload("b", "{{name}}!"));
    put(&api, &body).await.ok(200);
    for ((user, device), variant) in devices.iter_mut().zip(&variants) {
        assert_eq!(device.expect("update").await["payload"], payload(variant, &format!("{user}!")));
    }
    cluster.member_mut(owner).kill();
    cluster.until_all_led().await;
    let mut device = Hello::new("u0", "phone").connect_to(&edge).await;
    assert_eq!(device.expect("offer").await["payload"], payload(&variants[0], "u0!"));
}
