//! Manages campaigns from any node.
//!
//! Shard 0 validates and commits each change. [`Campaigns::change`] then copies the result to the other shards before
//! it returns. The owner of shard 0 runs [`Campaigns::run_maintenance`], which finishes interrupted changes, ends campaigns that
//! have reached `stop_after` and enforces the limit on stored responses.
//!
//! Results are read from every shard: [`Responses`] lists all responses, [`Answers`] lists each user's latest, and
//! [`Campaigns::summary`] counts them.

mod answers;
mod feed_answers;
mod follow_ups;
mod history;
mod launch;
mod responses;
pub(crate) mod statistics;
mod storage;
mod summary;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use futures_util::future::{join_all, try_join_all};
use metrics::gauge;
use tracing::{info, warn};

pub use answers::{Answer, Answers};
pub use responses::Responses;
pub use storage::Storage;
pub use summary::{GROUPS_MAX, Page, Selection, VALUES_MAX};

use self::history::Mode;
use self::storage::Level;
use self::summary::TallyCache;
use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::owners::Owners;
use crate::interfaces::{Read, ReadError};
use crate::ledger::Command;
use crate::ledger::campaign::experiment::ArmCounts;
use crate::ledger::campaign::registry::{CampaignFilter, CampaignView, KNOWN_MAX, TARGETING_MAX_BYTES};
use crate::ledger::campaign::revisions::Edit;
use crate::ledger::campaign::totals::Totals;
use crate::ledger::campaign::{Campaign, CampaignEnd, CampaignReply, Change, Fixed};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::model::reply::{ListReply, Reply};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::responses::layouts::{LAYOUT_CHANGES_MAX, LAYOUTS_MAX};
use crate::ledger::targeting::query::{TargetingQuery, TargetingReply};
use crate::telemetry::names;
use crate::util::clock;

/// The authoritative shard for campaigns.
const HOME: ShardId = ShardId(0);
/// Interval between background checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Interval for comparing shards when nothing has changed.
const COMPARE_INTERVAL: Duration = Duration::from_secs(30);

/// An error from a campaign operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CampaignError {
    #[error("campaign not found")]
    NotFound,
    #[error(
        "the campaign has ended; hint: if it reached `ends_at` or `stop_after`, PUT it with a different value to resume it; otherwise create a campaign with another ID"
    )]
    Ended,
    /// The field cannot change because users may be viewing the engagement.
    #[error("`{}` {}; hint: use another ID; a PATCH with `paused` or `ended` stops this campaign and keeps its results", field_of(*.0), restriction_of(*.0))]
    Fixed(Fixed),
    #[error(
        "the limit of {} active campaigns is reached; hint: end an unused one with {{\"ended\":true}} or `engage campaign end --keep-results`",
        crate::ledger::campaign::registry::RUNNING_MAX
    )]
    Full,
    /// A new campaign would end before it starts.
    #[error("`ends_at` is in the past")]
    Late,
    #[error("the limit of {KNOWN_MAX} stored campaigns is reached; hint: export the responses of an ended campaign and delete it")]
    TooManyStored,
    #[error("`by` has more than {VALUES_MAX} distinct values; hint: choose another attribute, or export the responses")]
    TooManyValues,
    #[error("`interval` gives more than {GROUPS_MAX} groups; hint: use a longer interval or a shorter range")]
    TooManyGroups,
    #[error(
        "the conditions and names of all stored campaigns are limited to {TARGETING_MAX_BYTES} bytes; hint: replace long `$in` lists with an attribute"
    )]
    TooLarge,
    #[error(
        "the campaign was created, edited or deleted since you read it; hint: get its definition again, and repeat your change on that"
    )]
    PreconditionFailed,
    #[error(
        "a campaign may have {LAYOUTS_MAX} layouts of its questions, choices, scales and buttons, and change layout {LAYOUT_CHANGES_MAX} times; hint: finish the upgrade, which removes this limit"
    )]
    TooManyLayouts,
    #[error(transparent)]
    Call(#[from] CallError),
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// Returns the API name of an immutable field.
#[must_use]
pub fn field_of(fixed: Fixed) -> &'static str {
    match fixed {
        Fixed::Steps => "engagement.steps",
        Fixed::SettleOn => "engagement.settle_on",
        Fixed::Targets => "engagement.targets",
        Fixed::Draft => "draft",
        Fixed::Variants => "variants",
        Fixed::Goal => "goal",
    }
}

