//! The task that proposes a shard's commands.
//!
//! It batches queued commands into entries, keeps a few entries in flight and returns their results in order. In each
//! term, it proposes nothing else until that term's `Takeover` is applied. It proposes `Advance` when a ledger timer is
//! due. It is the only source of ownership notifications for the actors.

use std::iter::{repeat_n, repeat_with};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::impls::ProgressResponder;
use rand::RngExt as _;
use tokio::sync::{mpsc, oneshot, watch};
use tracing::{debug, info, warn};

use super::advance_pace::{AdvancePace, NodeAdvances, Workload};
use super::hold::Hold;
use super::in_flight::{EntryError, InFlight, OwnResult, Waiter};
use super::queue::{Queue, Queued};
use crate::interfaces::peers::Peers;
use crate::interfaces::{EffectSink, ProposeError};
use crate::ledger::features::writes::Identify;
use crate::ledger::model::effect::Effect;
use crate::ledger::model::engagement::Engagement;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::limits::{HashKey, Settings};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::version::Version;
use crate::ledger::targeting::trigger::Track;
use crate::ledger::{Command, Ledger};
use crate::shard::config::Tuning;
use crate::shard::log::raft_log::LogShared;
use crate::shard::machine::{MachineShared, Raft};
use crate::shard::replication::members::quorum_age_ms;
use crate::shard::state::ledger_cell::LedgerCell;
use crate::shard::types::{Batch, CommittedLeader, Data, Replies, TypeConfig, WriteReceiver, WriteResult};
use crate::util::backoff;
use crate::util::clock::{self, Stamper};
use crate::util::rng::rng;
use crate::util::throttle::LogThrottle;

/// A newly elected leader may reject writes for a few ms.
const TAKEOVER_RETRY_FIRST: Duration = Duration::from_millis(2);
const TAKEOVER_RETRY_MAX: Duration = Duration::from_millis(250);
/// How often parked entries are submitted again.
const PARKED_RETRY: Duration = Duration::from_millis(5);
/// Range of the random initial outcome number of a new shard. It is small because a cursor contains one number per
/// shard. Restored shards start far above it.
const OUTCOMES_BEHIND: std::ops::Range<u64> = 1 << 14..1 << 21;
/// Log index of the earliest possible command. The initial membership and the first leader's blank entry precede it.
const FIRST_COMMAND_INDEX: u64 = 2;
/// Time between all members supporting a new rule version and the automatic upgrade. Until then, a rollback is possible
/// unless a command needs the new rules.
const UPGRADE_DELAY: Duration = Duration::from_secs(600);
/// Interval at which a shard with older rules and no commands checks whether its upgrade is due.
const UPGRADE_CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum sleep while waiting for a timer, because the wall clock may jump.
const DUE_SLEEP_MAX: Duration = Duration::from_secs(10);

/// Shared by all shards, because a wrong clock affects them together.
static AHEAD_WARNINGS: LazyLock<LogThrottle> = LazyLock::new(LogThrottle::default);

/// The dependencies of a [`Proposer`].
pub(crate) struct ProposerParts {
    pub shard: ShardId,
    pub raft: Raft,
    pub log: Arc<LogShared>,
    pub machine: Arc<MachineShared>,
    pub ledger: Arc<LedgerCell>,
    pub queue: Arc<Queue>,
    pub effects: Arc<dyn EffectSink>,
    pub peers: Arc<dyn Peers>,
    pub settings: Settings,
    pub tuning: Tuning,
    /// The term in which this node leads, if it does.
    pub leading: watch::Receiver<Option<u64>>,
    /// Set while this node owns the shard.
    pub serving: watch::Sender<Option<Leadership>>,
    /// Changes whenever this node gains or loses ownership of any shard.
    pub ownership_changed: Arc<watch::Sender<u64>>,
    pub advances: NodeAdvances,
    /// Requests to pause proposing.
    pub holds: mpsc::Receiver<Hold>,
}

