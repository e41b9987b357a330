//! Splits a written date and time into its fields. The calendar and time zones are checked in `time.rs`.

use super::InputError;
use super::number::normalize;

pub(crate) const MONTHS: [&str; 12] =
    ["january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november", "december"];
const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
/// Zone abbreviations, each with a zone that uses it and the offset in hours that it implies. With both, `CET` on a
/// summer date is detected as a contradiction.
const ABBREVIATIONS: [(&str, &str, Option<i32>); 18] = [
    ("cet", "Europe/Berlin", Some(1)),
    ("cest", "Europe/Berlin", Some(2)),
    ("eet", "Europe/Athens", Some(2)),
    ("eest", "Europe/Athens", Some(3)),
    ("et", "America/New_York", None),
    ("est", "America/New_York", Some(-5)),
    ("edt", "America/New_York", Some(-4)),
    ("ct", "America/Chicago", None),
    ("cdt", "America/Chicago", Some(-5)),
    ("mt", "America/Denver", None),
    ("mst", "America/Denver", Some(-7)),
    ("mdt", "America/Denver", Some(-6)),
    ("pt", "America/Los_Angeles", None),
    ("pst", "America/Los_Angeles", Some(-8)),
    ("pdt", "America/Los_Angeles", Some(-7)),
    ("jst", "Asia/Tokyo", Some(9)),
    ("aest", "Australia/Sydney", Some(10)),
    ("aedt", "Australia/Sydney", Some(11)),
];
/// Abbreviations that several zones use. For example, CST is the time of both Chicago and China.
pub(crate) const SHARED_ABBREVIATIONS: [&str; 4] = ["ast", "bst", "cst", "ist"];

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TimeFields {
    pub(crate) day: Day,
    /// The day of the week, counted from Monday as 0.
    pub(crate) weekday: Option<i8>,
    pub(crate) clock: Option<Clock>,
    pub(crate) offset_s: Option<i32>,
    pub(crate) zone: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Day {
    Date { year: i16, month: i8, day: i8 },
    Yesterday,
    Today,
    Tomorrow,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Clock {
    pub(crate) hour: i8,
    pub(crate) minute: i8,
    pub(crate) second: i8,
    pub(crate) millisecond: i32,
}

/// Splits a text into its fields, and replaces a zone's abbreviation with its name and offset.
pub(crate) fn parse(text: &str) -> Result<TimeFields, InputError> {
    let fields = parse_as_written(text)?;
    let Some(name) = fields.zone.as_deref() else { return Ok(fields) };
    if let Some((_, zone, hours)) = ABBREVIATIONS.iter().find(|(abbreviation, ..)| *abbreviation == name) {
        let offset_s = fields.offset_s.or(hours.map(|hours| hours * 3_600));
        return Ok(TimeFields { offset_s, zone: Some((*zone).to_owned()), ..fields });
    }
    match (SHARED_ABBREVIATIONS.contains(&name), fields.offset_s) {
        (true, Some(_)) => Ok(TimeFields { zone: None, ..fields }),
        (true, None) => Err(InputError::Ambiguous(format!(
            "several time zones are called {}; hint: use a name like Europe/London or an offset like +01:00",
            name.to_uppercase()
        ))),
        (false, _) => Ok(fields),
    }
}

/// Returns a text in lower case without the weekday that it may start with.
pub(crate) fn without_weekday(text: &str) -> String {
    let text = normalize(text).to_lowercase();
    let mut scanner = Scanner { rest: &text };
    if scanner.name(&WEEKDAYS).is_some() {
        scanner.skip(",. ");
    }
    scanner.rest.to_owned()
}

/// Splits a text into its fields. The zone stays as it was written, in lower case.
pub(crate) fn parse_as_written(text: &str) -> Result<TimeFields, InputError> {
    let text = normalize(text).to_lowercase();
    let mut scanner = Scanner { rest: &text };
    let weekday = scanner.name(&WEEKDAYS);
    scanner.skip(",. ");
    let day = scanner.day()?;
    scanner.skip(", ");
    let is_announced = scanner.word("at") || scanner.word("t");
    scanner.skip(" ");
    let has_clock = is_announced || scanner.rest.starts_with(|c: char| c.is_ascii_digit());
    let clock = if has_clock { Some(scanner.clock().ok_or_else(not_a_time)?) } else { None };
    scanner.skip(", ");
    let (offset_s, zone) = scanner.zone()?;
    Ok(TimeFields { day, weekday, clock, offset_s, zone })
}

pub(crate) fn not_a_time() -> InputError {
    let examples = "2027-01-15, 2027-01-15T09:00:00Z, \"15 Jan 2027 9:00 Europe/Berlin\" or \"in 2 hours\"";
    InputError::Invalid(format!("not a date or time; hint: write it like {examples}"))
}

#[derive(Clone, Copy)]
enum DatePart<'a> {
    Digits(&'a str),
    Month(i8),
}

struct Scanner<'a> {
    rest: &'a str,
}

impl<'a> Scanner<'a> {
    fn take(&mut self, predicate: impl Fn(char) -> bool) -> &'a str {
        let (taken, rest) = self.rest.split_at(self.rest.find(|c| !predicate(c)).unwrap_or(self.rest.len()));
        self.rest = rest;
        taken
    }

    fn skip(&mut self, characters: &str) -> &'a str {
        self.take(|c| characters.contains(c))
    }

    fn digits(&mut self) -> &'a str {
        self.take(|c| c.is_ascii_digit())
    }

    fn literal(&mut self, literal: &str) -> bool {
        self.rest.strip_prefix(literal).map(|rest| self.rest = rest).is_some()
    }

    /// Consumes `word` unless it is only the start of a longer word.
    fn word(&mut self, word: &str) -> bool {
        self.rest.strip_prefix(word).is_some_and(|rest| !rest.starts_with(char::is_alphabetic)) && self.literal(word)
    }

    /// Consumes one of `names`, or at least its first three letters, and returns its index.
    fn name(&mut self, names: &[&str]) -> Option<i8> {
        let mut ahead = Scanner { rest: self.rest };
        let word = ahead.take(char::is_alphabetic);
        let index = names.iter().position(|name| word.len() >= 3 && name.starts_with(word))?;
        self.rest = ahead.rest;
        i8::try_from(index).ok()
    }

    fn day(&mut self) -> Result<Day, InputError> {
        for (word, day) in [("yesterday", Day::Yesterday), ("today", Day::Today), ("tomorrow", Day::Tomorrow)] {
            if self.word(word) {
                return Ok(day);
            }
        }
        let first = self.date_part()?;
        if let DatePart::Digits(compact) = first
            && compact.len() == "20270115".len()
        {
            return date(&compact[..4], number(&compact[4..6])?, &compact[6..]);
        }
        let separator = self.skip("-/., ");
        let second = self.date_part()?;
        self.skip("-/., ");
        let third = self.date_part()?;
        if self.rest.starts_with(':') {
            // The year is missing, and the hour was read in its place.
            return Err(not_a_time());
        }
        match (first, second, third) {
            (DatePart::Digits(year), DatePart::Digits(month), DatePart::Digits(day)) if year.len() == 4 => date(year, number(month)?, day),
            (DatePart::Digits(year), DatePart::Month(month), DatePart::Digits(day)) if year.len() == 4 => date(year, month, day),
            (DatePart::Digits(day), DatePart::Month(month), DatePart::Digits(year))
            | (DatePart::Month(month), DatePart::Digits(day), DatePart::Digits(year)) => date(year, month, day),
            // Dates with points start with the day in all countries that use them.
            (DatePart::Digits(day), DatePart::Digits(month), DatePart::Digits(year)) if separator.starts_with('.') => {
                date(year, number(month)?, day)
            }
            (DatePart::Digits(first), DatePart::Digits(second), DatePart::Digits(year)) => match (number(first)?, number(second)?) {
                (one @ 1..=12, other @ 1..=12) if one != other && year.len() == 4 => Err(InputError::Ambiguous(format!(
                    "the day or the month could come first; hint: write {year}-{other:02}-{one:02} or {year}-{one:02}-{other:02}"
                ))),
                (month @ 1..=12, _) => date(year, month, second),
                (_, month) => date(year, month, first),
            },
            _ => Err(not_a_time()),
        }
    }

    fn date_part(&mut self) -> Result<DatePart<'a>, InputError> {
        self.literal("of ");
        if let Some(index) = self.name(&MONTHS) {
            return Ok(DatePart::Month(index + 1));
        }
        let digits = self.digits();
        for ordinal in ["st", "nd", "rd", "th"] {
            self.word(ordinal);
        }
        if digits.is_empty() { Err(not_a_time()) } else { Ok(DatePart::Digits(digits)) }
    }

    fn clock(&mut self) -> Option<Clock> {
        let first = self.digits();
        let mut parts = match first.len() {
            1 | 2 => vec![first],
            4 | 6 => (0..first.len()).step_by(2).map(|at| &first[at..at + 2]).collect(),
            _ => return None,
        };
        while parts.len() < 3 && (self.literal(":") || (parts.len() == 1 && self.literal("."))) {
            parts.push(Some(self.digits()).filter(|digits| digits.len() == 2)?);
        }
        let fraction = if parts.len() == 3 && (self.literal(".") || self.literal(",")) { self.digits() } else { "" };
        let part = |index: usize| parts.get(index).map_or(Some(0), |digits| digits.parse::<i8>().ok());
        let (mut hour, minute, second) = (part(0)?, part(1)?, part(2)?);
        self.skip(" ");
        match [("am", 0), ("a.m.", 0), ("pm", 12), ("p.m.", 12)].into_iter().find(|(word, _)| self.word(word)) {
            Some((_, added)) if (1..=12).contains(&hour) => hour = hour % 12 + added,
            None if parts.len() > 1 => {}
            _ => return None,
        }
        // Unix time has no leap seconds.
        let second = if second == 60 { 59 } else { second };
        let millisecond = format!("{fraction:0<3.3}").parse().ok()?;
        (hour < 24 && minute < 60 && second < 60).then_some(Clock { hour, minute, second, millisecond })
    }

    /// Consumes the rest of the text: an offset, a zone, both or neither.
    fn zone(&mut self) -> Result<(Option<i32>, Option<String>), InputError> {
        let is_zulu = self.word("z");
        let is_utc = is_zulu || self.word("utc") || self.word("gmt");
        self.skip(" ");
        let has_offset = !is_zulu && self.rest.starts_with(['+', '-']);
        let offset_s = if has_offset { Some(self.offset_s().ok_or_else(not_a_time)?) } else { is_utc.then_some(0) };
        let name = self.rest.trim_matches([' ', '[', ']', '(', ')']);
        // Browsers append a description to the offset, such as `(Central European Standard Time)`.
        if name.is_empty() || (offset_s.is_some() && self.rest.ends_with(" time)")) {
            return Ok((offset_s, None));
        }
        if name.starts_with(char::is_alphabetic) { Ok((offset_s, Some(name.replace(' ', "_")))) } else { Err(not_a_time()) }
    }

    /// Consumes `+1`, `+01`, `+0100` or `+01:00`.
    fn offset_s(&mut self) -> Option<i32> {
        let sign = match self.skip("+-") {
            "+" => 1,
            "-" => -1,
            _ => return None,
        };
        let (hours, minutes) = match self.digits() {
            digits if digits.len() == 4 => digits.split_at(2),
            hours if self.literal(":") => (hours, self.digits()),
            hours => (hours, "00"),
        };
        let is_valid = hours.len() <= 2 && minutes.len() == 2;
        let (hours, minutes) = (hours.parse::<i32>().ok()?, minutes.parse::<i32>().ok()?);
        (is_valid && hours < 24 && minutes < 60).then(|| sign * (hours * 60 + minutes) * 60)
    }
}

fn date(year: &str, month: i8, day: &str) -> Result<Day, InputError> {
    match year.len() {
        4 => Ok(Day::Date { year: year.parse().map_err(|_| not_a_time())?, month, day: number(day)? }),
        2 => Err(InputError::Ambiguous("the year has only two digits; hint: write the date like 2027-01-15".to_owned())),
        _ => Err(not_a_time()),
    }
}

fn number(digits: &str) -> Result<i8, InputError> {
    digits.parse().map_err(|_| not_a_time())
}
