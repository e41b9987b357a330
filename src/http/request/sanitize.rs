//! Text of strangers, as it may stand in a log line or a header: bounded, in one line, and without anything that a terminal would obey.

use std::fmt::{self, Write as _};

/// Shows the beginning of a text. What is no plain character is written as `\u{…}` or percent-encoded, as it came.
pub struct Sanitized<'a>(pub &'a str);

/// The most characters that are shown.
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
    fn a_text_stays_one_line_without_orders_for_a_terminal() {
        assert_eq!(Sanitized("curl/8.5 \"x\" \\").to_string(), "curl/8.5 \"x\" \\");
        assert_eq!(Sanitized("a\nb\r\u{1b}[31m\u{9b}2J\u{202e}ü").to_string(), "a\\nb\\r\\u{1b}[31m\\u{9b}2J\\u{202e}\\u{fc}");
        let long = Sanitized(&"x".repeat(1_000)).to_string();
        assert_eq!(long.chars().count(), 201);
    }
}
