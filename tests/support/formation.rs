//! Waits for independently started nodes to form a cluster.

use std::time::Duration;

use engage::util::clock;

use super::cluster::CHANGE_DEADLINE;
use super::member::Member;
use super::view::View;
use super::wait;

/// Waits until all nodes report the same healthy cluster with no other members. Returns the cluster ID.
pub async fn until_one_cluster(members: &mut [Member]) -> String {
    let start = clock::monotonic();
    loop {
        let problem = match check_health(members).await {
            Ok(id) => return id,
            Err(problem) => problem,
        };
        assert!(clock::monotonic() - start < CHANGE_DEADLINE, "there is no cluster after {CHANGE_DEADLINE:?}: {problem}");
        wait::pass(Duration::from_millis(50)).await;
    }
}

async fn check_health(members: &mut [Member]) -> Result<String, String> {
    let names: Vec<String> = members.iter().map(|member| member.name.clone()).collect();
    let mut first_id: Option<String> = None;
    for member in members {
        if !member.is_ready_now() {
            return Err(format!("{} is not ready: {}", member.name, member.log_tail(5)));
        }
        let view = View(member.admin().get("/v1/cluster").await.json());
        let id = view.0["cluster_id"].as_str().expect("an id").to_owned();
        assert!(first_id.is_none_or(|first_id| first_id == id), "{} belongs to another cluster than the others", member.name);
        if let Some(problem) = view.health_problem(&names, 3) {
            return Err(format!("according to {}: {problem}", member.name));
        }
        first_id = Some(id);
    }
    first_id.ok_or_else(|| "no members".to_owned())
}
