//! Parses one client message from JSON, without authenticating it.
//!
//! Unknown fields are ignored. Any other problem produces a [`Rejection`] that identifies the message as far as possible.

use bytes::Bytes;
use serde::Deserialize;
use serde_json::value::RawValue;
use std::borrow::Cow;

use super::api::targeting;
use super::code::Code;
use super::hello::{self, Hello, HelloAck};
use super::rejection::Rejection;
use super::{integers, json};
use crate::ledger::model::command::{Ack, Defer, Key, Visibility};
use crate::ledger::model::engagement::{DATA_MAX_BYTES, Payload};
use crate::ledger::model::ids::{EngagementId, EventId, EventName, WindowId};
use crate::ledger::model::time::Millis;
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::targeting::trigger::Event;

/// A message from a client. See `docs/reference/client-protocol.md`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientMessage {
    Hello(Box<Hello>),
    /// An ack or a dismiss.
    Ack {
        ack: Ack,
        reference: Option<i64>,
    },
    Visible(Visibility),
    Seen(EngagementId),
    Token(Token),
    Ping {
        reference: Option<i64>,
    },
    Defer(Defer),
    Track {
        event: Box<Event>,
        reference: Option<i64>,
    },
    /// Asks for a campaign.
    Request {
        id: EngagementId,
        reference: Option<i64>,
    },
    /// The hello of a client that reports use, with the time since the user last used the device.
    HelloWithUse(Box<Hello>, Millis),
    /// The user has used the device.
    Used,
}

/// An unverified token. Its `Debug` output is redacted.
#[derive(Clone, PartialEq, Eq, Deserialize)]
pub struct Token(pub String);

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("<token>")
    }
}

impl ClientMessage {
    /// Returns the value of the `type` field.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            ClientMessage::Hello(_) | ClientMessage::HelloWithUse(..) => "hello",
            ClientMessage::Used => "used",
            ClientMessage::Ack { ack, .. } if ack.is_dismiss => "dismiss",
            ClientMessage::Ack { .. } => "ack",
            ClientMessage::Visible(_) => "visible",
            ClientMessage::Seen(_) => "seen",
            ClientMessage::Token(_) => "token",
            ClientMessage::Ping { .. } => "ping",
            ClientMessage::Defer(_) => "defer",
            ClientMessage::Track { .. } => "track",
            ClientMessage::Request { .. } => "request",
        }
    }
}

impl ClientMessage {
    /// Returns the hello and its idle time, or `None` for another message.
    pub(crate) fn into_hello(self) -> Option<(Hello, Option<Millis>)> {
        match self {
            ClientMessage::Hello(hello) => Some((*hello, None)),
            ClientMessage::HelloWithUse(hello, idle) => Some((*hello, Some(idle))),
            _ => None,
        }
    }

    /// Builds an `error` in response to this message.
    #[must_use]
    pub(crate) fn refuse(&self, code: Code, message: &'static str) -> Rejection {
        let rejection = Rejection::new(code, message);
        match self {
            ClientMessage::Ack { ack, reference } => rejection.with_reference(*reference).with_key(&ack.id, ack.window),
            ClientMessage::Ping { reference } | ClientMessage::Track { reference, .. } => rejection.with_reference(*reference),
            ClientMessage::Request { id, reference } => rejection.with_reference(*reference).with_id(id),
            ClientMessage::Defer(defer) => rejection.with_key(&defer.id, defer.window),
            _ => rejection,
        }
    }
}

/// The fields of all message types as raw JSON, so that a field unused by a type cannot make parsing fail. An
/// internally tagged enum would be simpler, but cannot hold raw values.
#[derive(Default, Deserialize)]
pub(super) struct MessageFields<'a> {
    #[serde(borrow, rename = "type")]
    kind: Option<&'a RawValue>,
    #[serde(borrow)]
    id: Option<&'a RawValue>,
    #[serde(borrow)]
    window: Option<&'a RawValue>,
    #[serde(borrow)]
    step: Option<&'a RawValue>,
    #[serde(borrow)]
    data: Option<&'a RawValue>,
    #[serde(borrow, rename = "ref")]
    reference: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) visible: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) token: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) visitor_token: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) device: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) max_in_flight: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) acks: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) dismissals: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) context: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) open: Option<&'a RawValue>,
    #[serde(borrow)]
    revision: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) defer: Option<&'a RawValue>,
    #[serde(borrow)]
    deferred: Option<&'a RawValue>,
    #[serde(borrow)]
    request: Option<&'a RawValue>,
    #[serde(borrow)]
    missing: Option<&'a RawValue>,
    #[serde(borrow)]
    event: Option<&'a RawValue>,
    #[serde(borrow)]
    properties: Option<&'a RawValue>,
    #[serde(borrow)]
    age_ms: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) idle_ms: Option<&'a RawValue>,
    #[serde(borrow)]
    release: Option<&'a RawValue>,
}

