//! The operations that the balancer asks a group's leader to perform, with their client and server.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;
use tracing::debug;

use crate::cluster::format;
use crate::interfaces::peers::{Lane, NodeId, PeerError, PeerResponder, Peers, Serve, Service};
use crate::ledger::model::ids::ShardId;
use crate::runtime::Runtime;

/// A step may need a quorum in both the old and the new membership.
const STEP_TIMEOUT: Duration = Duration::from_secs(5);
const MEMBERS_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum concurrent steps on this node; more are rejected. The balancer runs at most four.
const STEPS_MAX: usize = 32;

/// A Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Group {
    Meta,
    Shard(ShardId),
}

impl fmt::Display for Group {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Group::Meta => f.write_str("meta"),
            Group::Shard(shard) => write!(f, "{shard}"),
        }
    }
}

/// The membership of a group, as its leader sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupMembers {
    pub term: u64,
    /// During a change, the union of the old and new voters.
    pub voters: Vec<NodeId>,
    pub learners: Vec<NodeId>,
    /// Whether the group is in a joint configuration.
    pub is_joint: bool,
    /// Whether the last change is uncommitted, so that another leader could still undo it.
    pub is_changing: bool,
    /// How many log entries each other member is behind. Members that have not responded are omitted.
    pub lags: BTreeMap<NodeId, u64>,
}

impl GroupMembers {
    /// Whether `node` is not a member, and no uncommitted change could make it one again.
    pub(crate) fn excludes(&self, node: NodeId) -> bool {
        !self.voters.contains(&node) && !self.learners.contains(&node) && !self.is_changing
    }
}

/// One idempotent change to a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// Starts replicating to a node, without waiting for it to catch up.
    AddLearner { node: NodeId, name: String },
    /// Replaces the voters in one joint change.
    SetVoters { voters: Vec<NodeId> },
    /// Stops replicating to a node.
    RemoveLearner { node: NodeId },
    /// Transfers leadership to a voter.
    Transfer { to: NodeId },
}

impl Step {
    /// Whether this step changes the leader.
    #[must_use]
    pub(crate) fn moves_leader(&self) -> bool {
        matches!(self, Step::Transfer { .. })
    }
}

/// Why a step failed or has an unknown result. The balancer re-reads the group's state and continues from there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum OpError {
    #[error("the node does not lead the group")]
    NotLeader,
    #[error("too many operations in flight")]
    Busy,
    #[error("no response")]
    NoAnswer,
    #[error("{0}")]
    Failed(String),
}

/// Operations on the groups that this node leads.
#[async_trait]
pub(crate) trait ShardOps: Send + Sync {
    /// Returns the membership of a group.
    async fn members(&self, group: Group) -> Result<GroupMembers, OpError>;
    /// Performs a step.
    async fn perform(&self, group: Group, step: Step) -> Result<(), OpError>;
}

/// A request to a group's leader.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct LeaderRequest {
    pub(crate) group: Group,
    /// `None` only queries the membership.
    pub(crate) step: Option<Step>,
}

/// A client for group leaders, local or remote.
#[derive(Clone)]
pub(crate) struct Leaders {
    pub me: NodeId,
    pub ops: Arc<dyn ShardOps>,
    pub peers: Arc<dyn Peers>,
}

impl Leaders {
    /// Queries `leader` for the membership of a group.
    ///
    /// # Errors
    /// [`OpError`].
    pub async fn members(&self, leader: NodeId, group: Group) -> Result<GroupMembers, OpError> {
        if leader == self.me {
            return self.ops.members(group).await;
        }
        self.send_request(leader, LeaderRequest { group, step: None }).await
    }

    /// Asks `leader` to perform a step.
    ///
    /// # Errors
    /// [`OpError`].
    pub async fn perform(&self, leader: NodeId, group: Group, step: Step) -> Result<(), OpError> {
        if leader == self.me {
            return tokio::time::timeout(STEP_TIMEOUT, self.ops.perform(group, step)).await.unwrap_or(Err(OpError::NoAnswer));
        }
        self.send_request(leader, LeaderRequest { group, step: Some(step) }).await.map(drop)
    }

    async fn send_request(&self, leader: NodeId, request: LeaderRequest) -> Result<GroupMembers, OpError> {
        let timeout = if request.step.is_some() { STEP_TIMEOUT } else { MEMBERS_TIMEOUT };
        let response = self.peers.ask(leader, Lane::Raft, Service::Shard, format::encode(&request), timeout).await;
        let response = response.map_err(|error| match error {
            PeerError::NotSent => OpError::Busy,
            PeerError::NoAnswer => OpError::NoAnswer,
        })?;
        format::decode::<Result<GroupMembers, OpError>>(&response).unwrap_or_else(|error| Err(OpError::Failed(error.to_string())))
    }
}

/// Serves [`Service::Shard`].
pub(crate) struct ServeSteps {
    ops: Arc<dyn ShardOps>,
    runtime: Runtime,
    permits: Arc<Semaphore>,
}

impl ServeSteps {
    /// Steps run on the background lane.
    #[must_use]
    pub fn new(ops: Arc<dyn ShardOps>, runtime: Runtime) -> ServeSteps {
        ServeSteps { ops, runtime, permits: Arc::new(Semaphore::new(STEPS_MAX)) }
    }
}

impl Serve for ServeSteps {
    fn told(&self, from: NodeId, _body: Bytes) {
        debug!(node = from.0, "dropped one-way message to the shard service");
    }

    fn asked(&self, from: NodeId, body: Bytes, responder: PeerResponder) {
        let Ok(LeaderRequest { group, step }) = format::decode(&body) else {
            debug!(node = from.0, "failed to decode shard request");
            return;
        };
        let Ok(permit) = self.permits.clone().try_acquire_owned() else {
            return responder.send(format::encode(&Err::<GroupMembers, _>(OpError::Busy)));
        };
        let ops = self.ops.clone();
        self.runtime.background.spawn(async move {
            let handling = handle_request(ops.as_ref(), group, step);
            let members = tokio::time::timeout(STEP_TIMEOUT, handling).await.unwrap_or(Err(OpError::NoAnswer));
            responder.send(format::encode(&members));
            drop(permit);
        });
    }
}

async fn handle_request(ops: &dyn ShardOps, group: Group, step: Option<Step>) -> Result<GroupMembers, OpError> {
    match step {
        None => ops.members(group).await,
        Some(step) => ops.perform(group, step).await.map(|()| GroupMembers::default()),
    }
}
