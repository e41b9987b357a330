//! Parses the versions and dates in conditions, and folds letter case.
//!
//! Every replica must evaluate a condition in the same way. A library's next release could change a result, so the
//! parsers are written here.

use std::ops::RangeInclusive;

/// Numeric parts of a version are padded to this width, so that `9` sorts before `10` as text.
pub(super) const PART_WIDTH: usize = 20;

// The first character of a version key. Only keys with the same first character are comparable.
const NUMBERED_VERSION: char = 'n';
const TEXT_VERSION: char = 't';

// The characters that can follow a number in a version key. Their ASCII order gives `1.2-rc` < `1.2` < `1.2.1`.
const PRE_RELEASE_FOLLOWS: char = '!';
const RELEASE_ENDS: char = ',';
const NUMBER_FOLLOWS: char = '.';
const _: () = assert!(PRE_RELEASE_FOLLOWS < RELEASE_ENDS && RELEASE_ENDS < NUMBER_FOLLOWS);

const DATE_LEN: usize = "YYYY-MM-DD".len();
const DAY_MS: i64 = 86_400_000;
/// The number of days from 0000-03-01 to 1970-01-01.
const DAYS_BEFORE_EPOCH: i64 = 719_468;
/// The number of days from 1 March to the start of each month, from March to February.
const DAYS_SINCE_MARCH: [i64; 12] = [0, 31, 61, 92, 122, 153, 184, 214, 245, 275, 306, 337];

/// The two parts of a version such as `v1.2.0-rc.1+build5`.
struct VersionParts<'a> {
    /// The leading numbers, such as `1.2.0`. Empty if the version does not start with a number.
    release: &'a str,
    /// The text after the numbers, such as `-rc.1`.
    pre_release: &'a str,
}

/// Returns a key whose order as text is the order of the versions. A version is parsed once, and each comparison is
/// then a comparison of strings.
///
/// A leading `v` and build metadata are ignored, missing numbers are 0, and a release follows its pre-releases. These
/// examples are in ascending order, and `_` stands for the padding of a number:
///
/// | Version | Key |
/// |---|---|
/// | `1.2-rc.1` | `n._1._2!-rc-_1` |
/// | `1.2`, `v1.2.0` | `n._1._2,-` |
/// | `1.2.1` | `n._1._2._1,-` |
///
/// Text that does not start with a number, such as `release-5`, gets a key with another first character.
pub(super) fn version_key(version: &str) -> String {
    let VersionParts { release, pre_release } = split_version(version);
    let mut key = String::with_capacity(4 * PART_WIDTH);
    if release.is_empty() {
        key.push(TEXT_VERSION);
    } else {
        key.push(NUMBERED_VERSION);
        push_release(&mut key, release);
    }
    key.push(if pre_release.is_empty() { RELEASE_ENDS } else { PRE_RELEASE_FOLLOWS });
    let pre_release = pre_release.strip_prefix('-').unwrap_or(pre_release);
    for part in pre_release.split(['.', '-']) {
        key.push('-');
        push_part(&mut key, part);
    }
    key
}

/// Appends the numbers of a release to its key. Trailing zeros are omitted, so that `1.2.0` equals `1.2`.
fn push_release(key: &mut String, release: &str) {
    let mut len_without_trailing_zeros = key.len();
    for number in release.split(['.', '-']) {
        key.push(NUMBER_FOLLOWS);
        let significant_digits = number.trim_start_matches('0');
        if significant_digits.is_empty() {
            push_part(key, "0");
        } else {
            push_part(key, significant_digits);
            len_without_trailing_zeros = key.len();
        }
    }
    key.truncate(len_without_trailing_zeros);
}

/// Appends a part of a version to its key. A number is padded with spaces, which sort before digits and letters.
pub(super) fn push_part(key: &mut String, part: &str) {
    if is_digits(part) {
        key.extend(std::iter::repeat_n(' ', PART_WIDTH.saturating_sub(part.len())));
    }
    key.push_str(part);
}

