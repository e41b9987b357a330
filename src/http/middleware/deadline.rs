//! Limits the time that a client can take to send a request body, on every route. Otherwise a slow body could hold a
//! connection slot indefinitely. For the same reason, the connection is closed if the response is sent before the body
//! has fully arrived.

use std::cell::RefCell;
use std::future::Future as _;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use actix_http::BoxedPayloadStream;
use actix_web::Error;
use actix_web::body::{BodySize, BoxBody, MessageBody};
use actix_web::dev::{Payload, RequestHead, ServiceRequest, ServiceResponse};
use actix_web::error::PayloadError;
use actix_web::http::Method;
use actix_web::http::header::{CONTENT_LENGTH, TRANSFER_ENCODING};
use actix_web::middleware::Next;
use bytes::Bytes;
use futures_util::Stream;
use tokio::time::{Sleep, sleep};

use crate::http::server::upgrade;

/// Middleware that requires the body to arrive within `timeout` of the headers. WebSocket handshakes are exempt,
/// because their payload is the connection itself.
///
/// # Errors
/// Propagates errors from the inner service.
pub(crate) async fn bound_body<B: MessageBody + 'static>(
    timeout: Duration,
    request: ServiceRequest,
    next: Next<B>,
) -> Result<ServiceResponse<HeldBody>, Error> {
    let (request, payload) = request.into_parts();
    let (payload, rest) = match payload {
        Payload::None => (Payload::None, None),
        payload if is_websocket(request.head()) => (payload, None),
        payload => {
            let rest = RemainingBody(Rc::new(RefCell::new(payload)));
            let bounded: BoxedPayloadStream = Box::pin(Bounded { rest: rest.clone(), deadline: Box::pin(sleep(timeout)) });
            (Payload::from(bounded), Some(rest))
        }
    };
    let response = next.call(ServiceRequest::from_parts(request, payload)).await?;
    Ok(response.map_into_boxed_body().map_body(|_, body| HeldBody { body, _rest: rest }))
}

/// A handshake has no body. A request that declares one is not treated as a handshake, so the deadline applies.
fn is_websocket(head: &RequestHead) -> bool {
    let has_body = head.headers.contains_key(TRANSFER_ENCODING) || head.headers.contains_key(CONTENT_LENGTH);
    upgrade::is_requested(head) && head.method == Method::GET && !has_body
}

/// The unread part of a request body.
#[derive(Clone)]
struct RemainingBody(Rc<RefCell<Payload>>);

/// A response body that keeps the unread request body alive until the response is sent.
///
/// If a chunked request body is dropped, actix-http drains it without a timeout in order to reuse the connection. While
/// the body is held, actix-http closes the connection after the response instead.
pub(crate) struct HeldBody {
    body: BoxBody,
    _rest: Option<RemainingBody>,
}

impl MessageBody for HeldBody {
    type Error = Box<dyn std::error::Error>;

    fn size(&self) -> BodySize {
        self.body.size()
    }

    fn poll_next(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Option<Result<Bytes, Self::Error>>> {
        Pin::new(&mut self.body).poll_next(task)
    }
}

/// A request body that fails at its deadline.
struct Bounded {
    rest: RemainingBody,
    deadline: Pin<Box<Sleep>>,
}

impl Stream for Bounded {
    type Item = Result<Bytes, PayloadError>;

    fn poll_next(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if let Poll::Ready(chunk) = Pin::new(&mut *self.rest.0.borrow_mut()).poll_next(task) {
            return Poll::Ready(chunk);
        }
        match self.deadline.as_mut().poll(task) {
            Poll::Ready(()) => Poll::Ready(Some(Err(PayloadError::Io(io::Error::new(io::ErrorKind::TimedOut, "timed out"))))),
            Poll::Pending => Poll::Pending,
        }
    }
}
