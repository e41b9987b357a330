//! A shard's command queue, limited by count and by size. When it is full, commands are rejected immediately. For
//! visitors' commands, half of each limit applies.
//!
//! With a commit delay, publishes and acks wait until a deadline common to all shards of the node, so that they share
//! entries, messages and a sync. On a shard with frequent acks, those that no offer depends on wait in the same way by
//! default. Quiet commands, which no client waits for, always wait for a later deadline. While there are any, the shard
//! is busy, and an empty hello waits briefly too. Any other command takes the waiting ones along, so the order never
//! changes.

use std::collections::VecDeque;
use std::mem;
use std::sync::{Mutex, MutexGuard};
use std::time::Instant;

use tokio::sync::{Notify, oneshot};

use crate::interfaces::{Done, ProposeError};
use crate::ledger::Command;
use crate::ledger::model::ids::ConnectionId;
use crate::shard::config::Tuning;
use crate::shard::types::command_bytes;
use crate::util::clock;
use crate::util::in_flight::InProgress;

/// An empty hello waits for at most the quiet delay divided by this: 100 ms by default.
const EMPTY_HELLO_DELAY_DIVISOR: u64 = 10;
/// Acks count as frequent once they are [`FREQUENT_ACKS_LEAD_MS`] ahead of one ack per this interval.
const FREQUENT_ACKS_INTERVAL_MS: u64 = 30;
const FREQUENT_ACKS_LEAD_MS: u64 = 8 * FREQUENT_ACKS_INTERVAL_MS;

/// A command and its completion callback.
pub struct Queued {
    pub command: Command,
    pub done: Done,
    /// When the command was queued, if it is quiet or an empty hello.
    pub held_since: Option<Instant>,
    /// When the command was queued, or else the end of its delay.
    pub due_at: Instant,
    /// No delay applies to the command.
    pub is_urgent: bool,
    bytes: u64,
}

/// A queue with many producers and one consumer, the shard's proposer.
pub struct Queue {
    waiting: Mutex<Waiting>,
    /// Wakes the proposer.
    ready: Notify,
    commands_max: usize,
    bytes_max: u64,
    delay_ms: u64,
    ack_delay_ms: u64,
    quiet_delay_ms: u64,
    /// The quiet commands that are queued or in flight.
    quiet: InProgress,
    /// The count and size that end the commit delay early: a full entry, half the queue, or an actor's in-flight limit.
    flush_threshold: (usize, u64),
}

#[derive(Default)]
struct Waiting {
    commands: VecDeque<Queued>,
    bytes: u64,
    /// The connection of the last ack.
    last_ack_from: Option<ConnectionId>,
    /// A leaky bucket that measures the rate of acks: the monotonic time at which it is empty.
    acks_until_ms: u64,
    /// The earliest deadline of the queued commands. `None` if one of them may not wait.
    held_until: Option<Instant>,
    /// Readers waiting for an `Advance`.
    readers: Vec<oneshot::Sender<()>>,
    is_closed: bool,
}

impl Queue {
    pub fn new(tuning: &Tuning) -> Queue {
        let (commands_max, bytes_max) = (tuning.queue_commands_max, tuning.queue_bytes_max);
        let enough_count = tuning.entry_commands_max.min(commands_max / 2).min(tuning.user_in_flight_max);
        let flush_threshold = (enough_count, tuning.entry_bytes_max.min(bytes_max / 2));
        Queue {
            waiting: Mutex::default(),
            ready: Notify::new(),
            commands_max,
            bytes_max,
            delay_ms: tuning.commit_delay_ms,
            ack_delay_ms: tuning.ack_delay_ms,
            quiet_delay_ms: tuning.quiet_delay_ms,
            quiet: InProgress::default(),
            flush_threshold,
        }
    }

    /// Queues a command, or calls `done` with an error before returning.
    pub fn push(&self, command: Command, done: Done) {
        let delay_ms = if may_wait(&command) { self.delay_ms } else { 0 };
        self.push_delayed(command, done, delay_ms, None);
    }

