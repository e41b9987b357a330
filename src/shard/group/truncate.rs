//! Forces a group to replace its log with a snapshot, so that old entries can be removed from the disk.

use std::io;
use std::time::Duration;

use openraft::metrics::WaitError;

use super::raft_group::RaftGroup;
use crate::interfaces::peers::NodeId;
use crate::shard::types::{Metrics, group_name};

/// Maximum wait for a snapshot or a purge.
const TIMEOUT: Duration = Duration::from_secs(300);
/// Interval at which a request is repeated. openraft ignores one that arrives while an older snapshot is being built.
const REPEAT_EVERY: Duration = Duration::from_secs(1);

impl RaftGroup {
    /// Waits until the stored snapshot covers the entry `index`, building one if necessary.
    pub(crate) async fn snapshot_through(&self, index: u64) -> io::Result<()> {
        // A repair in progress needs the log.
        drop(self.snapshots.installing.write().await);
        let _turn = self.snapshot_turns.acquire().await.map_err(io::Error::other)?;
        let is_done = |metrics: &Metrics| metrics.snapshot.map_or(0, |snapshot| snapshot.index) >= index;
        self.request_until("snapshot", is_done, |_| async { self.raft.trigger().snapshot().await.is_ok() }).await
    }

    /// Purges the log through the entry `index`, which the snapshot must cover.
    pub(crate) async fn purge_through(&self, index: u64) -> io::Result<()> {
        let is_done = |metrics: &Metrics| metrics.purged.map_or(0, |purged| purged.index) >= index;
        let request = |is_repeat: bool| async move {
            // openraft keeps the entries that it is sending, so switch slow replicas to a snapshot.
            if is_repeat {
                self.replicas_before(index).into_iter().for_each(|node| _ = self.sending.give_up_on(node));
            }
            self.raft.trigger().purge_log(index).await.is_ok()
        };
        self.request_until("purge", is_done, request).await
    }

    fn replicas_before(&self, index: u64) -> Vec<NodeId> {
        self.with_metrics(|metrics| {
            let others = metrics.replication.iter().flatten().filter(|(node, _)| **node != metrics.id);
            others.filter(|(_, matched)| matched.is_none_or(|matched| matched.index < index)).map(|(node, _)| NodeId(*node)).collect()
        })
    }

    /// Repeats `request`, which is told whether it is a repeat, until `is_done`.
    /// Fails with [`io::ErrorKind::Interrupted`] if the group has stopped.
    async fn request_until<F: Future<Output = bool>>(
        &self,
        what: &str,
        is_done: impl Fn(&Metrics) -> bool + Send + Sync,
        mut request: impl FnMut(bool) -> F,
    ) -> io::Result<()> {
        for attempt in 0..TIMEOUT.as_secs() / REPEAT_EVERY.as_secs() {
            if self.with_metrics(&is_done) {
                return Ok(());
            }
            if !request(attempt > 0).await
                || matches!(self.raft.wait(Some(REPEAT_EVERY)).metrics(&is_done, what).await, Err(WaitError::ShuttingDown))
            {
                return Err(io::Error::new(io::ErrorKind::Interrupted, "the group has stopped"));
            }
        }
        Err(io::Error::new(io::ErrorKind::TimedOut, format!("the {what} of shard {} did not finish", group_name(self.id))))
    }
}
