//! Records this node's zone and role in the cluster metadata.

use std::sync::Arc;
use std::time::Duration;

use tracing::warn;

use super::Membership;
use super::wire::{DecisionError, Request};
use crate::cluster::meta::command::Reply;
use crate::cluster::meta::{MemberStatus, NodeProfile};

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

impl Membership {
    /// Reports the profile before the node announces itself, so that its first placement is already right. It waits until
    /// the cluster has recorded the profile, because an edge node would otherwise get replicas.
    pub(crate) async fn report_profile(&self, profile: &NodeProfile) {
        if *profile == NodeProfile::default() {
            return;
        }
        while self.set_profile(profile).await.is_err() {
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Corrects this node's recorded zone whenever it differs from the configured one. Runs until dropped.
    pub(crate) async fn keep_profile(self: Arc<Self>, profile: NodeProfile) {
        let directory = &self.parts.directory;
        let (me, mut states) = (directory.node(), directory.meta().watch());
        let mut has_warned_of_role = false;
        loop {
            let state = states.borrow_and_update().clone();
            let is_member = matches!(state.standing(me), Some(MemberStatus::Ready | MemberStatus::Draining));
            let recorded = state.profile(me);
            if is_member && profile.is_edge && !recorded.is_edge && !std::mem::replace(&mut has_warned_of_role, true) {
                warn!("--edge is ignored because this node joined without it; hint: drain and remove the node, then join with --set-aside");
            }
            if is_member && recorded.zone != profile.zone {
                // The next pass retries after a failure.
                self.set_profile(&profile).await.ok();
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
}
