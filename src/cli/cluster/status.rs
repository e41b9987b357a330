//! `engage status`: shows nodes and shards as the contacted node sees them.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use clap::Args;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::cli::target::{Permission, Target};
use crate::cli::{escape, output};
use crate::client::{Api, Cluster, ClusterNode, ClusterStatus, HealthState, Reader, Shard, Webhook, Zone};
use crate::config::Span;

/// Poll for up to two seconds so that transient problems are not reported.
const POLLS_MAX: u32 = 8;
const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug, Args)]
pub(in crate::cli) struct Status {
    /// Print the status as JSON
    #[arg(long)]
    json: bool,
    /// Exit with 0 if the cluster is healthy, 1 if it is degraded, and 2 if it is unavailable or its health is unknown
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    target: Target,
}

/// Why `--check` does not exit with 0.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(in crate::cli) enum CheckFailed {
    #[error("the cluster is degraded")]
    Degraded,
    #[error("the cluster is unavailable")]
    Unavailable,
    #[error("cannot check the cluster's health")]
    Unknown,
}

impl CheckFailed {
    pub(in crate::cli) fn exit_code(self) -> ExitCode {
        match self {
            CheckFailed::Degraded => ExitCode::from(1),
            // Without a verdict, exiting with 1 would claim that the cluster still accepts writes.
            CheckFailed::Unavailable | CheckFailed::Unknown => ExitCode::from(2),
        }
    }
}

impl Status {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let state = self.show().await;
        if !self.check {
            return state.map(drop);
        }
        let state = state.and_then(|state| state.context("the node's status has no health verdict"));
        match state.context(CheckFailed::Unknown)? {
            HealthState::Healthy => Ok(()),
            HealthState::Degraded => Err(CheckFailed::Degraded.into()),
            HealthState::Unavailable => Err(CheckFailed::Unavailable.into()),
        }
    }

    /// Prints the status. Returns the health state, if the response has one.
    async fn show(&self) -> anyhow::Result<Option<HealthState>> {
        let api = self.target.api(Permission::Admin)?;
        if self.json {
            let mut json = api.cluster_json().await?;
            if let Some(fields) = json.as_object_mut() {
                fields.insert("formats".to_owned(), read_formats(&api).await);
            }
            output::ignore_broken_pipe(output::json(&json))?;
            return Ok(HealthState::deserialize(&json["health"]["state"]).ok());
        }
        let (mut status, mut roles) = read(&api).await?;
        for _ in 0..POLLS_MAX {
            if !may_settle(&status.cluster) {
                break;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
            (status, roles) = read(&api).await?;
        }
        let (cluster, state) = (status.cluster, status.health.as_ref().map(|health| health.state));
        output::ignore_broken_pipe(output::data(format_args!("{}\n\n{}", nodes(&cluster, &roles), shards(&cluster))))?;
        // Listing outcome readers needs a leader on every shard.
        let has_leaders = state != Some(HealthState::Unavailable) && cluster.shards.iter().all(|shard| shard.leader.is_some());
        let problems = if has_leaders { problems(&api).await } else { Vec::new() };
        output::note(format_args!("{}", verdict(&cluster, state, problems)));
        for problem in status.health.iter().flat_map(|health| &health.problems) {
            output::note(format_args!("problem {}: {}", problem.code, escape::line(&problem.detail)));
        }
        for line in zone_verdict(&status.zones, &roles) {
            output::note(format_args!("{line}"));
        }
        output::note(format_args!("formats: {}", escape::line(&formats_verdict(&read_formats(&api).await))));
        for advice in &status.advice {
            output::note(format_args!("advice: {advice}"));
        }
        Ok(state)
    }
}

/// The fields of a node that [`ClusterNode`] lacks.
#[derive(Default, Deserialize)]
#[serde(default)]
struct NodeRole {
    name: String,
    zone: Option<String>,
    edge: bool,
    replaced: bool,
}

