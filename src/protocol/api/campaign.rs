//! Parses a campaign, `{"engagement":{…}, "audience":…, …}`, into ledger types.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde_json::Value;
use serde_json::value::RawValue;

use super::fields::{BodyError, Fields, new_id, text_of};
use super::fingerprint::fingerprint;
use super::publish::{NOT_BEFORE, Purpose, engagement_of, not_before, time};
use super::{experiment, mistakes, targeting};
use crate::ledger::campaign::options::{CampaignOptions, OnRequest};
use crate::ledger::campaign::{Audience, CampaignSpec, Change, Reached};
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{EngagementId, UserId, VariantId};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::protocol::kinds::Fault;
use crate::util::json_text::minified;

const DAY_MS: u64 = 24 * 3_600_000;
/// How long a link is valid if its request has no `expires`.
pub(crate) const LINK_LIFETIME_DEFAULT: Millis = Millis(30 * DAY_MS);
/// The fields of a campaign.
pub(crate) const FIELDS: &[&str] = &[
    "engagement",
    "audience",
    "starts_at",
    "ends_at",
    "stop_after",
    "again",
    "name",
    "draft",
    "percent",
    "trigger",
    "record",
    "variants",
    "goal",
    "remember",
    "personalize",
    "ignore_cap",
    "on_request",
    "automatic",
    "visitors",
];
/// The fields of a campaign's engagement. `scope` and `mode` accept only their defaults.
pub(crate) const ENGAGEMENT_FIELDS: &[&str] = &[
    "payload",
    "steps",
    "settle_on",
    "targets",
    "window",
    "ttl",
    "not_before",
    "priority",
    "max_offers",
    "snooze",
    "group",
    "spacing",
    "unseen_after",
    "show_on",
    "scope",
    "mode",
];
/// Maximum number of users added in one request.
pub(crate) const USERS_MAX: usize = 10_000;
/// Limits on an audience's tags: keys, values per key, and total bytes.
const KEYS_MAX: usize = 16;
const VALUES_MAX: usize = 100;
const TAG_VALUES_MAX_BYTES: usize = 2 * 1024;
/// The allowed range of a `stop_after` count.
const QUOTA: RangeInclusive<i64> = 1..=9_007_199_254_740_991;

