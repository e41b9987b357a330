//! The size limit and compression of an analytics batch.

use std::io::Read as _;

use actix_web::http::header::{CONTENT_ENCODING, HeaderMap};
use bytes::Bytes;
use flate2::bufread::MultiGzDecoder;

use super::body;
use crate::http::problem::Problem;
use crate::protocol::code::Code;

/// Limit on the body before and after decompression. The SDKs aim for at most 4 MB, and can exceed that by one item.
pub(crate) const BODY_MAX_BYTES: usize = 4608 * 1024;

/// The content encoding of a batch.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Encoding {
    Identity,
    Gzip,
}

impl Encoding {
    pub(crate) fn of(headers: &HeaderMap) -> Result<Encoding, Problem> {
        match headers.get(CONTENT_ENCODING).map(|value| value.as_bytes().to_ascii_lowercase()).as_deref() {
            None | Some(b"identity") => Ok(Encoding::Identity),
            Some(b"gzip" | b"x-gzip") => Ok(Encoding::Gzip),
            Some(_) => Err(Problem::new(Code::UnsupportedMediaType, "unsupported content encoding; hint: use gzip or no compression")),
        }
    }

    /// Returns the JSON of a body. Call it on the blocking pool.
    pub(crate) fn decode(self, body: Bytes) -> Result<Bytes, Problem> {
        Ok(body::without_mark(match self {
            Encoding::Identity => body,
            Encoding::Gzip => decompress(&body)?,
        }))
    }
}

/// Decompresses a body, and stops as soon as the output exceeds the limit.
fn decompress(compressed: &[u8]) -> Result<Bytes, Problem> {
    let mut body = Vec::new();
    MultiGzDecoder::new(compressed)
        .take(BODY_MAX_BYTES as u64 + 1)
        .read_to_end(&mut body)
        .map_err(|error| Problem::new(Code::BadRequest, format!("the body is not valid gzip: {error}")))?;
    if body.len() > BODY_MAX_BYTES {
        let detail = format!("the body is larger than {BODY_MAX_BYTES} bytes after decompression; hint: send smaller batches");
        return Err(Problem::new(Code::TooLarge, detail));
    }
    Ok(Bytes::from(body))
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::Compression;
    use flate2::write::GzEncoder;
    use std::io::Write as _;

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    }

    #[test]
    fn decompression_stops_at_limit() {
        assert_eq!(decompress(&gzip(&vec![b' '; BODY_MAX_BYTES])).unwrap().len(), BODY_MAX_BYTES);
        assert_eq!(decompress(&gzip(&vec![b' '; BODY_MAX_BYTES + 1])).unwrap_err().code(), Code::TooLarge);
    }

    #[test]
    fn corrupt_gzip_is_rejected() {
        let whole = gzip(br#"{"batch":[]}"#);
        for body in [&whole[..whole.len() - 4], br#"{"batch":[]}"#.as_slice()] {
            assert_eq!(decompress(body).unwrap_err().code(), Code::BadRequest);
        }
    }
}
