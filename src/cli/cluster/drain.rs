//! `engage drain`: drains a node and waits until it leads no shards.

use clap::Args;
use serde_json::json;

use super::zone_warning::ZoneWarning;
use crate::cli::polling::{PollResult, WaitLimit, is_transient};
use crate::cli::target::{Permission, Target};
use crate::cli::{input, output};
use crate::client::{Cluster, ClusterNode};
use crate::config::Span;

#[derive(Debug, Args)]
pub(in crate::cli) struct Drain {
    /// Node name, as shown by `engage status`
    node: String,
    /// How long to wait for the node to hand over its shards
    #[arg(long, default_value = "1m", value_parser = input::span())]
    timeout: Span,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    zone_warning: ZoneWarning,
    #[command(flatten)]
    target: Target,
}

impl Drain {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let api = self.target.api(Permission::Admin)?;
        let warnings = self.zone_warning.confirm(&api, &self.node, &WaitLimit::new(self.timeout)).await?;
        let wait_limit = WaitLimit::new(self.timeout);
        output::note(format_args!(
            "draining {}: moving its leaders to other nodes; Ctrl-C stops waiting but does not cancel the drain",
            self.node
        ));
        wait_limit.call(async || api.drain(&self.node).await, is_transient).await?;
        let node = wait_limit.until(&api, |cluster| self.poll(cluster)).await?;
        if self.json {
            output::json(
                &json!({ "node": node.name, "state": node.state, "leaders": node.leaders, "replicas": node.replicas, "warnings": warnings }),
            )?;
        }
        let replicas = output::count(node.replicas, "replica");
        output::note(format_args!(
            "{} is drained and leads no shards; it holds {replicas}{}\nstop it for maintenance (it resumes work after a restart), or remove it permanently: engage remove {}",
            node.name,
            connections(&node),
            node.name
        ));
        Ok(())
    }

    fn poll(&self, cluster: &Cluster) -> PollResult<ClusterNode> {
        match cluster.nodes.iter().find(|node| node.name == self.node) {
            // Also check the state, because the responding node may not have learned of the drain yet.
            Some(node) if node.leaders == 0 && node.state != "ready" => PollResult::Done(node.clone()),
            Some(node) => PollResult::Pending(format!("{} leads {}{}", node.name, output::count(node.leaders, "shard"), connections(node))),
            None => PollResult::Pending(format!("{} is not listed yet", self.node)),
        }
    }
}

fn connections(node: &ClusterNode) -> String {
    node.connections.map(|count| format!(" and has {}", output::count(count, "connection"))).unwrap_or_default()
}
