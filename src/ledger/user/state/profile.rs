//! Optional user state: tags, campaign listings, group history, sign-out, merges and targeting.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

use crate::ledger::features::targeting::Targeting;
use crate::ledger::merge::{Merge, MergeItem, Merged, REDIRECT_RETENTION, Stage};
use crate::ledger::model::ids::GroupName;
use crate::ledger::model::time::NEVER;
use crate::ledger::model::{EngagementId, Key, LedgerTime, Millis, Settings, UserId};
use crate::ledger::targeting::tags::Tags;
use crate::ledger::user::aliases::KeyAlias;
use crate::ledger::user::{Context, User};

/// The maximum `spacing` of an engagement.
pub(crate) const SPACING_MAX: Millis = Millis(90 * 24 * 3_600_000);
/// How long a sign-out is stored with its user's ID, and how long an erasure is remembered.
pub(crate) const SIGN_OUT_RETENTION: Millis = Millis(90 * 24 * 3_600_000);

/// A user's state other than deliveries and devices.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Profile {
    /// The shared tags, see `features::device_tags`. Kept only while the user has a device or may still answer a campaign.
    pub tags: Option<Tags>,
    pub listed: Vec<Listing>,
    pub groups: Vec<GroupShown>,
    pub signed_out: Option<SignedOut>,
    /// Set if this ID was merged into another.
    pub merged: Option<Merged>,
    /// The IDs that were merged into this one.
    pub merges: Vec<Merge>,
    pub key_aliases: Vec<KeyAlias>,
    /// Snapshots write this separately, see `UserExtension`.
    #[serde(skip)]
    pub targeting: Option<Box<Targeting>>,
}

/// The user's entry in a campaign's list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Listing {
    pub id: EngagementId,
    pub campaign_number: u64,
    /// Whether the campaign counts the user as waiting although no delivery exists yet.
    pub is_waiting: bool,
}

/// The last two engagements of a group that the user saw. Two are needed because an engagement's spacing is measured
/// from the latest engagement other than itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GroupShown {
    group: GroupName,
    last: (EngagementId, LedgerTime),
    before: Option<(EngagementId, LedgerTime)>,
}

impl GroupShown {
    /// Returns each engagement with its group and the time at which it was shown.
    pub fn entries(&self) -> impl Iterator<Item = (GroupName, EngagementId, LedgerTime)> {
        [&self.last].into_iter().chain(&self.before).map(|(id, at)| (self.group.clone(), id.clone(), *at))
    }
}

/// A sign-out. Tokens issued before it are rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SignedOut {
    /// In Unix seconds, like a token's issue time.
    pub before: u64,
    pub at: LedgerTime,
}

impl SignedOut {
    /// Returns the sign-out of an erased user's links, which includes all of the erasure's second.
    pub fn by_erasure(at: LedgerTime) -> SignedOut {
        SignedOut { before: at.0 / 1_000 + 1, at }
    }

    /// Returns a sign-out that does not expire.
    pub fn permanent(before: u64) -> SignedOut {
        SignedOut { before, at: NEVER }
    }
}

impl Profile {
    pub fn is_empty(&self) -> bool {
        let has_merged = self.merged.is_some() || !self.merges.is_empty() || !self.key_aliases.is_empty();
        let is_targeted = self.tags.is_some() || !self.listed.is_empty() || self.targeting.is_some();
        !is_targeted && self.groups.is_empty() && self.signed_out.is_none() && !has_merged
    }

    pub fn is_listed(&self, campaign_number: u64) -> bool {
        self.listed.iter().any(|listing| listing.campaign_number == campaign_number)
    }

