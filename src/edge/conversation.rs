//! What one client says, and what is made of it: the hello, acks, renewals, refusals, the end. It knows no socket: whoever carries the frames hands in what came and
//! writes what goes out, be it the actor of a WebSocket or a simulation.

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

/// See the head of the file. Dropped, the connection is gone: lost, unless the client closed it.
pub struct Conversation {
    edge: Arc<Edge>,
    open: OpenConnection,
    /// What the token of the upgrade said; until the hello, which is all it is for.
    bearer: Option<Claims>,
    /// A hello, and what came in one frame with it. It counts once nothing more is there to be read: from a node that stood still, a client may have gone to another long since, and
    /// its old hello must not replace the new one.
    greeting: Option<Greeting>,
    attached: Option<OpenSession>,
    /// A newer token that waits for its key. A later one takes its place.
    renewal: Option<Box<Renewal>>,
    bucket: Bucket,
}

/// See [`Conversation`].
struct Greeting {
    hello: Hello,
    rest: Vec<Result<ClientMessage, Refusal>>,
    /// The key of its token may be new, and is asked for. All that comes meanwhile waits too.
    key: Option<Answered>,
    /// What has come so.
    waiting_bytes: usize,
}

/// See [`Conversation`].
struct Renewal {
    token: Token,
    key: Answered,
}

impl Conversation {
    /// With a client that said nothing yet.
    #[must_use]
    pub fn new(edge: Arc<Edge>, open: OpenConnection, bearer: Option<Claims>) -> Conversation {
        let bucket = Bucket::new(Rate::of_messages(edge.limits.messages_per_second), clock::monotonic_ms());
        Conversation { edge, open, bearer, greeting: None, attached: None, renewal: None, bucket }
    }

    /// The most bytes that a frame of a client may have.
    #[must_use]
    pub fn frame_max_bytes(&self) -> usize {
        self.edge.limits.frame_max_bytes
    }

    /// A sign of life that says nothing: a ping or a pong.
    pub fn heard(&self) {
        self.queue().heard();
    }

    /// Whether this side has ended it.
    #[must_use]
    pub fn is_closing(&self) -> bool {
        self.queue().is_closing()
    }

    /// A text frame came.
    pub fn text(&mut self, text: &str) {
        self.heard();
        if self.greeting.as_ref().is_some_and(|greeting| greeting.key.is_none()) {
            self.greet();
        }
        if !self.is_deaf() {
            self.messages(text);
        }
    }

    /// Until the client has heard of the end, what it says means nothing; but where the person got another id, its acks count for that one.
    fn is_deaf(&self) -> bool {
        self.is_closing() && !self.attached.as_ref().is_some_and(|attached| attached.handle.is_led_on())
    }

    /// Something came that ends the connection.
    pub fn bad(&self, violation: Violation) {
        self.open.bad(violation, self.frame_max_bytes());
    }

    /// A Close frame came.
    pub fn closed_by_client(&mut self) -> Closing {
        let closing = self.open.closed_by_client();
        if let Some(attached) = self.attached.as_mut().filter(|_| closing == Closing::Client) {
            attached.departure = Departure::Closed;
        }
        closing
    }

    /// What goes out next.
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
            // Nobody knows yet who it is: no more is kept than a frame may hold.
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
                // What else is wrong with an ack, say, would lead its author astray.
                Some(Err(refusal)) if !frame::begins_without_hello(text) => {
                    return self.refuse(&Refusal { code: Code::BadMessage, ..refusal });
                }
                Some(_) => return self.refuse(&Refusal::new(Code::BadMessage, "a hello must come first")),
                None => return,
            }
        }
        self.take(messages);
    }

    /// Takes the hello up, if one waits.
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
            if self.is_deaf() {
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

    /// Whether a ping is answered: it counts as a message does. One that comes too fast is not.
    pub fn may_pong(&mut self) -> bool {
        match self.bucket.take(clock::monotonic_ms()) {
            Verdict::Taken => return true,
            Verdict::Refused => {}
            Verdict::Ended => self.refuse(&too_fast()),
        }
        counter!(names::LIMITED_TOTAL, "limit" => "messages_per_second").increment(1);
        false
    }

    /// Lets a message pass, unless there are too many of them.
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

    /// Does what the connection can do by itself; gives back what is for the owner.
    fn message(&mut self, message: ClientMessage, answers: &mut Batch) -> Result<Option<ClientRequest>, Refusal> {
        counter!(names::MESSAGES_RECEIVED_TOTAL, "type" => message.kind()).increment(1);
        match message {
            ClientMessage::Hello(_) => Err(Refusal::new(Code::BadMessage, "there was a hello already")),
            ClientMessage::Ack { ack, reference } => Ok(Some(ClientRequest { said: DeviceMessage::Ack { ack, number: 0 }, reference })),
            ClientMessage::Dismiss { key, data, reference } => {
                Ok(Some(ClientRequest { said: DeviceMessage::dismiss(key, data), reference }))
            }
            ClientMessage::Visible(visibility) => Ok(Some(DeviceMessage::Visible(visibility).into())),
            ClientMessage::Seen(id) => Ok(Some(DeviceMessage::Seen(id).into())),
            ClientMessage::Token(token) => {
                self.renewal = self.edge.keys.until_known(&token.0).map(|key| Box::new(Renewal { token: token.clone(), key }));
                match self.renewal {
                    Some(_) => self.queue().wake(),
                    None => self.renew(&token),
                }
                Ok(None)
            }
            ClientMessage::Ping { reference } => {
                answers.push(&ServerMessage::Pong { reference, server_time: LedgerTime(clock::cluster_ms()) });
                Ok(None)
            }
        }
    }

    fn renew(&self, token: &Token) {
        let Some(attached) = &self.attached else { return };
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
        self.queue().renew(claims.expires_at_ms);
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
