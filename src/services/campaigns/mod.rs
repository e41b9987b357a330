//! Manages campaigns from any node.
//!
//! Shard 0 validates and commits each change. [`Campaigns::change`] then copies the result to the other shards before
//! it returns. The owner of shard 0 also runs [`Campaigns::run_maintenance`], [`Campaigns::run_archiving`] and
//! [`Campaigns::run_retention`].
//!
//! Results are read from every shard: [`Responses`] lists all responses, [`Answers`] lists each user's latest, and
//! [`Campaigns::summary`] counts them.

mod answers;
mod archiving;
mod catalog;
mod checklists;
pub(crate) mod contacts;
mod deletion;
mod experiments;
mod feed_answers;
mod follow_ups;
mod history;
mod launch;
mod links;
mod listed_users;
mod maintenance;
mod responses;
mod retention;
mod sample;
pub mod statistics;
mod storage;
mod summary;
mod team;
mod visitors;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures_util::future::try_join_all;
use metrics::gauge;

pub(crate) use answers::{Answer, Answers};
pub(crate) use links::LinkError;
pub(crate) use storage::Storage;
pub(crate) use summary::{GROUPS_MAX, Grouping, Order, Page, Selection, Summary, Top, VALUES_MAX};
pub(crate) use visitors::is_survey;

use self::history::Mode;
use self::summary::{RANKED_VALUES_MAX, Summaries, TABLE_MIB_MAX};
use self::visitors::VisitorCache;
use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::owners::Owners;
use crate::interfaces::{Read, ReadError};
use crate::ledger::Command;
use crate::ledger::campaign::registry::{CampaignFilter, CampaignView, KNOWN_MAX, TARGETING_MAX_BYTES};
use crate::ledger::campaign::revisions::Edit;
use crate::ledger::campaign::totals::Totals;
use crate::ledger::campaign::{Campaign, CampaignReply, Change, Fixed};
use crate::ledger::model::ids::{EngagementId, ShardId};
use crate::ledger::model::reply::Reply;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::telemetry::names;
use crate::util::clock;

/// The authoritative shard for campaigns.
pub(crate) const HOME: ShardId = ShardId(0);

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
        "the limit of {} active campaigns is reached; hint: end an unused one with {{\"ended\":true}} or `engage campaign end`",
        crate::ledger::campaign::registry::RUNNING_MAX
    )]
    Full,
    /// A new campaign would end before it starts.
    #[error("`ends_at` is in the past")]
    Late,
    #[error("the limit of {KNOWN_MAX} stored campaigns is reached; hint: export the responses of an ended campaign and delete it")]
    TooManyStored,
    #[error(
        "`by` has more than {VALUES_MAX} distinct values; hint: `top` selects the largest of up to {RANKED_VALUES_MAX} values; otherwise choose another attribute, or export the responses"
    )]
    TooManyValues,
    #[error("`interval` gives more than {GROUPS_MAX} groups; hint: use a longer interval or a shorter range")]
    TooManyGroups,
    #[error("`by` has more than {RANKED_VALUES_MAX} distinct values to rank; hint: select fewer responses with `from`, `to` or `match`")]
    TooManyToRank,
    #[error(
        "the counts for `unit` or `sort` need more than {TABLE_MIB_MAX} MiB; hint: use a longer `interval`, or select fewer responses with `from`, `to` or `match`"
    )]
    SummaryTooLarge,
    #[error(
        "the conditions and names of all campaigns in use are limited to {TARGETING_MAX_BYTES} bytes; hint: end unused campaigns, or replace long `$in` lists with an attribute"
    )]
    TooLarge,
    #[error(
        "the campaign was created, edited or deleted since you read it; hint: get its definition again, and repeat your change on that"
    )]
    PreconditionFailed,
    #[error("the audience of an unfinished campaign tests this campaign's history, which archiving or deleting it removes")]
    InUse,
    #[error("`winner` must be the ID of a variant of a launched campaign, and not the control; hint: if the control won, end the campaign")]
    InvalidWinner,
    #[error(transparent)]
    Call(#[from] CallError),
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// Returns the API name of an immutable field.
#[must_use]
pub(crate) fn field_of(fixed: Fixed) -> &'static str {
    match fixed {
        Fixed::Steps => "engagement.steps",
        Fixed::SettleOn => "engagement.settle_on",
        Fixed::Targets => "engagement.targets",
        Fixed::Draft => "draft",
        Fixed::Variants => "variants",
        Fixed::Goal => "goal",
        Fixed::Winner => "winner",
    }
}

fn restriction_of(fixed: Fixed) -> &'static str {
    match fixed {
        Fixed::Variants => "cannot change in IDs, order, weights or control after the campaign's first assignment or offer",
        Fixed::Goal => "cannot change after the campaign's first assignment",
        Fixed::Steps => "cannot change after the campaign's first offer or assignment, and a survey needs at least that many questions",
        Fixed::Winner => "cannot change once it is set",
        _ => "cannot change after the campaign's first offer or assignment",
    }
}

/// Whether a change created the campaign or found an existing one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PutOutcome {
    Created,
    Existing,
}

/// The result of a change.
pub(crate) struct Saved {
    pub outcome: PutOutcome,
    pub view: CampaignView,
    /// The campaign that was removed with its results to make room.
    pub evicted: Option<EngagementId>,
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
    summaries: Summaries,
    visitors: VisitorCache,
    is_store_nearly_full: AtomicBool,
    /// The highest cutoff of a completed round, plus the period. 0 unless this node runs retention.
    retention_done_until_ms: AtomicU64,
}

