//! The campaigns known to one shard, with their totals and the state of the sweep.
//!
//! The first shard decides every change, and the result is copied to the other shards. Applying a change is a single
//! step regardless of the audience size. Each user is updated later, either by the user's next command or by the sweep,
//! which visits users in batches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::checklist::Item;
use super::collection::Collection;
use super::experiment::{Arm, Counters, Variant};
use super::revisions::LazyMap;
use super::team::{Cap, TeamSettings};
use super::totals::Totals;
use super::{Audience, Campaign, CampaignEnd, CampaignReply, CampaignState, Change, changed};
use crate::ledger::model::effect::Round;
use crate::ledger::model::engagement::CHECKLIST_KIND;
use crate::ledger::model::{Content, Engagement, EngagementId, LedgerTime, Millis, Payload, State, UserId, Version, WindowId};
use crate::ledger::responses::layouts::Layouts;
use crate::ledger::responses::questions::Question;
use crate::ledger::targeting::condition::Condition;

/// Maximum number of campaigns that have not ended.
pub(crate) const RUNNING_MAX: usize = 256;
/// The interval between sweep steps under rule versions in which the owner does not set the pace.
const SWEEP_INTERVAL: Millis = Millis(60);
/// The maximum assumed clock skew between two shards.
const CLOCK_SKEW_MAX: Millis = Millis(3_600_000);
/// Maximum number of stored campaigns, including ended and deleted ones.
pub const KNOWN_MAX: usize = 1_024;
/// Maximum sum of `CampaignSpec::targeting_bytes` over the unfinished campaigns.
pub const TARGETING_MAX_BYTES: usize = 1024 * 1024;
/// The limit with the goals that still take events after their campaign's end, so that all triggers fit into one message.
const TRIGGERS_MAX_BYTES: usize = 3 * 1024 * 1024;
/// Maximum number of campaigns that a shard remembers as not received yet.
const SKIPPED_MAX: usize = 256;
/// A longer payload `kind` is left out of listings.
const KIND_MAX_BYTES: usize = 32;

/// All campaigns of a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Campaigns {
    pub(crate) by_id: BTreeMap<EngagementId, StoredCampaign>,
    meta: CampaignsMeta,
    pub collection: Collection,
    /// By campaign number. An entry changes only in a command that also changes its campaign.
    pub layouts: BTreeMap<u64, Arc<Layouts>>,
    pub team: Arc<TeamSettings>,
    /// The counters of experiments, by campaign number.
    pub experiments: BTreeMap<u64, Arc<Counters>>,
    /// The number of merged users who had two variants, by campaign number. Like the counters, it can be negative.
    pub crossed: BTreeMap<u64, i64>,
    /// The number of imported completions, by campaign number. It can be negative too.
    pub imported: BTreeMap<u64, i64>,
    /// The numbers of the campaigns that have not reached this shard although a later one has.
    pub skipped: BTreeSet<u64>,
    /// Derived: the campaigns that can still reach a user or count an event, in the order of their IDs. Each user's
    /// command examines only these, however many campaigns have ended.
    active: Arc<[Arc<Campaign>]>,
    /// Derived: all campaigns except the archived ones whose start time has been processed.
    pub(super) in_use: BTreeSet<EngagementId>,
    /// Derived: whether an active campaign has filled its quota.
    pub(crate) has_filled: bool,
    /// Derived: the earliest start time that has not been processed.
    next_start: Option<LedgerTime>,
    /// Derived: the ID of each campaign number.
    ids: Arc<BTreeMap<u64, EngagementId>>,
    /// Derived: the campaigns that a follow-up names, unless the follow-up is withdrawn.
    pub(crate) followed: BTreeSet<EngagementId>,
    /// Derived: the campaigns that a checklist's item requests, unless the checklist is withdrawn.
    pub(crate) in_checklists: BTreeSet<EngagementId>,
    /// The campaigns that the current command removed. Empty between commands.
    removed: Vec<Removal>,
    /// Whether the current command ended, archived or deleted a campaign. False between commands.
    has_withdrawn: bool,
    /// Whether the current command concerns the console's sample user. False between commands.
    pub(crate) is_counting_sample: bool,
    /// Derived: the creation time of the oldest campaign that is not archived.
    exist_since: Option<LedgerTime>,
}

/// Registry state that does not belong to a single campaign.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CampaignsMeta {
    /// Counts the changes that can affect users. A user evaluated at a lower count may be out of date.
    changes: u64,
    last_campaign_number: u64,
    sweep: Option<Sweep>,
}