fn restriction_of(fixed: Fixed) -> &'static str {
    match fixed {
        Fixed::Variants => "cannot change in IDs, order, weights or control after the campaign's first assignment or offer",
        Fixed::Goal => "cannot change after the campaign's first assignment",
        _ => "cannot change after the campaign's first offer or assignment",
    }
}

/// Whether a change created the campaign or found an existing one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PutOutcome {
    Created,
    Existing,
}

/// Dependencies of [`Campaigns`].
pub struct CampaignsParts {
    pub users: Arc<dyn Users>,
    pub read: Arc<dyn Read>,
    pub owners: Arc<dyn Owners>,
    /// How long a deleted campaign remains readable.
    pub keep: Millis,
    /// The limit for the responses of all shards.
    pub responses_max_bytes: u64,
}

/// Manages the cluster's campaigns.
pub struct Campaigns {
    parts: CampaignsParts,
    tallies: TallyCache,
    is_store_nearly_full: AtomicBool,
}

impl Campaigns {
    /// Creates the service. [`Campaigns::run_maintenance`] must run for background work.
    #[must_use]
    pub fn new(parts: CampaignsParts) -> Arc<Campaigns> {
        gauge!(names::RESPONSES_MAX_BYTES).set(parts.responses_max_bytes as f64);
        gauge!(names::RESPONSES_BYTES).set(0.0);
        Arc::new(Campaigns { parts, tallies: TallyCache::default(), is_store_nearly_full: AtomicBool::new(false) })
    }

    /// Whether the response store was full or nearly full at the last check. Only the owner of shard 0 checks it.
    #[must_use]
    pub fn is_store_nearly_full(&self) -> bool {
        self.is_store_nearly_full.load(Ordering::Relaxed)
    }

    /// Changes a campaign on all shards. Idempotent: a retry finishes an interrupted change.
    ///
    /// # Errors
    /// [`CampaignError`]. After [`CampaignError::Call`], the change may still complete in the background.
    pub async fn change(&self, id: &EngagementId, change: Change) -> Result<(PutOutcome, CampaignView), CampaignError> {
        let (outcome, campaign) = self.decide(id, change, Mode::Commit).await?;
        self.replicate(&campaign).await.map_err(map_partial_failure)?;
        Ok((outcome, CampaignView { totals: self.totals(&campaign).await?, campaign }))
    }

    /// Returns the result that [`Campaigns::change`] would have, without changing anything.
    ///
    /// # Errors
    /// [`CampaignError`].
    pub async fn try_change(&self, id: &EngagementId, change: Change) -> Result<(PutOutcome, CampaignView), CampaignError> {
        let (outcome, campaign) = self.decide(id, change, Mode::DryRun(Vec::new())).await?;
        let totals = Totals::of_steps(campaign.spec().engagement.steps).plus(&self.totals(&campaign).await?);
        Ok((outcome, CampaignView { totals, campaign }))
    }

