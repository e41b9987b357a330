//! Replaces a replica's snapshot and response store with a copy from another replica. The log and the vote stay, so
//! every entry that this node has acknowledged still counts toward a quorum.
//!
//! 1. The damaged node asks the other nodes for a copy that reaches the start of its log. Any replica can send one,
//!    because a snapshot holds only committed entries.
//! 2. It stores the copy in a staging folder.
//! 3. It stops the group, moves the copy into place and starts the group again, which replays the rest of the log.
//!
//! After a crash at any point, the replica is either repaired or still damaged.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use openraft::storage::RaftLogStorage as _;
use openraft::{RaftLogReader as _, Snapshot};
use rand::RngExt as _;
use tokio::sync::{oneshot, watch};
use tracing::{debug, error};

use crate::interfaces::peers::{Lane, NodeId};
use crate::ledger::model::ids::ShardId;
use crate::shard::erasure::Erasures;
use crate::shard::error::ShardError;
use crate::shard::files;
use crate::shard::files::blocking;
use crate::shard::group::raft_group::{Common, STAGING_EXTENSION, snapshot_folder};
use crate::shard::group::shard_group::{Group, StartState};
use crate::shard::log::committer::Request;
use crate::shard::log::raft_log::GroupLog;
use crate::shard::log::recovery::is_behind;
use crate::shard::replication::snapshot_receiver::ReceivedCopy;
use crate::shard::replication::snapshot_sender::SnapshotSender;
use crate::shard::replication::wire::{self, CopyRequest, GroupRejection, Kind};
use crate::shard::shards::Shards;
use crate::shard::snapshot::store::SnapshotStore;
use crate::shard::state::ledger_cell::{LedgerCell, rebuild_for_verification};
use crate::shard::types::{LogId, Vote};
use crate::util::rng::rng;

/// The limit for a whole transfer. It ends earlier if the link breaks or a chunk times out.
const COPY_TIMEOUT: Duration = Duration::from_secs(3_600);

#[derive(Debug, thiserror::Error)]
pub(super) enum RepairError {
    #[error("no other node has sent a good copy; hint: start the shard's other replicas; if there are none, restore a backup")]
    NoCopy,
    #[error("the replica changed during the repair")]
    Changed,
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Shard(#[from] ShardError),
}

/// Sends this replica's state to a node that is repairing its own.
pub(crate) async fn send_copy(group: &Group, to: NodeId, CopyRequest { id, index_min }: CopyRequest) -> Result<(), GroupRejection> {
    let core = &group.core;
    if core.snapshots.damage().is_some() || core.machine.applied_index() < index_min {
        return Err(GroupRejection::NoGroup);
    }
    let snapshots = Arc::clone(&core.snapshots);
    core.snapshot_through(index_min).await.map_err(|_| GroupRejection::Stopped)?;
    let (meta, snapshot) = blocking(move || snapshots.read_current()).await.ok().flatten().ok_or(GroupRejection::Stopped)?;
    let sender = SnapshotSender::of_copy(core.network.clone(), to, Duration::from_millis(core.tuning.install_timeout_ms), id);
    // The sender logs its failures, and the receiver ignores the vote.
    let sent = sender.send(core.with_metrics(|metrics| metrics.vote), Snapshot { meta, snapshot }, std::future::pending()).await;
    sent.map(drop).map_err(|_| GroupRejection::Damaged)
}

impl Shards {
    /// Repairs the replica `old`, and returns the node that sent the copy.
    pub(super) async fn repair(&self, old: &Arc<Group>) -> Result<NodeId, RepairError> {
        let (shard, common) = (old.shard(), &self.common);
        let slot = self.groups.slot(shard).ok_or(RepairError::Changed)?;
        let folder = snapshot_folder(common.config.data_dir.as_deref().ok_or(RepairError::NoCopy)?, shard);
        let _one = slot.replacing.try_lock().ok().filter(|_| Arc::ptr_eq(old, &slot.current.load())).ok_or(RepairError::Changed)?;
        // Delays this replica's snapshots, so that its log is not purged beyond the copy.
        let _no_snapshots = old.core.snapshots.installing.write().await;
        let index_min = match old.core.snapshots.current_meta().and_then(|meta| meta.last_log_id) {
            Some(last) => last.index,
            None => load_log(shard, common).await?.shared().kept().start.saturating_sub(1),
        };
        let (source, copy) = self.fetch_copy(old, index_min.max(1)).await?;
        let last = copy.meta.last_log_id.ok_or(RepairError::NoCopy)?;
        let (staging, erasures) = (folder.with_extension(STAGING_EXTENSION), Arc::clone(&common.erasures));
        blocking(move || {
            let staged = stage(shard, &staging, copy, erasures);
            if staged.is_err() { files::remove_folder(&staging).and(staged) } else { staged }
        })
        .await?;
        if old.is_served()
            && let Err(error) = old.transfer(source).await
        {
            debug!(shard = shard.0, %error, "leadership not transferred before the repair");
        }
        match replace(old, folder, last, common).await {
            Ok(new) => slot.current.store(Arc::new(new)),
            Err(error) => {
                // The old group is stopped and has no replacement.
                old.core.fail();
                error!(shard = shard.0, %error, "cannot replace the damaged replica; this node must stop");
                return Err(error);
            }
        }
        if slot.current.load().responses.damage().is_some() { Err(RepairError::Changed) } else { Ok(source) }
    }

