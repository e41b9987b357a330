//! Ends a read that is in progress when a reload removes its API key, replaces the secret or takes the role away.
//! A read also ends with its single sign-on session.
//!
//! - A request that is still waiting for its response, such as a long poll, fails with 401 or 403.
//! - A streamed response is aborted with a connection reset, so that a partial export does not look complete.
//!
//! Writes are not interrupted. They are short, and the caller could not tell whether they had been applied.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use actix_web::body::{BodySize, BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::middleware::Next;
use actix_web::{Error, ResponseError as _};
use bytes::Bytes;
use tokio::sync::mpsc;
use tracing::debug;

use super::auth::Grant;
use crate::edge::socket_handle::SocketHandle;
use crate::runtime;

/// How long the server has to abort a revoked stream before its socket is shut down.
const ABORT_TIMEOUT: Duration = Duration::from_millis(500);

/// Middleware that serves a request for as long as `grant` is valid.
///
/// Inner middleware must not modify the request head: this function holds a clone of the request, and actix-web panics
/// if a shared request is modified.
///
/// # Errors
/// Propagates errors from the inner service.
pub(crate) async fn serve_until_revoked<B: MessageBody + 'static>(
    grant: Grant,
    request: ServiceRequest,
    next: Next<B>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let original = request.request().clone();
    let response = tokio::select! {
        biased;
        response = next.call(request) => response?.map_into_boxed_body(),
        problem = grant.revoked() => return Ok(ServiceResponse::new(original, problem.error_response())),
    };
    if response.response().body().size() != BodySize::Stream {
        return Ok(response);
    }
    let socket = original.conn_data::<Arc<SocketHandle>>().cloned();
    Ok(response.map_body(|_, body| BoxBody::new(RevocableBody::new(body, grant, socket))))
}

/// A streamed response body that fails when its grant is revoked.
struct RevocableBody {
    body: BoxBody,
    revoked: mpsc::Receiver<()>,
}

impl RevocableBody {
    /// Watches the grant in a separate task, because the server does not poll a body while its client is not reading.
    /// The task ends when the body is dropped.
    fn new(body: BoxBody, grant: Grant, socket: Option<Arc<SocketHandle>>) -> RevocableBody {
        let (sender, revoked) = mpsc::channel(1);
        runtime::spawn_here(async move {
            tokio::select! {
                biased;
                () = sender.closed() => {}
                () = abort_when_revoked(&grant, &sender, socket.as_deref()) => {}
            }
        });
        RevocableBody { body, revoked }
    }
}

async fn abort_when_revoked(grant: &Grant, body: &mpsc::Sender<()>, socket: Option<&SocketHandle>) {
    grant.revoked().await;
    // An HTTP/1.0 response has no end marker, so only a reset shows that it is incomplete.
    if let Some(Err(error)) = socket.map(SocketHandle::reset_on_close) {
        debug!(%error, "failed to configure socket");
    }
    if let (Ok(()), Some(socket)) = (body.send(()).await, socket) {
        tokio::time::sleep(ABORT_TIMEOUT).await;
        socket.shut();
    }
}

impl MessageBody for RevocableBody {
    type Error = Box<dyn std::error::Error>;

    fn size(&self) -> BodySize {
        self.body.size()
    }

    fn poll_next(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Option<Result<Bytes, Self::Error>>> {
        if self.revoked.poll_recv(task).is_ready() {
            return Poll::Ready(Some(Err("the API key was revoked".into())));
        }
        Pin::new(&mut self.body).poll_next(task)
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::future::poll_fn;

    use actix_web::body::BodyStream;
    use actix_web::http::header::{AUTHORIZATION, HeaderMap, HeaderValue};
    use futures_util::stream;
    use socket2::SockRef;
    use tokio::io::AsyncReadExt as _;
    use tokio::net::{TcpListener, TcpStream};
    use tokio::time::timeout;

    use super::*;
    use crate::config::{ApiKey, Role, Secret};
    use crate::edge::socket_handle::SocketHandles;
    use crate::http::middleware::auth::ApiKeys;

    const DEADLINE: Duration = Duration::from_secs(30);

    /// Returns an export that always has another row, and the key set that authorizes it.
    fn endless_export(socket: Option<Arc<SocketHandle>>) -> (RevocableBody, ApiKeys) {
        let keys = ApiKeys::new(vec![ApiKey { name: "crm".to_owned(), key: Secret::new("secret"), role: Role::Read }]);
        let mut headers = HeaderMap::new();
        headers.insert(AUTHORIZATION, HeaderValue::from_static("Bearer secret"));
        let rows = BodyStream::new(stream::repeat(Ok::<_, Infallible>(Bytes::from_static(b"row\n"))));
        (RevocableBody::new(BoxBody::new(rows), keys.grant(&headers, &[Role::Read]), socket), keys)
    }

    async fn next_is_row(body: &mut RevocableBody) -> bool {
        tokio::task::yield_now().await;
        poll_fn(|task| Pin::new(&mut *body).poll_next(task)).await.expect("the export never ends normally").is_ok()
    }

    #[tokio::test]
    async fn busy_export_fails_when_revoked() {
        let (mut body, keys) = endless_export(None);
        assert!(next_is_row(&mut body).await);
        keys.replace(Vec::new());
        timeout(DEADLINE, async { while next_is_row(&mut body).await {} }).await.expect("the export fails");
    }

    #[tokio::test]
    async fn stalled_export_loses_its_socket_when_revoked() {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (server, _) = listener.accept().await.unwrap();
        let socket = SocketHandles::new(1).second(&SockRef::from(&server)).unwrap().map(Arc::new);
        let (_never_polled, keys) = endless_export(socket);
        keys.replace(Vec::new());
        let mut byte = [0];
        assert_eq!(timeout(DEADLINE, client.read(&mut byte)).await.expect("the socket is shut down").unwrap(), 0);
    }
}