impl ProposerParts {
    /// Passes an entry to openraft, and returns the receiver of its result.
    async fn submit(&self, term: u64, data: Data) -> WriteReceiver {
        let (responder, result) = ProgressResponder::<TypeConfig, WriteResult>::complete_only();
        // Bind the write to this term, so that it cannot enter a later term ahead of that term's takeover.
        let write = self.raft.write(data).with_leader(CommittedLeader::new(term)).responder(responder);
        if let Err(error) = write.await {
            // The responder was dropped, which fails the in-flight entry.
            debug!(shard = self.shard.0, %error, "the group has stopped");
        }
        result
    }
}

/// A period in which this node owns the shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Leadership {
    pub term: u64,
    /// Monotonic time at which the takeover was proposed. A quorum acknowledged this node at or after that time.
    pub proposed_ms: u64,
}

/// One shard's proposer.
pub(crate) struct Proposer {
    parts: ProposerParts,
    stage: Stage,
    stamper: Stamper,
    jumps: ClockJumps,
    /// Ledger time is ahead of cluster time, and that has been reported.
    is_ahead: bool,
    in_flight: InFlight,
    pace: AdvancePace,
    holding: Option<Hold>,
    /// The applied rule version of the ledger.
    version: Version,
    /// An upgrade is pending. Until it is applied, every entry repeats the `Upgrade` before its queued commands,
    /// because any single entry may be rejected.
    is_upgrading: bool,
    upgrade_delay: UpgradeDelay,
    next_upgrade_check: Instant,
    /// This node has owned the shard before.
    has_served: bool,
}

/// Counts forward jumps of the wall clock, and the jumps for which leases have been renewed.
///
/// A lease must last its full duration in real time, whatever the clock does (guarantee G6). Until a renewal is
/// applied, every entry starts with `RenewLeases`, because any of them may be the first to be applied.
#[derive(Clone, Copy, Debug, Default)]
struct ClockJumps {
    seen: u64,
    renewed: u64,
}

/// The time at which the owner first saw that all members support a newer rule version than the ledger's.
#[derive(Clone, Copy, Debug, Default)]
struct UpgradeDelay(Option<Instant>);

impl UpgradeDelay {
    /// Whether all members have supported the newer version for long enough that a rollback is unlikely.
    fn is_over(&mut self, version: Version, supported_by_all: Version, now: Instant) -> bool {
        self.0 = self.0.or(Some(now)).filter(|_| supported_by_all > version);
        self.0.is_some_and(|since| now.saturating_duration_since(since) >= UPGRADE_DELAY)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// This node is not the leader. Commands are rejected.
    Following,
    /// This node leads and will propose its takeover after [`takeover_delay`]. Commands wait.
    Elected { term: u64, failures: u32 },
    /// The takeover is in flight. Commands wait.
    TakingOver { term: u64, failures: u32, proposed_ms: u64 },
    /// Commands are proposed.
    Serving { term: u64 },
}

enum Event {
    Finished(Result<Replies, EntryError>),
    Leading(Option<u64>),
    /// There may be something to propose.
    Ready,
    /// The sleep computed by [`Proposer::time_until_next_action`] has elapsed.
    Slept,
    Hold(Hold),
    Released,
    Stop,
}

/// Returns how long to wait before proposing a takeover that has failed this often.
fn takeover_delay(failures: u32) -> Duration {
    match failures {
        0 => Duration::ZERO,
        _ => backoff::exponential(TAKEOVER_RETRY_FIRST, TAKEOVER_RETRY_MAX, failures - 1),
    }
}

impl Proposer {
    pub fn new(parts: ProposerParts) -> Proposer {
        let stamper = Stamper::new(parts.ledger.read(crate::ledger::Ledger::now));
        let (in_flight, pace) = (InFlight::new(parts.shard), AdvancePace::new(parts.advances.clone()));
        Proposer {
            parts,
            stage: Stage::Following,
            stamper,
            jumps: ClockJumps::default(),
            is_ahead: false,
            in_flight,
            pace,
            holding: None,
            version: Version::OLDEST_SERVED,
            is_upgrading: false,
            upgrade_delay: UpgradeDelay::default(),
            next_upgrade_check: clock::monotonic(),
            has_served: false,
        }
    }

