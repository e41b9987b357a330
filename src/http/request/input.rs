//! What a request says in its path and its query: ids from the path as it was sent, and the parameters of the query, read as strictly as a body.

use std::time::Duration;

use actix_web::{HttpMessage as _, HttpRequest, web};
use std::ops::RangeInclusive;

use crate::hooks;
use crate::ledger::model::ids::{EngagementId, IdError, NoteName, ReaderName, UserId};
use crate::ledger::model::time::Millis;
use crate::protocol::api::fields::new_id;
use crate::protocol::code::Code;
use crate::protocol::{duration, percent};

use crate::http::api::readers::reader_name;
use crate::http::problem::Problem;

/// The place of `{user}` between the slashes of `/v1/users/{user}/engagements/{id}`.
const USER_SEGMENT: usize = 3;
const ENGAGEMENT_SEGMENT: usize = 5;
/// The place of `{name}` in `/v1/cluster/nodes/{name}/drain` and `/v1/outcomes/readers/{name}`.
const NAME_SEGMENT: usize = 4;
/// The place of `{name}` in `/v1/webhooks/{name}/test`.
const WEBHOOK_SEGMENT: usize = 3;
/// The place of `{id}` in `/v1/campaigns/{id}/users`.
const CAMPAIGN_SEGMENT: usize = 3;

/// The user of a path `/v1/users/{user}…`.
///
/// # Errors
/// [`Code::BadRequest`], when it is not an id.
pub fn user(request: &HttpRequest) -> Result<UserId, Problem> {
    id(request, USER_SEGMENT, "user", worded(UserId::parse))
}

/// The user of such a path, to whom something is published.
///
/// # Errors
/// [`Code::BadRequest`], when it is not an id, or one that most clients could not ask for again.
pub fn publishes_to(request: &HttpRequest) -> Result<UserId, Problem> {
    id(request, USER_SEGMENT, "user", |text| new_id(text, UserId::parse))
}

/// The engagement of a path `/v1/users/{user}/engagements/{id}`.
///
/// # Errors
/// [`Code::BadRequest`], when it is not an id.
pub fn engagement(request: &HttpRequest) -> Result<EngagementId, Problem> {
    id(request, ENGAGEMENT_SEGMENT, "id", worded(EngagementId::parse))
}

/// The name of the node of a path `/v1/cluster/nodes/{name}…`. Whether there is one of that name is for the cluster to say.
///
/// # Errors
/// [`Code::BadRequest`], when it is not UTF-8.
pub fn node(request: &HttpRequest) -> Result<String, Problem> {
    id(request, NAME_SEGMENT, "name", |name| Ok(name.to_owned()))
}

/// The reader of a path `/v1/outcomes/readers/{name}`.
///
/// # Errors
/// [`Code::BadRequest`], when it is not an id.
pub fn reader(request: &HttpRequest) -> Result<ReaderName, Problem> {
    id(request, NAME_SEGMENT, "name", reader_name)
}

/// The webhook of a path `/v1/webhooks/{name}…`.
///
/// # Errors
/// [`Code::BadRequest`], when it is not an id, or too long for one.
pub fn webhook(request: &HttpRequest) -> Result<NoteName, Problem> {
    id(request, WEBHOOK_SEGMENT, "name", hooks::note_name)
}

/// The campaign of a path `/v1/campaigns/{id}…`.
///
/// # Errors
/// [`Code::BadRequest`], when it is not an id.
pub fn campaign(request: &HttpRequest) -> Result<EngagementId, Problem> {
    id(request, CAMPAIGN_SEGMENT, "id", |text| new_id(text, EngagementId::parse))
}

/// Reads the path as it was sent: the router's own copy has invalid UTF-8 replaced, so that two ids could be taken for one.
fn id<T>(request: &HttpRequest, segment: usize, field: &str, parse: impl Fn(&str) -> Result<T, String>) -> Result<T, Problem> {
    let bad = |detail: String| Problem::new(Code::BadRequest, format!("`{field}` in the path {detail}")).field(field);
    let sent = request.uri().path().split('/').nth(segment).unwrap_or_default();
    let bytes = percent::decoded(sent).ok_or_else(|| bad("has a `%` that no two hexadecimal digits follow".to_owned()))?;
    let text = std::str::from_utf8(&bytes).map_err(|_| bad("is not UTF-8".to_owned()))?;
    parse(text).map_err(bad)
}

fn worded<T>(parse: fn(&str) -> Result<T, IdError>) -> impl Fn(&str) -> Result<T, String> {
    move |text| parse(text).map_err(|error| format!("is not an id: {error}"))
}

/// Whether something is to be done, or only tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Run {
    Real,
    Dry,
}

