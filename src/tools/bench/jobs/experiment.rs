//! `absent --experiment`: compares the memory of users in a plain campaign with that of users in an experiment.
//!
//! Each user connects once, is offered the campaign and leaves. The experiment has no control group, whose users would
//! be cheaper. Only the second half of the users is measured, which excludes fixed costs.

use std::ops::Range;

use serde_json::value::to_raw_value;
use serde_json::{Value, json};

use super::absent::{CONCURRENCY, await_reply, device, resident};
use crate::ledger::Command;
use crate::ledger::model::command::{Attach, Departure};
use crate::ledger::model::ids::{ConnectionId, EdgeId, UserId};
use crate::tools::bench::BenchError;
use crate::tools::bench::in_process::{InProcessCluster, propose};
use crate::tools::bench::options::{LoadTarget, Options};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage, user_name};

/// The outcome feeds are short, because their size does not depend on the number of users.
const CONFIGURATION: &str = "snapshot_interval = \"5s\"\n[limits]\noutcomes_per_shard = 1024\nledger_bytes_per_shard = \"64GiB\"\n";

/// Measures the additional bytes per user in an experiment.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub(crate) async fn run_experiment(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let LoadTarget::Own(own) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    let mut spec = json!({"audience": "everyone", "engagement": {"payload": "a".repeat(options.payload_bytes)}});
    // The first cluster keeps running, so that the second cannot reuse its memory.
    let first = InProcessCluster::start(own, CONFIGURATION).await?;
    let plain = measure(&first, &spec, options.user_count, show).await?;
    spec["variants"] = json!([{"id": "a", "weight": 50}, {"id": "b", "weight": 50, "payload": "b".repeat(options.payload_bytes)}]);
    spec["goal"] = json!({"event": "export"});
    let second = InProcessCluster::start(own, CONFIGURATION).await?;
    let experiment = measure(&second, &spec, options.user_count, show).await?;
    first.stop().await;
    second.stop().await;

    let mut report = Report::new(format!("absent, {} users in an experiment, {} nodes", options.user_count, own.node_count));
    for ((kind, plain), experiment) in ["resident", "ledger"].into_iter().zip(plain).zip(experiment) {
        report.add(&format!("plain_{kind}_bytes"), &format!("{kind} bytes per user in a plain campaign"), plain);
        report.add(&format!("extra_{kind}_bytes"), &format!("additional {kind} bytes per user in an experiment"), experiment - plain);
    }
    Ok(report)
}

/// Returns the growth of resident memory and of the ledgers' own estimate, in bytes per user and replica.
async fn measure(cluster: &InProcessCluster, spec: &Value, user_count: usize, show: Show<'_>) -> Result<[f64; 2], BenchError> {
    cluster.api()?.put_campaign("onboarding", &to_raw_value(spec).expect("a JSON value serializes")).await?;
    let half = user_count / 2;
    visit(cluster, 0..half, show).await?;
    let before = [resident(cluster, show).await?, cluster.ledger_bytes()];
    visit(cluster, half..user_count, show).await?;
    let after = [resident(cluster, show).await?, cluster.ledger_bytes()];
    Ok([0, 1].map(|index| (after[index] as f64 - before[index] as f64) / ((user_count - half) * cluster.replica_count()) as f64))
}

async fn visit(cluster: &InProcessCluster, users: Range<usize>, show: Show<'_>) -> Result<(), BenchError> {
    let (end, step) = (users.end, CONCURRENCY / 2);
    for first in users.step_by(step) {
        show(Stage::Count { done: first as u64, all: end as u64, what: "users" });
        let mut replies = Vec::with_capacity(CONCURRENCY);
        for number in first..end.min(first + step) {
            let user = UserId::parse(&user_name(number)).expect("generated user IDs are valid");
            let (owner, connection) = (cluster.owner_of(&user), ConnectionId { edge: EdgeId(1), number: number as u64 });
            replies.push(propose(owner, Command::Attach { user: user.clone(), attach: Attach::new(device(number), connection) }));
            replies.push(propose(owner, Command::Detach { user, device: device(number), connection, departure: Departure::Closed }));
        }
        for reply in replies {
            await_reply(reply).await?;
        }
    }
    Ok(())
}
