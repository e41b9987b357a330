//! The campaigns of a shard: what each delivers, how far it is, and which people must still be looked at because something changed.
//!
//! One shard, the first, decides on changes; the others are brought what came of them. A change is one step, however many people it concerns: they are brought into line when
//! something else happens to them, or by the sweep, some at a time.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

use super::totals::Totals;
use super::{Audience, Campaign, CampaignEnd, CampaignReply, CampaignState, Change, changed};
use crate::ledger::model::ids::{EngagementId, UserId, WindowId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::version::Version;
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::storage::content::Content;
use crate::ledger::user::profile::Profile;
use crate::ledger::user::settled::Settled;

/// Most campaigns that have not ended.
pub const RUNNING_MAX: usize = 256;
/// So far apart are the steps in which people are looked at: what they are offered must not hold up what others wait for. With 16 shards that makes some 4,000 people a second.
const SWEEP_EVERY: Millis = Millis(60);
/// The clocks by which two shards stamp their time are no further apart.
const CLOCKS_APART: Millis = Millis(3_600_000);
/// Most campaigns that are known, those that were taken back included.
const KNOWN_MAX: usize = 1_024;

/// All campaigns.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Campaigns {
    by_id: BTreeMap<EngagementId, StoredCampaign>,
    books: CampaignsMeta,
    /// Invariant: when the oldest was made; none: there is none. Derived.
    exist_since: Option<LedgerTime>,
}

/// What is known of campaigns beside each of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CampaignsMeta {
    /// Counts the changes that concern people. One who was judged at an earlier one may be concerned.
    changes: u64,
    last_number: u64,
    sweep: Option<Sweep>,
}

/// People are looked at one after the other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sweep {
    /// The last who was looked at of all. Who is there is found by when each was looked at last, and has no place here.
    pub after: Option<UserId>,
    /// Something changed since it began: once more, from the start.
    is_repeated: bool,
    /// The next ones are not looked at before.
    next_at: LedgerTime,
}

/// A campaign, as a shard keeps it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct StoredCampaign {
    standing: CampaignSnapshot,
    /// What its deliveries share. Derived.
    content: Content,
}

/// What a snapshot has of a campaign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CampaignSnapshot {
    campaign: Arc<Campaign>,
    /// A window that opened up to then counts for an earlier campaign of this id, or an earlier round.
    asks_since: WindowId,
    totals: Totals,
    /// Those who are there have been looked at since its start.
    has_started: bool,
}

/// A campaign, and how far it is on one shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CampaignView {
    pub campaign: Arc<Campaign>,
    pub totals: Totals,
}

/// Which campaigns somebody wants to see.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CampaignFilter {
    /// All, without their payloads.
    All,
    /// The same of one.
    Brief(EngagementId),
    /// One, with its payload.
    Whole(EngagementId),
}

/// Whether a device of a person is connected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Presence {
    There,
    Away,
}

/// A campaign that a person is to get.
pub(crate) struct Due {
    pub content: Content,
    pub ends_at: Option<LedgerTime>,
}

impl Campaigns {
    /// Decides on a change, on the shard that decides; the others are brought what came of it.
    pub fn change(&mut self, id: &EngagementId, change: Change, moment: Moment) -> CampaignReply {
        let at = moment.at;
        let before = self.by_id.get(id).map(|kept| &kept.standing.campaign);
        let has_ended = before.is_some_and(|before| before.state(at) == CampaignState::Ended) && moment.version >= Version::FIFTH;
        let reply = changed(before, change, (moment, self.books.last_number + 1));
        let begins = match &reply {
            CampaignReply::Made(_) => true,
            CampaignReply::Changed(campaign) => has_ended && campaign.state(at) != CampaignState::Ended,
            _ => false,
        };
        if begins && self.running_count(at) >= RUNNING_MAX {
            return CampaignReply::Full;
        }
        match &reply {
            CampaignReply::Made(campaign) => {
                self.make_room(at);
                self.bring(Arc::clone(campaign), moment);
            }
            CampaignReply::Changed(campaign) => self.bring(Arc::clone(campaign), moment),
            _ => {}
        }
        reply
    }

