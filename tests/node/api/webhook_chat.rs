//! Slack and Teams webhooks, and `match`, with mock receivers on loopback.

use std::path::Path;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::nodes::{common, dedicated};
use crate::support::api::{Api, ApiResponse};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::ADMIN_KEY;
use crate::support::received::Received;
use crate::support::requests::{new_visitor, page_hello};
use crate::support::runner::run;
use crate::support::survey::Survey;
use crate::support::token::token;
use crate::support::{fresh, wait};

const EDITOR_KEY: &str = "key-of-the-editor-0123456789abcdef012";
const CREDENTIAL: &str = "Zq7Xw3Kp9Vb2Jm5Ty8Rn";

/// A mock incoming webhook.
struct Channel {
    listener: TcpListener,
    url: String,
}

impl Channel {
    async fn start() -> Channel {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        Channel { url: format!("http://{}/{CREDENTIAL}", listener.local_addr().expect("a bound address")), listener }
    }

    async fn receive(&self) -> Received {
        let received = Received::read(wait::within("a message", self.listener.accept()).await.expect("a connection").0).await;
        assert!(received.head.contains(CREDENTIAL), "{}", received.head);
        received
    }

    /// Accepts the next Slack message and returns the first line of each entry.
    async fn headings(&self) -> Vec<String> {
        let heading = |block: &Value| block["text"]["text"].as_str().and_then(|text| text.lines().next()).expect("a text").to_owned();
        self.accept().await["blocks"].as_array().expect("a list of blocks").iter().map(heading).collect()
    }

    /// Accepts the next message and returns it.
    async fn accept(&self) -> Value {
        let mut received = self.receive().await;
        received.respond(200).await;
        serde_json::from_slice(&received.body).expect("valid JSON")
    }
}

async fn put(api: &Api, path: &str, body: &Value) -> ApiResponse {
    api.send(api.request(Method::PUT, path).json(body)).await
}

async fn until_field(api: &Api, path: &str, field: &str, value: u64) -> Value {
    wait::until(&format!("{field} is {value}"), || async { Some(api.get(path).await.ok(200)).filter(|hook| hook[field] == value) }).await
}

fn files_contain(path: &Path, text: &str) -> bool {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| files_contain(&entry.path(), text)),
        Err(_) => String::from_utf8_lossy(&std::fs::read(path).expect("a readable file")).contains(text),
    }
}

#[tokio::test]
async fn slack_skips_a_rejected_message_and_batches_matching_answers() {
    let (api, channel, path) = (Api::admin(common()), Channel::start().await, format!("/v1/webhooks/{}", fresh("hook")));
    let survey = Survey::start(common().address_of(), &fresh("survey")).await;
    let hook = json!({"url": channel.url, "format": "slack", "campaigns": [survey.id], "match": {"answer.nps": {"$lte": 6}}});
    assert_eq!(put(&api, &path, &hook).await.ok(200)["match"], hook["match"]);
    let [first, promoter, ann, bob] = ["first", "promoter", "ann", "bob"].map(|name| survey.user(&fresh(name)));
    survey.respond(&first, 2, &json!({"nps": 0})).await;
    let mut held = channel.receive().await;
    survey.respond(&promoter, 2, &json!({"nps": 10})).await;
    survey.respond(&ann, 2, &json!({"nps": 3, "why": "<!channel>\n*slow* & more", "$lang": "en"})).await;
    let (mut device, offer) = survey.offer_to(&bob).await;
    device.ack_with_data(&offer, 1, &json!({"nps": 6})).await;
    device.dismiss(&offer).await;
    held.respond_with(400, "", b"invalid_blocks").await;

    let (id, title) = (&survey.id, "Would you recommend version 1?");
    let texts = [
        format!("{id} · completed · {}\n• {title} 3\n• Why? &lt;!channel&gt; *slow* &amp; more", ann.id),
        format!("{id} · dismissed · {}\n• {title} 6", bob.id),
    ];
    let blocks = texts.map(|text| json!({"type": "section", "text": {"type": "plain_text", "text": text, "emoji": false}}));
    assert_eq!(channel.accept().await["blocks"], json!(blocks));
    let status = until_field(&api, &path, "sent", 2).await;
    assert_eq!((&status["rejected"], &status["last_rejection"]), (&json!(1), &json!("receiver responded with 400 (invalid_blocks)")));
    assert!(api.metric("engage_webhook_rejected_total").await >= 1.0);
    assert_eq!(api.delete(&path).await.status, 204);
}

