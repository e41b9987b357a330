//! Forwards shard effects to the user actors, which start after the shards.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use crate::ledger::model::effect::Effect;
use crate::ledger::model::ids::ShardId;
use crate::owner::registry::Registry;
use crate::ports::CarryOut;

/// The shards start before the actors that depend on them. Until the actors exist, effects are dropped, because no
/// client can be connected yet, and shard ownership is buffered.
#[derive(Default)]
pub(super) struct LateEffects(Mutex<Late>);

enum Late {
    /// The owned shards and their terms, buffered until the registry exists.
    Early(BTreeMap<ShardId, u64>),
    /// Weak, because the actors hold the shards.
    Led(Weak<Registry>),
}

impl Default for Late {
    fn default() -> Self {
        Late::Early(BTreeMap::new())
    }
}

impl LateEffects {
    /// Connects the registry and replays the buffered ownership.
    pub(super) fn lead_to(&self, registry: &Arc<Registry>) {
        let mut late = self.late();
        let Late::Early(owned) = std::mem::replace(&mut *late, Late::Led(Arc::downgrade(registry))) else {
            unreachable!("the registry is connected only once");
        };
        for (shard, term) in owned {
            registry.owned(shard, term);
        }
    }

    /// Returns the registry if it is connected. Otherwise applies `early` to the buffered ownership.
    fn led(&self, early: impl FnOnce(&mut BTreeMap<ShardId, u64>)) -> Option<Arc<Registry>> {
        match &mut *self.late() {
            Late::Early(owned) => {
                early(owned);
                None
            }
            Late::Led(registry) => registry.upgrade(),
        }
    }

    fn late(&self) -> MutexGuard<'_, Late> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl CarryOut for LateEffects {
    fn carry_out(&self, effects: Vec<Effect>) {
        if let Some(registry) = self.led(|_| {}) {
            registry.carry_out(effects);
        }
    }

    fn has_backlog(&self) -> bool {
        self.led(|_| {}).is_some_and(|registry| registry.has_backlog())
    }

    fn owned(&self, shard: ShardId, term: u64) {
        let early = |owned: &mut BTreeMap<ShardId, u64>| {
            owned.insert(shard, term);
        };
        if let Some(registry) = self.led(early) {
            registry.owned(shard, term);
        }
    }

    fn disowned(&self, shard: ShardId) {
        let early = |owned: &mut BTreeMap<ShardId, u64>| {
            owned.remove(&shard);
        };
        if let Some(registry) = self.led(early) {
            registry.disowned(shard);
        }
    }
}
