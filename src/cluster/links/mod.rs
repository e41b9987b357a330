//! The transport between nodes: one TLS connection per pair, dialed by the node with the higher ID. Each
//! link has a bounded lane for Raft, sessions and snapshots. Payloads are opaque.
//!
//! Start at [`Links`]. `connection` secures a connection, `link` runs it, and `lanes` schedules its writes. A
//! *joiner* is a node that knows the secret but connects without being a member, to discover nodes or to join.
//! `admission` has the rules that reject copied and rolled-back nodes.
//!
//! # Guarantees
//!
//! - Messages on one lane arrive in order and at most once. A large response moves to the snapshot lane, where
//!   other messages overtake it.
//! - A gap is always reported: the call returns [`PeerError::NotSent`], or watchers see the link go down.
//! - Links to a node are numbered. Messages on a later link were sent after those on an earlier one.
//! - The handshake authenticates the peer. Later traffic is encrypted, unless the peer runs 0.8.0 without certificates.

mod accepting;
pub mod admission;
mod pending_requests;
mod config;
mod connection;
mod dialing;
mod close_reason;
mod ephemeral_tls;
mod frame;
mod joiner;
mod joiner_frame;
mod joiner_service;
mod handshake;
mod hello;
mod inbox;
mod introductions;
mod lanes;
mod link;
mod members;
mod meters;
mod mismatch;
mod proof;
mod rejection;
mod dispatch;
mod shared;
mod socket;
mod starting;
mod tls;
mod unformed;
mod window;

#[cfg(test)]
mod tests;
#[cfg(test)]
#[path = "../../../tests/fuzz/checks/links.rs"]
mod fuzz_checks;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::join_all;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::error;

pub use config::{LinkConfig, LinkSecret, LinkTuning};
pub use joiner::JoinerError;
pub(crate) use joiner::{JoinerConfig, NodeInfo, ProbeResult, ProbedAddress, members_at, probe_address, send_join_request};
pub(super) use meters::Meters;
pub(crate) use mismatch::Mismatch;
pub use rejection::LinkRejection;
pub(crate) use starting::{Starting, StartupListener};
pub(crate) use tls::{LinkTls, LinkTlsError, LinkTlsFiles};
pub(crate) use unformed::Unformed;

use crate::interfaces::network::{IdentityRejection, LinkUp, LinkWatch, Network};
use crate::interfaces::peers::{Lane, NodeId, PeerError, Peers, Serve, Service};
use crate::ledger::model::version::Version;
use crate::runtime::Runtime;
use crate::util::clock;
use admission::Admission;
use dialing::Dialer;
use mismatch::Probe;
use shared::LinkState;

/// All links of this node. They keep running when this is dropped; call [`Links::stop`] to close them.
pub struct Links {
    shared: Arc<LinkState>,
    accepting: Mutex<Vec<JoinHandle<()>>>,
}

impl Links {
    /// Creates an empty set of links whose tasks run on the consensus lane.
    #[must_use]
    pub fn new(config: LinkConfig, runtime: Runtime) -> Arc<Links> {
        Arc::new(Links { shared: Arc::new(LinkState::new(config, runtime)), accepting: Mutex::new(Vec::new()) })
    }

    /// Starts accepting connections.
    pub fn listen(self: &Arc<Self>, listener: std::net::TcpListener) {
        let _runtime = self.shared.runtime.consensus.enter();
        let listener = match listener.set_nonblocking(true).and_then(|()| TcpListener::from_std(listener)) {
            Ok(listener) => listener,
            Err(error) => {
                error!(%error, "failed to listen on the cluster port");
                return;
            }
        };
        let task = self.shared.runtime.consensus.spawn(accepting::accept_all(Arc::clone(&self.shared), listener));
        self.accepting.lock().unwrap_or_else(PoisonError::into_inner).push(task);
    }

    /// Returns the links that are up.
    #[must_use]
    pub fn up(&self) -> Vec<LinkUp> {
        self.shared.links().iter().filter(|link| !link.is_ended()).map(|link| link.up.clone()).collect()
    }

    /// Changes whenever a link comes up or goes down. Call [`Links::up`] for the new state.
    #[must_use]
    pub fn events(&self) -> watch::Receiver<u64> {
        self.shared.changes()
    }

    /// Whether there is another member to link with.
    #[must_use]
    pub(crate) fn has_peers(&self) -> bool {
        self.shared.members().has_members()
    }

    /// Whether members currently accept another process with this node's identity. That may be a stale link to an
    /// earlier run, which soon times out.
    #[must_use]
    pub fn is_doubted(&self) -> bool {
        self.shared.admission(|admission| admission.is_doubted(clock::monotonic_ms()))
    }

    /// Returns the members with which the last handshake failed because of TLS settings, secrets or versions.
    pub(crate) fn mismatches(&self) -> BTreeMap<NodeId, Mismatch> {
        self.shared.members().mismatches()
    }

    /// Makes a new handshake with each linked member, and updates [`Links::mismatches`]. Returns whether all succeeded.
    pub(crate) async fn test_handshakes(&self) -> bool {
        let nodes: Vec<NodeId> = self.up().into_iter().map(|link| link.node).collect();
        let probes = join_all(nodes.iter().map(|node| mismatch::probe(&self.shared, *node))).await;
        let have_all_succeeded = probes.iter().all(|probe| matches!(probe, Probe::Works));
        let mut members = self.shared.members();
        for (node, probe) in nodes.into_iter().zip(probes) {
            match probe {
                Probe::Works => members.set_mismatch(node, None),
                Probe::Fails(mismatch) => members.set_mismatch(node, Some(mismatch)),
                Probe::Inconclusive => {}
            }
        }
        have_all_succeeded
    }

