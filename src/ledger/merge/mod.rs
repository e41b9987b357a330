//! Two ids turn out to be one person: an anonymous visitor has signed in. All that the one has moves to the other, which may lie on another shard, some at a time.
//!
//! Whole through any crash: the person's ledger notes first whom it takes in, and keeps that until it is over; what moves stays with the old id until the person has it; and no step
//! changes anything when it is done again. Whatever is said to the old id from then on is led on to the person. Engagements for each device stand in `merge_spread`.

pub(super) mod spread;
pub(super) mod aliases;

use serde::{Deserialize, Serialize};
use std::sync::Arc;

use self::aliases::OtherKey;
use super::model::effect::{Action, CloseReason};
use super::model::engagement::Scope;
use super::model::ids::{DeviceId, EngagementId, UserId, WindowId};
use super::model::limits::Settings;
use super::model::reply::{MergeReply, State};
use super::model::time::{LedgerTime, Millis};
use super::model::version::Version;
use super::outcomes::outcome::Reason;
use super::user::context::Context;
use super::user::delivery::{Delivery, Ending};
use super::user::profile::{GroupShown, Listing, Profile};
use super::user::settled::Settled;
use super::user::spread::Spread;
use super::user::state::User;

/// Most deliveries, records and notes that move at once.
const PART_COUNT: usize = 64;
/// Most ids that one person is known to have had.
pub const MERGES_MAX: usize = 256;
/// So long what is said to the old id is led on, and the person is known to have had it. No client should keep an ack for longer.
pub const LED_ON_FOR: Millis = Millis(90 * 24 * 3_600_000);

/// A step of a merge, for one of the two.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MergeStep {
    /// The person is going to take the other one in.
    Begin,
    /// The old id gives what it has, behind the first `taken` things. Its devices are sent away.
    Give { taken: u32 },
    /// The person takes it.
    Take(Arc<Part>),
    /// The person has all that the old id had.
    Given,
    /// The person was forgotten after so much was taken. So is all the rest.
    Forget { taken: u32 },
    /// The person has taken in the other one, and that one knows; or neither is known any more.
    End,
    /// Nothing was taken, and nothing will be.
    GiveUp,
}

/// Some of what moves from the one to the other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// How much came before.
    taken: u32,
    things: Vec<Moved>,
}

impl Part {
    /// Whether nothing is left to be taken.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.things.is_empty()
    }

    /// The version that a replica must have to understand it.
    #[must_use]
    pub fn version(&self) -> Version {
        let is_newer = |thing: &Moved| match thing {
            Moved::Settled(record) => record.turn.is_some(),
            Moved::Delivery(delivery) => delivery.was_put_off || delivery.brought_on_by != 0,
            _ => false,
        };
        if self.things.iter().any(is_newer) { Version::FIFTH } else { Version::SECOND }
    }

    /// About how many bytes it has.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.things.iter().map(Moved::bytes).sum()
    }
}

/// One thing that moves.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Moved {
    Settled(Settled),
    Delivery(Delivery),
    Spread(Spread),
    Listing(Listing),
    Shown(GroupShown),
    Key(OtherKey),
    Merge(Merge),
}

impl Moved {
    /// About how many bytes it takes.
    pub fn bytes(&self) -> usize {
        const THING_BYTES: usize = 320;
        let texts = match self {
            Moved::Delivery(delivery) => delivery.content.text_bytes() + delivery.data().map_or(0, |data| data.0.len()),
            Moved::Spread(spread) => spread.content.text_bytes(),
            Moved::Settled(_) | Moved::Listing(_) | Moved::Shown(_) | Moved::Key(_) | Moved::Merge(_) => 0,
        };
        THING_BYTES + texts
    }
}

/// The person goes by another id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Merged {
    pub into: UserId,
    pub at: LedgerTime,
    /// What moves, until the person has all of it.
    pub moving: Option<Vec<Moved>>,
}

/// An id that the person had, or is about to have had.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Merge {
    pub from: UserId,
    pub at: LedgerTime,
    pub stage: Stage,
}

impl Merge {
    pub fn is_forgotten(&self) -> bool {
        matches!(self.stage, Stage::Forgotten(_))
    }

