//! Prevents several single-node clusters from serving side by side when their nodes are restarted together to form one
//! cluster. The first node to probe would otherwise find no peer. Each node therefore announces its identity before it
//! probes, and keeps doing so until its links listen. For any two nodes, the one that probes later sees the other.
//!
//! A node cannot tell what data the other clusters hold. Among nodes that start together, the one with the smallest
//! cluster ID continues, so the choice is deterministic. A node that finds a running cluster yields to it. A node that
//! yields keeps its data and fails to start.

use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use tracing::info;

use super::NodeError;
use super::seeds::Seeds;
use crate::cluster::links::StartupListener;
use crate::runtime::Runtime;
use crate::shard::{Home, Identity};
use crate::util::clock;

/// Long enough for a yielding node to probe all its seeds, even if one of them is dead.
const YIELD_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Waits until no other cluster is starting at the seeds. The returned responder announces this node and must be
/// stopped once the links listen.
///
/// # Errors
/// Fails like [`Seeds::check_hosts`] if this node must yield to another cluster.
pub(super) async fn wait_for_turn(
    seeds: &mut Seeds,
    home: &Home,
    identity: &Identity,
    listener: &TcpListener,
    runtime: &Runtime,
    data_dir: &Path,
) -> Result<StartupListener, NodeError> {
    let responder = seeds.respond_as(identity, listener, runtime)?;
    match until_alone(seeds, home, &identity.cluster_id, data_dir).await {
        Ok(()) => Ok(responder),
        Err(error) => {
            // Release the port, because this process may start another node on it.
            responder.end().await;
            Err(error)
        }
    }
}

async fn until_alone(seeds: &mut Seeds, home: &Home, ours: &str, data_dir: &Path) -> Result<(), NodeError> {
    let started = clock::monotonic();
    let mut is_logged = false;
    loop {
        let (members, mut starting) = seeds.probe().await;
        let is_own_cluster_up = members.iter().any(|host| host.cluster_id == ours);
        seeds.check_hosts(members, home, data_dir)?;
        starting.retain(|host| host.cluster_id != ours);
        // Sort so that an error names the cluster that continues.
        starting.sort_by(|one, other| one.cluster_id.cmp(&other.cluster_id));
        let Some(first) = starting.first().filter(|_| !is_own_cluster_up) else { return Ok(()) };
        let is_timed_out = clock::monotonic().saturating_duration_since(started) >= YIELD_TIMEOUT;
        if is_timed_out || first.cluster_id.as_str() < ours {
            return seeds.check_hosts(starting, home, data_dir);
        }
        if !is_logged {
            info!(
                peer = first.name,
                its_cluster = first.cluster_id,
                own_cluster = ours,
                "a peer is starting another cluster; waiting for it to yield"
            );
            is_logged = true;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;

    use super::super::wiring::LinkKeys;
    use super::*;
    use crate::config::{Config, Secret};
    use crate::interfaces::peers::NodeId;

    #[tokio::test]
    async fn smallest_cluster_id_wins_concurrent_start() {
        let _time = clock::testing::SteppedTime::start(1);
        let mut config = Config::default();
        config.cluster.secret = Some(Secret::new("the-secret-of-nodes-0123456789-abcdef"));
        let nodes = ["b", "a", "c"].map(|cluster_id| (cluster_id, TcpListener::bind("127.0.0.1:0").unwrap()));
        let names = nodes.each_ref().map(|(_, listener)| listener.local_addr().unwrap().to_string());
        let starts = nodes.map(|(cluster_id, listener)| {
            let keys = LinkKeys::read(&config).unwrap();
            let mut seeds = Seeds::new(names.to_vec(), &config, keys, listener.local_addr().unwrap());
            async move {
                let home = Home::open(None).unwrap();
                home.prepare_join().unwrap();
                let identity = home.joined(cluster_id, NodeId(1), 2).unwrap();
                let started = wait_for_turn(&mut seeds, &home, &identity, &listener, &Runtime::current(), Path::new("data")).await;
                // A node that yields also releases its port.
                started.map(|responder| (responder, listener))
            }
        });
        let started = join_all(starts).await;
        assert!(started[1].is_ok(), "the cluster with the smallest ID continues");
        for index in [0, 2] {
            let error = started[index].as_ref().err().expect("only one cluster continues");
            assert!(matches!(error, NodeError::OtherCluster { theirs, .. } if theirs == "a"), "{error}");
        }
    }
}
