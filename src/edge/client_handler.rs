//! Handles one client's messages: the hello, acks, token renewals, errors and closing.
//!
//! This module does no I/O. The WebSocket actor or a simulation passes frames in and writes the output.

use metrics::counter;
use std::sync::Arc;
use std::task::{Context, Poll};

use super::Edge;
use super::authentication::{self, HelloOrigin};
use super::client_queue::{ClientQueue, Outgoing};
use super::connections::OpenConnection;
use super::open_session::OpenSession;
use super::rate::{Bucket, Rate, Verdict};
use super::token_keys::RefreshDone;
use super::tracking::{ClientEvent, Tracking};
use super::wire::Violation;
use crate::ledger::model::command::Departure;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::protocol::batch::Batch;
use crate::protocol::client_message::{ClientMessage, Token};
use crate::protocol::code::Code;
use crate::protocol::frame::{self, FRAME_MESSAGES_MAX};
use crate::protocol::hello::Hello;
use crate::protocol::rejection::Rejection;
use crate::protocol::server_message::ServerMessage;
use crate::protocol::token::Claims;
use crate::session::edge::outbox::{Ending, Outbox as _};
use crate::session::edge::session::ClientRequest;
use crate::session::messages::DeviceMessage;
use crate::telemetry::names;
use crate::util::clock;

pub use super::connections::Closing;

/// The protocol state of one connection. Dropping it detaches the connection as lost, unless the client closed it.
pub struct ClientHandler {
    edge: Arc<Edge>,
    open: OpenConnection,
    /// Claims of the upgrade request's token, kept until the hello.
    bearer: Option<Claims>,
    /// A hello and the rest of its frame. It is processed only once no more input is ready. After this node stalls, the
    /// client may have moved to another node, and its stale hello must not replace the new connection.
    pending_hello: Option<PendingHello>,
    session: Option<OpenSession>,
    /// A renewed token whose key is being fetched. A later token replaces it.
    renewal: Option<Box<Renewal>>,
    bucket: Bucket,
    tracking: Tracking,
}

/// A hello that has not been processed yet.
struct PendingHello {
    hello: Hello,
    idle: Option<Millis>,
    rest: Vec<Result<ClientMessage, Rejection>>,
    /// Set while the token's key is being fetched. Later messages wait in `rest`.
    key: Option<RefreshDone>,
    /// Size of the messages received while waiting.
    buffered_bytes: usize,
}

struct Renewal {
    token: Token,
    key: RefreshDone,
}

impl ClientHandler {
    #[must_use]
    pub fn new(edge: Arc<Edge>, open: OpenConnection, bearer: Option<Claims>) -> ClientHandler {
        let bucket = Bucket::new(Rate::of_messages(edge.limits.messages_per_second), clock::monotonic_ms());
        ClientHandler { edge, open, bearer, pending_hello: None, session: None, renewal: None, bucket, tracking: Tracking::default() }
    }

    /// Returns the maximum size of a client frame.
    #[must_use]
    pub(crate) fn frame_max_bytes(&self) -> usize {
        self.edge.limits.frame_max_bytes
    }

    /// Records a ping or pong as activity.
    pub fn heard(&self) {
        self.queue().heard();
        if let Some(session) = self.session.as_ref().filter(|_| self.queue().take_probe()) {
            session.handle.end_probe();
        }
    }

    /// Whether the server has started to close the connection.
    #[must_use]
    pub fn is_closing(&self) -> bool {
        self.queue().is_closing()
    }

    /// Handles a text frame.
    pub fn text(&mut self, text: &str) {
        self.heard();
        if self.pending_hello.as_ref().is_some_and(|pending_hello| pending_hello.key.is_none()) {
            self.process_pending_hello();
        }
        if !self.ignores_input() {
            self.handle_frame(text);
        }
    }

    /// Input is ignored once the connection is closing, except after a merge: acks then still apply to the new ID.
    fn ignores_input(&self) -> bool {
        self.is_closing() && !self.session.as_ref().is_some_and(|session| session.handle.is_merged())
    }

    /// Closes the connection because of a protocol violation.
    pub fn bad(&self, violation: Violation) {
        self.open.bad(violation, self.frame_max_bytes());
    }

    /// Handles a Close frame.
    pub fn closed_by_client(&mut self) -> Closing {
        let closing = self.open.closed_by_client();
        if let Some(session) = self.session.as_mut().filter(|_| closing == Closing::Client) {
            session.departure = Departure::Closed;
        }
        closing
    }

