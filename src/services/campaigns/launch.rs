//! Launches a draft by saving its stored settings without the flag. Nodes of earlier releases support such an edit, so
//! this also works during an upgrade.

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
            let edit = |precondition| {
                let spec = campaign.spec().launched();
                Change::Edit(Box::new(Edit { id: rng().random(), spec, author: author.to_owned(), precondition, is_replacement: false }))
            };
            let result = match self.change(id, edit(Precondition::Unchanged(vec![(campaign.number, campaign.revision)]))).await {
                Err(CampaignError::PreconditionFailed) => continue,
                // A cluster with a node of 0.2.0 has no preconditions, and cannot detect a concurrent edit.
                Err(CampaignError::Call(CallError::TooNew)) if *precondition == Precondition::None => {
                    self.change(id, edit(Precondition::None)).await
                }
                result => result,
            };
            return result.map(|(_, view)| view);
        }
        Err(CallError::Overloaded.into())
    }
}
