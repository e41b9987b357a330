//! The body of `POST /v1/messages`: client messages sent outside a connection.

use serde::Deserialize;
use serde_json::value::RawValue;

use super::client_message::{Token, bad, text};
use super::code::Code;
use super::frame::{self, Messages};
use super::rejection::Rejection;
use crate::ledger::model::ids::DeviceId;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Post {
    /// `None` if the token is in the `Authorization` header. A page that is unloading cannot set headers.
    pub token: Option<Token>,
    pub device: DeviceId,
    pub messages: Messages,
}

#[derive(Deserialize)]
struct PostFields<'a> {
    #[serde(borrow)]
    token: Option<&'a RawValue>,
    #[serde(borrow)]
    device: Option<&'a RawValue>,
    #[serde(borrow)]
    messages: Option<&'a RawValue>,
}

/// Parses a request body.
///
/// # Errors
/// A [`Rejection`] for the whole body. None of its messages is accepted.
pub fn parse(body: &[u8]) -> Result<Post, Rejection> {
    let body = std::str::from_utf8(body).map_err(|_| bad("the body is not UTF-8"))?;
    if !body.trim_ascii_start().starts_with('{') {
        return Err(bad("the body must be an object"));
    }
    let fields: PostFields<'_> = serde_json::from_str(body).map_err(|_| bad("the body is not valid JSON or has a duplicate field"))?;
    let token = match fields.token {
        None => None,
        Some(raw) => Some(Token(text(raw).ok_or_else(|| bad("token must be a string"))?.into_owned())),
    };
    let device = fields.device.and_then(text).ok_or_else(|| bad("device must be a string"))?;
    let device = DeviceId::parse(&device).map_err(|error| Rejection::new(Code::BadMessage, format!("device is not valid: {error}")))?;
    let messages = fields.messages.map(RawValue::get).filter(|messages| messages.starts_with('['));
    let messages = frame::parse(messages.ok_or_else(|| bad("messages must be an array"))?)?;
    Ok(Post { token, device, messages })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn post_requires_device_and_messages() {
        let post = parse(br#"{"token":"t","device":"d1","messages":[{"type":"ping"},{"type":"dance"}],"more":1}"#).unwrap();
        assert_eq!((post.device.as_str(), post.messages.len(), post.messages[1].is_err()), ("d1", 2, true));
        for body in [
            &b"[]"[..],
            b"{",
            b"\xff",
            br#"{"device":"d1"}"#,
            br#"{"messages":[]}"#,
            br#"{"device":"d1","messages":{}}"#,
            br#"{"device":5,"messages":[]}"#,
        ] {
            assert_eq!(parse(body).unwrap_err().code, Code::BadMessage);
        }
    }
}
