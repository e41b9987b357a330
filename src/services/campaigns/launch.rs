//! Launches a draft by saving its stored settings without the flag.

use rand::RngExt as _;

use super::{CampaignError, Campaigns, now};
use crate::interfaces::calls::CallError;
use crate::ledger::campaign::registry::CampaignView;
use crate::ledger::campaign::revisions::{Edit, Precondition};
use crate::ledger::campaign::{CampaignState, Change};
use crate::ledger::model::ids::EngagementId;
use crate::util::rng::rng;

/// A launch starts again after a concurrent edit, up to this many attempts.
const ATTEMPTS_MAX: usize = 5;

impl Campaigns {
    /// Launches a draft and changes nothing else. Idempotent: a retry finishes an interrupted launch.
    pub(crate) async fn launch(&self, id: &EngagementId, author: &str, precondition: &Precondition) -> Result<CampaignView, CampaignError> {
        for _ in 0..ATTEMPTS_MAX {
            let campaign = self.settings(id).await?;
            if campaign.state(now()) == CampaignState::Ended {
                return Err(CampaignError::Ended);
            }
            if !precondition.holds(Some(&campaign)) {
                return Err(CampaignError::PreconditionFailed);
            }
            let edit = Edit {
                id: rng().random(),
                spec: campaign.spec().launched(),
                author: author.to_owned(),
                precondition: Precondition::Unchanged(vec![(campaign.number, campaign.revision)]),
                is_replacement: false,
                is_from_file: false,
            };
            match self.change(id, Change::Edit(Box::new(edit))).await {
                Err(CampaignError::PreconditionFailed) => {}
                result => return result.map(|(_, view)| view),
            }
        }
        Err(CallError::Overloaded.into())
    }
}