/// The progress of a scan that applies campaign changes to all users.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sweep {
    /// The last user that the scan examined. Connected users are found separately, through `Ledger::connected`.
    pub after: Option<UserId>,
    /// Whether a campaign changed during the scan, so that it must run again from the start.
    is_repeated: bool,
    /// The earliest time of the next step.
    next_at: LedgerTime,
}

/// A campaign with its state on this shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredCampaign {
    pub snapshot: CampaignSnapshot,
    /// Derived: the content shared by the campaign's deliveries.
    pub(crate) content: Content,
    /// Derived: the content of each variant that has its own payload.
    variant_contents: Vec<Option<Content>>,
    /// Derived: [`Campaign::remembered_questions`], which parses the payloads.
    pub remembered: Vec<Question>,
    /// Derived: [`Campaigns::question_map`].
    pub question_map: LazyMap,
    /// Derived: [`Campaign::asks_for_responses`], which parses the payload.
    pub asks_for_responses: bool,
    /// Derived: [`Campaign::show_on`], which parses the payload.
    pub(crate) show_on: Option<Condition>,
    /// Derived: [`Campaign::checklist_items`], which parses the payloads.
    pub checklist_items: Vec<Vec<Item>>,
    /// Derived: [`super::CampaignSpec::unlisted_names`], which parses the payloads.
    pub unlisted_names: Vec<String>,
    /// Derived: the payload for listings.
    brief_payload: Payload,
}

/// The part of a [`StoredCampaign`] that is written to snapshots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CampaignSnapshot {
    pub(crate) campaign: Arc<Campaign>,
    /// Windows up to this ID belong to an earlier round, or to an earlier campaign with the same ID.
    pub(crate) round_boundary: WindowId,
    totals: Totals,
    /// Whether the start time has passed and triggered a sweep.
    has_started: bool,
}

/// A campaign with its totals on one shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CampaignView {
    pub campaign: Arc<Campaign>,
    pub totals: Totals,
}

/// Selects the campaigns that a query returns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CampaignFilter {
    /// All campaigns. Each payload is reduced to its `kind`.
    All,
    /// One campaign, in the same form.
    Brief(EngagementId),
    /// One campaign, with its payload.
    Whole(EngagementId),
}

/// Whether a user has an attached device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Presence {
    Connected,
    Offline,
}

/// The content and end time for a campaign delivery.
pub(crate) struct Due {
    pub content: Content,
    pub ends_at: Option<LedgerTime>,
    /// False for a control, and for a variant that the campaign does not have.
    pub is_deliverable: bool,
}

/// A campaign that has just left the registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Removal {
    pub campaign: Arc<Campaign>,
    pub may_have_answers: bool,
}

impl Campaigns {
    /// Decides and applies a change on the deciding shard. Other shards receive the result through `bring`.
    pub fn change(&mut self, id: &EngagementId, change: Change, moment: Moment) -> CampaignReply {
        let at = moment.at;
        let before = self.by_id.get(id).map(|stored| &stored.snapshot.campaign);
        let has_ended = before.is_some_and(|before| before.state(at) == CampaignState::Ended);
        let reply = changed(before, change, moment, self.meta.last_campaign_number + 1);
        let begins = match &reply {
            CampaignReply::Created(_) => true,
            CampaignReply::Changed(campaign) => has_ended && campaign.state(at) != CampaignState::Ended,
            _ => false,
        };
        if begins && self.running_count(at) >= RUNNING_MAX {
            return CampaignReply::Full;
        }
        if let CampaignReply::Created(campaign) | CampaignReply::Changed(campaign) = &reply
            && self.exceeds_targeting_limit(campaign, moment)
        {
            return CampaignReply::TooLarge;
        }
        if let CampaignReply::Changed(campaign) = &reply
            && (campaign.archived_at().is_some() || campaign.is_deleted() && moment.version.seen_stays_seen())
            && self.active().any(|other| other.depends_on(id, at))
        {
            return CampaignReply::InUse;
        }
        match &reply {
            CampaignReply::Created(campaign) => {
                if !self.make_room(id, moment) {
                    return CampaignReply::TooManyStored;
                }
                self.upsert(Arc::clone(campaign), moment);
            }
            CampaignReply::Changed(campaign) => self.upsert(Arc::clone(campaign), moment),
            _ => {}
        }
        reply
    }

