//! What a program of publishers and clients said to the released version, said again to this build: every answer has at least what it had then. A line is a call with its
//! answer, or something on a connection, as `tests/released/record.py` writes them.

use std::collections::{BTreeMap, BTreeSet};

use engage::clock;
use reqwest::RequestBuilder;
use serde_json::{Value, json};

use super::kept;
use super::matching::Names;
use crate::support::api::{Answer, Api};
use crate::support::device::{Device, Event, SUBPROTOCOL};
use crate::support::node::{ADMIN_KEY, Address, Node, PUBLISH_KEY, READ_KEY, Settings};
use crate::support::stream::Stream;
use crate::support::wait::within;

#[tokio::test]
async fn what_a_released_program_says_is_answered_as_it_was() {
    replay("recording/program.jsonl").await;
}

#[tokio::test]
async fn a_released_client_is_told_of_a_new_window_as_it_was() {
    replay("recording/rollover.jsonl").await;
}

#[tokio::test]
async fn requests_recorded_from_f9d87e2_get_the_same_responses() {
    replay("f9d87e2/recording/program.jsonl").await;
}

#[tokio::test]
async fn rollover_recorded_from_f9d87e2_gets_the_same_messages() {
    replay("f9d87e2/recording/rollover.jsonl").await;
}

#[tokio::test]
async fn requests_recorded_from_3bbb3be_get_the_same_responses() {
    replay("3bbb3be/recording/program.jsonl").await;
}

#[tokio::test]
async fn rollover_recorded_from_3bbb3be_gets_the_same_messages() {
    replay("3bbb3be/recording/rollover.jsonl").await;
}

