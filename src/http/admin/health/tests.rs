//! Tests of the health routes.

use actix_web::http::StatusCode;
use actix_web::{App, test};
use async_trait::async_trait;

use super::*;
use crate::interfaces::members::{MembershipError, NodeState, NodeView};
use crate::interfaces::testing::LoneLedger;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::view::Counts;

const THIS_NODE: u64 = 1;

fn owned(shard: u16) -> ShardStatus {
    ShardStatus {
        shard: ShardId(shard),
        is_owner: true,
        leader: Some(THIS_NODE),
        term: 3,
        applied_index: 40,
        log_bytes: 500,
        snapshot_index: 0,
        lag: vec![(NodeId(2), 3)],
        counts: Counts { users: 7, devices: 1, buffered_deliveries: 2, buffered_bytes: 300, ledger_bytes: 9_000 },
        outcome_totals: vec![5, 4, 3, 0, 0, 0, 0, 0, 0, 0, 0],
        queued_count: 0,
        is_fatal: false,
        ..ShardStatus::default()
    }
}

fn elsewhere(shard: u16) -> ShardStatus {
    ShardStatus { is_owner: false, leader: Some(2), ..owned(shard) }
}

/// Fake members that report these reasons for not being ready.
struct NotReady(Vec<&'static str>);

#[async_trait]
impl Members for NotReady {
    fn view(&self) -> ClusterView {
        let node = |id: u64| NodeView {
            name: format!("n{id}"),
            id: NodeId(id),
            http: String::new(),
            cluster: String::new(),
            state: NodeState::Ready,
            leaders: 0,
            replicas: 0,
            connections: None,
            clock_offset_ms: None,
            zone: None,
            is_edge: false,
            is_replaced: false,
        };
        let shard = |(shard, leader): (u16, Option<u64>)| ShardView {
            shard: ShardId(shard),
            leader: leader.map(NodeId),
            term: 3,
            voters: Vec::new(),
            learners: Vec::new(),
            applied_index: 40,
            users: 7,
            lag: None,
        };
        let shards = [(0, Some(THIS_NODE)), (1, Some(THIS_NODE)), (2, Some(2)), (3, None)].map(shard).to_vec();
        ClusterView { nodes: vec![node(1), node(2)], shards, ..ClusterView::default() }
    }

    fn not_ready(&self) -> Vec<String> {
        self.0.iter().map(|reason| (*reason).to_owned()).collect()
    }

    fn cut_off(&self) -> Vec<String> {
        Vec::new()
    }

    async fn drain(&self, _: &str) -> Result<(), MembershipError> {
        Err(MembershipError::Unavailable)
    }

    async fn remove(&self, _: &str) -> Result<(), MembershipError> {
        Err(MembershipError::Unavailable)
    }
}

fn health(shards: Vec<ShardStatus>) -> web::Data<Health> {
    health_for(shards, Vec::new())
}

fn health_for(shards: Vec<ShardStatus>, reasons: Vec<&'static str>) -> web::Data<Health> {
    let read = LoneLedger { shard_count: 2, status: shards, ..LoneLedger::default() };
    web::Data::new(Health::new(Arc::new(read), Arc::new(NotReady(reasons)), Some(std::env::temp_dir())))
}

async fn get(health: &web::Data<Health>, path: &str) -> (StatusCode, String) {
    let app = test::init_service(App::new().app_data(health.clone()).configure(routes)).await;
    let response = test::call_service(&app, test::TestRequest::get().uri(path).to_request()).await;
    let status = response.status();
    (status, String::from_utf8(test::read_body(response).await.to_vec()).unwrap())
}

#[actix_web::test]
async fn healthy_node_is_ready() {
    let health = health(vec![owned(0), elsewhere(1)]);
    assert_eq!(get(&health, "/readyz").await.0, StatusCode::OK);
    assert_eq!(get(&health, "/healthz").await, (StatusCode::OK, "{\"status\":\"ok\"}".to_owned()));
}

#[actix_web::test]
async fn unready_node_reports_reason_and_stays_live() {
    let failed = ShardStatus { is_fatal: true, ..owned(1) };
    for (status, reasons, expected) in
        [(owned(1), vec!["shard 7 has no owner"], "shard 7 has no owner"), (failed, Vec::new(), "shard 1 has failed")]
    {
        let health = health_for(vec![owned(0), status], reasons);
        let (status, body) = get(&health, "/readyz").await;
        assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);
        assert!(body.contains(expected) && body.contains("\"code\":\"unavailable\"") && !body.contains("shard 0"), "{body}");
        assert_eq!(get(&health, "/healthz").await.0, StatusCode::OK);
    }
}

