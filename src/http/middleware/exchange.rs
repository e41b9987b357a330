//! What every request and every answer has, whatever route it is: an id, a sender, an answer in the form that its caller's version and method of HTTP can take, and a line in the log where
//! those are asked for. Knows no route.

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

use actix_http::ConnectionType;
use actix_web::body::{BodySize, BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::{Method, StatusCode, Version};
use actix_web::middleware::Next;
use actix_web::{Error, HttpMessage as _};
use bytes::Bytes;
use tracing::error;

use super::access::Note;
use super::request_id::{self, RequestId};
use super::sender::Sender;
use super::warnings;
use crate::config::{AccessLog, Network};
use crate::http::server::upgrade;

/// What this goes by.
#[derive(Clone, Debug)]
pub struct ExchangeSettings {
    /// Who is believed about the senders of requests.
    pub trusted_proxies: Vec<Network>,
    pub access_log: AccessLog,
}

impl Default for ExchangeSettings {
    /// Nobody is believed, and nothing is logged.
    fn default() -> ExchangeSettings {
        ExchangeSettings { trusted_proxies: Vec::new(), access_log: AccessLog::Off }
    }
}

/// One request; in its extensions.
#[derive(Clone, Debug)]
pub struct Exchange {
    pub id: RequestId,
    pub sender: Sender,
}

/// A middleware.
///
/// # Errors
/// Those of the request.
pub async fn exchange<B: MessageBody + 'static>(
    manners: &ExchangeSettings,
    mut request: ServiceRequest,
    next: Next<B>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let id = RequestId::of(request.headers());
    let sender = Sender::of(request.head(), &manners.trusted_proxies);
    let note = (manners.access_log != AccessLog::Off).then(|| Note::new(&request, &id, sender));
    // The routes know GET alone. A handshake is none with another method.
    let is_handshake = upgrade::is_asked(request.head());
    let is_head = request.method() == Method::HEAD && !is_handshake;
    // The connection of whoever speaks of an upgrade ends with the answer, and a client that isn't told would send its next request there.
    let is_last = request.head().upgrade() && !is_handshake;
    if is_head {
        request.head_mut().method = Method::GET;
    }
    let is_old = request.version() < Version::HTTP_11;
    request.extensions_mut().insert(Exchange { id: id.clone(), sender });
    let mut response = warnings::named(next.call(request).await?.map_into_boxed_body());
    if response.status() == StatusCode::INTERNAL_SERVER_ERROR {
        let error = response.response().error().map(ToString::to_string);
        error!(request_id = %id, error, "a request failed in the server");
    }
    response.headers_mut().insert(request_id::HEADER, id.value());
    Ok(response.map_body(|head, body| {
        let size = body.size();
        if is_old && size == BodySize::Stream {
            // Such a client knows no chunks: the end of the connection is the end of the answer.
            head.no_chunking(true);
            head.set_connection_type(ConnectionType::Close);
        }
        if is_last {
            head.set_connection_type(ConnectionType::Close);
        }
        let body = if is_head { BoxBody::new(Unsent(size)) } else { body };
        match note.and_then(|note| note.of_answer(manners.access_log, head.status)) {
            Some(note) => BoxBody::new(note.with(body)),
            None => body,
        }
    }))
}

/// The body that a GET would have had: its length is told, and it is not sent.
struct Unsent(BodySize);

impl MessageBody for Unsent {
    type Error = Infallible;

    fn size(&self) -> BodySize {
        self.0
    }

    fn poll_next(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Bytes, Infallible>>> {
        Poll::Ready(None)
    }
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::ExchangeSettings as Manners;
