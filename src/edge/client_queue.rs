//! A connection's bounded output queue and liveness state, shared by its writer, its session and the sweep.
//!
//! The writer (a WebSocket actor or an event stream) is the only consumer. Producers may run on any thread and never
//! wait.

use bytestring::ByteString;
use futures_util::task::AtomicWaker;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use super::socket_handle::SocketHandle;
use crate::ledger::model::ids::ConnectionId;
use crate::ledger::model::time::Millis;
use crate::protocol::batch::Batch;
use crate::protocol::code::Code;
use crate::protocol::rejection::Rejection;
use crate::session::edge::outbox::{Ending, Outbox, OutboxError, Queued};
use crate::session::limits::Limits;
use crate::util::clock;

/// Batches are combined into frames of about this size.
const FRAME_BYTES: usize = 32 * 1024;
/// Time that a client needs to send its hello after connecting. Any further time counts as transit delay.
const HELLO_GRACE_MS: u64 = 200;
/// Number of silent heartbeat intervals after which a client counts as gone.
const SILENT_HEARTBEATS: u64 = 2;

/// A connection's transport.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    WebSocket,
    Stream,
}

impl Kind {
    /// Returns the metric label.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Kind::WebSocket => "websocket",
            Kind::Stream => "stream",
        }
    }
}

/// The shared state of one connection. Times are monotonic ms, except `expires_at_ms`.
pub struct ClientQueue {
    pub id: ConnectionId,
    pub kind: Kind,
    limits: Arc<Limits>,
    handle: Option<Arc<SocketHandle>>,
    queue: Mutex<Queue>,
    waker: AtomicWaker,
    opened_at_ms: u64,
    last_activity_ms: AtomicU64,
    pinged_at_ms: AtomicU64,
    /// The token's expiry by the wall clock, or `u64::MAX` if unknown.
    expires_at_ms: AtomicU64,
    has_hello: AtomicBool,
    /// The session is waiting for any input after a probe.
    is_probed: AtomicBool,
    is_cut: AtomicBool,
}

#[derive(Default)]
struct Queue {
    batches: VecDeque<Batch>,
    messages_count: usize,
    bytes: usize,
    /// The response to the hello has been queued.
    is_welcomed: bool,
    /// Messages held back until then, because nothing may precede that response.
    held: Batch,
    is_ping_pending: bool,
    end: End,
}

#[derive(Default)]
enum End {
    #[default]
    Open,
    /// To be sent once the queue is empty. Includes the time at which closing began.
    Closing(Box<Ending>, u64),
    /// The close was sent. Holds the time at which closing began.
    Sent(u64),
}

/// The writer's next action.
pub enum Outgoing {
    Frame(ByteString),
    Ping,
    /// Close the connection as its transport requires. No frames follow.
    End(Box<Ending>),
    /// Drop the connection immediately.
    Cut,
}

/// The action that the sweep must take for a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Due {
    Ping,
    HelloTimeout,
    TokenExpired,
    Silent,
    Cut,
}

impl ClientQueue {
    #[must_use]
    pub fn new(id: ConnectionId, kind: Kind, handle: Option<Arc<SocketHandle>>, limits: Arc<Limits>) -> ClientQueue {
        let now_ms = clock::monotonic_ms();
        ClientQueue {
            id,
            kind,
            limits,
            handle,
            queue: Mutex::default(),
            waker: AtomicWaker::new(),
            opened_at_ms: now_ms,
            last_activity_ms: AtomicU64::new(now_ms),
            pinged_at_ms: AtomicU64::new(now_ms),
            expires_at_ms: AtomicU64::new(u64::MAX),
            has_hello: AtomicBool::new(false),
            is_probed: AtomicBool::new(false),
            is_cut: AtomicBool::new(false),
        }
    }

    /// Returns a lower bound on the transit delay of a hello that arrives now. If the client has already closed its
    /// side, it may have reconnected up to a lease ago.
    #[must_use]
    pub(crate) fn hello_waited(&self, now_ms: u64) -> Millis {
        if self.handle.as_ref().is_some_and(|socket| socket.is_left()) {
            return Millis(self.limits.lease_ms);
        }
        Millis(self.age_ms(now_ms).saturating_sub(HELLO_GRACE_MS))
    }

