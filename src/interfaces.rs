//! Traits that decouple the modules from each other.
//!
//! Actors and HTTP routes reach the shards through [`Propose`] and [`Read`]. Shards reach the actors through
//! [`EffectSink`]. The submodules cover the cluster, the network and client sessions. The `node` module wires in the real
//! implementations, and tests supply their own. This module imports only the ledger's types.

pub mod backup;
pub mod calls;
pub mod metrics;
pub mod health;
pub mod joining;
pub mod members;
pub mod owners;
pub mod peers;
pub mod network;
pub mod replicas;
pub mod session;
pub mod shed;
#[cfg(test)]
pub mod testing;

use async_trait::async_trait;
use std::sync::Arc;
use tokio::sync::watch;

use crate::ledger::campaign::registry::{CampaignFilter, CampaignView};
use crate::ledger::model::effect::Effect;
use crate::ledger::model::engagement::Engagement;
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::model::reply::PublishReply;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::view::{Counts, DeliveryView, EngagementView, FeedState, MergeView, UserView};
use crate::ledger::model::window::Window;
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome};
use crate::ledger::outcomes::past::PastView;
use crate::ledger::privacy::export::ExportPage;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};
use crate::ledger::targeting::query::{TargetingQuery, TargetingReply};
use crate::ledger::{Applied, Command};
use peers::NodeId;

/// Callback that receives the result of a proposed command, exactly once. It runs on a Raft runtime thread, so it must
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

    /// Ends the wait of the user's quiet commands.
    fn flush_quiet(&self, _user: &UserId) {}
}

/// Receives, in order, the effects that no caller waits for (those of `Advance` and `Takeover`) and ownership changes.
pub trait EffectSink: Send + Sync {
    /// Passes effects to their users' actors. A user without an actor has no connections, so that user's effects are
    /// dropped. Never blocks.
    fn dispatch_effects(&self, effects: Vec<Effect>);
    /// The released name of [`EffectSink::dispatch_effects`].
    #[doc(hidden)]
    fn carry_out(&self, effects: Vec<Effect>) {
        self.dispatch_effects(effects);
    }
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

/// A linearizable read failed because the shard has no leader or no quorum. Safe to retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the shard is unavailable for reads; hint: try again in a second")]
pub struct ReadError;

/// Linearizable reads. A result reflects everything that was confirmed or due before the call.
#[async_trait]
pub trait Read: Send + Sync {
    fn shard_of(&self, user: &UserId) -> ShardId;
    /// Returns the number of shards. Shards are numbered from 0.
    fn shard_count(&self) -> u16;
    /// See [`crate::ledger::Ledger::user`].
    async fn user(&self, user: &UserId) -> Result<Option<UserView>, ReadError>;
    /// See [`crate::ledger::Ledger::deliveries`].
    async fn deliveries(&self, user: &UserId, after: u64, limit: usize) -> Result<Vec<DeliveryView>, ReadError>;
    /// Returns the deliveries of one engagement and their retained history.
    async fn engagement(&self, user: &UserId, id: &EngagementId) -> Result<Option<EngagementView>, ReadError>;
    /// Returns the history of an engagement, even if the ledger no longer has its deliveries.
    async fn past(&self, user: &UserId, id: &EngagementId) -> Result<PastView, ReadError>;
    /// Returns the reply that a publish would get now. See [`crate::ledger::Ledger::try_publish`].
    async fn try_publish(&self, user: &UserId, engagement: &Arc<Engagement>) -> Result<PublishReply, ReadError>;
    /// Returns the outcomes after a sequence number. See [`crate::ledger::outcomes::log::OutcomeLog::after`].
    async fn outcomes(&self, shard: ShardId, after: u64, limit: usize) -> Result<Result<Vec<(u64, Outcome)>, CursorExpired>, ReadError>;
    /// Returns the sequence number that precedes the shard's oldest retained outcome.
    async fn outcomes_before_oldest(&self, shard: ShardId) -> Result<u64, ReadError>;
    /// See [`crate::ledger::Ledger::feed_state`].
    async fn feed_state(&self, shard: ShardId) -> Result<FeedState, ReadError>;
    /// See [`crate::ledger::Ledger::campaigns`].
    async fn campaigns(&self, shard: ShardId, which: &CampaignFilter) -> Result<Vec<CampaignView>, ReadError>;
    /// Returns the shard's unfinished merges.
    async fn merges(&self, shard: ShardId) -> Result<Vec<MergeView>, ReadError>;
    /// Returns the ID that `user` was merged into, if any.
    async fn merged_into(&self, user: &UserId) -> Result<Option<UserId>, ReadError>;
    /// Searches a shard's user IDs by substring. See [`crate::ledger::storage::snapshot::View::users_with`].
    async fn users_with(&self, shard: ShardId, part: &str, limit: usize) -> Result<Vec<UserId>, ReadError>;
    /// Queries a shard's response store. The default is for implementations without one.
    async fn responses(&self, _shard: ShardId, _query: &ResponseQuery) -> Result<ResponseReply, ReadError> {
        Ok(ResponseReply::NoStore)
    }
    /// Returns a page of what the ledger holds about a user, starting after the outcome `after`. The first page starts
    /// after 0. Returns `None` if the shard's owner is too old to export users.
    async fn export(&self, _user: &UserId, _after: u64) -> Result<Option<ExportPage>, ReadError> {
        Ok(None)
    }
    /// See [`crate::ledger::Ledger::query_targeting`]. A query about a user must go to that user's shard.
    async fn targeting(&self, _shard: ShardId, _query: &TargetingQuery) -> Result<TargetingReply, ReadError> {
        Ok(TargetingReply::Unsupported)
    }
    /// Returns a receiver that changes whenever any shard has new outcomes.
    fn outcomes_changed(&self) -> watch::Receiver<u64>;
    /// Returns the status of the shards on this node.
    fn status(&self) -> Vec<ShardStatus>;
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
    /// Users with unfinished merges.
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

// Names of released versions.
#[doc(hidden)]
pub use self::{EffectSink as CarryOut, metrics as figures};
