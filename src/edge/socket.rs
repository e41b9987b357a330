//! Generic WebSocket handling for an actor: dispatches input, responds to control frames, performs the closing
//! handshake and writes queued output.
//!
//! It does not depend on the client protocol, so a WebSocket conformance suite can test it through an echo actor.

use actix::{Actor, ActorContext as _, ActorFuture};
use actix_web_actors::ws::{CloseCode, CloseReason, WebsocketContext};
use bytes::Bytes;
use std::pin::Pin;
use std::task::{Context, Poll};

use super::client_queue::Outgoing;
use super::connections::Closing;
use super::frames::Incoming;
use super::wire::Violation;

/// Bytes to write before yielding to the transport for backpressure.
const WRITE_BYTES: usize = 32 * 1024;

/// An actor that has a WebSocket.
pub trait Socket: Actor<Context = WebsocketContext<Self>> {
    /// Records a ping or pong as activity.
    fn heard(&self);

    /// Whether the server has started to close the connection.
    fn is_closing(&self) -> bool;

    /// Whether to respond to a ping. A pong costs as much as any response, so pings may be rate limited.
    fn may_pong(&mut self) -> bool {
        true
    }

    /// Handles a text message.
    fn text(&mut self, text: String, context: &mut Self::Context);

    /// Handles a binary message, which is a violation by default.
    fn binary(&mut self, _: Bytes, _: &mut Self::Context) {
        self.bad(Violation::Binary);
    }

    /// Closes the connection because of a protocol violation.
    fn bad(&mut self, violation: Violation);

    /// Handles a Close frame.
    fn closed_by_client(&mut self) -> Closing;

    /// Polls for the next output.
    fn poll_next(&mut self, task: &mut Context<'_>) -> Poll<Outgoing>;
}

/// Dispatches one incoming message or control frame.
pub fn take<S: Socket>(socket: &mut S, incoming: Incoming, context: &mut S::Context) {
    match incoming {
        Incoming::Close(code) => {
            if socket.closed_by_client() == Closing::Client {
                context.close(code.map(|code| CloseReason { code: CloseCode::from(code), description: None }));
            }
            context.stop();
        }
        Incoming::Text(text) => socket.text(text, context),
        Incoming::Binary(bytes) => socket.binary(bytes, context),
        Incoming::Ping(bytes) => {
            socket.heard();
            // No frame may follow the server's Close frame.
            if !socket.is_closing() && socket.may_pong() {
                context.pong(&bytes);
            }
        }
        Incoming::Pong => socket.heard(),
        Incoming::Bad(violation) => socket.bad(violation),
    }
}

/// Writes queued output to the socket in small portions. Each actor spawns one when it starts.
pub struct Writer;

impl<S: Socket> ActorFuture<S> for Writer {
    type Output = ();

    fn poll(self: Pin<&mut Self>, socket: &mut S, context: &mut S::Context, task: &mut Context<'_>) -> Poll<()> {
        let mut written_bytes = 0;
        loop {
            match socket.poll_next(task) {
                Poll::Pending => return Poll::Pending,
                Poll::Ready(Outgoing::Frame(text)) => {
                    written_bytes += text.len();
                    context.text(text);
                }
                Poll::Ready(Outgoing::Ping) => context.ping(b""),
                Poll::Ready(Outgoing::End(ending)) => {
                    context.close(Some(CloseReason { code: CloseCode::from(ending.close), description: Some(ending.word.to_owned()) }));
                }
                Poll::Ready(Outgoing::Cut) => {
                    context.stop();
                    return Poll::Ready(());
                }
            }
            if written_bytes >= WRITE_BYTES {
                // The transport polls again when it has capacity.
                task.waker().wake_by_ref();
                return Poll::Pending;
            }
        }
    }
}
