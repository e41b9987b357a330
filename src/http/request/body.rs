//! Reads JSON request bodies into memory, with a size limit, a timeout and a content type check.

use std::time::Duration;

use actix_web::HttpRequest;
use actix_web::error::PayloadError;
use actix_web::http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, TRANSFER_ENCODING};
use actix_web::web;
use bytes::{Bytes, BytesMut};
use futures_util::StreamExt;
use serde_json::value::RawValue;

use crate::protocol::code::Code;
use crate::util::json_text::minified;

use crate::http::problem::Problem;

/// Cap on the initial buffer size. Also used when there is no `Content-Length`.
const FIRST_BUFFER_BYTES: usize = 64 * 1024;

/// How much a definition may exceed the size limit because of its formatting.
const FORMATTING_MAX_BYTES: usize = 1024 * 1024;

/// Size limit and timeout for a body.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BodyLimits {
    pub max_bytes: usize,
    pub timeout: Duration,
}

/// Reads a JSON body.
///
/// # Errors
/// [`Code::UnsupportedMediaType`], [`Code::TooLarge`], or [`Code::BadRequest`] if the body is truncated or times out.
pub(crate) async fn read_json(request: &HttpRequest, payload: web::Payload, limits: BodyLimits) -> Result<Bytes, Problem> {
    check_type(request)?;
    let body = without_mark(read_bytes(request, payload, limits).await?);
    if body.starts_with(b"\xff\xfe") || body.starts_with(b"\xfe\xff") {
        return Err(Problem::new(Code::BadRequest, "the body is UTF-16; hint: send JSON as UTF-8"));
    }
    Ok(body)
}

/// Reads a body that people keep in a file, such as a campaign, and minifies it. The size limits of the body and of its
/// fields then apply to the content, and not to the indentation.
pub(crate) async fn read_definition(request: &HttpRequest, payload: web::Payload, limits: BodyLimits) -> Result<Bytes, Problem> {
    let body = read_json(request, payload, BodyLimits { max_bytes: limits.max_bytes + FORMATTING_MAX_BYTES, ..limits }).await?;
    // A syntax error is reported here, while its line and column are those of the file.
    let json: &RawValue =
        serde_json::from_slice(&body).map_err(|error| Problem::new(Code::BadRequest, format!("the body is not JSON: {error}")))?;
    let content = minified(json.get());
    if content.len() > limits.max_bytes {
        return Err(too_large(limits));
    }
    Ok(content.into())
}

/// Reads a body as it was sent, without checking its content type or encoding.
pub(crate) async fn read_bytes(request: &HttpRequest, payload: web::Payload, limits: BodyLimits) -> Result<Bytes, Problem> {
    let declared_bytes = content_length(request);
    if declared_bytes.is_some_and(|bytes| bytes > limits.max_bytes) {
        return Err(too_large(limits));
    }
    let buffer = BytesMut::with_capacity(declared_bytes.unwrap_or(FIRST_BUFFER_BYTES).min(FIRST_BUFFER_BYTES));
    match tokio::time::timeout(limits.timeout, collect(payload, buffer, limits)).await {
        Ok(body) => body,
        Err(_) => Err(Problem::new(Code::BadRequest, format!("the body was not received within {:?}", limits.timeout))),
    }
}

/// Like [`read_json`], but treats a missing or empty body as `{}`.
pub(crate) async fn read_json_or_nothing(request: &HttpRequest, payload: web::Payload, limits: BodyLimits) -> Result<Bytes, Problem> {
    let has_body = request.headers().contains_key(TRANSFER_ENCODING) || content_length(request).is_some_and(|bytes| bytes > 0);
    let body = if has_body { read_json(request, payload, limits).await? } else { Bytes::new() };
    // A chunked body is only known to be empty after it has been read.
    Ok(if body.is_empty() { Bytes::from_static(b"{}") } else { body })
}

/// Strips the UTF-8 byte order mark, which some editors and shells add and which is not valid JSON.
pub(crate) fn without_mark(body: Bytes) -> Bytes {
    const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();
    if body.starts_with(BYTE_ORDER_MARK) { body.slice(BYTE_ORDER_MARK.len()..) } else { body }
}

async fn collect(mut payload: web::Payload, mut buffer: BytesMut, limits: BodyLimits) -> Result<Bytes, Problem> {
    while let Some(chunk) = payload.next().await {
        let chunk = chunk.map_err(|error| match error {
            PayloadError::Overflow => too_large(limits),
            _ => Problem::new(Code::BadRequest, format!("cannot read the body: {error}")),
        })?;
        if buffer.len() + chunk.len() > limits.max_bytes {
            return Err(too_large(limits));
        }
        buffer.extend_from_slice(&chunk);
    }
    Ok(buffer.freeze())
}

fn too_large(limits: BodyLimits) -> Problem {
    Problem::new(Code::TooLarge, format!("the body is larger than {} bytes", limits.max_bytes))
}

fn content_length(request: &HttpRequest) -> Option<usize> {
    request.headers().get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

/// Rejects encoded bodies and content types other than JSON. A body without a content type is treated as JSON.
fn check_type(request: &HttpRequest) -> Result<(), Problem> {
    let reject = |detail: String| Err(Problem::new(Code::UnsupportedMediaType, detail));
    if let Some(encoding) = request.headers().get(CONTENT_ENCODING)
        && !encoding.as_bytes().eq_ignore_ascii_case(b"identity")
    {
        return reject("encoded bodies are not supported; hint: send the body without Content-Encoding".to_owned());
    }
    let Some(value) = request.headers().get(CONTENT_TYPE) else { return Ok(()) };
    let essence = value.to_str().unwrap_or_default().split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    // curl and similar tools send this type by default for any body.
    let is_curl_default = essence == "application/x-www-form-urlencoded";
    if is_curl_default || essence == "application/json" || (essence.starts_with("application/") && essence.ends_with("+json")) {
        return Ok(());
    }
    reject("unsupported content type; hint: send `Content-Type: application/json`".to_owned())
}
