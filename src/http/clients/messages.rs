//! `POST /v1/messages`: accepts client messages without a connection and responds to them in order. Clients of
//! `/v1/stream` send their messages here, and so does a page that is unloading.

use actix_web::{HttpRequest, HttpResponse, web};
use metrics::{counter, histogram};
use std::sync::Arc;
use std::time::Instant;
use tokio::task::JoinHandle;

use super::edge::{ClientEdge, reject};
use super::ordered_calls::{OrderedCalls, PendingReply};
use crate::edge::authentication;
use crate::edge::rate::Verdict;
use crate::edge::tracking::ClientEvent;
use crate::http::middleware::origin;
use crate::http::problem::Problem;
use crate::http::request::input::Run;
use crate::interfaces::calls::CallError;
use crate::ledger::model::command::{By, Key};
use crate::ledger::model::ids::{DeviceId, EngagementId, UserId};
use crate::ledger::model::reply::{Reply, RequestReply};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::{Applied, Command};
use crate::protocol::batch::Batch;
use crate::protocol::client_message::{ClientMessage, Token};
use crate::protocol::code::Code;
use crate::protocol::post::{self, Post};
use crate::protocol::rejection::Rejection;
use crate::protocol::server_message::{AckResponse, ServerMessage, respond_to_request};
use crate::protocol::token::Access;
use crate::runtime;
use crate::session::messages::{DeviceMessage, NewToken, ToOwner};
use crate::telemetry::names;
use crate::util::clock;

pub(crate) async fn messages(request: HttpRequest, payload: web::Payload, edge: web::Data<ClientEdge>) -> Result<HttpResponse, Problem> {
    let origin = origin::check(&request, &edge.allowed_origins)?;
    let responses = match handle(&request, payload, &edge).await {
        Ok(responses) => responses,
        Err(problem) => return Ok(origin.allow_error(&problem)),
    };
    let mut response = HttpResponse::Ok();
    origin.allow(&mut response);
    Ok(response.content_type("application/json").body(responses.into_list().into_bytes()))
}

async fn handle(request: &HttpRequest, payload: web::Payload, edge: &web::Data<ClientEdge>) -> Result<Batch, Problem> {
    Run::refuse_dry(request)?;
    let bearer = edge.bearer(request).await?;
    let Post { token, device, messages } = post::parse(&edge.body(payload).await?)?;
    let claims = match (token, bearer) {
        (Some(token), _) => edge.verify(&token.0).await.map_err(|error| reject(authentication::refusal(error)))?,
        (None, Some(claims)) => claims,
        (None, None) => {
            return Err(reject(Rejection::new(Code::Unauthorized, "the token is missing; hint: send it in the `token` field of the body")));
        }
    };
    let device = authentication::device_for(&claims, device).map_err(reject)?;
    // A token without `iat` gets 1, which is earlier than any sign-out time.
    let poster = Poster { edge: edge.clone(), user: claims.user, device, issued_at: claims.issued_at.max(1), access: claims.access };
    // A task of its own, because the page that sent a beacon does not wait for the response.
    let posting = runtime::spawn_here(poster.post_all(messages));
    posting.await.map_err(|_| Problem::new(Code::Internal, "internal server error"))
}

/// The pending response to one message.
enum PendingResponse {
    /// The message needs no response.
    Done,
    Rejected(Rejection),
    Pong {
        reference: Option<i64>,
    },
    Ack {
        key: Key,
        reference: Option<i64>,
        received_at: Instant,
        reply: PendingReply,
    },
    Tracked(JoinHandle<Batch>),
    Request {
        id: EngagementId,
        reference: Option<i64>,
        reply: PendingReply,
    },
}

