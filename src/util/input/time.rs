//! Resolves a written date or time to an instant. Without an offset or a zone, it is in UTC.

use jiff::Timestamp;
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};

use super::time_syntax::{self, Clock, Day, TimeFields, not_a_time};
use super::{InputError, Reading, duration};
use crate::util::clock;

const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);
/// A smaller number of milliseconds since the epoch is before 1974, and was probably meant as seconds or as a date.
const PLAUSIBLE_MS_MIN: u64 = 100_000_000_000;

/// The instant that a date without a time stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DateAs {
    StartOfDay,
    /// The following midnight, so that a period that ends on a date includes that day.
    EndOfDay,
}

/// Parses a time into milliseconds since the epoch.
pub(crate) fn read(text: &str, date_as: DateAs, now_ms: u64) -> Result<Reading<u64>, InputError> {
    if let Ok(value) = text.trim().parse::<u64>() {
        let note = (1..PLAUSIBLE_MS_MIN)
            .contains(&value)
            .then(|| format!("{}; hint: a plain number is ms since the epoch; write a date like 2027-01-15", clock::rfc3339(value)));
        return Ok(Reading { value, note });
    }
    if let Some(value) = relative(&text.trim().to_lowercase(), now_ms)? {
        return Ok(Reading::new(value, text, clock::rfc3339(value)));
    }
    let fields = time_syntax::parse(text)?;
    let zone = zone(&fields)?;
    let civil = civil(&fields, &zone, date_as, now_ms)?;
    let offset = offset(&fields, &zone, civil)?;
    // Civil arithmetic reaches the end of the year 9999, which a `Timestamp` does not.
    let ms = civil.duration_since(EPOCH).as_millis() - i128::from(offset.seconds()) * 1_000;
    let value = u64::try_from(ms).map_err(|_| out_of_range())?;
    let time_zone = match (&fields.zone, fields.offset_s) {
        (Some(name), _) => zone.iana_name().unwrap_or(name).to_owned(),
        (None, Some(0)) => "UTC".to_owned(),
        (None, Some(_)) => format!("UTC{offset}"),
        (None, None) => "UTC, because no time zone was given".to_owned(),
    };
    let canonical = clock::rfc3339(value);
    let note = (text != canonical).then(|| format!("{canonical} ({} {time_zone})", civil.strftime("%a %-d %b %Y %H:%M")));
    Ok(Reading { value, note })
}

/// Parses `now`, `in 2 hours` and `7 days ago`. Returns `None` for other forms.
fn relative(text: &str, now_ms: u64) -> Result<Option<u64>, InputError> {
    let at = match (text.strip_prefix("in "), text.strip_suffix(" ago")) {
        _ if text == "now" => Some(now_ms),
        (Some(ahead), _) => now_ms.checked_add(duration::parse_ms(ahead)?),
        (None, Some(back)) => now_ms.checked_sub(duration::parse_ms(back)?),
        (None, None) => return Ok(None),
    };
    at.map(Some).ok_or_else(out_of_range)
}

fn zone(fields: &TimeFields) -> Result<TimeZone, InputError> {
    let Some(name) = &fields.zone else {
        return Offset::from_seconds(fields.offset_s.unwrap_or(0)).map(TimeZone::fixed).map_err(|_| not_a_time());
    };
    named_zone(name)
}

pub(crate) fn named_zone(name: &str) -> Result<TimeZone, InputError> {
    TimeZone::get(name).map_err(|_| {
        InputError::Invalid(if jiff::tz::db().is_definitively_empty() {
            "this machine has no time zone database; hint: install tzdata, or use an offset like +01:00".to_owned()
        } else {
            format!("unknown time zone {name:?}; hint: use a name like Europe/Berlin, UTC, or an offset like +01:00")
        })
    })
}

/// Returns the date and time on the zone's clocks.
pub(crate) fn civil(fields: &TimeFields, zone: &TimeZone, date_as: DateAs, now_ms: u64) -> Result<DateTime, InputError> {
    let now = i64::try_from(now_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok()).ok_or_else(out_of_range)?;
    let today = zone.to_datetime(now).date();
    let date = match fields.day {
        Day::Date { year, month, day } => Date::new(year, month, day),
        Day::Yesterday => today.yesterday(),
        Day::Today => Ok(today),
        Day::Tomorrow => today.tomorrow(),
    };
    let mut date = date.map_err(|_| InputError::Invalid("this date does not exist".to_owned()))?;
    if fields.weekday.is_some_and(|weekday| weekday != date.weekday().to_monday_zero_offset()) {
        return Err(InputError::Invalid(format!("the weekday does not match: {date} is a {}", date.strftime("%A"))));
    }
    if fields.clock.is_none() && date_as == DateAs::EndOfDay {
        if date == Date::MAX {
            return Ok(DateTime::MAX);
        }
        date = date.tomorrow().map_err(|_| out_of_range())?;
    }
    let Clock { hour, minute, second, millisecond } = fields.clock.unwrap_or_default();
    Ok(date.to_datetime(Time::new(hour, minute, second, millisecond * 1_000_000).map_err(|_| not_a_time())?))
}

/// Returns the zone's offset at that time. An offset that was written as well must agree with it.
fn offset(fields: &TimeFields, zone: &TimeZone, civil: DateTime) -> Result<Offset, InputError> {
    let name = zone.iana_name().unwrap_or("this time zone");
    let is_written = |offset: Offset| fields.offset_s == Some(offset.seconds());
    match zone.to_ambiguous_timestamp(civil).offset() {
        AmbiguousOffset::Unambiguous { offset } if fields.offset_s.is_none() || is_written(offset) => Ok(offset),
        AmbiguousOffset::Unambiguous { offset } => Err(InputError::Ambiguous(format!(
            "{name} is at UTC{offset} on that date, which contradicts the offset or abbreviation; hint: give only {name} or only an offset"
        ))),
        // A day has one start, even if the clocks change at midnight.
        AmbiguousOffset::Gap { before, .. } | AmbiguousOffset::Fold { before, .. } if fields.clock.is_none() => Ok(before),
        AmbiguousOffset::Gap { before, after } => Err(InputError::Ambiguous(format!(
            "the clocks in {name} skip this time; hint: choose another time, or replace the zone with {before} or {after}"
        ))),
        AmbiguousOffset::Fold { before, after } => [before, after].into_iter().find(|offset| is_written(*offset)).ok_or_else(|| {
            InputError::Ambiguous(format!(
                "this time occurs twice in {name}; hint: replace the zone with {before} for the first or {after} for the second"
            ))
        }),
    }
}

pub(crate) fn out_of_range() -> InputError {
    InputError::Invalid("the time is before 1970 or too far in the future".to_owned())
}