#[tokio::test]
async fn backlog_has_only_the_matching_responses() {
    let (api, channel, path) = (Api::admin(common()), Channel::start().await, format!("/v1/webhooks/{}", fresh("hook")));
    let survey = Survey::start(common().address_of(), &fresh("survey")).await;
    let condition = json!({"answer.nps": {"$lte": 6}});
    let hook = json!({"url": channel.url, "format": "slack", "campaigns": [survey.id], "match": condition, "partial_after": "1s"});
    put(&api, &path, &hook).await.ok(200);
    for score in [0, 10, 3, 9] {
        survey.respond(&survey.user(&fresh("user")), 2, &json!({"nps": score})).await;
    }
    channel.receive().await.respond(410).await;
    let (mut device, offer) = survey.offer_to(&survey.user(&fresh("unfinished"))).await;
    device.ack_with_data(&offer, 1, &json!({"nps": 6})).await;
    let is_counted = |hook: &Value| hook["state"] == "ended" && hook["behind"] == 3 && hook["behind_exact"] == true;
    wait::until("two finished responses and an idle one wait", || async { Some(api.get(&path).await.ok(200)).filter(is_counted) }).await;
    assert_eq!(api.delete(&path).await.status, 204);
}

#[tokio::test]
async fn recorded_stops_are_no_answers() {
    let (api, channel, path) = (Api::admin(common()), Channel::start().await, format!("/v1/webhooks/{}", fresh("hook")));
    let tour = super::tours::start_tour().await;
    put(&api, &path, &json!({"url": channel.url, "format": "slack", "campaigns": [tour.id]})).await.ok(200);
    let (mut device, offer) = tour.offer_to(&tour.user(&fresh("ann"))).await;
    device.ack_with_data(&offer, 1, &json!({"$stops": ["seen"]})).await;
    device.dismiss(&offer).await;
    let bob = tour.user(&fresh("bob"));
    tour.respond(&bob, 2, &json!({"$stops": ["seen", "missing"]})).await;
    let message = channel.accept().await;
    assert_eq!(message["blocks"][0]["text"]["text"], format!("{} · completed · {}", tour.id, bob.id));
    assert_eq!(api.delete(&path).await.status, 204);
}

#[tokio::test]
async fn button_is_posted_in_the_original_language() {
    let (api, channel, path) = (Api::admin(common()), Channel::start().await, format!("/v1/webhooks/{}", fresh("hook")));
    let payload = r#"{"kind":"modal","title":{"sv":"Hej","de":"Hallo"},"buttons":[{"text":{"sv":"Nej","de":"Nein"}}]}"#;
    let message = super::languages::start_campaign(payload).await;
    put(&api, &path, &json!({"url": channel.url, "format": "slack", "campaigns": [message.id]})).await.ok(200);
    message.respond(&message.user(&fresh("ann")), 1, &json!({"button": 1})).await;
    let posted = channel.accept().await;
    assert!(posted["blocks"][0]["text"]["text"].as_str().is_some_and(|text| text.ends_with("Nej")), "{posted}");
    assert_eq!(api.delete(&path).await.status, 204);
}