    /// The person is forgotten.
    pub fn forget(&mut self) {
        self.stage = match self.stage {
            Stage::Taking(taken) | Stage::Forgotten(taken) => Stage::Forgotten(taken),
            Stage::Over => Stage::Forgotten(u32::MAX),
        };
    }
}

/// How far a merge is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    /// So much was taken.
    Taking(u32),
    Over,
    /// The person was forgotten after so much was taken; the other id is to be forgotten too.
    Forgotten(u32),
}

impl User {
    /// The id that the person goes by now, if it is another one.
    pub fn merged_into(&self) -> Option<&UserId> {
        Some(&self.merged()?.into)
    }

    fn merged(&self) -> Option<&Merged> {
        self.person.as_ref()?.merged.as_ref()
    }

    /// Whether something is still to be taken by the id that the person goes by now.
    pub fn is_moving(&self) -> bool {
        self.merged().is_some_and(|merged| merged.moving.is_some())
    }

    /// The merges that are not over, and how far they are.
    pub fn open_merges(&self) -> impl Iterator<Item = (&UserId, Stage)> {
        let merges = self.person.iter().flat_map(|person| &person.merges);
        merges.filter(|merge| merge.stage != Stage::Over).map(|merge| (&merge.from, merge.stage))
    }

    /// Takes one step.
    pub fn merge(&mut self, context: &mut Context<'_>, other: &UserId, step: &MergeStep) -> MergeReply {
        match step {
            MergeStep::Begin => self.begin_merge(context, other),
            MergeStep::Give { taken } => self.give(context, other, *taken),
            MergeStep::Take(part) => self.take_in(context, other, part),
            MergeStep::Given => {
                let merged = self.person.as_mut().and_then(|person| person.merged.as_mut());
                if let Some(merged) = merged.filter(|merged| merged.into == *other) {
                    merged.moving = None;
                }
                MergeReply::Done
            }
            MergeStep::Forget { taken } => {
                self.take_back_from(*taken as usize);
                self.forget(context);
                MergeReply::Done
            }
            MergeStep::End | MergeStep::GiveUp => self.end_merge(other, step),
        }
    }

    fn begin_merge(&mut self, context: &Context<'_>, from: &UserId) -> MergeReply {
        if let Some(into) = self.merged_into() {
            return MergeReply::Into(into.clone());
        }
        let merges = &mut self.person.get_or_insert_default().merges;
        match merges.iter().position(|merge| merge.from == *from) {
            Some(place) => match merges[place].stage {
                Stage::Taking(taken) => return MergeReply::Taken(taken),
                Stage::Forgotten(_) => return MergeReply::Busy,
                // Once more: somebody may have used the old id after it was forgotten.
                Stage::Over => drop(merges.remove(place)),
            },
            None if merges.len() >= MERGES_MAX => return MergeReply::Full,
            None => {}
        }
        merges.push(Merge { from: from.clone(), at: context.at, stage: Stage::Taking(0) });
        MergeReply::Taken(0)
    }

    fn give(&mut self, context: &mut Context<'_>, into: &UserId, taken: u32) -> MergeReply {
        // It moves with all that it takes in itself.
        if self.open_merges().next().is_some() {
            return MergeReply::Busy;
        }
        if self.merged().is_none() {
            // Whoever goes on from there has not heard that it is over: the person was forgotten, and this is somebody new.
            if taken > 0 && context.settings.version >= Version::FIFTH {
                return MergeReply::Unknown;
            }
            self.pack(context, into);
        }
        match self.merged() {
            Some(merged) if merged.into == *into => {
                let things = merged.moving.iter().flatten().skip(taken as usize).take(PART_COUNT).cloned();
                MergeReply::Part(Arc::new(Part { taken, things: things.collect() }))
            }
            Some(merged) => MergeReply::Into(merged.into.clone()),
            None => MergeReply::Unknown,
        }
    }

    /// When nobody shows a delivery any more: a device on a lease may still.
    fn off_screens_at(&self, delivery: &Delivery) -> LedgerTime {
        let shown_on = delivery.holders().iter().map(|holder| &holder.device).chain(delivery.former());
        let leases = shown_on.filter(|_| delivery.is_for_active()).filter_map(|device| self.devices.get(device)?.lease_until);
        leases.max().unwrap_or_default()
    }

