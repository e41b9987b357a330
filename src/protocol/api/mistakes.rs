//! Rejects conditions and built-in views that are valid, but do not mean what they say:
//!
//! - An object has a key twice, and only the last value counts.
//! - A date or a number is written so that it [is misread](super::operands).
//!
//! The ledger has to keep reading what earlier releases stored, so only requests are checked. A mistake that the edited
//! campaign or webhook already has is a warning, so that its other fields can still be edited.

use serde_json::Value;

use super::fields::BodyError;
use super::operands::spelling_hint;
use crate::ledger::campaign::{Audience, CampaignSpec};
use crate::ledger::model::engagement::Payload;
use crate::ledger::targeting::condition::Condition;
use crate::protocol::kinds::{Fault, is_built_in};
use crate::util::json_text::{RepeatedKey, minified};

const COMBINE_TESTS: &str = r#"give each test its own object, as in {"$and":[{…},{…}]} if all must match, or "$or" if one is enough"#;
pub(super) const KEEP_ONE: &str = "remove or rename one of them";

struct Mistake {
    fault: Fault,
    /// The field that holds the whole condition or payload.
    part: String,
    /// The text that an edit must leave unchanged for this to be the same mistake.
    source: String,
}

/// Rejects a repeated key anywhere in the value of `field`.
pub(super) fn check_keys(field: &str, json: &str, hint: &str) -> Result<(), BodyError> {
    reject_new(Vec::from_iter(repeated_key(field, json, hint)), &[]).map(drop)
}

/// Rejects the mistakes in the condition of `field`.
pub(super) fn check_condition(field: &str, condition: &Condition) -> Result<(), BodyError> {
    check_edited_condition(field, condition, None).map(drop)
}

/// Rejects the mistakes that `stored` does not have, and returns the others as warnings.
pub(crate) fn check_edited_condition(field: &str, condition: &Condition, stored: Option<&Condition>) -> Result<Vec<Fault>, BodyError> {
    reject_new(in_condition(field, condition), &stored.map(|stored| in_condition(field, stored)).unwrap_or_default())
}

/// Like [`check_edited_condition`], for all conditions and built-in views of a campaign.
pub(crate) fn check_campaign(spec: &CampaignSpec, stored: Option<&CampaignSpec>) -> Result<Vec<Fault>, BodyError> {
    reject_new(in_campaign(spec), &stored.map(in_campaign).unwrap_or_default())
}

fn reject_new(mistakes: Vec<Mistake>, stored: &[Mistake]) -> Result<Vec<Fault>, BodyError> {
    let mut warnings = Vec::new();
    for Mistake { fault, part, source } in mistakes {
        if !stored.iter().any(|known| known.part == part && known.source == source) {
            return Err(BodyError::bad(fault.field, fault.must));
        }
        warnings.push(fault);
    }
    Ok(warnings)
}

fn in_campaign(spec: &CampaignSpec) -> Vec<Mistake> {
    let audience = if let Audience::Match(condition) = &spec.audience { Some(condition) } else { None };
    let conditions = [
        ("audience.match", audience),
        ("trigger.match", spec.options.trigger.as_ref().and_then(|trigger| trigger.condition.as_ref())),
        ("goal.match", spec.options.goal.as_ref().and_then(|goal| goal.condition.as_ref())),
        ("engagement.show_on", spec.engagement.show_on.as_ref()),
    ];
    let mut mistakes = Vec::from_iter(in_payload("engagement.payload", &spec.engagement.payload));
    for (field, condition) in conditions {
        mistakes.extend(condition.into_iter().flat_map(|condition| in_condition(field, condition)));
    }
    for (index, variant) in spec.options.variants.iter().enumerate() {
        mistakes.extend(variant.payload.as_ref().and_then(|payload| in_payload(&format!("variants[{index}].payload"), payload)));
    }
    mistakes
}

