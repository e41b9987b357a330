//! One publish: `{"id", "payload", "steps", …}` (CONTRACT §7), read into what the ledger takes. Every bound of the contract is checked here and nowhere behind.

use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::ledger::model::engagement::{Engagement, PAYLOAD_MAX_BYTES, Payload, STEPS_MAX, Scope, SettleOn, Targets};
use crate::ledger::model::ids::{EngagementId, GroupName};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::user::profile::SPACING_MAX;
use crate::protocol::duration::{self, DAY};
use crate::protocol::json;
use crate::protocol::kinds::{self, Fault};

use super::fields::{BodyError, Fields};
use super::fingerprint::fingerprint;

/// The fields of one item of a publish to many.
pub const ITEM_FIELDS: &[&str] = &[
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
    "not_before",
    "priority",
    "max_offers",
    "snooze",
    "revision",
    "group",
    "spacing",
    "unseen_after",
];
/// The fields of a publish.
pub const FIELDS: &[&str] = ITEM_FIELDS.split_at(1).1;
/// What a fire-and-forget publish may say.
const NOTICE_FIELDS: [&str; 5] = ["user", "id", "payload", "targets", "mode"];

/// The span that an engagement's own window may have.
pub const WINDOW: RangeInclusive<Millis> = Millis(1_000)..=Millis(366 * DAY);
/// Or this: never again for the person.
pub const FOREVER: &str = "forever";
/// The span that a `ttl` or a `snooze` may have.
pub const WAIT: RangeInclusive<Millis> = Millis(1)..=Millis(366 * DAY);
/// `spacing`.
pub const SPACING: RangeInclusive<Millis> = Millis(1_000)..=SPACING_MAX;
/// `revision`.
pub const REVISION: RangeInclusive<i64> = 1..=9_007_199_254_740_991;
/// `priority`.
pub const PRIORITY: RangeInclusive<i64> = -100..=100;
/// `steps`.
pub const STEPS: RangeInclusive<i64> = 1..=STEPS_MAX as i64;
/// `max_offers`.
pub const MAX_OFFERS: RangeInclusive<i64> = 0..=u32::MAX as i64;
/// `not_before`: to the end of the year 9999.
pub const NOT_BEFORE: RangeInclusive<i64> = 0..=253_402_300_799_999;
pub(super) const UNSEEN_AFTER: &str = "unseen_after";
/// A `not_before` between 0, which means at once, and this, the year 2001, is in seconds.
pub(super) const NOT_BEFORE_LEAST: i64 = 978_307_200_000;

/// What is published, by its mode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Publish {
    /// `mode: "standard"`: into the ledger. Shared, so that a publish to many has one payload. With what the ready-made views can't draw of it, since it may be meant for others.
    Standard(Arc<Engagement>, Vec<Fault>),
    /// `mode: "fire_and_forget"`: to whom is connected, once.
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
    /// Reads the body of a publish to one user. One without a window of its own lives for `window_length`.
    ///
    /// # Errors
    /// [`BodyError`], which names the field.
    pub fn read(text: &[u8], window_length: Millis) -> Result<Publish, BodyError> {
        Publish::from_fields(&Fields::read(text, FIELDS)?, window_length)
    }

    /// Makes a publish of the fields of an object.
    ///
    /// # Errors
    /// [`BodyError`], which names the field.
    pub fn from_fields(fields: &Fields<'_>, window_length: Millis) -> Result<Publish, BodyError> {
        let mode = fields.word("mode", &[("standard", Mode::Standard), ("fire_and_forget", Mode::FireAndForget)])?;
        if mode == Some(Mode::FireAndForget) {
            notice(fields).map(Publish::FireAndForget)
        } else {
            let id = fields.id("id", EngagementId::parse)?;
            let (engagement, warnings) = engagement_of(fields, id, Purpose::Publish { window_length })?;
            Ok(Publish::Standard(Arc::new(engagement), warnings))
        }
    }

    /// The publisher's name for it.
    #[must_use]
    pub fn id(&self) -> &EngagementId {
        match self {
            Publish::Standard(engagement, _) => &engagement.id,
            Publish::FireAndForget(notice) => &notice.id,
        }
    }

    /// The same, as it stands at `path` in a larger body.
    pub(super) fn under(mut self, path: impl Fn() -> String) -> Publish {
        if let Publish::Standard(_, warnings) = &mut self {
            warnings.iter_mut().for_each(|fault| fault.field = format!("{}.{}", path(), fault.field));
        }
        self
    }

    /// Takes out what the ready-made views can't draw of it.
    pub fn take_warnings(&mut self) -> Vec<Fault> {
        match self {
            Publish::Standard(_, warnings) => std::mem::take(warnings),
            Publish::FireAndForget(_) => Vec::new(),
        }
    }
}

