//! Takes a *cut*: a copy of every shard at the same moment, from which a backup is read.
//!
//! Shards that are copied at different moments can disagree, because merges and campaign changes span shards. A cut is
//! a state that the cluster really had, so a restore resumes those operations as a restart would. A coordinator sends
//! each [`Step`] to all owners, and waits for all of them before it sends the next one.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};
use tracing::warn;

use crate::interfaces::backup::{Backup, BackupError, CutId, EXPORTS_MAX, FrozenShard, PausedShard};
use crate::ledger::model::ids::ShardId;
use crate::runtime::Runtime;
use crate::util::clock;

/// The longest time for which a cut delays commits. It normally takes one commit and two round trips.
pub(super) const PAUSE_MAX: Duration = Duration::from_secs(2);
/// After a pause that did not lead to a cut, the node rejects cuts for this long, so that retries do not stop commits.
const COOL_DOWN: Duration = Duration::from_secs(3);
/// An owner frees its part of a cut if it exports none of it for this long.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// A step of a cut. The order of the variants is part of the wire format.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Step {
    /// Confirms that the shards can commit, so that one unavailable shard does not pause the others.
    Check(Vec<ShardId>),
    /// Stops proposing commands, and waits for those in flight.
    Pause(Vec<ShardId>),
    /// Takes a view of each paused shard, and resumes it.
    Freeze,
    /// Frees whatever is left of the cut.
    Release,
}

/// One node's part of a cut.
struct Part {
    id: CutId,
    paused: Vec<(ShardId, Box<dyn PausedShard>)>,
    frozen: BTreeMap<ShardId, FrozenShard>,
    expires_at: Instant,
}

#[derive(Default)]
struct State {
    /// Oldest first. A new cut replaces the oldest beyond [`EXPORTS_MAX`], which was most likely abandoned.
    parts: VecDeque<Part>,
    cools_down_until: Option<Instant>,
}

/// This node's parts of the cuts in progress.
pub(super) struct LocalCuts {
    shards: Arc<dyn Backup>,
    runtime: Runtime,
    state: Mutex<State>,
}

impl LocalCuts {
    pub fn new(shards: Arc<dyn Backup>, runtime: Runtime) -> Arc<LocalCuts> {
        Arc::new(LocalCuts { shards, runtime, state: Mutex::default() })
    }

    pub async fn run(self: &Arc<Self>, id: CutId, step: Step) -> Result<(), BackupError> {
        match step {
            Step::Check(shards) => {
                if self.state().cools_down_until.is_some_and(|until| clock::monotonic() < until) {
                    return Err(BackupError::Unavailable);
                }
                try_join_all(shards.into_iter().map(|shard| self.shards.check(shard))).await?;
            }
            Step::Pause(shards) => {
                let expires_at = clock::monotonic() + PAUSE_MAX;
                let pausing = shards.into_iter().map(async |shard| Ok((shard, self.shards.pause(shard).await?)));
                let paused = tokio::time::timeout(PAUSE_MAX, try_join_all(pausing)).await.unwrap_or(Err(BackupError::Unavailable));
                let paused = paused.inspect_err(|_| self.cool_down())?;
                self.insert(Part { id, paused, frozen: BTreeMap::new(), expires_at });
            }
            Step::Freeze => {
                let paused = self.remove(id).ok_or(BackupError::Unavailable)?.paused;
                let frozen = try_join_all(paused.into_iter().map(async |(shard, paused)| Ok((shard, paused.freeze().await?)))).await?;
                let expires_at = clock::monotonic() + IDLE_TIMEOUT;
                self.insert(Part { id, paused: Vec::new(), frozen: frozen.into_iter().collect(), expires_at });
            }
            Step::Release => self.abandon(id),
        }
        Ok(())
    }

    /// Removes a shard from a cut, so that its memory is freed as soon as it is exported.
    pub fn take(&self, id: CutId, shard: ShardId) -> Option<FrozenShard> {
        let mut state = self.state();
        let part = state.parts.iter_mut().find(|part| part.id == id)?;
        let frozen = part.frozen.remove(&shard)?;
        part.expires_at = clock::monotonic() + IDLE_TIMEOUT;
        state.parts.retain(|part| !part.frozen.is_empty() || !part.paused.is_empty());
        Some(frozen)
    }