    /// Runs until `stop` is signalled or dropped, then rejects queued commands and completes those in flight.
    pub async fn run(mut self, mut stop: oneshot::Receiver<()>) {
        let term = *self.parts.leading.borrow_and_update();
        self.on_leadership_change(term);
        loop {
            self.propose_queued().await;
            self.notify_if_held();
            match self.next_event(&mut stop).await {
                Event::Finished(result) => self.on_result(result),
                Event::Leading(term) => self.on_leadership_change(term),
                Event::Ready => {}
                Event::Slept if self.in_flight.are_all_parked() => self.submit_parked().await,
                Event::Slept => self.take_over_if_elected().await,
                Event::Hold(hold) => self.holding = Some(hold),
                Event::Released => self.holding = None,
                Event::Stop => break,
            }
        }
        self.give_up_ownership();
        self.stage = Stage::Following;
        self.reject_parked();
        self.parts.queue.close();
        while self.in_flight.len() > 0 {
            let result = self.in_flight.result().await;
            self.on_result(result);
        }
    }

    async fn next_event(&mut self, stop: &mut oneshot::Receiver<()>) -> Event {
        let has_capacity = self.has_capacity();
        let wakes_for_commands = match self.stage {
            Stage::Following => true,
            Stage::Serving { .. } => has_capacity,
            Stage::Elected { .. } | Stage::TakingOver { .. } => false,
        };
        let sleep = self.time_until_next_action();
        let held_until = self.parts.queue.held_until().filter(|_| wakes_for_commands);
        tokio::select! {
            biased;
            _ = stop => Event::Stop,
            changed = self.parts.leading.changed() => match changed {
                Ok(()) => Event::Leading(*self.parts.leading.borrow_and_update()),
                Err(_) => Event::Stop,
            },
            result = self.in_flight.result() => Event::Finished(result),
            () = until_released(&mut self.holding), if self.holding.is_some() => Event::Released,
            Some(hold) = self.parts.holds.recv(), if self.holding.is_none() => Event::Hold(hold),
            () = self.parts.queue.ready(), if wakes_for_commands => Event::Ready,
            () = tokio::time::sleep(sleep.unwrap_or_default()), if sleep.is_some() => Event::Slept,
            () = until(held_until) => Event::Ready,
        }
    }

    /// The time until the next takeover attempt, retry of parked entries, ledger timer or check for an upgrade.
    fn time_until_next_action(&mut self) -> Option<Duration> {
        match self.stage {
            Stage::Elected { failures, .. } => Some(takeover_delay(failures)),
            Stage::Serving { .. } if self.in_flight.are_all_parked() => Some(PARKED_RETRY),
            Stage::Serving { .. } if self.has_capacity() && !self.pace.is_in_flight() => {
                let Some(due) = self.parts.ledger.next_due() else {
                    return (self.version < Version::NEWEST).then_some(UPGRADE_CHECK_INTERVAL);
                };
                let pause = self.pace.pause_left();
                Some(Duration::from_millis(due.since(self.stamper.stamp()).0).min(DUE_SLEEP_MAX).max(pause))
            }
            _ => None,
        }
    }

    /// Only a full entry may follow one that is in flight. A partial entry could not be sent before the previous
    /// response arrives anyway, and the cost of a commit is per entry, not per command.
    fn has_capacity(&self) -> bool {
        let Tuning { entries_in_flight_max, entry_commands_max, entry_bytes_max, .. } = self.parts.tuning;
        let may_follow = || self.in_flight.len() < entries_in_flight_max && self.parts.queue.fills(entry_commands_max, entry_bytes_max);
        self.holding.is_none() && !self.in_flight.has_parked() && (self.in_flight.len() == 0 || may_follow())
    }

    /// Notifies the requester of a hold once nothing is in flight.
    fn notify_if_held(&mut self) {
        if self.in_flight.len() == 0
            && let Some(hold) = &mut self.holding
        {
            hold.notify_held();
        }
    }

