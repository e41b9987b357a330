//! JSON Schemas of the client protocol messages, mirroring the types in `protocol`. `/asyncapi.json` and
//! `/openapi.json` both include them under the same names. The schemas allow additional fields, which readers must
//! ignore.

use serde_json::{Map, Value, json};

use super::codes;
use crate::http::spec::openapi::enums;
use crate::ledger::model::engagement::STEPS_MAX;
use crate::ledger::targeting::device::{CONTEXT_KEYS_MAX, CONTEXT_MAX_BYTES};
use crate::protocol::frame::FRAME_MESSAGES_MAX;
use crate::protocol::hello::{HELLO_KEYS_MAX, MAX_IN_FLIGHT_DEFAULT, MAX_IN_FLIGHT_MAX};

/// The largest integer that every JSON parser represents exactly.
const EXACT_MAX: u64 = (1 << 53) - 1;

/// Returns a reference to a schema. The path is the same in both documents.
pub(super) fn reference(name: &str) -> Value {
    json!({"$ref": format!("#/components/schemas/{name}")})
}

/// All schemas, by name.
pub(crate) fn all() -> Map<String, Value> {
    let mut all: Map<String, Value> =
        from_client().into_iter().chain(from_server()).chain(parts()).map(|(name, schema)| (name.to_owned(), schema)).collect();
    all.extend(enums::of_messages().into_iter().map(|(name, values)| (name.to_owned(), json!(values))));
    all.insert("ClientMessage".to_owned(), one_of("A client message.", &from_client()));
    all.insert("ServerMessage".to_owned(), one_of("A server message.", &from_server()));
    all
}

/// Schemas of the client messages, in documentation order.
pub(crate) fn from_client() -> Vec<(&'static str, Value)> {
    vec![
        ("Hello", hello()),
        ("Ack", message("ack", &["id", "window", "step"], ack_fields(ack_step()))),
        ("Dismiss", message("dismiss", &["id", "window"], ack_fields(dismiss_step()))),
        (
            "Defer",
            message(
                "defer",
                &["id", "window", "deferred", "request"],
                json!({"id": id(), "window": window_id(), "deferred": {"type": "boolean", "description": "`true` defers a held delivery, so that it does not block its group. `false` asks to resume it."}, "request": request(), "missing": {"type": ["integer", "null"], "description": "The current step, starting at 1, if its target did not appear. Any other value is ignored."}}),
            ),
        ),
        ("Track", track()),
        ("Request", message("request", &["id"], json!({"id": about(id(), "The campaign to open."), "ref": optional(number_of_client())}))),
        ("Visible", visible()),
        ("Used", message("used", &[], json!({}))),
        ("Seen", message("seen", &["id"], json!({"id": id()}))),
        (
            "Token",
            message(
                "token",
                &["token"],
                json!({"token": about(token(), "A new token for this connection. Its tags replace those of this device, even if it is older than the last one.")}),
            ),
        ),
        ("Ping", message("ping", &[], json!({"ref": optional(number_of_client())}))),
    ]
}

