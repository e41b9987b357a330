//! A replica stays correct when snapshots and appends overlap in rare orders.
//!
//! Node 2 belongs to no group, so each test can act as its leader and choose the order of the messages.

use std::ops::Range;
use std::time::Duration;

use openraft::Snapshot;
use openraft::entry::RaftEntry;
use openraft::raft::AppendEntriesRequest;
use tokio::sync::oneshot;

use super::cluster::*;
use super::support::*;
use crate::interfaces::peers::{Lane, NodeId};
use crate::ledger::Ledger;
use crate::ledger::model::ids::ShardId;
use crate::shard::log::ram_disk::RamDisk;
use crate::shard::log::store::LogStore;
use crate::shard::replication::network::Network;
use crate::shard::replication::snapshot_sender::SnapshotSender;
use crate::shard::replication::wire::{self, Kind, SnapshotBegin, WireAppendResponse};
use crate::shard::snapshot::data::SnapshotData;
use crate::shard::snapshot::format::{self, Header};
use crate::shard::types::{CommittedLeader, Entry, LogId, META_GROUP, Membership, SnapshotMeta, TypeConfig, Vote};

const SHARD: ShardId = ShardId(0);
const FOLLOWER: NodeId = NodeId(2);
/// Time is paused, so a request times out only if the follower cannot make progress.
const TIMEOUT: Duration = Duration::from_millis(100);

fn id(term: u64, index: u64) -> LogId {
    LogId::new(CommittedLeader::new(term), index)
}

/// Entries of term 1.
fn entries(indexes: Range<u64>) -> Vec<Entry> {
    indexes.map(|index| Entry::new_blank(id(1, index))).collect()
}

/// Sends the follower the messages of one term's leader. Each method returns whether the follower acknowledged.
struct Leader {
    network: Network,
    vote: Vote,
}

impl Leader {
    fn of_term(cluster: &Cluster, term: u64) -> Leader {
        let network = cluster.node(1).group(SHARD).core.network.clone();
        Leader { network, vote: Vote::new_committed(term, 1) }
    }

    async fn append(&self, prev_log_id: Option<LogId>, entries: Vec<Entry>, leader_commit: Option<LogId>) -> bool {
        let request = AppendEntriesRequest::<TypeConfig> { vote: self.vote, prev_log_id, entries, leader_commit };
        let body = wire::encode_request(SHARD, Kind::Append, &request);
        let response = self.network.ask::<WireAppendResponse>(FOLLOWER, Lane::Raft, body, TIMEOUT).await;
        matches!(response, Ok(WireAppendResponse::Success))
    }

    async fn send_snapshot(&self, last: LogId, timeout: Duration) -> bool {
        let meta = SnapshotMeta { last_log_id: Some(last), last_membership: Membership::default() };
        let mut bytes = Vec::new();
        format::write(&mut bytes, &Header { shard: SHARD, meta: meta.clone() }, Ledger::default().view().chunks()).unwrap();
        let snapshot = Snapshot { meta, snapshot: SnapshotData::Memory(bytes.into()) };
        let sent = SnapshotSender::new(self.network.clone(), FOLLOWER, timeout).send(self.vote, snapshot, std::future::pending()).await;
        sent.is_ok_and(|response| response.vote == self.vote)
    }
}

#[tokio::test(start_paused = true)]
async fn snapshot_that_arrives_during_an_installation_is_installed() {
    let cluster = Cluster::start(2, None, |_| ()).await;
    let group = cluster.node(FOLLOWER.0).group(SHARD);
    assert!(Leader::of_term(&cluster, 1).append(None, entries(0..10), None).await);
    // Stall the state machine, as a large snapshot would.
    let (resume, resumed) = oneshot::channel::<()>();
    group.core.raft.external_state_machine_request(move |_| Box::pin(async move { resumed.await.unwrap() })).await.unwrap();

    let leader = Leader::of_term(&cluster, 2);
    assert!(!leader.send_snapshot(id(1, 3), TIMEOUT).await);
    // These make entries 4 and 5 ready to apply while openraft's command queue is still blocked.
    for index in [5, 7] {
        assert!(!leader.append(Some(id(1, index)), Vec::new(), None).await);
    }
    assert!(!leader.send_snapshot(id(2, 20), TIMEOUT).await);
    resume.send(()).unwrap();

    eventually("the second snapshot is installed", async || group.core.machine.applied_index() == 20).await;
    assert!(leader.append(Some(id(2, 20)), Vec::new(), None).await);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn skipped_snapshot_is_acknowledged_only_after_the_log_is_synced() {
    let (folder, disks) = (tempfile::tempdir().unwrap(), [RamDisk::default(), RamDisk::default()]);
    let cluster = Cluster::start_on_disks(folder.path(), &disks).await;
    let last_synced = || disks[1].copy().load(SHARD, u64::MAX).unwrap().tail.last();
    let (leader, last) = (Leader::of_term(&cluster, 1), id(1, 9));
    assert!(leader.append(None, Vec::new(), None).await);
    disks[1].slow_down(10 * TIMEOUT);
    assert!(!leader.append(None, entries(0..10), Some(last)).await);
    assert_eq!(last_synced(), None);

    assert!(leader.send_snapshot(last, 100 * TIMEOUT).await);
    assert_eq!(cluster.node(FOLLOWER.0).group(SHARD).core.snapshots.current_meta(), None, "the snapshot must be skipped");
    assert_eq!(last_synced(), Some(last));
    disks[1].slow_down(Duration::ZERO);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn commit_index_from_a_later_term_is_ignored() {
    let cluster = Cluster::start(2, None, |_| ()).await;
    let (group, leader) = (cluster.node(FOLLOWER.0).group(SHARD), Leader::of_term(&cluster, 1));
    assert!(leader.append(None, entries(0..10), Some(id(1, 4))).await);
    assert!(leader.append(Some(id(1, 9)), Vec::new(), Some(id(3, 7))).await);
    let committed = group.core.raft.with_raft_state(|state| state.local_committed().copied()).await.unwrap();
    assert_eq!(committed, Some(id(1, 4)));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn dropped_snapshot_transfer_frees_the_receiver() {
    let cluster = Cluster::start(2, None, |_| ()).await;
    let leader = Leader::of_term(&cluster, 1);
    let announce = async |group| {
        let begin = SnapshotBegin { id: 1, vote: leader.vote, meta: SnapshotMeta::default(), length_bytes: 1 };
        leader.network.ask::<()>(FOLLOWER, Lane::Snapshot, wire::encode_request(group, Kind::SnapshotBegin, &begin), TIMEOUT).await
    };
    // This takes one of the receiver's two slots, and the dropped transfer takes the other.
    assert_eq!(announce(ShardId(1)).await, Ok(()));
    cluster.net.lose(|body| body[3] == Kind::SnapshotChunk as u8);
    assert!(tokio::time::timeout(TIMEOUT, leader.send_snapshot(id(1, 3), TIMEOUT)).await.is_err());
    // Paused time advances only after the receiver has handled the abort.
    tokio::time::sleep(TIMEOUT).await;
    assert_eq!(announce(META_GROUP).await, Ok(()));
    cluster.stop().await;
}
