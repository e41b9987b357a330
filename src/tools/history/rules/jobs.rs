//! G3 and G10 for a job queue: a publish with `expires_at` creates at most one delivery, and none after its withdrawal.
//!
//! Only the first response of a job can therefore be `queued`. An attempt without a response may also have created a
//! delivery, which the outcome feed shows. A clock that is set back can make a passed time valid again, so a history
//! with a `clock_jump` is not checked.

use std::collections::HashMap;

use crate::tools::history::Violation;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event, JobResult};

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    if facts.faults.has_jumps() {
        return Vec::new();
    }
    let mut found = Vec::new();
    let mut latest: HashMap<(&str, &str), JobResult> = HashMap::new();
    for Entry { t, what, .. } in facts.entries {
        let Event::Job { user, id, result } = what else { continue };
        let earlier = latest.insert((user.as_str(), id.as_str()), *result);
        if let Some(earlier) = earlier.filter(|_| *result == JobResult::Queued) {
            let rule = if earlier == JobResult::Withdrawn { "G10" } else { "G3" };
            found.push(Violation::new(rule, *t, format!("the job {user}/{id} was queued after the result {earlier:?}")));
        }
    }
    for name in facts.names.iter().filter(|name| latest.contains_key(&(name.user, name.id))) {
        let mut keys = name.keys.iter().map(|key| facts.keys[*key].key);
        let Some(first) = keys.next() else { continue };
        if let Some(second) = keys.find(|key| key.window != first.window) {
            found.push(Violation::new("G3", facts.last, format!("one job created both {first} and {second}")).of(second));
        }
    }
    found
}
