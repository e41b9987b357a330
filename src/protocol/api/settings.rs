//! Parses the team's settings.

use std::ops::RangeInclusive;

use serde_json::Value;
use serde_json::value::RawValue;

use super::fields::{BodyError, Fields};
use super::mistakes;
use crate::ledger::campaign::team::{CAP_MAX, Cap, Retention, TeamSettings};
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::time::Millis;
use crate::protocol::kinds::theme_faults;

pub(crate) const KEEP_RESPONSES: &str = "keep_responses";
const KEEP_RANGE: RangeInclusive<Millis> = Millis(30 * 86_400_000)..=Millis(36_500 * 86_400_000);
const PER_MIN: Millis = Millis(1_000);
const PER_MAX: Millis = Millis(365 * 86_400_000);

/// Parses the body of a PUT. A missing or null setting is off, except that a missing `keep_responses` stays as it is.
pub(crate) fn read(body: &[u8]) -> Result<TeamSettings, BodyError> {
    let fields = Fields::read(body, &["theme", "cap", KEEP_RESPONSES])?;
    // The general hint for durations names only values that are too short.
    let invalid = |_| BodyError::bad(KEEP_RESPONSES, r#"must be a duration from "30d" to "36500d"; hint: a year is "365d""#);
    let period = fields.duration(KEEP_RESPONSES, KEEP_RANGE).map_err(invalid)?.unwrap_or(Millis(0));
    let retention = fields.raw(KEEP_RESPONSES).map(|_| Retention::new(period));
    let cap = fields.value("cap").map(cap).transpose().map_err(|error| error.under("cap"))?;
    Ok(TeamSettings { revision: 0, theme: fields.value("theme").map(theme).transpose()?, cap, retention })
}

/// Parses a value for `keep_responses`.
pub(crate) fn period(text: &str) -> Result<Millis, BodyError> {
    let body = serde_json::json!({KEEP_RESPONSES: text}).to_string();
    Ok(read(body.as_bytes())?.retention.map_or(Millis(0), |retention| retention.period))
}

fn theme(theme: &RawValue) -> Result<Payload, BodyError> {
    mistakes::check_keys("theme", theme.get(), mistakes::KEEP_ONE)?;
    let theme: Value = serde_json::from_str(theme.get()).map_err(|_| BodyError::bad("theme", "must be an object"))?;
    match theme_faults(&theme).into_iter().next() {
        Some(fault) => Err(BodyError::bad(fault.field, fault.must)),
        None => Ok(Payload(theme.to_string().into())),
    }
}

fn cap(cap: &RawValue) -> Result<Cap, BodyError> {
    let fields = Fields::read(cap.get().as_bytes(), &["max", "per"])?;
    let max = fields.integer("max", 1..=i64::from(CAP_MAX))?.and_then(|max| u8::try_from(max).ok());
    let per = fields.duration("per", PER_MIN..=PER_MAX)?;
    Ok(Cap {
        max: max.ok_or_else(|| BodyError::bad("max", "is required"))?,
        per: per.ok_or_else(|| BodyError::bad("per", "is required; hint: \"1d\""))?,
    })
}
