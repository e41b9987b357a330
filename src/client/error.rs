//! Client error types.

use serde::{Deserialize, Serialize};

/// An error response in RFC 9457 format. Match on `code`, which is stable. `title` and `detail` are for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{status} {code}: {detail}")]
pub struct Problem {
    pub status: u16,
    pub code: String,
    #[serde(default)]
    pub title: String,
    #[serde(default)]
    pub detail: String,
    /// The value of the `Retry-After` header, in seconds.
    #[serde(skip)]
    pub retry_after_s: Option<u64>,
}

/// The hint appended to an error when no node responds.
///
/// It must not direct the operator of a member that lost its disk to `engage serve`. That would create a second
/// cluster, whose publishes reach no users.
pub const NOBODY_THERE: &str = "; hint: is a node running there? A node that is waiting for other cluster members does not respond yet, and its log names them. If no node is running, use `engage join …` for a cluster member, even one that lost its disk, or `engage serve` for a standalone node";

/// An HTTP API request failed.
#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    /// The node rejected the request.
    #[error(transparent)]
    Problem(#[from] Problem),
    /// No response was received, so the request may or may not have taken effect. It is safe to retry.
    #[error("no response from {url}: {}", explained(cause))]
    NoAnswer { url: String, cause: String },
    /// The response could not be parsed.
    #[error("invalid response with status {status}: {cause}")]
    Unreadable { status: u16, cause: String },
    /// The request was redirected, for example by a proxy. Redirects are not followed, to protect the API key.
    #[error("{from} redirects to {to} with status {status}; hint: pass the node's own address with --url")]
    Redirected { status: u16, from: String, to: String },
    /// A node that was called over HTTPS redirected to an HTTP URL.
    #[error(
        "{from} redirects to {to}, which would send the API key unencrypted; hint: if the nodes use plain HTTP behind a TLS proxy, call one directly with http://"
    )]
    Unencrypted { from: String, to: String },
    /// The node URL is invalid.
    #[error(transparent)]
    Address(#[from] super::AddressError),
    /// The API key contains a character that is not allowed in an HTTP header.
    #[error("the API key contains the control character {0:?}; hint: copy the key again without any extra characters")]
    Key(char),
    /// The HTTP client could not be initialized.
    #[error("cannot create an HTTP client: {0}")]
    Client(String),
}

impl ApiError {
    /// The code of the problem document, if the node sent one.
    #[must_use]
    pub fn code(&self) -> Option<&str> {
        match self {
            ApiError::Problem(problem) => Some(&problem.code),
            _ => None,
        }
    }

    /// Returns whether the node's TLS certificate was rejected. Retrying does not help in that case.
    #[must_use]
    pub fn is_distrust(&self) -> bool {
        matches!(self, ApiError::NoAnswer { cause, .. } if distrust(cause).is_some())
    }

    /// Returns whether the certificate was rejected because it does not match the host name.
    #[must_use]
    pub fn is_other_name(&self) -> bool {
        self.is_distrust() && matches!(self, ApiError::NoAnswer { cause, .. } if cause.to_lowercase().contains(OTHER_NAME))
    }

    /// Returns whether the request used TLS and the node does not, or the reverse.
    #[cfg(feature = "server")]
    pub(crate) fn is_other_scheme(&self) -> bool {
        matches!(self, ApiError::NoAnswer { cause, .. } if other_scheme(cause).is_some())
    }

    /// Returns the HTTP status, if the error has one.
    #[must_use]
    pub fn status(&self) -> Option<u16> {
        match self {
            ApiError::Problem(problem) => Some(problem.status),
            ApiError::Unreadable { status, .. } | ApiError::Redirected { status, .. } => Some(*status),
            _ => None,
        }
    }
}

/// The TLS library's wording for a host name mismatch, in lower case.
const OTHER_NAME: &str = "not valid for name";

/// Adds a hint to the cause of a failed connection.
fn explained(cause: &str) -> String {
    distrust(cause).or_else(|| other_scheme(cause).map(str::to_owned)).unwrap_or_else(|| format!("{cause}{NOBODY_THERE}"))
}

/// Recognises the errors of the TLS and HTTP libraries when each reads the other's protocol.
fn other_scheme(cause: &str) -> Option<&'static str> {
    let cause = cause.to_lowercase();
    if cause.contains("corrupt message of type invalidcontenttype") {
        Some("the server does not use TLS; hint: use an http:// URL")
    } else if cause.contains("invalid http version parsed") {
        Some("the server probably expects TLS; hint: use an https:// URL")
    } else {
        None
    }
}

