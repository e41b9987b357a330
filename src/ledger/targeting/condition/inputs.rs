//! The values that conditions are evaluated against, prepared once for any number of conditions.
//!
//! A page view evaluates up to 256 conditions on every replica. Names are therefore looked up by hash, and each value is
//! parsed as a number, a date or a version at most once.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64;

use super::meaning::Meaning;
use super::{as_text, formats, spelling};
use crate::ledger::model::{EngagementId, LedgerTime, Version};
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

/// How values are compared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Comparison {
    /// The rules of rule version 7.
    BySpelling,
    /// The rules of rule version 8.
    ByMeaning,
    /// Like `ByMeaning`, and also reads 1 and 0 as booleans, and a year or month as a date.
    #[default]
    WithShortForms,
}

impl Comparison {
    /// Returns the rules of a rule version.
    #[must_use]
    pub fn of(version: Version) -> Comparison {
        match version {
            _ if version.reads_short_forms() => Comparison::WithShortForms,
            _ if version.compares_by_meaning() => Comparison::ByMeaning,
            _ => Comparison::BySpelling,
        }
    }
}

/// A user's tags and attributes, or an event's properties.
pub struct Inputs {
    /// Invariant: sorted by hash, without duplicates.
    by_hash: Vec<Input>,
    /// The fields that `$campaign` tests, by campaign.
    histories: BTreeMap<EngagementId, Inputs>,
    pub(super) now: LedgerTime,
    pub(super) comparison: Comparison,
    /// Whether text operators ignore letter case beyond ASCII.
    pub(super) folds_case: bool,
}

/// One named value.
pub(super) struct Input {
    hash: u64,
    pub value: Value,
    pub typing: Typing,
    date_ms: OnceCell<Option<i64>>,
    version_key: OnceCell<Option<String>>,
    /// The meaning of a single value, which needs no allocation.
    meaning: OnceCell<Meaning>,
    list_meanings: OnceCell<Box<[Meaning]>>,
    lowercase: OnceCell<Box<[String]>>,
}

impl Inputs {
    /// Combines token tags with attributes. A tag overrides the attribute of the same name. The newest rules apply.
    #[must_use]
    pub fn new(tags: Option<&Attributes>, attributes: Option<&Attributes>, now: LedgerTime) -> Inputs {
        Inputs::selected(tags, attributes, now, |_| true)
    }

    /// Like [`Inputs::new`], with only some names. That is faster if only one condition will be evaluated.
    pub(crate) fn selected(
        tags: Option<&Attributes>,
        attributes: Option<&Attributes>,
        now: LedgerTime,
        is_needed: impl Fn(&str) -> bool,
    ) -> Inputs {
        let mut by_hash = Vec::new();
        for (source, typing) in [(tags, Typing::Untyped), (attributes, Typing::Typed)] {
            let needed = source.into_iter().flat_map(Attributes::iter).filter(|(name, _)| is_needed(name));
            by_hash.extend(needed.map(|(name, value)| Input::new(name, value.clone(), typing)));
        }
        Inputs::sorted(by_hash, now)
    }

    /// Takes typed values that are not stored as [`Attributes`].
    pub(crate) fn of_values<'a>(values: impl Iterator<Item = (&'a str, Value)>, now: LedgerTime) -> Inputs {
        Inputs::sorted(values.map(|(name, value)| Input::new(name, value, Typing::Typed)).collect(), now)
    }

    /// Takes the values of a response, in which text operators ignore letter case in every script. No command may use
    /// this, because the result depends on the build's version of Unicode.
    pub(crate) fn of_response<'a>(values: impl Iterator<Item = (&'a str, Value)>, now: LedgerTime) -> Inputs {
        Inputs { folds_case: true, ..Inputs::of_values(values, now) }
    }

    fn sorted(mut by_hash: Vec<Input>, now: LedgerTime) -> Inputs {
        // The sort is stable, so the tag comes first and is kept.
        by_hash.sort_by_key(|input| input.hash);
        by_hash.dedup_by_key(|input| input.hash);
        Inputs { by_hash, histories: BTreeMap::new(), now, comparison: Comparison::default(), folds_case: false }
    }

    /// Selects the rules. Call it before the first evaluation, because parsed values are cached.
    #[must_use]
    pub(crate) fn compared(self, comparison: Comparison) -> Inputs {
        Inputs { comparison, ..self }
    }

    #[must_use]
    pub(crate) fn with_histories(self, histories: BTreeMap<EngagementId, Inputs>) -> Inputs {
        Inputs { histories, ..self }
    }

    /// Calls `read` with the user's history with a campaign. An unknown campaign has no fields.
    pub(super) fn in_history<R>(&self, campaign: &EngagementId, read: impl FnOnce(&Inputs) -> R) -> R {
        read(self.histories.get(campaign).unwrap_or(&Inputs::sorted(Vec::new(), self.now)))
    }

    pub(super) fn get(&self, name: &Name) -> Option<&Input> {
        self.by_hash.binary_search_by_key(&name.hash, |input| input.hash).ok().map(|index| &self.by_hash[index])
    }

    /// Returns the age of a date, which is negative for a date in the future. `None` if the value is not a date.
    pub(super) fn age_ms(&self, input: &Input) -> Option<i128> {
        let parse = || match (&input.value, self.comparison) {
            (Value::One(Scalar::Text(text)), Comparison::BySpelling) => formats::date_ms(text),
            (Value::One(_), Comparison::ByMeaning | Comparison::WithShortForms) => input.meanings().first()?.instant_ms(),
            _ => None,
        };
        input.date_ms.get_or_init(parse).map(|date_ms| i128::from(self.now.0) - i128::from(date_ms))
    }

    /// Returns the value's sort key as a version. `None` for a boolean or a list.
    pub(super) fn version_key<'a>(&self, input: &'a Input) -> Option<&'a str> {
        let parse = || match (&input.value, self.comparison) {
            (Value::One(Scalar::Bool(_)) | Value::List(_), _) => None,
            (Value::One(value), Comparison::BySpelling) => Some(spelling::version_key(&as_text(value))),
            (Value::One(value), _) => Some(formats::version_key(&as_text(value))),
        };
        input.version_key.get_or_init(parse).as_deref()
    }
}

impl Input {
    fn new(name: &str, value: Value, typing: Typing) -> Input {
        Input {
            hash: xxh3_64(name.as_bytes()),
            value,
            typing,
            date_ms: OnceCell::new(),
            version_key: OnceCell::new(),
            meaning: OnceCell::new(),
            list_meanings: OnceCell::new(),
            lowercase: OnceCell::new(),
        }
    }

    /// Returns the meaning of each element of a list, or of the single value.
    pub(crate) fn meanings(&self) -> &[Meaning] {
        match &self.value {
            Value::One(value) => std::slice::from_ref(self.meaning.get_or_init(|| Meaning::of(value))),
            Value::List(items) => self.list_meanings.get_or_init(|| items.iter().map(Meaning::of).collect()),
        }
    }

    /// Replaces [`Input::lowercase`] for the values of a response, and shares its cache.
    pub(crate) fn folded(&self) -> &[String] {
        self.lowercase.get_or_init(|| self.value.items().iter().map(|item| formats::fold_case(&as_text(item))).collect())
    }

    /// Returns each element of a list, or the single value, as text in ASCII lower case.
    pub(crate) fn lowercase(&self) -> &[String] {
        self.lowercase.get_or_init(|| self.value.items().iter().map(|item| as_text(item).to_ascii_lowercase()).collect())
    }
}
