//! Shared parts of the routes that export user data.

pub(crate) mod workbook;

use std::error::Error;
use std::time::Duration;

use actix_web::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION, ContentEncoding};
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _};

use super::middleware::limits::Permit;
use super::problem::Problem;
use super::request::accept;
use crate::protocol::code::Code;
pub(super) use crate::util::export::{json, table};

/// Deadline for all reads that precede the first byte of a response. `http.request_timeout` limits each single read.
const SCAN_TIMEOUT: Duration = Duration::from_secs(300);

/// The format of an export.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Ndjson,
    Csv,
    Workbook,
}

impl Format {
    /// Selects the format by `Accept`.
    pub(super) fn of(request: &HttpRequest) -> Format {
        let formats = [("application/x-ndjson", Format::Ndjson), ("text/csv", Format::Csv), (workbook::CONTENT_TYPE, Format::Workbook)];
        accept::choose(request, &formats)
    }

    /// Starts a response in this format. A table is offered for download as `<name>.csv` or `<name>.xlsx`.
    pub(super) fn response(self, name: &str) -> HttpResponseBuilder {
        let mut response = HttpResponse::Ok();
        response.insert_header((CACHE_CONTROL, "no-store"));
        let attachment = |extension: &str| (CONTENT_DISPOSITION, format!("attachment; filename=\"{name}.{extension}\""));
        match self {
            Format::Ndjson => response.content_type("application/x-ndjson"),
            Format::Csv => response.content_type(table::CONTENT_TYPE).insert_header(attachment("csv")),
            // A workbook is compressed already, so it bypasses the compression middleware.
            Format::Workbook => {
                response.content_type(workbook::CONTENT_TYPE).insert_header(attachment("xlsx")).insert_header(ContentEncoding::Identity)
            }
        };
        response
    }
}

/// Streams a body and holds `permit` until it ends. An error aborts the connection, so that a partial export cannot be
/// mistaken for a complete one.
pub(super) fn streamed<S, E>(mut response: HttpResponseBuilder, chunks: S, permit: Permit) -> HttpResponse
where
    S: Stream<Item = Result<Bytes, E>> + 'static,
    E: Error + 'static,
{
    response.streaming(Box::pin(chunks.inspect(move |_| {
        let _held = &permit;
    })))
}

/// Runs a scan of stored data within [`SCAN_TIMEOUT`].
pub(super) async fn scan<T>(reads: impl Future<Output = Result<T, Problem>>) -> Result<T, Problem> {
    tokio::time::timeout(SCAN_TIMEOUT, reads).await.unwrap_or_else(|_| {
        let detail = format!("reading the stored data took longer than {SCAN_TIMEOUT:?}; hint: try again when the cluster is less busy");
        Err(Problem::new(Code::Unavailable, detail))
    })
}
