//! One delivery that is not settled: its state, its progress, its holders.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::context::Context;
use super::due::NEVER;
use super::settled::{REVISED, Settled, Times, Turn};
use crate::ledger::model::command::{By, Key};
use crate::ledger::model::effect::Offer;
use crate::ledger::model::engagement::{Payload, Scope, SettleOn, Targets};
use crate::ledger::model::ids::{DeviceId, EngagementId, WindowId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::version::Version;
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::storage::content::Content;
use crate::ledger::storage::extensible::grown;

/// A delivery in one of the states up to `in_progress`. Small: many wait for users who are not there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Delivery {
    /// The place in the user's order of publishes.
    pub sequence: u64,
    pub content: Content,
    pub window: WindowId,
    pub published_at: LedgerTime,
    /// When its window closes.
    pub closes_at: LedgerTime,
    /// When it expires: then, or before by its ttl.
    pub expires_at: LedgerTime,
    /// Not offered before then (`not_before`, or a snooze).
    pub waits_until: LedgerTime,
    /// Invariant: not settled.
    pub state: State,
    /// The highest confirmed step. Invariant: never falls, never above the engagement's steps.
    pub step: u8,
    /// How often it was offered.
    pub offers: u32,
    /// None where there is nothing to say.
    pub touched: Option<Box<DeviceLinks>>,
    /// It is reported then that nobody was shown it. 0: nobody wants to know, or it was reported.
    #[serde(default)]
    pub unseen_at: LedgerTime,
    /// The person has put it off, and so has seen it, though its device may never have said that it was shown.
    #[serde(default)]
    pub was_put_off: bool,
    /// Who confirmed its last step, as one byte of a hash, for which there is room; 0: nobody did. Of 255 other devices one is taken for it.
    #[serde(default)]
    pub brought_on_by: u8,
}
grown!(
    Delivery,
    released: 11,
    first: u64,
    as_released: |delivery| delivery.unseen_at == LedgerTime(0) && !delivery.was_put_off && delivery.brought_on_by == 0,
    until 12: |delivery| !delivery.was_put_off && delivery.brought_on_by == 0
);

/// What a delivery has to do with devices.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DeviceLinks {
    /// Set for a delivery of [`Scope::Device`].
    device: Option<DeviceId>,
    /// What was confirmed last.
    data: Option<Payload>,
    /// Who has it on the screen. Invariant: each is in the user's devices; at most one with [`Targets::Active`].
    holders: Vec<Holder>,
    /// Who had it on the screen and was told to take it off, by a connection that has not reported in since: while that one is on a lease, the word may be lost,
    /// and nobody else is offered it (G5). Invariant: each is in the user's devices and no holder; none but with [`Targets::Active`].
    former: Vec<DeviceId>,
}

impl DeviceLinks {
    /// A delivery of this device alone.
    pub fn of(device: &DeviceId) -> DeviceLinks {
        DeviceLinks { device: Some(device.clone()), ..DeviceLinks::default() }
    }
}

/// A device that has a delivery on the screen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Holder {
    pub device: DeviceId,
    /// The number of the offer that it was made; 0 when it had it on the screen by itself.
    pub offer: u32,
}

impl Delivery {
    pub fn id(&self) -> EngagementId {
        self.content.id()
    }

    pub fn is_of(&self, id: &EngagementId) -> bool {
        self.content.is_of(id)
    }

    /// Whose it is, with [`Scope::Device`].
    pub fn device(&self) -> Option<&DeviceId> {
        self.touched.as_ref()?.device.as_ref()
    }

    /// What was confirmed last.
    pub fn data(&self) -> Option<&Payload> {
        self.touched.as_ref()?.data.as_ref()
    }

    /// Who has it on the screen.
    pub fn holders(&self) -> &[Holder] {
        self.touched.as_ref().map_or(&[], |touched| &touched.holders)
    }

    /// Who had it on the screen, and may still show it.
    pub fn former(&self) -> &[DeviceId] {
        self.touched.as_ref().map_or(&[], |touched| &touched.former)
    }

    /// What it counts in the replay buffer, in bytes: nothing for one of many devices, whose payload the spread counts, nor for one of a campaign, which has it once for all. The
    /// data of acks is bounded by itself and does not count.
    pub fn bytes(&self) -> u64 {
        if self.device().is_some() || self.is_of_campaign() { 0 } else { buffered_bytes(&self.content) }
    }

    /// Whether it can make room in the replay buffer.
    pub fn is_unheld_publish(&self) -> bool {
        self.holders().is_empty() && !self.is_of_campaign()
    }

    /// Whether a campaign brought it. It takes nobody's place in the replay buffer.
    pub fn is_of_campaign(&self) -> bool {
        self.content.campaign().is_some()
    }

    pub fn is_held_by(&self, device: &DeviceId) -> bool {
        self.holders().iter().any(|holder| holder.device == *device)
    }

    /// Whether this device means this delivery when it names the key.
    pub fn is_key(&self, key: &Key, device: &DeviceId) -> bool {
        self.window == key.window && self.is_of(&key.id) && self.device().is_none_or(|own| own == device || mutant!(AckForAnotherDevice))
    }