/// The text is not JSON at all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotJson;

/// Parses one message.
///
/// # Errors
/// [`NotJson`], in which case the rest of the frame cannot be parsed either.
pub fn parse(text: &str) -> Result<Result<ClientMessage, Rejection>, NotJson> {
    Ok(match fields(text)? {
        Ok(fields) => fields.message(),
        Err(rejection) => Err(rejection),
    })
}

/// Whether the message's type is valid only after a hello. Other errors in the message are ignored.
pub(super) fn comes_after_hello(message: &str) -> bool {
    let Ok(Ok(fields)) = fields(message) else { return false };
    matches!(
        fields.kind.and_then(text).as_deref(),
        Some("ack" | "dismiss" | "defer" | "ping" | "visible" | "seen" | "token" | "track" | "request" | "used")
    )
}

/// Splits an object into its fields. Rejects arrays, which serde would accept as positional fields.
pub(super) fn fields(text: &str) -> Result<Result<MessageFields<'_>, Rejection>, NotJson> {
    let parsed = serde_json::from_str::<MessageFields<'_>>(text);
    let is_object = text.trim_ascii_start().starts_with('{');
    match parsed {
        Ok(fields) if is_object => Ok(Ok(fields)),
        // serde may have stopped at a wrong shape before it reached a syntax error.
        Ok(_) | Err(_) => match serde_json::from_str::<&RawValue>(text) {
            Ok(_) if is_object => Ok(Err(bad("the message has a duplicate field"))),
            Ok(_) => Ok(Err(bad("a message must be an object"))),
            Err(_) => Err(NotJson),
        },
    }
}

pub(super) fn bad(message: &'static str) -> Rejection {
    Rejection::new(Code::BadMessage, message)
}

