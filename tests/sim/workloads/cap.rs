//! Sets a global cap, and launches more campaigns than it allows at once. Each must still reach every user in the end.

use engage::tools::history::record::{Event, OnRequest};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use tokio::task::JoinHandle;

use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::Request;
use crate::workloads::caller::Caller;
use crate::workloads::campaigns::campaign_path;
use crate::workloads::requests;

/// Starts the workload. The task ends when all its campaigns are running.
pub fn start(context: &Context, seed: u64) -> JoinHandle<()> {
    let (context, mut rng) = (context.clone(), StdRng::seed_from_u64(seed));
    tokio::task::spawn_local(async move {
        let mut caller = Caller::new(context.clone(), StdRng::seed_from_u64(rng.random()));
        let (max, per_s) = (rng.random_range(1..=2_usize), rng.random_range(1..=5_u64));
        let body = Some(json!({"cap": {"max": max, "per": format!("{per_s}s")}}));
        if !caller.retry_until_success(&Request { method: "PUT", path: "/v1/settings".to_owned(), body }).await {
            return;
        }
        let campaigns: Vec<String> = (0..max + 2).map(|number| format!("campaign-capped-{number}")).collect();
        context.record(Event::Cap { max, per_ms: per_s * 1_000, campaigns: campaigns.clone() });
        for id in campaigns {
            let payload = json!({"campaign": id});
            context.record(Event::Campaign { id: id.clone(), payload: payload.clone() });
            let engagement = json!({"payload": payload, "steps": rng.random_range(1..=2), "priority": rng.random_range(0..=1)});
            let mut body = json!({"audience": "everyone", "engagement": engagement});
            if id.ends_with("-1") {
                requests::allow(&context, &id, OnRequest::Once, &mut body);
            }
            if caller.retry_until_success(&Request { method: "PUT", path: campaign_path(&id), body: Some(body) }).await {
                coverage::count("campaign_capped");
            }
            sleep_ms(rng.random_range(0..2_000)).await;
        }
    })
}
