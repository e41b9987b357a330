//! Decides whether a campaign selects a user, by audience, rollout and trigger.
//!
//! Deliveries, offers, withdrawals, explanations and estimates all use [`Subject::exclusions`], so they cannot
//! disagree.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::triggers::{Progress, Stage};
use super::{device_tags, follow_up};
use crate::ledger::campaign::experiment::Goal;
use crate::ledger::campaign::options::ROLLOUT_ALL;
use crate::ledger::campaign::registry::{Campaigns, Presence};
use crate::ledger::campaign::{Audience, Campaign, CampaignState};
use crate::ledger::model::{Attach, Content, EngagementId, LedgerTime, UserId, Version};
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::targeting::condition::{Comparison, Condition, Inputs};
use crate::ledger::targeting::recorded::RecordedProperties;
use crate::ledger::targeting::tags::Tags;
use crate::ledger::targeting::trigger::{Track, Trigger};
use crate::ledger::user::User;
use crate::ledger::user::state::profile::Profile;

/// The requirements that a user must meet.
#[derive(Clone, Copy)]
pub(crate) struct Criteria<'a> {
    audience: &'a Audience,
    /// Supplies the list, the rollout and the trigger.
    campaign: Option<&'a Campaign>,
}

impl<'a> Criteria<'a> {
    /// Creates criteria without a campaign. They have no rollout or trigger, and a listed audience is empty.
    pub(crate) fn of_audience(audience: &'a Audience) -> Criteria<'a> {
        Criteria { audience, campaign: None }
    }

    pub fn of(campaign: &'a Campaign) -> Criteria<'a> {
        Criteria { audience: &campaign.spec().audience, campaign: Some(campaign) }
    }
}

/// A requirement that a user does not meet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exclusion {
    Audience,
    /// The campaign is not automatic.
    Request,
    Rollout,
    Trigger,
}

/// A user as campaigns see them at one time.
pub(crate) struct Subject<'a> {
    id: &'a UserId,
    pub at: LedgerTime,
    pub(super) version: Version,
    pub presence: Presence,
    pub(crate) is_visitor: bool,
    pub(crate) tags: Option<&'a Tags>,
    profile: Option<&'a Profile>,
    user: Option<&'a User>,
    pub(super) campaigns: &'a Campaigns,
    /// Prepared when the first condition needs them.
    inputs: OnceCell<Inputs>,
    /// The user on the connected devices whose tags are not `tags`. One match is enough for an audience.
    elsewhere: Vec<Subject<'a>>,
}

impl<'a> Subject<'a> {
    pub fn of(id: &'a UserId, user: &'a User, campaigns: &'a Campaigns, at: LedgerTime, version: Version) -> Subject<'a> {
        let presence = if user.devices.is_present() { Presence::Connected } else { Presence::Offline };
        let profile = user.profile.as_deref();
        let mut connected_tags = user.devices.iter().filter(|device| device.is_present()).map(|device| user.tags_of(device));
        let tags = connected_tags.next().unwrap_or_else(|| user.shared_tags());
        let mut subject = Subject {
            id,
            at,
            version,
            presence,
            is_visitor: user.is_visitor(),
            tags,
            profile,
            user: Some(user),
            campaigns,
            inputs: OnceCell::new(),
            elsewhere: Vec::new(),
        };
        if user.has_mixed_tags() {
            subject.elsewhere = connected_tags.filter(|other| *other != tags).map(|other| subject.with_tags(other)).collect();
        }
        subject
    }

    /// Describes the user on a single device with these tags.
    pub(crate) fn with_tags(&self, tags: Option<&'a Tags>) -> Subject<'a> {
        Subject { tags, inputs: OnceCell::new(), elsewhere: Vec::new(), ..*self }
    }

    /// Describes the user as they will be once a device has connected with this hello.
    pub(crate) fn connecting(
        id: &'a UserId,
        user: &'a User,
        attach: &'a Attach,
        campaigns: &'a Campaigns,
        at: LedgerTime,
        version: Version,
    ) -> Subject<'a> {
        Subject {
            id,
            at,
            version,
            presence: Presence::Connected,
            is_visitor: attach.is_visitor,
            tags: Some(&attach.tags),
            profile: user.profile.as_deref(),
            user: Some(user),
            campaigns,
            inputs: OnceCell::new(),
            elsewhere: Vec::new(),
        }
    }

    /// Prepares only these tags, attributes and histories, for a subject that is tested against a single audience.
    pub(crate) fn limited_to(self, names: &BTreeSet<String>, followed: &[EngagementId]) -> Subject<'a> {
        let inputs = OnceCell::from(self.prepare(|name| names.contains(name), followed.iter()));
        let elsewhere = self.elsewhere.into_iter().map(|other| other.limited_to(names, followed)).collect();
        Subject { inputs, elsewhere, ..self }
    }