impl Campaigns {
    /// Creates the service. [`Campaigns::run_maintenance`] must run for background work.
    #[must_use]
    pub fn new(parts: CampaignsParts) -> Arc<Campaigns> {
        gauge!(names::RESPONSES_MAX_BYTES).set(parts.responses_max_bytes as f64);
        gauge!(names::RESPONSES_BYTES).set(0.0);
        gauge!(names::RETENTION_LAG_SECONDS).set(0.0);
        Arc::new(Campaigns {
            parts,
            summaries: Summaries::default(),
            visitors: VisitorCache::default(),
            is_store_nearly_full: AtomicBool::new(false),
            retention_done_until_ms: AtomicU64::new(0),
        })
    }

    /// Whether the response store was full or nearly full at the last check. Only the owner of shard 0 checks it.
    #[must_use]
    pub(crate) fn is_store_nearly_full(&self) -> bool {
        self.is_store_nearly_full.load(Ordering::Relaxed)
    }

    /// Changes a campaign on all shards. Idempotent: a retry finishes an interrupted change.
    ///
    /// # Errors
    /// [`CampaignError`]. After [`CampaignError::Call`], the change may still complete in the background.
    pub async fn change(&self, id: &EngagementId, change: Change) -> Result<(PutOutcome, CampaignView), CampaignError> {
        self.commit(id, change).await.map(|saved| (saved.outcome, saved.view))
    }

    /// Like [`Campaigns::change`], and also reports an eviction.
    pub(crate) async fn commit(&self, id: &EngagementId, change: Change) -> Result<Saved, CampaignError> {
        let mut saved = self.decide(id, change, Mode::Commit).await?;
        self.visitors.invalidate();
        self.replicate(&saved.view.campaign).await.map_err(map_partial_failure)?;
        saved.view.totals = self.totals(&saved.view.campaign).await?;
        Ok(saved)
    }

    /// Returns the result that [`Campaigns::commit`] would have, without changing anything.
    pub(crate) async fn try_change(&self, id: &EngagementId, change: Change) -> Result<Saved, CampaignError> {
        let mut saved = self.decide(id, change, Mode::DryRun(Vec::new())).await?;
        let campaign = &saved.view.campaign;
        saved.view.totals = Totals::of_steps(campaign.spec().engagement.steps).plus(&self.totals(campaign).await?);
        Ok(saved)
    }

    /// Has shard 0 decide a change. The result has no totals yet.
    async fn decide(&self, id: &EngagementId, change: Change, mut mode: Mode) -> Result<Saved, CampaignError> {
        let command = |change: Change| Command::ChangeCampaign { id: id.clone(), change };
        let mut reply = self.call_home(command(change.clone()), &mut mode).await?;
        let mut evicted = None;
        if reply == Reply::Campaign(CampaignReply::TooManyStored) {
            let author = if let Change::Edit(edit) = &change { edit.author.as_str() } else { "" };
            evicted = self.evict(author, &mut mode).await?;
            reply = self.call_home(command(change.clone()), &mut mode).await?;
        }
        let replacement = match change {
            Change::Put(spec) => Some(Change::Replace(spec)),
            Change::Edit(edit) => Some(Change::Edit(Box::new(Edit { is_replacement: true, ..*edit }))),
            _ => None,
        };
        if let (Reply::Campaign(CampaignReply::Fixed(fixed)), Some(replacement)) = (&reply, replacement)
            && !self.is_fixed(&self.get(id).await?, *fixed).await?
        {
            reply = self.call_home(command(replacement), &mut mode).await?;
        }
        let Reply::Campaign(reply) = reply else { return Err(CallError::Unknown.into()) };
        let saved = |outcome, campaign| Saved { outcome, view: CampaignView { campaign, totals: Totals::default() }, evicted };
        Err(match reply {
            CampaignReply::Created(campaign) => return Ok(saved(PutOutcome::Created, campaign)),
            CampaignReply::Changed(campaign) | CampaignReply::Same(campaign) => return Ok(saved(PutOutcome::Existing, campaign)),
            CampaignReply::Unknown => CampaignError::NotFound,
            CampaignReply::Ended => CampaignError::Ended,
            CampaignReply::Fixed(fixed) => CampaignError::Fixed(fixed),
            CampaignReply::Full => CampaignError::Full,
            CampaignReply::TooLarge | CampaignReply::TooManyLayouts => CampaignError::TooLarge,
            CampaignReply::Late => CampaignError::Late,
            CampaignReply::PreconditionFailed => CampaignError::PreconditionFailed,
            CampaignReply::InUse => CampaignError::InUse,
            CampaignReply::InvalidWinner => CampaignError::InvalidWinner,
            // A concurrent request took the free slot.
            CampaignReply::TooManyStored => CallError::Overloaded.into(),
        })
    }

    /// Returns whether a field can no longer change, because a user or the winner depends on it.
    pub(crate) async fn is_fixed(&self, CampaignView { campaign, totals }: &CampaignView, field: Fixed) -> Result<bool, ReadError> {
        let is_fixed_by_offer = totals.offered != 0 && field != Fixed::Goal;
        Ok(is_fixed_by_offer || campaign.winner.is_some() || self.has_assignments(campaign).await?)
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

    /// Returns each user's latest answer. `campaign` must include its payload.
    #[must_use]
    pub fn answers(&self, campaign: Arc<Campaign>) -> Answers {
        Answers::new(Arc::clone(&self.parts.read), campaign)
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
