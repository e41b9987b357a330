//! Planned leadership transfers.
//!
//! openraft cannot cancel a transfer, so one starts only if the target is ready. If the transfer still fails, the group
//! serves nothing until openraft starts an election, one election timeout later.

use std::time::Duration;

use tokio::sync::oneshot;
use tracing::{info, warn};

use super::changes::ChangeError;
use super::raft_group::RaftGroup;
use super::shard_group::Group;
use crate::interfaces::peers::NodeId;
use crate::shard::replication::members::Members;
use crate::shard::types::group_name;
use crate::util::clock;

/// Maximum lag of the target, in entries, including those in flight.
const LAG_MAX: u64 = 64;
/// Time for in-flight entries to be applied. If that takes longer, a new leader would not help.
const HOLD_TIMEOUT: Duration = Duration::from_millis(250);

impl Group {
    /// Transfers leadership and waits for the result. Commands that arrive during the transfer wait and are rejected
    /// once it succeeds, so none has an unknown result.
    pub async fn transfer(&self, to: NodeId) -> Result<(), ChangeError> {
        self.core.transfer(to, self.hold()).await
    }
}

impl RaftGroup {
    /// Transfers leadership and waits for the result. `hold` completes when nothing is in flight.
    pub async fn transfer(&self, to: NodeId, hold: impl Future<Output = Option<oneshot::Sender<()>>>) -> Result<(), ChangeError> {
        let _lock = self.changing.try_lock().map_err(|_| ChangeError::Busy)?;
        if to == self.me {
            return self.led_members().map(drop);
        }
        self.check_successor(&self.led_members()?, to)?;
        let held = tokio::time::timeout(HOLD_TIMEOUT, hold).await.map_err(|_| ChangeError::Busy)?;
        // Check again: during the wait, the target may have failed or a membership change may have started.
        self.check_successor(&self.led_members()?, to)?;
        let result = self.hand_over(to).await;
        drop(held);
        result
    }

    /// The voters that are ready to take over.
    pub(crate) fn successors(&self) -> Vec<NodeId> {
        let Ok(members) = self.led_members() else { return Vec::new() };
        let others = members.voters.iter().copied().filter(|node| *node != self.me);
        others.filter(|node| self.check_successor(&members, *node).is_ok()).collect()
    }

    fn check_successor(&self, members: &Members, to: NodeId) -> Result<(), ChangeError> {
        if !members.voters.contains(&to) {
            return Err(ChangeError::NotMember { node: to });
        }
        if members.is_joint {
            return Err(ChangeError::Busy);
        }
        let response_age_max_ms = 3 * self.tuning.heartbeat_ms;
        let is_fresh =
            members.follower(to).and_then(|follower| follower.answered_ms_ago).is_some_and(|age_ms| age_ms <= response_age_max_ms);
        if !is_fresh || !self.is_caught_up(members, to, LAG_MAX) {
            return Err(ChangeError::Lagging { node: to });
        }
        Ok(())
    }

    async fn hand_over(&self, to: NodeId) -> Result<(), ChangeError> {
        let started = clock::monotonic();
        let shard = group_name(self.id);
        let term = self.with_metrics(|metrics| metrics.current_term);
        let name = self.with_metrics(|metrics| metrics.membership_config.membership().get_node(&to.0).map(|node| node.name.clone()));
        self.raft.trigger().transfer_leader(to.0).await.map_err(|error| ChangeError::Failed(error.to_string()))?;
        // A caller that gave up during a slow election would name a second successor, and split the vote.
        let wait = self.raft.wait(Some(self.network.timeouts.response()));
        match wait.metrics(|metrics| metrics.current_term > term && metrics.current_leader.is_some(), "transfer").await {
            Ok(metrics) if metrics.current_leader == Some(to.0) => {
                let took_ms = clock::monotonic().saturating_duration_since(started).as_millis() as u64;
                info!(shard, to = to.0, name, took_ms, "leadership transferred");
                Ok(())
            }
            Ok(metrics) => Err(ChangeError::NotTaken { to, leader: metrics.current_leader.map(NodeId) }),
            Err(_) => {
                warn!(shard, to = to.0, name, "leadership transfer timed out; an election follows");
                Err(ChangeError::NotTaken { to, leader: None })
            }
        }
    }
}
