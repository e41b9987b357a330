//! Makes sure that any parser can read the JSON of clients. Builds no value tree.

use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use std::borrow::Cow;
use std::fmt;

/// Maximum nesting depth of client data. Common parsers stop at 128, and an offer adds two levels.
pub(crate) const DEPTH_MAX: u16 = 100;

/// Whether `text` is one JSON value, nested at most [`DEPTH_MAX`] deep, with representable strings and numbers.
#[must_use]
pub(crate) fn is_portable(text: &str) -> bool {
    let mut deserializer = serde_json::Deserializer::from_str(text);
    PortabilityCheck { levels_left: DEPTH_MAX }.deserialize(&mut deserializer).is_ok() && deserializer.end().is_ok()
}

/// Replaces each escaped half of a surrogate pair that lacks its other half with U+FFFD. JavaScript writes those when a
/// text is cut in the middle of an emoji.
pub(crate) fn well_formed(json: &str) -> Cow<'_, str> {
    const ESCAPE_BYTES: usize = 6;
    let unit_at = |start: usize| u16::from_str_radix(json.get(start..start + ESCAPE_BYTES)?.strip_prefix("\\u")?, 16).ok();
    let mut repaired = Cow::Borrowed(json);
    let mut next = 0;
    for (start, _) in json.match_indices('\\') {
        if start < next {
            continue;
        }
        next = start + 2;
        match (unit_at(start), unit_at(start + ESCAPE_BYTES)) {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => next = start + 2 * ESCAPE_BYTES,
            (Some(0xd800..=0xdfff), _) => repaired.to_mut().replace_range(start..start + ESCAPE_BYTES, "\\ufffd"),
            _ => {}
        }
    }
    repaired
}

#[derive(Clone, Copy)]
struct PortabilityCheck {
    levels_left: u16,
}

impl PortabilityCheck {
    fn inner<E: serde::de::Error>(self) -> Result<PortabilityCheck, E> {
        match self.levels_left.checked_sub(1) {
            Some(levels_left) => Ok(PortabilityCheck { levels_left }),
            None => Err(E::custom("too deep")),
        }
    }
}

impl<'de> DeserializeSeed<'de> for PortabilityCheck {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

/// Accepts scalars, which the parser has already validated.
macro_rules! plain {
    ($($visit:ident: $kind:ty),*) => {
        $(fn $visit<E>(self, _: $kind) -> Result<(), E> {
            Ok(())
        })*
    };
}

impl<'de> Visitor<'de> for PortabilityCheck {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any JSON")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    plain!(visit_bool: bool, visit_i64: i64, visit_u64: u64, visit_f64: f64, visit_str: &str);

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let inner = self.inner()?;
        while items.next_element_seed(inner)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        let inner = self.inner::<A::Error>()?;
        while entries.next_key_seed(inner)?.is_some() {
            entries.next_value_seed(inner)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lone_surrogates_are_replaced() {
        for text in [r#""\ud83d\ude00""#, r#""\\ud83d""#, r#""\u00e4\n""#, r#""\ä😀""#] {
            assert_eq!(well_formed(text), text);
        }
        assert_eq!(
            well_formed(r#"["a\ud83d","\uDE00\ud83d\ud83d\ude00","\\\ud83d"]"#),
            r#"["a\ufffd","\ufffd\ufffd\ud83d\ude00","\\\ufffd"]"#
        );
    }

    #[test]
    fn non_portable_json_is_rejected() {
        for text in ["1", "null", r#""ä\n""#, r#"{"a":[1,{"b":-2.5e3}]}"#] {
            assert!(is_portable(text), "{text}");
        }
        for text in ["", "1 2", "{", r#""\ud800""#, "1e999", r#"{"a":"\ud800"}"#] {
            assert!(!is_portable(text), "{text}");
        }
        let nested = |levels: usize| "[".repeat(levels) + &"]".repeat(levels);
        assert!(is_portable(&nested(usize::from(DEPTH_MAX))));
        assert!(!is_portable(&nested(usize::from(DEPTH_MAX) + 1)));
        assert!(!is_portable(&nested(2_000)));
    }
}
