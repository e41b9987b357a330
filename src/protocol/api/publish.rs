//! Parses a single publish, `{"id", "payload", "steps", …}`, into ledger types. Field limits are checked only here.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::ledger::model::engagement::{Engagement, PAYLOAD_MAX_BYTES, Payload, STEPS_MAX, Scope, SettleOn, Targets};
use crate::ledger::model::ids::{EngagementId, GroupName};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::targeting::condition::Condition;
use crate::ledger::targeting::device::SHOW_ON_MAX_BYTES;
use crate::ledger::user::state::profile::SPACING_MAX;
use crate::protocol::duration::{self, DAY};
use crate::protocol::integers;
use crate::protocol::json;
use crate::protocol::kinds::languages::country_code_warnings;
use crate::protocol::kinds::{self, Fault};

use super::fields::{BodyError, Fields};
use super::fingerprint::fingerprint;
use super::flow::{Flow, RequestedFlow};
use super::mistakes;
use super::targeting::condition_field;

/// The fields of one item in a batch publish.
pub(crate) const ITEM_FIELDS: &[&str] = &[
    "user",
    "id",
    "payload",
    "steps",
    "settle_on",
    "scope",
    "targets",
    "mode",
    "window",
    "ttl",
    "expires_at",
    "not_before",
    "priority",
    "max_offers",
    "snooze",
    "revision",
    "group",
    "spacing",
    "unseen_after",
    "show_on",
];
/// The fields of a publish.
pub(crate) const FIELDS: &[&str] = ITEM_FIELDS.split_at(1).1;
/// The fields allowed in a fire-and-forget publish.
const NOTICE_FIELDS: [&str; 5] = ["user", "id", "payload", "targets", "mode"];

/// The allowed range of `window`.
pub(crate) const WINDOW: RangeInclusive<Millis> = Millis(1_000)..=Millis(366 * DAY);
/// The `window` value that blocks repeats for the user permanently.
pub(crate) const FOREVER: &str = "forever";
/// The allowed range of `ttl`, `snooze` and `unseen_after`.
pub(crate) const WAIT: RangeInclusive<Millis> = Millis(1)..=Millis(366 * DAY);
/// The allowed range of `spacing`.
pub(crate) const SPACING: RangeInclusive<Millis> = Millis(1_000)..=SPACING_MAX;
/// The allowed range of `revision`.
pub(crate) const REVISION: RangeInclusive<i64> = 1..=9_007_199_254_740_991;
/// The allowed range of `priority`.
pub(crate) const PRIORITY: RangeInclusive<i64> = -100..=100;
/// The allowed range of `steps`.
pub(crate) const STEPS: RangeInclusive<i64> = 1..=STEPS_MAX as i64;
/// The allowed range of `max_offers`.
pub(crate) const MAX_OFFERS: RangeInclusive<i64> = 0..=u32::MAX as i64;
/// The allowed range of `not_before`, up to the end of the year 9999.
pub(crate) const NOT_BEFORE: RangeInclusive<i64> = 0..=253_402_300_799_999;
const UNSEEN_AFTER: &str = "unseen_after";
/// The start of 2001. An earlier time is assumed to be in seconds by mistake.
const NOT_BEFORE_LEAST: i64 = 978_307_200_000;

/// A parsed publish.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Publish {
    /// `mode: "standard"`, recorded in the ledger. The engagement is shared, so a batch publish has one copy of the
    /// payload. Payload problems are only warnings, because the app may render the payload itself.
    Standard(Arc<Engagement>, RequestedFlow, Vec<Fault>),
    /// `mode: "fire_and_forget"`, sent once to connected devices.
    FireAndForget(Notice),
}

/// A fire-and-forget publish.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    pub id: EngagementId,
    pub payload: Payload,
    pub targets: Targets,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Standard,
    FireAndForget,
}

impl Publish {
    /// Parses the body of a publish to one user. `window_length` is the default window.
    /// Links may also have one of `link_schemes`.
    ///
    /// # Errors
    /// [`BodyError`], which names the field.
    pub(crate) fn read(text: &[u8], window_length: Millis, link_schemes: &[String]) -> Result<Publish, BodyError> {
        Publish::from_fields(&Fields::read(text, FIELDS)?, window_length, link_schemes)
    }

