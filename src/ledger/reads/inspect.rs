//! Reads of the ledger. None of them changes it.

use std::borrow::Cow;
use std::sync::Arc;

use super::views;
use crate::ledger::campaign::registry::{CampaignFilter, CampaignView};
use crate::ledger::features::deliveries;
use crate::ledger::ledger::{Ledger, UserTotals};
use crate::ledger::merge::{MERGES_MAX, Stage};
use crate::ledger::model::reply::{ExceededLimit, PublishReply};
use crate::ledger::model::view::{Counts, DeliveryView, FeedState, MergeView, UserView};
use crate::ledger::model::{Command, Engagement, EngagementId, LedgerTime, Reply, Settings, UserId, WindowId};
use crate::ledger::outcomes::log::OutcomeLog;
use crate::ledger::storage::snapshot::View;
use crate::ledger::user::User;

impl Ledger {
    pub(crate) fn known(&self, id: &UserId) -> Option<Cow<'_, User>> {
        Some(self.users.get(id)?.user(self.settings.window_carry))
    }

    /// Returns the time of the last command.
    #[must_use]
    pub fn now(&self) -> LedgerTime {
        self.now
    }

    /// Returns the next due time of one user.
    #[must_use]
    pub(crate) fn user_next_due(&self, user: &UserId) -> Option<LedgerTime> {
        self.known(user)?.due
    }

    /// Returns whether the ledger has never had a user, an outcome or a window.
    #[must_use]
    pub fn is_new(&self) -> bool {
        self.users.len() == 0 && self.outcomes.last() == 0 && self.last_window == WindowId::default()
    }

    /// Returns the selected campaigns with their totals on this shard.
    #[must_use]
    pub fn campaigns(&self, which: &CampaignFilter) -> Vec<CampaignView> {
        self.campaigns.views(which)
    }

    /// Returns the merges in progress, up to [`MERGES_MAX`].
    #[must_use]
    pub fn merges(&self) -> Vec<MergeView> {
        let view = |into: &UserId, (from, stage): (&UserId, Stage)| {
            let (taken, is_forgotten) = match stage {
                Stage::Taking(taken) => (taken, false),
                Stage::Forgotten(taken) => (taken, true),
                Stage::Over => return None,
            };
            Some(MergeView { into: into.clone(), from: from.clone(), taken, is_forgotten })
        };
        let merging = self.merging.iter().filter_map(|id| Some((id, self.users.hot(id)?)));
        merging.flat_map(|(id, user)| user.open_merges().filter_map(move |merge| view(id, merge))).take(MERGES_MAX).collect()
    }

    /// Returns the number of users with a merge in progress, plus the number of pending duplicates.
    #[must_use]
    pub(crate) fn merging_count(&self) -> usize {
        self.merging.len() + self.campaigns.collection.pending_duplicates.len()
    }

    /// Returns the ID that `user` was merged into, if any.
    #[must_use]
    pub fn merged_into(&self, user: &UserId) -> Option<UserId> {
        if self.merged_count == 0 { None } else { self.known(user)?.merged_into().cloned() }
    }

    /// Returns the settings in effect.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the user's status, or `None` if the user is unknown or erased.
    #[must_use]
    pub fn user(&self, user: &UserId) -> Option<UserView> {
        self.user_with_campaign_changes(user)
            .as_deref()
            .filter(|user| !user.is_forgotten())
            .map(|user| views::user_view(user, self.settings.version))
    }

    /// Returns the user with pending campaign changes applied, so that reads do not depend on the sweep's progress.
    pub(super) fn user_with_campaign_changes(&self, id: &UserId) -> Option<Cow<'_, User>> {
        let user = self.known(id)?;
        if !deliveries::has_outdated_deliveries(&user.buffer, &self.campaigns, self.settings.window_length) {
            return Some(user);
        }
        let mut user = user.into_owned();
        self.scratch_ledger(id).with_context(id, &mut Vec::new(), |context| deliveries::apply_campaign_changes(&mut user, context));
        Some(Cow::Owned(user))
    }

    /// Creates a scratch ledger that contains only this user.
    fn scratch_ledger(&self, id: &UserId) -> Ledger {
        let (settings, campaigns) = (self.settings.clone(), self.campaigns.clone());
        let mut scratch = Ledger { now: self.now, settings, last_window: self.last_window, campaigns, ..Ledger::default() };
        if let Some(known) = self.known(id) {
            scratch.update_indexes(id, UserTotals::default(), UserTotals::of(&known));
            *scratch.users.get_or_insert(id) = known.into_owned();
        }
        // The shard's limits apply to the totals of all users.
        scratch.counts = self.counts;
        scratch
    }

    /// Returns the extent of the outcome log, its readers and the notes.
    #[must_use]
    pub fn feed_state(&self) -> FeedState {
        let log = &self.outcomes;
        FeedState {
            before_oldest: log.before_oldest(),
            last: log.last(),
            ever: log.appended_count(),
            bytes: log.bytes(),
            bytes_max: self.settings.outcomes_bytes_max,
            readers: log.readers().iter().map(|(name, reader)| (name.clone(), *reader)).collect(),
            notes: self.notes.iter().map(|(name, note)| (name.clone(), note.clone())).collect(),
        }
    }

    /// Returns the deliveries in open windows with a sequence above `after`, oldest first.
    ///
    /// The result can exceed `limit`, because the per-device deliveries of one publish are never split across pages.
    #[must_use]
    pub fn deliveries(&self, user: &UserId, after: u64, limit: usize) -> Vec<DeliveryView> {
        self.deliveries_at(self.now, user, (after, limit))
    }

    /// Like [`Ledger::deliveries`], but as of `at`, which may be later than the last command.
    #[must_use]
    pub fn deliveries_at(&self, at: LedgerTime, user: &UserId, (after, limit): (u64, usize)) -> Vec<DeliveryView> {
        let Some(user) = self.user_with_campaign_changes(user) else { return Vec::new() };
        let mut views = views::delivery_views(&user, &self.campaigns, at.max(self.now), self.settings.version);
        views.retain(|view| view.sequence > after);
        if let Some(last) = limit.checked_sub(1).and_then(|last| views.get(last)).map(|view| view.sequence) {
            views.retain(|view| view.sequence <= last);
        }
        views
    }

    /// Returns the deliveries of one engagement and a cheap clone of the outcome log. Searching the log for the
    /// timeline can be slow, so it is left to the caller.
    #[must_use]
    pub fn engagement_parts(&self, user: &UserId, id: &EngagementId) -> Option<(Vec<DeliveryView>, OutcomeLog)> {
        let deliveries =
            views::engagement_views(&*self.user_with_campaign_changes(user)?, &self.campaigns, id, self.now, self.settings.version);
        if deliveries.is_empty() { None } else { Some((deliveries, self.outcomes.clone())) }
    }

    /// Returns the outcome log.
    #[must_use]
    pub fn outcomes(&self) -> &OutcomeLog {
        &self.outcomes
    }

    /// Returns the totals for this shard.
    #[must_use]
    pub fn counts(&self) -> Counts {
        self.counts
    }

    /// Returns a cheap immutable view, which can be written as a snapshot while the ledger keeps applying commands.
    #[must_use]
    pub fn view(&self) -> View {
        View::of(self)
    }

    /// Returns the reply that [`Command::Publish`] would get at `at`, without changing the ledger.
    ///
    /// A new window ID in the reply is not reserved and may later be issued for another window. Returns `None` if the
    /// publish would have to wait for a merge.
    #[must_use]
    pub fn try_publish(&self, user: &UserId, engagement: &Arc<Engagement>, at: LedgerTime) -> Option<PublishReply> {
        let applied = self.scratch_ledger(user).apply(Command::Publish { user: user.clone(), engagement: Arc::clone(engagement) }, at);
        match applied.reply {
            Reply::Publish(reply) => Some(reply),
            Reply::NotYet => None,
            // The user was merged. The caller has to query the merge target for the real result.
            _ => Some(PublishReply::Full(ExceededLimit::Records)),
        }
    }
}
