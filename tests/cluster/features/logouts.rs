//! A logout on one node ends the session on all nodes.

use crate::support::cluster::{Cluster, Plan};
use crate::support::session::Session;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn logout_reaches_every_node() {
    let cluster = Cluster::start(Plan::of(3)).await;
    let [first, used, unused] = [0, 1, 2].map(|index| cluster.member(index).address());
    let other = Session::log_in(&first).await;
    assert_eq!(other.status(&used).await, 200);
    let session = Session::log_in(&first).await;
    assert_eq!(session.status(&used).await, 200);
    session.log_out(&first).await;
    for node in [&used, &unused, &first] {
        assert_eq!(session.status(node).await, 401);
    }
    assert_eq!(other.status(&used).await, 200);
}
