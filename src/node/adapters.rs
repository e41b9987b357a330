//! Adapters that implement the cluster module's traits on top of the shards, links and actors. They only translate
//! between types and make no decisions.

use async_trait::async_trait;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::watch;

use super::session_inbox::SessionInbox;
use crate::cluster::balancer::ops::{Group, GroupMembers, OpError, ShardOps, Step};
use crate::cluster::directory::Directory;
use crate::cluster::directory::heartbeat::{LocalReport, Owned};
use crate::cluster::membership::wipe::Replicas;
use crate::cluster::meta::group::MetaLog;
use crate::cluster::wall_clocks::WallClocks;
use crate::edge::connections::Connections;
use crate::interfaces::ProposeError;
use crate::interfaces::network::{LinkUp, LinkWatch};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;
use crate::session::owner::registry::Registry;
use crate::shard::{ChangeError, Leave, Members, Shards};

/// The timeout of a metadata group proposal. A proposal that times out may still be applied.
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Implements [`MetaLog`] for the metadata group.
pub(super) struct GroupLog {
    pub(super) shards: Arc<Shards>,
}

#[async_trait]
impl MetaLog for GroupLog {
    fn leader(&self) -> Option<NodeId> {
        let leader = self.shards.meta().leader()?;
        let is_ready = leader != self.shards.node_id() || self.shards.meta().is_leader();
        is_ready.then_some(leader)
    }

    fn leading(&self) -> watch::Receiver<Option<u64>> {
        self.shards.meta().leading()
    }

    fn may_need_vote_of(&self, node: NodeId) -> bool {
        self.shards.meta().members().is_none_or(|members| members.voters.contains(&node) || !members.is_settled)
    }

    async fn propose(&self, command: Bytes) -> Result<Bytes, ProposeError> {
        self.shards.meta().propose(command, PROPOSE_TIMEOUT).await
    }
}

/// This node's replicas. The balancer changes group membership through them, and unused replicas are wiped.
pub(super) struct LocalReplicas {
    pub(super) shards: Arc<Shards>,
    pub(super) directory: Arc<Directory>,
}

#[async_trait]
impl ShardOps for LocalReplicas {
    async fn members(&self, group: Group) -> Result<GroupMembers, OpError> {
        let members = match group {
            Group::Meta => self.shards.meta().members(),
            Group::Shard(shard) => self.shards.members(shard),
        };
        let mut members = members.filter(|members| members.is_leader).ok_or(OpError::NotLeader)?;
        // The lag of a follower that has never responded is unknown. Omit it, so that the balancer waits for a new
        // learner.
        members.followers.retain(|follower| follower.answered_ms_ago.is_some());
        Ok(group_members(&members))
    }

    async fn perform(&self, group: Group, step: Step) -> Result<(), OpError> {
        match group {
            Group::Meta => self.change_meta(step).await,
            Group::Shard(shard) => self.change_shard(shard, step).await,
        }
        .map_err(op_error)
    }
}

impl LocalReplicas {
    async fn change_meta(&self, step: Step) -> Result<(), ChangeError> {
        let meta = self.shards.meta();
        match step {
            Step::AddLearner { node, name } => meta.add_learner(node, &name).await,
            Step::SetVoters { voters } => meta.set_voters(&voters).await,
            Step::RemoveLearner { node } => meta.remove_learner(node).await,
            Step::Transfer { to } => meta.transfer(to).await,
        }
    }

    async fn change_shard(&self, shard: ShardId, step: Step) -> Result<(), ChangeError> {
        match step {
            Step::AddLearner { node, name } => self.shards.add_learner(shard, node, &name).await,
            Step::SetVoters { voters } => {
                self.shards.set_voters(shard, &voters).await?;
                // New voters need this update to become ready.
                self.directory.spread_news();
                Ok(())
            }
            Step::RemoveLearner { node } => self.shards.remove_learner(shard, node).await,
            Step::Transfer { to } => self.shards.transfer(shard, to).await,
        }
    }
}

#[async_trait]
impl Replicas for LocalReplicas {
    fn last_change(&self, shard: ShardId) -> Option<u64> {
        self.shards.last_change(shard)
    }

    async fn wipe(&self, shard: ShardId, leave: Leave) -> Result<(), OpError> {
        self.shards.wipe(shard, leave).await.map_err(op_error)
    }
}

fn group_members(members: &Members) -> GroupMembers {
    GroupMembers {
        term: members.term,
        voters: members.voters.clone(),
        learners: members.learners.clone(),
        is_joint: members.is_joint,
        is_changing: !members.is_settled,
        lags: members.followers.iter().map(|follower| (follower.node, follower.lag)).collect(),
    }
}

fn op_error(error: ChangeError) -> OpError {
    match error {
        ChangeError::NotLeader { .. } => OpError::NotLeader,
        ChangeError::Busy => OpError::Busy,
        other => OpError::Failed(other.to_string()),
    }
}

/// Supplies this node's state for heartbeats.
pub(super) struct LocalReporter {
    pub(super) shards: Arc<Shards>,
    pub(super) connections: Arc<Connections>,
}

impl LocalReport for LocalReporter {
    fn owned(&self) -> BTreeMap<ShardId, Owned> {
        let owned = self.shards.ownership().into_iter();
        owned
            .filter_map(|owned| {
                let members = self.shards.members(owned.shard)?;
                let report = Owned {
                    term: owned.term,
                    quorum_age_ms: owned.quorum_age_ms,
                    applied_index: members.applied_index,
                    user_count: members.users,
                    members: group_members(&members),
                };
                Some((owned.shard, report))
            })
            .collect()
    }

    fn owned_changed(&self) -> watch::Receiver<u64> {
        self.shards.ownership_changed()
    }

    fn connection_count(&self) -> u64 {
        self.connections.count() as u64
    }
}

/// Notifies the components that depend on link state. Runs on the consensus lane.
pub(super) struct LinkNotifier {
    pub(super) directory: Arc<Directory>,
    pub(super) registry: Arc<Registry>,
    pub(super) inbox: SessionInbox,
    pub(super) clocks: Arc<WallClocks>,
    /// Weak to avoid a cycle: the shards hold the links, which hold this notifier.
    pub(super) shards: Weak<Shards>,
}

impl LinkWatch for LinkNotifier {
    fn up(&self, link: LinkUp) {
        self.directory.link_up(link.node, link.link);
        self.clocks.met(link.node);
    }

    fn down(&self, node: NodeId, link: u64) {
        self.directory.link_down(node, link);
        // Session messages from that edge may have been lost. Its sessions attach again when the link returns.
        let registry = Arc::clone(&self.registry);
        self.inbox.queue_of(node).push(0, move || registry.edge_lost(node));
    }

    fn ended(&self, node: NodeId) {
        if let Some(shards) = self.shards.upgrade() {
            shards.process_ended(node);
        }
    }
}