/// What an engagement is made for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// One person. It lives for `window_length` where it has no window of its own, and its payload may be anything: programs have kinds of their own.
    Publish { window_length: Millis },
    /// Many people, each once for ever. A payload of a known kind must be right, and says by itself how many steps it has.
    Campaign,
}

/// Makes an engagement of this id of all other fields. With it comes what its publisher may have meant otherwise.
pub(super) fn engagement_of(fields: &Fields<'_>, id: EngagementId, purpose: Purpose) -> Result<(Engagement, Vec<Fault>), BodyError> {
    let (payload, meaning) = payload(fields.raw("payload"))?;
    let steps = fields.integer("steps", STEPS)?.map(|steps| u8::try_from(steps).expect("STEPS fits"));
    let settle_on = fields.word("settle_on", &[("shown", SettleOn::Shown), ("completed", SettleOn::Completed)])?;
    let kind = kinds::read(&meaning);
    let drawn = kind.as_ref().and_then(|read| read.as_ref().ok()).copied();
    let derived = drawn.filter(|_| purpose == Purpose::Campaign);
    let steps = steps.or(derived.map(|drawn| drawn.steps)).unwrap_or(1);
    let settle_on =
        settle_on.or(derived.map(|drawn| drawn.settle_on)).unwrap_or(if steps == 1 { SettleOn::Shown } else { SettleOn::Completed });
    let mut warnings = kind.map_or(Vec::new(), |read| read.map_or_else(|faults| faults, |drawn| drawn.misfits(steps, settle_on)));
    if let (Purpose::Campaign, Some(Fault { field, must })) = (purpose, warnings.first()) {
        return Err(BodyError::bad(field, must));
    }
    warnings.extend(drawn.and_then(|drawn| drawn.loss(settle_on)));
    warnings.extend(kinds::misspelt(&meaning));
    let is_forever = match fields.text("window").ok().flatten() {
        Some(window) => window == FOREVER,
        None => purpose == Purpose::Campaign && !fields.given().any(|name| name == "window"),
    };
    let window = if is_forever { Some(*WINDOW.end()) } else { fields.duration("window", WINDOW)? };
    let group = fields
        .text("group")?
        .map(|group| GroupName::parse(&group).map_err(|error| BodyError::bad("group", format!("is no name of one: {error}"))));
    let spacing = fields.duration("spacing", SPACING)?;
    if spacing.is_some() && group.is_none() {
        return Err(BodyError::bad("spacing", "needs a `group`: it is the time since another one of it was shown"));
    }
    let scope = fields.word("scope", &[("user", Scope::User), ("device", Scope::Device)])?.unwrap_or(Scope::User);
    let unseen_after = fields.duration(UNSEEN_AFTER, WAIT)?;
    if unseen_after.is_some() && scope == Scope::Device {
        return Err(BodyError::bad(UNSEEN_AFTER, "means nothing with scope \"device\"; hint: leave one of them out"));
    }
    let mut engagement = Engagement {
        steps,
        settle_on,
        scope,
        targets: targets(fields)?,
        window,
        ttl: fields.duration("ttl", WAIT)?,
        // A campaign's is when it starts.
        not_before: if purpose == Purpose::Campaign { None } else { not_before(fields)? },
        priority: fields.integer("priority", PRIORITY)?.map_or(0, |priority| i8::try_from(priority).expect("PRIORITY fits")),
        max_offers: fields.integer("max_offers", MAX_OFFERS)?.map_or(0, |count| u32::try_from(count).expect("MAX_OFFERS fits")),
        snooze: fields.duration("snooze", WAIT)?,
        is_forever,
        revision: fields.integer("revision", REVISION)?.map_or(0, i64::cast_unsigned),
        group: group.transpose()?,
        spacing,
        unseen_after,
        ..Engagement::new(id, payload)
    };
    engagement.fingerprint = fingerprint(&engagement, &meaning);
    warnings.extend(too_long(&engagement, purpose));
    Ok((engagement, warnings))
}

