//! The `request` message with a user's token.

use engage::client::{self, Connection};
use serde_json::json;

use super::{ack, post, start_node};
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::requests::{create_survey, request, requested_offer, result_of_request};
use crate::support::stream::Stream;
use crate::support::token::token;
use crate::support::wait::within;

#[tokio::test]
async fn request_moves_a_delivery_with_its_progress() {
    let node = start_node();
    create_survey(&Api::admin(&node), "feedback", json!({"on_request": "once", "automatic": false})).await;
    let mut phone = Device::connect_idle(&node, "ann", "phone").await;
    assert_eq!(result_of_request(&mut phone, "missing").await, "unavailable");
    let first = requested_offer(&mut phone, "feedback").await;
    phone.ack_with_data(&first, 1, &json!({"nps": 9})).await;

    let mut laptop = Device::connect_idle(&node, "ann", "laptop").await;
    let moved = requested_offer(&mut laptop, "feedback").await;
    assert_eq!((&moved["window"], &moved["step"], &moved["data"]), (&first["window"], &json!(2), &json!({"nps": 9})));
    assert_eq!(phone.expect("withdraw").await["reason"], "moved");
    laptop.ack(&moved, 2).await;
    assert_eq!(result_of_request(&mut phone, "feedback").await, "completed");
}

#[tokio::test]
async fn request_is_ordered_after_the_hello_and_earlier_acks() {
    let node = start_node();
    create_survey(&Api::admin(&node), "feedback", json!({"on_request": "repeat", "automatic": false})).await;
    let mut phone = Device::open(&node).await;
    phone.send(&json!([Hello::new("ann", "phone").message(), request("feedback")])).await;
    for kind in ["welcome", "caught_up", "requested"] {
        phone.expect(kind).await;
    }
    let first = phone.expect("offer").await;

    phone.send(&json!([ack(&first, 2), request("feedback")])).await;
    assert_eq!(phone.expect("confirm").await["state"], "completed");
    assert_eq!(phone.expect("requested").await["result"], "offered");
    let second = phone.expect("offer").await;
    assert_ne!(second["window"], first["window"]);
    assert_eq!(second["step"], 1);
}

#[tokio::test]
async fn posted_request_needs_a_connection() {
    let node = start_node();
    create_survey(&Api::admin(&node), "feedback", json!({"on_request": "once", "automatic": false})).await;
    let (token, message) = (json!(token("ann")), json!({"type": "request", "id": "feedback", "ref": 4}));
    let error = post(&node, &token, message.clone()).await;
    assert_eq!((&error["code"], &error["retry"], &error["ref"]), (&json!("unavailable"), &json!(true), &json!(4)));

    let mut stream = Stream::connect(&node, &Hello::new("ann", "page")).await;
    stream.expect("welcome").await;
    stream.expect("caught_up").await;
    assert_eq!(post(&node, &token, message).await, json!({"type": "requested", "id": "feedback", "result": "offered", "ref": 4}));
    assert_eq!(stream.expect("offer").await["requested"], true);
}

#[tokio::test]
async fn rust_client_requests_a_campaign() {
    let node = start_node();
    create_survey(&Api::admin(&node), "feedback", json!({"on_request": "once", "automatic": false})).await;
    let mut connection = Connection::connect(&node.url(), client::Hello::new(token("ann"), "phone")).await.expect("a connection");
    connection.request("feedback", 7).await.expect("the write succeeds");
    let mut received = Vec::new();
    for _ in 0..4 {
        received.push(within("a message", connection.next()).await.expect("the connection stays open"));
    }
    let response = received[2].requested().expect("the response follows the welcome and caught_up");
    assert_eq!((response.id.as_str(), response.result.as_str(), response.reference), ("feedback", "offered", Some(7)));
    assert!(received[3].is_requested() && !received[2].is_requested());
}
