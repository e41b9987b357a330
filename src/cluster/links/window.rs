//! Limits the data in flight on a link's snapshot lane, which carries all bulk traffic.
//!
//! Priorities end at the socket: an urgent message waits for everything that is already in the kernel's buffers and in
//! the routers' queues. The window therefore admits what the link carries in one round trip, plus a short queue. The
//! sender measures both with *marks*, which the peer acknowledges after it has handled the data before them.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::frame::FRAGMENT_MAX_BYTES;

/// The delay that bulk traffic may add to other messages.
const QUEUE_DELAY: Duration = Duration::from_millis(40);
/// The limit on an unmeasured link. A window this small builds no queue that could distort the round-trip time.
const INITIAL_BYTES: u64 = 32 * 1024;
/// The smallest limit, and the smallest distance between marks. Adding it to each estimate gives links that share a
/// bottleneck similar shares.
const STEP_BYTES: u64 = 8 * 1024;
/// A traffic shaper lets a short burst pass at full speed, so a small sample can overestimate the rate.
const GROWTH_MAX: u64 = 4;
/// The window may hold 1 MiB for each such part of the round-trip time, within `MIB_MAX`.
const ROUND_TRIP_PER_MIB: Duration = Duration::from_millis(10);
const MIB_MAX: f64 = 8.0;
/// The link is measured again after this time without bulk traffic.
const IDLE_AFTER: Duration = Duration::from_secs(2);

/// Byte counts start when the link comes up.
pub struct Window {
    limit_bytes: u64,
    sent_bytes: u64,
    acked_bytes: u64,
    /// The unacknowledged marks, oldest first.
    marks: VecDeque<Mark>,
    /// The round-trip time without this window's queue.
    round_trip: Duration,
    /// When more than `INITIAL_BYTES` were last in flight.
    busy_at: Option<Instant>,
}

struct Mark {
    /// The bytes sent before the mark, which are also its ID.
    sent_bytes: u64,
    in_flight_bytes: u64,
    sent_at: Instant,
    /// Whether the limit was at most `INITIAL_BYTES`.
    is_baseline: bool,
}

impl Window {
    pub fn new() -> Window {
        Window {
            limit_bytes: INITIAL_BYTES,
            sent_bytes: 0,
            acked_bytes: 0,
            marks: VecDeque::new(),
            round_trip: Duration::MAX,
            busy_at: None,
        }
    }

    /// Returns the maximum size of the next fragment, or `None` while the window is full.
    pub(crate) fn next_fragment_bytes(&mut self, now: Instant) -> Option<usize> {
        if self.busy_at.take_if(|at| now.saturating_duration_since(*at) > IDLE_AFTER).is_some() {
            self.limit_bytes = INITIAL_BYTES;
        }
        let fragment_bytes = (self.limit_bytes / 4).clamp(STEP_BYTES, FRAGMENT_MAX_BYTES as u64) as usize;
        (self.sent_bytes - self.acked_bytes < self.limit_bytes).then_some(fragment_bytes)
    }

    /// Counts a fragment. Returns the ID of a mark if one must follow it.
    pub(crate) fn record_sent(&mut self, bytes: usize, now: Instant) -> Option<u64> {
        self.sent_bytes += bytes as u64;
        let in_flight_bytes = self.sent_bytes - self.acked_bytes;
        if in_flight_bytes > INITIAL_BYTES {
            self.busy_at = Some(now);
        }
        if self.sent_bytes - self.marks.back().map_or(self.acked_bytes, |mark| mark.sent_bytes) < STEP_BYTES {
            return None;
        }
        let is_baseline = self.limit_bytes <= INITIAL_BYTES;
        self.marks.push_back(Mark { sent_bytes: self.sent_bytes, in_flight_bytes, sent_at: now, is_baseline });
        Some(self.sent_bytes)
    }

    /// Records the acknowledgement of a mark and all earlier ones, and adapts the limit.
    pub(crate) fn record_ack(&mut self, id: u64, now: Instant) {
        let count = self.marks.partition_point(|mark| mark.sent_bytes <= id);
        let Some(mark) = self.marks.drain(..count).next_back() else { return };
        self.acked_bytes = mark.sent_bytes;
        let took = now.saturating_duration_since(mark.sent_at);
        // If the path becomes longer, the limit shrinks until a baseline measures the new round-trip time.
        self.round_trip = if mark.is_baseline { took } else { self.round_trip.min(took) };
        let target = self.round_trip + QUEUE_DELAY;
        let factor = target.div_duration_f64(took).min(GROWTH_MAX as f64);
        let estimate = (mark.in_flight_bytes as f64 * factor) as u64 + STEP_BYTES;
        // A quick mark in a nearly empty window is no reason to shrink it.
        let limit_bytes = if took <= target { estimate.max(self.limit_bytes) } else { estimate };
        let mib_max = self.round_trip.div_duration_f64(ROUND_TRIP_PER_MIB).clamp(1.0, MIB_MAX) as u64;
        self.limit_bytes = limit_bytes.min(mib_max * 1024 * 1024);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::util::clock;

    /// A sender that always has data, on a link with an unlimited queue.
    struct Sender {
        window: Window,
        now: Instant,
    }

    impl Sender {
        fn new() -> Sender {
            Sender { window: Window::new(), now: clock::monotonic() }
        }

        /// Sends for ten seconds. Returns the link's utilisation, and its longest queue in milliseconds.
        fn run(&mut self, mbit: u32, round_trip_ms: u64) -> (f64, u128) {
            let (start, span) = (self.now, Duration::from_secs(10));
            let (mut free_at, mut busy, mut longest, mut acks) = (start, Duration::ZERO, Duration::ZERO, VecDeque::new());
            loop {
                while let Some(bytes) = self.window.next_fragment_bytes(self.now).filter(|_| self.now < start + span) {
                    let transmission = Duration::from_micros(8 * bytes as u64) / mbit;
                    free_at = free_at.max(self.now) + transmission;
                    busy += transmission;
                    longest = longest.max(free_at - self.now);
                    acks.extend(self.window.record_sent(bytes, self.now).map(|id| (id, free_at + Duration::from_millis(round_trip_ms))));
                }
                let Some((id, at)) = acks.pop_front() else { return (busy.div_duration_f64(span), longest.as_millis()) };
                self.now = at;
                self.window.record_ack(id, at);
            }
        }
    }

    #[test]
    fn link_is_full_and_its_queue_is_short() {
        for mbit in [5, 20, 100, 500] {
            for round_trip_ms in [0, 5, 30, 80] {
                let (utilisation, queue_ms) = Sender::new().run(mbit, round_trip_ms);
                assert!(utilisation > 0.9 && queue_ms < 150, "{mbit} Mbit/s, {round_trip_ms} ms: {utilisation}, {queue_ms} ms");
            }
        }
    }

    #[test]
    fn window_follows_a_changed_link() {
        let mut sender = Sender::new();
        sender.run(500, 1);
        assert!(sender.run(100, 80).0 > 0.8, "the longer round trip counts as a queue");
        sender.now += 2 * IDLE_AFTER;
        assert!(sender.run(5, 30).1 < 150, "the old limit floods the narrow link");
    }

    #[test]
    fn silent_peer_stops_the_sender() {
        let Sender { mut window, now } = Sender::new();
        window.record_ack(u64::MAX, now);
        while window.next_fragment_bytes(now).is_some() {
            window.record_sent(100, now);
        }
        assert!(window.sent_bytes <= INITIAL_BYTES + 100);
    }
}
