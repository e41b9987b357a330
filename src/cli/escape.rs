//! Escapes control characters in text from respondents, because a terminal would execute them.
//!
//! The escape is JSON's, such as `\u001b`, so JSON keeps its exact value. It also applies when stdout is a pipe or a
//! file, because `head` and `cat` pass the text on to a terminal.

use std::path::Path;

/// Escapes all control characters, for text that must stay on one line.
pub(super) fn line(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { escaped(c) } else { c.to_string() }).collect()
}

/// Quotes a path for the shell, if necessary.
pub(super) fn quoted(path: &Path) -> String {
    let text = path.to_string_lossy();
    shlex::Quoter::new().allow_nul(true).quote(&text).expect("only NUL can fail, and it is allowed").into_owned()
}

fn escaped(c: char) -> String {
    format!("\\u{:04x}", u32::from(c))
}

/// The first byte of U+0080 to U+00BF in UTF-8. The second byte equals the code point.
const C1_LEAD: u8 = 0xc2;

/// Escapes a stream of JSON or CSV that may be split at any byte.
///
/// Tabs and line ends are kept. A carriage return without a line feed would overwrite the line, so it becomes a space,
/// which is also valid between JSON tokens.
#[derive(Default)]
pub(super) struct StreamEscaper {
    /// A byte whose meaning depends on the next one.
    pending: Option<u8>,
}

impl StreamEscaper {
    /// Returns the escaped form of the next chunk.
    pub(super) fn push(&mut self, chunk: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(chunk.len() + 1);
        for &byte in chunk {
            match (self.pending.take(), byte) {
                (Some(C1_LEAD), 0x80..=0x9f) => {
                    out.extend(escaped(char::from(byte)).bytes());
                    continue;
                }
                (Some(b'\r'), next) if next != b'\n' => out.push(b' '),
                (pending, _) => out.extend(pending),
            }
            match byte {
                C1_LEAD | b'\r' => self.pending = Some(byte),
                b'\t' | b'\n' => out.push(byte),
                _ if byte.is_ascii_control() => out.extend(escaped(char::from(byte)).bytes()),
                _ => out.push(byte),
            }
        }
        out
    }

    /// Returns the rest of the output at the end of the stream.
    pub(super) fn finish(self) -> Vec<u8> {
        self.pending.map(|byte| if byte == b'\r' { b' ' } else { byte }).into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_has_no_control_characters() {
        assert_eq!(line("é\u{1b}[2J\n\u{9b}"), r"é\u001b[2J\u000a\u009b");
    }

    #[test]
    fn stream_is_escaped_wherever_it_is_split() {
        let text = "£ś\u{1b}\u{7f}\u{9b}\ra\tb\r\n\r";
        for size in 1..=text.len() {
            let mut escaper = StreamEscaper::default();
            let mut out: Vec<u8> = text.as_bytes().chunks(size).flat_map(|chunk| escaper.push(chunk)).collect();
            out.extend(escaper.finish());
            assert_eq!(String::from_utf8(out).unwrap(), "£ś\\u001b\\u007f\\u009b a\tb\r\n ");
        }
    }
}
