//! Archives campaigns some time after their end, and evicts one when the limit on stored campaigns is reached.

use std::sync::Arc;

use rand::RngExt as _;
use tracing::{info, warn};

use super::history::Mode;
use super::maintenance::CHECK_INTERVAL;
use super::{CampaignError, Campaigns, HOME, now};
use crate::interfaces::calls::CallError;
use crate::ledger::Command;
use crate::ledger::audit::AuditEntry;
use crate::ledger::campaign::registry::{CampaignView, CatalogScope};
use crate::ledger::campaign::{Campaign, CampaignState, Change};
use crate::ledger::model::ids::EngagementId;
use crate::ledger::model::time::Millis;
use crate::ledger::model::version::Version;
use crate::util::rng::rng;

/// The audit log's name for the author of an automatic archiving.
const ARCHIVE_AUTHOR: &str = "campaigns.archive_after";

impl Campaigns {
    /// Archives each campaign `delay` after its end, while this node owns shard 0. Returns only if `delay` is 0.
    pub(crate) async fn run_archiving(self: Arc<Self>, delay: Millis) {
        if delay == Millis(0) {
            return;
        }
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            if self.owns_home() {
                // The next check retries. An unavailable shard is reported elsewhere.
                match self.archive_due(delay).await {
                    Ok(()) | Err(CampaignError::Read(_)) => {}
                    Err(error) => warn!(%error, "failed to archive a campaign; retrying"),
                }
            }
        }
    }

    async fn archive_due(&self, delay: Millis) -> Result<(), CampaignError> {
        let (views, at) = (self.definitions(CatalogScope::Unarchived).await?, now());
        let is_due = |campaign: &Campaign| {
            campaign.keeps_user_state()
                && campaign.ended_at(at).is_some_and(|ended_at| ended_at.plus(delay) <= at)
                && campaign.active_goal(at, Version::NEWEST).is_none()
                && !views.iter().any(|other| other.campaign.depends_on(campaign.id(), at))
        };
        for campaign in views.iter().map(|view| &view.campaign).filter(|campaign| is_due(campaign)) {
            // An edit may have reopened the campaign since the read.
            let change = Change::Archive { if_unchanged: Some((campaign.number, campaign.edition)) };
            let (_, view) = self.change(campaign.id(), change).await?;
            if view.campaign.archived_at().is_some() {
                info!(campaign = campaign.id().as_str(), "campaign archived");
                self.audit(ARCHIVE_AUTHOR, "campaign.archive", campaign.id()).await?;
            }
        }
        Ok(())
    }

    /// Removes an ended campaign to make room for a new one. Returns its ID if it had totals. A campaign with
    /// responses, with the results of an experiment, or with an unfinished follow-up stays.
    pub(super) async fn evict(&self, author: &str, mode: &mut Mode) -> Result<Option<EngagementId>, CampaignError> {
        let (all, storage) = (self.all().await?, self.storage().await?);
        let is_expendable = |CampaignView { campaign, totals }: &&CampaignView| {
            campaign.state(now()) == CampaignState::Ended && totals.open == 0 && storage.responses_of(campaign) == 0
        };
        let active = self.definitions(CatalogScope::Unarchived).await?;
        let is_followed = |campaign: &Campaign| active.iter().any(|other| other.campaign.depends_on(campaign.id(), now()));
        let removal = |campaign: &Campaign| Command::DropCampaign { id: campaign.id().clone(), number: campaign.number };
        let mut oldest = None;
        for CampaignView { campaign, totals } in all.iter().rev().filter(is_expendable) {
            if is_followed(campaign) || self.has_assignments(campaign).await? {
                continue;
            }
            if totals.offered == 0 {
                self.call_home(removal(campaign), mode).await?;
                return Ok(None);
            }
            oldest.get_or_insert(campaign);
        }
        let campaign = oldest.ok_or(CampaignError::TooManyStored)?;
        if matches!(mode, Mode::Commit) {
            // The entry comes first, so that no failure can leave an eviction unrecorded.
            self.audit(author, "campaign.evict", campaign.id()).await?;
            warn!(campaign = campaign.id().as_str(), "evicting an ended campaign with its results; hint: delete unneeded campaigns");
        }
        self.call_home(removal(campaign), mode).await?;
        Ok(Some(campaign.id().clone()))
    }

    async fn audit(&self, author: &str, action: &str, campaign: &EngagementId) -> Result<(), CallError> {
        let (key, action, target) = (author.to_owned(), action.to_owned(), campaign.to_string());
        let entry = AuditEntry { id: rng().random(), key, action, target, ..AuditEntry::default() };
        self.parts.users.call_shard(HOME, Command::Audit(Box::new(entry))).await.map(drop)
    }
}
