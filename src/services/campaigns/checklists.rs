//! Warns about the checklists whose items request a campaign that was deleted.
//!
//! The ledger omits the items of an ended campaign, but it cannot tell a removed campaign from one that is yet to come.

use serde_json::Value;

use super::{Campaigns, HOME, now};
use crate::interfaces::ReadError;
use crate::ledger::campaign::registry::{CampaignFilter, CampaignView, CatalogScope};
use crate::ledger::campaign::{Campaign, CampaignState};
use crate::ledger::model::engagement::{CHECKLIST_KIND, Payload};

impl Campaigns {
    /// Returns a warning for each unfinished checklist that requests this campaign, if the campaign is deleted.
    pub(crate) async fn stranded_checklist_warnings(&self, campaign: &Campaign) -> Result<Vec<String>, ReadError> {
        if !campaign.is_deleted() {
            return Ok(Vec::new());
        }
        let has_item =
            |checklist: Value| checklist["items"].as_array().into_iter().flatten().any(|item| item["request"] == campaign.id().as_str());
        let mut warnings = Vec::new();
        // A listing has no items and no variant payloads. At most `RUNNING_MAX` campaigns are read whole, in turn.
        for CampaignView { campaign: other, .. } in self.definitions(CatalogScope::Unarchived).await? {
            if other.state(now()) == CampaignState::Ended || !is_checklist(&other) && other.spec().options.variants.is_empty() {
                continue;
            }
            let whole = self.parts.read.campaigns(HOME, &CampaignFilter::Whole(other.id().clone())).await?;
            if whole.iter().flat_map(|view| view.campaign.spec().payloads()).filter_map(parse_checklist).any(has_item) {
                warnings.push(format!(
                    "an item of the checklist `{}` requests this campaign, and nobody can tick it once the campaign is removed; hint: edit or remove the item, so that everyone can finish the checklist",
                    other.id()
                ));
            }
        }
        Ok(warnings)
    }
}

pub(super) fn is_checklist(campaign: &Campaign) -> bool {
    parse_checklist(&campaign.spec().engagement.payload).is_some()
}

fn parse_checklist(payload: &Payload) -> Option<Value> {
    serde_json::from_slice::<Value>(&payload.0).ok().filter(|payload| payload["kind"] == CHECKLIST_KIND)
}