/// Schemas of the server messages, in documentation order.
pub(crate) fn from_server() -> Vec<(&'static str, Value)> {
    let window = || reference("Window");
    vec![
        ("Welcome", welcome()),
        ("Offer", offer()),
        ("CaughtUp", message("caught_up", &[], json!({}))),
        ("Confirm", confirm()),
        (
            "Progress",
            message(
                "progress",
                &["id", "window", "step", "data"],
                json!({"id": id(), "window": window_id(), "step": step(), "data": data()}),
            ),
        ),
        (
            "Update",
            message(
                "update",
                &["id", "window", "payload", "revision"],
                json!({"id": id(), "window": window_id(), "payload": payload(), "revision": revision()}),
            ),
        ),
        (
            "Withdraw",
            message(
                "withdraw",
                &["id", "window", "reason", "at"],
                json!({"id": id(), "window": window_id(), "reason": reference("WithdrawReason"), "at": time(), "may_finish": {
                    "type": "boolean",
                    "description": "Present and `true` if the campaign's quota is reached. A user who has begun to answer may finish, and the acks count.",
                }}),
            ),
        ),
        ("Grant", message("grant", &["id", "window", "request"], json!({"id": id(), "window": window_id(), "request": request()}))),
        ("ReportUse", message("report_use", &[], json!({}))),
        ("Notice", message("notice", &["id", "payload", "at"], json!({"id": id(), "payload": payload(), "at": time()}))),
        ("WindowOpened", message("window", &["window"], json!({"window": window()}))),
        ("Tracked", message("tracked", &[], json!({"ref": number_of_client()}))),
        (
            "Requested",
            message(
                "requested",
                &["id", "result"],
                json!({
                    "id": id(),
                    "result": reference("RequestResult"),
                    "busy": {"type": "boolean", "description": "Present and `true` if the result is `unavailable` because the server has no capacity for visitors."},
                    "ref": number_of_client(),
                }),
            ),
        ),
        ("Error", error()),
        ("Pong", message("pong", &["server_time"], json!({"ref": number_of_client(), "server_time": time()}))),
        ("Bye", bye()),
    ]
}

/// Schemas of message components and envelopes.
fn parts() -> Vec<(&'static str, Value)> {
    let key = || {
        let revision = json!({"type": ["integer", "null"], "minimum": 0, "description": "Revision of the payload that the client has. Omit it if the client received no revision."});
        json!({"id": id(), "window": window_id(), "revision": revision})
    };
    let frame = |of: &str| {
        json!({
            "description": "The content of one text frame or stream event: a message or an array of messages.",
            "oneOf": [reference(of), {"type": "array", "items": reference(of), "maxItems": FRAME_MESSAGES_MAX}],
        })
    };
    vec![
        ("Key", object("The key that identifies a delivery.", &["id", "window"], key())),
        ("HelloAck", object("An ack sent in a hello.", &["id", "window", "step"], ack_fields(ack_step()))),
        ("HelloDismissal", object("A dismiss sent in a hello.", &["id", "window"], ack_fields(dismiss_step()))),
        (
            "Window",
            object(
                "A session window.",
                &["id", "opened_at", "closes_at"],
                json!({"id": window_id(), "opened_at": time(), "closes_at": time()}),
            ),
        ),
        ("Post", post()),
        (
            "Answers",
            json!({"description": "One `confirm`, `tracked`, `requested`, `error` or `pong` for each message that needs a response, in order.", "type": "array", "items": answer(&["Confirm", "Tracked", "Requested", "Error", "Pong"])}),
        ),
        ("ClientFrame", frame("ClientMessage")),
        ("ServerFrame", frame("ServerMessage")),
        ("ClientCode", codes::of_clients()),
        ("WithdrawReason", withdraw_reason()),
        ("RequestResult", request_result()),
    ]
}

fn hello() -> Value {
    let fields = json!({
        "token": optional(token()),
        "visitor_token": {"type": ["string", "null"], "description": "A visitor's token. That visitor is merged into the signed-in user before any offer. An invalid token or a failed merge does not fail the hello."},
        "device": about(enums::device_id(), "Device ID, generated and stored by the client. With a link's token, the server replaces it with a reserved ID."),
        "visible": {"type": ["boolean", "null"], "description": "Whether the app is visible. Defaults to `true`."},
        "idle_ms": {"type": ["number", "null"], "minimum": 0, "description": "Time since the user last used this device. With it, the client must respond to `report_use`. More than 30 days count as 30 days."},
        "max_in_flight": {"type": ["integer", "null"], "minimum": 1, "maximum": MAX_IN_FLIGHT_MAX, "description": format!("Maximum number of unsettled offers on the connection. One requested offer may exceed it. Defaults to {MAX_IN_FLIGHT_DEFAULT}.")},
        "acks": {"type": ["array", "null"], "maxItems": HELLO_KEYS_MAX, "items": reference("HelloAck"), "description": "Acks that have not been confirmed yet. A rejected ack gets an `error` at the same position in the welcome."},
        "dismissals": {"type": ["array", "null"], "maxItems": HELLO_KEYS_MAX, "items": reference("HelloDismissal"), "description": "Dismisses that have not been confirmed yet. They are applied after `acks`."},
        "context": {"type": ["object", "null"], "maxProperties": CONTEXT_KEYS_MAX, "additionalProperties": {"type": ["string", "number", "boolean", "null"]}, "description": format!("Properties of the device for an engagement's `show_on`, up to {CONTEXT_MAX_BYTES} bytes. `platform` defaults to `web`.")},
        "open": {"type": ["array", "null"], "maxItems": HELLO_KEYS_MAX, "items": reference("Key"), "description": "Deliveries that the device is currently showing."},
        "defer": {"type": ["boolean", "null"], "description": "Whether the client supports `defer`. If `true`, offers that can be deferred have `resume`."},
        "client": {"description": "Client name and version as a string. Informational only."},
    });
    message("hello", &["device"], fields)
}

