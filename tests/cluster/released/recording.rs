//! Replays traffic that was recorded against 0.8.0. Every response must contain at least the recorded
//! fields. Each line of a recording is an HTTP exchange or a connection event, as written by
//! `tests/released/record.py`.

use std::collections::{BTreeMap, BTreeSet};

use engage::util::clock;
use reqwest::RequestBuilder;
use serde_json::{Value, json};

use super::fixture_path;
use super::matching::Placeholders;
use crate::support::api::{Api, ApiResponse};
use crate::support::device::{Device, Event, SUBPROTOCOL};
use crate::support::node::{ADMIN_KEY, Address, Node, PUBLISH_KEY, READ_KEY, Settings};
use crate::support::stream::Stream;
use crate::support::wait::within;

#[tokio::test]
async fn recorded_requests_get_the_same_responses() {
    replay("a4dfb19/recording/program.jsonl").await;
}

#[tokio::test]
async fn recorded_rollover_gets_the_same_messages() {
    replay("a4dfb19/recording/rollover.jsonl").await;
}

async fn replay(name: &str) {
    let lines = std::fs::read_to_string(fixture_path(name)).expect("read the recording");
    let (first, lines) = lines.split_once('\n').expect("a recording has lines");
    let settings: Value = serde_json::from_str(first).expect("a line is JSON");
    let settings = settings["settings"].as_object().expect("the first line has settings").iter();
    let node = Node::start(settings.fold(Settings::new(), |all, (key, value)| all.with(key, value.as_str().expect("a string"))));
    let mut replay = Replay::new(node.address_of());
    let start = clock::monotonic();
    for (line_index, line) in lines.lines().enumerate() {
        let line: Value = serde_json::from_str(&replay.placeholders.substitute(line)).expect("a line is JSON");
        if let Some(difference) = replay.replay_line(&line).await {
            panic!("{name}, line {}, differs at {difference}\n{line}", line_index + 2);
        }
    }
    println!("{name}: {} lines in {:?}", lines.lines().count(), clock::monotonic() - start);
}

/// Interleaves the users' outcomes as in the recording. The feed orders outcomes only per user, so the users of one bulk
/// publish can appear in any order.
fn in_order_of(recorded: &Value, mut lines: Vec<Value>) -> Vec<Value> {
    let mut ordered = Vec::new();
    for expected in recorded.as_array().into_iter().flatten() {
        ordered.extend(lines.iter().position(|line| line["user"] == expected["user"]).map(|index| lines.remove(index)));
    }
    [ordered, lines].concat()
}

/// The state of a replay.
struct Replay {
    address: Address,
    placeholders: Placeholders,
    /// One HTTP client per API key.
    apis: BTreeMap<String, Api>,
    devices: BTreeMap<String, Device>,
    streams: BTreeMap<String, Stream>,
    /// The users that the replay has erased.
    erased: BTreeSet<String>,
}

impl Replay {
    fn new(address: Address) -> Replay {
        let (placeholders, apis) = (Placeholders::default(), BTreeMap::new());
        Replay { address, placeholders, apis, devices: BTreeMap::new(), streams: BTreeMap::new(), erased: BTreeSet::new() }
    }

    /// Replays one line. Returns how the response differs from the recorded one, if it does.
    async fn replay_line(&mut self, line: &Value) -> Option<String> {
        match (line["call"].as_str(), line["open"].as_str()) {
            (Some(call), None) => {
                let request = self.request(call, line);
                let response = self.api(line).send(request).await;
                if let Some(user) = call.strip_prefix("DELETE /v1/users/").filter(|rest| response.status == 204 && !rest.contains('/')) {
                    self.erased.insert(user.to_owned());
                }
                return self.difference(&response, &line["answer"]);
            }
            (Some(call), Some(name)) => {
                let opened = within("the stream opens", self.request(call, line).send()).await.expect("the node responds");
                self.streams.insert(name.to_owned(), Stream::of(opened));
            }
            (None, Some(name)) => {
                let token = line["headers"]["Authorization"].as_str().map(|token| ("Authorization", token));
                let headers: Vec<_> = [("Sec-WebSocket-Protocol", SUBPROTOCOL)].into_iter().chain(token).collect();
                let device = Device::try_open(&self.address, &headers).await.expect("the upgrade is accepted");
                self.devices.insert(name.to_owned(), device);
            }
            (None, None) => return self.replay_on_connection(line).await,
        }
        None
    }