    /// Returns whether the conditions in use would be too large with this version of a campaign.
    fn exceeds_targeting_limit(&self, campaign: &Arc<Campaign>, Moment { at, version, .. }: Moment) -> bool {
        let is_exempt = |any: &Campaign| version.exempts_ended_campaigns() && any.state(at) == CampaignState::Ended;
        let unfinished_bytes = |any: &Campaign| if is_exempt(any) { 0 } else { any.spec().targeting_bytes() };
        let goal_bytes = |any: &Campaign| {
            let goal = any.active_goal(at, version).filter(|_| is_exempt(any));
            goal.and_then(|goal| goal.condition.as_ref()).map_or(0, |condition| condition.text().len())
        };
        let unarchived = || self.stored_in(CatalogScope::Unarchived).map(|stored| &stored.snapshot.campaign);
        let all = || unarchived().filter(|other| other.id() != campaign.id()).chain([campaign]);
        let bytes: usize = all().map(|any| unfinished_bytes(any)).sum();
        let trigger_bytes = bytes + all().map(|any| goal_bytes(any)).sum::<usize>();
        // An edit after the end can still enlarge the goal. Ending a campaign is never rejected.
        let has_larger_goal = self.get(campaign.id()).is_some_and(|own| unfinished_bytes(own) + goal_bytes(own) < goal_bytes(campaign));
        let is_counted = unfinished_bytes(campaign) > 0;
        is_counted && bytes > TARGETING_MAX_BYTES
            || (is_counted || has_larger_goal && !campaign.is_withdrawn()) && trigger_bytes > TRIGGERS_MAX_BYTES
    }

    fn running_count(&self, at: LedgerTime) -> usize {
        self.active().filter(|campaign| campaign.state(at) != CampaignState::Ended).count()
    }

    /// Evicts the oldest expendable campaign if the registry is full. Returns whether `id` can be stored.
    fn make_room(&mut self, id: &EngagementId, Moment { at, version, .. }: Moment) -> bool {
        if self.by_id.len() < KNOWN_MAX || version.stores_responses() && self.by_id.contains_key(id) {
            return true;
        }
        // An ended campaign may have responses on any shard (G11).
        let is_expendable = |campaign: &Campaign| {
            if version.stores_responses() { campaign.is_deleted() } else { campaign.state(at) == CampaignState::Ended }
        };
        let expendable = self.by_id.values().map(|stored| &stored.snapshot.campaign).filter(|campaign| is_expendable(campaign));
        let Some(oldest) = expendable.min_by_key(|campaign| campaign.number).map(|campaign| campaign.id().clone()) else {
            return !version.stores_responses();
        };
        self.remove(&oldest);
        true
    }

    /// Stores a campaign, unless the same or a newer edition is already stored.
    pub fn upsert(&mut self, campaign: Arc<Campaign>, moment: Moment) {
        if moment.version.frees_campaign_records() {
            self.record_arrival(campaign.number);
        }
        self.meta.last_campaign_number = self.meta.last_campaign_number.max(campaign.number);
        let collecting = (moment.version.expects_recorded_stops() && campaign.records_stops()).then_some(campaign.number);
        self.restart_if_edited(&campaign, moment);
        let known = self.by_id.get_mut(campaign.id());
        let rank = |campaign: &Campaign| (campaign.number, campaign.edition);
        match known {
            Some(stored) if rank(&stored.snapshot.campaign) >= rank(&campaign) => return,
            Some(stored) if stored.snapshot.campaign.number == campaign.number => {
                self.has_withdrawn |= campaign.is_withdrawn() && campaign.ended != stored.snapshot.campaign.ended;
                self.in_use.insert(campaign.id().clone());
                stored.update(campaign, moment);
            }
            _ => {
                let totals = Totals::of_steps(campaign.spec().engagement.steps);
                let id = campaign.id().clone();
                let has_started = has_started(&campaign, moment.at);
                let snapshot = CampaignSnapshot { campaign, round_boundary: moment.last_window, totals, has_started };
                self.remove(&id);
                // A merge may have brought its records before the campaign itself arrived.
                self.has_withdrawn |= moment.version.frees_campaign_records() && !snapshot.campaign.keeps_user_state();
                self.insert(snapshot);
            }
        }
        if let Some(number) = collecting {
            self.record_response(number);
        }
        self.recompute_derived();
        self.start_sweep();
    }

    fn record_arrival(&mut self, number: u64) {
        self.skipped.remove(&number);
        self.skipped.extend((self.meta.last_campaign_number + 1..number).rev().take(SKIPPED_MAX));
        while self.skipped.len() > SKIPPED_MAX {
            self.skipped.pop_first();
        }
    }

    /// Removes a campaign if it still has this number.
    pub fn drop(&mut self, id: &EngagementId, number: u64) {
        if self.by_id.get(id).is_some_and(|stored| stored.snapshot.campaign.number == number) {
            self.remove(id);
            self.start_sweep();
        }
    }

