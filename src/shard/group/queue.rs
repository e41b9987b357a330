//! The commands that wait for one shard, bounded by number and by bytes. What finds it full is refused at once, and never queued elsewhere.
//!
//! With a commit delay, publishes and acks are held back until a moment that all shards of the node have in common: then they share entries, messages and a sync.

use std::collections::VecDeque;
use std::mem;
use std::sync::{Mutex, MutexGuard};
use std::time::Instant;

use tokio::sync::{Notify, oneshot};

use crate::clock;
use crate::ledger::Command;
use crate::ports::{Done, ProposeError};
use crate::shard::config::Tuning;
use crate::shard::types::command_bytes;

/// A command and whom to tell.
pub struct Queued {
    pub command: Command,
    pub done: Done,
    bytes: u64,
}

/// One shard's queue: many put in, its proposer takes out.
pub struct Queue {
    waiting: Mutex<Waiting>,
    /// Told when there is something to do for the proposer.
    ready: Notify,
    commands_max: usize,
    bytes_max: u64,
    delay_ms: u64,
    /// So many commands, or bytes of them, are not held back: they fill an entry or half of the queue, or may be all that an actor can propose.
    enough: (usize, u64),
}

#[derive(Default)]
struct Waiting {
    commands: VecDeque<Queued>,
    bytes: u64,
    /// Until when the commands are held back. Those that come later go with the first, and don't prolong its wait.
    held_until: Option<Instant>,
    /// Readers that wait until what is due has been done.
    readers: Vec<oneshot::Sender<()>>,
    is_closed: bool,
}

impl Queue {
    pub fn new(tuning: &Tuning) -> Queue {
        let (commands_max, bytes_max) = (tuning.queue_commands_max, tuning.queue_bytes_max);
        let enough_count = tuning.entry_commands_max.min(commands_max / 2).min(tuning.user_in_flight_max);
        let enough = (enough_count, tuning.entry_bytes_max.min(bytes_max / 2));
        Queue { waiting: Mutex::default(), ready: Notify::new(), commands_max, bytes_max, delay_ms: tuning.commit_delay_ms, enough }
    }

    /// Queues a command, or refuses it before it returns.
    pub fn push(&self, command: Command, done: Done) {
        let (bytes, is_urgent) = (command_bytes(&command), !may_wait(&command));
        let mut waiting = self.waiting();
        let is_full = waiting.commands.len() >= self.commands_max || waiting.bytes.saturating_add(bytes) > self.bytes_max;
        // A command above the bound by itself passes an empty queue: it could never be sent otherwise.
        if waiting.is_closed || (is_full && !waiting.commands.is_empty()) {
            drop(waiting);
            done(Err(ProposeError::Unavailable));
            return;
        }
        let was_empty = waiting.commands.is_empty();
        waiting.bytes += bytes;
        waiting.commands.push_back(Queued { command, done, bytes });
        if was_empty {
            waiting.held_until = (self.delay_ms > 0).then(|| clock::next_multiple(self.delay_ms));
        }
        let is_enough = waiting.commands.len() >= self.enough.0 || waiting.bytes >= self.enough.1;
        let is_released = (is_urgent || is_enough) && waiting.held_until.take().is_some();
        drop(waiting);
        if was_empty || is_released {
            self.ready.notify_one();
        }
    }

    /// Until when the commands that wait are held back, which may be past; none where none are. Whatever else makes an entry takes them along.
    pub fn held_until(&self) -> Option<Instant> {
        let waiting = self.waiting();
        waiting.held_until.filter(|_| !waiting.commands.is_empty())
    }

    /// Asks for an `Advance`; the answer comes when it is applied, and the sender is dropped where that fails.
    pub fn request_advance(&self) -> oneshot::Receiver<()> {
        let (done, is_done) = oneshot::channel();
        let mut waiting = self.waiting();
        if !waiting.is_closed {
            waiting.readers.push(done);
        }
        drop(waiting);
        self.ready.notify_one();
        is_done
    }

