//! The time spans during which faults were active. Each rule decides what they excuse.

use std::collections::{BTreeMap, HashMap};

use super::record::Fault;

/// An inclusive time range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    pub from: u64,
    pub to: u64,
}

/// Sorted spans that do not overlap.
#[derive(Clone, Debug, Default)]
pub struct Spans(Vec<Span>);

impl Spans {
    fn of(mut spans: Vec<Span>) -> Spans {
        spans.sort_by_key(|span| span.from);
        let mut merged: Vec<Span> = Vec::new();
        for span in spans {
            match merged.last_mut() {
                Some(last) if span.from <= last.to => last.to = last.to.max(span.to),
                _ => merged.push(span),
            }
        }
        Spans(merged)
    }

    /// Returns whether any span, extended by `grace`, overlaps `from..=to`.
    #[must_use]
    pub(crate) fn meets(&self, from: u64, to: u64, grace: u64) -> bool {
        let later = self.0.partition_point(|span| span.to.saturating_add(grace) < from);
        self.0.get(later).is_some_and(|span| span.from <= to)
    }

    /// Returns the start of the span that contains `t`, after extending each span by `grace`.
    #[must_use]
    pub fn since(&self, t: u64, grace: u64) -> Option<u64> {
        let later = self.0.partition_point(|span| span.to.saturating_add(grace) < t);
        self.0.get(later).filter(|span| span.from <= t).map(|span| span.from)
    }
}

/// A recorded fault.
#[derive(Clone, Copy, Debug)]
pub struct RecordedFault {
    pub t: u64,
    pub kind: Fault,
}

/// All faults of a history.
#[derive(Clone, Debug, Default)]
pub struct Faults {
    of_node: HashMap<String, Vec<RecordedFault>>,
    disturbed: HashMap<String, Spans>,
    without_majority: Spans,
    slow: Spans,
    of_links: Spans,
    shaky: Spans,
    /// Whether any wall clock jumped.
    has_jumps: bool,
}

impl Faults {
    /// Indexes faults given in time order. A fault that never ends lasts until `last`.
    #[must_use]
    pub fn of(recorded: &[(u64, String, Fault)], last: u64) -> Faults {
        let mut of_node: HashMap<String, Vec<RecordedFault>> = HashMap::new();
        for (t, node, kind) in recorded {
            of_node.entry(node.clone()).or_default().push(RecordedFault { t: *t, kind: *kind });
        }
        let disturbs = |kind: Fault| !kind.is_harmless();
        let disturbed = of_node.iter().map(|(node, faults)| (node.clone(), Spans::of(spans(faults, last, disturbs)))).collect();
        let is_of_majority = |kind: Fault| matches!(kind, Fault::NoMajority | Fault::Majority);
        let lost = of_node.values().flat_map(|faults| {
            let of_all: Vec<RecordedFault> = faults.iter().filter(|recorded| is_of_majority(recorded.kind)).copied().collect();
            spans(&of_all, last, |_| true)
        });
        let of_links = of_node.values().flat_map(|faults| spans(faults, last, Fault::breaks_links));
        let shaky = of_node.values().flat_map(|faults| spans(faults, last, Fault::shakes_links));
        let slow = of_node.values().flat_map(|faults| spans(faults, last, Fault::slows));
        Faults {
            without_majority: Spans::of(lost.collect()),
            slow: Spans::of(slow.collect()),
            of_links: Spans::of(of_links.collect()),
            shaky: Spans::of(shaky.collect()),
            disturbed,
            has_jumps: recorded.iter().any(|(_, _, kind)| *kind == Fault::ClockJump),
            of_node,
        }
    }

    /// Returns whether a node had a fault during a time range, or up to `grace` before it.
    #[must_use]
    pub(crate) fn disturbs(&self, node: &str, (from, to): (u64, u64), grace: u64) -> bool {
        self.disturbed.get(node).is_some_and(|spans| spans.meets(from, to, grace))
    }