    /// Adds a campaign. Call [`Campaigns::recompute_derived`] after the last one.
    pub fn insert(&mut self, snapshot: CampaignSnapshot) {
        Arc::make_mut(&mut self.ids).insert(snapshot.campaign.number, snapshot.campaign.id().clone());
        self.in_use.insert(snapshot.campaign.id().clone());
        self.by_id.insert(snapshot.campaign.id().clone(), StoredCampaign::new(snapshot));
    }

    fn remove(&mut self, id: &EngagementId) {
        if let Some(removed) = self.by_id.remove(id) {
            // Imported responses are not recorded in the collection.
            let may_have_answers = self.collection.forget(removed.snapshot.campaign.number) || removed.snapshot.totals.shown > 0;
            self.layouts.remove(&removed.snapshot.campaign.number);
            self.has_withdrawn |= !removed.snapshot.campaign.is_deleted();
            self.experiments.remove(&removed.snapshot.campaign.number);
            self.imported.remove(&removed.snapshot.campaign.number);
            self.crossed.remove(&removed.snapshot.campaign.number);
            Arc::make_mut(&mut self.ids).remove(&removed.snapshot.campaign.number);
            self.removed.push(Removal { campaign: removed.snapshot.campaign, may_have_answers });
            self.recompute_derived();
        }
    }

    /// Returns the campaigns removed since the last call.
    pub(crate) fn take_removed(&mut self) -> Vec<Removal> {
        std::mem::take(&mut self.removed)
    }

    /// Returns whether a campaign was withdrawn since the last call.
    pub(crate) fn take_has_withdrawn(&mut self) -> bool {
        std::mem::take(&mut self.has_withdrawn)
    }

    /// Recomputes the state that depends on all campaigns. Every change does this, so it skips the archived ones.
    pub(crate) fn recompute_derived(&mut self) {
        let is_in_use = |snapshot: &&CampaignSnapshot| snapshot.campaign.archived_at().is_none() || !snapshot.has_started;
        let (by_id, mut in_use) = (&self.by_id, Vec::<&CampaignSnapshot>::new());
        self.in_use.retain(|id| {
            let snapshot = by_id.get(id).map(|stored| &stored.snapshot).filter(is_in_use);
            in_use.extend(snapshot);
            snapshot.is_some()
        });
        let campaigns = || in_use.iter().map(|snapshot| &snapshot.campaign);
        self.exist_since = campaigns().filter(|campaign| campaign.archived_at().is_none()).map(|campaign| campaign.created_at).min();
        let has_goal = |campaign: &Campaign| campaign.keeps_user_state() && campaign.spec().options.goal.is_some();
        self.active = campaigns().filter(|campaign| !campaign.is_withdrawn() || has_goal(campaign)).cloned().collect();
        self.has_filled = self.active.iter().any(|campaign| campaign.is_filled);
        let waiting = in_use.iter().filter(|snapshot| !snapshot.has_started);
        self.next_start = waiting.filter_map(|snapshot| snapshot.campaign.spec().starts_at).min();
        let current = || campaigns().filter(|campaign| !campaign.is_withdrawn());
        self.followed = current().flat_map(|campaign| campaign.spec().audience.followed()).cloned().collect();
        let items = current().filter_map(|campaign| by_id.get(campaign.id())).flat_map(|stored| stored.checklist_items.iter().flatten());
        self.in_checklists = items.filter_map(|item| item.request.clone()).collect();
    }

    /// Returns the time from which outcomes are retained while they fit, so that the history of every campaign that
    /// is not archived stays available. Allows for clock skew on the shard that created the campaign.
    pub(crate) fn exist_since(&self) -> LedgerTime {
        self.exist_since.filter(|_| !mutant!(AnswersGoWithTime)).map_or(LedgerTime(u64::MAX), |since| since.before(CLOCK_SKEW_MAX))
    }

    /// Counts a change and starts a sweep, or schedules a repeat of the running one.
    pub(crate) fn start_sweep(&mut self) {
        self.meta.changes += 1;
        match &mut self.meta.sweep {
            Some(sweep) => sweep.is_repeated = true,
            None => self.meta.sweep = Some(Sweep { after: None, is_repeated: false, next_at: LedgerTime(0) }),
        }
    }

    /// Returns the change count. See [`CampaignsMeta`].
    pub fn changes(&self) -> u64 {
        self.meta.changes
    }

    /// Returns the time of the next sweep step, or else of the next campaign start.
    pub fn next_due(&self, now: LedgerTime) -> Option<LedgerTime> {
        self.meta.sweep.as_ref().map(|sweep| sweep.next_at.max(now)).or(self.next_start)
    }

    /// Returns whether a campaign's start time has passed but has not been processed.
    pub(crate) fn is_start_due(&self, at: LedgerTime) -> bool {
        self.next_start.is_some_and(|starts_at| starts_at <= at)
    }

