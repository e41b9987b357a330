//! Makes untrusted text safe for a log line or header: truncated, on one line and free of terminal escape sequences.

use std::fmt::{self, Write as _};

/// Displays the start of a string, with control and non-ASCII characters escaped. Percent-encoding is left as is.
pub(crate) struct Sanitized<'a>(pub &'a str);

/// Longer text is truncated.
const MAX_CHARS: usize = 200;

impl fmt::Display for Sanitized<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut chars = self.0.chars();
        for c in chars.by_ref().take(MAX_CHARS) {
            if c.is_control() || !c.is_ascii() { write!(f, "{}", c.escape_default())? } else { f.write_char(c)? }
        }
        if chars.next().is_some() { f.write_str("…") } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_escaped_and_truncated() {
        assert_eq!(Sanitized("curl/8.5 \"x\" \\").to_string(), "curl/8.5 \"x\" \\");
        assert_eq!(Sanitized("a\nb\r\u{1b}[31m\u{9b}2J\u{202e}ü").to_string(), "a\\nb\\r\\u{1b}[31m\\u{9b}2J\\u{202e}\\u{fc}");
        let long = Sanitized(&"x".repeat(1_000)).to_string();
        assert_eq!(long.chars().count(), 201);
    }
}
