//! The shards' Tokio runtime. It is separate from the HTTP workers so that neither starves the other.

use std::future::Future;
use std::io;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::task::JoinHandle;

/// A runtime that is safe to drop in an async context.
pub(super) struct ShardRuntime(Option<Runtime>);

impl ShardRuntime {
    /// Starts `count` threads. 0 means one fewer than the number of cores, but at least one.
    pub(super) fn start(count: usize) -> io::Result<ShardRuntime> {
        // Leave a core for connections and the log. An idle worker is woken for every task that it might steal, so on
        // two cores a second worker costs about 20%.
        let cores = || std::thread::available_parallelism().map_or(1, usize::from);
        let count = if count == 0 { (cores() - 1).max(1) } else { count };
        let runtime = Builder::new_multi_thread().worker_threads(count).thread_name("shards").enable_all().build()?;
        Ok(ShardRuntime(Some(runtime)))
    }

    pub(super) fn handle(&self) -> Handle {
        self.runtime().handle().clone()
    }

    pub(super) fn spawn<F>(&self, task: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        self.runtime().spawn(task)
    }

    /// Stops the threads and drops any remaining tasks.
    pub(super) fn stop(self) {
        drop(self);
    }

    fn runtime(&self) -> &Runtime {
        self.0.as_ref().expect("only drop takes the runtime")
    }
}

impl Drop for ShardRuntime {
    fn drop(&mut self) {
        // Dropping a runtime blocks, which Tokio forbids on an executor thread.
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
