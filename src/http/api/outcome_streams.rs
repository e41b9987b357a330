//! The forms of the feed that take as long as there is something: server-sent events, and a table of all that is kept.

use std::convert::Infallible;
use std::fmt::Write;
use std::time::{Duration, Instant};

use actix_web::HttpResponse;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_ENCODING, ContentEncoding};
use bytes::Bytes;
use futures_util::stream;

use crate::clock;
use crate::feed::pages::FeedError;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::DeviceId;
use crate::ledger::outcomes::outcome::{Outcome, Reason};
use crate::ports::ReadError;
use crate::protocol::api::cursor::Cursor;

use super::outcomes::{CURSOR_HEADER, ServedReader, WakeReason, json_line};
use crate::http::problem::Problem;

/// For streams of events: a proxy that compressed them would keep them back.
pub const EVENTS_CACHE: &str = "no-store, no-transform";
/// Nothing is sent for so long at most: proxies cut what is silent, and a reader that is gone is noticed by what it is sent.
const KEEP_ALIVE: Duration = Duration::from_secs(15);
/// The pause after a read failed.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Reads of a table that fail one after the other before it is given up.
const FAILED_READS_MAX: u32 = 10;
/// Outcomes that a table is made of at a time.
const ROWS: usize = 5_000;

/// A feed of events, on its way.
struct Live {
    reading: ServedReader,
    stage: Stage,
    sent_at: Instant,
    /// The place from which the reader goes on when it comes back.
    told: Cursor,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Nothing was sent.
    Start,
    /// There may be more to read at once.
    Behind,
    /// All there was has been read.
    CaughtUp,
    /// The last word was said.
    Ended,
}

/// Answers with events, for as long as the reader stays.
pub(crate) fn events(reading: ServedReader) -> HttpResponse {
    let told = reading.feed.cursor();
    let cursor = told.to_string();
    let live = Live { reading, stage: Stage::Start, sent_at: clock::monotonic(), told };
    let chunks = stream::unfold(live, |mut live| async move { live.next().await.map(|chunk| (Ok::<Bytes, Infallible>(chunk), live)) });
    let mut answer = HttpResponse::Ok();
    answer.content_type("text/event-stream").insert_header((CACHE_CONTROL, EVENTS_CACHE)).insert_header(("X-Accel-Buffering", "no"));
    // Compressed, an event would wait for the next ones.
    answer.insert_header((CONTENT_ENCODING, ContentEncoding::Identity));
    answer.insert_header((CURSOR_HEADER, cursor)).streaming(Box::pin(chunks))
}

impl Live {
    /// The next piece of the stream; none when it has ended.
    async fn next(&mut self) -> Option<Bytes> {
        let piece = if self.stage == Stage::Start {
            // A first word, so that the reader sees at once that it is connected.
            self.stage = Stage::Behind;
            Some(Bytes::from_static(b"retry: 1000\n\n"))
        } else {
            self.read_on().await
        };
        self.sent_at = clock::monotonic();
        piece
    }

