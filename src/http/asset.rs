//! Static files embedded in the binary, served with `ETag` validation.

use actix_web::HttpResponse;
use actix_web::http::header::{ETAG, HeaderMap, IF_NONE_MATCH};
use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_128;

/// A file embedded in the binary.
pub struct Asset {
    name: &'static str,
    text: &'static str,
}

impl Asset {
    /// Creates an asset. The extension of `name` determines the content type.
    pub const fn new(name: &'static str, text: &'static str) -> Asset {
        Asset { name, text }
    }

    /// Returns the file name.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Returns the `ETag`, a hash of the content.
    pub fn tag(&self) -> String {
        format!("\"{:032x}\"", xxh3_128(self.text.as_bytes()))
    }

    /// Returns whether an `If-None-Match` value matches this asset.
    pub fn is_in(&self, tags: &str) -> bool {
        tags.split(',').map(|tag| tag.trim().trim_start_matches("W/")).any(|tag| tag == "*" || tag == self.tag())
    }

    /// Returns the content.
    pub fn body(&self) -> Bytes {
        Bytes::from_static(self.text.as_bytes())
    }

    /// Returns the media type.
    pub fn content_type(&self) -> &'static str {
        match self.name.rsplit('.').next() {
            Some("html") => "text/html; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("js") => "text/javascript; charset=utf-8",
            Some("txt") => "text/plain; charset=utf-8",
            Some("svg") => "image/svg+xml",
            Some("json") => "application/json",
            _ => "application/octet-stream",
        }
    }
}

/// Serves `asset` with the extra `headers`, or responds with 304 if the client's copy is current.
pub fn respond(asset: &Asset, request: &HeaderMap, headers: &[(&'static str, &'static str)]) -> HttpResponse {
    let is_known = request.get_all(IF_NONE_MATCH).any(|tags| tags.to_str().is_ok_and(|tags| asset.is_in(tags)));
    let mut answer = if is_known { HttpResponse::NotModified() } else { HttpResponse::Ok() };
    for header in headers {
        answer.insert_header(*header);
    }
    answer.insert_header((ETAG, asset.tag()));
    if is_known {
        return answer.finish();
    }
    answer.content_type(asset.content_type()).body(asset.body())
}

// Names of released versions.
#[doc(hidden)]
pub use self::respond as answer;
