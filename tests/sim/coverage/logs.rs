//! Derives coverage counters from the product's logs. They show events that clients cannot observe, such as a change of
//! voters or a stale owner, so the product needs no test hooks.
//!
//! Every log line is also added to the trace. Logs never influence a run.

use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::sync::Mutex;

use tracing::field::{Field, Visit};
use tracing::{Event, Level, Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

use super::count;
use crate::determinism::trace;

const OWNED: &str = "shard_owned";
const OWNED_AGAIN: &str = "shard_owned_again";
const DISOWNED: &str = "shard_disowned";
const INSTALLED: &str = "snapshot_installed";

/// Log messages and the counters that they increment.
const COUNTED_MESSAGES: &[(&str, &str)] = &[
    ("shard owned", OWNED),
    ("shard owned again", OWNED_AGAIN),
    ("shard no longer owned", DISOWNED),
    ("learner added", "learner_added"),
    ("voters changed", "voters_changed"),
    ("learner removed", "replica_removed"),
    ("snapshot transfer failed; retrying", "snapshot_given_up"),
    ("leadership transferred", "leader_transferred"),
    ("leadership transfer timed out; an election follows", "leader_transfer_failed"),
    ("leader process exited; starting an election", "ran_for_ended"),
    ("conflicting log entries truncated", "log_truncated"),
    ("replica wiped", "replica_wiped"),
    ("node joined", "node_joined"),
    ("removing node that no longer holds replicas", "node_removed"),
    ("node has been unreachable for cluster.replace_after; replacing its replicas where possible", "node_replaced"),
    ("replica placement updated", "replicas_placed"),
    ("node drained; clients disconnected", "node_drained"),
    ("completing interrupted campaign change", "campaign_finished"),
    ("snapshot installed", INSTALLED),
    (
        "response store is full; campaigns that collect responses are blocked; hint: export and delete old campaigns, or raise responses.max_bytes",
        "response_store_full",
    ),
    ("interrupted merge completed", "merge_finished"),
    ("this node was removed from its cluster; stopping", "node_told_to_stop"),
];

/// Returns the tracing layer that counts log lines.
pub fn layer<S: Subscriber + for<'a> LookupSpan<'a>>() -> impl Layer<S> {
    // The filter runs once per call site, so disabled events cost nothing afterwards.
    let is_ours =
        |metadata: &Metadata<'_>| metadata.is_event() && metadata.target().starts_with("engage") && *metadata.level() <= Level::DEBUG;
    CountingLayer::default().with_filter(filter_fn(is_ours))
}

#[derive(Default)]
struct CountingLayer {
    /// The highest term in which any node has owned each shard.
    terms: Mutex<BTreeMap<u64, u64>>,
}

impl<S: Subscriber> Layer<S> for CountingLayer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut line = Line::default();
        event.record(&mut line);
        trace::record("log", line.text.as_bytes());
        let Some(counter) = line.counter else { return };
        count(counter);
        let mut terms = self.terms.lock().expect("lock poisoned");
        let newest = terms.entry(line.shard).or_default();
        match counter {
            OWNED | OWNED_AGAIN => {
                if *newest > 0 && line.term > *newest {
                    count("failover");
                }
                *newest = line.term.max(*newest);
            }
            // The node kept ownership after another node had taken over.
            DISOWNED if line.term < *newest => count("stale_owner"),
            INSTALLED if line.responses > 0 => count("snapshot_with_responses"),
            _ => {}
        }
    }
}

/// The parsed fields of a log line.
#[derive(Default)]
struct Line {
    text: String,
    counter: Option<&'static str>,
    shard: u64,
    term: u64,
    responses: u64,
}

impl Visit for Line {
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.record_debug(field, &value);
        match field.name() {
            "shard" => self.shard = value,
            "term" => self.term = value,
            "responses" => self.responses = value,
            _ => {}
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let start = self.text.len();
        let _ = write!(self.text, "{value:?}");
        if field.name() == "message" {
            let message = &self.text[start..];
            self.counter = COUNTED_MESSAGES.iter().find(|(line, _)| *line == message).map(|(_, counter)| *counter);
        }
        let _ = write!(self.text, " ");
    }
}
