//! Deletes local replicas that are no longer placed on this node, once their owners confirm that they are unused.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use tracing::{info, warn};

use crate::cluster::balancer::ops::OpError;
use crate::cluster::directory::Directory;
use crate::ledger::model::ids::ShardId;
use crate::shard::Leave;

/// A replica must be found unused twice, this far apart, because an owner's report can be a second old.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The replicas of this node.
#[async_trait]
pub trait Replicas: Send + Sync {
    /// Returns a value that changes whenever a leader contacts the local replica, or `None` if there is no replica.
    fn last_change(&self, shard: ShardId) -> Option<u64>;
    /// Deletes a replica except for its vote, unless a leader has contacted it since `leave.last_change`.
    ///
    /// # Errors
    /// [`OpError`].
    async fn wipe(&self, shard: ShardId, leave: Leave) -> Result<(), OpError>;
}

/// Wipes unused replicas until dropped.
pub(crate) async fn wipe_leftovers(directory: Arc<Directory>, replicas: Arc<dyn Replicas>) {
    let mut before = BTreeMap::new();
    loop {
        before = wipe_if_found_twice(&directory, replicas.as_ref(), &before).await;
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

/// Wipes the replicas that are in `before` and still unused. Returns those found unused now.
async fn wipe_if_found_twice(
    directory: &Directory,
    replicas: &dyn Replicas,
    before: &BTreeMap<ShardId, Leave>,
) -> BTreeMap<ShardId, Leave> {
    let unused = find_unused(directory, replicas);
    let is_found_again = |shard: &ShardId, leave: &Leave| before.get(shard).is_some_and(|before| before.last_change == leave.last_change);
    for (shard, leave) in unused.iter().filter(|(shard, leave)| is_found_again(shard, leave)) {
        match replicas.wipe(*shard, *leave).await {
            Ok(()) => info!(shard = shard.0, "deleted unused replica"),
            Err(error) => warn!(shard = shard.0, %error, "failed to delete unused replica"),
        }
    }
    unused
}

/// Finds local replicas that are neither placed on this node nor in the committed membership that their owner reports.
fn find_unused(directory: &Directory, replicas: &dyn Replicas) -> BTreeMap<ShardId, Leave> {
    let (state, me) = (directory.meta().state(), directory.node());
    let unused = |shard: ShardId| {
        // Read this before the owner's report, so that any later change is detected.
        let last_change = replicas.last_change(shard)?;
        let placed = state.placement.get(&shard)?;
        let (owner, owned) = directory.shard(shard)?;
        let members = &owned.members;
        let is_member = members.voters.contains(&me) || members.learners.contains(&me);
        let is_unused = owner != me && !placed.voters.contains(&me) && !is_member && !members.is_changing;
        is_unused.then_some((shard, Leave { last_change, owner_index: owned.applied_index }))
    };
    (0..directory.shard_count()).map(ShardId).filter_map(unused).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Mutex;

    use super::*;
    use crate::cluster::balancer::ops::GroupMembers;
    use crate::cluster::directory::heartbeat::{Echo, Heartbeat, NodeReport, Owned};
    use crate::cluster::meta::ShardPlacement;
    use crate::cluster::meta::command::Command;
    use crate::cluster::testing::{apply_to, directory, meta_of};
    use crate::interfaces::peers::NodeId;
    use crate::ledger::model::ids::EdgeId;
    use crate::util::clock;

    #[derive(Default)]
    struct FakeReplicas(Mutex<BTreeMap<ShardId, u64>>);

    #[async_trait]
    impl Replicas for FakeReplicas {
        fn last_change(&self, shard: ShardId) -> Option<u64> {
            self.0.lock().unwrap().get(&shard).copied()
        }

        async fn wipe(&self, shard: ShardId, leave: Leave) -> Result<(), OpError> {
            assert_eq!(self.0.lock().unwrap().remove(&shard), Some(leave.last_change));
            assert_eq!(leave.owner_index, 70 + u64::from(shard.0), "the index that the owner reported");
            Ok(())
        }
    }

    #[tokio::test]
    async fn only_unused_replicas_are_wiped() {
        let meta = meta_of(2);
        let directory = directory(2, &meta);
        directory.link_up(NodeId(1), 1);
        let placed = |voters: &[u64]| ShardPlacement { voters: voters.iter().copied().map(NodeId).collect(), leader: Some(NodeId(1)) };
        let placement = BTreeMap::from([
            (ShardId(0), placed(&[1])),
            (ShardId(1), placed(&[1, 2])),
            (ShardId(2), placed(&[1])),
            (ShardId(3), placed(&[1])),
        ]);
        let nodes_revision = meta.state().nodes_revision;
        let _ = apply_to(&meta, Command::SetPlacement { nodes_revision, placement, meta_voters: vec![NodeId(1)] });
        let alone = GroupMembers { voters: vec![NodeId(1)], ..GroupMembers::default() };
        let changing = GroupMembers { is_changing: true, ..alone.clone() };
        let both = GroupMembers { learners: vec![NodeId(2)], ..alone.clone() };
        let owned = [(0, alone.clone()), (1, alone), (2, changing), (3, both)];
        let owned = owned
            .map(|(shard, members)| (ShardId(shard), Owned { term: 1, members, applied_index: 70 + u64::from(shard), ..Owned::default() }));
        let about = NodeReport { run: EdgeId(1), owned: BTreeMap::from(owned), ..NodeReport::default() };
        let now_ms = clock::monotonic_ms();
        let heartbeat = Heartbeat { sent_at_ms: 1, echo: Some(Echo { run: EdgeId(2), sent_at_ms: now_ms }), about };
        directory.record_heartbeat(NodeId(1), heartbeat, now_ms);

        let held = FakeReplicas::default();
        held.0.lock().unwrap().extend((0..4).map(|shard| (ShardId(shard), 7)));
        let found = wipe_if_found_twice(&directory, &held, &BTreeMap::new()).await;
        assert_eq!((found.len(), held.0.lock().unwrap().len()), (1, 4), "the first check wipes nothing");
        held.0.lock().unwrap().insert(ShardId(0), 8);
        let found = wipe_if_found_twice(&directory, &held, &found).await;
        assert_eq!(held.0.lock().unwrap().len(), 4, "a leader contacted the replica between checks");
        wipe_if_found_twice(&directory, &held, &found).await;
        assert_eq!(held.0.lock().unwrap().keys().map(|shard| shard.0).collect::<Vec<_>>(), [1, 2, 3]);
    }
}
