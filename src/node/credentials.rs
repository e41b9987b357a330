//! Finds the problems with keys and certificates that a running node hides.
//!
//! A node keeps its open links and its last good files, so it looks healthy until a link breaks or the node restarts.
//! These checks report a rejected file, an expiring certificate, and a peer with which a new link would fail.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use super::reload::ReloadStatus;
use crate::cluster::directory::Directory;
use crate::cluster::links::{LinkTls, Links, Mismatch};
use crate::http::server::tls::Certificate;
use crate::interfaces::health::{HealthProblem, codes};
use crate::interfaces::owners::Owners as _;
use crate::telemetry::Validity;
use crate::util::clock;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// How often the handshakes are tested again while one of them does not succeed.
const RETEST_INTERVAL: Duration = Duration::from_secs(5);
/// Advice begins in the last fifth of a certificate's lifetime. Automatic renewal normally happens in the last third.
const ADVICE_LIFETIME_DIVISOR: u64 = 5;
const ADVICE_MAX_SECONDS: u64 = 21 * 86_400;

pub(super) struct CredentialWatch {
    pub(super) node_name: String,
    pub(super) directory: Arc<Directory>,
    pub(super) links: Arc<Links>,
    pub(super) cluster_tls: Option<LinkTls>,
    pub(super) http_tls: Option<Arc<Certificate>>,
    pub(super) reloads: watch::Receiver<ReloadStatus>,
    pub(super) problems: watch::Sender<Vec<HealthProblem>>,
}

impl CredentialWatch {
    /// Runs until cancelled.
    pub(super) async fn run(self) {
        tokio::join!(self.report(), self.test_handshakes());
    }

    async fn report(&self) {
        loop {
            self.problems.send_replace([self.failed_reloads(), self.certificate_problems(), self.failing_handshakes()].concat());
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    /// Tests the handshakes after each reload, until they all succeed.
    async fn test_handshakes(&self) {
        let mut reloads = self.reloads.clone();
        let mut tested_count = 0;
        while let Ok(reload_count) = reloads.wait_for(|status| status.reload_count > tested_count).await.map(|status| status.reload_count) {
            if self.links.test_handshakes().await {
                tested_count = reload_count;
            } else {
                tokio::time::sleep(RETEST_INTERVAL).await;
            }
        }
    }

    fn failed_reloads(&self) -> Vec<HealthProblem> {
        let problem = |(what, error): (&&str, &String)| {
            let detail = format!("cannot reload the {what}, so the previous value stays in use and a restart may fail: {error}");
            HealthProblem::new(codes::RELOAD_FAILED, detail)
        };
        self.reloads.borrow().failures.iter().map(problem).collect()
    }

    fn certificate_problems(&self) -> Vec<HealthProblem> {
        let now = clock::wall_ms() / 1_000;
        let cluster = self.cluster_tls.as_ref().and_then(LinkTls::validity);
        let cluster = cluster.and_then(|validity| expiry_problem(&CLUSTER, &self.node_name, validity, now));
        let http = self.http_tls.as_deref().and_then(Certificate::validity);
        let http = http.and_then(|validity| expiry_problem(&HTTP, &self.node_name, validity, now));
        cluster.into_iter().chain(http).collect()
    }

    /// Returns one problem for each cause, with the peers that it affects.
    fn failing_handshakes(&self) -> Vec<HealthProblem> {
        let mut peers: BTreeMap<Mismatch, Vec<String>> = BTreeMap::new();
        for (node, mismatch) in self.links.mismatches() {
            peers.entry(mismatch).or_default().push(self.directory.name_of(node).unwrap_or_else(|| format!("node {node}")));
        }
        let problem = |(mismatch, names): (Mismatch, Vec<String>)| {
            HealthProblem::new(codes::HANDSHAKE_FAILING, format!("a new link to {} fails: {mismatch}", names.join(", ")))
        };
        peers.into_iter().map(problem).collect()
    }
}

/// The words that describe a port's certificate.
struct CertificateKind {
    name: &'static str,
    key: &'static str,
    /// The effect of its expiry.
    effect: &'static str,
}

const CLUSTER: CertificateKind =
    CertificateKind { name: "cluster", key: "cluster.tls_cert", effect: "a broken link to another node cannot reconnect" };
const HTTP: CertificateKind = CertificateKind { name: "HTTP", key: "http.tls_cert", effect: "clients cannot connect" };

/// Returns a problem if the certificate has expired at `now`, in Unix seconds, or a warning if it soon will.
fn expiry_problem(kind: &CertificateKind, node_name: &str, validity: Validity, now: u64) -> Option<HealthProblem> {
    let lifetime = validity.ends_at.saturating_sub(validity.starts_at);
    let advice_seconds = (lifetime / ADVICE_LIFETIME_DIVISOR).min(ADVICE_MAX_SECONDS);
    if now + advice_seconds < validity.ends_at {
        return None;
    }
    let CertificateKind { name, key, effect } = kind;
    let time = format!("{:.0}Z", clock::utc(validity.ends_at * 1_000));
    let hint = format!("hint: replace the file at {key}, which the node reloads automatically");
    if now > validity.ends_at {
        return Some(HealthProblem::new(
            codes::CERTIFICATE_EXPIRED,
            format!("the {name} certificate expired at {time}, so {effect}; {hint}"),
        ));
    }
    // The status lists a warning without its node.
    let detail = format!("the {name} certificate of {node_name} expires at {time}, after which {effect}; {hint}");
    Some(HealthProblem::new(codes::CERTIFICATE_EXPIRING, detail))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600;
    const DAY: u64 = 24 * HOUR;

    fn code(lifetime: u64, age: u64) -> Option<String> {
        let validity = Validity { starts_at: 1_800_000_000, ends_at: 1_800_000_000 + lifetime };
        expiry_problem(&CLUSTER, "n1", validity, validity.starts_at + age).map(|problem| problem.code)
    }

    #[test]
    fn advice_scales_with_the_lifetime() {
        for (lifetime, left_when_silent, left_when_advised) in
            [(HOUR, HOUR / 3, 600), (90 * DAY, 30 * DAY, 14 * DAY), (3_650 * DAY, 30 * DAY, 20 * DAY)]
        {
            assert_eq!(code(lifetime, lifetime - left_when_silent), None);
            assert_eq!(code(lifetime, lifetime - left_when_advised).as_deref(), Some(codes::CERTIFICATE_EXPIRING));
            assert_eq!(code(lifetime, lifetime + 1).as_deref(), Some(codes::CERTIFICATE_EXPIRED));
        }
    }
}
