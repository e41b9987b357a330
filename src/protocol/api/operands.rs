//! Finds the operands of `$gt`, `$gte`, `$lt` and `$lte` that are meant as a date or a number, but are read as something else.
//!
//! As text, `"07/17/2025"` precedes every date such as `"1999-01-01"`, and no number is ordered against `"1,000"`. The
//! rules here leave alone what may be a name, a postal code or a version.

#[cfg(test)]
mod tests;

use std::ops::RangeInclusive;

use crate::ledger::targeting::condition::instant_ms;
use crate::ledger::targeting::number::Number;
use crate::util::input::time_syntax::MONTHS;

const YEARS: RangeInclusive<u32> = 1900..=2199;
const RELATIVE_DATES: [&str; 4] = ["now", "today", "yesterday", "tomorrow"];
const PERIODS: [&str; 5] = ["day", "week", "month", "quarter", "year"];
const QUARTERS: [&str; 4] = ["Q1", "Q2", "Q3", "Q4"];
const CURRENCIES: [&str; 8] = ["$", "€", "£", "¥", "₹", "USD", "EUR", "GBP"];
const UNITS: [&str; 6] = ["%", "KB", "kB", "MB", "GB", "TB"];
const DURATION_UNITS: [&str; 8] = ["ms", "s", "m", "h", "d", "w", "mo", "y"];
const DIGIT_SEPARATORS: [char; 8] = [',', '.', ' ', '\'', '’', '_', '\u{a0}', '\u{202f}'];
const DATE_EXAMPLE: &str = r#"write a date like "2027-01-31""#;
const AGE_HINT: &str = r#"for a time before now, use {"$olderThan":"30d"} or {"$newerThan":"30d"}"#;

/// Returns how to write an operand that looks like a date or a number, but is not read as one.
pub(super) fn spelling_hint(operand: &str) -> Option<String> {
    let text = operand.trim();
    if Number::parse(text).is_some() {
        return compact_date_hint(text).or_else(|| thousands_point_hint(text));
    }
    if instant_ms(text).is_some() {
        return None;
    }
    if is_relative_date(&text.to_ascii_lowercase()) {
        return Some(format!("{DATE_EXAMPLE}; {AGE_HINT}"));
    }
    numeric_date_hint(text).or_else(|| worded_date_hint(text)).or_else(|| number_hint(text))
}

/// Recognizes `20250717`, which is read as a number.
fn compact_date_hint(text: &str) -> Option<String> {
    if text.len() != "YYYYMMDD".len() || !is_digits(text) {
        return None;
    }
    let date = iso_date(&text[..4], &text[4..6], &text[6..])?;
    Some(format!("write \"{date}\", or {text} without quotes if it is a number"))
}

/// Recognizes `1.000` and `2.500`, which are thousands in many countries. A fraction would rarely end in a zero.
fn thousands_point_hint(text: &str) -> Option<String> {
    let (thousands, rest) = text.split_once('.')?;
    let is_grouped = number_in(thousands, 1..=999).is_some() && rest.len() == 3 && is_digits(rest) && rest.ends_with('0');
    is_grouped.then(|| format!("write {thousands}{rest} or {text}, without quotes"))
}

