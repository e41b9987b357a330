//! Handles WebSocket upgrade requests. The app processes them like any other request. If it responds with a 101 that
//! carries a [`Takeover`], the socket is handed over and the HTTP state is freed.

use std::convert::Infallible;
use std::fmt::Debug;
use std::marker::PhantomData;
use std::rc::Rc;
use std::time::Duration;

use actix_codec::{Encoder as _, Framed, FramedParts};
use actix_http::body::{BodySize, MessageBody, to_bytes_limited};
use actix_http::h1::{Codec, Message};
use actix_http::{ConnectionType, Request, Response};
use actix_service::{Service, ServiceFactory};
use actix_web::ResponseError as _;
use actix_web::body::BoxBody;
use actix_web::dev::RequestHead;
use actix_web::http::header::UPGRADE;
use bytes::{Bytes, BytesMut};
use futures_util::future::LocalBoxFuture;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use super::connection_slot;
use super::takeover::{Pump, Takeover};
use crate::http::middleware::request_id;
use crate::http::problem::Problem;
use crate::protocol::code::Code;

/// Size and time limits for a response other than 101. Streaming responses are not supported on upgrade requests.
const RESPONSE_MAX_BYTES: usize = 256 * 1024;
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns whether the request asks for a WebSocket. `Connection: upgrade` alone is not enough: some proxies send it
/// with every request, and so do clients that offer HTTP/2.
pub(crate) fn is_requested(head: &RequestHead) -> bool {
    let mut protocols = head.headers.get_all(UPGRADE).filter_map(|value| value.to_str().ok());
    head.upgrade() && protocols.any(|protocols| protocols.to_ascii_lowercase().contains("websocket"))
}

/// An app factory that builds one service per worker, shared by normal and upgrade requests.
pub(crate) struct Shared<F: ServiceFactory<Request>> {
    factory: Rc<F>,
    service: Rc<OnceCell<Rc<F::Service>>>,
}

impl<F: ServiceFactory<Request>> Shared<F> {
    pub(crate) fn new(factory: F) -> Self {
        Shared { factory: Rc::new(factory), service: Rc::default() }
    }
}

impl<F: ServiceFactory<Request>> Clone for Shared<F> {
    fn clone(&self) -> Self {
        Shared { factory: Rc::clone(&self.factory), service: Rc::clone(&self.service) }
    }
}

impl<F> ServiceFactory<Request> for Shared<F>
where
    F: ServiceFactory<Request, Config = ()> + 'static,
{
    type Response = F::Response;
    type Error = F::Error;
    type Config = ();
    type Service = Rc<F::Service>;
    type InitError = F::InitError;
    type Future = LocalBoxFuture<'static, Result<Self::Service, Self::InitError>>;

    fn new_service(&self, (): ()) -> Self::Future {
        let shared = self.clone();
        Box::pin(async move { shared.service.get_or_try_init(async || shared.factory.new_service(()).await.map(Rc::new)).await.cloned() })
    }
}

/// Service factory for `HttpServiceBuilder::upgrade`.
pub(crate) struct Upgrades<F: ServiceFactory<Request>, B> {
    app: Shared<F>,
    body: PhantomData<fn() -> B>,
}

impl<F: ServiceFactory<Request>, B> Upgrades<F, B> {
    pub(crate) fn new(app: Shared<F>) -> Self {
        Upgrades { app, body: PhantomData }
    }
}

impl<F, T, B> ServiceFactory<(Request, Framed<T, Codec>)> for Upgrades<F, B>
where
    F: ServiceFactory<Request, Config = ()> + 'static,
    F::Response: Into<Response<B>>,
    F::Error: Into<Response<BoxBody>>,
    F::InitError: Debug,
    B: MessageBody + 'static,
    T: AsyncRead + AsyncWrite + Unpin + 'static,
{
    type Response = ();
    type Error = Never;
    type Config = ();
    type Service = Upgrade<F::Service, B>;
    type InitError = F::InitError;
    type Future = LocalBoxFuture<'static, Result<Self::Service, Self::InitError>>;

    fn new_service(&self, (): ()) -> Self::Future {
        let app = self.app.new_service(());
        Box::pin(async move { Ok(Upgrade { app: app.await?, body: PhantomData }) })
    }
}

