//! Passes the IP address of a newly linked member on to the other members.
//!
//! If two nodes restart within one DNS cache period, each may resolve the other's name to its previous address, so that
//! neither can knock. A third node that both have reached then knocks on their behalf.

use std::net::SocketAddr;

use tracing::debug;

use super::frame::Kind;
use super::handshake::Peer;
use super::lanes::Outgoing;
use super::members::Knock;
use super::shared::LinkState;
use crate::cluster::format;
use crate::interfaces::peers::{Lane, NodeId};

/// The service number of an introduction. It is not that of any service.
pub(crate) const SERVICE: u8 = 0;

/// Introduces a member that has completed a handshake at `source`.
pub(crate) fn send(shared: &LinkState, peer: &Peer, source: SocketAddr) {
    let Some(knock) = Knock::new(&peer.address, source) else { return };
    let body = format::encode(&(peer.node, knock));
    for link in shared.links().into_iter().filter(|link| link.up.node != peer.node) {
        if let Err(error) = link.send(Lane::Raft, Outgoing { kind: Kind::Message, service: SERVICE, id: 0, body: body.clone() }) {
            debug!(node = %link.up.node, %error, "failed to send an introduction");
        }
    }
}

pub(crate) fn receive(shared: &LinkState, body: &[u8]) {
    match format::decode::<(NodeId, Knock)>(body) {
        Ok((node, knock)) => {
            if let Some(member) = shared.members().member(node) {
                member.knocks.send_replace(Some(knock));
            }
        }
        Err(error) => debug!(%error, "failed to decode an introduction"),
    }
}
