//! Hashes a replica's ledger and responses at an exact log index. Different hashes at the same index reveal diverged
//! replicas, which nothing else detects early.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use xxhash_rust::xxh3::Xxh3;

use super::Shards;
use crate::interfaces::replicas::{ReplicaBusy, ReplicaState, ReplicaStates, Replicas};
use crate::ledger::Ledger;
use crate::ledger::model::ids::ShardId;
use crate::shard::group::shard_group::Group;
use crate::util::blocking;

/// An apply takes microseconds, so this many collisions with one indicate a real problem.
const TRIES_MAX: u32 = 100;
const BETWEEN_TRIES: Duration = Duration::from_millis(1);

impl Shards {
    /// Hashes this node's replica of a shard, reading the whole ledger on the calling thread.
    ///
    /// Returns `None` if this node is not a member or an entry is being applied. The latter never happens between two
    /// simulation steps.
    #[must_use]
    pub fn state_hash(&self, shard: ShardId) -> Option<ReplicaState> {
        hash_of(self.member_of(shard)?.as_ref())
    }

    /// Hashes all replicas on this node, each at its own applied index.
    ///
    /// # Errors
    /// [`ReplicaBusy`].
    pub(crate) async fn state_hashes(&self) -> Result<Vec<ReplicaState>, ReplicaBusy> {
        let mut states = Vec::new();
        for shard in (0..self.count()).map(ShardId) {
            let Some(group) = self.member_of(shard) else { continue };
            states.push(hash_when_idle(&group).await.ok_or(ReplicaBusy(shard))?);
        }
        Ok(states)
    }

    /// Reads this node's replica of a shard, which may lag. Returns `None` if this node is not a member.
    pub fn read_replica<T>(&self, shard: ShardId, read: impl FnOnce(&Ledger) -> T) -> Option<T> {
        Some(self.member_of(shard)?.ledger.read(read))
    }

    fn member_of(&self, shard: ShardId) -> Option<Arc<Group>> {
        let group = self.groups.shard(shard)?;
        let is_member = group.core.members().is_some_and(|members| members.has(self.common.me));
        (is_member && !group.core.is_failed()).then_some(group)
    }
}

async fn hash_when_idle(group: &Arc<Group>) -> Option<ReplicaState> {
    for _ in 0..TRIES_MAX {
        let group = Arc::clone(group);
        if let Some(state) = blocking::run(move || hash_of(&group)).await.ok()? {
            return Some(state);
        }
        tokio::time::sleep(BETWEEN_TRIES).await;
    }
    None
}

/// Returns `None` while an entry is being applied. Blocks.
fn hash_of(group: &Group) -> Option<ReplicaState> {
    let ((applied_index, view), responses) = group.responses.digest_with(|| group.core.machine.freeze_at_entry())?;
    let mut hash = Xxh3::new();
    view.chunks().for_each(|chunk| hash.update(&chunk));
    // Without responses, the hash equals that of older releases.
    Some(ReplicaState { shard: group.shard(), applied_index, state_hash: hash.digest() ^ responses })
}

#[async_trait]
impl Replicas for Shards {
    async fn states(&self) -> Result<ReplicaStates, ReplicaBusy> {
        Ok(ReplicaStates { node: self.common.config.node_name.clone(), replicas: self.state_hashes().await? })
    }
}
