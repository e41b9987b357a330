//! Parses numbers with digit grouping, a decimal point or comma, and multipliers such as `k`.

use super::InputError;

const MULTIPLIERS: [(&str, i128); 4] = [("thousand", 1_000), ("million", 1_000_000), ("k", 1_000), ("m", 1_000_000)];
const BYTE_UNITS: [(&str, i128); 5] = [("kib", 1_024), ("kb", 1_000), ("bytes", 1), ("byte", 1), ("b", 1)];
/// The largest power of ten that is accepted as an exponent or a scale. Larger ones could overflow.
const EXPONENT_MAX: u32 = 24;

/// An exact decimal number: `digits / 10^scale`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Decimal {
    digits: i128,
    scale: u32,
}

/// Whether a fraction would be valid, which decides whether `1,500` has one meaning or two.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fractions {
    Valid,
    Invalid,
}

impl Decimal {
    /// Parses a number that may have a fraction.
    pub(crate) fn parse(text: &str) -> Result<Decimal, InputError> {
        multiplied(&normalize(text).to_lowercase(), &MULTIPLIERS, Fractions::Valid)
    }

    /// Parses a number of units of the given size, without a multiplier, and returns the whole number of base units.
    pub(crate) fn scaled(text: &str, unit: i128) -> Result<Option<i128>, InputError> {
        let fractions = if unit == 1 { Fractions::Invalid } else { Fractions::Valid };
        Ok(plain(text, fractions)?.times(unit)?.to_whole())
    }

    pub(crate) fn to_f64(self) -> f64 {
        self.digits as f64 / 10_i128.pow(self.scale) as f64
    }

    fn times(self, factor: i128) -> Result<Decimal, InputError> {
        Ok(Decimal { digits: self.digits.checked_mul(factor).ok_or_else(too_large)?, ..self })
    }

    fn to_whole(self) -> Option<i128> {
        let divisor = 10_i128.pow(self.scale);
        (self.digits % divisor == 0).then_some(self.digits / divisor)
    }
}

/// Parses a whole number.
pub(crate) fn whole(text: &str) -> Result<i128, InputError> {
    whole_with(text, &MULTIPLIERS)
}

/// Parses a size in bytes.
pub(crate) fn bytes(text: &str) -> Result<i128, InputError> {
    whole_with(text, &[&BYTE_UNITS[..], &MULTIPLIERS[..]].concat())
}

/// Trims the text, and replaces typographic and full-width characters with ASCII.
pub(crate) fn normalize(text: &str) -> String {
    let ascii = |c: char| match c {
        '\u{2212}' | '\u{2010}'..='\u{2013}' => '-',
        '\u{2019}' => '\'',
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(c) - 0xfee0).unwrap_or(c),
        _ if c.is_whitespace() => ' ',
        _ => c,
    };
    text.trim().chars().map(ascii).collect()
}

fn whole_with(text: &str, multipliers: &[(&str, i128)]) -> Result<i128, InputError> {
    let number = multiplied(&normalize(text).to_lowercase(), multipliers, Fractions::Invalid)?;
    number.to_whole().ok_or_else(|| InputError::Invalid(format!("expected a whole number, found {}", number.to_f64())))
}

fn multiplied(text: &str, multipliers: &[(&str, i128)], fractions: Fractions) -> Result<Decimal, InputError> {
    let suffixed = multipliers.iter().find_map(|(name, factor)| Some((text.strip_suffix(name)?.trim_end(), *factor)));
    let exponential = || {
        let (number, exponent) = text.split_once('e')?;
        Some((number, 10_i128.pow(exponent.parse().ok().filter(|exponent| *exponent <= EXPONENT_MAX)?)))
    };
    let (number, factor) = suffixed.or_else(exponential).unwrap_or((text, 1));
    plain(number, if factor == 1 { fractions } else { Fractions::Valid })?.times(factor)
}

/// Parses an optional sign, digits and separators.
fn plain(text: &str, fractions: Fractions) -> Result<Decimal, InputError> {
    let (sign, unsigned) = text.strip_prefix('-').map_or((1, text.strip_prefix('+').unwrap_or(text)), |rest| (-1, rest));
    let (whole, fraction) = split_fraction(unsigned, fractions)?;
    let whole = ungrouped(whole).ok_or_else(not_a_number)?;
    let digits = whole + fraction;
    if !is_digits(&digits) {
        return Err(not_a_number());
    }
    let scale = u32::try_from(fraction.len()).ok().filter(|scale| *scale <= EXPONENT_MAX).ok_or_else(too_large)?;
    Ok(Decimal { digits: sign * digits.parse::<i128>().map_err(|_| too_large())?, scale })
}

/// Splits a number at its decimal separator, which is the last point or comma unless that one groups thousands.
fn split_fraction(text: &str, fractions: Fractions) -> Result<(&str, &str), InputError> {
    let Some(at) = text.rfind(['.', ',']) else { return Ok((text, "")) };
    let (before, separator, after) = (&text[..at], &text[at..=at], &text[at + 1..]);
    if before.contains(separator) {
        return Ok((text, ""));
    }
    let may_group = is_digits(before) && before.len() <= 3 && !before.starts_with('0') && is_digits(after) && after.len() == 3;
    if !may_group {
        return Ok((before, after));
    }
    // Nobody writes ten as `10,000`, whereas programs do print it as `10.000`.
    if fractions == Fractions::Invalid || (separator, after) == (",", "000") {
        return Ok((text, ""));
    }
    // A fourth decimal place makes the fraction unambiguous.
    let fraction = if after.ends_with('0') { after.trim_end_matches('0').to_owned() } else { format!("{after}0") };
    let decimal = format!("{before}.{fraction}");
    Err(InputError::Ambiguous(format!(
        "the separator in {text} could mark thousands or a fraction; hint: write {before}{after} or {}",
        decimal.trim_end_matches('.')
    )))
}

/// Removes the separators between groups of three digits, or between the groups of two that are used in India.
fn ungrouped(text: &str) -> Option<String> {
    let Some(separator) = text.chars().find(|c| ",. '_".contains(*c)) else { return Some(text.to_owned()) };
    let groups: Vec<&str> = text.split(separator).collect();
    let [first, middle @ .., last] = groups.as_slice() else { return None };
    let all_have = |len: usize| middle.iter().all(|group| group.len() == len);
    ((1..=3).contains(&first.len()) && last.len() == 3 && (all_have(3) || (separator == ',' && all_have(2)))).then(|| groups.concat())
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn not_a_number() -> InputError {
    InputError::Invalid("not a number; hint: write it like 500, 10,000 or 10k".to_owned())
}

fn too_large() -> InputError {
    InputError::Invalid("the number has too many digits".to_owned())
}
