//! Formats campaigns as a table and as text.

use serde_json::{Map, Value};

use crate::cli::{escape, output};
use crate::client::{Campaign, CampaignGoal, CampaignStatus, CampaignTrigger, CampaignVariant, ResponseStorage};

/// The percentage of the response store's limit at which `list` prints a warning.
const STORAGE_WARNING_PERCENT: u64 = 80;
/// Longer conditions are shortened in the table.
const CONDITION_CHARS_MAX: usize = 48;

/// Formats the audience and the rollout percentage. A condition is shortened to `chars_max` characters.
fn audience(status: &CampaignStatus, chars_max: usize) -> String {
    let users = match &status.campaign.audience {
        Value::String(word) => word.clone(),
        other if other["match"].is_object() => shortened(other["match"].to_string(), chars_max),
        other => {
            let tags = other["tags"].as_object().cloned().unwrap_or_default();
            let any_of = |values: &Value| values.as_array().into_iter().flatten().filter_map(Value::as_str).collect::<Vec<_>>().join("|");
            tags.iter().map(|(key, values)| format!("{key}={}", any_of(values))).collect::<Vec<_>>().join(" ")
        }
    };
    match status.percent.as_ref().and_then(serde_json::Number::as_f64) {
        Some(percent) => format!("{percent}% of {users}"),
        None => users,
    }
}

fn shortened(text: String, chars_max: usize) -> String {
    if text.chars().count() <= chars_max { text } else { text.chars().take(chars_max - 1).chain(['…']).collect() }
}

fn trigger(trigger: &CampaignTrigger) -> String {
    let CampaignTrigger { event, count, delay, expires, other, .. } = trigger;
    let matching = trigger.condition.as_ref().map(|condition| format!(" matching {condition}")).unwrap_or_default();
    format!("trigger {event}{matching}, count {count}, delay {delay}, expires {expires}{}", other_fields(other))
}

fn goal(CampaignGoal { event, condition, within, other }: &CampaignGoal) -> String {
    let matching = condition.as_ref().map(|condition| format!(" matching {condition}")).unwrap_or_default();
    format!("goal {event}{matching}, within {within}{}", other_fields(other))
}

/// Formats the fields that the client does not know, to continue a line.
fn other_fields(fields: &Map<String, Value>) -> String {
    fields.iter().filter(|(_, value)| !value.is_null()).map(|(name, value)| format!(", {name} {value}")).collect::<Vec<_>>().concat()
}

fn variant(CampaignVariant { id, weight, control, .. }: &CampaignVariant) -> String {
    format!("variant {id}, weight {weight}{}", if *control { ", control" } else { "" })
}

pub(super) fn storage_warning(storage: ResponseStorage) -> Option<String> {
    let percent = storage.bytes.saturating_mul(100) / storage.max_bytes.max(1);
    let state = match percent {
        _ if storage.full => "full, so campaigns that collect responses are not offered to more users".to_owned(),
        STORAGE_WARNING_PERCENT.. => format!("{percent}% full"),
        _ => return None,
    };
    Some(format!("the response store is {state}; hint: export and delete old campaigns, or raise responses.max_bytes"))
}

pub(super) fn rows(all: &[CampaignStatus]) -> Vec<Vec<String>> {
    let head = ["CAMPAIGN", "STATE", "AUDIENCE", "OFFERED", "SHOWN", "COMPLETED", "OPEN", "RESPONSES", "TRIGGER", "NAME", "NOTE"]
        .map(str::to_owned)
        .to_vec();
    let row = |status: &CampaignStatus| {
        let campaign = &status.campaign;
        let totals = &campaign.totals;
        let counts = [totals.offered, totals.shown, totals.completed, totals.open].map(|count| count.to_string());
        let responses = status.responses.map_or_else(|| "-".to_owned(), |count| count.to_string());
        let ending = status.deleted_at.map(|_| "deleted").or(status.archived_at.map(|_| "archived"));
        let note = ending.map(str::to_owned).or_else(|| status.blocked_by.as_ref().map(|cause| format!("blocked by {cause}")));
        let event = status.trigger.as_ref().map(|trigger| trigger.event.clone());
        let labels = [event, status.name.clone()].map(|label| label.unwrap_or_else(|| "-".to_owned()));
        let first = [campaign.id.clone(), campaign.state.clone(), audience(status, CONDITION_CHARS_MAX)];
        first.into_iter().chain(counts).chain([responses]).chain(labels).chain(note).map(|cell| escape::line(&cell)).collect()
    };
    std::iter::once(head).chain(all.iter().map(row)).collect()
}

