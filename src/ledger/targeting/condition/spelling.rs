//! The comparisons of rule version 7, which depend on how a value is spelled. A replica must reproduce them exactly
//! until its shard is upgraded.

use std::cmp::Ordering;

use super::inputs::{Input, Inputs, Typing};
use super::{Test, as_text, formats, is_strictly_among};
use crate::ledger::targeting::attributes::{Scalar, Value};
use crate::ledger::targeting::number::Number;

impl Test {
    pub(super) fn passes_by_spelling(&self, input: &Input, inputs: &Inputs) -> bool {
        let (value, typing) = (&input.value, input.typing);
        match (self, value) {
            (Test::Resembles(operand), _) => matches!(value.items(), [only] if resembles(only, &operand.scalar)),
            (Test::ResemblesList(operands), Value::List(items)) => items.iter().eq(operands.iter().map(|operand| &operand.scalar)),
            (Test::OneOf { listed, .. }, _) => value.items().iter().any(|item| is_strictly_among(item, typing, listed)),
            (Test::Compare(relation, operand), Value::One(value)) => {
                compare(value, typing, &operand.scalar).is_some_and(|order| relation.holds(order))
            }
            (Test::Version { relation, spelling_key, .. }, _) => {
                inputs.version_key(input).is_some_and(|own| relation.holds(own.cmp(spelling_key)))
            }
            // The other tests are unchanged, apart from the dates that `Inputs` reads.
            _ => self.passes(input, inputs),
        }
    }
}

/// Compares after converting the value to the operand's type.
fn resembles(value: &Scalar, operand: &Scalar) -> bool {
    match operand {
        Scalar::Text(text) => as_text(value) == **text,
        Scalar::Number(number) => as_number(value) == Some(*number),
        Scalar::Bool(expected) => *expected != matches!(&*as_text(value), "" | "0" | "false"),
    }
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

/// Returns a key that sorts versions as GrowthBook does. A leading `v` and build metadata are ignored, and a release
/// with three parts follows its pre-releases.
pub(super) fn version_key(version: &str) -> String {
    let version = version.strip_prefix('v').unwrap_or(version);
    let version = version.split_once('+').map_or(version, |(version, _)| version);
    let (mut key, mut part_count) = (String::with_capacity(4 * formats::PART_WIDTH), 0);
    for part in version.split(['-', '.']) {
        if part_count > 0 {
            key.push('-');
        }
        formats::push_part(&mut key, part);
        part_count += 1;
    }
    if part_count == 3 {
        key.push_str("-~");
    }
    key
}
