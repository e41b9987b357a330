//! Makes an incomplete HTTP/1.0 response detectable. By default, nginx uses HTTP/1.0 for its upstream requests.
//!
//! HTTP/1.0 has no chunked encoding, so a streamed body ends when the connection closes. Only a connection reset tells
//! the client, or a proxy, that the body is incomplete. The socket is therefore set to reset from the start of the body
//! until its end, which also covers a shutdown or a crash of the node.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use actix_web::ResponseError as _;
use actix_web::body::{BodySize, BoxBody, MessageBody};
use actix_web::dev::ServiceResponse;
use actix_web::http::StatusCode;
use actix_web::http::header::CONTENT_TYPE;
use bytes::Bytes;

use crate::edge::socket_handle::SocketHandle;
use crate::http::problem::Problem;
use crate::protocol::code::Code;

/// Protects the response to an HTTP/1.0 request. Returns a problem instead if its socket cannot be reset.
pub(super) fn reset_unless_complete(response: ServiceResponse<BoxBody>) -> ServiceResponse<BoxBody> {
    // An event stream is never complete. Its reader reconnects and resumes, however it ends.
    let is_events = response.headers().get(CONTENT_TYPE).is_some_and(|value| value.as_bytes().starts_with(b"text/event-stream"));
    if response.status() != StatusCode::OK || response.response().body().size() != BodySize::Stream || is_events {
        return response;
    }
    let socket = response.request().conn_data::<Arc<SocketHandle>>().cloned();
    let Some(socket) = socket.filter(|socket| socket.reset_on_close().is_ok()) else {
        let detail =
            "the node has too many connections to stream over HTTP/1.0; hint: use HTTP/1.1, in nginx with `proxy_http_version 1.1`";
        return response.into_response(Problem::new(Code::Unavailable, detail).error_response());
    };
    response.map_body(|_, body| BoxBody::new(UnchunkedBody { body, socket }))
}

/// A body that lets its socket close normally once it has ended without an error.
struct UnchunkedBody {
    body: BoxBody,
    socket: Arc<SocketHandle>,
}

impl MessageBody for UnchunkedBody {
    type Error = Box<dyn std::error::Error>;

    fn size(&self) -> BodySize {
        BodySize::Stream
    }

    fn poll_next(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Option<Result<Bytes, Self::Error>>> {
        let next = ready!(Pin::new(&mut self.body).poll_next(task));
        Poll::Ready(next.or_else(|| self.socket.close_normally().err().map(|error| Err(error.into()))))
    }
}
