//! A shard's Raft group on this node, together with its ledger, queue and proposer.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot, watch};
use tracing::warn;

use super::hold::Hold;
use super::proposer::{Leadership, Proposer, ProposerParts};
use super::queue::Queue;
use super::raft_group::{Common, Emptied, GroupState, RaftGroup, Source};
use crate::interfaces::ShardStatus;
use crate::ledger::model::ids::ShardId;
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::shard::error::ShardError;
use crate::shard::replication::members;
use crate::shard::responses::ResponseStore;
use crate::shard::state::ledger_cell::LedgerCell;
use crate::util::clock;

/// A group that takes longer than this to stop has failed, however slow the disk is.
const END_TIMEOUT: Duration = Duration::from_secs(120);

/// A running shard group.
pub struct Group {
    pub core: RaftGroup,
    pub ledger: Arc<LedgerCell>,
    pub responses: Arc<ResponseStore>,
    pub queue: Arc<Queue>,
    serving: watch::Receiver<Option<Leadership>>,
    holds: mpsc::Sender<Hold>,
    /// (term, monotonic ms) of the last known quorum acknowledgement.
    last_quorum_ack: Mutex<(u64, u64)>,
    stopping: Mutex<Option<Stopping>>,
}

/// Channels for stopping the proposer.
struct Stopping {
    stop: oneshot::Sender<()>,
    proposer_done: oneshot::Receiver<()>,
}

/// The state from which a group starts.
#[derive(Clone, Copy)]
pub enum StartState {
    /// Start from the stored state.
    First,
    /// Like `First`, but a damaged snapshot or response store gives a stopped group that waits for its repair.
    MayBeDamaged,
    /// The replica was wiped in this process and kept only its vote.
    Emptied(Emptied),
}

/// A shard that this node owns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Owned {
    pub shard: ShardId,
    /// The term of the takeover.
    pub term: u64,
    /// Time since a quorum last acknowledged this owner. Never an underestimate.
    pub quorum_age_ms: u64,
}

impl Group {
    pub async fn start(shard: ShardId, start_state: StartState, common: Arc<Common>) -> Result<Group, ShardError> {
        let ledger = || Arc::new(LedgerCell::new(common.outcomes_changed.clone()).spilling_to(common.outcome_files.clone()));
        let source = if let StartState::Emptied(emptied) = start_state { Source::Emptied(emptied) } else { Source::Stored };
        let error = match Group::run(shard, ledger(), source, &common).await {
            Err(error) if matches!(start_state, StartState::MayBeDamaged) => error,
            result => return result,
        };
        let Some(damage) = error.repairable_damage() else { return Err(error) };
        let group = Group::run(shard, ledger(), Source::Nothing, &common).await?;
        group.stop_completely().await?;
        group.responses.record_damage(damage);
        Ok(group)
    }

    async fn run(shard: ShardId, ledger: Arc<LedgerCell>, source: Source, common: &Arc<Common>) -> Result<Group, ShardError> {
        let (core, leading) = RaftGroup::open(shard, GroupState::Shard(ledger.clone()), source, common).await?;
        let responses = core.snapshots.responses().expect("a shard has a response store").clone();
        let queue = Arc::new(Queue::new(&common.config.tuning, Arc::clone(&common.commit_clock)));
        let (serving_sender, serving) = watch::channel(None);
        let (holds, holds_receiver) = mpsc::channel(1);
        let proposer = Proposer::new(ProposerParts {
            shard,
            raft: core.raft.clone(),
            log: core.log.clone(),
            machine: core.machine.clone(),
            ledger: ledger.clone(),
            queue: queue.clone(),
            effects: common.effects.clone(),
            peers: common.peers.clone(),
            settings: common.config.settings.clone(),
            tuning: common.config.tuning.clone(),
            leading,
            serving: serving_sender,
            ownership_changed: common.ownership_changed.clone(),
            advances: common.advances.clone(),
            holds: holds_receiver,
        });
        let (stop, stopped) = oneshot::channel();
        let (done, proposer_done) = oneshot::channel();
        core.run(common.runtime.apply.spawn(async move {
            proposer.run(stopped).await;
            // The receiver is gone if the group was dropped without being stopped.
            done.send(()).ok();
        }));
        let stopping = Mutex::new(Some(Stopping { stop, proposer_done }));
        let group = Group { core, ledger, responses, queue, serving, holds, last_quorum_ack: Mutex::new((0, 0)), stopping };
        let begun = match source {
            Source::Stored => group.core.begin(common).await,
            // A wiped replica waits to be added again.
            Source::Emptied(_) | Source::Nothing => Ok(()),
        };
        match begun {
            Ok(()) => Ok(group),
            Err(error) => {
                group.stop(Duration::from_millis(common.config.tuning.stop_timeout_ms)).await;
                Err(error)
            }
        }
    }