    /// The readers that wait for an `Advance`.
    pub fn take_readers(&self) -> Vec<oneshot::Sender<()>> {
        mem::take(&mut self.waiting().readers)
    }

    /// The oldest commands, as many as make one entry.
    pub fn take(&self, commands_max: usize, bytes_max: u64) -> Vec<Queued> {
        let mut waiting = self.waiting();
        let mut count = 0;
        let mut bytes = 0;
        for queued in waiting.commands.iter().take(commands_max) {
            bytes += queued.bytes;
            if bytes > bytes_max && count > 0 {
                bytes -= queued.bytes;
                break;
            }
            count += 1;
        }
        waiting.bytes -= bytes;
        waiting.commands.drain(..count).collect()
    }

    /// Whether what waits would fill an entry.
    pub fn fills(&self, commands_max: usize, bytes_max: u64) -> bool {
        let waiting = self.waiting();
        waiting.commands.len() >= commands_max || waiting.bytes >= bytes_max
    }

    /// Refuses all that wait.
    pub fn refuse_all(&self) {
        let refused = {
            let mut waiting = self.waiting();
            waiting.bytes = 0;
            waiting.readers.clear();
            mem::take(&mut waiting.commands)
        };
        refused.into_iter().for_each(|queued| (queued.done)(Err(ProposeError::Unavailable)));
    }

    /// Refuses all that wait, and all that come.
    pub fn close(&self) {
        self.waiting().is_closed = true;
        self.refuse_all();
    }

    /// Waits until something was put in since the queue was last found empty, or what was held back is to go early.
    pub async fn ready(&self) {
        self.ready.notified().await;
    }

    /// How many wait.
    pub fn len(&self) -> usize {
        self.waiting().commands.len()
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().expect("no holder panics")
    }
}

/// Whether a command may be held back: those that come in numbers, each by itself. Of merges, webhooks, campaigns and the acks that follow a merge, one command waits
/// for the other, some against a deadline; and hellos and goodbyes decide leases.
fn may_wait(command: &Command) -> bool {
    match command {
        Command::Publish { .. } => true,
        Command::Ack { by, .. } => by.connection.is_some(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;
    use crate::ledger::model::ids::UserId;

    fn forget(user: &str) -> Command {
        Command::Forget { user: UserId::parse(user).unwrap() }
    }

    fn counting(refused: &Arc<AtomicUsize>) -> Done {
        let refused = refused.clone();
        Box::new(move |result| {
            assert_eq!(result, Err(ProposeError::Unavailable));
            refused.fetch_add(1, Ordering::SeqCst);
        })
    }

    #[test]
    fn what_finds_the_queue_full_is_refused_before_the_call_returns() {
        let queue = Queue::new(&Tuning { queue_commands_max: 3, ..Tuning::default() });
        let refused = Arc::new(AtomicUsize::new(0));
        for _ in 0..5 {
            queue.push(forget("u"), counting(&refused));
        }
        assert_eq!((queue.len(), refused.load(Ordering::SeqCst)), (3, 2));
        queue.close();
        queue.push(forget("u"), counting(&refused));
        assert_eq!((queue.len(), refused.load(Ordering::SeqCst)), (0, 6));
    }

    #[test]
    fn bytes_bound_the_queue_and_the_entries() {
        let bytes = command_bytes(&forget("u"));
        let queue = Queue::new(&Tuning { queue_bytes_max: 3 * bytes, ..Tuning::default() });
        let refused = Arc::new(AtomicUsize::new(0));
        for _ in 0..4 {
            queue.push(forget("u"), counting(&refused));
        }
        assert_eq!((queue.len(), refused.load(Ordering::SeqCst)), (3, 1));
        assert_eq!(queue.take(256, 2 * bytes).len(), 2);
        assert_eq!(queue.take(256, bytes - 1).len(), 1, "one command makes an entry however large it is");
        assert_eq!(queue.take(256, u64::MAX).len(), 0);
        assert_eq!(queue.waiting().bytes, 0);
    }
}
