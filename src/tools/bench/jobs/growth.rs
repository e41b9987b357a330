//! The `growth` job: measures CPU per command as users, shards and nodes increase. Each data point is a `commit` run on
//! a fresh cluster.

use super::commit;
use crate::tools::bench::BenchError;
use crate::tools::bench::options::{LoadTarget, Options, Own};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage};

const SHARDS: [u16; 4] = [1, 4, 16, 64];
const NODES: [usize; 3] = [1, 3, 5];
/// Baseline values, used while another dimension varies.
const USUAL_SHARDS: u16 = 16;
const USUAL_USERS: usize = 10_000;
const WRITERS_MAX: usize = 100_000;

/// One run of the series.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Row {
    users: usize,
    shards: u16,
    nodes: usize,
    /// The dimension that varies.
    what: &'static str,
}

pub(crate) async fn run(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let LoadTarget::Own(most) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    let storage = if most.is_durable { "synced to disk" } else { "in memory" };
    let mut report = Report::new(format!("growth, {storage}, {} writers per shard", options.writer_count));
    for row in rows(options.user_count, most) {
        let Row { users, shards, nodes, what } = row;
        show(Stage::step(format!("{users} users, {shards} shards, {nodes} nodes")));
        let place = LoadTarget::Own(Own { node_count: nodes, shard_count: shards, ..most });
        // Keep writers per shard constant. Cost is per log entry, and fewer writers would mean fewer commands per
        // entry.
        let writer_count = options.writer_count.saturating_mul(usize::from(shards)).min(WRITERS_MAX);
        let found = commit::run(&Options { place, user_count: users, writer_count, ..options.clone() }, show).await?;
        let of = |key: &str| found.figure(key).unwrap_or(0.0);
        let name = format!("{what}: {users} users, {shards} shards, {nodes} nodes");
        let key = format!("{what}_{users}_{shards}_{nodes}");
        // Seconds per 1,000 commands equal milliseconds per command.
        report.add(&format!("{key}_cpu_us"), &format!("{name}: CPU µs per command"), of("cpu_s_per_1000") * 1_000.0);
        report.add(&format!("{key}_per_second"), &format!("{name}: commands/s"), of("commits_per_second"));
        report.add(&format!("{key}_failed"), &format!("{name}: failed commands"), of("failed"));
    }
    Ok(report)
}

/// Lists the runs: users in tenfold steps, then shards, then nodes, up to the requested maximums.
fn rows(users_max: usize, most: Own) -> Vec<Row> {
    let usual = Row { users: users_max.min(USUAL_USERS), shards: USUAL_SHARDS.min(most.shard_count), nodes: 1, what: "users" };
    let users = [users_max / 100, users_max / 10, users_max].map(|users| Row { users: users.max(1), ..usual });
    let shards = SHARDS.into_iter().filter(|count| *count <= most.shard_count).map(|shards| Row { shards, what: "shards", ..usual });
    let nodes = NODES.into_iter().filter(|count| *count <= most.node_count).map(|nodes| Row { nodes, what: "nodes", ..usual });
    users.into_iter().chain(shards).chain(nodes).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_vary_one_dimension_at_a_time() {
        let rows = rows(
            1_000_000,
            Own { node_count: 3, shard_count: 64, thread_count: 0, is_durable: true, commit_delay: std::time::Duration::ZERO },
        );
        let of = |what: &str| rows.iter().filter(|row| row.what == what).map(|row| (row.users, row.shards, row.nodes)).collect::<Vec<_>>();
        assert_eq!(of("users"), [(10_000, 16, 1), (100_000, 16, 1), (1_000_000, 16, 1)]);
        assert_eq!(of("shards"), [(10_000, 1, 1), (10_000, 4, 1), (10_000, 16, 1), (10_000, 64, 1)]);
        assert_eq!(of("nodes"), [(10_000, 16, 1), (10_000, 16, 3)]);
    }
}
