//! Calls as a careful publisher makes them: one without an answer, or answered that it may be tried again, is made again at another node, until it is answered for good.

use engage::history::record::What;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::Value;

use crate::coverage;
use crate::crowd::{Crowd, pass_ms};
use crate::outside::{Answer, Lost, Request};

/// Between two tries.
const PAUSE_MS: std::ops::Range<u64> = 20..1_000;
/// A read that is tried so often in vain is left.
const READS_MAX: usize = 20;

/// Makes calls, one at a time.
pub struct Caller {
    crowd: Crowd,
    random: StdRng,
    /// Where it has just failed.
    avoid: Option<usize>,
}

impl Caller {
    pub fn new(crowd: Crowd, random: StdRng) -> Caller {
        Caller { crowd, random, avoid: None }
    }

    /// Makes a call that changes something, until it is answered for good. None: it was given up, or its publisher fell over and will never know.
    pub async fn call(&mut self, call: u64, request: &Request) -> Option<Answer> {
        loop {
            let why = match self.once(request).await {
                Ok(answer) if !is_for_now(answer.status) => return Some(answer),
                Ok(answer) => format!("{} {}", answer.status, String::from_utf8_lossy(&answer.body)),
                Err(Lost) => "lost".to_owned(),
            };
            if self.crowd.has_failed() {
                self.crowd.note(What::GaveUp { call, why });
                return None;
            }
            self.crowd.note(What::Unanswered { call, why });
            coverage::count("tried_again");
            if self.random.random_bool(self.crowd.population().mix.forgets) {
                coverage::count("publisher_fell_over");
                return None;
            }
            let pause_ms = self.random.random_range(PAUSE_MS);
            pass_ms(pause_ms).await;
        }
    }

    /// Reads something, at one node after another.
    pub async fn read(&mut self, request: &Request) -> Option<Answer> {
        for _ in 0..READS_MAX {
            match self.once(request).await {
                Ok(answer) if !is_for_now(answer.status) => return Some(answer),
                Ok(_) | Err(Lost) => {}
            }
            let pause_ms = self.random.random_range(PAUSE_MS);
            pass_ms(pause_ms).await;
        }
        None
    }

    /// Retries an idempotent request until it succeeds. Returns false, and fails the run, if the request is rejected or
    /// time runs out.
    pub async fn insist(&mut self, request: &Request) -> bool {
        let Request { method, path, .. } = request;
        loop {
            match self.read(request).await {
                Some(answer) if (200..300).contains(&answer.status) => return true,
                Some(Answer { status, body }) => {
                    self.crowd.trouble(format!("{method} {path} returned {status} {}", String::from_utf8_lossy(&body)))
                }
                None if self.crowd.has_failed() => self.crowd.trouble(format!("{method} {path} did not succeed in time")),
                None => continue,
            }
            return false;
        }
    }

    /// Makes one try, at any node but where it has just failed.
    pub async fn once(&mut self, request: &Request) -> Result<Answer, Lost> {
        let node = self.pick_node();
        self.once_at(node, request).await
    }

    /// Picks the node for the next attempt, avoiding the node of an attempt that just failed.
    pub fn pick_node(&mut self) -> usize {
        self.crowd.somewhere(&mut self.random, self.avoid)
    }

    /// Makes one attempt at `node`.
    pub async fn once_at(&mut self, node: usize, request: &Request) -> Result<Answer, Lost> {
        let answer = self.crowd.outside().call(node, request.clone()).await;
        let is_good = answer.as_ref().is_ok_and(|answer| !is_for_now(answer.status));
        self.avoid = (!is_good).then_some(node);
        answer
    }
}

/// Builds a GET request.
pub fn get(path: &str) -> Request {
    Request { method: "GET", path: path.to_owned(), body: None }
}

/// Parses a body of JSON Lines.
pub fn lines_of(body: &[u8]) -> Vec<Value> {
    let text = String::from_utf8_lossy(body);
    text.lines().map(|line| serde_json::from_str(line).unwrap_or_else(|error| panic!("a line is not JSON: {error}: {line}"))).collect()
}

/// A body of JSON.
pub fn json_of(answer: &Answer) -> Value {
    serde_json::from_slice(&answer.body)
        .unwrap_or_else(|error| panic!("a body is not JSON: {error}: {:?}", String::from_utf8_lossy(&answer.body)))
}

/// Whether the same call may be answered otherwise a little later.
pub fn is_for_now(status: u16) -> bool {
    matches!(status, 408 | 429 | 503)
}
