//! All that the ledger knows of one person: the window, what waits, what is settled, the devices. Here: publish, withdraw, forget, settle. The rest of what a
//! user does stands in `attach`, `screen`, `detach`, `ack`, `offer`, `due`, `copies`, `groups`, `merge`, `merge_spread`, `other_keys`, `revise` and `user_view`.

use serde::{Deserialize, Serialize};

use super::context::{Context, OutcomeSubject};
use super::delivery::{Delivery, Ending, buffered_bytes};
use super::device::Devices;
use super::profile::{Profile, SignedOut};
use super::replay::Replay;
use super::settled::{REVISED, Settled};
use super::spread::Spread;
use crate::ledger::merge::Merge;
use crate::ledger::model::effect::{Action, CloseReason, WithdrawReason};
use crate::ledger::model::engagement::{Engagement, Scope};
use crate::ledger::model::ids::{EngagementId, WindowId};
use crate::ledger::model::limits::{BufferLimits, FOREVER_MAX, Overflow, Settings};
use crate::ledger::model::reply::{Bound, EndState, PublishReply, State};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::model::window::Window;
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};
use crate::ledger::storage::content::Content;
use crate::ledger::storage::settled_records::SettledRecords;

/// One person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct User {
    /// The session window, while one is open.
    pub window: Option<Window>,
    pub replay: Replay,
    pub settled: SettledRecords,
    /// In order of publish.
    pub spreads: Vec<Spread>,
    pub devices: Devices,
    pub last_sequence: u64,
    /// The session window in which an engagement was reset, or became one with another person's: its id may have been used for that one. Written apart from all else.
    #[serde(skip)]
    pub reset_in: Option<WindowId>,
    /// Up to which change of campaigns the person got what there is; that number with all its bits turned, where the person was there and looked at then, and something could not
    /// come yet. Written apart too, as is the next one.
    #[serde(skip)]
    pub judged: u64,
    #[serde(skip)]
    pub person: Option<Box<Profile>>,
    /// When the token was made that the person's tags are of, in seconds; 0: it does not say, or there are none.
    #[serde(skip)]
    pub tags_issued_at: u64,
    /// When the window of a campaign's delivery ends that the person has had, so that the campaign may come again; 0: of none.
    #[serde(skip)]
    pub next_turn_at: LedgerTime,
    /// When something is due next, as the shard's books have it: reckoned when the user was last attended to, and kept so until then.
    pub due: Option<LedgerTime>,
}

/// About what a user, a settled delivery, a waiting delivery and a device take, in bytes, beside their ids and payloads.
pub(crate) const USER_BYTES: u64 = 320;
const SETTLED_BYTES: u64 = 128;
pub(crate) const DELIVERY_BYTES: u64 = 320;
const DEVICE_BYTES: u64 = 128;

/// A delivery that a publish hits.
pub(crate) struct MatchedDelivery {
    pub window: WindowId,
    pub closes_at: LedgerTime,
    pub state: State,
    pub step: u32,
    /// None where the content does not matter any more.
    fingerprint: Option<u64>,
    /// None where it is settled.
    pub open: Option<Content>,
}

impl User {
    /// Whether nothing of the user needs to be kept.
    pub fn is_empty(&self) -> bool {
        let has_nothing_open = self.replay.is_empty() && self.spreads.is_empty() && self.devices.is_empty();
        has_nothing_open && self.window.is_none() && self.settled.is_empty() && self.person.is_none()
    }

    /// Whether all that is kept of the person is which tokens count no more, and which other ids are still to be forgotten.
    pub fn is_forgotten(&self) -> bool {
        let has_memories = !self.settled.is_empty() || !self.replay.is_empty() || !self.spreads.is_empty() || !self.devices.is_empty();
        let is_left = |person: &Profile| Profile { signed_out: None, merges: Vec::new(), ..person.clone() }.is_empty();
        let has_merged = |person: &Profile| person.merges.iter().any(|merge| !merge.is_forgotten());
        !has_memories && self.window.is_none() && self.person.as_deref().is_some_and(|person| is_left(person) && !has_merged(person))
    }

    /// Whether only memories are kept, and not too many: then the user may be packed with others.
    pub fn may_sleep(&self) -> bool {
        const MEMORIES_MAX: usize = 64;
        let has_nothing_open = self.replay.is_empty() && self.spreads.is_empty() && self.devices.is_empty() && self.window.is_none();
        let waits =
            self.person.as_ref().is_some_and(|person| !person.listed.is_empty()) || self.is_moving() || self.open_merges().next().is_some();
        has_nothing_open && !waits && self.settled.len() <= MEMORIES_MAX
    }

