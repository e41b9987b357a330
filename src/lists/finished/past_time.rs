//! Reads a past time in an export.

use super::date_order::{DateOrder, YearLast, split_digits};
use super::export_zone;
use crate::util::input::InputError;
use crate::util::input::time::{self, DateAs};
use crate::util::input::time_syntax::{self, Day, not_a_time};

/// How far the clocks of any time zone are ahead of UTC.
const ZONE_AHEAD_MS_MAX: u64 = 14 * 3_600_000;

/// The time in a cell.
struct CellTime {
    at_ms: u64,
    is_zone_guessed: bool,
}

/// Parses a cell into milliseconds since the epoch. The error is the cause.
pub(super) fn past_time(cell: &str, order: DateOrder, now_ms: u64) -> Result<u64, String> {
    match read(&time_syntax::without_weekday(cell), order, now_ms) {
        Ok(time) if time.at_ms <= now_ms => Ok(time.at_ms),
        // A recent local time in Tokyo is in the future if it is read as UTC.
        Ok(time) if time.is_zone_guessed && time.at_ms <= now_ms + ZONE_AHEAD_MS_MAX => Ok(now_ms),
        Ok(_) => Err("this date is in the future".to_owned()),
        Err(error) if error == not_a_time() => Err("not a date; hint: write it like 2026-12-03 or 2026-12-03 14:05".to_owned()),
        Err(error) => Err(error.to_string()),
    }
}

fn read(text: &str, order: DateOrder, now_ms: u64) -> Result<CellTime, InputError> {
    if let Some(at_ms) = unix_time_ms(text) {
        return Ok(CellTime { at_ms, is_zone_guessed: false });
    }
    let text = YearLast::split(text).map_or_else(|| text.to_owned(), |date| date.with_year_first(order));
    let fields = time_syntax::parse_as_written(&text)?;
    // The meaning of `yesterday` depends on the day of the export.
    if !matches!(fields.day, Day::Date { .. }) {
        return Err(not_a_time());
    }
    let zone = export_zone::resolve(&fields)?;
    let local = time::civil(&fields, &zone, DateAs::StartOfDay, now_ms)?;
    // When the clocks change, a time that occurs twice or never has the offset from before the change.
    let instant = zone.to_ambiguous_timestamp(local).compatible().map_err(|_| time::out_of_range())?;
    let at_ms = u64::try_from(instant.as_millisecond()).map_err(|_| time::out_of_range())?;
    Ok(CellTime { at_ms, is_zone_guessed: export_zone::is_guessed(&fields) })
}

/// Reads Unix time in seconds, milliseconds or microseconds, which have 10, 13 and 16 digits.
fn unix_time_ms(text: &str) -> Option<u64> {
    let (whole, rest) = split_digits(text);
    let fraction = rest.strip_prefix(['.', ',']).unwrap_or(rest);
    if !matches!(whole.len(), 10 | 13 | 16) || !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    format!("{whole}{fraction}000")[..13].parse().ok()
}
