//! Campaigns, from any node. The first shard decides on a change and has it committed; then the others are brought what came of it, and only then it is answered. Whoever owns the
//! first shard looks after them: what a node that died left half done, it finishes; a campaign that has reached what it was to reach, it ends.

mod answers;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::{join_all, try_join_all};
use tracing::{info, warn};

pub use answers::{Answer, Answers};

use crate::clock;
use crate::ledger::campaign::registry::{CampaignFilter, CampaignView};
use crate::ledger::campaign::totals::Totals;
use crate::ledger::campaign::{Campaign, CampaignEnd, CampaignReply, Change, Fixed};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::model::reply::{ListReply, Reply};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::{Applied, Command};
use crate::ports::calls::{CallError, Users};
use crate::ports::owners::Owners;
use crate::ports::{Read, ReadError};

/// The shard that decides.
const HOME: ShardId = ShardId(0);
/// How often what goes on by itself is looked at.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How often the shards are compared though nothing changed.
const COMPARE_EVERY: Duration = Duration::from_secs(30);

/// A call on a campaign failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CampaignError {
    #[error("there is no campaign of that id")]
    NotFound,
    #[error(
        "the campaign has ended; hint: a PUT with another `ends_at` or `stop_after` goes on with it, one after a DELETE makes a new one"
    )]
    Ended,
    /// People have it on their screens.
    #[error("`{}` can't change while the campaign lives; hint: save its answers, take it back, and PUT it anew", field_of(*.0))]
    Fixed(Fixed),
    #[error(
        "there are {} campaigns that have not ended, as many as may be; hint: take back one that nobody needs",
        crate::ledger::campaign::registry::RUNNING_MAX
    )]
    Full,
    /// A new one would end before it begins.
    #[error("`ends_at` lies in the past")]
    Late,
    #[error(transparent)]
    Call(#[from] CallError),
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// The name of what stays as it was.
#[must_use]
pub fn field_of(fixed: Fixed) -> &'static str {
    match fixed {
        Fixed::Steps => "engagement.steps",
        Fixed::SettleOn => "engagement.settle_on",
        Fixed::Targets => "engagement.targets",
    }
}

/// Whether a change has made a campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PutOutcome {
    Made,
    There,
}

/// What the campaigns are made of.
pub struct CampaignsParts {
    pub users: Arc<dyn Users>,
    pub read: Arc<dyn Read>,
    pub owners: Arc<dyn Owners>,
    /// How long a campaign that was taken back can still be seen.
    pub keep: Millis,
}

/// The campaigns of the cluster.
pub struct Campaigns {
    parts: CampaignsParts,
}

impl Campaigns {
    /// Puts the parts together. [`Campaigns::tend`] must run for what goes on by itself.
    #[must_use]
    pub fn new(parts: CampaignsParts) -> Arc<Campaigns> {
        Arc::new(Campaigns { parts })
    }

    /// Changes a campaign, on all shards. Safe to repeat: what an earlier call left half done is finished by it.
    ///
    /// # Errors
    /// [`CampaignError`]. After [`CampaignError::Call`] it may go on by itself.
    pub async fn change(&self, id: &EngagementId, change: Change) -> Result<(PutOutcome, CampaignView), CampaignError> {
        let applied = self.parts.users.call_shard(HOME, Command::ChangeCampaign { id: id.clone(), change }).await?;
        let Applied { reply: Reply::Campaign(reply), .. } = applied else { return Err(CallError::Unknown.into()) };
        let (was, campaign) = match reply {
            CampaignReply::Made(campaign) => (PutOutcome::Made, campaign),
            CampaignReply::Changed(campaign) | CampaignReply::Same(campaign) => (PutOutcome::There, campaign),
            CampaignReply::Unknown => return Err(CampaignError::NotFound),
            CampaignReply::Ended => return Err(CampaignError::Ended),
            CampaignReply::Fixed(fixed) => return Err(CampaignError::Fixed(fixed)),
            CampaignReply::Full => return Err(CampaignError::Full),
            CampaignReply::Late => return Err(CampaignError::Late),
        };
        self.bring(&campaign).await.map_err(half_done)?;
        Ok((was, CampaignView { totals: self.totals(&campaign).await?, campaign }))
    }