    /// Counts an ack, and returns whether acks are frequent enough to share entries. Consecutive acks of one connection
    /// count once, because its client may be waiting for each confirm.
    pub fn count_ack(&self, connection: ConnectionId) -> bool {
        let now_ms = clock::monotonic_ms();
        let mut waiting = self.waiting();
        if waiting.last_ack_from.replace(connection) != Some(connection) {
            waiting.acks_until_ms = (waiting.acks_until_ms.max(now_ms) + FREQUENT_ACKS_INTERVAL_MS).min(now_ms + 2 * FREQUENT_ACKS_LEAD_MS);
        }
        waiting.acks_until_ms > now_ms + FREQUENT_ACKS_LEAD_MS
    }

    /// Like [`Queue::push`], for an ack that no offer depends on.
    pub fn push_ack(&self, command: Command, done: Done) {
        self.push_delayed(command, done, self.ack_delay_ms.max(self.delay_ms), None);
    }

    /// Like [`Queue::push`], for a command that no client waits for.
    pub fn push_quiet(&self, command: Command, done: Done) {
        let guard = self.quiet.enter();
        let done = Box::new(move |result| {
            drop(guard);
            done(result);
        });
        self.push_delayed(command, done, self.quiet_delay_ms, Some(clock::monotonic()));
    }

    /// Like [`Queue::push`], for a hello whose client waits, but has nothing to show.
    pub fn push_empty_hello(&self, command: Command, done: Done) {
        self.push_delayed(command, done, self.quiet_delay_ms / EMPTY_HELLO_DELAY_DIVISOR, Some(clock::monotonic()));
    }

    /// Whether a quiet command has not been applied yet.
    pub fn has_quiet(&self) -> bool {
        self.quiet.is_busy()
    }

    /// Ends the wait of all queued commands.
    pub fn release(&self) {
        if self.waiting().held_until.take().is_some() {
            self.ready.notify_one();
        }
    }

    fn push_delayed(&self, command: Command, done: Done, delay_ms: u64, held_since: Option<Instant>) {
        let bytes = command_bytes(&command);
        let (commands_max, bytes_max) =
            if command.is_from_visitor() { (self.commands_max / 2, self.bytes_max / 2) } else { (self.commands_max, self.bytes_max) };
        let mut waiting = self.waiting();
        let is_full = waiting.commands.len() >= commands_max || waiting.bytes.saturating_add(bytes) > bytes_max;
        // An empty queue accepts an oversized command, which could otherwise never be sent.
        if waiting.is_closed || (is_full && !waiting.commands.is_empty()) {
            drop(waiting);
            done(Err(ProposeError::Unavailable));
            return;
        }
        let was_empty = waiting.commands.is_empty();
        waiting.bytes += bytes;
        let is_urgent = delay_ms == 0;
        let due_at = if is_urgent { clock::monotonic() } else { clock::next_multiple(delay_ms) };
        waiting.commands.push_back(Queued { command, done, held_since, due_at, is_urgent, bytes });
        let is_enough = waiting.commands.len() >= self.flush_threshold.0 || waiting.bytes >= self.flush_threshold.1;
        let deadline = (!is_urgent && !is_enough).then_some(due_at);
        let is_earliest = was_empty || deadline < waiting.held_until;
        if is_earliest {
            waiting.held_until = deadline;
        }
        drop(waiting);
        if is_earliest {
            self.ready.notify_one();
        }
    }

    /// The end of the commit delay, possibly in the past, or `None` if no command is delayed. An entry that is proposed
    /// for another reason includes the delayed commands.
    pub fn held_until(&self) -> Option<Instant> {
        let waiting = self.waiting();
        waiting.held_until.filter(|_| !waiting.commands.is_empty())
    }

    /// Whether there are commands that need not wait for a deadline.
    pub fn is_due(&self) -> bool {
        let waiting = self.waiting();
        !waiting.commands.is_empty() && waiting.held_until.is_none_or(|until| until <= clock::monotonic())
    }

    /// Requests an `Advance`. The receiver completes when it is applied, and gets an error if it fails.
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

    /// Takes the readers that are waiting for an `Advance`.
    pub fn take_readers(&self) -> Vec<oneshot::Sender<()>> {
        mem::take(&mut self.waiting().readers)
    }

