//! A shard's command queue, limited by count and by size. When it is full, commands are rejected immediately. For
//! visitors' commands, half of each limit applies. Work in progress may exceed its limits by a quarter, so that a flood
//! of publishes or imports rejects no ack.
//!
//! A command may wait for a tick of the node's [`CommitClock`]. Quiet commands, which no client waits for, always wait
//! for a later deadline. The first command that is due takes the others along, so the order never changes.
//!
//! Most of a commit's cost is per entry. When load slows the commits, the queue therefore *lingers* between two
//! entries, so that they grow with the load.

use std::collections::{BTreeSet, VecDeque};
use std::mem;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use tokio::sync::{Notify, oneshot};

use super::commit_clock::CommitClock;
use crate::interfaces::{Done, ProposeError};
use crate::ledger::Command;
use crate::ledger::model::repeats::published_payload;
use crate::shard::config::Tuning;
use crate::shard::types::command_bytes;
use crate::util::clock;
use crate::util::in_flight::InProgress;

/// The queue lingers for this multiple of the delay that load added to the last commit, up to the limit.
const LINGER_FACTOR: u32 = 3;
const LINGER_MAX: Duration = Duration::from_millis(12);
/// It lingers only if this many commands arrived during that commit. A caller that waits for each result is thus never
/// slowed, nor is one that sends a batch at a time.
const LINGER_COMMANDS_MIN: usize = 2;

/// A command and its completion callback.
pub struct Queued {
    pub command: Command,
    pub done: Done,
    pub queued_at: Instant,
    /// The end of the command's delay, if it has one.
    pub deadline: Option<Instant>,
    /// When the command no longer waits on purpose. Any further delay comes from load.
    pub due_at: Instant,
    bytes: u64,
}

/// A queue with many producers and one consumer, the shard's proposer.
pub struct Queue {
    waiting: Mutex<Waiting>,
    /// Wakes the proposer.
    ready: Notify,
    commands_max: usize,
    bytes_max: u64,
    clock: Arc<CommitClock>,
    quiet_delay_ms: u64,
    /// The quiet commands that are queued or in flight.
    quiet: InProgress,
    /// The count and size that end the wait early: a full entry, half the queue, or an actor's in-flight limit.
    flush_threshold: (usize, u64),
}

#[derive(Default)]
struct Waiting {
    commands: VecDeque<Queued>,
    bytes: u64,
    /// The earliest deadline of the queued commands. `None` if one of them may not wait.
    held_until: Option<Instant>,
    /// Until this time, all commands wait unless they are enough for an entry.
    lingers_until: Option<Instant>,
    /// Readers waiting for an `Advance`.
    readers: Vec<oneshot::Sender<()>>,
    is_closed: bool,
}

impl Queue {
    pub fn new(tuning: &Tuning, clock: Arc<CommitClock>) -> Queue {
        let (commands_max, bytes_max) = (tuning.queue_commands_max, tuning.queue_bytes_max);
        let enough_count = tuning.entry_commands_max.min(commands_max / 2).min(tuning.user_in_flight_max);
        let flush_threshold = (enough_count, tuning.entry_bytes_max.min(bytes_max / 2));
        Queue {
            waiting: Mutex::default(),
            ready: Notify::new(),
            commands_max,
            bytes_max,
            clock,
            quiet_delay_ms: tuning.quiet_delay_ms,
            quiet: InProgress::default(),
            flush_threshold,
        }
    }

    /// Queues a command, or calls `done` with an error before returning.
    pub fn push(&self, command: Command, done: Done) {
        let deadline = self.clock.schedule(&command);
        self.push_until(command, done, deadline);
    }

    /// Like [`Queue::push`], for a command of a page view.
    pub(crate) fn push_page_view(&self, command: Command, done: Done) {
        self.push_until(command, done, self.clock.schedule_page_view());
    }

    /// Like [`Queue::push`], for a command that no client waits for.
    pub(crate) fn push_quiet(&self, command: Command, done: Done) {
        let guard = self.quiet.enter();
        let done = Box::new(move |result| {
            drop(guard);
            done(result);
        });
        self.push_until(command, done, (self.quiet_delay_ms > 0).then(|| clock::next_multiple(self.quiet_delay_ms)));
    }