    async fn fetch_copy(&self, old: &Group, index_min: u64) -> Result<(NodeId, ReceivedCopy), RepairError> {
        for node in self.groups.meta.core.other_nodes().await? {
            let id = rng().random();
            let mut received = self.service.expect_copy(id);
            let request = wire::encode_request(old.shard(), Kind::CopyRequest, &CopyRequest { id, index_min });
            let response = old.core.network.ask::<()>(node, Lane::Snapshot, request, COPY_TIMEOUT).await;
            match received.try_recv() {
                Ok(copy) => return Ok((node, copy)),
                Err(_) => debug!(shard = old.shard().0, node = node.0, ?response, "node sent no copy"),
            }
        }
        Err(RepairError::NoCopy)
    }
}

/// Decodes a copy and stores it in `staging`. Blocks.
fn stage(shard: ShardId, staging: &Path, copy: ReceivedCopy, erasures: Arc<Erasures>) -> io::Result<()> {
    files::remove_folder(staging)?;
    let ledger = Arc::new(LedgerCell::new(Arc::new(watch::Sender::new(0))));
    let store = SnapshotStore::open(shard, staging, ledger.as_ref())?.0.with_responses(Arc::clone(&ledger), erasures)?;
    store.install(&copy.meta, copy.data, rebuild_for_verification()).map(drop).map_err(io::Error::other)
}

/// Stops the group, replaces its folder with the staged copy, which ends at the entry `last`, and starts a new group.
async fn replace(old: &Group, folder: PathBuf, last: LogId, common: &Arc<Common>) -> Result<Group, RepairError> {
    let shard = old.shard();
    let staging = folder.with_extension(STAGING_EXTENSION);
    old.stop_completely().await?;
    let mut log = load_log(shard, common).await?;
    // A snapshot that was being built when the repair began may have overtaken the copy.
    if log.shared().purged().is_some_and(|purged| purged.index > last.index) {
        blocking(move || files::remove_folder(&staging)).await?;
    } else {
        align_log(&mut log, last, common.me).await?;
        let erasures = Arc::clone(&common.erasures);
        blocking(move || {
            // Without its snapshot, a partly removed folder is never mistaken for a replica.
            files::remove(&folder.join("snapshot"))?;
            files::remove_folder(&folder)?;
            std::fs::rename(&staging, &folder)?;
            files::sync_folder(&folder)?;
            // The copy may contain users whom this node had already removed from its files.
            erasures.record()
        })
        .await?;
    }
    Ok(Group::start(shard, StartState::MayBeDamaged, Arc::clone(common)).await?)
}

/// Reads a stopped group's log, including its last writes.
async fn load_log(shard: ShardId, common: &Common) -> io::Result<GroupLog> {
    let disk = common.disk.clone().ok_or_else(|| io::Error::other("in-memory storage cannot be repaired"))?;
    let (done, is_done) = oneshot::channel();
    disk.committer.send(Request::Barrier { done }).await?;
    is_done.await.map_err(|_| ShardError::Stopped)??;
    blocking(move || Ok(GroupLog::load(shard, disk, 0)?.0)).await
}

/// Prepares the log for a snapshot that ends at the committed entry `last`. Removes only entries that contradict it,
/// which were never committed.
async fn align_log(log: &mut GroupLog, last: LogId, me: NodeId) -> io::Result<()> {
    let contradicts = |id: &LogId| id.leader_id > last.leader_id || id.index == last.index && *id != last;
    let mut kept = id_up_to(log, last.index).await?;
    if kept.as_ref().is_some_and(contradicts) {
        while let Some(id) = kept.filter(contradicts) {
            kept = id_up_to(log, id.index - 1).await?.filter(|earlier| earlier.index < id.index);
        }
        log.truncate_after(kept).await?;
    }
    // If the vote is behind, this node has not voted in the snapshot's term, and now never will. Saving the vote also
    // syncs the truncation.
    let vote = log.shared().vote().filter(|vote| !is_behind(Some(*vote), Some(last)));
    log.save_vote(&vote.unwrap_or_else(|| Vote::new(*last.leader_id, me.0))).await
}

/// Returns the ID of the log's last entry at or before `index`, or else of the last purged entry.
async fn id_up_to(log: &mut GroupLog, index: u64) -> io::Result<Option<LogId>> {
    let shared = log.shared();
    let index = index.min(shared.last().map_or(0, |last| last.index));
    Ok(log.try_get_log_entries(index..=index).await?.first().map(|entry| entry.log_id).or(shared.purged()))
}

#[cfg(test)]
mod tests {
    use openraft::EntryPayload;
    use openraft::storage::RaftLogStorageExt as _;

    use super::*;
    use crate::shard::types::{CommittedLeader, Entry};

    #[tokio::test]
    async fn only_entries_that_contradict_the_copy_are_removed() {
        let id = |term, index| LogId::new(CommittedLeader::new(term), index);
        // The copy's last entry, and then the log's last index and the vote's term.
        for (last, expected) in [(id(2, 2), (4, 4)), (id(3, 2), (1, 4)), (id(3, 9), (2, 4)), (id(5, 9), (4, 5)), (id(5, 4), (3, 5))] {
            let mut log = GroupLog::in_memory(ShardId(0), Some(Vote::new(4, 2)));
            let entries =
                [0, 1, 2, 4, 4].into_iter().zip(0..).map(|(term, index)| Entry { log_id: id(term, index), payload: EntryPayload::Blank });
            log.blocking_append(entries).await.unwrap();
            align_log(&mut log, last, NodeId(1)).await.unwrap();
            assert_eq!((log.shared().last().unwrap().index, log.shared().vote().unwrap().leader_id.term), expected, "{last}");
        }
    }
}
