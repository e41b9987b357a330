//! The way from the shards to the users' actors, which start after them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use crate::ledger::model::effect::Effect;
use crate::ledger::model::ids::ShardId;
use crate::owner::registry::Registry;
use crate::ports::CarryOut;

/// The shards start before the actors, which need them. What a shard does before anybody can be connected has effects for nobody; what it owns by then is kept.
#[derive(Default)]
pub(super) struct LateEffects(Mutex<Late>);

enum Late {
    /// What is owned, until there is somebody to tell.
    Early(BTreeMap<ShardId, u64>),
    /// Weak: the actors hold the shards.
    Led(Weak<Registry>),
}

impl Default for Late {
    fn default() -> Self {
        Late::Early(BTreeMap::new())
    }
}

impl LateEffects {
    /// From now on, effects go to these actors.
    pub(super) fn lead_to(&self, registry: &Arc<Registry>) {
        let mut late = self.late();
        let Late::Early(owned) = std::mem::replace(&mut *late, Late::Led(Arc::downgrade(registry))) else {
            unreachable!("effects lead to one registry");
        };
        for (shard, term) in owned {
            registry.owned(shard, term);
        }
    }

    /// Whom to tell, once there is somebody.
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
