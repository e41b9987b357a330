//! Validates the data directory, keys and certificates that a configuration refers to, in the same way as a starting
//! node and its peers would. Also validates tokens. Starts no node.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{CertificateError, RootCertStore};

use super::{NodeError, wiring};
use crate::backup::Location;
use crate::config::{BackupUrl, Config, Problem, secrets};
use crate::http::server::tls;
use crate::protocol::token::{TokenError, Verifier, long_keys_of};
use crate::telemetry::traces;
use crate::util::clock;

/// Returns all problems, by configuration key.
#[must_use]
pub(crate) fn check(config: &Config) -> Vec<Problem> {
    let Config { auth, cluster, http, .. } = config;
    let mut problems = expired(config);
    if auth.has_token_key()
        && auth.jwks_url.is_none()
        && let Err(error) = wiring::verifier(auth)
    {
        let key = match &error {
            NodeError::TokenKey { key, .. } | NodeError::TokenKeyFile { key, .. } | NodeError::SecretFile { key, .. } => key,
            _ => "auth",
        };
        // The error already starts with the key, so strip it.
        let message = error.to_string();
        problems.push(problem(key, message.strip_prefix(&format!("{key}: ")).unwrap_or(&message)));
    }
    if let Some(document) = auth.jwks_file.as_deref().and_then(|path| std::fs::read_to_string(path).ok()) {
        for kid in long_keys_of(&document) {
            let message = format!(
                "contains the RSA key {kid:?}, which is longer than 8192 bits, so its tokens are rejected; hint: use 2048 to 8192 bits"
            );
            problems.push(problem("auth.jwks_file", message));
        }
    }
    if let (Some(cert), Some(key)) = (&http.tls_cert, &http.tls_key)
        && let Err(error) = tls::Certificate::read(cert, key)
    {
        problems.push(problem("http.tls_cert", error.to_string()));
    }
    match wiring::link_tls(cluster) {
        Ok(_) => problems.extend(peer_rejections(config).into_iter().map(|message| problem("cluster.tls_cert", message))),
        Err(error) => problems.push(problem("cluster.tls_cert", error.to_string())),
    }
    if let Some(Err(error)) = config.backup.url.as_deref().and_then(|url| url.parse().ok()).map(Location::new) {
        problems.push(problem("backup.url", format!("does not work in this environment: {error}")));
    }
    if let Some(Err(error)) = config.traces.otlp_url.as_deref().map(traces::check_url) {
        let (key, message) = ("traces.otlp_url", error.to_string());
        problems.push(problem(key, message.strip_prefix(key).unwrap_or(&message).trim_start()));
    }
    problems
}

/// Returns a warning if the current user cannot write to the data directory. This is not an error, because a
/// configuration is often checked by another user or on another machine.
#[must_use]
pub(crate) fn advice(config: &Config) -> Option<String> {
    let data_dir = &config.node.data_dir;
    let is_written = config.node.written_dir().is_some() || !secrets::are_configured(config);
    let error = is_written.then(|| check_writable(data_dir).err()).flatten()?;
    Some(format!(
        "node.data_dir = {data_dir:?} cannot be used by this user: {error}; hint: choose a directory that the node's user can write to or create"
    ))
}

/// Returns a warning if scheduled backups go to a local directory that is missing. This is not an error, because its
/// volume may be mounted only for the node.
#[must_use]
pub(crate) fn backup_advice(config: &Config) -> Option<String> {
    let BackupUrl::File(path) = config.backup.url.as_deref()?.parse().ok()? else { return None };
    (!path.is_dir()).then(|| {
        format!("backup.url names {path:?}, which is not an accessible directory, so scheduled backups will fail; hint: mount its volume, or create it")
    })
}

/// Returns a warning if the configured ledger limit does not fit in the memory available to this process.
#[must_use]
pub(crate) fn memory_advice(config: &Config) -> Option<String> {
    super::memory::advice(config, crate::telemetry::available_memory())
}

/// Tests write access to a directory, or to its nearest existing ancestor. Leaves nothing behind.
fn check_writable(folder: &Path) -> io::Result<()> {
    for path in folder.ancestors() {
        // The last ancestor of a relative path is the working directory.
        let path = if path.as_os_str().is_empty() { Path::new(".") } else { path };
        match fs::metadata(path) {
            Ok(found) if found.is_dir() => {
                let probe_dir = path.join(format!(".engage-check-{}", std::process::id()));
                return fs::create_dir(&probe_dir).and_then(|()| fs::remove_dir(&probe_dir));
            }
            Ok(_) => return Err(ErrorKind::NotADirectory.into()),
            // A dangling symlink also prevents creating the directory.
            Err(error) if error.kind() != ErrorKind::NotFound || fs::symlink_metadata(path).is_ok() => return Err(error),
            Err(_) => {}
        }
    }
    Err(ErrorKind::NotFound.into())
}

