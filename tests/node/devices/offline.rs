//! Devices that were offline: late answers, dismissals in the hello, and the handover from a silent holder.

use serde_json::{Value, json};

use crate::nodes::{common, strict};
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::survey::{Survey, columns};

fn entry(offer: &Value, step: u32, data: &Value) -> Value {
    json!({"id": offer["id"], "window": offer["window"], "step": step, "data": data})
}

#[tokio::test]
async fn late_answer_reaches_results_and_feed() {
    let survey = Survey::start(common().address_of(), &fresh("nps")).await;
    let ann = survey.user(&fresh("ann"));
    let (phone, offer) = survey.offer_to(&ann).await;
    phone.close().await;
    survey.put(&json!({"again": false, "engagement": survey.spec(2)["engagement"], "audience": survey.spec(2)["audience"]})).await.ok(200);
    survey.patch(&json!({"ended": true})).await.ok(200);
    let totals = survey.get("").await.ok(200)["totals"].clone();

    let answers = json!({"nps": 9, "why": "fast"});
    let mut phone = ann.hello().acks(&[entry(&offer, 2, &answers)]).connect(common()).await;
    let confirms = phone.welcome["acks"].as_array().unwrap();
    assert_eq!(columns(confirms, &["state", "settled", "stored"]), json!([["withdrawn", true, true]]));
    phone.expect("caught_up").await;
    assert_eq!(phone.ack_with_data(&offer, 1, &json!({"nps": 0})).await["stored"], false);
    assert_eq!(phone.ack(&offer, 1).await.get("stored"), None);

    let response = columns(&survey.responses().await, &["state", "step", "data", "late", "revision", "attributes"]);
    assert_eq!(response, json!([["withdrawn", 2, answers, true, 1, {"survey": survey.id}]]));
    assert_eq!(survey.get("/summary").await.ok(200)["groups"][0]["responses"], 1);
    assert_eq!(survey.get("").await.ok(200)["totals"], totals);
    let last = Api::reader(common()).outcomes_of(&ann.id).await.pop().unwrap();
    assert_eq!(columns(&[last], &["outcome", "step", "data", "device"]), json!([["late", 2, answers, "phone"]]));
}

#[tokio::test]
async fn hello_dismissals_are_confirmed_in_order_before_any_offer() {
    let survey = Survey::start(common().address_of(), &fresh("nps")).await;
    let ann = survey.user(&fresh("ann"));
    let (phone, offer) = survey.offer_to(&ann).await;
    phone.close().await;
    let dismissals = json!([{"id": 1}, entry(&offer, 3, &json!(0)), {"id": offer["id"], "window": offer["window"], "ref": 7}]);
    let hello = ann.hello().acks(&[entry(&offer, 1, &json!({"nps": 9}))]).with("dismissals", dismissals);
    let mut phone = hello.connect(common()).await;
    let results = |list: &str| columns(phone.welcome[list].as_array().unwrap(), &["code", "state", "ref"]);
    assert_eq!(results("acks"), json!([[null, "in_progress", null]]));
    assert_eq!(results("dismissals"), json!([["bad_message", null, null], ["step_out_of_range", null, null], [null, "dismissed", 7]]));
    assert_eq!(phone.welcome["features"], json!(["dismissals", "request"]));
    phone.expect("caught_up").await;
}

#[tokio::test]
async fn silent_holder_yields_to_another_device_and_keeps_its_socket() {
    for is_hidden_at_first in [false, true] {
        let user = fresh("user");
        let hello = Hello::new(&user, "laptop");
        let hidden = if is_hidden_at_first { Some(hello.clone().hidden().connect(strict()).await) } else { None };
        Api::publisher(strict()).queue(&user, &json!({"id": "tour", "payload": 1, "steps": 5})).await;
        // The phone responds to pings only while the test reads from it.
        let mut phone = Device::connect(strict(), &user, "phone").await;
        let offer = phone.offers_until_caught_up().await.remove(0);
        let mut laptop = match hidden {
            Some(mut laptop) => {
                laptop.show().await;
                laptop
            }
            None => hello.connect(strict()).await,
        };
        laptop.expect("caught_up").await;
        assert_eq!(laptop.expect("offer").await["offer"], 2);
        assert_eq!(phone.expect("withdraw").await["reason"], "moved");
        assert_eq!(phone.ack_with_data(&offer, 5, &json!({"nps": 9})).await["stored"], true);
        assert_eq!(laptop.expect("withdraw").await["reason"], "done_elsewhere");
    }
}

#[tokio::test]
async fn show_on_selects_devices_by_their_context() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let mut phone = Hello::new(&user, "phone").with("context", json!({"platform": "ios", "app_version": "2.10.0"})).connect(common()).await;
    phone.expect("caught_up").await;
    let mut laptop = Hello::new(&user, "laptop").with("context", json!({"app_version": "2.9.0"})).connect(common()).await;
    laptop.expect("caught_up").await;
    let engagement = |id: &str, show_on: Value| json!({"id": id, "payload": 1, "show_on": show_on});
    api.queue(&user, &engagement("new", json!({"app_version": {"$vgte": "2.10"}}))).await;
    assert_eq!(phone.expect("offer").await["id"], "new");
    api.queue(&user, &engagement("web", json!({"platform": "web"}))).await;
    assert_eq!(laptop.expect("offer").await["id"], "web");
    api.publish(&user, &engagement("web", json!({"platform": "ios"}))).await.problem(409, "different_engagement");
    let problem = api.publish(&user, &engagement("bad", json!({"platform": {"$is": "ios"}}))).await.problem(400, "bad_request");
    assert_eq!(problem["field"], "show_on.platform.$is");
    api.publish(&user, &engagement("long", json!({"platform": "x".repeat(1_024)}))).await.problem(413, "too_large");
}

#[tokio::test]
async fn invalid_context_is_rejected() {
    let too_many: Value = (0..9).map(|key| (key.to_string(), json!(1))).collect::<serde_json::Map<_, _>>().into();
    for context in [json!("ios"), too_many, json!({"platform": "x".repeat(242)}), json!({"screen": {"width": 390}})] {
        let mut device = Device::open(common()).await;
        device.send(Hello::new("ann", "phone").with("context", context).message()).await;
        assert!(device.expect_error("bad_message").await["message"].as_str().unwrap().starts_with("context must"));
    }
    Hello::new(&fresh("user"), "phone").with("context", json!({"platform": "x".repeat(241)})).connect(common()).await;
}