    /// Builds a publish from an object's fields.
    ///
    /// # Errors
    /// [`BodyError`], which names the field.
    pub(crate) fn from_fields(fields: &Fields<'_>, window_length: Millis, link_schemes: &[String]) -> Result<Publish, BodyError> {
        let mode = fields.word("mode", &[("standard", Mode::Standard), ("fire_and_forget", Mode::FireAndForget)])?;
        if mode == Some(Mode::FireAndForget) {
            notice(fields).map(Publish::FireAndForget)
        } else {
            let id = fields.id("id", EngagementId::parse)?;
            let (engagement, warnings) = engagement_of(fields, id, Purpose::Publish { window_length }, link_schemes)?;
            if let Some(show_on) = &engagement.show_on {
                mistakes::check_condition("show_on", show_on)?;
            }
            Ok(Publish::Standard(Arc::new(engagement), RequestedFlow::read(fields)?, warnings))
        }
    }

    /// Returns the engagement's ID.
    #[must_use]
    pub fn id(&self) -> &EngagementId {
        match self {
            Publish::Standard(engagement, ..) => &engagement.id,
            Publish::FireAndForget(notice) => &notice.id,
        }
    }

    /// Prefixes the warnings' field paths with `path`, for a publish nested in a larger body.
    pub(super) fn under(mut self, path: impl Fn() -> String) -> Publish {
        if let Publish::Standard(.., warnings) = &mut self {
            warnings.iter_mut().for_each(|fault| fault.field = format!("{}.{}", path(), fault.field));
        }
        self
    }

    /// Checks the payload of a fire-and-forget publish, which has no field for warnings.
    pub(crate) fn notice_warnings(&self, link_schemes: &[String]) -> Vec<Fault> {
        let Publish::FireAndForget(notice) = self else { return Vec::new() };
        let meaning = serde_json::from_slice(&notice.payload.0).unwrap_or(Value::Null);
        let faults = kinds::read(&meaning, link_schemes).map(|read| read.err().unwrap_or_else(|| country_code_warnings(&notice.payload.0)));
        faults.into_iter().flatten().chain(kinds::misspelt(&meaning)).collect()
    }

    /// Removes and returns the warnings.
    pub(crate) fn take_warnings(&mut self) -> Vec<Fault> {
        match self {
            Publish::Standard(.., warnings) => std::mem::take(warnings),
            Publish::FireAndForget(_) => Vec::new(),
        }
    }
}

/// The context in which an engagement is parsed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// A publish to one user. `window_length` is the default window. Any payload is accepted, because apps define their
    /// own kinds.
    Publish { window_length: Millis },
    /// A campaign, delivered once per user by default. A payload of a known kind must be valid and determines `steps`.
    Campaign,
}

/// Builds an engagement from `id` and the other fields, with warnings about likely mistakes.
pub(super) fn engagement_of(
    fields: &Fields<'_>,
    id: EngagementId,
    purpose: Purpose,
    link_schemes: &[String],
) -> Result<(Engagement, Vec<Fault>), BodyError> {
    let (payload, meaning) = match purpose {
        Purpose::Publish { .. } => payload(fields.raw("payload"))?,
        Purpose::Campaign => campaign_payload(fields.raw("payload"))?,
    };
    let requested = RequestedFlow::read(fields)?;
    let revision = fields.integer("revision", REVISION)?.map_or(0, i64::cast_unsigned);
    let kind = kinds::read(&meaning, link_schemes);
    let view = kind.as_ref().and_then(|read| read.as_ref().ok()).copied();
    let Flow { steps, settle_on } = match purpose {
        Purpose::Publish { .. } => requested.of_publish(view, revision),
        Purpose::Campaign => requested.of_campaign(view),
    };
    let misfits =
        |view: kinds::BuiltInView| if purpose == Purpose::Campaign { view.in_campaign(steps) } else { view }.misfits(steps, settle_on);
    let mut warnings = kind.map_or(Vec::new(), |read| read.map_or_else(|faults| faults, misfits));
    if let (Purpose::Campaign, Some(Fault { field, must })) = (purpose, warnings.first()) {
        return Err(BodyError::bad(field, must));
    }
    warnings.extend(view.and_then(|view| view.loss(requested.settle_on?)));
    warnings.extend(kinds::misspelt(&meaning));
    if view.is_some() {
        warnings.extend(kinds::unmatchable(&meaning));
        warnings.extend(country_code_warnings(&payload.0));
    }
    let is_forever = match fields.text("window").ok().flatten() {
        Some(window) => window == FOREVER,
        None => purpose == Purpose::Campaign && !fields.given().any(|name| name == "window"),
    };
    let window = if is_forever { Some(*WINDOW.end()) } else { fields.duration("window", WINDOW)? };
    let group = fields
        .text("group")?
        .map(|group| GroupName::parse(&group).map_err(|error| BodyError::bad("group", format!("is not a valid name: {error}"))));
    let spacing = fields.duration("spacing", SPACING)?;
    if spacing.is_some() && group.is_none() {
        return Err(BodyError::bad("spacing", "requires `group`, because it sets the minimum time between engagements of a group"));
    }
    let scope = fields.word("scope", &[("user", Scope::User), ("device", Scope::Device)])?.unwrap_or(Scope::User);
    let unseen_after = fields.duration(UNSEEN_AFTER, WAIT)?;
    if unseen_after.is_some() && scope == Scope::Device {
        return Err(BodyError::bad(UNSEEN_AFTER, "cannot be combined with scope \"device\"; hint: omit one of them"));
    }
    let mut engagement = Engagement {
        steps,
        settle_on,
        scope,
        targets: targets(fields)?,
        window,
        ttl: fields.duration("ttl", WAIT)?,
        expires_at: time(fields, "expires_at")?,
        // A campaign's `not_before` becomes its start time.
        not_before: if purpose == Purpose::Campaign { None } else { not_before(fields)? },
        priority: fields.integer("priority", PRIORITY)?.map_or(0, |priority| i8::try_from(priority).expect("PRIORITY fits")),
        max_offers: fields.integer("max_offers", MAX_OFFERS)?.map_or(0, |count| u32::try_from(count).expect("MAX_OFFERS fits")),
        snooze: fields.duration("snooze", WAIT)?,
        is_forever,
        revision,
        group: group.transpose()?,
        spacing,
        unseen_after,
        show_on: fields
            .value("show_on")
            .map(|show_on| condition_field("show_on", show_on, SHOW_ON_MAX_BYTES, Condition::parse))
            .transpose()?,
        ..Engagement::new(id, payload)
    };
    if engagement.not_before.is_some_and(|not_before| engagement.has_expired(not_before)) {
        return Err(BodyError::bad("expires_at", "must be after `not_before`, or the engagement would never be offered"));
    }
    engagement.fingerprint = match purpose {
        Purpose::Publish { .. } => publish_fingerprint(&engagement, requested, &meaning),
        Purpose::Campaign => fingerprint(&engagement, &meaning),
    };
    warnings.extend(too_long(&engagement, purpose));
    Ok((engagement, warnings))
}