    /// Has shard 0 decide a change.
    async fn decide(&self, id: &EngagementId, change: Change, mut mode: Mode) -> Result<(PutOutcome, Arc<Campaign>), CampaignError> {
        let command = |change: Change| Command::ChangeCampaign { id: id.clone(), change };
        let mut reply = self.call_home(command(change.clone()), &mut mode).await?;
        if reply == Reply::Campaign(CampaignReply::TooManyStored) {
            self.call_home(self.eviction().await?, &mut mode).await?;
            reply = self.call_home(command(change.clone()), &mut mode).await?;
        }
        let replacement = match change {
            Change::Put(spec) => Some(Change::Replace(spec)),
            Change::Edit(edit) => Some(Change::Edit(Box::new(Edit { is_replacement: true, ..*edit }))),
            _ => None,
        };
        if let (Reply::Campaign(CampaignReply::Fixed(fixed)), Some(replacement)) = (&reply, replacement)
            && self.can_replace(id, *fixed).await?
        {
            reply = self.call_home(command(replacement), &mut mode).await?;
        }
        let Reply::Campaign(reply) = reply else { return Err(CallError::Unknown.into()) };
        Err(match reply {
            CampaignReply::Created(campaign) => return Ok((PutOutcome::Created, campaign)),
            CampaignReply::Changed(campaign) | CampaignReply::Same(campaign) => return Ok((PutOutcome::Existing, campaign)),
            CampaignReply::Unknown => CampaignError::NotFound,
            CampaignReply::Ended => CampaignError::Ended,
            CampaignReply::Fixed(fixed) => CampaignError::Fixed(fixed),
            CampaignReply::Full => CampaignError::Full,
            CampaignReply::TooLarge => CampaignError::TooLarge,
            CampaignReply::Late => CampaignError::Late,
            CampaignReply::PreconditionFailed => CampaignError::PreconditionFailed,
            CampaignReply::TooManyLayouts => CampaignError::TooManyLayouts,
            // A concurrent request took the free slot.
            CampaignReply::TooManyStored => CallError::Overloaded.into(),
        })
    }

    /// Returns whether no user depends on a fixed field yet.
    async fn can_replace(&self, id: &EngagementId, fixed: Fixed) -> Result<bool, CampaignError> {
        let CampaignView { campaign, totals } = self.get(id).await?;
        let has_assignments = campaign.is_experiment() && self.arms(&campaign).await?.iter().any(|arm| arm.assigned > 0);
        Ok(!has_assignments && (fixed == Fixed::Goal || totals.offered == 0))
    }

    async fn replicate(&self, campaign: &Arc<Campaign>) -> Result<(), CallError> {
        let others = self.other_shards().map(|shard| self.parts.users.call_shard(shard, Command::CopyCampaign(Arc::clone(campaign))));
        try_join_all(others).await.map(drop)
    }

    fn shards(&self) -> impl Iterator<Item = ShardId> + use<> {
        (0..self.parts.read.shard_count()).map(ShardId)
    }

    fn other_shards(&self) -> impl Iterator<Item = ShardId> + use<> {
        self.shards().filter(|shard| *shard != HOME)
    }

    /// Sums a campaign's totals across all shards.
    async fn totals(&self, campaign: &Campaign) -> Result<Totals, ReadError> {
        let which = CampaignFilter::Brief(campaign.id().clone());
        let shards = self.shards().map(|shard| self.parts.read.campaigns(shard, &which));
        let views = try_join_all(shards).await?.into_iter().flatten().filter(|view| view.campaign.number == campaign.number);
        Ok(views.fold(Totals::default(), |totals, view| totals.plus(&view.totals)))
    }

    /// Sums an experiment's counters across all shards. There is one arm per variant, or one if there are no variants.
    pub(crate) async fn arms(&self, campaign: &Campaign) -> Result<Vec<ArmCounts>, ReadError> {
        let query = TargetingQuery::Experiment(campaign.number);
        let mut sums = vec![ArmCounts::default(); campaign.spec().options.variants.len().max(1)];
        for reply in try_join_all(self.shards().map(|shard| self.parts.read.targeting(shard, &query))).await? {
            let TargetingReply::Experiment(arms) = reply else { return Err(ReadError) };
            sums.iter_mut().zip(&arms).for_each(|(sum, arm)| *sum = sum.plus(arm));
        }
        Ok(sums)
    }

    /// Returns a campaign with its payload.
    ///
    /// # Errors
    /// [`CampaignError`].
    pub async fn get(&self, id: &EngagementId) -> Result<CampaignView, CampaignError> {
        let campaign = self.settings(id).await?;
        Ok(CampaignView { totals: self.totals(&campaign).await?, campaign })
    }

