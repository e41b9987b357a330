//! Parses a campaign's `variants`, `goal`, `remember` and `personalize`, and checks them against its engagement.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use serde_json::Value;
use serde_json::value::RawValue;

use super::fields::{BodyError, Fields, text_of};
use super::{publish, targeting};
use crate::ledger::campaign::CampaignSpec;
use crate::ledger::campaign::experiment::{Goal, TUNING_DEFAULT, VARIANTS_MAX, Variant, WITHIN_MAX};
use crate::ledger::features::follow_up::REMEMBER_MAX;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{EventName, VariantId};
use crate::ledger::model::time::Millis;
use crate::ledger::responses::pairing::is_compatible;
use crate::ledger::responses::questions::Question;
use crate::protocol::duration::DAY;
use crate::protocol::kinds::{self, Fault};
use crate::protocol::personalize;

const GOAL_FIELDS: &[&str] = &["event", "match", "within", "tuning"];
const TUNING: RangeInclusive<i64> = 1..=1_000_000_000;
const WEIGHT: RangeInclusive<i64> = 1..=10_000;
const WITHIN: RangeInclusive<Millis> = Millis(1_000)..=WITHIN_MAX;
const WITHIN_DEFAULT: Millis = Millis(3 * DAY);

pub(super) fn variants(fields: &Fields<'_>) -> Result<Vec<Variant>, BodyError> {
    let Some(items) = fields.value("variants") else { return Ok(Vec::new()) };
    let items = serde_json::from_str::<Vec<&RawValue>>(items.get()).ok().filter(|items| (2..=VARIANTS_MAX).contains(&items.len()));
    let items = items.ok_or_else(|| BodyError::bad("variants", format!("must be an array of 2 to {VARIANTS_MAX} variants")))?;
    let mut variants = Vec::new();
    for (index, item) in items.into_iter().enumerate() {
        variants.push(variant(item, &variants).map_err(|error| error.under(&format!("variants[{index}]")))?);
    }
    Ok(variants)
}

fn variant(variant: &RawValue, earlier: &[Variant]) -> Result<Variant, BodyError> {
    let fields = Fields::read(variant.get().as_bytes(), &["id", "weight", "payload", "control"])?;
    let (id, is_control) = (fields.id("id", VariantId::parse)?, fields.flag("control")?);
    let weight = fields.integer("weight", WEIGHT)?.ok_or_else(|| BodyError::bad("weight", "is required"))?;
    let payload = fields.value("payload").map(|payload| publish::campaign_payload(Some(payload))).transpose()?.map(|(payload, _)| payload);
    if earlier.iter().any(|other| other.id == id) {
        return Err(BodyError::bad("id", "is the ID of an earlier variant"));
    }
    if is_control && earlier.iter().any(|other| other.is_control) {
        return Err(BodyError::bad("control", "may be true for only one variant"));
    }
    if is_control && payload.is_some() {
        return Err(BodyError::bad("payload", "cannot be combined with `control`, because a control group is shown nothing"));
    }
    Ok(Variant { id, weight: weight as u32, payload, is_control })
}

pub(super) fn goal(goal: &RawValue) -> Result<Goal, BodyError> {
    let fields = Fields::read(goal.get().as_bytes(), GOAL_FIELDS)?;
    Ok(Goal {
        event: fields.id("event", EventName::parse)?,
        condition: fields.value("match").map(targeting::condition).transpose()?,
        within: fields.duration("within", WITHIN)?.unwrap_or(WITHIN_DEFAULT),
    })
}

/// Parses the `tuning` of a campaign's goal. The default is stored as `None`.
pub(super) fn tuning(campaign: &Fields<'_>) -> Result<Option<u32>, BodyError> {
    let Some(goal) = campaign.value("goal") else { return Ok(None) };
    let tuning = Fields::read(goal.get().as_bytes(), GOAL_FIELDS)?.integer("tuning", TUNING)?;
    Ok(tuning.map(|tuning| tuning as u32).filter(|tuning| *tuning != TUNING_DEFAULT))
}

/// Returns whether a campaign has a goal that leaves out `tuning`.
pub(super) fn omits_tuning(campaign: &Fields<'_>) -> bool {
    campaign
        .value("goal")
        .is_some_and(|goal| Fields::read(goal.get().as_bytes(), GOAL_FIELDS).is_ok_and(|goal| goal.raw("tuning").is_none()))
}

pub(super) fn remembered(fields: &Fields<'_>) -> Result<Vec<String>, BodyError> {
    names(fields, "remember", REMEMBER_MAX)
}

pub(super) fn personalized(fields: &Fields<'_>) -> Result<Vec<String>, BodyError> {
    let names = names(fields, "personalize", personalize::NAMES_MAX)?;
    let must = "must be an attribute name without braces, `|` or surrounding spaces";
    match names.iter().position(|name| !personalize::is_name(name)) {
        Some(index) => Err(BodyError::bad(format!("personalize[{index}]"), must)),
        None => Ok(names),
    }
}

