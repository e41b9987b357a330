//! Mutual TLS with the operator's certificates. Both sides verify the peer's certificate against `cluster.tls_ca`.
//!
//! A node's certificate must list the host of its `cluster.advertise` address, a DNS name or IP address, among its
//! alternative names. It must allow both server and client authentication. Peers still prove the cluster secret inside
//! the TLS connection.

use arc_swap::ArcSwap;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::telemetry::{self, Validity};

/// Why the TLS files could not be loaded.
#[derive(Debug, thiserror::Error)]
pub enum LinkTlsError {
    #[error("certificate {} can't be used: {reason}; hint: set cluster.tls_cert to a PEM file with the certificate and its chain", path.display())]
    Certificate { path: PathBuf, reason: String },
    #[error("key {} can't be used: {reason}; hint: set cluster.tls_key to a PEM file with the private key", path.display())]
    Key { path: PathBuf, reason: String },
    #[error("CA file {} can't be used: {reason}; hint: set cluster.tls_ca to a PEM file with the CA certificates that sign the node certificates", path.display())]
    Authority { path: PathBuf, reason: String },
    #[error("certificate {} and key {} can't be used: {reason}; hint: the key must match the certificate", cert.display(), key.display())]
    Pair { cert: PathBuf, key: PathBuf, reason: String },
}

/// The TLS file paths from `[cluster]`.
#[derive(Clone, Debug)]
pub struct LinkTlsFiles {
    pub cert: PathBuf,
    pub key: PathBuf,
    pub ca: PathBuf,
}

/// A node's certificate and trusted CAs. A reload applies to all clones.
#[derive(Clone)]
pub struct LinkTls {
    files: LinkTlsFiles,
    current: Arc<ArcSwap<Configs>>,
}

struct Configs {
    client: Arc<ClientConfig>,
    server: Arc<ServerConfig>,
    validity: Option<Validity>,
}

impl fmt::Debug for LinkTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LinkTls")
    }
}

impl LinkTls {
    /// Reads the files.
    ///
    /// # Errors
    /// [`LinkTlsError`].
    pub fn read(files: &LinkTlsFiles) -> Result<LinkTls, LinkTlsError> {
        Ok(LinkTls { files: files.clone(), current: Arc::new(ArcSwap::from_pointee(Configs::read(files)?)) })
    }

    /// Reloads the files. Only new links use the new certificates.
    ///
    /// # Errors
    /// [`LinkTlsError`]. The previous configuration stays in use.
    pub(crate) fn read_again(&self) -> Result<(), LinkTlsError> {
        self.current.store(Arc::new(Configs::read(&self.files)?));
        Ok(())
    }

    /// Returns the validity period of the certificate in use.
    pub(crate) fn validity(&self) -> Option<Validity> {
        self.current.load().validity
    }

    pub(super) fn client(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.current.load().client)
    }

    pub(super) fn server(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.current.load().server)
    }
}

impl Configs {
    fn read(files: &LinkTlsFiles) -> Result<Configs, LinkTlsError> {
        let chain = certificates(&files.cert).map_err(|reason| LinkTlsError::Certificate { path: files.cert.clone(), reason })?;
        let key = PrivateKeyDer::from_pem_file(&files.key)
            .map_err(|error| LinkTlsError::Key { path: files.key.clone(), reason: describe_pem_error(&error) })?;
        let roots = Arc::new(authority(&files.ca)?);
        let provider = Arc::new(aws_lc_rs::default_provider());
        let bad_pair =
            |error: rustls::Error| LinkTlsError::Pair { cert: files.cert.clone(), key: files.key.clone(), reason: error.to_string() };
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider))
            .build()
            .map_err(|error| LinkTlsError::Authority { path: files.ca.clone(), reason: error.to_string() })?;
        let server = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(bad_pair)?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain.clone(), key.clone_key())
            .map_err(bad_pair)?;
        let client = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(bad_pair)?
            .with_root_certificates(roots)
            .with_client_auth_cert(chain.clone(), key)
            .map_err(bad_pair)?;
        telemetry::record_certificate("cluster", &chain);
        Ok(Configs { client: Arc::new(client), server: Arc::new(server), validity: Validity::of_chain(&chain) })
    }
}

/// Returns the host of an address as a TLS server name.
pub(super) fn server_name(address: &str) -> Option<ServerName<'static>> {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    ServerName::try_from(host.to_owned()).ok()
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let chain: Vec<CertificateDer<'static>> =
        CertificateDer::pem_file_iter(path).and_then(Iterator::collect).map_err(|error| describe_pem_error(&error))?;
    if chain.is_empty() { Err("the file contains no certificate".to_owned()) } else { Ok(chain) }
}

fn authority(path: &Path) -> Result<RootCertStore, LinkTlsError> {
    let bad = |reason: String| LinkTlsError::Authority { path: path.to_owned(), reason };
    let mut roots = RootCertStore::empty();
    for certificate in certificates(path).map_err(bad)? {
        roots.add(certificate).map_err(|error| bad(error.to_string()))?;
    }
    Ok(roots)
}

/// Describes a PEM error without quoting the file's contents.
fn describe_pem_error(error: &pem::Error) -> String {
    match error {
        pem::Error::Io(error) => error.to_string(),
        pem::Error::NoItemsFound => "the file contains no PEM item of the expected type".to_owned(),
        _ => "the file is not valid PEM".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn server_name_is_the_host() {
        let shown = |address: &str| server_name(address).map(|name| name.to_str().into_owned());
        assert_eq!(shown("n1.example:7401").as_deref(), Some("n1.example"));
        assert_eq!(shown("10.0.0.1:7401").as_deref(), Some("10.0.0.1"));
        assert_eq!(shown("[::1]:7401").as_deref(), Some("::1"));
        assert_eq!(shown("not a host:1"), None);
    }

    #[test]
    fn missing_file_error_names_path_and_key() {
        let none = PathBuf::from("/nowhere/x.pem");
        let error = LinkTls::read(&LinkTlsFiles { cert: none.clone(), key: none.clone(), ca: none }).unwrap_err().to_string();
        assert!(error.contains("/nowhere/x.pem") && error.contains("cluster.tls_cert"), "{error}");
    }
}