    /// Returns how many peers this node has rejected for a reason.
    #[cfg(test)]
    pub(crate) fn refused_count(&self, rejection: LinkRejection) -> u64 {
        self.shared.rejections.count_of(rejection)
    }
}

/// A node has no link to itself, so sending to its own ID always fails.
#[async_trait]
impl Peers for Links {
    fn version(&self) -> Version {
        Version(self.shared.members().version())
    }

    fn version_of(&self, node: NodeId) -> Version {
        Version(self.shared.members().version_of(node))
    }

    fn may_reach(&self, node: NodeId) -> bool {
        self.shared.link_to(node).is_some()
    }

    /// The node gets the reason in its next handshake.
    fn reject_rolled_back(&self, node: NodeId) {
        self.shared.config.disks.mark_rolled_back(node);
        if let Some(link) = self.shared.link_to(node) {
            link.close(Some(LinkRejection::DiskWentBack));
        }
    }

    /// A full lane returns [`PeerError::NotSent`] while the link stays up. The caller must handle the gap, by resending
    /// or by abandoning the affected work, such as a session's attach attempt.
    fn tell(&self, to: NodeId, lane: Lane, service: Service, body: Bytes) -> Result<(), PeerError> {
        self.shared.link_to(to).ok_or(PeerError::NotSent)?.send_message(lane, service, body)
    }

    /// Fails immediately if the link goes down.
    async fn ask(&self, to: NodeId, lane: Lane, service: Service, body: Bytes, timeout: Duration) -> Result<Bytes, PeerError> {
        let request = self.shared.link_to(to).ok_or(PeerError::NotSent)?.send_request(lane, service, body)?;
        match tokio::time::timeout(timeout, request).await {
            Ok(Some(response)) => Ok(response),
            Ok(None) | Err(_) => Err(PeerError::NoAnswer),
        }
    }
}

#[async_trait]
impl Network for Links {
    fn serve(&self, service: Service, with: Arc<dyn Serve>) {
        self.shared.services.set(service, with);
    }

    fn on_change(&self, watcher: Arc<dyn LinkWatch>) {
        self.shared.watch(watcher);
    }

    fn know(&self, node: NodeId, address: String) {
        self.shared.members().raise_highest_known(node);
        self.found(node, address);
    }

    fn found(&self, node: NodeId, address: String) {
        let shared = &self.shared;
        if node == shared.config.me || node == NodeId(0) {
            return;
        }
        let mut members = shared.members();
        if members.is_stopped {
            return;
        }
        let member = members.entry(node);
        if member.address.as_ref() == Some(&address) && member.dialer.is_some() {
            return;
        }
        member.address = Some(address);
        shared.admission(|admission| admission.add_member(node));
        let dialer = Dialer { shared: Arc::clone(shared), node, wake: Arc::clone(&member.wake) };
        let handle = shared.runtime.consensus.spawn(dialer.run()).abort_handle();
        if let Some(before) = member.dialer.replace(handle) {
            before.abort();
        }
    }

    fn saw(&self, node: NodeId, address: &str) {
        self.shared.members().saw(node, address);
    }

    fn forget(&self, node: NodeId) {
        if node == self.shared.config.me || mutant!(RemovedNodeKeepsLinks) {
            return;
        }
        let dialer = {
            let mut members = self.shared.members();
            members.raise_highest_known(node);
            let member = members.entry(node);
            member.address = None;
            self.shared.admission(|admission| admission.remove_member(node));
            member.dialer.take()
        };
        if let Some(dialer) = dialer {
            dialer.abort();
        }
        if let Some(link) = self.shared.link_to(node) {
            link.close(Some(LinkRejection::Removed));
        }
        self.shared.config.disks.forget(node);
    }

    fn refused_as_removed(&self) -> watch::Receiver<bool> {
        self.shared.removed()
    }

    fn start_unswitched(&self) {
        self.shared.admission(admission::Admission::start_unswitched);
    }

    fn require(&self, version: Version) {
        self.shared.admission(|admission| admission.require(version.0));
    }

    fn is_heard(&self) -> bool {
        self.shared.admission(Admission::is_admitted)
    }

    fn rejection(&self) -> watch::Receiver<Option<IdentityRejection>> {
        self.shared.identity_rejection()
    }

    async fn stop(&self) {
        let dialers = {
            let mut members = self.shared.members();
            members.is_stopped = true;
            members.take_dialers()
        };
        let accepting = std::mem::take(&mut *self.accepting.lock().unwrap_or_else(PoisonError::into_inner));
        for dialer in dialers {
            dialer.abort();
        }
        for task in accepting {
            task.abort();
            // Wait for the task to release the port. The cancellation error is expected.
            let _ = task.await;
        }
        let links = self.shared.links();
        for link in &links {
            link.close(None);
        }
        // Only a blocked service can exceed this timeout.
        let timeout = Duration::from_millis(2 * self.shared.config.tuning.flush_ms + 1_000);
        if tokio::time::timeout(timeout, join_all(links.iter().map(|link| link.finished()))).await.is_err() {
            error!("timed out waiting for a link to close");
        }
    }
}
