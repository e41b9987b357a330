//! Masked URLs. The path or query of a receiver's URL is often its credential, so only the origin is shown.

use reqwest::Url;

/// Replaces everything after the origin.
const MASK: &str = "/…";
/// [`MASK`] after a URL library has normalised it.
const ENCODED_MASK: &str = "/%E2%80%A6";
/// [`MASK`] as someone retypes it.
const TYPED_MASK: &str = "/...";

/// Returns a URL without its credential.
pub(super) fn mask(url: &str) -> String {
    Url::parse(url).map(|url| url.origin().ascii_serialization()).unwrap_or_default() + MASK
}

/// Returns whether a URL has the mask. An edited one counts too, so that it never replaces the real URL.
pub(super) fn is_masked(url: &str) -> bool {
    url.contains(MASK) || url.contains(ENCODED_MASK) || url.ends_with(TYPED_MASK)
}

/// Returns whether a URL is more than an origin.
pub(super) fn may_have_credential(url: &str) -> bool {
    Url::parse(url).is_ok_and(|url| url.as_str() != url.origin().ascii_serialization() + "/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn everything_after_the_origin_is_masked() {
        for url in ["https://crm.example:8443/hook/abc", "https://crm.example:8443?key=abc", "https://crm.example:8443/#abc"] {
            assert!(may_have_credential(url) && !is_masked(url), "{url}");
            assert_eq!(mask(url), "https://crm.example:8443/…");
        }
        assert!(!may_have_credential("https://crm.example:443") && !may_have_credential("http://127.0.0.1:8080/"));
    }

    #[test]
    fn edited_mask_is_recognised() {
        assert!(
            ["https://crm.example/…", "https://crm.example/…?v=2", "https://crm.example/%E2%80%A6", "https://crm.example/..."]
                .into_iter()
                .all(is_masked)
        );
    }
}