    /// About what the user takes in memory while awake, in bytes.
    pub fn bytes(&self) -> u64 {
        let deliveries = self.replay.len() as u64 * DELIVERY_BYTES + self.replay.bytes() + self.replay.data_bytes();
        let spreads = self.spreads.iter().map(|spread| DELIVERY_BYTES + spread.bytes()).sum::<u64>();
        let person = self.person.as_ref().map_or(0, |person| person.bytes());
        USER_BYTES + person + deliveries + spreads + self.settled.len() as u64 * SETTLED_BYTES + self.devices.len() as u64 * DEVICE_BYTES
    }

    /// Unsettled deliveries of publishes: those of the replay buffer, and engagements that wait for a first device.
    pub fn buffered_count(&self) -> u64 {
        (self.replay.len() - self.replay.copies_count()) as u64 + self.spreads.iter().filter(|spread| spread.is_waiting()).count() as u64
    }

    /// Their bytes, and those of engagements that further devices may get.
    pub fn buffered_bytes(&self) -> u64 {
        self.replay.bytes() + self.spreads.iter().map(Spread::bytes).sum::<u64>()
    }

    /// Deliveries that are remembered, as their bound counts them.
    pub fn records_count(&self, version: Version) -> usize {
        self.replay.len() + self.settled.len() + self.spreads.len() - self.uncounted(version)
    }

    fn uncounted(&self, version: Version) -> usize {
        if version < Version::THIRD { 0 } else { self.settled.forever_count().min(FOREVER_MAX) }
    }

    /// What the replay buffer may hold by now: another id's may have come to the person's own.
    pub fn room(&self, settings: &Settings) -> BufferLimits {
        let has_merged = self.person.as_ref().is_some_and(|person| !person.merges.is_empty());
        if has_merged { settings.merged_buffer() } else { settings.buffer() }
    }

    /// The session window, opened now if none is open.
    pub fn ensure_window(&mut self, context: &mut Context<'_>) -> Window {
        if let Some(window) = self.window {
            return window;
        }
        let window = Window::open(context.next_window(), context.at, context.settings.window_length);
        self.window = Some(window);
        window
    }

    /// Whether another id of the person, which is on its way, may have had this engagement.
    pub fn may_be_taking_in(&self, context: &Context<'_>, engagement: &Engagement) -> bool {
        let is_taking_in =
            context.settings.version >= Version::FIFTH && self.takes_in_until(context.settings).is_some_and(|until| until > context.at);
        is_taking_in && self.known(context, engagement).is_none()
    }

    /// Takes a publisher's engagement.
    pub fn publish(&mut self, context: &mut Context<'_>, engagement: &Engagement) -> PublishReply {
        if let Some(known) = self.known(context, engagement) {
            if let Some(reply) = self.revise(context, engagement, &known) {
                return reply;
            }
            let MatchedDelivery { window, state, step, closes_at, fingerprint, .. } = known;
            if mutant!(LastPublishWins)
                && let Some(index) = self.replay.position(|delivery| delivery.is_of(&engagement.id))
            {
                let first = self.replay.remove(index);
                self.replay.insert(Delivery { content: Content::of(engagement), ..first });
            }
            return match fingerprint {
                Some(first) if first != engagement.fingerprint => PublishReply::Different { window, state },
                _ => PublishReply::Duplicate { window, state, step, closes_at },
            };
        }
        let content = Content::of(engagement);
        if let Err(bound) = self.make_room_for(context, buffered_bytes(&content), context.settings.buffer()) {
            return PublishReply::Full(bound);
        }
        let session = self.ensure_window(context);
        let window = match engagement.window {
            Some(length) => Window::open(context.next_window(), context.at, length),
            None if context.settings.version == Version::RELEASED => session,
            // It lives from now on as long as a session window would. Its key has the id of the one that is open.
            None => {
                // One that was opened when windows were longer is open still when this delivery is forgotten: its id would be given twice.
                let outlives =
                    context.settings.version >= Version::FOURTH && session.closes_at > context.at.plus(context.settings.window_length);
                let id = if outlives || self.reset_in == Some(session.id) { context.next_window() } else { session.id };
                Window::open(id, context.at, context.settings.window_length)
            }
        };
        self.insert(context, engagement, window, content);
        // Before the answer, so that it says where the delivery stands.
        self.fill(context);
        let state = self.replay.of(&engagement.id).find(|delivery| delivery.window == window.id).map_or(State::Queued, |d| d.state);
        PublishReply::Queued { window: window.id, state, closes_at: window.closes_at }
    }

