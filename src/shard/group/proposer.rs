//! The one task that proposes a shard's commands: it makes entries of what waits, keeps a few of them in flight, and hands their results on in order.
//! It proposes nothing in a term before that term's `Takeover` is applied; and it proposes `Advance` when something is due. It alone says to the actors when this
//! node begins and ceases to own the shard.

use std::sync::Arc;
use std::time::{Duration, Instant};

use openraft::impls::ProgressResponder;
use rand::RngExt as _;
use tokio::sync::{mpsc, oneshot, watch};
use tracing::{debug, info};

use super::in_flight::{InFlight, Note, Waiter};
use super::queue::{Queue, Queued};
use crate::clock::{self, Stamper};
use crate::ledger::Command;
use crate::ledger::model::effect::Effect;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::limits::Settings;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ports::peers::Peers;
use crate::ports::{CarryOut, ProposeError};
use crate::rng::rng;
use crate::shard::config::Tuning;
use crate::shard::log::raft_log::LogShared;
use crate::shard::replication::deferred_follower::{Deferral, HELD_ENTRIES_MAX};
use crate::shard::replication::hand_over::Hold;
use crate::shard::state::ledger_cell::LedgerCell;
use crate::shard::state::machine::MachineShared;
use crate::shard::types::{Batch, CommittedLeader, Data, Raft, Replies, TypeConfig, WriteResult};

/// Right after an election a leader may refuse for a few ms.
const TAKEOVER_RETRY_FIRST: Duration = Duration::from_millis(2);
const TAKEOVER_RETRY_MAX: Duration = Duration::from_millis(250);
/// The pause after an `Advance` that was not applied.
const ADVANCE_PAUSE: Duration = Duration::from_millis(100);
/// Where the outcomes of a new shard begin to count. Cursors have a number for each shard, so it is small; those of a restored one are far beyond.
const OUTCOMES_BEHIND: std::ops::Range<u64> = 1 << 14..1 << 21;
/// Log index of the earliest possible command. The initial membership and the first leader's blank entry precede it.
const FIRST_COMMAND_INDEX: u64 = 2;
/// For so long after all members have a new version, a shard that needs nothing of it can still go back to the one before.
const UPGRADE_REST: Duration = Duration::from_secs(600);
/// A sleep until something is due is no longer than that: the clock may jump meanwhile.
const DUE_SLEEP_MAX: Duration = Duration::from_secs(10);

/// What a proposer works with.
pub struct ProposerParts {
    pub shard: ShardId,
    pub raft: Raft,
    pub log: Arc<LogShared>,
    pub machine: Arc<MachineShared>,
    pub ledger: Arc<LedgerCell>,
    pub queue: Arc<Queue>,
    pub reserve: Deferral,
    pub effects: Arc<dyn CarryOut>,
    pub peers: Arc<dyn Peers>,
    pub settings: Settings,
    pub tuning: Tuning,
    /// The term in which this node leads, if it does.
    pub leading: watch::Receiver<Option<u64>>,
    /// How this node owns the shard, if it does.
    pub serving: watch::Sender<Option<Leadership>>,
    /// Changes whenever this node begins or ceases to own some shard.
    pub ownership_changed: Arc<watch::Sender<u64>>,
    /// Asks to hold back what comes.
    pub holds: mpsc::Receiver<Hold>,
}

/// This node owns the shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leadership {
    pub term: u64,
    /// When the takeover was proposed, in monotonic ms: a majority stood behind this node then, or later.
    pub proposed_ms: u64,
}

/// One shard's proposer.
pub struct Proposer {
    parts: ProposerParts,
    stage: Stage,
    stamper: Stamper,
    jumps: ClockJumps,
    in_flight: InFlight,
    /// Entries that were ever proposed.
    entry_count: u64,
    is_advance_in_flight: bool,
    /// Time passes no earlier, unless a reader asks for it.
    advance_not_before: Instant,
    holding: Option<Hold>,
    /// The version of the ledger's rules, as far as that is applied.
    version: Version,
    /// They are to go up. Until that is applied, each entry says so ahead of what is waiting: one that is refused takes its word along.
    is_upgrading: bool,
    /// Before that goes up by itself.
    rest: UpgradeDelay,
    /// It was the owner before.
    has_served: bool,
}

/// How often the wall clock has jumped ahead, and up to which jump all leases have begun anew. Until they have, each entry begins with that: it may be the first that is
/// applied, and a lease is a span of real time, whatever the clock does (G6).
#[derive(Clone, Copy, Debug, Default)]
struct ClockJumps {
    seen: u64,
    renewed: u64,
}

