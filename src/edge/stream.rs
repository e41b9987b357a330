//! The response body of `POST /v1/stream`: server-sent events for clients that cannot use a WebSocket. These clients
//! send their messages to `POST /v1/messages`.

use bytes::Bytes;
use futures_util::Stream;
use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

use super::client_queue::Outgoing;
use super::connections::OpenConnection;
use super::open_session::OpenSession;

/// An event stream. The HTTP server drops it when the client disconnects.
pub struct Events {
    open: OpenConnection,
    /// Dropping this reports the connection to the owner as lost.
    _session: Option<OpenSession>,
}

impl Events {
    #[must_use]
    pub fn new(open: OpenConnection, session: OpenSession) -> Events {
        Events { open, _session: Some(session) }
    }

    /// Creates the stream of a connection that was turned away. It carries only the reason.
    #[must_use]
    pub fn closed(open: OpenConnection) -> Events {
        Events { open, _session: None }
    }
}

impl Stream for Events {
    type Item = Result<Bytes, Infallible>;

    fn poll_next(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        match self.open.queue.poll_next(task) {
            Poll::Pending => Poll::Pending,
            Poll::Ready(Outgoing::Frame(text)) => Poll::Ready(Some(Ok(event(&text)))),
            Poll::Ready(Outgoing::Ping) => Poll::Ready(Some(Ok(Bytes::from_static(b":\n\n")))),
            Poll::Ready(Outgoing::End(ending)) => {
                self.open.ended = ending.word;
                Poll::Ready(None)
            }
            Poll::Ready(Outgoing::Cut) => Poll::Ready(None),
        }
    }
}

/// Formats one event. Line breaks would end the `data` field, so they become spaces. In JSON they can occur only
/// between tokens, where that is equivalent.
fn event(text: &str) -> Bytes {
    let mut event = String::with_capacity(text.len() + 8);
    event.push_str("data: ");
    event.extend(text.chars().map(|c| if c == '\n' || c == '\r' { ' ' } else { c }));
    event.push_str("\n\n");
    Bytes::from(event)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn event_is_always_one_line() {
        assert_eq!(&event("{\"a\":\r\n[1,\n2]}")[..], b"data: {\"a\":  [1, 2]}\n\n");
    }
}
