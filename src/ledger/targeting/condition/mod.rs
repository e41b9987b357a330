//! Conditions over attributes, in GrowthBook's format. This file evaluates them, `parse` reads them, and `describe`
//! explains a mismatch.
//!
//! Every replica must get the same result, so a change to these rules needs a new rule version.

mod describe;
mod inputs;
mod formats;
mod parse;
mod names;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::cmp::Ordering;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub use self::inputs::Inputs;
use self::inputs::{Input, Name, Typing};
pub use self::parse::{CONDITION_MAX_BYTES, ConditionError};
use super::attributes::{Scalar, Value};
use super::number::Number;
use crate::ledger::model::time::Millis;

/// A parsed condition. It is stored as its JSON text, and compared by fingerprint.
#[derive(Clone, Debug)]
pub struct Condition {
    text: Arc<str>,
    root: Arc<Node>,
    fingerprint: u64,
}

#[derive(Debug)]
enum Node {
    /// Invariant: the cheapest nodes come first.
    All(Vec<Node>),
    /// Invariant: not empty.
    Any(Vec<Node>),
    Not(Box<Node>),
    Attribute(Name, Test),
}

/// A test of one attribute. A missing attribute fails every test.
#[derive(Debug)]
enum Test {
    Exists,
    /// A bare value, which is compared after converting the attribute to its type.
    Resembles(Value),
    Equals(Scalar),
    /// The attribute, or any element of it, equals one of these. Invariant: sorted.
    OneOf(Vec<Scalar>),
    Compare(Relation, Scalar),
    Version {
        relation: Relation,
        operand: Box<str>,
        key: String,
    },
    OlderThan(Millis),
    NewerThan(Millis),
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
        matches!(&*self.root, Node::All(nodes) if nodes.is_empty())
    }

    /// Evaluates the condition.
    #[must_use]
    pub fn matches(&self, inputs: &Inputs) -> bool {
        self.root.matches(inputs)
    }
}

impl Node {
    fn matches(&self, inputs: &Inputs) -> bool {
        match self {
            Node::All(nodes) => nodes.iter().all(|node| node.matches(inputs)),
            Node::Any(nodes) => nodes.iter().any(|node| node.matches(inputs)),
            Node::Not(node) => !node.matches(inputs),
            Node::Attribute(name, test) => inputs.get(name).is_some_and(|input| test.passes(input, inputs)),
        }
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
                    | Test::Compare(_, Scalar::Number(_))
                    | Test::Resembles(Value::One(Scalar::Bool(_) | Scalar::Number(_)))
            )
        )
    }
}

impl Test {
    fn passes(&self, input: &Input, inputs: &Inputs) -> bool {
        let (value, typing) = (&input.value, input.typing);
        match (self, value) {
            (Test::Exists, _) => true,
            (Test::Resembles(Value::One(operand)), _) => matches!(value.items(), [only] if resembles(only, operand)),
            (Test::Resembles(list), _) => list == value,
            (Test::OneOf(operands), _) => value.items().iter().any(|item| is_among(item, typing, operands)),
            (_, Value::List(_)) => false,
            (Test::Equals(operand), Value::One(value)) => is_among(value, typing, std::slice::from_ref(operand)),
            (Test::Compare(relation, operand), Value::One(value)) => {
                compare(value, typing, operand).is_some_and(|order| relation.holds(order))
            }
            (Test::Version { relation, key, .. }, _) => input.version_key().is_some_and(|own| relation.holds(own.cmp(key.as_str()))),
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

fn resembles(value: &Scalar, operand: &Scalar) -> bool {
    match operand {
        Scalar::Text(text) => as_text(value) == **text,
        Scalar::Number(number) => as_number(value) == Some(*number),
        Scalar::Bool(expected) => *expected != matches!(&*as_text(value), "" | "0" | "false"),
    }
}

fn is_among(value: &Scalar, typing: Typing, sorted: &[Scalar]) -> bool {
    let converted = || match (value, typing) {
        (Scalar::Text(text), Typing::Untyped) => text.parse().ok().map(Scalar::Bool).or_else(|| Number::parse(text).map(Scalar::Number)),
        _ => None,
    };
    // A scan is faster for a short list, because it skips texts of another length without reading them.
    let contains = |value: &Scalar| if sorted.len() <= 8 { sorted.contains(value) } else { sorted.binary_search(value).is_ok() };
    contains(value) || converted().is_some_and(|value| contains(&value))
}

/// Compares two strings as text, and anything else as numbers. An untyped value that looks like a number is one.
fn compare(value: &Scalar, typing: Typing, operand: &Scalar) -> Option<Ordering> {
    let numerically = || Some(as_number(value)?.cmp(&as_number(operand)?));
    match (value, operand, typing) {
        (Scalar::Text(value), Scalar::Text(operand), Typing::Typed) => Some(value.cmp(operand)),
        (Scalar::Text(value), Scalar::Text(operand), Typing::Untyped) => numerically().or(Some(value.cmp(operand))),
        _ => numerically(),
    }
}

fn as_number(value: &Scalar) -> Option<Number> {
    match value {
        Scalar::Number(number) => Some(*number),
        Scalar::Text(text) => Number::parse(text),
        Scalar::Bool(_) => None,
    }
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
        Condition::parse(&String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}
