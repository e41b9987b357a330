//! Handles one client's messages: the hello, acks, token renewals, errors and closing.
//!
//! This module does no I/O. The WebSocket actor or a simulation passes frames in and writes the output.

use metrics::counter;
use std::sync::Arc;
use std::task::{Context, Poll};

use super::Edge;
use super::admission::{self, HelloOrigin};
use super::client_queue::{ClientQueue, Outgoing};
use super::connections::OpenConnection;
use super::outbox::{Ending, Outbox as _};
use super::rate::{Bucket, Rate, Verdict};
use super::session::ClientRequest;
use super::sessions::OpenSession;
use super::token_keys::Answered;
use super::tracking::{ClientEvent, Tracking};
use super::wire::Violation;
use crate::clock;
use crate::ledger::model::command::Departure;
use crate::ledger::model::time::LedgerTime;
use crate::ports::session::DeviceMessage;
use crate::protocol::batch::Batch;
use crate::protocol::client_message::{ClientMessage, Token};
use crate::protocol::code::Code;
use crate::protocol::frame::{self, FRAME_MESSAGES_MAX};
use crate::protocol::hello::Hello;
use crate::protocol::refusal::Refusal;
use crate::protocol::server_message::ServerMessage;
use crate::protocol::token::Claims;
use crate::telemetry::names;

pub use super::connections::Closing;

/// The protocol state of one connection. Dropping it detaches the connection as lost, unless the client closed it.
pub struct Conversation {
    edge: Arc<Edge>,
    open: OpenConnection,
    /// Claims of the upgrade request's token, kept until the hello.
    bearer: Option<Claims>,
    /// A hello and the rest of its frame. It is processed only once no more input is ready. After this node stalls, the
    /// client may have moved to another node, and its stale hello must not replace the new connection.
    greeting: Option<Greeting>,
    attached: Option<OpenSession>,
    /// A renewed token whose key is being fetched. A later token replaces it.
    renewal: Option<Box<Renewal>>,
    bucket: Bucket,
    tracking: Tracking,
}

/// A hello that has not been processed yet.
struct Greeting {
    hello: Hello,
    rest: Vec<Result<ClientMessage, Refusal>>,
    /// Set while the token's key is being fetched. Later messages wait in `rest`.
    key: Option<Answered>,
    /// Size of the messages received while waiting.
    waiting_bytes: usize,
}

struct Renewal {
    token: Token,
    key: Answered,
}

impl Conversation {
    #[must_use]
    pub fn new(edge: Arc<Edge>, open: OpenConnection, bearer: Option<Claims>) -> Conversation {
        let bucket = Bucket::new(Rate::of_messages(edge.limits.messages_per_second), clock::monotonic_ms());
        Conversation { edge, open, bearer, greeting: None, attached: None, renewal: None, bucket, tracking: Tracking::default() }
    }

    /// Returns the maximum size of a client frame.
    #[must_use]
    pub fn frame_max_bytes(&self) -> usize {
        self.edge.limits.frame_max_bytes
    }

    /// Records a ping or pong as activity.
    pub fn heard(&self) {
        self.queue().heard();
    }

    /// Whether the server has started to close the connection.
    #[must_use]
    pub fn is_closing(&self) -> bool {
        self.queue().is_closing()
    }

    /// Handles a text frame.
    pub fn text(&mut self, text: &str) {
        self.heard();
        if self.greeting.as_ref().is_some_and(|greeting| greeting.key.is_none()) {
            self.greet();
        }
        if !self.ignores_input() {
            self.messages(text);
        }
    }

    /// Input is ignored once the connection is closing, except after a merge: acks then still apply to the new ID.
    fn ignores_input(&self) -> bool {
        self.is_closing() && !self.attached.as_ref().is_some_and(|attached| attached.handle.is_led_on())
    }

    /// Closes the connection because of a protocol violation.
    pub fn bad(&self, violation: Violation) {
        self.open.bad(violation, self.frame_max_bytes());
    }

