//! Accepts connections on the cluster port and admits known members. Handshakes are limited in number and duration, so
//! an unauthenticated peer costs one task and one fixed-size buffer.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::{AbortHandle, JoinSet};
use tracing::{error, warn};

use super::connection::{Authenticated, Connection};
use super::handshake::{HandshakeError, Peer, Proven, RejectedDialer};
use super::hello::{Hello, HistoryCheck, Role};
use super::joiner_service::JoinerCall;
use super::members::Knock;
use super::rejection::LinkRejection;
use super::shared::LinkState;
use super::socket::tune;

const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(100);

/// Accepts connections until aborted. Aborting also cancels the handshakes in flight.
pub(crate) async fn accept_all(shared: Arc<LinkState>, listener: TcpListener) {
    let mut tasks = JoinSet::new();
    let mut in_flight: VecDeque<(SocketAddr, AbortHandle)> = VecDeque::new();
    loop {
        let (stream, peer) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                // Usually too many open files. The pending connection stays in the kernel's backlog.
                warn!(%error, "failed to accept a connection on the cluster port");
                tokio::time::sleep(PAUSE_AFTER_ERROR).await;
                continue;
            }
        };
        while tasks.try_join_next().is_some() {}
        in_flight.retain(|(_, handle)| !handle.is_finished());
        if in_flight.len() >= shared.config.tuning.handshakes_max {
            // Evict the oldest handshake: a member finishes within milliseconds, so a slow one is suspect.
            if let Some((oldest, handle)) = in_flight.pop_front() {
                handle.abort();
                shared.rejections.record(oldest, LinkRejection::Busy);
            }
        }
        in_flight.push_back((peer, tasks.spawn(admit(Arc::clone(&shared), stream, peer))));
    }
}

/// A connection whose dialer passed the handshake.
struct Admitted {
    connection: Authenticated,
    joiner_permit: Option<OwnedSemaphorePermit>,
}

async fn admit(shared: Arc<LinkState>, stream: TcpStream, address: SocketAddr) {
    tune(&stream, &shared.config.tuning);
    let timeout = Duration::from_millis(shared.config.tuning.handshake_timeout_ms);
    let rejection = match tokio::time::timeout(timeout, run_handshake(&shared, stream)).await {
        Ok(Ok(admitted)) => return serve_admitted(&shared, admitted, address).await,
        Ok(Err(rejection)) => rejection,
        Err(_) => Some(LinkRejection::Timeout),
    };
    if let Some(rejection) = rejection {
        shared.rejections.record(address, rejection);
    }
}

/// Runs the handshake. Returns `Err(None)` if the peer aborted it, which does not count as a rejection.
async fn run_handshake(shared: &LinkState, stream: TcpStream) -> Result<Admitted, Option<LinkRejection>> {
    // A connection that closes without sending anything is a port probe, or came from this node.
    if matches!(stream.peek(&mut [0]).await, Ok(0)) {
        return Err(None);
    }
    let connection = Connection::incoming(stream, shared.config.tls.as_ref()).await.map_err(|_| Some(LinkRejection::Tls))?;
    let mut joiner_permit = None;
    let handshake_result = connection.accept(&shared.me(), |hello, version| check_dialer(shared, hello, version, &mut joiner_permit)).await;
    match handshake_result {
        Ok(connection) => Ok(Admitted { connection, joiner_permit }),
        Err(HandshakeError::Rejected(rejection)) => Err(Some(rejection)),
        Err(HandshakeError::RejectedBy { rejection, proof, by }) => {
            if !rejection.is_about_the_node() || shared.rejections.should_log(shared.config.me, rejection) {
                warn!(reason = rejection.word(), "dialing peer rejected this node");
            }
            if matches!(proof, Proven::Yes) {
                shared.handle_rejection(rejection, by);
            }
            Err(None)
        }
        Err(HandshakeError::GivenUp) => Err(None),
        Err(HandshakeError::Io(_)) => Err(Some(LinkRejection::Broken)),
    }
}

fn check_dialer(
    shared: &LinkState,
    hello: &Hello<'_>,
    version: u16,
    joiner_permit: &mut Option<OwnedSemaphorePermit>,
) -> Result<Option<HistoryCheck>, RejectedDialer> {
    if hello.role == Role::Joiner {
        *joiner_permit = Some(Arc::clone(&shared.joiners).try_acquire_owned().map_err(|_| LinkRejection::Busy)?);
        return Ok(None);
    }
    if hello.from.cluster_id != shared.config.cluster_id {
        shared.admission(|admission| admission.handle_foreign_member(&shared.config.disks, hello.from.name, hello.from.extension.address));
        return Err(LinkRejection::WrongCluster.into());
    }
    // Check this first. A rolled-back node must not accuse or admit a peer on the basis of its own records.
    if hello.to == shared.config.me {
        shared.check_caller(&hello.from)?;
    }
    let mut members = shared.members();
    // The caller may have joined while this node was offline.
    let result = members.check_hello(hello).inspect(|()| shared.admission(|admission| admission.add_member(hello.from.node)));
    drop(members);
    let (node, name) = (hello.from.node, hello.from.name);
    match result {
        Err(why @ LinkRejection::WrongUuid) if shared.rejections.should_log(node, why) => error!(%node, name, "two nodes use the same id"),
        Err(why @ LinkRejection::Removed) if shared.rejections.should_log(node, why) => {
            warn!(%node, name, %why, "rejected a removed member")
        }
        _ => {}
    }
    result?;
    shared.check_run(&hello.from, version)?;
    Ok(Some(shared.history_check(node)))
}

async fn serve_admitted(shared: &Arc<LinkState>, admitted: Admitted, address: SocketAddr) {
    let Admitted { connection: Authenticated { stream, role, peer }, joiner_permit } = admitted;
    // The peer may have moved since the cluster recorded its address.
    shared.members().saw(peer.node, &peer.address);
    match role {
        Role::Member => {
            shared.install(peer, stream, address).await;
        }
        Role::Knock => wake_dialer(shared, &peer, address),
        Role::Joiner => {
            // Use a separate task, so that the handshake slot is freed.
            let call = JoinerCall { shared: Arc::clone(shared), stream, address, _permit: joiner_permit };
            shared.runtime.consensus.spawn(call.run());
        }
    }
}

/// Wakes the dialer for a node with a lower ID that asked to be dialed.
fn wake_dialer(shared: &LinkState, peer: &Peer, source: SocketAddr) {
    if let Some(member) = shared.members().member(peer.node) {
        member.knocks.send_replace(Knock::new(&peer.address, source));
        member.wake.notify_one();
    }
}