/// Returns the status, and the role of each of its nodes.
async fn read(api: &Api) -> anyhow::Result<(ClusterStatus, Vec<NodeRole>)> {
    let json = api.cluster_json().await?;
    let read = ClusterStatus::deserialize(&json).and_then(|status| Ok((status, Vec::deserialize(&json["nodes"])?)));
    read.with_context(|| format!("{} did not return a cluster status", api.url()))
}

/// Returns the cluster's formats. A failed request becomes their `error`, because it must not hide the health verdict.
async fn read_formats(api: &Api) -> Value {
    api.formats_json().await.unwrap_or_else(|error| json!({"switched": null, "oldest_release": null, "error": error.to_string()}))
}

/// Reports whether the formats have switched, and how far the cluster can be rolled back.
fn formats_verdict(formats: &Value) -> String {
    let shards = |field: &str| output::count(formats[field].as_u64().unwrap_or(0), "shard");
    let Some(release) = formats["oldest_release"].as_str() else {
        return match formats["error"].as_str() {
            Some(error) => format!("unknown; {error}"),
            None => format!("unknown for {}, so a rollback may not be possible", shards("unknown_shards")),
        };
    };
    if formats["switched"] != true {
        return format!("not switched; a rollback to {release} is possible");
    }
    let pending = if formats["pending_shards"] == 0 { String::new() } else { format!(", except for {}", shards("pending_shards")) };
    format!("switched{pending}; releases before {release} cannot read the data")
}

/// Reports whether the cluster survives the loss of any one zone. Empty if no node has a zone.
fn zone_verdict(zones: &[Zone], roles: &[NodeRole]) -> Vec<String> {
    if zones.is_empty() {
        return Vec::new();
    }
    let risk = |zone: &Zone| {
        let shards = (!zone.shards_at_risk.is_empty()).then(|| output::count(zone.shards_at_risk.len() as u64, "shard"));
        let stopped: Vec<String> = shards.into_iter().chain(zone.metadata_at_risk.then(|| "membership changes".to_owned())).collect();
        (!stopped.is_empty()).then(|| format!("losing zone {} would stop {}", zone.name, stopped.join(" and ")))
    };
    let (count, risks) = (output::count(zones.len() as u64, "zone"), zones.iter().filter_map(risk).collect::<Vec<_>>());
    let mut lines = vec![if risks.is_empty() {
        format!("{count}; the cluster survives the loss of any one zone")
    } else {
        format!("{count}; the cluster does not survive the loss of a zone: {}", risks.join("; "))
    }];
    let unzoned: Vec<&str> = roles.iter().filter(|role| role.zone.is_none() && !role.edge).map(|role| role.name.as_str()).collect();
    if !unzoned.is_empty() {
        lines.push(format!("advice: set node.zone on {}; a node without it is assumed to be in a zone of its own", unzoned.join(", ")));
    }
    lines
}

/// Whether the status is probably transient: a shard is between leaders, or a node has just started.
fn may_settle(cluster: &Cluster) -> bool {
    let is_settled = |node: &ClusterNode| node.state != "not_ready";
    cluster.nodes.is_empty() || !cluster.nodes.iter().all(is_settled) || cluster.shards.iter().any(|shard| shard.leader.is_none())
}

/// Lists problems with outcome readers and webhooks. A failed request becomes one more problem, because the rest of the
/// status has already been printed.
async fn problems(api: &Api) -> Vec<String> {
    match (api.readers().await, api.webhooks().await) {
        (Ok(readers), Ok(webhooks)) => problems_of(&readers, &webhooks),
        (Err(error), _) | (_, Err(error)) => vec![format!("cannot check outcome readers and webhooks: {error}")],
    }
}

/// Describes readers that are about to lose outcomes and webhooks that are not active.
fn problems_of(readers: &[Reader], webhooks: &[Webhook]) -> Vec<String> {
    let at_risk = readers.iter().filter(|reader| reader.at_risk);
    let at_risk = at_risk.map(|reader| {
        format!("{} is about to lose outcomes, {} behind; hint: resume reading, or delete the reader", reader.name, reader.behind)
    });
    let failing = webhooks.iter().filter(|hook| hook.state != "active");
    let failing = failing.map(|hook| {
        let why = hook.error.as_deref().map(|error| format!(": {error}")).unwrap_or_default();
        format!("webhook {} is {}, {} behind{why}", hook.name, hook.state, hook.behind)
    });
    at_risk.chain(failing).collect()
}

