//! Tests of collecting metrics from all members.

use std::collections::BTreeMap;

use super::*;
use crate::cluster::testing::{Net, directory, meta_of};
use crate::util::clock::testing::SimulatedClocks;

/// A node that reports a fixed uptime, with its clock ahead by the same amount.
struct UpFor(u64);

#[async_trait]
impl LocalMetrics for UpFor {
    async fn measure(&self) -> NodeMetrics {
        NodeMetrics { at: clock::wall_ms() + self.0, up_ms: self.0, ..NodeMetrics::default() }
    }
}

/// A node that never responds.
struct Silent;

#[async_trait]
impl LocalMetrics for Silent {
    async fn measure(&self) -> NodeMetrics {
        std::future::pending().await
    }
}

fn serve(net: &Net, node: u64, own: Arc<dyn LocalMetrics>) -> Arc<MetricsService> {
    let served = Arc::new(MetricsService::new(own, Runtime::current()));
    net.serve(node, Service::Figures, served.clone());
    served
}

fn collector_on_n1(net: &Arc<Net>, count: u64) -> MetricsCollector {
    MetricsCollector::new(directory(1, &meta_of(count)), net.peers_of(1), Arc::new(UpFor(1)))
}

#[tokio::test(start_paused = true)]
async fn unresponsive_members_have_no_metrics() {
    let _clocks = SimulatedClocks::start();
    let net = Arc::new(Net::default());
    let all = collector_on_n1(&net, 4);
    serve(&net, 2, Arc::new(UpFor(90_000)));
    serve(&net, 3, Arc::new(Silent));
    let started = clock::monotonic();
    let members = all.of_all().await;
    assert!(clock::monotonic() - started <= REQUEST_TIMEOUT, "a silent member costs at most one timeout");
    let up: BTreeMap<&str, Option<u64>> =
        members.iter().map(|member| (member.name.as_str(), member.figures.as_ref().map(|figures| figures.up_ms))).collect();
    assert_eq!(up, BTreeMap::from([("n1", Some(1)), ("n2", Some(90_000)), ("n3", None), ("n4", None)]));
    let ahead = members[1].clock_ahead_ms.unwrap();
    assert!((89_000..=91_000).contains(&ahead), "the clock of n2 is 90 s ahead, but {ahead} ms was measured");
    assert_eq!(members[2].clock_ahead_ms, None);
    assert_eq!(all.me(), "n1");
}

#[tokio::test]
async fn concurrent_requests_are_limited() {
    let net = Net::default();
    let served = serve(&net, 2, Arc::new(Silent));
    for _ in 0..REQUESTS_MAX {
        served.asked(NodeId(1), Bytes::new(), PeerResponder::new(|_| {}));
    }
    let (sender, answered) = tokio::sync::oneshot::channel();
    served.asked(NodeId(1), Bytes::new(), PeerResponder::new(|body| sender.send(body).unwrap()));
    assert!(answered.await.is_err(), "the extra request fails immediately");
}