impl PendingResponse {
    async fn finish(self, responses: &mut Batch) {
        match self {
            PendingResponse::Done => {}
            PendingResponse::Rejected(rejection) => responses.push(&ServerMessage::Error(&rejection)),
            PendingResponse::Pong { reference } => {
                responses.push(&ServerMessage::Pong { reference, server_time: LedgerTime(clock::cluster_ms()) })
            }
            PendingResponse::Tracked(task) => match task.await {
                Ok(response) => responses.append(&response),
                Err(_) => responses.push(&ServerMessage::Error(&Rejection::new(Code::Internal, "internal server error"))),
            },
            PendingResponse::Request { id, reference, reply } => match to_request_reply(reply.result().await) {
                Ok(reply) => respond_to_request(&id, reply, reference, |message| responses.push(message)),
                Err(rejection) => responses.push(&ServerMessage::Error(&rejection.with_reference(reference).with_id(&id))),
            },
            PendingResponse::Ack { key, reference, received_at, reply } => {
                let ack_response = to_ack_response(reply.result().await, &key, reference);
                let result = if let AckResponse::Error(rejection) = &ack_response { rejection.code.name() } else { "confirm" };
                counter!(names::ACKS_TOTAL, "result" => result).increment(1);
                histogram!(names::ACK_SECONDS).record(clock::monotonic().saturating_duration_since(received_at).as_secs_f64());
                responses.push(&ack_response.message(reference));
            }
        }
    }
}

fn to_request_reply(result: Result<Applied, CallError>) -> Result<RequestReply, Rejection> {
    match result {
        Ok(Applied { reply: Reply::Request(reply), .. }) => Ok(reply),
        Err(CallError::Overloaded) => Err(Rejection::new(Code::RateLimited, "too many requests are queued for this user")),
        Ok(_) | Err(_) => Err(unreachable_shard()),
    }
}

fn unreachable_shard() -> Rejection {
    Rejection::new(Code::Unavailable, "the user's shard is unreachable; hint: send it again in a second")
}

fn to_ack_response(result: Result<Applied, CallError>, key: &Key, reference: Option<i64>) -> AckResponse {
    let rejected = |code, message: &'static str| {
        AckResponse::Error(Rejection::new(code, message).with_reference(reference).with_key(&key.id, key.window))
    };
    match result {
        Ok(Applied { reply: Reply::Ack(reply), .. }) => with_reference(reply.into(), reference),
        Ok(_) => rejected(Code::Internal, "internal server error"),
        Err(CallError::Overloaded) => rejected(Code::RateLimited, "too many requests are queued for this user"),
        Err(_) => rejected(Code::Unavailable, "the user's shard did not respond; hint: keep the ack and send it again"),
    }
}

fn with_reference(response: AckResponse, reference: Option<i64>) -> AckResponse {
    match response {
        AckResponse::Error(rejection) => AckResponse::Error(rejection.with_reference(reference)),
        confirm @ AckResponse::Confirm(_) => confirm,
    }
}

/// The device that sent the request.
struct Poster {
    edge: web::Data<ClientEdge>,
    user: UserId,
    device: DeviceId,
    /// When the token was issued, in seconds since the Unix epoch.
    issued_at: u64,
    access: Access,
}

impl Poster {
    /// Submits the messages in order, and returns their responses.
    async fn post_all(self, messages: Vec<Result<ClientMessage, Rejection>>) -> Batch {
        let mut calls = OrderedCalls::new(Arc::clone(&self.edge.users));
        let mut pending_responses = Vec::with_capacity(messages.len());
        for message in messages {
            pending_responses.push(self.post(message, &mut calls).await);
        }
        calls.finish().await;
        let mut responses = Batch::default();
        for pending in pending_responses {
            pending.finish(&mut responses).await;
        }
        responses
    }

