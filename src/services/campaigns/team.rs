//! Reads and changes the team's settings, and keeps the shards' copies equal.

use std::sync::Arc;

use futures_util::future::try_join_all;

use super::checklists::is_checklist;
use super::{CampaignError, Campaigns, HOME, map_partial_failure, now};
use crate::interfaces::ReadError;
use crate::interfaces::calls::CallError;
use crate::ledger::campaign::registry::{CampaignView, CatalogScope};
use crate::ledger::campaign::team::{Cap, TeamSettings};
use crate::ledger::campaign::{Campaign, CampaignState};
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::time::Millis;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::{Command, Reply};

impl Campaigns {
    pub(crate) async fn team_settings(&self) -> Result<Arc<TeamSettings>, ReadError> {
        self.team_settings_of(HOME).await
    }

    /// Changes the settings on all shards. Returns `None` if their revision is not one of `expected`.
    pub(crate) async fn save_team_settings(
        &self,
        settings: TeamSettings,
        expected: Option<Vec<u64>>,
    ) -> Result<Option<Arc<TeamSettings>>, CallError> {
        let command = Command::SaveTeamSettings { settings: Arc::new(settings), expected };
        let Reply::TeamSettings(saved) = self.parts.users.call_shard(HOME, command).await?.reply else { return Err(CallError::Unknown) };
        if let Some(saved) = &saved {
            self.copy_team_settings(saved, self.other_shards()).await.map_err(map_partial_failure)?;
        }
        Ok(saved)
    }

    /// Gives every shard the newest settings, after an interrupted change or a restore. Returns their revision.
    pub(super) async fn reconcile_team_settings(&self) -> Result<u64, CampaignError> {
        let all = try_join_all(self.shards().map(|shard| self.team_settings_of(shard))).await?;
        let newest = all.iter().max_by_key(|settings| settings.revision).ok_or(ReadError)?;
        let behind: Vec<ShardId> = self.shards().filter(|shard| all[usize::from(shard.0)].revision < newest.revision).collect();
        self.copy_team_settings(newest, behind.into_iter()).await?;
        Ok(newest.revision)
    }

    /// Estimates how many connected users the cap keeps from seeing a campaign now.
    pub(crate) async fn held_by_cap(&self, CampaignView { campaign, totals }: &CampaignView) -> Result<u64, ReadError> {
        if totals.waiting + totals.open == 0 || self.team_settings().await?.cap.is_none() {
            return Ok(0);
        }
        let replies = self.ask_all(TargetingQuery::HeldByCap(campaign.id().clone())).await?;
        Ok(replies.into_iter().map(|reply| if let TargetingReply::HeldByCap(count) = reply { count } else { 0 }).sum())
    }

    /// Returns the warning for a saved campaign whose `ttl` the cap can outlast.
    pub(crate) async fn ttl_warning(&self, campaign: &Campaign) -> Result<Option<String>, ReadError> {
        let Some(ttl) = capped_ttl(campaign) else { return Ok(None) };
        let warning = "`engagement.ttl` can expire while the campaign waits for the global cap, so some users may not see it; hint: make it longer than the cap's period, or set `ignore_cap`";
        Ok(self.team_settings().await?.cap.is_some_and(|cap| cap.per >= ttl).then(|| warning.to_owned()))
    }

    /// Returns the warning for a cap that can outlast the `ttl` of stored campaigns.
    pub(crate) async fn cap_warning(&self, cap: Option<Cap>) -> Result<Option<String>, ReadError> {
        let Some(cap) = cap else { return Ok(None) };
        let views = self.definitions(CatalogScope::Unarchived).await?;
        let outlasted = views.iter().filter(|view| capped_ttl(&view.campaign).is_some_and(|ttl| cap.per >= ttl));
        let ids: Vec<String> = outlasted.map(|view| format!("`{}`", view.campaign.id())).collect();
        Ok((!ids.is_empty()).then(|| {
            format!(
                "the cap can outlast the `ttl` of {}, so some users may not see those campaigns; hint: make each `ttl` longer than the cap's period, or set `ignore_cap`",
                ids.join(", ")
            )
        }))
    }

    async fn team_settings_of(&self, shard: ShardId) -> Result<Arc<TeamSettings>, ReadError> {
        match self.parts.read.targeting(shard, &TargetingQuery::TeamSettings).await? {
            TargetingReply::TeamSettings(settings) => Ok(settings),
            _ => Err(ReadError),
        }
    }

    pub(super) async fn copy_team_settings(
        &self,
        settings: &Arc<TeamSettings>,
        shards: impl Iterator<Item = ShardId>,
    ) -> Result<(), CallError> {
        let calls = shards.map(|shard| self.parts.users.call_shard(shard, Command::CopyTeamSettings(Arc::clone(settings))));
        try_join_all(calls).await.map(drop)
    }
}

/// Returns the `ttl` of an unfinished campaign whose deliveries wait for the cap. The ledger's `cap_of` has the same
/// exemptions, except for manual campaigns, whose deliveries are all requested.
fn capped_ttl(campaign: &Campaign) -> Option<Millis> {
    let (engagement, options) = (&campaign.spec().engagement, &campaign.spec().options);
    let ttl = engagement.ttl.filter(|_| campaign.state(now()) != CampaignState::Ended)?;
    let has_control = campaign.winner.is_none() && options.variants.iter().any(|variant| variant.is_control);
    (!options.ignores_cap && !options.is_manual && !has_control && !is_checklist(campaign)).then_some(ttl)
}