    fn insert(&mut self, context: &mut Context<'_>, engagement: &Engagement, window: Window, content: Content) {
        self.last_sequence += 1;
        context.report(OutcomeKind::Published, OutcomeSubject::engagement(engagement.id.clone(), Some(window.id)));
        let ttl_ends_at = engagement.ttl.map_or(window.closes_at, |ttl| context.at.plus(ttl));
        let spread = Spread {
            sequence: self.last_sequence,
            window: window.id,
            published_at: context.at,
            closes_at: window.closes_at,
            expires_at: ttl_ends_at.min(window.closes_at),
            has_deliveries: false,
            ended: None,
            content: context.lately.share(content),
        };
        match engagement.scope {
            Scope::Device => self.spreads.push(spread),
            Scope::User => self.replay.insert(spread.into_delivery()),
        }
    }

    /// The delivery that a publish of this engagement hits, if there is one.
    fn known(&self, context: &Context<'_>, engagement: &Engagement) -> Option<MatchedDelivery> {
        let id = &engagement.id;
        if let Some(spread) = self.spreads.iter().find(|spread| spread.is_of(id)) {
            let (state, step) = self.first_of_spread(spread);
            let fingerprint = Some(spread.content.fingerprint());
            let open = spread.ended.is_none().then(|| spread.content.clone());
            return Some(MatchedDelivery { window: spread.window, closes_at: spread.closes_at, state, step, fingerprint, open });
        }
        // A device that still shows the last one keeps no other from the next.
        let is_over = |delivery: &Delivery| {
            let is_each = engagement.scope == Scope::Device && delivery.device().is_some();
            is_each && delivery.is_past_its_time(context.at) && context.settings.version >= Version::FIFTH
        };
        if let Some(delivery) = self.replay.of(id).find(|delivery| !is_over(delivery)) {
            let Delivery { window, closes_at, state, step, .. } = *delivery;
            let content = delivery.content.clone();
            return Some(MatchedDelivery {
                window,
                closes_at,
                state,
                step: u32::from(step),
                fingerprint: Some(content.fingerprint()),
                open: Some(content),
            });
        }
        let carry = context.settings.window_carry;
        // What some devices have seen blocks the whole person, but not the other devices.
        let is_hit = |record: &Settled| {
            record.times.is_blocking(context.at, carry) && (record.scope == Scope::User || engagement.scope == Scope::User)
        };
        let Settled { window, times, state, step, fingerprint, .. } = self.settled.of(id).filter(is_hit).last()?;
        let is_open = times.is_in_open_window(context.at);
        let fingerprint = is_open.then_some(fingerprint).filter(|fingerprint| *fingerprint != REVISED);
        Some(MatchedDelivery { window, closes_at: times.closes_at, state, step: u32::from(step), fingerprint, open: None })
    }

    /// State and step of the first device's delivery; the engagement's own where no device got one.
    fn first_of_spread(&self, spread: &Spread) -> (State, u32) {
        let id = spread.id();
        let live = self.replay.of(&id).filter(|delivery| delivery.window == spread.window).map(|d| (d.state, u32::from(d.step)));
        let settled = self.settled.of(&id).filter(|record| record.window == spread.window);
        let first = settled.min_by_key(|record| record.times.settled_at).map(|record| (record.state, u32::from(record.step)));
        let own = || (spread.ended.map_or(State::Queued, |(state, _)| state), 0);
        first.or_else(|| live.max()).unwrap_or_else(own)
    }

