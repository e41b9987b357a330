//! Passes jobs to another lane, which runs them one at a time and in order.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::mpsc;
use tracing::error;

use super::Lane;

/// The size at which the queue is full.
const BYTES_MAX: usize = 64 * 1024 * 1024;
/// The estimated size of a job without its message.
const JOB_BYTES: usize = 128;

struct Job {
    bytes: usize,
    run: Box<dyn FnOnce() + Send>,
}

/// A queue of jobs. It never rejects one, so its producers must pause while [`OrderedQueue::is_full`].
pub(crate) struct OrderedQueue {
    jobs: mpsc::UnboundedSender<Job>,
    queued_bytes: Arc<AtomicUsize>,
}

impl OrderedQueue {
    /// Starts the task that runs the jobs. It ends after the queue is dropped.
    pub(crate) fn start(lane: &Lane) -> OrderedQueue {
        let (jobs, receiver) = mpsc::unbounded_channel();
        let queued_bytes = Arc::<AtomicUsize>::default();
        lane.spawn(run_jobs(receiver, Arc::clone(&queued_bytes)));
        OrderedQueue { jobs, queued_bytes }
    }

    /// Queues a job that holds a message of `message_bytes`. The job must not block.
    pub(crate) fn push(&self, message_bytes: usize, run: impl FnOnce() + Send + 'static) {
        let bytes = JOB_BYTES + message_bytes;
        self.queued_bytes.fetch_add(bytes, Ordering::Relaxed);
        // Sending fails only after the lane has stopped with its node.
        self.jobs.send(Job { bytes, run: Box::new(run) }).ok();
    }

    pub(crate) fn is_full(&self) -> bool {
        self.queued_bytes.load(Ordering::Relaxed) >= BYTES_MAX
    }
}

async fn run_jobs(mut jobs: mpsc::UnboundedReceiver<Job>, queued_bytes: Arc<AtomicUsize>) {
    while let Some(Job { bytes, run }) = jobs.recv().await {
        // A bug in the handler of one message must not stop all later ones.
        if catch_unwind(AssertUnwindSafe(run)).is_err() {
            error!("the handler of a message from another node panicked");
        }
        queued_bytes.fetch_sub(bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::Runtime;

    #[tokio::test]
    async fn jobs_run_in_order_despite_a_panic_and_free_their_bytes() {
        let queue = OrderedQueue::start(&Runtime::current().apply);
        let (sender, mut results) = mpsc::unbounded_channel();
        for number in 0..4 {
            assert!(!queue.is_full());
            let sender = sender.clone();
            queue.push(BYTES_MAX / 4, move || {
                assert_ne!(number, 1, "a planned panic");
                sender.send(number).unwrap();
            });
        }
        assert!(queue.is_full());
        for expected in [0, 2, 3] {
            assert_eq!(results.recv().await, Some(expected));
        }
        assert!(!queue.is_full());
    }
}
