//! Keeps the answers from the console's sample page out of real results.
//!
//! They count while a campaign has no others, so that a new user sees results after trying the page. A shard knows only
//! its own responses, so the check runs before each read of the results.

use super::{CampaignError, Campaigns};
use crate::ledger::Command;
use crate::ledger::campaign::Campaign;
use crate::ledger::merge::MergeStep;
use crate::ledger::model::ids::{SAMPLE_USER, UserId};
use crate::ledger::responses::{Response, ResponseKey};

impl Campaigns {
    /// Marks the sample user's responses as duplicates if the campaign has another response.
    pub(crate) async fn exclude_sample_responses(&self, campaign: &Campaign) -> Result<(), CampaignError> {
        self.exclude_samples(self.responses_of(campaign.number, &sample_user(), None).await?).await
    }

    /// Like [`Campaigns::exclude_sample_responses`], for all campaigns.
    pub(crate) async fn exclude_all_sample_responses(&self) -> Result<(), CampaignError> {
        self.exclude_samples(self.all_responses_of(&sample_user()).await?).await
    }

    async fn exclude_samples(&self, samples: Vec<Response>) -> Result<(), CampaignError> {
        if samples.iter().all(|sample| sample.record.is_superseded) {
            return Ok(());
        }
        let storage = self.storage().await?;
        for sample in &samples {
            let ResponseKey { campaign, window, .. } = sample.key;
            let sample_count = samples.iter().filter(|other| other.key.campaign == campaign).count() as u64;
            if !sample.record.is_superseded && storage.response_count(campaign) > sample_count {
                let step = MergeStep::MarkDuplicate { campaign, window };
                self.parts.users.call(Command::Merge { user: sample_user(), other: sample_user(), step }).await?;
            }
        }
        Ok(())
    }
}

fn sample_user() -> UserId {
    UserId::parse(SAMPLE_USER).expect("the sample user's ID is valid")
}