/// Since when the owner of a shard has seen that all members know newer rules than the ledger's.
#[derive(Clone, Copy, Debug, Default)]
struct UpgradeDelay(Option<Instant>);

impl UpgradeDelay {
    /// Whether that is so for long enough that nobody is likely to go back any more.
    fn is_over(&mut self, (version, known_to_all): (Version, Version), now: Instant) -> bool {
        self.0 = self.0.or(Some(now)).filter(|_| known_to_all > version);
        self.0.is_some_and(|since| now.saturating_duration_since(since) >= UPGRADE_REST)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Another node leads, or none: commands are refused.
    Following,
    /// This node leads, and is to propose its takeover after `delay`: commands wait.
    Elected { term: u64, delay: Duration },
    /// The takeover is proposed, after `delay`: commands wait.
    TakingOver { term: u64, delay: Duration, proposed_ms: u64 },
    /// Commands are proposed.
    Serving { term: u64 },
}

enum Event {
    Finished(Result<Replies, ProposeError>),
    Leading(Option<u64>),
    /// There may be something to propose, or an entry is overdue.
    Ready,
    /// The time that [`Proposer::until_something_is_to_do`] told is over.
    Slept,
    Hold(Hold),
    Released,
    Stop,
}

impl Proposer {
    pub fn new(parts: ProposerParts) -> Proposer {
        let stamper = Stamper::new(parts.ledger.read(crate::ledger::Ledger::now));
        let in_flight = InFlight::new(parts.shard);
        Proposer {
            parts,
            stage: Stage::Following,
            stamper,
            jumps: ClockJumps::default(),
            in_flight,
            entry_count: 0,
            is_advance_in_flight: false,
            advance_not_before: clock::monotonic(),
            holding: None,
            version: Version::RELEASED,
            is_upgrading: false,
            rest: UpgradeDelay::default(),
            has_served: false,
        }
    }

    /// Runs until `stop` is dropped or sent to; then refuses what waits, and hands on what is still in flight.
    pub async fn run(mut self, mut stop: oneshot::Receiver<()>) {
        let term = *self.parts.leading.borrow_and_update();
        self.lead(term);
        loop {
            self.propose_what_waits().await;
            self.tell_held();
            self.call_reserve();
            match self.next_event(&mut stop).await {
                Event::Finished(result) => self.finish(result),
                Event::Leading(term) => self.lead(term),
                Event::Ready => {}
                Event::Slept => self.take_over_if_elected().await,
                Event::Hold(hold) => self.holding = Some(hold),
                Event::Released => self.holding = None,
                Event::Stop => break,
            }
        }
        self.leave();
        self.stage = Stage::Following;
        self.parts.queue.close();
        self.parts.reserve.call();
        while self.in_flight.len() > 0 {
            let result = self.in_flight.result().await;
            self.finish(result);
        }
    }

    async fn next_event(&mut self, stop: &mut oneshot::Receiver<()>) -> Event {
        let has_room = self.has_room();
        let wakes_for_commands = match self.stage {
            Stage::Following => true,
            Stage::Serving { .. } => has_room,
            Stage::Elected { .. } | Stage::TakingOver { .. } => false,
        };
        let sleep = self.until_something_is_to_do();
        let overdue_at = self.in_flight.overdue_at().filter(|_| self.parts.reserve.can_be_called());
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
            () = until(overdue_at) => Event::Ready,
            () = until(held_until) => Event::Ready,
        }
    }

    /// How long until a takeover is to be tried again, or something is due.
    fn until_something_is_to_do(&mut self) -> Option<Duration> {
        match self.stage {
            Stage::Elected { delay, .. } => Some(delay),
            Stage::Serving { .. } if self.has_room() && !self.is_advance_in_flight => {
                let due = self.parts.ledger.next_due()?;
                let pause = self.advance_not_before.saturating_duration_since(clock::monotonic());
                Some(Duration::from_millis(due.since(self.stamper.stamp()).0).min(DUE_SLEEP_MAX).max(pause))
            }
            _ => None,
        }
    }

