//! Reads and writes history files: JSON Lines, with one file per process.
//!
//! Any invalid line fails the whole read, because a skipped entry could hide a violation.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::{Map, Value};

use super::error::HistoryError;
use super::record::{Entry, Event, Run};

/// Far more than any test produces.
const ENTRIES_MAX: usize = 20_000_000;
const FILES_MAX: usize = 1_000;
/// Well above the size of an entry with the largest allowed payload.
const LINE_BYTES_MAX: u64 = 1024 * 1024;
/// Each process numbers its own sessions and calls. Merging adds this offset times the file's index.
const NUMBERS_PER_FILE: u64 = 1_000_000_000;

/// Writes the history of one process.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn write(path: &Path, entries: &[Entry]) -> io::Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    for entry in entries {
        serde_json::to_writer(&mut file, entry)?;
        file.write_all(b"\n")?;
    }
    file.flush()
}

/// Reads the files of one run and merges them in time order, with `t` relative to the earliest start.
///
/// # Errors
/// Returns a [`HistoryError`] that names the file and line.
pub fn read_files(paths: &[impl AsRef<Path>]) -> Result<Vec<Entry>, HistoryError> {
    if paths.len() > FILES_MAX {
        return Err(HistoryError::TooMany { max: FILES_MAX });
    }
    let mut files: Vec<(PathBuf, Run, Vec<Entry>)> = Vec::new();
    let mut left = ENTRIES_MAX;
    for (process, path) in (0..).zip(paths) {
        let path = path.as_ref().to_owned();
        let (run, entries) = read_file(&path, process, left)?;
        left -= entries.len();
        if let Some((first_path, first, _)) = files.first() {
            same_run(first_path, first, &path, &run)?;
        }
        files.push((path, run, entries));
    }
    let start_ms = files.iter().map(|(_, run, _)| run.wall_ms).min().unwrap_or(0);
    let mut merged = Vec::new();
    for (path, run, mut entries) in files {
        let later_us = (run.wall_ms - start_ms).checked_mul(1_000);
        for (line, entry) in entries.iter_mut().enumerate() {
            let t = later_us.and_then(|later_us| entry.t.checked_add(later_us));
            entry.t =
                t.ok_or_else(|| HistoryError::Line { path: path.clone(), line: line + 1, reason: "timestamp is out of range".to_owned() })?;
        }
        merged.extend(entries);
    }
    // The sort is stable, so entries from one process keep their order.
    merged.sort_by_key(|entry| (entry.t, entry.process));
    Ok(merged)
}

/// Checks the settings that must match in all files of a run.
fn same_run(first_path: &Path, first: &Run, path: &Path, run: &Run) -> Result<(), HistoryError> {
    let differences = [
        ("lease_ms", first.lease_ms == run.lease_ms),
        ("request_timeout_ms", first.request_timeout_ms == run.request_timeout_ms),
        ("seed", first.seed == run.seed),
        ("clocks", first.clocks == run.clocks),
        ("buffer_max", first.buffer_max == run.buffer_max),
        ("overflow", first.overflow == run.overflow),
        ("carry_ms", first.carry_ms == run.carry_ms),
    ];
    match differences.into_iter().find(|(_, is_same)| !is_same) {
        None => Ok(()),
        Some((what, _)) => Err(HistoryError::OtherRun { path: path.to_owned(), first: first_path.to_owned(), what }),
    }
}

