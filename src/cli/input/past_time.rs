//! Reads the past times in a column of an export. The console has the same rules in `targeting/list/pastTime.ts`.

use clap::ValueEnum;

use super::number::normalize;
use super::time_syntax::not_a_time;
use super::{DateAs, InputError, time};

/// The order of the day and the month in a date like `03/12/2026`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(in crate::cli) enum DateOrder {
    DayFirst,
    MonthFirst,
}

impl DateOrder {
    /// Returns the order that the cells prove, or any order if it does not matter. The error is an ambiguous cell.
    pub(in crate::cli) fn detect<'a>(cells: impl Iterator<Item = &'a str>) -> Result<DateOrder, &'a str> {
        let mut has_day_first = false;
        let mut has_month_first = false;
        let mut ambiguous = None;
        let mut last = "";
        for cell in cells {
            let text = normalize(cell);
            let Some(date) = YearLast::split(&text).filter(|date| date.separator != '.') else { continue };
            match (date.first.parse::<u8>(), date.second.parse::<u8>()) {
                (Ok(1..=12), Ok(13..=31)) => has_month_first = true,
                // `26/12/03` proves nothing, because it may start with the year.
                (Ok(13..=31), Ok(1..=12)) if date.year.len() == 4 => has_day_first = true,
                (Ok(first @ 1..=31), Ok(second @ 1..=12)) if first != second => ambiguous = ambiguous.or(Some(cell)),
                _ => continue,
            }
            last = cell;
        }
        match (has_day_first, has_month_first, ambiguous) {
            (true, false, _) | (false, false, None) => Ok(DateOrder::DayFirst),
            (false, true, _) => Ok(DateOrder::MonthFirst),
            _ => Err(ambiguous.unwrap_or(last)),
        }
    }
}

/// A date like `3/12/26`, `03.12.2026` or `3-Dec-26`, and the text after it.
struct YearLast<'a> {
    first: &'a str,
    second: &'a str,
    year: &'a str,
    separator: char,
    rest: &'a str,
}

impl<'a> YearLast<'a> {
    fn split(text: &'a str) -> Option<Self> {
        let (first, rest) = split_digits(text);
        let separator = rest.chars().next().filter(|c| "/.-".contains(*c))?;
        let (second, rest) = rest[1..].split_once(separator)?;
        let (year, rest) = split_digits(rest);
        let is_date = matches!((first.len(), second.len(), year.len()), (1 | 2, 1..=3, 2 | 4));
        is_date.then_some(YearLast { first, second, year, separator, rest })
    }

    fn with_year_first(&self, order: DateOrder) -> String {
        let YearLast { first, second, year, separator, rest } = self;
        let is_month_first = order == DateOrder::MonthFirst && *separator != '.' && second.parse::<u8>().is_ok();
        let (month, day) = if is_month_first { (first, second) } else { (second, first) };
        let century = if year.len() == 2 { "20" } else { "" };
        format!("{century}{year}-{month}-{day}{rest}")
    }
}

/// Splits a text after its leading digits.
fn split_digits(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()))
}

/// Parses a cell into milliseconds since the epoch. The error is the cause.
pub(in crate::cli) fn past_time(cell: &str, order: DateOrder, now_ms: u64) -> Result<u64, String> {
    match read(&normalize(cell), order, now_ms) {
        Ok(at) if at > now_ms => Err("this date is in the future".to_owned()),
        Ok(at) => Ok(at),
        Err(error) if error == not_a_time() => Err("not a date; hint: write it like 2026-12-03 or 2026-12-03 14:05".to_owned()),
        Err(error) => Err(error.to_string()),
    }
}

fn read(text: &str, order: DateOrder, now_ms: u64) -> Result<u64, InputError> {
    let (whole, rest) = split_digits(text);
    let fraction = rest.strip_prefix(['.', ',']).unwrap_or(rest);
    let is_number = fraction.bytes().all(|byte| byte.is_ascii_digit());
    let text = match (is_number, whole.len(), YearLast::split(text)) {
        // Unix time in seconds, milliseconds or microseconds.
        (true, 10 | 13 | 16, _) => return format!("{whole}{fraction}000")[..13].parse::<u64>().map_err(|_| not_a_time()),
        // Without a zone, `20261203` would be read as milliseconds.
        (true, 8, _) => format!("{text} UTC"),
        (false, _, Some(date)) => date.with_year_first(order),
        // A year is required, because `yesterday` depends on the day of the export.
        (false, _, None) if !text.starts_with('+') && text.split(|c: char| !c.is_ascii_digit()).any(|digits| digits.len() >= 4) => {
            text.to_owned()
        }
        _ => return Err(not_a_time()),
    };
    time::read(&text, DateAs::StartOfDay, now_ms).map(|reading| reading.value)
}
