//! Tries the parts of a condition on the values that a name can have.

use std::collections::BTreeSet;

use super::{Condition, Inputs, Node, Test};
use crate::ledger::model::{EngagementId, LedgerTime};
use crate::ledger::targeting::attributes::Value;

/// The number of possible values that a warning lists.
const LISTED_MAX: usize = 12;

/// The largest parts of a condition that each test one name.
pub(crate) struct Rules<'a>(Vec<(&'a str, &'a Node)>);

impl Condition {
    /// Returns the rules on the history with a campaign, or those outside of any `$campaign`.
    pub(crate) fn rules(&self, campaign: Option<&EngagementId>) -> Rules<'_> {
        let mut rules = Rules(Vec::new());
        rules.collect(&self.root.node, campaign);
        rules
    }
}

impl<'a> Rules<'a> {
    fn collect(&mut self, node: &'a Node, campaign: Option<&EngagementId>) {
        let names = node.names();
        match (node, names.first().filter(|_| names.len() == 1 && campaign.is_none())) {
            (_, Some(name)) => self.0.push((*name, node)),
            (Node::Campaign(id, history), None) if Some(id) == campaign => self.collect(history, None),
            _ => node.children().iter().for_each(|child| self.collect(child, campaign)),
        }
    }

    pub fn names(&self) -> BTreeSet<&'a str> {
        self.0.iter().map(|(name, _)| *name).collect()
    }

    fn on(&self, name: &str) -> impl Iterator<Item = &'a Node> {
        self.0.iter().filter(move |(own, _)| *own == name).map(|(_, node)| *node)
    }

    /// Returns whether a rule on `name` gives different results for two values. `None` is a missing value.
    pub(crate) fn tell_apart(&self, name: &str, one: Option<Value>, other: Option<Value>) -> bool {
        let (one, other) = (inputs(name, one), inputs(name, other));
        self.on(name).any(|node| node.matches(&one) != node.matches(&other))
    }

    /// Returns a warning, worded to follow a field name, if a test of `name` passes for none of its possible values. No
    /// values means that they are unknown.
    pub(crate) fn unmatchable(&self, name: &str, values: &[Value]) -> Option<String> {
        let cases: Vec<Inputs> = values.iter().cloned().map(Some).chain([None]).map(|value| inputs(name, value)).collect();
        let shape = if values.iter().any(|value| matches!(value, Value::List(_))) { Shape::List } else { Shape::Single };
        (!values.is_empty() && self.on(name).any(|node| node.has_dead_test(&cases, shape))).then(|| {
            let listed: Vec<String> =
                values.iter().flat_map(Value::items).take(LISTED_MAX).map(|item| item.to_json().to_string()).collect();
            let more = if values.len() > LISTED_MAX { ", …" } else { "" };
            format!("has a test of `{name}` that cannot match; hint: the possible values are {}{more}", listed.join(", "))
        })
    }
}

/// Whether a name holds one of its possible values, or a list of any of them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    Single,
    List,
}

impl Node {
    fn children(&self) -> &[Node] {
        match self {
            Node::All(nodes) | Node::Any(nodes) => nodes,
            Node::Not(node) => std::slice::from_ref(&**node),
            Node::Attribute(..) | Node::Campaign(..) => &[],
        }
    }

    fn has_dead_test(&self, cases: &[Inputs], shape: Shape) -> bool {
        let is_decidable = match self {
            // A list with several elements can pass these although no case does.
            Node::All(_) | Node::Attribute(_, Test::ResemblesList(_)) => shape == Shape::Single,
            Node::Attribute(..) => true,
            Node::Any(_) | Node::Not(_) | Node::Campaign(..) => false,
        };
        is_decidable && !cases.iter().any(|case| self.matches(case))
            || self.children().iter().any(|child| child.has_dead_test(cases, shape))
    }
}

fn inputs(name: &str, value: Option<Value>) -> Inputs {
    Inputs::of_values(value.into_iter().map(|value| (name, value)), LedgerTime(0))
}
