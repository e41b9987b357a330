//! Records this node's zone and role in the cluster metadata.

use std::sync::Arc;
use std::time::Duration;

use tracing::warn;

use super::Membership;
use super::wire::{DecisionError, Request};
use crate::cluster::meta::command::Reply;
use crate::cluster::meta::{MemberStatus, NodeProfile};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::version::Version;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

impl Membership {
    /// Reports the profile before the node announces itself, so that its first placement is already right. An edge node
    /// waits until the cluster has recorded its role, because it would otherwise get replicas. A zone can follow later.
    pub async fn report_profile(&self, profile: &NodeProfile) {
        if *profile == NodeProfile::default() {
            return;
        }
        let mut has_warned = false;
        while let Err(error) = self.set_profile(profile).await {
            if error == DecisionError::Unsupported {
                if !profile.is_edge {
                    return;
                }
                if !std::mem::replace(&mut has_warned, true) {
                    warn!("an edge node cannot join until all members support edge nodes; hint: finish the upgrade");
                }
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Corrects this node's recorded zone whenever it differs from the configured one. Runs until dropped.
    pub async fn keep_profile(self: Arc<Self>, profile: NodeProfile) {
        let directory = &self.parts.directory;
        let (me, mut states) = (directory.node(), directory.meta().watch());
        let (mut has_warned_of_version, mut has_warned_of_role) = (false, false);
        loop {
            let state = states.borrow_and_update().clone();
            let is_member = matches!(state.standing(me), Some(MemberStatus::Ready | MemberStatus::Draining));
            let recorded = state.profile(me);
            if is_member && profile.is_edge && !recorded.is_edge && !std::mem::replace(&mut has_warned_of_role, true) {
                warn!("--edge is ignored because this node joined without it; hint: drain and remove the node, then join with --set-aside");
            }
            if is_member && recorded.zone != profile.zone {
                let is_unsupported = self.set_profile(&profile).await == Err(DecisionError::Unsupported);
                if is_unsupported && !std::mem::replace(&mut has_warned_of_version, true) {
                    warn!("node.zone takes effect once all members support zones; hint: finish the upgrade");
                }
                tokio::time::sleep(RETRY_INTERVAL).await;
            } else if states.changed().await.is_err() {
                return;
            }
        }
    }

    /// A rejection means that this node was removed, which its announcement reports.
    async fn set_profile(&self, profile: &NodeProfile) -> Result<Reply, DecisionError> {
        self.request(Request::SetProfile { node: self.parts.directory.node(), profile: profile.clone() }).await
    }

    /// Whether a peer runs a version that would not respond to the request.
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub(super) fn cannot_decode(&self, peer: NodeId, request: &Request) -> bool {
        match request {
            Request::SetProfile { .. } => {
                self.parts.directory.is_reachable(peer) && self.parts.peers.version_of(peer) < Version::NODE_PROFILES
            }
            Request::Found { .. } | Request::Join(_) | Request::Announce { .. } | Request::Drain { .. } | Request::Remove { .. } => false,
        }
    }
}