impl Run {
    /// Reads the parameter `dry_run`.
    ///
    /// # Errors
    /// [`Code::BadRequest`] for another value than `true` or `false`; [`Code::UnknownField`] for a name that means it and is written otherwise: passed over like any other that
    /// isn't known, it would do what was only to be tried.
    pub fn read(request: &HttpRequest) -> Result<Run, Problem> {
        let query = Query::read_some(request, &[DRY_RUN])?;
        if let Some(name) = query.others().find(|name| means_dry_run(name)) {
            return Err(Problem::new(Code::UnknownField, format!("there is no parameter `{name}`; hint: `{DRY_RUN}`")).field(name));
        }
        match query.text(DRY_RUN) {
            None | Some("false") => Ok(Run::Real),
            Some("true") => Ok(Run::Dry),
            Some(_) => Err(bad(DRY_RUN, "must be true or false")),
        }
    }

    /// Refuses a request that is only to be tried, for a call that can't be.
    ///
    /// # Errors
    /// [`Code::UnknownField`] for `dry_run`, however it is written. One that is `false` says what is done anyway.
    pub fn refuse_dry(request: &HttpRequest) -> Result<(), Problem> {
        let query = Query::read_some(request, &[])?;
        let Some((name, _)) = query.pairs.iter().find(|(name, value)| means_dry_run(name) && value != "false") else { return Ok(()) };
        let detail = format!("there is no parameter `{name}` here, and nothing was done; hint: only publishes can be tried");
        Err(Problem::new(Code::UnknownField, detail).field(name))
    }
}

const DRY_RUN: &str = "dry_run";

fn means_dry_run(name: &str) -> bool {
    name.replace(['-', '_'], "").eq_ignore_ascii_case(&DRY_RUN.replace('_', ""))
}

/// The parameters that the route of a request has, for whoever names the others. In the extensions of the request.
#[derive(Clone, Copy, Debug)]
pub struct RouteParameters(pub &'static [&'static str]);

/// The parameters of a query.
#[derive(Debug)]
pub struct Query {
    known: &'static [&'static str],
    pairs: Vec<(String, String)>,
}

impl Query {
    /// Reads the query of a request that may have these parameters, each once, and no others: a cursor that is misspelt must not begin anew.
    ///
    /// # Errors
    /// [`Code::UnknownField`] for another one, [`Code::BadRequest`] for one that stands there twice.
    pub fn read(request: &HttpRequest, known: &'static [&'static str]) -> Result<Query, Problem> {
        let query = Query::read_some(request, known)?;
        if let Some(name) = query.others().next() {
            let detail = format!("there is no parameter `{name}`; hint: it may be one of {}", known.join(", "));
            return Err(Problem::new(Code::UnknownField, detail).field(name));
        }
        Ok(query)
    }

    /// Reads the query of a request that may have others too: the answer names them.
    pub(crate) fn read_some(request: &HttpRequest, known: &'static [&'static str]) -> Result<Query, Problem> {
        let pairs = web::Query::<Vec<(String, String)>>::from_query(request.query_string());
        let pairs = pairs.map_err(|error| Problem::new(Code::BadRequest, format!("the query is not valid: {error}")))?.into_inner();
        for (index, (name, _)) in pairs.iter().enumerate() {
            if known.contains(&name.as_str()) && pairs[..index].iter().any(|(earlier, _)| earlier == name) {
                return Err(bad(name, "stands there twice"));
            }
        }
        request.extensions_mut().insert(RouteParameters(known));
        Ok(Query { known, pairs })
    }

    /// The names of those that the route doesn't have.
    fn others(&self) -> impl Iterator<Item = &str> {
        self.pairs.iter().map(|(name, _)| name.as_str()).filter(|name| !self.known.contains(name))
    }

    /// A parameter's text.
    #[must_use]
    pub fn text(&self, name: &str) -> Option<&str> {
        self.pairs.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// A whole number within a range.
    ///
    /// # Errors
    /// [`Code::BadRequest`], when it is something else.
    pub fn number(&self, name: &str, range: RangeInclusive<u64>) -> Result<Option<u64>, Problem> {
        let Some(text) = self.text(name) else { return Ok(None) };
        let is_plain = text.bytes().all(|byte| byte.is_ascii_digit());
        match text.parse::<u64>() {
            Ok(number) if is_plain && range.contains(&number) => Ok(Some(number)),
            _ => Err(bad(name, &format!("must be an integer from {} to {}", range.start(), range.end()))),
        }
    }

    /// A duration no longer than `longest`.
    ///
    /// # Errors
    /// [`Code::BadRequest`], when it is something else.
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