    /// Only a full entry follows one that is in flight. Another could not leave before that one is answered, and it is entries that cost, not commands.
    fn has_room(&self) -> bool {
        let Tuning { entries_in_flight_max, entry_commands_max, entry_bytes_max, .. } = self.parts.tuning;
        let may_follow = || self.in_flight.len() < entries_in_flight_max && self.parts.queue.fills(entry_commands_max, entry_bytes_max);
        self.holding.is_none() && (self.in_flight.len() == 0 || may_follow())
    }

    /// All followers get their entries at once while one is overdue, and while the lead is handed over: the successor must have all of them.
    fn call_reserve(&self) {
        let is_overdue = self.in_flight.overdue_at().is_some_and(|at| at <= clock::monotonic());
        if is_overdue || self.holding.is_some() {
            self.parts.reserve.call();
        } else {
            self.parts.reserve.stand_down();
        }
    }

    /// Tells who asked to hold that nothing is in flight.
    fn tell_held(&mut self) {
        if self.in_flight.len() == 0
            && let Some(hold) = &mut self.holding
        {
            hold.tell();
        }
    }

    /// This node ceases to own the shard.
    fn leave(&mut self) {
        if let Stage::Serving { term } = self.stage {
            self.parts.serving.send_replace(None);
            self.parts.effects.disowned(self.parts.shard);
            self.tell_ownership();
            debug!(shard = self.parts.shard.0, term, "shard no longer owned");
        }
    }

    fn tell_ownership(&self) {
        self.parts.ownership_changed.send_modify(|count| *count = count.wrapping_add(1));
    }

    fn lead(&mut self, term: Option<u64>) {
        self.leave();
        self.stage = match term {
            Some(term) => Stage::Elected { term, delay: Duration::ZERO },
            None => Stage::Following,
        };
    }

