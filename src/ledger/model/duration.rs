//! Parses durations such as `"1500ms"`, `"90s"`, `"15m"`, `"24h"` and `"7d"` for the API, configuration and CLI.
//!
//! A duration is one integer and one unit. Signs, fractions, spaces and sums are not allowed.

use super::time::Millis;

const MS: u64 = 1;
const SECOND: u64 = 1_000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
/// A day, in ms.
pub(crate) const DAY: u64 = 24 * HOUR;

/// Longest unit first.
const UNITS: [(&str, u64); 5] = [("d", DAY), ("h", HOUR), ("m", MINUTE), ("s", SECOND), ("ms", MS)];

/// The string is not a valid duration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a duration must be one integer and one unit; hint: \"1500ms\", \"90s\", \"15m\", \"24h\" or \"7d\"")]
pub struct DurationError;

/// Parses a duration.
///
/// # Errors
/// [`DurationError`] if the text is not an integer followed by a unit, or if the value overflows.
pub fn parse(text: &str) -> Result<Millis, DurationError> {
    let unit_start = text.bytes().position(|byte| !byte.is_ascii_digit()).ok_or(DurationError)?;
    let (digits, unit) = text.split_at(unit_start);
    let has_needless_zero = digits.len() > 1 && digits.starts_with('0');
    if digits.is_empty() || has_needless_zero {
        return Err(DurationError);
    }
    let (_, unit_ms) = UNITS.iter().find(|(name, _)| *name == unit).ok_or(DurationError)?;
    let count: u64 = digits.parse().map_err(|_| DurationError)?;
    count.checked_mul(*unit_ms).map(Millis).ok_or(DurationError)
}

/// Formats a duration in the longest unit that gives an integer. The inverse of [`parse`].
#[must_use]
pub(crate) fn format(span: Millis) -> String {
    let fits = |unit_ms: u64| span.0 != 0 && span.0.is_multiple_of(unit_ms);
    let (name, unit_ms) = UNITS.into_iter().find(|(_, unit_ms)| fits(*unit_ms)).unwrap_or(("s", SECOND));
    format!("{}{name}", span.0 / unit_ms)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seeded::seeded;
    use proptest::prelude::*;

    #[test]
    fn documented_examples_parse() {
        let read = |text| parse(text).expect(text).0;
        assert_eq!(read("1500ms"), 1_500);
        assert_eq!(read("90s"), 90_000);
        assert_eq!(read("15m"), 900_000);
        assert_eq!(read("24h"), 86_400_000);
        assert_eq!(read("7d"), 604_800_000);
        assert_eq!(read("0s"), 0);
    }

    #[test]
    fn invalid_durations_are_rejected() {
        let not_durations = [
            "",
            "1",
            "s",
            "ms",
            "-1s",
            "+1s",
            "1.5s",
            "1 s",
            " 1s",
            "1s ",
            "1h30m",
            "1S",
            "1sec",
            "1w",
            "1y",
            "01s",
            "1_000s",
            "0x1s",
            "١s",
            "1e3s",
            "18446744073709551616ms",
            "18446744073709551615s",
            "1s\0",
            "∞s",
            "1µs",
            "1us",
            "1ns",
        ];
        for text in not_durations {
            assert_eq!(parse(text), Err(DurationError), "{text:?}");
        }
    }

    #[test]
    fn format_uses_longest_whole_unit() {
        let written = |ms| format(Millis(ms));
        assert_eq!(written(0), "0s");
        assert_eq!(written(1_500), "1500ms");
        assert_eq!(written(90_000), "90s");
        assert_eq!(written(900_000), "15m");
        assert_eq!(written(10 * DAY), "10d");
    }

    proptest! {
        #![proptest_config(seeded())]

        #[test]
        fn format_round_trips(ms: u64) {
            prop_assert_eq!(parse(&format(Millis(ms))), Ok(Millis(ms)));
        }

        #[test]
        fn parse_never_panics(text in "\\PC{0,12}") {
            let _ = parse(&text);
        }
    }
}
