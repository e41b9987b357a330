//! Formats campaigns for the terminal: a table of many campaigns, and the details of one.

use serde_json::{Map, Number, Value};

use crate::cli::{escape, output};
use crate::client::{CampaignGoal, CampaignStatus, CampaignTrigger, CampaignVariant, ResponseStorage};

/// The percentage of the response store's limit at which `list` prints a warning.
const STORAGE_WARNING_PERCENT: u64 = 80;
/// Longer conditions are shortened in the table.
const CONDITION_CHARS_MAX: usize = 48;
/// The table's header, in the order of the cells in [`table_row`].
const COLUMNS: [&str; 11] =
    ["CAMPAIGN", "STATE", "AUDIENCE", "OFFERED", "SHOWN", "COMPLETED", "OPEN", "RESPONSES", "TRIGGER", "NAME", "NOTE"];
const EMPTY_CELL: &str = "-";

/// Returns the header, followed by one row per campaign.
pub(super) fn table_rows(campaigns: &[CampaignStatus]) -> Vec<Vec<String>> {
    let header = COLUMNS.map(str::to_owned).to_vec();
    let mut rows = vec![header];
    rows.extend(campaigns.iter().map(table_row));
    rows
}

fn table_row(status: &CampaignStatus) -> Vec<String> {
    let campaign = &status.campaign;
    let mut cells = vec![
        campaign.id.clone(),
        campaign.state.clone(),
        format_audience(status, CONDITION_CHARS_MAX),
        campaign.totals.offered.to_string(),
        campaign.totals.shown.to_string(),
        campaign.totals.completed.to_string(),
        campaign.totals.open.to_string(),
        optional_cell(status.responses),
        optional_cell(status.trigger.as_ref().map(|trigger| &trigger.event)),
        optional_cell(status.name.as_ref()),
    ];
    if let Some(note) = table_note(status) {
        cells.push(note);
    }
    cells.iter().map(|cell| escape::line(cell)).collect()
}

fn optional_cell(value: Option<impl ToString>) -> String {
    match value {
        Some(value) => value.to_string(),
        None => EMPTY_CELL.to_owned(),
    }
}

fn table_note(status: &CampaignStatus) -> Option<String> {
    if status.deleted_at.is_some() {
        Some("deleted".to_owned())
    } else if status.archived_at.is_some() {
        Some("archived".to_owned())
    } else {
        status.blocked_by.as_ref().map(|cause| format!("blocked by {cause}"))
    }
}

/// Describes one campaign in several lines: a headline, the settings, the counts, and the current state.
pub(super) fn details(status: &CampaignStatus) -> String {
    let mut lines = vec![headline(status)];
    lines.extend(setting_lines(status));
    lines.extend(count_lines(status));
    lines.extend(state_lines(status));
    let escaped: Vec<String> = lines.iter().map(|line| escape::line(line)).collect();
    escaped.join("\n")
}

fn headline(status: &CampaignStatus) -> String {
    let campaign = &status.campaign;
    let state = match &campaign.ended_by {
        Some(ended_by) => format!("{} by {ended_by}", campaign.state),
        None => campaign.state.clone(),
    };
    let audience = format_audience(status, usize::MAX);
    format!("{}: {state}, revision {}, for {audience}", campaign.id, campaign.revision)
}

fn setting_lines(status: &CampaignStatus) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(name) = &status.name {
        lines.push(format!("name {name}"));
    }
    if let Some(trigger) = &status.trigger {
        lines.push(format_trigger(trigger));
    }
    for variant in &status.variants {
        lines.push(format_variant(variant));
    }
    if let Some(goal) = &status.goal {
        lines.push(format_goal(goal));
    }
    for (setting, names) in [("record", &status.record), ("remember", &status.remember), ("personalize", &status.personalize)] {
        if !names.is_empty() {
            lines.push(format!("{setting} {}", names.join(", ")));
        }
    }
    // A newer node can return settings that this client does not know.
    for (setting, json) in &status.other {
        if json.get() != "null" {
            lines.push(format!("{setting} {json}"));
        }
    }
    lines
}

