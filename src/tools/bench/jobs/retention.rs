//! The last part of the `answers` job: measures the latency of deliveries while retention deletes responses.

use std::sync::Arc;
use std::time::Duration;

use rand::SeedableRng;
use rand::rngs::StdRng;

use super::absent::await_reply;
use super::background::{Background, wait_until};
use super::{campaign, survey};
use crate::client::SummaryQuery;
use crate::ledger::Command;
use crate::ledger::campaign::team::{Retention, TeamSettings};
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::tools::bench::BenchError;
use crate::tools::bench::options::{Options, Own};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage};
use crate::util::clock;

/// The warm-up and the baseline each last at least a second for this many responses.
const RESPONSES_PER_BASELINE_S: usize = 25_000;

/// Lets `response_count` users answer once each, expires their responses, and adds the figures to `report`.
pub(super) async fn measure(
    report: &mut Report,
    own: Own,
    options: &Options,
    response_count: usize,
    show: Show<'_>,
) -> Result<(), BenchError> {
    show(Stage::step(format!("starting {} nodes in this process for retention", own.node_count)));
    // The work that follows a large load would otherwise raise the baseline.
    let least = Duration::from_secs((response_count / RESPONSES_PER_BASELINE_S) as u64);
    let options = &Options { warm_up: options.warm_up.max(least), span: options.span.max(least), ..options.clone() };
    let background = Background::start(own, options, show).await?;
    let (api, mut rng) = (background.nodes.api(0)?, StdRng::seed_from_u64(survey::SEED));
    // A new shard starts its response store at the first read of results.
    api.campaign_summary(campaign::ID, &SummaryQuery::default()).await?;
    background.complete_campaign(response_count, || Some(survey::answer(&mut rng, options.payload_bytes))).await?;
    let stored = async || Ok::<_, BenchError>(api.campaign_status(campaign::ID).await?.responses);
    let expiring = stored().await?.unwrap_or(0);
    let expire = async {
        // The API accepts no period this short. Shard 0 comes last, because its setting starts the work.
        let retention = Some(Retention { period: Millis(1), set_at: LedgerTime(clock::wall_ms()) });
        let command = Command::CopyTeamSettings(Arc::new(TeamSettings { revision: 1, retention, ..TeamSettings::default() }));
        for shard in (0..own.shard_count).rev().map(ShardId) {
            await_reply(background.cluster.propose_to(shard, command.clone())).await?;
        }
        wait_until("the responses to expire", async || Ok(stored().await? == Some(0))).await
    };
    let took = background.compare(report, "expiring", Duration::ZERO, expire).await?;
    report.add("expired", "responses deleted by retention", expiring as f64);
    report.add("expiring_s", "time to delete them, s", took.as_secs_f64());
    background.cluster.stop().await;
    Ok(())
}
