//! The original language in exports and on the survey page, and country codes that are used as languages.

use reqwest::Method;
use serde_json::json;

use crate::nodes::common;
use crate::support::api::Api;
use crate::support::fresh;
use crate::support::requests::{link_token, preview};
use crate::support::survey::Survey;

/// Creates a campaign from JSON text, because a `Value` would sort the translations.
pub(super) async fn start_campaign(payload: &str) -> Survey {
    let survey = Survey::start(common().address_of(), &fresh("languages")).await;
    let body = format!(r#"{{"audience":{},"engagement":{{"payload":{payload}}}}}"#, survey.spec(1)["audience"]);
    let api = Api::admin(common());
    let request = api.request(Method::PUT, &format!("/v1/campaigns/{}", survey.id));
    api.send(request.header("content-type", "application/json").body(body)).await.ok(200);
    survey
}

#[tokio::test]
async fn export_and_page_keep_the_first_entry() {
    let survey = start_campaign(r#"{"kind":"survey","questions":[{"id":"q","type":"rating","title":{"sv":"Hur?","de":"Wie?"}}]}"#).await;
    survey.respond(&survey.user(&fresh("ann")), 1, &json!({"q": 3})).await;
    let sheet = survey.csv("/responses?columns=words").await;
    assert!(sheet.contains("Hur?"), "{sheet}");
    let token = link_token(&Api::admin(common()), &survey.id, &fresh("bob")).await;
    let page = preview(&common().address_of(), &token).await;
    assert_eq!(page.ok(200)["survey"]["lang"], "sv");
    assert!(page.text.contains(r#"{"sv":"Hur?","de":"Wie?"}"#), "{}", page.text);
}

#[tokio::test]
async fn country_code_is_rejected_in_a_campaign_and_a_warning_in_a_publish() {
    let survey = Survey::start(common().address_of(), &fresh("languages")).await;
    let mut body = survey.spec(1);
    body["engagement"]["payload"]["title"] = json!({"en": "Feedback", "ua": "Відгук"});
    let problem = survey.put(&body).await.problem(400, "bad_request");
    assert_eq!(problem["field"], "engagement.payload.title.ua");
    assert!(problem["detail"].as_str().is_some_and(|detail| detail.ends_with(r#"use "uk""#)), "{problem}");

    let banner = json!({"id": "hello", "payload": {"kind": "banner", "lang": "jp", "title": "Hello"}});
    let published = Api::admin(common()).publish(&fresh("ann"), &banner).await;
    assert!(published.json()["warnings"].to_string().contains("payload.lang"), "{}", published.text);

    survey.put_payload(&json!({"kind": "price-list", "title": {"us": "$5", "jp": "¥500"}})).await;
}
