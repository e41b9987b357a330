//! The metadata group applies opaque commands identically on all nodes, and keeps them across failovers and restarts.

use std::time::Duration;

use bytes::Bytes;

use super::cluster::*;
use super::support::*;
use crate::interfaces::ProposeError;
use crate::interfaces::peers::NodeId;

const TIMEOUT: Duration = Duration::from_secs(5);

impl Cluster {
    /// Waits for the metadata group's leader and returns it.
    pub(crate) async fn meta_leader(&self) -> &TestNode {
        let mut found = None;
        eventually("the metadata group has a leader", async || {
            for node in &self.nodes {
                if node.shards.meta().is_leader() && node.shards.meta().is_confirmed_leader(Duration::from_millis(500)).await {
                    found = Some(node.id);
                }
            }
            found.is_some()
        })
        .await;
        self.node(found.unwrap().0)
    }

    /// Makes all nodes voters of the metadata group.
    pub(crate) async fn widen_meta(&self) {
        let all: Vec<NodeId> = self.nodes.iter().map(|node| node.id).collect();
        eventually("all nodes are voters", async || {
            let leader = self.meta_leader().await.shards.meta();
            for id in &all {
                if leader.add_learner(*id, &format!("n{id}")).await.is_err() {
                    return false;
                }
            }
            leader.set_voters(&all).await.is_ok()
        })
        .await;
    }

    async fn propose_text(&self, word: &'static str) -> Bytes {
        let mut reply = None;
        eventually("the command is committed", async || {
            reply = self.meta_leader().await.shards.meta().propose(Bytes::from_static(word.as_bytes()), TIMEOUT).await.ok();
            reply.is_some()
        })
        .await;
        reply.unwrap()
    }

    async fn wait_until_applied(&self, words: &str) {
        eventually("all nodes have applied the commands", async || {
            self.nodes.iter().all(|node| *node.words.0.lock().unwrap() == words.as_bytes())
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn commands_replicate_and_survive_failover() {
    let cluster = Cluster::start(3, None, |_| ()).await;
    assert_eq!(cluster.propose_text("one ").await, "4");
    cluster.widen_meta().await;
    cluster.propose_text("two ").await;
    cluster.wait_until_applied("one two ").await;
    let leader = cluster.meta_leader().await;
    let other = cluster.nodes.iter().find(|node| node.id != leader.id).unwrap();
    let rejected = other.shards.meta().propose(Bytes::from_static(b"not here"), TIMEOUT).await;
    assert_eq!(rejected, Err(ProposeError::Unavailable));
    assert_eq!(other.shards.meta().leader(), Some(leader.id));

    let mut led = leader.shards.meta().leading();
    cluster.net.cut_off(leader.id);
    eventually("another node leads", async || cluster.meta_leader().await.id != leader.id).await;
    cluster.propose_text("three ").await;
    cluster.net.heal();
    led.wait_for(Option::is_none).await.unwrap();
    cluster.wait_until_applied("one two three ").await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn state_survives_restart_and_snapshot_transfer() {
    let folder = tempfile::tempdir().unwrap();
    let tune = |config: &mut crate::shard::ShardsConfig| {
        config.tuning.snapshot_log_bytes = 1_000;
        config.tuning.keep_log_bytes = 0;
        config.tuning.keep_log_entries = 1;
    };
    let mut cluster = Cluster::start(2, Some(folder.path()), tune).await;
    let mut words = String::new();
    eventually("the log is purged", async || {
        for _ in 0..20 {
            cluster.propose_text("a word of some length ").await;
            words.push_str("a word of some length ");
        }
        cluster.node(1).shards.meta().core.log.purged().is_some()
    })
    .await;
    cluster.restart(NodeId(1)).await;
    cluster.node(1).shards.wait_until_led(Duration::from_secs(30)).await.unwrap();
    cluster.propose_text("after a restart ").await;
    words.push_str("after a restart ");
    cluster.widen_meta().await;
    cluster.wait_until_applied(&words).await;
    assert!(cluster.node(2).shards.meta().core.snapshots.current_meta().is_some(), "no snapshot was sent: the test checked nothing");
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn leader_is_reported_after_applying_its_term() {
    let cluster = Cluster::start(1, None, |_| ()).await;
    let meta = cluster.node(1).shards.meta();
    let term = *meta.leading().borrow();
    assert_eq!(term, meta.members().map(|members| members.term));
    assert!(*meta.applied().borrow() > 0);
    cluster.stop().await;
}
