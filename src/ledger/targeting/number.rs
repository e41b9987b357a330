//! Decimal numbers for attributes and conditions. The ledger uses no floating point, and IDs of 19 digits stay exact.

use std::cmp::Ordering;
use std::fmt;

use serde::{Deserialize, Serialize};

/// Numbers with more leading or trailing zeros than this are written with an exponent.
const ZEROS_MAX: usize = 20;

/// The number `digits × 10^exponent`. Invariant: `digits` has no trailing zero, and zero has the exponent 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Number {
    digits: i64,
    exponent: i16,
}

impl Number {
    /// Parses text such as `5`, `-0.25` or `1e6`. Digits that do not fit into 63 bits are cut off.
    #[must_use]
    pub fn parse(text: &str) -> Option<Number> {
        let text = text.trim();
        let (text, exponent) = match text.split_once(['e', 'E']) {
            Some((text, exponent)) => (text, exponent.parse::<i16>().ok()?),
            None => (text, 0),
        };
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        if whole.is_empty() && fraction.is_empty() {
            return None;
        }
        let (mut digits, mut cut_count) = (0_i64, 0);
        for digit in whole.chars().chain(fraction.chars()) {
            let digit = i64::from(digit.to_digit(10)?);
            match digits.checked_mul(10).and_then(|digits| digits.checked_add(digit)).filter(|_| cut_count == 0) {
                Some(longer) => digits = longer,
                None => cut_count += 1,
            }
        }
        if digits == 0 {
            return Some(Number::default());
        }
        let mut exponent = i64::from(exponent) + cut_count - i64::try_from(fraction.len()).ok()?;
        while digits % 10 == 0 {
            (digits, exponent) = (digits / 10, exponent + 1);
        }
        Some(Number { digits: if text.starts_with('-') { -digits } else { digits }, exponent: i16::try_from(exponent).ok()? })
    }

    /// Returns the number times `10^shift` without its fraction, or `None` if that overflows.
    pub(super) fn scaled(self, shift: i32) -> Option<i64> {
        let exponent = i32::from(self.exponent) + shift;
        let factor = 10_i64.checked_pow(exponent.unsigned_abs());
        if exponent < 0 { Some(factor.map_or(0, |factor| self.digits / factor)) } else { self.digits.checked_mul(factor?) }
    }

    /// Returns the number if it is an integer that fits.
    pub(super) fn to_integer(self) -> Option<i64> {
        self.scaled(0).filter(|_| self.exponent >= 0)
    }

    /// Returns a key that orders absolute values: the position of the first digit, then the left-aligned digits.
    fn magnitude(self) -> (i64, u64) {
        let digits = self.digits.unsigned_abs();
        let log = digits.checked_ilog10().unwrap_or(0);
        (i64::from(self.exponent) + i64::from(log), digits * 10_u64.pow(18 - log))
    }
}

impl Ord for Number {
    fn cmp(&self, other: &Number) -> Ordering {
        if self.exponent == other.exponent {
            return self.digits.cmp(&other.digits);
        }
        let by_magnitude = self.magnitude().cmp(&other.magnitude());
        self.digits.signum().cmp(&other.digits.signum()).then(if self.digits < 0 { by_magnitude.reverse() } else { by_magnitude })
    }
}

impl PartialOrd for Number {
    fn partial_cmp(&self, other: &Number) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Writes valid JSON.
impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (sign, digits) = (if self.digits < 0 { "-" } else { "" }, self.digits.unsigned_abs().to_string());
        let shift = usize::from(self.exponent.unsigned_abs());
        match self.exponent {
            0.. if shift <= ZEROS_MAX => write!(f, "{sign}{digits}{}", "0".repeat(shift)),
            ..0 if shift <= digits.len() + ZEROS_MAX => {
                let padded = format!("{digits:0>width$}", width = shift + 1);
                let (whole, fraction) = padded.split_at(padded.len() - shift);
                write!(f, "{sign}{whole}.{fraction}")
            }
            exponent => write!(f, "{sign}{digits}e{exponent}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::seeded::seeded;

    #[test]
    fn numbers_are_normalized() {
        let cases = [("5.0", "5"), ("-0", "0"), (" +1e3 ", "1000"), (".50", "0.5"), ("-12.5e-3", "-0.0125"), ("1e300", "1e300")];
        for (text, expected) in cases.into_iter().chain([("9223372036854775807", "9223372036854775807")]) {
            assert_eq!(Number::parse(text).unwrap().to_string(), expected);
        }
        for text in ["", "-", ".", "1,5", "1.2.3", "0x10", "1e", "1e99999", "NaN", "--1", "٣"] {
            assert_eq!(Number::parse(text), None, "{text}");
        }
    }

    proptest! {
        #![proptest_config(seeded())]

        #[test]
        fn order_and_text_match_floating_point(one in prop::num::f64::NORMAL, factor in -2.0..2.0_f64) {
            let other = Some(one * factor).filter(|other| other.is_finite()).unwrap_or(0.0);
            let parse = |number: f64| Number::parse(&format!("{number:e}")).unwrap();
            prop_assert_eq!(parse(one).partial_cmp(&parse(other)), one.partial_cmp(&other));
            prop_assert_eq!(parse(one).to_string().parse(), Ok(one));
        }
    }
}
