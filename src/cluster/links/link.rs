//! An established link: three tasks on one authenticated connection. The link ends when any of them does.
//!
//! - The supervisor sends pings, detects timeouts and notifies watchers.
//! - The reader dispatches incoming messages.
//! - The writer drains the lanes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::io::AsyncWriteExt as _;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tracing::{error, info};

use super::close_reason::CloseReason;
use super::dispatch::dispatch;
use super::frame::{Header, Kind, Rest, index_of};
use super::inbox::Inbox;
use super::lanes::{Fragment, Lanes, Outgoing, WRITE_BYTES};
use super::meters::Meters;
use super::pending_requests::{PendingRequest, PendingRequests};
use super::rejection::LinkRejection;
use super::shared::LinkState;
use super::socket::{Duplex, Reading, Writing};
use crate::interfaces::network::LinkUp;
use crate::interfaces::peers::{Lane, PeerError, Service};
use crate::util::clock;

/// How often a reader checks whether a full service has capacity again.
const FULL_SERVICE_POLL: Duration = Duration::from_millis(5);

/// A link to one peer.
pub struct Link {
    pub up: LinkUp,
    pub lanes: Lanes,
    pub requests: Arc<PendingRequests>,
    pub meters: Meters,
    message_max_bytes: usize,
    /// When bytes last arrived, by [`clock::monotonic_ms`].
    last_received_ms: AtomicU64,
    /// The origin of ping timestamps.
    started: Instant,
    is_ended: AtomicBool,
    closing: watch::Sender<bool>,
    finished: watch::Sender<bool>,
}

impl Link {
    /// Creates a link. Start it with [`Link::run`].
    #[must_use]
    pub fn new(up: LinkUp, shared: &LinkState) -> Arc<Link> {
        let tuning = &shared.config.tuning;
        Arc::new(Link {
            lanes: Lanes::new(tuning.lane_limits()),
            requests: PendingRequests::new(tuning.asks_max),
            meters: Meters::new(&up.name),
            up,
            message_max_bytes: tuning.frame_max_bytes,
            last_received_ms: AtomicU64::new(clock::monotonic_ms()),
            started: clock::monotonic(),
            is_ended: AtomicBool::new(false),
            closing: watch::Sender::new(false),
            finished: watch::Sender::new(false),
        })
    }

    /// Whether the link has ended. Watchers may not have been notified yet.
    pub fn is_ended(&self) -> bool {
        self.is_ended.load(Ordering::Acquire)
    }

    /// Sends a one-way message.
    ///
    /// # Errors
    /// [`PeerError::NotSent`].
    pub(crate) fn send_message(&self, lane: Lane, service: Service, body: Bytes) -> Result<(), PeerError> {
        self.send(lane, Outgoing { kind: Kind::Message, service: service as u8, id: 0, body })
    }

    /// Sends a request.
    ///
    /// # Errors
    /// [`PeerError::NotSent`].
    pub(crate) fn send_request(&self, lane: Lane, service: Service, body: Bytes) -> Result<PendingRequest, PeerError> {
        let request = self.requests.begin().ok_or(PeerError::NotSent)?;
        self.send(lane, Outgoing { kind: Kind::Request, service: service as u8, id: request.id, body })?;
        Ok(request)
    }

    /// Queues a message.
    ///
    /// # Errors
    /// [`PeerError::NotSent`].
    pub fn send(&self, lane: Lane, message: Outgoing) -> Result<(), PeerError> {
        let len_bytes = message.body.len();
        if len_bytes > self.message_max_bytes {
            error!(node = %self.up.node, service = message.service, len_bytes, "message exceeds the link's size limit");
            return Err(PeerError::NotSent);
        }
        self.lanes.push(lane, message).map_err(|_| {
            self.meters.not_sent[index_of(lane)].increment(1);
            PeerError::NotSent
        })
    }

    /// Starts a graceful close: flushes the queues as far as time allows and sends a goodbye. Returns immediately.
    pub fn close(&self, why: Option<LinkRejection>) {
        let goodbye = Header::bare(Kind::Goodbye, why.map_or(0, |why| why as u64));
        if why.is_some() {
            // The peer must get the reason even if the queues cannot be flushed in time.
            self.lanes.push_control(goodbye);
        }
        self.lanes.close(goodbye);
        self.closing.send_replace(true);
    }

    /// Waits until the link has ended and all watchers have been notified.
    pub async fn finished(&self) {
        until_true(self.finished.subscribe()).await;
    }