    /// So long the person is given nothing by campaigns that the other id, which is being taken in, may have had. A shard that doesn't answer holds nothing up for longer.
    pub fn takes_in_until(&self, settings: &Settings) -> Option<LedgerTime> {
        let merges = self.person.iter().filter(|_| settings.version >= Version::FOURTH).flat_map(|person| &person.merges);
        merges.filter(|merge| matches!(merge.stage, Stage::Taking(_))).map(|merge| merge.at.plus(settings.lease)).max()
    }

    /// Sends the devices away, and keeps nothing but what is to move.
    fn pack(&mut self, context: &mut Context<'_>, into: &UserId) {
        for device in self.devices.iter().filter(|device| device.is_attached()) {
            context.tell(device.connection, Action::Close(CloseReason::Merged));
        }
        let mut deliveries: Vec<Delivery> = self.replay.iter().map(|delivery| delivery.put_down(self.off_screens_at(delivery))).collect();
        deliveries.sort_by_key(|delivery| delivery.sequence);
        let User { settled, spreads, person, .. } = std::mem::take(self);
        let Profile { listed, groups, signed_out, merges, other_keys, .. } = person.map(|person| *person).unwrap_or_default();
        // Whether a campaign asks again, this shard alone can tell: the windows of others have other numbers.
        let is_heeded =
            |record: &Settled| context.settings.version < Version::FOURTH || context.campaigns.is_blocked_by(&record.id, record);
        let as_heeded = |record: Settled| if is_heeded(&record) { record } else { Settled { reason: Some(Reason::Reset), ..record } };
        let mut records: Vec<Settled> = settled.iter().map(as_heeded).collect();
        records.sort_by_key(|record| record.sequence);
        let moving = records.into_iter().map(Moved::Settled).chain(deliveries.into_iter().map(Moved::Delivery));
        let moving = moving.chain(spreads.into_iter().map(Moved::Spread)).chain(listed.into_iter().map(Moved::Listing));
        let moving = moving.chain(groups.into_iter().map(Moved::Shown)).chain(other_keys.into_iter().map(Moved::Key));
        let moving = moving.chain(merges.into_iter().map(Moved::Merge)).collect();
        let merged = Some(Merged { into: into.clone(), at: context.at, moving: Some(moving) });
        self.person = Some(Box::new(Profile { signed_out, merged, ..Profile::default() }));
    }

    /// Has again what nobody took.
    fn take_back_from(&mut self, taken: usize) {
        let Some(merged) = self.person.as_mut().and_then(|person| person.merged.take()) else { return };
        for thing in merged.moving.into_iter().flatten().skip(taken) {
            match thing {
                Moved::Delivery(delivery) => self.replay.insert(delivery),
                Moved::Spread(spread) => self.spreads.push(spread),
                Moved::Listing(listing) => self.person.get_or_insert_default().listed.push(listing),
                Moved::Merge(merge) => self.person.get_or_insert_default().merges.push(merge),
                Moved::Settled(_) | Moved::Shown(_) | Moved::Key(_) => {}
            }
        }
    }

    fn take_in(&mut self, context: &mut Context<'_>, from: &UserId, part: &Part) -> MergeReply {
        let stage = |user: &User| user.open_merges().find(|(known, _)| *known == from).map(|(_, stage)| stage);
        let Some(Stage::Taking(taken)) = stage(self) else { return MergeReply::Unknown };
        if part.taken != taken {
            return MergeReply::Taken(taken);
        }
        part.things.iter().for_each(|thing| self.take(context, thing.clone()));
        // What campaigns have for people like this one may have come with it, or not.
        self.judged = 0;
        let taken = taken + part.things.len() as u32;
        let merges = self.person.iter_mut().flat_map(|person| &mut person.merges);
        merges.filter(|merge| merge.from == *from).for_each(|merge| merge.stage = Stage::Taking(taken));
        MergeReply::Taken(taken)
    }

