//! A node with a wiped replica never votes for a candidate that lacks entries which the node helped to commit.

use std::path::Path;
use std::time::Duration;

use openraft::raft::{VoteRequest, VoteResponse};

use super::cluster::*;
use super::net::Port;
use super::support::*;
use crate::interfaces::peers::{Lane, NodeId, Peers, Service};
use crate::ledger::model::ids::ShardId;
use crate::shard::replication::wire::{self, Kind, WireVoteRequest};
use crate::shard::shards::wipe::Leave;
use crate::shard::types::{CommittedLeader, LogId, TypeConfig, Vote};

const SHARD: ShardId = ShardId(0);
const EMPTIED: NodeId = NodeId(2);
const BEHIND: NodeId = NodeId(3);

/// The last log ID of a node.
fn last(cluster: &Cluster, node: NodeId) -> Option<LogId> {
    cluster.node(node.0).group(SHARD).core.log.last()
}

/// Whether the wiped node grants its vote to node 3, given a log that ends at `last`.
async fn is_elected(cluster: &Cluster, kind: Kind, last: Option<LogId>) -> bool {
    let vote = Vote::new(cluster.node(1).shards.newest_term(SHARD) + 100, BEHIND.0);
    let port = Port { net: cluster.net.clone(), me: BEHIND };
    let request = wire::encode_request(SHARD, kind, &WireVoteRequest::from(VoteRequest::<TypeConfig>::new(vote, last)));
    let body = port.ask(EMPTIED, Lane::Raft, Service::Raft, request, Duration::from_secs(5)).await.unwrap();
    wire::parse_response::<VoteResponse<TypeConfig>>(&body).is_ok_and(|response| response.vote_granted)
}

/// Isolates node 3, commits more entries, replaces nodes 2 and 3 with node 4, and wipes node 2. Returns the last log
/// IDs of node 3 and node 1.
async fn advance_without_two(cluster: &Cluster) -> (Option<LogId>, Option<LogId>) {
    let name = user_of(&cluster.node(1).shards, SHARD);
    cluster.settle(SHARD).await;
    let behind = last(cluster, BEHIND);
    cluster.net.cut_off(BEHIND);
    cluster.propose(publish(&name, "committed without node 3")).await;
    let leader = cluster.owner(SHARD).await.id;
    assert_ne!(leader, BEHIND);
    if leader == EMPTIED {
        cluster.change("node 1 leads", SHARD, async |leader| leader.shards.transfer(SHARD, NodeId(1)).await).await;
    }
    cluster.change("1 and 4 are left", SHARD, async |leader| leader.shards.set_voters(SHARD, &[NodeId(1), NodeId(4)]).await).await;
    let held = last(cluster, EMPTIED);
    assert!(held > behind, "node 2 is not ahead of node 3: the test checked nothing");
    let owner_index = cluster.node(1).group(SHARD).core.machine.applied_index();
    eventually("node 2 is empty", async || {
        let shards = &cluster.node(EMPTIED.0).shards;
        match shards.last_change(SHARD) {
            Some(last_change) => shards.wipe(SHARD, Leave { last_change, owner_index }).await.is_ok(),
            None => true,
        }
    })
    .await;
    cluster.net.heal();
    (behind, last(cluster, NodeId(1)))
}

async fn at_start(folder: Option<&Path>) -> Cluster {
    let cluster = Cluster::start(4, folder, |_| ()).await;
    cluster.widen(SHARD).await;
    cluster
        .change("three nodes are voters", SHARD, async |leader| {
            leader.shards.set_voters(SHARD, &[NodeId(1), EMPTIED, BEHIND]).await?;
            leader.shards.add_learner(SHARD, NodeId(4), "n4").await
        })
        .await;
    cluster
}

#[tokio::test(start_paused = true)]
async fn wiped_replica_denies_votes_to_stale_candidates() {
    let folder = tempfile::tempdir().unwrap();
    for data_dir in [None, Some(folder.path())] {
        let mut cluster = at_start(data_dir).await;
        let (behind, all) = advance_without_two(&cluster).await;
        for restart in [false, true] {
            if restart && data_dir.is_none() {
                continue;
            }
            if restart {
                cluster.restart(EMPTIED).await;
            }
            // An up-to-date candidate gets the vote once the old leader's lease expires. Any later rejection is due to
            // the log alone.
            eventually("the lease expires", async || is_elected(&cluster, Kind::PreVote, all).await).await;
            assert!(!is_elected(&cluster, Kind::PreVote, behind).await, "restarted: {restart}");
            assert!(!is_elected(&cluster, Kind::Vote, behind).await, "restarted: {restart}");
            assert!(!is_elected(&cluster, Kind::Vote, None).await, "restarted: {restart}");
            let older_term = LogId::new(CommittedLeader::new(0), all.unwrap().index + 100);
            assert!(!is_elected(&cluster, Kind::Vote, Some(older_term)).await, "a longer log of an older term");
        }
        cluster.stop().await;
    }
}
