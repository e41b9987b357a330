//! Route-independent handling of every request: assigns the request ID, identifies the sender, adapts the response for
//! HEAD and HTTP/1.0, and writes the access log.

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

use super::access::RequestInfo;
use super::request_id::{self, RequestId};
use super::sender::Sender;
use super::{unchunked, warnings};
use crate::config::{AccessLog, Network};
use crate::http::server::upgrade;

/// Settings of the [`exchange`] middleware.
#[derive(Clone, Debug)]
pub struct ExchangeSettings {
    /// Proxies whose forwarding headers are trusted.
    pub trusted_proxies: Vec<Network>,
    pub access_log: AccessLog,
}

impl Default for ExchangeSettings {
    /// Trusts no proxy and disables the access log.
    fn default() -> ExchangeSettings {
        ExchangeSettings { trusted_proxies: Vec::new(), access_log: AccessLog::Off }
    }
}

/// Per-request data, stored in the request extensions.
#[derive(Clone, Debug)]
pub(crate) struct Exchange {
    pub id: RequestId,
    pub sender: Sender,
}

/// Middleware that applies the handling described in the module documentation.
///
/// # Errors
/// Propagates errors from the inner service.
pub async fn exchange<B: MessageBody + 'static>(
    settings: &ExchangeSettings,
    mut request: ServiceRequest,
    next: Next<B>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let id = RequestId::of(request.headers());
    let sender = Sender::of(request.head(), &settings.trusted_proxies);
    let request_info = (settings.access_log != AccessLog::Off).then(|| RequestInfo::new(&request, &id, sender));
    // Routes only handle GET, so HEAD is rewritten. Handshakes are not, because a handshake must really use GET.
    let is_handshake = upgrade::is_requested(request.head());
    let is_head = request.method() == Method::HEAD && !is_handshake;
    // The connection closes after any response to an upgrade request. Announce that, or the client would reuse it.
    let is_last = request.head().upgrade() && !is_handshake;
    if is_head {
        request.head_mut().method = Method::GET;
    }
    let is_old = request.version() < Version::HTTP_11;
    request.extensions_mut().insert(Exchange { id: id.clone(), sender });
    let mut response = warnings::named(next.call(request).await?.map_into_boxed_body());
    if is_old && !is_head {
        response = unchunked::reset_unless_complete(response);
    }
    if response.status() == StatusCode::INTERNAL_SERVER_ERROR {
        let error = response.response().error().map(ToString::to_string);
        error!(request_id = %id, error, "request failed with an internal error");
    }
    response.headers_mut().insert(request_id::HEADER, id.value());
    Ok(response.map_body(|head, body| {
        let size = body.size();
        if is_old && size == BodySize::Stream {
            // HTTP/1.0 has no chunked encoding, so closing the connection ends the response.
            head.no_chunking(true);
            head.set_connection_type(ConnectionType::Close);
        }
        if is_last {
            head.set_connection_type(ConnectionType::Close);
        }
        let body = if is_head { BoxBody::new(Unsent(size)) } else { body };
        match request_info.and_then(|request_info| request_info.into_line(settings.access_log, head.status)) {
            Some(request_info) => BoxBody::new(request_info.with(body)),
            None => body,
        }
    }))
}

/// The body of a HEAD response. It reports the size of the GET body but sends nothing.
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
