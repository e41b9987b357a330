//! The HTTP server: actix-web on its own threads, with limits and timeouts on everything that a client can hold open.
//!
//! Start with [`Server::start`]. The caller supplies the routes as a [`Site`]. The `upgrade`, `takeover` and
//! `connection_slot` modules move WebSocket connections out of the HTTP stack to save memory.

pub mod socket;
pub(crate) mod tls;
pub(super) mod connection_slot;
mod idle_connections;
pub(super) mod takeover;
pub(super) mod upgrade;

use std::any::Any;
use std::fmt::Debug;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use actix_http::body::BoxBody;
use actix_http::h1::{ExpectHandler, UpgradeHandler};
use actix_http::{HttpServiceBuilder, Request, Response};
use actix_service::{IntoServiceFactory as _, Service, ServiceFactory, map_config};
use actix_tls::accept::max_concurrent_tls_connect;
use actix_tls::accept::rustls_0_23::TlsStream;
use actix_web::dev::{AppConfig, Extensions, ServerHandle};
use actix_web::middleware::from_fn;
use actix_web::rt::net::TcpStream;
use actix_web::{App, web};
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use tokio::sync::{oneshot, watch};

use self::connection_slot::SlotService;
use self::idle_connections::{IdleConnections, mark_busy};
use self::tls::Certificate;
use self::upgrade::{Shared, Upgrades};
use super::middleware::deadline::bound_body;
use super::middleware::exchange::{ExchangeSettings, exchange};
use super::middleware::measure::measure;
use super::problem;

/// Kept small so that slow readers are detected early. Responses can be larger.
const WRITE_BUFFER_BYTES: usize = 8 * 1024;
/// How long a connection lingers after its last response while the client is still sending.
const DISCONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Concurrent TLS handshakes per worker. Must be high enough for a reconnect storm.
const HANDSHAKES_MAX: usize = 1_024;
/// How long shutdown waits for in-flight responses. Client connections have been drained by then.
const STOP_TIMEOUT_SECS: u64 = 1;

/// Listener settings and timeouts.
pub struct Settings {
    /// Length of the accept queue.
    pub backlog: u32,
    pub tls: Option<Arc<Certificate>>,
    /// Number of worker threads, or 0 for one per core.
    pub workers: usize,
    /// Maximum connections of all kinds. Idle ones are closed near it, and further ones wait in the accept queue.
    pub sockets_max: usize,
    /// Deadline for receiving the request headers.
    pub header_timeout: Duration,
    /// Deadline for receiving the request body.
    pub body_timeout: Duration,
    pub keep_alive: Duration,
    pub manners: ExchangeSettings,
}

/// The routes to serve and the hook for new connections.
pub struct Site<R, C> {
    routes: R,
    on_connect: C,
}

impl<R, C> Site<R, C>
where
    R: Fn(&mut web::ServiceConfig) + Clone + Send + 'static,
    C: Fn(&dyn Any, &mut Extensions) + Send + Sync + 'static,
{
    /// Creates a site. `routes` is called once on each worker thread, inside its arbiter, before the worker serves
    /// requests. `on_connect` is called for each new connection.
    pub fn new(routes: R, on_connect: C) -> Self {
        Site { routes, on_connect }
    }
}

/// An error starting the server.
#[derive(Debug, thiserror::Error)]
pub enum ServerError {
    #[error("cannot listen on {listen}: {error}; hint: check whether another process uses the address, or change http.listen")]
    Bind { listen: SocketAddr, error: io::Error },
    #[error("cannot start the http server: {0}")]
    Start(#[from] io::Error),
    #[error("the http server thread exited")]
    Thread,
}

/// A running server.
pub struct Server {
    address: SocketAddr,
    handle: ServerHandle,
    thread: JoinHandle<()>,
    has_ended: watch::Receiver<bool>,
}

/// Binds the address without listening. A node can wait a long time for its peers before it serves, and until then
/// connection attempts should fail immediately.
///
/// # Errors
/// [`ServerError::Bind`].
pub fn bind(listen: SocketAddr) -> Result<TcpListener, ServerError> {
    let bound = |is_shared| -> io::Result<TcpListener> {
        let socket = Socket::new(Domain::for_address(listen), Type::STREAM, Some(Protocol::TCP))?;
        socket.set_reuse_address(is_shared)?;
        socket.bind(&listen.into())?;
        Ok(TcpListener::from(socket))
    };
    // Try without `SO_REUSEADDR` first, because it lets another process bind the address until this one listens. Fall
    // back to it so that a restarted node need not wait for its old connections to time out.
    bound(false).or_else(|_| bound(true)).map_err(|error| ServerError::Bind { listen, error })
}

/// Starts listening.
fn listen(listener: &TcpListener, backlog: u32) -> Result<(), ServerError> {
    let socket = SockRef::from(listener);
    // Accepted sockets inherit `SO_REUSEADDR`, so lingering connections do not block the next start.
    let listening = socket.set_reuse_address(true).and_then(|()| socket.listen(i32::try_from(backlog).unwrap_or(i32::MAX)));
    let address = listener.local_addr()?;
    listening.map_err(|error| ServerError::Bind { listen: address, error })
}

impl Server {
    /// Starts the server on its own threads.
    ///
    /// # Errors
    /// [`ServerError`].
    pub async fn start<R, C>(listener: TcpListener, settings: Settings, site: Site<R, C>) -> Result<Server, ServerError>
    where
        R: Fn(&mut web::ServiceConfig) + Clone + Send + 'static,
        C: Fn(&dyn Any, &mut Extensions) + Send + Sync + 'static,
    {
        let address = listener.local_addr()?;
        let (started_sender, started) = oneshot::channel();
        let (ended_sender, has_ended) = watch::channel(false);
        let thread = std::thread::Builder::new().name("http".to_owned()).spawn(move || {
            let ended = ThreadEnd(ended_sender);
            // The workers create their arbiters in this system, which ends with the server.
            actix_rt::System::new().block_on(async move {
                match build(listener, settings, site) {
                    Ok(server) => {
                        let _ = started_sender.send(Ok(server.handle()));
                        if let Err(error) = server.await {
                            tracing::error!(%error, "http server failed");
                        }
                    }
                    Err(error) => {
                        let _ = started_sender.send(Err(error));
                    }
                }
            });
            drop(ended);
        })?;
        let handle = started.await.map_err(|_| ServerError::Thread)??;
        Ok(Server { address, handle, thread, has_ended })
    }

