//! The final phase of a load: waits for deliveries to settle, reads the outcome feed and records the replicas' hashes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use engage::util::clock;
use reqwest::Method;
use serde_json::Value;

use super::{Shared, key_of};
use crate::support::api::{Api, encode, engagement};
use crate::support::cluster::{CHANGE_DEADLINE, Cluster};
use crate::support::wait::{pass, until, until_with_deadline};
use engage::tools::history::record::{Event, Key, is_settled};

/// The number of feed lines per request.
const PAGE: usize = 1_000;

/// Waits until a confirm or the API shows every accepted delivery as settled. On timeout, returns the unsettled ones.
pub(super) async fn until_settled(shared: &Shared, cluster: &Cluster) -> Vec<String> {
    let (api, start) = (cluster.admin(), clock::monotonic());
    let mut open = committed_without_response(shared, &api).await;
    let mut settled: BTreeSet<Key> = BTreeSet::new();
    let mut next_entry = 0;
    loop {
        next_entry = shared.history.since(next_entry, |entry| match &entry.what {
            Event::Published { status: 200 | 201, key: Some(key), .. } => {
                open.insert(key.clone());
            }
            Event::Confirm { key, state, .. } if is_settled(state) => {
                settled.insert(key.clone());
            }
            _ => {}
        });
        open.retain(|key| !settled.contains(key));
        if open.is_empty() {
            return Vec::new();
        }
        let mut shown = Vec::new();
        // Query only a few at a time, because clients settle most of the rest in the meantime.
        for key in open.iter().take(16) {
            let state = state_of(&api, key).await;
            if state.as_deref().is_ok_and(is_settled) {
                shared.history.note(Event::Last { key: key.clone(), state: state.clone().unwrap_or_default() });
                settled.insert(key.clone());
            }
            shown.push(format!("{key}: {state:?}"));
        }
        if clock::monotonic() - start > CHANGE_DEADLINE {
            return shown;
        }
        pass(Duration::from_millis(50)).await;
    }
}

/// Returns the deliveries whose publisher gave up, but which exist anyway. The checker expects those to settle too.
async fn committed_without_response(shared: &Shared, api: &Api) -> BTreeSet<Key> {
    let mut unconfirmed = BTreeMap::new();
    shared.history.since(0, |entry| match &entry.what {
        Event::Publish(publish) => drop(unconfirmed.insert(publish.call, (publish.user.clone(), publish.id.clone()))),
        Event::Published { call, status: 200 | 201, .. } => drop(unconfirmed.remove(call)),
        _ => {}
    });
    let mut keys = BTreeSet::new();
    for (user, id) in unconfirmed.values() {
        let path = engagement(user, id);
        let read = || async { Some(api.get(&path).await).filter(|response| matches!(response.status, 200 | 404)) };
        let response = until("the delivery can be read", read).await;
        keys.extend((response.status == 200).then(|| key_of(user, &response.json())));
    }
    keys
}

async fn state_of(api: &Api, key: &Key) -> Result<String, String> {
    let response = api.get(&engagement(&key.user, &key.id)).await;
    if response.status != 200 {
        return Err(format!("{} {}", response.status, response.text));
    }
    let body = response.json();
    body["state"].as_str().map(str::to_owned).ok_or_else(|| format!("no state in {body}"))
}

/// Records the entire outcome feed in the history.
pub(super) async fn read_feed(shared: &Shared, cluster: &Cluster) {
    let api = cluster.admin();
    let mut after = String::new();
    loop {
        let path = format!("/v1/outcomes?limit={PAGE}{after}");
        // The feed is unavailable while a shard's leadership moves.
        let read = || async { Some(api.get(&path).await).filter(|response| response.status != 503) };
        let lines = until("the feed can be read", read).await.lines();
        let Some(last) = lines.last() else { return };
        after = format!("&after={}", encode(text(last, "cursor")));
        lines.iter().filter(|line| line["id"].is_string()).for_each(|line| record_outcome(shared, line));
    }
}

fn record_outcome(shared: &Shared, line: &Value) {
    let outcome = text(line, "outcome").to_owned();
    let state = is_settled(&outcome).then(|| outcome.clone());
    let reason = line["reason"].as_str().map(str::to_owned);
    let key = key_of(text(line, "user"), line);
    shared.history.note(Event::Outcome { key, outcome, state, cursor: text(line, "cursor").to_owned(), at: line["at"].as_u64(), reason });
}

fn text<'a>(line: &'a Value, field: &str) -> &'a str {
    line[field].as_str().unwrap_or_else(|| panic!("no {field} in {line}"))
}

/// Records the state hash of every replica until each shard's replicas reach the same index. The history checker then
/// compares the hashes at every recorded index.
pub(super) async fn record_replicas(shared: &Shared, cluster: &Cluster) {
    let poll = || async {
        let mut applied: BTreeMap<u64, BTreeSet<u64>> = BTreeMap::new();
        for next_entry in cluster.running() {
            let api = cluster.member(next_entry).admin();
            let response =
                api.try_send(api.request(Method::GET, "/v1/cluster/replicas")).await.ok().filter(|response| response.status == 200)?.json();
            let node = text(&response, "node").to_owned();
            for replica in response["replicas"].as_array().unwrap_or_else(|| panic!("no replicas in {response}")) {
                let number = |field: &str| replica[field].as_u64().unwrap_or_else(|| panic!("no {field} in {replica}"));
                let (shard, applied_index) = (number("shard"), number("applied_index"));
                applied.entry(shard).or_default().insert(applied_index);
                let (shard, state_hash) = (u16::try_from(shard).expect("a shard's number"), text(replica, "state_hash").to_owned());
                shared.history.note(Event::Replica { node: node.clone(), shard, applied_index, state_hash });
            }
        }
        let is_even = !applied.is_empty() && applied.values().all(|indexes| indexes.len() == 1);
        is_even.then_some(())
    };
    until_with_deadline(shared.timing.agree_deadline, poll, || "each shard's replicas have applied the same entries".to_owned()).await;
}