    /// Whether one holder at a time may have it.
    pub fn is_for_active(&self) -> bool {
        self.content.scope() == Scope::User && self.content.targets() == Targets::Active
    }

    /// Whether there may be a device that is to be offered it.
    pub fn may_be_offered(&self) -> bool {
        self.holders().is_empty() || !self.is_for_active()
    }

    /// Whether the time is over in which it may be offered. It may still be on a screen.
    pub fn is_past_its_time(&self, at: LedgerTime) -> bool {
        self.closes_at <= at
    }

    /// When it ends at the latest, whoever has it in sight.
    pub fn latest_end(&self, carry: Millis) -> LedgerTime {
        let lived = self.closes_at.since(self.published_at);
        self.closes_at.plus(lived.min(carry))
    }

    /// When a ttl that was given ends it, by the rules that heed one which reaches to the end of its time or beyond.
    pub fn ttl_ends_at(&self, version: Version) -> Option<LedgerTime> {
        let ttl = self.content.ttl().filter(|_| version >= Version::THIRD && !mutant!(TtlSparesTheScreen))?;
        Some(self.published_at.plus(ttl))
    }

    pub fn is_waiting(&self, at: LedgerTime) -> bool {
        self.waits_until > at
    }

    /// Whether the person has seen it.
    pub fn is_seen(&self) -> bool {
        self.state >= State::Shown || self.was_put_off
    }

    /// Notes who confirmed its last step.
    pub fn note_brought_on(&mut self, device: &DeviceId) {
        self.brought_on_by = mark_of(device);
    }

    /// Whether its last step was confirmed by another device than this.
    pub fn is_brought_on_by_another(&self, device: &DeviceId) -> bool {
        self.brought_on_by != 0 && self.brought_on_by != mark_of(device)
    }

    /// How far the person is with it.
    pub fn progress(&self) -> (u8, State) {
        (self.step, self.state)
    }

    /// The person has put the same off under another id, or shows it there still: where nobody has this one on a screen, it waits as long.
    pub fn wait_like(&mut self, other: &Delivery) {
        if self.holders().is_empty() && other.offers > 0 {
            self.waits_until = self.waits_until.max(other.waits_until);
            self.was_put_off |= other.was_put_off;
        }
    }

    /// The person is further on with the same under another id: it goes on from there.
    pub fn go_on_from(&mut self, other: &Delivery) {
        (self.step, self.state, self.offers) = (other.step, other.state, self.offers.max(other.offers));
        self.was_put_off |= other.was_put_off;
        self.brought_on_by = other.brought_on_by;
        other.data().into_iter().for_each(|data| self.answer(data));
    }

    /// An edit may have changed the time within which somebody should be shown it.
    pub fn time_unseen_anew(&mut self, before: Option<Millis>, at: LedgerTime) {
        self.unseen_at = match (before, self.content.unseen_after()) {
            (before, now) if before == now => self.unseen_at,
            (_, None) => LedgerTime(0),
            (None, Some(span)) if !self.is_seen() => at.max(self.waits_until).plus(span),
            (Some(before), Some(span)) if self.unseen_at > LedgerTime(0) && self.unseen_at < NEVER => {
                self.unseen_at.before(before).plus(span)
            }
            _ => self.unseen_at,
        };
    }

    /// Whether one more offer would be too many.
    pub fn is_offered_out(&self) -> bool {
        let max = self.content.max_offers();
        max > 0 && self.offers >= max
    }

    /// Records an offer to a device and makes its message.
    pub fn offer_to(&mut self, device: &DeviceId, at: LedgerTime) -> Offer {
        self.offers = self.offers.saturating_add(1);
        self.state = self.state.max(State::Offered);
        self.hold(device, self.offers);
        self.offer_message(self.offers, at)
    }

    /// A device has it on the screen from now on.
    pub fn hold(&mut self, device: &DeviceId, offer: u32) {
        let touched = self.touched.get_or_insert_default();
        touched.former.retain(|former| former != device);
        // One device holds most deliveries: no room is made for more ahead of time.
        touched.holders.reserve_exact(1);
        touched.holders.push(Holder { device: device.clone(), offer });
    }

    /// A device does not have it on the screen any more.
    pub fn release(&mut self, device: &DeviceId) {
        self.touch(|touched| touched.holders.retain(|holder| holder.device != *device));
    }

    /// A device is told to take it off the screen, and does not hold it. The word may be lost before it is sent.
    pub fn part_from(&mut self, device: &DeviceId) {
        self.release(device);
        if self.is_for_active() && !self.former().contains(device) {
            self.touched.get_or_insert_default().former.push(device.clone());
        }
    }

    /// The same, on no screen from this time on.
    pub fn put_down(&self, at: LedgerTime) -> Delivery {
        let mut delivery = Delivery { waits_until: self.waits_until.max(at), ..self.clone() };
        delivery.touch(|touched| (touched.holders, touched.former) = (Vec::new(), Vec::new()));
        delivery
    }

    /// What a device shows is known: it reports in, or it is gone.
    pub fn clear(&mut self, device: &DeviceId) {
        self.touch(|touched| touched.former.retain(|former| former != device));
    }

