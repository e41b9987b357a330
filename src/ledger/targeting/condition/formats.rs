//! Reads versions and dates, and folds letter case. No library does this, because its next release could make replicas disagree.

use std::ops::RangeInclusive;

/// Numeric parts of a version are padded to this width, so that they sort as text.
pub(super) const PART_WIDTH: usize = 20;

/// Returns a key that sorts versions. A leading `v` and build metadata are ignored, missing parts are 0, and a release
/// follows its pre-releases.
///
/// Text that does not start with a number, such as `release-5`, gets a key with another first byte. Only keys with the
/// same first byte are comparable.
pub(super) fn version_key(version: &str) -> String {
    let (release, pre_release) = split_version(version);
    let mut key = String::with_capacity(4 * PART_WIDTH);
    key.push(if release.is_empty() { 't' } else { 'n' });
    let mut significant_len = key.len();
    for part in release.split(['.', '-']).map(|part| part.trim_start_matches('0')) {
        key.push('.');
        push_part(&mut key, if part.is_empty() { "0" } else { part });
        significant_len = if part.is_empty() { significant_len } else { key.len() };
    }
    key.truncate(significant_len);
    // In ASCII, `!` precedes `,`, and both precede the `.` of a further part.
    key.push(if pre_release.is_empty() { ',' } else { '!' });
    for part in pre_release.strip_prefix('-').unwrap_or(pre_release).split(['.', '-']) {
        key.push('-');
        push_part(&mut key, part);
    }
    key
}

/// Splits a version into its leading numbers and its pre-release. The numbers are empty if it starts with other text.
fn split_version(version: &str) -> (&str, &str) {
    let version = version.trim();
    let version = version.strip_prefix(['v', 'V']).unwrap_or(version);
    let version = version.split_once('+').map_or(version, |(version, _)| version);
    if !version.starts_with(|c: char| c.is_ascii_digit()) {
        return ("", version);
    }
    // Mobile apps append their build number, as in `2.1.0 (345)`.
    let version = version.split_once('(').map_or(version, |(version, _)| version.trim_end());
    // As in GrowthBook, `1-2-3` is `1.2.3`.
    let is_dashed = version.split('-').next().is_some_and(is_digits) && version.split(['-', '.']).map(is_digits).eq([true; 3]);
    let end = version.find(|c: char| !c.is_ascii_digit() && c != '.').filter(|_| !is_dashed);
    version.split_at(end.unwrap_or(version.len()))
}

/// Returns whether the text starts like `1.2` or `v1`.
pub(super) fn looks_like_version(text: &str) -> bool {
    let (release, _) = split_version(text);
    release.split('.').filter(|part| is_digits(part)).count() >= if text.starts_with(['v', 'V']) { 1 } else { 2 }
}

/// Appends a part of a version to its key.
pub(super) fn push_part(key: &mut String, part: &str) {
    if is_digits(part) {
        key.extend(std::iter::repeat_n(' ', PART_WIDTH.saturating_sub(part.len())));
    }
    key.push_str(part);
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Like [`date_ms`], and also accepts what databases and other languages print: a time without seconds, an offset
/// without minutes or after a space, and a trailing ` UTC`.
pub(crate) fn instant_ms(text: &str) -> Option<i64> {
    date_ms(text).or_else(|| {
        let text = text.trim();
        let (date, time) = text.strip_suffix(" UTC").unwrap_or(text).split_at_checked("2000-01-01".len())?;
        let midnight_ms = date_ms(date)?;
        if time.is_empty() {
            return Some(midnight_ms);
        }
        let (clock, offset) = split_offset(time.strip_prefix(['T', 't', ' '])?);
        let clock = clock.trim_end();
        let seconds = if clock.len() == "00:00".len() { ":00" } else { "" };
        let offset_minutes = if offset.len() == "+00".len() { ":00" } else { "" };
        Some(midnight_ms + time_ms(&format!("{clock}{seconds}{offset}{offset_minutes}"))?)
    })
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

/// Parses `YYYY` or `YYYY-MM`, and returns the start of that year or month in UTC.
pub(super) fn period_start_ms(text: &str) -> Option<i64> {
    let (year, month) = text.split_once('-').unwrap_or((text, "01"));
    Some(days_since_epoch(digits(year, 4, 0..=9999)?, digits(month, 2, 1..=12)?) * 86_400_000)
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
    let (time, offset) = split_offset(text);
    let (time, fraction) = time.split_once('.').unwrap_or((time, "0"));
    let [hour, minute, second] = three_parts(time, ':')?;
    let seconds = digits(hour, 2, 0..=23)? * 3_600 + digits(minute, 2, 0..=59)? * 60 + digits(second, 2, 0..=60)?;
    if !is_digits(fraction) {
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

fn split_offset(time: &str) -> (&str, &str) {
    time.split_at(time.find(['Z', 'z', '+', '-']).unwrap_or(time.len()))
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

/// Returns a form of the text that is the same in any letter case.
pub(crate) fn fold_case(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    // Some keyboards send an accent as a separate character, and phones type a curly apostrophe.
    let text = icu_normalizer::ComposingNormalizerBorrowed::new_nfc().normalize(text).replace('’', "'");
    // The round trip unites the forms that share a capital, such as `ß` and `ss`, or `ς` and `σ`.
    let lowercase = text.chars().flat_map(char::to_lowercase).flat_map(char::to_uppercase).flat_map(char::to_lowercase);
    // The Turkish `İ` leaves a combining dot, and Greek in capitals is written without accents.
    let unaccented =
        |letter: char| "άέήίόύώ".chars().zip("αεηιουω".chars()).find(|(accented, _)| *accented == letter).map_or(letter, |pair| pair.1);
    lowercase
        .filter(|letter| *letter != '\u{307}')
        .map(|letter| if ('ά'..='ώ').contains(&letter) { unaccented(letter) } else { letter })
        .collect()
}
