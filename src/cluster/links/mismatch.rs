//! Finds the members with which a handshake fails because the two nodes have different TLS settings, secrets or
//! versions.
//!
//! A member without a link is dialed continually, and each attempt gives its current mismatch. An open link hides one:
//! after an operator replaces the authority on one node, the cluster works until that link next breaks. [`probe`]
//! therefore makes a new handshake beside the link.

use std::io::{self, ErrorKind};

use rustls::{AlertDescription, CertificateError};

use super::config::LinkSecret;
use super::handshake::HandshakeError;
use super::joiner::{JoinerConfig, JoinerError, test_handshake};
use super::rejection::LinkRejection;
use super::shared::LinkState;
use crate::interfaces::peers::NodeId;

/// Why this node and a member cannot make a new link.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub(crate) enum Mismatch {
    #[error(
        "the peer closes the connection, so it probably has no cluster certificates; hint: do not stop another node; to add certificates, undo this node's change, then stop all nodes and start them with the new settings"
    )]
    PeerWithoutCertificates,
    #[error(
        "the peer has cluster certificates, and this node has none; hint: do not stop another node; to add or remove certificates, undo the change, then stop all nodes and start them with the new settings"
    )]
    PeerWithCertificates,
    #[error(
        "TLS failed ({0}); hint: on every node, cluster.tls_ca must have the authorities of all nodes' certificates, which must be valid"
    )]
    Certificate(String),
    #[error("the peer is running, but its certificate has expired; hint: replace the file at its cluster.tls_cert")]
    PeerExpired,
    #[error("the peer rejects this node's certificate as expired; hint: replace the file at cluster.tls_cert")]
    OwnExpired,
    #[error(
        "the nodes have no cluster secret in common; hint: keep the old secret in cluster.secret_file until every node has the new one"
    )]
    Secret,
    #[error("{}", LinkRejection::Version)]
    Version,
}

impl Mismatch {
    /// Classifies a failure to start TLS.
    pub(super) fn of_tls(error: &io::Error) -> Option<Mismatch> {
        if matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset) {
            return Some(Mismatch::PeerWithoutCertificates);
        }
        Mismatch::of_certificate(error)
    }

    /// Classifies a failure of the handshake that follows.
    pub(super) fn of_handshake(error: &HandshakeError) -> Option<Mismatch> {
        match error {
            HandshakeError::Rejected(LinkRejection::Tls) => Some(Mismatch::PeerWithCertificates),
            HandshakeError::RejectedBy { rejection: LinkRejection::WrongSecret, .. } => Some(Mismatch::Secret),
            HandshakeError::Rejected(LinkRejection::Version) | HandshakeError::RejectedBy { rejection: LinkRejection::Version, .. } => {
                Some(Mismatch::Version)
            }
            // In TLS 1.3, a dialer learns only with its first read that the peer has rejected its certificate.
            HandshakeError::Io(error) => Mismatch::of_certificate(error),
            HandshakeError::Rejected(_) | HandshakeError::RejectedBy { .. } | HandshakeError::GivenUp => None,
        }
    }

    pub(super) fn of_certificate(error: &io::Error) -> Option<Mismatch> {
        Some(match error.get_ref()?.downcast_ref::<rustls::Error>()? {
            rustls::Error::InvalidCertificate(CertificateError::ExpiredContext { .. }) => Mismatch::PeerExpired,
            rustls::Error::AlertReceived(AlertDescription::CertificateExpired) => Mismatch::OwnExpired,
            // The library's text has the current time, so each attempt would look like a new problem.
            rustls::Error::InvalidCertificate(CertificateError::NotValidYetContext { .. }) => {
                Mismatch::Certificate("the peer's certificate is not valid yet".to_owned())
            }
            other => Mismatch::Certificate(other.to_string()),
        })
    }
}

/// The result of a handshake beside an open link.
pub(super) enum Probe {
    Works,
    Fails(Mismatch),
    /// The member did not respond, or was busy.
    Inconclusive,
}

/// Makes a handshake with a member, as a joiner so that the member keeps its link. One working secret is enough, because
/// a dialer tries them all.
pub(super) async fn probe(shared: &LinkState, node: NodeId) -> Probe {
    let config = &shared.config;
    let Some(address) = shared.members().addresses(node).into_iter().next() else { return Probe::Inconclusive };
    for key in config.secret.all() {
        let joiner = JoinerConfig::new(LinkSecret::of(vec![key]), config.node_uuid.clone(), config.name.clone());
        match test_handshake(&address, &JoinerConfig { tls: config.tls.clone(), ..joiner }).await {
            Ok(()) => return Probe::Works,
            Err(JoinerError::Refused { refusal: LinkRejection::WrongSecret, .. }) => {}
            // The open link proves that both nodes have certificates, so one of those is wrong.
            Err(JoinerError::Tls { error, .. }) => return Mismatch::of_certificate(&error).map_or(Probe::Inconclusive, Probe::Fails),
            Err(_) => return Probe::Inconclusive,
        }
    }
    Probe::Fails(Mismatch::Secret)
}