    fn running_count(&self, at: LedgerTime) -> usize {
        self.by_id.values().filter(|kept| kept.standing.campaign.state(at) != CampaignState::Ended).count()
    }

    /// The oldest one that has ended makes way for a new one.
    fn make_room(&mut self, at: LedgerTime) {
        let ended = self.by_id.values().map(|kept| &kept.standing.campaign).filter(|campaign| campaign.state(at) == CampaignState::Ended);
        let oldest = ended.min_by_key(|campaign| campaign.number).map(|campaign| campaign.id().clone());
        if let Some(oldest) = oldest.filter(|_| self.by_id.len() >= KNOWN_MAX) {
            self.by_id.remove(&oldest);
            self.reckon_age();
        }
    }

    /// Takes a campaign as it is now. One that was known before, or is older than what is known, changes nothing.
    pub fn bring(&mut self, campaign: Arc<Campaign>, moment: Moment) {
        self.books.last_number = self.books.last_number.max(campaign.number);
        let known = self.by_id.get_mut(campaign.id());
        let rank = |campaign: &Campaign| (campaign.number, campaign.edition);
        match known {
            Some(kept) if rank(&kept.standing.campaign) >= rank(&campaign) => return,
            Some(kept) if kept.standing.campaign.number == campaign.number => kept.take(campaign, moment),
            _ => {
                let totals = Totals::of_steps(campaign.wanted.engagement.steps);
                let content = Content::of(&campaign.engagement());
                let id = campaign.id().clone();
                let has_started = has_started(&campaign, moment.at);
                let standing = CampaignSnapshot { campaign, asks_since: moment.last_window, totals, has_started };
                self.by_id.insert(id, StoredCampaign { standing, content });
            }
        }
        self.reckon_age();
        self.look_at_people();
    }

    /// Forgets a campaign, if it is the one with this number.
    pub fn drop(&mut self, id: &EngagementId, number: u64) {
        if self.by_id.get(id).is_some_and(|kept| kept.standing.campaign.number == number) {
            self.by_id.remove(id);
            self.reckon_age();
            self.look_at_people();
        }
    }

    fn reckon_age(&mut self) {
        self.exist_since = self.by_id.values().map(|kept| kept.standing.campaign.created_at).min();
    }

    /// Since when there are outcomes of campaigns that are known: their answers are kept, also for a while after one was taken back. The shard that made it may have had another clock.
    pub fn exist_since(&self) -> LedgerTime {
        self.exist_since.filter(|_| !mutant!(AnswersGoWithTime)).map_or(LedgerTime(u64::MAX), |since| since.before(CLOCKS_APART))
    }

    /// Something concerns people: who is there is looked at again.
    fn look_at_people(&mut self) {
        self.books.changes += 1;
        match &mut self.books.sweep {
            Some(sweep) => sweep.is_repeated = true,
            None => self.books.sweep = Some(Sweep { after: None, is_repeated: false, next_at: LedgerTime(0) }),
        }
    }

    /// Counts the changes; see [`CampaignsMeta`].
    pub fn changes(&self) -> u64 {
        self.books.changes
    }

    /// When something is due: the next people are to be looked at, or else the next one starts.
    pub fn next_due(&self, now: LedgerTime) -> Option<LedgerTime> {
        if let Some(sweep) = &self.books.sweep {
            return Some(sweep.next_at.max(now));
        }
        let starts = self.by_id.values().filter(|kept| !kept.standing.has_started);
        starts.filter_map(|kept| kept.standing.campaign.wanted.starts_at).min()
    }

    /// Whether the time of one has come, and was not noticed yet.
    pub fn is_start_due(&self, at: LedgerTime) -> bool {
        self.by_id.values().any(|kept| !kept.standing.has_started && has_started(&kept.standing.campaign, at))
    }