fn visible() -> Value {
    let fields = json!({
        "visible": {"type": "boolean"},
        "release": {"type": ["boolean", "null"], "description": "With `visible: false`: the device gives up its grace period, so its deliveries can move immediately."},
    });
    message("visible", &["visible"], fields)
}

fn track() -> Value {
    let fields = json!({
        "event": about(enums::id(), "The event's name."),
        "properties": {"type": ["object", "null"], "description": "Values for a trigger's `match`, up to 4 KiB."},
        "id": optional(about(enums::id(), "An event sent again with the same name and ID within 24 hours counts once.")),
        "age_ms": {"type": ["number", "null"], "minimum": 0, "description": "The time since the event happened. Triggers and goals use that time."},
        "ref": optional(number_of_client()),
    });
    message("track", &["event"], fields)
}

fn request_result() -> Value {
    json!({
        "type": "string",
        "enum": ["offered", "completed", "unavailable"],
        "description": "`offered`: an offer follows, unless the device already holds the delivery. `completed`: the user has completed the campaign. `unavailable`: the user cannot open it now.",
    })
}

fn ack_fields(step: Value) -> Value {
    let revision = json!({"type": ["integer", "null"], "minimum": 0, "description": "Revision of the payload that was on screen. Defaults to the revision that was last sent to a holder."});
    json!({"id": id(), "window": window_id(), "step": step, "data": data(), "revision": revision, "ref": optional(number_of_client())})
}

fn dismiss_step() -> Value {
    optional(about(ack_step(), "The step that `data` belongs to. Defaults to 0. It does not advance the delivery."))
}

fn post() -> Value {
    let messages: Vec<Value> = from_client().iter().map(|(name, _)| *name).filter(|name| *name != "Hello").map(reference).collect();
    let fields = json!({
        "token": optional(token()),
        "device": about(enums::device_id(), "Device ID, generated and stored by the client."),
        "messages": {"type": "array", "maxItems": FRAME_MESSAGES_MAX, "items": {"oneOf": messages}, "description": "A rejected message gets an `error` at its position in the response."},
    });
    object("Client messages sent without a connection.", &["device", "messages"], fields)
}

fn welcome() -> Value {
    let fields = json!({
        "user": id(),
        "device": enums::device_id(),
        "connection": {"type": "string", "description": "Connection ID. Never reused."},
        "node": {"type": "string", "description": "The node that serves the connection."},
        "window": reference("Window"),
        "server_time": time(),
        "heartbeat_ms": {"type": "integer", "minimum": 1, "description": "Interval between server pings. A connection that is silent for two intervals is closed."},
        "max_in_flight": {"type": "integer", "minimum": 1, "maximum": MAX_IN_FLIGHT_MAX},
        "acks": {"type": "array", "items": answer(&["Confirm", "Error"]), "description": "One result per ack in the hello, in order."},
        "dismissals": {"type": "array", "items": answer(&["Confirm", "Error"]), "description": "One result per dismissal in the hello, in order."},
        "features": {"type": "array", "items": {"type": "string"}, "description": "Unless this lists `dismissals`, the hello's dismissals were ignored and must be sent as messages. It lists `request` once every node supports that message."},
        "link_schemes": {"type": "array", "items": {"type": "string"}, "description": "URL schemes that a payload's links may have, in addition to https, http, mailto and tel. Missing if there are none."},
    });
    message("welcome", &["user", "device", "connection", "node", "window", "server_time", "heartbeat_ms", "max_in_flight", "acks"], fields)
}