/// Checks that a node with this secret accepts the token, ignoring issuer and audience.
///
/// # Errors
/// Returns the reason why the token would be rejected.
pub fn token(token: &str, secret: &str) -> Result<(), TokenError> {
    let verifier = Verifier::from_secret(secret.as_bytes()).map_err(|_| TokenError::Invalid)?;
    verifier.verify(token, clock::wall_ms()).map(drop)
}

/// Returns the reasons why peers would reject this node's certificate. It must be valid as a client certificate, and as
/// a server certificate for the node's cluster host.
fn peer_rejections(config: &Config) -> Vec<String> {
    let (Some(path), Some(authority)) = (&config.cluster.tls_cert, &config.cluster.tls_ca) else { return Vec::new() };
    let (chain, mut roots) = (certificates(path), RootCertStore::empty());
    roots.add_parsable_certificates(certificates(authority));
    let Some((leaf, intermediates)) = chain.split_first().filter(|_| chain_validity_problem(path).is_none()) else { return Vec::new() };
    let Ok(parsed) = ParsedCertificate::try_from(leaf) else { return Vec::new() };
    let (now, provider) = (now(), Arc::new(aws_lc_rs::default_provider()));
    let as_server =
        verify_server_cert_signed_by_trust_anchor(&parsed, &roots, intermediates, now, provider.signature_verification_algorithms.all);
    let clients = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build();
    let as_client = clients.map_or(Ok(()), |clients| clients.verify_client_cert(leaf, intermediates, now).map(drop));
    let mut problems = Vec::new();
    if let Err(error) = as_server.and(as_client) {
        let why = match &error {
            rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
                "it is not signed by a CA in cluster.tls_ca".to_owned()
            }
            rustls::Error::InvalidCertificate(CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. }) => {
                "it must be valid for both servers and clients (serverAuth and clientAuth)".to_owned()
            }
            other => other.to_string(),
        };
        problems.push(format!("= {path:?} will be rejected by the other nodes: {why}"));
    }
    let address = config.cluster_address(config.cluster.listen.port());
    let host = address.rsplit_once(':').map_or(address.as_str(), |(host, _)| host).trim_matches(['[', ']']);
    if !ServerName::try_from(host).is_ok_and(|name| verify_server_name(&parsed, &name).is_ok()) {
        problems.push(format!(
            "= {path:?} will be rejected by the other nodes: it is not valid for {host}, the host that they connect to; hint: use a certificate for that host, or change cluster.advertise"
        ));
    }
    problems
}

/// Returns the readable certificates in a PEM file.
fn certificates(path: &Path) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_file_iter(path).into_iter().flatten().flatten().collect()
}

fn now() -> UnixTime {
    UnixTime::since_unix_epoch(Duration::from_millis(clock::wall_ms()))
}

/// Reports certificates that are expired or not yet valid. The node still starts with them, because it is also needed
/// as a replica.
#[must_use]
pub(crate) fn expired(config: &Config) -> Vec<Problem> {
    let named = [("http.tls_cert", &config.http.tls_cert), ("cluster.tls_cert", &config.cluster.tls_cert)];
    let chain_validity_problem = |(key, path): (&str, &Option<_>)| Some(problem(key, chain_validity_problem(Option::as_deref(path)?)?));
    named.into_iter().filter_map(chain_validity_problem).collect()
}

fn problem(key: &str, message: impl Into<String>) -> Problem {
    Problem { key: key.to_owned(), source: None, message: message.into() }
}

/// Checks the validity period of a replacement certificate. The rest of the chain is ignored, because clients may have
/// other intermediates.
///
/// # Errors
/// Returns the problem, prefixed with `key`.
pub(super) fn leaf_validity(key: &str, path: Option<&Path>) -> Result<(), String> {
    let problem =
        path.and_then(|path| CertificateDer::pem_file_iter(path).ok()?.flatten().next().and_then(|leaf| validity_problem(path, &leaf)));
    problem.map_or(Ok(()), |what| Err(format!("{key} {what}")))
}

/// Checks a replacement for the cluster certificate. Open links would hide a wrong one until they reconnect.
///
/// # Errors
/// Returns the first problem, prefixed with its key.
pub(super) fn cluster_certificate(config: &Config) -> Result<(), String> {
    leaf_validity("cluster.tls_cert", config.cluster.tls_cert.as_deref())?;
    peer_rejections(config).first().map_or(Ok(()), |what| Err(format!("cluster.tls_cert {what}")))
}

/// Describes the first certificate in the chain that is expired or not yet valid. Unreadable files are reported
/// elsewhere.
fn chain_validity_problem(path: &Path) -> Option<String> {
    CertificateDer::pem_file_iter(path).ok()?.flatten().find_map(|certificate| validity_problem(path, &certificate))
}

