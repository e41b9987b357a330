//! Reads for creating links, and for the survey page's first screen.

use std::sync::Arc;

use super::Campaigns;
use crate::interfaces::ReadError;
use crate::ledger::campaign::Campaign;
use crate::ledger::reads::link::{LinkQuery, LinkState};
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};

/// Longest chain of merged IDs to follow.
const IDS_MAX: usize = 16;

/// Why a link opens nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum LinkError {
    #[error("the link was revoked by a sign-out or an erasure")]
    Revoked,
    #[error("the survey has ended or is not running")]
    Unavailable,
    #[error(transparent)]
    Read(#[from] ReadError),
}

impl Campaigns {
    /// Returns the running campaign that a link opens.
    pub(crate) async fn of_link(&self, mut link: LinkQuery) -> Result<Arc<Campaign>, LinkError> {
        for _ in 0..IDS_MAX {
            let shard = self.parts.read.shard_of(&link.user);
            match self.parts.read.targeting(shard, &TargetingQuery::Link(link.clone())).await? {
                TargetingReply::Link(LinkState::Open(campaign)) => return Ok(campaign),
                TargetingReply::Link(LinkState::Merged(target)) => link.user = target,
                TargetingReply::Link(LinkState::Revoked) => return Err(LinkError::Revoked),
                TargetingReply::Link(LinkState::Unavailable) => return Err(LinkError::Unavailable),
                _ => break,
            }
        }
        Err(ReadError.into())
    }
}