    /// Gives up ownership of the shard.
    fn give_up_ownership(&mut self) {
        if let Stage::Serving { term } = self.stage {
            self.parts.serving.send_replace(None);
            self.parts.effects.disowned(self.parts.shard);
            self.notify_ownership_changed();
            debug!(shard = self.parts.shard.0, term, "shard no longer owned");
        }
    }

    fn notify_ownership_changed(&self) {
        self.parts.ownership_changed.send_modify(|count| *count = count.wrapping_add(1));
    }

    fn on_leadership_change(&mut self, term: Option<u64>) {
        self.give_up_ownership();
        self.stage = match term {
            Some(term) => Stage::Elected { term, failures: 0 },
            None => Stage::Following,
        };
        self.reject_parked();
    }

    async fn take_over_if_elected(&mut self) {
        let Stage::Elected { term, failures } = self.stage else { return };
        // Wait until this node's clock has been compared with the others. A wrong timestamp in the log cannot be
        // undone.
        if !clock::is_agreed() {
            self.stage = Stage::Elected { term, failures: failures.max(1) };
            return;
        }
        let Some(is_new) = self.is_first_takeover() else {
            self.stage = Stage::Elected { term, failures: failures.saturating_add(1) };
            return;
        };
        if mutant!(TakeoverSkipped) {
            return self.serve(Leadership { term, proposed_ms: clock::monotonic_ms() }, Vec::new());
        }
        self.stage = Stage::TakingOver { term, failures, proposed_ms: clock::monotonic_ms() };
        self.resume_ledger_time();
        // The takeover gives every connection, including local ones, a lease within which to attach again. A new shard
        // starts at the newest rule version that all members support. An existing shard keeps its version, unless
        // that is too old to serve.
        let own = self.parts.ledger.read(|ledger| ledger.settings().version);
        let version = if is_new { self.parts.peers.version() } else { own.max(Version::OLDEST_SERVED) };
        if !is_new && own < version {
            info!(shard = self.parts.shard.0, from = own.0, to = version.0, "upgrading old ledger rules before serving");
        }
        let outcomes_behind = if is_new { rng().random_range(OUTCOMES_BEHIND) } else { 0 };
        let takeover = Command::take_over(Settings { outcomes_behind, ..self.settings_for(version) });
        let at = self.stamp();
        self.propose(term, at, vec![takeover], vec![Waiter::Takeover { term }], None).await;
    }

    /// Continues from the ledger's last timestamp, counting the time since this node received it. A failed leader's
    /// last entry is applied only after the election, so the time of the apply would leave out the whole failover.
    fn resume_ledger_time(&mut self) {
        // Read the ledger first, so that a concurrent entry or snapshot can only make `received_ms` later.
        let (time, applied_ms) = self.parts.ledger.time();
        let received_ms = self.parts.log.commands_appended_ms().max(self.parts.ledger.restored_ms());
        self.stamper.go_on_from((time, applied_ms.min(received_ms)));
    }

    /// Returns the settings to propose. The ledger ignores the hash key if it already has one.
    fn settings_for(&self, version: Version) -> Settings {
        Settings { version, hash_key: HashKey(rng().random()), ..self.parts.settings.clone() }
    }

    /// Whether the shard has never had an owner. Returns `None` while unapplied log entries could change the result.
    ///
    /// An empty ledger is not enough: an earlier owner may have issued cursors for it, so its outcomes must keep their
    /// numbering. The proposer decides this, not the ledger, so that existing logs replay unchanged.
    fn is_first_takeover(&self) -> Option<bool> {
        // Read before the ledger, which is then at least as recent.
        let last_index = self.parts.log.last().map_or(0, |last| last.index);
        let is_replayed = last_index < FIRST_COMMAND_INDEX || self.parts.machine.applied_index() >= last_index;
        // Every command sets the ledger time.
        if self.parts.ledger.read(crate::ledger::Ledger::now) > LedgerTime::default() {
            return Some(false);
        }
        is_replayed.then_some(true)
    }

