//! What is wrong with the folder, the keys and the certificates that a configuration names, judged as a start does, and as those do who connect; and with a token.
//! Starts nothing.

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

use super::{NodeError, parts};
use crate::clock;
use crate::config::{Config, Problem, secrets};
use crate::http::server::tls;
use crate::protocol::token::{TokenError, Verifier, long_keys_of};
use crate::traces;

/// All that is wrong, by the keys of the configuration.
#[must_use]
pub fn check(config: &Config) -> Vec<Problem> {
    let Config { auth, cluster, http, .. } = config;
    let mut problems = expired(config);
    if auth.has_token_key()
        && auth.jwks_url.is_none()
        && let Err(error) = parts::verifier(auth)
    {
        let key = match &error {
            NodeError::TokenKey { key, .. } | NodeError::TokenKeyFile { key, .. } | NodeError::SecretFile { key, .. } => key,
            _ => "auth",
        };
        // It begins with its key by itself.
        let message = error.to_string();
        problems.push(problem(key, message.strip_prefix(&format!("{key}: ")).unwrap_or(&message)));
    }
    if let Some(document) = auth.jwks_file.as_deref().and_then(|path| std::fs::read_to_string(path).ok()) {
        for kid in long_keys_of(&document) {
            let message =
                format!("holds the RSA key {kid:?}, which is longer than 8192 bits: no token of it is taken; hint: 2048 to 8192 bits");
            problems.push(problem("auth.jwks_file", message));
        }
    }
    if let (Some(cert), Some(key)) = (&http.tls_cert, &http.tls_key)
        && let Err(error) = tls::Certificate::read(cert, key)
    {
        problems.push(problem("http.tls_cert", error.to_string()));
    }
    match parts::link_tls(cluster) {
        Ok(_) => problems.extend(refused_by_nodes(config).into_iter().map(|message| problem("cluster.tls_cert", message))),
        Err(error) => problems.push(problem("cluster.tls_cert", error.to_string())),
    }
    if let Some(Err(error)) = config.traces.otlp_url.as_deref().map(traces::judge) {
        let (key, message) = ("traces.otlp_url", error.to_string());
        problems.push(problem(key, message.strip_prefix(key).unwrap_or(&message).trim_start()));
    }
    problems
}

/// What a start by this user would fail of. Not wrong by itself: many look at a configuration as somebody else, or on another machine.
#[must_use]
pub fn advice(config: &Config) -> Option<String> {
    let data_dir = &config.node.data_dir;
    let is_written = config.node.written_dir().is_some() || !secrets::are_configured(config);
    let error = is_written.then(|| try_folder(data_dir).err()).flatten()?;
    Some(format!(
        "node.data_dir = {data_dir:?} can't be used by this user: {error}; hint: a folder that the node's user may write to, or can make"
    ))
}

/// Whether this user can write in a folder, or make it: that is tried where it is, or would be, and nothing stays there.
fn try_folder(folder: &Path) -> io::Result<()> {
    for place in folder.ancestors() {
        // Above a relative path is the folder where this runs.
        let place = if place.as_os_str().is_empty() { Path::new(".") } else { place };
        match fs::metadata(place) {
            Ok(found) if found.is_dir() => {
                let trial = place.join(format!(".engage-check-{}", std::process::id()));
                return fs::create_dir(&trial).and_then(|()| fs::remove_dir(&trial));
            }
            Ok(_) => return Err(ErrorKind::NotADirectory.into()),
            // A link that leads nowhere is there all the same, and no folder can be made in its place.
            Err(error) if error.kind() != ErrorKind::NotFound || fs::symlink_metadata(place).is_ok() => return Err(error),
            Err(_) => {}
        }
    }
    Err(ErrorKind::NotFound.into())
}

/// Whether nodes that check tokens with this secret take one. By whom and for whom it was made is another matter.
///
/// # Errors
/// What is wrong with it.
pub fn token(token: &str, secret: &str) -> Result<(), TokenError> {
    let verifier = Verifier::from_secret(secret.as_bytes()).map_err(|_| TokenError::Invalid)?;
    verifier.verify(token, clock::wall_ms()).map(drop)
}