    /// Returns the approximate memory use.
    pub fn bytes(&self) -> u64 {
        const PROFILE_BYTES: u64 = 128;
        let lists = self.listed.len() * size_of::<Listing>() + self.groups.len() * size_of::<GroupShown>();
        let merges = self.merges.len() * size_of::<Merge>() + self.key_aliases.len() * size_of::<KeyAlias>();
        let moving = self.merged.iter().flat_map(|merged| &merged.moving).flatten().map(MergeItem::bytes).sum::<usize>();
        let keys = self.merged.iter().flat_map(|merged| &merged.visitor_keys).map(Vec::len).sum::<usize>() * size_of::<Key>();
        let targeting = self.targeting.as_deref().map_or(0, Targeting::bytes);
        PROFILE_BYTES + (lists + merges + moving + keys) as u64 + self.tags.as_ref().map_or(0, Tags::bytes) + targeting
    }

    /// Records that an engagement of a group was shown for the first time.
    pub fn shown(&mut self, group: GroupName, id: EngagementId, at: LedgerTime) {
        match self.groups.iter_mut().find(|known| known.group == group) {
            Some(known) if known.last.0 == id => known.last.1 = at,
            Some(known) => known.before = Some(std::mem::replace(&mut known.last, (id, at))),
            None => self.groups.push(GroupShown { group, last: (id, at), before: None }),
        }
    }

    /// Returns whether `id` is one of the group's last two engagements and was shown at or after `since`.
    pub(crate) fn was_shown_since(&self, group: &GroupName, id: &EngagementId, since: LedgerTime) -> bool {
        let of_group = self.groups.iter().filter(|known| known.group == *group);
        of_group.flat_map(|known| [Some(&known.last), known.before.as_ref()]).flatten().any(|(shown, at)| shown == id && *at >= since)
    }

    /// Adds the group history of a merged ID.
    pub(crate) fn add_shown(&mut self, shown: GroupShown) {
        let Some(own) = self.groups.iter_mut().find(|known| known.group == shown.group) else { return self.groups.push(shown) };
        let mut all: Vec<_> = [Some(own.last.clone()), own.before.clone(), Some(shown.last), shown.before].into_iter().flatten().collect();
        all.sort_by_key(|(_, at)| Reverse(*at));
        let last = all[0].clone();
        own.before = all.into_iter().find(|(id, _)| *id != last.0);
        own.last = last;
    }

    /// Returns when an engagement of the group other than `id` was last shown.
    pub(crate) fn other_shown_at(&self, group: &GroupName, id: &EngagementId) -> Option<LedgerTime> {
        let known = self.groups.iter().find(|known| known.group == *group)?;
        if known.last.0 == *id { known.before.as_ref().map(|(_, at)| *at) } else { Some(known.last.1) }
    }

    /// Removes expired entries.
    pub(crate) fn pass_time(&mut self, at: LedgerTime) {
        self.groups.retain(|known| known.last.1.plus(SPACING_MAX) > at);
        self.signed_out = self.signed_out.filter(|signed_out| signed_out.at.plus(SIGN_OUT_RETENTION) > at);
        self.merged.take_if(|merged| merged.moving.is_none() && merged.at.plus(REDIRECT_RETENTION) <= at);
        self.merges.retain(|merge| !merge.has_expired(at));
        self.key_aliases.retain(|key| key.at.plus(REDIRECT_RETENTION) > at);
        self.targeting.iter_mut().for_each(|targeting| targeting.pass_time(at));
    }

    /// Returns when the next entry expires.
    pub fn next_due(&self) -> Option<LedgerTime> {
        let groups = self.groups.iter().map(|known| known.last.1.plus(SPACING_MAX));
        let merged = self.merged.iter().filter(|merged| merged.moving.is_none()).map(|merged| merged.at);
        let merges = self.merges.iter().filter(|merge| merge.stage == Stage::Over).map(|merge| merge.at);
        let redirected = merged.chain(merges).chain(self.key_aliases.iter().map(|key| key.at)).map(|at| at.plus(REDIRECT_RETENTION));
        let signed_out = self.signed_out.map(|signed_out| signed_out.at.plus(SIGN_OUT_RETENTION));
        groups.chain(signed_out).chain(redirected).chain(self.targeting.as_deref().and_then(Targeting::next_due)).min()
    }
}