    async fn propose_queued(&mut self) {
        match self.stage {
            Stage::Following => self.parts.queue.reject_all(),
            // The takeover keeps failing, so stop making callers wait for it.
            Stage::Elected { failures, .. } if takeover_delay(failures) >= TAKEOVER_RETRY_MAX => self.parts.queue.reject_all(),
            Stage::Elected { .. } | Stage::TakingOver { .. } => {}
            Stage::Serving { term } => while self.has_capacity() && self.propose_one(term).await {},
        }
    }

    fn is_replicated(&self) -> bool {
        self.parts.raft.metrics().borrow_watched().membership_config.nodes().nth(1).is_some()
    }

    /// Returns the timestamp for the next entry.
    fn stamp(&mut self) -> LedgerTime {
        let at = self.stamper.stamp();
        self.jumps.seen += u64::from(self.stamper.take_jump());
        let ahead_ms = self.stamper.ahead_ms();
        self.is_ahead &= ahead_ms > 0;
        if !self.is_ahead && ahead_ms >= clock::AHEAD_REPORTED_MS {
            self.is_ahead = true;
            if AHEAD_WARNINGS.is_due() {
                warn!(
                    shard = self.parts.shard.0,
                    ahead_ms,
                    "ledger time is ahead of the cluster's clock, so campaigns start and end early until it catches up; hint: check NTP, and see `engage status`"
                );
            }
        }
        at
    }

    /// Converts a command's times to ledger time, which matters only while that is ahead of the clock. Otherwise a
    /// publish would be offered or expire early, a delayed hello could seem older than the connection that it replaces,
    /// and a new event or `identify` would seem outdated.
    fn in_ledger_time(&self, mut command: Command) -> Command {
        match &mut command {
            Command::Publish { engagement, .. } => {
                let not_before = engagement.not_before.map(|time| self.stamper.ledger_time_at(time));
                let expires_at = engagement.expires_at.map(|time| self.stamper.ledger_time_at(time));
                // The fingerprint stays the same, so a retry is still a duplicate.
                if not_before != engagement.not_before || expires_at != engagement.expires_at {
                    *engagement = Arc::new(Engagement { not_before, expires_at, ..Engagement::clone(engagement) });
                }
            }
            Command::Attach { attach, .. } => attach.waited = self.stamper.ledger_span(attach.waited),
            Command::AttachWithUse { attach, idle, .. } => {
                attach.waited = self.stamper.ledger_span(attach.waited);
                *idle = self.stamper.ledger_span(*idle);
            }
            Command::Track { track: Track { occurred_at: Some(at), .. }, .. }
            | Command::TrackWithValues { track: Track { occurred_at: Some(at), .. }, .. }
            | Command::Identify { identify: Identify { occurred_at: Some(at), .. }, .. }
            | Command::Group { identify: Identify { occurred_at: Some(at), .. }, .. } => *at = at.plus(Millis(self.stamper.ahead_ms())),
            _ => {}
        }
        command
    }

