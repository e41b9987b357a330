//! Keeps the answers from the console's sample page out of real results.
//!
//! They count while a campaign has no others, so that a new user sees results after trying the page. A shard knows only
//! its own responses, so the check runs before each read of the results.

use super::{CampaignError, Campaigns};
use crate::ledger::Command;
use crate::ledger::campaign::Campaign;
use crate::ledger::merge::MergeStep;
use crate::ledger::model::ids::{SAMPLE_USER, UserId};

impl Campaigns {
    /// Marks the sample user's responses as duplicates if the campaign has another response.
    pub(crate) async fn exclude_sample_responses(&self, campaign: &Campaign) -> Result<(), CampaignError> {
        let user = UserId::parse(SAMPLE_USER).expect("the sample user's ID is valid");
        let own = self.responses_of(campaign.number, &user, None).await?;
        let counted: Vec<_> = own.iter().filter(|response| !response.record.is_superseded).collect();
        if counted.is_empty() || self.storage().await?.responses_of(campaign) <= own.len() as u64 {
            return Ok(());
        }
        for response in counted {
            let step = MergeStep::MarkDuplicate { campaign: campaign.number, window: response.key.window };
            self.parts.users.call(Command::Merge { user: user.clone(), other: user.clone(), step }).await?;
        }
        Ok(())
    }
}
