//! Decides whether a campaign selects a user, by audience, rollout and trigger.

use std::cell::OnceCell;
use std::sync::Arc;

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::options::ROLLOUT_ALL;
use super::registry::{Campaigns, Presence};
use super::tags::Tags;
use super::{Audience, Campaign, CampaignState};
use crate::ledger::model::ids::UserId;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::storage::content::Content;
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::targeting::condition::Inputs;
use crate::ledger::targeting::progress::{Progress, Stage};
use crate::ledger::targeting::trigger::{Track, Trigger};
use crate::ledger::user::profile::Profile;
use crate::ledger::user::state::User;

/// A user as campaigns see them at one time.
pub(crate) struct Subject<'a> {
    id: &'a UserId,
    pub at: LedgerTime,
    pub presence: Presence,
    pub(super) tags: Option<&'a Tags>,
    profile: Option<&'a Profile>,
    /// Prepared when the first condition needs them.
    inputs: OnceCell<Inputs>,
}

impl<'a> Subject<'a> {
    pub fn of(id: &'a UserId, user: &'a User, at: LedgerTime) -> Subject<'a> {
        let presence = if user.devices.attached_count() > 0 { Presence::Connected } else { Presence::Offline };
        let profile = user.profile.as_deref();
        Subject { id, at, presence, tags: profile.and_then(|profile| profile.tags.as_ref()), profile, inputs: OnceCell::new() }
    }

    /// Describes the user as they will be once a device has connected with these tags.
    pub fn connecting(id: &'a UserId, user: Option<&'a User>, tags: &'a Tags, at: LedgerTime) -> Subject<'a> {
        let profile = user.and_then(|user| user.profile.as_deref());
        Subject { id, at, presence: Presence::Connected, tags: Some(tags), profile, inputs: OnceCell::new() }
    }

    pub(super) fn inputs(&self) -> &Inputs {
        self.inputs.get_or_init(|| {
            let attributes = self.profile.and_then(|profile| profile.targeting.as_ref()).map(|targeting| &targeting.attributes);
            Inputs::new(self.tags.map(Attributes::from_tags).as_ref(), attributes, self.at)
        })
    }

    /// Returns whether the audience can be checked. Token tags are unknown while the user is offline.
    pub(super) fn can_check(&self, campaign: &Campaign) -> bool {
        self.presence == Presence::Connected || matches!(campaign.spec().audience, Audience::Listed)
    }

    pub(super) fn is_in_audience(&self, campaign: &Campaign) -> bool {
        match &campaign.spec().audience {
            Audience::Everyone => true,
            Audience::Listed => self.profile.is_some_and(|profile| profile.is_listed(campaign.number)),
            Audience::Tags(required) => required.iter().all(|(key, values)| self.tags.is_some_and(|tags| tags.has_any(key, values))),
            Audience::Match(condition) => condition.matches(self.inputs()),
        }
    }

    /// Each campaign ID gives every user a fixed position, so raising the share keeps all selected users.
    pub(super) fn is_in_rollout(&self, campaign: &Campaign) -> bool {
        let position = || xxh3_64_with_seed(self.id.as_bytes(), xxh3_64(campaign.id().as_bytes())) % u64::from(ROLLOUT_ALL);
        campaign.spec().options.rollout.is_none_or(|share| position() < u64::from(share))
    }

    pub(super) fn progress(&self, campaign: &Campaign) -> Option<&'a Progress> {
        self.profile?.targeting.as_ref()?.progress.iter().find(|progress| progress.is_of(campaign))
    }

    /// Returns whether the campaign has no trigger, or its trigger has fired.
    pub(super) fn is_triggered(&self, campaign: &Campaign) -> bool {
        campaign.trigger().is_none() || self.progress(campaign).is_some_and(|progress| matches!(progress.stage, Stage::Ready { .. }))
    }

    /// Returns whether the user should get a delivery of a running campaign.
    pub(super) fn is_selected_by(&self, campaign: &Campaign) -> bool {
        self.can_check(campaign) && self.is_triggered(campaign) && self.is_in_audience(campaign) && self.is_in_rollout(campaign)
    }
}

impl Campaigns {
    /// Returns the triggers of the campaigns that are running, or can start or resume without an edit.
    pub fn triggers(&self, at: LedgerTime) -> impl Iterator<Item = &Trigger> {
        let is_live = move |campaign: &&Arc<Campaign>| !matches!(campaign.state(at), CampaignState::Draft | CampaignState::Ended);
        self.iter().filter(is_live).filter_map(|campaign| campaign.trigger())
    }

    /// Returns the running campaigns whose trigger the event matches, or `None` if the event was not tested against one
    /// of the triggers that name it.
    pub fn triggered_by(&self, track: &Track, at: LedgerTime) -> Option<Vec<Arc<Campaign>>> {
        let mut matching = Vec::new();
        for campaign in self.iter() {
            let names_event = campaign.trigger().filter(|trigger| trigger.event == track.event);
            let Some(fingerprint) = names_event.filter(|_| campaign.state(at) == CampaignState::Running).map(Trigger::fingerprint) else {
                continue;
            };
            if track.evaluations.iter().find(|evaluation| evaluation.trigger == fingerprint)?.is_match {
                matching.push(Arc::clone(campaign));
            }
        }
        Some(matching)
    }

    /// Returns whether a delivery belongs to a campaign with a trigger.
    pub fn has_trigger(&self, content: &Content) -> bool {
        content.campaign().is_some() && self.of(content).is_some_and(|stored| stored.snapshot.campaign.trigger().is_some())
    }
}