/// Summarises the cluster's health in one line.
fn verdict(cluster: &Cluster, health: Option<HealthState>, problems: Vec<String>) -> String {
    let mut wrong = match health {
        Some(HealthState::Degraded) => vec!["degraded".to_owned()],
        Some(HealthState::Unavailable) => vec!["unavailable".to_owned()],
        Some(HealthState::Healthy) | None => Vec::new(),
    };
    for state in ["unreachable", "not_ready", "joining", "draining", "leaving"] {
        let names: Vec<&str> = cluster.nodes.iter().filter(|node| node.state == state).map(|node| node.name.as_str()).collect();
        if !names.is_empty() {
            wrong.push(format!("{}: {}", state.replace('_', " "), names.join(", ")));
        }
    }
    let shards = output::count(cluster.shards.len() as u64, "shard");
    let leaderless = cluster.shards.iter().filter(|shard| shard.leader.is_none()).count();
    if leaderless > 0 {
        wrong.push(format!("no leader for {leaderless} of {shards}; their writes are rejected until a quorum is back"));
    }
    let behind: Vec<String> = cluster.shards.iter().filter(|shard| is_behind(shard)).map(|shard| shard.shard.to_string()).collect();
    if !behind.is_empty() {
        wrong.push(format!("replicas are behind in shard {}", behind.join(", ")));
    }
    wrong.extend(cluster.nodes.iter().filter_map(clock_problem));
    wrong.extend(problems);
    let size = format!("cluster {}: {}, {shards}", cluster.cluster_id, output::count(cluster.nodes.len() as u64, "node"));
    if wrong.is_empty() {
        format!("{size}; all nodes are ready, and every shard has a leader")
    } else {
        format!("{size}; {}", wrong.join("; "))
    }
}

/// Describes a node's clock offset if it is one second or more.
fn clock_problem(node: &ClusterNode) -> Option<String> {
    const CLOCK_OFFSET_MAX_MS: u64 = 1_000;
    let offset_ms = node.clock_offset_ms.filter(|offset_ms| offset_ms.unsigned_abs() >= CLOCK_OFFSET_MAX_MS)?;
    let side = if offset_ms > 0 { "ahead of" } else { "behind" };
    Some(format!("the clock of {} is {} {side} the others'", node.name, Span::from_ms(offset_ms.unsigned_abs())))
}

/// Whether a replica lags enough that catching up would take noticeable time.
fn is_behind(shard: &Shard) -> bool {
    const ENTRIES_MAX: u64 = 1_000;
    shard.lag.is_some_and(|lag| lag > ENTRIES_MAX)
}

fn nodes(cluster: &Cluster, roles: &[NodeRole]) -> String {
    let mut rows = vec![row(["NODE", "STATE", "LEADERS", "REPLICAS", "CONNECTIONS", "HTTP", "CLUSTER"])];
    for node in &cluster.nodes {
        rows.push(row([
            &node.name,
            &node.state,
            &node.leaders.to_string(),
            &node.replicas.to_string(),
            &node.connections.map_or_else(nothing, |count| count.to_string()),
            &node.http.clone().unwrap_or_else(nothing),
            &node.cluster.clone().unwrap_or_else(nothing),
        ]));
    }
    let mut add_if_used = |heading: &str, cell: fn(&NodeRole) -> Option<&str>| {
        if roles.iter().any(|role| cell(role).is_some()) {
            let cells = std::iter::once(heading).chain(roles.iter().map(|role| cell(role).unwrap_or("-")));
            rows.iter_mut().zip(cells).for_each(|(row, cell)| row.push(cell.to_owned()));
        }
    };
    add_if_used("ZONE", |role| role.zone.as_deref());
    add_if_used("NOTE", |role| role.edge.then_some("edge").or(role.replaced.then_some("replaced")));
    output::table(&rows)
}

