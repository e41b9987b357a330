//! Streams a table as an Excel workbook (XLSX). A spreadsheet guesses the type of every cell of a CSV, so `00123`
//! becomes 123 and `11-50` becomes a date. In a workbook, each cell has a type.
//!
//! The client's reads drive the export: read a page, encode it on the blocking pool, and send the compressed bytes.
//! Memory holds one page, nothing is written to disk, and no thread waits for a slow client. A ZIP file ends with its
//! directory, which is sent only after the last page.

mod cell;
mod writer;
#[cfg(test)]
mod tests;

use actix_web::{HttpResponse, HttpResponseBuilder};
use bytes::Bytes;
use futures_util::{Stream, TryStreamExt as _, stream};
use rust_xlsxwriter::XlsxError;
use tokio::sync::Semaphore;
use tokio::task::JoinError;
use tracing::error;

use crate::http::middleware::limits::Permit;
use crate::http::problem::Problem;
use crate::interfaces::ReadError;
use crate::protocol::code::Code;
use crate::util::blocking;
pub(crate) use cell::Cell;
use writer::{SheetLimits, Writer};

pub(crate) const CONTENT_TYPE: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";

/// Exports take turns page by page, so that together they use at most one core. Each waiter holds a [`Permit`].
static ENCODER: Semaphore = Semaphore::const_new(1);

#[derive(Debug, thiserror::Error)]
enum WorkbookError {
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error("cannot write the workbook: {0}; hint: export CSV instead")]
    Encode(#[from] XlsxError),
    #[error("cannot write the workbook: {0}")]
    Stopped(#[from] JoinError),
}

/// Responds with a workbook whose sheet is called `title`. Each page iterates over its rows on the blocking pool.
pub(crate) async fn streamed<P>(
    response: HttpResponseBuilder,
    title: &'static str,
    headings: Vec<String>,
    pages: impl Stream<Item = Result<P, ReadError>> + 'static,
    permit: Permit,
) -> Result<HttpResponse, Problem>
where
    P: Iterator<Item = Vec<Cell>> + Send + 'static,
{
    let writer = encode(move || Writer::start(title, headings, SheetLimits::EXCEL)).await;
    let writer = writer.map_err(|error| Problem::new(Code::Internal, error.to_string()))?;
    Ok(super::streamed(response, chunks(writer, pages), permit))
}

/// Returns the bytes of the file. After an error, the stream ends without the ZIP directory.
fn chunks<P>(writer: Writer, pages: impl Stream<Item = Result<P, ReadError>>) -> impl Stream<Item = Result<Bytes, WorkbookError>>
where
    P: Iterator<Item = Vec<Cell>> + Send + 'static,
{
    stream::try_unfold((Some(writer), Box::pin(pages)), |(writer, mut pages)| async move {
        let Some(mut writer) = writer else { return Ok(None) };
        let (chunk, writer) = match pages.try_next().await? {
            Some(rows) => encode(move || Ok((writer.append(rows)?, Some(writer)))).await?,
            None => (encode(move || writer.finish()).await?, None),
        };
        Ok(Some((chunk, (writer, pages))))
    })
}

async fn encode<T: Send + 'static>(work: impl FnOnce() -> Result<T, XlsxError> + Send + 'static) -> Result<T, WorkbookError> {
    let turn = ENCODER.acquire().await.expect("the semaphore is never closed");
    let encoded = blocking::run(move || {
        // The work continues if the client disconnects, so it keeps the turn.
        let _turn = turn;
        work()
    });
    Ok(encoded.await?.inspect_err(|error| error!(%error, "writing a workbook failed"))?)
}
