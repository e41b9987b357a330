//! Finds out whether the dates of a column start with the day or the month.

use clap::ValueEnum;

use crate::util::input::time_syntax::without_weekday;

/// The order of the day and the month in a date like `03/12/2026`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum DateOrder {
    DayFirst,
    MonthFirst,
}

/// What one date shows about the order.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Evidence {
    Proves(DateOrder),
    /// Both orders give a date, and the two differ.
    Ambiguous,
}

impl DateOrder {
    /// Returns the order that the cells prove, or any order if it does not matter. The error is an ambiguous cell.
    pub(super) fn detect<'a>(cells: &[&'a str]) -> Result<DateOrder, &'a str> {
        let find = |wanted: Evidence| find_evidence(cells, SLASH_OR_DASH, wanted);
        match (find(Evidence::Proves(DateOrder::DayFirst)), find(Evidence::Proves(DateOrder::MonthFirst))) {
            (Some(_), None) => Ok(DateOrder::DayFirst),
            (None, Some(_)) => Ok(DateOrder::MonthFirst),
            (Some(_), Some(contradiction)) => Err(find(Evidence::Ambiguous).unwrap_or(contradiction)),
            (None, None) => find(Evidence::Ambiguous).map_or(Ok(DateOrder::DayFirst), Err),
        }
    }
}

const SLASH_OR_DASH: &[char] = &['/', '-'];
const POINT: &[char] = &['.'];

/// Returns a date with points if the column seems to be half converted.
///
/// A German spreadsheet reads the American `03/05/2026` as 3 May, and saves it as `03.05.2026`. It cannot read
/// `03/25/2026`, which stays as it is. So the slashes prove that the month comes first, and no date with points
/// contradicts that.
pub(super) fn find_half_converted<'a>(cells: &[&'a str]) -> Option<&'a str> {
    let example = find_evidence(cells, POINT, Evidence::Ambiguous)?;
    let is_contradicted = find_evidence(cells, POINT, Evidence::Proves(DateOrder::DayFirst)).is_some();
    (!is_contradicted && DateOrder::detect(cells) == Ok(DateOrder::MonthFirst)).then_some(example)
}

/// Returns a date such as `12.25.2026`, unless another one proves that the dates with points start with the day.
pub(super) fn find_month_first_with_points<'a>(cells: &[&'a str]) -> Option<&'a str> {
    find_disproof(cells, POINT, DateOrder::DayFirst)
}

/// Returns a date with slashes or dashes that cannot have this order, unless another one proves the order.
pub(super) fn find_other_order<'a>(cells: &[&'a str], order: DateOrder) -> Option<&'a str> {
    find_disproof(cells, SLASH_OR_DASH, order)
}

fn find_disproof<'a>(cells: &[&'a str], separators: &[char], order: DateOrder) -> Option<&'a str> {
    let other = match order {
        DateOrder::DayFirst => DateOrder::MonthFirst,
        DateOrder::MonthFirst => DateOrder::DayFirst,
    };
    let example = find_evidence(cells, separators, Evidence::Proves(other))?;
    find_evidence(cells, separators, Evidence::Proves(order)).is_none().then_some(example)
}

/// Changes `03.05.2026` back to `03/05/2026`. Other cells keep their meaning.
pub(super) fn with_slashes(cell: &str) -> String {
    match YearLast::split(&without_weekday(cell)) {
        Some(YearLast { first, second, year, separator: '.', rest }) => format!("{first}/{second}/{year}{rest}"),
        _ => cell.to_owned(),
    }
}

/// Returns the first date with one of the separators that gives this evidence.
fn find_evidence<'a>(cells: &[&'a str], separators: &[char], wanted: Evidence) -> Option<&'a str> {
    cells.iter().copied().find(|cell| {
        let text = without_weekday(cell);
        YearLast::split(&text).is_some_and(|date| separators.contains(&date.separator) && date.evidence() == Some(wanted))
    })
}

/// A date like `3/12/26`, `03.12.2026`, `3. 12. 2026` or `3-Dec-26`, and the text after it.
pub(super) struct YearLast<'a> {
    first: &'a str,
    second: &'a str,
    year: &'a str,
    separator: char,
    rest: &'a str,
}

impl<'a> YearLast<'a> {
    pub(super) fn split(text: &'a str) -> Option<Self> {
        let (first, rest) = split_digits(text);
        let separator = rest.chars().next().filter(|c| "/.-".contains(*c))?;
        let (second, rest) = rest[1..].trim_start().split_once(separator)?;
        let (year, rest) = split_digits(rest.trim_start());
        // In `3. 12. 14:05`, the year is missing.
        let is_date = matches!((first.len(), second.len(), year.len()), (1 | 2, 1..=3, 2 | 4)) && !rest.starts_with(':');
        is_date.then_some(YearLast { first, second, year, separator, rest })
    }

    fn evidence(&self) -> Option<Evidence> {
        match (self.first.parse::<u8>().ok()?, self.second.parse::<u8>().ok()?) {
            (1..=12, 13..=31) => Some(Evidence::Proves(DateOrder::MonthFirst)),
            // `26/12/03` proves nothing, because it may start with the year.
            (13..=31, 1..=12) if self.year.len() == 4 || self.separator == '.' => Some(Evidence::Proves(DateOrder::DayFirst)),
            (first @ 1..=31, second @ 1..=12) if first != second => Some(Evidence::Ambiguous),
            _ => None,
        }
    }

    /// Rewrites the date like `2026-12-03`. With points or a month's name, the day comes first in either order.
    pub(super) fn with_year_first(&self, order: DateOrder) -> String {
        let YearLast { first, second, year, separator, rest } = self;
        let is_month_first = order == DateOrder::MonthFirst && *separator != '.' && second.parse::<u8>().is_ok();
        let (month, day) = if is_month_first { (first, second) } else { (second, first) };
        let century = if year.len() == 2 { "20" } else { "" };
        format!("{century}{year}-{month}-{day}{rest}")
    }
}

/// Splits a text after its leading digits.
pub(super) fn split_digits(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()))
}
