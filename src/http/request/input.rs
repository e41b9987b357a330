//! Parses IDs from the raw request path, and validates query parameters as strictly as body fields.

use std::time::Duration;

use actix_web::{HttpMessage as _, HttpRequest, web};
use std::ops::RangeInclusive;

use crate::ledger::model::ids::{EngagementId, IdError, NoteName, ReaderName, UserId};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::responses::query::TimeRange;
use crate::protocol::api::fields::new_id;
use crate::protocol::code::Code;
use crate::protocol::{duration, percent};
use crate::services::webhooks;

use crate::http::api::readers::reader_name;
use crate::http::problem::Problem;

/// Segment index of `{user}` in `/v1/users/{user}/engagements/{id}`.
const USER_SEGMENT: usize = 3;
const ENGAGEMENT_SEGMENT: usize = 5;
/// Segment index of `{name}` in `/v1/cluster/nodes/{name}/drain` and `/v1/outcomes/readers/{name}`.
const NAME_SEGMENT: usize = 4;
/// Segment index of `{name}` in `/v1/webhooks/{name}/test`.
const WEBHOOK_SEGMENT: usize = 3;
/// Segment index of `{id}` in `/v1/campaigns/{id}/users`.
const CAMPAIGN_SEGMENT: usize = 3;
/// Segment index of `{id}` in `/s/{id}`.
const PUBLIC_CAMPAIGN_SEGMENT: usize = 2;
/// The largest time in a query, which is the largest integer that JavaScript represents exactly.
const TIME_MAX_MS: u64 = (1 << 53) - 1;
/// Times in seconds, from 2001 to 2286. As milliseconds, these would be in early 1970.
const LIKELY_SECONDS: RangeInclusive<u64> = 1_000_000_000..=9_999_999_999;
/// Dates of this century, written as `YYYYMMDD`.
const LIKELY_DATES: RangeInclusive<u64> = 20_000_101..=20_991_231;

/// Parses the user ID in `/v1/users/{user}…`.
///
/// # Errors
/// [`Code::BadRequest`] if the ID is invalid.
pub(crate) fn user(request: &HttpRequest) -> Result<UserId, Problem> {
    id(request, USER_SEGMENT, "user", with_error_text(UserId::parse))
}

/// Like [`user`], for requests that can create the user.
///
/// # Errors
/// [`Code::BadRequest`] if the ID is invalid, or if it is `.` or `..`, which most clients remove from paths.
pub(crate) fn publishes_to(request: &HttpRequest) -> Result<UserId, Problem> {
    id(request, USER_SEGMENT, "user", |text| new_id(text, UserId::parse))
}

/// Parses the engagement ID in `/v1/users/{user}/engagements/{id}`.
///
/// # Errors
/// [`Code::BadRequest`] if the ID is invalid.
pub fn engagement(request: &HttpRequest) -> Result<EngagementId, Problem> {
    id(request, ENGAGEMENT_SEGMENT, "id", with_error_text(EngagementId::parse))
}

/// Parses the node name in `/v1/cluster/nodes/{name}…`. Does not check that the node exists.
///
/// # Errors
/// [`Code::BadRequest`] if the name is not UTF-8.
pub fn node(request: &HttpRequest) -> Result<String, Problem> {
    id(request, NAME_SEGMENT, "name", |name| Ok(name.to_owned()))
}

/// Parses the reader name in `/v1/outcomes/readers/{name}`.
///
/// # Errors
/// [`Code::BadRequest`] if the name is invalid.
pub(crate) fn reader(request: &HttpRequest) -> Result<ReaderName, Problem> {
    id(request, NAME_SEGMENT, "name", reader_name)
}

/// Parses the webhook name in `/v1/webhooks/{name}…`.
///
/// # Errors
/// [`Code::BadRequest`] if the name is invalid or too long.
pub(crate) fn webhook(request: &HttpRequest) -> Result<NoteName, Problem> {
    id(request, WEBHOOK_SEGMENT, "name", webhooks::note_name)
}

/// Parses the campaign ID in `/v1/campaigns/{id}…`.
///
/// # Errors
/// [`Code::BadRequest`] if the ID is invalid.
pub fn campaign(request: &HttpRequest) -> Result<EngagementId, Problem> {
    id(request, CAMPAIGN_SEGMENT, "id", |text| new_id(text, EngagementId::parse))
}

