//! Decodes text files as editors and shells save them.

use anyhow::bail;

/// Decodes UTF-8, or UTF-16 with a byte order mark.
pub(super) fn decode(bytes: &[u8]) -> anyhow::Result<String> {
    let (text, encoding, has_errors) = encoding_rs::UTF_8.decode(bytes);
    if has_errors || text.contains('\0') {
        bail!("the file is not {}; hint: save it as UTF-8", encoding.name());
    }
    Ok(text.into_owned())
}