    /// Handles a Close frame.
    pub fn closed_by_client(&mut self) -> Closing {
        let closing = self.open.closed_by_client();
        if let Some(attached) = self.attached.as_mut().filter(|_| closing == Closing::Client) {
            attached.departure = Departure::Closed;
        }
        closing
    }

    /// Polls for the next output.
    pub fn poll_next(&mut self, task: &mut Context<'_>) -> Poll<Outgoing> {
        let key = self.greeting.as_mut().and_then(|greeting| greeting.key.as_mut());
        if key.is_none_or(|key| key.as_mut().poll(task).is_ready()) {
            self.greet();
        }
        if let Some(renewal) = self.renewal.take_if(|renewal| renewal.key.as_mut().poll(task).is_ready()) {
            self.renew(&renewal.token);
        }
        self.open.poll_next(task)
    }

    fn queue(&self) -> &Arc<ClientQueue> {
        &self.open.queue
    }

    fn refuse(&self, refusal: &Refusal) {
        self.queue().close(Ending::refused(refusal));
    }

    fn messages(&mut self, text: &str) {
        let messages = match frame::parse(text) {
            Ok(messages) => messages,
            Err(refusal) => return self.refuse(&refusal),
        };
        if let Some(greeting) = &mut self.greeting {
            greeting.waiting_bytes += text.len();
            greeting.rest.extend(messages);
            // The client is not authenticated yet, so buffer at most one frame's worth.
            if greeting.waiting_bytes > self.edge.limits.frame_max_bytes || greeting.rest.len() > FRAME_MESSAGES_MAX {
                self.refuse(&too_fast());
            }
            return;
        }
        let mut messages = messages.into_iter();
        if self.attached.is_none() {
            match messages.next() {
                Some(Ok(ClientMessage::Hello(hello))) => {
                    let key = hello.token.as_ref().and_then(|token| self.edge.keys.until_known(&token.0));
                    if key.is_some() {
                        self.queue().greeted();
                    }
                    self.greeting = Some(Greeting { hello: *hello, rest: messages.collect(), key, waiting_bytes: 0 });
                    self.queue().wake();
                    return;
                }
                // If the hello is missing, report that. Another error in the message would mislead the client's author.
                Some(Err(refusal)) if !frame::begins_without_hello(text) => {
                    return self.refuse(&Refusal { code: Code::BadMessage, ..refusal });
                }
                Some(_) => return self.refuse(&Refusal::new(Code::BadMessage, "the first message must be a hello")),
                None => return,
            }
        }
        self.take(messages);
    }

    /// Processes the waiting hello, if any.
    fn greet(&mut self) {
        let Some(Greeting { hello, rest, .. }) = self.greeting.take() else { return };
        if self.is_closing() {
            return;
        }
        self.hello(hello);
        self.take(rest);
    }

    fn take(&mut self, messages: impl IntoIterator<Item = Result<ClientMessage, Refusal>>) {
        let mut answers = Batch::default();
        let mut heard = Vec::new();
        for message in messages {
            if self.ignores_input() {
                return;
            }
            match self.limited(message).and_then(|message| self.message(message, &mut answers)) {
                Ok(to_owner) => heard.extend(to_owner),
                Err(refusal) => answers.push(&ServerMessage::Error(&refusal)),
            }
        }
        self.pass_on(heard, &mut answers);
        if !answers.is_empty() && self.queue().answer(answers).is_err() {
            self.queue().close(Ending::slow_consumer());
        }
    }

    fn hello(&mut self, hello: Hello) {
        let arrival = HelloOrigin { connection: self.queue().id, bearer: self.bearer.as_ref(), wall_ms: clock::cluster_ms() };
        counter!(names::MESSAGES_RECEIVED_TOTAL, "type" => "hello").increment(1);
        let admitted = match admission::admit(&self.edge.keys.now(), hello, &arrival) {
            Ok(admitted) => admitted,
            Err(refusal) => {
                counter!(names::REFUSED_CREDENTIALS_TOTAL, "kind" => "token").increment(1);
                return self.refuse(&refusal);
            }
        };
        self.bearer = None;
        self.attached = Some(OpenSession::attach(&self.edge.sessions, self.queue(), admitted));
    }

