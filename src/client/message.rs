//! Messages from the server to a device. Unknown types and fields are accepted for forward compatibility.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

/// A parsed message together with its source text.
#[derive(Clone, Debug)]
pub struct Received {
    pub message: ServerMessage,
    /// The JSON text exactly as received.
    pub json: String,
}

impl Received {
    /// Returns the user's variant if the message is an [`Offer`] of a campaign with variants.
    ///
    /// It is not a field of [`Offer`], because adding one would break programs that construct or destructure it.
    #[must_use]
    pub fn variant(&self) -> Option<String> {
        serde_json::from_str::<Value>(&self.json).ok()?["variant"].as_str().map(str::to_owned)
    }

    /// Returns whether the message is an [`Offer`] of a delivery that the user requested.
    #[must_use]
    pub fn is_requested(&self) -> bool {
        serde_json::from_str::<Value>(&self.json).is_ok_and(|message| message["requested"] == true)
    }

    /// Returns the message if it is the response to [`Connection::request`](super::Connection::request).
    ///
    /// It is parsed as [`ServerMessage::Unknown`], because a new variant would break programs that match all of them.
    #[must_use]
    pub fn requested(&self) -> Option<Requested> {
        let is_response = matches!(&self.message, ServerMessage::Unknown(kind) if kind == "requested");
        if is_response { serde_json::from_str(&self.json).ok() } else { None }
    }
}

/// The response to a request for a campaign.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Requested {
    pub id: String,
    /// `offered`, `completed` or `unavailable`.
    pub result: String,
    #[serde(rename = "ref", default)]
    pub reference: Option<u64>,
}

/// A message from the server.
#[derive(Clone, Debug, PartialEq)]
pub enum ServerMessage {
    Welcome(Welcome),
    Offer(Offer),
    CaughtUp,
    Confirm(Confirm),
    Progress(Progress),
    Withdraw(Withdraw),
    Notice(Notice),
    Window(Window),
    Error(Refusal),
    Pong {
        reference: Option<u64>,
        server_time: u64,
    },
    Bye(Bye),
    Update(Update),
    /// A message type that this client does not recognize. Holds the type name.
    Unknown(String),
}

/// A session window.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Window {
    pub id: String,
    pub opened_at: u64,
    pub closes_at: u64,
}

/// The server's response to a [`Hello`](super::Hello), and the first message on a connection.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Welcome {
    pub user: String,
    pub device: String,
    pub connection: String,
    pub node: String,
    pub window: Window,
    pub server_time: u64,
    pub heartbeat_ms: u64,
    pub max_in_flight: u16,
    /// One confirm or error for each ack in the hello, in the same order.
    #[serde(deserialize_with = "ack_responses")]
    pub acks: Vec<ServerMessage>,
}

/// A delivery for this device to show. See also [`Received::variant`] and [`Received::is_requested`].
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Offer {
    pub id: String,
    pub window: String,
    pub scope: String,
    /// Number of times this delivery has been offered.
    pub offer: u32,
    /// The step to show next.
    pub step: u32,
    pub steps: u32,
    pub settle_on: String,
    /// The most recently confirmed ack data, or null if there is none.
    pub data: Value,
    pub payload: Value,
    pub priority: i8,
    pub expires_in_ms: u64,
    pub at: u64,
}

/// Reports that an ack or dismiss has been committed.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Confirm {
    pub id: String,
    pub window: String,
    pub step: u32,
    pub steps: u32,
    pub state: String,
    /// Whether this device's ack settled the delivery.
    pub yours: bool,
    pub at: u64,
    #[serde(rename = "ref", default)]
    pub reference: Option<u64>,
}

impl Confirm {
    /// Whether the delivery is in a final state.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        matches!(self.state.as_str(), "completed" | "dismissed" | "expired" | "withdrawn" | "dropped")
    }
}

/// Reports that another device advanced a delivery that this device is showing.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Progress {
    pub id: String,
    pub window: String,
    pub step: u32,
    #[serde(default)]
    pub data: Value,
}

/// Replaces the payload of a delivery that this device holds. The step and data are unchanged.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Update {
    pub id: String,
    pub window: String,
    pub payload: Value,
    pub revision: u64,
}

/// Instructs the device to remove a delivery from the screen.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Withdraw {
    pub id: String,
    pub window: String,
    /// `moved`, `done_elsewhere`, `withdrawn` or `expired`.
    pub reason: String,
    pub at: u64,
}

/// A fire-and-forget engagement. Show it if possible, then send [`Seen`](super::ClientMessage::Seen).
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Notice {
    pub id: String,
    pub payload: Value,
    pub at: u64,
}

/// The server rejected a message from this client.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, thiserror::Error)]
#[error("{code}: {message}")]
pub struct Refusal {
    pub code: String,
    #[serde(default)]
    pub message: String,
    /// Whether the client should send the same message again later.
    #[serde(default)]
    pub retry: bool,
    #[serde(rename = "ref", default)]
    pub reference: Option<u64>,
    #[serde(default)]
    pub id: Option<String>,
    #[serde(default)]
    pub window: Option<String>,
}

