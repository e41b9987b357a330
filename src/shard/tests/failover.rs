//! Failover: committed commands survive the leader, a node's periods of ownership never overlap, and an isolated owner
//! detects its isolation.

use std::time::Duration;

use tokio::sync::oneshot;

use super::cluster::*;
use super::support::*;
use crate::interfaces::peers::NodeId;
use crate::interfaces::{Propose, ProposeError, Read};
use crate::ledger::Applied;
use crate::ledger::model::ids::{EdgeId, ShardId};
use crate::ledger::model::reply::{PublishReply, Reply};
use crate::shard::group::shard_group::Group;
use crate::shard::replication::wire::Kind;

const SHARD: ShardId = ShardId(0);

#[tokio::test(start_paused = true)]
async fn committed_commands_survive_failover() {
    let folder = tempfile::tempdir().unwrap();
    for data_dir in [None, Some(folder.path())] {
        let cluster = Cluster::full(3, data_dir).await;
        let name = user_of(&cluster.node(1).shards, SHARD);
        for iteration in 0..3 {
            let leader = cluster.owner(SHARD).await;
            for number in 0..20 {
                cluster.propose(publish(&name, &format!("e{iteration}-{number}"))).await;
            }
            // A command in flight when the leader is isolated may or may not be committed.
            let in_flight = publish(&name, &format!("unknown{iteration}"));
            leader.shards.propose(in_flight, Box::new(drop));
            cluster.net.cut_off(leader.id);
            eventually("another node owns the shard", async || {
                let others = cluster.nodes.iter().filter(|node| node.id != leader.id);
                others.flat_map(|node| node.shards.ownership()).any(|owned| owned.shard == SHARD && owned.quorum_age_ms < 200)
            })
            .await;
            for number in 0..20 {
                let applied = cluster.propose(publish(&name, &format!("e{iteration}-{number}"))).await;
                assert!(matches!(applied.reply, Reply::Publish(PublishReply::Duplicate { .. })), "e{iteration}-{number} is lost");
            }
            cluster.net.heal();
            cluster.settle(SHARD).await;
        }
        let outcomes = cluster.node(1).outcomes(SHARD);
        assert!(cluster.nodes.iter().all(|node| node.outcomes(SHARD) == outcomes), "replicas have diverged");
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn ownership_events_alternate() {
    let cluster = Cluster::full(3, None).await;
    for _ in 0..4 {
        let leader = cluster.owner(SHARD).await;
        cluster.net.cut_off(leader.id);
        eventually("another node owns the shard", async || cluster.owner(SHARD).await.id != leader.id).await;
        cluster.net.heal();
        cluster.settle(SHARD).await;
    }
    let mut terms = 0;
    for node in &cluster.nodes {
        let events = node.recorder.0.lock().unwrap().clone();
        let mut owned = None;
        let mut last = 0;
        for event in events {
            match event {
                OwnershipEvent::Owned(SHARD, term) => {
                    assert_eq!(owned.replace(term), None, "term {term} began before the previous term ended");
                    assert!(term > last, "term {term} came after {last}");
                    last = term;
                    terms += 1;
                }
                OwnershipEvent::Disowned(SHARD) => assert!(owned.take().is_some(), "ownership ended twice"),
                _ => {}
            }
        }
    }
    assert!(terms >= 5, "only {terms} terms: the test checked nothing");
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn isolated_owner_loses_quorum_and_commits_nothing() {
    let cluster = Cluster::full(3, None).await;
    let leader = cluster.owner(SHARD).await;
    let name = user_of(&leader.shards, SHARD);
    cluster.net.cut_off(leader.id);
    let age = || leader.shards.ownership().iter().find(|owned| owned.shard == SHARD).map(|owned| owned.quorum_age_ms);
    eventually("the quorum acknowledgement is stale", async || age().is_none_or(|age_ms| age_ms > 1_500)).await;
    let result = try_propose(&leader.shards, publish(&name, "nps")).await;
    assert!(matches!(result, Err(ProposeError::Unavailable | ProposeError::Unknown)), "{result:?}");
    assert!(leader.shards.user(&user(&name)).await.is_err(), "an isolated owner must not serve reads");
    let other = cluster.nodes.iter().find(|node| node.id != leader.id).unwrap();
    assert!(other.shards.newest_term(SHARD) > leader.shards.newest_term(SHARD));
    cluster.net.heal();
    eventually("the old leader learns the new term", async || leader.shards.newest_term(SHARD) == other.shards.newest_term(SHARD)).await;
    cluster.stop().await;
}

/// Waits until a node other than `leader` owns the shard.
async fn another_owns(cluster: &Cluster, leader: &TestNode) {
    eventually("another node owns the shard", async || cluster.owner(SHARD).await.id != leader.id).await;
}

#[tokio::test(start_paused = true)]
async fn uncommitted_command_is_unknown_and_has_no_effects() {
    let cluster = Cluster::full(3, None).await;
    let name = user_of(&cluster.node(1).shards, SHARD);
    cluster.propose(attach(&name, EdgeId(7))).await;
    let mut was_taken = false;
    // Retry if the leader rejects the command before appending it, which is correct but proves nothing.
    for iteration in 0..5 {
        let leader = cluster.owner(SHARD).await;
        let effect_count = || leader.recorder.0.lock().unwrap().iter().filter(|event| **event == OwnershipEvent::Effects).count();
        let last_index = || leader.members(SHARD).last_index;
        let (effects_before, index_before) = (effect_count(), last_index());
        let (sender, receiver) = oneshot::channel();
        cluster.net.cut_off(leader.id);
        // If committed, this would be offered to the device immediately.
        let done = move |result: Result<Applied, ProposeError>| sender.send(result.map(drop)).unwrap_or_default();
        leader.shards.propose(publish(&name, &format!("e{iteration}")), Box::new(done));
        another_owns(&cluster, leader).await;
        was_taken = last_index() > index_before;
        assert_eq!(effect_count(), effects_before, "an uncommitted offer was sent");
        cluster.net.heal();
        let result = tokio::time::timeout(Duration::from_secs(30), receiver).await.expect("the command completes").unwrap();
        cluster.settle(SHARD).await;
        if was_taken {
            assert_eq!(result, Err(ProposeError::Unknown), "an appended command might have been committed");
            break;
        }
        assert!(result.is_err(), "{result:?}");
    }
    assert!(was_taken, "no command got into a log: the test checked nothing");
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn shard_needs_a_quorum_for_writes_and_reads() {
    let cluster = Cluster::full(3, None).await;
    let leader = cluster.owner(SHARD).await;
    let name = user_of(&leader.shards, SHARD);
    for node in cluster.nodes.iter().filter(|node| node.id != leader.id) {
        cluster.net.cut_off(node.id);
    }
    assert!(try_propose(&leader.shards, publish(&name, "nps")).await.is_err());
    for node in &cluster.nodes {
        assert!(tokio::time::timeout(Duration::from_secs(6), node.shards.user(&user(&name))).await.unwrap().is_err());
    }
    cluster.net.heal();
    cluster.propose(publish(&name, "another")).await;
    cluster.settle(SHARD).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn cluster_restart_keeps_all_state() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::full(3, Some(folder.path())).await;
    let name = user_of(&cluster.node(1).shards, SHARD);
    for number in 0..30 {
        cluster.propose(publish(&name, &format!("e{number}"))).await;
    }
    for node in [1, 2, 3] {
        cluster.restart(NodeId(node)).await;
    }
    cluster.propose(publish(&name, "after it")).await;
    cluster.settle(SHARD).await;
    assert!(cluster.nodes.iter().all(|node| node.held(SHARD, &name).len() == 31));
    cluster.stop().await;
}

/// Each retry of the append would otherwise renew the followers' lease.
#[tokio::test(start_paused = true)]
async fn owner_that_can_only_send_is_replaced() {
    let cluster = Cluster::full(3, None).await;
    let leader = cluster.owner(SHARD).await;
    cluster.net.cut_off_inbound(leader.id);
    leader.shards.propose(publish(&user_of(&leader.shards, SHARD), "nps"), Box::new(drop));
    another_owns(&cluster, leader).await;
    cluster.net.heal();
    cluster.settle(SHARD).await;
    cluster.stop().await;
}

/// The follower that returns lacks an entry and cannot be elected, so the owner has to resume sending.
#[tokio::test(start_paused = true)]
async fn owner_resumes_when_its_quorum_returns() {
    let cluster = Cluster::full(3, None).await;
    let leader = cluster.node(1);
    let term = leader.shards.newest_term(SHARD);
    cluster.net.cut_off(NodeId(2));
    cluster.net.cut_off(NodeId(3));
    let one_follower_returns = async {
        let has_expired = |group: &Group| group.owned().is_some_and(|owned| owned.quorum_age_ms > group.core.tuning.election_max_ms);
        eventually("the owner's lease expires", async || has_expired(&leader.group(SHARD))).await;
        cluster.net.heal();
        cluster.net.cut_off(NodeId(3));
    };
    let (result, ()) = tokio::join!(propose(&leader.shards, publish(&user_of(&leader.shards, SHARD), "nps")), one_follower_returns);
    assert!(result.is_ok(), "{result:?}");
    assert_eq!(leader.shards.newest_term(SHARD), term);
    cluster.stop().await;
}

/// A restarted replica honours its last leader's lease again, even if that leader is several terms old.
#[tokio::test(start_paused = true)]
async fn restarted_follower_does_not_delay_a_succession() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::full(3, Some(folder.path())).await;
    let (exited, restarted) = (NodeId(2), NodeId(3));
    cluster.settle(SHARD).await;
    cluster.net.cut_off(restarted);
    cluster.change("node 2 leads", SHARD, async |leader| leader.shards.transfer(SHARD, exited).await).await;
    cluster.propose(publish(&user_of(&cluster.node(1).shards, SHARD), "nps")).await;
    let term = cluster.node(1).shards.newest_term(SHARD);
    cluster.restart(restarted).await;
    cluster.net.heal();
    cluster.net.cut_off(exited);
    // An election after a timeout starts with a pre-vote.
    cluster.net.lose(|body| body[3] == Kind::PreVote as u8);
    cluster.node(1).shards.process_ended(exited);
    another_owns(&cluster, cluster.node(exited.0)).await;
    assert_eq!(cluster.node(1).shards.newest_term(SHARD), term + 1, "the first election must succeed");
    cluster.stop().await;
}
