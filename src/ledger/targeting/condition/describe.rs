//! Explains in words why a condition does not match, and finds a missing value that could change its result.

use super::{Condition, Input, Inputs, Node, Position, Relation, Test};
use crate::ledger::model::duration;
use crate::ledger::targeting::attributes::{Scalar, Value};

/// Limits on the alternatives of an `$or`, and on the characters of a value, that an explanation quotes.
const ALTERNATIVES_MAX: usize = 3;
const QUOTE_MAX_CHARS: usize = 80;

/// The result that a node must have, which each `$not` above it reverses.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Required {
    Match,
    Mismatch,
}

impl Condition {
    /// Returns a sentence that explains why the inputs do not match, or `None` if they do.
    #[must_use]
    pub(crate) fn mismatch(&self, inputs: &Inputs) -> Option<String> {
        if self.matches(inputs) {
            return None;
        }
        let mut causes = Vec::new();
        self.root.node.find_causes(inputs, Required::Match, &mut causes);
        Some(if causes.is_empty() { "the campaign's condition matches no user".to_owned() } else { causes.join(". Alternatively, ") })
    }

    /// Returns a name without a value, unless the values that exist decide the result.
    pub(crate) fn undecided_name(&self, inputs: &Inputs) -> Option<&str> {
        match self.root.node.decide(inputs) {
            Decision::Known(_) => None,
            Decision::Needs(name) => Some(name),
        }
    }
}

/// The result of a node if a missing value could be anything.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Decision<'a> {
    Known(bool),
    Needs(&'a str),
}

impl Node {
    fn decide(&self, inputs: &Inputs) -> Decision<'_> {
        let (nodes, decisive) = match self {
            Node::All(nodes) => (nodes, false),
            Node::Any(nodes) => (nodes, true),
            Node::Not(node) => {
                return match node.decide(inputs) {
                    Decision::Known(result) => Decision::Known(!result),
                    needs => needs,
                };
            }
            Node::Attribute(name, _) if inputs.get(name).is_none() => return Decision::Needs(&name.text),
            Node::Attribute(..) | Node::Campaign(..) => return Decision::Known(self.matches(inputs)),
        };
        let decisions: Vec<Decision<'_>> = nodes.iter().map(|node| node.decide(inputs)).collect();
        if decisions.contains(&Decision::Known(decisive)) {
            return Decision::Known(decisive);
        }
        decisions.into_iter().find(|decision| matches!(decision, Decision::Needs(_))).unwrap_or(Decision::Known(!decisive))
    }

    /// Appends the reasons why this node does not have the required result.
    fn find_causes(&self, inputs: &Inputs, required: Required, causes: &mut Vec<String>) {
        match (self, required) {
            _ if causes.len() >= ALTERNATIVES_MAX => {}
            (Node::Not(node), Required::Match) => node.find_causes(inputs, Required::Mismatch, causes),
            (Node::Not(node), Required::Mismatch) => node.find_causes(inputs, Required::Match, causes),
            // One child is enough to fail this node. A wrong value comes first, because a token may supply a missing one.
            (Node::All(nodes), Required::Match) | (Node::Any(nodes), Required::Mismatch) => {
                let failing = nodes.iter().filter(|node| node.matches(inputs) != (required == Required::Match));
                if let Some(node) = failing.min_by_key(|node| matches!(node.decide(inputs), Decision::Needs(_))) {
                    node.find_causes(inputs, required, causes);
                }
            }
            (Node::All(nodes) | Node::Any(nodes), _) => nodes.iter().for_each(|node| node.find_causes(inputs, required, causes)),
            (Node::Campaign(id, node), _) => {
                let first = causes.len();
                inputs.in_history(id, |history| node.find_causes(history, required, causes));
                for cause in &mut causes[first..] {
                    // Explanations use "not set" only for values that a token tag could supply.
                    *cause = format!("in the user's history with {id}, {}", cause.replacen(" is not set;", " is missing;", 1));
                }
            }
            (Node::Attribute(name, test), _) => {
                let actual = inputs.get(name).map_or_else(|| "not set".to_owned(), |input| test.describe_value(input, inputs));
                causes.push(format!("{} is {actual}; the campaign requires {}", name.text, test.requirement(required)));
            }
        }
    }
}

impl Test {
    fn describe_value(&self, input: &Input, inputs: &Inputs) -> String {
        let needs_date = matches!(self, Test::OlderThan(_) | Test::NewerThan(_));
        let (value, is_date) = (&input.value, inputs.age_ms(input).is_some());
        if needs_date && !is_date { format!("{}, which is not an RFC 3339 date", quote(value)) } else { quote(value) }
    }

    fn requirement(&self, required: Required) -> String {
        let one = |scalar: &Scalar| quote(&Value::One(scalar.clone()));
        let positive = match self {
            Test::Exists if required == Required::Mismatch => return "that it is not set".to_owned(),
            Test::Exists => "a value".to_owned(),
            Test::Resembles(operand) => one(&operand.scalar),
            Test::ResemblesList(operands) => quote(&Value::List(operands.iter().map(|operand| operand.scalar.clone()).collect())),
            Test::Equals(scalar) => one(scalar),
            Test::OneOf { listed, .. } => match &**listed {
                [only] => one(only),
                scalars => format!("one of {}", quote(&Value::List(scalars.into()))),
            },
            Test::Compare(relation, operand) => format!("{} {}", relation.phrase(), one(&operand.scalar)),
            Test::HasText(position, text, _) => format!("text that {} {}", position.phrase(), one(&Scalar::Text(text.as_ref().into()))),
            Test::Version { relation, operand, .. } => format!("{} version {}", relation.phrase(), shorten(operand)),
            Test::OlderThan(span) => format!("a date more than {} ago", duration::format(*span)),
            Test::NewerThan(span) => format!("a date less than {} ago", duration::format(*span)),
        };
        if required == Required::Match { positive } else { format!("anything but {positive}") }
    }
}

impl Relation {
    fn phrase(self) -> &'static str {
        match self {
            Relation::Less => "less than",
            Relation::AtMost => "at most",
            Relation::Equal => "exactly",
            Relation::AtLeast => "at least",
            Relation::Greater => "more than",
        }
    }
}

impl Position {
    fn phrase(self) -> &'static str {
        match self {
            Position::Anywhere => "contains",
            Position::Start => "starts with",
            Position::End => "ends with",
        }
    }
}

/// Writes a value as JSON, so that `5` and `"5"` look different.
fn quote(value: &Value) -> String {
    shorten(&value.to_json().to_string())
}

pub(super) fn shorten(text: &str) -> String {
    text.char_indices().nth(QUOTE_MAX_CHARS).map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}