fn shards(cluster: &Cluster) -> String {
    let mut rows = vec![row(["SHARD", "LEADER", "TERM", "VOTERS", "LEARNERS", "LAG", "APPLIED", "USERS"])];
    for shard in &cluster.shards {
        rows.push(row([
            &shard.shard.to_string(),
            &shard.leader.clone().unwrap_or_else(nothing),
            &shard.term.to_string(),
            &names(&shard.voters),
            &names(&shard.learners),
            &shard.lag.map_or_else(nothing, |lag| lag.to_string()),
            &shard.applied_index.to_string(),
            &shard.users.to_string(),
        ]));
    }
    output::table(&rows)
}

fn row<const N: usize>(cells: [&str; N]) -> Vec<String> {
    cells.iter().map(|&cell| cell.to_owned()).collect()
}

fn names(nodes: &[String]) -> String {
    if nodes.is_empty() { nothing() } else { nodes.join(",") }
}

fn nothing() -> String {
    "-".to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(state: &str, leader: Option<&str>, lag: u64) -> Cluster {
        let node =
            json!({"name": "n1", "id": 1, "state": state, "leaders": 1, "replicas": 1, "connections": null, "clock_offset_ms": lag * 720});
        let shard = json!({"shard": 0, "leader": leader, "term": 3, "voters": ["n1", "n2"], "applied_index": 9, "users": 2, "lag": lag});
        serde_json::from_value(json!({"cluster_id": "c1", "nodes": [node], "shards": [shard]})).expect("the JSON is valid")
    }

    #[test]
    fn summary_lists_every_problem() {
        assert_eq!(
            verdict(&cluster("ready", Some("n1"), 0), Some(HealthState::Healthy), Vec::new()),
            "cluster c1: 1 node, 1 shard; all nodes are ready, and every shard has a leader"
        );
        assert_eq!(
            verdict(&cluster("ready", Some("n1"), 0), Some(HealthState::Degraded), Vec::new()),
            "cluster c1: 1 node, 1 shard; degraded"
        );
        let reader = |name: &str, at_risk| Reader { name: name.to_owned(), behind: 7, at_risk };
        let hook = |name: &str, state: &str, error: Option<&str>| Webhook {
            name: name.to_owned(),
            state: state.to_owned(),
            behind: 3,
            error: error.map(str::to_owned),
        };
        let hooks = [hook("crm", "failing", Some("status 500")), hook("well", "active", None), hook("old", "ended", None)];
        let all = verdict(&cluster("not_ready", None, 5_000), None, problems_of(&[reader("etl", true), reader("bi", false)], &hooks));
        assert!(!all.contains("well") && !all.contains("bi "), "{all}");
        for part in [
            "not ready: n1",
            "no leader for 1 of 1 shard",
            "replicas are behind in shard 0",
            "the clock of n1 is 1h ahead of the others'",
            "etl is about to lose outcomes, 7 behind",
            "webhook crm is failing, 3 behind: status 500",
            "webhook old is ended",
        ] {
            assert!(all.contains(part), "{all}");
        }
    }

    #[test]
    fn formats_verdict_counts_pending_and_unknown_shards() {
        let partial = json!({"switched": true, "oldest_release": "0.9.0", "pending_shards": 3});
        assert_eq!(formats_verdict(&partial), "switched, except for 3 shards; releases before 0.9.0 cannot read the data");
        assert_eq!(formats_verdict(&json!({"unknown_shards": 1})), "unknown for 1 shard, so a rollback may not be possible");
    }

    #[test]
    fn unknown_values_print_as_a_dash() {
        let table = nodes(&cluster("unreachable", None, 0), &[]);
        assert_eq!(table.lines().count(), 2);
        assert!(table.lines().nth(1).is_some_and(|row| row.contains("n1    unreachable") && row.contains('-')), "{table}");
        assert!(shards(&cluster("ready", None, 7)).lines().nth(1).is_some_and(|row| row.contains("n1,n2")));
    }
}