    /// Takes the oldest commands, as many as fit in one entry.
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

    /// Whether the queued commands would fill an entry.
    pub fn fills(&self, commands_max: usize, bytes_max: u64) -> bool {
        let waiting = self.waiting();
        waiting.commands.len() >= commands_max || waiting.bytes >= bytes_max
    }

    /// Rejects all queued commands and readers.
    pub fn reject_all(&self) {
        let rejected = {
            let mut waiting = self.waiting();
            waiting.bytes = 0;
            waiting.readers.clear();
            mem::take(&mut waiting.commands)
        };
        rejected.into_iter().for_each(|queued| (queued.done)(Err(ProposeError::Unavailable)));
    }

    /// Rejects all queued and future commands.
    pub fn close(&self) {
        self.waiting().is_closed = true;
        self.reject_all();
    }

    /// Waits until the queue becomes non-empty, a reader arrives or the commit delay ends early.
    pub async fn ready(&self) {
        self.ready.notified().await;
    }

    pub fn len(&self) -> usize {
        self.waiting().commands.len()
    }

    /// Whether there is a command to which no delay applies.
    pub fn has_urgent(&self) -> bool {
        self.waiting().commands.iter().any(|queued| queued.is_urgent)
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().expect("lock poisoned")
    }
}

/// Whether the commit delay applies to a command. It applies only to frequent, independent commands. Merges, webhooks,
/// campaigns and the acks after a merge run as sequences of commands, some with a deadline. Attach and detach affect
/// leases.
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
    use crate::ledger::model::ids::{DeviceId, EngagementId, UserId};

    fn forget(user: &str) -> Command {
        Command::Forget { user: UserId::parse(user).unwrap() }
    }

    fn counting(rejected: &Arc<AtomicUsize>) -> Done {
        let rejected = rejected.clone();
        Box::new(move |result| {
            assert_eq!(result, Err(ProposeError::Unavailable));
            rejected.fetch_add(1, Ordering::SeqCst);
        })
    }

    #[test]
    fn full_queue_rejects_synchronously() {
        let queue = Queue::new(&Tuning { queue_commands_max: 3, ..Tuning::default() });
        let rejected = Arc::new(AtomicUsize::new(0));
        for _ in 0..5 {
            queue.push(forget("u"), counting(&rejected));
        }
        assert_eq!((queue.len(), rejected.load(Ordering::SeqCst)), (3, 2));
        queue.close();
        queue.push(forget("u"), counting(&rejected));
        assert_eq!((queue.len(), rejected.load(Ordering::SeqCst)), (0, 6));
    }

    #[test]
    fn visitors_leave_half_of_the_queue_to_users() {
        let queue = Queue::new(&Tuning { queue_commands_max: 4, ..Tuning::default() });
        let (device, id) = (DeviceId::parse("phone").unwrap(), EngagementId::parse("nps").unwrap());
        for (user, expected_len) in [(UserId::of_visitor(1), 2), (UserId::parse("ann").unwrap(), 4)] {
            let request = Command::Request { user, device: device.clone(), id: id.clone() };
            (0..5).for_each(|_| queue.push(request.clone(), counting(&Arc::default())));
            assert_eq!(queue.len(), expected_len);
        }
    }

    #[test]
    fn byte_limits_apply_to_queue_and_entries() {
        let bytes = command_bytes(&forget("u"));
        let queue = Queue::new(&Tuning { queue_bytes_max: 3 * bytes, ..Tuning::default() });
        let rejected = Arc::new(AtomicUsize::new(0));
        for _ in 0..4 {
            queue.push(forget("u"), counting(&rejected));
        }
        assert_eq!((queue.len(), rejected.load(Ordering::SeqCst)), (3, 1));
        assert_eq!(queue.take(256, 2 * bytes).len(), 2);
        assert_eq!(queue.take(256, bytes - 1).len(), 1, "an oversized command gets its own entry");
        assert_eq!(queue.take(256, u64::MAX).len(), 0);
        assert_eq!(queue.waiting().bytes, 0);
    }
}
