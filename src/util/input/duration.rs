//! Parses durations such as `90 days`, `1.5h`, `1h 30m`, `1:30:00` and `PT1H30M`.

use super::InputError;
use super::number::{Decimal, normalize};

const SECOND: i128 = 1_000;
const MINUTE: i128 = 60 * SECOND;
const HOUR: i128 = 60 * MINUTE;
const DAY: i128 = 24 * HOUR;
const MONTH: i128 = 30 * DAY;
const YEAR: i128 = 365 * DAY;

/// The length of each unit in milliseconds, and its names.
const UNITS: [(i128, &[&str]); 8] = [
    (1, &["ms", "msec", "msecs", "millis", "millisecond", "milliseconds"]),
    (SECOND, &["s", "sec", "secs", "second", "seconds"]),
    (MINUTE, &["m", "min", "mins", "minute", "minutes"]),
    (HOUR, &["h", "hr", "hrs", "hour", "hours"]),
    (DAY, &["d", "day", "days"]),
    (7 * DAY, &["w", "wk", "wks", "week", "weeks"]),
    (MONTH, &["mo", "mos", "mon", "mth", "mths", "month", "months"]),
    (YEAR, &["y", "yr", "yrs", "year", "years"]),
];

/// Parses a duration into milliseconds. A month is 30 days and a year is 365 days.
pub(crate) fn parse_ms(text: &str) -> Result<u64, InputError> {
    let text = normalize(text);
    let lower = text.to_lowercase();
    if lower == "0" {
        return Ok(0);
    }
    if let Some(iso) = lower.strip_prefix('p') {
        // In ISO 8601, `M` means months before the `T` and minutes after it.
        let (date, time) = iso.split_once('t').unwrap_or((iso, ""));
        return sum(&format!("{}{time}", date.replace('m', "mo")));
    }
    if let Some(unit) = ["a ", "an ", "one "].iter().find_map(|article| lower.strip_prefix(article)) {
        return sum(&format!("1 {unit}"));
    }
    let is_sexagesimal = |part: &str| part.len() == 2 && part.parse::<u8>().is_ok_and(|count| count < 60);
    match text.split(':').collect::<Vec<_>>()[..] {
        [hours, minutes, seconds] if is_sexagesimal(minutes) && is_sexagesimal(seconds) => sum(&format!("{hours}h{minutes}m{seconds}s")),
        [first, second] if first.parse::<u64>().is_ok() && is_sexagesimal(second) => {
            Err(InputError::Ambiguous(format!("{text} could be hours or minutes; hint: write {first}h{second}m or {first}m{second}s")))
        }
        _ => sum(&text),
    }
}

/// Adds up pairs of a number and a unit. The units must get shorter, which catches most typing errors.
fn sum(text: &str) -> Result<u64, InputError> {
    let (mut rest, mut total, mut previous) = (text, 0_u64, None);
    loop {
        let (number, after) = rest.split_at(rest.find(char::is_alphabetic).unwrap_or(rest.len()));
        let (name, after) = after.split_at(after.find(|c: char| !c.is_alphabetic()).unwrap_or(after.len()));
        let number = number.trim();
        if !number.starts_with(|c: char| c.is_ascii_digit() || c == '.') {
            return Err(not_a_duration());
        }
        if name.is_empty() && previous.is_none() && Decimal::parse(number).is_ok() {
            return Err(InputError::Ambiguous(format!("{number} has no unit; hint: write {number}s, {number}min, {number}h or {number}d")));
        }
        let lower = name.to_lowercase();
        let (unit, _) = *UNITS.iter().find(|(_, names)| names.contains(&lower.as_str())).ok_or_else(not_a_duration)?;
        if (name == "M" && previous != Some(HOUR)) || (lower == "m" && previous == Some(YEAR)) {
            return Err(InputError::Ambiguous(format!("{number}{name} could be minutes or months; hint: write {number}min or {number}mo")));
        }
        if previous.is_some_and(|previous| previous <= unit) {
            return Err(InputError::Invalid("the units must go from longest to shortest, as in 1h 30m".to_owned()));
        }
        let ms = Decimal::scaled(number, unit)?.ok_or_else(|| InputError::Invalid("not a whole number of milliseconds".to_owned()))?;
        let added = u64::try_from(ms).ok().and_then(|ms| total.checked_add(ms));
        total = added.ok_or_else(|| InputError::Invalid("the duration is too long".to_owned()))?;
        previous = Some(unit);
        // A point directly after a unit ends an abbreviation.
        rest = after.strip_prefix('.').filter(|after| !after.starts_with(|c: char| c.is_ascii_digit())).unwrap_or(after);
        rest = rest.trim_start_matches([',', ' ']);
        rest = rest.strip_prefix("and ").unwrap_or(rest);
        if rest.is_empty() {
            return Ok(total);
        }
    }
}

fn not_a_duration() -> InputError {
    InputError::Invalid("not a duration; hint: write it like 90s, 1h 30m, 1.5 hours or 90 days".to_owned())
}
