//! Keeps a link to one member, retrying with backoff. The node with the higher ID dials; the other one knocks.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::sync::Notify;
use tracing::{debug, error, info, warn};

use super::connection::{Authenticated, Connection};
use super::handshake::{DialRequest, HandshakeError, Proven};
use super::hello::Role;
use super::link::Link;
use super::members::Knock;
use super::mismatch::Mismatch;
use super::rejection::LinkRejection;
use super::shared::LinkState;
use super::socket::{connect, tune};
use crate::interfaces::peers::NodeId;
use crate::util::backoff::Backoff;
use crate::util::clock;

/// How long a member's name has to produce a link after its knock.
const CALL_BACK_AFTER: Duration = Duration::from_millis(100);

/// Why a dial failed.
#[derive(Debug, thiserror::Error)]
enum DialError {
    #[error("connection failed: {0}")]
    Connect(io::Error),
    #[error("TLS failed: {0}")]
    Tls(io::Error),
    #[error(transparent)]
    Handshake(#[from] HandshakeError),
    #[error("handshake timed out")]
    Timeout,
    #[error("link is no longer needed")]
    NotNeeded,
    /// This node now has the member's last known address, and no newer one is known.
    #[error("the member's address now belongs to this node")]
    NoAddress,
}

impl DialError {
    /// Whether the member's host refused the connection because nothing is listening.
    fn is_connection_refused(&self) -> bool {
        matches!(self, DialError::Connect(error) if error.kind() == io::ErrorKind::ConnectionRefused)
    }

    fn mismatch(&self) -> Option<Mismatch> {
        match self {
            DialError::Tls(error) => Mismatch::of_tls(error),
            DialError::Handshake(error) => Mismatch::of_handshake(error),
            DialError::Connect(_) | DialError::Timeout | DialError::NotNeeded | DialError::NoAddress => None,
        }
    }

    /// Ranks errors by how informative they are: a process responded, only the host did, or nothing did.
    fn weight(&self) -> u8 {
        match self {
            DialError::NoAddress => 0,
            DialError::Connect(_) => 1 + u8::from(self.is_connection_refused()),
            _ => 3,
        }
    }
}

/// The task that keeps one member linked.
pub(crate) struct Dialer {
    pub shared: Arc<LinkState>,
    pub node: NodeId,
    /// Interrupts the backoff.
    pub wake: Arc<Notify>,
}

impl Dialer {
    /// Runs until aborted. An established link outlives its dialer.
    pub async fn run(self) {
        tokio::join!(self.call_back(), self.keep_linked());
    }

    /// Dials a member once where it knocked from. After a restart, DNS caches can return its previous IP address. The
    /// source may also be a gateway's, so a failure there says nothing about the member.
    async fn call_back(&self) {
        let Some(mut knocks) = self.shared.members().member(self.node).map(|member| member.knocks.subscribe()) else { return };
        while knocks.changed().await.is_ok() {
            tokio::time::sleep(CALL_BACK_AFTER).await;
            let knock = knocks.borrow_and_update().clone();
            let Some(Knock { advertised, source }) = knock.filter(|_| self.shared.link_to(self.node).is_none()) else { continue };
            let result = self.unless_linked(self.attempt_at(&source.to_string(), &advertised)).await;
            match result {
                Ok(Ok(_)) => info!(node = %self.node, %source, advertised, "reached the node at the address that it called from"),
                Ok(Err(error)) => debug!(node = %self.node, %source, %error, "failed to call a node back"),
                Err(_) => {}
            }
        }
    }

    /// Runs a dial until the member has a link, which is then the error. Both ways of dialing run in one task, so neither
    /// replaces the other's link or reports a failure after it.
    async fn unless_linked<T>(&self, dial: impl Future<Output = T>) -> Result<T, Arc<Link>> {
        let mut dial = pin!(dial);
        poll_fn(|task| match self.shared.link_to(self.node).filter(|_| self.is_dialing()) {
            Some(link) => Poll::Ready(Err(link)),
            None => dial.as_mut().poll(task).map(Ok),
        })
        .await
    }

    async fn keep_linked(&self) {
        let tuning = &self.shared.config.tuning;
        let mut backoff = Backoff::new(Duration::from_millis(tuning.backoff_first_ms), Duration::from_millis(tuning.backoff_max_ms));
        loop {
            let link = match self.shared.last_link_to(self.node) {
                Some(link) => Ok(Some(link)),
                None => self.unless_linked(self.attempt()).await.unwrap_or_else(|link| Ok(Some(link))),
            };
            let rejection = match &link {
                Err((_, DialError::Handshake(HandshakeError::RejectedBy { rejection, proof: Proven::Yes, .. }))) => Some(*rejection),
                _ => None,
            };
            self.shared.admission(|admission| admission.record_attempt(self.node, rejection));
            if matches!(&link, Err((_, error)) if error.is_connection_refused()) {
                self.shared.notify_process_ended(self.node);
            }
            match link {
                Ok(Some(link)) => {
                    let since = clock::monotonic();
                    link.finished().await;
                    // Keep backing off if the link broke right after it came up.
                    if clock::monotonic().saturating_duration_since(since) >= Duration::from_millis(tuning.backoff_max_ms) {
                        backoff.reset();
                    }
                }
                Ok(None) => self.shared.members().set_mismatch(self.node, None),
                Err((address, error)) => {
                    self.shared.members().set_mismatch(self.node, error.mismatch());
                    self.report(&address, &error, &backoff);
                }
            }
            tokio::select! {
                () = tokio::time::sleep(backoff.next_wait()) => {}
                () = self.wake.notified() => {}
            }
        }
    }

