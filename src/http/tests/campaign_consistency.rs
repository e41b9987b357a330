//! Tests of campaign consistency across shards.

use std::sync::Arc;
use std::time::Duration;

use actix_web::http::Method;
use bytes::Bytes;
use serde_json::json;
use tokio::time::timeout;

use super::fakes::{SHARD_COUNT, node};
use super::{Campaigns, Millis, admin, campaigns, send, start};
use crate::http::middleware::audit::AUDIT_SHARD;
use crate::http::middleware::warnings;
use crate::interfaces::Read as _;
use crate::ledger::Command;
use crate::ledger::campaign::registry::CampaignFilter;
use crate::ledger::campaign::{Audience, CampaignSpec, Change};
use crate::ledger::model::engagement::{Engagement, Payload};
use crate::ledger::model::ids::{EngagementId, ShardId};

#[tokio::test(start_paused = true)]
async fn campaign_created_during_reconciliation_survives() {
    let node = node();
    let id = EngagementId::parse("nps").unwrap();
    let engagement = Engagement::new(id.clone(), Payload(Bytes::from_static(b"{}")));
    let spec = CampaignSpec::new(engagement, Audience::Everyone);
    let put = Command::ChangeCampaign { id, change: Change::Put(Box::new(spec)) };
    node.read.change(|facts| facts.after_next_read = Some(put));
    let parts = campaigns::CampaignsParts {
        users: node.users.clone(),
        read: node.read.clone(),
        owners: node.members.clone(),
        keep: Millis(3_600_000),
        responses_max_bytes: u64::MAX,
    };
    // Allow only one reconciliation. A later one would restore a lost campaign and offer it to all users again.
    timeout(Duration::from_millis(1_500), Arc::clone(&Campaigns::new(parts)).run_maintenance()).await.unwrap_err();
    for shard in (0..SHARD_COUNT).map(ShardId) {
        assert_eq!(node.read.campaigns(shard, &CampaignFilter::All).await.unwrap().len(), 1, "shard {shard}");
    }
}

#[actix_web::test]
async fn partial_commit_is_reported_as_uncertain() {
    for (shard, advice) in [(0, "the request was not applied"), (SHARD_COUNT - 1, "may or may not have been applied")] {
        let node = node();
        node.users.leaderless.lock().unwrap().insert(ShardId(shard));
        let spec = json!({"engagement": {"payload": {}}, "audience": "everyone"});
        let problem = send(&node, admin(Method::PUT, "/v1/campaigns/nps").set_json(spec)).await.problem(503, "unavailable");
        assert!(problem["detail"].as_str().unwrap().contains(advice), "shard {shard}: {problem}");
        let exists = send(&node, admin(Method::GET, "/v1/campaigns/nps")).await.status == 200;
        assert_eq!(exists, shard != 0);
    }
}

#[actix_web::test]
async fn shards_without_responses_are_not_scanned() {
    let node = node();
    let payload = json!({"kind": "survey", "questions": [{"id": "nps", "type": "rating", "title": "Recommend us?"}]});
    let spec = json!({"engagement": {"payload": payload}, "audience": "everyone"});
    assert_eq!(send(&node, admin(Method::PUT, "/v1/campaigns/nps").set_json(spec)).await.status, 201);
    for route in ["summary", "responses", "responses?limit=10", "answers"] {
        assert_eq!(send(&node, admin(Method::GET, &format!("/v1/campaigns/nps/{route}"))).await.status, 200, "{route}");
    }
    assert_eq!(node.read.outcome_reads(), 0, "the feed is not read for a survey's answers");
}

#[actix_web::test]
async fn invalid_result_query_names_the_parameter() {
    let node = node();
    for (query, code, field, hint) in [
        ("responses?from=1800000000", "bad_request", "from", "use 1800000000000"),
        ("responses?to=2027-01-15", "bad_request", "to", "milliseconds"),
        ("responses?limit=1001", "bad_request", "limit", "1 to 1000"),
        ("responses?since=1", "unknown_field", "since", "from, to, match, limit, after"),
        ("summary?from=20270115", "bad_request", "from", "milliseconds"),
        ("summary?from=1800000000001&to=1800000000000", "bad_request", "from", "after `to`"),
        ("summary?interval=year", "bad_request", "interval", "day, week, month or quarter"),
        ("summary?by=", "bad_request", "by", "attribute name"),
        ("summary?unit=", "bad_request", "unit", "attribute name"),
        ("summary?unit=answer.nps", "bad_request", "unit", "use `by`"),
        ("summary?sort=score", "bad_request", "sort", "requires `by`"),
        ("summary?by=plan&sort=size", "bad_request", "sort", "must be score"),
    ] {
        let problem = send(&node, admin(Method::GET, &format!("/v1/campaigns/nps/{query}"))).await.problem(400, code);
        assert!(problem["field"] == field && problem["detail"].as_str().unwrap().contains(hint), "{query}: {problem}");
    }
}

#[actix_web::test]
async fn weights_and_ranks_wait_for_the_upgrade() {
    let node = node();
    let payload = json!({"kind": "survey", "questions": [{"id": "nps", "type": "rating", "title": "Recommend us?"}]});
    let spec = json!({"engagement": {"payload": payload}, "audience": "everyone"});
    assert_eq!(send(&node, admin(Method::PUT, "/v1/campaigns/nps").set_json(spec)).await.status, 201);
    let summary = async |query: &str| send(&node, admin(Method::GET, &format!("/v1/campaigns/nps/summary?{query}"))).await;
    for query in ["unit=account.id", "by=account.id&sort=score"] {
        let problem = summary(query).await.problem(503, "unavailable");
        assert!(problem["detail"].as_str().unwrap().contains("finish the upgrade"), "{query}: {problem}");
    }
    assert_eq!(summary("by=account.id&top=50").await.status, 200);
}

#[actix_web::test]
async fn feed_of_changes_submits_nothing_before_the_switch() {
    let node = node();
    let request = admin(Method::GET, "/v1/responses/changes?after=AAABAA");
    let problem = send(&node, request).await.problem(503, "unavailable");
    assert!(problem["detail"].as_str().unwrap().contains("finish the upgrade"), "{problem}");
    assert!(node.users.received.lock().unwrap().is_empty());
}

#[actix_web::test]
async fn invalid_patch_names_the_field() {
    let node = node();
    for (body, field) in [(json!({}), "paused"), (json!({"ended": false}), "ended"), (json!({"ended": true, "paused": false}), "ended")] {
        let problem = send(&node, admin(Method::PATCH, "/v1/campaigns/nps").set_json(body)).await.problem(400, "bad_request");
        assert_eq!(problem["field"], field);
    }
}

#[actix_web::test]
async fn failed_audit_commit_returns_a_warning() {
    let node = node();
    let spec = json!({"engagement": {"payload": {}}, "audience": "everyone"});
    assert_eq!(send(&node, admin(Method::PUT, "/v1/campaigns/nps").set_json(spec)).await.status, 201);
    let export = async || {
        let response = warnings::named(start(&node, admin(Method::GET, "/v1/campaigns/nps/answers")).await);
        assert_eq!(response.status(), 200);
        response.headers().get("engage-warning").cloned()
    };
    assert_eq!(export().await, None);
    node.users.leaderless.lock().unwrap().insert(AUDIT_SHARD);
    assert_eq!(export().await.unwrap(), "the request succeeded but may be missing from the audit log");
}
