//! Streaming formats of the outcome feed: server-sent events, and a CSV export of all retained outcomes.

use std::convert::Infallible;
use std::fmt::Write;
use std::time::{Duration, Instant};

use actix_web::HttpResponse;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_ENCODING, ContentEncoding};
use bytes::Bytes;
use futures_util::stream;

use crate::interfaces::ReadError;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{DeviceId, VariantId};
use crate::ledger::outcomes::outcome::{Outcome, Reason};
use crate::protocol::api::cursor::Cursor;
use crate::services::outcome_feed::pages::FeedError;
use crate::util::clock;

use super::outcomes::{CURSOR_HEADER, ServedReader, WakeReason, json_line};
use crate::http::export::Format;
use crate::http::export::table::{self, Cell};
use crate::http::problem::Problem;

/// `Cache-Control` for event streams. `no-transform` stops proxies from compressing, and thus buffering, the events.
pub(crate) const EVENTS_CACHE: &str = "no-store, no-transform";
/// Longest idle time on an event stream. Proxies close idle connections, and only a write detects a dead reader.
const KEEP_ALIVE: Duration = Duration::from_secs(15);
/// Delay before retrying a failed read.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Consecutive failed reads after which a CSV export is aborted.
const FAILED_READS_MAX: u32 = 10;
/// Outcomes per chunk of a CSV export.
const ROWS: usize = 5_000;

/// State of an open event stream.
struct Live {
    reading: ServedReader,
    stage: Stage,
    sent_at: Instant,
    /// The last cursor sent. The reader resumes from it after a reconnect.
    last_sent: Cursor,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Nothing has been sent yet.
    Start,
    /// More outcomes may be available immediately.
    Behind,
    /// All available outcomes have been read.
    CaughtUp,
    /// The final event has been sent.
    Ended,
}

/// Streams outcomes as server-sent events until the reader disconnects.
pub(crate) fn events(reading: ServedReader) -> HttpResponse {
    let last_sent = reading.feed.cursor();
    let cursor = last_sent.to_string();
    let live = Live { reading, stage: Stage::Start, sent_at: clock::monotonic(), last_sent };
    let chunks = stream::unfold(live, |mut live| async move { live.next().await.map(|chunk| (Ok::<Bytes, Infallible>(chunk), live)) });
    let mut response = HttpResponse::Ok();
    response.content_type("text/event-stream").insert_header((CACHE_CONTROL, EVENTS_CACHE)).insert_header(("X-Accel-Buffering", "no"));
    // Compression would buffer each event until more arrive.
    response.insert_header((CONTENT_ENCODING, ContentEncoding::Identity));
    response.insert_header((CURSOR_HEADER, cursor)).streaming(Box::pin(chunks))
}

impl Live {
    /// Returns the next chunk, or `None` at the end of the stream.
    async fn next(&mut self) -> Option<Bytes> {
        let chunk = if self.stage == Stage::Start {
            // Send something immediately, so that the reader knows it is connected.
            self.stage = Stage::Behind;
            Some(Bytes::from_static(b"retry: 1000\n\n"))
        } else {
            self.read_more().await
        };
        self.sent_at = clock::monotonic();
        chunk
    }

    async fn read_more(&mut self) -> Option<Bytes> {
        let ServedReader { feed, filter, watcher, limit, .. } = &mut self.reading;
        while self.stage != Stage::Ended && !watcher.is_closing() {
            let silent = clock::monotonic().saturating_duration_since(self.sent_at);
            let left = KEEP_ALIVE.saturating_sub(silent);
            if left.is_zero() {
                return Some(keep_alive(&mut self.last_sent, feed.cursor()));
            }
            if self.stage == Stage::CaughtUp {
                match watcher.wait(left).await {
                    WakeReason::News => {}
                    WakeReason::TimeUp => continue,
                    WakeReason::Closing => return None,
                }
            }
            watcher.outcomes.mark_unchanged();
            match feed.page(*limit, filter).await {
                Ok(page) => {
                    self.stage = if page.has_more { Stage::Behind } else { Stage::CaughtUp };
                    if let Some((last, _)) = page.outcomes.last() {
                        self.last_sent = last.clone();
                        return Some(encode_events(&page.outcomes));
                    }
                }
                Err(FeedError::Read(_)) => {
                    self.stage = Stage::Behind;
                    tokio::time::sleep(RETRY_PAUSE).await;
                    return Some(Bytes::from_static(b": the ledger is temporarily unavailable\n\n"));
                }
                Err(error @ FeedError::Expired(_)) => {
                    self.stage = Stage::Ended;
                    return Some(Bytes::from(format!("event: error\ndata: {}\n\n", Problem::from(error).text())));
                }
            }
        }
        None
    }
}