    async fn take_over_if_elected(&mut self) {
        let Stage::Elected { term, delay } = self.stage else { return };
        // Until this node's clock has been compared with the others', it may be off, and what it stamps can't be taken back.
        if !clock::is_agreed() {
            self.stage = Stage::Elected { term, delay: delay.max(TAKEOVER_RETRY_FIRST) };
            return;
        }
        let Some(is_new) = self.is_first_takeover() else {
            self.stage = Stage::Elected { term, delay: (delay * 2).clamp(TAKEOVER_RETRY_FIRST, TAKEOVER_RETRY_MAX) };
            return;
        };
        if mutant!(TakeoverSkipped) {
            return self.serve(Leadership { term, proposed_ms: clock::monotonic_ms() }, Vec::new());
        }
        self.stage = Stage::TakingOver { term, delay, proposed_ms: clock::monotonic_ms() };
        self.stamper.go_on_from(self.parts.ledger.time());
        // All connections, those of this node too, get a lease and report in again.
        // A new shard begins with the newest rules that all members know; another one goes on with its own, and is raised when it serves.
        let own = self.parts.ledger.read(|ledger| ledger.settings().version);
        let version = if is_new { self.parts.peers.version() } else { own };
        let outcomes_behind = if is_new { rng().random_range(OUTCOMES_BEHIND) } else { 0 };
        let settings = Settings { version, outcomes_behind, ..self.parts.settings.clone() };
        let takeover = Command::take_over(settings);
        let at = self.stamp();
        self.propose((term, at), vec![takeover], vec![Waiter::Takeover { term }]).await;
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

    async fn propose_what_waits(&mut self) {
        match self.stage {
            Stage::Following => self.parts.queue.refuse_all(),
            // It takes too long to let anybody wait for it.
            Stage::Elected { delay, .. } if delay >= TAKEOVER_RETRY_MAX => self.parts.queue.refuse_all(),
            Stage::Elected { .. } | Stage::TakingOver { .. } => {}
            Stage::Serving { term } => while self.has_room() && self.propose_one(term).await {},
        }
    }

    /// The time of the next entry.
    fn stamp(&mut self) -> LedgerTime {
        let at = self.stamper.stamp();
        self.jumps.seen += u64::from(self.stamper.take_jump());
        at
    }

    /// Proposes one entry of what waits; false when nothing does, or it is held back.
    async fn propose_one(&mut self, term: u64) -> bool {
        let at = self.stamp();
        let advance = self.take_advance(at);
        if advance.is_none() && self.parts.queue.held_until().is_some_and(|until| until > clock::monotonic()) {
            return false;
        }
        let waiting = self.parts.queue.take(self.parts.tuning.entry_commands_max, self.parts.tuning.entry_bytes_max);
        if advance.is_none() && waiting.is_empty() {
            return false;
        }
        let renews = self.jumps.renewed < self.jumps.seen;
        let upgrade = self.upgrade_for(&waiting);
        let count = waiting.len() + [advance.is_some(), renews, upgrade.is_some()].into_iter().map(usize::from).sum::<usize>();
        // Exactly: the log keeps the commands as they lie here, and most entries have few.
        let (mut commands, mut answers) = (Vec::with_capacity(count), Vec::with_capacity(count));
        if renews {
            // Only ahead of something else. By itself it is of no use, and a leader that has lost its majority would be refused, and try again, without a pause.
            commands.push(Command::RenewLeases);
            answers.push(Waiter::RenewLeases { jump: self.jumps.seen });
        }
        if let Some(readers) = advance {
            self.is_advance_in_flight = true;
            commands.push(Command::Advance);
            answers.push(Waiter::Advance(readers));
        }
        if let Some(version) = upgrade {
            commands.push(Command::Upgrade { settings: Settings { version, ..self.parts.settings.clone() } });
            answers.push(Waiter::Upgrade { version });
        }
        // An entry is applied as a whole: what comes behind the upgrade meets the new rules.
        let version = upgrade.unwrap_or(self.version);
        for queued in waiting {
            let Some(command) = queued.command.for_version(version) else {
                (queued.done)(Err(ProposeError::TooNew));
                continue;
            };
            commands.push(command);
            answers.push(Waiter::Caller(queued.done));
        }
        if commands.is_empty() {
            return true;
        }
        self.propose((term, at), commands, answers).await;
        true
    }

    /// The version to which the next entry raises the ledger's rules, if it does: when something needs it, or when nobody is likely to go back any more; once all members know it.
    fn upgrade_for(&mut self, waiting: &[Queued]) -> Option<Version> {
        let version = self.version;
        if version >= Version::NEWEST {
            return None;
        }
        let newest = self.parts.peers.version();
        let has_rested = self.rest.is_over((version, newest), clock::monotonic());
        if newest <= version {
            self.is_upgrading = false;
            return None;
        }
        // That a hello waited, and when its token was made, is only worth knowing.
        let is_worth_knowing =
            |command: &Command| matches!(command, Command::Attach { .. } | Command::Ack { .. } | Command::Dismiss { .. });
        let is_needed = |command: &Command| command.version() > version && !is_worth_knowing(command);
        self.is_upgrading |= has_rested || waiting.iter().any(|queued| is_needed(&queued.command));
        self.is_upgrading.then_some(newest)
    }

    /// Entries that were on their way at the same time say it again, which changes nothing.
    fn note_upgrade(&mut self, version: Version) {
        if version > self.version {
            (self.version, self.is_upgrading) = (version, false);
            info!(shard = self.parts.shard.0, version = version.0, "the ledger goes by newer rules from now on");
        }
    }

    /// Whether an `Advance` is to be proposed, and who waits for it.
    fn take_advance(&mut self, now: LedgerTime) -> Option<Vec<oneshot::Sender<()>>> {
        if self.is_advance_in_flight {
            return None;
        }
        let readers = self.parts.queue.take_readers();
        let is_due = self.parts.ledger.next_due().is_some_and(|due| due <= now) && clock::monotonic() >= self.advance_not_before;
        (is_due || !readers.is_empty()).then_some(readers)
    }

    async fn propose(&mut self, (term, at): (u64, LedgerTime), commands: Vec<Command>, mut answers: Vec<Waiter>) {
        let batch = Batch { at, commands: Arc::new(commands) };
        if mutant!(AnswerBeforeCommit) || mutant!(OfferWithoutCommit) {
            self.guess(&batch, &mut answers);
        }
        let (responder, result) = ProgressResponder::<TypeConfig, WriteResult>::complete_only();
        // Bound to the term, so that nothing gets into a later one before that one's takeover.
        let write = self.parts.raft.write(Data::Commands(batch)).with_leader(CommittedLeader::new(term)).responder(responder);
        if let Err(error) = write.await {
            // The responder is gone with it, which ends the entry in flight.
            debug!(shard = self.parts.shard.0, %error, "the group has stopped");
        }
        self.in_flight.push(result, answers);
        self.entry_count += 1;
        if self.entry_count.is_multiple_of(HELD_ENTRIES_MAX) {
            self.parts.reserve.flush();
        }
    }

    /// A deliberate bug: does as if the entry were committed already.
    fn guess(&self, batch: &Batch, answers: &mut [Waiter]) {
        let mut ledger = self.parts.ledger.read(crate::ledger::Ledger::clone);
        for (command, answer) in batch.commands.iter().zip(answers) {
            let applied = ledger.apply(command.clone(), batch.at);
            match answer {
                Waiter::Caller(_) if mutant!(OfferWithoutCommit) => self.carry_out(applied.effects),
                Waiter::Caller(done) => std::mem::replace(done, Box::new(|_| ()))(Ok(applied)),
                Waiter::Advance(_) | Waiter::RenewLeases { .. } | Waiter::Upgrade { .. } | Waiter::Takeover { .. } => {}
            }
        }
    }

    fn finish(&mut self, result: Result<Replies, ProposeError>) {
        for note in self.in_flight.finish(result) {
            match (note, self.stage) {
                (Note::Advanced { effects, readers }, stage) => {
                    self.is_advance_in_flight = false;
                    // Of an earlier reign they are void: who has lost the shard has lost its connections.
                    if matches!(stage, Stage::Serving { .. }) {
                        self.carry_out(effects);
                        for reader in readers {
                            // It may have gone.
                            reader.send(()).ok();
                        }
                    }
                }
                (Note::NotAdvanced, _) => {
                    self.is_advance_in_flight = false;
                    // A leader that has lost its majority is refused at once, and may be for a while.
                    self.advance_not_before = clock::monotonic() + ADVANCE_PAUSE;
                }
                (Note::LeasesRenewed { jump, effects }, stage) => {
                    self.jumps.renewed = self.jumps.renewed.max(jump);
                    if matches!(stage, Stage::Serving { .. }) {
                        self.carry_out(effects);
                    }
                }
                (Note::Upgraded { version }, _) => self.note_upgrade(version),
                (Note::TakenOver { term, effects }, Stage::TakingOver { term: current, proposed_ms, .. }) if term == current => {
                    self.serve(Leadership { term, proposed_ms }, effects);
                }
                (Note::NotTakenOver { term }, Stage::TakingOver { term: current, delay, .. }) if term == current => {
                    let delay = (delay * 2).clamp(TAKEOVER_RETRY_FIRST, TAKEOVER_RETRY_MAX);
                    self.stage = Stage::Elected { term, delay };
                }
                (Note::TakenOver { .. } | Note::NotTakenOver { .. }, _) => {}
            }
        }
    }

    fn carry_out(&self, effects: Vec<Effect>) {
        if !effects.is_empty() {
            self.parts.effects.carry_out(effects);
        }
    }

    fn serve(&mut self, reign: Leadership, effects: Vec<Effect>) {
        let (shard, term) = (self.parts.shard, reign.term);
        self.stage = Stage::Serving { term };
        // Another owner may have seen an older member meanwhile.
        self.version = self.parts.ledger.read(|ledger| ledger.settings().version);
        (self.is_upgrading, self.rest) = (false, UpgradeDelay::default());
        // A takeover renews all leases, and nothing was stamped after it.
        self.jumps.renewed = self.jumps.seen;
        // All that earlier leaders stamped is applied now.
        self.stamper.go_on_from(self.parts.ledger.time());
        self.parts.effects.owned(shard, term);
        self.carry_out(effects);
        self.parts.serving.send_replace(Some(reign));
        self.tell_ownership();
        // At the start all shards are owned within a moment, which one line says for all of them.
        if std::mem::replace(&mut self.has_served, true) {
            info!(shard = shard.0, term, "shard owned again");
        } else {
            debug!(shard = shard.0, term, "shard owned");
        }
    }
}

/// Waits for a moment; for ever, where there is none.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_way_back_is_open_for_a_while_from_the_last_upgrade_of_a_member_on() {
        let start = clock::monotonic();
        let (mut rest, minute) = (UpgradeDelay::default(), Duration::from_secs(60));
        let mut is_over = |known_to_all, minutes: u32| rest.is_over((Version::THIRD, known_to_all), start + minutes * minute);
        // This node owns the shard for long when the last member is upgraded.
        assert!(!is_over(Version::THIRD, 0) && !is_over(Version::THIRD, 60));
        assert!(!is_over(Version::FOURTH, 61) && !is_over(Version::FOURTH, 70) && is_over(Version::FOURTH, 71));
        // One has gone back.
        assert!(!is_over(Version::RELEASED, 72) && !is_over(Version::FOURTH, 73) && !is_over(Version::FOURTH, 82));
        assert!(is_over(Version::FOURTH, 83));
    }
}
