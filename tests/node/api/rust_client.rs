//! Fields that the Rust client offers through separate methods, because its released structs cannot gain them, and its
//! pages of changed responses.

use engage::client::{Ack, Api, Connection, Hello, Offer, OutcomesQuery, Publish, ResponseChange, ServerMessage};
use serde_json::json;

use super::targeting::Campaign;
use crate::nodes::{common, dedicated};
use crate::support::node::ADMIN_KEY;
use crate::support::survey::Survey;
use crate::support::token::token;
use crate::support::{fresh, wait};

fn api() -> Api {
    Api::new(&common().url(), Some(ADMIN_KEY)).unwrap()
}

/// Returns the next offer and its variant.
async fn next_offer(connection: &mut Connection) -> (Offer, Option<String>) {
    loop {
        let received = wait::within("an offer", connection.next()).await.unwrap();
        if let ServerMessage::Offer(offer) = &received.message {
            return (offer.clone(), received.variant());
        }
    }
}

#[tokio::test]
async fn show_on_is_matched_against_the_context() {
    let (api, user) = (api(), fresh("user"));
    for platform in ["web", "ios"] {
        api.publish_with_show_on(&user, &Publish::new(platform, json!(1)), &json!({"platform": platform})).await.unwrap();
    }
    let hello = Hello::new(token(&user), "phone");
    let mut phone = Connection::connect_with_context(&common().url(), hello, &json!({"platform": "ios"})).await.unwrap();
    let (offer, variant) = next_offer(&mut phone).await;
    assert_eq!((offer.id.as_str(), variant), ("ios", None));
}

#[tokio::test]
async fn response_changes_are_read_in_pages() {
    let node = dedicated(&[]);
    let survey = Survey::start(node.address_of(), "nps").await;
    for user in ["ann", "bob"] {
        survey.respond(&survey.user(user), 2, &json!({"nps": 9})).await;
    }
    let api = Api::new(&node.url(), Some(ADMIN_KEY)).unwrap();
    let first = api.response_changes(None, Some(1)).await.unwrap();
    let [ResponseChange::Put { key, response, .. }] = &first.changes[..] else { panic!("{first:?}") };
    assert!(first.more && response["user"] == "ann", "{first:?}");
    assert_eq!(survey.delete_response("ann").await, 204);
    let second = api.response_changes(Some(&first.cursor), None).await.unwrap();
    assert_eq!((&second.changes[0], second.changes.len(), second.more), (&ResponseChange::Delete { key: key.clone() }, 2, false));
}

#[tokio::test]
async fn bulk_publish_returns_its_warnings() {
    let (api, users) = (api(), [fresh("user"), fresh("user")]);
    let untitled = Publish::new("x", json!({"kind": "toast"}));
    assert_eq!(api.publish_to_many(&users, &untitled).await.unwrap()[1].status, "queued");
    api.withdraw(&users[1], "x").await.unwrap();

    let shared = api.publish_to_many_with_warnings(&users, &untitled).await.unwrap();
    assert_eq!(shared.warnings, ["`engagement.payload.title` or `text` is required"]);
    assert_eq!((shared.results[0].result.status.as_str(), shared.results[0].warnings.len()), ("duplicate", 0));
    assert!(shared.results[1].warnings[0].contains("withdrawn"), "{shared:?}");

    let separate = api.publish_items_with_warnings(&[(fresh("user"), untitled)]).await.unwrap();
    assert_eq!(separate.results[0].warnings, ["`items[0].payload.title` or `text` is required"]);
}

#[tokio::test]
async fn offer_and_outcome_have_the_variant() {
    let campaign = Campaign::start(json!({"variants": [{"id": "a", "weight": 1}, {"id": "b", "weight": 1, "payload": 2}]})).await;
    let user = campaign.user().await;
    let mut phone = Connection::connect(&common().url(), Hello::new(token(&user), "phone")).await.unwrap();
    let (offer, variant) = next_offer(&mut phone).await;
    assert_eq!(variant.as_deref(), Some(if offer.payload == 2 { "b" } else { "a" }));

    phone.ack(&Ack::new(offer.id, offer.window, offer.steps)).await.unwrap();
    let completed = async {
        let (api, mut query) = (api(), OutcomesQuery { after: None, limit: Some(10_000), wait: Some("1s".to_owned()) });
        loop {
            for details in api.outcome_details(&query).await.unwrap() {
                if details.outcome.id == campaign.id && details.outcome.outcome == "completed" {
                    return details;
                }
                query.after = Some(details.outcome.cursor);
            }
        }
    };
    assert_eq!(wait::within("the completed outcome", completed).await.variant, variant);
}
