//! Traits that decouple the modules from each other.
//!
//! Actors and HTTP routes reach the shards through [`Propose`] and [`Read`]. Shards reach the actors through
//! [`EffectSink`]. The submodules cover the cluster and the network. The `node` module wires in the real
//! implementations, and tests supply their own. This module imports only the ledger's types.

pub(crate) mod backup;
pub(crate) mod calls;
pub(crate) mod events;
pub(crate) mod metrics;
pub(crate) mod health;
pub(crate) mod joining;
pub(crate) mod members;
pub(crate) mod owners;
pub mod peers;
pub mod network;
pub(crate) mod read;
pub mod replicas;
pub(crate) mod shed;
#[cfg(test)]
pub(crate) mod testing;

use crate::ledger::model::effect::Effect;
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::view::Counts;
use crate::ledger::model::window::Window;
use crate::ledger::{Applied, Command};
use peers::NodeId;
pub use read::Read;
pub(crate) use read::ReadError;

/// Callback that receives the result of a proposed command, exactly once. It runs on the apply lane, so it must
/// only forward the result, for example to an actor or a oneshot channel.
pub type Done = Box<dyn FnOnce(Result<Applied, ProposeError>) + Send>;

/// Why a command was not, or may not have been, applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Not applied: the shard's queue is full, or this node is not its leader. Safe to retry.
    #[error("the shard is not accepting commands; hint: try again in a second")]
    Unavailable,
    /// The command may still be applied. Safe to retry, because commands are idempotent by key.
    #[error("the shard lost its leader before responding; hint: retry the request")]
    Unknown,
    /// Not applied: some members do not support the command.
    #[error("a cluster member runs an older version that does not support this request; hint: finish the upgrade")]
    TooNew,
}

/// Submits commands to the ledger.
pub trait Propose: Send + Sync {
    /// Queues a command for its user's shard and returns immediately.
    ///
    /// Commands from one caller for one user are applied, and their results reported, in call order. If the queue is
    /// full, `done` is called with [`ProposeError::Unavailable`] before this method returns.
    fn propose(&self, command: Command, done: Done);
    /// Like [`Propose::propose`], for a command that addresses a shard instead of a user.
    fn propose_to(&self, shard: ShardId, command: Command, done: Done);

    /// Returns the user's session window and the ledger time if `command` is quiet: it would send a client nothing new.
    /// See [`crate::ledger::Ledger::quiet_window`]. Returns `None` if that cannot be determined without waiting.
    fn preview_quiet(&self, _command: &Command) -> Option<(Window, LedgerTime)> {
        None
    }

    /// Like [`Propose::propose`], for a quiet command. It waits for the shard's next other command, or at most a second.
    fn propose_quiet(&self, command: Command, done: Done) {
        self.propose(command, done);
    }

    /// Like [`Propose::propose`], for a hello, detach, visibility change or deferral of a user's only connection. On a
    /// busy node, it waits for the shard's next other command, or at most 100 ms.
    fn propose_page_view(&self, command: Command, done: Done) {
        self.propose(command, done);
    }

    /// Ends the wait of the user's quiet commands.
    fn flush_quiet(&self, _user: &UserId) {}
}

/// Receives, in order, the effects that no caller waits for (those of `Advance` and `Takeover`) and ownership changes.
pub trait EffectSink: Send + Sync {
    /// Passes effects to their users' actors. A user without an actor has no connections, so that user's effects are
    /// dropped. Never blocks.
    fn dispatch_effects(&self, effects: Vec<Effect>);
    /// Whether the actors have yet to run earlier effects.
    fn has_backlog(&self) -> bool {
        false
    }
    /// Reports that this node now owns `shard` in `term`. Called before any effect or result of that term. Never
    /// blocks.
    fn owned(&self, shard: ShardId, term: u64);
    /// Reports that this node no longer owns `shard`, which invalidates the state of its user actors. Called before the
    /// node can own the shard again. Never blocks.
    fn disowned(&self, shard: ShardId);
}

/// The status of a shard, as seen by this node's replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardStatus {
    pub shard: ShardId,
    /// This node is the Raft leader. It becomes the owner after its takeover.
    pub is_leader: bool,
    /// This node is the leader and has applied an entry of its own term.
    pub is_owner: bool,
    /// The leader's numeric node ID, if known.
    pub leader: Option<u64>,
    pub term: u64,
    /// The voters known to this node, which need not be one of them.
    pub voters: Vec<NodeId>,
    pub learners: Vec<NodeId>,
    /// The number of entries by which each other member lags. Empty unless this node is the leader.
    pub lag: Vec<(NodeId, u64)>,
    /// Time since a quorum last acknowledged this node. `None` unless this node is the owner.
    pub quorum_age_ms: Option<u64>,
    pub applied_index: u64,
    /// Approximate size of the log entries since the last purge, on disk or in memory.
    pub log_bytes: u64,
    pub snapshot_index: u64,
    pub counts: Counts,
    /// Lifetime outcome counts, in the order of [`crate::ledger::outcomes::outcome::OutcomeKind::ALL`].
    pub outcome_totals: Vec<u64>,
    /// The sequence number of the newest outcome.
    pub last_outcome: u64,
    /// Commands waiting to be proposed.
    pub queued_count: u64,
    /// Users with unfinished merges, plus the responses of merged IDs that have yet to be marked as duplicates.
    pub merging: usize,
    /// How far the ledger's time is ahead of cluster time.
    pub ledger_ahead_ms: u64,
    /// The Raft group has failed permanently, and the process must exit.
    pub is_fatal: bool,
}

impl Default for ShardStatus {
    /// Shard 0 with no known state.
    fn default() -> Self {
        ShardStatus {
            shard: ShardId(0),
            is_leader: false,
            is_owner: false,
            leader: None,
            term: 0,
            voters: Vec::new(),
            learners: Vec::new(),
            lag: Vec::new(),
            quorum_age_ms: None,
            applied_index: 0,
            log_bytes: 0,
            snapshot_index: 0,
            counts: Counts::default(),
            outcome_totals: Vec::new(),
            last_outcome: 0,
            queued_count: 0,
            merging: 0,
            ledger_ahead_ms: 0,
            is_fatal: false,
        }
    }
}