    /// Starts a sweep if any campaign's start time has passed.
    pub(crate) fn pass_time(&mut self, at: LedgerTime) {
        if !self.is_start_due(at) {
            return;
        }
        for stored in self.by_id.values_mut().filter(|stored| !stored.snapshot.has_started) {
            stored.snapshot.has_started = has_started(&stored.snapshot.campaign, at);
        }
        self.recompute_derived();
        self.start_sweep();
    }

    /// Returns the running sweep if its next step is due. Report the step's progress with [`Campaigns::swept`].
    pub fn sweep(&self, now: LedgerTime) -> Option<&Sweep> {
        self.meta.sweep.as_ref().filter(|sweep| sweep.next_at <= now)
    }

    /// Records that the sweep reached `up_to`. `None` means that it reached the last user.
    pub(crate) fn swept(&mut self, up_to: Option<UserId>, Moment { at, version, .. }: Moment) {
        let next_at = if version.owner_paces_sweep() { at } else { at.plus(SWEEP_INTERVAL) };
        self.meta.sweep = match (self.meta.sweep.take(), up_to) {
            (Some(sweep), Some(after)) => Some(Sweep { after: Some(after), next_at, ..sweep }),
            (Some(Sweep { is_repeated: true, .. }), None) => Some(Sweep { after: None, is_repeated: false, next_at }),
            _ => None,
        };
    }

    /// Returns the campaign of a delivery, unless it was withdrawn.
    pub(crate) fn of(&self, content: &Content) -> Option<&StoredCampaign> {
        let stored = self.by_id.get(&content.id())?;
        let campaign = &stored.snapshot.campaign;
        (Some(campaign.number) == content.campaign() && !campaign.is_withdrawn()).then_some(stored)
    }

    /// Returns the scheduled end of a delivery's campaign.
    pub fn ends_at(&self, content: &Content) -> Option<LedgerTime> {
        self.of(content)?.snapshot.campaign.spec().ends_at
    }

    /// Returns the cap if it applies to a delivery. Delaying only the variants of an experiment with a control group
    /// would bias its result, until it has a winner.
    pub(crate) fn cap_of(&self, content: &Content, version: Version) -> Option<Cap> {
        let cap = self.team.cap.filter(|_| content.campaign().is_some())?;
        let stored = self.of(content)?;
        let options = &stored.snapshot.campaign.spec().options;
        let has_winner = stored.snapshot.campaign.winner.is_some() && version.cap_follows_edits();
        let has_control = !has_winner && options.variants.iter().any(|variant| variant.is_control);
        (!options.ignores_cap && !has_control && !stored.has_kind(&[CHECKLIST_KIND])).then_some(cap)
    }

    /// Returns whether the content is that of a checklist campaign, and the rules know checklists.
    pub fn is_checklist(&self, content: &Content, version: Version) -> bool {
        let stored = content.campaign().filter(|_| version.knows_checklists()).and_then(|_| self.of(content));
        stored.is_some_and(|stored| stored.has_kind(&[CHECKLIST_KIND]))
    }

    /// Returns when a banner, toast or modal leaves the screen because its campaign ends.
    pub(crate) fn message_ends_at(&self, content: &Content, version: Version) -> Option<LedgerTime> {
        let stored = content.campaign().filter(|_| version.messages_end_with_campaign()).and_then(|_| self.of(content))?;
        stored.snapshot.campaign.spec().ends_at.filter(|_| stored.is_message())
    }

    /// Returns whether the delivery's campaign, if any, allows an offer in this state.
    pub(crate) fn may_offer(&self, content: &Content, state: State) -> bool {
        if content.campaign().is_none() {
            return true;
        }
        self.of(content).is_some_and(|stored| match (&stored.snapshot.campaign.ended, stored.snapshot.campaign.is_paused) {
            (_, true) => false,
            _ if self.is_blocked(stored) => state > State::Queued,
            // Users who were already offered it may finish.
            (Some(CampaignEnd::Reached(_)), false) => state > State::Queued,
            _ => true,
        })
    }

    /// Returns whether a delivery's campaign is paused, or blocked by a full response store.
    pub fn is_paused(&self, content: &Content) -> bool {
        self.of(content).is_some_and(|stored| stored.snapshot.campaign.is_paused || self.is_blocked(stored))
    }

    pub fn get(&self, id: &EngagementId) -> Option<&Arc<Campaign>> {
        self.by_id.get(id).map(|stored| &stored.snapshot.campaign)
    }

    pub(crate) fn by_number(&self, number: u64) -> Option<&Arc<Campaign>> {
        self.get(self.ids.get(&number)?)
    }