    fn insert(self: &Arc<Self>, part: Part) {
        let (id, cuts) = (part.id, Arc::downgrade(self));
        let mut state = self.state();
        state.parts.retain(|other| other.id != id);
        state.parts.push_back(part);
        if state.parts.len() > EXPORTS_MAX {
            state.parts.pop_front();
        }
        self.runtime.background.spawn(async move {
            while let Some(delay) = cuts.upgrade().and_then(|cuts| cuts.expire(id)) {
                tokio::time::sleep(delay.min(PAUSE_MAX)).await;
            }
        });
    }

    /// Abandons a part if it has expired. Returns the time until it does, or `None` if the part is gone.
    fn expire(&self, id: CutId) -> Option<Duration> {
        let expires_at = self.state().parts.iter().find(|part| part.id == id)?.expires_at;
        let left = expires_at.saturating_duration_since(clock::monotonic());
        if left.is_zero() {
            warn!("backup abandoned because its coordinator stopped sending requests");
            self.abandon(id);
        }
        Some(left).filter(|left| !left.is_zero())
    }

    fn abandon(&self, id: CutId) {
        if self.remove(id).is_some_and(|part| !part.paused.is_empty()) {
            self.cool_down();
        }
    }

    fn cool_down(&self) {
        self.state().cools_down_until = Some(clock::monotonic() + COOL_DOWN);
    }

    fn remove(&self, id: CutId) -> Option<Part> {
        let mut state = self.state();
        let index = state.parts.iter().position(|part| part.id == id)?;
        state.parts.remove(index)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("lock is not poisoned")
    }
}

#[cfg(test)]
mod tests {
    use async_trait::async_trait;
    use bytes::Bytes;
    use tokio::sync::mpsc;

    use super::*;

    /// Every paused or frozen shard holds a clone of the marker.
    #[derive(Clone, Default)]
    struct Marked(Arc<()>);

    #[async_trait]
    impl Backup for Marked {
        async fn shard(&self, _: ShardId) -> Result<mpsc::Receiver<Bytes>, BackupError> {
            Err(BackupError::NotOwner)
        }

        async fn check(&self, _: ShardId) -> Result<(), BackupError> {
            Ok(())
        }

        async fn pause(&self, _: ShardId) -> Result<Box<dyn PausedShard>, BackupError> {
            Ok(Box::new(self.clone()))
        }
    }

    #[async_trait]
    impl PausedShard for Marked {
        async fn freeze(self: Box<Self>) -> Result<FrozenShard, BackupError> {
            Ok(Box::new(move || {
                drop(self);
                mpsc::channel(1).1
            }))
        }
    }

    /// Returns the cuts of a node, and a function that counts the shards that they hold.
    fn node() -> (Arc<LocalCuts>, impl Fn() -> usize) {
        let shards = Marked::default();
        let marker = Arc::downgrade(&shards.0);
        (LocalCuts::new(Arc::new(shards), Runtime::current()), move || marker.strong_count() - 1)
    }

    #[tokio::test(start_paused = true)]
    async fn pause_ends_without_its_coordinator() {
        let (cuts, held) = node();
        cuts.run(CutId(1), Step::Pause(vec![ShardId(0)])).await.unwrap();
        assert_eq!(held(), 1);
        tokio::time::sleep(PAUSE_MAX + Duration::from_millis(1)).await;
        assert_eq!(held(), 0);
        assert!(cuts.run(CutId(1), Step::Freeze).await.is_err(), "the shard has resumed");
        assert!(cuts.run(CutId(2), Step::Check(vec![])).await.is_err());
        tokio::time::sleep(COOL_DOWN).await;
        assert!(cuts.run(CutId(2), Step::Check(vec![])).await.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn abandoned_cuts_are_limited_and_expire() {
        let (cuts, held) = node();
        for id in (0..5).map(CutId) {
            cuts.run(id, Step::Pause(vec![ShardId(0), ShardId(1)])).await.unwrap();
            cuts.run(id, Step::Freeze).await.unwrap();
        }
        assert_eq!(held(), 2 * EXPORTS_MAX);
        tokio::time::sleep(IDLE_TIMEOUT / 2).await;
        assert!(cuts.take(CutId(4), ShardId(0)).is_some() && cuts.take(CutId(0), ShardId(0)).is_none());
        tokio::time::sleep(IDLE_TIMEOUT / 2 + PAUSE_MAX).await;
        assert_eq!(held(), 1, "an export extends the life of its cut");
        tokio::time::sleep(IDLE_TIMEOUT).await;
        assert_eq!(held(), 0);
    }
}