async fn replay(name: &str) {
    let lines = std::fs::read_to_string(kept(name)).expect("it was recorded");
    let (first, lines) = lines.split_once('\n').expect("a recording has lines");
    let settings: Value = serde_json::from_str(first).expect("a line is JSON");
    let settings = settings["settings"].as_object().expect("the first one has settings").iter();
    let node = Node::start(settings.fold(Settings::new(), |all, (key, value)| all.with(key, value.as_str().expect("a text"))));
    let mut program = Program::new(node.address_of());
    let start = clock::monotonic();
    for (place, line) in lines.lines().enumerate() {
        let line: Value = serde_json::from_str(&program.names.put_into(line)).expect("a line is JSON");
        if let Some(difference) = program.say(&line).await {
            panic!("{name}, line {}, differs at {difference}\n{line}", place + 2);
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

/// The program, with its connections.
struct Program {
    address: Address,
    names: Names,
    /// One for each key that it has.
    callers: BTreeMap<String, Api>,
    devices: BTreeMap<String, Device>,
    streams: BTreeMap<String, Stream>,
    /// Users that it had forgotten.
    forgotten: BTreeSet<String>,
}

impl Program {
    fn new(address: Address) -> Program {
        let (names, callers) = (Names::default(), BTreeMap::new());
        Program { address, names, callers, devices: BTreeMap::new(), streams: BTreeMap::new(), forgotten: BTreeSet::new() }
    }

    /// Does what a line says; how the answer differs from the one that was recorded, if it does.
    async fn say(&mut self, line: &Value) -> Option<String> {
        match (line["call"].as_str(), line["open"].as_str()) {
            (Some(call), None) => {
                let request = self.request(call, line);
                let answer = self.caller(line).send(request).await;
                if let Some(user) = call.strip_prefix("DELETE /v1/users/").filter(|rest| answer.status == 204 && !rest.contains('/')) {
                    self.forgotten.insert(user.to_owned());
                }
                return self.difference(&answer, &line["answer"]);
            }
            (Some(call), Some(name)) => {
                let opened = within("the stream opens", self.request(call, line).send()).await.expect("the node answers");
                self.streams.insert(name.to_owned(), Stream::of(opened));
            }
            (None, Some(name)) => {
                let token = line["headers"]["Authorization"].as_str().map(|token| ("Authorization", token));
                let headers: Vec<_> = [("Sec-WebSocket-Protocol", SUBPROTOCOL)].into_iter().chain(token).collect();
                let device = Device::try_open(&self.address, &headers).await.expect("the upgrade is accepted");
                self.devices.insert(name.to_owned(), device);
            }
            (None, None) => return self.go_on(line).await,
        }
        None
    }

    /// Does what a line says on a connection that is open.
    async fn go_on(&mut self, line: &Value) -> Option<String> {
        if let Some(name) = line["close"].as_str() {
            self.streams.remove(name);
            if let Some(device) = self.devices.remove(name) {
                device.close().await;
            }
            return None;
        }
        let name = line["on"].as_str().expect("a connection");
        if !line["say"].is_null() {
            let device = self.devices.get_mut(name).expect("it is open");
            device.send(&line["say"]).await;
            // Nothing answers it, and only one connection keeps an order: the pong comes behind it, so what another device does next is later.
            if line["say"]["type"] == "seen" {
                device.server_time().await;
            }
            return None;
        }
        let heard = match self.devices.get_mut(name) {
            Some(device) => match device.next().await {
                Event::Message(message) => json!({"hear": message}),
                Event::Closed(code) => json!({"closed": code}),
                Event::Broken => json!("the end without a Close frame"),
            },
            None => {
                let message = self.streams.get_mut(name).expect("it is open").next().await;
                json!({"hear": message})
            }
        };
        let mut kept = line.clone();
        kept.as_object_mut().expect("a line is an object").remove("on");
        self.names.difference(&heard, &kept)
    }

    /// The caller with the key that a line names.
    fn caller(&mut self, line: &Value) -> &Api {
        let name = line["key"].as_str().unwrap_or_default();
        let key = match name {
            "" => None,
            "publisher" => Some(PUBLISH_KEY),
            "reader" => Some(READ_KEY),
            "admin" => Some(ADMIN_KEY),
            // One that no node has.
            other => Some(other),
        };
        self.callers.entry(name.to_owned()).or_insert_with(|| Api::at(&self.address, key))
    }

    fn request(&mut self, call: &str, line: &Value) -> RequestBuilder {
        let (method, path) = call.split_once(' ').expect("a method and a path");
        let mut request = self.caller(line).request(method.parse().expect("a method"), path);
        for (name, value) in line["headers"].as_object().into_iter().flatten() {
            request = request.header(name.as_str(), value.as_str().expect("a text"));
        }
        match &line["body"] {
            Value::Null => request,
            // What is no JSON, and is to be refused.
            Value::String(text) => request.body(text.clone()),
            body => request.body(body.to_string()),
        }
    }

    fn difference(&mut self, answer: &Answer, kept: &Value) -> Option<String> {
        let missing = kept["has"].as_array().into_iter().flatten().find(|part| !answer.text.contains(part.as_str().expect("a text")));
        if let Some(missing) = missing {
            return Some(format!(": there is no {missing} in {}", answer.text));
        }
        let mut kept = kept.clone();
        kept.as_object_mut().expect("an answer is an object").remove("has");
        // The released version went on naming whom it had forgotten.
        for outcome in kept.get_mut("lines").and_then(Value::as_array_mut).into_iter().flatten() {
            if outcome["user"].as_str().is_some_and(|user| self.forgotten.contains(user)) {
                (outcome["user"], outcome["device"]) = (Value::Null, Value::Null);
            }
        }
        let lines = in_order_of(&kept["lines"], answer.text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect());
        let found = json!({
            "status": answer.status,
            "type": answer.header("content-type"),
            "cursor": answer.header("engage-cursor"),
            "text": answer.text,
            "body": serde_json::from_str::<Value>(&answer.text).ok(),
            "lines": lines,
        });
        self.names.difference(&found, &kept)
    }
}