    /// Returns the listening address, with the actual port if the configured port was 0.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns a flag that becomes `true` when the server exits for any reason.
    #[must_use]
    pub fn has_ended(&self) -> watch::Receiver<bool> {
        self.has_ended.clone()
    }

    /// Stops accepting connections.
    pub async fn pause(&self) {
        self.handle.pause().await;
    }

    /// Stops the server, waiting up to one second for in-flight responses.
    pub async fn stop(self) {
        self.handle.stop(true).await;
        let mut has_ended = self.has_ended;
        // An error also means that the thread has exited.
        let _ = has_ended.wait_for(|has_ended| *has_ended).await;
        if self.thread.join().is_err() {
            tracing::error!("http server thread panicked");
        }
    }
}

/// Signals on drop that the thread has exited, even after a panic.
struct ThreadEnd(watch::Sender<bool>);

impl Drop for ThreadEnd {
    fn drop(&mut self) {
        self.0.send_replace(true);
    }
}

/// Builds the server. It runs when awaited.
pub(super) fn build<R, C>(listener: TcpListener, settings: Settings, site: Site<R, C>) -> Result<actix_web::dev::Server, ServerError>
where
    R: Fn(&mut web::ServiceConfig) + Clone + Send + 'static,
    C: Fn(&dyn Any, &mut Extensions) + Send + Sync + 'static,
{
    listen(&listener, settings.backlog)?;
    let Site { routes, on_connect } = site;
    let on_connect = Arc::new(on_connect);
    let cores = || std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let workers = if settings.workers > 0 { settings.workers } else { cores() };
    // This setting is process-wide and only counts handshakes in progress.
    max_concurrent_tls_connect(HANDSHAKES_MAX);
    let (body_timeout, header_timeout, keep_alive) = (settings.body_timeout, settings.header_timeout, settings.keep_alive);
    let exchange_settings = Arc::new(settings.manners);
    let app = move || {
        let exchange_settings = Arc::clone(&exchange_settings);
        let exchange = from_fn(move |request, next| {
            let exchange_settings = Arc::clone(&exchange_settings);
            async move { exchange(&exchange_settings, request, next).await }
        });
        let bound_body = from_fn(move |request, next| bound_body(body_timeout, request, next));
        // The last middleware added runs first.
        let app = App::new().wrap(exchange).wrap(bound_body).wrap(from_fn(mark_busy)).wrap(from_fn(measure));
        let app = app.configure(routes.clone()).default_service(web::to(problem::no_route));
        Shared::new(map_config(app.into_factory(), |()| AppConfig::default()))
    };
    // Connections are distributed round-robin.
    let sockets_per_worker = (settings.sockets_max / workers).max(1);
    let builder = actix_server::Server::build()
        .disable_signals()
        .shutdown_timeout(STOP_TIMEOUT_SECS)
        .workers(workers)
        .max_concurrent_connections(sockets_per_worker);
    let builder = match settings.tls {
        Some(certificate) => {
            let mut tls = certificate.server_config();
            tls.alpn_protocols = vec![b"http/1.1".to_vec()];
            let service = move || {
                let (app, on_connect) = (app(), Arc::clone(&on_connect));
                let http = http(header_timeout, keep_alive).on_connect_ext(move |io: &TlsStream<TcpStream>, data| on_connect(io, data));
                SlotService(
                    http.upgrade(Upgrades::new(app.clone())).h1(app).rustls_0_23(tls.clone()),
                    IdleConnections::new(sockets_per_worker),
                )
            };
            builder.listen("https", listener, service)?
        }
        None => {
            let service = move || {
                let (app, on_connect) = (app(), Arc::clone(&on_connect));
                let http = http(header_timeout, keep_alive).on_connect_ext(move |io: &TcpStream, data| on_connect(io, data));
                SlotService(http.upgrade(Upgrades::new(app.clone())).h1(app).tcp(), IdleConnections::new(sockets_per_worker))
            };
            builder.listen("http", listener, service)?
        }
    };
    Ok(builder.run())
}

/// Configures HTTP/1.1 for any socket type.
fn http<T, S>(header_timeout: Duration, keep_alive: Duration) -> HttpServiceBuilder<T, S, ExpectHandler, UpgradeHandler>
where
    S: ServiceFactory<Request, Config = ()>,
    S::Error: Into<Response<BoxBody>> + 'static,
    S::InitError: Debug,
    <S::Service as Service<Request>>::Future: 'static,
{
    HttpServiceBuilder::default()
        .client_request_timeout(header_timeout)
        .client_disconnect_timeout(DISCONNECT_TIMEOUT)
        // Treat a half-closed connection as closed. Otherwise a stream client, which never writes, would only be
        // detected as gone at the second heartbeat.
        .h1_allow_half_closed(false)
        .keep_alive(keep_alive)
        .h1_write_buffer_size(WRITE_BUFFER_BYTES)
        .tcp_nodelay(true)
}

#[cfg(test)]
mod tests;
