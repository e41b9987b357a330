//! Reads integers as JSON Schema defines them: `20`, `20.0` and `2e1` are the same number.

use serde_json::Value;

/// From 2^53, a float can be the rounded form of another integer.
const FLOAT_LIMIT: f64 = (1_u64 << 53) as f64;

/// Reads the text of a JSON value. Returns `None` unless it is a whole number that fits `T`.
pub(crate) fn parse<T: TryFrom<i128>>(json: &str) -> Option<T> {
    let integer: i128 = json.parse().ok().or_else(|| from_float(json.parse().ok()?).map(i128::from))?;
    T::try_from(integer).ok()
}

pub(crate) fn from_value(value: &Value) -> Option<i64> {
    value.as_i64().or_else(|| from_float(value.as_f64()?))
}

fn from_float(number: f64) -> Option<i64> {
    (number.fract() == 0.0 && number.abs() < FLOAT_LIMIT).then_some(number as i64)
}

/// Rewrites the whole numbers in valid JSON as plain integers. All other text stays, including the order of keys.
pub(crate) fn normalize(json: &str) -> String {
    let mut in_string = false;
    let mut is_escaped = false;
    let is_separator = |char: char| char.is_ascii_whitespace() || "[]{}:,".contains(char);
    let ends_token = |char: char| {
        in_string ^= char == '"' && !is_escaped;
        is_escaped = char == '\\' && !is_escaped;
        !in_string && is_separator(char)
    };
    let mut normalized = String::with_capacity(json.len());
    for part in json.split_inclusive(ends_token) {
        let token = part.trim_end_matches(is_separator);
        match parse::<i64>(token) {
            Some(integer) => normalized.extend([integer.to_string().as_str(), &part[token.len()..]]),
            None => normalized.push_str(part),
        }
    }
    normalized
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_exact_whole_numbers_are_integers() {
        for json in ["20", "20.0", "2e1", "2.00E+1", "200e-1"] {
            assert_eq!(parse(json), Some(20_u8), "{json}");
        }
        for json in ["20.5", "-1.0", "9007199254740993.0", "1e999", "\"20\"", "null"] {
            assert_eq!(parse::<u64>(json), None, "{json}");
        }
        assert_eq!(parse("18446744073709551615"), Some(u64::MAX));
    }

    #[test]
    fn normalizing_changes_only_whole_numbers() {
        let json = r#"{"z": 2.0, "ä \" 1.0 \\":[-0.0,1e1 ,1.5,true,"3.0"],"a":4.0}"#;
        assert_eq!(normalize(json), r#"{"z": 2, "ä \" 1.0 \\":[0,10 ,1.5,true,"3.0"],"a":4}"#);
    }
}