/// Whether the text is like `today`, `now-30d` or `last week`.
fn is_relative_date(text: &str) -> bool {
    let words: Vec<&str> = text.split(|char: char| !char.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    match words[..] {
        [day] => RELATIVE_DATES.contains(&day),
        ["last" | "next" | "this", .., period] => PERIODS.contains(&period.trim_end_matches('s')),
        [day, offset, ..] => RELATIVE_DATES.contains(&day) && offset.starts_with(|char: char| char.is_ascii_digit()),
        [] => false,
    }
}

/// Recognizes dates such as `07/17/2025`, `17.7.2025 14:30` and `2025/07`.
fn numeric_date_hint(text: &str) -> Option<String> {
    let text = text.replace(". ", ".").replace(['年', '月'], "/").replace('日', " ");
    let (date, time) = text.split_at(text.find([' ', 'T', 't', ',']).unwrap_or(text.len()));
    let separator = date.chars().find(|char| ['/', '-', '.'].contains(char))?;
    let parts: Vec<&str> = date.trim_end_matches(separator).split(separator).collect();
    let spellings = match parts[..] {
        // A version can start with a year, as in `2025.1.2`.
        [first, ..] if separator == '.' && first.len() == 4 => return None,
        // `2025-07` is read as a month.
        [_, month] if separator == '-' && month.len() == 2 && time.is_empty() => return None,
        [first, second] => Vec::from_iter(iso_month(first, second).or_else(|| iso_month(second, first))),
        [year, month, day] if year.len() == 4 => Vec::from_iter(iso_date(year, month, day)),
        // With dots, this is more likely a version, such as `22.04.10`.
        [first, second, year] if year.len() == 2 && separator != '.' => either_order(&format!("20{year}"), first, second),
        [first, second, year] => either_order(year, first, second),
        _ => return None,
    };
    if spellings.is_empty() {
        // `2025/26` is a season, which compares correctly.
        let is_season = parts.len() == 2 && parts[0].len() == 4;
        return (separator == '/' && !is_season && parts.iter().all(|part| is_digits(part))).then(|| DATE_EXAMPLE.to_owned());
    }
    let mut hint = format!("write \"{}\"", spellings.join("\" or \""));
    if !time.trim().is_empty() {
        hint.push_str(r#", and a time like "2027-01-31T14:30:00+01:00""#);
    } else if separator == '.' {
        hint.push_str(", or use an operator such as $vgte for a version");
    }
    Some(hint)
}

/// Returns the dates that two numbers stand for as month and day, and as day and month.
fn either_order(year: &str, first: &str, second: &str) -> Vec<String> {
    let mut dates: Vec<String> = iso_date(year, first, second).into_iter().chain(iso_date(year, second, first)).collect();
    dates.dedup();
    dates
}

/// Recognizes dates such as `July 17, 2025`, `17-Jul-25` and `17 juillet 2025`.
fn worded_date_hint(text: &str) -> Option<String> {
    let numbers: Vec<&str> = text.split(|char: char| !char.is_ascii_digit()).filter(|number| !number.is_empty()).collect();
    let words: Vec<&str> = text.split(|char: char| !char.is_alphabetic()).filter(|word| !word.is_empty()).collect();
    let year = numbers.iter().find(|number| number_in(number, YEARS).is_some());
    let day = numbers.iter().find(|number| number_in(number, 1..=31).is_some());
    let month = words.iter().find_map(|word| month_of(word));
    let spelling = match (year, month, day) {
        (Some(year), Some(month), Some(day)) => iso_date(year, &month.to_string(), day)?,
        (Some(year), Some(month), None) => iso_month(year, &month.to_string())?,
        (None, Some(_), Some(_)) if words.len() == 1 => return Some(DATE_EXAMPLE.to_owned()),
        (Some(_), None, _) if QUARTERS.iter().any(|quarter| text.starts_with(quarter)) => return Some(DATE_EXAMPLE.to_owned()),
        // The month is in another language.
        (Some(year), None, Some(day)) if !words.is_empty() && text.starts_with(day) && text.ends_with(&format!(" {year}")) => {
            return Some(DATE_EXAMPLE.to_owned());
        }
        _ => return None,
    };
    let time = if text.contains(':') { r#", and a time like "2027-01-31T14:30:00+01:00""# } else { "" };
    Some(format!("write \"{spelling}\"{time}"))
}

/// Returns the number of an English month's name or abbreviation.
fn month_of(word: &str) -> Option<usize> {
    let word = word.to_ascii_lowercase();
    MONTHS.iter().position(|month| word.len() >= 3 && month.starts_with(&word)).map(|index| index + 1)
}

fn iso_month(year: &str, month: &str) -> Option<String> {
    Some(format!("{}-{:02}", number_in(year, YEARS)?, number_in(month, 1..=12)?))
}

fn iso_date(year: &str, month: &str, day: &str) -> Option<String> {
    Some(format!("{}-{:02}", iso_month(year, month)?, number_in(day, 1..=31)?))
}

fn number_in(digits: &str, range: RangeInclusive<u32>) -> Option<u32> {
    digits.parse().ok().filter(|number| is_digits(digits) && range.contains(number))
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Recognizes numbers such as `1,000`, `1.000,50`, `$5`, `10k`, `50%` and `30 days`.
fn number_hint(text: &str) -> Option<String> {
    let (prefix, rest) = text.split_at(text.find(|char: char| char.is_ascii_digit())?);
    let (digits, suffix) = rest.split_at(rest.rfind(|char: char| char.is_ascii_digit())? + 1);
    let sign = if prefix.contains(['-', '−']) { "-" } else { "" };
    let currency = prefix.trim_matches(['-', '−', ' ']);
    if !currency.is_empty() && !CURRENCIES.contains(&currency) {
        return None;
    }
    let unit = suffix.trim();
    let is_words = suffix.starts_with(' ') && unit.chars().all(|char| char.is_lowercase() || char == ' ');
    let may_be_age = is_words || DURATION_UNITS.contains(&unit);
    let exponent = match unit {
        "k" | "K" => 3,
        "M" => 6,
        _ if unit.is_empty() || may_be_age || UNITS.contains(&unit) || CURRENCIES.contains(&unit) => 0,
        _ => return None,
    };
    let number = Number::parse(&format!("{sign}{}e{exponent}", without_grouping(digits)?))?;
    let hint = format!("write {number}, without quotes");
    Some(if may_be_age { format!("{hint}; {AGE_HINT}") } else { hint })
}

/// Rewrites digits with any country's separators as a plain decimal.
fn without_grouping(text: &str) -> Option<String> {
    let separators: Vec<&str> = text.matches(DIGIT_SEPARATORS).collect();
    let mut groups: Vec<&str> = text.split(DIGIT_SEPARATORS).collect();
    if !groups.iter().all(|group| is_digits(group)) {
        return None;
    }
    let has_fraction = match separators[..] {
        ["."] => true,
        [","] => groups[0] == "0" || groups[0].len() > 3 || groups[1].len() != 3,
        [first, .., last @ ("." | ",")] => first != last,
        _ => false,
    };
    let fraction = if has_fraction { groups.pop()? } else { "0" };
    // India has groups of two before the last one.
    let is_grouped = groups.len() == 1 || groups.iter().all(|group| group.len() <= 3) && groups.last()?.len() == 3;
    // `1.250.300` may be a version, but `1.250.000` is not.
    let may_be_version = !has_fraction && separators.first() == Some(&".") && !text.ends_with("000");
    (is_grouped && !may_be_version).then(|| format!("{}.{fraction}", groups.concat()))
}
