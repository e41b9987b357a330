//! Static files embedded in the binary, served with `ETag` validation and compression.

use std::io::{self, Read as _};
use std::sync::{Arc, LazyLock};

use actix_web::body::BoxBody;
use actix_web::http::header::{AcceptEncoding, CONTENT_ENCODING, ETag, Encoding, EntityTag, HeaderValue, IfNoneMatch, VARY};
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse, web};
use bytes::Bytes;
use dashmap::DashMap;
use flate2::Compression;
use flate2::bufread::GzEncoder;
use tokio::sync::OnceCell;
use tracing::warn;
use xxhash_rust::xxh3::xxh3_128;

/// The compressed files by their hash. The files are fixed at startup, which limits its size.
static GZIPPED: LazyLock<DashMap<u128, Arc<OnceCell<Bytes>>>> = LazyLock::new(DashMap::new);

/// A file embedded in the binary.
pub(crate) struct Asset {
    name: &'static str,
    text: &'static str,
}

impl Asset {
    /// Creates an asset. The extension of `name` determines the content type.
    pub const fn new(name: &'static str, text: &'static str) -> Asset {
        Asset { name, text }
    }

    fn hash(&self) -> u128 {
        xxh3_128(self.text.as_bytes())
    }

    /// Returns the content.
    fn body(&self) -> Bytes {
        Bytes::from_static(self.text.as_bytes())
    }

    /// Returns the gzipped content. Only the first call compresses it.
    async fn gzipped(&self) -> io::Result<Bytes> {
        let text = self.text;
        let compress = move || {
            let mut bytes = Vec::new();
            GzEncoder::new(text.as_bytes(), Compression::best()).read_to_end(&mut bytes).map(|_| Bytes::from(bytes))
        };
        let cell = GZIPPED.entry(self.hash()).or_default().clone();
        cell.get_or_try_init(|| async move { web::block(compress).await.map_err(io::Error::other)? }).await.cloned()
    }

    /// Returns the media type.
    fn content_type(&self) -> &'static str {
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
fn respond(asset: &Asset, request: &HttpRequest, headers: &[(&'static str, &'static str)]) -> HttpResponse {
    let tag = EntityTag::new_strong(format!("{:032x}", asset.hash()));
    let is_known = match request.get_header::<IfNoneMatch>() {
        Some(IfNoneMatch::Any) => true,
        Some(IfNoneMatch::Items(known)) => known.iter().any(|known| known.weak_eq(&tag)),
        None => false,
    };
    let mut answer = if is_known { HttpResponse::NotModified() } else { HttpResponse::Ok() };
    for header in headers {
        answer.insert_header(*header);
    }
    answer.insert_header(ETag(tag));
    if is_known {
        return answer.finish();
    }
    answer.content_type(asset.content_type()).body(asset.body())
}

/// Like [`respond`], but with gzip if the client accepts that.
pub(crate) async fn respond_compressed(asset: &Asset, request: &HttpRequest, headers: &[(&'static str, &'static str)]) -> HttpResponse {
    let mut response = respond(asset, request, headers);
    response.headers_mut().append(VARY, HeaderValue::from_static("accept-encoding"));
    let supported = [Encoding::gzip(), Encoding::identity()];
    let encoding = request.get_header::<AcceptEncoding>().and_then(|accepted| accepted.negotiate(supported.iter()));
    if !response.status().is_success() || encoding != Some(Encoding::gzip()) {
        return response;
    }
    match asset.gzipped().await {
        Ok(bytes) => {
            response.headers_mut().insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
            response.set_body(BoxBody::new(bytes))
        }
        Err(error) => {
            warn!(file = asset.name, %error, "compression failed, so the file is served uncompressed");
            response
        }
    }
}
