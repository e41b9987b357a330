//! One trace covers a delivery across all nodes and across a failover. The publisher's own trace links to it.

use std::sync::{Arc, Mutex};

use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::any_value::Value as Text;
use opentelemetry_proto::tonic::trace::v1::Span;
use prost::Message as _;
use reqwest::Method;
use serde_json::json;
use tokio::net::{TcpListener, TcpStream};

use crate::probe::Probe;
use crate::support::api::engagements;
use crate::support::cluster::{Cluster, Plan};
use crate::support::hello::Hello;
use crate::support::network::NodeIndex;
use crate::support::received::Received;
use crate::support::{fresh, wait};

const CALLER_TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
const CALLER_SPAN: &str = "b7ad6b7169203331";

/// The spans that a collector received, each with the name of its node.
#[derive(Clone, Default)]
struct Collected(Arc<Mutex<Vec<(String, Span)>>>);

impl Collected {
    /// Waits for the span with this node, trace and name.
    async fn span(&self, node: &str, trace: &[u8], name: &str) -> Span {
        let find = || async {
            let spans = self.0.lock().expect("the lock is not poisoned");
            let found = spans.iter().find(|(span_node, span)| span_node == node && span.trace_id == trace && span.name == name);
            found.map(|(_, span)| span.clone())
        };
        wait::until(&format!("{node} exports the span {name}"), find).await
    }

    async fn receive(&self, socket: TcpStream) {
        let mut received = Received::read(socket).await;
        received.respond(200).await;
        for resource_spans in ExportTraceServiceRequest::decode(&*received.body).expect("the body is OTLP").resource_spans {
            let attributes = resource_spans.resource.expect("the export has a resource").attributes;
            let text = |key: &str| match attributes.iter().find(|attribute| attribute.key == key)?.value.clone()?.value? {
                Text::StringValue(text) => Some(text),
                _ => None,
            };
            assert_eq!(text("service.name").as_deref(), Some("engage"));
            let node = text("service.instance.id").expect("a node has a name");
            let spans = resource_spans.scope_spans.into_iter().flat_map(|scope| scope.spans);
            self.0.lock().expect("the lock is not poisoned").extend(spans.map(|span| (node.clone(), span)));
        }
    }
}

/// Starts a mock collector. Returns its spans and its URL.
async fn collector() -> (Collected, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("the listener has an address"));
    let collected = Collected::default();
    let collector_spans = collected.clone();
    tokio::spawn(async move {
        while let Ok((socket, _)) = listener.accept().await {
            collector_spans.receive(socket).await;
        }
    });
    (collected, url)
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn other_than(indexes: &[NodeIndex]) -> NodeIndex {
    (0..3).find(|index| !indexes.contains(index)).expect("the cluster has three nodes")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn delivery_has_one_trace_across_a_failover() {
    let (collected, url) = collector().await;
    let mut cluster = Cluster::start(Plan::of(3).without_election_timeouts().with("traces.otlp_url", &url)).await;
    let view = cluster.until_balanced().await;
    let probe = Probe::for_each_shard(&cluster).await.swap_remove(0);
    let (user, id) = (probe.user, fresh("nps"));
    let owner = cluster.index_of(view.leader(probe.shard).expect("the shard has a leader"));
    let api_node = other_than(&[owner]);
    let edge = other_than(&[owner, api_node]);

    let api = cluster.member(api_node).admin();
    let publish = api.request(Method::POST, &engagements(&user)).header("traceparent", format!("00-{CALLER_TRACE}-{CALLER_SPAN}-01"));
    api.send(publish.json(&json!({"id": id, "payload": 1, "priority": 9}))).await.ok(201);
    let route = "POST /v1/users/{user}/engagements";
    let caller_trace = u128::from_str_radix(CALLER_TRACE, 16).expect("a number").to_be_bytes();
    let request = collected.span(&cluster.name(api_node), &caller_trace, route).await;
    assert_eq!(hex(&request.parent_span_id), CALLER_SPAN);
    let [link] = &request.links[..] else { panic!("expected exactly one link: {request:?}") };

    let published = collected.span(&cluster.name(api_node), &link.trace_id, "publish").await;
    assert_eq!((&published.span_id, &published.links[0].span_id), (&link.span_id, &request.span_id));
    let committed = collected.span(&cluster.name(owner), &link.trace_id, "commit").await;
    let mut device = Hello::new(&user, "phone").connect_to(&cluster.member(edge).address()).await;
    let offers = device.offers_until_caught_up().await;
    let offered = collected.span(&cluster.name(edge), &link.trace_id, "offer").await;

    cluster.member_mut(owner).kill();
    let offer = offers.iter().find(|offer| offer["id"] == *id).expect("the engagement is offered");
    assert_eq!(device.ack(offer, 1).await["state"], "completed");
    let acked = collected.span(&cluster.name(edge), &link.trace_id, "ack").await;
    for part in [committed, offered, acked] {
        assert_eq!(part.parent_span_id, published.span_id);
        assert!(part.start_time_unix_nano <= part.end_time_unix_nano);
        let text = format!("{part:?}");
        assert!(!text.contains(&user) && !text.contains("phone"), "a span must not contain the user or device: {text}");
    }
}