    /// Polls for the next output.
    pub fn poll_next(&mut self, task: &mut Context<'_>) -> Poll<Outgoing> {
        let key = self.pending_hello.as_mut().and_then(|pending_hello| pending_hello.key.as_mut());
        if key.is_none_or(|key| key.as_mut().poll(task).is_ready()) {
            self.process_pending_hello();
        }
        if let Some(renewal) = self.renewal.take_if(|renewal| renewal.key.as_mut().poll(task).is_ready()) {
            self.renew(&renewal.token);
        }
        self.open.poll_next(task)
    }

    fn queue(&self) -> &Arc<ClientQueue> {
        &self.open.queue
    }

    fn close_with_error(&self, refusal: &Rejection) {
        self.queue().close(Ending::refused(refusal));
    }

    fn handle_frame(&mut self, text: &str) {
        let messages = match frame::parse(text) {
            Ok(messages) => messages,
            Err(refusal) => return self.close_with_error(&refusal),
        };
        if let Some(pending_hello) = &mut self.pending_hello {
            pending_hello.buffered_bytes += text.len();
            pending_hello.rest.extend(messages);
            // The client is not authenticated yet, so buffer at most one frame's worth.
            if pending_hello.buffered_bytes > self.edge.limits.frame_max_bytes || pending_hello.rest.len() > FRAME_MESSAGES_MAX {
                self.close_with_error(&rate_limit_error());
            }
            return;
        }
        let mut messages = messages.into_iter();
        if self.session.is_none() {
            match messages.next().map(|message| message.map(ClientMessage::into_hello)) {
                Some(Ok(Some((hello, idle)))) => {
                    let key = hello.token.as_ref().and_then(|token| self.edge.keys.until_known(&token.0));
                    if key.is_some() {
                        self.queue().greeted();
                    }
                    self.pending_hello = Some(PendingHello { hello, idle, rest: messages.collect(), key, buffered_bytes: 0 });
                    self.queue().wake();
                    return;
                }
                // If the hello is missing, report that. Another error in the message would mislead the client's author.
                Some(Err(refusal)) if !frame::begins_without_hello(text) => {
                    return self.close_with_error(&Rejection { code: Code::BadMessage, ..refusal });
                }
                Some(_) => return self.close_with_error(&Rejection::new(Code::BadMessage, "the first message must be a hello")),
                None => return,
            }
        }
        self.handle_messages(messages);
    }

    /// Processes the waiting hello, if any.
    fn process_pending_hello(&mut self) {
        let Some(PendingHello { hello, idle, rest, .. }) = self.pending_hello.take() else { return };
        if self.is_closing() {
            return;
        }
        self.handle_hello(hello, idle);
        self.handle_messages(rest);
    }

    fn handle_messages(&mut self, messages: impl IntoIterator<Item = Result<ClientMessage, Rejection>>) {
        let mut responses = Batch::default();
        let mut requests = Vec::new();
        for message in messages {
            if self.ignores_input() {
                return;
            }
            match self.apply_rate_limit(message).and_then(|message| self.handle_message(message, &mut responses)) {
                Ok(to_owner) => requests.extend(to_owner),
                Err(refusal) => responses.push(&ServerMessage::Error(&refusal)),
            }
        }
        self.forward_to_owner(requests, &mut responses);
        if !responses.is_empty() && self.queue().answer(responses).is_err() {
            self.queue().close(Ending::slow_consumer());
        }
    }

    fn handle_hello(&mut self, hello: Hello, idle: Option<Millis>) {
        let origin = HelloOrigin { connection: self.queue().id, bearer: self.bearer.as_ref(), wall_ms: clock::cluster_ms() };
        counter!(names::MESSAGES_RECEIVED_TOTAL, "type" => "hello").increment(1);
        let session = match self.edge.open_session(self.queue(), hello, idle, &origin) {
            Ok(session) => session,
            Err(_) if self.is_closing() => return,
            Err(refusal) => {
                counter!(names::REFUSED_CREDENTIALS_TOTAL, "kind" => "token").increment(1);
                return self.close_with_error(&refusal);
            }
        };
        self.bearer = None;
        self.session = Some(session);
    }

    /// Whether to respond to a ping. Pings count against the message rate limit.
    pub(crate) fn may_pong(&mut self) -> bool {
        match self.bucket.take(clock::monotonic_ms()) {
            Verdict::Taken => return true,
            Verdict::Refused => {}
            Verdict::Ended => self.close_with_error(&rate_limit_error()),
        }
        counter!(names::LIMITED_TOTAL, "limit" => "messages_per_second").increment(1);
        false
    }