    /// Proposes one entry. Returns `false` if there is nothing to propose or no command is due.
    async fn propose_one(&mut self, term: u64) -> bool {
        let (now, at) = (clock::monotonic(), self.stamp());
        let advance = self.take_advance(at);
        if advance.is_none() && self.parts.queue.held_until().is_some_and(|until| until > now) {
            return false;
        }
        let waiting = self.parts.queue.take(self.parts.tuning.entry_commands_max, self.parts.tuning.entry_bytes_max);
        if advance.is_none() && waiting.is_empty() && !self.is_idle_upgrade_due(now) {
            return false;
        }
        let renews = self.jumps.renewed < self.jumps.seen;
        let upgrade = self.upgrade_for(&waiting);
        // An import fills the queue by design, so its own delay does not indicate overload.
        let is_awaited = |command: &Command| command.user().is_some() && !command.is_offline_write();
        let due_at = waiting.iter().filter(|queued| is_awaited(&queued.command)).map(|queued| queued.due_at).min();
        let advance_count = if advance.is_some() { self.pace.start(self.workload(&waiting)) } else { 0 };
        let count = waiting.len() + advance_count + [renews, upgrade.is_some()].into_iter().map(usize::from).sum::<usize>();
        // Allocate exactly: the log keeps this vector, and most entries have few commands.
        let (mut commands, mut waiters) = (Vec::with_capacity(count), Vec::with_capacity(count));
        if renews {
            // Never proposed alone. That would be useless, and a leader without a quorum would retry it in a busy loop.
            commands.push(Command::RenewLeases);
            waiters.push(Waiter::RenewLeases { jump: self.jumps.seen });
        }
        if let Some(version) = upgrade {
            commands.push(Command::Upgrade { settings: self.settings_for(version) });
            waiters.push(Waiter::Upgrade { version });
        }
        // An entry is applied atomically, so the commands after the upgrade run under the new rules.
        let version = upgrade.unwrap_or(self.version);
        for mut queued in waiting {
            if matches!(queued.command, Command::SignOut { .. }) && self.may_predecessor_welcome() {
                // The router retries the call.
                (queued.done)(Err(ProposeError::Unavailable));
                continue;
            }
            add_queue_delay(&mut queued.command, Millis::from(now.saturating_duration_since(queued.queued_at)));
            if queued.command.required_rules() > version {
                (queued.done)(Err(ProposeError::TooNew));
                continue;
            }
            commands.push(self.in_ledger_time(queued.command));
            waiters.push(Waiter::Caller(queued.done));
        }
        // Last, so that a sweep makes no offer to a connection whose detach was waiting.
        if let Some(readers) = advance {
            commands.extend(repeat_n(Command::Advance, advance_count));
            waiters.extend(repeat_with(|| Waiter::Advance(Vec::new())).take(advance_count - 1));
            waiters.push(Waiter::Advance(readers));
        }
        if commands.is_empty() {
            return true;
        }
        self.propose(term, at, commands, waiters, due_at).await;
        true
    }

    /// Whether an earlier owner that is unaware of this one may still welcome hellos from its outdated ledger. Its last
    /// acknowledgement by a quorum precedes this node's election.
    fn may_predecessor_welcome(&self) -> bool {
        let early_welcome = Millis::from(self.parts.tuning.timeouts().early_welcome());
        let is_recent = |leadership: Leadership| clock::monotonic_ms() <= leadership.proposed_ms + early_welcome.0;
        self.is_replicated() && self.parts.serving.borrow().is_none_or(is_recent)
    }

    /// Returns the rule version to which the next entry upgrades the ledger, if any. An upgrade requires that all
    /// members support the version, and that a command needs it or the upgrade delay is over.
    fn upgrade_for(&mut self, waiting: &[Queued]) -> Option<Version> {
        let version = self.version;
        if version >= Version::NEWEST {
            return None;
        }
        let newest = self.parts.peers.version();
        let is_delay_over = self.upgrade_delay.is_over(version, newest, clock::monotonic());
        if newest <= version {
            self.is_upgrading = false;
            return None;
        }
        self.is_upgrading |= self.parts.ledger.read(|ledger| waiting.iter().any(|queued| ledger.needs_newest_rules(&queued.command)));
        self.is_upgrading |= is_delay_over || waiting.iter().any(|queued| queued.command.version() > version);
        self.is_upgrading.then_some(newest)
    }

    /// Returns whether to propose an upgrade although no command is waiting. The interval also paces its retries.
    fn is_idle_upgrade_due(&mut self, now: Instant) -> bool {
        if now < self.next_upgrade_check {
            return false;
        }
        self.next_upgrade_check = now + UPGRADE_CHECK_INTERVAL;
        self.upgrade_for(&[]).is_some()
    }

    /// Idempotent, because several in-flight entries may carry the same upgrade.
    fn record_upgrade(&mut self, version: Version) {
        if version > self.version {
            (self.version, self.is_upgrading) = (version, false);
            info!(shard = self.parts.shard.0, version = version.0, "ledger rule version upgraded");
        }
    }