pub(super) fn sentences(status: &CampaignStatus) -> String {
    let campaign = &status.campaign;
    let Campaign { id, state, revision, totals, .. } = campaign;
    let ended_by = campaign.ended_by.as_ref().map(|by| format!(" by {by}")).unwrap_or_default();
    let steps: Vec<String> = totals.steps.iter().map(ToString::to_string).collect();
    let mut lines = vec![format!("{id}: {state}{ended_by}, revision {revision}, for {}", audience(status, usize::MAX))];
    lines.extend(status.name.as_ref().map(|name| format!("name {name}")));
    lines.extend(status.trigger.as_ref().map(trigger));
    lines.extend(status.variants.iter().map(variant));
    lines.extend(status.goal.as_ref().map(goal));
    for (label, names) in [("record", &status.record), ("remember", &status.remember), ("personalize", &status.personalize)] {
        lines.extend((!names.is_empty()).then(|| format!("{label} {}", names.join(", "))));
    }
    lines.extend(status.other.iter().filter(|(_, value)| value.get() != "null").map(|(name, value)| format!("{name} {value}")));
    lines.push(format!(
        "offered {}, shown {}, steps {}, completed {}, dismissed {}",
        totals.offered,
        totals.shown,
        steps.join("/"),
        totals.completed,
        totals.dismissed
    ));
    lines.push(format!(
        "waiting {}, open {}, expired {}, withdrawn {}, dropped {}",
        totals.waiting, totals.open, totals.expired, totals.withdrawn, totals.dropped
    ));
    let missing: Vec<String> = status.missing.iter().map(ToString::to_string).collect();
    lines.extend((!missing.is_empty()).then(|| format!("missing targets {}", missing.join("/"))));
    lines.extend(status.responses.map(|count| format!("responses {count}")));
    lines.extend(status.blocked_by.as_ref().map(|cause| {
        format!("blocked by {cause}: not offered to more {}", if cause.starts_with("visitor_") { "visitors" } else { "users" })
    }));
    lines.extend(
        status.held_by_cap.map(|count| format!("the global cap holds it back for about {}", output::count(count, "connected user"))),
    );
    lines.extend(status.winner.as_ref().map(|winner| format!("winner {winner}")));
    lines.extend(status.archived_at.map(|at| format!("archived at {}", output::time(at))));
    lines.extend(status.deleted_at.map(|at| format!("deleted at {}", output::time(at))));
    lines.iter().map(|line| escape::line(line)).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cli::campaign::changes::changes;
    use crate::client::CampaignTotals;

    /// Parses the response of a node that has the settings `cap` and `trigger.cap`.
    fn newer_status(cap: u64) -> CampaignStatus {
        let response = json!({
            "id": "nps", "state": "running", "revision": cap, "audience": "everyone", "created_at": 1, "responses": cap,
            "totals": CampaignTotals::default(), "dry_run": true, "cap": cap, "unset": null,
            "trigger": {"event": "export", "count": 1, "delay": "0s", "expires": "1h", "cap": cap},
        });
        serde_json::from_str(&response.to_string()).unwrap()
    }

    #[test]
    fn unknown_settings_are_shown_and_compared() {
        let (before, after) = (newer_status(1), newer_status(2));
        let text = sentences(&after);
        assert!(text.contains("expires 1h, cap 2\ncap 2\noffered 0"), "{text}");

        let printed: Value = serde_json::from_str(&serde_json::to_string(&after).unwrap()).unwrap();
        assert_eq!([&printed["cap"], &printed["trigger"]["cap"]].map(Value::as_u64), [Some(2); 2]);

        assert_eq!(after.settings().keys().collect::<Vec<_>>(), ["audience", "cap", "trigger", "unset"]);
        let changed = changes(&json!(before.settings()), &json!(after.settings()));
        assert_eq!(changed.iter().map(ToString::to_string).collect::<Vec<_>>(), ["cap: 1 -> 2", "trigger.cap: 1 -> 2"]);
    }

    #[test]
    fn storage_warning_starts_at_80_percent() {
        let warning =
            |bytes: u64| storage_warning(serde_json::from_value(json!({"bytes": bytes, "max_bytes": 100, "full": bytes >= 100})).unwrap());
        assert_eq!(warning(79), None);
        assert!(warning(80).unwrap().contains("80% full") && warning(100).unwrap().contains("not offered"));
    }
}