    pub(super) fn age_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub(self.opened_at_ms)
    }

    /// Records activity from the client.
    pub fn heard(&self) {
        self.last_activity_ms.store(clock::monotonic_ms(), Relaxed);
    }

    /// Ends the current probe. Returns whether there was one.
    pub(super) fn take_probe(&self) -> bool {
        self.is_probed.swap(false, Relaxed)
    }

    /// Stops the hello timeout, because the hello is valid or its token's key is being fetched.
    pub fn greeted(&self) {
        self.has_hello.store(true, Relaxed);
    }

    pub(super) fn has_hello(&self) -> bool {
        self.has_hello.load(Relaxed)
    }

    #[must_use]
    pub fn is_closing(&self) -> bool {
        !matches!(self.queue().end, End::Open)
    }

    /// Polls for the next output. Only one task may call this.
    pub fn poll_next(&self, task: &mut Context<'_>) -> Poll<Outgoing> {
        self.waker.register(task.waker());
        if self.is_cut.load(Relaxed) {
            return Poll::Ready(Outgoing::Cut);
        }
        let mut queue = self.queue();
        if let Some(frame) = queue.take_frame() {
            return Poll::Ready(Outgoing::Frame(frame));
        }
        match std::mem::take(&mut queue.end) {
            End::Closing(ending, since_ms) => {
                queue.end = End::Sent(since_ms);
                Poll::Ready(Outgoing::End(ending))
            }
            other => {
                queue.end = other;
                if std::mem::take(&mut queue.is_ping_pending) { Poll::Ready(Outgoing::Ping) } else { Poll::Pending }
            }
        }
    }

    /// Schedules the writer to run again after the available input has been read.
    pub fn wake(&self) {
        self.waker.wake();
    }

    /// Returns the action that is due, if any.
    #[must_use]
    pub fn due(&self, now_ms: u64, wall_ms: u64) -> Option<Due> {
        let silent_ms = now_ms.saturating_sub(self.last_activity_ms.load(Relaxed));
        match self.queue().end {
            End::Closing(_, since_ms) | End::Sent(since_ms) => {
                return (now_ms.saturating_sub(since_ms) >= self.limits.close_timeout_ms).then_some(Due::Cut);
            }
            End::Open => {}
        }
        if !self.has_hello() {
            let is_late = self.age_ms(now_ms) >= self.limits.hello_timeout_ms;
            return is_late.then_some(Due::HelloTimeout);
        }
        if self.expires_at_ms.load(Relaxed) <= wall_ms {
            return Some(Due::TokenExpired);
        }
        // A stream client cannot respond to pings. The kernel reports when it is gone.
        if self.kind == Kind::WebSocket && silent_ms >= SILENT_HEARTBEATS * self.limits.heartbeat_ms {
            return Some(Due::Silent);
        }
        let since_ping_ms = now_ms.saturating_sub(self.pinged_at_ms.load(Relaxed));
        (since_ping_ms >= self.limits.heartbeat_ms).then_some(Due::Ping)
    }

    /// Performs a due action.
    pub(crate) fn attend(&self, due: Due, now_ms: u64) {
        match due {
            Due::Ping => {
                self.pinged_at_ms.store(now_ms, Relaxed);
                self.queue().is_ping_pending = true;
                self.waker.wake();
            }
            Due::HelloTimeout => self.close(Ending::refused(&Rejection::new(Code::HelloTimeout, "timed out waiting for a hello"))),
            Due::TokenExpired => {
                self.close(Ending::refused(&Rejection::new(Code::TokenExpired, "the token has expired; hint: get a new one")))
            }
            Due::Silent => self.close(Ending::silent()),
            Due::Cut => self.cut(),
        }
    }

    /// Handles the client's Close frame. If the server's Close was already sent, drops the connection immediately.
    /// Otherwise the HTTP server would keep reading for a second, and a browser would report the close that much later.
    pub fn closed_by_client(&self) {
        if matches!(self.queue().end, End::Sent(_)) {
            self.cut();
        }
    }

    /// Closes the connection immediately, even if its task is stalled.
    pub fn cut(&self) {
        self.is_cut.store(true, Relaxed);
        if let Some(handle) = &self.handle {
            handle.shut();
        }
        self.waker.wake();
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Outbox for ClientQueue {
    fn try_send(&self, mut batches: Vec<Batch>) -> Result<(), OutboxError> {
        if batches.is_empty() {
            return Ok(());
        }
        let mut queue = self.queue();
        if !matches!(queue.end, End::Open) {
            return Err(OutboxError::Closed);
        }
        let messages_count: usize = batches.iter().map(Batch::count).sum();
        let bytes: usize = batches.iter().map(Batch::len_bytes).sum();
        let is_over_limit =
            queue.messages_count + messages_count > self.limits.outbox_messages_max || queue.bytes + bytes > self.limits.outbox_bytes_max;
        // A single step always fits into an empty queue. Its size is limited by the hello and by the ledger's per-user
        // limits. Rejecting it would fail the client again on every reconnect.
        if is_over_limit && queue.messages_count > 0 {
            return Err(OutboxError::Full);
        }
        queue.is_welcomed = true;
        let held = std::mem::take(&mut queue.held);
        batches.extend(Some(held).filter(|held| !held.is_empty()));
        batches.into_iter().for_each(|batch| queue.push(batch));
        drop(queue);
        self.waker.wake();
        Ok(())
    }

    fn answer(&self, responses: Batch) -> Result<(), OutboxError> {
        let mut queue = self.queue();
        if queue.is_welcomed || !matches!(queue.end, End::Open) {
            drop(queue);
            return self.try_send(vec![responses]);
        }
        if queue.held.count() + responses.count() > self.limits.outbox_messages_max {
            return Err(OutboxError::Full);
        }
        queue.held.append(&responses);
        Ok(())
    }

    fn close(&self, mut ending: Ending) {
        let mut queue = self.queue();
        if !matches!(queue.end, End::Open) {
            return;
        }
        if ending.queued == Queued::Dropped {
            queue.batches = VecDeque::new();
            (queue.messages_count, queue.bytes) = (0, 0);
        }
        if let Some(last) = ending.last.take() {
            queue.push(last);
        }
        queue.end = End::Closing(Box::new(ending), clock::monotonic_ms());
        drop(queue);
        self.waker.wake();
    }

    fn renew(&self, expires_at_ms: u64) {
        self.expires_at_ms.store(expires_at_ms, Relaxed);
    }

    fn probe(&self) -> bool {
        let can_respond = self.kind == Kind::WebSocket;
        if can_respond && !self.is_probed.swap(true, Relaxed) {
            self.attend(Due::Ping, clock::monotonic_ms());
        }
        can_respond
    }
}

impl Queue {
    fn push(&mut self, mut batch: Batch) {
        batch.fit();
        self.messages_count += batch.count();
        self.bytes += batch.len_bytes();
        self.batches.push_back(batch);
    }

    /// Combines the next batches into one frame.
    fn take_frame(&mut self) -> Option<ByteString> {
        let mut frame = self.take_batch()?;
        while self.batches.front().is_some_and(|next| frame.len_bytes() + next.len_bytes() <= FRAME_BYTES) {
            let next = self.take_batch().expect("the queue is not empty");
            frame.append(&next);
        }
        if self.batches.is_empty() {
            // Free the buffer so that an idle connection holds no memory for it.
            self.batches = VecDeque::new();
        }
        Some(frame.into_text())
    }

    fn take_batch(&mut self) -> Option<Batch> {
        let batch = self.batches.pop_front()?;
        self.messages_count -= batch.count();
        self.bytes -= batch.len_bytes();
        Some(batch)
    }
}

#[cfg(test)]
mod tests;
