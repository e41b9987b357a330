//! The black-box test harness: real node processes, API clients and devices. It uses only the wire protocol and none of
//! the server's types. It imports only the crate's clock, because no other code may read the time.

pub mod api;
pub mod cluster;
pub mod formation;
pub mod damage;
pub mod device;
pub mod faketime;
pub mod hello;
pub mod markers;
pub mod member;
pub mod mirror;
pub mod network;
pub mod node;
pub mod ports;
pub mod process;
pub mod received;
pub mod requests;
pub mod runner;
pub mod host;
pub mod session;
pub mod stream;
pub mod survey;
pub mod token;
pub mod view;
pub mod wait;

use std::sync::atomic::{AtomicU64, Ordering};

/// How long a test waits for a condition before it reports a hang. This is not a latency limit.
pub const DEADLINE: std::time::Duration = std::time::Duration::from_secs(30);

/// Returns a name that is unique in this process. Tests that share a node stay isolated by using different users.
pub fn fresh(stem: &str) -> String {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    format!("{stem}-{}", COUNT.fetch_add(1, Ordering::Relaxed))
}

/// Returns the sorted keys of a JSON object.
pub fn keys(object: &serde_json::Value) -> Vec<String> {
    let mut keys: Vec<String> = object.as_object().expect("a JSON object").keys().cloned().collect();
    keys.sort();
    keys
}

/// Splits a list at whitespace and sorts it, for comparison with [`keys`].
pub fn words(list: &str) -> Vec<String> {
    let mut words: Vec<String> = list.split_whitespace().map(str::to_owned).collect();
    words.sort();
    words
}

/// Reads an integer from an environment variable, for longer or repeated runs.
pub fn number_from_env(variable: &str, default: u64) -> u64 {
    match std::env::var(variable) {
        Ok(text) => text.parse().unwrap_or_else(|_| panic!("{variable}={text} is not an integer")),
        Err(_) => default,
    }
}
