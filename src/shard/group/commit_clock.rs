//! Limits the number of commits per second on a node.
//!
//! Most of a commit's cost is per log entry, sync and message, and a shard that proposes whenever it can uses all spare
//! CPU time for them. On a busy node, acks and page views therefore wait for a tick that all shards share. Callers of
//! the HTTP API often send one request after another, so they wait only with a commit delay. The clock only sets
//! deadlines, so it never reorders commands.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::ledger::Command;
use crate::ledger::model::ids::ConnectionId;
use crate::shard::config::Tuning;
use crate::util::clock;

/// A node is busy once its commands are this many ahead of one per interval.
const BURST_COMMANDS: u64 = 8;
/// A tick comes early once this many commands wait for it, because a larger batch gains little.
const FULL_TICK_COMMANDS: u32 = 128;
/// The time until that early tick. It is not zero, because a shard learns of the new deadline only with its next command.
const FULL_TICK_DELAY: Duration = Duration::from_millis(2);
/// The first and the highest value of [`State::credit`].
const CREDIT_FIRST: u32 = 2;
const CREDIT_MAX: u32 = 16;
/// Without credit, commands skip the clock for this many intervals.
const PAUSE_INTERVALS: u64 = 40;
/// The capacity of [`CommitClock::recent_senders`].
const RECENT_SENDERS_MAX: usize = 32;
/// The interval of page views is the quiet delay divided by this: 100 ms by default.
const PAGE_VIEW_DIVISOR: u64 = 10;

/// The commit clock of one node. Scheduling counts a command and returns its deadline, or `None` if it need not wait.
pub struct CommitClock {
    acks: Ticks,
    /// The connections that sent the latest acks, newest first.
    recent_senders: Mutex<VecDeque<ConnectionId>>,
    page_views: Ticks,
    commit_delay_ms: u64,
}

impl CommitClock {
    pub fn new(tuning: &Tuning) -> CommitClock {
        CommitClock {
            acks: Ticks::new(tuning.ack_delay_ms),
            recent_senders: Mutex::default(),
            page_views: Ticks::new(tuning.quiet_delay_ms / PAGE_VIEW_DIVISOR),
            commit_delay_ms: tuning.commit_delay_ms,
        }
    }

    /// Only frequent, independent commands wait. Merges, webhooks, campaigns and the acks after a merge run as
    /// sequences of commands, some with a deadline. Re-attaches and handovers affect leases.
    pub fn schedule(&self, command: &Command) -> Option<Instant> {
        match command {
            Command::Ack { by, .. } | Command::Dismiss { by, .. } | Command::DismissWithData { by, .. } if by.connection.is_none() => None,
            Command::Publish { .. } | Command::Ack { .. } if self.commit_delay_ms > 0 => Some(clock::next_multiple(self.commit_delay_ms)),
            Command::Ack { by, .. } if self.record_sender(by.connection?) => None,
            Command::Ack { .. } | Command::Dismiss { .. } | Command::DismissWithData { .. } | Command::Notice { .. } => {
                self.acks.schedule()
            }
            _ => None,
        }
    }

    /// Returns whether the connection also sent one of the latest acks. Its client may then be waiting for each confirm.
    fn record_sender(&self, connection: ConnectionId) -> bool {
        let mut senders = self.recent_senders.lock().expect("lock poisoned");
        let is_repeated = senders.contains(&connection);
        senders.truncate(RECENT_SENDERS_MAX - 1);
        senders.push_front(connection);
        is_repeated
    }

    /// For a hello, detach, visibility change or deferral of a user's only connection.
    pub(crate) fn schedule_page_view(&self) -> Option<Instant> {
        self.page_views.schedule()
    }
}

/// The ticks for one kind of command.
struct Ticks {
    /// 0 disables the wait.
    interval_ms: u64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// A leaky bucket that measures the rate of commands: the monotonic time at which it is empty.
    busy_until_ms: u64,
    latest: Option<Tick>,
    /// Measures whether waiting collects commands. Each tick costs one, and each command that arrives in the second half
    /// of a wait earns one. Senders that wait for their results earn none, because they send again just after a tick.
    credit: u32,
    paused_until_ms: u64,
}

struct Tick {
    at: Instant,
    command_count: u32,
}

impl Ticks {
    fn new(interval_ms: u64) -> Ticks {
        Ticks { interval_ms, state: Mutex::default() }
    }

    fn schedule(&self) -> Option<Instant> {
        let (now, now_ms, interval_ms) = (clock::monotonic(), clock::monotonic_ms(), self.interval_ms);
        let burst_ms = BURST_COMMANDS * interval_ms;
        let state = &mut *self.state.lock().expect("lock poisoned");
        state.busy_until_ms = (state.busy_until_ms.max(now_ms) + interval_ms).min(now_ms + 2 * burst_ms);
        let is_busy = state.busy_until_ms > now_ms + burst_ms;
        if !is_busy || now_ms < state.paused_until_ms {
            state.credit = CREDIT_FIRST;
            return None;
        }
        if let Some(tick) = state.latest.as_mut().filter(|tick| now < tick.at) {
            if tick.at - now <= Duration::from_millis(interval_ms) / 2 {
                state.credit = (state.credit + 1).min(CREDIT_MAX);
            }
            if tick.command_count >= FULL_TICK_COMMANDS {
                tick.at = tick.at.min(now + FULL_TICK_DELAY);
            }
            tick.command_count += 1;
            return Some(tick.at);
        }
        if state.credit == 0 {
            state.credit = CREDIT_FIRST;
            state.paused_until_ms = now_ms + PAUSE_INTERVALS * interval_ms;
            return None;
        }
        state.credit -= 1;
        // By the wall clock, all nodes tick together, and so followers can share syncs too.
        let at = now + Duration::from_millis(interval_ms - clock::wall_ms() % interval_ms);
        state.latest = Some(Tick { at, command_count: 1 });
        Some(at)
    }
}