/// Returns a keep-alive: an event with only an `id` if the cursor has advanced, otherwise a comment.
fn keep_alive(last_sent: &mut Cursor, current: Cursor) -> Bytes {
    if *last_sent == current {
        return Bytes::from_static(b":\n\n");
    }
    let event = format!("id: {current}\n\n");
    *last_sent = current;
    Bytes::from(event)
}

fn encode_events(page: &[(Cursor, Outcome)]) -> Bytes {
    let mut text = String::with_capacity(page.len() * 320);
    for (cursor, outcome) in page {
        write!(text, "id: {cursor}\ndata: {}\n\n", json_line(cursor, outcome)).expect("writing to a string cannot fail");
    }
    Bytes::from(text)
}

const COLUMNS: [&str; 11] = ["cursor", "at", "outcome", "user", "device", "id", "window", "step", "reason", "data", "variant"];

/// The layout of the CSV. `variant` is optional, because existing imports rely on the number of columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Columns {
    Standard,
    WithVariant,
}

/// Streams all outcomes up to `newest` as CSV.
pub(crate) fn table(mut reading: ServedReader, newest: &Cursor, columns: Columns) -> HttpResponse {
    // Equals the reader's cursor if there are no new outcomes.
    let end = Cursor::new(reading.feed.cursor().shard(), newest.positions().to_vec());
    let cursor = end.to_string();
    reading.feed.end_at(end);
    let chunks = stream::try_unfold((reading, Begin::Table, true), move |(mut reading, begin, has_more)| async move {
        if !has_more || (begin == Begin::Rows && reading.watcher.is_closing()) {
            // The reader will resume from the end cursor, so an incomplete export must fail.
            return if reading.feed.has_ended() { Ok(None) } else { Err(FeedError::Read(ReadError)) };
        }
        let mut failed_count = 0;
        loop {
            match reading.feed.page(ROWS, &reading.filter).await {
                Ok(page) => return Ok(Some((rows(&page.outcomes, begin, columns), (reading, Begin::Rows, page.has_more)))),
                Err(FeedError::Read(_)) if failed_count < FAILED_READS_MAX => {
                    failed_count += 1;
                    tokio::time::sleep(RETRY_PAUSE).await;
                }
                // Abort the connection, so that a partial export cannot be mistaken for a complete one.
                Err(error) => return Err(error),
            }
        }
    });
    Format::Csv.response("outcomes").insert_header((CURSOR_HEADER, cursor)).streaming(Box::pin(chunks))
}

/// Whether a chunk of CSV rows is the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Begin {
    /// The first chunk, which starts with the header row.
    Table,
    Rows,
}

/// Encodes outcomes as CSV rows.
pub(crate) fn rows(page: &[(Cursor, Outcome)], begin: Begin, columns: Columns) -> Bytes {
    let count = COLUMNS.len() - usize::from(columns == Columns::Standard);
    let header = (begin == Begin::Table).then(|| COLUMNS.map(Cell::text));
    let rows = header.into_iter().chain(page.iter().map(|(cursor, outcome)| row(cursor, outcome)));
    table::encode(rows.map(|row| row.into_iter().take(count)))
}

fn row(cursor: &Cursor, outcome: &Outcome) -> [Cell; COLUMNS.len()] {
    let Outcome { at, what, user, device, id, window, step, reason, data, is_anonymous, variant, revision: _ } = outcome;
    [
        Cell::text(&cursor.to_string()),
        Cell::number(at.0),
        Cell::text(what.as_str()),
        if *is_anonymous { Cell::default() } else { Cell::text(user.as_str()) },
        Cell::text(device.as_ref().map_or("", DeviceId::as_str)),
        Cell::text(id.as_str()),
        Cell::text(&window.map_or_else(String::new, |window| window.to_string())),
        Cell::number(*step),
        Cell::text(&reason.map_or_else(String::new, reason_name)),
        data.as_ref().map_or_else(Cell::default, |Payload(data)| Cell::json(data)),
        Cell::text(variant.as_ref().map_or("", VariantId::as_str)),
    ]
}

fn reason_name(reason: Reason) -> String {
    serde_json::to_value(reason).ok().and_then(|word| word.as_str().map(ToOwned::to_owned)).unwrap_or_default()
}