    /// Records the round-trip time of a ping.
    pub fn pong(&self, id: u64) {
        let took = self.age().saturating_sub(Duration::from_micros(id));
        self.meters.round_trip.record(took.as_secs_f64());
    }

    fn age(&self) -> Duration {
        clock::monotonic().saturating_duration_since(self.started)
    }

    /// Runs the link until it ends.
    pub async fn run(self: Arc<Link>, shared: Arc<LinkState>, stream: Box<dyn Duplex>) {
        info!(node = %self.up.node, name = %self.up.name, link = self.up.link, "link up");
        self.meters.came_up();
        shared.notify_up(&self.up);
        let (reading, writing) = stream.halves();
        let mut tasks = JoinSet::new();
        tasks.spawn(read(Arc::clone(&self), Arc::clone(&shared), reading));
        tasks.spawn(write(Arc::clone(&self), writing));
        let close_reason = tokio::select! {
            ended = tasks.join_next() => CloseReason::of(ended),
            () = self.ping_until_silent(&shared) => CloseReason::Silent,
            () = until_true(self.closing.subscribe()) => {
                let flush = Duration::from_millis(shared.config.tuning.flush_ms);
                let _ = tokio::time::timeout(flush, tasks.join_next()).await;
                CloseReason::Requested
            }
        };
        // Stop accepting and dispatching messages, and fail pending requests.
        self.is_ended.store(true, Ordering::Release);
        self.lanes.clear();
        self.requests.end();
        tasks.shutdown().await;
        self.meters.went_down();
        close_reason.report(&self.up, &shared);
        shared.notify_down(&self);
        self.finished.send_replace(true);
    }

    /// Sends pings. Returns when nothing has been received for `silent_ms`.
    ///
    /// The silence is counted in ping intervals. A stall of this node, during which data may be waiting unread, thus
    /// counts as one interval.
    async fn ping_until_silent(&self, shared: &LinkState) {
        let tuning = &shared.config.tuning;
        let mut silent_ms = 0;
        while silent_ms < tuning.silent_ms {
            let sent_at = u64::try_from(self.age().as_micros()).unwrap_or(u64::MAX);
            self.lanes.push_control(Header::bare(Kind::Ping, sent_at));
            self.meters.show_queues(self.lanes.queued_bytes());
            let received_before_ms = self.last_received_ms.load(Ordering::Relaxed);
            tokio::time::sleep(Duration::from_millis(tuning.ping_ms)).await;
            let is_silent = self.last_received_ms.load(Ordering::Relaxed) == received_before_ms;
            silent_ms = if is_silent { silent_ms + tuning.ping_ms } else { 0 };
        }
    }
}

/// Waits for `true`. The sender is a field of the link, so it outlives the wait.
async fn until_true(mut receiver: watch::Receiver<bool>) {
    let _ = receiver.wait_for(|value| *value).await;
}

async fn read(link: Arc<Link>, shared: Arc<LinkState>, reading: Reading) -> CloseReason {
    let mut inbox = Inbox::new(reading, link.message_max_bytes);
    loop {
        match inbox.next(&link.last_received_ms).await {
            Ok(message) => {
                while shared.services.of_number(message.service).is_some_and(|serve| serve.is_full(link.up.node)) {
                    tokio::time::sleep(FULL_SERVICE_POLL).await;
                }
                if let Err(close_reason) = dispatch(&link, &shared, message) {
                    return close_reason;
                }
            }
            Err(error) => return CloseReason::Broken(error),
        }
    }
}

async fn write(link: Arc<Link>, mut writing: Writing) -> CloseReason {
    let mut fragments: Vec<Fragment> = Vec::new();
    let mut bytes = Vec::with_capacity(WRITE_BYTES);
    while link.lanes.next_write(&mut fragments).await {
        for fragment in fragments.drain(..) {
            fragment.header.write(&fragment.bytes, &mut bytes);
            count(&link, &fragment);
        }
        if let Err(error) = send(&mut writing, &bytes).await {
            return CloseReason::Broken(error.into());
        }
        bytes.clear();
    }
    // The peer may have closed first.
    let _ = writing.shutdown().await;
    CloseReason::Requested
}

async fn send(writing: &mut Writing, bytes: &[u8]) -> std::io::Result<()> {
    writing.write_all(bytes).await?;
    writing.flush().await
}

fn count(link: &Link, fragment: &Fragment) {
    let meters = &link.meters.out[index_of(fragment.header.lane)];
    meters.bytes.increment(u64::try_from(fragment.bytes.len()).unwrap_or(u64::MAX));
    if fragment.header.rest == Rest::None {
        meters.messages.increment(1);
    }
}
