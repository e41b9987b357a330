//! The values that conditions are evaluated against, prepared once for any number of conditions.
//!
//! A page view evaluates up to 256 conditions on every replica. Names are therefore looked up by hash, and each value is
//! parsed as a date or version at most once.

use std::cell::OnceCell;

use xxhash_rust::xxh3::xxh3_64;

use super::{as_text, formats};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::targeting::attributes::{Attributes, Scalar, Value};

/// An attribute's name in a condition.
#[derive(Debug)]
pub(super) struct Name {
    pub text: Box<str>,
    hash: u64,
}

impl Name {
    pub fn new(text: &str) -> Name {
        Name { text: text.into(), hash: xxh3_64(text.as_bytes()) }
    }
}

/// Whether a value has kept its JSON type. Token tags are converted to text, so `5` and `"5"` cannot be told apart.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Typing {
    Typed,
    Untyped,
}

/// A user's tags and attributes, or an event's properties.
pub struct Inputs {
    /// Invariant: sorted by hash, without duplicates.
    by_hash: Vec<Input>,
    now: LedgerTime,
}

/// One named value.
pub(super) struct Input {
    hash: u64,
    pub value: Value,
    pub typing: Typing,
    date_ms: OnceCell<Option<i64>>,
    version_key: OnceCell<Option<String>>,
}

impl Inputs {
    /// Combines token tags with attributes. A tag overrides the attribute of the same name.
    #[must_use]
    pub fn new(tags: Option<&Attributes>, attributes: Option<&Attributes>, now: LedgerTime) -> Inputs {
        let mut by_hash = Vec::new();
        for (source, typing) in [(tags, Typing::Untyped), (attributes, Typing::Typed)] {
            by_hash.extend(source.into_iter().flat_map(Attributes::iter).map(|(name, value)| Input {
                hash: xxh3_64(name.as_bytes()),
                value: value.clone(),
                typing,
                date_ms: OnceCell::new(),
                version_key: OnceCell::new(),
            }));
        }
        // The sort is stable, so the tag comes first and is kept.
        by_hash.sort_by_key(|input| input.hash);
        by_hash.dedup_by_key(|input| input.hash);
        Inputs { by_hash, now }
    }

    pub(super) fn get(&self, name: &Name) -> Option<&Input> {
        self.by_hash.binary_search_by_key(&name.hash, |input| input.hash).ok().map(|index| &self.by_hash[index])
    }

    /// Returns the age of a date, which is negative for a date in the future. `None` if the value is not a date.
    pub(super) fn age_ms(&self, input: &Input) -> Option<i128> {
        let parse = || if let Value::One(Scalar::Text(text)) = &input.value { formats::date_ms(text) } else { None };
        input.date_ms.get_or_init(parse).map(|date_ms| i128::from(self.now.0) - i128::from(date_ms))
    }
}

impl Input {
    /// Returns the value's sort key as a version. `None` for a boolean or a list.
    pub fn version_key(&self) -> Option<&str> {
        let parse = || match &self.value {
            Value::One(Scalar::Bool(_)) | Value::List(_) => None,
            Value::One(value) => Some(formats::version_key(&as_text(value))),
        };
        self.version_key.get_or_init(parse).as_deref()
    }
}
