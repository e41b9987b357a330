//! Decodes text files as editors and spreadsheets save them.

use anyhow::{Context as _, bail};

const INVALID_UTF_16: &str = "the file is not valid UTF-16";

/// Decodes UTF-8 or UTF-16, and removes the byte order mark.
pub(super) fn decode(bytes: &[u8]) -> anyhow::Result<String> {
    let text = match bytes {
        // Without a byte order mark, UTF-16 shows in the zero byte of an ASCII character.
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => String::from_utf16le(bytes).context(INVALID_UTF_16)?,
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => String::from_utf16be(bytes).context(INVALID_UTF_16)?,
        _ => String::from_utf8(bytes.to_vec()).context("the file is not UTF-8; hint: save it as UTF-8")?,
    };
    if text.contains('\0') {
        bail!("the file is not text; hint: save it as UTF-8");
    }
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

/// Like [`decode`], but replaces the non-ASCII characters of a legacy encoding with U+FFFD. A table in such an encoding
/// is usable if the cells that matter are ASCII.
pub(super) fn decode_table(bytes: &[u8]) -> anyhow::Result<String> {
    match bytes {
        [b'P', b'K', 3, 4, ..] | [0xd0, 0xcf, 0x11, 0xe0, ..] => bail!("the file is a workbook or an archive; hint: save the sheet as CSV"),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => decode(bytes),
        _ if bytes.contains(&0) => decode(bytes),
        _ => Ok(String::from_utf8_lossy(bytes).into_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn utf16_is_decoded_with_or_without_a_mark() {
        for text in ["\u{feff}bo é\r\n", "bo é\r\n"] {
            for order in [u16::to_le_bytes, u16::to_be_bytes] {
                assert_eq!(decode_table(&text.encode_utf16().flat_map(order).collect::<Vec<u8>>()).unwrap(), "bo é\r\n");
            }
        }
    }

    #[test]
    fn legacy_encoding_is_only_accepted_in_tables() {
        assert!(decode(b"J\xfcrgen").is_err());
        assert_eq!(decode_table(b"J\xfcrgen").unwrap(), "J\u{fffd}rgen");
    }

    #[test]
    fn binary_files_are_rejected() {
        for bytes in [&b"PK\x03\x04"[..], b"\x1f\x8b\x08\0", b"\xff\xfe\0\0a\0\0\0", b"\xff\xfea"] {
            assert!(decode_table(bytes).is_err(), "{bytes:?}");
        }
    }
}
