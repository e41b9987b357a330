//! The outcome feed: NDJSON and SSE, cursors, long polling and retention.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::{common, dedicated, short_feed, small_buffer};
use crate::support::api::{Api, ApiResponse, encode};
use crate::support::device::Device;
use crate::support::stream::Stream;
use crate::support::{fresh, keys, wait, words};

fn outcome_kinds(lines: &[Value]) -> Vec<&str> {
    lines.iter().filter_map(|line| line["outcome"].as_str()).collect()
}

/// Publishes a marker and returns its cursor, which comes after all existing outcomes.
async fn newest_cursor(api: &Api) -> String {
    let user = fresh("marker");
    api.queue_plain(&user, "marker").await;
    let marker = wait::until("the marker is in the feed", || async { api.outcomes_of(&user).await.pop() }).await;
    marker["cursor"].as_str().expect("a cursor").to_owned()
}

#[tokio::test]
async fn delivery_outcomes_are_reported_in_order() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let queued = api.queue(&user, &json!({"id": "tour", "payload": 1, "steps": 3})).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    for step in [0, 1, 2, 3] {
        device.ack(&offer, step).await;
    }
    let lines = api.outcomes_of(&user).await;
    assert_eq!(outcome_kinds(&lines), ["published", "offered", "shown", "step", "step", "step", "completed"]);
    for line in &lines {
        assert_eq!(keys(line), words("cursor at outcome user device id window step reason data"));
        assert_eq!((&line["user"], &line["id"], &line["window"]), (&json!(user), &json!("tour"), &queued["window"]));
        assert!(line["reason"].is_null(), "{line}");
    }
    assert_eq!(lines.iter().filter_map(|line| line["step"].as_u64()).collect::<Vec<_>>()[3..], [1, 2, 3, 3]);
    assert!(lines[0]["device"].is_null() && lines[1..].iter().all(|line| line["device"] == "d1"), "{lines:?}");
    let times: Vec<u64> = lines.iter().filter_map(|line| line["at"].as_u64()).collect();
    assert!(times.len() == lines.len() && times.is_sorted(), "{lines:?}");
}

#[tokio::test]
async fn final_outcome_has_its_reason() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    for id in ["withdrawn", "dismissed"] {
        api.queue_plain(&user, id).await;
    }
    let mut device = Device::connect(common(), &user, "d1").await;
    let offers = device.offers_until_caught_up().await;
    device.dismiss(&offers[1]).await;
    api.delete(&crate::support::api::engagement(&user, "withdrawn")).await.ok(200);
    device.expect("withdraw").await;
    api.queue(&user, &json!({"id": "ttl", "payload": 1, "ttl": "400ms"})).await;
    device.expect("offer").await;
    device.expect("withdraw").await;
    let lines = api.outcomes_of(&user).await;
    let end = |id: &str| {
        let last = lines.iter().rfind(|line| line["id"] == id).expect("an outcome");
        (last["outcome"].as_str().unwrap_or_default(), last["reason"].as_str())
    };
    assert_eq!(end("withdrawn"), ("withdrawn", Some("publisher")));
    assert_eq!(end("dismissed"), ("dismissed", None));
    assert_eq!(end("ttl"), ("expired", Some("ttl")));
}

#[tokio::test]
async fn read_resumes_after_a_cursor() {
    let node = dedicated(&[("cluster.shards", "4")]);
    let api = Api::admin(&node);
    let cursor = newest_cursor(&api).await;
    let users: Vec<String> = (0..12).map(|_| fresh("user")).collect();
    api.post("/v1/engagements", &json!({"users": users, "engagement": {"id": "x", "payload": 1}})).await.ok(200);
    let mut after = cursor;
    let mut found = Vec::new();
    wait::within("all twelve outcomes", async {
        while found.len() < 12 {
            let lines = api.get(&format!("/v1/outcomes?limit=5&after={}", encode(&after))).await.lines();
            assert!(lines.len() <= 5, "the page respects `limit`");
            let Some(last) = lines.last() else { continue };
            after = last["cursor"].as_str().expect("a cursor").to_owned();
            found.extend(lines.into_iter().filter(|line| users.iter().any(|user| line["user"] == **user)));
        }
    })
    .await;
    let mut seen: Vec<&str> = found.iter().filter_map(|line| line["cursor"].as_str()).collect();
    seen.sort_unstable();
    seen.dedup();
    assert_eq!((seen.len(), found.len()), (12, 12), "each outcome appears once, with a distinct cursor");
    let again = api.get(&format!("/v1/outcomes?after={}", encode(found[3]["cursor"].as_str().expect("a cursor")))).await.lines();
    assert!(found[4..].iter().all(|line| again.contains(line)), "reading from a cursor again returns the same outcomes");
}

