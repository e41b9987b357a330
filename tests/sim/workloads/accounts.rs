//! Launches campaigns for one account, while the users' devices switch between that account and another.

use engage::tools::history::record::Event;
use rand::RngExt;
use serde_json::json;
use tokio::task::JoinHandle;

use crate::clients::account::targeted_tags;
use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::Request;
use crate::plan::stream;
use crate::workloads::caller::Caller;
use crate::workloads::campaigns::campaign_path;

const CAMPAIGN_COUNT: u32 = 3;
const PAUSE_MS: std::ops::Range<u64> = 1_000..10_000;

/// Starts the workload. The task ends shortly after the active phase.
pub fn start(context: &Context, seed: u64) -> JoinHandle<()> {
    tokio::task::spawn_local(run(context.clone(), seed))
}

async fn run(context: Context, seed: u64) {
    let mut rng = stream(seed, "accounts");
    let mut caller = Caller::new(context.clone(), stream(seed, "account calls"));
    for number in 0..CAMPAIGN_COUNT {
        sleep_ms(rng.random_range(PAUSE_MS)).await;
        if !context.is_active() {
            return;
        }
        let id = format!("campaign-account-{number}");
        let payload = json!({"campaign": id});
        context.record(Event::Campaign { id: id.clone(), payload: payload.clone() });
        context.record(Event::Audience { campaign: id.clone(), tags: targeted_tags() });
        let audience = if rng.random_bool(0.5) { json!({"match": targeted_tags()}) } else { json!({"tags": targeted_tags()}) };
        let body = json!({"audience": audience, "engagement": {"payload": payload, "steps": rng.random_range(1..=3)}});
        if caller.retry_until_success(&Request { method: "PUT", path: campaign_path(&id), body: Some(body) }).await {
            coverage::count("campaign_for_account");
        }
    }
}
