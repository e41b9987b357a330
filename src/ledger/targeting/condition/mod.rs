//! Conditions over attributes, in GrowthBook's format. This file evaluates them, `parse` reads them, `warnings` finds
//! likely mistakes, and `describe` explains a mismatch. `meaning` compares values, and `spelling` has the older rules.
//! `rules` tries a condition on the values that a name can have.
//!
//! Every replica must get the same result, so a change to these rules needs a new rule version.

mod describe;
mod imported;
mod inputs;
mod formats;
mod meaning;
mod parse;
mod rules;
mod spelling;
mod warnings;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use self::inputs::{Input, Name, Typing};
use self::meaning::{Meaning, Operand};
use super::attributes::{Scalar, Value};
use super::number::Number;
use crate::ledger::model::{EngagementId, LedgerTime, Millis, Version};

pub(crate) use self::formats::{fold_case, instant_ms};
pub(crate) use self::inputs::Comparison;
pub use self::inputs::Inputs;
pub(crate) use self::parse::{CONDITION_MAX_BYTES, ConditionError};
pub(crate) use self::rules::Rules;
pub(crate) use self::warnings::stray_space_warning;

/// A parsed condition. It is stored as its JSON text, and compared by fingerprint.
#[derive(Clone, Debug)]
pub struct Condition {
    text: Arc<str>,
    root: Arc<Root>,
    fingerprint: u64,
    version: Version,
    depends_on_time: bool,
}

#[derive(Debug)]
struct Root {
    node: Node,
    /// The campaigns that `$campaign` names.
    followed: Vec<EngagementId>,
}

#[derive(Debug)]
enum Node {
    /// Invariant: the cheapest nodes come first.
    All(Vec<Node>),
    /// Invariant: not empty.
    Any(Vec<Node>),
    Not(Box<Node>),
    Attribute(Name, Test),
    /// A test of the user's history with a campaign.
    Campaign(EngagementId, Box<Node>),
}

/// A test of one attribute. A missing attribute fails every test.
#[derive(Debug)]
enum Test {
    Exists,
    /// A bare value. The attribute, or any element of it, has the same meaning.
    Resembles(Operand),
    /// A bare list. The attribute is a list whose elements have the same meanings, in the same order.
    ResemblesList(Box<[Operand]>),
    /// The attribute has the same type and value.
    Equals(Scalar),
    /// The attribute, or any element of it, has the same meaning as one of these.
    OneOf {
        /// Invariant: sorted.
        listed: Box<[Scalar]>,
        /// Invariant: sorted, without [`Meaning::Text`].
        meanings: Box<[Meaning]>,
    },
    Compare(Relation, Operand),
    Version {
        relation: Relation,
        operand: Box<str>,
        key: Box<str>,
        spelling_key: Box<str>,
    },
    /// The attribute, or any element of it, has this text. The first form is in ASCII lower case, and the second is
    /// folded in every script.
    HasText(Position, Box<str>, Box<str>),
    OlderThan(Millis),
    NewerThan(Millis),
}

/// Where an attribute must have a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Position {
    Anywhere,
    Start,
    End,
}

/// How an attribute must compare to an operand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Relation {
    Less,
    AtMost,
    Equal,
    AtLeast,
    Greater,
}

impl Condition {
    /// Returns the JSON text.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns a hash of the JSON that does not depend on whitespace or the order of keys.
    #[must_use]
    pub fn fingerprint(&self) -> u64 {
        self.fingerprint
    }

