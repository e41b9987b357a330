//! Recognises the columns that may hold finish dates.
//!
//! Unreadable dates must be noticed too. If their column were ignored, its users would count as having finished today.

use std::ops::RangeInclusive;

use super::date_order::DateOrder;
use super::past_time::past_time;
use crate::lists::columns::Column;
use crate::lists::headings;

/// How many cells are sampled to recognise a column.
const SAMPLE_CELLS: usize = 100;
/// A header that consists of these words names the finish date.
const FINISH_WORDS: &str =
    "completed completion finished finish submitted answered responded response tour survey last timestamp time date datum at on utc";
/// A spreadsheet's day numbers from 2015 to 2036.
const DAY_NUMBERS: RangeInclusive<u32> = 42_000..=49_999;

impl Column<'_> {
    /// Whether the header names the finish date, as `completed_at` and `Date (UTC)` do.
    pub(super) fn names_finish_date(&self) -> bool {
        let plain = headings::plain(self.name);
        let mut rest = plain.as_str();
        while let Some(after_word) = FINISH_WORDS.split(' ').find_map(|word| rest.strip_prefix(word)) {
            rest = after_word;
        }
        rest.is_empty() && !plain.is_empty()
    }

    /// Whether this is the second column of a list without a header, where a date is expected.
    pub(super) fn is_unnamed_second(&self) -> bool {
        headings::plain(self.name) == "column2"
    }

    /// Whether the column seems to hold dates, readable or not.
    pub(super) fn has_dates(&self, now_ms: u64) -> bool {
        let plain = headings::plain(self.name);
        let names_completion = self.names_finish_date() && (plain.contains("complet") || plain.contains("finish"));
        // `completion` only happens to end in "on", and usually holds a percentage.
        let names_day = ["at", "on", "date"].iter().any(|end| plain.ends_with(end)) && !plain.ends_with("completion");
        // A `completed_at` without any date, but perhaps with `NULL`, means that no user in this export has finished.
        if names_completion && (names_day || self.cells.is_empty()) {
            return true;
        }
        let with_digits = self.cells.iter().copied().filter(|cell| cell.contains(|c: char| c.is_ascii_digit()) && !cell.contains('@'));
        let sample: Vec<&str> = with_digits.take(SAMPLE_CELLS).collect();
        if self.names_finish_date() || self.is_unnamed_second() {
            sample.iter().any(|cell| resembles_date(cell, now_ms) || is_more_than_a_count(cell))
        } else {
            is_mostly(&sample, |cell| resembles_date(cell, now_ms))
        }
    }

    pub(super) fn may_hold_dates(&self, now_ms: u64) -> bool {
        self.has_dates(now_ms) || self.damaged_date().is_some()
    }

    /// Returns an example if the column seems to hold dates that a spreadsheet has made unreadable.
    pub(super) fn damaged_date(&self) -> Option<&str> {
        let sample = &self.cells[..self.cells.len().min(SAMPLE_CELLS)];
        let example = sample.iter().copied().find(|cell| is_damaged_date(cell))?;
        is_mostly(sample, is_damaged_date).then_some(example)
    }
}

fn is_mostly(sample: &[&str], predicate: impl Fn(&str) -> bool) -> bool {
    !sample.is_empty() && sample.iter().filter(|cell| predicate(cell)).count() * 2 >= sample.len()
}

/// Whether the cell is a readable date, or has a year and another number, as `3. Dez. 2026` does.
fn resembles_date(cell: &str, now_ms: u64) -> bool {
    let numbers: Vec<&str> = cell.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty()).collect();
    let has_year = numbers.iter().any(|digits| digits.len() == 4 && digits.starts_with("20"));
    let is_readable = |order: DateOrder| past_time(cell, order, now_ms).is_ok();
    (has_year && numbers.len() > 1) || is_readable(DateOrder::DayFirst) || is_readable(DateOrder::MonthFirst)
}

/// Whether the cell is like `46359` or `2 days ago`. A column such as `completed` may also hold a flag or a count.
fn is_more_than_a_count(cell: &str) -> bool {
    cell.bytes().filter(u8::is_ascii_digit).count() >= 5 || cell.ends_with(" ago")
}

/// Whether the cell is one of the forms in which a spreadsheet saves a date that it has misread.
fn is_damaged_date(cell: &str) -> bool {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let (whole, fraction) = cell.split_once(['.', ',']).unwrap_or((cell, ""));
    // `1.77270E+12`, in seconds, milliseconds or microseconds.
    let is_rounded_unix_time =
        whole == "1" && fraction.split_once("E+").is_some_and(|(_, power)| matches!(power.parse::<u8>(), Ok(9 | 12 | 15)));
    // `05:00.1`, the minutes and seconds of a time that had a fraction.
    let is_minutes_only = is_digits(fraction) && whole.len() == "05:00".len() && whole.contains(':') && whole.split(':').all(is_digits);
    // `46086.33`, the days since 1900.
    let is_day_number =
        is_digits(whole) && whole.parse().is_ok_and(|days| DAY_NUMBERS.contains(&days)) && (fraction.is_empty() || is_digits(fraction));
    // The column was too narrow.
    let is_hidden = cell.starts_with("####");
    is_rounded_unix_time || is_minutes_only || is_day_number || is_hidden
}
