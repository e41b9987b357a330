//! Membership messages: from a joining node to a member, and from a member to the leader of the metadata group.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::cluster::format;
use crate::cluster::meta::command::{Introduction, MetaRejection, Reply};
use crate::cluster::meta::{NodeProfile, Settings};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;

/// Maximum length of each string in a join request.
const TEXT_MAX_BYTES: usize = 256;
/// Maximum number of settings in a join request.
const SETTINGS_MAX: usize = 256;

/// A request to become a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct JoinRequest {
    pub introduction: Introduction,
    pub settings: Settings,
}

/// The response to a [`JoinRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum JoinResponse {
    Welcome(Welcome),
    Refused(MetaRejection),
    /// The cluster cannot add a node at the moment.
    NotNow,
}

/// The response to a successful join.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    pub cluster_id: String,
    /// The new member's ID, valid for as long as it keeps its data directory.
    pub node: NodeId,
    /// The cluster's settings.
    pub settings: Settings,
    /// The other members and their addresses.
    pub members: Vec<(NodeId, String)>,
}

/// Why a join failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JoinError {
    /// Retrying does not help until the cause is fixed.
    #[error(transparent)]
    Refused(#[from] MetaRejection),
    /// Safe to retry.
    #[error("the cluster has no quorum to add a node; hint: try again in a second")]
    NotNow,
    #[error(transparent)]
    Unreadable(#[from] format::Unreadable),
}

impl JoinRequest {
    /// Encodes the request.
    #[must_use]
    pub fn body(&self) -> Bytes {
        format::encode(self)
    }

    /// Whether the request has a UUID and a name, and is within the size limits.
    pub(crate) fn is_valid(&self) -> bool {
        let Introduction { uuid, name, http, cluster, run: _ } = &self.introduction;
        let texts = [uuid, name, http, cluster].into_iter().chain(self.settings.ledger.keys()).chain(self.settings.ledger.values());
        !uuid.is_empty()
            && !name.is_empty()
            && self.settings.ledger.len() <= SETTINGS_MAX
            && texts.into_iter().all(|text| text.len() <= TEXT_MAX_BYTES)
    }
}

/// Encodes the join response of a node that has no cluster yet.
#[must_use]
pub(crate) fn encode_retry_later() -> Bytes {
    format::encode(&JoinResponse::NotNow)
}

/// Encodes the settings that a bootstrap node sends to its peers.
#[must_use]
pub(crate) fn encode_bootstrap_settings(settings: &Settings) -> Bytes {
    format::encode(settings)
}

/// Decodes a bootstrap node's settings. Returns `None` if it sent none.
#[must_use]
pub(crate) fn decode_bootstrap_settings(body: &[u8]) -> Option<Settings> {
    format::decode(body).ok()
}

/// Decodes the response to a join request.
///
/// # Errors
/// [`JoinError`].
pub(crate) fn decode_join_response(body: &[u8]) -> Result<Welcome, JoinError> {
    match format::decode(body)? {
        JoinResponse::Welcome(welcome) => Ok(welcome),
        JoinResponse::Refused(rejection) => Err(rejection.into()),
        JoinResponse::NotNow => Err(JoinError::NotNow),
    }
}

/// A request to the leader of the metadata group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Request {
    Found { node: NodeId, introduction: Introduction, settings: Settings },
    Join(JoinRequest),
    Announce { node: NodeId, introduction: Introduction, settings: Settings },
    Drain { name: String },
    Remove { name: String },
    SetProfile { node: NodeId, profile: NodeProfile },
}

/// The response to a [`Request`].
pub(crate) type Decision = Result<Reply, DecisionError>;

/// Why a request got no reply from the metadata group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub(crate) enum DecisionError {
    #[error("the node does not lead the metadata group")]
    NotLeader { leader: Option<NodeId> },
    /// There is no quorum, or the result is unknown.
    #[error("the metadata group is unavailable")]
    Unavailable,
    #[error("the cluster has no node with this name")]
    UnknownName,
    #[error("shard {shard} would lose its quorum")]
    WouldLoseMajority { shard: ShardId },
    /// From a leader of 0.8.0 that does not know every member's version yet.
    #[error("a member has not been reached yet")]
    Unsupported,
    /// A node of 0.8.0 cannot decode this, and handles it like [`DecisionError::Unavailable`].
    #[error("the node has not finished joining")]
    StillJoining,
}
