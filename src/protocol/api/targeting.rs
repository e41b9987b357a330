//! Parses the targeting fields of a campaign, attribute changes and events.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde_json::value::RawValue;
use serde_json::{Map, Value};

use super::fields::{BodyError, Fields, text_of};
use super::mistakes;
use crate::ledger::campaign::options::ROLLOUT_ALL;
use crate::ledger::campaign::{Audience, CampaignSpec};
use crate::ledger::model::ids::{EventId, EventName};
use crate::ledger::model::time::Millis;
use crate::ledger::targeting::attributes::{AttributePatch, Attributes, AttributesError, NAME_MAX_BYTES, is_name};
use crate::ledger::targeting::condition::{CONDITION_MAX_BYTES, Condition, ConditionError, stray_space_warning};
use crate::ledger::targeting::recorded::EVENT_PREFIX;
use crate::ledger::targeting::trigger::{Event, Trigger};
use crate::protocol::duration::DAY;
use crate::protocol::json::well_formed;
use crate::protocol::kinds::Fault;

/// Maximum size of the properties of an event from a publisher.
pub(crate) const PROPERTIES_MAX_BYTES: usize = 32 * 1024;
const NAME_MAX_CHARS: usize = 200;
const RECORDED_MAX: usize = 16;
const COUNT: RangeInclusive<i64> = 1..=1_000;
const DELAY: RangeInclusive<Millis> = Millis(0)..=Millis(30 * DAY);
const EXPIRES: RangeInclusive<Millis> = Millis(1_000)..=Millis(30 * DAY);
const EXPIRES_DEFAULT: Millis = Millis(3_600_000);

pub(super) fn display_name(fields: &Fields<'_>) -> Result<Option<String>, BodyError> {
    let name = fields.text("name")?;
    if name.as_ref().is_some_and(|name| name.trim().is_empty() || name.chars().count() > NAME_MAX_CHARS || name.contains(char::is_control))
    {
        return Err(BodyError::bad("name", format!("must have 1 to {NAME_MAX_CHARS} characters and no control characters")));
    }
    Ok(name.map(String::from))
}

pub(super) fn recorded(fields: &Fields<'_>) -> Result<Vec<String>, BodyError> {
    let attribute = |(index, name): (usize, &RawValue)| {
        let must = || BodyError::bad(format!("record[{index}]"), format!("must be an attribute name of 1 to {NAME_MAX_BYTES} bytes"));
        text_of(name).filter(|name| is_name(name)).map(String::from).ok_or_else(must)
    };
    fields.list("record", RECORDED_MAX)?.into_iter().flatten().enumerate().map(attribute).collect()
}

pub(super) fn rollout(percent: &RawValue) -> Result<u16, BodyError> {
    let hundredths = serde_json::from_str::<f64>(percent.get()).ok().map(|percent| percent * 100.0);
    let is_valid = |hundredths: &f64| (0.0..=f64::from(ROLLOUT_ALL)).contains(hundredths) && (hundredths - hundredths.round()).abs() < 1e-6;
    let share = hundredths.filter(is_valid).map(|hundredths| hundredths.round() as u16);
    share.ok_or_else(|| BodyError::bad("percent", "must be a number from 0 to 100 with at most two decimals"))
}

pub(super) fn trigger(trigger: &RawValue) -> Result<Trigger, BodyError> {
    let fields = Fields::read(trigger.get().as_bytes(), &["event", "match", "count", "delay", "expires"])?;
    Ok(Trigger {
        event: fields.id("event", EventName::parse)?,
        condition: fields.value("match").map(condition).transpose()?,
        count: fields.integer("count", COUNT)?.map_or(1, |count| count as u32),
        delay: fields.duration("delay", DELAY)?.unwrap_or_default(),
        expires: fields.duration("expires", EXPIRES)?.unwrap_or(EXPIRES_DEFAULT),
        waits_for_visit: fields.value("expires").is_none(),
    })
}

/// Parses the value of a `match` field.
pub(super) fn condition(condition: &RawValue) -> Result<Condition, BodyError> {
    condition_field("match", condition, CONDITION_MAX_BYTES, Condition::parse)
}

