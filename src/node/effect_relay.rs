//! Forwards shard effects to the user actors, which start after the shards.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use crate::interfaces::EffectSink;
use crate::ledger::model::effect::Effect;
use crate::ledger::model::ids::ShardId;
use crate::session::owner::registry::Registry;

/// The shards start before the actors that depend on them. Until the actors exist, effects are dropped, because no
/// client can be connected yet, and shard ownership is buffered.
#[derive(Default)]
pub(super) struct EffectRelay(Mutex<RelayState>);

enum RelayState {
    /// The owned shards and their terms, buffered until the registry exists.
    Buffering(BTreeMap<ShardId, u64>),
    /// Weak, because the actors hold the shards.
    Connected(Weak<Registry>),
}

impl Default for RelayState {
    fn default() -> Self {
        RelayState::Buffering(BTreeMap::new())
    }
}

impl EffectRelay {
    /// Connects the registry and replays the buffered ownership.
    pub(super) fn connect(&self, registry: &Arc<Registry>) {
        let mut state = self.state();
        let RelayState::Buffering(owned) = std::mem::replace(&mut *state, RelayState::Connected(Arc::downgrade(registry))) else {
            unreachable!("the registry is connected only once");
        };
        for (shard, term) in owned {
            registry.owned(shard, term);
        }
    }

    /// Returns the registry if it is connected. Otherwise applies `buffer` to the buffered ownership.
    fn registry_or_buffer(&self, buffer: impl FnOnce(&mut BTreeMap<ShardId, u64>)) -> Option<Arc<Registry>> {
        match &mut *self.state() {
            RelayState::Buffering(owned) => {
                buffer(owned);
                None
            }
            RelayState::Connected(registry) => registry.upgrade(),
        }
    }

    fn state(&self) -> MutexGuard<'_, RelayState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl EffectSink for EffectRelay {
    fn dispatch_effects(&self, effects: Vec<Effect>) {
        if let Some(registry) = self.registry_or_buffer(|_| {}) {
            registry.dispatch_effects(effects);
        }
    }

    fn has_backlog(&self) -> bool {
        self.registry_or_buffer(|_| {}).is_some_and(|registry| registry.has_backlog())
    }

    fn owned(&self, shard: ShardId, term: u64) {
        let buffer = |owned: &mut BTreeMap<ShardId, u64>| {
            owned.insert(shard, term);
        };
        if let Some(registry) = self.registry_or_buffer(buffer) {
            registry.owned(shard, term);
        }
    }

    fn disowned(&self, shard: ShardId) {
        let buffer = |owned: &mut BTreeMap<ShardId, u64>| {
            owned.remove(&shard);
        };
        if let Some(registry) = self.registry_or_buffer(buffer) {
            registry.disowned(shard);
        }
    }
}