impl MessageFields<'_> {
    fn message(&self) -> Result<ClientMessage, Rejection> {
        let reference = self.reference().map_err(|rejection| self.named(rejection))?;
        let message = match self.kind.and_then(text).as_deref() {
            Some(kind @ ("ack" | "dismiss")) => self.ack(kind).map(|ack| ClientMessage::Ack { ack, reference }),
            Some("defer") => self.defer().map(ClientMessage::Defer),
            Some("track") => self.event().map(|event| ClientMessage::Track { event: Box::new(event), reference }),
            Some("request") => self.engagement_id().map(|id| ClientMessage::Request { id, reference }),
            Some("ping") => Ok(ClientMessage::Ping { reference }),
            Some("visible") => self.visibility().map(ClientMessage::Visible),
            Some("seen") => self.engagement_id().map(ClientMessage::Seen),
            Some("token") => self.token().map(ClientMessage::Token),
            Some("used") => Ok(ClientMessage::Used),
            Some("hello") => self.hello(),
            Some(_) => Err(bad("unknown message type")),
            None => Err(bad("type must be a string")),
        };
        message.map_err(|rejection| self.named(rejection).with_reference(reference))
    }

    /// Adds the delivery's `id` and `window` to an error, if they are readable.
    fn named(&self, mut rejection: Rejection) -> Rejection {
        rejection.id = self.id.and_then(text).map(Cow::into_owned);
        rejection.window = self.window.and_then(text).map(Cow::into_owned);
        rejection
    }

    fn reference(&self) -> Result<Option<i64>, Rejection> {
        self.reference.map(|raw| integers::parse(raw.get()).ok_or_else(|| bad("ref must be an integer"))).transpose()
    }

    fn hello(&self) -> Result<ClientMessage, Rejection> {
        let hello = Box::new(hello::read(self)?);
        Ok(match hello::idle(self)? {
            Some(idle) => ClientMessage::HelloWithUse(hello, idle),
            None => ClientMessage::Hello(hello),
        })
    }

    /// Parses an ack or dismiss inside a hello. An error includes the delivery's key.
    pub(super) fn hello_ack(&self, kind: &str) -> HelloAck {
        let reference = self.reference();
        let ack = reference.clone().and_then(|_| self.ack(kind)).map_err(|rejection| self.named(rejection));
        let reference = reference.unwrap_or_default();
        HelloAck { ack: ack.map_err(|rejection| rejection.with_reference(reference)), reference }
    }

    /// Parses a message whose type `kind` is `ack` or `dismiss`.
    fn ack(&self, kind: &str) -> Result<Ack, Rejection> {
        let is_dismiss = kind == "dismiss";
        let step = self
            .step
            .map_or(is_dismiss.then_some(0), |raw| integers::parse::<i64>(raw.get()))
            .ok_or_else(|| bad("step must be an integer"))?;
        let Key { id, window } = self.key()?;
        let step = u32::try_from(step).map_err(|_| Rejection::new(Code::StepOutOfRange, "step is out of range"))?;
        Ok(Ack { id, window, step, data: self.data()?, revision: self.revision()?, is_dismiss })
    }

    fn defer(&self) -> Result<Defer, Rejection> {
        let is_deferred = self.deferred.and_then(|raw| raw.get().parse::<bool>().ok());
        let request = self.request.and_then(|raw| integers::parse::<u32>(raw.get()));
        let is_deferred = is_deferred.ok_or_else(|| bad("deferred must be true or false"))?;
        let request = request.ok_or_else(|| bad("request must be an integer from 0 to 4294967295"))?;
        // An invalid report must not prevent the deferral, so it is ignored like a report of any step but the current one.
        let missing_step = self.missing.and_then(|raw| integers::parse(raw.get())).unwrap_or(0);
        Ok(Defer { is_deferred, missing_step, ..Defer::new(self.key()?, request) })
    }

    fn event(&self) -> Result<Event, Rejection> {
        let name = self.event.and_then(text).and_then(|name| EventName::parse(&name).ok());
        let name = name.ok_or_else(|| bad("event must be a string of 1 to 128 bytes without control characters"))?;
        let id = self.id.map(|id| text(id).and_then(|id| EventId::parse(&id).ok()));
        let id = id.map(|id| id.ok_or_else(|| bad("id must be a string of 1 to 128 bytes without control characters"))).transpose()?;
        let properties = self.properties.map_or("{}", RawValue::get);
        if properties.len() > DATA_MAX_BYTES {
            return Err(Rejection::new(Code::TooLarge, format!("properties must not exceed {DATA_MAX_BYTES} bytes")));
        }
        let properties = serde_json::from_str(properties).map_err(|_| bad("properties must be an object with at most 127 levels"))?;
        let age = targeting::age(self.age_ms).ok_or_else(|| Rejection::new(Code::BadMessage, format!("age_ms {}", targeting::AGE_RULE)))?;
        Ok(Event { name, id, properties: Attributes::from_properties(&properties), age })
    }

    fn data(&self) -> Result<Option<Payload>, Rejection> {
        let Some(data) = self.data.map(RawValue::get) else { return Ok(None) };
        if data.len() > DATA_MAX_BYTES {
            return Err(Rejection::new(Code::TooLarge, format!("data must not exceed {DATA_MAX_BYTES} bytes")));
        }
        if !json::is_portable(data) {
            return Err(bad("data is nested too deeply, or contains an invalid string or number"));
        }
        Ok(Some(Payload(Bytes::copy_from_slice(data.as_bytes()))))
    }

    pub(super) fn key(&self) -> Result<Key, Rejection> {
        let id = self.engagement_id()?;
        let window = self.window.and_then(text).ok_or_else(|| bad("window must be a string"))?;
        // No delivery can have a malformed window ID.
        let window: WindowId = window.parse().map_err(|_| Rejection::new(Code::UnknownDelivery, "unknown delivery"))?;
        Ok(Key { id, window })
    }

    /// Returns the revision, or 0 if absent.
    pub(super) fn revision(&self) -> Result<u64, Rejection> {
        let Some(revision) = self.revision.map(RawValue::get).filter(|revision| *revision != "null") else { return Ok(0) };
        integers::parse(revision).ok_or_else(|| bad("revision must be an integer"))
    }

    fn engagement_id(&self) -> Result<EngagementId, Rejection> {
        let id = self.id.and_then(text).ok_or_else(|| bad("id must be a string"))?;
        EngagementId::parse(&id).map_err(|error| Rejection::new(Code::BadMessage, format!("id is not valid: {error}")))
    }

    fn visibility(&self) -> Result<Visibility, Rejection> {
        let is_release = match self.release.map(RawValue::get) {
            None | Some("false") => false,
            Some("true") => true,
            Some(_) => return Err(bad("release must be true or false")),
        };
        match self.visible.map(RawValue::get) {
            Some("true") => Ok(Visibility::Visible),
            Some("false") if is_release => Ok(Visibility::Released),
            Some("false") => Ok(Visibility::Hidden),
            _ => Err(bad("visible must be true or false")),
        }
    }

    fn token(&self) -> Result<Token, Rejection> {
        self.token.and_then(text).map(|token| Token(token.into_owned())).ok_or_else(|| bad("token must be a string"))
    }
}

/// Returns a raw value as a string, borrowed if it has no escapes.
pub(super) fn text(raw: &RawValue) -> Option<Cow<'_, str>> {
    let inner = raw.get().strip_prefix('"')?.strip_suffix('"')?;
    if inner.contains('\\') {
        return serde_json::from_str::<String>(raw.get()).ok().map(Cow::Owned);
    }
    Some(Cow::Borrowed(inner))
}

#[cfg(test)]
mod tests;
