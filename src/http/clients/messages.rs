//! `POST /v1/messages`: accepts client messages without a connection and responds to them in order. Clients of
//! `/v1/stream` send their messages here, and so does a page that is unloading.

use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::poll;
use metrics::{counter, histogram};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Instant;
use tokio::task::JoinHandle;

use super::edge::{ClientEdge, refuse};
use crate::clock;
use crate::edge::admission;
use crate::edge::rate::Verdict;
use crate::edge::tracking::ClientEvent;
use crate::http::middleware::origin;
use crate::http::problem::Problem;
use crate::http::request::input::Run;
use crate::ledger::model::command::{By, Key};
use crate::ledger::model::ids::{DeviceId, UserId};
use crate::ledger::model::reply::Reply;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::{Applied, Command};
use crate::ports::calls::CallError;
use crate::ports::session::{DeviceMessage, NewToken, ToOwner};
use crate::protocol::batch::Batch;
use crate::protocol::client_message::{ClientMessage, Token};
use crate::protocol::code::Code;
use crate::protocol::post::{self, Post};
use crate::protocol::refusal::Refusal;
use crate::protocol::server_message::{Answer, ServerMessage};
use crate::telemetry::names;

pub(crate) async fn messages(request: HttpRequest, payload: web::Payload, edge: web::Data<ClientEdge>) -> Result<HttpResponse, Problem> {
    let origin = origin::check(&request, &edge.allowed_origins)?;
    let answers = match take(&request, payload, &edge).await {
        Ok(answers) => answers,
        Err(problem) => return Ok(origin.allow_error(&problem)),
    };
    let mut answer = HttpResponse::Ok();
    origin.allow(&mut answer);
    Ok(answer.content_type("application/json").body(answers.into_list().into_bytes()))
}

async fn take(request: &HttpRequest, payload: web::Payload, edge: &ClientEdge) -> Result<Batch, Problem> {
    Run::refuse_dry(request)?;
    let bearer = edge.bearer(request).await?;
    let Post { token, device, messages } = post::parse(&edge.body(payload).await?)?;
    let claims = match (token, bearer) {
        (Some(token), _) => edge.verify(&token.0).await.map_err(|error| refuse(admission::refusal(error)))?,
        (None, Some(claims)) => claims,
        (None, None) => {
            return Err(refuse(Refusal::new(Code::Unauthorized, "the token is missing; hint: send it in the `token` field of the body")));
        }
    };
    if claims.device.as_ref().is_some_and(|allowed| *allowed != device) {
        return Err(refuse(Refusal::new(Code::Forbidden, "the token is for another device")));
    }
    // A token without `iat` gets 1, which is earlier than any sign-out time.
    let poster = Poster { edge, user: claims.user, device, issued_at: claims.issued_at.max(1) };
    // Submit every message before awaiting any response. The user's actor processes them in this order.
    let mut slots = Vec::with_capacity(messages.len());
    for message in messages {
        slots.push(poster.post(message).await);
    }
    let mut answers = Batch::default();
    for slot in slots {
        slot.finish(&mut answers).await;
    }
    Ok(answers)
}

/// The pending response to one message.
enum Slot<'a> {
    /// The message needs no response.
    Done,
    Refused(Refusal),
    Pong {
        reference: Option<i64>,
    },
    Asked {
        key: Key,
        reference: Option<i64>,
        taken_at: Instant,
        answered: Asked<'a>,
    },
    Tracked(JoinHandle<Batch>),
}

type Asked<'a> = Pin<Box<dyn Future<Output = Result<Applied, CallError>> + Send + 'a>>;

impl Slot<'_> {
    async fn finish(self, answers: &mut Batch) {
        match self {
            Slot::Done => {}
            Slot::Refused(refusal) => answers.push(&ServerMessage::Error(&refusal)),
            Slot::Pong { reference } => answers.push(&ServerMessage::Pong { reference, server_time: LedgerTime(clock::cluster_ms()) }),
            Slot::Tracked(task) => match task.await {
                Ok(response) => answers.append(&response),
                Err(_) => answers.push(&ServerMessage::Error(&Refusal::new(Code::Internal, "internal server error"))),
            },
            Slot::Asked { key, reference, taken_at, answered } => {
                let answer = to_answer(answered.await, &key, reference);
                let result = if let Answer::Error(refusal) = &answer { refusal.code.name() } else { "confirm" };
                counter!(names::ACKS_TOTAL, "result" => result).increment(1);
                histogram!(names::ACK_SECONDS).record(clock::monotonic().saturating_duration_since(taken_at).as_secs_f64());
                answers.push(&answer.message(reference));
            }
        }
    }
}