    /// Returns whether the campaign was deleted or archived. A campaign that has yet to reach this shard was not.
    pub(crate) fn frees_user_state(&self, number: u64) -> bool {
        self.has_arrived(number) && self.by_number(number).is_none_or(|campaign| !campaign.keeps_user_state())
    }

    pub(crate) fn is_removed(&self, number: u64) -> bool {
        self.has_arrived(number) && self.by_number(number).is_none()
    }

    fn has_arrived(&self, number: u64) -> bool {
        number <= self.meta.last_campaign_number && !self.skipped.contains(&number)
    }

    /// Iterates over the campaigns that can still reach a user or count an event.
    pub(crate) fn active(&self) -> impl Iterator<Item = &Arc<Campaign>> {
        self.active.iter()
    }

    /// Returns the content and end time for a new delivery of a campaign.
    pub fn due(&self, id: &EngagementId, arm: Option<Arm>) -> Option<Due> {
        self.by_id.get(id).map(|stored| stored.due(arm))
    }

    /// Returns the current round of a delivery's campaign.
    pub(crate) fn round_of(&self, content: &Content) -> u32 {
        let known = self.by_id.get(&content.id()).map(|stored| &stored.snapshot.campaign);
        known.filter(|known| Some(known.number) == content.campaign()).map_or(0, |known| known.round)
    }

    /// Describes the current round of a delivery's campaign, if visitors get that campaign.
    pub(crate) fn round_for_visitors(&self, content: &Content) -> Option<Round> {
        let campaign = self.by_number(content.campaign()?).filter(|campaign| campaign.spec().options.is_for_visitors)?;
        let repeats_after = content.window().filter(|_| !content.is_forever());
        Some(Round { campaign_number: campaign.number, number: campaign.round, repeats_after })
    }

    /// Returns the scheduled start of a delivery's campaign.
    pub fn starts_at(&self, content: &Content) -> Option<LedgerTime> {
        self.of(content)?.snapshot.campaign.spec().starts_at
    }

    /// Returns the campaign's number if users can be added to its list, or the reason why not.
    pub fn listing(&self, id: &EngagementId, at: LedgerTime) -> Listable {
        match self.by_id.get(id).map(|stored| &stored.snapshot.campaign) {
            None => Listable::Unknown,
            Some(campaign) if campaign.state(at) == CampaignState::Ended => Listable::Ended,
            Some(campaign) if campaign.spec().audience != Audience::Listed => Listable::NotByName,
            Some(campaign) => Listable::Number(campaign.number),
        }
    }

    /// Returns whether the campaign with this ID and number exists and was not withdrawn.
    pub fn is_current(&self, id: &EngagementId, number: u64) -> bool {
        let campaign = self.by_id.get(id).map(|stored| &stored.snapshot.campaign);
        campaign.is_some_and(|campaign| campaign.number == number && !campaign.is_withdrawn())
    }

    /// Returns whether the campaign was withdrawn or removed. A campaign that has yet to reach this shard is not gone.
    pub fn is_gone(&self, id: &EngagementId, number: u64) -> bool {
        self.has_arrived(number) && !self.is_current(id, number)
    }

    /// Returns whether the campaign is running and has a listed audience, which also reaches offline users.
    pub(crate) fn is_running_with_list(&self, id: &EngagementId, at: LedgerTime) -> bool {
        let campaign = self.by_id.get(id).map(|stored| &stored.snapshot.campaign);
        campaign.is_some_and(|campaign| campaign.spec().audience == Audience::Listed && campaign.state(at) == CampaignState::Running)
    }

    /// Updates the totals of a delivery's campaign. The totals of a withdrawn campaign are final.
    pub fn count(&mut self, content: &Content, change: impl Fn(&mut Totals)) {
        if let Some(number) = content.campaign() {
            self.count_of(&content.id(), number, change);
        }
    }

    /// Like [`Campaigns::count`], but selects the campaign by ID and number.
    pub fn count_of(&mut self, id: &EngagementId, number: u64, change: impl Fn(&mut Totals)) {
        let stored = self.by_id.get_mut(id);
        if let Some(stored) = stored.filter(|stored| stored.snapshot.campaign.number == number && !stored.snapshot.campaign.is_withdrawn())
        {
            change(&mut stored.snapshot.totals);
            if self.is_counting_sample {
                change(stored.snapshot.totals.sample_mut());
            }
        }
    }

    /// Takes the sample user out of all totals, after that user's erasure.
    pub(crate) fn forget_sample_user(&mut self) {
        self.by_id.values_mut().for_each(|stored| stored.snapshot.totals.remove_sample());
    }

