//! An API client that behaves like a careful publisher. After a lost response or a retryable error, it retries on
//! another node.

use engage::tools::history::record::Event;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::Value;

use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::{Lost, Request, Response};

/// The delay between two attempts.
const RETRY_DELAY_MS: std::ops::Range<u64> = 20..1_000;
/// The maximum number of attempts of a read.
const READ_ATTEMPTS_MAX: usize = 20;

/// Sends one request at a time.
pub struct Caller {
    context: Context,
    rng: StdRng,
    /// The node on which the last attempt failed.
    avoid: Option<usize>,
}

impl Caller {
    pub fn new(context: Context, rng: StdRng) -> Caller {
        Caller { context, rng, avoid: None }
    }

    /// Retries a write until it gets a final response, and records each failed attempt under the ID `call`. Returns
    /// `None` if the deadline passes, or if the publisher simulates a crash and never learns the result.
    pub async fn call(&mut self, call: u64, request: &Request) -> Option<Response> {
        loop {
            let why = match self.attempt(request).await {
                Ok(response) if !is_retryable(response.status) => return Some(response),
                Ok(response) => format!("{} {}", response.status, String::from_utf8_lossy(&response.body)),
                Err(Lost) => "lost".to_owned(),
            };
            if self.context.is_past_deadline() {
                self.context.record(Event::GaveUp { call, why });
                return None;
            }
            self.context.record(Event::Unanswered { call, why });
            coverage::count("tried_again");
            if self.rng.random_bool(self.context.population().mix.publisher_crashes) {
                coverage::count("publisher_fell_over");
                return None;
            }
            let pause_ms = self.rng.random_range(RETRY_DELAY_MS);
            sleep_ms(pause_ms).await;
        }
    }

    /// Retries a read on different nodes. Returns `None` if all attempts fail.
    pub async fn read(&mut self, request: &Request) -> Option<Response> {
        for _ in 0..READ_ATTEMPTS_MAX {
            match self.attempt(request).await {
                Ok(response) if !is_retryable(response.status) => return Some(response),
                Ok(_) | Err(Lost) => {}
            }
            let pause_ms = self.rng.random_range(RETRY_DELAY_MS);
            sleep_ms(pause_ms).await;
        }
        None
    }

    /// Retries an idempotent request until it succeeds. Returns false, and fails the run, if the request is rejected or
    /// time runs out.
    pub async fn retry_until_success(&mut self, request: &Request) -> bool {
        let Request { method, path, .. } = request;
        loop {
            match self.read(request).await {
                Some(response) if (200..300).contains(&response.status) => return true,
                Some(Response { status, body }) => {
                    self.context.report_violation(format!("{method} {path} returned {status} {}", String::from_utf8_lossy(&body)))
                }
                None if self.context.is_past_deadline() => {
                    self.context.report_violation(format!("{method} {path} did not succeed in time"))
                }
                None => continue,
            }
            return false;
        }
    }

    /// Makes one attempt on a random node.
    pub async fn attempt(&mut self, request: &Request) -> Result<Response, Lost> {
        let node = self.pick_node();
        self.attempt_at(node, request).await
    }

    /// Picks the node for the next attempt, avoiding the node of an attempt that just failed.
    pub fn pick_node(&mut self) -> usize {
        self.context.random_node(&mut self.rng, self.avoid)
    }

    /// Makes one attempt at `node`.
    pub async fn attempt_at(&mut self, node: usize, request: &Request) -> Result<Response, Lost> {
        let response = self.context.client_net().call(node, request.clone()).await;
        let is_final = response.as_ref().is_ok_and(|response| !is_retryable(response.status));
        self.avoid = (!is_final).then_some(node);
        response
    }
}

/// Builds a GET request.
pub fn get(path: &str) -> Request {
    Request { method: "GET", path: path.to_owned(), body: None }
}

/// Parses a body of JSON Lines.
pub fn parse_json_lines(body: &[u8]) -> Vec<Value> {
    let text = String::from_utf8_lossy(body);
    text.lines().map(|line| serde_json::from_str(line).unwrap_or_else(|error| panic!("a line is not JSON: {error}: {line}"))).collect()
}

/// Parses a JSON body.
pub fn parse_json(response: &Response) -> Value {
    serde_json::from_slice(&response.body)
        .unwrap_or_else(|error| panic!("a body is not JSON: {error}: {:?}", String::from_utf8_lossy(&response.body)))
}

/// Returns whether a retry may get a different status.
pub fn is_retryable(status: u16) -> bool {
    matches!(status, 408 | 429 | 503)
}