fn count_lines(status: &CampaignStatus) -> Vec<String> {
    let totals = &status.campaign.totals;
    let steps = join_with_slashes(&totals.steps);
    let mut lines = vec![
        format!(
            "offered {}, shown {}, steps {steps}, completed {}, dismissed {}",
            totals.offered, totals.shown, totals.completed, totals.dismissed
        ),
        format!(
            "waiting {}, open {}, expired {}, withdrawn {}, dropped {}",
            totals.waiting, totals.open, totals.expired, totals.withdrawn, totals.dropped
        ),
    ];
    if !status.missing.is_empty() {
        lines.push(format!("missing targets {}", join_with_slashes(&status.missing)));
    }
    if let Some(count) = status.responses {
        lines.push(format!("responses {count}"));
    }
    lines
}

fn state_lines(status: &CampaignStatus) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(cause) = &status.blocked_by {
        let affected = if cause.starts_with("visitor_") { "visitors" } else { "users" };
        lines.push(format!("blocked by {cause}: not offered to more {affected}"));
    }
    if let Some(count) = status.held_by_cap {
        lines.push(format!("the global cap holds it back for about {}", output::count(count, "connected user")));
    }
    if let Some(winner) = &status.winner {
        lines.push(format!("winner {winner}"));
    }
    if let Some(at) = status.archived_at {
        lines.push(format!("archived at {}", output::time(at)));
    }
    if let Some(at) = status.deleted_at {
        lines.push(format!("deleted at {}", output::time(at)));
    }
    lines
}

/// Returns a warning if the response store is full or nearly full.
pub(super) fn storage_warning(storage: ResponseStorage) -> Option<String> {
    let percent = storage.bytes.saturating_mul(100) / storage.max_bytes.max(1);
    let state = if storage.full {
        "full, so campaigns that collect responses are not offered to more users".to_owned()
    } else if percent >= STORAGE_WARNING_PERCENT {
        format!("{percent}% full")
    } else {
        return None;
    };
    Some(format!("the response store is {state}; hint: export and delete old campaigns, or raise responses.max_bytes"))
}

/// Formats the audience and the rollout percentage, as in `10% of everyone`.
fn format_audience(status: &CampaignStatus, condition_chars_max: usize) -> String {
    let audience = &status.campaign.audience;
    let users = if let Some(keyword) = audience.as_str() {
        keyword.to_owned()
    } else if audience["match"].is_object() {
        shorten(audience["match"].to_string(), condition_chars_max)
    } else {
        format_tags(&audience["tags"])
    };
    match status.percent.as_ref().and_then(Number::as_f64) {
        Some(percent) => format!("{percent}% of {users}"),
        None => users,
    }
}

/// Formats each tag with its accepted values, as in `plan=pro|team region=eu`.
fn format_tags(tags: &Value) -> String {
    let Some(tags) = tags.as_object() else { return String::new() };
    let mut formatted = Vec::new();
    for (name, values) in tags {
        let values: Vec<&str> = values.as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        formatted.push(format!("{name}={}", values.join("|")));
    }
    formatted.join(" ")
}

fn format_trigger(trigger: &CampaignTrigger) -> String {
    let CampaignTrigger { event, condition, count, delay, expires, other, .. } = trigger;
    let matching = condition.as_ref().map(|condition| format!(" matching {condition}")).unwrap_or_default();
    format!("trigger {event}{matching}, count {count}, delay {delay}, expires {expires}{}", format_unknown_fields(other))
}

fn format_goal(goal: &CampaignGoal) -> String {
    let CampaignGoal { event, condition, within, other } = goal;
    let matching = condition.as_ref().map(|condition| format!(" matching {condition}")).unwrap_or_default();
    format!("goal {event}{matching}, within {within}{}", format_unknown_fields(other))
}

fn format_variant(variant: &CampaignVariant) -> String {
    let control = if variant.control { ", control" } else { "" };
    format!("variant {}, weight {}{control}", variant.id, variant.weight)
}

/// Formats the fields that this client does not know. Each starts with a comma, so that the result continues a line.
fn format_unknown_fields(fields: &Map<String, Value>) -> String {
    let set_fields = fields.iter().filter(|(_, value)| !value.is_null());
    let formatted: Vec<String> = set_fields.map(|(name, value)| format!(", {name} {value}")).collect();
    formatted.concat()
}

fn join_with_slashes(counts: &[impl ToString]) -> String {
    let counts: Vec<String> = counts.iter().map(ToString::to_string).collect();
    counts.join("/")
}

/// Limits the text to `chars_max` characters, including an ellipsis.
fn shorten(text: String, chars_max: usize) -> String {
    if text.chars().count() <= chars_max {
        return text;
    }
    let start: String = text.chars().take(chars_max - 1).collect();
    format!("{start}…")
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
        let text = details(&after);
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