    /// Changes what there is; where nothing is left of it, it goes.
    fn touch(&mut self, change: impl FnOnce(&mut DeviceLinks)) {
        let Some(touched) = &mut self.touched else { return };
        change(touched);
        if **touched == DeviceLinks::default() {
            self.touched = None;
        }
    }

    /// An offer that never reached its connection does not count. Only with one holder at a time: then it was the last.
    pub fn take_back_offer(&mut self, device: &DeviceId) {
        debug_assert!(self.is_for_active(), "the offers of several holders are not in order");
        let was_offered = self.holders().iter().any(|holder| holder.device == *device && holder.offer > 0);
        self.offers -= u32::from(was_offered);
        self.release(device);
    }

    /// The message of an offer with this number.
    pub fn offer_message(&self, offer: u32, at: LedgerTime) -> Offer {
        Offer {
            id: self.id(),
            window: self.window,
            scope: self.content.scope(),
            offer,
            step: u32::from(self.step) + 1,
            steps: self.content.steps(),
            settle_on: self.content.settle_on(),
            data: self.data().cloned(),
            payload: self.content.payload(),
            priority: self.content.priority(),
            expires_in: self.expires_at.since(at),
            at,
            revision: self.content.revision(),
        }
    }

    /// Takes an ack of a step that is no lower than the confirmed one. The state that it leads to; settled, when it is the end of it.
    pub fn advance_to(&mut self, step: u8, data: Option<&Payload>) -> State {
        debug_assert!(mutant!(StepFalls) || step >= self.step && step <= self.content.steps(), "an ack's step is checked before");
        self.step = step;
        if let Some(data) = data {
            self.answer(data);
        }
        let reached = if step == self.content.steps() || self.content.settle_on() == SettleOn::Shown {
            State::Completed
        } else if step > 0 {
            State::InProgress
        } else {
            State::Shown
        };
        if !reached.is_settled() {
            self.state = self.state.max(reached);
        }
        reached.max(self.state)
    }

    /// What the person answered, from now on.
    pub fn answer(&mut self, data: &Payload) {
        self.touched.get_or_insert_default().data = Some(data.clone());
    }

    /// Why it expires when its time is up.
    pub fn expiry_reason(&self) -> Reason {
        if self.expires_at < self.closes_at { Reason::Ttl } else { Reason::WindowClosed }
    }

    /// What stays of it once it is settled.
    pub fn into_settled(self, ending: &Ending, context: &Context<'_>) -> Settled {
        let is_seen = self.is_seen() || ending.state == State::Completed || ending.state == State::Dismissed;
        let knows_turns = context.settings.version >= Version::FIFTH;
        let has_revisions = knows_turns && self.content.revision() > 0;
        let is_missed = ending.reason == Some(Reason::WindowClosed) && !is_seen;
        let counts = if context.settings.version == Version::RELEASED { !is_missed } else { is_seen };
        let may_be_carried = !self.content.has_own_window() && counts;
        let turn = self.content.campaign().filter(|_| knows_turns);
        let ends_with_campaign = ending.state == State::Expired
            && self.expires_at == self.closes_at
            && self.closes_at <= context.at
            && context.campaigns.ends_at(&self.content) == Some(self.closes_at);
        let turn = turn.map(|campaign| Turn {
            campaign,
            round: context.campaigns.round_of(&self.content),
            was_offered: self.state > State::Queued,
            was_seen: is_seen,
            is_cut_off: ends_with_campaign,
        });
        let closes_at = match turn.and(self.content.window()) {
            _ if self.content.is_forever() => LedgerTime(u64::MAX),
            // A campaign comes once in each window, though its end may come before that of the window.
            Some(window) => self.published_at.plus(window),
            None => self.closes_at,
        };
        Settled {
            id: self.id(),
            window: self.window,
            device: self.device().or(ending.by.as_ref().map(|by| &by.device)).cloned(),
            sequence: self.sequence,
            fingerprint: if has_revisions { REVISED } else { self.content.fingerprint() },
            times: Times { settled_at: context.at, closes_at, may_be_carried },
            scope: self.content.scope(),
            state: ending.state,
            reason: ending.reason,
            step: self.step,
            steps: self.content.steps(),
            is_of_campaign: self.is_of_campaign(),
            turn,
        }
    }
}

fn mark_of(device: &DeviceId) -> u8 {
    (xxh3_64(device.as_str().as_bytes()) % 255) as u8 + 1
}

/// What an engagement counts in the replay buffer, in bytes.
pub(crate) fn buffered_bytes(content: &Content) -> u64 {
    content.text_bytes() as u64
}

/// How a delivery ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ending {
    /// A settled state.
    pub state: State,
    /// None where the person did it.
    pub reason: Option<Reason>,
    /// Whose ack or dismiss it was.
    pub by: Option<By>,
}

impl Ending {
    pub fn by_person(state: State, by: &By) -> Ending {
        Ending { state, reason: None, by: Some(by.clone()) }
    }

    pub fn because(state: State, reason: Reason) -> Ending {
        Ending { state, reason: Some(reason), by: None }
    }
}
