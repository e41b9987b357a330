//! A copy that follows the feed of changed responses equals the stored responses.
//!
//! The rule applies the feed's lines in order. At each `stored` entry, the copy must have exactly those rows of that
//! campaign, each as often as the export has it.

use std::collections::{BTreeMap, HashMap};

use serde_json::Value;

use crate::tools::history::Violation;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event};

#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    // The campaign and the response, by the feed's key.
    let mut rows: BTreeMap<&str, (&str, &Value)> = BTreeMap::new();
    let mut found = Vec::new();
    for Entry { t, what, .. } in facts.entries {
        match what {
            Event::CopyPut { row, campaign, response } => {
                rows.insert(row.as_str(), (campaign.as_str(), response));
            }
            Event::CopyDelete { row } => {
                rows.remove(row.as_str());
            }
            Event::Stored { campaign, responses } => {
                let copied: Vec<&Value> = rows.values().filter(|(id, _)| *id == campaign.as_str()).map(|(_, response)| *response).collect();
                let describe = |text| Violation::new("copy", *t, format!("the copy of campaign {campaign} {text}"));
                found.extend(differences(&copied, responses).into_iter().map(describe));
            }
            _ => {}
        }
    }
    found
}

fn differences(copied: &[&Value], stored: &[Value]) -> Vec<String> {
    let mut unmatched: HashMap<&Value, usize> = HashMap::new();
    for response in stored {
        *unmatched.entry(response).or_default() += 1;
    }
    let mut texts = Vec::new();
    for &response in copied {
        match unmatched.get_mut(response) {
            Some(count) if *count > 0 => *count -= 1,
            _ => texts.push(format!("has a row that is not stored: {response}")),
        }
    }
    let missing = stored.iter().filter(|response| unmatched[*response] > 0);
    texts.extend(missing.map(|response| format!("lacks {response}")));
    texts
}