/// What the other nodes have against the certificate that this one shows them. It dials them as a client, and is dialed as a server, by the host of its address.
fn refused_by_nodes(config: &Config) -> Vec<String> {
    let (Some(path), Some(authority)) = (&config.cluster.tls_cert, &config.cluster.tls_ca) else { return Vec::new() };
    let (chain, mut roots) = (certificates(path), RootCertStore::empty());
    roots.add_parsable_certificates(certificates(authority));
    let Some((own, others)) = chain.split_first().filter(|_| untimely(path).is_none()) else { return Vec::new() };
    let Ok(parsed) = ParsedCertificate::try_from(own) else { return Vec::new() };
    let (now, provider) = (now(), Arc::new(aws_lc_rs::default_provider()));
    let as_server = verify_server_cert_signed_by_trust_anchor(&parsed, &roots, others, now, provider.signature_verification_algorithms.all);
    let clients = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build();
    let as_client = clients.map_or(Ok(()), |clients| clients.verify_client_cert(own, others, now).map(drop));
    let mut wrong = Vec::new();
    if let Err(error) = as_server.and(as_client) {
        let why = match &error {
            rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
                "nobody in cluster.tls_ca has signed it".to_owned()
            }
            rustls::Error::InvalidCertificate(CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. }) => {
                "it must be good for servers and for clients (serverAuth and clientAuth)".to_owned()
            }
            other => other.to_string(),
        };
        wrong.push(format!("= {path:?} is refused by the other nodes: {why}"));
    }
    let address = config.cluster_address(config.cluster.listen.port());
    let host = address.rsplit_once(':').map_or(address.as_str(), |(host, _)| host).trim_matches(['[', ']']);
    if !ServerName::try_from(host).is_ok_and(|name| verify_server_name(&parsed, &name).is_ok()) {
        wrong.push(format!(
            "= {path:?} is refused by the other nodes: it does not name {host}, where they reach this one; hint: one that does, or another host in cluster.advertise"
        ));
    }
    wrong
}

/// Those that can be read in a file.
fn certificates(path: &Path) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_file_iter(path).into_iter().flatten().flatten().collect()
}

fn now() -> UnixTime {
    UnixTime::since_unix_epoch(Duration::from_millis(clock::wall_ms()))
}

/// The certificates that those who connect don't take, since their time is over or has not come. A node starts with them all the same: it is a replica, too.
#[must_use]
pub fn expired(config: &Config) -> Vec<Problem> {
    let named = [("http.tls_cert", &config.http.tls_cert), ("cluster.tls_cert", &config.cluster.tls_cert)];
    let untimely = |(key, path): (&str, &Option<_>)| Some(problem(key, untimely(Option::as_deref(path)?)?));
    named.into_iter().filter_map(untimely).collect()
}

fn problem(key: &str, message: impl Into<String>) -> Problem {
    Problem { key: key.to_owned(), source: None, message: message.into() }
}

/// Whether it is the time of a certificate that is to take the place of another one, the file of this key. Those of its chain don't count: clients may know others in their place.
///
/// # Errors
/// What is wrong.
pub(super) fn own_time(key: &str, path: Option<&Path>) -> Result<(), String> {
    let wrong = path.and_then(|path| CertificateDer::pem_file_iter(path).ok()?.flatten().next().and_then(|own| judge_time(path, &own)));
    wrong.map_or(Ok(()), |what| Err(format!("{key} {what}")))
}

/// What is wrong with the time of a certificate, or of one in its chain. What can't be read is another problem.
fn untimely(path: &Path) -> Option<String> {
    CertificateDer::pem_file_iter(path).ok()?.flatten().find_map(|certificate| judge_time(path, &certificate))
}