    pub fn shard(&self) -> ShardId {
        self.core.id
    }

    /// Waits until this node leads the group and has applied all earlier entries.
    pub(crate) async fn wait_until_served(&self, timeout: Duration) -> Result<(), ShardError> {
        let shard = self.shard();
        let waited_ms = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
        let mut serving = self.serving.clone();
        let is_served = async {
            while serving.borrow_and_update().is_none() && !self.core.is_failed() {
                // A failure does not signal this channel, so poll for it.
                tokio::time::timeout(Duration::from_millis(100), serving.changed()).await.ok();
            }
        };
        tokio::time::timeout(timeout, is_served).await.map_err(|_| ShardError::NotReady { shard, waited_ms })?;
        match self.core.failure() {
            Some(reason) => Err(ShardError::Raft { shard, reason }),
            None => Ok(()),
        }
    }

    /// Whether this node leads and has completed its takeover.
    pub(crate) fn is_served(&self) -> bool {
        self.serving.borrow().is_some()
    }

    /// Returns the ownership details if this node owns the shard.
    pub fn owned(&self) -> Option<Owned> {
        let leadership = (*self.serving.borrow())?;
        if self.core.is_failed() {
            return None;
        }
        let (term, acked_ms_ago) = self.core.with_metrics(|metrics| (metrics.current_term, members::quorum_age_ms(metrics)));
        if term != leadership.term {
            return None;
        }
        let now_ms = clock::monotonic_ms();
        let seen_ms = acked_ms_ago.map_or(0, |age_ms| now_ms.saturating_sub(age_ms));
        let mut last_quorum_ack = self.last_quorum_ack.lock().expect("lock poisoned");
        let known_ms = if last_quorum_ack.0 == term { last_quorum_ack.1 } else { 0 };
        // A quorum committed the takeover after it was proposed.
        *last_quorum_ack = (term, known_ms.max(seen_ms).max(leadership.proposed_ms));
        Some(Owned { shard: self.shard(), term, quorum_age_ms: now_ms.saturating_sub(last_quorum_ack.1) })
    }

    /// Pauses the proposer and waits until nothing is in flight. Dropping the returned sender resumes it.
    pub async fn hold(&self) -> Option<oneshot::Sender<()>> {
        let (hold, holder) = Hold::new();
        self.holds.send(hold).await.ok()?;
        holder.held().await
    }

    pub fn status(&self) -> ShardStatus {
        let is_fatal = self.core.is_failed();
        let (counts, outcome_totals, last_outcome, merging) = if self.core.machine.is_broken() {
            Default::default()
        } else {
            self.ledger.read(|ledger| {
                let outcomes = ledger.outcomes();
                (ledger.counts(), OutcomeKind::ALL.map(|what| outcomes.total(what)).to_vec(), outcomes.last(), ledger.merging_count())
            })
        };
        let owned = self.owned();
        let mut status = ShardStatus {
            shard: self.shard(),
            is_owner: owned.is_some() && !is_fatal,
            applied_index: self.core.machine.applied_index(),
            log_bytes: self.core.log.kept_bytes(),
            counts,
            outcome_totals,
            last_outcome,
            merging,
            ledger_ahead_ms: if self.core.machine.is_broken() { 0 } else { clock::ledger_ahead_ms(self.ledger.time()) },
            queued_count: self.queue.len() as u64,
            is_fatal,
            quorum_age_ms: owned.map(|owned| owned.quorum_age_ms),
            ..ShardStatus::default()
        };
        self.core.with_metrics(|metrics| members::fill(&mut status, metrics));
        status
    }

    /// Rejects new commands, completes those in flight and stops the group. Idempotent.
    pub async fn stop(&self, timeout: Duration) {
        let Some(Stopping { stop, proposer_done }) = self.stopping.lock().expect("lock poisoned").take() else { return };
        drop(stop);
        if tokio::time::timeout(timeout, proposer_done).await.is_err() {
            warn!(shard = self.shard().0, "commands were still in flight when the shard was stopped");
        }
        self.core.stop(timeout).await;
    }

    /// Stops the group and waits until it can no longer acknowledge or store anything.
    pub(crate) async fn stop_completely(&self) -> Result<(), ShardError> {
        self.stop(Duration::from_millis(self.core.tuning.stop_timeout_ms)).await;
        if self.core.has_ended(END_TIMEOUT).await {
            return Ok(());
        }
        Err(ShardError::Raft { shard: self.shard(), reason: format!("the group did not stop within {} s", END_TIMEOUT.as_secs()) })
    }
}