/// Parses the user ID in `/v1/campaigns/{id}/responses/{user}`.
pub(crate) fn respondent(request: &HttpRequest) -> Result<UserId, Problem> {
    id(request, CAMPAIGN_SEGMENT + 2, "user", with_error_text(UserId::parse))
}

/// Parses the campaign ID in `/s/{id}`.
pub(crate) fn public_campaign(request: &HttpRequest) -> Result<EngagementId, Problem> {
    id(request, PUBLIC_CAMPAIGN_SEGMENT, "id", with_error_text(EngagementId::parse))
}

/// Parses a segment of the raw path. The router's copy replaces invalid UTF-8, which could make two IDs collide.
fn id<T>(request: &HttpRequest, segment: usize, field: &str, parse: impl Fn(&str) -> Result<T, String>) -> Result<T, Problem> {
    let bad = |detail: String| Problem::new(Code::BadRequest, format!("`{field}` in the path {detail}")).field(field);
    let sent = request.uri().path().split('/').nth(segment).unwrap_or_default();
    let bytes = percent::decoded(sent).ok_or_else(|| bad("has a `%` that is not followed by two hexadecimal digits".to_owned()))?;
    let text = std::str::from_utf8(&bytes).map_err(|_| bad("is not UTF-8".to_owned()))?;
    parse(text).map_err(bad)
}

fn with_error_text<T>(parse: fn(&str) -> Result<T, IdError>) -> impl Fn(&str) -> Result<T, String> {
    move |text| parse(text).map_err(|error| format!("is not an id: {error}"))
}

/// Whether a request is a dry run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Run {
    Real,
    Dry,
}

impl Run {
    /// Parses the `dry_run` parameter.
    ///
    /// # Errors
    /// [`Code::BadRequest`] for a value other than `true` or `false`. [`Code::UnknownField`] for another spelling of
    /// the name, because ignoring it would turn an intended dry run into a real one.
    pub fn read(request: &HttpRequest) -> Result<Run, Problem> {
        let query = Query::read_some(request, &[DRY_RUN])?;
        if let Some(name) = query.others().find(|name| means_dry_run(name)) {
            return Err(Problem::new(Code::UnknownField, format!("unknown parameter `{name}`; hint: use `{DRY_RUN}`")).field(name));
        }
        match query.text(DRY_RUN) {
            None | Some("false") => Ok(Run::Real),
            Some("true") => Ok(Run::Dry),
            Some(_) => Err(bad(DRY_RUN, "must be true or false")),
        }
    }

    /// Rejects a dry run on a route that does not support one.
    ///
    /// # Errors
    /// [`Code::UnknownField`] for any spelling of `dry_run`, unless its value is `false`.
    pub(crate) fn refuse_dry(request: &HttpRequest) -> Result<(), Problem> {
        let query = Query::read_some(request, &[])?;
        let Some((name, _)) = query.pairs.iter().find(|(name, value)| means_dry_run(name) && value != "false") else { return Ok(()) };
        let detail = format!(
            "this route does not support the parameter `{name}`, so nothing was done; hint: only publishes, campaign PUTs, imports, drains and node removals support dry runs"
        );
        Err(Problem::new(Code::UnknownField, detail).field(name))
    }
}

const DRY_RUN: &str = "dry_run";

fn means_dry_run(name: &str) -> bool {
    name.replace(['-', '_'], "").eq_ignore_ascii_case(&DRY_RUN.replace('_', ""))
}

/// The route's known query parameters. Stored in the request extensions for the `warnings` middleware.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RouteParameters(pub &'static [&'static str]);

/// Parsed query parameters.
#[derive(Debug)]
pub struct Query {
    known: &'static [&'static str],
    pairs: Vec<(String, String)>,
}