    fn end_merge(&mut self, from: &UserId, step: &MergeStep) -> MergeReply {
        let merges = &mut self.person.get_or_insert_default().merges;
        let Some(place) = merges.iter().position(|merge| merge.from == *from) else { return MergeReply::Unknown };
        match (merges[place].stage, step) {
            (Stage::Taking(_), MergeStep::End) => merges[place].stage = Stage::Over,
            (Stage::Forgotten(_), MergeStep::End) | (Stage::Taking(0), MergeStep::GiveUp) => drop(merges.remove(place)),
            _ => {}
        }
        MergeReply::Done
    }

    fn take(&mut self, context: &mut Context<'_>, thing: Moved) {
        match thing {
            Moved::Settled(record) => self.take_record(context, record),
            Moved::Delivery(delivery) => self.take_delivery(context, delivery),
            Moved::Spread(spread) => self.take_spread(context, spread),
            Moved::Listing(listing) => self.take_listing(context, listing),
            Moved::Shown(shown) => self.person.get_or_insert_default().add_shown(shown),
            Moved::Key(key) => self.person.get_or_insert_default().other_keys.push(key),
            Moved::Merge(merge) => {
                let merges = &mut self.person.get_or_insert_default().merges;
                if merge.from != *context.user && merges.iter().all(|known| known.from != merge.from) {
                    merges.push(merge);
                }
            }
        }
    }

    /// What the old id has settled counts as settled.
    fn take_record(&mut self, context: &mut Context<'_>, mut record: Settled) {
        context.know_window(record.window);
        record.sequence = self.sequence_of(&record.id, record.window);
        if mutant!(MergedAsksAgain) {
            return;
        }
        if !is_blocking(context, &record) {
            return self.keep_record(context, &record);
        }
        let (id, window) = (record.id.clone(), record.window);
        self.count_for_spread(context, &mut record);
        let twin = self.replay.position(|own| own.is_of(&id) && own.content.scope() == record.scope && own.device() == device_of(&record));
        if let Some(index) = twin {
            let own = self.replay.get(index).window;
            if !is_final(context, &record) {
                return self.note_other_key(context, &id, (window, own));
            }
            let own_copy = self.replay.remove(index);
            count_until(context, &mut record, own_copy.closes_at);
            self.end(context, &own_copy, &gone());
            self.note_other_key(context, &id, (own, window));
        } else if let Some(own) = self.blocking_twin(context, &id, (record.scope, device_of(&record))) {
            let lasts_longer = context.settings.version >= Version::FIFTH && record.times.closes_at > own.times.closes_at;
            if !is_done(record.state) || (is_done(own.state) && !lasts_longer) {
                // The other id's engagement may be the one that goes on, and must not come to this device again.
                if record.scope == Scope::Device && context.settings.version >= Version::SIXTH {
                    self.keep_record(context, &record);
                }
                return self.note_other_key(context, &id, (window, own.window));
            }
            self.let_go_of(context, &own);
            count_until(context, &mut record, own.times.closes_at);
            self.note_other_key(context, &id, (own.window, window));
        }
        self.keep_record(context, &record);
    }

