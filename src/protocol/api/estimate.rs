//! Parses the requests for an audience's size and users. Their fields have the same form as in a campaign.

use super::fields::{BodyError, Fields};
use super::{campaign, targeting};
use crate::ledger::campaign::Audience;
use crate::protocol::kinds::Fault;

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
    let audience = campaign::audience_of(fields.value("audience").ok_or_else(|| BodyError::bad("audience", "is required"))?)?;
    let rollout = fields.value("percent").map(targeting::rollout).transpose()?;
    Ok(EstimateRequest { warnings: targeting::audience_warnings(&audience), audience, rollout })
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
        audience: campaign::audience_of(fields.value("audience").ok_or_else(|| BodyError::bad("audience", "is required"))?)?,
        limit: fields.integer("limit", 1..=100)?.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(20),
        after: fields.text("after")?.map(String::from),
    })
}
