//! All replicas of a shard have the same state at the same applied index.

use std::collections::HashMap;

use crate::tools::history::Violation;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event};

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut known: HashMap<(u16, u64), (&str, &str)> = HashMap::new();
    let mut found = Vec::new();
    for Entry { t, what, .. } in facts.entries {
        let Event::Replica { node, shard, applied_index, state_hash } = what else { continue };
        let (first, hash) = *known.entry((*shard, *applied_index)).or_insert((node, state_hash));
        if hash != state_hash {
            let text = format!("shard {shard} at index {applied_index} has hash {state_hash} on {node}, but {hash} on {first}");
            found.push(Violation::new("replicas agree", *t, text));
        }
    }
    found
}
