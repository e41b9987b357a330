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

use super::guest_service::GuestCall;
use super::handshake::{self, HandshakeError, Peer, Proven, RejectedDialer};
use super::hello::{Hello, Role};
use super::refusal::LinkRefusal;
use super::shared::LinkState;
use super::socket::{Duplex, secure_accepted, tune};

const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(100);

/// Accepts connections until aborted. Aborting also cancels the handshakes in flight.
pub async fn accept_all(shared: Arc<LinkState>, listener: TcpListener) {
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
                shared.refusals.refused(oldest, LinkRefusal::Busy);
            }
        }
        in_flight.push_back((peer, tasks.spawn(admit(Arc::clone(&shared), stream, peer))));
    }
}

/// A connection whose dialer passed the handshake.
struct Admitted {
    stream: Box<dyn Duplex>,
    role: Role,
    peer: Peer,
    guest_permit: Option<OwnedSemaphorePermit>,
}

async fn admit(shared: Arc<LinkState>, stream: TcpStream, address: SocketAddr) {
    tune(&stream, &shared.config.tuning);
    let timeout = Duration::from_millis(shared.config.tuning.handshake_timeout_ms);
    let refusal = match tokio::time::timeout(timeout, shake_hands(&shared, stream)).await {
        Ok(Ok(admitted)) => return welcome(&shared, admitted, address).await,
        Ok(Err(refusal)) => refusal,
        Err(_) => Some(LinkRefusal::Timeout),
    };
    if let Some(refusal) = refusal {
        shared.refusals.refused(address, refusal);
    }
}

/// Runs the handshake. Returns `Err(None)` if the peer aborted it, which does not count as a rejection.
async fn shake_hands(shared: &LinkState, stream: TcpStream) -> Result<Admitted, Option<LinkRefusal>> {
    // A connection that closes without sending anything is a port probe, or came from this node.
    if matches!(stream.peek(&mut [0]).await, Ok(0)) {
        return Err(None);
    }
    let mut stream = secure_accepted(stream, shared.config.tls.as_ref()).await.map_err(|_| Some(LinkRefusal::Tls))?;
    let mut guest_permit = None;
    let shaken = handshake::accept(&mut stream, &shared.me(), |hello| judge(shared, hello, &mut guest_permit)).await;
    match shaken {
        Ok((role, peer)) => Ok(Admitted { stream, role, peer, guest_permit }),
        Err(HandshakeError::Refused(refusal)) => Err(Some(refusal)),
        Err(HandshakeError::RefusedBy { refusal, proof, by }) => {
            if !refusal.is_about_the_node() || shared.refusals.is_news(shared.config.me, refusal) {
                warn!(reason = refusal.word(), "dialing peer rejected this node");
            }
            if matches!(proof, Proven::Yes) {
                shared.was_refused(refusal, by);
            }
            Err(None)
        }
        Err(HandshakeError::GivenUp) => Err(None),
        Err(HandshakeError::Io(_)) => Err(Some(LinkRefusal::Broken)),
    }
}

fn judge(shared: &LinkState, hello: &Hello<'_>, guest_permit: &mut Option<OwnedSemaphorePermit>) -> Result<(), RejectedDialer> {
    if hello.role == Role::Guest {
        *guest_permit = Some(Arc::clone(&shared.guests).try_acquire_owned().map_err(|_| LinkRefusal::Busy)?);
        return Ok(());
    }
    let judged = shared.members().judge(hello);
    let (node, name) = (hello.from.node, hello.from.name);
    match judged {
        Err(why @ LinkRefusal::WrongUuid) if shared.refusals.is_news(node, why) => error!(%node, name, "two nodes use the same id"),
        Err(why @ LinkRefusal::Removed) if shared.refusals.is_news(node, why) => warn!(%node, name, %why, "rejected a removed member"),
        _ => {}
    }
    judged?;
    shared.judge_run(&hello.from)
}

async fn welcome(shared: &Arc<LinkState>, admitted: Admitted, address: SocketAddr) {
    let Admitted { stream, role, peer, guest_permit } = admitted;
    // The peer may have moved since the cluster recorded its address.
    shared.members().saw(peer.node, &peer.address);
    match role {
        Role::Member => {
            shared.install(peer, stream).await;
        }
        Role::Knock => knocked(shared, &peer),
        Role::Guest => {
            // Use a separate task, so that the handshake slot is freed.
            let call = GuestCall { shared: Arc::clone(shared), stream, address, _place: guest_permit };
            shared.runtime.spawn(call.run());
        }
    }
}

/// Wakes the dialer for a node with a lower ID that asked to be dialed.
fn knocked(shared: &LinkState, peer: &Peer) {
    if let Some(member) = shared.members().member(peer.node) {
        member.wake.notify_one();
    }
}
