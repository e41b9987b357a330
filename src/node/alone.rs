//! Keeps nodes that have each served alone from serving side by side, when they are started together to be one cluster. Whoever looks at the others first would find
//! nobody there: so each says who it is before it looks, and until its links do. Of any two, the one that looks later sees the other.
//!
//! What the others' clusters hold, no node can tell. Of those that start together, the one whose cluster has the smallest id goes on, the same one each time. Whoever
//! finds a cluster that runs gives way to it. Nobody gives its data up by that: it refuses to start.

use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use tokio::runtime::Handle;
use tracing::info;

use super::NodeError;
use super::seeds::Seeds;
use crate::clock;
use crate::cluster::links::Answering;
use crate::shard::{Home, Identity};

/// A node that gives way has looked at all its seeds by then, also where one of them is dead.
const GIVES_WAY_WITHIN: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// Waits until no other cluster starts at the seeds. What it gives back answers for this node, and is to be ended when its links listen.
///
/// # Errors
/// As [`Seeds::meet`]: another cluster goes on, and this one must not.
pub(super) async fn go_on(
    seeds: &mut Seeds,
    (home, identity): (&Home, &Identity),
    (listener, runtime): (&TcpListener, &Handle),
    data_dir: &Path,
) -> Result<Answering, NodeError> {
    let answering = seeds.answer_as(identity, listener, runtime)?;
    match until_alone(seeds, (home, &identity.cluster_id), data_dir).await {
        Ok(()) => Ok(answering),
        Err(error) => {
            // This process may start another node there.
            answering.end().await;
            Err(error)
        }
    }
}

async fn until_alone(seeds: &mut Seeds, (home, ours): (&Home, &str), data_dir: &Path) -> Result<(), NodeError> {
    let started = clock::monotonic();
    let mut is_told = false;
    loop {
        let (members, mut starting) = seeds.look().await;
        let is_at_home = members.iter().any(|host| host.cluster_id == ours);
        seeds.meet(members, home, data_dir)?;
        starting.retain(|host| host.cluster_id != ours);
        // The first is the one that is named.
        starting.sort_by(|one, other| one.cluster_id.cmp(&other.cluster_id));
        let Some(first) = starting.first().filter(|_| !is_at_home) else { return Ok(()) };
        let is_late = clock::monotonic().saturating_duration_since(started) >= GIVES_WAY_WITHIN;
        if is_late || first.cluster_id.as_str() < ours {
            return seeds.meet(starting, home, data_dir);
        }
        if !is_told {
            info!(
                peer = first.name,
                its_cluster = first.cluster_id,
                own_cluster = ours,
                "another cluster starts at a peer, and is to give way"
            );
            is_told = true;
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;

    use super::super::parts::LinkKeys;
    use super::*;
    use crate::config::{Config, Secret};
    use crate::ports::peers::NodeId;

    #[tokio::test]
    async fn of_nodes_that_have_each_served_alone_and_start_together_one_goes_on() {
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
                let started = go_on(&mut seeds, (&home, &identity), (&listener, &Handle::current()), Path::new("data")).await;
                // Who gives way leaves the port, too.
                started.map(|answering| (answering, listener))
            }
        });
        let started = join_all(starts).await;
        assert!(started[1].is_ok(), "the one with the smallest id goes on");
        for place in [0, 2] {
            let refused = started[place].as_ref().err().expect("one cluster is enough");
            assert!(matches!(refused, NodeError::OtherCluster { theirs, .. } if theirs == "a"), "{refused}");
        }
    }
}