#[tokio::test]
async fn visitor_cannot_write_own_lines() {
    let (node, channel) = (dedicated(&[("visitors.enabled", "true")]), Channel::start().await);
    let api = Api::admin(&node);
    let choices = json!([{"id": "ad", "text": "An ad"}, {"id": "friend", "text": "A friend"}]);
    let questions = json!([
        {"id": "nps", "type": "rating", "score": "nps", "title": "Rating?"},
        {"id": "source", "type": "one", "title": "Source?", "choices": choices},
        {"id": "more", "type": "some", "title": "More?", "choices": choices, "other": true},
    ]);
    let campaign = json!({"engagement": {"payload": {"kind": "survey", "questions": questions}}, "audience": "everyone", "visitors": true});
    put(&api, "/v1/campaigns/public", &campaign).await.ok(201);
    put(&api, "/v1/webhooks/team", &json!({"url": channel.url, "format": "slack"})).await.ok(200);
    let honest = json!({"nps": 9, "source": "ad", "more": ["friend", "other"], "more.other": "TV"});
    let made_up =
        json!({"nps": "spam", "source": "other", "source.other": "spam", "more": ["ad", "spam"], "more.other": "spam", "note": "spam"});
    for (is_visitor, data, expected) in [
        (true, honest, "• Rating? 9|• Source? An ad|• More? A friend, Other (TV)"),
        (true, made_up, ""),
        (true, json!("spam"), ""),
        (false, json!({"nps": 9, "note": "from the app"}), "• Rating? 9|• note: from the app"),
    ] {
        let hello = if is_visitor { page_hello(&new_visitor(&node).await.1) } else { Hello::new("ann", "phone") };
        let mut device = hello.connect(&node).await;
        let offer = device.offers_until_caught_up().await.remove(0);
        device.ack_with_data(&offer, 3, &data).await;
        let message = channel.accept().await;
        let lines: Vec<&str> = message["blocks"][0]["text"]["text"].as_str().expect("a text").lines().skip(1).collect();
        assert_eq!(lines.join("|"), expected, "{data}");
    }
}

#[tokio::test]
async fn idle_response_is_posted_once_even_after_a_restart() {
    let (mut node, channel, path) = (dedicated(&[]), Channel::start().await, "/v1/webhooks/team");
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "survey").await);
    let mut hook = json!({"url": channel.url, "format": "slack", "match": {"answer.nps": {"$lte": 6}}});
    put(&api, path, &json!({"url": channel.url, "partial_after": "1s"})).await.problem(400, "bad_request");
    assert_eq!(put(&api, path, &hook).await.ok(200)["partial_after"], "10m");
    for (user, score) in [("erased", 1), ("promoter", 10), ("ann", 3), ("bob", 2)] {
        survey.respond(&survey.user(user), 1, &json!({"nps": score})).await;
    }
    survey.respond(&survey.user("ann"), 2, &json!({"nps": 3, "why": "slow"})).await;
    assert_eq!(channel.headings().await, ["survey · completed · ann"]);
    until_field(&api, path, "sent", 1).await;
    assert!(api.delete("/v1/users/erased").await.status < 300);

    node.kill();
    node.start_again_async().await;
    let (api, survey) = (Api::admin(&node), survey.at(node.address_of()));
    hook["partial_after"] = json!("1s");
    put(&api, path, &hook).await.ok(200);
    assert_eq!(channel.headings().await, ["survey · unfinished · bob"]);
    let (mut device, offer) = survey.offer_to(&survey.user("bob")).await;
    device.dismiss(&offer).await;
    survey.respond(&survey.user("cy"), 1, &json!({"nps": 0})).await;
    assert_eq!(channel.headings().await, ["survey · unfinished · cy"], "Bob's dismissal has no new answers");
    survey.respond(&survey.user("cy"), 2, &json!({"nps": 0, "why": "no export"})).await;
    assert_eq!(channel.headings().await, ["survey · completed · cy"]);
}