    /// Like [`Campaigns::get`] without the totals, so it reads only shard 0.
    ///
    /// # Errors
    /// [`CampaignError`].
    pub async fn settings(&self, id: &EngagementId) -> Result<Arc<Campaign>, CampaignError> {
        let found = self.parts.read.campaigns(HOME, &CampaignFilter::Whole(id.clone())).await?;
        found.into_iter().next().map(|view| view.campaign).ok_or(CampaignError::NotFound)
    }

    /// Returns all campaigns, newest first. Each payload is reduced to its `kind`.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn all(&self) -> Result<Vec<CampaignView>, ReadError> {
        let shards = self.shards().map(|shard| self.parts.read.campaigns(shard, &CampaignFilter::All));
        Ok(sum_shards(try_join_all(shards).await?))
    }

    /// Adds a user to a campaign's list.
    ///
    /// # Errors
    /// [`CallError`].
    pub async fn list(&self, user: UserId, campaign: &EngagementId) -> Result<ListReply, CallError> {
        match self.parts.users.call(Command::List { user, campaign: campaign.clone() }).await?.reply {
            Reply::List(reply) => Ok(reply),
            _ => Err(CallError::Unknown),
        }
    }

    /// Returns each user's latest answer. `campaign` must include its payload.
    #[must_use]
    pub fn answers(&self, campaign: Arc<Campaign>) -> Answers {
        Answers::new(Arc::clone(&self.parts.read), campaign)
    }

    /// Runs background work while this node owns shard 0. Never returns.
    pub async fn run_maintenance(self: Arc<Self>) {
        let (mut agreed, mut level, mut was_used) = (None, Level::default(), true);
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let owners = &self.parts.owners;
            if owners.owner_of(HOME).is_some_and(|owner| owner.node == owners.me()) {
                // Failures are retried at the next check.
                let Ok(home) = self.parts.read.campaigns(HOME, &CampaignFilter::All).await else { continue };
                // An idle cluster without campaigns need not read all shards.
                if was_used || !home.is_empty() {
                    self.enforce_storage_limit(&mut level).await;
                }
                if level == Level::Full {
                    self.drop_deleted(&home, Millis(0)).await;
                }
                was_used = !home.is_empty() || agreed.as_ref().is_none_or(|(editions, _): &(Editions, _)| !editions.is_empty());
                self.reconcile(&home, &mut agreed).await;
            } else {
                (agreed, level, was_used) = (None, Level::default(), true);
                gauge!(names::RESPONSES_BYTES).set(0.0);
            }
            self.is_store_nearly_full.store(level != Level::Normal, Ordering::Relaxed);
        }
    }

    /// Reconciles the shards if needed. `agreed` holds the last state that all shards shared, and when it was seen.
    async fn reconcile(&self, home: &[CampaignView], agreed: &mut Option<(Editions, Instant)>) {
        let (editions, now) = (editions(home), clock::monotonic());
        let is_agreed =
            agreed.as_ref().is_some_and(|(known, at)| *known == editions && now.saturating_duration_since(*at) < COMPARE_INTERVAL);
        let has_quota = home.iter().any(|view| view.campaign.ended.is_none() && !view.campaign.spec().stop_after.is_empty());
        if is_agreed && !has_quota {
            return;
        }
        let shards: Vec<ShardId> = self.other_shards().collect();
        let others = join_all(shards.iter().map(|shard| self.parts.read.campaigns(*shard, &CampaignFilter::All))).await;
        // Read shard 0 again after the others. Campaigns missing from it are dropped, so using the earlier read would
        // drop a campaign that was created in between.
        let Ok(home) = self.parts.read.campaigns(HOME, &CampaignFilter::All).await else { return };
        let (mut all_match, mut all) = (true, vec![home.clone()]);
        for (shard, views) in shards.into_iter().zip(others) {
            match views {
                Ok(views) => {
                    all_match &= self.reconcile_shard(shard, &home, &views).await;
                    all.push(views);
                }
                Err(ReadError) => all_match = false,
            }
        }
        if all_match {
            *agreed = Some((editions, now));
            self.end_reached_campaigns(&sum_shards(all)).await;
            self.drop_deleted(&home, self.parts.keep).await;
        }
    }

    /// Makes a shard's campaigns match those of shard 0. Returns whether they already matched.
    async fn reconcile_shard(&self, shard: ShardId, home: &[CampaignView], views: &[CampaignView]) -> bool {
        let (desired, known) = (editions(home), editions(views));
        let mut is_same = true;
        for id in desired.iter().filter(|(id, edition)| known.get(*id) != Some(edition)).map(|(id, _)| id) {
            is_same = false;
            let Ok(full_views) = self.parts.read.campaigns(HOME, &CampaignFilter::Whole(id.clone())).await else { continue };
            for CampaignView { campaign, .. } in full_views {
                info!(campaign = id.as_str(), shard = shard.0, "completing interrupted campaign change");
                // Failures are retried at the next check.
                self.parts.users.call_shard(shard, Command::CopyCampaign(campaign)).await.ok();
            }
        }
        for (id, (number, _)) in known.iter().filter(|(id, _)| !desired.contains_key(*id)) {
            is_same = false;
            self.parts.users.call_shard(shard, Command::DropCampaign { id: id.clone(), number: *number }).await.ok();
        }
        is_same
    }

    async fn end_reached_campaigns(&self, all: &[CampaignView]) {
        for CampaignView { campaign, totals } in all.iter().filter(|view| view.campaign.ended.is_none()) {
            let is_reached =
                campaign.spec().stop_after.iter().any(|(what, count)| totals.reached(*what) >= i64::try_from(*count).unwrap_or(i64::MAX));
            if is_reached {
                let change = Change::Reached { number: campaign.number, revision: campaign.revision };
                if let Err(error) = self.change(campaign.id(), change).await {
                    warn!(campaign = campaign.id().as_str(), %error, "failed to end campaign that reached stop_after; retrying");
                }
            }
        }
    }

    /// Removes the campaigns that were deleted at least `keep` ago, with their results.
    async fn drop_deleted(&self, home: &[CampaignView], keep: Millis) {
        let at = now();
        for CampaignView { campaign, .. } in home {
            if let Some(CampaignEnd::Deleted(ended_at)) = campaign.ended
                && ended_at.plus(keep) <= at
            {
                let command = Command::DropCampaign { id: campaign.id().clone(), number: campaign.number };
                // Failures are retried at the next check. The other shards follow through `align`.
                self.parts.users.call_shard(HOME, command).await.ok();
            }
        }
    }
}

