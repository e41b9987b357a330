//! The other nodes detect a dead process from its closed port, and do not wait for the election timeout.

use crate::outages::kill_leader;
use crate::support::cluster::{Cluster, Plan};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn process_exit_triggers_failover_before_the_election_timeout() {
    let mut cluster = Cluster::start(Plan::of(3).without_election_timeouts()).await;
    kill_leader(&mut cluster, 2).await;
}
