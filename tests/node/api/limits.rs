//! The replay buffer is limited in count and bytes under both overflow policies, and every loss is reported (G7). These
//! nodes allow three deliveries or 32 KiB.

use serde_json::json;

use crate::nodes::{dedicated, small_buffer, small_buffer_drop_oldest};
use crate::support::api::{Api, engagement};
use crate::support::device::Device;
use crate::support::{fresh, wait};

#[tokio::test]
async fn full_buffer_rejects_publishes_until_a_delivery_settles() {
    let (api, user) = (Api::admin(small_buffer()), fresh("user"));
    for id in ["a", "b", "c"] {
        api.queue_plain(&user, id).await;
    }
    let overflowing = json!({"id": "d", "payload": {"name": "d"}});
    api.publish(&user, &overflowing).await.problem(507, "buffer_full");
    assert_eq!(api.publish(&user, &json!({"id": "a", "payload": {"name": "a"}})).await.status, 200, "a duplicate needs no buffer space");
    api.get(&engagement(&user, "d")).await.problem(404, "not_found");
    let mut device = Device::connect(small_buffer(), &user, "d1").await;
    let offers = device.offers_until_caught_up().await;
    assert_eq!(offers.len(), 3);
    device.ack(&offers[1], 0).await;
    api.publish(&user, &overflowing).await.ok(201);
    assert_eq!(device.expect("offer").await["id"], "d");
}

#[tokio::test]
async fn buffer_size_in_bytes_is_limited() {
    let (api, user) = (Api::admin(small_buffer()), fresh("user"));
    let large = |id: &str| json!({"id": id, "payload": "x".repeat(15_000)});
    api.queue(&user, &large("a")).await;
    api.queue(&user, &large("b")).await;
    api.publish(&user, &large("c")).await.problem(507, "buffer_full");
    api.queue_plain(&user, "little").await;
    let buffered = api.get(&format!("/v1/users/{user}")).await.ok(200)["buffered"].clone();
    assert_eq!(buffered["deliveries"], 3);
    assert!(buffered["bytes"].as_u64().is_some_and(|bytes| (30_000..=32 * 1024).contains(&bytes)), "{buffered}");
    api.delete(&engagement(&user, "a")).await.ok(200);
    api.queue(&user, &large("c")).await;
}

#[tokio::test]
async fn full_buffer_does_not_affect_other_users() {
    let api = Api::publisher(small_buffer());
    let (full, other) = (fresh("user"), fresh("user"));
    for id in ["a", "b", "c"] {
        api.queue_plain(&full, id).await;
    }
    let results =
        api.post("/v1/engagements", &json!({"users": [full, other], "engagement": {"id": "z", "payload": 1}})).await.ok(200)["results"]
            .clone();
    assert!(results[0]["code"] == "buffer_full" || results[0]["status"] == "buffer_full", "{results}");
    assert_eq!(results[1]["status"], "queued");
}

#[tokio::test]
async fn drop_oldest_evicts_and_reports_the_oldest_delivery() {
    let (api, user) = (Api::admin(small_buffer_drop_oldest()), fresh("user"));
    for id in ["a", "b", "c", "d"] {
        api.queue_plain(&user, id).await;
    }
    let dropped = api.delivery(&user, "a").await;
    assert_eq!((&dropped["state"], &dropped["reason"]), (&json!("dropped"), &json!("buffer_full")));
    let outcomes = api.outcomes_of(&user).await;
    let line = outcomes.iter().find(|line| line["outcome"] == "dropped").expect("the feed has the outcome");
    assert_eq!((&line["id"], &line["reason"]), (&json!("a"), &json!("buffer_full")));
    let offers = Device::connect(small_buffer_drop_oldest(), &user, "d1").await.offers_until_caught_up().await;
    assert_eq!(offers.iter().filter_map(|offer| offer["id"].as_str()).collect::<Vec<_>>(), ["b", "c", "d"]);
    assert_eq!(api.publish(&user, &json!({"id": "a", "payload": {"name": "a"}})).await.ok(200)["state"], "dropped");
}

#[tokio::test]
async fn publish_rate_limit_returns_retry_after() {
    let node = dedicated(&[("limits.publishes_per_second", "1")]);
    let (api, user) = (Api::publisher(&node), fresh("user"));
    let limited = wait::until("a burst of publishes is limited", || async {
        let body = json!({"id": fresh("e"), "payload": 1, "mode": "fire_and_forget"});
        let responses = futures_util::future::join_all((0..20).map(|_| api.publish(&user, &body))).await;
        responses.into_iter().find(|response| response.status != 202)
    })
    .await;
    limited.problem(429, "rate_limited");
    assert!(limited.header("retry-after").parse::<u64>().is_ok_and(|seconds| (1..=60).contains(&seconds)), "{limited:?}");
    wait::until("publishes are accepted again", || async {
        let again = api.publish(&user, &json!({"id": "x", "payload": 1})).await;
        (again.status != 429).then_some(())
    })
    .await;
}
