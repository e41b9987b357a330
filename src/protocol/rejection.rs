//! The client protocol's `error` message.

use std::borrow::Cow;

use super::code::Code;

/// An `error` for a client, with the known details of the message that caused it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejection {
    pub code: Code,
    /// Human-readable. Never includes client input.
    pub message: Cow<'static, str>,
    /// The client's `ref`.
    pub reference: Option<i64>,
    /// The delivery's ID, as the client sent it.
    pub id: Option<String>,
    pub window: Option<String>,
}

impl Rejection {
    /// Creates an error that refers to no particular message.
    #[must_use]
    pub fn new(code: Code, message: impl Into<Cow<'static, str>>) -> Rejection {
        Rejection { code, message: message.into(), reference: None, id: None, window: None }
    }

    /// Sets the client's `ref`.
    #[must_use]
    pub(crate) fn with_reference(mut self, reference: Option<i64>) -> Rejection {
        self.reference = reference;
        self
    }

    /// Sets the ID of the requested campaign.
    #[must_use]
    pub fn with_id(mut self, id: impl ToString) -> Rejection {
        self.id = Some(id.to_string());
        self
    }

    /// Sets the delivery's key.
    #[must_use]
    pub fn with_key(mut self, id: impl ToString, window: impl ToString) -> Rejection {
        self.id = Some(id.to_string());
        self.window = Some(window.to_string());
        self
    }
}