    /// Returns whether the condition has no rules, and so matches everything.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        matches!(&self.root.node, Node::All(nodes) if nodes.is_empty())
    }

    /// Evaluates the condition.
    #[must_use]
    pub fn matches(&self, inputs: &Inputs) -> bool {
        self.root.node.matches(inputs)
    }

    /// Returns the names that the condition tests.
    #[must_use]
    pub fn names(&self) -> BTreeSet<&str> {
        self.root.node.names()
    }

    /// Returns the campaign of each `$campaign`, with the fields that it tests.
    #[must_use]
    pub fn followed(&self) -> Vec<(&EngagementId, BTreeSet<&str>)> {
        self.root.node.followed()
    }

    pub(crate) fn followed_ids(&self) -> &[EngagementId] {
        &self.root.followed
    }

    /// Returns the lowest rule version that can parse the condition.
    #[must_use]
    pub fn version(&self) -> Version {
        self.version
    }

    /// Returns whether the result can change while the inputs stay the same.
    pub(crate) fn depends_on_time(&self) -> bool {
        self.depends_on_time
    }

    /// Returns the next time at which an `$olderThan` or `$newerThan` changes its result for these inputs.
    pub(crate) fn next_change(&self, inputs: &Inputs) -> Option<LedgerTime> {
        self.root.node.next_change(inputs)
    }
}

impl Node {
    fn followed(&self) -> Vec<(&EngagementId, BTreeSet<&str>)> {
        match self {
            Node::All(nodes) | Node::Any(nodes) => nodes.iter().flat_map(Node::followed).collect(),
            Node::Not(node) => node.followed(),
            Node::Campaign(id, node) => vec![(id, node.names())],
            Node::Attribute(..) => Vec::new(),
        }
    }

    fn names(&self) -> BTreeSet<&str> {
        match self {
            Node::All(nodes) | Node::Any(nodes) => nodes.iter().flat_map(Node::names).collect(),
            Node::Not(node) => node.names(),
            Node::Campaign(..) => BTreeSet::new(),
            Node::Attribute(name, _) => BTreeSet::from([&*name.text]),
        }
    }

    fn matches(&self, inputs: &Inputs) -> bool {
        match self {
            Node::All(nodes) => nodes.iter().all(|node| node.matches(inputs)),
            Node::Any(nodes) => nodes.iter().any(|node| node.matches(inputs)),
            Node::Not(node) => !node.matches(inputs),
            Node::Campaign(id, node) => inputs.in_history(id, |history| node.matches(history)),
            Node::Attribute(name, test) => inputs.get(name).is_some_and(|input| match inputs.comparison {
                Comparison::WithShortForms => test.passes_as_short_form(input).unwrap_or_else(|| test.passes(input, inputs)),
                Comparison::ByMeaning => test.passes(input, inputs),
                Comparison::BySpelling => test.passes_by_spelling(input, inputs),
            }),
        }
    }

    fn next_change(&self, inputs: &Inputs) -> Option<LedgerTime> {
        let (name, changes_at_age_ms) = match self {
            Node::All(nodes) | Node::Any(nodes) => return nodes.iter().filter_map(|node| node.next_change(inputs)).min(),
            Node::Not(node) => return node.next_change(inputs),
            Node::Campaign(id, node) => return inputs.in_history(id, |history| node.next_change(history)),
            Node::Attribute(name, Test::OlderThan(span)) => (name, i128::from(span.0) + 1),
            Node::Attribute(name, Test::NewerThan(span)) => (name, i128::from(span.0)),
            Node::Attribute(..) => return None,
        };
        let wait_ms = u64::try_from(changes_at_age_ms - inputs.age_ms(inputs.get(name)?)?).ok()?;
        (wait_ms > 0).then(|| inputs.now.plus(Millis(wait_ms)))
    }

    /// Returns whether evaluating this node reads memory outside of it, which is most of an evaluation's cost.
    fn is_indirect(&self) -> bool {
        !matches!(
            self,
            Node::Attribute(
                _,
                Test::Exists
                    | Test::OlderThan(_)
                    | Test::NewerThan(_)
                    | Test::Compare(_, Operand { scalar: Scalar::Number(_), .. })
                    | Test::Resembles(Operand { scalar: Scalar::Bool(_) | Scalar::Number(_), .. })
            )
        )
    }
}

impl Test {
    /// Returns the result if the test compares a boolean with 1 or 0, or orders a date and a year or month.
    fn passes_as_short_form(&self, input: &Input) -> Option<bool> {
        match (self, &input.value) {
            (Test::Resembles(operand), value) => value.items().iter().any(|item| operand.equals_bit(item)).then_some(true),
            (Test::Compare(relation, operand), Value::One(value)) => {
                Some(relation.holds(operand.order_by_period(value, *input.meanings().first()?)?))
            }
            _ => None,
        }
    }