    async fn read_on(&mut self) -> Option<Bytes> {
        let ServedReader { feed, filter, news, limit, .. } = &mut self.reading;
        while self.stage != Stage::Ended && !news.is_closing() {
            let silent = clock::monotonic().saturating_duration_since(self.sent_at);
            let left = KEEP_ALIVE.saturating_sub(silent);
            if left.is_zero() {
                return Some(sign_of_life(&mut self.told, feed.cursor()));
            }
            if self.stage == Stage::CaughtUp {
                match news.wait(left).await {
                    WakeReason::News => {}
                    WakeReason::TimeUp => continue,
                    WakeReason::Closing => return None,
                }
            }
            news.outcomes.mark_unchanged();
            match feed.page(*limit, filter).await {
                Ok(page) => {
                    self.stage = if page.has_more { Stage::Behind } else { Stage::CaughtUp };
                    if let Some((last, _)) = page.outcomes.last() {
                        self.told = last.clone();
                        return Some(worded(&page.outcomes));
                    }
                }
                Err(FeedError::Read(_)) => {
                    self.stage = Stage::Behind;
                    tokio::time::sleep(RETRY_PAUSE).await;
                    return Some(Bytes::from_static(b": the ledger can't be read now\n\n"));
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

/// What is sent when there was nothing to tell: an event without data, which only says where the reader is by now; a comment, where that is known.
fn sign_of_life(told: &mut Cursor, place: Cursor) -> Bytes {
    if *told == place {
        return Bytes::from_static(b":\n\n");
    }
    let event = format!("id: {place}\n\n");
    *told = place;
    Bytes::from(event)
}

fn worded(page: &[(Cursor, Outcome)]) -> Bytes {
    let mut text = String::with_capacity(page.len() * 320);
    for (cursor, outcome) in page {
        write!(text, "id: {cursor}\ndata: {}\n\n", json_line(cursor, outcome)).expect("a string takes everything");
    }
    Bytes::from(text)
}

/// The type of a table.
pub(crate) const TABLE_TYPE: &str = "text/csv; charset=utf-8; header=present";
const COLUMNS: [&str; 10] = ["cursor", "at", "outcome", "user", "device", "id", "window", "step", "reason", "data"];

/// Answers with a table of all that there is now, up to the `newest`.
pub(crate) fn table(mut reading: ServedReader, newest: &Cursor) -> HttpResponse {
    // Where nothing came since the reader's cursor, this is the same one.
    let end = Cursor::new(reading.feed.cursor().shard(), newest.positions().to_vec());
    let cursor = end.to_string();
    reading.feed.end_at(end);
    let chunks = stream::try_unfold((reading, Begin::Table, true), |(mut reading, begin, has_more)| async move {
        if !has_more || (begin == Begin::GoOn && reading.news.is_closing()) {
            // Its reader goes on from the end: a part must not look like the whole.
            return if reading.feed.has_ended() { Ok(None) } else { Err(FeedError::Read(ReadError)) };
        }
        let mut failed_count = 0;
        loop {
            match reading.feed.page(ROWS, &reading.filter).await {
                Ok(page) => return Ok(Some((rows(&page.outcomes, begin), (reading, Begin::GoOn, page.has_more)))),
                Err(FeedError::Read(_)) if failed_count < FAILED_READS_MAX => {
                    failed_count += 1;
                    tokio::time::sleep(RETRY_PAUSE).await;
                }
                // The connection is cut, so that nobody takes what came for the whole.
                Err(error) => return Err(error),
            }
        }
    });
    let mut answer = HttpResponse::Ok();
    answer.content_type(TABLE_TYPE).insert_header((CACHE_CONTROL, "no-store")).insert_header((CURSOR_HEADER, cursor));
    answer.insert_header((CONTENT_DISPOSITION, "attachment; filename=\"outcomes.csv\"")).streaming(Box::pin(chunks))
}

/// Whether lines of a table are its first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Begin {
    /// The names of the columns stand before them.
    Table,
    GoOn,
}

/// Outcomes as lines of a table.
pub(crate) fn rows(page: &[(Cursor, Outcome)], begin: Begin) -> Bytes {
    let mut table = csv::WriterBuilder::new().terminator(csv::Terminator::CRLF).from_writer(Vec::with_capacity(page.len() * 160));
    let head = (begin == Begin::Table).then(|| COLUMNS.map(str::to_owned));
    for row in head.into_iter().chain(page.iter().map(|(cursor, outcome)| row(cursor, outcome))) {
        table.write_record(row).expect("memory takes everything, and all rows are of one length");
    }
    table.into_inner().expect("memory takes everything").into()
}

fn row(cursor: &Cursor, outcome: &Outcome) -> [String; COLUMNS.len()] {
    let Outcome { at, what, user, device, id, window, step, reason, data, is_anonymous } = outcome;
    let data = data.as_ref().map(|Payload(data)| String::from_utf8_lossy(data).into_owned());
    [
        cursor.to_string(),
        at.0.to_string(),
        what.as_str().to_owned(),
        if *is_anonymous { String::new() } else { cell(user.as_str()) },
        cell(device.as_ref().map_or("", DeviceId::as_str)),
        cell(id.as_str()),
        window.map_or_else(String::new, |window| window.to_string()),
        step.to_string(),
        reason.map_or_else(String::new, word_of),
        cell(&data.unwrap_or_default()),
    ]
}

fn word_of(reason: Reason) -> String {
    serde_json::to_value(reason).ok().and_then(|word| word.as_str().map(ToOwned::to_owned)).unwrap_or_default()
}

/// People's data stands in a JSON text as it was sent. A break in it is between its parts, since within a text it is escaped, and would end the line.
pub(crate) fn in_one_line(line: String) -> String {
    if line.contains(['\n', '\r']) { line.replace(['\n', '\r'], " ") } else { line }
}

/// What people wrote, for a cell. A spreadsheet would take some of it for a formula.
pub(crate) fn cell(words: &str) -> String {
    if words.starts_with(['=', '+', '-', '@', '\t', '\r']) { format!("'{words}") } else { words.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_people_wrote_is_no_formula() {
        for words in ["=1+1", "+49 30", "-1", "@sum", "\tx", "\rx"] {
            assert_eq!(cell(words), format!("'{words}"));
        }
        for words in ["", "1-1", "{\"a\":\"=1\"}", "ümlaut"] {
            assert_eq!(cell(words), words);
        }
    }
}