/// The fingerprint of a direct publish leaves out what its flow takes from the payload. Stored fingerprints were
/// computed that way, and a retry has to match them.
fn publish_fingerprint(engagement: &Engagement, requested: RequestedFlow, payload: &Value) -> u64 {
    fingerprint(&requested.without_view().apply_to(engagement), payload)
}

/// Returns the `steps` and `settle_on` that a campaign with this engagement gets if it omits them. Returns `None` if the
/// payload is valid only with the configured link schemes, or not at all.
pub(crate) fn campaign_defaults(engagement: &Engagement) -> Option<(u8, SettleOn)> {
    let view = kinds::read(&serde_json::from_slice(&engagement.payload.0).ok()?, &[]).transpose().ok()?;
    let with_steps = |steps| RequestedFlow { steps, settle_on: None }.of_campaign(view);
    Some((with_steps(None).steps, with_steps(Some(engagement.steps)).settle_on))
}

/// Returns the engagement with the fingerprints that its other spellings have:
///
/// - `not_before` is 0 or absent.
/// - `steps` and `settle_on` are given, or follow from the payload.
#[must_use]
pub(crate) fn equivalent_forms(engagement: &Engagement, link_schemes: &[String]) -> Vec<Engagement> {
    let Ok(meaning) = serde_json::from_slice(&engagement.payload.0) else { return Vec::new() };
    let view = kinds::read(&meaning, link_schemes).and_then(Result::ok);
    let flow = Flow::of(engagement);
    let starts = match engagement.not_before {
        None | Some(LedgerTime(0)) => vec![None, Some(LedgerTime(0))],
        start => vec![start],
    };
    let requests = [None, Some(flow.steps)]
        .into_iter()
        .flat_map(|steps| [None, Some(flow.settle_on)].map(|settle_on| RequestedFlow { steps, settle_on }));
    let mut fingerprints = BTreeSet::new();
    for requested in requests.filter(|requested| requested.of_publish(view, engagement.revision) == flow) {
        for &not_before in &starts {
            fingerprints.insert(publish_fingerprint(&Engagement { not_before, ..engagement.clone() }, requested, &meaning));
        }
    }
    fingerprints.remove(&engagement.fingerprint);
    fingerprints.into_iter().map(|fingerprint| Engagement { fingerprint, ..engagement.clone() }).collect()
}

