//! The HTTP server: actix-web on a thread of its own, with bounds on everything that a client can draw out. Knows no route; those are handed in.

pub mod socket;
pub mod tls;
pub(super) mod connection_slot;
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
use self::tls::Certificate;
use self::upgrade::{Shared, Upgrades};
use super::middleware::deadline::bound_body;
use super::middleware::exchange::{ExchangeSettings, exchange};
use super::middleware::measure::measure;
use super::problem;

/// A small buffer, so that a client that reads slowly is noticed early; an answer may be larger.
const WRITE_BUFFER_BYTES: usize = 8 * 1024;
/// After the last answer of a connection whose client still sends, what is left of it goes after this time.
const DISCONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// TLS handshakes of one worker that may be under way at once: a storm of reconnects must get through.
const HANDSHAKES_MAX: usize = 1_024;
/// How long a stopping server waits for answers that are under way, in seconds. Clients have gone before.
const STOP_TIMEOUT_SECS: u64 = 1;

/// How the server listens and what it puts up with.
pub struct Settings {
    /// Connections that may wait to be accepted.
    pub backlog: u32,
    pub tls: Option<Arc<Certificate>>,
    /// Threads; 0: one for each core.
    pub workers: usize,
    /// Most connections of all kinds. Further ones wait to be accepted.
    pub sockets_max: usize,
    /// The time in which the head of a request must have come.
    pub header_timeout: Duration,
    /// The time in which its body must have come.
    pub body_timeout: Duration,
    pub keep_alive: Duration,
    pub manners: ExchangeSettings,
}

/// What is served.
pub struct Site<R, C> {
    routes: R,
    on_connect: C,
}

impl<R, C> Site<R, C>
where
    R: Fn(&mut web::ServiceConfig) + Clone + Send + 'static,
    C: Fn(&dyn Any, &mut Extensions) + Send + Sync + 'static,
{
    /// `routes` is called once on each worker's thread, inside its arbiter, before that worker serves anything; `on_connect` with each new connection.
    pub fn new(routes: R, on_connect: C) -> Self {
        Site { routes, on_connect }
    }
}

/// Why there is no server.
#[derive(Debug, thiserror::Error)]
pub enum ServerError {
    #[error("can't listen on {listen}: {error}; hint: another process may listen there; http.listen names the address")]
    Bind { listen: SocketAddr, error: io::Error },
    #[error("the http server can't start: {0}")]
    Start(#[from] io::Error),
    #[error("the http server's thread has ended")]
    Thread,
}

/// A server that runs.
pub struct Server {
    address: SocketAddr,
    handle: ServerHandle,
    thread: JoinHandle<()>,
    has_ended: watch::Receiver<bool>,
}

/// Takes the address, and does not listen there yet. Whoever comes is refused at once: a node may wait for others for long before it serves.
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
    // Until somebody listens there, an address that is shared could go to another process. But a restarted node must not wait for what is left of its own connections.
    bound(false).or_else(|_| bound(true)).map_err(|error| ServerError::Bind { listen, error })
}

/// From now on connections wait to be accepted.
fn listen(listener: &TcpListener, backlog: u32) -> Result<(), ServerError> {
    let socket = SockRef::from(listener);
    // Each connection has this from the listener: what is left of them must not be in the way of the next start.
    let listening = socket.set_reuse_address(true).and_then(|()| socket.listen(i32::try_from(backlog).unwrap_or(i32::MAX)));
    let address = listener.local_addr()?;
    listening.map_err(|error| ServerError::Bind { listen: address, error })
}

impl Server {
    /// Starts to serve, on threads of its own.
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
            // The workers make their arbiters in this system; it ends with the server.
            actix_rt::System::new().block_on(async move {
                match build(listener, settings, site) {
                    Ok(server) => {
                        let _ = started_sender.send(Ok(server.handle()));
                        if let Err(error) = server.await {
                            tracing::error!(%error, "the http server failed");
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

    /// The address that it listens on; the real port, where the configured one was 0.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Turns true when the server has ended, by itself or because it was stopped.
    #[must_use]
    pub fn has_ended(&self) -> watch::Receiver<bool> {
        self.has_ended.clone()
    }

    /// Accepts no connection from now on.
    pub async fn pause(&self) {
        self.handle.pause().await;
    }

    /// Lets answers that are under way end, for a second at most, and stops.
    pub async fn stop(self) {
        self.handle.stop(true).await;
        let mut has_ended = self.has_ended;
        // An error means that the thread is gone, which is what is waited for.
        let _ = has_ended.wait_for(|has_ended| *has_ended).await;
        if self.thread.join().is_err() {
            tracing::error!("the http server's thread panicked");
        }
    }
}

/// Says that the thread has ended, also when it panics.
struct ThreadEnd(watch::Sender<bool>);

impl Drop for ThreadEnd {
    fn drop(&mut self) {
        self.0.send_replace(true);
    }
}

/// Makes the server, which runs once it is awaited.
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
    // It counts for the process; only handshakes under way take a place.
    max_concurrent_tls_connect(HANDSHAKES_MAX);
    let (body_timeout, header_timeout, keep_alive) = (settings.body_timeout, settings.header_timeout, settings.keep_alive);
    let manners = Arc::new(settings.manners);
    let app = move || {
        let manners = Arc::clone(&manners);
        let exchange = from_fn(move |request, next| {
            let manners = Arc::clone(&manners);
            async move { exchange(&manners, request, next).await }
        });
        let bound_body = from_fn(move |request, next| bound_body(body_timeout, request, next));
        // The last one wrapped is the first one called.
        let app = App::new().wrap(exchange).wrap(bound_body).wrap(from_fn(measure));
        let app = app.configure(routes.clone()).default_service(web::to(problem::no_route));
        Shared::new(map_config(app.into_factory(), |()| AppConfig::default()))
    };
    let builder = actix_server::Server::build()
        .disable_signals()
        .shutdown_timeout(STOP_TIMEOUT_SECS)
        .workers(workers)
        // It counts for each worker; connections go to the workers in turn.
        .max_concurrent_connections((settings.sockets_max / workers).max(1));
    let builder = match settings.tls {
        Some(certificate) => {
            let mut tls = certificate.server_config();
            tls.alpn_protocols = vec![b"http/1.1".to_vec()];
            let service = move || {
                let (app, on_connect) = (app(), Arc::clone(&on_connect));
                let http = http(header_timeout, keep_alive).on_connect_ext(move |io: &TlsStream<TcpStream>, data| on_connect(io, data));
                SlotService(http.upgrade(Upgrades::new(app.clone())).h1(app).rustls_0_23(tls.clone()))
            };
            builder.listen("https", listener, service)?
        }
        None => {
            let service = move || {
                let (app, on_connect) = (app(), Arc::clone(&on_connect));
                let http = http(header_timeout, keep_alive).on_connect_ext(move |io: &TcpStream, data| on_connect(io, data));
                SlotService(http.upgrade(Upgrades::new(app.clone())).h1(app).tcp())
            };
            builder.listen("http", listener, service)?
        }
    };
    Ok(builder.run())
}

/// HTTP/1.1, over whatever kind of socket.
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
        // A client that closed its side is gone. Else one of a stream, which never writes, would be noticed at the second heartbeat only.
        .h1_allow_half_closed(false)
        .keep_alive(keep_alive)
        .h1_write_buffer_size(WRITE_BUFFER_BYTES)
        .tcp_nodelay(true)
}

#[cfg(test)]
mod tests;
