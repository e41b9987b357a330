//! The first message of a connection: the client's identity, open deliveries and unconfirmed acks.

use serde_json::value::RawValue;

use super::client_message::{MessageFields, Token, bad, fields, text};
use super::code::Code;
use super::refusal::Refusal;
use crate::ledger::model::command::{Ack, Key, Visibility};
use crate::ledger::model::ids::DeviceId;

/// Maximum number of acks, and of open deliveries, in a hello.
pub const HELLO_KEYS_MAX: usize = 256;
/// Default number of unsettled offers that a connection may hold.
pub const MAX_IN_FLIGHT_DEFAULT: u16 = 16;
/// Largest `max_in_flight` that a hello may request.
pub const MAX_IN_FLIGHT_MAX: u16 = 256;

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
    pub open: Vec<Key>,
    /// The client's payload revision for each entry of `open`.
    pub revisions: Vec<u64>,
    /// Whether the client supports deferring deliveries.
    pub can_defer: bool,
}

/// An ack for which the client has no confirm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HelloAck {
    pub ack: Result<Ack, Refusal>,
    /// The client's `ref`, echoed in the response.
    pub reference: Option<i64>,
}

pub(super) fn read(fields: &MessageFields<'_>) -> Result<Hello, Refusal> {
    let token = match fields.token {
        None => None,
        Some(raw) => Some(Token(text(raw).ok_or_else(|| bad("token must be a string"))?.into_owned())),
    };
    let device = fields.device.and_then(text).ok_or_else(|| bad("device must be a string"))?;
    let device = DeviceId::parse(&device).map_err(|error| Refusal::new(Code::BadMessage, format!("device is not valid: {error}")))?;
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
    Ok(Hello { token, device, visibility, max_in_flight: max_in_flight(fields)?, acks: acks(fields)?, open, revisions, can_defer })
}

fn max_in_flight(fields: &MessageFields<'_>) -> Result<u16, Refusal> {
    let Some(raw) = fields.max_in_flight else { return Ok(MAX_IN_FLIGHT_DEFAULT) };
    match raw.get().parse::<u16>() {
        Ok(number) if (1..=MAX_IN_FLIGHT_MAX).contains(&number) => Ok(number),
        _ => Err(Refusal::new(Code::BadMessage, format!("max_in_flight must be an integer from 1 to {MAX_IN_FLIGHT_MAX}"))),
    }
}

fn acks(hello: &MessageFields<'_>) -> Result<Vec<HelloAck>, Refusal> {
    let items = list(hello.acks, "acks must be an array of at most 256 acks")?;
    let read = |item| object(item).map_or_else(|refusal| HelloAck { ack: Err(refusal), reference: None }, |fields| fields.hello_ack());
    Ok(items.into_iter().map(read).collect())
}

/// Parses `open`. Skips keys with a malformed window ID, which the ledger cannot have issued.
fn open(hello: &MessageFields<'_>) -> Result<Vec<(Key, u64)>, Refusal> {
    let mut keys = Vec::new();
    for item in list(hello.open, "open must be an array of at most 256 deliveries")? {
        match object(item).and_then(|fields| Ok((fields.key()?, fields.revision()?))) {
            Ok(key) => keys.push(key),
            Err(refusal) if refusal.code == Code::UnknownDelivery => {}
            Err(refusal) => return Err(refusal),
        }
    }
    Ok(keys)
}

fn list<'a>(raw: Option<&'a RawValue>, wrong: &'static str) -> Result<Vec<&'a RawValue>, Refusal> {
    let Some(raw) = raw else { return Ok(Vec::new()) };
    let items: Vec<&RawValue> = serde_json::from_str(raw.get()).map_err(|_| bad(wrong))?;
    if items.len() > HELLO_KEYS_MAX {
        return Err(bad(wrong));
    }
    Ok(items)
}

fn object(item: &RawValue) -> Result<MessageFields<'_>, Refusal> {
    fields(item.get()).unwrap_or_else(|_| Err(bad("each entry must be an object")))
}
