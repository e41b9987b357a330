//! Reads a campaign's revisions and layouts from shard 0, and tries changes without applying them.

use std::sync::Arc;

use super::{CampaignError, Campaigns, HOME};
use crate::interfaces::ReadError;
use crate::ledger::Command;
use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::applied::AppliedState;
use crate::ledger::campaign::revisions::{HistoryQuery, HistoryReply, REVISIONS_MAX, REVISIONS_PER_REPLY, Revision};
use crate::ledger::model::ids::EngagementId;
use crate::ledger::model::reply::Reply;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::responses::layouts::Layouts;
use crate::ledger::responses::question_map::QuestionMap;

/// Whether the commands of a change are committed.
pub(super) enum Mode {
    Commit,
    /// Holds the commands tried so far, which the next one builds on.
    DryRun(Vec<Command>),
}

impl Campaigns {
    /// Returns a campaign's stored revisions, newest first. `campaign` must include its payload.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn revisions(&self, campaign: &Campaign) -> Result<Vec<Arc<Revision>>, ReadError> {
        let mut revisions: Vec<Arc<Revision>> = Vec::new();
        loop {
            let before = revisions.last().map_or(campaign.revision + 1, |oldest| oldest.revision);
            let reply = self.history(HistoryQuery::Revisions { campaign: campaign.number, before }).await?;
            let HistoryReply::Revisions(page) = reply else { return Err(ReadError) };
            let is_last = page.len() < REVISIONS_PER_REPLY;
            revisions.extend(page);
            if is_last {
                break;
            }
        }
        if revisions.first().is_none_or(|newest| newest.revision < campaign.revision) {
            revisions.insert(0, Arc::new(Revision::current(campaign)));
            revisions.truncate(REVISIONS_MAX);
        }
        Ok(revisions)
    }

    /// Returns the record of a campaign's file. Shard 0 must have rules that record it.
    pub(crate) async fn applied(&self, id: &EngagementId) -> Result<AppliedState, ReadError> {
        let HistoryReply::Applied(state) = self.history(HistoryQuery::Applied(id.clone())).await? else { return Err(ReadError) };
        Ok(state)
    }

    /// Returns the layouts that users may have answered. `campaign` must include its payload.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn layouts(&self, campaign: &Campaign) -> Result<Layouts, ReadError> {
        let HistoryReply::Layouts(layouts) = self.history(HistoryQuery::Layouts(campaign.number)).await? else { return Err(ReadError) };
        let mut layouts = Arc::unwrap_or_clone(layouts);
        layouts.record_current(campaign);
        Ok(layouts)
    }

    /// Returns the map for reading a campaign's responses. `campaign` must include its payload.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn question_map(&self, campaign: &Campaign) -> Result<QuestionMap, ReadError> {
        Ok(self.layouts(campaign).await?.pair().0)
    }

    /// Sends a command to shard 0, or gets the reply that it would have.
    pub(super) async fn call_home(&self, command: Command, mode: &mut Mode) -> Result<Reply, CampaignError> {
        let Mode::DryRun(commands) = mode else { return Ok(self.parts.users.call_shard(HOME, command).await?.reply) };
        commands.push(command);
        match self.history(HistoryQuery::DryRun(commands.clone())).await? {
            HistoryReply::DryRun(reply) => Ok(*reply),
            _ => Err(ReadError.into()),
        }
    }

    async fn history(&self, query: HistoryQuery) -> Result<HistoryReply, ReadError> {
        match self.parts.read.targeting(HOME, &TargetingQuery::History(query)).await? {
            TargetingReply::History(reply) => Ok(reply),
            _ => Err(ReadError),
        }
    }
}