    fn is_dialing(&self) -> bool {
        self.shared.config.me > self.node
    }

    /// Tries every known address of the member. Returns the new link, or `None` after a knock. If all addresses fail,
    /// returns the most informative error.
    async fn attempt(&self) -> Result<Option<Arc<Link>>, (String, DialError)> {
        let own = &self.shared.config.address;
        let mut failed = (own.clone(), DialError::NoAddress);
        let addresses = self.shared.members().addresses(self.node);
        for address in addresses.into_iter().filter(|address| address != own) {
            match self.attempt_at(&address, &address).await {
                Err(error) if error.weight() >= failed.1.weight() => failed = (address, error),
                Err(_) => {}
                Ok(link) => return Ok(link),
            }
        }
        Err(failed)
    }

    /// Connects to `target`. With certificates, the peer's must be valid for `address`.
    async fn attempt_at(&self, target: &str, address: &str) -> Result<Option<Arc<Link>>, DialError> {
        let tuning = &self.shared.config.tuning;
        let stream = connect(target, tuning.connect_timeout_ms).await.map_err(DialError::Connect)?;
        tune(&stream, tuning);
        let peer_address = stream.peer_addr().map_err(DialError::Connect)?;
        let in_time =
            tokio::time::timeout(Duration::from_millis(tuning.handshake_timeout_ms), self.run_handshake(stream, peer_address, address));
        let Authenticated { stream, peer, .. } = in_time.await.map_err(|_| DialError::Timeout)??;
        if !self.is_dialing() {
            return Ok(None);
        }
        self.shared.install(peer, stream, peer_address).await.map(Some).ok_or(DialError::NotNeeded)
    }

    async fn run_handshake(&self, stream: TcpStream, peer_address: SocketAddr, address: &str) -> Result<Authenticated, DialError> {
        let tls = self.shared.config.tls.as_ref();
        let connection = Connection::outgoing(stream, address, tls).await.map_err(DialError::Tls).inspect_err(|_| {
            self.shared.rejections.record(peer_address, LinkRejection::Tls);
        })?;
        let role = if self.is_dialing() { Role::Member } else { Role::Knock };
        let mut me = self.shared.me();
        me.identity.extension.history_check = Some(self.shared.history_check(self.node));
        let handshake_result = connection.dial(&me, DialRequest { role, to: self.node }, |identity, version| {
            if identity.cluster_id != self.shared.config.cluster_id {
                return Err(LinkRejection::WrongCluster);
            }
            if identity.node != self.node {
                return Err(LinkRejection::WrongNode);
            }
            self.shared.members().verify_uuid(identity.node, identity.uuid)?;
            self.shared
                .check_own_disk(identity)
                .and_then(|()| self.shared.check_run(identity, version))
                .map_err(|rejected| rejected.rejection)
        });
        let authenticated = handshake_result.await.inspect_err(|error| match error {
            HandshakeError::Rejected(rejection) => self.shared.rejections.record(peer_address, *rejection),
            HandshakeError::RejectedBy { rejection, proof: Proven::Yes, by } => self.shared.handle_rejection(*rejection, by.clone()),
            HandshakeError::RejectedBy { .. } | HandshakeError::GivenUp | HandshakeError::Io(_) => {}
        })?;
        Ok(authenticated)
    }

    fn report(&self, address: &str, error: &DialError, backoff: &Backoff) {
        let node = self.node;
        let is_same_id = matches!(
            error,
            DialError::Handshake(
                HandshakeError::Rejected(LinkRejection::WrongUuid)
                    | HandshakeError::RejectedBy { rejection: LinkRejection::WrongUuid, proof: Proven::Yes, .. }
            )
        );
        let is_due = match error {
            DialError::NoAddress => false,
            // Every member gives the same reason, so log it only once.
            DialError::Handshake(HandshakeError::RejectedBy { rejection, .. }) if rejection.is_about_the_node() => {
                self.shared.rejections.should_log(self.shared.config.me, *rejection)
            }
            DialError::Handshake(HandshakeError::Rejected(rejection)) if rejection.is_about_the_node() => {
                self.shared.rejections.should_log(node, *rejection)
            }
            _ => backoff.is_notable(),
        };
        if !is_due {
            return;
        }
        let name = self.shared.members().member(node).and_then(|member| member.name.clone());
        if is_same_id {
            error!(%node, name, address, "two nodes use the same id");
        } else {
            warn!(%node, name, address, %error, "failed to connect to node");
        }
    }
}