    /// Sees to it that one more delivery fits, or says which bound it would pass.
    pub fn make_room_for(&mut self, context: &mut Context<'_>, bytes: u64, room: BufferLimits) -> Result<(), Bound> {
        if context.bytes_left < bytes + DELIVERY_BYTES {
            return Err(Bound::Ledger);
        }
        self.make_record_room(context)?;
        let (mut count_max, mut bytes_max) = (room.deliveries_max + u64::from(mutant!(BufferOneTooMany)), room.bytes_max);
        if room.overflow == Overflow::DropOldest && context.settings.version >= Version::THIRD {
            // After a merge there may be more than that: one makes way for one, and not all that is too much at once.
            (count_max, bytes_max) = (count_max.max(self.buffered_count()), bytes_max.max(self.buffered_bytes()));
        }
        let fits =
            |count: u64, held: u64| if count + 1 > count_max { Err(Bound::BufferDeliveries) } else { fits_bytes(held + bytes, bytes_max) };
        let full = match fits(self.buffered_count(), self.buffered_bytes()) {
            Ok(()) => return Ok(()),
            Err(full) => full,
        };
        if room.overflow == Overflow::Reject {
            return Err(full);
        }
        let droppable: Vec<u64> = self.replay.iter().filter(|delivery| delivery.is_unheld_publish()).map(Delivery::bytes).collect();
        // What is on a screen stays; if even without all the rest this does not fit, nothing is dropped for it.
        fits(self.buffered_count() - droppable.len() as u64, self.buffered_bytes() - droppable.iter().sum::<u64>())?;
        while fits(self.buffered_count(), self.buffered_bytes()).is_err() {
            let oldest = self.replay.oldest_unheld().expect("without the unheld deliveries it fits");
            self.settle(context, oldest, Ending::because(State::Dropped, Reason::BufferFull));
        }
        Ok(())
    }

    pub(crate) fn make_record_room(&mut self, context: &Context<'_>) -> Result<(), Bound> {
        let Settings { version, records_max, window_carry, .. } = *context.settings;
        let records_max = records_max as usize;
        if self.records_count(version) >= records_max {
            let others = self.replay.len() + self.spreads.len();
            let settled_max = (records_max + self.uncounted(version)).saturating_sub(others + 1);
            self.settled.make_room(settled_max, context.at, window_carry);
        }
        if self.records_count(version) >= records_max { Err(Bound::Records) } else { Ok(()) }
    }

    /// Gives every attached device its delivery of each engagement of scope device.
    pub fn spread_out(&mut self, context: &mut Context<'_>) {
        for index in 0..self.spreads.len() {
            if self.spreads[index].ended.is_some() {
                continue;
            }
            let devices: Vec<_> = self.devices.iter().filter(|device| device.is_attached()).map(|device| device.id.clone()).collect();
            for device in devices {
                let spread = &self.spreads[index];
                let id = spread.id();
                let is_live = self.replay.of(&id).any(|delivery| delivery.device() == Some(&device));
                let carry = context.settings.window_carry;
                let is_done = |record: Settled| record.times.is_blocking(context.at, carry) && record.device.as_ref() == Some(&device);
                if is_live || self.settled.of(&id).any(is_done) {
                    continue;
                }
                let delivery = spread.delivery(&device);
                // Without room for a record nothing could say that this device had it: it is not shown at all.
                if self.make_record_room(context).is_err() {
                    continue;
                }
                self.spreads[index].has_deliveries = true;
                self.insert_or_drop(context, delivery, self.room(context.settings));
            }
        }
    }

    /// Puts a delivery in that was accepted before; where there is no room for it, it ends at once.
    pub fn insert_or_drop(&mut self, context: &mut Context<'_>, delivery: Delivery, room: BufferLimits) {
        let room =
            if delivery.is_of_campaign() { self.make_room_for_copy(context) } else { self.make_room_for(context, delivery.bytes(), room) };
        let (sequence, device) = (delivery.sequence, delivery.device().cloned());
        self.replay.insert(delivery);
        if room.is_err() {
            let index = self.replay.position(|delivery| delivery.sequence == sequence && delivery.device() == device.as_ref());
            let index = index.expect("it was just put in");
            self.settle(context, index, Ending::because(State::Dropped, Reason::BufferFull));
        }
    }

    /// Ends a delivery: tells who holds it, reports it, remembers it.
    pub fn settle(&mut self, context: &mut Context<'_>, index: usize, ending: Ending) {
        let delivery = self.replay.remove(index);
        self.end(context, &delivery, &ending);
        self.remember(&delivery.into_settled(&ending, context), context);
    }

    /// Keeps what is settled.
    pub fn remember(&mut self, record: &Settled, context: &Context<'_>) {
        self.settled.insert(record, context.settings.window_carry);
        self.note_turn(record, context.at);
    }

    fn note_turn(&mut self, record: &Settled, at: LedgerTime) {
        if record.turn.is_some() && !record.times.is_forever() && record.times.closes_at > at {
            let known = Some(self.next_turn_at).filter(|at| *at > LedgerTime(0));
            self.next_turn_at = known.map_or(record.times.closes_at, |known| known.min(record.times.closes_at));
        }
    }

