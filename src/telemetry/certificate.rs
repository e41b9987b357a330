//! The validity period of certificates, and its metric. An expired certificate prevents clients or peers from connecting.

use x509_cert::Certificate;
use x509_cert::der::Decode as _;

use super::names;

/// The validity period of a certificate, in Unix seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Validity {
    pub starts_at: u64,
    pub ends_at: u64,
}

impl Validity {
    /// Returns `None` if parsing fails. TLS may still accept such a certificate.
    pub(crate) fn of(certificate: &[u8]) -> Option<Validity> {
        let parsed = Certificate::from_der(certificate).ok()?;
        let period = parsed.tbs_certificate().validity();
        Some(Validity { starts_at: period.not_before.to_unix_duration().as_secs(), ends_at: period.not_after.to_unix_duration().as_secs() })
    }

    /// Returns the period that ends first among the leaf and its intermediates. Peers ignore the period of a root.
    pub(crate) fn of_chain<C: AsRef<[u8]>>(chain: &[C]) -> Option<Validity> {
        let (leaf, issuers) = chain.split_first()?;
        let intermediates = issuers.iter().map(AsRef::as_ref).filter(|issuer| !is_root(issuer));
        intermediates.chain([leaf.as_ref()]).filter_map(Validity::of).min_by_key(|validity| validity.ends_at)
    }
}

fn is_root(certificate: &[u8]) -> bool {
    Certificate::from_der(certificate).is_ok_and(|parsed| parsed.tbs_certificate().subject() == parsed.tbs_certificate().issuer())
}

/// Records the earliest expiry time in `chain`. `kind` identifies the listener that presents it.
pub(crate) fn record_certificate<C: AsRef<[u8]>>(kind: &'static str, chain: &[C]) {
    let ends = chain.iter().filter_map(|certificate| Validity::of(certificate.as_ref())).map(|validity| validity.ends_at).min();
    if let Some(ends) = ends {
        // An `f64` represents any realistic Unix timestamp exactly.
        #[expect(clippy::cast_precision_loss, reason = "see above")]
        metrics::gauge!(names::CERTIFICATE_EXPIRY_TIMESTAMP_SECONDS, "kind" => kind).set(ends as f64);
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};

    use super::*;
    use crate::telemetry::{Readings, install_metrics};

    fn until(year: i32) -> Vec<u8> {
        let mut params = CertificateParams::new(vec!["engage.example".to_owned()]).unwrap();
        params.not_after = date_time_ymd(year, 3, 1);
        params.self_signed(&KeyPair::generate().unwrap()).unwrap().der().to_vec()
    }

    #[test]
    fn root_in_the_chain_does_not_limit_its_validity() {
        assert_eq!(Validity::of_chain(&[until(2051), until(2021)]), Validity::of(&until(2051)));
    }

    #[test]
    fn chain_expires_with_earliest_certificate() {
        install_metrics().unwrap();
        record_certificate("test", &[until(2051), until(2031), b"no certificate".to_vec()]);
        let ends = Readings::now().sum(names::CERTIFICATE_EXPIRY_TIMESTAMP_SECONDS, &[("kind", "test")]);
        assert_eq!(ends, 1_930_089_600, "2031-03-01");
    }
}
