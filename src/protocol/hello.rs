//! The first message of a connection: the client's identity, open deliveries and unconfirmed acks.

use serde_json::value::RawValue;
use serde_json::{Map, Value};

use super::client_message::{MessageFields, Token, bad, fields, text};
use super::code::Code;
use super::integers;
use super::rejection::Rejection;
use crate::ledger::model::command::{Ack, Key, Visibility};
use crate::ledger::model::ids::DeviceId;
use crate::ledger::model::time::Millis;
use crate::ledger::targeting::attributes::is_name;
use crate::ledger::targeting::device::{CONTEXT_KEYS_MAX, CONTEXT_MAX_BYTES, DeviceContext};

/// Maximum number of acks, of dismissals and of open deliveries in a hello.
pub(crate) const HELLO_KEYS_MAX: usize = 256;
/// Default number of unsettled offers that a connection may hold.
pub(crate) const MAX_IN_FLIGHT_DEFAULT: u16 = 16;
/// Largest `max_in_flight` that a hello may request.
pub(crate) const MAX_IN_FLIGHT_MAX: u16 = 256;
/// A longer `idle_ms` counts as these 30 days.
const IDLE_MAX: Millis = Millis(30 * 24 * 3_600_000);

/// A parsed hello. An invalid ack gets its own error and does not fail the hello, because a client that keeps that ack
/// could otherwise never reconnect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hello {
    /// `None` if the token came with the upgrade request.
    pub token: Option<Token>,
    pub device: DeviceId,
    pub visibility: Visibility,
    /// 1 to [`MAX_IN_FLIGHT_MAX`].
    pub max_in_flight: u16,
    pub acks: Vec<HelloAck>,
    pub dismissals: Vec<HelloAck>,
    pub open: Vec<Key>,
    /// The client's payload revision for each entry of `open`.
    pub revisions: Vec<u64>,
    /// Whether the client supports deferring deliveries.
    pub can_defer: bool,
    pub context: DeviceContext,
    /// The token of a visitor to merge into the user.
    pub visitor_token: Option<Token>,
}

/// An ack or dismiss for which the client has no confirm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HelloAck {
    pub ack: Result<Ack, Rejection>,
    /// The client's `ref`, echoed in the response.
    pub reference: Option<i64>,
}

pub(super) fn read(fields: &MessageFields<'_>) -> Result<Hello, Rejection> {
    let token = match fields.token {
        None => None,
        Some(raw) => Some(Token(text(raw).ok_or_else(|| bad("token must be a string"))?.into_owned())),
    };
    let device = fields.device.and_then(text).ok_or_else(|| bad("device must be a string"))?;
    let device = DeviceId::parse(&device).map_err(|error| Rejection::new(Code::BadMessage, format!("device is not valid: {error}")))?;
    let visibility = match fields.visible.map(RawValue::get) {
        None | Some("true") => Visibility::Visible,
        Some("false") => Visibility::Hidden,
        Some(_) => return Err(bad("visible must be true or false")),
    };
    let can_defer = match fields.defer.map(RawValue::get) {
        None | Some("false") => false,
        Some("true") => true,
        Some(_) => return Err(bad("defer must be true or false")),
    };
    let (open, revisions) = open(fields)?.into_iter().unzip();
    let (max_in_flight, context) = (max_in_flight(fields)?, context(fields)?);
    let dismissals = acks(list(fields.dismissals, "dismissals must be an array of at most 256 dismissals")?, "dismiss");
    let acks = acks(list(fields.acks, "acks must be an array of at most 256 acks")?, "ack");
    // A bad visitor's token never fails the hello, so a value of another type counts as an invalid token.
    let visitor_token = fields.visitor_token.map(|raw| Token(text(raw).unwrap_or_default().into_owned()));
    Ok(Hello { token, device, visibility, max_in_flight, acks, dismissals, open, revisions, can_defer, context, visitor_token })
}

/// Parses `idle_ms`. Timers may give it a fraction.
pub(super) fn idle(fields: &MessageFields<'_>) -> Result<Option<Millis>, Rejection> {
    let Some(raw) = fields.idle_ms else { return Ok(None) };
    let idle_ms = serde_json::from_str::<f64>(raw.get()).ok().filter(|idle_ms| *idle_ms >= 0.0);
    let idle_ms = idle_ms.ok_or_else(|| bad("idle_ms must be a number of at least 0"))?;
    Ok(Some(Millis(idle_ms as u64).min(IDLE_MAX)))
}

fn context(fields: &MessageFields<'_>) -> Result<DeviceContext, Rejection> {
    let Some(raw) = fields.context else { return Ok(DeviceContext::default()) };
    let object: Map<String, Value> = serde_json::from_str(raw.get()).map_err(|_| bad("context must be an object"))?;
    if object.len() > CONTEXT_KEYS_MAX || !serde_json::to_vec(&object).is_ok_and(|compact| compact.len() <= CONTEXT_MAX_BYTES) {
        return Err(Rejection::new(
            Code::BadMessage,
            format!("context must have at most {CONTEXT_KEYS_MAX} keys and {CONTEXT_MAX_BYTES} bytes"),
        ));
    }
    if object.iter().any(|(name, value)| !is_name(name) || value.is_object() || value.is_array()) {
        return Err(bad("context must map names to strings, numbers or booleans"));
    }
    Ok(DeviceContext::from_json(&object))
}

fn max_in_flight(fields: &MessageFields<'_>) -> Result<u16, Rejection> {
    let Some(raw) = fields.max_in_flight else { return Ok(MAX_IN_FLIGHT_DEFAULT) };
    match integers::parse::<u16>(raw.get()) {
        Some(number) if (1..=MAX_IN_FLIGHT_MAX).contains(&number) => Ok(number),
        _ => Err(Rejection::new(Code::BadMessage, format!("max_in_flight must be an integer from 1 to {MAX_IN_FLIGHT_MAX}"))),
    }
}

fn acks(items: Vec<&RawValue>, kind: &str) -> Vec<HelloAck> {
    let read =
        |item| object(item).map_or_else(|rejection| HelloAck { ack: Err(rejection), reference: None }, |fields| fields.hello_ack(kind));
    items.into_iter().map(read).collect()
}

/// Parses `open`. Skips keys with a malformed window ID, which the ledger cannot have issued.
fn open(hello: &MessageFields<'_>) -> Result<Vec<(Key, u64)>, Rejection> {
    let mut keys = Vec::new();
    for item in list(hello.open, "open must be an array of at most 256 deliveries")? {
        match object(item).and_then(|fields| Ok((fields.key()?, fields.revision()?))) {
            Ok(key) => keys.push(key),
            Err(rejection) if rejection.code == Code::UnknownDelivery => {}
            Err(rejection) => return Err(rejection),
        }
    }
    Ok(keys)
}

fn list<'a>(raw: Option<&'a RawValue>, wrong: &'static str) -> Result<Vec<&'a RawValue>, Rejection> {
    let Some(raw) = raw else { return Ok(Vec::new()) };
    let items: Vec<&RawValue> = serde_json::from_str(raw.get()).map_err(|_| bad(wrong))?;
    if items.len() > HELLO_KEYS_MAX {
        return Err(bad(wrong));
    }
    Ok(items)
}

fn object(item: &RawValue) -> Result<MessageFields<'_>, Rejection> {
    fields(item.get()).unwrap_or_else(|_| Err(bad("each entry must be an object")))
}
