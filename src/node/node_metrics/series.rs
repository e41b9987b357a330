//! Initialises counters with known labels to 0. Prometheus does not count a series that appears at 1 as an increase,
//! and an alert on a missing series never fires. `tests/browser/openapi.test.mjs` makes every API call and checks that
//! no series appears later. Per-shard and per-node series are created with their shard or node.

use metrics::counter;

use crate::cluster::links::LinkRejection;
use crate::http::spec::asyncapi::schemas;
use crate::http::spec::openapi;
use crate::protocol::code::Code;
use crate::telemetry::names;

const PUBLISH_STATUSES: [&str; 5] = ["queued", "duplicate", "updated", "expired", "sent"];
const PUBLISH_ERRORS: [Code; 8] = [
    Code::BadRequest,
    Code::UnknownField,
    Code::DifferentEngagement,
    Code::TooLarge,
    Code::RateLimited,
    Code::BufferFull,
    Code::Unavailable,
    Code::Internal,
];
const ACK_ERRORS: [Code; 7] =
    [Code::BadMessage, Code::UnknownDelivery, Code::StepOutOfRange, Code::TooLarge, Code::RateLimited, Code::Unavailable, Code::Internal];

/// Counters with a single label: metric name, label name and label values.
const LABELED_COUNTERS: [(&str, &str, &[&str]); 8] = [
    (names::SESSION_DROPPED_TOTAL, "reason", &["attempt", "lease", "offered", "gone"]),
    (names::SESSION_ATTACHES_TOTAL, "greeting", &["hello", "again"]),
    (names::CONNECTIONS_OPENED_TOTAL, "kind", &["websocket", "stream"]),
    (names::CONNECTIONS_CLOSED_TOTAL, "code", &["client", "lost", "protocol_error", "invalid_utf8"]),
    (names::REFUSED_CREDENTIALS_TOTAL, "kind", &["token", "key", "login", "origin", "role"]),
    (
        names::LIMITED_TOTAL,
        "limit",
        &[
            "requests",
            "batches",
            "event_batches",
            "logins",
            "unauthenticated_batches",
            "visitors_per_address",
            "visitors_connections",
            "visitors_connects_per_second",
            "visitors_overload",
            "visitors_ledger",
            "feeds",
            "lookups",
            "lists",
            "previews",
            "publishes",
            "connects_per_second",
            "overload",
            "messages_per_second",
            "user_queue",
            "connections",
            "connections_per_user",
            "ledger_bytes_per_shard",
        ],
    ),
    (names::EVENTS_TOTAL, "result", &["committed", "unmatched", "invalid"]),
    (names::PROPOSALS_TOTAL, "result", &["applied", "unavailable", "unknown"]),
];

/// Registers the series. Existing series keep their values.
pub(super) fn register() {
    let series = |name: &'static str, label: &'static str, value: &'static str| drop(counter!(name, label => value));
    for (name, label, values) in LABELED_COUNTERS {
        values.iter().for_each(|value| series(name, label, value));
    }
    // The AsyncAPI schemas list all message types.
    let received = schemas::from_client().into_iter().map(|(_, schema)| (names::MESSAGES_RECEIVED_TOTAL, schema));
    let sent = schemas::from_server().into_iter().map(|(_, schema)| (names::MESSAGES_SENT_TOTAL, schema));
    for (name, schema) in received.chain(sent) {
        let kind = schema["properties"]["type"]["const"].as_str().expect("every message schema has a type");
        drop(counter!(name, "type" => kind.to_owned()));
    }
    PUBLISH_STATUSES.into_iter().chain(PUBLISH_ERRORS.map(Code::name)).for_each(|status| series(names::PUBLISHES_TOTAL, "status", status));
    ["confirm"].into_iter().chain(ACK_ERRORS.map(Code::name)).for_each(|result| series(names::ACKS_TOTAL, "result", result));
    let closing = Code::ALL.into_iter().filter(|code| code.meaning().close.is_some());
    closing.for_each(|code| series(names::CONNECTIONS_CLOSED_TOTAL, "code", code.name()));
    LinkRejection::ALL.into_iter().for_each(|refusal| series(names::LINK_REFUSED_TOTAL, "reason", refusal.word()));
    for (method, route, status) in openapi::answers() {
        drop(counter!(names::HTTP_REQUESTS_TOTAL, "route" => route, "method" => method, "status" => status));
    }
}