#[tokio::test]
async fn dead_url_keeps_its_responses_for_the_next_one() {
    let (api, dead, path) = (Api::admin(common()), Channel::start().await, format!("/v1/webhooks/{}", fresh("hook")));
    let survey = Survey::start(common().address_of(), &fresh("survey")).await;
    let hook = |channel: &Channel| json!({"url": channel.url, "format": "teams", "campaigns": [survey.id]});
    put(&api, &path, &hook(&dead)).await.ok(200);
    let ann = survey.user(&fresh("ann"));
    survey.respond(&ann, 2, &json!({"nps": 2})).await;
    dead.receive().await.respond_with(400, "", br#"{"error":{"code":"WorkflowTriggerIsNotEnabled"}}"#).await;
    let status = until_field(&api, &path, "tries", 1).await;
    assert_eq!((&status["state"], &status["rejected"]), (&json!("failing"), &json!(0)));
    assert!(status["error"].to_string().contains("400 (WorkflowTriggerIsNotEnabled)"), "{status}");
    let channel = Channel::start().await;
    put(&api, &path, &hook(&channel)).await.ok(200);
    assert!(channel.accept().await.to_string().contains(&ann.id));
    assert_eq!(api.delete(&path).await.status, 204);
}

#[tokio::test]
async fn chat_filters_and_names_the_button_that_the_user_saw() {
    let (api, channel, name, id) = (Api::admin(common()), Channel::start().await, fresh("hook"), fresh("modal"));
    let (path, user) = (format!("/v1/webhooks/{name}"), fresh("user"));
    let save = async |texts: [&str; 2]| {
        let payload = json!({"kind": "modal", "title": "Demo?", "buttons": texts.map(|text| json!({"text": text}))});
        let body = json!({"engagement": {"payload": payload}, "audience": {"match": {"test": id}}});
        put(&api, &format!("/v1/campaigns/{id}"), &body).await.json()["warnings"].to_string()
    };
    let filter = async |condition: Value| {
        let hook = json!({"url": channel.url, "format": "slack", "campaigns": [id], "match": condition});
        put(&api, &path, &hook).await.ok(200)["warnings"].to_string()
    };
    save(["Call me", "No thanks"]).await;
    assert!(filter(json!({"answer.button": 3})).await.contains("cannot match"));
    assert!(filter(json!({"answer.buton": 2})).await.contains("has the question `buton`"));
    assert_eq!(filter(json!({"answer.button": 2})).await, "null");
    let attributes = api.request(Method::PATCH, &format!("/v1/users/{user}/attributes")).json(&json!({"test": id}));
    api.send(attributes).await.ok(200);
    let mut device = Device::connect(common(), &user, "phone").await;
    let offer = device.offers_until_caught_up().await.pop().expect("an offer");
    assert!(save(["No thanks", "Call me"]).await.contains(&format!("webhook `{name}`")));

    let ack = json!({"type": "ack", "id": id, "window": offer["window"], "step": 1, "revision": offer["revision"], "data": {"button": 1}});
    Api::with_key(common(), None).post("/v1/messages", &json!({"token": token(&user), "device": "phone", "messages": [ack]})).await.ok(200);
    let message = channel.accept().await.to_string();
    assert!(message.contains("Button: Call me"), "{message}");
    assert_eq!(api.delete(&path).await.status, 204);
}

#[tokio::test]
async fn throttled_teams_message_survives_a_restart_without_exposing_its_url() {
    let (mut node, channel, path) = (dedicated(&[]), Channel::start().await, "/v1/webhooks/team");
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "survey").await);
    let choices = json!([{"id": "a", "text": "Speed"}, {"id": "b", "text": "Price"}]);
    let questions = json!([
        {"id": "gaps", "type": "some", "title": {"de": "Lücken", "en": "Gaps"}, "choices": choices, "other": true},
        {"id": "why", "type": "text", "title": "Why?", "optional": true},
    ]);
    survey.put_payload(&json!({"kind": "survey", "lang": "en", "questions": questions})).await;
    let created = put(&api, path, &json!({"url": channel.url, "format": "teams"})).await.ok(200);
    assert_eq!((&created["url"], &created["secret"]), (&json!(channel.url.replace(CREDENTIAL, "…")), &Value::Null));
    survey.respond(&survey.user("ann"), 2, &json!({"gaps": ["b", "other"], "gaps.other": "<at>", "why": null})).await;
    channel.receive().await.respond_with(200, "retry-after: 600\r\n", b"Microsoft Teams endpoint returned HTTP error 429").await;
    let status = until_field(&api, path, "tries", 1).await;
    assert_eq!(status["next_try_at"].as_u64(), status["failing_since"].as_u64().map(|since| since + 600_000));

    node.kill();
    assert!(!files_contain(&node.data_dir(), CREDENTIAL) && !node.log().contains(CREDENTIAL));
    node.start_again_async().await;
    let api = Api::admin(&node);
    put(&api, path, &json!({"url": created["url"]})).await.problem(400, "bad_request");
    put(&api, path, &json!({"url": created["url"], "format": "teams"})).await.ok(200);
    let runs = json!([{"type": "TextRun", "text": "Gaps: ", "isSubtle": true}, {"type": "TextRun", "text": "Price, Other (<\u{200b}at>)"}]);
    assert_eq!(channel.accept().await["attachments"][0]["content"]["body"][0]["items"][1]["inlines"], runs);

    let empty = json!({});
    let (failed, ()) = tokio::join!(api.post("/v1/webhooks/team/test", &empty), async { drop(channel.receive().await) });
    assert_eq!(failed.ok(200)["delivered"], false);
    for text in [failed.text, api.get("/v1/audit").await.text, api.get("/v1/webhooks").await.text, node.log()] {
        assert!(!text.contains(CREDENTIAL), "{text}");
    }
}