    /// What campaigns bring in each window comes again when that is over.
    pub fn pass_turns(&mut self, at: LedgerTime) {
        if self.next_turn_at == LedgerTime(0) || self.next_turn_at > at {
            return;
        }
        self.judged = 0;
        self.next_turn_at = LedgerTime(0);
        let turns: Vec<Settled> = self.settled.iter().filter(|record| record.turn.is_some()).collect();
        turns.iter().for_each(|record| self.note_turn(record, at));
    }

    /// The same of one that is not in the replay buffer, and is not to be remembered.
    pub fn end(&mut self, context: &mut Context<'_>, delivery: &Delivery, ending: &Ending) {
        for holder in delivery.holders() {
            if let Some(connection) = self.devices.connection_to_tell(&holder.device, ending.by.as_ref()) {
                let (id, window, at) = (delivery.id(), delivery.window, context.at);
                let reason = if ending.reason == Some(Reason::Merged) { WithdrawReason::Moved } else { withdraw_reason(ending.state) };
                context.tell(connection, Action::Withdraw { id, window, reason, at });
            }
        }
        context.campaigns.count(&delivery.content, |totals| totals.moved(delivery.state, ending.state));
        // In its next window the person may get it again.
        self.judged = if delivery.is_of_campaign() { 0 } else { self.judged };
        let device = ending.by.as_ref().map(|by| &by.device);
        // A forgotten person's answers are gone everywhere.
        let data = delivery.data().filter(|_| ending.reason != Some(Reason::UserForgotten)).cloned();
        let about = OutcomeSubject { reason: ending.reason, data, ..OutcomeSubject::delivery(delivery, device) };
        if mutant!(OutcomeTwice) {
            context.report(
                settling_outcome(ending.state),
                OutcomeSubject { reason: ending.reason, ..OutcomeSubject::delivery(delivery, device) },
            );
        }
        if !(mutant!(ExpiryNotReported) && ending.state == State::Expired) {
            context.report(settling_outcome(ending.state), about);
        }
    }

    /// A publisher takes an engagement back. `None`: there is none of that id.
    pub fn withdraw(&mut self, context: &mut Context<'_>, id: &EngagementId) -> Option<EndState> {
        let mut is_withdrawn = false;
        if let Some(spread) = self.spreads.iter_mut().find(|spread| spread.is_of(id) && spread.ended.is_none()) {
            spread.ended = Some((State::Withdrawn, Reason::Publisher));
            is_withdrawn = true;
            if !spread.has_deliveries {
                let about = OutcomeSubject::engagement(id.clone(), Some(spread.window));
                context.report(OutcomeKind::Withdrawn, OutcomeSubject { reason: Some(Reason::Publisher), ..about });
            }
        }
        let mut step = 0;
        while let Some(index) = self.replay.position(|delivery| delivery.is_of(id)) {
            step = step.max(u32::from(self.replay.get(index).step));
            self.settle(context, index, Ending::because(State::Withdrawn, Reason::Publisher));
            is_withdrawn = true;
        }
        if is_withdrawn {
            return Some(EndState { state: State::Withdrawn, reason: Some(Reason::Publisher), step });
        }
        if let Some((state, reason)) = self.spreads.iter().find(|spread| spread.is_of(id)).and_then(|spread| spread.ended) {
            return Some(EndState { state, reason: Some(reason), step: 0 });
        }
        let record = self.settled.of(id).max_by_key(|record| (record.sequence, record.times.settled_at))?;
        Some(EndState { state: record.state, reason: record.reason, step: u32::from(record.step) })
    }

    /// An engagement may be shown again: what is open ends, what is settled is forgotten, and the next publish is the first, under a window id that was never used for it.
    pub fn reset(&mut self, context: &mut Context<'_>, id: &EngagementId) {
        let (mut is_told, mut had_ended) = (false, false);
        for spread in self.spreads.extract_if(.., |spread| spread.is_of(id)) {
            if spread.is_waiting() {
                let about = OutcomeSubject::engagement(id.clone(), Some(spread.window));
                context.report(OutcomeKind::Withdrawn, OutcomeSubject { reason: Some(Reason::Reset), ..about });
                is_told = true;
            } else {
                had_ended = true;
            }
        }
        while let Some(index) = self.replay.position(|delivery| delivery.is_of(id)) {
            self.settle(context, index, Ending::because(State::Withdrawn, Reason::Reset));
            is_told = true;
        }
        had_ended |= self.settled.of(id).next().is_some();
        if had_ended && !is_told && context.settings.version >= Version::FIFTH {
            // So that the outcomes, too, say that what was before counts no more.
            context.report(
                OutcomeKind::Withdrawn,
                OutcomeSubject { reason: Some(Reason::Reset), ..OutcomeSubject::engagement(id.clone(), None) },
            );
        }
        self.settled.forget_all_of(id, context.settings.window_carry);
        self.reset_in = self.window.map(|window| window.id);
        // The campaign that it belongs to begins anew.
        self.judged = 0;
    }