/// Like [`condition`], and also accepts `$campaign`.
pub(super) fn audience_condition(condition: &RawValue) -> Result<Condition, BodyError> {
    condition_field("match", condition, CONDITION_MAX_BYTES, Condition::parse_audience)
}

/// Parses the `match` parameter of a query.
pub(crate) fn condition_parameter(text: &str) -> Result<Condition, BodyError> {
    let must = |error| format!(r#"must be JSON, such as {{"plan":"pro"}}: {error}; hint: percent-encode it in the URL"#);
    let condition = serde_json::from_str(text).map_err(|error: serde_json::Error| BodyError::bad("match", must(error)))?;
    let condition = condition_field("match", condition, CONDITION_MAX_BYTES, Condition::parse_filter)?;
    mistakes::check_condition("match", &condition)?;
    Ok(condition)
}

/// Parses the condition in the field `name`. The caller checks it for [`mistakes`], which an edit may keep.
pub(super) fn condition_field(
    name: &str,
    condition: &RawValue,
    max_bytes: usize,
    parse: fn(&str) -> Result<Condition, ConditionError>,
) -> Result<Condition, BodyError> {
    if condition.get().len() > max_bytes {
        return Err(BodyError::TooLarge { field: name.to_owned(), must: format!("must not exceed {max_bytes} bytes") });
    }
    parse(condition.get()).map_err(|error| BodyError::bad(format!("{name}{}", error.path), error.must))
}

/// Returns warnings for a campaign's audience, trigger, goal, device condition and recorded attributes.
pub(super) fn warnings(spec: &CampaignSpec) -> Vec<Fault> {
    let mut warnings = audience_warnings(&spec.audience);
    if matches!(&spec.audience, Audience::Match(condition) if condition.followed().iter().any(|(id, _)| **id == spec.engagement.id)) {
        let must = "tests the campaign itself, so an offer can remove its user from the audience; hint: use `window` to limit repeats";
        warnings.push(Fault { field: "audience.match".to_owned(), must: must.to_owned() });
    }
    if let Some(trigger) = &spec.options.trigger {
        warnings.extend(space_warning("trigger.event".to_owned(), trigger.event.as_str()));
        warnings.extend(trigger.condition.iter().flat_map(|condition| condition_warnings("trigger.match", condition)));
    } else {
        warnings.extend(missing_trigger_warning("record", &spec.options.record, "it is never recorded"));
        warnings.extend(missing_trigger_warning("personalize", &spec.options.personalize, "its placeholder is never filled"));
    }
    if let Some(goal) = &spec.options.goal {
        warnings.extend(space_warning("goal.event".to_owned(), goal.event.as_str()));
        warnings.extend(goal.condition.iter().flat_map(|condition| condition_warnings("goal.match", condition)));
    }
    warnings.extend(spec.engagement.show_on.iter().flat_map(|condition| condition_warnings("engagement.show_on", condition)));
    warnings.extend(spec.options.record.iter().enumerate().filter_map(|(index, name)| space_warning(format!("record[{index}]"), name)));
    warnings
}

/// Warns about the first of a field's `names` that needs a trigger.
fn missing_trigger_warning(field: &str, names: &[String], effect: &str) -> Option<Fault> {
    let index = names.iter().position(|name| name.starts_with(EVENT_PREFIX))?;
    let must = format!("names a property of the triggering event, but the campaign has no `trigger`, so {effect}");
    Some(Fault { field: format!("{field}[{index}]"), must })
}

fn condition_warnings(field: &str, condition: &Condition) -> Vec<Fault> {
    condition.warnings().into_iter().map(|warning| Fault { field: format!("{field}{}", warning.path), must: warning.must }).collect()
}

fn space_warning(field: String, text: &str) -> Option<Fault> {
    stray_space_warning(text).map(|must| Fault { field, must })
}

/// Returns warnings for a valid audience that probably does not select the intended users.
pub(super) fn audience_warnings(audience: &Audience) -> Vec<Fault> {
    match audience {
        Audience::Tags(tags) => {
            let spaces = tags.iter().filter_map(|(key, values)| {
                std::iter::once(key).chain(values).find_map(|text| space_warning(format!("audience.tags.{key}"), text))
            });
            comparison_warnings(tags).chain(spaces).collect()
        }
        Audience::Match(condition) if condition.is_empty() => {
            let must = r#"has no rules, so it matches every user; hint: add a rule, or use "audience":"everyone""#;
            vec![Fault { field: "audience.match".to_owned(), must: must.to_owned() }]
        }
        Audience::Match(condition) => condition_warnings("audience.match", condition),
        Audience::Everyone | Audience::Listed => Vec::new(),
    }
}

/// Returns a warning for each tag of an audience that has a value such as `>5`.
fn comparison_warnings(tags: &BTreeMap<String, BTreeSet<String>>) -> impl Iterator<Item = Fault> {
    let is_comparison = |value: &&String| ["<", ">", "=", "!=", "≤", "≥", "≠"].iter().any(|sign| value.trim_start().starts_with(sign));
    tags.iter().filter_map(move |(key, values)| {
        let must = format!(
            r#"matches only the exact text {}, because tags do not compare; hint: use a condition, such as "audience":{{"match":{{{}:{{"$gt":5}}}}}}"#,
            Value::from(values.iter().find(is_comparison)?.as_str()),
            Value::from(key.as_str()),
        );
        Some(Fault { field: format!("audience.tags.{key}"), must })
    })
}

/// Parses a change of a user's attributes.
///
/// # Errors
/// [`BodyError`], which names the attribute if one is at fault.
pub(crate) fn attribute_patch(body: &[u8]) -> Result<AttributePatch, BodyError> {
    attribute_patch_of(serde_json::from_slice(body).map_err(|error| not_json(&error))?)
}

/// Like [`attribute_patch`], for a value in a body that has been parsed.
pub(super) fn attribute_patch_of(raw: &RawValue) -> Result<AttributePatch, BodyError> {
    let json: Value = serde_json::from_str(&well_formed(raw.get())).map_err(|error| not_json(&error))?;
    let object = json.as_object().ok_or_else(|| BodyError::Malformed("the body must be a JSON object".to_owned()))?;
    AttributePatch::from_json(object).map_err(BodyError::from)
}

fn not_json(error: &serde_json::Error) -> BodyError {
    BodyError::Malformed(format!("the body is not JSON: {error}"))
}

impl From<AttributesError> for BodyError {
    fn from(error: AttributesError) -> BodyError {
        let must = error.requirement();
        match error {
            AttributesError::Name => BodyError::bad("attributes", must),
            AttributesError::Value(name) => BodyError::bad(name, must),
            AttributesError::TooLarge => BodyError::TooLarge { field: "attributes".to_owned(), must },
        }
    }
}

/// The requirement for an event's `age_ms`.
pub(crate) const AGE_RULE: &str = "must be the number of milliseconds since the event happened, at least 0";

/// Parses an event's optional `age_ms`. Timers may give it a fraction.
pub(crate) fn age(age_ms: Option<&RawValue>) -> Option<Millis> {
    let age_ms: f64 = age_ms.map_or(Some(0.0), |raw| serde_json::from_str(raw.get()).ok())?;
    (age_ms >= 0.0).then_some(Millis(age_ms as u64))
}

/// Parses an event from a publisher.
///
/// # Errors
/// [`BodyError`], which names the field.
pub fn event(body: &[u8]) -> Result<Event, BodyError> {
    let fields = Fields::read(body, &["event", "properties", "id", "age_ms"])?;
    let properties = match fields.value("properties").map(RawValue::get) {
        None => Map::new(),
        Some(text) if text.len() > PROPERTIES_MAX_BYTES => {
            return Err(BodyError::TooLarge {
                field: "properties".to_owned(),
                must: format!("must not exceed {PROPERTIES_MAX_BYTES} bytes"),
            });
        }
        Some(text) => serde_json::from_str(&well_formed(text))
            .map_err(|error| BodyError::bad("properties", format!("must be a JSON object: {error}")))?,
    };
    Ok(Event {
        name: fields.id("event", EventName::parse)?,
        id: fields.value("id").map(|_| fields.id("id", EventId::parse)).transpose()?,
        properties: Attributes::from_properties(&properties),
        age: age(fields.value("age_ms")).ok_or_else(|| BodyError::bad("age_ms", AGE_RULE))?,
    })
}