/// The uninhabited error type of the upgrade service, which has no way to report errors to the client.
#[derive(Debug)]
pub(crate) struct Never(Infallible);

impl std::fmt::Display for Never {
    fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.0 {}
    }
}

impl From<Never> for Response<BoxBody> {
    fn from(never: Never) -> Self {
        match never.0 {}
    }
}

/// The service that handles upgrade requests.
pub(crate) struct Upgrade<S, B> {
    app: Rc<S>,
    body: PhantomData<fn() -> B>,
}

impl<S, T, B> Service<(Request, Framed<T, Codec>)> for Upgrade<S, B>
where
    S: Service<Request> + 'static,
    S::Response: Into<Response<B>>,
    S::Error: Into<Response<BoxBody>>,
    B: MessageBody + 'static,
    T: AsyncRead + AsyncWrite + Unpin + 'static,
{
    type Response = ();
    type Error = Never;
    type Future = LocalBoxFuture<'static, Result<(), Never>>;

    actix_service::always_ready!();

    fn call(&self, (request, framed): (Request, Framed<T, Codec>)) -> Self::Future {
        let pending = self.app.call(request);
        Box::pin(async move {
            let response = match pending.await {
                Ok(response) => response.into().map_body(|_, body| BoxBody::new(body)),
                Err(error) => error.into(),
            };
            let parts = framed.into_parts();
            let taker = response.extensions().get::<Takeover>().and_then(Takeover::taker);
            let Some(taker) = taker else {
                let response = buffered(response).await;
                // Ignore failures, which mean that the client is gone.
                let _ = timeout(RESPONSE_TIMEOUT, respond_and_close(response, parts)).await;
                return Ok(());
            };
            let (socket, first, rest) = head(response, parts);
            let pump = Pump::new(socket, first, rest, taker);
            // The socket's new handler detects disconnects itself.
            connection_slot::then(Box::pin(async move { drop(pump.await) }));
            Ok(())
        })
    }
}

/// Returns the socket, the encoded 101 response and any bytes received after the request.
fn head<T>(response: Response<BoxBody>, parts: FramedParts<T, Codec>) -> (T, Bytes, Bytes) {
    let FramedParts { io, mut codec, read_buf, .. } = parts;
    let mut out = BytesMut::new();
    let (head, _) = response.into_parts();
    // Encoding into memory cannot fail.
    let _ = codec.encode(Message::Item((head, BodySize::Stream)), &mut out);
    // Copy the bytes so that the larger buffers can be freed.
    (io, Bytes::copy_from_slice(&out), Bytes::copy_from_slice(&read_buf))
}

/// Reads a response's whole body. If that fails, returns a problem, so that a cut response cannot look complete.
async fn buffered(response: Response<BoxBody>) -> Response<Bytes> {
    let (head, body) = response.into_parts();
    let problem = match timeout(RESPONSE_TIMEOUT, to_bytes_limited(body, RESPONSE_MAX_BYTES)).await {
        Ok(Ok(Ok(body))) => return head.set_body(body),
        Ok(Ok(Err(error))) => Problem::new(Code::Unavailable, format!("the response could not be completed: {error}")),
        Ok(Err(_)) | Err(_) => Problem::new(
            Code::BadRequest,
            "the response is too large or too slow for a request with `Upgrade: websocket`; hint: send that header only to /v1/connect",
        ),
    };
    let mut failure = Response::<BoxBody>::from(problem.error_response()).set_body(Bytes::from(problem.text()));
    if let Some(id) = head.headers().get(request_id::HEADER) {
        failure.headers_mut().insert(request_id::HEADER, id.clone());
    }
    failure
}

async fn respond_and_close<T: AsyncWrite + Unpin>(response: Response<Bytes>, parts: FramedParts<T, Codec>) -> std::io::Result<()> {
    let FramedParts { mut io, mut codec, .. } = parts;
    let (mut head, body) = response.into_parts();
    head.head_mut().set_connection_type(ConnectionType::Close);
    let mut out = BytesMut::new();
    codec.encode(Message::Item((head, BodySize::Sized(body.len() as u64))), &mut out)?;
    codec.encode(Message::Chunk(Some(body)), &mut out)?;
    codec.encode(Message::Chunk(None), &mut out)?;
    io.write_all(&out).await?;
    io.shutdown().await
}