    fn passes(&self, input: &Input, inputs: &Inputs) -> bool {
        let items = || input.value.items().iter().zip(input.meanings().iter().copied());
        match (self, &input.value) {
            (Test::Exists, _) => true,
            (Test::Resembles(operand), value) if operand.is_plain_text() => value.items().contains(&operand.scalar),
            (Test::Resembles(operand), _) => items().any(|(item, meaning)| operand.equals(item, meaning)),
            (Test::ResemblesList(operands), Value::List(list)) => {
                list.len() == operands.len() && items().zip(operands).all(|((item, meaning), operand)| operand.equals(item, meaning))
            }
            (Test::OneOf { listed, meanings }, value) => {
                value.items().iter().any(|item| contains(listed, item))
                    || !meanings.is_empty() && input.meanings().iter().any(|meaning| meaning.is_among(meanings))
            }
            (Test::HasText(position, _, folded), _) if inputs.folds_case => input.folded().iter().any(|text| position.has(text, folded)),
            (Test::HasText(position, operand, _), _) => input.lowercase().iter().any(|text| position.has(text, operand)),
            (_, Value::List(_)) | (Test::ResemblesList(_), _) => false,
            (Test::Equals(operand), Value::One(value)) => is_strictly_among(value, input.typing, std::slice::from_ref(operand)),
            (Test::Compare(relation, operand), _) => {
                items().any(|(item, meaning)| operand.order_of(item, meaning).is_some_and(|order| relation.holds(order)))
            }
            (Test::Version { relation, key, .. }, _) => {
                inputs.version_key(input).is_some_and(|own| own.bytes().next() == key.bytes().next() && relation.holds(own.cmp(key)))
            }
            (Test::OlderThan(span), _) => inputs.age_ms(input).is_some_and(|age| age > i128::from(span.0)),
            (Test::NewerThan(span), _) => inputs.age_ms(input).is_some_and(|age| age < i128::from(span.0)),
        }
    }
}

impl Relation {
    fn holds(self, order: Ordering) -> bool {
        match self {
            Relation::Less => order.is_lt(),
            Relation::AtMost => order.is_le(),
            Relation::Equal => order.is_eq(),
            Relation::AtLeast => order.is_ge(),
            Relation::Greater => order.is_gt(),
        }
    }
}

impl Position {
    fn has(self, text: &str, part: &str) -> bool {
        match self {
            Position::Anywhere => text.contains(part),
            Position::Start => text.starts_with(part),
            Position::End => text.ends_with(part),
        }
    }
}

/// Compares without conversion, except that an untyped value may have been a boolean or a number.
fn is_strictly_among(value: &Scalar, typing: Typing, sorted: &[Scalar]) -> bool {
    let converted = || match (value, typing) {
        (Scalar::Text(text), Typing::Untyped) => text.parse().ok().map(Scalar::Bool).or_else(|| Number::parse(text).map(Scalar::Number)),
        _ => None,
    };
    contains(sorted, value) || converted().is_some_and(|value| contains(sorted, &value))
}

fn contains(sorted: &[Scalar], value: &Scalar) -> bool {
    // A scan is faster for a short list, because it skips texts of another length without reading them.
    if sorted.len() <= 8 { sorted.contains(value) } else { sorted.binary_search(value).is_ok() }
}

fn as_text(value: &Scalar) -> Cow<'_, str> {
    match value {
        Scalar::Text(text) => Cow::Borrowed(text),
        Scalar::Number(number) => Cow::Owned(number.to_string()),
        Scalar::Bool(value) => Cow::Borrowed(if *value { "true" } else { "false" }),
    }
}

impl PartialEq for Condition {
    fn eq(&self, other: &Condition) -> bool {
        self.fingerprint == other.fingerprint
    }
}

impl Eq for Condition {}

impl Serialize for Condition {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.text)
    }
}

impl<'de> Deserialize<'de> for Condition {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Condition, D::Error> {
        Condition::parse_for(&String::deserialize(deserializer)?, parse::Purpose::Stored).map_err(serde::de::Error::custom)
    }
}