    /// Returns a stored attribute that the audience tests, but that the tags hide.
    pub(crate) fn hidden_attribute(&self, audience: &Audience) -> Option<String> {
        let stored = &self.user?.targeting()?.attributes;
        audience.names().into_iter().find(|name| stored.get(name).is_some() && device_tags::hides_attribute(self.tags, name, self.version))
    }

    pub(crate) fn inputs(&self) -> &Inputs {
        self.inputs.get_or_init(|| self.prepare(|_| true, self.campaigns.followed.iter()))
    }

    fn prepare<'b>(&self, is_needed: impl Fn(&str) -> bool, followed: impl Iterator<Item = &'b EngagementId>) -> Inputs {
        let followed = followed.filter_map(|id| self.campaigns.get(id)).filter(|campaign| campaign.keeps_user_state());
        let comparison = Comparison::of(self.version);
        let histories = followed
            .filter_map(|campaign| Some((campaign.id().clone(), follow_up::history_of(self.user?, campaign, self).compared(comparison))));
        let attributes = self.profile.and_then(|profile| profile.targeting.as_ref()).map(|targeting| &targeting.attributes);
        let is_input = |name: &str| is_needed(name) && !device_tags::hides_attribute(self.tags, name, self.version);
        Inputs::selected(self.tags.map(Attributes::from_tags).as_ref(), attributes, self.at, is_input)
            .compared(comparison)
            .with_histories(histories.collect())
    }

    /// Returns whether the audience can be checked. Token tags are unknown while the user is offline.
    pub(super) fn can_check(&self, campaign: &Campaign) -> bool {
        self.presence == Presence::Connected || matches!(campaign.spec().audience, Audience::Listed)
    }

    /// Returns the requirements that the user does not meet. They are checked lazily, in the order of [`Exclusion`].
    pub(crate) fn exclusions(&self, criteria: Criteria<'_>) -> impl Iterator<Item = Exclusion> {
        [Exclusion::Audience, Exclusion::Request, Exclusion::Rollout, Exclusion::Trigger].into_iter().filter(move |exclusion| {
            match exclusion {
                Exclusion::Audience => !self.is_in_audience(criteria),
                Exclusion::Request => {
                    criteria.campaign.is_some_and(|campaign| campaign.spec().options.is_manual) && !mutant!(ManualCampaignOffered)
                }
                Exclusion::Rollout => criteria.campaign.is_some_and(|campaign| !self.is_in_rollout(campaign)),
                Exclusion::Trigger => criteria.campaign.is_some_and(|campaign| !self.is_triggered(campaign)),
            }
        })
    }

    /// Returns whether the user meets all requirements, as far as the user's tags are known.
    pub(crate) fn is_eligible(&self, criteria: Criteria<'_>) -> bool {
        self.exclusions(criteria).next().is_none()
    }

    pub(super) fn is_in_audience(&self, criteria: Criteria<'_>) -> bool {
        self.on_each_device().any(|subject| subject.is_in_audience_here(criteria))
    }

    fn on_each_device(&self) -> impl Iterator<Item = &Subject<'a>> {
        std::iter::once(self).chain(&self.elsewhere)
    }

    fn is_in_audience_here(&self, Criteria { audience, campaign }: Criteria<'_>) -> bool {
        match audience {
            _ if self.is_visitor && !campaign.is_some_and(|campaign| campaign.spec().options.is_for_visitors) => false,
            Audience::Everyone => true,
            Audience::Listed => self.profile.zip(campaign).is_some_and(|(profile, campaign)| profile.is_listed(campaign.number)),
            Audience::Tags(required) => required.iter().all(|(key, values)| self.tags.is_some_and(|tags| tags.has_any(key, values))),
            Audience::Match(condition) => condition.matches(self.inputs()) && !self.lacks_tested_answer(condition),
        }
    }

    pub(crate) fn lacks_tested_answer(&self, condition: &Condition) -> bool {
        self.user.is_some_and(|user| follow_up::lacks_tested_answer(user, condition, self))
    }

    /// Each campaign ID gives every user a fixed position, so raising the share keeps all selected users.
    fn is_in_rollout(&self, campaign: &Campaign) -> bool {
        let position = || xxh3_64_with_seed(self.id.as_bytes(), xxh3_64(campaign.id().as_bytes())) % u64::from(ROLLOUT_ALL);
        campaign.spec().options.rollout.is_none_or(|share| position() < u64::from(share))
    }

    pub(crate) fn progress(&self, campaign: &Campaign) -> Option<&'a Progress> {
        self.profile?.targeting.as_ref()?.progress.iter().find(|progress| progress.is_of(campaign))
    }

    /// Returns whether the campaign has no trigger, or its trigger has fired.
    pub(crate) fn is_triggered(&self, campaign: &Campaign) -> bool {
        campaign.trigger().is_none() || self.progress(campaign).is_some_and(|progress| progress.has_fired(campaign, self.version))
    }

    /// Returns whether the campaign has no trigger, or its trigger has yet to create a delivery.
    pub(crate) fn has_unused_trigger(&self, campaign: &Campaign) -> bool {
        campaign.trigger().is_none() || self.progress(campaign).is_some_and(|progress| matches!(progress.stage, Stage::Ready { .. }))
    }

    /// Returns whether the user should get a delivery of a running campaign.
    pub(super) fn is_selected_by(&self, campaign: &Campaign) -> bool {
        self.can_check(campaign) && self.has_unused_trigger(campaign) && self.is_eligible(Criteria::of(campaign))
    }

    /// Returns whether an existing delivery may be offered. An offline user's tags are unknown and are assumed to
    /// match.
    pub(super) fn stays_eligible(&self, campaign: &Campaign) -> bool {
        self.exclusions(Criteria::of(campaign)).all(|exclusion| match exclusion {
            Exclusion::Audience => !self.can_check(campaign),
            Exclusion::Request | Exclusion::Rollout => false,
            Exclusion::Trigger => !self.version.requires_eligibility_until_shown(),
        })
    }

    /// Returns the next time at which the user may enter or leave the audience only because time passes.
    pub(super) fn next_audience_change(&self, campaign: &Campaign) -> Option<LedgerTime> {
        match &campaign.spec().audience {
            Audience::Match(condition) if condition.depends_on_time() => {
                self.on_each_device().filter_map(|subject| condition.next_change(subject.inputs())).min()
            }
            _ => None,
        }
    }
}