    /// Replays a line that belongs to an open connection.
    async fn replay_on_connection(&mut self, line: &Value) -> Option<String> {
        if let Some(name) = line["close"].as_str() {
            self.streams.remove(name);
            if let Some(device) = self.devices.remove(name) {
                device.close().await;
            }
            return None;
        }
        let name = line["on"].as_str().expect("a connection");
        if !line["say"].is_null() {
            let device = self.devices.get_mut(name).expect("the connection is open");
            device.send(&line["say"]).await;
            // `seen` has no reply, and connections are not ordered relative to each other. Wait for a pong, so that the
            // server handles it before another device's next message.
            if line["say"]["type"] == "seen" {
                device.server_time().await;
            }
            return None;
        }
        let received = match self.devices.get_mut(name) {
            Some(device) => match device.next().await {
                Event::Message(message) => json!({"hear": message}),
                Event::Closed(code) => json!({"closed": code}),
                Event::Broken => json!("the end without a Close frame"),
            },
            None => {
                let message = self.streams.get_mut(name).expect("the connection is open").next().await;
                json!({"hear": message})
            }
        };
        let mut recorded = line.clone();
        recorded.as_object_mut().expect("a line is an object").remove("on");
        self.placeholders.difference(&received, &recorded)
    }

    /// Returns the HTTP client for the line's API key.
    fn api(&mut self, line: &Value) -> &Api {
        let name = line["key"].as_str().unwrap_or_default();
        let key = match name {
            "" => None,
            "publisher" => Some(PUBLISH_KEY),
            "reader" => Some(READ_KEY),
            "admin" => Some(ADMIN_KEY),
            // A deliberately invalid key.
            other => Some(other),
        };
        self.apis.entry(name.to_owned()).or_insert_with(|| Api::at(&self.address, key))
    }

    fn request(&mut self, call: &str, line: &Value) -> RequestBuilder {
        let (method, path) = call.split_once(' ').expect("a method and a path");
        let mut request = self.api(line).request(method.parse().expect("a method"), path);
        for (name, value) in line["headers"].as_object().into_iter().flatten() {
            request = request.header(name.as_str(), value.as_str().expect("a string"));
        }
        match &line["body"] {
            Value::Null => request,
            // Deliberately invalid JSON.
            Value::String(text) => request.body(text.clone()),
            body => request.body(body.to_string()),
        }
    }

    fn difference(&mut self, response: &ApiResponse, recorded: &Value) -> Option<String> {
        let missing =
            recorded["has"].as_array().into_iter().flatten().find(|part| !response.text.contains(part.as_str().expect("a string")));
        if let Some(missing) = missing {
            return Some(format!(": there is no {missing} in {}", response.text));
        }
        let mut recorded = recorded.clone();
        recorded.as_object_mut().expect("a response is an object").remove("has");
        // The released version kept erased users' IDs in their outcomes.
        for outcome in recorded.get_mut("lines").and_then(Value::as_array_mut).into_iter().flatten() {
            if outcome["user"].as_str().is_some_and(|user| self.erased.contains(user)) {
                (outcome["user"], outcome["device"]) = (Value::Null, Value::Null);
            }
        }
        let lines = in_order_of(&recorded["lines"], response.text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect());
        let actual = json!({
            "status": response.status,
            "type": response.header("content-type"),
            "cursor": response.header("engage-cursor"),
            "text": response.text,
            "body": serde_json::from_str::<Value>(&response.text).ok(),
            "lines": lines,
        });
        self.placeholders.difference(&actual, &recorded)
    }
}
