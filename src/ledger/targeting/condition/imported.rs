//! Decides whether an imported completion can put a user into a follow-up's audience, for a warning.
//!
//! "Has completed the tour" selects a user because of the import. "Has not completed the tour" and "has dismissed the
//! tour" do not. The user's attributes, other campaigns and finish time are unknown, so their tests can go either way.

use super::{Condition, Inputs, Node, Relation, Test};
use crate::ledger::model::EngagementId;

/// The field of a history that holds the finish time.
const FINISH_TIME: &str = "at";

impl Condition {
    /// Returns whether a user may match because of an import into `campaign`. `history` is that of a user who is
    /// imported with the latest possible time.
    pub(crate) fn may_select_imported(&self, campaign: &EngagementId, history: &Inputs) -> bool {
        let user = ImportedUser { campaign, history };
        user.may_yield(&self.root.node, Scope::Audience, true) && user.import_helps(&self.root.node, true)
    }
}

/// The part of a condition that a node is in.
#[derive(Clone, Copy)]
enum Scope {
    Audience,
    /// Inside a `$campaign` that names the imported campaign.
    History,
}

struct ImportedUser<'a> {
    campaign: &'a EngagementId,
    history: &'a Inputs,
}

impl ImportedUser<'_> {
    /// Returns whether the node can have this result for the user.
    fn may_yield(&self, node: &Node, scope: Scope, result: bool) -> bool {
        let child_may_yield = |child: &Node| self.may_yield(child, scope, result);
        match (node, result) {
            (Node::All(children), true) | (Node::Any(children), false) => children.iter().all(child_may_yield),
            (Node::All(children), false) | (Node::Any(children), true) => children.iter().any(child_may_yield),
            (Node::Not(child), _) => self.may_yield(child, scope, !result),
            (Node::Campaign(id, child), _) => id != self.campaign || self.may_yield(child, Scope::History, result),
            (Node::Attribute(name, test), _) => match scope {
                Scope::Audience => true,
                Scope::History => {
                    let passes_latest = node.matches(self.history);
                    passes_latest == result || (&*name.text == FINISH_TIME && may_differ_earlier(test, passes_latest))
                }
            },
        }
    }

    /// Returns whether the import can give a `$campaign` rule the `wanted` result, which it lacks without any history.
    fn import_helps(&self, node: &Node, wanted: bool) -> bool {
        match node {
            Node::All(children) | Node::Any(children) => children.iter().any(|child| self.import_helps(child, wanted)),
            Node::Not(child) => self.import_helps(child, !wanted),
            Node::Campaign(id, child) if id == self.campaign => {
                let no_history = Inputs::new(None, None, self.history.now);
                child.matches(&no_history) != wanted && self.may_yield(child, Scope::History, wanted)
            }
            Node::Campaign(..) | Node::Attribute(..) => false,
        }
    }
}

/// Returns whether a test of the finish time can have another result for a time before the latest one.
fn may_differ_earlier(test: &Test, passes_latest: bool) -> bool {
    match test {
        Test::Exists => false,
        Test::Compare(Relation::Greater | Relation::AtLeast, _) | Test::NewerThan(_) => passes_latest,
        Test::Compare(Relation::Less | Relation::AtMost, _) => !passes_latest,
        _ => true,
    }
}