    /// Notices those whose time has come.
    pub fn pass_time(&mut self, at: LedgerTime) {
        let mut has_news = false;
        for kept in self.by_id.values_mut().filter(|kept| !kept.standing.has_started) {
            kept.standing.has_started = has_started(&kept.standing.campaign, at);
            has_news |= kept.standing.has_started;
        }
        if has_news {
            self.look_at_people();
        }
    }

    /// The sweep that goes on, if its next step is due; [`Campaigns::swept`] says how far it came.
    pub fn sweep(&self, now: LedgerTime) -> Option<&Sweep> {
        self.books.sweep.as_ref().filter(|sweep| sweep.next_at <= now)
    }

    /// People were looked at up to this one; none: up to the last.
    pub fn swept(&mut self, up_to: Option<UserId>, now: LedgerTime) {
        let next_at = now.plus(SWEEP_EVERY);
        self.books.sweep = match (self.books.sweep.take(), up_to) {
            (Some(sweep), Some(after)) => Some(Sweep { after: Some(after), next_at, ..sweep }),
            (Some(Sweep { is_repeated: true, .. }), None) => Some(Sweep { after: None, is_repeated: false, next_at }),
            _ => None,
        };
    }

    /// The campaign that a delivery belongs to, if it was not taken back since.
    fn of(&self, content: &Content) -> Option<&StoredCampaign> {
        let kept = self.by_id.get(&content.id())?;
        let campaign = &kept.standing.campaign;
        (Some(campaign.number) == content.campaign() && !campaign.is_taken_back()).then_some(kept)
    }

    /// What a campaign's delivery should hold. `None`: its campaign was taken back.
    pub fn due_of(&self, content: &Content) -> Option<Due> {
        self.of(content).map(StoredCampaign::due)
    }

    /// When the campaign of a delivery ends, if it does by itself.
    pub fn ends_at(&self, content: &Content) -> Option<LedgerTime> {
        self.of(content)?.standing.campaign.wanted.ends_at
    }

    /// Whether a delivery in this state may be offered now, as far as its campaign goes.
    pub fn may_offer(&self, content: &Content, state: State) -> bool {
        if content.campaign().is_none() {
            return true;
        }
        self.of(content).is_some_and(|kept| match (&kept.standing.campaign.ended, kept.standing.campaign.is_paused) {
            (_, true) => false,
            // Who has it may finish.
            (Some(CampaignEnd::Reached(_)), false) => state > State::Queued,
            _ => true,
        })
    }

    /// Whether a campaign's delivery is for this person, and it is time: the campaign as it is now says so. Of who is away nobody knows the tags.
    pub fn is_meant(&self, content: &Content, at: LedgerTime, (person, presence): (Option<&Profile>, Presence)) -> bool {
        self.of(content).map(|kept| &kept.standing.campaign).is_some_and(|campaign| {
            let is_unknown = presence == Presence::Away && campaign.wanted.audience != Audience::Listed;
            has_started(campaign, at) && (is_unknown || campaign.is_for(person))
        })
    }

    /// Whether the campaign of a delivery is paused.
    pub fn is_paused(&self, content: &Content) -> bool {
        self.of(content).is_some_and(|kept| kept.standing.campaign.is_paused)
    }

    /// Those that a person may get now: they run, and are for people like that. One who is not there gets only what names the person.
    pub fn for_person(&self, at: LedgerTime, person: Option<&Profile>, presence: Presence) -> Vec<EngagementId> {
        let running = self.by_id.iter().filter(|(_, kept)| kept.standing.campaign.state(at) == CampaignState::Running);
        let can_tell = |campaign: &Campaign| presence == Presence::There || campaign.wanted.audience == Audience::Listed;
        let is_meant = |campaign: &Campaign| can_tell(campaign) && campaign.is_for(person);
        running.filter(|(_, kept)| is_meant(&kept.standing.campaign)).map(|(id, _)| id.clone()).collect()
    }

    /// What a person gets of a campaign.
    pub fn due(&self, id: &EngagementId) -> Option<Due> {
        self.by_id.get(id).map(StoredCampaign::due)
    }