    /// What is open moves; of two copies the one that is further on stays, and one that the person has done stays before any that is open.
    fn take_delivery(&mut self, context: &mut Context<'_>, mut delivery: Delivery) {
        context.know_window(delivery.window);
        let (id, window, device) = (delivery.id(), delivery.window, delivery.device().cloned());
        let scope = delivery.content.scope();
        delivery.sequence = self.sequence_of(&id, window);
        let keeps_progress = context.settings.version >= Version::FIFTH;
        if device.is_some() && !delivery.is_past_its_time(context.at) {
            self.let_go_of_expired_spread(context, &id, window);
        }
        // Of an engagement for each device, the person's own goes on.
        if let Some(spread) = self.spreads.iter().position(|spread| spread.is_of(&id)) {
            let own = self.spreads[spread].window;
            self.note_other_key(context, &id, (window, own));
            if keeps_progress {
                self.take_progress(context, spread, &delivery);
            }
            return self.end(context, &delivery, &gone());
        }
        let twin = self.replay.position(|own| own.is_of(&id) && own.content.scope() == scope && own.device() == device.as_ref());
        if let Some(index) = twin {
            let own = self.replay.get(index).window;
            if self.replay.get(index).progress() >= delivery.progress() {
                if keeps_progress {
                    self.replay.get_mut(index).wait_like(&delivery);
                }
                self.note_other_key(context, &id, (window, own));
                return self.end(context, &delivery, &gone());
            }
            let own_copy = self.replay.remove(index);
            if keeps_progress && own_copy.holders().is_empty() {
                delivery.wait_like(&own_copy);
            }
            self.end(context, &own_copy, &gone());
            self.note_other_key(context, &id, (own, window));
        } else if let Some(own) = self.blocking_twin(context, &id, (scope, device.as_ref())) {
            if is_final(context, &own) {
                self.let_count_until(context, &own, delivery.closes_at);
                self.note_other_key(context, &id, (window, own.window));
                return self.end(context, &delivery, &gone());
            }
            self.let_go_of(context, &own);
            self.note_other_key(context, &id, (own.window, window));
            // Of earlier merges, a device may have more than one record.
            if device.is_some() && context.settings.version >= Version::SIXTH {
                return self.take_delivery(context, delivery);
            }
        }
        // Without room for a record nothing could say later that it had been there.
        if self.make_record_room(context).is_err() {
            return self.end(context, &delivery, &Ending::because(State::Dropped, Reason::BufferFull));
        }
        self.insert_or_drop(context, delivery, context.settings.merged_buffer());
    }

    /// The place in the order of publishes: one for all that stands for the same publish.
    pub(super) fn sequence_of(&mut self, id: &EngagementId, window: WindowId) -> u64 {
        let open = self.replay.of(id).filter(|own| own.window == window).map(|own| own.sequence);
        let settled = self.settled.of(id).filter(|own| own.window == window).map(|own| own.sequence);
        let known = open.chain(settled).next();
        known.unwrap_or_else(|| {
            self.last_sequence += 1;
            self.last_sequence
        })
    }

    /// What the person has settled of an engagement, if that keeps it from being delivered again.
    pub(super) fn blocking_twin(&self, context: &Context<'_>, id: &EngagementId, of: (Scope, Option<&DeviceId>)) -> Option<Settled> {
        self.settled.of(id).find(|own| (own.scope, device_of(own)) == of && is_blocking(context, own))
    }

    fn keep_record(&mut self, context: &Context<'_>, record: &Settled) {
        let is_known = self.settled.of(&record.id).any(|own| (own.window, &own.device) == (record.window, &record.device));
        if !is_known && self.make_record_room(context).is_ok() {
            self.remember(record, context);
        }
    }

    pub(super) fn let_go_of(&mut self, context: &Context<'_>, record: &Settled) {
        let carry = context.settings.window_carry;
        let others: Vec<Settled> = self.settled.of(&record.id).filter(|other| other != record).collect();
        self.settled.forget_all_of(&record.id, carry);
        others.iter().for_each(|other| self.settled.insert(other, carry));
    }
}

fn is_done(state: State) -> bool {
    matches!(state, State::Completed | State::Dismissed)
}

/// Whether nothing of the same is offered any more, under whichever id: the person has done it, or a publisher has taken it back.
pub(super) fn is_final(context: &Context<'_>, record: &Settled) -> bool {
    let is_taken_back = record.state == State::Withdrawn && record.reason == Some(Reason::Publisher);
    is_done(record.state) || is_taken_back && context.settings.version >= Version::FOURTH && !mutant!(MergeBringsBack)
}

/// What stands for another one counts for as long as that would have.
fn count_until(context: &Context<'_>, record: &mut Settled, closes_at: LedgerTime) {
    if context.settings.version >= Version::FIFTH {
        record.times.closes_at = record.times.closes_at.max(closes_at);
    }
}

pub(super) fn is_blocking(context: &Context<'_>, record: &Settled) -> bool {
    record.times.is_blocking(context.at, context.settings.window_carry) && context.campaigns.is_blocked_by(&record.id, record)
}

/// Whose it is, with [`Scope::Device`].
fn device_of(record: &Settled) -> Option<&DeviceId> {
    record.device.as_ref().filter(|_| record.scope == Scope::Device)
}

/// How a copy ends for which another one stays.
pub(super) fn gone() -> Ending {
    Ending::because(State::Withdrawn, Reason::Merged)
}
