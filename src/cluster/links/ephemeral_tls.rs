//! TLS 1.3 between nodes that have no certificates.
//!
//! Each process generates a key, and presents it as a raw public key (RFC 7250). A dialer accepts any key, so this layer
//! alone authenticates nobody. The handshake does that: its proofs of the cluster secret cover the session's exported
//! keying material (RFC 9266), which differs on the two sides of anyone who intercepts the connection.

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::{Arc, LazyLock};

use aws_lc_rs::signature::Ed25519KeyPair;
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::AlwaysResolvesServerRawPublicKeys;
use rustls::sign::CertifiedKey;
use rustls::version::TLS13;
use rustls::{ClientConfig, DigitallySignedStruct, PeerIncompatible, ServerConfig, SignatureScheme};
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

use super::handshake::SessionBinding;
use super::socket::Duplex;

const BINDING_LABEL: &[u8] = b"EXPORTER-Channel-Binding";

static CLIENT: LazyLock<Result<Arc<ClientConfig>, rustls::Error>> = LazyLock::new(client_config);
static SERVER: LazyLock<Result<Arc<ServerConfig>, rustls::Error>> = LazyLock::new(server_config);

/// An encrypted connection whose peer is not authenticated yet.
pub(super) struct Encrypted {
    pub stream: Box<dyn Duplex>,
    pub binding: SessionBinding,
}

/// Starts TLS as the client.
pub(super) async fn connect(stream: Box<dyn Duplex>) -> io::Result<Encrypted> {
    let config = CLIENT.clone().map_err(io::Error::other)?;
    // The name is not checked. An IP address keeps it out of the TLS hello.
    let name = ServerName::from(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
    let stream = TlsConnector::from(config).connect(name, stream).await?;
    let binding = stream.get_ref().1.export_keying_material(SessionBinding::default(), BINDING_LABEL, None).map_err(io::Error::other)?;
    Ok(Encrypted { stream: Box::new(TlsStream::from(stream)), binding })
}

/// Starts TLS as the server.
pub(super) async fn accept(stream: Box<dyn Duplex>) -> io::Result<Encrypted> {
    let config = SERVER.clone().map_err(io::Error::other)?;
    let stream = TlsAcceptor::from(config).accept(stream).await?;
    let binding = stream.get_ref().1.export_keying_material(SessionBinding::default(), BINDING_LABEL, None).map_err(io::Error::other)?;
    Ok(Encrypted { stream: Box::new(TlsStream::from(stream)), binding })
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::aws_lc_rs::default_provider())
}

fn client_config() -> Result<Arc<ClientConfig>, rustls::Error> {
    let provider = provider();
    let verifier = AnyPublicKey { algorithms: provider.signature_verification_algorithms };
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config))
}

fn server_config() -> Result<Arc<ServerConfig>, rustls::Error> {
    let provider = provider();
    let key = generate_key(&provider)?;
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&TLS13])?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(AlwaysResolvesServerRawPublicKeys::new(Arc::new(key))));
    config.send_tls13_tickets = 0;
    Ok(Arc::new(config))
}

fn generate_key(provider: &CryptoProvider) -> Result<CertifiedKey, rustls::Error> {
    let generated = Ed25519KeyPair::generate().and_then(|pair| pair.to_pkcs8v1()).map_err(|_| rustls::Error::FailedToGetRandomBytes)?;
    let key = provider.key_provider.load_private_key(PrivatePkcs8KeyDer::from(generated.as_ref().to_vec()).into())?;
    let public_key = key.public_key().ok_or(rustls::InconsistentKeys::Unknown)?.to_vec();
    Ok(CertifiedKey::new(vec![CertificateDer::from(public_key)], key))
}

/// Accepts any server that has the private key of the public key that it presents.
#[derive(Debug)]
struct AnyPublicKey {
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for AnyPublicKey {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        key: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature_with_raw_key(message, &SubjectPublicKeyInfoDer::from(key.as_ref()), signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}