/// Parses an optional list of distinct strings.
fn names(fields: &Fields<'_>, field: &str, max_count: usize) -> Result<Vec<String>, BodyError> {
    let items = fields.list(field, max_count).map_err(|_| BodyError::bad(field, format!("must be an array of up to {max_count} names")))?;
    let mut names = Vec::new();
    for (index, item) in items.into_iter().flatten().enumerate() {
        let name = text_of(item).map(String::from).filter(|name| !names.contains(name));
        names.push(name.ok_or_else(|| BodyError::bad(format!("{field}[{index}]"), "must be a string that is listed only once"))?);
    }
    Ok(names)
}

/// Checks the settings that depend on the engagement, and returns the warnings about them.
pub(super) fn check(spec: &CampaignSpec, link_schemes: &[String]) -> Result<Vec<Fault>, BodyError> {
    let (options, payload) = (&spec.options, &spec.engagement.payload);
    reject_first(personalize::check(&parsed(payload), &options.personalize)).map_err(|error| error.under("engagement"))?;
    let eligible: Vec<String> = Question::all_of(payload).into_iter().filter(Question::can_be_remembered).map(|known| known.id).collect();
    if let Some(index) = options.remember.iter().position(|name| !eligible.contains(name)) {
        let eligible = if eligible.is_empty() { "none".to_owned() } else { eligible.join(", ") };
        let must = format!("must name a rating, a single choice or a message's `button`; hint: the payload has {eligible}");
        return Err(BodyError::bad(format!("remember[{index}]"), must));
    }
    let mut warnings = Vec::new();
    for (index, variant) in options.variants.iter().enumerate() {
        let Some(payload) = &variant.payload else { continue };
        let path = format!("variants[{index}]");
        let faults = check_variant(payload, spec, link_schemes).map_err(|error| error.under(&path))?;
        warnings.extend(faults.into_iter().map(|fault| Fault { field: format!("{path}.{}", fault.field), ..fault }));
    }
    Ok(warnings)
}

fn check_variant(payload: &Payload, spec: &CampaignSpec, link_schemes: &[String]) -> Result<Vec<Fault>, BodyError> {
    let (json, engagement) = (parsed(payload), &spec.engagement);
    let mut warnings = Vec::from_iter(kinds::misspelt(&json));
    // All variants share the engagement's options.
    let conflict =
        |Fault { field, must }| Fault { field: "payload".to_owned(), must: format!("does not fit `engagement.{field}`, which {must}") };
    match kinds::read(&json, link_schemes).map(|read| read.map(|view| view.in_campaign(engagement.steps))) {
        Some(Ok(view)) if view.steps != engagement.steps => {
            let must = format!("must have as many steps as the campaign ({}), but has {}", engagement.steps, view.steps);
            return Err(BodyError::bad("payload", must));
        }
        Some(Ok(view)) => {
            reject_first(view.misfits(engagement.steps, engagement.settle_on).into_iter().map(conflict))?;
            warnings.extend(view.loss(engagement.settle_on).map(conflict));
            warnings.extend(kinds::unmatchable(&json));
            warnings.extend(kinds::languages::country_code_warnings(&payload.0));
        }
        Some(Err(faults)) => reject_first(faults)?,
        None => {}
    }
    reject_first(personalize::check(&json, &spec.options.personalize))?;
    warnings.extend(compare_questions(&Question::all_of(payload), &Question::all_of(&engagement.payload))?);
    Ok(warnings)
}

/// Requires a variant to have the campaign's question IDs. Returns a warning if results report its answers separately.
fn compare_questions(own: &[Question], shared: &[Question]) -> Result<Option<Fault>, BodyError> {
    let ids = |all: &[Question]| all.iter().filter(|known| !known.is_buttons()).map(|known| known.id.clone()).collect::<BTreeSet<_>>();
    if let Some(id) = ids(own).symmetric_difference(&ids(shared)).next() {
        return Err(BodyError::bad("payload", format!("must have the question IDs of `engagement.payload`, but only one has `{id}`")));
    }
    let differing = own.iter().find(|question| shared.iter().any(|other| other.id == question.id && !is_compatible(question, other)));
    Ok(differing.map(|Question { id, .. }| Fault {
        field: "payload".to_owned(),
        must: format!("changes the scale or type of `{id}`, so results, follow-ups and filters have its answers under `{id}@<revision>`"),
    }))
}

fn parsed(payload: &Payload) -> Value {
    serde_json::from_slice(&payload.0).unwrap_or_default()
}

fn reject_first(faults: impl IntoIterator<Item = Fault>) -> Result<(), BodyError> {
    faults.into_iter().next().map_or(Ok(()), |Fault { field, must }| Err(BodyError::bad(field, must)))
}