/// The same engagement in the other words for "at once": with a `not_before` of 0, or without. None, where it has a time. Each has a fingerprint of its own, and logs hold both.
#[must_use]
pub fn in_other_words(engagement: &Engagement) -> Option<Engagement> {
    let not_before = match engagement.not_before {
        None => Some(LedgerTime(0)),
        Some(LedgerTime(0)) => None,
        Some(_) => return None,
    };
    let meaning = serde_json::from_slice(&engagement.payload.0).ok()?;
    let mut other = Engagement { not_before, ..engagement.clone() };
    other.fingerprint = fingerprint(&other, &meaning);
    Some(other)
}

/// The times of an engagement that reach beyond its end.
fn too_long(engagement: &Engagement, purpose: Purpose) -> Vec<Fault> {
    let Engagement { window, ttl, unseen_after, .. } = *engagement;
    let mut faults = Vec::new();
    let window = match (window, purpose) {
        (Some(window), _) => window,
        (None, Purpose::Campaign) => *WINDOW.end(),
        (None, Purpose::Publish { window_length }) => {
            if let Some(ttl) = ttl.filter(|ttl| *ttl > window_length) {
                let (offered_for, ttl) = (duration::format(window_length), duration::format(ttl));
                let must =
                    format!("is longer than it is offered, {offered_for} (`window.length`); hint: give it {{\"window\":\"{ttl}\"}} too");
                faults.push(Fault { field: "ttl".to_owned(), must });
            }
            window_length
        }
    };
    let ends_after = ttl.unwrap_or(window).min(window);
    if unseen_after.is_some_and(|unseen_after| unseen_after >= ends_after) {
        let ends_after = duration::format(ends_after);
        let must = format!("would never be told: it ends after {ends_after}; hint: make it shorter, or `window` and `ttl` longer");
        faults.push(Fault { field: UNSEEN_AFTER.to_owned(), must });
    }
    faults
}

/// `not_before`, where it is said.
pub(super) fn not_before(fields: &Fields<'_>) -> Result<Option<LedgerTime>, BodyError> {
    let at = fields.integer("not_before", NOT_BEFORE)?;
    if at.is_some_and(|at| (1..NOT_BEFORE_LEAST).contains(&at)) {
        return Err(BodyError::bad("not_before", "lies before 2001; hint: it is in ms since the epoch, and this looks like seconds"));
    }
    Ok(at.map(|at| LedgerTime(at.cast_unsigned())))
}

fn notice(fields: &Fields<'_>) -> Result<Notice, BodyError> {
    if let Some(name) = fields.given().find(|name| !NOTICE_FIELDS.contains(name)) {
        return Err(BodyError::bad(name, "means nothing with mode \"fire_and_forget\"; hint: leave it out"));
    }
    let id = fields.id("id", EngagementId::parse)?;
    let (payload, _) = payload(fields.raw("payload"))?;
    Ok(Notice { id, payload, targets: targets(fields)? })
}

fn targets(fields: &Fields<'_>) -> Result<Targets, BodyError> {
    let targets = fields.word("targets", &[("active", Targets::Active), ("all", Targets::All)])?;
    Ok(targets.unwrap_or(Targets::Active))
}

/// The payload as it was sent, and what it means. Parsing it finds what a reader of mere text lets pass (a lone surrogate, a number without end); its depth is bounded as that of
/// an ack's data is, since an offer puts it two levels down for a parser that may stop at 128.
fn payload(raw: Option<&RawValue>) -> Result<(Payload, Value), BodyError> {
    let text = raw.ok_or_else(|| BodyError::bad("payload", "is needed"))?.get();
    if text.len() > PAYLOAD_MAX_BYTES {
        let must = format!("has {} bytes of JSON text; it may have up to {PAYLOAD_MAX_BYTES}", text.len());
        return Err(BodyError::TooLarge { field: "payload".to_owned(), must });
    }
    let meaning =
        serde_json::from_str(text).map_err(|error| BodyError::bad("payload", format!("is not JSON that can be kept: {error}")))?;
    if !json::is_sound(text) {
        return Err(BodyError::bad("payload", format!("nests too deep; it may have up to {} levels", json::DEPTH_MAX)));
    }
    Ok((Payload(Bytes::copy_from_slice(text.as_bytes())), meaning))
}
