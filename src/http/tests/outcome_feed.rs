//! Tests of the outcome feed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::seeded::seeded;
use actix_web::body::{BodySize, MessageBody, to_bytes};
use actix_web::dev::ServiceResponse;
use actix_web::http::Method;
use actix_web::http::header::ACCEPT;
use proptest::prelude::*;
use serde_json::{Value, json};
use std::future::poll_fn;
use std::pin::Pin;
use tokio::time::timeout;

use super::fakes::{FakeNode, node, node_with};
use super::{TestResponse, admin, send, start};
use crate::http::middleware::limits::Bounds;
use crate::ledger::model::ids::{ReaderName, ShardId};
use crate::protocol::api::cursor::Cursor;
use crate::services::outcome_feed::filter::Filter;
use crate::services::outcome_feed::pages::Feed;
use crate::services::outcome_feed::readers;

const LONG: Duration = Duration::from_secs(20);

async fn outcomes(node: &FakeNode, query: &str) -> TestResponse {
    send(node, admin(Method::GET, &format!("/v1/outcomes{query}"))).await
}

fn lines(response: &TestResponse) -> Vec<Value> {
    assert_eq!(response.status, 200, "{:?}", response.body);
    assert_eq!(response.header("content-type"), "application/x-ndjson");
    let text = std::str::from_utf8(&response.body).unwrap();
    assert!(text.is_empty() || text.ends_with('\n'));
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn ids(lines: &[Value]) -> Vec<&str> {
    lines.iter().map(|line| line["id"].as_str().unwrap()).collect()
}

#[actix_web::test]
async fn feed_merges_shards_by_time() {
    let node = node();
    node.read.happened("a", "first", 10);
    node.read.happened("bb", "third", 30);
    node.read.happened("ccc", "second", 20);
    node.read.happened("a", "fourth", 40);
    let response = outcomes(&node, "").await;
    let lines = lines(&response);
    assert_eq!(ids(&lines), ["first", "second", "third", "fourth"]);
    let cursor = lines[0]["cursor"].as_str().unwrap();
    let expected = json!({
        "cursor": cursor, "at": 10, "outcome": "offered", "user": "a", "device": "d1", "id": "first", "window": null, "step": 0, "reason": null, "data": null,
    });
    assert_eq!(lines[0], expected);
    assert!(cursor.starts_with("1-1."), "{cursor}");
    assert_eq!(response.header("engage-cursor"), lines[3]["cursor"]);
}

#[actix_web::test]
async fn cursor_resumes_after_its_outcome() {
    let node = node();
    for number in 0..20 {
        node.read.happened(["a", "bb", "ccc"][number % 3], &format!("e{number}"), 100 + number as u64 / 4);
    }
    let whole = outcomes(&node, "").await;
    let all = lines(&whole);
    assert_eq!(all.len(), 20);
    for (index, line) in all.iter().enumerate() {
        let rest = outcomes(&node, &format!("?after={}", line["cursor"].as_str().unwrap())).await;
        assert_eq!(lines(&rest), all[index + 1..]);
    }
    let mut paged = Vec::new();
    let mut after = String::new();
    while paged.len() < 20 {
        let page = outcomes(&node, &format!("?limit=3{after}")).await;
        after = format!("&after={}", page.header("engage-cursor"));
        paged.extend(lines(&page));
    }
    assert_eq!(paged, all);
}

#[actix_web::test]
async fn empty_page_has_cursor() {
    let node = node();
    let empty = outcomes(&node, "").await;
    assert!(lines(&empty).is_empty());
    node.read.happened("a", "first", 10);
    let next = outcomes(&node, &format!("?after={}", empty.header("engage-cursor"))).await;
    assert_eq!(ids(&lines(&next)), ["first"]);
    let last = next.header("engage-cursor").to_owned();
    let none = outcomes(&node, &format!("?after={last}")).await;
    assert_eq!((lines(&none).len(), none.header("engage-cursor")), (0, last.as_str()));
}

#[actix_web::test]
async fn expired_cursor_returns_410() {
    let node = node();
    for number in 0..4 {
        node.read.happened("a", &format!("e{number}"), number);
    }
    let all = outcomes(&node, "").await;
    let cursors: Vec<String> = lines(&all).iter().map(|line| line["cursor"].as_str().unwrap().to_owned()).collect();
    node.read.change(|facts| {
        facts.logs[1].dropped = 2;
        facts.logs[1].retained.drain(..2);
    });
    outcomes(&node, &format!("?after={}", cursors[0])).await.problem(410, "cursor_expired");
    let rest = outcomes(&node, &format!("?after={}", cursors[1])).await;
    assert_eq!(ids(&lines(&rest)), ["e2", "e3"], "the cursor is at the last dropped outcome");
    let oldest = outcomes(&node, "").await;
    assert_eq!(ids(&lines(&oldest)), ["e2", "e3"]);
}

/// An in-memory ledger restarts its numbering at 1, so resuming from an old cursor would skip new outcomes.
#[actix_web::test]
async fn cursor_from_lost_ledger_returns_410() {
    let node = node();
    node.read.happened("a", "before", 10);
    node.read.happened("a", "before", 11);
    let cursor = outcomes(&node, "").await.header("engage-cursor").to_owned();
    node.read.change(|facts| facts.logs = Default::default());
    node.read.happened("a", "after", 20);
    outcomes(&node, &format!("?after={cursor}")).await.problem(410, "cursor_expired");
}

#[actix_web::test]
async fn cursor_with_other_shard_count_returns_410() {
    let node = node();
    node.read.happened("a", "first", 10);
    for shard_count in [1, 2, 4, 64] {
        let cursor = Cursor::new(ShardId(0), vec![0; shard_count]);
        let problem = outcomes(&node, &format!("?after={cursor}")).await.problem(410, "cursor_expired");
        assert!(problem["gone"].is_null(), "{problem}");
        let rest = outcomes(&node, &format!("?after={}", problem["oldest"].as_str().unwrap())).await;
        assert_eq!(ids(&lines(&rest)), ["first"]);
    }
}

#[actix_web::test]
async fn invalid_feed_parameters_return_400() {
    let node = node();
    for (query, field) in [
        ("after=", "after"),
        ("after=1-1.AAAA", "after"),
        ("after=3-0.AAAA", "after"),
        ("after=%FF", "after"),
        ("limit=0", "limit"),
        ("limit=10001", "limit"),
        ("wait=61s", "wait"),
        ("wait=30", "wait"),
    ] {
        assert_eq!(outcomes(&node, &format!("?{query}")).await.problem(400, "bad_request")["field"], field, "{query}");
    }
    outcomes(&node, "?from=0").await.problem(400, "unknown_field");
}

#[actix_web::test]
async fn filters_intersect() {
    let node = node();
    for (at, id) in (1..).zip(["a", "b", "c"]) {
        node.read.happened("u", id, at);
    }
    let cases = [("id=a,b", "a b"), ("campaign=b,c", "b c"), ("id=a,b&campaign=b,c", "b"), ("id=a&campaign=c", "")];
    for (query, expected) in cases {
        assert_eq!(ids(&lines(&outcomes(&node, &format!("?{query}")).await)).join(" "), expected, "{query}");
    }
}

#[actix_web::test]
async fn csv_export_has_resume_cursor() {
    let node = node();
    let table = |query: String| start(&node, admin(Method::GET, &format!("/v1/outcomes{query}")).insert_header((ACCEPT, "text/csv")));
    let cursor_of = |response: &ServiceResponse| response.headers().get("engage-cursor").unwrap().to_str().unwrap().to_owned();
    let empty = cursor_of(&table(String::new()).await);
    assert_eq!(empty, outcomes(&node, "").await.header("engage-cursor"));
    node.read.happened("a", "first", 10);
    let first = table(format!("?after={empty}")).await;
    let cursor = cursor_of(&first);
    // The export has already started.
    node.read.happened("bb", "second", 5);
    node.read.happened("a", "third", 20);
    let rows = to_bytes(first.into_body()).await.unwrap_or_else(|error| panic!("{error}"));
    let rows = std::str::from_utf8(&rows).unwrap();
    assert!(rows.lines().count() == 2 && rows.contains("first"), "{rows}");
    assert_eq!(ids(&lines(&outcomes(&node, &format!("?after={cursor}")).await)), ["second", "third"]);
    let last = outcomes(&node, "").await.header("engage-cursor").to_owned();
    assert_eq!(cursor_of(&table(format!("?after={last}")).await), last, "there are no new outcomes");
}

#[actix_web::test]
async fn csv_export_fails_if_cut_short_by_shutdown() {
    let node = node();
    let table = || start(&node, admin(Method::GET, "/v1/outcomes").insert_header((ACCEPT, "text/csv")));
    node.read.happened("a", "first", 1);
    let short = table().await;
    for at in 2..6_000 {
        node.read.happened("a", "more", at);
    }
    let long = table().await;
    node.api.close_feeds();
    assert!(to_bytes(short.into_body()).await.is_ok(), "the export was complete");
    assert!(to_bytes(long.into_body()).await.is_err());
}

#[actix_web::test]
async fn reader_limit_rejects_only_new_readers() {
    let node = node();
    let cursor = Cursor::new(ShardId(0), vec![0; 3]);
    for number in 0..64 {
        let name = ReaderName::parse(&format!("r{number}")).unwrap();
        readers::store_position(&*node.users, &name, &cursor).await.unwrap();
    }
    let note = |name: &str| {
        let path = format!("/v1/outcomes/readers/{name}");
        send(&node, admin(Method::POST, &path).set_json(json!({"cursor": cursor.to_string()})))
    };
    note("r64").await.problem(409, "too_many");
    assert_eq!(note("r63").await.status, 200);
}

#[actix_web::test]
async fn long_poll_returns_on_new_outcome() {
    let node = node();
    let read = Arc::clone(&node.read);
    let happens = async move {
        while read.outcome_reads() == 0 {
            tokio::task::yield_now().await;
        }
        read.happened("a", "first", 10);
    };
    let (response, ()) = timeout(LONG, futures_util::future::join(outcomes(&node, "?wait=60s"), happens)).await.unwrap();
    assert_eq!(ids(&lines(&response)), ["first"]);
}

#[actix_web::test]
async fn filtered_long_poll_batches_reads() {
    tokio::time::pause();
    let node = node();
    let happens = async {
        let reads = node.read.reads_of_a_busy_second().await;
        node.read.happened("a", "wanted", 2_000);
        reads
    };
    let (response, reads) = futures_util::future::join(outcomes(&node, "?id=wanted&wait=30s"), happens).await;
    assert!((10..=60).contains(&reads), "each shard was read {reads} times in a second");
    assert_eq!(ids(&lines(&response)), ["wanted"]);
}

#[actix_web::test]
async fn long_poll_ends_on_timeout_or_shutdown() {
    let node = node();
    let response = timeout(LONG, outcomes(&node, "?wait=50ms")).await.unwrap();
    assert!(lines(&response).is_empty());
    node.api.close_feeds();
    let response = timeout(LONG, outcomes(&node, "?wait=60s")).await.unwrap();
    assert!(lines(&response).is_empty());
}

#[actix_web::test]
async fn concurrent_feeds_are_limited() {
    let node = node_with(Bounds { feeds_max: 1, ..Bounds::default() });
    let first = start(&node, admin(Method::GET, "/v1/outcomes").insert_header((ACCEPT, "text/event-stream"))).await;
    outcomes(&node, "").await.problem(429, "rate_limited");
    drop(first);
    assert_eq!(outcomes(&node, "").await.status, 200);
}

/// An event stream, read one chunk at a time.
struct Events(Pin<Box<dyn MessageBody<Error = Box<dyn std::error::Error>>>>);

impl Events {
    async fn open(node: &FakeNode, query: &str, last_event: Option<&str>) -> Events {
        let mut request =
            admin(Method::GET, &format!("/v1/outcomes{query}")).insert_header((ACCEPT, "application/json, text/event-stream"));
        if let Some(cursor) = last_event {
            request = request.insert_header(("Last-Event-ID", cursor));
        }
        let response = start(node, request).await;
        assert_eq!(response.status(), 200);
        assert_eq!(response.headers().get("content-type").unwrap(), "text/event-stream");
        let body = response.into_body();
        assert_eq!(body.size(), BodySize::Stream);
        Events(Box::pin(body))
    }

    /// Returns the next chunk, or `None` at the end of the stream.
    async fn chunk(&mut self) -> Option<String> {
        let chunk = timeout(LONG, poll_fn(|context| self.0.as_mut().poll_next(context))).await.expect("a chunk arrives in time");
        chunk.map(|chunk| String::from_utf8(chunk.unwrap().to_vec()).unwrap())
    }

    /// Returns the `id` and `data` of the events in the next chunk that has any.
    async fn events(&mut self) -> Vec<(String, Value)> {
        loop {
            let chunk = self.chunk().await.expect("the stream is open");
            let events = chunk.split("\n\n").filter_map(|event| event.strip_prefix("id: ")).filter_map(|event| {
                let (id, data) = event.split_once("\ndata: ")?;
                Some((id.to_owned(), serde_json::from_str(data).unwrap()))
            });
            let events: Vec<_> = events.collect();
            if !events.is_empty() {
                return events;
            }
        }
    }
}

#[actix_web::test]
async fn event_stream_resumes_from_last_event_id() {
    let node = node();
    node.read.happened("a", "first", 10);
    let mut events = Events::open(&node, "", None).await;
    let first = events.events().await;
    assert_eq!((first.len(), &first[0].1["id"]), (1, &json!("first")));
    assert_eq!(first[0].1["cursor"], first[0].0);
    node.read.happened("bb", "second", 20);
    let second = events.events().await;
    assert_eq!((second.len(), &second[0].1["id"]), (1, &json!("second")));
    drop(events);
    let mut again = Events::open(&node, &format!("?after={}", second[0].0), Some(&first[0].0)).await;
    assert_eq!(again.events().await, second, "Last-Event-ID wins over after");
}

#[actix_web::test]
async fn filtered_event_stream_reports_progress() {
    tokio::time::pause();
    let node = node();
    let mut events = Events::open(&node, "?id=wanted", None).await;
    assert_eq!(events.chunk().await.as_deref(), Some("retry: 1000\n\n"));
    let happens = async {
        for at in 1..u64::MAX {
            tokio::time::sleep(Duration::from_secs(5)).await;
            node.read.happened("a", "other", at);
        }
    };
    let chunk = tokio::select! {
        chunk = timeout(Duration::from_secs(16), events.chunk()) => chunk.expect("a keep-alive arrives in time").unwrap(),
        () = happens => unreachable!("the loop is endless"),
    };
    let cursor = chunk.strip_prefix("id: ").and_then(|rest| rest.strip_suffix("\n\n")).unwrap_or_else(|| panic!("{chunk:?}"));
    assert!(Cursor::of_any_cluster(cursor).unwrap().positions()[1] >= 2, "{chunk:?}");
}

#[actix_web::test]
async fn event_stream_ends_on_shutdown() {
    let node = node();
    let mut events = Events::open(&node, "", None).await;
    assert_eq!(events.chunk().await.as_deref(), Some("retry: 1000\n\n"));
    node.api.close_feeds();
    assert_eq!(events.chunk().await, None);
}

#[actix_web::test]
async fn event_stream_ends_with_error_when_cursor_expires() {
    let node = node();
    node.read.happened("a", "first", 10);
    let mut events = Events::open(&node, "", None).await;
    events.events().await;
    node.read.change(|facts| facts.logs[1] = super::fakes::Log { dropped: 9, retained: Vec::new() });
    let chunk = events.chunk().await.unwrap();
    assert!(chunk.starts_with("event: error\ndata: ") && chunk.contains("cursor_expired"), "{chunk}");
    assert_eq!(events.chunk().await, None);
}

#[actix_web::test]
async fn feed_defaults_to_ndjson() {
    let node = node();
    for accept in ["text/event-stream;q=0", "application/x-ndjson", "*/*"] {
        let response = send(&node, admin(Method::GET, "/v1/outcomes").insert_header((ACCEPT, accept))).await;
        assert!(lines(&response).is_empty(), "{accept}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..seeded() })]

    /// For any distribution of outcomes and any page sizes, each outcome is read once and in order per user.
    #[test]
    fn paging_is_complete_and_ordered_per_user(
        happened in prop::collection::vec((0usize..6, 0u64..4), 0..900),
        limits in prop::collection::vec(1usize..400, 1..8),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let node = runtime.block_on(async { node() });
        let mut at = 100;
        let mut expected: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (number, (user, passed)) in happened.iter().enumerate() {
            at += passed;
            let user = "u".repeat(user + 1);
            node.read.happened(&user, &number.to_string(), at);
            expected.entry(user).or_default().push(number.to_string());
        }
        let mut seen: BTreeMap<String, Vec<String>> = BTreeMap::new();
        let mut after: Option<Cursor> = None;
        let mut last_at = 0;
        for limit in limits.iter().cycle() {
            let page = runtime.block_on(async {
                let read = Arc::clone(&node.api.read);
                let mut feed = match &after {
                    Some(after) => Feed::after(read, after).await.unwrap(),
                    None => Feed::oldest(read).await.unwrap(),
                };
                let page = feed.page(*limit, &Filter::default()).await.unwrap().outcomes;
                after = Some(feed.cursor());
                page
            });
            prop_assert!(page.len() <= *limit);
            for (_, outcome) in &page {
                prop_assert!(outcome.at.0 >= last_at, "existing outcomes are ordered by time");
                last_at = outcome.at.0;
                seen.entry(outcome.user.to_string()).or_default().push(outcome.id.to_string());
            }
            if page.is_empty() {
                break;
            }
        }
        prop_assert_eq!(seen, expected);
    }
}
