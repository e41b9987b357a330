//! The send queues of one link, and the scheduling of fragments into writes.
//!
//! A write holds about 256 KiB and is filled in priority order: control frames, Raft, sessions, snapshots. To prevent
//! starvation, a lane that was left out of eight writes sends one fragment first. The snapshot lane also waits for its
//! [`Window`].
//!
//! Each lane has a bounded queue. The snapshot lane has a second one for large responses, because a page of outcomes
//! takes seconds on a narrow link, and a commit may be waiting for the backlog behind it. While both queues have data,
//! large responses get about one fragment in four.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use tokio::sync::Notify;

use super::config::LaneLimit;
use super::frame::{FRAGMENT_MAX_BYTES, HEADER_BYTES, Header, Kind, Rest, index_of};
use super::window::Window;
use crate::interfaces::peers::Lane;
use crate::util::clock;

/// Target size of one write. The last fragment may exceed it.
pub(crate) const WRITE_BYTES: usize = 256 * 1024;
/// Number of writes that a lane may be left out of before it goes first.
const STARVED_WRITES: u32 = 8;
/// Number of fragments on the snapshot lane that may overtake a large response before it sends one.
const OVERTAKING_FRAGMENTS: usize = 3;
/// The index of the queue for large responses, which follows those of the lanes.
const LARGE_RESPONSES: usize = 3;
/// Maximum queued control frames.
const CONTROL_MAX: usize = 64;

/// A message to send.
#[derive(Clone)]
pub struct Outgoing {
    pub kind: Kind,
    pub service: u8,
    pub id: u64,
    pub body: Bytes,
}

/// A fragment to send.
pub(crate) struct Fragment {
    pub header: Header,
    pub bytes: Bytes,
}

/// The lane is full or the link is closing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LaneFull;

struct Queue {
    lane: Lane,
    waiting: VecDeque<Outgoing>,
    /// Invariant: the unsent bytes of all queued messages, including headers.
    bytes: usize,
    /// Bytes of the first message that have been sent.
    sent_bytes: usize,
    starved_writes: u32,
    limit: LaneLimit,
}

struct LaneState {
    window: Window,
    control: VecDeque<Header>,
    queues: [Queue; 4],
    /// Number of fragments that have overtaken the waiting large response since its last fragment.
    overtaking_fragments: usize,
    is_closed: bool,
    /// The frame to send after all queues are empty.
    last: Option<Header>,
}

/// The queues of one link.
pub struct Lanes {
    state: Mutex<LaneState>,
    changed: Notify,
}

impl Lanes {
    /// `limits` is in the order of [`super::frame::LANES`].
    #[must_use]
    pub fn new(limits: [LaneLimit; 3]) -> Lanes {
        let queues = [Lane::Raft, Lane::Session, Lane::Snapshot, Lane::Snapshot].map(|lane| Queue::new(lane, limits[index_of(lane)]));
        let state =
            LaneState { window: Window::new(), control: VecDeque::new(), queues, overtaking_fragments: 0, is_closed: false, last: None };
        Lanes { state: Mutex::new(state), changed: Notify::new() }
    }

    /// Queues a message.
    ///
    /// # Errors
    /// [`LaneFull`] if the message was not queued.
    pub fn push(&self, lane: Lane, message: Outgoing) -> Result<(), LaneFull> {
        let mut state = self.lock();
        if state.is_closed {
            return Err(LaneFull);
        }
        let index = if message.kind == Kind::LargeResponse { LARGE_RESPONSES } else { index_of(lane) };
        state.queues[index].push(message)?;
        drop(state);
        self.changed.notify_one();
        Ok(())
    }

    /// Queues a control frame ahead of all lanes. If the control queue is full, the peer has stopped reading: the frame
    /// is dropped and the link will time out.
    pub(crate) fn push_control(&self, header: Header) {
        let mut state = self.lock();
        if state.is_closed {
            return;
        }
        if header.kind == Kind::MarkAck {
            // The new acknowledgement supersedes earlier ones.
            state.control.retain(|waiting| waiting.kind != Kind::MarkAck);
        }
        if state.control.len() < CONTROL_MAX {
            state.control.push_back(header);
        }
        drop(state);
        self.changed.notify_one();
    }

    /// Records the acknowledgement of a mark.
    pub(crate) fn ack_mark(&self, mark: u64) {
        self.lock().window.record_ack(mark, clock::monotonic());
        self.changed.notify_one();
    }

    /// Rejects new messages. Queued messages are still sent, followed by `last`.
    pub fn close(&self, last: Header) {
        let mut state = self.lock();
        if !state.is_closed {
            state.is_closed = true;
            state.last = Some(last);
        }
        drop(state);
        self.changed.notify_one();
    }

    /// Rejects new messages and drops the queued ones.
    pub fn clear(&self) {
        let mut state = self.lock();
        state.is_closed = true;
        state.last = None;
        state.control = VecDeque::new();
        for queue in &mut state.queues {
            *queue = Queue::new(queue.lane, queue.limit);
        }
    }

    /// Returns the queued bytes per lane.
    #[must_use]
    pub(crate) fn queued_bytes(&self) -> [usize; 3] {
        let [raft, session, snapshot, large_responses] = &self.lock().queues;
        [raft.bytes, session.bytes, snapshot.bytes + large_responses.bytes]
    }

