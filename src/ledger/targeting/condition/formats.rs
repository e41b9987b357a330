//! Reads versions and dates. No library does this, because its next release could make replicas disagree.

use std::ops::RangeInclusive;

/// Numeric parts of a version are padded to this width, so that they sort as text.
const PART_WIDTH: usize = 20;

/// Returns a key that sorts versions as GrowthBook does. A leading `v` and build metadata are ignored, and a release
/// follows its pre-releases.
pub(super) fn version_key(version: &str) -> String {
    let version = version.strip_prefix('v').unwrap_or(version);
    let version = version.split_once('+').map_or(version, |(version, _)| version);
    let (mut key, mut part_count) = (String::with_capacity(4 * PART_WIDTH), 0);
    for part in version.split(['-', '.']) {
        if part_count > 0 {
            key.push('-');
        }
        if !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit()) {
            key.extend(std::iter::repeat_n(' ', PART_WIDTH.saturating_sub(part.len())));
        }
        key.push_str(part);
        part_count += 1;
    }
    if part_count == 3 {
        key.push_str("-~");
    }
    key
}

/// Parses an RFC 3339 date, or date and time, into milliseconds since the Unix epoch. A missing time means midnight,
/// and a missing offset means UTC.
pub(super) fn date_ms(text: &str) -> Option<i64> {
    let (date, time) = text.trim().split_at_checked("2000-01-01".len())?;
    let [year, month, day] = three_parts(date, '-')?;
    let (year, month) = (digits(year, 4, 0..=9999)?, digits(month, 2, 1..=12)?);
    let days_in_month = days_since_epoch(year + month / 12, month % 12 + 1) - days_since_epoch(year, month);
    let days = days_since_epoch(year, month) + digits(day, 2, 1..=days_in_month)? - 1;
    let time_ms = if time.is_empty() { 0 } else { time_ms(time.strip_prefix(['T', 't', ' '])?)? };
    Some(days * 86_400_000 + time_ms)
}

/// Returns whether the text starts like a date, with `YYYY-MM-DD`, but names a day that does not exist.
pub(super) fn is_impossible_date(text: &str) -> bool {
    let Some(date) = text.get(.."2000-01-01".len()) else { return false };
    let has_date_shape =
        date.bytes().zip(*b"0000-00-00").all(|(byte, shape)| if shape == b'-' { byte == b'-' } else { byte.is_ascii_digit() });
    has_date_shape && date_ms(date).is_none()
}

/// Parses a time with an optional offset into milliseconds after midnight in UTC.
fn time_ms(text: &str) -> Option<i64> {
    let (time, offset) = text.split_at(text.find(['Z', 'z', '+', '-']).unwrap_or(text.len()));
    let (time, fraction) = time.split_once('.').unwrap_or((time, "0"));
    let [hour, minute, second] = three_parts(time, ':')?;
    let seconds = digits(hour, 2, 0..=23)? * 3_600 + digits(minute, 2, 0..=59)? * 60 + digits(second, 2, 0..=60)?;
    if fraction.is_empty() || !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let ms = fraction.bytes().chain(*b"00").take(3).fold(0, |ms, digit| ms * 10 + i64::from(digit - b'0'));
    let offset_minutes = match offset.split_at_checked(1) {
        None | Some(("Z" | "z", "")) => 0,
        Some((sign @ ("+" | "-"), offset)) => {
            let (hours, minutes) = offset.split_once(':').or_else(|| offset.split_at_checked(2))?;
            (digits(hours, 2, 0..=23)? * 60 + digits(minutes, 2, 0..=59)?) * if sign == "-" { -1 } else { 1 }
        }
        Some(_) => return None,
    };
    Some((seconds - offset_minutes * 60) * 1_000 + ms)
}

fn three_parts(text: &str, separator: char) -> Option<[&str; 3]> {
    let mut parts = text.splitn(3, separator);
    Some([parts.next()?, parts.next()?, parts.next()?])
}

fn digits(text: &str, count: usize, range: RangeInclusive<i64>) -> Option<i64> {
    let is_plain = text.len() == count && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|number| is_plain && range.contains(number))
}

/// Returns the number of days from 1970-01-01 to the first day of a month.
fn days_since_epoch(year: i64, month: i64) -> i64 {
    // Count years from March, so that the leap day is the last day of its year.
    let (year, month) = if month < 3 { (year - 1, month + 9) } else { (year, month - 3) };
    let leap_days = year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    365 * year + leap_days + (153 * month + 2) / 5 - 719_468
}
