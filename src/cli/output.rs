//! Output helpers. Data goes to stdout and messages to stderr. A closed stream never causes a panic.

use std::fmt::{Arguments, Display};
use std::io::{self, ErrorKind, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use console::{Alignment, measure_text_width, pad_str};
use serde::Serialize;
use tracing::Level;

use super::escape;
use crate::util::clock;
pub(super) use crate::util::clock::rfc3339 as time;
pub(super) use crate::util::plural::count;

static IS_JSON_LOG: AtomicBool = AtomicBool::new(false);

/// Prints all later messages as JSON log lines, because they share stderr with a node's log.
pub(super) fn use_json_log() {
    IS_JSON_LOG.store(true, Ordering::Relaxed);
}

/// Prints a line of data.
pub(super) fn data(line: impl Display) -> anyhow::Result<()> {
    let mut out = io::stdout().lock();
    writeln!(out, "{line}")?;
    out.flush()?;
    Ok(())
}

/// Prints data as one line of JSON, with all control characters in strings escaped.
pub(super) fn json(value: &impl Serialize) -> anyhow::Result<()> {
    let mut escaper = escape::StreamEscaper::default();
    let mut bytes = escaper.push(&serde_json::to_vec(value)?);
    bytes.extend(escaper.finish());
    data(String::from_utf8(bytes)?)
}

/// Prints a message to stderr.
pub(super) fn note(text: Arguments<'_>) {
    note_at(Level::INFO, text);
}

/// Like [`note`]. Only a JSON log shows the level, and no log filter applies.
pub(super) fn note_at(level: Level, text: Arguments<'_>) {
    let mut text = text.to_string();
    if IS_JSON_LOG.load(Ordering::Relaxed) {
        let timestamp = format!("{:.6}Z", clock::utc(clock::wall_ms()));
        text = serde_json::json!({"timestamp": timestamp, "level": level.as_str(), "message": text, "target": "engage::cli"}).to_string();
    }
    // If stderr is closed, there is nowhere to report the failure.
    let _ = crate::telemetry::Stderr.write_all(format!("{text}\n").as_bytes());
}

/// Prints a node's warnings to stderr.
pub(super) fn warnings(warnings: &[String]) {
    for warning in warnings {
        note(format_args!("warning: {}", escape::line(warning)));
    }
}

/// Whether the error is a broken pipe.
pub(super) fn is_closed(error: &anyhow::Error) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == ErrorKind::BrokenPipe)
}

/// Ignores a broken pipe, for commands whose exit code must still report a result.
pub(super) fn ignore_broken_pipe(printed: anyhow::Result<()>) -> anyhow::Result<()> {
    printed.or_else(|error| if is_closed(&error) { Ok(()) } else { Err(error) })
}

/// Prints a table of text from users, with control characters escaped.
pub(super) fn escaped_table<const N: usize>(headings: [&str; N], rows: impl Iterator<Item = [String; N]>) -> anyhow::Result<()> {
    let rows = std::iter::once(headings.map(str::to_owned)).chain(rows);
    data(table(&rows.map(|row| row.iter().map(|cell| escape::line(cell)).collect()).collect::<Vec<Vec<String>>>()))
}

/// Formats rows as a table with left-aligned columns.
pub(super) fn table(rows: &[Vec<String>]) -> String {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let width = |column: usize| rows.iter().filter_map(|row| row.get(column)).map(|cell| measure_text_width(cell)).max().unwrap_or(0);
    let widths: Vec<usize> = (0..columns).map(width).collect();
    let line = |row: &Vec<String>| {
        let cells: Vec<_> = row.iter().zip(&widths).map(|(cell, width)| pad_str(cell, *width, Alignment::Left, None)).collect();
        cells.join("  ").trim_end().to_owned()
    };
    rows.iter().map(line).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_fit_their_widest_cell() {
        let rows = [
            vec!["NODE".to_owned(), "STATE".to_owned()],
            vec!["n1".to_owned(), "up".to_owned()],
            vec!["långt".to_owned(), "up".to_owned()],
        ];
        assert_eq!(table(&rows), "NODE   STATE\nn1     up\nlångt  up");
    }

    #[test]
    fn wide_characters_take_two_columns() {
        let rows = [vec!["満足度".to_owned(), "9".to_owned()], vec!["nps".to_owned(), "7".to_owned()]];
        assert_eq!(table(&rows), "満足度  9\nnps     7");
    }

    #[test]
    fn only_broken_pipe_is_ignored() {
        let printed = |kind: ErrorKind| ignore_broken_pipe(Err(io::Error::from(kind).into()));
        assert!(printed(ErrorKind::BrokenPipe).is_ok() && printed(ErrorKind::StorageFull).is_err());
    }

    #[test]
    fn count_uses_singular_for_one() {
        assert_eq!([0, 1, 2].map(|n| count(n, "ack")), ["0 acks", "1 ack", "2 acks"]);
    }

    #[test]
    fn time_formats_any_value() {
        assert_eq!(time(1_700_000_000_000), "2023-11-14T22:13:20Z");
        assert_eq!(time(253_402_300_799_999), "9999-12-31T23:59:59Z");
        assert_eq!(time(u64::MAX), format!("{} ms", u64::MAX));
    }
}