/// Translates a certificate error, which the TLS library reports by type name, into a readable message with a hint.
/// Returns `None` for other causes.
fn distrust(cause: &str) -> Option<String> {
    const CERTIFICATE_ERROR_PREFIX: &str = "invalid peer certificate: ";
    const TRUST: &str = "set SSL_CERT_FILE to a file of trusted certificates";
    const NOT_A_CA: &str = "create a self-signed certificate with `openssl req -x509 -addext basicConstraints=critical,CA:FALSE \
        -addext subjectAltName=DNS:<host>,IP:<address> …`, and set SSL_CERT_FILE to it";
    const PLAIN: [(&str, &str, &str); 5] = [
        ("badsignature", "no authority that this machine trusts has signed it", TRUST),
        ("unknownissuer", "the issuer is not trusted on this machine", TRUST),
        ("causedasendentity", "it is a CA certificate, not a server certificate", NOT_A_CA),
        (OTHER_NAME, "host name mismatch", "use --url https://<a name in the certificate>:<port>; only its subjectAltName counts"),
        ("expired", "it has expired", "replace the file at http.tls_cert, which the node reloads automatically"),
    ];
    let cause = cause.to_lowercase();
    let (_, why) = cause.split_once(CERTIFICATE_ERROR_PREFIX)?;
    let known = PLAIN.iter().find(|(word, ..)| why.contains(word));
    let (plain, hint) = known.map_or((why, TRUST), |(_, plain, hint)| (plain, hint));
    Some(format!("certificate rejected: {plain}; hint: {hint}"))
}

/// A WebSocket connection could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The node rejected the upgrade. `problem` is the response body, if it contained one.
    #[error("WebSocket upgrade rejected with status {status}{}", .problem.as_ref().map(|problem| format!(" {}: {}", problem.code, problem.detail)).unwrap_or_default())]
    Refused { status: u16, problem: Option<Problem> },
    /// The node was unreachable or the handshake failed.
    #[error("cannot connect to {url}: {}", distrust(cause).unwrap_or_else(|| cause.clone()))]
    Failed { url: String, cause: String },
    /// The node URL is invalid.
    #[error(transparent)]
    Address(#[from] super::AddressError),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_error_is_explained() {
        let error = |cause: &str| ApiError::NoAnswer { url: "https://n1".to_owned(), cause: cause.to_owned() }.to_string();
        let untrusted = error("invalid peer certificate: UnknownIssuer");
        assert!(untrusted.contains("the issuer is not trusted on this machine") && untrusted.contains("SSL_CERT_FILE"), "{untrusted}");
        assert!(!untrusted.contains("is a node running there"), "{untrusted}");
        let authority = error("invalid peer certificate: Other(OtherError(CaUsedAsEndEntity))");
        assert!(authority.contains("basicConstraints=critical,CA:FALSE"), "{authority}");
        let unreachable = error("connection refused");
        assert!(unreachable.contains("waiting for other cluster members"), "{unreachable}");
    }

    #[test]
    fn no_response_hint_distinguishes_join_from_serve() {
        assert!(NOBODY_THERE.contains("`engage join …` for a cluster member, even one that lost its disk"), "{NOBODY_THERE}");
        assert!(NOBODY_THERE.ends_with("`engage serve` for a standalone node"), "{NOBODY_THERE}");
    }

    /// Depends on the TLS library's error text, which is not a stable interface.
    #[test]
    fn host_name_mismatch_suggests_another_url() {
        let expected = rustls::pki_types::ServerName::try_from("127.0.0.1").unwrap();
        let other =
            rustls::CertificateError::NotValidForNameContext { expected, presented: vec!["DnsName(\"n1.example.com\")".to_owned()] };
        let cause = rustls::Error::from(other).to_string();
        for message in [
            ApiError::NoAnswer { url: "https://127.0.0.1".to_owned(), cause: cause.clone() }.to_string(),
            ConnectError::Failed { url: "https://127.0.0.1".to_owned(), cause }.to_string(),
        ] {
            assert!(message.contains("host name mismatch; hint: use --url https://") && !message.contains("SSL_CERT_FILE"), "{message}");
        }
    }
}
