//! Starts and stops the threads of the lanes.

use std::io;

use tokio::runtime::Builder;

use super::{ConnectionLane, Lane, Runtime};

/// Owns the threads of a node's lanes. Dropping it stops them, and is safe in an async context.
pub(crate) struct Threads {
    pub runtime: Runtime,
    _executors: [Executor; 3],
}

impl Threads {
    /// Starts the lanes. `apply_threads` is `cluster.threads`, where 0 means one fewer than the number of cores.
    pub(crate) fn start(apply_threads: usize) -> io::Result<Threads> {
        // An idle thread is woken for every task that it might steal, so on two cores a second thread in a lane costs
        // about 20%.
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let apply_threads = if apply_threads == 0 { cores - 1 } else { apply_threads };
        let (consensus, consensus_executor) = start_lane("consensus", apply_threads.div_ceil(2))?;
        let (apply, apply_executor) = start_lane("apply", apply_threads)?;
        let (background, background_executor) = start_lane("background", apply_threads.div_ceil(4))?;
        Ok(Threads {
            runtime: Runtime { consensus, apply, background, connections: ConnectionLane::default() },
            _executors: [background_executor, apply_executor, consensus_executor],
        })
    }
}

fn start_lane(name: &'static str, thread_count: usize) -> io::Result<(Lane, Executor)> {
    let tokio = Builder::new_multi_thread().worker_threads(thread_count.max(1)).thread_name(name).enable_all().build()?;
    Ok((Lane::start(name, tokio.handle().clone()), Executor(Some(tokio))))
}

struct Executor(Option<tokio::runtime::Runtime>);

impl Drop for Executor {
    fn drop(&mut self) {
        // Dropping a runtime blocks, which Tokio forbids on an executor thread.
        if let Some(tokio) = self.0.take() {
            tokio.shutdown_background();
        }
    }
}