fn split_version(version: &str) -> VersionParts<'_> {
    let mut version = version.trim();
    version = version.strip_prefix(['v', 'V']).unwrap_or(version);
    if let Some((before_metadata, _)) = version.split_once('+') {
        version = before_metadata;
    }
    if !version.starts_with(|c: char| c.is_ascii_digit()) {
        return VersionParts { release: "", pre_release: version };
    }
    // Mobile apps append their build number, as in `2.1.0 (345)`.
    if let Some((before_build_number, _)) = version.split_once('(') {
        version = before_build_number.trim_end();
    }
    if is_dashed_release(version) {
        return VersionParts { release: version, pre_release: "" };
    }
    let release_len = version.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(version.len());
    let (release, pre_release) = version.split_at(release_len);
    VersionParts { release, pre_release }
}

/// Returns whether the version is three numbers with a dash after the first. As in GrowthBook, `1-2-3` is `1.2.3`.
fn is_dashed_release(version: &str) -> bool {
    let Some((major, rest)) = version.split_once('-') else { return false };
    let Some((minor, patch)) = rest.split_once(['-', '.']) else { return false };
    is_digits(major) && is_digits(minor) && is_digits(patch)
}

/// Returns whether the text starts like `1.2` or `v1`.
pub(super) fn looks_like_version(text: &str) -> bool {
    let number_count = split_version(text).release.split('.').filter(|part| is_digits(part)).count();
    let has_v_prefix = text.starts_with(['v', 'V']);
    if has_v_prefix { number_count >= 1 } else { number_count >= 2 }
}

/// Like [`date_ms`], and also accepts what databases and other languages print: a time without seconds, an offset
/// without minutes or after a space, and a trailing ` UTC`.
pub(crate) fn instant_ms(text: &str) -> Option<i64> {
    if let Some(ms) = date_ms(text) {
        return Some(ms);
    }
    let text = text.trim();
    let text = text.strip_suffix(" UTC").unwrap_or(text);
    let (date, time) = text.split_at_checked(DATE_LEN)?;
    let midnight_ms = date_ms(date)?;
    if time.is_empty() {
        return Some(midnight_ms);
    }
    // Complete the time, so that it has the form of RFC 3339.
    let (clock, offset) = split_offset(time.strip_prefix(['T', 't', ' '])?);
    let clock = clock.trim_end();
    let missing_seconds = if clock.len() == "hh:mm".len() { ":00" } else { "" };
    let missing_minutes = if offset.len() == "+hh".len() { ":00" } else { "" };
    let complete_time = format!("{clock}{missing_seconds}{offset}{missing_minutes}");
    Some(midnight_ms + time_ms(&complete_time)?)
}

/// Parses an RFC 3339 date, or date and time, into milliseconds since the Unix epoch. A missing time means midnight,
/// and a missing offset means UTC.
pub(super) fn date_ms(text: &str) -> Option<i64> {
    let (date, time) = text.trim().split_at_checked(DATE_LEN)?;
    let [year, month, day] = split_in_three(date, '-')?;
    let year = parse_digits(year, 4, 0..=9999)?;
    let month = parse_digits(month, 2, 1..=12)?;
    let day = parse_digits(day, 2, 1..=days_in_month(year, month))?;
    let midnight_ms = (days_since_epoch(year, month) + day - 1) * DAY_MS;
    if time.is_empty() {
        return Some(midnight_ms);
    }
    let time = time.strip_prefix(['T', 't', ' '])?;
    Some(midnight_ms + time_ms(time)?)
}

/// Parses `YYYY` or `YYYY-MM`, and returns the start of that year or month in UTC.
pub(super) fn period_start_ms(text: &str) -> Option<i64> {
    let (year, month) = text.split_once('-').unwrap_or((text, "01"));
    let year = parse_digits(year, 4, 0..=9999)?;
    let month = parse_digits(month, 2, 1..=12)?;
    Some(days_since_epoch(year, month) * DAY_MS)
}

/// Returns whether the text starts like a date, with `YYYY-MM-DD`, but names a day that does not exist.
pub(super) fn is_impossible_date(text: &str) -> bool {
    let Some(date) = text.get(..DATE_LEN) else { return false };
    let Some([year, month, day]) = split_in_three(date, '-') else { return false };
    let has_date_shape = has_digits(year, 4) && has_digits(month, 2) && has_digits(day, 2);
    has_date_shape && date_ms(date).is_none()
}

