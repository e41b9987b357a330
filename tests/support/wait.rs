//! Waiting for conditions, with deadlines. No other file of the harness sleeps.

use std::future::Future;
use std::time::Duration;

use engage::util::clock;

use super::DEADLINE;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Polls until `poll` returns a value. Panics with `what` at the deadline.
pub async fn until<T, F, L>(what: &str, mut poll: L) -> T
where
    F: Future<Output = Option<T>>,
    L: FnMut() -> F,
{
    let start = clock::monotonic();
    loop {
        if let Some(found) = poll().await {
            return found;
        }
        assert!(clock::monotonic() - start < DEADLINE, "timed out after {DEADLINE:?} waiting for: {what}");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Like [`until`], with a custom deadline and a message that is built only on timeout.
pub async fn until_with_deadline<T, F, L>(deadline: Duration, mut poll: L, describe: impl FnOnce() -> String) -> T
where
    F: Future<Output = Option<T>>,
    L: FnMut() -> F,
{
    let start = clock::monotonic();
    loop {
        if let Some(found) = poll().await {
            return found;
        }
        assert!(clock::monotonic() - start < deadline, "timed out after {deadline:?} waiting for: {}", describe());
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Like [`until`], without an async runtime.
pub fn until_blocking<T>(what: &str, poll: impl FnMut() -> Option<T>) -> T {
    until_blocking_for(DEADLINE, what, poll)
}

/// Like [`until_blocking`], with a custom deadline.
pub fn until_blocking_for<T>(deadline: Duration, what: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let start = clock::monotonic();
    loop {
        if let Some(found) = poll() {
            return found;
        }
        assert!(clock::monotonic() - start < deadline, "timed out after {deadline:?} waiting for: {what}");
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Awaits `future`. Panics with `what` at the deadline.
pub async fn within<T>(what: &str, future: impl Future<Output = T>) -> T {
    match tokio::time::timeout(DEADLINE, future).await {
        Ok(value) => value,
        Err(_) => panic!("timed out after {DEADLINE:?} waiting for: {what}"),
    }
}

/// Waits until the wall clock reaches `at`. Test nodes take ledger time from the same clock.
pub async fn until_wall_clock(at: u64) {
    while clock::wall_ms() < at {
        tokio::time::sleep(Duration::from_millis(at.saturating_sub(clock::wall_ms()).clamp(1, 500))).await;
    }
}

/// Sleeps until `due`, for deliberate delays.
pub async fn sleep_until(due: std::time::Instant) {
    tokio::time::sleep_until(due.into()).await;
}

/// Sleeps, to let a fault last or ledger time advance. Never use it instead of waiting for a condition.
pub async fn pass(span: Duration) {
    tokio::time::sleep(span).await;
}
