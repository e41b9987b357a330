//! A node that leaves a group deletes everything except its vote, and can rejoin as a learner.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::entry::RaftEntry;
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::AppendEntriesRequest;
use openraft::{Membership, ServerState};

use super::cluster::*;
use super::support::*;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;
use crate::shard::types::{CommittedLeader, Entry, LogId, Node};
use crate::shard::{ChangeError, Leave};

const SHARD: ShardId = ShardId(0);

/// Waits for the leader's last messages to reach a removed node, because each of them prevents a wipe.
async fn wait_for_messages_in_flight() {
    tokio::time::sleep(Duration::from_secs(1)).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn wiped_replica_keeps_its_vote_and_can_rejoin() {
    let folder = tempfile::tempdir().unwrap();
    for data_dir in [None, Some(folder.path())] {
        let mut cluster = Cluster::full(2, data_dir).await;
        let name = user_of(&cluster.node(1).shards, SHARD);
        // More entries than one log write deletes.
        for number in 0..1_100 {
            cluster.propose(publish(&name, &format!("e{}", number % 20))).await;
        }
        cluster.settle(SHARD).await;
        let stays = cluster.owner(SHARD).await.id;
        let leaves = NodeId(3 - stays.0);
        assert_eq!(cluster.node(stays.0).shards.wipe(SHARD, Leave { last_change: 0, owner_index: 0 }).await, Err(ChangeError::Leads));
        cluster.change("one voter is removed", SHARD, async |leader| leader.shards.set_voters(SHARD, &[stays]).await).await;
        wait_for_messages_in_flight().await;

        let vote = cluster.node(leaves.0).group(SHARD).core.log.vote();
        assert!(vote.is_some());
        let last_change = cluster.node(leaves.0).shards.last_change(SHARD).expect("the replica is not empty");
        assert_eq!(
            cluster.node(leaves.0).shards.wipe(SHARD, Leave { last_change: last_change + 1, owner_index: 0 }).await,
            Err(ChangeError::Busy),
            "a later message from a leader must prevent the wipe"
        );
        cluster.node(leaves.0).shards.wipe(SHARD, Leave { last_change, owner_index: 0 }).await.unwrap();
        let wiped = cluster.node(leaves.0).group(SHARD);
        assert_eq!((wiped.core.log.vote(), wiped.core.log.kept().is_empty(), wiped.core.members()), (vote, true, None));
        assert!(cluster.node(leaves.0).outcomes(SHARD).is_empty());
        assert_eq!(
            cluster.node(leaves.0).shards.wipe(SHARD, Leave { last_change: 0, owner_index: 0 }).await,
            Ok(()),
            "wiping is idempotent"
        );
        drop(wiped);

        if data_dir.is_some() {
            cluster.restart(leaves).await;
            let wiped = cluster.node(leaves.0).group(SHARD);
            assert_eq!((wiped.core.log.vote(), wiped.core.log.kept().is_empty()), (vote, true));
        }
        cluster.propose(publish(&name, "meanwhile")).await;
        cluster.widen(SHARD).await;
        cluster.settle(SHARD).await;
        assert_eq!(cluster.node(leaves.0).outcomes(SHARD), cluster.node(stays.0).outcomes(SHARD));
        cluster.stop().await;
    }
}

/// A node that is added again acknowledges its old entries before it learns of the membership change. The leader would
/// never send those entries again.
#[tokio::test(start_paused = true)]
async fn replica_that_acknowledged_old_entries_is_not_wiped() {
    let cluster = Cluster::full(2, None).await;
    cluster.settle(SHARD).await;
    let stays = cluster.owner(SHARD).await.id;
    cluster.change("one voter is removed", SHARD, async |leader| leader.shards.set_voters(SHARD, &[stays]).await).await;
    wait_for_messages_in_flight().await;
    let leaver = cluster.node(3 - stays.0);
    let (group, last_change) = (leaver.group(SHARD), leaver.shards.last_change(SHARD).expect("the replica is not empty"));

    let leader = cluster.node(stays.0).group(SHARD);
    let (vote, held) = (leader.core.log.vote().expect("the leader has a vote"), group.core.log.last());
    let probe = AppendEntriesRequest { vote, prev_log_id: held, entries: Vec::new(), leader_commit: None };
    let mut connection = leader.core.network.clone().new_client(leaver.id.0, &Node::default()).await;
    assert!(connection.append_entries(probe, RPCOption::new(Duration::from_secs(1))).await.unwrap().is_ok());

    assert_eq!(leaver.shards.wipe(SHARD, Leave { last_change, owner_index: 0 }).await, Err(ChangeError::Busy));
    assert_eq!(leaver.group(SHARD).core.log.last(), held);
    cluster.stop().await;
}

/// A wiped bootstrap node first replays the entry in which it is the only voter. Electing itself at that point would
/// truncate the other replicas' logs.
#[tokio::test(start_paused = true)]
async fn wiped_replica_does_not_elect_itself_during_replay() {
    const LONG: Duration = Duration::from_secs(2);
    let (bootstrap, other) = (NodeId(1), NodeId(2));
    let cluster = Cluster::full(2, None).await;
    cluster.settle(SHARD).await;
    if cluster.owner(SHARD).await.id == bootstrap {
        cluster.change("the other node leads", SHARD, async |leader| leader.shards.transfer(SHARD, other).await).await;
    }
    cluster.owner(SHARD).await;
    cluster.change("the bootstrap node is removed", SHARD, async |leader| leader.shards.set_voters(SHARD, &[other]).await).await;
    cluster.owner(SHARD).await;
    wait_for_messages_in_flight().await;
    let last_change = cluster.node(bootstrap.0).shards.last_change(SHARD).expect("the replica is not empty");
    let owner_index = cluster.node(other.0).shards.members(SHARD).expect("the leader knows its members").applied_index;
    cluster.node(bootstrap.0).shards.wipe(SHARD, Leave { last_change, owner_index }).await.unwrap();

    let group = cluster.node(bootstrap.0).group(SHARD);
    assert_eq!(group.core.guard.left_at().map(|left_at| left_at.index), Some(owner_index));
    let alone = Membership::new(vec![BTreeSet::from([bootstrap.0])], BTreeMap::from([(bootstrap.0, Node::default())])).unwrap();
    let first = Entry::new_membership(LogId::new(CommittedLeader::new(0), 0), alone);
    let vote = cluster.node(other.0).group(SHARD).core.log.vote().expect("the leader has a vote");
    let begun = AppendEntriesRequest { vote, prev_log_id: None, entries: vec![first], leader_commit: None };
    group.core.raft.append_entries(begun).await.unwrap().unwrap();
    let leads = async || group.core.raft.wait(Some(LONG)).state(ServerState::Leader, "becomes leader").await;
    assert!(leads().await.is_err(), "the wiped node elected itself");
    // Without the guard, the node does elect itself.
    group.core.raft.runtime_config().elect(true);
    assert!(leads().await.is_ok());
    cluster.stop().await;
}