/// Parses a time with an optional offset into milliseconds after midnight in UTC.
fn time_ms(text: &str) -> Option<i64> {
    let (clock, offset) = split_offset(text);
    let (clock, fraction) = clock.split_once('.').unwrap_or((clock, "0"));
    let [hour, minute, second] = split_in_three(clock, ':')?;
    let hour = parse_digits(hour, 2, 0..=23)?;
    let minute = parse_digits(minute, 2, 0..=59)?;
    // RFC 3339 allows a leap second.
    let second = parse_digits(second, 2, 0..=60)?;
    let utc_minutes = hour * 60 + minute - offset_minutes(offset)?;
    Some((utc_minutes * 60 + second) * 1_000 + fraction_ms(fraction)?)
}

/// Converts the decimal places of a second to milliseconds. Digits after the third are ignored.
fn fraction_ms(fraction: &str) -> Option<i64> {
    if !is_digits(fraction) {
        return None;
    }
    let mut ms = 0;
    for (digit, place_value) in fraction.bytes().zip([100, 10, 1]) {
        ms += i64::from(digit - b'0') * place_value;
    }
    Some(ms)
}

/// Parses an offset from UTC, such as `Z`, `+02:00` or `-0530`. An empty offset means UTC.
fn offset_minutes(offset: &str) -> Option<i64> {
    if matches!(offset, "" | "Z" | "z") {
        return Some(0);
    }
    let (sign, amount) = offset.split_at_checked(1)?;
    let (hours, minutes) = amount.split_once(':').or_else(|| amount.split_at_checked(2))?;
    let total_minutes = parse_digits(hours, 2, 0..=23)? * 60 + parse_digits(minutes, 2, 0..=59)?;
    match sign {
        "+" => Some(total_minutes),
        "-" => Some(-total_minutes),
        _ => None,
    }
}

/// Splits a time such as `12:30:00+02:00` before its offset, which may be empty.
fn split_offset(time: &str) -> (&str, &str) {
    time.split_at(time.find(['Z', 'z', '+', '-']).unwrap_or(time.len()))
}

fn split_in_three(text: &str, separator: char) -> Option<[&str; 3]> {
    let mut parts = text.splitn(3, separator);
    Some([parts.next()?, parts.next()?, parts.next()?])
}

/// Parses a number that has exactly `count` digits and is within `range`.
fn parse_digits(text: &str, count: usize, range: RangeInclusive<i64>) -> Option<i64> {
    if !has_digits(text, count) {
        return None;
    }
    text.parse().ok().filter(|number| range.contains(number))
}

fn has_digits(text: &str, count: usize) -> bool {
    text.len() == count && is_digits(text)
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn days_in_month(year: i64, month: i64) -> i64 {
    let next_month_start = if month == 12 { days_since_epoch(year + 1, 1) } else { days_since_epoch(year, month + 1) };
    next_month_start - days_since_epoch(year, month)
}

/// Returns the number of days from 1970-01-01 to the first day of a month. `month` must be from 1 to 12.
fn days_since_epoch(year: i64, month: i64) -> i64 {
    // Count years from March, so that the leap day is the last day of its year.
    let (year, months_since_march) = if month < 3 { (year - 1, month + 9) } else { (year, month - 3) };
    let leap_days = year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    365 * year + leap_days + DAYS_SINCE_MARCH[months_since_march as usize] - DAYS_BEFORE_EPOCH
}

/// Returns a form of the text that is the same in any letter case.
pub(crate) fn fold_case(text: &str) -> String {
    const COMBINING_DOT: char = '\u{307}';
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    // Some keyboards send an accent as a separate character, and phones type a curly apostrophe.
    let text = icu_normalizer::ComposingNormalizerBorrowed::new_nfc().normalize(text).replace('’', "'");
    // The round trip unites the forms that share a capital, such as `ß` and `ss`, or `ς` and `σ`.
    let lowercase = text.chars().flat_map(char::to_lowercase).flat_map(char::to_uppercase).flat_map(char::to_lowercase);
    // The Turkish `İ` leaves a combining dot, and Greek in capitals is written without accents.
    lowercase.filter(|letter| *letter != COMBINING_DOT).map(remove_greek_accent).collect()
}

fn remove_greek_accent(letter: char) -> char {
    match letter {
        'ά' => 'α',
        'έ' => 'ε',
        'ή' => 'η',
        'ί' => 'ι',
        'ό' => 'ο',
        'ύ' => 'υ',
        'ώ' => 'ω',
        other => other,
    }
}
