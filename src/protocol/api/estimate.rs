//! Parses the requests for an audience's size and users, and for lookups. An audience has the same form as in a campaign.

use std::collections::BTreeSet;

use super::fields::{BodyError, Fields, text_of};
use super::{campaign, mistakes, targeting};
use crate::ledger::campaign::Audience;
use crate::protocol::kinds::Fault;

const LOOKUP_VALUES_MAX: usize = 10_000;
/// The length of the longest email address.
const LOOKUP_VALUE_MAX_BYTES: usize = 320;

/// The users to count.
pub(crate) struct EstimateRequest {
    pub audience: Audience,
    /// In hundredths of a percent.
    pub rollout: Option<u16>,
    /// The warnings that a campaign with this audience would get.
    pub warnings: Vec<Fault>,
}

/// Parses `{"audience":…, "percent":…}`.
pub(crate) fn read(body: &[u8]) -> Result<EstimateRequest, BodyError> {
    let fields = Fields::read(body, &["audience", "percent"])?;
    let audience = audience(&fields)?;
    let rollout = fields.value("percent").map(targeting::rollout).transpose()?;
    Ok(EstimateRequest { warnings: targeting::audience_warnings(&audience), audience, rollout })
}

fn audience(fields: &Fields<'_>) -> Result<Audience, BodyError> {
    let audience = campaign::audience_of(fields.value("audience").ok_or_else(|| BodyError::bad("audience", "is required"))?)?;
    if let Audience::Match(condition) = &audience {
        mistakes::check_condition("audience.match", condition)?;
    }
    Ok(audience)
}

/// The users to list.
pub(crate) struct UsersRequest {
    pub audience: Audience,
    pub limit: usize,
    pub after: Option<String>,
}

/// Parses `{"audience":…, "limit":…, "after":…}`.
pub(crate) fn read_users(body: &[u8]) -> Result<UsersRequest, BodyError> {
    let fields = Fields::read(body, &["audience", "limit", "after"])?;
    Ok(UsersRequest {
        audience: audience(&fields)?,
        limit: fields.integer("limit", 1..=100)?.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(20),
        after: fields.text("after")?.map(String::from),
    })
}

/// What the values of a lookup are.
#[derive(Clone, Copy)]
pub(crate) enum LookupKey {
    Id,
    Email,
}

/// The users to look up.
pub(crate) struct LookupRequest {
    pub by: LookupKey,
    pub values: BTreeSet<String>,
    pub after: Option<String>,
}

/// Parses `{"by":…, "values":[…], "after":…}`.
pub(crate) fn read_lookup(body: &[u8]) -> Result<LookupRequest, BodyError> {
    let fields = Fields::read(body, &["by", "values", "after"])?;
    let by =
        fields.word("by", &[("id", LookupKey::Id), ("email", LookupKey::Email)])?.ok_or_else(|| BodyError::bad("by", "is required"))?;
    let values = fields.list("values", LOOKUP_VALUES_MAX)?.ok_or_else(|| BodyError::bad("values", "is required"))?;
    let values = values.into_iter().enumerate().map(|(index, value)| {
        let text = text_of(value).filter(|text| text.len() <= LOOKUP_VALUE_MAX_BYTES).map(String::from);
        text.ok_or_else(|| {
            BodyError::bad(format!("values[{index}]"), format!("must be a string of at most {LOOKUP_VALUE_MAX_BYTES} bytes"))
        })
    });
    Ok(LookupRequest { by, values: values.collect::<Result<_, _>>()?, after: fields.text("after")?.map(String::from) })
}