    /// Returns read-only copies of the selected campaigns.
    pub fn views(&self, which: &CampaignFilter) -> Vec<CampaignView> {
        match which {
            CampaignFilter::All => self.by_id.values().map(StoredCampaign::brief_view).collect(),
            CampaignFilter::Brief(id) => self.by_id.get(id).map(StoredCampaign::brief_view).into_iter().collect(),
            CampaignFilter::Whole(id) => self.by_id.get(id).map(StoredCampaign::view).into_iter().collect(),
        }
    }

    pub fn meta(&self) -> &CampaignsMeta {
        &self.meta
    }

    /// Returns the campaigns in their snapshot form.
    pub fn snapshots(&self) -> impl ExactSizeIterator<Item = &CampaignSnapshot> {
        self.by_id.values().map(|stored| &stored.snapshot)
    }

    /// Creates an empty registry, to be filled with [`Campaigns::insert`].
    pub(crate) fn with_meta(meta: CampaignsMeta) -> Campaigns {
        Campaigns { meta, ..Campaigns::default() }
    }

    /// Returns the campaign's shared copy of `content`, if the two are equal.
    pub fn share(&self, content: &Content) -> Option<Content> {
        content.campaign()?;
        let stored = self.by_id.get(&content.id())?;
        stored.variant_contents.iter().flatten().chain([&stored.content]).find(|own| *own == content).cloned()
    }

    /// Iterates over the campaigns in `scope`, in the order of their IDs. The cost of `Unarchived` does not depend on
    /// the number of archived campaigns.
    pub(crate) fn stored_in(&self, scope: CatalogScope) -> impl Iterator<Item = &StoredCampaign> {
        let in_use = (scope == CatalogScope::Unarchived).then(|| self.in_use.iter().filter_map(move |id| self.by_id.get(id)));
        let all = in_use.is_none().then(|| self.by_id.values());
        in_use.into_iter().flatten().chain(all.into_iter().flatten()).filter(move |stored| scope.includes(&stored.snapshot.campaign))
    }
}

/// Returns a JSON object with only the payload's `kind`, or an empty payload if it has none.
fn brief_payload(payload: &Payload) -> Payload {
    let payload = serde_json::from_slice::<serde_json::Value>(&payload.0).unwrap_or_default();
    let kind = payload["kind"].as_str().filter(|kind| kind.len() <= KIND_MAX_BYTES);
    Payload(kind.map(|kind| serde_json::json!({"kind": kind}).to_string()).unwrap_or_default().into())
}

/// Returns the campaign's content and that of each variant. An archived campaign is never offered, so its payloads are
/// not copied.
fn contents(campaign: &Campaign) -> (Content, Vec<Option<Content>>) {
    if campaign.archived_at().is_some() {
        return (Content::of(&campaign.without_payload().engagement()), Vec::new());
    }
    let content = |variant: &Variant| Some(Content::of(&Engagement { payload: variant.payload.clone()?, ..campaign.engagement() }));
    (Content::of(&campaign.engagement()), campaign.spec().options.variants.iter().map(content).collect())
}

pub(crate) fn has_started(campaign: &Campaign, at: LedgerTime) -> bool {
    campaign.spec().starts_at.is_none_or(|starts_at| starts_at <= at)
}

/// The ledger's state at the time that a campaign change is applied.
#[derive(Clone, Copy)]
pub(crate) struct Moment {
    pub at: LedgerTime,
    /// The last window ID that the shard issued.
    pub last_window: WindowId,
    pub version: Version,
}

/// Whether users can be added to a campaign's list.
pub(crate) enum Listable {
    Number(u64),
    Unknown,
    Ended,
    /// The campaign's audience is not `listed`.
    NotByName,
}

impl StoredCampaign {
    fn new(snapshot: CampaignSnapshot) -> StoredCampaign {
        let (content, variant_contents) = contents(&snapshot.campaign);
        let brief_payload = brief_payload(&snapshot.campaign.spec().engagement.payload);
        let (asks_for_responses, remembered) = (snapshot.campaign.asks_for_responses(), snapshot.campaign.remembered_questions());
        StoredCampaign {
            show_on: snapshot.campaign.show_on(),
            checklist_items: snapshot.campaign.checklist_items(),
            unlisted_names: snapshot.campaign.spec().unlisted_names(),
            snapshot,
            content,
            variant_contents,
            remembered,
            question_map: LazyMap::default(),
            asks_for_responses,
            brief_payload,
        }
    }

    pub fn totals(&self) -> &Totals {
        &self.snapshot.totals
    }

