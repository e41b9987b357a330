//! A campaign: `{"engagement":{…}, "audience":…, …}` (CONTRACT §7), read into what the ledger takes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde_json::Value;
use serde_json::value::RawValue;

use super::fields::{BodyError, Fields, new_id, text_of};
use super::publish::{NOT_BEFORE, NOT_BEFORE_LEAST, Purpose, UNSEEN_AFTER, engagement_of, not_before};
use crate::ledger::campaign::{Audience, CampaignSpec, Reached};
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::time::LedgerTime;
use crate::protocol::kinds::Fault;

/// The fields of a campaign.
pub const FIELDS: &[&str] = &["engagement", "audience", "starts_at", "ends_at", "stop_after", "again"];
/// The fields of its engagement. `scope` and `mode` may say only what is so anyway.
pub const ENGAGEMENT_FIELDS: &[&str] = &[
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
    "scope",
    "mode",
];
/// Most people who are named in one call.
pub const USERS_MAX: usize = 10_000;
/// Most keys that an audience may ask for, values of one, and bytes of all of them.
const KEYS_MAX: usize = 16;
const VALUES_MAX: usize = 100;
const WORDS_MAX_BYTES: usize = 2 * 1024;
/// A goal that a campaign may have.
const GOAL: RangeInclusive<i64> = 1..=9_007_199_254_740_991;

/// Reads the body of a PUT. With it comes what its publisher may have meant otherwise.
///
/// # Errors
/// [`BodyError`], which names the field.
pub fn read(body: &[u8], id: &EngagementId) -> Result<(CampaignSpec, Vec<Fault>), BodyError> {
    let fields = Fields::read(body, FIELDS)?;
    let of_it = fields.raw("engagement").ok_or_else(|| BodyError::bad("engagement", "is needed"))?;
    let engagement = Fields::read(of_it.get().as_bytes(), ENGAGEMENT_FIELDS).and_then(|of_it| {
        if of_it.word("mode", &[("standard", true), ("fire_and_forget", false)])? == Some(false) {
            return Err(BodyError::bad("mode", "must be \"standard\": a campaign reaches each person once; hint: leave it out"));
        }
        if of_it.word("scope", &[("user", Scope::User), ("device", Scope::Device)])? == Some(Scope::Device) {
            return Err(BodyError::bad("scope", "must be \"user\": a campaign reaches each person once; hint: leave it out"));
        }
        Ok((engagement_of(&of_it, id.clone(), Purpose::Campaign)?, not_before(&of_it)?))
    });
    let (starts_at, ends_at) = (start(&fields)?, time(&fields, "ends_at")?);
    if let (Some(starts_at), Some(ends_at)) = (starts_at, ends_at)
        && ends_at <= starts_at
    {
        return Err(BodyError::bad("ends_at", "must lie behind `starts_at`"));
    }
    let not_before = engagement.as_ref().ok().and_then(|(_, not_before)| *not_before);
    if let (Some(not_before), Some(ends_at)) = (not_before, ends_at)
        && ends_at <= not_before
    {
        return Err(BodyError::bad("engagement.not_before", "must lie before `ends_at`: nobody would be offered it"));
    }
    let audience = fields.raw("audience").filter(|audience| audience.get() != "null");
    let ((engagement, mut warnings), _) = engagement.map_err(|error| error.under("engagement"))?;
    for fault in &mut warnings {
        // Neither `settle_on` nor the steps, which may be others then, can change while it lives.
        if fault.field != UNSEEN_AFTER {
            fault.must.push_str("; hint: to change that, take the campaign back and PUT it anew");
        }
        fault.field = format!("engagement.{}", fault.field);
    }
    let wanted = CampaignSpec {
        engagement,
        audience: audience.map_or_else(|| Err(BodyError::bad("audience", AUDIENCES)), audience_of)?,
        // A delivery that was made before would live for nothing meanwhile, could be over before it was offered, and wouldn't follow an edit of that time. 0 means at once.
        starts_at: starts_at.max(not_before.filter(|at| at.0 > 0)),
        ends_at,
        stop_after: fields.raw("stop_after").filter(|goals| goals.get() != "null").map_or(Ok(Vec::new()), goals)?,
        again: fields.flag("again")?,
    };
    Ok((wanted, warnings))
}

