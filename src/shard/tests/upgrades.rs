//! A ledger's rule version is upgraded by a takeover if it is too old to serve. Otherwise a command that needs the
//! newest rules causes the upgrade, and is never committed before it. Without one, the upgrade follows a delay.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::cluster::*;
use super::support::*;
use crate::interfaces::ProposeError;
use crate::ledger::Command;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::version::Version;
use crate::shard::replication::wire::Kind;

const SHARD: ShardId = ShardId(0);

#[tokio::test(start_paused = true)]
async fn takeover_raises_old_rules_to_those_of_0_8_0() {
    assert_eq!(rules_after_takeover(Version::FIRST).await, Version::OLDEST_SERVED);
}

#[tokio::test(start_paused = true)]
async fn takeover_keeps_the_rules_of_0_8_0() {
    assert_eq!(rules_after_takeover(Version::OLDEST_SERVED).await, Version::OLDEST_SERVED);
}

/// Fails an empty shard over to a node that supports the newest rules. Its outcomes must keep their numbering.
async fn rules_after_takeover(version: Version) -> Version {
    let cluster = Cluster::with_rules(3, version).await;
    let last_outcome = async || cluster.owner(SHARD).await.group(SHARD).ledger.read(|ledger| ledger.outcomes().last());
    let numbering = last_outcome().await;
    let previous = cluster.owner(SHARD).await.id;
    cluster.net.all_know(Version::NEWEST);
    cluster.net.cut_off(previous);
    eventually("another node owns the shard", async || cluster.owner(SHARD).await.id != previous).await;

    assert_eq!(last_outcome().await, numbering);
    let rules = cluster.owner(SHARD).await.group(SHARD).ledger.version().unwrap();
    cluster.net.heal();
    cluster.stop().await;
    rules
}

#[tokio::test(start_paused = true)]
async fn command_of_newer_rules_is_rejected_until_all_members_support_them() {
    let cluster = Cluster::with_rules(3, Version::OLDEST_SERVED).await;
    let leader = cluster.owner(SHARD).await;
    let withdrawal = Command::WithdrawBeforePublish { user: user(&user_of(&leader.shards, SHARD)), id: engagement("nps").id };
    assert_eq!(try_propose(&leader.shards, withdrawal.clone()).await.err(), Some(ProposeError::TooNew));
    cluster.net.all_know(Version::NEWEST);
    cluster.propose(withdrawal).await;
    assert_eq!(leader.group(SHARD).ledger.version(), Some(Version::NEWEST));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn idle_shard_is_upgraded_after_the_delay() {
    let cluster = Cluster::with_rules(1, Version::OLDEST_SERVED).await;
    let leader = cluster.owner(SHARD).await;
    cluster.net.all_know(Version::NEWEST);
    tokio::time::sleep(Duration::from_secs(590)).await;
    assert_eq!(leader.group(SHARD).ledger.version(), Some(Version::OLDEST_SERVED));
    tokio::time::sleep(Duration::from_secs(50)).await;
    eventually("the shard is upgraded", async || leader.group(SHARD).ledger.version() == Some(Version::NEWEST)).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn rejected_upgrade_is_retried_with_the_next_command() {
    let cluster = Cluster::with_rules(3, Version::OLDEST_SERVED).await;
    let leader = cluster.owner(SHARD).await;
    let (name, term) = (user_of(&leader.shards, SHARD), leader.shards.newest_term(SHARD));
    let erase = Command::Forget { user: user(&name) };
    let version = || leader.group(SHARD).ledger.version();
    cluster.propose(publish(&name, "nps")).await;
    assert_eq!(version(), Some(Version::OLDEST_SERVED));

    // Cut the leader off, and drop all vote requests so that no other node is ever elected.
    let (is_cut, votes) = (Arc::new(AtomicBool::new(true)), [Kind::Vote as u8, Kind::PreVote as u8]);
    let cut = is_cut.clone();
    cluster.net.lose(move |body| cut.load(Ordering::SeqCst) || votes.contains(&body[3]));
    let age_ms =
        || leader.shards.ownership().iter().find(|owned| owned.shard == SHARD).expect("no other node can be elected").quorum_age_ms;
    eventually("the leader's lease expires", async || age_ms() > 1_500).await;
    cluster.net.all_know(Version::NEWEST);
    assert_eq!(try_propose(&leader.shards, erase.clone()).await.err(), Some(ProposeError::Unavailable));
    assert_eq!(version(), Some(Version::OLDEST_SERVED));

    is_cut.store(false, Ordering::SeqCst);
    eventually("the command succeeds", async || try_propose(&leader.shards, erase.clone()).await.is_ok()).await;
    assert_eq!(leader.shards.newest_term(SHARD), term, "a takeover reloaded the version: the test checked nothing");
    assert_eq!(version(), Some(Version::NEWEST));
    cluster.net.heal();
    cluster.stop().await;
}