    /// Returns the waiting readers, possibly none, if an `Advance` should be proposed.
    fn take_advance(&mut self, now: LedgerTime) -> Option<Vec<oneshot::Sender<()>>> {
        if self.pace.is_in_flight() {
            return None;
        }
        let readers = self.parts.queue.take_readers();
        let is_due = self.parts.ledger.next_due().is_some_and(|due| due <= now);
        (!readers.is_empty() || is_due && self.pace.may_start(self.workload(&[]))).then_some(readers)
    }

    fn workload(&self, waiting: &[Queued]) -> Workload {
        let is_sweeping = self.parts.ledger.read(Ledger::is_sweeping);
        let may_take_several = waiting.iter().all(|queued| queued.deadline.is_some());
        Workload { is_sweeping, may_take_several, has_backlog: self.parts.effects.has_backlog() }
    }

    async fn propose(&mut self, term: u64, at: LedgerTime, commands: Vec<Command>, mut waiters: Vec<Waiter>, due_at: Option<Instant>) {
        let batch = Batch { at, commands: Arc::new(commands) };
        if mutant!(AnswerBeforeCommit) || mutant!(OfferWithoutCommit) {
            self.apply_uncommitted(&batch, &mut waiters);
        }
        let data = Data::of(batch);
        let result = self.parts.submit(term, data.clone()).await;
        self.in_flight.push(data, result, waiters, due_at);
    }

    async fn submit_parked(&mut self) {
        let Stage::Serving { term } = self.stage else { unreachable!("only an owner has parked entries") };
        for (data, result) in self.in_flight.unpark() {
            *result = self.parts.submit(term, data).await;
        }
    }

    fn on_result(&mut self, result: Result<Replies, EntryError>) {
        if matches!(result, Err(EntryError::NoQuorum)) && self.may_wait_for_quorum() {
            return self.in_flight.park();
        }
        // The parked entries are older than this one, so they must not be applied after it.
        self.reject_parked();
        self.finish(result.map_err(ProposeError::from));
    }

    fn may_wait_for_quorum(&self) -> bool {
        let quorum_age = quorum_age_ms(&self.parts.raft.metrics().borrow_watched()).map(Duration::from_millis);
        matches!(self.stage, Stage::Serving { .. }) && quorum_age.is_some_and(|age| age < self.parts.tuning.quorum_wait())
    }

    fn reject_parked(&mut self) {
        while self.in_flight.has_parked() {
            self.finish(Err(ProposeError::Unavailable));
        }
    }

    /// A deliberate bug for mutation tests: treats the entry as already committed.
    fn apply_uncommitted(&self, batch: &Batch, waiters: &mut [Waiter]) {
        let mut ledger = self.parts.ledger.read(crate::ledger::Ledger::clone);
        for (command, waiter) in batch.commands.iter().zip(waiters) {
            let applied = ledger.apply(command.clone(), batch.at);
            match waiter {
                Waiter::Caller(_) if mutant!(OfferWithoutCommit) => self.dispatch_effects(applied.effects),
                Waiter::Caller(done) => std::mem::replace(done, Box::new(|_| ()))(Ok(applied)),
                Waiter::Advance(_) | Waiter::RenewLeases { .. } | Waiter::Upgrade { .. } | Waiter::Takeover { .. } => {}
            }
        }
    }