fn now() -> LedgerTime {
    LedgerTime(clock::cluster_ms())
}

/// Maps an error after shard 0 has committed to `Unknown`. The other shards get the change later, so the error must not
/// imply that nothing changed.
fn map_partial_failure(error: CallError) -> CallError {
    match error {
        CallError::Unavailable | CallError::Unknown | CallError::Overloaded => CallError::Unknown,
        // This error names the remedy and does not imply that nothing changed.
        CallError::TooNew => CallError::TooNew,
    }
}

/// Each campaign's number and edition. Two copies of a campaign are equal if both match.
type Editions = BTreeMap<EngagementId, (u64, u64)>;

fn editions(views: &[CampaignView]) -> Editions {
    views.iter().map(|view| (view.campaign.id().clone(), (view.campaign.number, view.campaign.edition))).collect()
}

/// Returns shard 0's campaigns with totals summed across all shards, newest first.
fn sum_shards(shards: Vec<Vec<CampaignView>>) -> Vec<CampaignView> {
    let mut shards = shards.into_iter();
    let mut all: BTreeMap<u64, CampaignView> = shards.next().into_iter().flatten().map(|view| (view.campaign.number, view)).collect();
    for view in shards.flatten() {
        if let Some(own) = all.get_mut(&view.campaign.number) {
            own.totals = std::mem::take(&mut own.totals).plus(&view.totals);
        }
    }
    all.into_values().rev().collect()
}

// Names of released versions.
#[doc(hidden)]
pub use self::PutOutcome as Was;
#[doc(hidden)]
impl Campaigns {
    pub async fn tend(self: Arc<Self>) {
        self.run_maintenance().await
    }
}
