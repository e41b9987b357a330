//! A node that is asked to stop transfers its leadership first, so clients of other nodes see no error.

use crate::outages::stop_leader;
use crate::support::cluster::{Cluster, Plan};

/// Logged by a leader for each completed transfer.
const TRANSFERRED: &str = "leadership transferred";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn stopping_node_transfers_leadership_without_an_election_timeout() {
    let mut cluster = Cluster::start(Plan::of(3).without_election_timeouts()).await;
    for node in 0..3 {
        cluster.until_balanced().await;
        let log_length = cluster.member(node).log().len();
        let shards = stop_leader(&mut cluster, node).await.len();
        let log = cluster.member(node).log().split_off(log_length);
        assert!(log.matches(TRANSFERRED).count() >= shards, "expected a transfer for each of {shards} shards: {log}");
        cluster.restart(node).await;
        cluster.until_healthy().await;
    }
}
