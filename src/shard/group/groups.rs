//! All groups of a node, by their numbers. A shard's group can be replaced by a new one while the rest goes on.

use std::sync::Arc;

use arc_swap::{ArcSwap, Guard};

use super::meta_group::MetaGroup;
use super::shard_group::Group;
use crate::ledger::model::ids::ShardId;
use crate::shard::replication::service::GroupEndpoint;
use crate::shard::types::META_GROUP;

/// The shards' groups and the meta group.
pub struct Groups {
    pub shards: Vec<Slot>,
    pub meta: Arc<MetaGroup>,
}

/// The place of a shard's group.
pub struct Slot {
    pub current: ArcSwap<Group>,
    /// Held while it is replaced.
    pub replacing: tokio::sync::Mutex<()>,
}

impl Slot {
    pub fn new(group: Group) -> Slot {
        Slot { current: ArcSwap::from_pointee(group), replacing: tokio::sync::Mutex::new(()) }
    }
}

impl Groups {
    /// The numbers of all of them.
    pub fn ids(&self) -> impl Iterator<Item = ShardId> {
        (0..).map(ShardId).take(self.shards.len()).chain([META_GROUP])
    }

    /// A shard's group.
    pub fn shard(&self, shard: ShardId) -> Option<Arc<Group>> {
        Some(self.slot(shard)?.current.load_full())
    }

    /// The same, for a moment.
    pub fn peek(&self, shard: ShardId) -> Option<Guard<Arc<Group>>> {
        Some(self.slot(shard)?.current.load())
    }

    pub fn slot(&self, shard: ShardId) -> Option<&Slot> {
        self.shards.get(usize::from(shard.0))
    }

    /// The shards' groups, in their order.
    pub fn iter(&self) -> impl Iterator<Item = Arc<Group>> + '_ {
        self.shards.iter().map(|slot| slot.current.load_full())
    }

    /// What takes messages from other nodes for a group.
    pub fn seat(&self, id: ShardId) -> Option<GroupEndpoint> {
        if id == META_GROUP {
            return Some(self.meta.core.seat());
        }
        self.peek(id).map(|group| group.core.seat())
    }
}
