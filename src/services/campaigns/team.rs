//! Reads and changes the team's settings, and keeps the shards' copies equal.

use std::sync::Arc;

use futures_util::future::try_join_all;

use super::{CampaignError, Campaigns, HOME, map_partial_failure};
use crate::interfaces::ReadError;
use crate::interfaces::calls::CallError;
use crate::ledger::campaign::registry::CampaignView;
use crate::ledger::campaign::team::TeamSettings;
use crate::ledger::model::ids::ShardId;
use crate::ledger::targeting::query::{TargetingQuery, TargetingReply};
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

    async fn team_settings_of(&self, shard: ShardId) -> Result<Arc<TeamSettings>, ReadError> {
        match self.parts.read.targeting(shard, &TargetingQuery::TeamSettings).await? {
            TargetingReply::TeamSettings(settings) => Ok(settings),
            // Nothing can be saved while an older node owns a shard.
            TargetingReply::Unsupported => Ok(Arc::default()),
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