    async fn bring(&self, campaign: &Arc<Campaign>) -> Result<(), CallError> {
        let others = self.others().map(|shard| self.parts.users.call_shard(shard, Command::BringCampaign(Arc::clone(campaign))));
        try_join_all(others).await.map(drop)
    }

    fn others(&self) -> impl Iterator<Item = ShardId> + use<> {
        (1..self.parts.read.shard_count()).map(ShardId)
    }

    /// Over all shards.
    async fn totals(&self, campaign: &Campaign) -> Result<Totals, ReadError> {
        let which = CampaignFilter::Brief(campaign.id().clone());
        let shards = (0..self.parts.read.shard_count()).map(|shard| self.parts.read.campaigns(ShardId(shard), &which));
        let views = try_join_all(shards).await?.into_iter().flatten().filter(|view| view.campaign.number == campaign.number);
        Ok(views.fold(Totals::default(), |totals, view| totals.plus(&view.totals)))
    }

    /// One campaign, with its payload.
    ///
    /// # Errors
    /// [`CampaignError`].
    pub async fn get(&self, id: &EngagementId) -> Result<CampaignView, CampaignError> {
        let found = self.parts.read.campaigns(HOME, &CampaignFilter::Whole(id.clone())).await?;
        let CampaignView { campaign, .. } = found.into_iter().next().ok_or(CampaignError::NotFound)?;
        Ok(CampaignView { totals: self.totals(&campaign).await?, campaign })
    }

