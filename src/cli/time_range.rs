//! The `--from` and `--to` options, and the parser for their values.

use std::time::UNIX_EPOCH;

use clap::Args;

use super::arguments::UsageError;
use crate::client::TimeRange;

const DAY_MS: u64 = 86_400_000;
const EXPECTED: &str =
    "expected ms since the epoch, a date like 2027-01-15, or a time with an offset like 2027-01-15T09:00:00Z or 2027-01-15T09:00:00+01:00";

#[derive(Debug, Args)]
pub(super) struct RangeOptions {
    /// Start of the range: a UTC date like 2027-01-15, a time like 2027-01-15T09:00:00+01:00, or ms since the epoch
    #[arg(long, value_name = "TIME", value_parser = start)]
    from: Option<u64>,
    /// End of the range, in the same formats; a date includes that day, a time is excluded
    #[arg(long, value_name = "TIME", value_parser = end)]
    to: Option<u64>,
}

impl RangeOptions {
    pub(super) fn range(&self) -> Result<TimeRange, UsageError> {
        if self.from.zip(self.to).is_some_and(|(from, to)| from >= to) {
            return Err(UsageError("the range is empty; hint: --from must be before --to"));
        }
        Ok(TimeRange { from: self.from, to: self.to })
    }
}

fn start(text: &str) -> Result<u64, &'static str> {
    date(text).or_else(|| instant(text)).ok_or(EXPECTED)
}

fn end(text: &str) -> Result<u64, &'static str> {
    date(text).map(|midnight| midnight + DAY_MS).or_else(|| instant(text)).ok_or(EXPECTED)
}

/// Parses `2027-01-15` as midnight UTC.
fn date(text: &str) -> Option<u64> {
    if text.len() == "2027-01-15".len() { utc(&format!("{text}T00:00:00")) } else { None }
}

/// Parses milliseconds since the epoch, or RFC 3339. A time without an offset is ambiguous and therefore rejected.
fn instant(text: &str) -> Option<u64> {
    if let Ok(ms) = text.parse() {
        return Some(ms);
    }
    let text = text.to_ascii_uppercase();
    if let Some(time) = text.strip_suffix('Z') {
        return utc(time);
    }
    let (time, offset) = text.split_at_checked(text.len().checked_sub("+01:00".len())?)?;
    match offset.split_at_checked(1)? {
        ("+", offset) => utc(time)?.checked_sub(offset_ms(offset)?),
        ("-", offset) => utc(time)?.checked_add(offset_ms(offset)?),
        _ => None,
    }
}

/// Parses `01:00`.
fn offset_ms(text: &str) -> Option<u64> {
    let (hours, minutes) = text.split_once(':')?;
    let below = |part: &str, limit: u64| {
        let is_two_digits = part.len() == 2 && part.bytes().all(|byte| byte.is_ascii_digit());
        part.parse::<u64>().ok().filter(|number| is_two_digits && *number < limit)
    };
    Some((below(hours, 24)? * 60 + below(minutes, 60)?) * 60_000)
}

/// Parses a date and time without an offset as UTC.
fn utc(text: &str) -> Option<u64> {
    // `humantime` would accept a second offset.
    if text.contains(['Z', '+']) {
        return None;
    }
    u64::try_from(humantime::parse_rfc3339_weak(text).ok()?.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_give_the_same_instant() {
        for text in ["1700000000000", "2023-11-14T22:13:20Z", "2023-11-14t23:13:20+01:00", "2023-11-14T16:43:20.000-05:30"] {
            assert_eq!([start(text), end(text)], [Ok(1_700_000_000_000); 2], "{text}");
        }
    }

    #[test]
    fn end_date_includes_its_day() {
        assert_eq!(start("2023-11-14"), start("2023-11-14T00:00:00Z"));
        assert_eq!(end("2023-11-14"), start("2023-11-15"));
    }

    #[test]
    fn invalid_times_are_rejected() {
        let times = ["2023-11-14T22:13:20", "2023-11-14T22:13:20+24:00", "2023-11-14T22:13:20Z+01:00", "1970-01-01T00:00:00+01:00"];
        for text in ["", "yesterday", "-5", "2023-02-30", "14.11.2023", "1969-12-31", "ääää"].into_iter().chain(times) {
            assert_eq!([start(text), end(text)], [Err(EXPECTED); 2], "{text}");
        }
    }
}