impl User {
    /// Returns the ID that this user was merged into, if any.
    pub fn merged_into(&self) -> Option<&UserId> {
        Some(&self.merged()?.into)
    }

    pub(crate) fn merged(&self) -> Option<&Merged> {
        self.profile.as_ref()?.merged.as_ref()
    }

    /// Returns whether this user is the source of a merge that is still transferring items.
    pub(crate) fn is_moving(&self) -> bool {
        self.merged().is_some_and(|merged| merged.moving.is_some())
    }

    /// Returns the source ID and stage of each unfinished merge into this user.
    pub(crate) fn open_merges(&self) -> impl Iterator<Item = (&UserId, Stage)> {
        let merges = self.profile.iter().flat_map(|profile| &profile.merges);
        merges.filter(|merge| merge.stage != Stage::Over).map(|merge| (&merge.from, merge.stage))
    }

    pub(crate) fn waits_for_merge(&self, context: &Context<'_>) -> bool {
        self.merge_wait_until(context.settings) > Some(context.at)
    }

    /// Returns until when new deliveries wait for a merge in progress, which may bring the same engagements. The wait
    /// is limited to one lease in case the source shard does not respond.
    pub(crate) fn merge_wait_until(&self, settings: &Settings) -> Option<LedgerTime> {
        let merges = self.profile.iter().flat_map(|profile| &profile.merges);
        merges.filter(|merge| matches!(merge.stage, Stage::Taking(_))).map(|merge| merge.at.plus(settings.lease)).max()
    }

    pub(crate) fn merges(&self) -> impl Iterator<Item = &Merge> {
        self.profile.iter().flat_map(|profile| &profile.merges)
    }

    /// Returns the merged IDs that have stored responses, including those that this user is passing on.
    pub(in crate::ledger) fn kept_ids(&self) -> impl Iterator<Item = &UserId> {
        let moving = self.profile.iter().flat_map(|profile| &profile.merged).flat_map(|merged| &merged.moving).flatten();
        let moving = moving.filter_map(|item| if let MergeItem::Merge(merge) = item { Some(merge) } else { None });
        self.merges().chain(moving).filter(|merge| merge.at == NEVER).map(|merge| &merge.from)
    }

    pub(crate) fn targeting(&self) -> Option<&Targeting> {
        self.profile.as_ref()?.targeting.as_deref()
    }

    pub(crate) fn targeting_mut(&mut self) -> Option<&mut Targeting> {
        self.profile.as_mut()?.targeting.as_deref_mut()
    }

    /// Returns the targeting state, creating it if necessary. `User::drop_unused_state` removes it if it stays empty.
    pub(crate) fn ensure_targeting(&mut self) -> &mut Targeting {
        self.profile.get_or_insert_default().targeting.get_or_insert_default()
    }

    pub fn is_visitor(&self) -> bool {
        self.visited_at().is_some()
    }

    pub(crate) fn visited_at(&self) -> Option<LedgerTime> {
        self.targeting()?.visited_at
    }

    /// Returns the number of campaigns that list the user.
    pub(crate) fn listings_count(&self) -> usize {
        self.profile.as_ref().map_or(0, |profile| profile.listed.len())
    }

    /// Returns whether the user is connected or listed, and so can receive campaigns.
    pub(crate) fn may_get_campaigns(&self) -> bool {
        self.devices.is_present() || self.profile.as_ref().is_some_and(|profile| !profile.listed.is_empty())
    }

    /// Returns the sign-out if `Profile::pass_time` would remove it.
    pub(crate) fn expiring_sign_out(&self, at: LedgerTime) -> Option<SignedOut> {
        self.profile.as_ref()?.signed_out.filter(|signed_out| signed_out.at.plus(SIGN_OUT_RETENTION) <= at)
    }

    /// Returns whether a token issued at this time is rejected.
    pub(crate) fn is_signed_out(&self, issued_at: u64) -> bool {
        self.profile.as_ref().and_then(|profile| profile.signed_out).is_some_and(|signed_out| issued_at < signed_out.before)
    }
}