#[actix_web::test]
async fn readyz_accepts_all_or_most_shards() {
    let health = health_for(vec![owned(0)], vec!["shard 7 has no owner"]);
    let status = async |path| get(&health, path).await.0;
    assert_eq!(status("/readyz?shards=most").await, StatusCode::OK);
    assert_eq!(status("/readyz?shards=all").await, StatusCode::SERVICE_UNAVAILABLE);
    assert_eq!(status("/readyz?shards=some").await, StatusCode::BAD_REQUEST);
    assert_eq!(status("/readyz?probe=lb").await, StatusCode::SERVICE_UNAVAILABLE);
}

#[actix_web::test]
async fn draining_node_is_not_ready() {
    let health = health(vec![owned(0)]);
    health.drain();
    let (status, body) = get(&health, "/readyz").await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);
    assert!(body.contains("the node is going away"), "{body}");
}

#[actix_web::test]
async fn readyz_deduplicates_reasons() {
    let health = health_for(vec![owned(0)], vec!["the node is going away", "the node is draining"]);
    health.drain();
    let (_, body) = get(&health, "/readyz").await;
    assert!(body.contains(r#""reasons":["the node is going away","the node is draining"]"#), "{body}");
}

#[actix_web::test]
async fn leader_without_lease_is_not_owner() {
    let alone = ShardStatus { quorum_age_ms: Some(60_000), ..owned(3) };
    let (_, text) = get(&health(vec![owned(0), alone]), "/metrics").await;
    for line in ["engage_shard_owner{shard=\"0\"} 1", "engage_shard_owner{shard=\"3\"} 0", "engage_shard_quorum_age_ms{shard=\"3\"} 60000"]
    {
        assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
    }
}

#[actix_web::test]
async fn metrics_include_build_readiness_and_disk() {
    let health = health(vec![owned(0)]);
    let (_, text) = get(&health, "/metrics").await;
    let value = |name: &str| text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse::<u64>().ok());
    assert_eq!(value("engage_ready"), Some(1), "{text}");
    assert!(text.contains(concat!("engage_build_info{version=\"", env!("CARGO_PKG_VERSION"), "\",commit=\"")), "{text}");
    assert!(value("engage_disk_size_bytes") > value("engage_disk_free_bytes") && value("engage_disk_free_bytes").is_some(), "{text}");
    health.drain();
    let (_, text) = get(&health, "/metrics").await;
    assert!(text.contains("\nengage_ready 0\n"), "{text}");
}

#[actix_web::test]
async fn only_owner_reports_shard_contents() {
    let health = health(vec![owned(0), owned(1), elsewhere(2)]);
    let (status, text) = get(&health, "/metrics").await;
    assert_eq!(status, StatusCode::OK);
    for line in [
        "engage_users{shard=\"0\"} 7",
        "engage_buffered_bytes{shard=\"1\"} 300",
        "engage_shard_owner{shard=\"2\"} 0",
        "engage_shard_applied_index{shard=\"2\"} 40",
        "engage_shard_lag_entries{shard=\"0\",node=\"n2\",node_id=\"2\"} 3",
        "# TYPE process_resident_memory_bytes gauge",
    ] {
        assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
    }
    assert!(!text.contains("engage_users{shard=\"2\"}"), "{text}");
}
