//! Limits the number of commit rounds per second on a node.
//!
//! Most of a commit's cost is per log entry, sync and message, and a shard that proposes whenever it can uses all spare
//! CPU time for them. On a busy node, frequent commands therefore wait for a tick that all shards share. The clock only
//! sets deadlines, so it never reorders commands.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::ledger::Command;
use crate::shard::config::Tuning;
use crate::util::clock;

/// A node is busy once its commands are this many ahead of one per interval.
const BURST_COMMANDS: u64 = 8;
/// A round with this many commands gains little by growing further.
const FULL_ROUND_COMMANDS: u32 = 128;
/// The wait of a full round. A shard learns the new deadline from its next command, which this delay leaves time for.
const FULL_ROUND_DELAY: Duration = Duration::from_millis(2);
/// The first and the highest value of [`State::credit`].
const CREDIT_FIRST: u32 = 2;
const CREDIT_MAX: u32 = 16;
/// Without credit, commands skip the clock for this many intervals.
const PAUSE_INTERVALS: u64 = 40;
/// The interval of page views is the quiet delay divided by this: 100 ms by default.
const PAGE_VIEW_DIVISOR: u64 = 10;

/// The commit clock of one node. Scheduling counts a command and returns its deadline, or `None` if it need not wait.
pub struct CommitClock {
    commands: Rounds,
    page_views: Rounds,
    commit_delay_ms: u64,
}

impl CommitClock {
    pub fn new(tuning: &Tuning) -> CommitClock {
        CommitClock {
            commands: Rounds::new(tuning.ack_delay_ms),
            page_views: Rounds::new(tuning.quiet_delay_ms / PAGE_VIEW_DIVISOR),
            commit_delay_ms: tuning.commit_delay_ms,
        }
    }

    /// Only frequent, independent commands wait. Merges, webhooks, campaigns and the acks after a merge run as
    /// sequences of commands, some with a deadline. Re-attaches and handovers affect leases.
    pub fn schedule(&self, command: &Command) -> Option<Instant> {
        match command {
            Command::Ack { by, .. } | Command::Dismiss { by, .. } | Command::DismissWithData { by, .. } if by.connection.is_none() => None,
            Command::Publish { .. } | Command::Ack { .. } if self.commit_delay_ms > 0 => Some(clock::next_multiple(self.commit_delay_ms)),
            Command::Publish { .. }
            | Command::Ack { .. }
            | Command::Dismiss { .. }
            | Command::DismissWithData { .. }
            | Command::Notice { .. }
            | Command::Identify { .. }
            | Command::Track { .. } => self.commands.schedule(),
            _ => None,
        }
    }

    /// For a hello, detach, visibility change or deferral of a user's only connection.
    pub fn schedule_page_view(&self) -> Option<Instant> {
        self.page_views.schedule()
    }
}

/// The rounds for one kind of command.
struct Rounds {
    /// 0 disables the wait.
    interval_ms: u64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// A leaky bucket that measures the rate of commands: the monotonic time at which it is empty.
    busy_until_ms: u64,
    /// The time of the latest round, and the number of its commands.
    round: Option<(Instant, u32)>,
    /// Measures whether waiting collects commands. Each round costs one, and each command that joins a round in the
    /// second half of its wait earns one. Senders that wait for their results earn none, because they return early.
    credit: u32,
    paused_until_ms: u64,
}

impl Rounds {
    fn new(interval_ms: u64) -> Rounds {
        Rounds { interval_ms, state: Mutex::default() }
    }

    fn schedule(&self) -> Option<Instant> {
        let (now, now_ms, interval_ms) = (clock::monotonic(), clock::monotonic_ms(), self.interval_ms);
        let burst_ms = BURST_COMMANDS * interval_ms;
        let mut state = self.state.lock().expect("lock poisoned");
        state.busy_until_ms = (state.busy_until_ms.max(now_ms) + interval_ms).min(now_ms + 2 * burst_ms);
        if state.busy_until_ms <= now_ms + burst_ms || now_ms < state.paused_until_ms {
            state.credit = CREDIT_FIRST;
            return None;
        }
        state.round = match state.round {
            Some((at, count)) if now < at => {
                let is_late = at - now <= Duration::from_millis(interval_ms) / 2;
                state.credit = (state.credit + u32::from(is_late)).min(CREDIT_MAX);
                Some((if count < FULL_ROUND_COMMANDS { at } else { at.min(now + FULL_ROUND_DELAY) }, count + 1))
            }
            _ if state.credit == 0 => {
                (state.credit, state.paused_until_ms) = (CREDIT_FIRST, now_ms + PAUSE_INTERVALS * interval_ms);
                None
            }
            _ => {
                state.credit -= 1;
                // By the wall clock, all nodes tick together, and so followers can share syncs too.
                Some((now + Duration::from_millis(interval_ms - clock::wall_ms() % interval_ms), 1))
            }
        };
        state.round.map(|(at, _)| at)
    }
}
