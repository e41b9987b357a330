//! Transfers the leadership of all groups before a node stops, so that no group waits for an election timeout, and
//! while a node is unfit to lead.

use futures_util::{StreamExt, stream};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tracing::debug;

use super::Shards;
use crate::interfaces::peers::NodeId;
use crate::shard::group::changes::ChangeError;
use crate::shard::group::meta_group::MetaGroup;
use crate::shard::group::shard_group::Group;

/// Maximum number of concurrent transfers.
const CONCURRENT_TRANSFERS_MAX: usize = 4;
/// Pause before retrying a transfer.
const RETRY: Duration = Duration::from_millis(50);
/// Limits of [`Shards::step_down`]. On a stalled disk, every attempt runs into the timeout, even if it succeeds.
const CONCURRENT_STEP_DOWNS_MAX: usize = 64;
const STEP_DOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// A group whose leadership may be transferred.
enum LedGroup {
    Shard(Arc<Group>),
    Meta(Arc<MetaGroup>),
}

impl LedGroup {
    /// Whether this node still leads the group and another voter exists.
    fn needs_hand_over(&self) -> bool {
        let core = match self {
            LedGroup::Shard(group) => &group.core,
            LedGroup::Meta(meta) => &meta.core,
        };
        core.led_members().is_ok_and(|members| members.voters.len() > 1)
    }

    fn successors(&self) -> Vec<NodeId> {
        match self {
            LedGroup::Shard(group) => group.core.successors(),
            LedGroup::Meta(meta) => meta.core.successors(),
        }
    }

    async fn transfer(&self, to: NodeId) -> Result<(), ChangeError> {
        match self {
            LedGroup::Shard(group) => group.transfer(to).await,
            LedGroup::Meta(meta) => meta.transfer(to).await,
        }
    }

    /// Like [`LedGroup::transfer`], but also if the commands in flight do not finish. Their results are then unknown.
    async fn force_transfer(&self, to: NodeId) -> Result<(), ChangeError> {
        match (self.transfer(to).await, self) {
            (Err(ChangeError::Busy), LedGroup::Shard(group)) => group.core.transfer(to, std::future::ready(None)).await,
            (result, _) => result,
        }
    }
}

impl Shards {
    /// Transfers the leadership of all groups, including the metadata group, to caught-up voters.
    ///
    /// Each group goes to the voter with the lowest `load`, counting the groups already assigned by this call.
    /// Single-voter groups are skipped. Returns the number of other groups that this node still leads.
    pub(crate) async fn hand_over_all(&self, timeout: Duration, load: impl Fn(NodeId) -> usize) -> usize {
        let all = self.led_groups();
        let assigned = Mutex::new(BTreeMap::new());
        let (assigned, load) = (&assigned, &load);
        let handing_over = stream::iter(&all).for_each_concurrent(CONCURRENT_TRANSFERS_MAX, |led| async move {
            while led.needs_hand_over() {
                let Some(to) = choose(led.successors(), assigned, load) else {
                    tokio::time::sleep(RETRY).await;
                    continue;
                };
                if led.transfer(to).await.is_err() {
                    *assigned.lock().expect("lock poisoned").entry(to).or_insert(0) += 1;
                    tokio::time::sleep(RETRY).await;
                }
            }
        });
        tokio::time::timeout(timeout, handing_over).await.ok();
        all.iter().filter(|led| led.needs_hand_over()).count()
    }

    /// Tries once to transfer each group that this node leads to a caught-up voter for which `may_lead` is true. Call it
    /// periodically while this node is unfit to lead.
    pub(crate) async fn step_down(&self, may_lead: impl Fn(NodeId) -> bool) {
        let assigned = Mutex::new(BTreeMap::new());
        let (assigned, may_lead) = (&assigned, &may_lead);
        let attempt = |led: LedGroup| async move {
            let successors = led.successors().into_iter().filter(|node| may_lead(*node)).collect();
            let Some(to) = choose(successors, assigned, &|_| 0) else { return };
            if let Ok(Err(error)) = tokio::time::timeout(STEP_DOWN_TIMEOUT, led.force_transfer(to)).await {
                debug!(to = to.0, %error, "failed to give up a leadership");
            }
        };
        stream::iter(self.led_groups()).for_each_concurrent(CONCURRENT_STEP_DOWNS_MAX, attempt).await;
    }

    fn led_groups(&self) -> Vec<LedGroup> {
        self.groups
            .iter()
            .map(LedGroup::Shard)
            .chain([LedGroup::Meta(self.groups.meta.clone())])
            .filter(LedGroup::needs_hand_over)
            .collect()
    }
}

/// Picks the least loaded successor and counts the assignment.
fn choose(successors: Vec<NodeId>, assigned: &Mutex<BTreeMap<NodeId, usize>>, load: &impl Fn(NodeId) -> usize) -> Option<NodeId> {
    let mut assigned = assigned.lock().expect("lock poisoned");
    // Saturate, because a node without a recent heartbeat has the maximum load.
    let to = successors.into_iter().min_by_key(|node| load(*node).saturating_add(assigned.get(node).copied().unwrap_or(0)))?;
    *assigned.entry(to).or_insert(0) += 1;
    Some(to)
}