    fn finish(&mut self, result: Result<Replies, ProposeError>) {
        if let Some(timing) = self.in_flight.oldest_timing().filter(|_| result.is_ok()) {
            let added_delay = self.pace.record_commit(timing);
            self.parts.queue.linger(added_delay);
        }
        for own_result in self.in_flight.finish(result) {
            match (own_result, self.stage) {
                (OwnResult::Advanced { effects, readers }, stage) => {
                    self.pace.finish(effects.len());
                    // Discard the effects if ownership was lost, because the connections were lost with it.
                    if matches!(stage, Stage::Serving { .. }) {
                        self.dispatch_effects(effects);
                        for reader in readers {
                            // The reader may have timed out.
                            reader.send(()).ok();
                        }
                    }
                }
                (OwnResult::NotAdvanced, _) => self.pace.fail(),
                (OwnResult::LeasesRenewed { jump, effects }, stage) => {
                    self.jumps.renewed = self.jumps.renewed.max(jump);
                    if matches!(stage, Stage::Serving { .. }) {
                        self.dispatch_effects(effects);
                    }
                }
                (OwnResult::Upgraded { version }, _) => self.record_upgrade(version),
                (OwnResult::TakenOver { term, effects }, Stage::TakingOver { term: current, proposed_ms, .. }) if term == current => {
                    self.serve(Leadership { term, proposed_ms }, effects);
                }
                (OwnResult::NotTakenOver { term }, Stage::TakingOver { term: current, failures, .. }) if term == current => {
                    self.stage = Stage::Elected { term, failures: failures.saturating_add(1) };
                }
                (OwnResult::TakenOver { .. } | OwnResult::NotTakenOver { .. }, _) => {}
            }
        }
    }

    fn dispatch_effects(&self, effects: Vec<Effect>) {
        if !effects.is_empty() {
            self.parts.effects.dispatch_effects(effects);
        }
    }

    fn serve(&mut self, leadership: Leadership, effects: Vec<Effect>) {
        let (shard, term) = (self.parts.shard, leadership.term);
        self.stage = Stage::Serving { term };
        // Another owner may have changed the version, or seen an older member, since this node last served.
        self.version = self.parts.ledger.read(|ledger| ledger.settings().version);
        (self.is_upgrading, self.upgrade_delay) = (false, UpgradeDelay::default());
        // A takeover renews all leases, and nothing has been timestamped since.
        self.jumps.renewed = self.jumps.seen;
        // All entries from earlier leaders are now applied.
        self.resume_ledger_time();
        self.parts.effects.owned(shard, term);
        self.dispatch_effects(effects);
        self.parts.serving.send_replace(Some(leadership));
        self.notify_ownership_changed();
        // At startup all shards become owned together, and one summary line covers them.
        if std::mem::replace(&mut self.has_served, true) {
            info!(shard = shard.0, term, "shard owned again");
        } else {
            debug!(shard = shard.0, term, "shard owned");
        }
    }
}

/// Sleeps until `moment`, or forever if it is `None`.
async fn until(moment: Option<Instant>) {
    match moment {
        Some(moment) => tokio::time::sleep(moment.saturating_duration_since(clock::monotonic())).await,
        None => std::future::pending().await,
    }
}

async fn until_released(holding: &mut Option<Hold>) {
    if let Some(hold) = holding {
        hold.released().await;
    }
}

/// Adds the time that an attach waited in the queue to the ages that it reports.
fn add_queue_delay(command: &mut Command, delay: Millis) {
    if let Command::Attach { attach, .. } | Command::AttachWithUse { attach, .. } = command {
        attach.waited.0 += delay.0;
    }
    if let Command::AttachWithUse { idle, .. } = command {
        idle.0 = idle.0.saturating_add(delay.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn upgrade_delay_starts_when_all_members_are_upgraded() {
        let start = clock::monotonic();
        let (mut upgrade_delay, minute) = (UpgradeDelay::default(), Duration::from_secs(60));
        let (older, newer) = (Version::OLDEST_SERVED, Version::NEWEST);
        let mut is_over = |supported_by_all, minutes: u32| upgrade_delay.is_over(older, supported_by_all, start + minutes * minute);
        // This node has owned the shard for a long time when the last member is upgraded.
        assert!(!is_over(older, 0) && !is_over(older, 60));
        assert!(!is_over(newer, 61) && !is_over(newer, 70) && is_over(newer, 71));
        // One member is rolled back.
        assert!(!is_over(older, 72) && !is_over(newer, 73) && !is_over(newer, 82));
        assert!(is_over(newer, 83));
    }
}