/// The server is about to close the connection.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Bye {
    pub code: String,
    #[serde(default)]
    pub reason: String,
    #[serde(default)]
    pub reconnect: bool,
    #[serde(default)]
    pub after_ms: u64,
}

/// Parses a text frame, which contains one message or an array of messages.
///
/// # Errors
/// Fails if the text is not valid JSON, or if a message of a known type lacks a required field.
pub fn parse_frame(text: &str) -> Result<Vec<Received>, serde_json::Error> {
    if text.trim_start().starts_with('[') {
        let messages: Vec<&RawValue> = serde_json::from_str(text)?;
        messages.into_iter().map(|message| parse(message.get())).collect()
    } else {
        Ok(vec![parse(text)?])
    }
}

fn parse(json: &str) -> Result<Received, serde_json::Error> {
    #[derive(Deserialize)]
    struct Tag {
        #[serde(rename = "type")]
        kind: String,
    }
    let tag: Tag = serde_json::from_str(json)?;
    Ok(Received { message: read(tag.kind, json)?, json: json.to_owned() })
}

fn read(kind: String, json: &str) -> Result<ServerMessage, serde_json::Error> {
    #[derive(Deserialize)]
    struct WindowMessage {
        window: Window,
    }
    #[derive(Deserialize)]
    struct Pong {
        #[serde(rename = "ref", default)]
        reference: Option<u64>,
        server_time: u64,
    }
    Ok(match kind.as_str() {
        "welcome" => ServerMessage::Welcome(serde_json::from_str(json)?),
        "offer" => ServerMessage::Offer(serde_json::from_str(json)?),
        "caught_up" => ServerMessage::CaughtUp,
        "confirm" => ServerMessage::Confirm(serde_json::from_str(json)?),
        "progress" => ServerMessage::Progress(serde_json::from_str(json)?),
        "withdraw" => ServerMessage::Withdraw(serde_json::from_str(json)?),
        "notice" => ServerMessage::Notice(serde_json::from_str(json)?),
        "window" => ServerMessage::Window(serde_json::from_str::<WindowMessage>(json)?.window),
        "error" => ServerMessage::Error(serde_json::from_str(json)?),
        "pong" => {
            let pong: Pong = serde_json::from_str(json)?;
            ServerMessage::Pong { reference: pong.reference, server_time: pong.server_time }
        }
        "update" => ServerMessage::Update(serde_json::from_str(json)?),
        "bye" => ServerMessage::Bye(serde_json::from_str(json)?),
        _ => ServerMessage::Unknown(kind),
    })
}

/// Deserializes the `acks` of a welcome, each of which is a complete message.
fn ack_responses<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<ServerMessage>, D::Error> {
    let raw = Vec::<Box<RawValue>>::deserialize(deserializer)?;
    raw.iter().map(|one| parse(one.get()).map(|received| received.message).map_err(serde::de::Error::custom)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frame_holds_one_message_or_an_array() {
        let one = parse_frame(r#"{"type":"caught_up"}"#).expect("valid JSON");
        assert_eq!(one[0].message, ServerMessage::CaughtUp);
        let two = parse_frame(r#" [{"type":"caught_up"},{"type":"pong","ref":9,"server_time":5}]"#).expect("valid JSON");
        assert_eq!(two.len(), 2);
        assert_eq!(two[1].message, ServerMessage::Pong { reference: Some(9), server_time: 5 });
    }

    #[test]
    fn unknown_types_and_fields_are_accepted() {
        let frame = r#"{"type":"confetti","b":1,"a":2}"#;
        let received = parse_frame(frame).expect("valid JSON");
        assert_eq!(received[0].message, ServerMessage::Unknown("confetti".to_owned()));
        assert_eq!(received[0].json, frame);
        assert!(parse_frame(r#"{"type":"bye","code":"draining","mood":"sad"}"#).is_ok());
    }

    #[test]
    fn welcome_contains_confirms_and_errors() {
        let frame = r#"{"type":"welcome","user":"u","device":"d","connection":"c","node":"n1","window":{"id":"w","opened_at":1,"closes_at":2},"server_time":1,
            "heartbeat_ms":25000,"max_in_flight":16,"acks":[{"type":"confirm","id":"nps","window":"w","step":1,"steps":1,"state":"completed","yours":true,"at":1},
            {"type":"error","code":"unknown_delivery","message":"no such delivery","retry":false,"id":"x","window":"w"}]}"#;
        let received = parse_frame(frame).expect("valid welcome");
        let ServerMessage::Welcome(welcome) = &received[0].message else { panic!("expected a welcome: {received:?}") };
        assert!(matches!(&welcome.acks[0], ServerMessage::Confirm(confirm) if confirm.yours && confirm.is_settled()));
        assert!(matches!(&welcome.acks[1], ServerMessage::Error(refusal) if refusal.code == "unknown_delivery" && !refusal.retry));
    }
}
