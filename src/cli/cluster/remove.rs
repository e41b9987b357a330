//! `engage remove`: permanently removes a dead or drained node and waits for the removal to finish.

use clap::Args;
use serde_json::json;

use super::zone_warning::ZoneWarning;
use crate::cli::polling::{PollResult, WaitLimit, is_transient};
use crate::cli::target::{Permission, Target};
use crate::cli::{input, output};
use crate::client::Cluster;
use crate::config::Span;

#[derive(Debug, Args)]
pub(in crate::cli) struct Remove {
    /// Node name, as shown by `engage status`
    node: String,
    /// How long to wait for the removal to finish
    #[arg(long, default_value = "10m", value_parser = input::span())]
    timeout: Span,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    zone_warning: ZoneWarning,
    #[command(flatten)]
    target: Target,
}

impl Remove {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let api = self.target.api(Permission::Admin)?;
        let warnings = self.zone_warning.confirm(&api, &self.node, &WaitLimit::new(self.timeout)).await?;
        let wait_limit = WaitLimit::new(self.timeout);
        output::note(format_args!(
            "removing {}: moving its replicas to other nodes; Ctrl-C stops waiting but does not cancel the removal",
            self.node
        ));
        wait_limit.call(async || api.remove(&self.node).await, is_transient).await?;
        let left = wait_limit.until(&api, |cluster| self.poll(cluster)).await?;
        if self.json {
            output::json(&json!({ "node": self.node, "nodes": left, "warnings": warnings }))?;
        }
        output::note(format_args!(
            "{} is no longer a member; {} left. Its data is now obsolete; to add it back as a new node, run: engage join … --set-aside",
            self.node,
            output::count(left.len() as u64, "node")
        ));
        Ok(())
    }

    /// The removal is done when the node is not a member and holds no replicas.
    fn poll(&self, cluster: &Cluster) -> PollResult<Vec<String>> {
        let holding =
            cluster.shards.iter().filter(|shard| shard.voters.contains(&self.node) || shard.learners.contains(&self.node)).count();
        if cluster.nodes.iter().any(|node| node.name == self.node) || holding > 0 {
            return PollResult::Pending(format!("{} holds {}", self.node, output::count(holding as u64, "replica")));
        }
        PollResult::Done(cluster.nodes.iter().map(|node| node.name.clone()).collect())
    }
}
