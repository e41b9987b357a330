//! Deferring a delivery frees its group.

use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::Api;
use crate::support::fresh;
use crate::support::hello::Hello;

fn request(offer: &Value, is_deferred: bool, request: u32) -> Value {
    json!({"type": "defer", "id": offer["id"], "window": offer["window"], "deferred": is_deferred, "request": request})
}

#[tokio::test]
async fn deferred_delivery_frees_its_group_and_resumes_after_a_grant() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    for id in ["page", "other"] {
        api.queue(&user, &json!({"id": id, "payload": 1, "steps": 2, "group": "survey"})).await;
    }
    let mut device = Hello::new(&user, "d1").with("defer", json!(true)).connect(common()).await;
    let page = device.offers_until_caught_up().await.remove(0);
    assert_eq!((&page["id"], &page["resume"]), (&json!("page"), &json!("after_grant")));

    device.send(&request(&page, true, 1)).await;
    assert_eq!(device.expect("grant").await["request"], 1);
    let other = device.expect("offer").await;
    let status = api.delivery(&user, "page").await;
    assert_eq!((&status["waits"], &status["holders"]), (&json!({"for": "app", "until": null}), &json!([])));

    device.send(&request(&page, false, 2)).await;
    device.assert_silent().await;
    assert_eq!(api.delivery(&user, "page").await["waits"]["for"], "group");
    device.ack(&other, 2).await;
    assert_eq!(device.expect("grant").await, json!({"type": "grant", "id": "page", "window": page["window"], "request": 2}));
    assert_eq!(api.delivery(&user, "page").await["holders"], json!(["d1"]));
}
