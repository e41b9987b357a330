//! A group grows and shrinks while serving, and its replicas stay identical.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;

use super::cluster::*;
use super::support::*;
use crate::interfaces::ProposeError;
use crate::interfaces::peers::NodeId;
use crate::ledger::Command;
use crate::ledger::model::engagement::{Engagement, Payload};
use crate::ledger::model::ids::ShardId;
use crate::shard::replication::wire::Kind;
use crate::shard::{ChangeError, ShardsConfig};

const SHARD: ShardId = ShardId(0);

#[tokio::test(start_paused = true)]
async fn group_grows_and_shrinks_without_loss() {
    let folder = tempfile::tempdir().unwrap();
    for data_dir in [None, Some(folder.path())] {
        let cluster = Cluster::start(3, data_dir, |_| ()).await;
        let name = user_of(&cluster.node(1).shards, SHARD);
        cluster.propose(publish(&name, "e0")).await;
        cluster.widen(SHARD).await;
        for number in 1..50 {
            cluster.propose(publish(&name, &format!("e{number}"))).await;
        }
        cluster.settle(SHARD).await;
        assert!(cluster.nodes.iter().all(|node| node.held(SHARD, &name).len() == 50));
        assert_eq!(cluster.node(2).outcomes(SHARD), cluster.node(1).outcomes(SHARD));
        assert_eq!(cluster.node(3).outcomes(SHARD), cluster.node(1).outcomes(SHARD));
        let states = [1, 2, 3].map(|id| cluster.node(id).shards.state_hash(SHARD).expect("nothing is being applied"));
        assert!(states.iter().all(|state| *state == states[0]), "{states:?}");
        assert_eq!(cluster.node(1).shards.state_hashes().await.unwrap()[0], states[0]);

        let owner = cluster.owner(SHARD).await.id;
        let last = if owner == NodeId(3) { NodeId(2) } else { NodeId(3) };
        cluster.change("another node leads", SHARD, async |leader| leader.shards.transfer(SHARD, last).await).await;
        cluster.change("one voter remains", SHARD, async |leader| leader.shards.set_voters(SHARD, &[last]).await).await;
        // The reported membership lags behind the change.
        eventually("the membership change is complete", async || {
            let members = cluster.node(last.0).members(SHARD);
            (members.voters, members.learners, members.is_settled) == (vec![last], Vec::new(), true)
        })
        .await;
        cluster.propose(publish(&name, "last")).await;
        assert_eq!(cluster.node(last.0).held(SHARD, &name).len(), 51);
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn membership_changes_are_idempotent_and_validated() {
    let cluster = Cluster::full(3, None).await;
    let leader = cluster.owner(SHARD).await;
    let all = [NodeId(1), NodeId(2), NodeId(3)];
    assert_eq!(leader.shards.set_voters(SHARD, &all).await, Ok(()));
    assert_eq!(leader.shards.add_learner(SHARD, NodeId(2), "n2").await, Ok(()));
    assert_eq!(leader.shards.remove_learner(SHARD, NodeId(9)).await, Ok(()));
    assert_eq!(leader.shards.transfer(SHARD, leader.id).await, Ok(()));
    let another = all.into_iter().find(|id| *id != leader.id).unwrap();
    assert_eq!(leader.shards.remove_learner(SHARD, another).await, Err(ChangeError::Voter { node: another }));
    assert_eq!(leader.shards.set_voters(SHARD, &[leader.id, NodeId(9)]).await, Err(ChangeError::NotMember { node: NodeId(9) }));
    assert_eq!(leader.shards.set_voters(SHARD, &[another]).await, Err(ChangeError::Leads));
    assert_eq!(leader.shards.set_voters(SHARD, &[]).await, Err(ChangeError::NoVoters));
    let error = cluster.node(another.0).shards.set_voters(SHARD, &all).await.unwrap_err();
    assert_eq!(error, ChangeError::NotLeader { leader: Some(leader.id) });
    assert_eq!(leader.shards.set_voters(ShardId(99), &all).await, Err(ChangeError::NoGroup));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn unreachable_learner_is_not_promoted() {
    let cluster = Cluster::start(2, None, |_| ()).await;
    cluster.net.cut_off(NodeId(2));
    cluster.change("the learner is added", SHARD, async |leader| leader.shards.add_learner(SHARD, NodeId(2), "n2").await).await;
    let leader = &cluster.node(1).shards;
    let lags = Err(ChangeError::Lagging { node: NodeId(2) });
    // openraft reports the new member after a short delay.
    eventually("the learner is reported as lagging", async || leader.set_voters(SHARD, &[NodeId(1), NodeId(2)]).await == lags).await;
    cluster.propose(publish(&user_of(leader, SHARD), "still served")).await;
    cluster.net.heal();
    cluster.change("both nodes are voters", SHARD, async |leader| leader.shards.set_voters(SHARD, &[NodeId(1), NodeId(2)]).await).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn non_member_owns_nothing_and_rejects_commands() {
    let cluster = Cluster::start(2, None, |_| ()).await;
    let stranger = &cluster.node(2).shards;
    let name = user_of(stranger, SHARD);
    assert_eq!(try_propose(stranger, publish(&name, "nps")).await, Err(ProposeError::Unavailable));
    assert!(stranger.ownership().is_empty());
    assert_eq!((stranger.state_hash(SHARD), stranger.state_hashes().await), (None, Ok(Vec::new())));
    assert_eq!((stranger.members(SHARD), stranger.leader_hint(SHARD), stranger.newest_term(SHARD)), (None, None, 0));
    assert!(stranger.wait_until_led(Duration::from_millis(50)).await.is_err());
    cluster.stop().await;
}

fn short_logs(config: &mut ShardsConfig) {
    config.tuning.snapshot_log_bytes = 64 * 1024;
    config.tuning.keep_log_bytes = 0;
    config.tuning.keep_log_entries = 1;
}

/// Appends 2 MiB to the log. The publishes are duplicates, so the snapshot stays small.
async fn publish_duplicates(cluster: &Cluster, name: &str) {
    let payload = Payload(Bytes::from(format!("\"{}\"", "x".repeat(8 * 1024))));
    let engagement = Arc::new(Engagement { payload, ..engagement("nps") });
    for _ in 0..256 {
        cluster.propose(Command::Publish { user: user(name), engagement: engagement.clone() }).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn log_outgrows_the_snapshot_only_for_an_absent_replica() {
    const SHORT_BYTES: u64 = 1024 * 1024;
    let tune = |config: &mut ShardsConfig| (config.tuning.snapshot_interval_ms, config.tuning.keep_log_bytes) = (1_000, 16 * SHORT_BYTES);
    let cluster = Cluster::start(3, None, tune).await;
    cluster.widen(SHARD).await;
    let leader = cluster.owner(SHARD).await;
    let followers: Vec<&TestNode> = cluster.nodes.iter().filter(|node| node.id != leader.id).collect();
    let (absent, present) = (followers[0], followers[1]);
    let name = user_of(&leader.shards, SHARD);
    let kept_bytes = |node: &TestNode| node.group(SHARD).core.log.kept_bytes();
    cluster.settle(SHARD).await;
    let first_missed = absent.group(SHARD).core.log.kept().end;

    cluster.net.cut_off(absent.id);
    publish_duplicates(&cluster, &name).await;
    eventually("the follower's log is short", async || kept_bytes(present) < SHORT_BYTES).await;
    // A group purges before its next snapshot begins.
    for _ in 0..2 {
        cluster.propose(publish(&name, "other")).await;
        let last = leader.group(SHARD).core.log.kept().end - 1;
        eventually("the leader has a snapshot", async || leader.group(SHARD).status().snapshot_index >= last).await;
    }
    assert!(leader.group(SHARD).core.log.purged().is_none_or(|purged| purged.index < first_missed));
    assert!(kept_bytes(leader) > SHORT_BYTES);

    cluster.net.heal();
    cluster.settle(SHARD).await;
    eventually("all logs are short", async || {
        cluster.propose(publish(&name, "other")).await;
        cluster.nodes.iter().all(|node| kept_bytes(node) < SHORT_BYTES)
    })
    .await;
    cluster.stop().await;
}

/// Publishes until the start of the log is purged.
async fn outgrow_the_log(cluster: &Cluster, name: &str) {
    let mut number = 0;
    eventually("the log is purged", async || {
        for _ in 0..200 {
            number += 1;
            cluster.propose(publish(name, &format!("e{number}"))).await;
        }
        cluster.node(1).group(SHARD).core.log.purged().is_some()
    })
    .await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn lagging_learner_catches_up_from_a_snapshot() {
    let folder = tempfile::tempdir().unwrap();
    for data_dir in [None, Some(folder.path())] {
        let cluster = Cluster::start(2, data_dir, short_logs).await;
        let name = user_of(&cluster.node(1).shards, SHARD);
        outgrow_the_log(&cluster, &name).await;
        cluster.change("the learner is added", SHARD, async |leader| leader.shards.add_learner(SHARD, NodeId(2), "n2").await).await;
        cluster.settle(SHARD).await;
        assert!(cluster.node(2).group(SHARD).status().snapshot_index > 0, "no snapshot was sent: the test checked nothing");
        assert_eq!(cluster.node(2).outcomes(SHARD), cluster.node(1).outcomes(SHARD));
        cluster.propose(publish(&name, "after it")).await;
        cluster.settle(SHARD).await;
        assert_eq!(cluster.node(2).outcomes(SHARD), cluster.node(1).outcomes(SHARD));
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn snapshot_is_resent_after_a_lost_chunk() {
    let cluster = Cluster::start(2, None, short_logs).await;
    let name = user_of(&cluster.node(1).shards, SHARD);
    outgrow_the_log(&cluster, &name).await;
    let lost = Arc::new(AtomicUsize::new(0));
    let counter = lost.clone();
    cluster.net.lose(move |body| body[3] == Kind::SnapshotChunk as u8 && counter.fetch_add(1, Ordering::SeqCst) == 0);
    cluster.change("the learner is added", SHARD, async |leader| leader.shards.add_learner(SHARD, NodeId(2), "n2").await).await;
    cluster.settle(SHARD).await;
    assert!(lost.load(Ordering::SeqCst) > 1, "no chunk was lost: the test checked nothing");
    assert_eq!(cluster.node(2).outcomes(SHARD), cluster.node(1).outcomes(SHARD));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn slow_replica_does_not_block_log_purging() {
    let cluster = Cluster::start(3, None, short_logs).await;
    cluster.widen(SHARD).await;
    let leader = cluster.owner(SHARD).await;
    let slow = cluster.nodes.iter().find(|node| node.id != leader.id).unwrap();
    cluster.net.slow_down(slow.id, Duration::from_millis(300));
    let (name, log) = (user_of(&leader.shards, SHARD), leader.group(SHARD).core.log.clone());
    let payload = Payload(Bytes::from(format!("\"{}\"", "x".repeat(8 * 1024))));
    let mut kept_most = 0;
    for number in 0..1_000 {
        let engagement = Arc::new(Engagement { payload: payload.clone(), ..engagement(&format!("e{number}")) });
        cluster.propose(Command::Publish { user: user(&name), engagement }).await;
        kept_most = kept_most.max(log.kept_bytes());
        // Commits take no paused time. This rate is still twice what the slow replica can receive.
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    // The limit allows for entries written before the lag is detected.
    assert!(kept_most < 2 * 1024 * 1024, "{kept_most} bytes of log were kept for a replica that lags");
    cluster.net.heal();
    cluster.settle(SHARD).await;
    assert_eq!(slow.outcomes(SHARD), leader.outcomes(SHARD));
    cluster.stop().await;
}