fn validity_problem(path: &Path, certificate: &CertificateDer<'_>) -> Option<String> {
    let now = now();
    let algorithms = aws_lc_rs::default_provider().signature_verification_algorithms.all;
    let no_roots = RootCertStore { roots: Vec::new() };
    let days = |from: UnixTime, to: UnixTime| to.as_secs().saturating_sub(from.as_secs()) / 86_400;
    let parsed = ParsedCertificate::try_from(certificate).ok()?;
    // rustls checks the validity period before the issuer, so an empty root store is enough.
    let result = verify_server_cert_signed_by_trust_anchor(&parsed, &no_roots, &[], now, algorithms);
    let Err(rustls::Error::InvalidCertificate(error)) = result else { return None };
    let what = match error {
        CertificateError::ExpiredContext { not_after, .. } => format!("expired {} days ago", days(not_after, now)),
        CertificateError::NotValidYetContext { not_before, .. } => format!("is not valid for another {} days", days(now, not_before)),
        CertificateError::Expired => "is never valid because its end date precedes its start date".to_owned(),
        _ => return None,
    };
    Some(format!("= {path:?} contains a certificate that {what}, so connecting peers reject it; hint: replace the certificate"))
}

#[cfg(test)]
mod tests {
    use rcgen::ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth};
    use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose};

    use super::*;

    type Authority = CertifiedIssuer<'static, KeyPair>;

    fn authority() -> Authority {
        let mut params = CertificateParams::new([]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
    }

    /// Checks a node whose certificate for n1.example.com is signed by `issuer` while peers trust `trusted`.
    fn problems_for(issuer: &Authority, trusted: &Authority, purposes: &[ExtendedKeyUsagePurpose], advertise: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let mut params = CertificateParams::new(["n1.example.com".to_owned(), "::1".to_owned()]).unwrap();
        params.extended_key_usages = purposes.to_vec();
        let key = KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, issuer).unwrap();
        let mut config = Config::default();
        config.node.data_dir = folder.path().to_owned();
        let write_file = |name: &str, text: String| {
            std::fs::write(folder.path().join(name), text).unwrap();
            Some(folder.path().join(name))
        };
        config.cluster.tls_cert = write_file("cert.pem", certificate.pem());
        config.cluster.tls_key = write_file("key.pem", key.serialize_pem());
        config.cluster.tls_ca = write_file("ca.pem", trusted.pem());
        config.cluster.advertise = Some(advertise.to_owned());
        check(&config).iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn data_dir_check_warns_and_leaves_no_files() {
        let folder = tempfile::tempdir().unwrap();
        let inside = |name: &str| folder.path().join(name);
        let advice_for = |data_dir: &Path| {
            let mut config = Config::default();
            config.node.data_dir = data_dir.to_owned();
            assert_eq!(check(&config), [], "an unusable data_dir is only a warning");
            advice(&config).unwrap_or_default()
        };
        for good in [folder.path(), &inside("new"), &inside("new/and/deep")] {
            assert_eq!(advice_for(good), "", "{good:?}");
        }
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
        fs::write(inside("file"), "").unwrap();
        std::os::unix::fs::symlink("nowhere", inside("link")).unwrap();
        for bad in [inside("file"), inside("file/data"), inside("link"), "/proc/engage".into()] {
            let warning = advice_for(&bad);
            assert!(warning.starts_with(&format!("node.data_dir = {bad:?} cannot be used by this user: ")), "{warning}");
        }
    }

    #[test]
    fn missing_backup_directory_gets_a_warning() {
        let folder = tempfile::tempdir().unwrap();
        let mut config = Config::default();
        config.backup.url = Some(format!("file://{}/copies", folder.path().display()));
        assert!(backup_advice(&config).is_some_and(|advice| advice.contains("copies")));
        fs::create_dir(folder.path().join("copies")).unwrap();
        assert_eq!(backup_advice(&config), None);
    }

    #[test]
    fn invalid_cluster_certificate_is_explained() {
        let (ours, theirs) = (authority(), authority());
        let both = [ServerAuth, ClientAuth];
        for (purposes, advertise) in [(&both[..], "n1.example.com:7401"), (&[], "n1.example.com:7401"), (&both, "[::1]:7401")] {
            assert_eq!(problems_for(&ours, &ours, purposes, advertise), "", "{purposes:?} {advertise}");
        }
        let assert_rejected =
            |report: &str, why: &str| assert!(report.starts_with("cluster.tls_cert = ") && report.contains(why), "{report}");
        assert_rejected(&problems_for(&theirs, &ours, &both, "n1.example.com:7401"), "not signed by a CA in cluster.tls_ca");
        assert_rejected(&problems_for(&ours, &ours, &[ServerAuth], "n1.example.com:7401"), "valid for both servers and clients");
        assert_rejected(&problems_for(&ours, &ours, &[ClientAuth], "n1.example.com:7401"), "valid for both servers and clients");
        assert_rejected(
            &problems_for(&ours, &ours, &both, "n2.example.com:7401"),
            "it is not valid for n2.example.com, the host that they connect to",
        );
        let twice = problems_for(&theirs, &ours, &both, "10.0.0.1:7401");
        assert!(twice.contains("not signed by a CA") && twice.contains("it is not valid for 10.0.0.1"), "{twice}");
    }
}
