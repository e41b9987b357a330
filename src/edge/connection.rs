//! The actor of one WebSocket. It connects a [`ClientHandler`] to the frame handling in [`socket`].

use actix::{Actor, ActorContext as _, AsyncContext as _, StreamHandler};
use actix_web_actors::ws::{self, WebsocketContext};
use std::task::{Context, Poll};

use super::client_handler::ClientHandler;
use super::client_queue::Outgoing;
use super::connections::Closing;
use super::frames::{Frames, Incoming, Received};
use super::socket::{self, Socket, Writer};
use super::wire::Violation;

/// A client's WebSocket. Holds no user state.
pub struct Connection {
    handler: ClientHandler,
    /// The incoming bytes, until the actor starts.
    received: Option<Received>,
}

impl Connection {
    #[must_use]
    pub fn new(handler: ClientHandler, received: Received) -> Connection {
        Connection { handler, received: Some(received) }
    }
}

impl Actor for Connection {
    type Context = WebsocketContext<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        if let Some(received) = self.received.take() {
            context.add_stream(Frames::new(received, self.handler.frame_max_bytes()));
        }
        context.spawn(Writer);
    }
}

impl Socket for Connection {
    fn heard(&self) {
        self.handler.heard();
    }

    fn is_closing(&self) -> bool {
        self.handler.is_closing()
    }

    fn may_pong(&mut self) -> bool {
        self.handler.may_pong()
    }

    fn text(&mut self, text: String, _: &mut Self::Context) {
        self.handler.text(&text);
    }

    fn bad(&mut self, violation: Violation) {
        self.handler.bad(violation);
    }

    fn closed_by_client(&mut self) -> Closing {
        self.handler.closed_by_client()
    }

    fn poll_next(&mut self, task: &mut Context<'_>) -> Poll<Outgoing> {
        self.handler.poll_next(task)
    }
}

impl StreamHandler<Incoming> for Connection {
    fn handle(&mut self, incoming: Incoming, context: &mut Self::Context) {
        socket::take(self, incoming, context);
    }

    fn finished(&mut self, context: &mut Self::Context) {
        context.stop();
    }
}

/// Required by actix's built-in reader, which is given an empty stream. That reader does not assemble fragments,
/// accepts frames of any length and repeats errors endlessly, so [`Frames`] reads the socket instead.
impl StreamHandler<Result<ws::Message, ws::ProtocolError>> for Connection {
    fn handle(&mut self, _: Result<ws::Message, ws::ProtocolError>, _: &mut Self::Context) {}

    fn finished(&mut self, _: &mut Self::Context) {}
}
