//! Builds request paths and WebSocket URLs.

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

/// Percent-encodes a path segment, except for the unreserved characters of RFC 3986.
pub(super) fn segment(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            out.push(char::from(byte));
        } else {
            out.push_str(&format!("%{byte:02X}"));
        }
    }
    out
}

/// Appends the parameters that have a value to `path` as a query string.
pub(super) fn with_query(path: &str, parameters: &[(&str, Option<&str>)]) -> String {
    let mut out = path.to_owned();
    let given = parameters.iter().filter_map(|(name, value)| value.map(|value| (name, value)));
    for ((name, value), mark) in given.zip(std::iter::once('?').chain(std::iter::repeat('&'))) {
        out.push_str(&format!("{mark}{name}={}", segment(value)));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_omits_unset_parameters() {
        assert_eq!(
            with_query("/v1/outcomes", &[("after", None), ("limit", Some("5")), ("wait", Some("3 s"))]),
            "/v1/outcomes?limit=5&wait=3%20s"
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
