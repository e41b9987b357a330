//! Campaigns between the shards.

use std::sync::Arc;
use std::time::Duration;

use actix_web::http::Method;
use bytes::Bytes;
use serde_json::json;
use tokio::time::timeout;

use super::fakes::{SHARD_COUNT, node};
use super::{Campaigns, Millis, admin, campaigns, send};
use crate::ledger::Command;
use crate::ledger::campaign::registry::CampaignFilter;
use crate::ledger::campaign::{Audience, CampaignSpec, Change};
use crate::ledger::model::engagement::{Engagement, Payload};
use crate::ledger::model::ids::{EngagementId, ShardId};
use crate::ports::Read as _;

#[tokio::test(start_paused = true)]
async fn a_campaign_that_is_made_while_the_shards_are_compared_stays_on_all_of_them() {
    let node = node();
    let id = EngagementId::parse("nps").unwrap();
    let engagement = Engagement::new(id.clone(), Payload(Bytes::from_static(b"{}")));
    let wanted =
        CampaignSpec { engagement, audience: Audience::Everyone, starts_at: None, ends_at: None, stop_after: Vec::new(), again: false };
    let put = Command::ChangeCampaign { id, change: Change::Put(Box::new(wanted)) };
    node.read.change(|facts| facts.told_meanwhile = Some(put));
    let parts = campaigns::CampaignsParts {
        users: node.users.clone(),
        read: node.read.clone(),
        owners: node.members.clone(),
        keep: Millis(3_600_000),
    };
    // The shards are compared once: later they would be brought what they lack, and ask everybody again.
    timeout(Duration::from_millis(1_500), Arc::clone(&Campaigns::new(parts)).tend()).await.unwrap_err();
    for shard in (0..SHARD_COUNT).map(ShardId) {
        assert_eq!(node.read.campaigns(shard, &CampaignFilter::All).await.unwrap().len(), 1, "shard {shard}");
    }
}

#[actix_web::test]
async fn a_change_that_the_first_shard_has_committed_is_never_said_to_be_undone() {
    for (shard, advice) in [(0, "nothing was done"), (SHARD_COUNT - 1, "it may or may not have been done")] {
        let node = node();
        node.users.leaderless.lock().unwrap().insert(ShardId(shard));
        let wanted = json!({"engagement": {"payload": {}}, "audience": "everyone"});
        let problem = send(&node, admin(Method::PUT, "/v1/campaigns/nps").set_json(wanted)).await.problem(503, "unavailable");
        assert!(problem["detail"].as_str().unwrap().contains(advice), "shard {shard}: {problem}");
        let is_made = send(&node, admin(Method::GET, "/v1/campaigns/nps")).await.status == 200;
        assert_eq!(is_made, shard != 0);
    }
}