fn offer() -> Value {
    let fields = json!({
        "id": id(),
        "window": window_id(),
        "scope": reference("Scope"),
        "offer": {"type": "integer", "minimum": 1, "description": "Number of times this delivery has been offered, including this offer."},
        "step": {"type": "integer", "minimum": 1, "maximum": STEPS_MAX, "description": "The next step to show. 1 if no step is done."},
        "steps": steps(),
        "settle_on": reference("SettleOn"),
        "data": data(),
        "payload": payload(),
        "priority": {"type": "integer", "minimum": -100, "maximum": 100},
        "expires_in_ms": {"type": "integer", "minimum": 0, "description": "Time until the delivery expires, measured by the server."},
        "at": time(),
        "revision": revision(),
        "resume": reference("Resume"),
        "test": {"type": "boolean", "description": "Present and `true` if this is a test of a campaign."},
        "requested": {"type": "boolean", "description": "Present and `true` if the user has just requested this delivery on this device. The client then ignores the payload's `where`."},
        "capped": {"type": "boolean", "description": "Present and `true` if the offer counts towards the global cap. A client that does not show it immediately should defer it."},
        "follows_tags": {"type": "boolean", "description": "Present and `true` if the offer depends on the token's tags. If those change after it has settled, the client should remove the view."},
        "round": {"type": "string", "description": "Opaque ID of the campaign's round, which changes with `again`. Absent unless visitors get the campaign."},
        "repeats_after_ms": {"type": "integer", "minimum": 1, "description": "With `round`: the time after settling at which the campaign repeats. Absent if it does not repeat."},
        "ends_in_ms": {"type": "integer", "minimum": 0, "description": "Time until a banner, toast or modal must leave the screen, even if it has settled."},
        "variant": {"type": "string", "description": "ID of the user's variant. Absent unless the campaign has variants."},
        "urgent": {"type": "boolean", "description": "Present and `true` if the priority is 100, and the engagement's own `window` or `ttl` is at most five minutes."},
        "ttl_ms": {"type": "integer", "minimum": 0, "description": "Time from `at` until the `ttl` ends, when the view must leave the screen. Absent without a `ttl`."},
        "fixed_lifetime": {"type": "boolean", "description": "Present and `true` if no edit can postpone the end that `expires_in_ms` gives. Sent only after a hello with `idle_ms`."},
    });
    message(
        "offer",
        &["id", "window", "scope", "offer", "step", "steps", "settle_on", "data", "payload", "priority", "expires_in_ms", "at"],
        fields,
    )
}

fn confirm() -> Value {
    let fields = json!({
        "id": id(),
        "window": window_id(),
        "step": step(),
        "steps": steps(),
        "state": reference("State"),
        "yours": {"type": "boolean", "description": "Whether this device's ack settled the delivery."},
        "settled": {"type": "boolean", "description": "Whether `state` is final."},
        "stored": {"type": "boolean", "description": "Whether the delivery now has the message's `data`. Present only if the message had data."},
        "at": time(),
        "ref": number_of_client(),
    });
    message("confirm", &["id", "window", "step", "steps", "state", "yours", "settled", "at"], fields)
}

fn error() -> Value {
    let fields = json!({
        "code": reference("ClientCode"),
        "message": {"type": "string", "description": "Human-readable description."},
        "retry": {"type": "boolean", "description": "Whether the same message can be retried unchanged."},
        "ref": number_of_client(),
        "id": {"type": "string", "description": "The engagement ID from the client's message."},
        "window": {"type": "string", "description": "The window ID from the client's message."},
    });
    message("error", &["code", "message", "retry"], fields)
}