    /// Returns whether the payload's `kind` is one of these.
    pub(crate) fn has_kind(&self, kinds: &[&str]) -> bool {
        let kind = self.brief_payload.0.strip_prefix(br#"{"kind":""#).and_then(|rest| rest.strip_suffix(br#""}"#));
        kinds.iter().any(|known| kind == Some(known.as_bytes()))
    }

    /// Returns whether the payload is a banner, toast or modal.
    pub(crate) fn is_message(&self) -> bool {
        self.has_kind(&["banner", "toast", "modal"])
    }

    fn view(&self) -> CampaignView {
        CampaignView { campaign: Arc::clone(&self.snapshot.campaign), totals: self.totals().clone() }
    }

    /// Returns a view in which the payload is reduced to its `kind`.
    pub(crate) fn brief_view(&self) -> CampaignView {
        let mut view = self.view();
        let spec = &mut Arc::make_mut(&mut view.campaign).spec;
        spec.engagement.payload = self.brief_payload.clone();
        spec.options.variants.iter_mut().for_each(|variant| variant.payload = None);
        view
    }

    /// Updates the campaign to a later edition.
    fn update(&mut self, campaign: Arc<Campaign>, moment: Moment) {
        let CampaignSnapshot { campaign: before, round_boundary, totals, has_started: stored_has_started } = &mut self.snapshot;
        if campaign.round > before.round {
            *round_boundary = moment.last_window;
        }
        if campaign.is_withdrawn() && !before.is_withdrawn() {
            totals.withdraw_all();
        }
        *stored_has_started = has_started(&campaign, moment.at);
        if campaign.content_revision != before.content_revision || campaign.archived_at() != before.archived_at() {
            (self.content, self.variant_contents) = contents(&campaign);
            self.asks_for_responses = campaign.asks_for_responses();
            self.show_on = campaign.show_on();
            self.checklist_items = campaign.checklist_items();
            self.unlisted_names = campaign.spec().unlisted_names();
            self.brief_payload = brief_payload(&campaign.spec().engagement.payload);
            totals.steps.resize(usize::from(campaign.spec().engagement.steps), 0);
        }
        self.remembered = campaign.remembered_questions();
        self.question_map = LazyMap::default();
        *before = campaign;
    }

    pub(crate) fn due(&self, arm: Option<Arm>) -> Due {
        let content = arm.and_then(|arm| self.variant_contents.get(arm.index())?.as_ref()).unwrap_or(&self.content).clone();
        Due { content, ends_at: self.snapshot.campaign.spec().ends_at, is_deliverable: self.snapshot.campaign.delivers_to(arm) }
    }
}

/// The campaigns that a listing includes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CatalogScope {
    All,
    Unarchived,
    Archived,
}

impl CatalogScope {
    /// Returns whether a listing includes the campaign.
    #[must_use]
    pub fn includes(self, campaign: &Campaign) -> bool {
        self == CatalogScope::All || (self == CatalogScope::Archived) == campaign.archived_at().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::campaign::CampaignSpec;

    const MOMENT: Moment = Moment { at: LedgerTime(1), last_window: WindowId(0), version: Version::NEWEST };

    #[test]
    fn archived_campaigns_leave_the_derived_state() {
        let mut campaigns = Campaigns::default();
        let [archived, scheduled, running] = ["a", "b", "c"].map(|id| EngagementId::parse(id).unwrap());
        for (id, starts_at) in [(&archived, None), (&scheduled, Some(LedgerTime(9))), (&running, None)] {
            let engagement = Engagement::new(id.clone(), Payload(bytes::Bytes::from_static(b"[1]")));
            let spec = CampaignSpec { starts_at, ..CampaignSpec::new(engagement, Audience::Everyone) };
            campaigns.change(id, Change::Put(Box::new(spec)), MOMENT);
        }
        for id in [&archived, &scheduled] {
            campaigns.change(id, Change::Archive { if_unchanged: None }, MOMENT);
        }
        campaigns.pass_time(LedgerTime(9));
        assert_eq!(campaigns.in_use, BTreeSet::from([running]));
        assert!(campaigns.by_id[&archived].content.payload().0.is_empty());

        let mut restored = Campaigns::with_meta(campaigns.meta().clone());
        campaigns.snapshots().for_each(|snapshot| restored.insert(snapshot.clone()));
        restored.recompute_derived();
        assert_eq!((&restored.by_id, &restored.in_use), (&campaigns.by_id, &campaigns.in_use));

        // A deleted campaign retains outcomes again, until it is removed.
        campaigns.change(&archived, Change::TakeBack, MOMENT);
        assert!(campaigns.in_use.contains(&archived));
        campaigns.drop(&archived, 1);
        assert_eq!(campaigns.in_use.len(), 1);
    }
}
