//! Builds request paths and WebSocket URLs.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// All but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The node URL is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid node URL {0:?}; hint: use a URL such as http://127.0.0.1:7400")]
pub struct AddressError(pub String);

/// Returns the node URL without trailing slashes.
///
/// # Errors
/// Returns [`AddressError`] unless the URL starts with `http://` or `https://` and has a host.
pub(super) fn base(url: &str) -> Result<String, AddressError> {
    let host = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://"));
    match host {
        Some(host) if !host.is_empty() && !host.starts_with('/') => Ok(url.trim_end_matches('/').to_owned()),
        _ => Err(AddressError(url.to_owned())),
    }
}

/// Returns the node's WebSocket URL.
///
/// # Errors
/// See [`base`].
pub(super) fn websocket(url: &str) -> Result<String, AddressError> {
    let base = base(url)?;
    // `http` becomes `ws`, `https` becomes `wss`.
    Ok(format!("ws{}/v1/connect", &base["http".len()..]))
}

/// Percent-encodes a path segment.
pub(super) fn segment(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// Appends the parameters that have a value to `path` as a query string.
pub(super) fn with_query(path: &str, parameters: &[(&str, Option<&str>)]) -> String {
    let given = parameters.iter().filter_map(|(name, value)| Some((name, (*value)?)));
    let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(given).finish();
    if query.is_empty() { path.to_owned() } else { format!("{path}?{query}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_omits_unset_parameters() {
        assert_eq!(
            with_query("/v1/outcomes", &[("after", None), ("limit", Some("5")), ("wait", Some("3 s"))]),
            "/v1/outcomes?limit=5&wait=3+s"
        );
        assert_eq!(with_query("/v1/outcomes", &[("after", None)]), "/v1/outcomes");
    }

    #[test]
    fn segment_encodes_reserved_characters() {
        assert_eq!(segment("ann/b c+ä"), "ann%2Fb%20c%2B%C3%A4");
    }

    #[test]
    fn websocket_url_derives_from_http_url() {
        assert_eq!(websocket("http://127.0.0.1:7400/"), Ok("ws://127.0.0.1:7400/v1/connect".to_owned()));
        assert_eq!(websocket("https://node.example"), Ok("wss://node.example/v1/connect".to_owned()));
    }

    #[test]
    fn base_requires_scheme_and_host() {
        assert!(base("127.0.0.1:7400").is_err());
        assert!(base("http://").is_err());
    }
}
