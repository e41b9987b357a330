//! The async runtime for openraft: Tokio with aligned timers.
//!
//! Each group has timers for heartbeats and elections. With many groups, waking a thread for each timer would be most
//! of an idle node's CPU cost. Their deadlines are therefore rounded up to ticks that all groups in the process share.

use std::future::Future;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use openraft::OptionalSend;
use openraft::async_runtime::{AsyncRuntime, Instant as _};
use openraft_rt_tokio::TokioRuntime;

use crate::runtime;
use crate::util::clock;
use crate::util::rng::{SharedRng, rng};

/// The alignment interval, or `u64::MAX` until it is set.
static TICK_INTERVAL_US: AtomicU64 = AtomicU64::new(u64::MAX);

/// Sets the alignment interval. The shortest interval ever set wins, so that no timer is too late.
pub(crate) fn align_ticks(interval: Duration) {
    let interval_us = u64::try_from(interval.as_micros()).unwrap_or(u64::MAX).max(1);
    TICK_INTERVAL_US.fetch_min(interval_us, Ordering::Relaxed);
}

/// Sleeps for `time` and then until the next aligned tick, so that periodic work needs no extra wake-up.
pub async fn pause(time: Duration) {
    Tokio::sleep_until(next_tick(Moment::now() + time)).await;
}

type Tokio = TokioRuntime;
type Moment = <Tokio as AsyncRuntime>::Instant;

/// Tokio's runtime with an aligned `timeout_at`.
#[derive(Debug)]
pub struct RaftRuntime(Tokio);

/// Returns the first tick at or after `deadline`.
fn next_tick(deadline: Moment) -> Moment {
    static FIRST: OnceLock<Moment> = OnceLock::new();
    let interval_us = TICK_INTERVAL_US.load(Ordering::Relaxed);
    // In the simulation, wake-ups are free and nodes must not share tick times.
    if interval_us == u64::MAX || clock::is_simulated() {
        return deadline;
    }
    aligned_deadline(deadline, *FIRST.get_or_init(Moment::now), Duration::from_micros(interval_us))
}

/// Rounds `deadline` up to a multiple of `interval`, counted from `first`.
fn aligned_deadline(deadline: Moment, first: Moment, interval: Duration) -> Moment {
    let since_us = deadline.saturating_duration_since(first).as_micros();
    let late_us = since_us % interval.as_micros().max(1);
    if late_us == 0 {
        return deadline;
    }
    deadline + Duration::from_micros(u64::try_from(interval.as_micros() - late_us).unwrap_or_default())
}

impl AsyncRuntime for RaftRuntime {
    type JoinError = <Tokio as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <Tokio as AsyncRuntime>::JoinHandle<T>;
    type Sleep = <Tokio as AsyncRuntime>::Sleep;
    type Instant = Moment;
    type TimeoutError = <Tokio as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = <Tokio as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = SharedRng;
    type Mpsc = <Tokio as AsyncRuntime>::Mpsc;
    type Watch = <Tokio as AsyncRuntime>::Watch;
    type Oneshot = <Tokio as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <Tokio as AsyncRuntime>::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        // `RaftGroup::run` starts openraft on the consensus lane.
        runtime::spawn_here(future)
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        Tokio::sleep(duration)
    }

    /// Not aligned, because openraft calls this between log writes.
    fn sleep_until(deadline: Moment) -> Self::Sleep {
        Tokio::sleep_until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(duration: Duration, future: F) -> Self::Timeout<R, F> {
        Tokio::timeout(duration, future)
    }

    /// openraft uses this for heartbeats and elections, and to give up on reads and transfers.
    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(deadline: Moment, future: F) -> Self::Timeout<R, F> {
        Tokio::timeout_at(next_tick(deadline), future)
    }

    fn is_panic(join_error: &Self::JoinError) -> bool {
        Tokio::is_panic(join_error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        rng()
    }

    fn new(threads: usize) -> Self {
        RaftRuntime(Tokio::new(threads))
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        self.0.block_on(future)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deadlines_align_to_the_next_tick() {
        let (first, interval) = (Moment::now(), Duration::from_millis(20));
        for part in 1..=4_u32 {
            let deadline = first + interval * 7 + interval * part / 4;
            assert_eq!(aligned_deadline(deadline, first, interval), first + interval * 8, "{part}/4 of a tick later");
        }
    }
}
