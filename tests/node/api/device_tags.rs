//! Token tags belong to a device, so a user can be in two accounts at the same time.

use jsonwebtoken::Algorithm;
use serde_json::{Value, json};

use super::responses::start_survey;
use super::targeting::set_attributes;
use crate::nodes::common;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::survey::{Survey, columns};
use crate::support::token::{SECRET, seconds_from_now, signed};

/// Sets the survey's audience, and makes the account's ID the title of its first question.
async fn ask(survey: &Survey, condition: Value) {
    let mut spec = survey.spec(1);
    spec["audience"] = json!({"match": condition});
    spec["personalize"] = json!(["account.id"]);
    spec["engagement"]["payload"]["questions"][0]["title"] = json!("{{account.id}}");
    survey.put(&spec).await.ok(200);
}

async fn survey_for(account: &str) -> Survey {
    let survey = start_survey().await;
    ask(&survey, json!({"account.id": account})).await;
    survey
}

fn title(offer: &Value) -> &Value {
    &offer["payload"]["questions"][0]["title"]
}

fn token(user: &str, account: &str, age_s: i64) -> Value {
    let claims = json!({"sub": user, "iat": seconds_from_now(-age_s), "exp": seconds_from_now(3_600), "tags": {"account.id": account}});
    json!(signed(&claims, Algorithm::HS256, SECRET))
}

fn laptop_in(user: &str, account: &str) -> Hello {
    Hello::new(user, "laptop").with("token", token(user, account, 100))
}

/// The phone's token is newer than the laptop's.
fn phone_in(user: &str, account: &str) -> Hello {
    Hello::new(user, "phone").with("token", token(user, account, 10))
}

async fn connect_idle(hello: Hello) -> Device {
    let mut device = hello.connect(common()).await;
    device.expect("caught_up").await;
    device
}

async fn connect_offered(hello: Hello) -> (Device, Value) {
    let mut device = hello.connect(common()).await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    (device, offer)
}

#[tokio::test]
async fn offer_goes_only_to_the_matching_device() {
    let [ann, acme, tiny] = ["ann", "acme", "tiny"].map(fresh);
    let mut laptop = connect_idle(laptop_in(&ann, &acme)).await;
    let mut phone = connect_idle(phone_in(&ann, &tiny)).await;

    let (for_acme, for_tiny) = (survey_for(&acme).await, survey_for(&tiny).await);
    assert_eq!(laptop.expect("offer").await["id"], for_acme.id);
    assert_eq!(phone.expect("offer").await["id"], for_tiny.id);

    laptop.close().await;
    phone.close().await;
    Api::admin(common()).until_disconnected(&ann).await;
    let offers = phone_in(&ann, &tiny).connect(common()).await.offers_until_caught_up().await;
    assert_eq!(columns(&offers, &["id"]), json!([[for_tiny.id]]), "the laptop's survey waits for its account");
}

#[tokio::test]
async fn offer_is_personalized_for_its_device() {
    let [ann, acme, tiny] = ["ann", "acme", "tiny"].map(fresh);
    let mut laptop = connect_idle(laptop_in(&ann, &acme)).await;
    let mut phone = connect_idle(phone_in(&ann, &tiny).hidden()).await;

    ask(&start_survey().await, json!({"account.id": {"$in": [acme, tiny]}})).await;
    assert_eq!(*title(&laptop.expect("offer").await), acme);
    laptop.close().await;
    phone.show().await;
    assert_eq!(*title(&phone.expect("offer").await), tiny);
}

#[tokio::test]
async fn response_has_the_tags_of_the_answering_device() {
    for is_posted in [false, true] {
        let [ann, acme, tiny] = ["ann", "acme", "tiny"].map(fresh);
        let survey = survey_for(&acme).await;
        let (mut laptop, offer) = connect_offered(laptop_in(&ann, &acme)).await;
        let _phone = connect_idle(phone_in(&ann, &tiny)).await;

        if is_posted {
            laptop.close().await;
            let ack = json!({"type": "ack", "id": offer["id"], "window": offer["window"], "step": 2, "data": {"nps": 2}});
            let body = json!({"token": token(&ann, &acme, 100), "device": "laptop", "messages": [ack]});
            assert_eq!(Api::with_key(common(), None).post("/v1/messages", &body).await.ok(200)[0]["state"], "completed");
        } else {
            laptop.ack_with_data(&offer, 2, &json!({"nps": 2})).await;
        }
        assert_eq!(columns(&survey.responses().await, &["attributes"]), json!([[{"account.id": acme}]]), "posted: {is_posted}");
    }
}

#[tokio::test]
async fn renewal_swaps_the_views_of_two_accounts() {
    let [ann, acme, tiny] = ["ann", "acme", "tiny"].map(fresh);
    let (for_acme, for_tiny) = (survey_for(&acme).await, survey_for(&tiny).await);
    let (mut laptop, _) = connect_offered(laptop_in(&ann, &acme)).await;

    // An app can cache one token per account, so the second renewal is older than the first.
    for (account, age_s, offered, withdrawn) in [(&tiny, 10, &for_tiny, &for_acme), (&acme, 100, &for_acme, &for_tiny)] {
        laptop.send(&json!({"type": "token", "token": token(&ann, account, age_s)})).await;
        let mut messages = [laptop.expect_any_of(&["offer", "withdraw"]).await, laptop.expect_any_of(&["offer", "withdraw"]).await];
        messages.sort_by_key(|message| message["type"].to_string());
        assert_eq!(columns(&messages, &["type", "id"]), json!([["offer", offered.id], ["withdraw", withdrawn.id]]));
    }
    laptop.assert_silent().await;
}

#[tokio::test]
async fn begun_survey_resumes_in_another_account() {
    let [ann, acme, tiny] = ["ann", "acme", "tiny"].map(fresh);
    let survey = survey_for(&acme).await;
    let (mut laptop, offer) = connect_offered(laptop_in(&ann, &acme)).await;
    laptop.ack_with_data(&offer, 1, &json!({"nps": 9})).await;
    laptop.close().await;
    Api::admin(common()).until_disconnected(&ann).await;

    let (mut phone, offer) = connect_offered(phone_in(&ann, &tiny)).await;
    assert_eq!(offer["step"], 2);
    phone.ack_with_data(&offer, 2, &json!({"nps": 9, "why": "fast"})).await;
    assert_eq!(columns(&survey.responses().await, &["state", "attributes"]), json!([["completed", {"account.id": acme}]]));
}

#[tokio::test]
async fn stored_account_applies_only_to_a_token_without_one() {
    let [ann, acme, tiny, plan] = ["ann", "acme", "tiny", "plan"].map(fresh);
    set_attributes(&Api::admin(common()), &ann, &json!({"account.id": acme, "account.plan": plan})).await.ok(200);
    ask(&start_survey().await, json!({"account.plan": plan})).await;

    let mut phone = connect_idle(phone_in(&ann, &tiny)).await;
    let (_tablet, offer) = connect_offered(Hello::new(&ann, "tablet")).await;
    assert_eq!(*title(&offer), acme);
    phone.assert_silent().await;
}