    /// Whether a quiet command has not been applied yet.
    pub(crate) fn has_quiet(&self) -> bool {
        self.quiet.is_busy()
    }

    /// Ends the wait of all queued commands.
    pub fn release(&self) {
        let mut waiting = self.waiting();
        if waiting.held_until.take().max(waiting.lingers_until.take()).is_some() {
            self.ready.notify_one();
        }
    }

    fn push_until(&self, command: Command, done: Done, deadline: Option<Instant>) {
        let bytes = command_bytes(&command);
        let (mut commands_max, mut bytes_max) = (self.commands_max, self.bytes_max);
        if command.is_from_visitor() {
            (commands_max, bytes_max) = (commands_max / 2, bytes_max / 2);
        }
        if is_work_in_progress(&command) {
            (commands_max, bytes_max) = (commands_max + commands_max / 4, bytes_max + bytes_max / 4);
        }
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
        let queued_at = clock::monotonic();
        waiting.commands.push_back(Queued { command, done, queued_at, deadline, due_at: deadline.unwrap_or(queued_at), bytes });
        let is_enough = self.is_enough(&waiting);
        let ends_lingering = is_enough && waiting.lingers_until.take().is_some();
        let deadline = deadline.filter(|_| !is_enough);
        let is_earliest = was_empty || deadline < waiting.held_until;
        if is_earliest {
            waiting.held_until = deadline;
        }
        drop(waiting);
        if is_earliest || ends_lingering {
            self.ready.notify_one();
        }
    }

    fn is_enough(&self, waiting: &Waiting) -> bool {
        waiting.commands.len() >= self.flush_threshold.0 || waiting.bytes >= self.flush_threshold.1
    }

    /// Delays the next entry after a commit to which load has added `added_delay`.
    pub(crate) fn linger(&self, added_delay: Duration) {
        let mut waiting = self.waiting();
        if !added_delay.is_zero() && waiting.commands.len() >= LINGER_COMMANDS_MIN && !self.is_enough(&waiting) {
            waiting.lingers_until = Some(clock::monotonic() + (added_delay * LINGER_FACTOR).min(LINGER_MAX));
        }
    }

    /// The earliest deadline, possibly in the past, or `None` if the commands need not wait. An entry that is proposed
    /// for another reason includes the delayed commands.
    pub(crate) fn held_until(&self) -> Option<Instant> {
        let waiting = self.waiting();
        waiting.held_until.max(waiting.lingers_until).filter(|_| !waiting.commands.is_empty())
    }

