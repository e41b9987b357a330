//! The background work of the owner of shard 0. It finishes interrupted changes, ends campaigns that have reached a
//! quota, removes deleted ones and enforces the limit on stored responses. Failures are retried at the next check.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use metrics::gauge;
use tracing::{info, warn};

use super::catalog::add_totals;
use super::storage::{Level, Reported};
use super::{Campaigns, HOME, now};
use crate::ledger::Command;
use crate::ledger::campaign::registry::{CampaignFilter, CampaignView, CatalogScope};
use crate::ledger::campaign::{CampaignEnd, CampaignState, Change};
use crate::ledger::model::ids::{EngagementId, ShardId};
use crate::ledger::model::time::Millis;
use crate::ledger::reads::catalog::CampaignCopy;
use crate::telemetry::names;
use crate::util::clock;

/// Interval between background checks.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Interval for comparing shards when nothing has changed.
const COMPARE_INTERVAL: Duration = Duration::from_secs(30);

/// Each campaign's number and edition. Two copies of a campaign are equal if both match.
type Editions = BTreeMap<EngagementId, (u64, u64)>;

impl Campaigns {
    /// Runs background work while this node owns shard 0. Never returns.
    pub(crate) async fn run_maintenance(self: Arc<Self>) {
        let (mut agreed, mut reported, mut was_used) = (None, Reported::default(), true);
        let mut team_revision = None;
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            if self.owns_home() {
                let Ok(copies) = self.copies(HOME, CatalogScope::All).await else { continue };
                let Ok(home) = self.definitions(CatalogScope::Unarchived).await else { continue };
                // An idle cluster without campaigns need not read all shards.
                if was_used || !copies.is_empty() {
                    self.enforce_storage_limit(&mut reported).await;
                }
                if reported.needs_space() {
                    self.drop_deleted(&home, Millis(0)).await;
                }
                was_used = !copies.is_empty() || agreed.as_ref().is_none_or(|(editions, _): &(Editions, _)| !editions.is_empty());
                self.reconcile(home, editions(&copies), &mut agreed).await;
                if self.team_settings().await.is_ok_and(|settings| Some(settings.revision) != team_revision) {
                    team_revision = self.reconcile_team_settings().await.ok();
                }
            } else {
                (agreed, reported, was_used) = (None, Reported::default(), true);
                gauge!(names::RESPONSES_BYTES).set(0.0);
            }
            self.is_store_nearly_full.store(reported.level != Level::Normal, Ordering::Relaxed);
        }
    }

    pub(super) fn owns_home(&self) -> bool {
        self.parts.owners.owner_of(HOME).is_some_and(|owner| owner.node == self.parts.owners.me())
    }

    /// Reconciles the shards if needed. `agreed` holds the last state that all shards shared, and when it was seen.
    async fn reconcile(&self, home: Vec<CampaignView>, current: Editions, agreed: &mut Option<(Editions, Instant)>) {
        let checked_at = clock::monotonic();
        let is_agreed =
            agreed.as_ref().is_some_and(|(known, at)| *known == current && checked_at.saturating_duration_since(*at) < COMPARE_INTERVAL);
        let has_quota = |CampaignView { campaign, .. }: &CampaignView| {
            let quotas = &campaign.spec().stop_after;
            // After another quota, the users who have an offer can still fill one for answers.
            let is_fillable = !campaign.is_withdrawn() && !campaign.is_filled && quotas.iter().any(|(what, _)| what.counts_answers());
            campaign.state(now()) != CampaignState::Ended && !quotas.is_empty() || campaign.ended.is_some() && is_fillable
        };
        if is_agreed && !home.iter().any(has_quota) {
            return;
        }
        let others = join_all(self.other_shards().map(|shard| self.copies(shard, CatalogScope::All))).await;
        // Read shard 0 again after the others. Campaigns missing from it are dropped, so using the earlier read would
        // drop a campaign that was created in between.
        let Ok(desired) = self.copies(HOME, CatalogScope::All).await.map(|copies| editions(&copies)) else { return };
        let mut all_match = true;
        for (shard, copies) in self.other_shards().zip(&others) {
            all_match &= match copies {
                Ok(copies) => self.reconcile_shard(shard, &desired, &editions(copies)).await,
                Err(_) => false,
            };
        }
        if all_match {
            *agreed = Some((current, checked_at));
            let all = add_totals(home, others.iter().flatten().flatten());
            self.end_reached_campaigns(&all).await;
            self.drop_deleted(&all, self.parts.keep).await;
        }
    }

    /// Makes a shard's campaigns match those of shard 0. Returns whether they already matched.
    async fn reconcile_shard(&self, shard: ShardId, desired: &Editions, known: &Editions) -> bool {
        for id in desired.iter().filter(|(id, edition)| known.get(*id) != Some(edition)).map(|(id, _)| id) {
            let Ok(full_views) = self.parts.read.campaigns(HOME, &CampaignFilter::Whole(id.clone())).await else { continue };
            for CampaignView { campaign, .. } in full_views {
                info!(campaign = id.as_str(), shard = shard.0, "completing interrupted campaign change");
                self.parts.users.call_shard(shard, Command::CopyCampaign(campaign)).await.ok();
            }
        }
        for (id, (number, _)) in known.iter().filter(|(id, _)| !desired.contains_key(*id)) {
            self.parts.users.call_shard(shard, Command::DropCampaign { id: id.clone(), number: *number }).await.ok();
        }
        desired == known
    }

    async fn end_reached_campaigns(&self, all: &[CampaignView]) {
        for CampaignView { campaign, totals } in all.iter().filter(|view| !view.campaign.is_withdrawn() && !view.campaign.is_filled) {
            let quotas = campaign.spec().stop_after.iter();
            let mut reached = quotas.filter(|(what, count)| totals.reached(*what) >= i64::try_from(*count).unwrap_or(i64::MAX));
            let (number, revision) = (campaign.number, campaign.revision);
            let change = match reached.clone().any(|(what, _)| what.counts_answers()) {
                true if campaign.ended.is_none() || totals.open > 0 => Change::Filled { number, revision },
                false if campaign.ended.is_none() && reached.next().is_some() => Change::Reached { number, revision },
                _ => continue,
            };
            if let Err(error) = self.change(campaign.id(), change).await {
                warn!(campaign = campaign.id().as_str(), %error, "failed to end campaign that reached stop_after; retrying");
            }
        }
    }

    /// Removes the campaigns that were deleted at least `keep` ago, with their results. The other shards follow when
    /// they are reconciled.
    async fn drop_deleted(&self, home: &[CampaignView], keep: Millis) {
        let at = now();
        for CampaignView { campaign, .. } in home {
            if let Some(CampaignEnd::Deleted(ended_at)) = campaign.ended
                && ended_at.plus(keep) <= at
            {
                let command = Command::DropCampaign { id: campaign.id().clone(), number: campaign.number };
                self.parts.users.call_shard(HOME, command).await.ok();
            }
        }
    }
}

fn editions(copies: &[CampaignCopy]) -> Editions {
    copies.iter().map(|copy| (copy.id.clone(), (copy.number, copy.edition))).collect()
}
