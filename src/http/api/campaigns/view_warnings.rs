//! Warns about the parts of a built-in view that cannot work: questions and pages that nobody reaches, buttons and
//! checklist items that cannot open their campaign, and options that harm a checklist.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::interfaces::ReadError;
use crate::ledger::campaign::registry::CatalogScope;
use crate::ledger::campaign::{Audience, CampaignSpec};
use crate::ledger::model::engagement::Payload;
use crate::ledger::responses::questions::Question;
use crate::protocol::kinds::{self, Fault};
use crate::services::campaigns::Campaigns;

pub(super) async fn view_warnings(campaigns: &Campaigns, spec: &CampaignSpec) -> Result<Vec<Fault>, ReadError> {
    let mut faults = checklist_warnings(spec);
    faults.extend(payloads_of(spec).flat_map(|(path, payload)| unreachable_warnings(&path, payload)));
    faults.extend(payloads_of(spec).flat_map(|(path, payload)| unopenable_warnings(&path, payload)));
    let requests = requests_of(spec);
    if requests.is_empty() {
        return Ok(faults);
    }
    let stored = campaigns.definitions(CatalogScope::Unarchived).await?;
    let others = || stored.iter().map(|view| &view.campaign).filter(|campaign| !campaign.is_withdrawn()).map(|campaign| campaign.spec());
    for (field, id) in requests {
        let must = match std::iter::once(spec).chain(others()).find(|known| known.engagement.id.as_str() == id) {
            None => format!("names the campaign `{id}`, which does not exist or has ended, so it opens nothing; hint: check the ID"),
            Some(known) if known.options.on_request.is_none() => {
                format!("names the campaign `{id}`, which users cannot request, so it opens nothing; hint: set its `on_request`")
            }
            Some(known) if !std::ptr::eq(known, spec) && !includes_audience(known, spec) => format!(
                "names the campaign `{id}`, whose audience may be narrower than this one, so it opens nothing for the other users; \
                 hint: give both campaigns the same audience"
            ),
            Some(_) => continue,
        };
        faults.push(Fault { field, must });
    }
    Ok(faults)
}

/// Returns whether everyone in the audience of `inner` is certainly in that of `outer`.
fn includes_audience(outer: &CampaignSpec, inner: &CampaignSpec) -> bool {
    let includes_users = match (&outer.audience, &inner.audience) {
        (Audience::Everyone, _) => true,
        (Audience::Tags(outer), Audience::Tags(inner)) => {
            outer.iter().all(|(key, values)| inner.get(key).is_some_and(|own| own.is_subset(values)))
        }
        (Audience::Match(outer), Audience::Match(inner)) => {
            let rules = |text: &str| required_rules(serde_json::from_str(text).unwrap_or_default());
            let inner = rules(inner.text());
            rules(outer.text()).iter().all(|rule| inner.contains(rule))
        }
        _ => false,
    };
    includes_users && (outer.options.is_for_visitors || !inner.options.is_for_visitors)
}

/// Returns the rules of a condition that must all hold.
fn required_rules(condition: Value) -> Vec<(String, Value)> {
    let Value::Object(rules) = condition else { return Vec::new() };
    let flatten = |rule: (String, Value)| match rule {
        (key, Value::Array(parts)) if key == "$and" => parts.into_iter().flat_map(required_rules).collect(),
        rule => vec![rule],
    };
    rules.into_iter().flat_map(flatten).collect()
}

fn unopenable_warnings(path: &str, payload: &Payload) -> Vec<Fault> {
    let payload: Value = serde_json::from_slice(&payload.0).unwrap_or_default();
    let faults = if payload["kind"] == "tour" { kinds::unopenable(&payload) } else { Vec::new() };
    faults.into_iter().map(|fault| Fault { field: format!("{path}.{}", fault.field), ..fault }).collect()
}

/// Returns each payload with the path of the engagement or variant that has it.
pub(super) fn payloads_of(spec: &CampaignSpec) -> impl Iterator<Item = (String, &Payload)> {
    let variants = spec.options.variants.iter().enumerate();
    let variants = variants.filter_map(|(index, variant)| Some((format!("variants[{index}]"), variant.payload.as_ref()?)));
    std::iter::once(("engagement".to_owned(), &spec.engagement.payload)).chain(variants)
}

/// Returns a warning for each question of a survey that no answers lead to. Branches only lead forwards.
fn unreachable_warnings(path: &str, payload: &Payload) -> Vec<Fault> {
    let survey: Value = serde_json::from_slice(&payload.0).unwrap_or_default();
    let questions = Question::all_of(payload);
    let mut reached = BTreeSet::new();
    let mut faults = Vec::new();
    for (index, question) in questions.iter().enumerate() {
        if index > 0 && !reached.contains(question.id.as_str()) {
            let must = "is never asked, because every branch skips it; hint: change the `next` of an earlier question".to_owned();
            faults.push(Fault { field: format!("{path}.payload.questions[{index}]"), must });
            continue;
        }
        let fields = &survey["questions"][index];
        let can_be_skipped = fields["optional"] == true || fields["min"] == 0 || fields["type"] == "info";
        let next = questions.get(index + 1).map(|next| next.id.as_str());
        reached.extend(question.possible_targets(can_be_skipped).filter_map(|target| target.or(next)));
    }
    faults
}

/// Returns the path and the campaign ID of each `request` in the campaign's payloads.
fn requests_of(spec: &CampaignSpec) -> Vec<(String, String)> {
    let mut requests = Vec::new();
    for (path, payload) in payloads_of(spec) {
        let payload: Value = serde_json::from_slice(&payload.0).unwrap_or_default();
        requests.extend(kinds::requests(&payload).into_iter().map(|(field, id)| (format!("{path}.{field}"), id.to_owned())));
    }
    requests
}

/// A checklist stays open for many page views, unlike the other built-in views.
fn checklist_warnings(spec: &CampaignSpec) -> Vec<Fault> {
    let engagement = &spec.engagement;
    let payload: Value = serde_json::from_slice(&engagement.payload.0).unwrap_or_default();
    if kinds::checklist_items(&payload).is_empty() {
        return Vec::new();
    }
    let warnings = [
        (engagement.group.is_some(), "group", "makes the group's other campaigns wait for as long as the checklist is on screen"),
        (engagement.max_offers > 0, "max_offers", "can end the checklist early, because every page load counts as an offer"),
    ];
    let fault = |name: &str, must: &str| Fault { field: format!("engagement.{name}"), must: format!("{must}; hint: omit it") };
    warnings.into_iter().filter(|(is_set, ..)| *is_set).map(|(_, name, must)| fault(name, must)).collect()
}