fn to_answer(result: Result<Applied, CallError>, key: &Key, reference: Option<i64>) -> Answer {
    let not_taken =
        |code, message: &'static str| Answer::Error(Refusal::new(code, message).with_reference(reference).with_key(&key.id, key.window));
    match result {
        Ok(Applied { reply: Reply::Ack(reply), .. }) => with_reference(reply.into(), reference),
        Ok(_) => not_taken(Code::Internal, "internal server error"),
        Err(CallError::Overloaded) => not_taken(Code::RateLimited, "too many requests are queued for this user"),
        Err(_) => not_taken(Code::Unavailable, "the user's shard did not respond; hint: keep the ack and send it again"),
    }
}

fn with_reference(answer: Answer, reference: Option<i64>) -> Answer {
    match answer {
        Answer::Error(refusal) => Answer::Error(refusal.with_reference(reference)),
        confirm @ Answer::Confirm(_) => confirm,
    }
}

/// The device that sent the request.
struct Poster<'a> {
    edge: &'a ClientEdge,
    user: UserId,
    device: DeviceId,
    /// When the token was issued, in seconds since the Unix epoch.
    issued_at: u64,
}

impl<'a> Poster<'a> {
    async fn post(&self, message: Result<ClientMessage, Refusal>) -> Slot<'a> {
        if self.edge.posts.take(&self.user, clock::monotonic_ms()) != Verdict::Taken {
            counter!(names::LIMITED_TOTAL, "limit" => "messages_per_second").increment(1);
            let named = message.map_or_else(|refusal| refusal, |message| message.refuse(Code::RateLimited, ""));
            return Slot::Refused(Refusal {
                code: Code::RateLimited,
                message: "too many messages; hint: retry in a second".into(),
                ..named
            });
        }
        let message = match message {
            Ok(message) => message,
            Err(refusal) => return Slot::Refused(refusal),
        };
        counter!(names::MESSAGES_RECEIVED_TOTAL, "type" => message.kind()).increment(1);
        let (user, device) = (self.user.clone(), self.device.clone());
        match message {
            ClientMessage::Ack { ack, reference } => {
                let key = ack.key();
                self.ask(Command::Ack { user, by: self.by(device), ack }, key, reference).await
            }
            ClientMessage::Visible(visibility) => self.say(DeviceMessage::Visible(visibility)),
            ClientMessage::Defer(defer) => self.say(DeviceMessage::Defer(defer)),
            ClientMessage::Seen(id) => self.say(DeviceMessage::Seen(id)),
            ClientMessage::Token(token) => self.renew(&token).await,
            ClientMessage::Track { event, reference } => {
                let (events, event) =
                    (Arc::clone(&self.edge.edge.events), ClientEvent { user, event: *event, issued_at: self.issued_at, reference });
                // A task of its own, because the page that sent a beacon does not wait for the response.
                Slot::Tracked(tokio::spawn(async move { event.submit(&events).await }))
            }
            ClientMessage::Ping { reference } => Slot::Pong { reference },
            ClientMessage::Hello(_) => {
                Slot::Refused(Refusal::new(Code::BadMessage, "a hello is not accepted on this route; hint: send it to /v1/stream"))
            }
        }
    }

    fn by(&self, device: DeviceId) -> By {
        By { issued_at: self.issued_at, ..By::posted(device) }
    }

    async fn ask(&self, command: Command, key: Key, reference: Option<i64>) -> Slot<'a> {
        let taken_at = clock::monotonic();
        let mut answered = self.edge.users.call(command);
        // Poll once to submit the command now. The result is awaited later.
        if let Poll::Ready(result) = poll!(&mut answered) {
            answered = Box::pin(std::future::ready(result));
        }
        Slot::Asked { key, reference, taken_at, answered }
    }

    fn say(&self, said: DeviceMessage) -> Slot<'a> {
        let (user, device) = (self.user.clone(), self.device.clone());
        self.tell(ToOwner::Posted { user, device, said: vec![said] })
    }

    fn tell(&self, message: ToOwner) -> Slot<'a> {
        match self.edge.edge.sessions.post(message) {
            Ok(()) => Slot::Done,
            Err(_) => Slot::Refused(Refusal::new(Code::Unavailable, "the user's shard is unreachable; hint: send it again in a second")),
        }
    }

    async fn renew(&self, token: &Token) -> Slot<'a> {
        let claims = match self.edge.verify(&token.0).await {
            Ok(claims) => claims,
            Err(error) => return Slot::Refused(admission::refusal(error)),
        };
        let is_same_device = claims.device.as_ref().is_none_or(|device| *device == self.device);
        if claims.user != self.user || !is_same_device {
            return Slot::Refused(Refusal::new(Code::Forbidden, "the token is for another user or device"));
        }
        let token = NewToken { expires_at_ms: claims.expires_at_ms, tags: claims.tags, issued_at: claims.issued_at };
        self.tell(ToOwner::NewToken { user: claims.user, device: self.device.clone(), token })
    }
}
