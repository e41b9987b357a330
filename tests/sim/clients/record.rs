//! Parses the server's messages and records them in the history, regardless of how the device reacts to them.

use engage::tools::history::key::Key;
use engage::tools::history::record::{Event, Leave, Session, Window};
use serde_json::Value;

use crate::clients::device_state::{Confirmed, DeviceState, NEVER};
use crate::context::{Context, delivery_key};
use crate::network::client_net::{Socket, SocketEvent};

/// How long a device keeps reading a connection that it has replaced.
const LISTEN_MS: u64 = 20_000;

/// A user ID and a device ID.
pub type DeviceId<'a> = (&'a str, &'a str);

/// A parsed `confirm` message.
pub struct ConfirmMessage {
    pub key: Key,
    pub step: u64,
    pub state: String,
    pub reference: Option<i64>,
}

impl ConfirmMessage {
    pub fn as_confirmed(&self) -> Confirmed<'_> {
        Confirmed { key: &self.key, step: self.step, state: &self.state, reference: self.reference }
    }

    /// Applies a confirm that arrived without a connection. No next step is scheduled.
    pub fn apply(&self, state: &mut DeviceState) {
        state.on_confirm(&self.as_confirmed(), NEVER);
    }
}

/// A parsed `error` message.
pub struct ErrorMessage {
    pub retry: bool,
    pub reference: Option<i64>,
    pub key: Option<Key>,
}

/// Splits a frame into its messages.
pub fn parse_frame(text: &str) -> Vec<Value> {
    let frame: Value = serde_json::from_str(text).unwrap_or_else(|error| panic!("a frame is not JSON: {error}: {text}"));
    match frame {
        Value::Array(messages) => messages,
        message => vec![message],
    }
}

/// Records a `confirm` message.
pub fn confirm(context: &Context, device_id: DeviceId<'_>, session: Session, message: &Value) -> ConfirmMessage {
    let key = expect_key(device_id, message);
    let state = text(message, "state").to_owned();
    let (step, at, reference) = (number(message, "step"), number(message, "at"), message["ref"].as_i64());
    context.observe_ledger_time(device_id.0, at);
    let yours = message["yours"].as_bool().unwrap_or_else(|| panic!("no yours in {message}"));
    context.record(Event::Confirm {
        session,
        key: key.clone(),
        step,
        state: state.clone(),
        yours,
        at,
        reference,
        stored: message["stored"].as_bool(),
    });
    ConfirmMessage { key, step, state, reference }
}

/// Records an `error` message.
pub fn error(context: &Context, (user, device): DeviceId<'_>, session: Session, message: &Value) -> ErrorMessage {
    let (code, retry) = (text(message, "code").to_owned(), message["retry"] == true);
    let reference = message["ref"].as_i64();
    context.record(Event::Error { session, code, retry, reference });
    ErrorMessage { retry, reference, key: delivery_key(user, device, message) }
}

/// Records a `welcome` message, and its responses to the hello's acks and dismissals.
pub fn welcome(context: &Context, device_id: DeviceId<'_>, session: Session, message: &Value) -> Vec<Result<ConfirmMessage, ErrorMessage>> {
    context.record(Event::Welcome { session, window: Some(parse_window(message)) });
    let mut responses = Vec::new();
    for response in ["acks", "dismissals"].into_iter().filter_map(|list| message[list].as_array()).flatten() {
        responses.push(match response["type"].as_str() {
            Some("confirm") => Ok(confirm(context, device_id, session, response)),
            _ => Err(error(context, device_id, session, response)),
        });
    }
    responses
}

/// Records an `offer` message.
pub fn offer(context: &Context, device_id: DeviceId<'_>, session: Session, message: &Value) -> Key {
    let key = expect_key(device_id, message);
    let at = number(message, "at");
    context.observe_ledger_time(device_id.0, at);
    let is_per_device = message["scope"] == "device";
    assert_eq!(is_per_device, key.device.is_some(), "the offer's scope differs from the published scope: {message}");
    context.record(Event::Offer {
        session,
        key: key.clone(),
        offer: number(message, "offer"),
        step: number(message, "step"),
        at,
        data: message["data"].clone(),
        payload: message["payload"].clone(),
    });
    key
}

/// Records a `withdraw` message.
pub fn withdraw(context: &Context, device_id: DeviceId<'_>, session: Session, message: &Value) -> Key {
    let (key, at) = (expect_key(device_id, message), number(message, "at"));
    context.observe_ledger_time(device_id.0, at);
    context.record(Event::Withdraw { session, key: key.clone(), reason: text(message, "reason").to_owned(), at });
    key
}

/// Records a `requested` message.
pub fn requested(context: &Context, session: Session, message: &Value) {
    let reference = message["ref"].as_i64().unwrap_or_else(|| panic!("no ref in {message}"));
    context.record(Event::Requested { session, id: text(message, "id").to_owned(), result: text(message, "result").to_owned(), reference });
}

/// Records that the server or the network ended the connection.
pub fn disconnect(context: &Context, session: Session, code: Option<u16>) {
    context.record(Event::Ended { session, code });
}

/// Records the messages on a replaced connection until it ends or `LISTEN_MS` has passed.
pub async fn until_closed(context: &Context, device_id: DeviceId<'_>, session: Session, mut socket: Socket) {
    let until_us = context.now_us() + LISTEN_MS * 1_000;
    while context.now_us() < until_us {
        let remaining_us = until_us - context.now_us();
        let event = tokio::time::timeout(std::time::Duration::from_micros(remaining_us), socket.receive()).await;
        match event {
            Ok(SocketEvent::Text(text)) => {
                parse_frame(&text).iter().for_each(|message| record_message(context, device_id, session, message))
            }
            Ok(SocketEvent::Closed(code)) => return disconnect(context, session, Some(code)),
            Ok(SocketEvent::Lost) => return disconnect(context, session, None),
            Err(_) => break,
        }
    }
    context.record(Event::End { session, leave: Leave::Lost });
}

fn record_message(context: &Context, device_id: DeviceId<'_>, session: Session, message: &Value) {
    match message["type"].as_str() {
        Some("offer") => drop(offer(context, device_id, session, message)),
        Some("withdraw") => drop(withdraw(context, device_id, session, message)),
        Some("confirm") => drop(confirm(context, device_id, session, message)),
        Some("welcome") => drop(welcome(context, device_id, session, message)),
        Some("requested") => requested(context, session, message),
        Some("caught_up") => context.record(Event::CaughtUp { session }),
        Some("report_use") => context.record(Event::ReportUse { session }),
        Some("window") => context.record(Event::Window { session, window: parse_window(message) }),
        Some("error") => drop(error(context, device_id, session, message)),
        _ => {}
    }
}

pub fn parse_window(message: &Value) -> Window {
    serde_json::from_value(message["window"].clone()).unwrap_or_else(|error| panic!("no window in {message}: {error}"))
}

fn expect_key((user, device): DeviceId<'_>, message: &Value) -> Key {
    delivery_key(user, device, message).unwrap_or_else(|| panic!("no key in {message}"))
}

pub fn number(message: &Value, field: &str) -> u64 {
    message[field].as_u64().unwrap_or_else(|| panic!("no {field} in {message}"))
}

pub fn text<'a>(message: &'a Value, field: &str) -> &'a str {
    message[field].as_str().unwrap_or_else(|| panic!("no {field} in {message}"))
}
