//! Messages from a device to the server.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Credential;

/// The first message on a connection.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Hello {
    /// The user's token. Use `None` if it was sent in the `Authorization` header of the upgrade request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub token: Option<Credential>,
    pub device: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub visible: Option<bool>,
    /// Maximum number of unsettled offers that the connection holds at a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_in_flight: Option<u16>,
    /// Unconfirmed acks. The server commits them before it makes any offer (guarantee G9).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub acks: Vec<Ack>,
    /// Deliveries that are still on the screen. The server does not offer them again.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub open: Vec<Key>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
}

impl Hello {
    /// Creates a hello for a visible device with the server's defaults.
    #[must_use]
    pub fn new(token: impl Into<String>, device: impl Into<String>) -> Self {
        Hello { token: Some(Credential::new(token)), device: device.into(), ..Hello::default() }
    }
}

/// Identifies a delivery by its engagement ID and window ID.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Key {
    pub id: String,
    pub window: String,
}

/// Reports that an engagement was shown (`step` 0), or that all steps up to `step` are complete.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Ack {
    pub id: String,
    pub window: String,
    pub step: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<Value>,
    /// A number chosen by the client. The server echoes it in the confirm or error.
    #[serde(rename = "ref", default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<u64>,
}

impl Ack {
    /// Creates an ack without data or a reference.
    #[must_use]
    pub fn new(id: impl Into<String>, window: impl Into<String>, step: u32) -> Self {
        Ack { id: id.into(), window: window.into(), step, data: None, reference: None }
    }

    /// Returns the key of the delivery that this ack is for.
    #[must_use]
    pub fn key(&self) -> Key {
        Key { id: self.id.clone(), window: self.window.clone() }
    }
}

/// A message from a device.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum ClientMessage {
    Hello(Hello),
    Ack(Ack),
    Dismiss {
        id: String,
        window: String,
        #[serde(rename = "ref", skip_serializing_if = "Option::is_none")]
        reference: Option<u64>,
    },
    Visible {
        visible: bool,
    },
    /// Reports that a notice was shown.
    Seen {
        id: String,
    },
    /// Replaces the token before it expires.
    Token {
        token: Credential,
    },
    Ping {
        #[serde(rename = "ref", skip_serializing_if = "Option::is_none")]
        reference: Option<u64>,
    },
}