const AUDIENCES: &str = "must be \"everyone\", \"listed\" or {\"tags\":{\"plan\":[\"pro\",\"team\"]}}";

/// When it starts. 0 means at once, as it does in `not_before`.
fn start(fields: &Fields<'_>) -> Result<Option<LedgerTime>, BodyError> {
    const NAME: &str = "starts_at";
    if fields.integer(NAME, NOT_BEFORE)? == Some(0) { Ok(None) } else { time(fields, NAME) }
}

fn time(fields: &Fields<'_>, name: &'static str) -> Result<Option<LedgerTime>, BodyError> {
    let at = fields.integer(name, NOT_BEFORE)?;
    if at.is_some_and(|at| at < NOT_BEFORE_LEAST) {
        return Err(BodyError::bad(name, "lies before 2001; hint: it is in ms since the epoch, and this looks like seconds"));
    }
    Ok(at.map(|at| LedgerTime(at.cast_unsigned())))
}

fn audience_of(audience: &RawValue) -> Result<Audience, BodyError> {
    match text_of(audience).as_deref() {
        Some("everyone") => return Ok(Audience::Everyone),
        Some("listed") => return Ok(Audience::Listed),
        _ => {}
    }
    let bad = || BodyError::bad("audience", AUDIENCES);
    let audience: Value = serde_json::from_str(audience.get()).map_err(|_| bad())?;
    let object = audience.as_object().filter(|audience| audience.len() == 1).ok_or_else(bad)?;
    let tags = object.get("tags").and_then(Value::as_object).ok_or_else(bad)?;
    let mut wanted = BTreeMap::new();
    for (key, values) in tags {
        let values = if let Value::Array(values) = values { values.as_slice() } else { std::slice::from_ref(values) };
        let words: Option<BTreeSet<String>> = values.iter().map(word).collect();
        let words = words.ok_or_else(|| BodyError::bad("audience.tags", "has a value that is no text"))?;
        if words.is_empty() {
            return Err(BodyError::bad("audience.tags", "has a key without values, which nobody could have"));
        }
        wanted.insert(key.clone(), words);
    }
    if wanted.is_empty() {
        return Err(BodyError::bad("audience.tags", "has no key; hint: \"audience\":\"everyone\""));
    }
    let bytes: usize = wanted.iter().flat_map(|(key, words)| words.iter().chain([key])).map(String::len).sum();
    if wanted.len() > KEYS_MAX || wanted.values().any(|words| words.len() > VALUES_MAX) || bytes > WORDS_MAX_BYTES {
        let must = format!("may have up to {KEYS_MAX} keys, {VALUES_MAX} values of each, and {WORDS_MAX_BYTES} bytes together");
        return Err(BodyError::TooLarge { field: "audience.tags".to_owned(), must });
    }
    Ok(Audience::Tags(wanted))
}

/// A value as a token's tags have it.
fn word(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

fn goals(goals: &RawValue) -> Result<Vec<(Reached, u64)>, BodyError> {
    const NAMES: &[&str] = &["offered", "shown", "completed", "dismissed"];
    let fields = Fields::read(goals.get().as_bytes(), NAMES).map_err(|error| error.under("stop_after"))?;
    let mut goals = Vec::new();
    for (name, what) in Reached::ALL {
        let count = fields.integer(name, GOAL).map_err(|error| error.under("stop_after"))?;
        goals.extend(count.map(|count| (what, count.cast_unsigned())));
    }
    Ok(goals)
}

/// The people of a call that names them, each with what is wrong where it is no id.
///
/// # Errors
/// [`BodyError`], when the body as a whole is wrong.
pub fn users(body: &[u8]) -> Result<Vec<Result<UserId, BodyError>>, BodyError> {
    let fields = Fields::read(body, &["users"])?;
    let users = fields.list("users", USERS_MAX)?.ok_or_else(|| BodyError::bad("users", "is needed"))?;
    let user = |(index, user): (usize, &RawValue)| {
        let text = text_of(user).ok_or_else(|| "must be a string".to_owned());
        text.and_then(|text| new_id(&text, UserId::parse)).map_err(|must| BodyError::bad(format!("users[{index}]"), must))
    };
    Ok(users.into_iter().enumerate().map(user).collect())
}