impl Query {
    /// Parses a query that may only contain the `known` parameters. Otherwise a misspelled cursor parameter would
    /// silently restart from the beginning.
    ///
    /// # Errors
    /// [`Code::UnknownField`] for an unknown parameter, or [`Code::BadRequest`] for a repeated one.
    pub fn read(request: &HttpRequest, known: &'static [&'static str]) -> Result<Query, Problem> {
        let query = Query::read_some(request, known)?;
        if let Some(name) = query.others().next() {
            let detail = format!("unknown parameter `{name}`; hint: use one of {}", known.join(", "));
            return Err(Problem::new(Code::UnknownField, detail).field(name));
        }
        Ok(query)
    }

    /// Like [`Query::read`], but allows unknown parameters. The response reports them as warnings.
    pub(crate) fn read_some(request: &HttpRequest, known: &'static [&'static str]) -> Result<Query, Problem> {
        let pairs = web::Query::<Vec<(String, String)>>::from_query(request.query_string());
        let pairs = pairs.map_err(|error| Problem::new(Code::BadRequest, format!("the query is not valid: {error}")))?.into_inner();
        for (index, (name, _)) in pairs.iter().enumerate() {
            if known.contains(&name.as_str()) && pairs[..index].iter().any(|(earlier, _)| earlier == name) {
                return Err(bad(name, "appears more than once"));
            }
        }
        request.extensions_mut().insert(RouteParameters(known));
        Ok(Query { known, pairs })
    }

    /// Returns the names of the unknown parameters.
    fn others(&self) -> impl Iterator<Item = &str> {
        self.pairs.iter().map(|(name, _)| name.as_str()).filter(|name| !self.known.contains(name))
    }

    /// Returns a parameter's value.
    #[must_use]
    pub fn text(&self, name: &str) -> Option<&str> {
        self.pairs.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Parses a parameter as an integer in `range`.
    ///
    /// # Errors
    /// [`Code::BadRequest`] if the value is invalid or out of range.
    pub fn number(&self, name: &str, range: RangeInclusive<u64>) -> Result<Option<u64>, Problem> {
        let Some(text) = self.text(name) else { return Ok(None) };
        let text = text.strip_suffix(".0").unwrap_or(text);
        let is_plain = text.bytes().all(|byte| byte.is_ascii_digit());
        match text.parse::<u64>() {
            Ok(number) if is_plain && range.contains(&number) => Ok(Some(number)),
            _ => Err(bad(name, &format!("must be an integer from {} to {}", range.start(), range.end()))),
        }
    }

    /// Parses the parameters `from` and `to`.
    ///
    /// # Errors
    /// [`Code::BadRequest`] if a value is not a time in milliseconds, or if `from` is after `to`.
    pub(crate) fn time_range(&self) -> Result<TimeRange, Problem> {
        let (from, to) = (self.time("from")?, self.time("to")?);
        if from.zip(to).is_some_and(|(from, to)| from > to) {
            return Err(bad("from", "must not be after `to`; hint: swap the two values"));
        }
        Ok(TimeRange { from, to })
    }

    /// Parses a time. A value in another unit is rejected, because it would silently select everything or nothing.
    pub(crate) fn time(&self, name: &str) -> Result<Option<LedgerTime>, Problem> {
        let invalid = |hint: &str| bad(name, &format!("must be a time in milliseconds since the Unix epoch; hint: {hint}"));
        let example = "for 2027-01-15 in UTC, use 1799971200000";
        match self.number(name, 0..=TIME_MAX_MS).map_err(|_| invalid(example))? {
            Some(time) if LIKELY_SECONDS.contains(&time) => Err(invalid(&format!("{time} looks like seconds, so use {time}000"))),
            Some(time) if LIKELY_DATES.contains(&time) => Err(invalid(example)),
            time => Ok(time.map(LedgerTime)),
        }
    }

    /// Parses a parameter as a duration of at most `longest`.
    ///
    /// # Errors
    /// [`Code::BadRequest`] if the value is invalid or too long.
    pub fn duration(&self, name: &str, longest: Duration) -> Result<Option<Duration>, Problem> {
        let Some(text) = self.text(name) else { return Ok(None) };
        let span = duration::parse(text).map(|span| Duration::from_millis(span.0));
        match span {
            Ok(span) if span <= longest => Ok(Some(span)),
            _ => {
                let longest = duration::format(Millis::from(longest));
                Err(bad(name, &format!("must be a duration of up to {longest}; hint: \"30s\"")))
            }
        }
    }
}

pub(crate) fn bad(name: &str, must: &str) -> Problem {
    Problem::new(Code::BadRequest, format!("the parameter `{name}` {must}")).field(name)
}
