//! Collects metrics from all members on demand. Members are queried concurrently, and those that do not respond in time
//! are reported without metrics. Nothing is cached.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::join_all;
use tokio::sync::Semaphore;
use tracing::debug;

use super::directory::Directory;
use super::format;
use crate::interfaces::metrics::{ClusterMetricsSource, LocalMetrics, MemberMetrics, NodeMetrics};
use crate::interfaces::peers::{Lane, NodeId, PeerResponder, Peers, Serve, Service};
use crate::runtime::Runtime;
use crate::util::clock;

/// Short, because callers poll every second.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(700);
/// Maximum concurrent requests from other nodes. More are dropped.
const REQUESTS_MAX: usize = 16;

/// Implements [`ClusterMetricsSource`].
pub(crate) struct MetricsCollector {
    directory: Arc<Directory>,
    peers: Arc<dyn Peers>,
    own: Arc<dyn LocalMetrics>,
}

impl MetricsCollector {
    #[must_use]
    pub fn new(directory: Arc<Directory>, peers: Arc<dyn Peers>, own: Arc<dyn LocalMetrics>) -> MetricsCollector {
        MetricsCollector { directory, peers, own }
    }

    async fn of(&self, id: NodeId, name: String) -> MemberMetrics {
        if id == self.directory.node() {
            return MemberMetrics { name, id, figures: Some(self.own.measure().await), clock_ahead_ms: Some(0) };
        }
        let (sent_at, started) = (clock::wall_ms(), clock::monotonic_ms());
        let response = self.peers.ask(id, Lane::Session, Service::Figures, Bytes::new(), REQUEST_TIMEOUT).await;
        let took_ms = clock::monotonic_ms().saturating_sub(started);
        let figures = response.ok().and_then(|bytes| format::decode::<NodeMetrics>(&bytes).ok());
        let clock_ahead_ms = figures.as_ref().map(|figures| difference(figures.at, sent_at + took_ms / 2));
        MemberMetrics { name, id, figures, clock_ahead_ms }
    }
}

fn difference(there: u64, here: u64) -> i64 {
    i64::try_from(i128::from(there) - i128::from(here)).unwrap_or(i64::MAX)
}

#[async_trait]
impl ClusterMetricsSource for MetricsCollector {
    fn me(&self) -> String {
        let (state, me) = (self.directory.meta().state(), self.directory.node());
        state.members().find(|(id, _)| *id == me).map(|(_, member)| member.name.clone()).unwrap_or_default()
    }

    async fn of_all(&self) -> Vec<MemberMetrics> {
        let members: Vec<_> = self.directory.meta().state().members().map(|(id, member)| (id, member.name.clone())).collect();
        join_all(members.into_iter().map(|(id, name)| self.of(id, name))).await
    }
}

/// Serves this node's metrics to other nodes.
pub(crate) struct MetricsService {
    own: Arc<dyn LocalMetrics>,
    runtime: Runtime,
    permits: Arc<Semaphore>,
}

impl MetricsService {
    /// Collects metrics on the background lane.
    #[must_use]
    pub fn new(own: Arc<dyn LocalMetrics>, runtime: Runtime) -> MetricsService {
        MetricsService { own, runtime, permits: Arc::new(Semaphore::new(REQUESTS_MAX)) }
    }
}

impl Serve for MetricsService {
    fn told(&self, from: NodeId, _body: Bytes) {
        debug!(node = from.0, "dropped one-way message to the metrics service");
    }

    fn asked(&self, from: NodeId, _body: Bytes, responder: PeerResponder) {
        let Ok(permit) = Arc::clone(&self.permits).try_acquire_owned() else {
            debug!(node = from.0, "too many metrics requests in flight");
            return;
        };
        let own = Arc::clone(&self.own);
        self.runtime.background.spawn(async move {
            responder.send(format::encode(&own.measure().await));
            drop(permit);
        });
    }
}

#[cfg(test)]
mod tests;