    /// Tokens that were made before this second are refused from now on, and their connections end.
    pub fn sign_out(&mut self, context: &mut Context<'_>, before: u64) {
        let person = self.person.get_or_insert_default();
        let before = person.signed_out.map_or(before, |earlier| earlier.before.max(before));
        person.signed_out = Some(SignedOut { before, at: context.at });
        let gone: Vec<_> = self.devices.iter().filter(|device| device.issued_at < before).map(|device| device.id.clone()).collect();
        for device in gone {
            if let Some(connection) = self.devices.connection_of(&device) {
                context.tell(connection, Action::Close(CloseReason::SignedOut));
            }
            self.drop_device(&device);
        }
    }

    /// Whether a token that was made in this second counts no more.
    pub fn is_signed_out(&self, issued_at: u64) -> bool {
        self.person.as_ref().and_then(|person| person.signed_out).is_some_and(|signed_out| issued_at < signed_out.before)
    }

    /// Keeps nothing of the person that matters only while a device is there.
    pub fn tidy(&mut self) {
        if self.devices.is_empty() {
            self.tags_issued_at = 0;
            if let Some(person) = &mut self.person {
                person.tags = None;
            }
            self.judged = if self.person.as_ref().is_some_and(|person| !person.listed.is_empty()) { self.judged } else { 0 };
        }
        self.person.take_if(|person| person.is_empty());
    }

    /// Ends everything; the shard then takes the user out.
    pub fn forget(&mut self, context: &mut Context<'_>) {
        for device in self.devices.iter().filter(|device| device.is_attached()) {
            context.tell(device.connection, Action::Close(CloseReason::Forgotten));
        }
        self.devices = Devices::default();
        while !self.replay.is_empty() {
            self.settle(context, 0, Ending::because(State::Dropped, Reason::UserForgotten));
        }
        for spread in self.spreads.drain(..).filter(|spread| spread.ended.is_none() && !spread.has_deliveries) {
            let about = OutcomeSubject::engagement(spread.id(), Some(spread.window));
            context.report(OutcomeKind::Dropped, OutcomeSubject { reason: Some(Reason::UserForgotten), ..about });
        }
        self.leave_lists(context);
        let Profile { signed_out, mut merges, .. } = self.person.take().map(|person| *person).unwrap_or_default();
        // The person's other ids are still to be forgotten, and somebody must know of them until they are.
        merges.iter_mut().for_each(Merge::forget);
        *self = User::default();
        // A token of before stays refused: who is forgotten signs in anew.
        self.person = Some(Box::new(Profile { signed_out, merges, ..Profile::default() }));
    }
}

fn fits_bytes(bytes: u64, bytes_max: u64) -> Result<(), Bound> {
    if bytes > bytes_max { Err(Bound::BufferBytes) } else { Ok(()) }
}

/// What a holder is told when a delivery ends without it.
pub(crate) fn withdraw_reason(state: State) -> WithdrawReason {
    match state {
        State::Completed | State::Dismissed => WithdrawReason::DoneElsewhere,
        State::Withdrawn => WithdrawReason::Withdrawn,
        State::Expired | State::Dropped => WithdrawReason::Expired,
        State::Queued | State::Offered | State::Shown | State::InProgress => WithdrawReason::Moved,
    }
}

fn settling_outcome(state: State) -> OutcomeKind {
    match state {
        State::Completed => OutcomeKind::Completed,
        State::Dismissed => OutcomeKind::Dismissed,
        State::Expired => OutcomeKind::Expired,
        State::Withdrawn => OutcomeKind::Withdrawn,
        State::Dropped => OutcomeKind::Dropped,
        State::Queued | State::Offered | State::Shown | State::InProgress => unreachable!("a delivery settles in a settled state"),
    }
}
