//! Turns a TCP connection into an authenticated and encrypted one. The nodes' settings and versions decide when TLS
//! starts:
//!
//! | Nodes | TLS |
//! |---|---|
//! | With `cluster.tls_cert` | Starts before the hello, with those certificates |
//! | Without it | Starts after the challenge, with an `ephemeral_tls` key |
//! | Without it, and one of them runs 0.8.0 | None. Such a member is rejected once the cluster has switched. |

use std::io;

use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

use super::ephemeral_tls;
use super::handshake::{self, DialRequest, HandshakeError, Me, Opening, Peer, RejectedDialer};
use super::hello::{Hello, HistoryCheck, Identity, Role};
use super::rejection::LinkRejection;
use super::socket::Duplex;
use super::tls::{LinkTls, server_name};

/// The first protocol version in which nodes without certificates start TLS.
const ENCRYPTED_SINCE_VERSION: u16 = 14;

/// A connection before its handshake.
pub(crate) struct Connection {
    stream: Box<dyn Duplex>,
    has_tls: bool,
}

/// A connection after its handshake.
pub(crate) struct Authenticated {
    pub stream: Box<dyn Duplex>,
    pub role: Role,
    pub peer: Peer,
}

impl Connection {
    /// Wraps an outgoing connection, and starts TLS if this node has certificates.
    ///
    /// # Errors
    /// The host is not a valid server name, or the peer's certificate is not accepted.
    pub async fn outgoing(stream: TcpStream, address: &str, tls: Option<&LinkTls>) -> io::Result<Connection> {
        let Some(tls) = tls else { return Ok(Connection { stream: Box::new(stream), has_tls: false }) };
        let name =
            server_name(address).ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "the host is not a valid TLS server name"))?;
        let stream = TlsConnector::from(tls.client()).connect(name, stream).await?;
        Ok(Connection { stream: Box::new(TlsStream::from(stream)), has_tls: true })
    }

    /// Wraps an incoming connection, and starts TLS if this node has certificates.
    ///
    /// # Errors
    /// The peer has no certificate, or it is not accepted.
    pub async fn incoming(stream: TcpStream, tls: Option<&LinkTls>) -> io::Result<Connection> {
        let Some(tls) = tls else { return Ok(Connection { stream: Box::new(stream), has_tls: false }) };
        let stream = TlsAcceptor::from(tls.server()).accept(stream).await?;
        Ok(Connection { stream: Box::new(TlsStream::from(stream)), has_tls: true })
    }

    /// Runs the dialer's side of the handshake. See [`handshake::finish_dial`].
    ///
    /// # Errors
    /// [`HandshakeError`].
    pub async fn dial(
        mut self,
        me: &Me<'_>,
        request: DialRequest,
        check_peer: impl FnOnce(&Identity<'_>, u16) -> Result<(), LinkRejection> + Send,
    ) -> Result<Authenticated, HandshakeError> {
        let mut opening = handshake::send_hello(&mut self.stream, me, request).await?;
        if self.needs_tls_after(&opening) {
            let encrypted = ephemeral_tls::connect(self.stream).await?;
            self.stream = encrypted.stream;
            opening.session = Some(encrypted.binding);
        }
        let peer = handshake::finish_dial(&mut self.stream, me, &opening, check_peer).await?;
        Ok(Authenticated { stream: self.stream, role: request.role, peer })
    }

    /// Runs the acceptor's side of the handshake. See [`handshake::finish_accept`].
    ///
    /// # Errors
    /// [`HandshakeError`].
    pub async fn accept(
        mut self,
        me: &Me<'_>,
        check_peer: impl FnOnce(&Hello<'_>, u16) -> Result<Option<HistoryCheck>, RejectedDialer> + Send,
    ) -> Result<Authenticated, HandshakeError> {
        let mut opening = handshake::receive_hello(&mut self.stream).await?;
        if self.needs_tls_after(&opening) {
            let encrypted = ephemeral_tls::accept(self.stream).await.map_err(|error| match error.kind() {
                io::ErrorKind::InvalidData => HandshakeError::Rejected(LinkRejection::Broken),
                _ => HandshakeError::GivenUp,
            })?;
            self.stream = encrypted.stream;
            opening.session = Some(encrypted.binding);
        }
        let (role, peer) = handshake::finish_accept(&mut self.stream, me, &opening, check_peer).await?;
        Ok(Authenticated { stream: self.stream, role, peer })
    }

    fn needs_tls_after(&self, opening: &Opening) -> bool {
        !self.has_tls && opening.version >= ENCRYPTED_SINCE_VERSION
    }
}
