//! Limits the bandwidth of one direction of a link.
//!
//! As on a real link, messages wait in their lanes, and the highest lane goes first into a socket buffer. Nothing
//! overtakes the bytes in that buffer, so bulk data on a low lane can still delay a heartbeat.

use std::collections::VecDeque;

const HEADER_BYTES: u64 = 24;
const FRAGMENT_MAX_BYTES: u64 = 64 * 1024;
/// The real window keeps the queue of the lowest lane about this short, and uses small fragments on a narrow link.
const BULK_QUEUE_US: u64 = 40_000;
const BULK_FRAGMENT_BYTES: u64 = 16 * 1024;
const BULK_LANE: usize = 2;
/// The socket accepts a fragment while it holds less unsent data than this.
const UNSENT_MAX_BYTES: u64 = 128 * 1024;

pub struct Bottleneck<T> {
    megabits_per_second: u64,
    /// The waiting messages with their remaining bytes, highest priority first.
    lanes: [VecDeque<(T, u64)>; 3],
    /// When the socket buffer will be empty.
    busy_until_us: u64,
}

impl<T> Bottleneck<T> {
    pub fn new(megabits_per_second: u64) -> Bottleneck<T> {
        Bottleneck { megabits_per_second, lanes: Default::default(), busy_until_us: 0 }
    }

    pub fn push(&mut self, lane: usize, message: T, body_bytes: u64) {
        self.lanes[lane].push_back((message, body_bytes));
    }

    /// Returns the next message that fits into the socket buffer, with the time at which its last byte is sent.
    pub fn pop(&mut self, now_us: u64) -> Option<(T, u64)> {
        let duration_us = |bytes: u64| (8 * bytes).div_ceil(self.megabits_per_second);
        let (index, lane) = self.lanes.iter_mut().enumerate().find(|(_, lane)| !lane.is_empty())?;
        let queue_max_us = if index == BULK_LANE { BULK_QUEUE_US } else { duration_us(UNSENT_MAX_BYTES) };
        let fragment_max_bytes = if index == BULK_LANE { BULK_FRAGMENT_BYTES } else { FRAGMENT_MAX_BYTES };
        while self.busy_until_us < now_us + queue_max_us {
            let (_, remaining_bytes) = lane.front_mut()?;
            let fragment_bytes = fragment_max_bytes.min(*remaining_bytes);
            *remaining_bytes -= fragment_bytes;
            self.busy_until_us = self.busy_until_us.max(now_us) + duration_us(HEADER_BYTES + fragment_bytes);
            if *remaining_bytes == 0 {
                return lane.pop_front().map(|(message, _)| (message, self.busy_until_us));
            }
        }
        None
    }
}
