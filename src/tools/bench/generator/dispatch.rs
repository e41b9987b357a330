//! Schedules exchanges in an open loop, regardless of whether earlier exchanges have finished.
//!
//! It runs on its own thread because runtime timers have only millisecond resolution and could be delayed by the load.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tokio::sync::mpsc;

use super::workers::Shared;
use crate::util::clock;

/// Maximum sleep between checks for the end of the run.
const SLEEP_MAX: Duration = Duration::from_millis(100);

/// Assigns an exchange to each user in turn, at intervals of `every` from `start`, until the schedule ends.
pub(crate) fn start(
    shared: Arc<Shared>,
    users: Vec<mpsc::Sender<Instant>>,
    start: Instant,
    every: Duration,
) -> std::io::Result<JoinHandle<()>> {
    std::thread::Builder::new().name("pace".to_owned()).spawn(move || {
        let mut due = start;
        for user in (0..users.len()).cycle() {
            loop {
                let directive = *shared.directive.borrow();
                if *shared.over.borrow() || directive.until.is_some_and(|until| due >= until) {
                    return;
                }
                let left = due.saturating_duration_since(clock::monotonic());
                if left.is_zero() {
                    break;
                }
                std::thread::sleep(left.min(SLEEP_MAX));
            }
            // A full queue means that the user has too many exchanges in flight.
            if users[user].try_send(due).is_err() {
                shared.skipped_count.fetch_add(1, Ordering::Relaxed);
            }
            due += every;
        }
    })
}
