//! Assembles WebSocket fragments into messages, with a limit on the total size. Does no I/O.

use bytes::{Bytes, BytesMut};

use super::wire::{Frame, FrameKind, Violation};

/// A complete message or control frame from a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Incoming {
    Text(String),
    /// Produced only if binary messages are enabled.
    Binary(Bytes),
    Ping(Bytes),
    Pong,
    /// A Close frame, with its code.
    Close(Option<u16>),
    /// A violation that ends the connection.
    Bad(Violation),
}

/// Whether binary messages are accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Binary {
    Rejected,
    Accepted,
}

/// Assembles fragments into messages.
pub(crate) struct Assembler {
    message_max_bytes: usize,
    binary: Binary,
    /// The fragments so far.
    message: Option<Message>,
}

struct Message {
    kind: FrameKind,
    bytes: BytesMut,
}

impl Assembler {
    /// Accepts text messages of up to `message_max_bytes`. The first frame of a binary message is a violation.
    pub fn new(message_max_bytes: usize) -> Assembler {
        Assembler { message_max_bytes, binary: Binary::Rejected, message: None }
    }

    /// Also accepts binary messages.
    #[must_use]
    pub fn taking_binary(self) -> Assembler {
        Assembler { binary: Binary::Accepted, ..self }
    }

    pub fn message_max_bytes(&self) -> usize {
        self.message_max_bytes
    }

    /// Adds a frame. Returns `None` if the message is still incomplete.
    ///
    /// # Errors
    /// A [`Violation`], after which no further input can be read.
    pub fn take(&mut self, frame: Frame) -> Result<Option<Incoming>, Violation> {
        match frame.kind {
            FrameKind::Ping => Ok(Some(Incoming::Ping(frame.payload.freeze()))),
            FrameKind::Pong => Ok(Some(Incoming::Pong)),
            FrameKind::Close => close_code(&frame.payload).map(|code| Some(Incoming::Close(code))),
            FrameKind::Text | FrameKind::Binary if self.message.is_some() => Err(Violation::Protocol),
            FrameKind::Binary if self.binary == Binary::Rejected => Err(Violation::Binary),
            FrameKind::Text | FrameKind::Binary => self.add_fragment(Message { kind: frame.kind, bytes: BytesMut::new() }, frame),
            FrameKind::Continuation => {
                let partial = self.message.take().ok_or(Violation::Protocol)?;
                self.add_fragment(partial, frame)
            }
        }
    }

    fn add_fragment(&mut self, mut message: Message, frame: Frame) -> Result<Option<Incoming>, Violation> {
        if message.bytes.len() + frame.payload.len() > self.message_max_bytes {
            return Err(Violation::TooLarge);
        }
        if message.bytes.is_empty() {
            message.bytes = frame.payload;
        } else {
            message.bytes.extend_from_slice(&frame.payload);
        }
        if !frame.is_final {
            self.message = Some(message);
            return Ok(None);
        }
        if message.kind == FrameKind::Binary {
            return Ok(Some(Incoming::Binary(message.bytes.freeze())));
        }
        String::from_utf8(message.bytes.into()).map(|text| Some(Incoming::Text(text))).map_err(|_| Violation::Utf8)
    }
}

fn close_code(payload: &[u8]) -> Result<Option<u16>, Violation> {
    let [high, low, reason @ ..] = payload else {
        return if payload.is_empty() { Ok(None) } else { Err(Violation::Protocol) };
    };
    let code = u16::from_be_bytes([*high, *low]);
    if !matches!(code, 1000..=1003 | 1007..=1014 | 3000..=4999) {
        return Err(Violation::Protocol);
    }
    std::str::from_utf8(reason).map(|_| Some(code)).map_err(|_| Violation::Utf8)
}
