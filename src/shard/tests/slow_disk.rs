//! Behaviour on a slow disk: commits avoid it, a stopping group waits for it, and a wipe waits for the group.

use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, mpsc};
use std::thread;
use std::time::Duration;

use tokio::sync::{Semaphore, watch};

use super::cluster::{Cluster, try_propose, user_of};
use super::support::*;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::{EdgeId, ShardId};
use crate::runtime::Runtime;
use crate::shard::alone::NoPeers;
use crate::shard::group::advance_pace::NodeAdvances;
use crate::shard::group::commit_clock::CommitClock;
use crate::shard::group::raft_group::{Common, raft_config};
use crate::shard::group::shard_group::{Group, StartState};
use crate::shard::log::committer::{Committer, CommitterThread, Request};
use crate::shard::log::disk::Disk;
use crate::shard::log::raft_log::LogDisk;
use crate::shard::log::ram_disk::RamDisk;
use crate::shard::log::store::{Loaded, LogStore, Write};
use crate::shard::shards::wipe::{self, Leave};
use crate::shard::types::{Entry, Vote};
use crate::shard::{ChangeError, ShardError};
use crate::util::clock::{self, Clocks};

const SHARD: ShardId = ShardId(0);
const SHORT: Duration = Duration::from_millis(50);

/// A disk whose writes can be blocked.
struct Slow {
    disk: Disk,
    is_held_up: Mutex<bool>,
    changed: Condvar,
    /// A write is currently blocked.
    is_waited_for: AtomicBool,
}

impl Slow {
    fn hold_up(&self, is_held_up: bool) {
        *self.is_held_up.lock().unwrap() = is_held_up;
        self.changed.notify_all();
    }
}

impl LogStore for Slow {
    fn load(&self, shard: ShardId, keep_bytes: u64) -> Result<Loaded, ShardError> {
        self.disk.load(shard, keep_bytes)
    }

    fn sync_count(&self) -> Result<u64, ShardError> {
        self.disk.sync_count()
    }

    fn write(&self, write: Write) -> Result<(), ShardError> {
        let waits = |is_held_up: &mut bool| {
            self.is_waited_for.store(*is_held_up, Ordering::SeqCst);
            *is_held_up
        };
        drop(self.changed.wait_while(self.is_held_up.lock().unwrap(), waits).unwrap());
        self.disk.write(write)
    }

    fn read(&self, shard: ShardId, range: Range<u64>, bytes_max: u64) -> Result<Vec<Entry>, ShardError> {
        self.disk.read(shard, range, bytes_max)
    }

    fn close(&self) {
        self.disk.close();
    }
}

/// A group that is blocked on a `Slow` disk.
struct Held {
    store: Arc<Slow>,
    committer: Committer,
    thread: CommitterThread,
    common: Arc<Common>,
    group: Group,
}

impl Held {
    async fn on(folder: &Path) -> Held {
        let disk = Disk::open(&folder.join("log")).unwrap();
        let store = Arc::new(Slow { disk, is_held_up: Mutex::new(false), changed: Condvar::new(), is_waited_for: AtomicBool::new(false) });
        let (committer, thread) = Committer::start(store.clone()).unwrap();
        let mut config = config(Some(folder));
        config.tuning.stop_timeout_ms = SHORT.as_millis() as u64;
        let common = Arc::new(Common {
            runtime: Runtime::current(),
            advances: NodeAdvances::default(),
            commit_clock: Arc::new(CommitClock::new(&config.tuning)),
            raft: raft_config(&config.tuning).unwrap(),
            me: NodeId(1),
            is_founding: true,
            peers: Arc::new(NoPeers),
            ownership_changed: Arc::new(watch::channel(0).0),
            version_mismatch_log: Arc::default(),
            erasures: Arc::new(crate::shard::erasure::Erasures::none()),
            disk: Some(LogDisk { store: store.clone(), committer: committer.clone() }),
            effects: Arc::new(EffectLog::default()),
            outcomes_changed: Arc::new(watch::channel(0).0),
            outcome_files: None,
            load_turns: Semaphore::new(1),
            snapshot_turns: Arc::new(Semaphore::new(1)),
            config,
        });
        let group = Group::start(SHARD, StartState::First, common.clone()).await.unwrap();
        group.wait_until_served(Duration::from_secs(30)).await.unwrap();
        store.hold_up(true);
        // openraft waits for this vote to be synced and cannot shut down until then.
        let (raft, vote) = (group.core.raft.clone(), Vote::new(99, 2));
        let request =
            openraft::raft::VoteRequest { vote, last_log_id: group.core.log.last(), leadership_transfer_from: group.core.log.vote() };
        tokio::spawn(async move { raft.vote(request).await });
        eventually("a write is blocked", async || store.is_waited_for.load(Ordering::SeqCst)).await;
        Held { store, committer, thread, common, group }
    }