/// Parses the body of a PUT, with warnings about likely mistakes.
/// Links may also have one of `link_schemes`.
///
/// # Errors
/// [`BodyError`], which names the field.
pub(crate) fn read(body: &[u8], id: &EngagementId, link_schemes: &[String]) -> Result<(CampaignSpec, Vec<Fault>), BodyError> {
    let fields = Fields::read(body, FIELDS)?;
    let engagement_fields = fields.raw("engagement").ok_or_else(|| BodyError::bad("engagement", "is required"))?;
    let engagement = Fields::read(engagement_fields.get().as_bytes(), ENGAGEMENT_FIELDS).and_then(|engagement_fields| {
        if engagement_fields.word("mode", &[("standard", true), ("fire_and_forget", false)])? == Some(false) {
            return Err(BodyError::bad("mode", "must be \"standard\", because a campaign reaches each user once; hint: omit it"));
        }
        if engagement_fields.word("scope", &[("user", Scope::User), ("device", Scope::Device)])? == Some(Scope::Device) {
            return Err(BodyError::bad("scope", "must be \"user\", because a campaign reaches each user once; hint: omit it"));
        }
        Ok((engagement_of(&engagement_fields, id.clone(), Purpose::Campaign, link_schemes)?, not_before(&engagement_fields)?))
    });
    let (starts_at, ends_at) = (start(&fields)?, time(&fields, "ends_at")?);
    if let (Some(starts_at), Some(ends_at)) = (starts_at, ends_at)
        && ends_at <= starts_at
    {
        return Err(BodyError::bad("ends_at", "must be after `starts_at`"));
    }
    let not_before = engagement.as_ref().ok().and_then(|(_, not_before)| *not_before);
    if let (Some(not_before), Some(ends_at)) = (not_before, ends_at)
        && ends_at <= not_before
    {
        return Err(BodyError::bad("engagement.not_before", "must be before `ends_at`, or the campaign would never be offered"));
    }
    let audience = fields.raw("audience").filter(|audience| audience.get() != "null");
    let ((engagement, mut warnings), _) = engagement.map_err(|error| error.under("engagement"))?;
    let options = options(&fields)?;
    if options.is_for_visitors && !options.variants.is_empty() {
        return Err(BodyError::bad(
            "visitors",
            "cannot be combined with `variants`, because anyone can create visitors and decide the result",
        ));
    }
    for fault in &mut warnings {
        // A PUT can fix every other warning.
        if fault.field == "settle_on" && !options.is_draft {
            fault
                .must
                .push_str(r#"; hint: after the first offer, use another ID; {"ended":true} ends this campaign and keeps its results"#);
        }
        fault.field = format!("engagement.{}", fault.field);
    }
    let spec = CampaignSpec {
        engagement,
        audience: audience.map_or_else(|| Err(BodyError::bad("audience", AUDIENCES)), audience_of)?,
        // Treat `not_before` as the start time. A delivery created earlier would sit idle, could expire before it is
        // offered, and would not follow edits to that time. 0 means immediately.
        starts_at: starts_at.max(not_before.filter(|at| at.0 > 0)),
        ends_at,
        stop_after: fields.raw("stop_after").filter(|quotas| quotas.get() != "null").map_or(Ok(Vec::new()), quotas)?,
        again: fields.flag("again")?,
        options,
    };
    warnings.extend(targeting::warnings(&spec));
    warnings.extend(experiment::check(&spec, link_schemes)?);
    Ok((spec, warnings))
}

fn options(fields: &Fields<'_>) -> Result<CampaignOptions, BodyError> {
    Ok(CampaignOptions {
        name: targeting::display_name(fields)?,
        is_draft: fields.flag("draft")?,
        rollout: fields.value("percent").map(targeting::rollout).transpose()?,
        trigger: fields.value("trigger").map(targeting::trigger).transpose().map_err(|error| error.under("trigger"))?,
        record: targeting::recorded(fields)?,
        variants: experiment::variants(fields)?,
        goal: fields.value("goal").map(experiment::goal).transpose().map_err(|error| error.under("goal"))?,
        remember: experiment::remembered(fields)?,
        personalize: experiment::personalized(fields)?,
        ignores_cap: fields.flag("ignore_cap")?,
        on_request: fields.word("on_request", &[("once", OnRequest::Once), ("repeat", OnRequest::Repeat)])?,
        is_manual: fields.value("automatic").is_some() && !fields.flag("automatic")?,
        is_for_visitors: fields.flag("visitors")?,
        goal_tuning: experiment::tuning(fields).map_err(|error| error.under("goal"))?,
    })
}

/// Keeps the `steps` of a survey that has reached a user if an edit omits them, so that it can add questions.
pub(crate) fn inherit_steps(body: &[u8], spec: &mut CampaignSpec, launched: &CampaignSpec) {
    let engagement = Fields::read(body, FIELDS).ok().and_then(|fields| fields.raw("engagement"));
    let has_steps = engagement.and_then(|raw| Fields::read(raw.get().as_bytes(), ENGAGEMENT_FIELDS).ok()?.value("steps")).is_some();
    let survey = |spec: &CampaignSpec| {
        serde_json::from_slice::<Value>(&spec.engagement.payload.0).ok().filter(|payload| payload["kind"] == "survey")
    };
    if let Some(payload) = survey(spec).filter(|_| !has_steps && survey(launched).is_some()) {
        spec.engagement.steps = spec.engagement.steps.min(launched.engagement.steps);
        spec.engagement.fingerprint = fingerprint(&spec.engagement, &payload);
    }
}

/// Keeps the `tuning` of a goal if an edit omits it, as an older client does.
pub(crate) fn inherit_tuning(body: &[u8], spec: &mut CampaignSpec, stored: &CampaignSpec) {
    if Fields::read(body, FIELDS).is_ok_and(|fields| experiment::omits_tuning(&fields)) {
        spec.options.goal_tuning = stored.options.goal_tuning;
    }
}

/// Keeps a variant's stored payload if it differs only in formatting, which would otherwise count as an edit.
pub(crate) fn inherit_formatting(spec: &mut CampaignSpec, stored: &CampaignSpec) {
    for (variant, before) in spec.options.variants.iter_mut().zip(&stored.options.variants) {
        if let (Some(payload), Some(before)) = (&mut variant.payload, &before.payload)
            && payload.0 == minified(&String::from_utf8_lossy(&before.0))
        {
            payload.clone_from(before);
        }
    }
}

/// Returns whether the body has this field, even as `null`.
pub(crate) fn has_field(body: &[u8], name: &str) -> bool {
    Fields::read(body, FIELDS).is_ok_and(|fields| fields.raw(name).is_some())
}

const AUDIENCES: &str = r#"must be "everyone", "listed", {"tags":{"plan":["pro","team"]}} or {"match":{"seats":{"$gt":5}}}"#;

/// Parses `starts_at`. As in `not_before`, 0 means immediately.
fn start(fields: &Fields<'_>) -> Result<Option<LedgerTime>, BodyError> {
    const NAME: &str = "starts_at";
    if fields.integer(NAME, NOT_BEFORE)? == Some(0) { Ok(None) } else { time(fields, NAME) }
}

pub(super) fn audience_of(audience: &RawValue) -> Result<Audience, BodyError> {
    match text_of(audience).as_deref() {
        Some("everyone") => return Ok(Audience::Everyone),
        Some("listed") => return Ok(Audience::Listed),
        _ => {}
    }
    if let Some(condition) = Fields::read(audience.get().as_bytes(), &["match"]).ok().and_then(|fields| fields.raw("match")) {
        return targeting::audience_condition(condition).map(Audience::Match).map_err(|error| error.under("audience"));
    }
    let hint = r#"use it once, with all of a tag's values in one list, or with all conditions in one "$and""#;
    mistakes::check_keys("audience", audience.get(), hint)?;
    let bad = || BodyError::bad("audience", AUDIENCES);
    let audience: Value = serde_json::from_str(audience.get()).map_err(|_| bad())?;
    let object = audience.as_object().filter(|audience| audience.len() == 1).ok_or_else(bad)?;
    let tags = object.get("tags").and_then(Value::as_object).ok_or_else(bad)?;
    let mut required = BTreeMap::new();
    for (key, values) in tags {
        let values = if let Value::Array(values) = values { values.as_slice() } else { std::slice::from_ref(values) };
        let strings: Option<BTreeSet<String>> = values.iter().map(word).collect();
        let strings = strings.ok_or_else(|| BodyError::bad("audience.tags", "has a value that is not a string"))?;
        if strings.is_empty() {
            return Err(BodyError::bad("audience.tags", "has a key without values, which no user can match"));
        }
        required.insert(key.clone(), strings);
    }
    if required.is_empty() {
        return Err(BodyError::bad("audience.tags", "has no keys; hint: \"audience\":\"everyone\""));
    }
    let bytes: usize = required.iter().flat_map(|(key, strings)| strings.iter().chain([key])).map(String::len).sum();
    if required.len() > KEYS_MAX || required.values().any(|strings| strings.len() > VALUES_MAX) || bytes > TAG_VALUES_MAX_BYTES {
        let must = format!("is limited to {KEYS_MAX} keys, {VALUES_MAX} values per key and {TAG_VALUES_MAX_BYTES} bytes in total");
        return Err(BodyError::TooLarge { field: "audience.tags".to_owned(), must });
    }
    Ok(Audience::Tags(required))
}

/// Converts a tag value to a string, in the same way as for a token's tags.
fn word(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

fn quotas(quotas: &RawValue) -> Result<Vec<(Reached, u64)>, BodyError> {
    const NAMES: &[&str] = &["offered", "shown", "completed", "dismissed"];
    let fields = Fields::read(quotas.get().as_bytes(), NAMES).map_err(|error| error.under("stop_after"))?;
    let mut quotas = Vec::new();
    for (name, what) in Reached::ALL {
        let count = fields.integer(name, QUOTA).map_err(|error| error.under("stop_after"))?;
        quotas.extend(count.map(|count| (what, count.cast_unsigned())));
    }
    Ok(quotas)
}

/// Parses the body of a PATCH, which pauses, resumes or ends a campaign.
///
/// # Errors
/// [`BodyError`], which names the field.
pub(crate) fn patch(body: &[u8]) -> Result<Change, BodyError> {
    let fields = Fields::read(body, &["paused", "ended", "archived", "winner"])?;
    match fields.given().collect::<Vec<_>>()[..] {
        [] => Err(BodyError::bad("paused", "is required; hint: to end or archive the campaign, send `ended` or `archived` instead")),
        ["paused"] => Ok(Change::Pause(fields.flag("paused")?)),
        ["ended"] if fields.flag("ended")? => Ok(Change::End),
        ["ended"] => {
            Err(BodyError::bad("ended", "must be true, because ending is permanent; hint: use `paused` to stop a campaign temporarily"))
        }
        ["archived"] if fields.flag("archived")? => Ok(Change::Archive { if_unchanged: None }),
        ["archived"] => Err(BodyError::bad("archived", "must be true, because archiving is permanent")),
        ["winner"] => {
            let id = fields.raw("winner").and_then(text_of).and_then(|text| VariantId::parse(&text).ok());
            id.map(Change::Winner).ok_or_else(|| BodyError::bad("winner", "must be the ID of a variant"))
        }
        ref given if given.contains(&"winner") => Err(BodyError::bad("winner", "cannot be combined with another change")),
        ref given if given.contains(&"archived") => Err(BodyError::bad("archived", "cannot be combined with `paused` or `ended`")),
        _ => Err(BodyError::bad("ended", "cannot be combined with `paused`; hint: send only one of them")),
    }
}

/// The body of a request that adds users to a campaign's list, or removes them.
pub(crate) struct ListChange {
    pub users: Vec<Result<UserId, BodyError>>,
    pub is_undo: bool,
}

/// Parses a change of a campaign's list. Each invalid ID gets its own error.
///
/// # Errors
/// [`BodyError`] if the body as a whole is invalid.
pub(crate) fn users(body: &[u8]) -> Result<ListChange, BodyError> {
    let fields = Fields::read(body, &["users", "undo"])?;
    Ok(ListChange { users: each_user(&fields, user_of)?, is_undo: fields.flag("undo")? })
}

/// Parses a request for links: the users, and how long the links are valid.
pub(crate) fn links(body: &[u8]) -> Result<(Vec<UserId>, Millis), BodyError> {
    let fields = Fields::read(body, &["users", "expires"])?;
    let users = each_user(&fields, user_of)?.into_iter().collect::<Result<_, _>>()?;
    Ok((users, fields.duration("expires", Millis(1_000)..=Millis(90 * DAY_MS))?.unwrap_or(LINK_LIFETIME_DEFAULT)))
}

/// A user who has finished a campaign elsewhere.
pub(crate) struct FinishedUser {
    pub user: UserId,
    pub at: Result<Option<LedgerTime>, BodyError>,
}

/// Parses a request to mark users as finished no later than `latest`.
pub(crate) fn finished(body: &[u8], latest: LedgerTime) -> Result<FinishedRequest, BodyError> {
    let fields = Fields::read(body, &["users", "undo", "keep_later"])?;
    let read = |index: usize, item: &RawValue| {
        if !item.get().starts_with('{') {
            return Ok(FinishedUser { user: user_of(index, item)?, at: Ok(None) });
        }
        let in_item = |error: BodyError| error.under(&format!("users[{index}]"));
        let fields = Fields::read(item.get().as_bytes(), &["user", "at"]).map_err(in_item)?;
        let at = match time(&fields, "at") {
            Ok(Some(at)) if at > latest => Err(BodyError::bad("at", "cannot be in the future")),
            at => at,
        };
        Ok(FinishedUser { user: fields.id("user", UserId::parse).map_err(in_item)?, at: at.map_err(in_item) })
    };
    let keeps_later = fields.value("keep_later").map(|_| fields.flag("keep_later")).transpose()?;
    Ok(FinishedRequest { items: each_user(&fields, read)?, is_undo: fields.flag("undo")?, keeps_later })
}

/// The body of a request that marks users as finished.
pub(crate) struct FinishedRequest {
    pub items: Vec<Result<FinishedUser, BodyError>>,
    pub is_undo: bool,
    /// Whether a stored time stays if it is later. `None` if the caller has not decided.
    pub keeps_later: Option<bool>,
}

fn each_user<T>(fields: &Fields<'_>, read: impl Fn(usize, &RawValue) -> T) -> Result<Vec<T>, BodyError> {
    let users = fields.list("users", USERS_MAX)?.ok_or_else(|| BodyError::bad("users", "is required"))?;
    Ok(users.into_iter().enumerate().map(|(index, user)| read(index, user)).collect())
}

fn user_of(index: usize, user: &RawValue) -> Result<UserId, BodyError> {
    let text = text_of(user).ok_or_else(|| "must be a string".to_owned());
    text.and_then(|text| new_id(&text, UserId::parse)).map_err(|must| BodyError::bad(format!("users[{index}]"), must))
}
