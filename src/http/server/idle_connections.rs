//! Closes a worker's longest-idle HTTP connections before it reaches its socket limit. At the limit it would accept no
//! connection, not even a liveness probe's.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use actix_web::Error;
use actix_web::body::{BodySize, BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::middleware::Next;
use bytes::Bytes;
use metrics::counter;

use crate::runtime;
use crate::telemetry::names;
use crate::util::clock;

/// A connection that was active more recently may be in its TLS handshake, or about to send its request.
const IDLE_MIN_MS: u64 = 500;
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
const FREE_SOCKETS_MAX: usize = 64;

thread_local! {
    /// The token of the connection that is being polled. Actix polls handlers in their connection's task.
    static CURRENT: Cell<Option<RequestToken>> = const { Cell::new(None) };
}

/// A request holds a clone of its connection's token until its response has ended.
type RequestToken = Rc<()>;

/// The time of a connection's last activity in monotonic ms, and a number that makes it unique.
type IdleSince = (u64, u64);

/// The connections of one worker.
pub(super) struct IdleConnections {
    open_max: usize,
    /// Excludes the connections that were told to close.
    open_count: Cell<usize>,
    idle: RefCell<BTreeMap<IdleSince, Waker>>,
    next_number: Cell<u64>,
    is_checking: Cell<bool>,
}

impl IdleConnections {
    pub(super) fn new(sockets_max: usize) -> Rc<IdleConnections> {
        Rc::new(IdleConnections {
            open_max: sockets_max.saturating_sub((sockets_max / 16).clamp(1, FREE_SOCKETS_MAX)),
            open_count: Cell::new(0),
            idle: RefCell::default(),
            next_number: Cell::new(0),
            is_checking: Cell::new(false),
        })
    }

    /// Counts a new connection, and frees a socket for the next one.
    pub(super) fn open(self: &Rc<Self>) -> TrackedConnection {
        self.open_count.update(|count| count + 1);
        if !self.close_excess() && !self.is_checking.replace(true) {
            let connections = Rc::clone(self);
            runtime::spawn_local(async move {
                while !connections.close_excess() {
                    tokio::time::sleep(CHECK_INTERVAL).await;
                }
                connections.is_checking.set(false);
            });
        }
        TrackedConnection { connections: Rc::clone(self), token: Rc::default(), idle_since: None }
    }

    /// Returns whether enough sockets are free.
    fn close_excess(&self) -> bool {
        let mut idle = self.idle.borrow_mut();
        while self.open_count.get() > self.open_max {
            let Some(oldest) = idle.first_entry().filter(|oldest| oldest.key().0 + IDLE_MIN_MS <= clock::monotonic_ms()) else {
                return false;
            };
            oldest.remove().wake();
            self.open_count.update(|count| count - 1);
        }
        true
    }
}

/// One connection, which is counted until it is dropped.
pub(super) struct TrackedConnection {
    connections: Rc<IdleConnections>,
    token: RequestToken,
    idle_since: Option<IdleSince>,
}

impl TrackedConnection {
    /// Polls the connection's HTTP future. It ends early if the connection was told to close and is still idle.
    pub(super) fn poll<E>(&mut self, http: Pin<&mut dyn Future<Output = Result<(), E>>>, task: &mut Context<'_>) -> Poll<Result<(), E>> {
        let must_close = self.end_idling();
        CURRENT.set(Some(Rc::clone(&self.token)));
        let result = http.poll(task);
        CURRENT.set(None);
        if result.is_ready() || Rc::strong_count(&self.token) > 1 {
            return result;
        }
        if must_close {
            counter!(names::LIMITED_TOTAL, "limit" => "idle_http_connections").increment(1);
            return Poll::Ready(Ok(()));
        }
        let since = (clock::monotonic_ms(), self.connections.next_number.get());
        self.connections.next_number.update(|number| number + 1);
        self.connections.idle.borrow_mut().insert(since, task.waker().clone());
        self.idle_since = Some(since);
        Poll::Pending
    }

    /// Returns whether the connection was told to close. It then counts as open again, until it is dropped.
    fn end_idling(&mut self) -> bool {
        let must_close = self.idle_since.take().is_some_and(|since| self.connections.idle.borrow_mut().remove(&since).is_none());
        self.connections.open_count.update(|count| count + usize::from(must_close));
        must_close
    }
}

impl Drop for TrackedConnection {
    fn drop(&mut self) {
        self.end_idling();
        self.connections.open_count.update(|count| count - 1);
    }
}

/// Middleware that keeps a connection from counting as idle until the response's body has ended.
pub(super) async fn mark_busy<B: MessageBody + 'static>(
    request: ServiceRequest,
    next: Next<B>,
) -> Result<ServiceResponse<BusyBody>, Error> {
    let token = CURRENT.take();
    CURRENT.set(token.clone());
    Ok(next.call(request).await?.map_body(|_, body| BusyBody { body: body.boxed(), _token: token }))
}

pub(super) struct BusyBody {
    body: BoxBody,
    _token: Option<RequestToken>,
}

impl MessageBody for BusyBody {
    type Error = <BoxBody as MessageBody>::Error;

    fn size(&self) -> BodySize {
        self.body.size()
    }

    fn poll_next(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Option<Result<Bytes, Self::Error>>> {
        Pin::new(&mut self.body).poll_next(task)
    }
}