    async fn end(self) {
        self.committer.send(Request::Stop).await.unwrap();
        self.thread.join().await;
    }
}

/// A commit needs two of three disks, so even the owner's disk may be the slow one.
#[tokio::test(start_paused = true)]
async fn commits_do_not_wait_for_one_slow_disk() {
    let folder = tempfile::tempdir().unwrap();
    let disks = [(); 3].map(|()| RamDisk::default());
    let cluster = Cluster::on_disks(folder.path(), &disks).await;
    let owner = cluster.owner(SHARD).await;
    let name = user_of(&owner.shards, SHARD);
    let disk = &disks[usize::try_from(owner.id.0).unwrap() - 1];
    // Longer than the proposal timeout.
    disk.slow_down(Duration::from_secs(5));
    for number in 0..5 {
        let applied = try_propose(&owner.shards, publish(&name, &format!("e{number}"))).await;
        assert!(applied.is_ok(), "e{number}: {applied:?}");
    }
    disk.slow_down(Duration::ZERO);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn follower_with_a_stalled_disk_neither_leads_nor_completes_a_quorum() {
    let folder = tempfile::tempdir().unwrap();
    let disks = [(); 3].map(|()| RamDisk::default());
    let cluster = Cluster::on_disks(folder.path(), &disks).await;
    cluster.settle(SHARD).await;
    let (owner, stalled) = (cluster.node(1), NodeId(3));
    disks[2].slow_down(Duration::from_secs(10));
    cluster.propose(publish(&user_of(&owner.shards, SHARD), "nps")).await;
    // Time is paused. The follower lags by one entry and keeps responding to heartbeats.
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(owner.shards.transfer(SHARD, stalled).await, Err(ChangeError::Lagging { node: stalled }));
    assert_eq!(owner.shards.set_voters(SHARD, &[owner.id, stalled]).await, Err(ChangeError::Lagging { node: stalled }));
    disks[2].slow_down(Duration::ZERO);
    cluster.change("the recovered follower leads", SHARD, async |leader| leader.shards.transfer(SHARD, stalled).await).await;
    cluster.stop().await;
}

/// Time is paused, so only the disks take any time.
#[tokio::test(start_paused = true)]
async fn slow_leader_disk_at_most_doubles_p99() {
    const SYNC: Duration = Duration::from_millis(2);
    const SLOW_SYNC: Duration = Duration::from_millis(22);
    const COMMITS: usize = 300;
    clock::simulate(Some(Clocks { start: clock::monotonic(), wall_at_start_ms: 1_900_000_000_000, agreement: Box::leak(Box::default()) }));
    let folder = tempfile::tempdir().unwrap();
    let disks = [(); 3].map(|()| RamDisk::default());
    disks.iter().for_each(|disk| disk.slow_down(SYNC));
    let cluster = Cluster::on_disks(folder.path(), &disks).await;
    cluster.change("the second node leads", ShardId(1), async |leader| leader.shards.transfer(ShardId(1), NodeId(2)).await).await;
    let p99_of = async |shard| {
        let owner = cluster.owner(shard).await;
        let name = user_of(&owner.shards, shard);
        let mut took = Vec::new();
        for _ in 0..COMMITS {
            tokio::time::sleep(3 * SYNC).await;
            let started = clock::monotonic();
            // Unlike a publish, a re-attach never waits for the commit clock.
            try_propose(&owner.shards, attach(&name, EdgeId(7))).await.unwrap();
            took.push(clock::monotonic() - started);
        }
        took.sort();
        (owner.id, took[COMMITS * 99 / 100 - 1])
    };
    disks[0].slow_down(SLOW_SYNC);
    let ((slow_owner, on_slow_disk), (_, elsewhere)) = tokio::join!(p99_of(SHARD), p99_of(ShardId(1)));
    assert_eq!(slow_owner, NodeId(1));
    assert!(on_slow_disk <= 2 * elsewhere, "{on_slow_disk:?} and {elsewhere:?}");
    assert!((SYNC..SLOW_SYNC / 2).contains(&elsewhere), "a commit must wait for a fast sync only: {elsewhere:?}");
    cluster.stop().await;
    clock::simulate(None);
}

/// On a single thread, blocking on the disk would stall all groups.
#[tokio::test(start_paused = true)]
async fn last_change_does_not_wait_for_snapshot_io() {
    let folder = tempfile::tempdir().unwrap();
    // The second node has no log yet, so `last_change` must consult the snapshot store.
    let cluster = Cluster::start(2, Some(folder.path()), |_| ()).await;
    let (shards, snapshots) = (cluster.node(2).shards.clone(), cluster.node(2).group(SHARD).core.snapshots.clone());
    let ((begun, is_begun), (release, is_released)) = (mpsc::channel(), mpsc::channel::<()>());
    let publishing = thread::spawn(move || {
        snapshots.change_file(None, || {
            begun.send(()).unwrap();
            // Blocks until the sender is dropped.
            is_released.recv().ok();
            Ok(())
        })
    });
    is_begun.recv().unwrap();
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || sender.send(shards.last_change(SHARD)));
    assert_eq!(receiver.recv_timeout(Duration::from_secs(60)), Ok(None), "last_change blocked on the disk");
    drop(release);
    publishing.join().unwrap().unwrap();
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn shutdown_completes_after_a_stop_timeout() {
    let folder = tempfile::tempdir().unwrap();
    let held = Held::on(folder.path()).await;
    held.group.stop(SHORT).await;
    let raft = held.group.core.raft.clone();
    let message = tokio::spawn(async move { raft.is_initialized().await });
    assert!(!held.group.core.has_ended(SHORT).await);
    held.store.hold_up(false);
    assert!(held.group.core.has_ended(Duration::from_secs(30)).await);
    // The call may succeed or fail, depending on timing, but must not panic.
    drop(message.await.expect("no panic"));
    assert!(held.group.core.raft.is_initialized().await.is_err());
    held.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn wipe_waits_for_the_group_to_stop() {
    let folder = tempfile::tempdir().unwrap();
    let held = Held::on(folder.path()).await;
    let kept = held.group.core.log.kept();
    assert!(!kept.is_empty());
    let leave = Leave { last_change: wipe::last_change(&held.group), owner_index: 9 };
    let mut wiping = Box::pin(wipe::replace(&held.group, &held.common, leave));
    assert!(tokio::time::timeout(10 * SHORT, &mut wiping).await.is_err(), "the wipe did not wait for the group");
    assert_eq!(held.group.core.log.kept(), kept);
    assert_eq!(held.group.core.guard.left_at(), None, "the wipe started too early");
    held.store.hold_up(false);
    let (emptied, was_emptied) = wiping.await.unwrap();
    assert!(was_emptied && emptied.core.log.kept().is_empty());
    emptied.stop(Duration::from_secs(30)).await;
    held.end().await;
}
