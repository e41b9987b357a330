//! Compares values by meaning, so that `3` and `"3"`, or two spellings of a time, give the same result.

use std::cmp::Ordering;

use super::{as_text, formats};
use crate::ledger::targeting::attributes::Scalar;
use crate::ledger::targeting::number::Number;

/// The value that a scalar stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Meaning {
    Bool(bool),
    Number(Number),
    /// It equals a number, but not other text: `"007"` and `"7"` may be different IDs, and `"1.10"` is not `"1.1"`.
    NumericText(Number),
    /// A date or time, in milliseconds since the Unix epoch.
    Time(i64),
    /// Any other text.
    Text,
}

impl Meaning {
    pub fn of(scalar: &Scalar) -> Meaning {
        match scalar {
            Scalar::Bool(value) => Meaning::Bool(*value),
            Scalar::Number(number) => Meaning::Number(*number),
            Scalar::Text(text) if text.eq_ignore_ascii_case("true") => Meaning::Bool(true),
            Scalar::Text(text) if text.eq_ignore_ascii_case("false") => Meaning::Bool(false),
            Scalar::Text(text) => {
                let number = || Number::parse(text).map(Meaning::NumericText);
                formats::instant_ms(text).map(Meaning::Time).or_else(number).unwrap_or(Meaning::Text)
            }
        }
    }

    /// Reads the value as a time. A number is Unix seconds, or milliseconds from 10¹¹.
    pub fn instant_ms(self) -> Option<i64> {
        const MILLISECONDS_FROM: u64 = 100_000_000_000;
        match self {
            Meaning::Time(ms) => Some(ms),
            Meaning::Number(number) | Meaning::NumericText(number) => {
                let whole = number.scaled(0)?;
                if whole.unsigned_abs() >= MILLISECONDS_FROM { Some(whole) } else { number.scaled(3) }
            }
            Meaning::Bool(_) | Meaning::Text => None,
        }
    }

    /// Returns whether the value equals one of the sorted operands. The caller checks for identical spellings.
    pub fn is_among(self, operands: &[Meaning]) -> bool {
        let contains = |meaning| operands.binary_search(&meaning).is_ok();
        let contains_time =
            || matches!(operands.last(), Some(Meaning::Time(_))) && self.instant_ms().map(Meaning::Time).is_some_and(contains);
        match self {
            Meaning::Bool(_) | Meaning::Time(_) => contains(self),
            Meaning::Number(number) => contains(self) || contains(Meaning::NumericText(number)) || contains_time(),
            Meaning::NumericText(number) => contains(Meaning::Number(number)) || contains_time(),
            Meaning::Text => false,
        }
    }
}

/// A scalar in a condition, with its meaning.
#[derive(Debug)]
pub(super) struct Operand {
    pub scalar: Scalar,
    meaning: Meaning,
}

impl Operand {
    pub fn new(scalar: Scalar) -> Operand {
        Operand { meaning: Meaning::of(&scalar), scalar }
    }

    /// Returns whether the operand is text without another meaning, so that only the same text equals it.
    pub(crate) fn is_plain_text(&self) -> bool {
        self.meaning == Meaning::Text
    }

    pub(crate) fn equals(&self, value: &Scalar, meaning: Meaning) -> bool {
        self.scalar == *value || meaning.is_among(&[self.meaning])
    }

    /// Returns whether the operand is `true` and the value 1, or `false` and 0. A token tag has these numbers as text.
    pub(crate) fn equals_bit(&self, value: &Scalar) -> bool {
        matches!(self.scalar, Scalar::Bool(expected) if as_text(value) == if expected { "1" } else { "0" })
    }

    /// Orders a value relative to the operand, if one is a time and the other a year or month.
    pub(crate) fn order_by_period(&self, value: &Scalar, meaning: Meaning) -> Option<Ordering> {
        match ((value, meaning), (&self.scalar, self.meaning)) {
            ((_, Meaning::Time(own_ms)), (Scalar::Text(period), _)) => Some(own_ms.cmp(&formats::period_start_ms(period)?)),
            ((Scalar::Text(period), _), (_, Meaning::Time(operand_ms))) => Some(formats::period_start_ms(period)?.cmp(&operand_ms)),
            _ => None,
        }
    }

    /// Orders a value relative to the operand. Returns `None` if the two cannot be compared, as with a number and a
    /// word.
    pub(crate) fn order_of(&self, value: &Scalar, meaning: Meaning) -> Option<Ordering> {
        use Meaning::{Number, NumericText, Time};
        match (meaning, self.meaning) {
            (Number(own) | NumericText(own), Number(operand) | NumericText(operand)) => Some(own.cmp(&operand)),
            (_, Time(_)) | (Time(_), Number(_) | NumericText(_)) => Some(meaning.instant_ms()?.cmp(&self.meaning.instant_ms()?)),
            meanings => {
                let (Scalar::Text(own), Scalar::Text(operand)) = (value, &self.scalar) else { return None };
                let are_texts = matches!(meanings, (Meaning::Text | Time(_), Meaning::Text));
                // `"2.0"` is also a number, but is still ordered against `"2.1.3"`.
                (are_texts || formats::looks_like_version(own) && formats::looks_like_version(operand)).then(|| own.cmp(operand))
            }
        }
    }
}
