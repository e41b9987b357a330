//! Parses a request for an audience estimate. Its fields have the same form as in a campaign.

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
