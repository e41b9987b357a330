//! Strict percent-decoding of URL paths (RFC 3986 §2.1).

use percent_encoding::percent_decode_str;

/// Decodes `text`. Returns `None` if a `%` is not followed by two hexadecimal digits.
#[must_use]
pub(crate) fn decoded(text: &str) -> Option<Vec<u8>> {
    // The library passes a malformed escape through, which would give one ID two spellings.
    let is_escape = |rest: &str| rest.as_bytes().get(..2).is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit));
    text.split('%').skip(1).all(is_escape).then(|| percent_decode_str(text).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decoding_rejects_incomplete_escapes() {
        assert_eq!(decoded("a%2Fb%c3%A4+"), Some("a/b\u{e4}+".as_bytes().to_vec()));
        for text in ["%", "a%2", "%g0", "%0\u{e4}", "%+1"] {
            assert_eq!(decoded(text), None, "{text}");
        }
    }
}