    /// Applies the rate limit to a message.
    fn apply_rate_limit(&mut self, message: Result<ClientMessage, Rejection>) -> Result<ClientMessage, Rejection> {
        match self.bucket.take(clock::monotonic_ms()) {
            Verdict::Taken => return message,
            Verdict::Refused => {}
            Verdict::Ended => self.close_with_error(&rate_limit_error()),
        }
        counter!(names::LIMITED_TOTAL, "limit" => "messages_per_second").increment(1);
        let original = message.map_or_else(|refusal| refusal, |message| message.refuse(Code::RateLimited, ""));
        Err(Rejection { code: Code::RateLimited, message: rate_limit_error().message, ..original })
    }

    /// Handles a message locally, or returns it if it must go to the owner.
    fn handle_message(&mut self, message: ClientMessage, responses: &mut Batch) -> Result<Option<ClientRequest>, Rejection> {
        counter!(names::MESSAGES_RECEIVED_TOTAL, "type" => message.kind()).increment(1);
        if let Some(session) = &self.session {
            authentication::permit(session.access, &message)?;
        }
        match message {
            ClientMessage::Hello(_) | ClientMessage::HelloWithUse(..) => {
                Err(Rejection::new(Code::BadMessage, "hello was already sent on this connection"))
            }
            ClientMessage::Ack { ack, reference } => Ok(Some(ClientRequest { message: DeviceMessage::Ack { ack, number: 0 }, reference })),
            ClientMessage::Request { id, reference } => {
                Ok(Some(ClientRequest { message: DeviceMessage::Request { id, number: 0 }, reference }))
            }
            ClientMessage::Visible(visibility) => Ok(Some(DeviceMessage::Visible(visibility).into())),
            ClientMessage::Used => Ok(Some(DeviceMessage::Used.into())),
            ClientMessage::Defer(defer) => Ok(Some(DeviceMessage::Defer(defer).into())),
            ClientMessage::Seen(id) => Ok(Some(DeviceMessage::Seen(id).into())),
            ClientMessage::Token(token) => {
                self.renewal = self.edge.keys.until_known(&token.0).map(|key| Box::new(Renewal { token: token.clone(), key }));
                match self.renewal {
                    Some(_) => self.queue().wake(),
                    None => self.renew(&token),
                }
                Ok(None)
            }
            ClientMessage::Track { event, reference } => {
                let Some(OpenSession { user, issued_at, access, .. }) = &self.session else { return Ok(None) };
                let event =
                    ClientEvent { user: user.clone(), event: *event, issued_at: *issued_at, is_visitor: access.is_visitor(), reference };
                self.tracking.start(&self.edge.events, &self.open.queue, event).map(|()| None)
            }
            ClientMessage::Ping { reference } => {
                responses.push(&ServerMessage::Pong { reference, server_time: LedgerTime(clock::cluster_ms()) });
                Ok(None)
            }
        }
    }

    fn renew(&mut self, token: &Token) {
        let Some(session) = &mut self.session else { return };
        let claims = match self.edge.keys.verify(&token.0, clock::cluster_ms()) {
            Ok(claims) => claims,
            Err(error) => {
                counter!(names::REFUSED_CREDENTIALS_TOTAL, "kind" => "token").increment(1);
                return self.close_with_error(&authentication::refusal(error));
            }
        };
        if let Err(refusal) = authentication::check_renewal(&claims, &session.user, &session.device, session.access) {
            return self.close_with_error(&refusal);
        }
        self.open.queue.renew(claims.expires_at_ms);
        session.issued_at = claims.issued_at;
        session.handle.renew((claims.tags, claims.issued_at));
    }

    fn forward_to_owner(&self, requests: Vec<ClientRequest>, responses: &mut Batch) {
        let Some(session) = &self.session else { return };
        if requests.is_empty() {
            return;
        }
        for refusal in session.handle.submit(requests) {
            counter!(names::LIMITED_TOTAL, "limit" => "user_queue").increment(1);
            // A request for a campaign has no window.
            if refusal.window.is_some() {
                counter!(names::ACKS_TOTAL, "result" => refusal.code.name()).increment(1);
            }
            responses.push(&ServerMessage::Error(&refusal));
        }
    }
}

fn rate_limit_error() -> Rejection {
    Rejection::new(Code::RateLimited, "too many messages; hint: send it again in a second")
}