    /// How often the campaign of a delivery has asked everybody again.
    pub fn round_of(&self, content: &Content) -> u32 {
        let known = self.by_id.get(&content.id()).map(|kept| &kept.standing.campaign);
        known.filter(|known| Some(known.number) == content.campaign()).map_or(0, |known| known.round)
    }

    /// When a campaign's delivery may be offered first, if that was said.
    pub fn starts_at(&self, content: &Content) -> Option<LedgerTime> {
        self.of(content)?.standing.campaign.wanted.starts_at
    }

    /// Until when what a person was shown of a campaign keeps it from coming again: its window may be another one by now.
    pub fn counts_until(&self, record: &Settled) -> LedgerTime {
        let content = self.by_id.get(&record.id).filter(|kept| !kept.standing.campaign.is_taken_back()).map(|kept| &kept.content);
        match content {
            Some(content) if content.is_forever() => LedgerTime(u64::MAX),
            Some(content) => content.window().map_or(record.times.closes_at, |window| record.window.opened_at().plus(window)),
            None => record.times.closes_at,
        }
    }

    /// Whether what is remembered of an engagement of this id keeps a person from getting the campaign.
    pub fn is_blocked_by(&self, id: &EngagementId, record: &Settled) -> bool {
        if let (Some(turn), Some(kept)) = (&record.turn, self.by_id.get(id)) {
            let campaign = &kept.standing.campaign;
            let is_of_now = turn.campaign == campaign.number && turn.round >= campaign.round;
            return record.reason != Some(Reason::Reset) && (is_of_now || mutant!(FormerTurnCounts));
        }
        let asks_since = self.by_id.get(id).map(|kept| kept.standing.asks_since).unwrap_or_default();
        // Where the person had another id, their shard has found that it counts no more: windows of two shards can't be compared.
        !record.is_of_campaign || record.reason != Some(Reason::Reset) && record.window > asks_since
    }

    /// Whether a delivery ended before it was anybody's turn: it expired, and nobody had been shown it, before the campaign begins, or with an end that was put off since.
    pub fn is_from_before(&self, id: &EngagementId, record: &Settled, version: Version) -> bool {
        let starts_at = self.by_id.get(id).and_then(|kept| kept.standing.campaign.wanted.starts_at);
        let is_early = starts_at.is_some_and(|starts_at| record.times.settled_at < starts_at);
        let is_nobodys_turn = match record.turn.filter(|_| version >= Version::FIFTH) {
            Some(turn) => !turn.was_seen && (is_early || turn.is_cut_off),
            // Whether it was seen, nobody noted then.
            None => is_early,
        };
        record.state == State::Expired && is_nobodys_turn
    }

    /// The number of a campaign to which people can be added one by one.
    pub fn listing(&self, id: &EngagementId, at: LedgerTime) -> Listable {
        match self.by_id.get(id).map(|kept| &kept.standing.campaign) {
            None => Listable::Unknown,
            Some(campaign) if campaign.state(at) == CampaignState::Ended => Listable::Ended,
            Some(campaign) if campaign.wanted.audience != Audience::Listed => Listable::NotByName,
            Some(campaign) => Listable::Number(campaign.number),
        }
    }

    /// Whether the campaign of this id and number is there still, and was not taken back.
    pub fn has_number(&self, id: &EngagementId, number: u64) -> bool {
        let campaign = self.by_id.get(id).map(|kept| &kept.standing.campaign);
        campaign.is_some_and(|campaign| campaign.number == number && !campaign.is_taken_back())
    }

    /// Whether a campaign runs that comes to those who are named for it, wherever they are.
    pub fn runs_by_name(&self, id: &EngagementId, at: LedgerTime) -> bool {
        let campaign = self.by_id.get(id).map(|kept| &kept.standing.campaign);
        campaign.is_some_and(|campaign| campaign.wanted.audience == Audience::Listed && campaign.state(at) == CampaignState::Running)
    }

    /// Changes the totals of the campaign of a delivery, unless it was taken back: then all is counted.
    pub fn count(&mut self, content: &Content, change: impl FnOnce(&mut Totals)) {
        if let Some(number) = content.campaign() {
            self.count_of(&content.id(), number, change);
        }
    }

