//! Reads and validates the claims of a token whose signature has been verified.
//!
//! A `null` claim counts as absent, because identity providers write `null` for values that a user lacks.

use std::ops::Range;

use serde_json::Value;

use super::{Access, Claims, NO_CLAIM, Rules, TAGS_CLAIM, TokenError, tags};
use crate::ledger::model::ids::{DeviceId, IdError, UserId};

/// Timestamps in this range are assumed to be ms by mistake (the years 2001 to 5138). Larger values mean "never".
const LIKELY_MILLISECONDS: Range<f64> = 1e12..1e14;

/// Validates `claims` at `now_wall_ms`.
pub(super) fn read(claims: &Value, rules: &Rules, now_wall_ms: u64) -> Result<Claims, TokenError> {
    if !claims.is_object() {
        return Err(TokenError::Claims);
    }
    if let Some(claim) = ["exp", "nbf", "iat"].into_iter().find(|claim| is_in_ms(&claims[*claim])) {
        return Err(TokenError::InMs { claim });
    }
    check_issuer(&claims["iss"], &rules.issuers)?;
    check_audience(&claims["aud"], &rules.audiences)?;
    let user = id(claims, "sub", UserId::parse)?.ok_or(TokenError::Missing { claim: "sub", hint: "set it to the user ID" })?;
    let device = id(claims, "device", DeviceId::parse)?;
    let hint = "set it to the expiry time in seconds since the epoch";
    let mut expires_at_ms = time_ms(claims, "exp")?.ok_or(TokenError::Missing { claim: "exp", hint })?;
    if expires_at_ms <= now_wall_ms {
        // Keep the connection open for as long as the token would still be accepted.
        expires_at_ms = expires_at_ms.saturating_add(rules.leeway_ms);
    }
    if expires_at_ms <= now_wall_ms {
        return Err(TokenError::Expired);
    }
    let latest_ms = now_wall_ms.saturating_add(rules.leeway_ms);
    if time_ms(claims, "nbf")?.is_some_and(|not_before_ms| not_before_ms > latest_ms) {
        return Err(TokenError::NotYet);
    }
    // `iat` does not affect validity, so a malformed value counts as absent. The cast saturates and truncates. A future
    // `iat` also counts as absent, because it would outlive every sign-out.
    let seconds_of = |claim: &str| claims[claim].as_f64().map(|seconds| seconds as u64).filter(|seconds| *seconds <= latest_ms / 1_000);
    // Some providers set only `nbf`. The token did not work before that time.
    let issued_at = seconds_of("iat").or_else(|| seconds_of("nbf")).unwrap_or(0);
    let tags = tags::read(claims, rules.tags_claim.as_deref().unwrap_or(TAGS_CLAIM))?;
    Ok(Claims { user, device, expires_at_ms, issued_at, tags, access: Access::User })
}

fn values_of(accepted: &[String]) -> impl Iterator<Item = &String> {
    accepted.iter().filter(|known| *known != NO_CLAIM)
}

fn may_be_absent(accepted: &[String]) -> bool {
    accepted.iter().any(|known| known == NO_CLAIM)
}

fn check_issuer(issuer: &Value, accepted: &[String]) -> Result<(), TokenError> {
    match issuer {
        _ if accepted.is_empty() => Ok(()),
        // Issuers are often written with and without a trailing slash.
        Value::String(issuer) if values_of(accepted).any(|known| known.trim_end_matches('/') == issuer.trim_end_matches('/')) => Ok(()),
        Value::String(_) => Err(TokenError::Issuer),
        Value::Null if may_be_absent(accepted) => Ok(()),
        Value::Null => Err(TokenError::Missing { claim: "iss", hint: "set it to a value from auth.issuer" }),
        other => Err(wrong_type("iss", other, "a string")),
    }
}

fn check_audience(audience: &Value, accepted: &[String]) -> Result<(), TokenError> {
    let is_accepted = |audience: &Value| values_of(accepted).any(|known| audience.as_str() == Some(known.as_str()));
    match audience {
        _ if accepted.is_empty() || one_or_several(audience).iter().any(is_accepted) => Ok(()),
        Value::String(_) | Value::Array(_) => Err(TokenError::Audience),
        Value::Null if may_be_absent(accepted) => Ok(()),
        Value::Null => Err(TokenError::Missing { claim: "aud", hint: "set it to a value from auth.audience" }),
        other => Err(wrong_type("aud", other, "a string or a list of strings")),
    }
}

/// Reads an optional ID. A number is rejected rather than converted, because JSON libraries round large numbers, which
/// could give two users the same ID.
fn id<T>(claims: &Value, claim: &'static str, parse: fn(&str) -> Result<T, IdError>) -> Result<Option<T>, TokenError> {
    match &claims[claim] {
        Value::Null => Ok(None),
        Value::String(text) => parse(text).map(Some).map_err(|error| TokenError::Id { claim, error }),
        other => Err(wrong_type(claim, other, "a string")),
    }
}

/// Reads an optional time in seconds, which may have a fraction (RFC 7519), and returns it in milliseconds.
fn time_ms(claims: &Value, claim: &'static str) -> Result<Option<u64>, TokenError> {
    const EXPECTED: &str = "a number of seconds since the epoch";
    let value = &claims[claim];
    match value.as_f64() {
        // The cast saturates, so a time too far ahead becomes `u64::MAX`.
        Some(seconds) if seconds >= 0.0 => Ok(Some((seconds * 1000.0) as u64)),
        Some(_) => Err(TokenError::WrongType { claim, found: "negative", expected: EXPECTED }),
        None if value.is_null() => Ok(None),
        None => Err(wrong_type(claim, value, EXPECTED)),
    }
}

fn is_in_ms(time: &Value) -> bool {
    time.as_f64().is_some_and(|time| LIKELY_MILLISECONDS.contains(&time))
}

pub(super) fn one_or_several(value: &Value) -> &[Value] {
    if let Value::Array(values) = value { values.as_slice() } else { std::slice::from_ref(value) }
}

fn wrong_type(claim: &'static str, value: &Value, expected: &'static str) -> TokenError {
    let found = match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "a list",
        Value::Object(_) => "an object",
    };
    TokenError::WrongType { claim, found, expected }
}
