//! The thread that performs the committer's blocking calls. Unlike the blocking pool, it has no other work, and a stalled
//! disk does not delay the shutdown of the runtime.

use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

use crate::shard::error::ShardError;
use crate::util::clock;

type Job = Box<dyn FnOnce() + Send>;

/// A handle to the thread, which ends when the handle is dropped. The simulation has no thread.
pub(crate) struct DiskThread(Option<mpsc::Sender<Job>>);

impl DiskThread {
    pub fn start() -> Result<DiskThread, ShardError> {
        if clock::is_simulated() {
            return Ok(DiskThread(None));
        }
        let (sender, mut jobs) = mpsc::channel::<Job>(1);
        let run = move || std::iter::from_fn(|| jobs.blocking_recv()).for_each(|job| job());
        match thread::Builder::new().name("engage-log".to_owned()).spawn(run) {
            Ok(_) => Ok(DiskThread(Some(sender))),
            Err(source) => Err(ShardError::Io { what: "starting the log writer thread", path: PathBuf::new(), source }),
        }
    }

    /// Runs `work` with the added `latency` of a simulated disk. Returns `None` if it panics.
    pub async fn run<T: Send + 'static>(&self, latency: Duration, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        let Some(jobs) = &self.0 else {
            // A simulated crash can happen before or after the write takes effect.
            tokio::time::sleep(latency / 2).await;
            let result = work();
            tokio::time::sleep(latency / 2).await;
            return Some(result);
        };
        let (sender, result) = oneshot::channel();
        let job = move || {
            thread::sleep(latency);
            // The receiver is gone if the runtime has stopped.
            sender.send(work()).ok();
        };
        jobs.send(Box::new(job)).await.ok()?;
        result.await.ok()
    }
}