/// Checks a built-in view. Only the app knows what its own payloads mean.
fn in_payload(field: &str, payload: &Payload) -> Option<Mistake> {
    let json = str::from_utf8(&payload.0).ok()?;
    repeated_key(field, json, KEEP_ONE).filter(|_| serde_json::from_str(json).is_ok_and(|payload| is_built_in(&payload)))
}

fn in_condition(field: &str, condition: &Condition) -> Vec<Mistake> {
    let mut mistakes = Vec::from_iter(repeated_key(field, condition.text(), COMBINE_TESTS));
    collect_operands(field, field, &serde_json::from_str(condition.text()).unwrap_or_default(), &mut mistakes);
    mistakes
}

fn repeated_key(field: &str, json: &str, hint: &str) -> Option<Mistake> {
    let path = RepeatedKey::find(json)?.path();
    let must = format!("appears more than once, so only its last value counts; hint: {hint}");
    Some(Mistake { fault: Fault { field: format!("{field}{path}"), must }, part: field.to_owned(), source: minified(json) })
}

fn collect_operands(part: &str, path: &str, json: &Value, mistakes: &mut Vec<Mistake>) {
    for (key, value) in json.as_object().into_iter().flatten() {
        let path = format!("{path}.{key}");
        match (key.as_str(), value) {
            ("$gt" | "$gte" | "$lt" | "$lte", Value::String(operand)) => {
                let Some(hint) = spelling_hint(operand) else { continue };
                let must = format!("would misread {value}, and select the wrong values; hint: {hint}");
                mistakes.push(Mistake { fault: Fault { field: path, must }, part: part.to_owned(), source: operand.clone() });
            }
            ("$and" | "$or", Value::Array(items)) => {
                for (index, item) in items.iter().enumerate() {
                    collect_operands(part, &format!("{path}[{index}]"), item, mistakes);
                }
            }
            _ => collect_operands(part, &path, value, mistakes),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::model::ids::EngagementId;
    use crate::protocol::api::campaign;

    const REPEATED: &str = r#"{"seats": {"$gt": 5}, "seats": {"$lt": 50}}"#;
    const US_DATE: &str = r#"{"joined": {"$gte": "07/17/2025"}}"#;

    fn spec(name: &str, audience: &str, trigger: &str) -> CampaignSpec {
        let body = format!(
            r#"{{"name":"{name}","audience":{{"match":{audience}}},"trigger":{{"event":"paid","match":{trigger}}},"engagement":{{"payload":1}}}}"#
        );
        campaign::read(body.as_bytes(), &EngagementId::parse("ask").unwrap(), &[]).unwrap().0
    }

    #[test]
    fn stored_mistakes_do_not_block_an_edit() {
        let stored: CampaignSpec = postcard::from_bytes(&postcard::to_vec(&spec("Old", REPEATED, US_DATE)).unwrap()).unwrap();
        let warnings = check_campaign(&spec("New", &minified(REPEATED), US_DATE), Some(&stored)).unwrap();
        let fields: Vec<&str> = warnings.iter().map(|warning| warning.field.as_str()).collect();
        assert_eq!(fields, ["audience.match.seats", "trigger.match.joined.$gte"]);
        // The console drops the repeated key, and may rearrange the rules.
        let rearranged = spec("New", r#"{"seats":{"$lt":50}}"#, &format!(r#"{{"$and":[{US_DATE}]}}"#));
        assert_eq!(check_campaign(&rearranged, Some(&stored)).unwrap().len(), 1);
    }

    #[test]
    fn edit_cannot_add_or_change_a_mistake() {
        let stored = spec("Old", REPEATED, US_DATE);
        for (audience, trigger, field) in [
            (REPEATED.replace("$gt", "$gte"), US_DATE.to_owned(), "audience.match.seats"),
            (REPEATED.to_owned(), US_DATE.replace("17", "18"), "trigger.match.joined.$gte"),
            (US_DATE.to_owned(), US_DATE.to_owned(), "audience.match.joined.$gte"),
        ] {
            assert_eq!(check_campaign(&spec("Old", &audience, &trigger), Some(&stored)).unwrap_err().field(), Some(field));
        }
    }
}