fn bye() -> Value {
    let fields = json!({
        "code": reference("ClientCode"),
        "reason": {
            "type": "string",
            "description": "Human-readable reason. It contains `signed out` if the user was signed out, and `forgotten` if the user \
                was erased. Clients may rely on these words, for example to delete drafts. The rest of the text can change.",
        },
        "reconnect": {"type": "boolean", "description": "Whether the client should reconnect."},
        "after_ms": {"type": "integer", "minimum": 0, "description": "Minimum delay before reconnecting."},
    });
    message("bye", &["code", "reason", "reconnect", "after_ms"], fields)
}

/// Builds the schema of a message of type `kind`. `fields` has both the required and the optional fields.
fn message(kind: &str, required: &[&str], mut fields: Value) -> Value {
    fields["type"] = json!({"type": "string", "const": kind});
    let required: Vec<&str> = ["type"].into_iter().chain(required.iter().copied()).collect();
    json!({"type": "object", "required": required, "properties": fields})
}

fn object(description: &str, required: &[&str], fields: Value) -> Value {
    json!({"description": description, "type": "object", "required": required, "properties": fields})
}

/// Makes a field nullable. In client messages, `null` is the same as omitting the field.
fn optional(mut schema: Value) -> Value {
    let kind = schema["type"].take();
    schema["type"] = json!([kind, "null"]);
    schema
}

/// Builds a union of messages, discriminated by `type`.
fn one_of(description: &str, messages: &[(&str, Value)]) -> Value {
    let all: Vec<Value> = messages.iter().map(|(name, _)| reference(name)).collect();
    json!({"description": description, "oneOf": all})
}

fn answer(names: &[&str]) -> Value {
    json!({"oneOf": names.iter().map(|name| reference(name)).collect::<Vec<_>>()})
}

fn about(schema: impl serde::Serialize, description: &str) -> Value {
    let mut schema = json!(schema);
    schema["description"] = description.into();
    schema
}

fn id() -> Value {
    json!(enums::id())
}

fn window_id() -> Value {
    json!({"type": "string", "description": "A window ID issued by the server."})
}

fn token() -> Value {
    json!({"type": "string", "description": "The user's JWT. Required unless it is sent in the `Authorization` header."})
}

fn data() -> Value {
    json!({"description": "Any JSON value, up to 4 KiB. `null` if no data has been confirmed. A link gets a string of `•` in place of each text that the user typed in a built-in survey, and sends it back to keep that text."})
}

fn payload() -> Value {
    json!({"description": "The published JSON value, unchanged."})
}

fn revision() -> Value {
    json!({"type": "integer", "minimum": 1, "description": "Increases when the payload is edited."})
}

fn request() -> Value {
    json!({"type": "integer", "minimum": 0, "maximum": u32::MAX, "description": "A number that the client chooses for a `defer`. The `grant` echoes it once the request takes effect."})
}

fn steps() -> Value {
    json!({"type": "integer", "minimum": 1, "maximum": STEPS_MAX})
}

fn step() -> Value {
    json!({"type": "integer", "minimum": 0, "maximum": STEPS_MAX, "description": "The highest confirmed step."})
}

fn ack_step() -> Value {
    json!({"type": "integer", "minimum": 0, "maximum": STEPS_MAX, "description": "0 means shown. A value k means that steps 1 to k are done."})
}

fn time() -> Value {
    json!({"type": "integer", "minimum": 0, "description": "Ledger time, in milliseconds since the Unix epoch."})
}

fn number_of_client() -> Value {
    json!({"type": "integer", "minimum": -i64::try_from(EXACT_MAX).unwrap_or(i64::MAX), "maximum": EXACT_MAX, "description": "A number chosen by the client and echoed in the response."})
}

fn withdraw_reason() -> Value {
    json!({
        "type": "string",
        "enum": ["moved", "done_elsewhere", "withdrawn", "expired"],
        "description": "`moved`: the delivery has moved, or may move, to another device. `done_elsewhere`: another device settled it. `withdrawn`: the publisher withdrew it. `expired`: it expired.",
    })
}
