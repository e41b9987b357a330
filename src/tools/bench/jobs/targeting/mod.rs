//! The jobs that measure targeting: attributes, conditions, estimates, events and triggers. All load goes through the
//! public API.

pub(crate) mod segment;
pub(crate) mod attributes;
pub(crate) mod conditions;
pub(crate) mod estimates;
pub(crate) mod events;
pub(crate) mod triggers;

use serde_json::json;

use crate::tools::bench::BenchError;
use crate::tools::bench::target_nodes::TargetNodes;

/// The ID of the campaign that has a trigger.
const TRIGGERED_ID: &str = "after-checkout";
/// An event that triggers the campaign.
const TRIGGERING_EVENT: &str = r#"{"event":"checkout","id":"order-1","properties":{"total":80,"currency":"EUR","items":3}}"#;

async fn put_triggered_campaign(nodes: &TargetNodes, payload_bytes: usize) -> Result<(), BenchError> {
    let spec = json!({"audience": "everyone", "trigger": {"event": "checkout", "match": {"total": {"$gt": 50}}}});
    nodes.put_targeted_campaign(TRIGGERED_ID, spec, payload_bytes).await
}