    /// All of them without their payloads, the newest first.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn all(&self) -> Result<Vec<CampaignView>, ReadError> {
        let shards = (0..self.parts.read.shard_count()).map(|shard| self.parts.read.campaigns(ShardId(shard), &CampaignFilter::All));
        Ok(together(try_join_all(shards).await?))
    }

    /// Names a person for a campaign.
    ///
    /// # Errors
    /// [`CallError`].
    pub async fn list(&self, user: UserId, campaign: &EngagementId) -> Result<ListReply, CallError> {
        match self.parts.users.call(Command::List { user, campaign: campaign.clone() }).await?.reply {
            Reply::List(reply) => Ok(reply),
            _ => Err(CallError::Unknown),
        }
    }

    /// What people have answered, read from the outcomes.
    #[must_use]
    pub fn answers(&self, campaign: Arc<Campaign>) -> Answers {
        Answers::new(Arc::clone(&self.parts.read), campaign)
    }

    /// Does what goes on by itself while this node owns the shard that decides, for as long as it is polled.
    pub async fn tend(self: Arc<Self>) {
        let mut agreed = None;
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            let owners = &self.parts.owners;
            if owners.owner_of(HOME).is_some_and(|owner| owner.node == owners.me()) {
                self.look(&mut agreed).await;
            } else {
                agreed = None;
            }
        }
    }

    /// Compares the shards where something may be to do. `agreed`: what all of them had when that was done last, and when.
    async fn look(&self, agreed: &mut Option<(Ranks, Instant)>) {
        // What can't be read or done now is at the next look.
        let Ok(home) = self.parts.read.campaigns(HOME, &CampaignFilter::All).await else { return };
        let (ranks, now) = (ranks(&home), clock::monotonic());
        let is_agreed = agreed.as_ref().is_some_and(|(known, at)| *known == ranks && now.saturating_duration_since(*at) < COMPARE_EVERY);
        let has_goal = home.iter().any(|view| view.campaign.ended.is_none() && !view.campaign.wanted.stop_after.is_empty());
        if is_agreed && !has_goal {
            return;
        }
        let shards: Vec<ShardId> = self.others().collect();
        let others = join_all(shards.iter().map(|shard| self.parts.read.campaigns(*shard, &CampaignFilter::All))).await;
        // Read again, after the others: what they have and the first shard has not, it has forgotten. By the earlier read, a campaign made meanwhile would look forgotten, and be dropped.
        let Ok(home) = self.parts.read.campaigns(HOME, &CampaignFilter::All).await else { return };
        let (mut is_whole, mut all) = (true, vec![home.clone()]);
        for (shard, views) in shards.into_iter().zip(others) {
            match views {
                Ok(views) => {
                    is_whole &= self.align(shard, &home, &views).await;
                    all.push(views);
                }
                Err(ReadError) => is_whole = false,
            }
        }
        if is_whole {
            *agreed = Some((ranks, now));
            self.end_what_is_reached(&together(all)).await;
            self.forget_old(&home).await;
        }
    }

    /// Brings a shard what it lacks, and takes from it what the first one has forgotten. Whether nothing was to be done.
    async fn align(&self, shard: ShardId, home: &[CampaignView], views: &[CampaignView]) -> bool {
        let (wanted, known) = (ranks(home), ranks(views));
        let mut is_same = true;
        for id in wanted.iter().filter(|(id, rank)| known.get(*id) != Some(rank)).map(|(id, _)| id) {
            is_same = false;
            let Ok(whole) = self.parts.read.campaigns(HOME, &CampaignFilter::Whole(id.clone())).await else { continue };
            for CampaignView { campaign, .. } in whole {
                info!(campaign = id.as_str(), shard = shard.0, "a change of a campaign is finished that somebody left half done");
                // What is not taken now is brought at the next look.
                self.parts.users.call_shard(shard, Command::BringCampaign(campaign)).await.ok();
            }
        }
        for (id, (number, _)) in known.iter().filter(|(id, _)| !wanted.contains_key(*id)) {
            is_same = false;
            self.parts.users.call_shard(shard, Command::DropCampaign { id: id.clone(), number: *number }).await.ok();
        }
        is_same
    }

    async fn end_what_is_reached(&self, all: &[CampaignView]) {
        for CampaignView { campaign, totals } in all.iter().filter(|view| view.campaign.ended.is_none()) {
            let is_reached =
                campaign.wanted.stop_after.iter().any(|(what, count)| totals.reached(*what) >= i64::try_from(*count).unwrap_or(i64::MAX));
            if is_reached {
                let change = Change::Reached { number: campaign.number, revision: campaign.revision };
                if let Err(error) = self.change(campaign.id(), change).await {
                    warn!(campaign = campaign.id().as_str(), %error, "a campaign has reached what it was to reach, and can't be ended now; it is tried again");
                }
            }
        }
    }

    async fn forget_old(&self, home: &[CampaignView]) {
        let at = LedgerTime(clock::cluster_ms());
        for CampaignView { campaign, .. } in home {
            if let Some(CampaignEnd::TakenBack(ended_at)) = campaign.ended
                && ended_at.plus(self.parts.keep) <= at
            {
                let command = Command::DropCampaign { id: campaign.id().clone(), number: campaign.number };
                // What is not taken now is dropped at the next look; the other shards follow.
                self.parts.users.call_shard(HOME, command).await.ok();
            }
        }
    }
}

/// What a caller is told once the first shard has committed a change that another one could not be brought: that one gets it later, so nothing may say that nothing was done.
fn half_done(error: CallError) -> CallError {
    match error {
        CallError::Unavailable | CallError::Unknown | CallError::Overloaded => CallError::Unknown,
        // That says what to do, and nothing of what was done.
        CallError::TooNew => CallError::TooNew,
    }
}

/// Of each campaign its number and edition: which is the same where these are.
type Ranks = BTreeMap<EngagementId, (u64, u64)>;

fn ranks(views: &[CampaignView]) -> Ranks {
    views.iter().map(|view| (view.campaign.id().clone(), (view.campaign.number, view.campaign.edition))).collect()
}

/// What the first shard has, with the totals of all; the newest first.
fn together(shards: Vec<Vec<CampaignView>>) -> Vec<CampaignView> {
    let mut shards = shards.into_iter();
    let mut all: BTreeMap<u64, CampaignView> = shards.next().into_iter().flatten().map(|view| (view.campaign.number, view)).collect();
    for view in shards.flatten() {
        if let Some(own) = all.get_mut(&view.campaign.number) {
            own.totals = std::mem::take(&mut own.totals).plus(&view.totals);
        }
    }
    all.into_values().rev().collect()
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::PutOutcome as Was;
