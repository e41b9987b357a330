//! The survey page's first screen, and the addresses under `/s`.

use serde_json::{Value, json};

use super::start_node;
use crate::nodes::dedicated;
use crate::support::api::{Api, ApiResponse};
use crate::support::node::Node;
use crate::support::requests::{self, create_survey, link_token, put_campaign};
use crate::support::token::{seconds_from_now, token};
use crate::support::wait;

fn theme() -> Value {
    json!({"accent": "#c2410c"})
}

fn personal_survey() -> Value {
    let first = json!({"id": "nps", "type": "rating", "score": "nps", "title": "Hi {{name|there}}", "next": [{"min": 9, "to": "end"}]});
    let questions = json!([first, {"id": "why", "type": "text", "title": "Why?"}]);
    json!({"kind": "survey", "title": "Acme", "theme": theme(), "thanks": "Your code is 123", "questions": questions})
}

async fn post_preview(node: &Node, token: &Value) -> ApiResponse {
    Api::with_key(node, None).post("/s/api/preview", &json!({"token": token})).await
}

/// Requests a link's preview with both methods, which must agree.
async fn preview(node: &Node, token: &Value) -> ApiResponse {
    let by_header = requests::preview(&node.address_of(), token).await;
    let by_body = post_preview(node, token).await;
    assert_eq!((by_body.status, &by_body.text), (by_header.status, &by_header.text));
    by_body
}

async fn public_preview(node: &Node, id: &str) -> ApiResponse {
    Api::with_key(node, None).get(&format!("/s/api/preview?campaign={id}")).await
}

#[tokio::test]
async fn preview_has_only_the_first_question_and_changes_nothing() {
    let node = start_node();
    let api = Api::admin(&node);
    put_campaign(&api, "nps", &json!({"engagement": {"payload": personal_survey()}, "audience": "listed", "personalize": ["name"]})).await;
    api.post("/v1/batch", &json!({"batch": [{"type": "identify", "userId": "ann", "traits": {"name": "Ann"}}]})).await.ok(200);
    let question = json!({"id": "nps", "type": "rating", "score": "nps", "title": "Hi there"});
    let expected = json!({"campaign": "nps", "survey": {"kind": "survey", "title": "Acme", "theme": theme(), "questions": [question]}});
    for user in ["ann", "unknown"] {
        let response = preview(&node, &link_token(&api, "nps", user).await).await;
        assert_eq!((response.ok(200), response.header("cache-control")), (expected.clone(), "no-store"));
        assert_eq!(api.outcomes_of(user).await, [] as [Value; 0]);
    }
    api.get("/v1/users/unknown").await.problem(404, "not_found");
    public_preview(&node, "nps").await.problem(409, "campaign_ended");
}

#[tokio::test]
async fn preview_of_an_experiment_has_no_question() {
    let node = start_node();
    let api = Api::admin(&node);
    let variants = json!([{"id": "a", "weight": 1}, {"id": "b", "weight": 1, "payload": personal_survey()}]);
    put_campaign(&api, "nps", &json!({"engagement": {"payload": personal_survey()}, "audience": "listed", "variants": variants})).await;
    let body = preview(&node, &link_token(&api, "nps", "ann").await).await.ok(200);
    assert_eq!(body["survey"], json!({"kind": "survey", "theme": theme(), "questions": []}));
    assert_eq!(api.get("/v1/campaigns/nps/assignments").await.lines(), [] as [Value; 0]);
}