    /// Requests an `Advance`. The receiver completes when it is applied, and gets an error if it fails.
    pub(crate) fn request_advance(&self) -> oneshot::Receiver<()> {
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
    pub(crate) fn take_readers(&self) -> Vec<oneshot::Sender<()>> {
        mem::take(&mut self.waiting().readers)
    }

    /// Takes the oldest commands, as many as fit in one entry.
    pub fn take(&self, commands_max: usize, bytes_max: u64) -> Vec<Queued> {
        let mut waiting = self.waiting();
        // Payloads are compared only if that can make a difference.
        let shares_payloads = waiting.bytes > bytes_max;
        let mut payloads = BTreeSet::new();
        let mut count = 0;
        let mut bytes = 0;
        for queued in waiting.commands.iter().take(commands_max) {
            let repeated = published_payload(&queued.command).filter(|payload| shares_payloads && !payloads.insert(&payload[..]));
            bytes += queued.bytes - repeated.map_or(0, |payload| payload.len() as u64);
            if bytes > bytes_max && count > 0 {
                break;
            }
            count += 1;
        }
        let mut taken: Vec<Queued> = waiting.commands.drain(..count).collect();
        if let Some(until) = waiting.lingers_until.take() {
            taken.iter_mut().for_each(|queued| queued.due_at = queued.due_at.max(until));
        }
        waiting.bytes -= taken.iter().map(|queued| queued.bytes).sum::<u64>();
        taken
    }

    /// Whether the queued commands would fill an entry.
    pub fn fills(&self, commands_max: usize, bytes_max: u64) -> bool {
        let waiting = self.waiting();
        waiting.commands.len() >= commands_max || waiting.bytes >= bytes_max
    }

    /// Rejects all queued commands and readers.
    pub(crate) fn reject_all(&self) {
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

    /// Waits until the queue becomes non-empty, a reader arrives or the deadline moves.
    pub async fn ready(&self) {
        self.ready.notified().await;
    }

    pub fn len(&self) -> usize {
        self.waiting().commands.len()
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().expect("lock poisoned")
    }
}

/// Whether a command concerns a delivery that a device has on its screen.
fn is_work_in_progress(command: &Command) -> bool {
    match command {
        Command::Ack { .. } | Command::Dismiss { .. } | Command::DismissWithData { .. } => true,
        Command::Attach { attach, .. } | Command::AttachWithUse { attach, .. } => !attach.open.is_empty() || !attach.acks.is_empty(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;
    use crate::ledger::model::command::By;
    use crate::ledger::model::engagement::{Engagement, Payload};
    use crate::ledger::model::ids::{DeviceId, EngagementId, UserId};
    use crate::session::testing::fakes;

    fn queue_with(tuning: &Tuning) -> Queue {
        Queue::new(tuning, Arc::new(CommitClock::new(tuning)))
    }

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
        let queue = queue_with(&Tuning { queue_commands_max: 3, ..Tuning::default() });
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
        let queue = queue_with(&Tuning { queue_commands_max: 4, ..Tuning::default() });
        let (device, id) = (DeviceId::parse("phone").unwrap(), EngagementId::parse("nps").unwrap());
        for (user, expected_len) in [(UserId::of_visitor(1), 2), (UserId::parse("ann").unwrap(), 4)] {
            let request = Command::Request { user, device: device.clone(), id: id.clone() };
            (0..5).for_each(|_| queue.push(request.clone(), counting(&Arc::default())));
            assert_eq!(queue.len(), expected_len);
        }
    }

    #[test]
    fn queue_that_is_full_of_publishes_accepts_acks() {
        let queue = queue_with(&Tuning { queue_commands_max: 8, ..Tuning::default() });
        let (user, engagement) = (fakes::user("ann"), Engagement::new(fakes::engagement("nps"), Payload("1".into())));
        let publish = Command::Publish { user: user.clone(), engagement: Arc::new(engagement) };
        let ack = Command::Ack { user, by: By::posted(fakes::device("phone")), ack: fakes::ack("nps") };
        for (command, expected_len) in [(publish, 8), (ack, 10)] {
            (0..20).for_each(|_| queue.push(command.clone(), counting(&Arc::default())));
            assert_eq!(queue.len(), expected_len);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn queue_lingers_only_under_load_and_until_it_has_enough() {
        let held_for = |count: usize, added_ms: u64, later_count: usize| {
            let queue = queue_with(&Tuning::default());
            (0..count).for_each(|_| queue.push(forget("u"), counting(&Arc::default())));
            queue.linger(Duration::from_millis(added_ms));
            (0..later_count).for_each(|_| queue.push(forget("u"), counting(&Arc::default())));
            queue.held_until().map(|until| until - clock::monotonic())
        };
        assert_eq!(held_for(2, 1, 5), Some(Duration::from_millis(3)));
        assert_eq!(held_for(2, 500, 0), Some(LINGER_MAX));
        assert_eq!(held_for(10, 0, 0), None, "a slow disk or network is no load");
        assert_eq!(held_for(0, 5, 10), None, "the caller waits for each batch");
        assert_eq!(held_for(2, 5, Tuning::default().user_in_flight_max), None);
    }

    #[test]
    fn shared_payload_counts_once() {
        let engagement = Arc::new(Engagement::new(EngagementId::parse("tour").unwrap(), Payload(vec![b'1'; 4_000].into())));
        let publish = Command::Publish { user: UserId::parse("ann").unwrap(), engagement };
        let queue = queue_with(&Tuning::default());
        (0..30).for_each(|_| queue.push(publish.clone(), counting(&Arc::default())));
        assert_eq!(queue.take(256, 10_000).len(), 30);
        assert_eq!(queue.waiting().bytes, 0);
    }

    #[test]
    fn byte_limits_apply_to_queue_and_entries() {
        let bytes = command_bytes(&forget("u"));
        let queue = queue_with(&Tuning { queue_bytes_max: 3 * bytes, ..Tuning::default() });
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
