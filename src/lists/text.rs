//! Turns a file's bytes into text: as UTF-8, as its byte order mark says, or in the encoding that the user names.
//!
//! Excel saves plain CSV in a legacy encoding, which no rule can identify. Usually only the names in such a file are
//! not ASCII, and the IDs are readable. So the encoding is asked for only if a cell that is used cannot be decoded.

use encoding_rs::{Encoding, UTF_8};

use super::question::Choice;
use super::{ListError, Question, Topic, quoted};

/// The encodings that a question offers, each with the languages that use it.
const COMMON_ENCODINGS: [(&Encoding, &str); 15] = [
    (encoding_rs::WINDOWS_1252, "Western European"),
    (encoding_rs::WINDOWS_1250, "Central European"),
    (encoding_rs::WINDOWS_1251, "Cyrillic"),
    (encoding_rs::WINDOWS_1253, "Greek"),
    (encoding_rs::WINDOWS_1254, "Turkish"),
    (encoding_rs::WINDOWS_1255, "Hebrew"),
    (encoding_rs::WINDOWS_1256, "Arabic"),
    (encoding_rs::WINDOWS_1257, "Baltic"),
    (encoding_rs::WINDOWS_1258, "Vietnamese"),
    (encoding_rs::WINDOWS_874, "Thai"),
    (encoding_rs::SHIFT_JIS, "Japanese"),
    (encoding_rs::GBK, "Simplified Chinese"),
    (encoding_rs::BIG5, "Traditional Chinese"),
    (encoding_rs::EUC_KR, "Korean"),
    (encoding_rs::MACINTOSH, "Western European, Mac"),
];
/// The first bytes of ZIP files such as XLSX, of XLS files and of gzip files.
const CONTAINER_PREFIXES: [&[u8]; 3] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0", b"\x1f\x8b"];
/// How much of a line is decoded as an example.
const EXAMPLE_BYTES_MAX: usize = 64 * 1024;

/// A decoded file.
pub(super) struct Text<'a> {
    /// The text, with `\n` for every line break, and without byte order marks.
    pub content: String,
    bytes: &'a [u8],
    encoding: &'static Encoding,
    /// Whether U+FFFD may stand for bytes that could not be decoded.
    has_errors: bool,
}

impl<'a> Text<'a> {
    pub(super) fn decode(bytes: &'a [u8], encoding: Option<&'static Encoding>) -> Result<Text<'a>, ListError> {
        if CONTAINER_PREFIXES.iter().any(|prefix| bytes.starts_with(prefix)) {
            return Err(ListError::Invalid("the file is a workbook or an archive; hint: save the sheet as CSV".to_owned()));
        }
        let (decoded, encoding, has_errors) = encoding.unwrap_or(UTF_8).decode(bytes);
        if decoded.contains('\0') {
            return Err(ListError::Invalid(format!(
                "the file is not text in {}; hint: save it as CSV in UTF-8, or name its encoding, such as utf-16le",
                encoding.name()
            )));
        }
        // Concatenated files have a byte order mark in the middle.
        let content = decoded.replace("\r\n", "\n").replace('\r', "\n").replace('\u{feff}', "");
        Ok(Text { content, bytes, encoding, has_errors })
    }

    /// Asks for the encoding if a cell of this line could not be decoded.
    pub(super) fn check(&self, line: usize, cell: &str) -> Result<(), ListError> {
        if !self.has_errors || !cell.contains(char::REPLACEMENT_CHARACTER) {
            return Ok(());
        }
        let cause = format!("line {line} is not {}: {}", self.encoding.name(), quoted(cell));
        if Encoding::for_bom(self.bytes).is_some() {
            return Err(ListError::Invalid(format!("{cause}; hint: the file mixes encodings, so export it again")));
        }
        Err(Question::new(Topic::Encoding, cause, choices(self.bytes_of(line))).into())
    }

    /// Returns a line as it is in the file. Empty lines are not counted, because a line break may have two bytes.
    fn bytes_of(&self, line: usize) -> &[u8] {
        let lines_before = self.content.lines().take(line - 1).filter(|line| !line.is_empty()).count();
        let mut lines = self.bytes.split(|byte| b"\r\n".contains(byte)).filter(|line| !line.is_empty());
        let bytes = lines.nth(lines_before).unwrap_or_default();
        &bytes[..bytes.len().min(EXAMPLE_BYTES_MAX)]
    }
}

/// Lists the encodings in which the line is printable text, each with the words that it gives.
fn choices(line: &[u8]) -> Vec<Choice> {
    let choice = |(encoding, languages): (&'static Encoding, &str)| {
        let text = encoding.decode_without_bom_handling_and_without_replacement(line)?;
        if text.contains(|c: char| c.is_control() && !c.is_ascii()) {
            return None;
        }
        let words: Vec<&str> = text.split([',', ';', '\t', '"', ' ']).filter(|word| !word.is_ascii()).collect();
        Some(Choice::new(encoding.name().to_lowercase(), format!("{} ({languages})", quoted(&words.join(" ")))))
    };
    COMMON_ENCODINGS.into_iter().filter_map(choice).collect()
}