    /// The same, by the campaign's number.
    pub fn count_of(&mut self, id: &EngagementId, number: u64, change: impl FnOnce(&mut Totals)) {
        let kept = self.by_id.get_mut(id);
        if let Some(kept) = kept.filter(|kept| kept.standing.campaign.number == number && !kept.standing.campaign.is_taken_back()) {
            change(&mut kept.standing.totals);
        }
    }

    /// What readers see.
    pub fn views(&self, which: &CampaignFilter) -> Vec<CampaignView> {
        let view = |kept: &StoredCampaign| {
            let CampaignSnapshot { campaign, totals, .. } = &kept.standing;
            let campaign =
                if matches!(which, CampaignFilter::Whole(_)) { Arc::clone(campaign) } else { Arc::new(campaign.without_payload()) };
            CampaignView { campaign, totals: totals.clone() }
        };
        match which {
            CampaignFilter::All => self.by_id.values().map(view).collect(),
            CampaignFilter::Brief(id) | CampaignFilter::Whole(id) => self.by_id.get(id).map(view).into_iter().collect(),
        }
    }

    pub fn books(&self) -> &CampaignsMeta {
        &self.books
    }

    /// Each, as a snapshot has it.
    pub fn standings(&self) -> impl ExactSizeIterator<Item = &CampaignSnapshot> {
        self.by_id.values().map(|kept| &kept.standing)
    }

    /// Without any, to be filled with [`Campaigns::restore`].
    pub fn with_books(books: CampaignsMeta) -> Campaigns {
        Campaigns { books, ..Campaigns::default() }
    }

    pub fn restore(&mut self, standing: CampaignSnapshot) {
        let content = Content::of(&standing.campaign.engagement());
        self.by_id.insert(standing.campaign.id().clone(), StoredCampaign { standing, content });
        self.reckon_age();
    }

    /// The same content, shared with the campaign that it is of.
    pub fn share(&self, content: &Content) -> Option<Content> {
        content.campaign()?;
        self.by_id.get(&content.id()).map(|kept| &kept.content).filter(|own| *own == content).cloned()
    }
}

impl Campaign {
    /// Whether it is for a person with these tags, who may be named for it.
    fn is_for(&self, person: Option<&Profile>) -> bool {
        match &self.wanted.audience {
            Audience::Listed => person.is_some_and(|person| person.is_listed(self.number)),
            audience => audience.has(person.and_then(|person| person.tags.as_ref())),
        }
    }
}

fn has_started(campaign: &Campaign, at: LedgerTime) -> bool {
    campaign.wanted.starts_at.is_none_or(|starts_at| starts_at <= at)
}

/// When a change comes to a shard.
#[derive(Clone, Copy)]
pub(crate) struct Moment {
    pub at: LedgerTime,
    /// The last window id that the shard gave out.
    pub last_window: WindowId,
    /// By which rules.
    pub version: Version,
}

/// Whether people can be added to a campaign one by one.
pub(crate) enum Listable {
    Number(u64),
    Unknown,
    Ended,
    /// It is for others than those who are named.
    NotByName,
}

impl StoredCampaign {
    /// The same campaign, in a later edition.
    fn take(&mut self, campaign: Arc<Campaign>, moment: Moment) {
        let CampaignSnapshot { campaign: before, asks_since, totals, has_started: is_begun } = &mut self.standing;
        if campaign.round > before.round {
            *asks_since = moment.last_window;
        }
        if campaign.is_taken_back() && !before.is_taken_back() {
            totals.take_back();
        }
        *is_begun = has_started(&campaign, moment.at);
        if campaign.content_revision != before.content_revision {
            self.content = Content::of(&campaign.engagement());
        }
        *before = campaign;
    }

    fn due(&self) -> Due {
        Due { content: self.content.clone(), ends_at: self.standing.campaign.wanted.ends_at }
    }
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::CampaignFilter as Which;
