//! Certificates generated for the test run, and clients that trust them.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};

/// A certificate authority (CA).
pub struct Authority(CertifiedIssuer<'static, KeyPair>);

/// The paths of a certificate, its key and its CA certificate.
pub struct TlsFiles {
    pub cert: PathBuf,
    pub key: PathBuf,
    pub ca: PathBuf,
}

impl Authority {
    pub fn new() -> Authority {
        let mut params = CertificateParams::new([]).expect("no names");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let key = KeyPair::generate().expect("a key pair");
        Authority(CertifiedIssuer::self_signed(params, key).expect("a certificate"))
    }

    pub fn pem(&self) -> String {
        self.0.pem()
    }

    /// Writes a certificate for 127.0.0.1, its key and the CA certificate to `folder`.
    pub fn issue(&self, folder: &Path) -> TlsFiles {
        self.issue_with(folder, CertificateParams::new(["127.0.0.1".to_owned()]).expect("a name"))
    }

    /// Like [`Authority::issue`], for a certificate that was issued an hour ago and expires after `left`.
    pub fn issue_expiring(&self, folder: &Path, left: Duration) -> TlsFiles {
        let now = UNIX_EPOCH + Duration::from_millis(engage::util::clock::wall_ms());
        let mut params = CertificateParams::new(["127.0.0.1".to_owned()]).expect("a name");
        params.not_before = (now - Duration::from_secs(3_600)).into();
        params.not_after = (now + left).into();
        self.issue_with(folder, params)
    }

    fn issue_with(&self, folder: &Path, mut params: CertificateParams) -> TlsFiles {
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let key = KeyPair::generate().expect("a key pair");
        let certificate = params.signed_by(&key, &self.0).expect("a certificate");
        std::fs::create_dir_all(folder).expect("the folder can be created");
        let [cert, key_file, ca] = ["cert.pem", "key.pem", "ca.pem"].map(|name| folder.join(name));
        std::fs::write(&cert, certificate.pem()).expect("a file can be written");
        std::fs::write(&key_file, key.serialize_pem()).expect("a file can be written");
        std::fs::write(&ca, self.pem()).expect("a file can be written");
        TlsFiles { cert, key: key_file, ca }
    }

    /// Returns a client configuration that trusts only this CA.
    pub fn client(&self) -> Arc<ClientConfig> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_slice(self.pem().as_bytes()).expect("a certificate")).expect("an authority");
        let config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider())).with_safe_default_protocol_versions();
        Arc::new(config.expect("versions").with_root_certificates(roots).with_no_client_auth())
    }
}

/// Converts a path to the value of a setting.
pub fn text(path: &Path) -> &str {
    path.to_str().expect("a UTF-8 path")
}
