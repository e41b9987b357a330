//! Works on JSON as text, because a parsed value loses repeated keys, the order of keys and the digits of numbers.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;

/// A key that an object has more than once. Parsers keep only its last value.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct RepeatedKey {
    /// The location of the object, such as `.$or[1]`. Empty for the outermost one.
    pub parent: String,
    pub key: String,
}

impl RepeatedKey {
    /// Finds a repeated key, and prefers an object's own keys to those of its values. Invalid JSON has none.
    pub(crate) fn find(json: &str) -> Option<RepeatedKey> {
        serde_json::from_str::<Search>(json).ok()?.0
    }

    /// Returns the location of the key, such as `.$or[1].seats`.
    pub(crate) fn path(&self) -> String {
        format!("{}.{}", self.parent, self.key)
    }

    fn under(self, step: &str) -> RepeatedKey {
        RepeatedKey { parent: format!("{step}{}", self.parent), ..self }
    }
}

/// The result of searching one value.
struct Search(Option<RepeatedKey>);

impl<'de> Deserialize<'de> for Search {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Search, D::Error> {
        deserializer.deserialize_any(SearchVisitor)
    }
}

struct SearchVisitor;

/// Scalars have no keys.
macro_rules! scalars {
    ($($visit:ident: $kind:ty),*) => {
        $(fn $visit<E>(self, _: $kind) -> Result<Search, E> {
            Ok(Search(None))
        })*
    };
}

impl<'de> Visitor<'de> for SearchVisitor {
    type Value = Search;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any JSON")
    }

    fn visit_unit<E>(self) -> Result<Search, E> {
        Ok(Search(None))
    }

    scalars!(visit_bool: bool, visit_i64: i64, visit_u64: u64, visit_f64: f64, visit_str: &str);

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Search, A::Error> {
        let mut first = None;
        let mut index = 0;
        while let Some(Search(found)) = items.next_element()? {
            first = first.or_else(|| Some(found?.under(&format!("[{index}]"))));
            index += 1;
        }
        Ok(Search(first))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Search, A::Error> {
        let mut keys = BTreeSet::new();
        let mut own = None;
        let mut nested = None;
        while let Some((key, Search(found))) = entries.next_entry::<String, Search>()? {
            nested = nested.or_else(|| Some(found?.under(&format!(".{key}"))));
            if let Some(key) = keys.replace(key) {
                own.get_or_insert(RepeatedKey { parent: String::new(), key });
            }
        }
        Ok(Search(own.or(nested)))
    }
}

/// Removes the whitespace and the needless escapes of valid JSON, which would count against size limits. Everything else
/// stays. The order of keys matters, because a payload's first language may be its default.
pub(crate) fn minified(json: &str) -> String {
    let is_kept = |char: &char| !char.is_ascii_whitespace();
    let mut result = String::new();
    let mut rest = json;
    while let Some(start) = rest.find('"') {
        result.extend(rest[..start].chars().filter(is_kept));
        let (literal, after) = split_string(&rest[start..]);
        match serde_json::from_str::<Value>(literal) {
            Ok(text) => result.push_str(&text.to_string()),
            // Half of a surrogate pair stays, so that the reader of the field can report it.
            Err(_) => result.push_str(literal),
        }
        rest = after;
    }
    result.extend(rest.chars().filter(is_kept));
    result
}

/// Splits a text that starts with a quote after the closing quote.
fn split_string(text: &str) -> (&str, &str) {
    let mut is_escaped = false;
    for (index, byte) in text.bytes().enumerate().skip(1) {
        if byte == b'"' && !is_escaped {
            return text.split_at(index + 1);
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    (text, "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_key_is_found_with_its_path() {
        for (json, path) in [
            (r#"{"a":1,"b":2,"a":1}"#, ".a"),
            (r#"{"a":1,"\u0061":2}"#, ".a"),
            (r#"{"$or":[{"a":null},{"b":{"$ne":1,"$ne":2}}]}"#, ".$or[1].b.$ne"),
            (r#"{"a":{"x":1,"x":2},"b":1,"b":2}"#, ".b"),
        ] {
            assert_eq!(RepeatedKey::find(json).expect(json).path(), path);
        }
    }

    #[test]
    fn keys_of_different_objects_are_not_repeated() {
        for json in [r#"{"a":{"a":1},"b":{"a":1}}"#, r#"[{"a":1},{"a":1}]"#, r#"{"a":"a","A":["a","a"]}"#, r#""{\"a\":1,\"a\":1}""#] {
            assert_eq!(RepeatedKey::find(json), None, "{json}");
        }
    }

    #[test]
    fn minifying_keeps_order_digits_and_repeats() {
        let json = "{ \"b\" : \"a \\\" \\\\\" ,\n\t\"a\": [ 123456789012345678901, 1.0 ], \"b\": 1 }\r\n";
        assert_eq!(minified(json), r#"{"b":"a \" \\","a":[123456789012345678901,1.0],"b":1}"#);
        assert_eq!(minified(r#"["\u0436\n", "\ud83d "]"#), r#"["ж\n","\ud83d "]"#);
    }
}