impl Audience {
    /// Returns the names of the attributes and tags that the audience tests.
    pub(crate) fn names(&self) -> BTreeSet<String> {
        match self {
            Audience::Everyone | Audience::Listed => BTreeSet::new(),
            Audience::Tags(required) => required.keys().cloned().collect(),
            Audience::Match(condition) => condition.names().into_iter().map(str::to_owned).collect(),
        }
    }
}

impl Campaign {
    /// Returns the event properties that the campaign keeps: first the recorded ones, then those of its placeholders.
    pub(crate) fn recorded_properties(&self, version: Version) -> Option<RecordedProperties> {
        let options = &self.spec().options;
        let shown = options.personalize.iter().filter(|name| version.fills_event_placeholders() && !options.record.contains(name));
        RecordedProperties::new(self.trigger()?.fingerprint(), options.record.iter().chain(shown))
    }
}

impl Campaigns {
    /// Returns the campaigns that are running, or can start or resume without an edit.
    pub fn live(&self, at: LedgerTime) -> impl Iterator<Item = &Arc<Campaign>> {
        self.active().filter(move |campaign| !matches!(campaign.state(at), CampaignState::Draft | CampaignState::Ended))
    }

    /// Returns the triggers of the live campaigns, and the goals for which users can still convert.
    pub fn triggers(&self, at: LedgerTime, version: Version) -> impl Iterator<Item = Cow<'_, Trigger>> {
        let goals = self.active().filter_map(move |campaign| campaign.active_goal(at, version)).map(Goal::to_trigger).map(Cow::Owned);
        self.live(at).filter_map(|campaign| campaign.trigger()).map(Cow::Borrowed).chain(goals)
    }

    /// Returns the running campaigns whose trigger the event matches, or `None` if the event was not tested against one
    /// of the triggers that name it.
    pub(crate) fn triggered_by(&self, track: &Track, at: LedgerTime) -> Option<Vec<Arc<Campaign>>> {
        let mut matching = Vec::new();
        for campaign in self.active() {
            let names_event = campaign.trigger().filter(|trigger| trigger.event == track.event);
            let Some(trigger) = names_event.filter(|_| campaign.state(at) == CampaignState::Running) else {
                continue;
            };
            if track.matches(trigger)? {
                matching.push(Arc::clone(campaign));
            }
        }
        Some(matching)
    }

    /// Returns whether a delivery belongs to a campaign with a trigger.
    pub(crate) fn has_trigger(&self, content: &Content) -> bool {
        content.campaign().is_some() && self.of(content).is_some_and(|stored| stored.snapshot.campaign.trigger().is_some())
    }

    /// Returns the running campaigns that target the user. An offline user gets only campaigns that list the user.
    pub fn for_user(&self, subject: &Subject<'_>) -> Vec<EngagementId> {
        let is_blocked = |id| self.is_blocked_for(id, subject);
        let running = self.active().filter(|campaign| campaign.state(subject.at) == CampaignState::Running && !is_blocked(campaign.id()));
        running.filter(|campaign| subject.is_selected_by(campaign)).map(|campaign| campaign.id().clone()).collect()
    }

    /// Returns whether the store keeps the campaign from a user or visitor who has not been offered it.
    pub(crate) fn is_blocked_for(&self, id: &EngagementId, subject: &Subject<'_>) -> bool {
        let is_full = self.collection.is_full || self.collection.blocks_visitors && subject.is_visitor;
        is_full && self.by_id.get(id).is_some_and(|stored| self.collects(stored))
    }
}
