//! A lane: a set of threads for one kind of work.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::runtime::{EnterGuard, Handle};
use tokio::task::{AbortHandle, JoinError, JoinHandle};

use super::lag::LagMeter;

/// A handle to a lane that has its own Tokio runtime.
#[derive(Clone, Debug)]
pub struct Lane {
    handle: Handle,
    lag: LagMeter,
}

impl Lane {
    pub(super) fn start(name: &'static str, handle: Handle) -> Lane {
        let lag = LagMeter::new(name);
        handle.spawn(lag.clone().run());
        Lane { handle, lag }
    }

    pub fn spawn<F>(&self, task: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        self.handle.spawn(task)
    }

    /// Runs a task on this lane and waits for its result. Dropping the future cancels the task.
    ///
    /// # Errors
    /// Returns [`JoinError`] if the task panics or the lane has stopped.
    pub(crate) async fn run<F>(&self, task: F) -> Result<F::Output, JoinError>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        let running = self.spawn(task);
        let _cancel = AbortOnDrop(running.abort_handle());
        running.await
    }

    /// Until the guard is dropped, the tasks, sockets and signal handlers that libraries create belong to this lane.
    pub(crate) fn enter(&self) -> EnterGuard<'_> {
        self.handle.enter()
    }

    pub(crate) fn lag(&self) -> &LagMeter {
        &self.lag
    }

    pub(crate) fn thread_count(&self) -> usize {
        self.handle.metrics().num_workers()
    }
}

struct AbortOnDrop(AbortHandle);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The lane of the HTTP workers. actix starts their threads, so this only measures them.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConnectionLane(Arc<Mutex<Vec<MeasuredThread>>>);

#[derive(Debug)]
struct MeasuredThread {
    lag: LagMeter,
    /// Ends with its thread.
    probe: JoinHandle<()>,
}

impl ConnectionLane {
    /// Starts measuring the calling HTTP worker.
    pub(crate) fn add_current_thread(&self) {
        let lag = LagMeter::new("connections");
        let probe = super::spawn_local(lag.clone().run());
        self.threads().push(MeasuredThread { lag, probe });
    }

    pub(super) fn lag_meters(&self) -> Vec<LagMeter> {
        let mut threads = self.threads();
        threads.retain(|thread| !thread.probe.is_finished());
        threads.iter().map(|thread| thread.lag.clone()).collect()
    }

    fn threads(&self) -> MutexGuard<'_, Vec<MeasuredThread>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