    /// Whether to respond to a ping. Pings count against the message rate limit.
    pub fn may_pong(&mut self) -> bool {
        match self.bucket.take(clock::monotonic_ms()) {
            Verdict::Taken => return true,
            Verdict::Refused => {}
            Verdict::Ended => self.refuse(&too_fast()),
        }
        counter!(names::LIMITED_TOTAL, "limit" => "messages_per_second").increment(1);
        false
    }

    /// Applies the rate limit to a message.
    fn limited(&mut self, message: Result<ClientMessage, Refusal>) -> Result<ClientMessage, Refusal> {
        match self.bucket.take(clock::monotonic_ms()) {
            Verdict::Taken => return message,
            Verdict::Refused => {}
            Verdict::Ended => self.refuse(&too_fast()),
        }
        counter!(names::LIMITED_TOTAL, "limit" => "messages_per_second").increment(1);
        let named = message.map_or_else(|refusal| refusal, |message| message.refuse(Code::RateLimited, ""));
        Err(Refusal { code: Code::RateLimited, message: too_fast().message, ..named })
    }

    /// Handles a message locally, or returns it if it must go to the owner.
    fn message(&mut self, message: ClientMessage, answers: &mut Batch) -> Result<Option<ClientRequest>, Refusal> {
        counter!(names::MESSAGES_RECEIVED_TOTAL, "type" => message.kind()).increment(1);
        match message {
            ClientMessage::Hello(_) => Err(Refusal::new(Code::BadMessage, "hello was already sent on this connection")),
            ClientMessage::Ack { ack, reference } => Ok(Some(ClientRequest { said: DeviceMessage::Ack { ack, number: 0 }, reference })),
            ClientMessage::Visible(visibility) => Ok(Some(DeviceMessage::Visible(visibility).into())),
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
                let Some(OpenSession { user, issued_at, .. }) = &self.attached else { return Ok(None) };
                let event = ClientEvent { user: user.clone(), event: *event, issued_at: *issued_at, reference };
                self.tracking.start(&self.edge.events, &self.open.queue, event).map(|()| None)
            }
            ClientMessage::Ping { reference } => {
                answers.push(&ServerMessage::Pong { reference, server_time: LedgerTime(clock::cluster_ms()) });
                Ok(None)
            }
        }
    }

    fn renew(&mut self, token: &Token) {
        let Some(attached) = &mut self.attached else { return };
        let claims = match self.edge.keys.verify(&token.0, clock::cluster_ms()) {
            Ok(claims) => claims,
            Err(error) => {
                counter!(names::REFUSED_CREDENTIALS_TOTAL, "kind" => "token").increment(1);
                return self.refuse(&admission::refusal(error));
            }
        };
        let is_same_device = claims.device.as_ref().is_none_or(|device| *device == attached.device);
        if claims.user != attached.user || !is_same_device {
            return self.refuse(&Refusal::new(Code::Forbidden, "the token is for another user or device"));
        }
        self.open.queue.renew(claims.expires_at_ms);
        attached.issued_at = claims.issued_at;
        attached.handle.renew((claims.tags, claims.issued_at));
    }

    fn pass_on(&self, heard: Vec<ClientRequest>, answers: &mut Batch) {
        let Some(attached) = &self.attached else { return };
        if heard.is_empty() {
            return;
        }
        for refusal in attached.handle.say(heard) {
            counter!(names::LIMITED_TOTAL, "limit" => "user_queue").increment(1);
            counter!(names::ACKS_TOTAL, "result" => refusal.code.name()).increment(1);
            answers.push(&ServerMessage::Error(&refusal));
        }
    }
}

fn too_fast() -> Refusal {
    Refusal::new(Code::RateLimited, "too many messages; hint: send it again in a second")
}