fn read_file(path: &Path, process: u16, most: usize) -> Result<(Run, Vec<Entry>), HistoryError> {
    let io = |error| HistoryError::Io { path: path.to_owned(), error };
    let wrong = |line: usize, reason: String| HistoryError::Line { path: path.to_owned(), line, reason };
    let mut file = BufReader::new(File::open(path).map_err(io)?);
    let (mut run, mut entries, mut text) = (None, Vec::new(), Vec::new());
    for line in 1.. {
        text.clear();
        let length = file.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut text).map_err(io)?;
        if length == 0 {
            break;
        }
        if text.pop() != Some(b'\n') {
            let reason = if length as u64 == LINE_BYTES_MAX { "line is too long" } else { "line is truncated: missing newline" };
            return Err(wrong(line, reason.to_owned()));
        }
        let mut entry = parse(&text).map_err(|reason| wrong(line, reason))?;
        match (&entry.what, line) {
            (Event::Run(first), 1) => run = Some(first.clone()),
            (Event::Run(_), _) => return Err(wrong(line, "duplicate `run` entry; hint: each process must write its own file".to_owned())),
            (_, 1) => return Err(wrong(line, "the first line must be a `run` entry".to_owned())),
            _ => {}
        }
        if entries.last().is_some_and(|earlier: &Entry| earlier.t > entry.t) {
            return Err(wrong(line, "`t` is earlier than on the previous line".to_owned()));
        }
        if entries.len() == most {
            return Err(HistoryError::TooLong { max: ENTRIES_MAX });
        }
        entry.process = process;
        renumber(&mut entry.what, process).map_err(|number| wrong(line, format!("session or call number {number} is too large")))?;
        entries.push(entry);
    }
    let run = run.ok_or_else(|| wrong(1, "the file is empty; its first line must be a `run` entry".to_owned()))?;
    Ok((run, entries))
}

fn parse(text: &[u8]) -> Result<Entry, String> {
    let mut fields: Map<String, Value> = serde_json::from_slice(text).map_err(|error| error.to_string())?;
    let t = fields.remove("t").ok_or("missing field `t`")?;
    let t = t.as_u64().ok_or_else(|| format!("`t` is {t}, expected a non-negative integer in microseconds"))?;
    // `t` is parsed separately because serde cannot combine `flatten` with `deny_unknown_fields`.
    let what = Event::deserialize(Value::Object(fields)).map_err(|error| error.to_string())?;
    Ok(Entry::at(t, what))
}

/// Makes a session or call number unique across files. Returns the number as an error if it is too large.
fn renumber(what: &mut Event, process: u16) -> Result<(), u64> {
    let number = match what {
        Event::Publish(publish) => &mut publish.call,
        Event::Published { call, .. }
        | Event::Refused { call, .. }
        | Event::Unanswered { call, .. }
        | Event::GaveUp { call, .. }
        | Event::TakeBack { call, .. }
        | Event::Withdrawn { call, .. } => call,
        Event::Hello { session, .. }
        | Event::Welcome { session, .. }
        | Event::CaughtUp { session }
        | Event::Window { session, .. }
        | Event::Offer { session, .. }
        | Event::Withdraw { session, .. }
        | Event::Ack { session, .. }
        | Event::Confirm { session, .. }
        | Event::Error { session, .. }
        | Event::Visible { session, .. }
        | Event::Request { session, .. }
        | Event::Requested { session, .. }
        | Event::Link { session, .. }
        | Event::End { session, .. }
        | Event::Tags { session, .. }
        | Event::Idle { session, .. }
        | Event::ReportUse { session }
        | Event::Used { session }
        | Event::Release { session }
        | Event::Ended { session, .. } => session,
        Event::Run(_)
        | Event::Rules { .. }
        | Event::Job { .. }
        | Event::Fault { .. }
        | Event::Outcome { .. }
        | Event::Last { .. }
        | Event::Campaign { .. }
        | Event::EndCampaign { .. }
        | Event::DeleteCampaign { .. }
        | Event::Archive { .. }
        | Event::Archived { .. }
        | Event::Cap { .. }
        | Event::Imported { .. }
        | Event::Unlisted { .. }
        | Event::Audience { .. }
        | Event::Requestable { .. }
        | Event::Counted { .. }
        | Event::Merge { .. }
        | Event::Hooked { .. }
        | Event::Received { .. }
        | Event::Export { .. }
        | Event::Response { .. }
        | Event::Exported { .. }
        | Event::CopyPut { .. }
        | Event::CopyDelete { .. }
        | Event::Stored { .. }
        | Event::Erase { .. }
        | Event::Erased { .. }
        | Event::DeleteResponse { .. }
        | Event::ResponseDeleted { .. }
        | Event::Survey { .. }
        | Event::Trigger { .. }
        | Event::Track { .. }
        | Event::Tracked { .. }
        | Event::Variant { .. }
        | Event::Experiment { .. }
        | Event::Replica { .. } => {
            return Ok(());
        }
    };
    if *number >= NUMBERS_PER_FILE {
        return Err(*number);
    }
    *number += u64::from(process) * NUMBERS_PER_FILE;
    Ok(())
}

#[cfg(test)]
mod tests;
