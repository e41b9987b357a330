//! Shared parts of the routes that export user data.

use std::time::Duration;

use actix_web::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION};
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _};

use super::middleware::limits::Permit;
use super::problem::Problem;
use super::request::accept;
use crate::interfaces::ReadError;
use crate::protocol::code::Code;
pub(super) use crate::util::export::{json, table};

/// Deadline for all reads that precede the first byte of a response. `http.request_timeout` limits each single read.
const SCAN_TIMEOUT: Duration = Duration::from_secs(300);

/// The format of an export.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Ndjson,
    Csv,
}

impl Format {
    /// Selects the format by `Accept`.
    pub(super) fn of(request: &HttpRequest) -> Format {
        accept::choose(request, &[("application/x-ndjson", Format::Ndjson), ("text/csv", Format::Csv)])
    }

    /// Starts a response in this format. A CSV file is offered for download as `<name>.csv`.
    pub(super) fn response(self, name: &str) -> HttpResponseBuilder {
        let mut response = HttpResponse::Ok();
        response.insert_header((CACHE_CONTROL, "no-store"));
        match self {
            Format::Ndjson => response.content_type("application/x-ndjson"),
            Format::Csv => {
                let disposition = format!("attachment; filename=\"{name}.csv\"");
                response.content_type(table::CONTENT_TYPE).insert_header((CONTENT_DISPOSITION, disposition))
            }
        };
        response
    }
}

/// Streams a body and holds `permit` until it ends. An error aborts the connection, so that a partial export cannot be
/// mistaken for a complete one.
pub(super) fn streamed<S>(mut response: HttpResponseBuilder, chunks: S, permit: Permit) -> HttpResponse
where
    S: Stream<Item = Result<Bytes, ReadError>> + 'static,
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
