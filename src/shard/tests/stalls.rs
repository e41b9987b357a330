//! Stalls, delays and load cause no election and reject no command. A leader without a quorum is still replaced.

use std::sync::mpsc;
use std::time::Duration;

use futures_util::future::join_all;
use openraft::raft::VoteRequest;
use tokio::sync::oneshot;
use tokio::time::{advance, sleep, timeout};

use super::cluster::*;
use super::support::*;
use crate::interfaces::ProposeError;
use crate::interfaces::peers::{NodeId, PeerResponder};
use crate::ledger::model::ids::ShardId;
use crate::runtime::Threads;
use crate::shard::replication::wire::{self, Kind, WireVoteRequest};
use crate::shard::timeouts::Timeouts;
use crate::shard::types::{TypeConfig, Vote};
use crate::shard::{Home, ShardPorts, Shards};

const SHARD: ShardId = ShardId(0);

fn timeouts() -> Timeouts {
    config(None).tuning.timeouts()
}

fn terms(cluster: &Cluster) -> Vec<u64> {
    cluster.nodes.iter().flat_map(|node| cluster.shards().into_iter().map(|shard| node.shards.newest_term(shard))).collect()
}

#[tokio::test(start_paused = true)]
async fn stall_of_all_nodes_causes_no_election() {
    let cluster = Cluster::full(3, None).await;
    cluster.settle(SHARD).await;
    let before = terms(&cluster);
    // The pre-votes of the followers then overtake the leader's heartbeats.
    cluster.net.delay_appends(timeouts().heartbeat);
    for stall_ms in [550, 700, 1_000, 3_000, 60_000] {
        advance(Duration::from_millis(stall_ms)).await;
        sleep(4 * timeouts().election_earliest()).await;
        assert_eq!(terms(&cluster), before, "after a stall of {stall_ms} ms");
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn steady_delay_causes_no_election_and_rejects_no_command() {
    let cluster = Cluster::full(3, None).await;
    cluster.settle(SHARD).await;
    let (before, leader) = (terms(&cluster), cluster.node(1));
    let name = user_of(&leader.shards, SHARD);
    cluster.net.delay_appends(timeouts().leader_lease() * 2 / 3);
    for number in 0..20 {
        assert_eq!(propose(&leader.shards, publish(&name, &format!("e{number}"))).await.err(), None);
        sleep(Duration::from_millis(330)).await;
    }
    assert_eq!(terms(&cluster), before);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn commands_keep_their_order_through_a_short_loss_of_quorum() {
    let cluster = Cluster::start(3, None, |config| config.tuning.entry_commands_max = 4).await;
    cluster.widen(SHARD).await;
    cluster.settle(SHARD).await;
    let (before, leader) = (terms(&cluster), cluster.node(1));
    let name = user_of(&leader.shards, SHARD);
    cluster.net.cut_off(leader.id);
    sleep(timeouts().leader_lease() + timeouts().heartbeat).await;

    let ids: Vec<String> = (0..30).map(|number| format!("e{number}")).collect();
    let publishes = join_all(ids.iter().map(|id| propose(&leader.shards, publish(&name, id))));
    let heal = async {
        sleep(timeouts().heartbeat / 2).await;
        cluster.net.heal();
    };
    let (results, ()) = tokio::join!(publishes, heal);

    assert!(results.iter().all(Result::is_ok), "{results:?}");
    assert_eq!(leader.held(SHARD, &name).iter().map(|delivery| delivery.id.to_string()).collect::<Vec<_>>(), ids);
    assert_eq!(terms(&cluster), before);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn parked_command_is_rejected_before_its_caller_times_out() {
    let cluster = Cluster::full(3, None).await;
    let leader = cluster.node(1);
    let name = user_of(&leader.shards, SHARD);
    cluster.net.cut_off(leader.id);
    sleep(timeouts().leader_lease() + timeouts().heartbeat).await;
    let request_timeout = Duration::from_millis(leader.config.tuning.read_timeout_ms);
    let result = timeout(request_timeout, propose(&leader.shards, publish(&name, "nps"))).await;
    assert_eq!(result.unwrap().err(), Some(ProposeError::Unavailable));
    cluster.net.heal();
    cluster.settle(SHARD).await;
    assert!(cluster.nodes.iter().all(|node| node.held(SHARD, &name).is_empty()));
    cluster.stop().await;
}

/// The other nodes need the vote of node 2, which it denies for as long as the leader's heartbeats arrive.
#[tokio::test(start_paused = true)]
async fn leader_that_reaches_only_a_minority_is_replaced() {
    let cluster = Cluster::full(5, None).await;
    cluster.settle(SHARD).await;
    cluster.net.cut_off(NodeId(5));
    cluster.net.cut_between(NodeId(1), NodeId(3));
    cluster.net.cut_between(NodeId(1), NodeId(4));
    eventually("another node owns the shard", async || cluster.owner(SHARD).await.id != NodeId(1)).await;
    cluster.net.heal();
    cluster.settle(SHARD).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn succession_takes_one_term_despite_a_short_log_or_a_slow_network() {
    for behind in [None, Some(NodeId(2)), Some(NodeId(3))] {
        let cluster = Cluster::full(3, None).await;
        let (exited, survivors) = (cluster.node(1), [cluster.node(2), cluster.node(3)]);
        behind.into_iter().for_each(|node| cluster.net.cut_off(node));
        cluster.propose(publish(&user_of(&exited.shards, SHARD), "nps")).await;
        let term = exited.shards.newest_term(SHARD);
        cluster.net.heal();
        cluster.net.cut_off(exited.id);
        cluster.net.limit(NodeId(3), 1_000, timeouts().heartbeat * 2);
        survivors.iter().for_each(|node| node.shards.process_ended(exited.id));

        let elected = eventually("a survivor owns the shard", async || survivors.iter().any(|node| node.group(SHARD).is_served()));
        timeout(timeouts().election_earliest() - 2 * timeouts().heartbeat, elected).await.expect("no election timeout is needed");
        assert_eq!(survivors.map(|node| node.shards.newest_term(SHARD)), [term + 1; 2], "behind: {behind:?}");
        cluster.net.heal();
        cluster.stop().await;
    }
}

#[tokio::test]
async fn votes_and_node_heartbeats_do_not_wait_for_the_apply_lane() {
    let (threads, config, home) = (Threads::start(1).unwrap(), config(None), Home::open(None).unwrap());
    home.found(config.shard_count).unwrap();
    let ports = ShardPorts::alone(std::sync::Arc::new(EffectLog::default()));
    let shards = Shards::start(config, home, ports, threads.runtime.clone()).await.unwrap();
    shards.wait_until_led(DEADLINE).await.unwrap();

    // Stands in for a slow command, which keeps the lane and the ledger's lock.
    let (group, (started, has_started), (finish, finished)) = (shards.groups.shard(SHARD).unwrap(), oneshot::channel(), mpsc::channel());
    threads.runtime.apply.spawn(async move {
        group.ledger.read(|_| {
            started.send(()).unwrap();
            finished.recv()
        })
    });
    has_started.await.unwrap();

    let request = WireVoteRequest::from(VoteRequest::<TypeConfig>::new(Vote::new(9, 9), None));
    let (respond, response) = oneshot::channel();
    let responder = PeerResponder::new(move |body| respond.send(body).unwrap());
    shards.raft_service().asked(NodeId(9), wire::encode_request(SHARD, Kind::PreVote, &request), responder);
    timeout(DEADLINE, response).await.expect("the vote gets a response").unwrap();
    let reporting = shards.clone();
    let report = threads.runtime.consensus.spawn(async move { (reporting.ownership().len(), reporting.members(SHARD).is_some()) });
    assert_eq!(timeout(DEADLINE, report).await.expect("the heartbeat's report is ready").unwrap(), (2, true));

    finish.send(()).unwrap();
    shards.stop().await;
}