#[tokio::test]
async fn dead_link_has_no_preview() {
    let node = start_node();
    let api = Api::admin(&node);
    create_survey(&api, "nps", json!({})).await;
    let mut links = Vec::new();
    for user in ["merged", "signed-out", "erased", "ann"] {
        links.push(link_token(&api, "nps", user).await);
    }
    api.post("/v1/users/target/merge", &json!({"from": "merged"})).await.ok(200);
    preview(&node, &links[0]).await.ok(200);
    for user in ["target", "signed-out"] {
        api.post(&format!("/v1/users/{user}/sign-out"), &json!({"before": seconds_from_now(5)})).await.ok(200);
    }
    api.delete("/v1/users/erased").await;
    for rejected in links[..3].iter().chain([&json!(token("ann")), &json!("eyJ2IjoyfQ.e30.x")]) {
        preview(&node, rejected).await.problem(401, "unauthorized");
    }

    let expiring =
        api.post("/v1/campaigns/nps/links", &json!({"users": ["ann"], "expires": "1s"})).await.ok(200)["links"][0]["token"].take();
    let expired = wait::until("the link expires", || async { Some(post_preview(&node, &expiring).await).filter(|got| got.status != 200) });
    expired.await;
    preview(&node, &expiring).await.problem(401, "token_expired");

    preview(&node, &links[3]).await.ok(200);
    api.delete("/v1/campaigns/nps").await.ok(200);
    create_survey(&api, "nps", json!({})).await;
    preview(&node, &links[3]).await.problem(409, "campaign_ended");
    put_campaign(&api, "banner", &json!({"engagement": {"payload": {"kind": "banner", "title": "Sale"}}, "audience": "listed"})).await;
    create_survey(&api, "draft", json!({"draft": true})).await;
    for id in ["banner", "draft"] {
        preview(&node, &link_token(&api, id, "ann").await).await.problem(409, "campaign_ended");
    }
}

#[tokio::test]
async fn only_a_running_public_survey_has_a_public_preview() {
    let node = start_node();
    let api = Api::admin(&node);
    create_survey(&api, "open", json!({"visitors": true, "on_request": "once"})).await;
    create_survey(&api, "later", json!({"visitors": true, "on_request": "once", "starts_at": 4_000_000_000_000_u64})).await;
    create_survey(&api, "automatic", json!({"visitors": true})).await;
    assert_eq!(public_preview(&node, "open").await.ok(200)["survey"]["questions"][0]["id"], "nps");
    for id in ["later", "automatic", "unknown", "%00"] {
        public_preview(&node, id).await.problem(409, "campaign_ended");
    }
}

#[tokio::test]
async fn every_address_gets_the_page_and_no_token_is_logged() {
    let node = dedicated(&[("http.access_log", "all"), ("log.level", "trace")]);
    let (api, anyone) = (Api::admin(&node), Api::with_key(&node, None));
    create_survey(&api, "nps", json!({})).await;
    let link = link_token(&api, "nps", "ann").await;
    let token = link.as_str().expect("a token");
    let cases = [
        (format!("/s%23{token}"), 200, "s/assets"),
        (format!("/s%23{token}/"), 200, "../s/assets"),
        (format!("/s%2523{token}%0A"), 200, "s/assets"),
        (format!("/s%3Fanswer%3D9%23{token}"), 200, "s/assets"),
        (format!("/s?answer=9%23{token}"), 200, "s/assets"),
        (format!("/s/%23{token}"), 200, "assets"),
        (format!("/s/{token}"), 404, "assets"),
        (format!("/s/a/b/{token}"), 404, "../../assets"),
        ("/s/".to_owned(), 200, "assets"),
        ("/s/a%ff%".to_owned(), 404, "assets"),
        ("/s/assets/other.js".to_owned(), 404, "../assets"),
        ("/s/api/preview".to_owned(), 404, "../assets"),
    ];
    for (path, status, assets) in &cases {
        let page = anyone.get(path).await;
        assert!(page.status == *status && page.text.contains(&format!("\"{assets}/survey.js\"")), "{path}: {page:?}");
    }
    preview(&node, &link).await.ok(200);
    anyone.get("/last").await;
    let log = wait::until("the last request is logged", || async { Some(node.log()).filter(|log| log.contains("/last")) }).await;
    let metrics = api.get("/metrics").await.text;
    assert!(token.split('.').skip(1).all(|part| !log.contains(part) && !metrics.contains(part)), "{log}");
}