    /// Waits for data and puts the fragments of the next write into `write`, which must be empty. Returns `false` once
    /// the lanes are closed and drained. Must not be called concurrently.
    pub(crate) async fn next_write(&self, write: &mut Vec<Fragment>) -> bool {
        loop {
            let is_drained = {
                let mut state = self.lock();
                state.fill(write);
                state.is_drained()
            };
            if !write.is_empty() {
                return true;
            }
            if is_drained {
                return false;
            }
            self.changed.notified().await;
            // Yield to batch messages that are queued together, such as the heartbeats of all groups.
            tokio::task::yield_now().await;
        }
    }

    fn lock(&self) -> MutexGuard<'_, LaneState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl LaneState {
    fn fill(&mut self, write: &mut Vec<Fragment>) {
        write.extend(self.control.drain(..).map(|header| Fragment { header, bytes: Bytes::new() }));
        let mut builder = WriteBuilder { write, remaining_bytes: WRITE_BYTES, window: &mut self.window };
        for queue in &mut self.queues {
            if queue.starved_writes >= STARVED_WRITES {
                queue.take(1, &mut builder);
            }
        }
        let [raft, session, snapshot, large_responses] = &mut self.queues;
        raft.take(usize::MAX, &mut builder);
        session.take(usize::MAX, &mut builder);
        if self.overtaking_fragments >= OVERTAKING_FRAGMENTS && large_responses.take(1, &mut builder) > 0 {
            self.overtaking_fragments = 0;
        }
        self.overtaking_fragments += snapshot.take(usize::MAX, &mut builder);
        if large_responses.take(usize::MAX, &mut builder) > 0 || large_responses.waiting.is_empty() {
            self.overtaking_fragments = 0;
        }
        if write.is_empty() && self.queues.iter().all(|queue| queue.waiting.is_empty()) {
            write.extend(self.last.take().map(|header| Fragment { header, bytes: Bytes::new() }));
        }
    }

    fn is_drained(&self) -> bool {
        self.is_closed && self.last.is_none() && self.queues.iter().all(|queue| queue.waiting.is_empty())
    }
}

/// A write being assembled.
struct WriteBuilder<'a> {
    write: &'a mut Vec<Fragment>,
    remaining_bytes: usize,
    window: &'a mut Window,
}

impl WriteBuilder<'_> {
    /// Returns the maximum size of a lane's next fragment, or `None` if it must wait.
    fn next_fragment_bytes(&mut self, lane: Lane) -> Option<usize> {
        match lane {
            _ if self.remaining_bytes == 0 => None,
            Lane::Snapshot => self.window.next_fragment_bytes(clock::monotonic()),
            Lane::Raft | Lane::Session => Some(FRAGMENT_MAX_BYTES),
        }
    }

    fn add(&mut self, fragment: Fragment) {
        let bytes = fragment.bytes.len() + HEADER_BYTES;
        self.remaining_bytes = self.remaining_bytes.saturating_sub(bytes);
        let mark = if fragment.header.lane == Lane::Snapshot { self.window.record_sent(bytes, clock::monotonic()) } else { None };
        self.write.push(fragment);
        self.write.extend(mark.map(|id| Fragment { header: Header::bare(Kind::Mark, id), bytes: Bytes::new() }));
    }
}

impl Queue {
    fn new(lane: Lane, limit: LaneLimit) -> Queue {
        Queue { lane, waiting: VecDeque::new(), bytes: 0, sent_bytes: 0, starved_writes: 0, limit }
    }

    fn push(&mut self, message: Outgoing) -> Result<(), LaneFull> {
        let cost = message.body.len() + HEADER_BYTES;
        let is_full = self.waiting.len() >= self.limit.frames || self.bytes + cost > self.limit.bytes;
        if is_full && !self.waiting.is_empty() {
            return Err(LaneFull);
        }
        self.bytes += cost;
        self.waiting.push_back(message);
        Ok(())
    }

    /// Moves up to `count_max` fragments into the write while it has space. Returns their number.
    fn take(&mut self, count_max: usize, builder: &mut WriteBuilder<'_>) -> usize {
        let is_waiting = !self.waiting.is_empty();
        self.starved_writes = if is_waiting && builder.remaining_bytes == 0 { self.starved_writes + 1 } else { 0 };
        for count in 0..count_max {
            let Some(fragment) = self.next_fragment(builder) else { return count };
            builder.add(fragment);
        }
        count_max
    }

    fn next_fragment(&mut self, builder: &mut WriteBuilder<'_>) -> Option<Fragment> {
        let first = self.waiting.front()?;
        let end = first.body.len().min(self.sent_bytes + builder.next_fragment_bytes(self.lane)?);
        let bytes = first.body.slice(self.sent_bytes..end);
        let rest = if end < first.body.len() { Rest::Follows } else { Rest::None };
        let header = Header { kind: first.kind, lane: self.lane, service: first.service, id: first.id, len_bytes: bytes.len(), rest };
        self.bytes -= bytes.len();
        self.sent_bytes = end;
        if rest == Rest::None {
            self.bytes -= HEADER_BYTES;
            self.sent_bytes = 0;
            self.waiting.pop_front();
        }
        debug_assert!(!self.waiting.is_empty() || self.bytes == 0, "empty lane has a nonzero byte count");
        Some(Fragment { header, bytes })
    }
}

#[cfg(test)]
mod tests;
