//! Loads and reloads the TLS certificate and key of the HTTP port.

use arc_swap::ArcSwap;
use rustls::ServerConfig;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::telemetry::{self, Validity};

/// An error loading the certificate or key.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("cannot load certificate {}: {reason}; hint: http.tls_cert must be a PEM file with the certificate and its chain", path.display())]
    Certificate { path: PathBuf, reason: String },
    #[error("cannot load key {}: {reason}; hint: http.tls_key must be a PEM file with the private key", path.display())]
    Key { path: PathBuf, reason: String },
    #[error("cannot use certificate {} with key {}: {reason}; hint: the key must match the certificate", cert.display(), key.display())]
    Pair { cert: PathBuf, key: PathBuf, reason: String },
}

/// The server certificate. It can be reloaded at runtime.
#[derive(Debug)]
pub struct Certificate {
    cert: PathBuf,
    key: PathBuf,
    current: ArcSwap<CertifiedKey>,
}

impl Certificate {
    /// Reads a certificate chain and its key.
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn read(cert: &Path, key: &Path) -> Result<Arc<Certificate>, TlsError> {
        let current = ArcSwap::from_pointee(certified(cert, key)?);
        Ok(Arc::new(Certificate { cert: cert.to_owned(), key: key.to_owned(), current }))
    }

    /// Reloads the certificate and key. New connections use the new certificate.
    ///
    /// # Errors
    /// [`TlsError`]. The current certificate stays in use.
    pub(crate) fn read_again(&self) -> Result<(), TlsError> {
        self.current.store(Arc::new(certified(&self.cert, &self.key)?));
        Ok(())
    }

    /// Returns the validity period of the certificate in use. The rest of the chain is ignored, because clients may have
    /// other intermediates.
    pub(crate) fn validity(&self) -> Option<Validity> {
        Validity::of(self.current.load().cert.first()?)
    }

    /// Builds a rustls configuration that always presents the current certificate.
    #[must_use]
    pub(crate) fn server_config(self: Arc<Certificate>) -> ServerConfig {
        let builder = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider())).with_safe_default_protocol_versions();
        builder.expect("invariant: the provider supports the default TLS versions").with_no_client_auth().with_cert_resolver(self)
    }
}

impl ResolvesServerCert for Certificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.current.load_full())
    }
}

fn certified(cert: &Path, key: &Path) -> Result<CertifiedKey, TlsError> {
    let bad_cert = |reason: String| TlsError::Certificate { path: cert.to_owned(), reason };
    let chain: Vec<CertificateDer<'static>> =
        CertificateDer::pem_file_iter(cert).and_then(Iterator::collect).map_err(|error: pem::Error| bad_cert(describe(&error)))?;
    if chain.is_empty() {
        return Err(bad_cert("the file contains no certificate".to_owned()));
    }
    let private = PrivateKeyDer::from_pem_file(key).map_err(|error| TlsError::Key { path: key.to_owned(), reason: describe(&error) })?;
    let bad_pair = |error: rustls::Error| TlsError::Pair { cert: cert.to_owned(), key: key.to_owned(), reason: error.to_string() };
    let certified = CertifiedKey::from_der(chain, private, &aws_lc_rs::default_provider()).map_err(bad_pair)?;
    telemetry::record_certificate("http", &certified.cert);
    Ok(certified)
}

/// Describes a PEM error without revealing the file's content.
fn describe(error: &pem::Error) -> String {
    match error {
        pem::Error::Io(error) => error.to_string(),
        pem::Error::NoItemsFound => "the file contains no PEM item of the expected type".to_owned(),
        _ => "the file is not valid PEM".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};

    use super::*;
    use crate::telemetry::{Readings, install_metrics, names};

    #[test]
    fn rejected_certificate_is_not_reported_in_metrics() {
        install_metrics().unwrap();
        let folder = tempfile::tempdir().unwrap();
        let (cert, key) = (folder.path().join("cert.pem"), folder.path().join("key.pem"));
        let mut params = CertificateParams::new(vec!["engage.example".to_owned()]).unwrap();
        params.not_after = date_time_ymd(2032, 3, 1);
        std::fs::write(&cert, params.self_signed(&KeyPair::generate().unwrap()).unwrap().pem()).unwrap();
        std::fs::write(&key, KeyPair::generate().unwrap().serialize_pem()).unwrap();
        assert!(matches!(Certificate::read(&cert, &key), Err(TlsError::Pair { .. })));
        let watched = Readings::now().sum(names::CERTIFICATE_EXPIRY_TIMESTAMP_SECONDS, &[("kind", "http")]);
        assert_ne!(watched, 1_961_712_000, "2032-03-01");
    }
}
