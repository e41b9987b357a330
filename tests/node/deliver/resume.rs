//! Which deliveries are offered to a device that reconnects (G1, G4, G9).

use serde_json::json;

use crate::nodes::common;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;

#[tokio::test]
async fn unsettled_delivery_resumes_after_the_last_confirmed_step() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "tour", "payload": {"v": 1}, "steps": 5})).await;
    for (number, device) in ["d1", "d1", "d2"].into_iter().enumerate() {
        let mut device = Device::connect(common(), &user, device).await;
        let offer = device.expect("offer").await;
        assert_eq!((&offer["offer"], &offer["step"]), (&json!(number + 1), &json!(number + 1)));
        assert_eq!(offer["data"], if number == 0 { json!(null) } else { json!({"done": number}) });
        device.expect("caught_up").await;
        device.ack_with_data(&offer, u32::try_from(number).expect("the step fits in u32") + 1, &json!({"done": number + 1})).await;
        device.close().await;
        api.until_disconnected(&user).await;
    }
}

#[tokio::test]
async fn shown_delivery_resumes_at_the_first_step() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "tour", "payload": 1, "steps": 2})).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack(&offer, 0).await;
    device.close().await;
    let offer = Device::connect(common(), &user, "d1").await.expect("offer").await;
    assert_eq!((&offer["offer"], &offer["step"]), (&json!(2), &json!(1)));
}

#[tokio::test]
async fn confirmed_delivery_is_never_offered_again() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack(&offer, 0).await;
    device.vanish();
    for name in ["d1", "d2", "d3"] {
        Device::connect_idle(common(), &user, name).await.assert_silent().await;
    }
}

#[tokio::test]
async fn unconfirmed_delivery_is_offered_again() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    for number in 1..=3 {
        let mut device = Device::connect(common(), &user, "d1").await;
        assert_eq!(device.expect("offer").await["offer"], number);
        device.expect("caught_up").await;
        match number {
            2 => device.vanish(),
            _ => drop(device.close().await),
        }
    }
}

#[tokio::test]
async fn open_delivery_is_not_offered_again() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "tour", "payload": 1, "steps": 3})).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack(&offer, 1).await;
    device.vanish();
    let mut reconnected = Hello::new(&user, "d1").open(&[&offer]).connect(common()).await;
    reconnected.expect("caught_up").await;
    reconnected.assert_silent().await;
    assert_eq!(reconnected.ack(&offer, 3).await["state"], "completed");
}

#[tokio::test]
async fn open_delivery_counts_toward_max_in_flight() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "a").await;
    api.queue_plain(&user, "b").await;
    let mut device = Hello::new(&user, "d1").max_in_flight(1).connect(common()).await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.vanish();
    let mut reconnected = Hello::new(&user, "d1").max_in_flight(1).open(&[&offer]).connect(common()).await;
    reconnected.expect("caught_up").await;
    reconnected.assert_silent().await;
    reconnected.ack(&offer, 0).await;
    assert_eq!(reconnected.expect("offer").await["id"], "b");
}

#[tokio::test]
async fn hello_acks_are_applied_before_any_offer() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let queued = api.queue_plain(&user, "seen").await;
    api.queue(&user, &json!({"id": "tour", "payload": 1, "steps": 5})).await;
    let window = &queued["window"];
    let acks = [
        json!({"id": "tour", "window": window, "step": 2, "data": {"q": 1}}),
        json!({"id": "never published", "window": window, "step": 0}),
        json!({"id": "seen", "window": window, "step": 0}),
        json!({"id": "tour", "window": window, "step": 9}),
        json!({"id": "seen"}),
        json!(7),
    ];
    let mut device = Hello::new(&user, "d1").acks(&acks).connect(common()).await;
    let results = device.welcome["acks"].as_array().expect("a list of results").clone();
    assert_eq!(results.len(), 6, "{results:?}");
    assert_eq!((&results[0]["type"], &results[0]["id"], &results[0]["step"]), (&json!("confirm"), &json!("tour"), &json!(2)));
    assert_eq!((&results[1]["type"], &results[1]["code"]), (&json!("error"), &json!("unknown_delivery")));
    assert_eq!((&results[2]["type"], &results[2]["state"], &results[2]["yours"]), (&json!("confirm"), &json!("completed"), &json!(true)));
    assert_eq!((&results[3]["type"], &results[3]["code"]), (&json!("error"), &json!("step_out_of_range")));
    assert_eq!(
        (&results[4]["code"], &results[5]["code"]),
        (&json!("bad_message"), &json!("bad_message")),
        "a malformed ack gets an error at its index"
    );
    let offers = device.offers_until_caught_up().await;
    assert_eq!(offers.len(), 1, "the acked delivery is not offered: {offers:?}");
    assert_eq!((&offers[0]["id"], &offers[0]["step"], &offers[0]["data"]), (&json!("tour"), &json!(3), &json!({"q": 1})));
}

#[tokio::test]
async fn hello_ack_may_carry_a_ref() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let queued = api.queue_plain(&user, "seen").await;
    let acks = [json!({"id": "seen", "window": queued["window"], "step": 0, "ref": 41})];
    let mut device = Hello::new(&user, "d1").acks(&acks).connect(common()).await;
    assert_eq!(device.welcome["acks"][0]["ref"], 41);
    device.expect("caught_up").await;
}
