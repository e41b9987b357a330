//! Routes a request to shed connections to the node that it names, and serves such requests from other nodes.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use tokio::sync::{Semaphore, oneshot};
use tracing::{debug, warn};

use super::directory::Directory;
use super::format;
use crate::interfaces::peers::{Lane, NodeId, PeerError, PeerResponder, Peers, Serve, Service};
use crate::interfaces::shed::{SHED_COUNT_MAX, Shed, ShedError, ShedLocal};
use crate::runtime::Runtime;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum concurrent requests that this node executes. Each request scans all connections.
const REQUESTS_MAX: usize = 2;

/// Implements [`Shed`] and serves [`Service::Shed`].
pub(crate) struct ShedRouter {
    directory: Arc<Directory>,
    peers: Arc<dyn Peers>,
    local: Arc<dyn ShedLocal>,
    runtime: Runtime,
    permits: Arc<Semaphore>,
}

impl ShedRouter {
    /// Executes requests for this node on the background lane.
    #[must_use]
    pub fn new(directory: Arc<Directory>, peers: Arc<dyn Peers>, local: Arc<dyn ShedLocal>, runtime: Runtime) -> Arc<ShedRouter> {
        Arc::new(ShedRouter { directory, peers, local, runtime, permits: Arc::new(Semaphore::new(REQUESTS_MAX)) })
    }

    /// Sheds local connections in a task, because the caller is a link's reader or an HTTP worker.
    fn execute(&self, count: u64, respond: impl FnOnce(Result<u64, ShedError>) + Send + 'static) {
        let Ok(permit) = Arc::clone(&self.permits).try_acquire_owned() else { return respond(Err(ShedError::Busy)) };
        let local = Arc::clone(&self.local);
        self.runtime.background.spawn(async move {
            let closed = local.shed(count.min(SHED_COUNT_MAX));
            drop(permit);
            respond(Ok(closed));
        });
    }

    async fn forward(&self, node: NodeId, count: u64) -> Result<u64, ShedError> {
        match self.peers.ask(node, Lane::Session, Service::Shed, format::encode(&count), REQUEST_TIMEOUT).await {
            Ok(body) => format::decode::<Result<u64, ShedError>>(&body).unwrap_or_else(|error| {
                warn!(node = node.0, %error, "invalid response to a shed request");
                Err(ShedError::NoResponse)
            }),
            Err(PeerError::NotSent) => Err(ShedError::Unreachable),
            Err(PeerError::NoAnswer) => Err(ShedError::NoResponse),
        }
    }
}

#[async_trait]
impl Shed for ShedRouter {
    async fn shed(&self, name: &str, count: u64) -> Result<u64, ShedError> {
        let node = self.directory.meta().state().named(name).map(|(node, _)| node).ok_or(ShedError::Unknown)?;
        if node != self.directory.node() {
            return self.forward(node, count).await;
        }
        let (sender, receiver) = oneshot::channel();
        self.execute(count, move |result| {
            // The caller may have disconnected.
            let _ = sender.send(result);
        });
        // The task is dropped only when the node stops.
        receiver.await.unwrap_or(Err(ShedError::Unreachable))
    }
}

impl Serve for ShedRouter {
    fn told(&self, from: NodeId, _body: Bytes) {
        debug!(node = from.0, "dropped one-way message to the shed service");
    }

    fn asked(&self, from: NodeId, body: Bytes, responder: PeerResponder) {
        match format::decode::<u64>(&body) {
            Ok(count) => self.execute(count, move |result| responder.send(format::encode(&result))),
            Err(error) => warn!(node = from.0, %error, "invalid shed request"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::testing::{Net, directory, meta_of};

    /// A node with this many connections.
    struct Connected(u64);

    impl ShedLocal for Connected {
        fn shed(&self, count: u64) -> u64 {
            count.min(self.0)
        }
    }

    /// Drops requests, as a link does for a service that its node does not have.
    struct OlderNode;

    impl Serve for OlderNode {
        fn told(&self, _: NodeId, _: Bytes) {}

        fn asked(&self, _: NodeId, _: Bytes, _: PeerResponder) {}
    }

    #[tokio::test]
    async fn request_reaches_the_named_node_or_reports_why_not() {
        let (meta, net) = (meta_of(4), Arc::new(Net::default()));
        let router =
            |node, count| ShedRouter::new(directory(node, &meta), net.peers_of(node), Arc::new(Connected(count)), Runtime::current());
        let (n1, n2) = (router(1, 7), router(2, u64::MAX));
        net.serve(2, Service::Shed, n2.clone());
        net.serve(3, Service::Shed, Arc::new(OlderNode));
        net.cut(1, 4);

        assert_eq!(n1.shed("n1", 10).await, Ok(7));
        assert_eq!(n1.shed("n2", 10).await, Ok(10));
        assert_eq!(n1.shed("n2", u64::MAX).await, Ok(SHED_COUNT_MAX));
        assert_eq!(n1.shed("n3", 10).await, Err(ShedError::NoResponse));
        assert_eq!(n1.shed("n4", 10).await, Err(ShedError::Unreachable));
        assert_eq!(n1.shed("n5", 10).await, Err(ShedError::Unknown));

        let _in_flight: Vec<_> = (0..REQUESTS_MAX).map(|_| n2.permits.try_acquire().unwrap()).collect();
        assert_eq!(n1.shed("n2", 10).await, Err(ShedError::Busy));
    }
}