    /// Like [`Faults::disturbs`], for all nodes.
    pub(super) fn disturbs_any_node(&self, (from, to): (u64, u64), grace: u64) -> bool {
        self.disturbed.values().any(|spans| spans.meets(from, to, grace))
    }

    /// Returns whether a node may have been unable to reach the owners at time `t`.
    pub(super) fn is_silenced(&self, node: &str, t: u64) -> bool {
        self.of_node.get(node).is_some_and(|faults| Spans::of(spans(faults, u64::MAX, Fault::silences)).meets(t, t, 0))
    }

    /// Returns the spans without a quorum.
    #[must_use]
    pub(crate) fn without_majority(&self) -> &Spans {
        &self.without_majority
    }

    /// Returns the spans in which any link or disk was slow.
    #[must_use]
    pub fn slow(&self) -> &Spans {
        &self.slow
    }

    /// Returns the spans in which links between nodes were broken or unresponsive.
    #[must_use]
    pub(crate) fn of_links(&self) -> &Spans {
        &self.of_links
    }

    /// Returns the spans in which links between running nodes were unreliable.
    #[must_use]
    pub(crate) fn shaky(&self) -> &Spans {
        &self.shaky
    }

    /// Whether any wall clock jumped.
    #[must_use]
    pub(crate) fn has_jumps(&self) -> bool {
        self.has_jumps
    }

    /// Returns a node's faults from time `t` onwards, in order.
    pub fn since(&self, node: &str, t: u64) -> impl Iterator<Item = RecordedFault> {
        let faults = self.of_node.get(node).map_or(&[][..], Vec::as_slice);
        faults[faults.partition_point(|recorded| recorded.t < t)..].iter().copied()
    }
}

/// Returns the span of each fault that `counts` selects.
fn spans(faults: &[RecordedFault], last: u64, counts: impl Fn(Fault) -> bool) -> Vec<Span> {
    let mut spans = Vec::new();
    let mut began: BTreeMap<Fault, u64> = BTreeMap::new();
    for RecordedFault { t, kind } in faults {
        let ended = kind.ends().iter().filter_map(|earlier| began.remove(earlier));
        spans.extend(ended.map(|from| Span { from, to: *t }));
        if kind.is_momentary() && counts(*kind) {
            spans.push(Span { from: *t, to: *t });
        } else if kind.ends().is_empty() && counts(*kind) {
            began.entry(*kind).or_insert(*t);
        }
    }
    spans.extend(began.into_values().map(|from| Span { from, to: last }));
    spans
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_extend_by_their_grace_period() {
        let recorded: Vec<_> = [(10, Fault::Kill), (20, Fault::Start), (40, Fault::ClockJump), (50, Fault::Delay), (60, Fault::Heal)]
            .map(|(t, kind)| (t, "n1".to_owned(), kind))
            .to_vec();
        let faults = Faults::of(&recorded, 100);
        let disturbs: Vec<bool> = [5, 15, 24, 30, 45, 55, 70].map(|t| faults.disturbs("n1", (t, t), 5)).to_vec();
        assert_eq!(disturbs, [false, true, true, false, false, true, false]);
        assert!(faults.slow().meets(58, 59, 0) && !faults.slow().meets(15, 16, 0) && faults.has_jumps());
        assert!(!faults.disturbs("n2", (0, 100), 0));
        assert_eq!([49, 55, 65, 66].map(|t| faults.shaky().since(t, 5)), [None, Some(50), Some(50), None]);
        let broken = Faults::of(&[(10, "n1".to_owned(), Fault::DropClients)], 100);
        assert!(broken.disturbs("n1", (0, 15), 0) && !broken.disturbs("n1", (16, 100), 5));
        assert_eq!(faults.since("n1", 45).map(|recorded| recorded.t).collect::<Vec<_>>(), [50, 60]);
    }
}
