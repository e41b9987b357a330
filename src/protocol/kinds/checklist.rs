//! Validates checklists. A checklist has one step, and its ticks are the data of acks for step 0.

use std::collections::BTreeSet;

use serde_json::Value;

use super::BuiltInView;
use super::object::{Faults, Flag, Length, PayloadObject};
use crate::ledger::model::engagement::CHECKLIST_KIND;

pub(super) const FIELDS: &[&str] =
    &["kind", "title", "text", "lang", "where", "except", "delay", "closable", "side", "items", "thanks", "theme", "format"];
const ITEM_FIELDS: &[&str] = &["id", "text", "href", "request", "event", "done"];

pub(super) fn read(checklist: &PayloadObject<'_>, link_schemes: &[String], faults: &mut Faults) -> BuiltInView {
    checklist.check_common(faults);
    checklist.is("closable", Flag::On, faults);
    checklist.word("side", &["left", "right"], faults);
    checklist.texts("thanks", Length::Text, faults);
    checklist.require(&["items"], faults);
    let mut ids = BTreeSet::new();
    for (path, item) in checklist.list("items", 1..=10, faults) {
        let Some(item) = PayloadObject::read(item, &path, ITEM_FIELDS, faults) else { continue };
        item.require(&["id", "text"], faults);
        if item.id(faults).is_some_and(|id| !ids.insert(id)) {
            item.reject("id", "duplicates the ID of an earlier item", faults);
        }
        item.texts("text", Length::Title, faults);
        item.href(link_schemes, faults);
        item.request(faults);
        item.event(faults);
        if item.string("done", faults).is_some_and(|done| !is_done_value(done)) {
            item.reject("done", "must be one placeholder; hint: \"{{has_team}}\", with `has_team` in `personalize`", faults);
        }
    }
    BuiltInView::steps(1)
}

/// A direct publish has no placeholders, so its publisher supplies the result.
fn is_done_value(done: &str) -> bool {
    let name = done.strip_prefix("{{").and_then(|rest| rest.strip_suffix("}}"));
    matches!(done, "true" | "false") || name.is_some_and(|name| !name.trim().is_empty() && !name.contains(['{', '}']))
}

/// Returns the items of a checklist, and nothing for any other payload.
pub(crate) fn checklist_items(payload: &Value) -> &[Value] {
    payload["items"].as_array().filter(|_| payload["kind"] == CHECKLIST_KIND).map_or(&[][..], Vec::as_slice)
}
