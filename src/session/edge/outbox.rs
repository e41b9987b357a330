//! The transport-independent output of one client. It has a size limit, never blocks, and can be closed from outside.

use metrics::counter;

use crate::protocol::batch::Batch;
use crate::protocol::code::Code;
use crate::protocol::rejection::Rejection;
use crate::protocol::server_message::{Bye, ServerMessage};
use crate::telemetry::names;

/// A session's interface to its client's connection.
pub trait Outbox: Send + Sync {
    /// Queues all messages of one step, or none of them.
    ///
    /// # Errors
    /// [`OutboxError`]. The messages are dropped, but the ledger keeps their deliveries.
    fn try_send(&self, batches: Vec<Batch>) -> Result<(), OutboxError>;

    /// Queues messages that must not precede the welcome. They are held back until the welcome is queued.
    ///
    /// # Errors
    /// [`OutboxError`]. The messages are dropped.
    fn answer(&self, responses: Batch) -> Result<(), OutboxError>;

    /// Closes the connection. Only the first call has an effect.
    fn close(&self, ending: Ending);

    /// Sets the token's expiry, in wall-clock ms since the epoch.
    fn renew(&self, expires_at_ms: u64);

    /// Pings the client, whose next input must then be reported to the session. Returns `false` for a stream, which
    /// cannot respond.
    fn probe(&self) -> bool;
}

/// Why messages cannot be queued.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OutboxError {
    /// The client is not reading fast enough.
    #[error("the outbox is full")]
    Full,
    /// The connection is closing or gone.
    #[error("the outbox is closed")]
    Closed,
}

/// How a connection ends.
#[derive(Clone, Debug)]
pub struct Ending {
    /// The last message.
    pub last: Option<Batch>,
    /// The WebSocket close code.
    pub close: u16,
    /// The Close frame's reason, also used as the metric label.
    pub word: &'static str,
    pub queued: Queued,
}

/// How messages queued before the close are handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Queued {
    /// They are sent first.
    Sent,
    /// They are dropped, because the client is gone or not reading.
    Dropped,
}

impl Ending {
    /// Sends an `error`, then closes with the matching close code.
    #[must_use]
    pub fn refused(refusal: &Rejection) -> Ending {
        let meaning = refusal.code.meaning();
        let last = Some(Batch::of(&ServerMessage::Error(refusal)));
        Ending { last, close: meaning.close.unwrap_or(1011), word: meaning.name, queued: Queued::Sent }
    }

    /// Sends a `bye`, then closes.
    #[must_use]
    pub fn bye(bye: Bye) -> Ending {
        let meaning = bye.code.meaning();
        let last = Some(Batch::of(&ServerMessage::Bye(bye)));
        Ending { last, close: meaning.close.unwrap_or(1011), word: meaning.name, queued: Queued::Sent }
    }

    /// Closes without a message, after a WebSocket protocol violation.
    #[must_use]
    pub fn protocol(close: u16) -> Ending {
        let word = if close == 1007 { "invalid_utf8" } else { "protocol_error" };
        Ending { last: None, close, word, queued: Queued::Sent }
    }

    /// Closes a client that is not reading.
    #[must_use]
    pub(crate) fn slow_consumer() -> Ending {
        let refusal = Rejection::new(Code::SlowConsumer, "the client is reading too slowly; hint: reconnect, no deliveries are lost");
        Ending { queued: Queued::Dropped, ..Ending::refused(&refusal) }
    }

    /// Closes a client that missed its heartbeats.
    #[must_use]
    pub fn silent() -> Ending {
        Ending { last: None, close: 1011, word: "lost", queued: Queued::Dropped }
    }

    /// Closes because the shard did not respond or the result is unknown.
    #[must_use]
    pub fn unavailable() -> Ending {
        Ending::refused(&Rejection::new(Code::Unavailable, "the user's shard is unavailable; hint: reconnect in a second"))
    }

    /// Closes because the user's actor is gone, which indicates a bug.
    #[must_use]
    pub fn internal() -> Ending {
        Ending::refused(&Rejection::new(Code::Internal, "internal server error; hint: reconnect"))
    }
}

/// A batch of this size accepts no further messages.
const BATCH_BYTES: usize = 32 * 1024;

/// The output that one session step produces for its client.
#[derive(Debug, Default)]
pub struct Output {
    pub batches: Vec<Batch>,
    pub ending: Option<Ending>,
    /// The expiry of a renewed token.
    pub expires_at_ms: Option<u64>,
    /// Whether to call [`Outbox::probe`].
    pub needs_probe: bool,
}

impl Output {
    /// Adds a message, unless the connection is already ending.
    pub fn send(&mut self, message: &ServerMessage<'_>) {
        if self.ending.is_some() {
            return;
        }
        counter!(names::MESSAGES_SENT_TOTAL, "type" => message.kind()).increment(1);
        match self.batches.last_mut() {
            Some(batch) if batch.len_bytes() < BATCH_BYTES => batch.push(message),
            _ => {
                // Most steps produce one batch.
                self.batches.reserve_exact(1);
                self.batches.push(Batch::of(message));
            }
        }
    }

    /// Ends the connection.
    pub fn end(&mut self, ending: Ending) {
        self.ending.get_or_insert(ending);
    }
}
