//! A node's groups, by ID. A shard's group can be replaced while the others keep running.

use std::sync::Arc;

use arc_swap::{ArcSwap, Guard};

use super::meta_group::MetaGroup;
use super::shard_group::Group;
use crate::ledger::model::ids::ShardId;
use crate::shard::replication::endpoint::GroupEndpoint;
use crate::shard::types::META_GROUP;

/// The shard groups and the metadata group.
pub(crate) struct Groups {
    pub shards: Vec<Slot>,
    pub meta: Arc<MetaGroup>,
}

/// Holds a shard's current group.
pub(crate) struct Slot {
    pub current: ArcSwap<Group>,
    /// Held while the group is being replaced.
    pub replacing: tokio::sync::Mutex<()>,
}

impl Slot {
    pub fn new(group: Group) -> Slot {
        Slot { current: ArcSwap::from_pointee(group), replacing: tokio::sync::Mutex::new(()) }
    }
}

impl Groups {
    /// The IDs of all groups, including the metadata group.
    pub fn ids(&self) -> impl Iterator<Item = ShardId> {
        (0..).map(ShardId).take(self.shards.len()).chain([META_GROUP])
    }

    /// A shard's group.
    pub fn shard(&self, shard: ShardId) -> Option<Arc<Group>> {
        Some(self.slot(shard)?.current.load_full())
    }

    /// Like [`Groups::shard`], but cheaper. Hold the guard only briefly.
    pub fn peek(&self, shard: ShardId) -> Option<Guard<Arc<Group>>> {
        Some(self.slot(shard)?.current.load())
    }

    pub fn slot(&self, shard: ShardId) -> Option<&Slot> {
        self.shards.get(usize::from(shard.0))
    }

    /// The shard groups, in ID order.
    pub fn iter(&self) -> impl Iterator<Item = Arc<Group>> + '_ {
        self.shards.iter().map(|slot| slot.current.load_full())
    }

    /// The endpoint for a group's incoming Raft messages.
    pub fn endpoint(&self, id: ShardId) -> Option<GroupEndpoint> {
        if id == META_GROUP {
            return Some(self.meta.core.endpoint());
        }
        self.peek(id).map(|group| group.core.endpoint())
    }
}
