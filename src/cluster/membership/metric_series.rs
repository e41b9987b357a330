//! Keeps the per-node series in `/metrics` in sync with the members. A peer's series appear as soon as it is known, and
//! disappear when it is removed or renamed.

use std::collections::BTreeSet;

use crate::cluster::links::Meters;
use crate::cluster::meta::{MemberStatus, MetaState};
use crate::interfaces::peers::NodeId;
use crate::telemetry;

/// The names of the other members at the last update.
#[derive(Default)]
pub(crate) struct MetricSeries(BTreeSet<String>);

impl MetricSeries {
    /// Adds and hides series to match the current members.
    pub(crate) fn follow(&mut self, state: &MetaState, me: NodeId) {
        let others = state.nodes.iter().filter(|(node, member)| **node != me && member.standing != MemberStatus::Removed);
        let others: BTreeSet<String> = others.map(|(_, member)| member.name.clone()).collect();
        for name in others.difference(&self.0) {
            telemetry::show_node(name);
            // Register the series at 0 before the first link, because an alert on a missing series never fires.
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
    fn series_exist_from_join_until_removal() {
        install_metrics().unwrap();
        let mut series = MetricSeries::default();
        series.follow(&state(&[(1, "series-me", MemberStatus::Ready), (2, "series-two", MemberStatus::Ready)]), ME);
        assert!(has_link_series("series-two") && !has_link_series("series-me"));
        series.follow(&state(&[(1, "series-me", MemberStatus::Ready), (2, "series-two", MemberStatus::Removed)]), ME);
        assert!(!telemetry::render().contains("series-two"));
        // A new node may reuse the name of a removed one.
        series.follow(&state(&[(2, "series-two", MemberStatus::Removed), (3, "series-two", MemberStatus::Joining)]), ME);
        assert!(has_link_series("series-two"));
    }
}
