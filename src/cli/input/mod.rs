//! Value parsers for numbers, durations and times as people type them.
//!
//! A value that is not in canonical form is echoed on stderr as it was understood. A value with several possible
//! meanings is rejected.

#[cfg(test)]
mod tests;

use std::ffi::OsStr;
use std::ops::RangeInclusive;

use clap::builder::TypedValueParser;

use super::output;
use crate::config::Span;
use crate::util::clock;
use crate::util::input::number::{self, Decimal};
pub(super) use crate::util::input::time::DateAs;
use crate::util::input::{InputError, Reading, duration, time};

const FOREVER: &str = "forever";
/// The largest count in a value like `3m` that could be meant as months.
const MONTHS_MAX: u64 = 12;

/// Wraps a parser and prints the note of its [`Reading`].
#[derive(Clone)]
struct Echo<F>(F);

impl<F, T> TypedValueParser for Echo<F>
where
    F: Fn(&str) -> Result<Reading<T>, InputError> + Clone + Send + Sync + 'static,
    T: Clone + Send + Sync + 'static,
{
    type Value = T;

    fn parse_ref(&self, command: &clap::Command, arg: Option<&clap::Arg>, text: &OsStr) -> Result<T, clap::Error> {
        let reading: Reading<T> = TypedValueParser::parse_ref(&self.0, command, arg, text)?;
        if let Some(note) = reading.note {
            let name = arg.and_then(clap::Arg::get_long).unwrap_or_default();
            output::note(format_args!("--{name} {:?} is read as {note}", text.to_string_lossy()));
        }
        Ok(reading.value)
    }
}

/// Parses a whole number within `range`.
pub(super) fn whole<T>(range: RangeInclusive<T>) -> impl TypedValueParser<Value = T>
where
    T: TryFrom<i128> + PartialOrd + std::fmt::Display + Clone + Send + Sync + 'static,
{
    Echo(move |text: &str| within(number::whole(text)?, text, &range))
}

/// Parses a size in bytes within `range`.
pub(super) fn bytes(range: RangeInclusive<usize>) -> impl TypedValueParser<Value = usize> {
    Echo(move |text: &str| within(number::bytes(text)?, text, &range))
}

/// Parses a rate per second, which may have a fraction.
pub(super) fn rate() -> impl TypedValueParser<Value = f64> {
    Echo(read_rate)
}

/// Parses a percentage from 0 to 100 with at most two decimal places. The percent sign is optional.
pub(super) fn percent() -> impl TypedValueParser<Value = f64> {
    Echo(read_percent)
}

/// Parses a duration.
pub(super) fn span() -> impl TypedValueParser<Value = Span> {
    Echo(read_span)
}

/// Parses a duration that often lasts for days or months, and returns it in the HTTP API's syntax.
pub(super) fn period() -> impl TypedValueParser<Value = String> {
    Echo(read_period)
}

/// Like [`period`], but also accepts `forever`.
pub(super) fn window() -> impl TypedValueParser<Value = String> {
    Echo(read_window)
}

/// Parses a date or a time into milliseconds since the epoch.
pub(super) fn time(date_as: DateAs) -> impl TypedValueParser<Value = u64> {
    Echo(move |text: &str| time::read(text, date_as, clock::wall_ms()))
}

fn within<T>(number: i128, text: &str, range: &RangeInclusive<T>) -> Result<Reading<T>, InputError>
where
    T: TryFrom<i128> + PartialOrd + std::fmt::Display,
{
    match T::try_from(number) {
        Ok(value) if range.contains(&value) => Ok(Reading::new(value, text, number.to_string())),
        _ => Err(InputError::Invalid(format!("{number} is not in {}..={}", range.start(), range.end()))),
    }
}

fn read_rate(text: &str) -> Result<Reading<f64>, InputError> {
    // Rust's float syntax comes first, so that `1.500` remains 1.5 in existing scripts.
    let value = match text.parse::<f64>() {
        Ok(value) => value,
        Err(_) => Decimal::parse(["/s", "/sec", "per second"].iter().find_map(|unit| text.strip_suffix(unit)).unwrap_or(text))?.to_f64(),
    };
    Ok(Reading::new(value, text, value.to_string()))
}

fn read_percent(text: &str) -> Result<Reading<f64>, InputError> {
    let normalized = number::normalize(text);
    let digits = normalized.strip_suffix('%').map_or(normalized.as_str(), str::trim_end);
    let hundredths = Decimal::scaled(digits, 100).ok().flatten().filter(|hundredths| (0..=10_000).contains(hundredths));
    let invalid =
        || InputError::Invalid("not a percentage from 0 to 100 with at most two decimal places; hint: write it like 10 or 2.5%".to_owned());
    let value = hundredths.ok_or_else(invalid)? as f64 / 100.0;
    // A bare `0.1` could be meant as a tenth of the audience.
    let may_be_fraction = digits == normalized && value > 0.0 && value < 1.0;
    Ok(Reading { value, note: (may_be_fraction || digits != value.to_string()).then(|| format!("{value}%")) })
}

fn read_span(text: &str) -> Result<Reading<Span>, InputError> {
    Ok(match text.parse() {
        Ok(value) => Reading { value, note: None },
        Err(_) => {
            let value = Span::from_ms(duration::parse_ms(text)?);
            Reading { value, note: Some(value.to_string()) }
        }
    })
}

fn read_period(text: &str) -> Result<Reading<String>, InputError> {
    let Reading { value, note } = read_span(text)?;
    let count = text.trim().strip_suffix('m').and_then(|count| count.trim().parse::<u64>().ok());
    let reminder = count
        .filter(|count| (1..=MONTHS_MAX).contains(count))
        .map(|count| format!("{}; hint: for months, write {count}mo", output::count(count, "minute")));
    Ok(Reading { value: value.to_string(), note: reminder.or(note) })
}

fn read_window(text: &str) -> Result<Reading<String>, InputError> {
    if text.trim().eq_ignore_ascii_case(FOREVER) {
        Ok(Reading::new(FOREVER.to_owned(), text, FOREVER.to_owned()))
    } else {
        read_period(text)
    }
}