/// A reader can lose outcomes unnoticed for as long as its metric is missing.
#[tokio::test]
async fn new_reader_appears_in_the_metrics_promptly() {
    let (api, name) = (Api::admin(common()), fresh("reader"));
    let cursor = newest_cursor(&api).await;
    api.post(&format!("/v1/outcomes/readers/{name}"), &json!({"cursor": cursor})).await.ok(200);
    let label = format!("engage_outcome_reader_held_percent{{reader=\"{name}\"}}");
    wait::until("the reader's metric appears", || async { api.get("/metrics").await.text.contains(&label).then_some(()) }).await;
}

#[tokio::test]
async fn long_poll_returns_the_next_outcome() {
    let node = dedicated(&[("cluster.shards", "4")]);
    let api = Api::admin(&node);
    // The wait is longer than the deadline below, so only the publish can end it in time.
    let path = format!("/v1/outcomes?wait=60s&after={}", encode(&newest_cursor(&api).await));
    let user = fresh("user");
    let publishing = async {
        // Lets the read start waiting. The test also passes if the publish comes first.
        wait::pass(Duration::from_millis(200)).await;
        api.queue_plain(&user, "x").await;
    };
    let (response, ()) = wait::within("the publish ends the wait", async { tokio::join!(api.get(&path), publishing) }).await;
    assert_eq!(response.lines().first().map(|line| &line["user"]), Some(&json!(user)));
}

#[tokio::test]
async fn long_poll_times_out_empty() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    let path = format!("/v1/outcomes?wait=1s&after={}", encode(&newest_cursor(&api).await));
    let start = engage::util::clock::monotonic();
    let lines = wait::within("the wait ends", api.get(&path)).await.lines();
    let elapsed = engage::util::clock::monotonic() - start;
    assert!(lines.is_empty() && elapsed >= Duration::from_secs(1), "{lines:?} after {elapsed:?}");
}

#[tokio::test]
async fn feed_is_available_as_an_event_stream() {
    let api = Api::admin(common());
    let cursor = newest_cursor(&api).await;
    let path = format!("/v1/outcomes?after={}", encode(&cursor));
    let request = api.request(Method::GET, &path).header("accept", "text/event-stream");
    let mut stream = Stream::of(request.send().await.expect("the node responds"));
    let user = fresh("user");
    api.queue_plain(&user, "x").await;
    loop {
        let line = stream.next().await.expect("the stream stays open");
        if line["user"] == *user {
            assert_eq!(keys(&line), words("cursor at outcome user device id window step reason data"));
            assert_eq!(line["outcome"], "published");
            return;
        }
    }
}

#[tokio::test]
async fn feed_has_the_ndjson_content_type() {
    let response: ApiResponse = Api::reader(common()).get("/v1/outcomes?limit=1").await;
    assert!(response.header("content-type").starts_with("application/x-ndjson"), "{response:?}");
}

#[tokio::test]
async fn cursor_of_another_cluster_is_rejected() {
    let same_shards = newest_cursor(&Api::admin(small_buffer())).await;
    let one_shard = Api::admin(short_feed()).get("/v1/outcomes?limit=1").await.header("engage-cursor").to_owned();
    for cursor in [same_shards, one_shard] {
        let problem = Api::admin(common()).get(&format!("/v1/outcomes?after={}", encode(&cursor))).await.problem(410, "cursor_expired");
        assert!(problem["gone"].is_null() && problem["oldest"].is_string(), "{problem}");
    }
}

#[tokio::test]
async fn cursor_beyond_retention_is_expired() {
    let api = Api::admin(short_feed());
    let cursor = newest_cursor(&api).await;
    let prefix = fresh("many");
    for iteration in 0..4 {
        let users: Vec<String> = (0..1_000).map(|number| format!("{prefix}-{iteration}-{number}")).collect();
        api.post("/v1/engagements", &json!({"users": users, "engagement": {"id": "x", "payload": 1}})).await.ok(200);
    }
    api.get(&format!("/v1/outcomes?after={}", encode(&cursor))).await.problem(410, "cursor_expired");
    let oldest = api.get("/v1/outcomes?limit=1").await.lines();
    assert_eq!(oldest.len(), 1, "a read without a cursor starts at the oldest retained outcome");
}

#[tokio::test]
async fn invalid_query_is_rejected() {
    let api = Api::reader(common());
    for query in ["after=nonsense!", "limit=0", "limit=-1", "limit=many", "wait=soon", "wait=-1s", "wait=5"] {
        let response = api.get(&format!("/v1/outcomes?{query}")).await;
        assert_eq!(response.status, 400, "{query}: {response:?}");
        response.problem(400, "bad_request");
    }
}

#[tokio::test]
async fn repeated_offers_are_reported_unless_turned_off() {
    for (keys, expected) in [(&[][..], "published offered offered"), (&[("outcomes.repeated_offers", "false")], "published offered")] {
        let node = dedicated(keys);
        let api = Api::admin(&node);
        api.queue_plain("ann", "nps").await;
        for _ in 0..2 {
            let mut device = Device::connect(&node, "ann", "d1").await;
            assert_eq!(device.offers_until_caught_up().await.len(), 1);
            device.close().await;
        }
        assert_eq!(outcome_kinds(&api.outcomes_of("ann").await).join(" "), expected);
    }
}
