//! Certificate expiry metric. An expired certificate prevents clients or peers from connecting.

use x509_cert::Certificate;
use x509_cert::der::Decode as _;

use super::names;

/// Records the earliest expiry time in `chain`. `kind` identifies the listener that presents it.
pub fn record_certificate<C: AsRef<[u8]>>(kind: &'static str, chain: &[C]) {
    let ends = chain.iter().filter_map(|certificate| ends_at(certificate.as_ref())).min();
    if let Some(ends) = ends {
        // An `f64` represents any realistic Unix timestamp exactly.
        #[expect(clippy::cast_precision_loss, reason = "see above")]
        metrics::gauge!(names::CERTIFICATE_EXPIRY_TIMESTAMP_SECONDS, "kind" => kind).set(ends as f64);
    }
}

/// Returns the expiry time in Unix seconds, or `None` if parsing fails. TLS may still accept such a certificate.
fn ends_at(certificate: &[u8]) -> Option<u64> {
    let certificate = Certificate::from_der(certificate).ok()?;
    Some(certificate.tbs_certificate.validity.not_after.to_unix_duration().as_secs())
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
    fn chain_expires_with_earliest_certificate() {
        install_metrics().unwrap();
        record_certificate("test", &[until(2051), until(2031), b"no certificate".to_vec()]);
        let ends = Readings::now().sum(names::CERTIFICATE_EXPIRY_TIMESTAMP_SECONDS, &[("kind", "test")]);
        assert_eq!(ends, 1_930_089_600, "2031-03-01");
    }
}