/// Warns about durations that extend past the end of the engagement.
fn too_long(engagement: &Engagement, purpose: Purpose) -> Vec<Fault> {
    let Engagement { window, ttl, unseen_after, not_before, expires_at, .. } = *engagement;
    let mut faults = Vec::new();
    let window = match (window, purpose) {
        (Some(window), _) => window,
        (None, Purpose::Campaign) => *WINDOW.end(),
        // The default window lasts until `expires_at`.
        (None, Purpose::Publish { .. }) if expires_at.is_some() => *WINDOW.end(),
        (None, Purpose::Publish { window_length }) => {
            // The end of a scheduled delivery's window depends on the time of the publish.
            let is_scheduled = not_before.is_some_and(|not_before| not_before.0 > 0);
            if let Some(ttl) = ttl.filter(|ttl| *ttl > window_length && !is_scheduled) {
                let (offered_for, ttl) = (duration::format(window_length), duration::format(ttl));
                let must =
                    format!("exceeds the default window of {offered_for} (`window.length`); hint: also set {{\"window\":\"{ttl}\"}}");
                faults.push(Fault { field: "ttl".to_owned(), must });
            }
            window_length
        }
    };
    let ends_after = ttl.unwrap_or(window).min(window);
    if unseen_after.is_some_and(|unseen_after| unseen_after >= ends_after) {
        let ends_after = duration::format(ends_after);
        let must =
            format!("would never fire, because the engagement ends after {ends_after}; hint: shorten it, or extend `window` and `ttl`");
        faults.push(Fault { field: UNSEEN_AFTER.to_owned(), must });
    }
    faults
}

/// Parses the optional `not_before`.
pub(super) fn not_before(fields: &Fields<'_>) -> Result<Option<LedgerTime>, BodyError> {
    const NAME: &str = "not_before";
    if fields.integer(NAME, NOT_BEFORE)? == Some(0) { Ok(Some(LedgerTime(0))) } else { time(fields, NAME) }
}

/// Parses an optional time, in milliseconds since the Unix epoch.
pub(super) fn time(fields: &Fields<'_>, name: &'static str) -> Result<Option<LedgerTime>, BodyError> {
    let at = fields.integer(name, NOT_BEFORE)?;
    if at.is_some_and(|at| at < NOT_BEFORE_LEAST) {
        return Err(BodyError::bad(name, "is before 2001; hint: the value looks like seconds, but must be in ms since the epoch"));
    }
    Ok(at.map(|at| LedgerTime(at.cast_unsigned())))
}

fn notice(fields: &Fields<'_>) -> Result<Notice, BodyError> {
    if let Some(name) = fields.given().find(|name| !NOTICE_FIELDS.contains(name)) {
        return Err(BodyError::bad(name, "is not supported with mode \"fire_and_forget\"; hint: omit it"));
    }
    let id = fields.id("id", EngagementId::parse)?;
    let (payload, _) = payload(fields.raw("payload"))?;
    Ok(Notice { id, payload, targets: targets(fields)? })
}

fn targets(fields: &Fields<'_>) -> Result<Targets, BodyError> {
    let targets = fields.word("targets", &[("active", Targets::Active), ("all", Targets::All)])?;
    Ok(targets.unwrap_or(Targets::Active))
}

/// Returns the payload verbatim and parsed. Parsing catches lone surrogates and out-of-range numbers. The depth is
/// limited like an ack's data, because an offer adds two levels and some parsers stop at 128.
fn payload(raw: Option<&RawValue>) -> Result<(Payload, Value), BodyError> {
    parse_payload(raw.ok_or_else(|| BodyError::bad("payload", "is required"))?.get())
}

/// Like [`payload`], but writes the numbers of a built-in view as plain integers. The ledger reads a survey's scales and
/// branches only in that spelling.
pub(super) fn campaign_payload(raw: Option<&RawValue>) -> Result<(Payload, Value), BodyError> {
    let (verbatim, meaning) = payload(raw)?;
    match raw {
        Some(raw) if kinds::is_built_in(&meaning) => parse_payload(&integers::normalize(raw.get())),
        _ => Ok((verbatim, meaning)),
    }
}

fn parse_payload(text: &str) -> Result<(Payload, Value), BodyError> {
    if text.len() > PAYLOAD_MAX_BYTES {
        let must = format!("has {} bytes of JSON, but the limit is {PAYLOAD_MAX_BYTES}", text.len());
        return Err(BodyError::TooLarge { field: "payload".to_owned(), must });
    }
    let meaning = serde_json::from_str(text).map_err(|error| BodyError::bad("payload", format!("is not valid JSON: {error}")))?;
    if !json::is_portable(text) {
        return Err(BodyError::bad("payload", format!("is nested too deeply; the limit is {} levels", json::DEPTH_MAX)));
    }
    Ok((Payload(Bytes::copy_from_slice(text.as_bytes())), meaning))
}
