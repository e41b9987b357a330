//! Which nodes have series in `/metrics`: all other members, from the moment on that this node knows them, and none that was removed or has another name now.

use std::collections::BTreeSet;

use crate::cluster::links::Meters;
use crate::cluster::meta::{MemberStatus, MetaState};
use crate::ports::peers::NodeId;
use crate::telemetry;

/// The other members, by name, as they were last.
#[derive(Default)]
pub(crate) struct Series(BTreeSet<String>);

impl Series {
    /// Goes by the members as they are now.
    pub(crate) fn follow(&mut self, state: &MetaState, me: NodeId) {
        let others = state.nodes.iter().filter(|(node, member)| **node != me && member.standing != MemberStatus::Removed);
        let others: BTreeSet<String> = others.map(|(_, member)| member.name.clone()).collect();
        for name in others.difference(&self.0) {
            telemetry::show_node(name);
            // They are there at 0 before the first link is: an alert on a series that does not exist never fires.
            drop(Meters::new(name));
        }
        self.0.difference(&others).for_each(|name| telemetry::hide_node(name));
        self.0 = others;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::meta::Member;
    use crate::ledger::model::ids::EdgeId;
    use crate::telemetry::install_metrics;

    const ME: NodeId = NodeId(1);

    fn state(nodes: &[(u64, &str, MemberStatus)]) -> MetaState {
        let member = |name: &str, standing| Member {
            uuid: name.to_owned(),
            name: name.to_owned(),
            http: String::new(),
            cluster: String::new(),
            run: EdgeId(1),
            standing,
        };
        let nodes = nodes.iter().map(|(id, name, standing)| (NodeId(*id), member(name, *standing))).collect();
        MetaState { nodes, ..MetaState::default() }
    }

    fn has_link_series(node: &str) -> bool {
        telemetry::render().contains(&format!("engage_link_up{{node=\"{node}\"}} 0"))
    }

    #[test]
    fn a_member_has_series_before_it_was_linked_and_none_once_it_is_gone() {
        install_metrics().unwrap();
        let mut series = Series::default();
        series.follow(&state(&[(1, "series-me", MemberStatus::Ready), (2, "series-two", MemberStatus::Ready)]), ME);
        assert!(has_link_series("series-two") && !has_link_series("series-me"));
        series.follow(&state(&[(1, "series-me", MemberStatus::Ready), (2, "series-two", MemberStatus::Removed)]), ME);
        assert!(!telemetry::render().contains("series-two"));
        // Another node may have the name of one that was removed.
        series.follow(&state(&[(2, "series-two", MemberStatus::Removed), (3, "series-two", MemberStatus::Joining)]), ME);
        assert!(has_link_series("series-two"));
    }
}