    async fn post(&self, message: Result<ClientMessage, Rejection>, calls: &mut OrderedCalls) -> PendingResponse {
        if self.edge.posts.take(&self.user, clock::monotonic_ms()) != Verdict::Taken {
            counter!(names::LIMITED_TOTAL, "limit" => "messages_per_second").increment(1);
            let named = message.map_or_else(|rejection| rejection, |message| message.refuse(Code::RateLimited, ""));
            return PendingResponse::Rejected(Rejection {
                code: Code::RateLimited,
                message: "too many messages; hint: retry in a second".into(),
                ..named
            });
        }
        let message = match message {
            Ok(message) => message,
            Err(rejection) => return PendingResponse::Rejected(rejection),
        };
        counter!(names::MESSAGES_RECEIVED_TOTAL, "type" => message.kind()).increment(1);
        let user = match self.recipient_of(&message).await {
            Ok(user) => user,
            Err(rejection) => return PendingResponse::Rejected(rejection),
        };
        if !matches!(message, ClientMessage::Ack { .. } | ClientMessage::Request { .. }) {
            // The user's actor must get the earlier commands first.
            calls.submit().await;
        }
        let device = self.device.clone();
        match message {
            ClientMessage::Ack { ack, reference } => {
                let (key, received_at) = (ack.key(), clock::monotonic());
                let reply = calls.add(Command::Ack { user, by: self.by(device), ack });
                PendingResponse::Ack { key, reference, received_at, reply }
            }
            ClientMessage::Request { id, reference } => {
                let reply = calls.add(Command::Request { user, device, id: id.clone() });
                PendingResponse::Request { id, reference, reply }
            }
            ClientMessage::Visible(visibility) => self.send_device_message(user, DeviceMessage::Visible(visibility)),
            ClientMessage::Used => self.send_device_message(user, DeviceMessage::Used),
            ClientMessage::Defer(defer) => self.send_device_message(user, DeviceMessage::Defer(defer)),
            ClientMessage::Seen(id) => self.send_device_message(user, DeviceMessage::Seen(id)),
            ClientMessage::Token(token) => self.renew(&token).await,
            ClientMessage::Track { event, reference } => {
                let (events, event) = (
                    Arc::clone(&self.edge.edge.events),
                    ClientEvent { user, event: *event, issued_at: self.issued_at, is_visitor: self.access.is_visitor(), reference },
                );
                // A task of its own, so that later messages do not wait for the event.
                PendingResponse::Tracked(runtime::spawn_here(async move { event.submit(&events).await }))
            }
            ClientMessage::Ping { reference } => PendingResponse::Pong { reference },
            ClientMessage::Hello(_) | ClientMessage::HelloWithUse(..) => PendingResponse::Rejected(Rejection::new(
                Code::BadMessage,
                "a hello is not accepted on this route; hint: send it to /v1/stream",
            )),
        }
    }

    /// Checks that the token allows the message, and returns the user that it goes to.
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    async fn recipient_of(&self, message: &ClientMessage) -> Result<UserId, Rejection> {
        authentication::permit(self.access, message)?;
        let concerns_connection = match message {
            ClientMessage::Request { .. } | ClientMessage::Visible(_) | ClientMessage::Defer(_) | ClientMessage::Used => true,
            ClientMessage::Hello(_)
            | ClientMessage::HelloWithUse(..)
            | ClientMessage::Ack { .. }
            | ClientMessage::Seen(_)
            | ClientMessage::Token(_)
            | ClientMessage::Ping { .. }
            | ClientMessage::Track { .. } => false,
        };
        if !concerns_connection || self.access.link_campaign().is_none() {
            return Ok(self.user.clone());
        }
        // A link's connection follows merges. The ledgers redirect its acks themselves, and each checks the token.
        let current_id = self.edge.edge.merges.current_id(&self.user).await;
        current_id.map_err(|_| Rejection { message: unreachable_shard().message, ..message.refuse(Code::Unavailable, "") })
    }

    fn by(&self, device: DeviceId) -> By {
        By { issued_at: self.issued_at, ..By::posted(device) }
    }

    fn send_device_message(&self, user: UserId, message: DeviceMessage) -> PendingResponse {
        self.send_to_owner(ToOwner::Posted { user, device: self.device.clone(), messages: vec![message] })
    }

    fn send_to_owner(&self, message: ToOwner) -> PendingResponse {
        match self.edge.edge.sessions.post(message) {
            Ok(()) => PendingResponse::Done,
            Err(_) => PendingResponse::Rejected(unreachable_shard()),
        }
    }

    async fn renew(&self, token: &Token) -> PendingResponse {
        let claims = match self.edge.verify(&token.0).await {
            Ok(claims) => claims,
            Err(error) => return PendingResponse::Rejected(authentication::refusal(error)),
        };
        if let Err(rejection) = authentication::check_renewal(&claims, &self.user, &self.device, self.access) {
            return PendingResponse::Rejected(rejection);
        }
        // A visitor has only one token, and it must not extend a connection that was opened with a user's token.
        if self.access.is_visitor() {
            return PendingResponse::Done;
        }
        let token = NewToken { expires_at_ms: claims.expires_at_ms, tags: claims.tags, issued_at: claims.issued_at };
        self.send_to_owner(ToOwner::NewToken { user: claims.user, device: self.device.clone(), token })
    }
}
