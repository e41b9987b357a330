//! Visitors, and their merge when they sign in.

use jsonwebtoken::Algorithm;
use serde_json::{Value, json};

use super::{ack, connect_idle, post, rejection_of, start_node};
use crate::support::api::Api;
use crate::support::hello::Hello;
use crate::support::node::Node;
use crate::support::requests::{create_survey, link_token, new_visitor, page_hello};
use crate::support::token::{SECRET, seconds_from_now, signed, token};

async fn merged_into(node: &Node, user: &str) -> Value {
    let response = Api::admin(node).get(&format!("/v1/users/{user}")).await;
    if response.status == 404 { Value::Null } else { response.ok(200)["merged_into"].clone() }
}

fn sign_in(user: &str, visitor_token: &Value) -> Hello {
    Hello::new(user, "page").with("visitor_token", visitor_token.clone())
}

#[tokio::test]
async fn visitor_is_merged_before_the_users_first_offer() {
    let node = start_node();
    create_survey(&Api::admin(&node), "public", json!({"visitors": true})).await;
    create_survey(&Api::admin(&node), "members", json!({})).await;
    let (visitor, visitor_token) = new_visitor(&node).await;
    let mut page = page_hello(&visitor_token).connect(&node).await;
    let offers = page.offers_until_caught_up().await;
    assert_eq!((offers.len(), &offers[0]["id"]), (1, &json!("public")));
    page.close().await;

    let mut app = sign_in("ann", &visitor_token).acks(&[ack(&offers[0], 2)]).connect(&node).await;
    assert_eq!(app.welcome["acks"][0]["state"], "completed", "{}", app.welcome);
    let offers = app.offers_until_caught_up().await;
    assert_eq!((offers.len(), &offers[0]["id"]), (1, &json!("members")));
    assert_eq!(rejection_of(&node, &page_hello(&visitor_token)).await, "merged");

    let mut other = sign_in("bob", &visitor_token).connect(&node).await;
    assert_eq!(other.offers_until_caught_up().await.len(), 2);
    assert_eq!(merged_into(&node, &visitor).await, "ann");
}

#[tokio::test]
async fn only_a_valid_user_merges_a_valid_visitor() {
    let node = start_node();
    let api = Api::admin(&node);
    create_survey(&api, "nps", json!({"on_request": "once", "automatic": false})).await;
    for bad_token in [json!(token("bob")), link_token(&api, "nps", "bob").await, json!("not-a-token"), json!(7)] {
        connect_idle(&node, &sign_in("ann", &bad_token)).await.close().await;
    }
    assert_eq!(merged_into(&node, "bob").await, Value::Null);

    let (visitor, visitor_token) = new_visitor(&node).await;
    connect_idle(&node, &page_hello(&new_visitor(&node).await.1).with("visitor_token", visitor_token.clone())).await;
    api.post("/v1/users/eve/sign-out", &json!({})).await.ok(200);
    let revoked = signed(&json!({"sub": "eve", "iat": seconds_from_now(-60), "exp": seconds_from_now(3600)}), Algorithm::HS256, SECRET);
    assert_eq!(rejection_of(&node, &sign_in("eve", &visitor_token).with("token", json!(revoked))).await, "unauthorized");
    assert_eq!(merged_into(&node, &visitor).await, Value::Null);
}

#[tokio::test]
async fn token_renews_only_a_connection_of_its_kind() {
    let node = start_node();
    let (visitor, visitor_token) = new_visitor(&node).await;
    let user_token = json!(token(&visitor));
    for (current, renewed) in [(&visitor_token, &user_token), (&user_token, &visitor_token)] {
        let renewal = json!({"type": "token", "token": renewed});
        assert_eq!(post(&node, current, renewal.clone()).await["code"], "forbidden");
        let mut page = connect_idle(&node, &page_hello(current)).await;
        page.send(&renewal).await;
        page.expect_error("forbidden").await;
    }
}
