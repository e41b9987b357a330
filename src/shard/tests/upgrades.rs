//! A ledger's rule version is upgraded when a command needs it, and that command is never committed before the upgrade.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::oneshot;

use super::cluster::*;
use super::support::*;
use crate::interfaces::{Propose as _, ProposeError, Read as _};
use crate::ledger::Command;
use crate::ledger::model::ids::{EdgeId, EngagementId, ShardId};
use crate::ledger::model::version::Version;
use crate::shard::replication::wire::Kind;

const SHARD: ShardId = ShardId(0);

#[tokio::test(start_paused = true)]
async fn takeover_keeps_numbering_and_rules_of_an_empty_shard() {
    let cluster = Cluster::released(3).await;
    let previous = cluster.owner(SHARD).await.id;
    cluster.net.all_know(Version::NEWEST);
    cluster.net.cut_off(previous);
    eventually("another node owns the shard", async || cluster.owner(SHARD).await.id != previous).await;

    let group = cluster.owner(SHARD).await.group(SHARD);
    assert_eq!(group.ledger.read(|ledger| ledger.outcomes().last()), 0);
    assert_eq!(group.ledger.version(), Some(Version::RELEASED));
    cluster.net.heal();
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn rejected_upgrade_is_retried_with_the_next_command() {
    let cluster = Cluster::released(3).await;
    let leader = cluster.owner(SHARD).await;
    let (name, term) = (user_of(&leader.shards, SHARD), leader.shards.newest_term(SHARD));
    let reset = Command::Reset { user: user(&name), id: EngagementId::parse("nps").unwrap() };
    let version = || leader.group(SHARD).ledger.version();
    cluster.propose(publish(&name, "nps")).await;
    assert_eq!(version(), Some(Version::RELEASED));

    // Cut the leader off, and drop all vote requests so that no other node is ever elected.
    let (is_cut, votes) = (Arc::new(AtomicBool::new(true)), [Kind::Vote as u8, Kind::PreVote as u8]);
    let cut = is_cut.clone();
    cluster.net.lose(move |body| cut.load(Ordering::SeqCst) || votes.contains(&body[3]));
    let age_ms =
        || leader.shards.ownership().iter().find(|owned| owned.shard == SHARD).expect("no other node can be elected").quorum_age_ms;
    eventually("the leader's lease expires", async || age_ms() > 1_500).await;
    cluster.net.all_know(Version::NEWEST);
    assert_eq!(try_propose(&leader.shards, reset.clone()).await.err(), Some(ProposeError::Unavailable));
    assert_eq!(version(), Some(Version::RELEASED));

    is_cut.store(false, Ordering::SeqCst);
    eventually("the command succeeds", async || try_propose(&leader.shards, reset.clone()).await.is_ok()).await;
    assert_eq!(leader.shards.newest_term(SHARD), term, "a takeover reloaded the version: the test checked nothing");
    assert_eq!(version(), Some(Version::NEWEST));
    cluster.net.heal();
    cluster.stop().await;
}

/// Rule version 1 cannot decode a hello's waiting time.
#[tokio::test(start_paused = true)]
async fn delayed_hello_keeps_the_format_of_the_first_rules() {
    let cluster = Cluster::released(3).await;
    let shards = &cluster.owner(SHARD).await.shards;
    let name = user_of(shards, SHARD);
    let (sender, result) = oneshot::channel();
    shards.propose_quiet(attach(&name, EdgeId(7)), Box::new(|result| drop(sender.send(result))));
    let applied_at = result.await.unwrap().unwrap().at;
    assert_eq!(shards.user(&user(&name)).await.unwrap().unwrap().devices[0].connected_at, applied_at);
    cluster.stop().await;
}