#[tokio::test]
async fn editor_manages_only_chat_webhooks() {
    let node = dedicated(&[("auth.api_keys", &format!("admin:{ADMIN_KEY}:admin,maria:{EDITOR_KEY}:editor"))]);
    let (admin, editor, channel) = (Api::admin(&node), Api::with_key(&node, Some(EDITOR_KEY)), Channel::start().await);
    let (signed, path) = (json!({"url": channel.url, "outcomes": ["completed"], "match": {"answer.nps": 9}}), "/v1/webhooks/crm");
    let cursor = put(&admin, path, &signed).await.ok(200)["cursor"].clone();
    put(&admin, path, &json!({"url": channel.url, "match": {"plan": "pro"}})).await.problem(400, "bad_request");
    put(&editor, "/v1/webhooks/new", &signed).await.problem(403, "forbidden");
    put(&editor, path, &json!({"url": channel.url, "format": "slack"})).await.problem(403, "forbidden");
    editor.get(path).await.problem(404, "not_found");
    editor.delete(path).await.problem(404, "not_found");
    for action in ["test", "replay"] {
        editor.post(&format!("{path}/{action}"), &json!({"after": cursor})).await.problem(404, "not_found");
    }
    let survey = Survey::start(node.address_of(), "survey").await;
    survey.respond(&survey.user("ann"), 2, &json!({"nps": 3})).await;
    survey.respond(&survey.user("bob"), 2, &json!({"nps": 9})).await;
    assert_eq!(channel.accept().await["data"][0]["user"], "bob");

    let cli = |line: &str| {
        let (line, url) = (format!("webhook {line} --json --url {}", node.url()), channel.url.clone());
        tokio::task::spawn_blocking(move || {
            let output = run(&line.split(' ').collect::<Vec<_>>(), &[("ENGAGE_API_KEY", EDITOR_KEY), ("WEBHOOK_URL", &url)]);
            output.succeeds();
            serde_json::from_str::<Value>(&output.stdout).expect("valid JSON")
        })
    };
    let created = cli(r#"put team --format slack --campaign survey --partial-after 90s --match {"answer.nps":1}"#).await.unwrap();
    assert_eq!(created["partial_after"], "90s");
    assert_eq!(cli("list").await.unwrap(), json!([created]));
    let (result, message) = tokio::join!(cli("test team"), channel.accept());
    assert!(result.unwrap()["delivered"] == true && message["blocks"].to_string().contains("test message"));
    admin.post("/v1/webhooks/team/rotate", &json!({})).await.problem(400, "bad_request");
    cli("delete team").await.unwrap();
    assert_eq!(editor.get("/v1/webhooks").await.ok(200)["webhooks"], json!([]));
}