fn judge_time(path: &Path, certificate: &CertificateDer<'_>) -> Option<String> {
    let now = now();
    let algorithms = aws_lc_rs::default_provider().signature_verification_algorithms.all;
    let nobody = RootCertStore { roots: Vec::new() };
    let days = |from: UnixTime, to: UnixTime| to.as_secs().saturating_sub(from.as_secs()) / 86_400;
    let parsed = ParsedCertificate::try_from(certificate).ok()?;
    // Its time is judged first; that nobody has signed it is no news here.
    let judged = verify_server_cert_signed_by_trust_anchor(&parsed, &nobody, &[], now, algorithms);
    let Err(rustls::Error::InvalidCertificate(error)) = judged else { return None };
    let what = match error {
        CertificateError::ExpiredContext { not_after, .. } => format!("expired {} days ago", days(not_after, now)),
        CertificateError::NotValidYetContext { not_before, .. } => format!("is not valid for another {} days", days(now, not_before)),
        CertificateError::Expired => "is never valid: it ends before it begins".to_owned(),
        _ => return None,
    };
    Some(format!("= {path:?} holds a certificate that {what}: who connects refuses it; hint: put a new one in its place"))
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

    /// What is said of a node whose certificate this authority has signed for n1.example.com, where the others trust that one.
    fn said(issuer: &Authority, trusted: &Authority, purposes: &[ExtendedKeyUsagePurpose], advertise: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let mut params = CertificateParams::new(["n1.example.com".to_owned(), "::1".to_owned()]).unwrap();
        params.extended_key_usages = purposes.to_vec();
        let key = KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, issuer).unwrap();
        let mut config = Config::default();
        config.node.data_dir = folder.path().to_owned();
        let place = |name: &str, text: String| {
            std::fs::write(folder.path().join(name), text).unwrap();
            Some(folder.path().join(name))
        };
        config.cluster.tls_cert = place("cert.pem", certificate.pem());
        config.cluster.tls_key = place("key.pem", key.serialize_pem());
        config.cluster.tls_ca = place("ca.pem", trusted.pem());
        config.cluster.advertise = Some(advertise.to_owned());
        check(&config).iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn a_data_dir_that_cannot_be_used_is_told_and_nothing_stays_in_one_that_can() {
        let folder = tempfile::tempdir().unwrap();
        let inside = |name: &str| folder.path().join(name);
        let said = |data_dir: &Path| {
            let mut config = Config::default();
            config.node.data_dir = data_dir.to_owned();
            assert_eq!(check(&config), [], "a configuration may be looked at by somebody else");
            advice(&config).unwrap_or_default()
        };
        for good in [folder.path(), &inside("new"), &inside("new/and/deep")] {
            assert_eq!(said(good), "", "{good:?}");
        }
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
        fs::write(inside("file"), "").unwrap();
        std::os::unix::fs::symlink("nowhere", inside("link")).unwrap();
        for bad in [inside("file"), inside("file/data"), inside("link"), "/proc/engage".into()] {
            let told = said(&bad);
            assert!(told.starts_with(&format!("node.data_dir = {bad:?} can't be used by this user: ")), "{told}");
        }
    }

    #[test]
    fn a_certificate_that_the_other_nodes_would_refuse_is_told_with_the_reason() {
        let (ours, theirs) = (authority(), authority());
        let both = [ServerAuth, ClientAuth];
        for (purposes, advertise) in [(&both[..], "n1.example.com:7401"), (&[], "n1.example.com:7401"), (&both, "[::1]:7401")] {
            assert_eq!(said(&ours, &ours, purposes, advertise), "", "{purposes:?} {advertise}");
        }
        let refused = |said: &str, why: &str| assert!(said.starts_with("cluster.tls_cert = ") && said.contains(why), "{said}");
        refused(&said(&theirs, &ours, &both, "n1.example.com:7401"), "nobody in cluster.tls_ca has signed it");
        refused(&said(&ours, &ours, &[ServerAuth], "n1.example.com:7401"), "good for servers and for clients");
        refused(&said(&ours, &ours, &[ClientAuth], "n1.example.com:7401"), "good for servers and for clients");
        refused(&said(&ours, &ours, &both, "n2.example.com:7401"), "it does not name n2.example.com, where they reach this one");
        let twice = said(&theirs, &ours, &both, "10.0.0.1:7401");
        assert!(twice.contains("nobody in cluster.tls_ca") && twice.contains("it does not name 10.0.0.1"), "{twice}");
    }
}
