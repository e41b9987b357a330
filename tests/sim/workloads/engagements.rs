//! Generates random engagements according to the run's [`PublishMix`].

use engage::tools::history::record::{Publish, Scope, Targets};
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::{Value, json};

use crate::population::PublishMix;

const STEPS_MAX: u64 = 5;

/// A generated engagement for one user. It may be published more than once.
#[derive(Clone, Debug)]
pub struct Engagement {
    pub user: String,
    pub id: String,
    pub body: Value,
}

/// Generates an engagement. `ledger_ms` is the last observed time of the user's ledger.
pub fn draw(rng: &mut StdRng, mix: &PublishMix, (user, id): (&str, &str), ledger_ms: Option<u64>) -> Engagement {
    let mut body = json!({
        "id": id,
        "payload": {"for": user, "named": id, "text": "x".repeat(rng.random_range(0..mix.text_max_bytes))},
        "steps": if rng.random_bool(0.4) { 1 } else { rng.random_range(1..=STEPS_MAX) },
        "priority": rng.random_range(-1..=1),
    });
    let mut set = |field: &str, value: Value| body[field] = value;
    if crate::context::is_for_each_device(id) {
        set("scope", json!("device"));
    } else if rng.random_bool(mix.all_devices) {
        set("targets", json!("all"));
    }
    if rng.random_bool(0.2) {
        set("settle_on", json!(if rng.random_bool(0.5) { "shown" } else { "completed" }));
    }
    if rng.random_bool(mix.own_window) {
        set("window", draw_span(rng, 2_000..30_000));
    }
    if rng.random_bool(mix.ttl) {
        set("ttl", draw_span(rng, 500..15_000));
    }
    if rng.random_bool(mix.snooze) {
        set("snooze", draw_span(rng, 1_000..8_000));
    }
    if rng.random_bool(mix.max_offers) {
        set("max_offers", json!(rng.random_range(1..=4)));
    }
    if let Some(ledger_ms) = ledger_ms.filter(|_| rng.random_bool(mix.not_before)) {
        set("not_before", json!(ledger_ms + rng.random_range(0..8_000)));
    }
    Engagement { user: user.to_owned(), id: id.to_owned(), body }
}

fn draw_span(rng: &mut StdRng, ms: std::ops::Range<u64>) -> Value {
    json!(format!("{}ms", rng.random_range(ms)))
}

impl Engagement {
    /// Returns the same ID with different content, which must not replace the original.
    pub fn with_conflicting_payload(mut self) -> Engagement {
        self.body["payload"]["named"] = json!("something else");
        self
    }

    /// Returns a copy for `user`. Drops `not_before` if that is another user, whose ledger may have a different time.
    pub fn for_user(&self, user: &str) -> Engagement {
        let mut body = self.body.clone();
        if user != self.user {
            body.as_object_mut().expect("the body is a JSON object").remove("not_before");
        }
        // Half of the users get the same payload, so that log entries have both shared and separate ones.
        body["payload"]["for"] = json!(if user.bytes().last().is_some_and(|digit| digit % 2 == 0) { "many" } else { user });
        Engagement { user: user.to_owned(), id: self.id.clone(), body }
    }

    /// Returns the history record of publishing this engagement as call number `call`.
    pub fn to_record(&self, call: u64) -> Publish {
        let ms = |field: &str| self.body[field].as_str().map(|span| span.trim_end_matches("ms").parse().expect("all spans are in ms"));
        Publish {
            call,
            user: self.user.clone(),
            id: self.id.clone(),
            targets: if self.body["targets"] == "all" { Targets::All } else { Targets::Active },
            scope: if self.body["scope"] == "device" { Scope::Device } else { Scope::User },
            payload: self.body["payload"].clone(),
            window_ms: ms("window"),
            max_offers: self.body["max_offers"].as_u64().unwrap_or(0),
            snooze_ms: ms("snooze"),
        }
    }

    /// Returns the path to which the engagement is published.
    pub fn publish_path(&self) -> String {
        format!("/v1/users/{}/engagements", self.user)
    }

    /// Returns the path of the published engagement.
    pub fn resource_path(&self) -> String {
        format!("/v1/users/{}/engagements/{}", self.user, self.id)
    }
}
