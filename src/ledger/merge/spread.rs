//! What a merge does with engagements of `scope: "device"`: one of the two goes on for further devices, and each device keeps what it has done under either id.

use super::{gone, is_blocking, is_final};
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{EngagementId, WindowId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};
use crate::ledger::user::context::{Context, OutcomeSubject};
use crate::ledger::user::delivery::Delivery;
use crate::ledger::user::settled::{Settled, Times};
use crate::ledger::user::spread::Spread;
use crate::ledger::user::state::User;

impl User {
    /// The other id's goes on where the person has none of their own.
    pub(crate) fn take_spread(&mut self, context: &mut Context<'_>, mut spread: Spread) {
        context.know_window(spread.window);
        let id = spread.id();
        match spread.ended {
            None => self.let_go_of_expired_spread(context, &id, spread.window),
            Some((State::Withdrawn, Reason::Publisher)) => self.take_back_spread(context, &id),
            Some(_) => {}
        }
        // What a device still shows of the round before keeps no other from this one, unless that device's copy of this one has made way for it.
        let heeds_rounds = context.settings.version >= Version::SIXTH && !self.has_other_key(&id, spread.window);
        let is_over = |own: &Delivery| heeds_rounds && own.device().is_some() && own.is_past_its_time(context.at);
        let is_known = self.spreads.iter().any(|own| own.is_of(&id))
            || self.replay.of(&id).any(|own| own.window != spread.window && !is_over(own))
            || self.blocking_twin(context, &id, (Scope::User, None)).is_some();
        let has_room = is_known || self.make_room_for(context, spread.bytes(), context.settings.merged_buffer()).is_ok();
        if has_room && !is_known {
            spread.sequence = self.sequence_of(&id, spread.window);
            self.spreads.push(spread);
            return self.count_records_for_spread(context, &id);
        }
        if spread.is_waiting() {
            let (what, reason) =
                if is_known { (OutcomeKind::Withdrawn, Reason::Merged) } else { (OutcomeKind::Dropped, Reason::BufferFull) };
            context.report(what, OutcomeSubject { reason: Some(reason), ..OutcomeSubject::engagement(id, Some(spread.window)) });
        }
    }

    /// A device may be further on with an engagement for each device than under the id that stays: there it goes on.
    pub(crate) fn take_progress(&mut self, context: &mut Context<'_>, spread: usize, from: &Delivery) {
        let (Some(device), id) = (from.device(), from.id()) else { return };
        let own = |user: &User| user.replay.position(|own| own.is_of(&id) && own.device() == Some(device));
        if own(self).is_none() {
            let is_done = self.settled.of(&id).any(|record| record.device.as_ref() == Some(device) && is_blocking(context, &record));
            if is_done || self.spreads[spread].ended.is_some() || self.make_record_room(context).is_err() {
                return;
            }
            let delivery = self.spreads[spread].delivery(device);
            self.spreads[spread].has_deliveries = true;
            self.insert_or_drop(context, delivery, context.settings.merged_buffer());
        }
        let Some(index) = own(self) else { return };
        let own = self.replay.get_mut(index);
        own.wait_like(from);
        if own.content.steps() == from.content.steps() && own.progress() < from.progress() {
            own.go_on_from(from);
        }
    }

    /// What a device has done counts for as long as the engagement that goes on could come to it. One that was published after its time is the next round.
    pub(crate) fn count_for_spread(&self, context: &Context<'_>, record: &mut Settled) {
        let is_done = context.settings.version >= Version::SIXTH && record.scope == Scope::Device && is_final(context, record);
        let is_same = |spread: &&Spread| spread.is_of(&record.id) && spread.ended.is_none() && spread.published_at < record.times.closes_at;
        if let Some(spread) = self.spreads.iter().find(is_same).filter(|_| is_done) {
            record.times.closes_at = record.times.closes_at.max(spread.closes_at);
        }
    }

    /// The same for all that the person's devices have done of it.
    fn count_records_for_spread(&mut self, context: &Context<'_>, id: &EngagementId) {
        let records: Vec<Settled> = self.settled.of(id).filter(|record| is_blocking(context, record)).collect();
        for record in records {
            let mut longer = record.clone();
            self.count_for_spread(context, &mut longer);
            self.let_count_until(context, &record, longer.times.closes_at);
        }
    }

    /// Has a record of one device count up to that time at least.
    pub(crate) fn let_count_until(&mut self, context: &Context<'_>, record: &Settled, closes_at: LedgerTime) {
        if context.settings.version >= Version::SIXTH && record.scope == Scope::Device && record.times.closes_at < closes_at {
            self.let_go_of(context, record);
            self.remember(&Settled { times: Times { closes_at, ..record.times }, ..record.clone() }, context);
        }
    }

    /// The person's own has expired, and makes way for the one in `window`, which is open.
    pub(crate) fn let_go_of_expired_spread(&mut self, context: &Context<'_>, id: &EngagementId, window: WindowId) {
        let is_expired = |own: &Spread| own.is_of(id) && own.window != window && matches!(own.ended, Some((State::Expired, _)));
        let Some(index) = self.spreads.iter().position(is_expired) else { return };
        // Without room, what says that a device has done the other one may not have been kept.
        if context.settings.version < Version::SIXTH || self.make_record_room(context).is_err() {
            return;
        }
        let own = self.spreads.remove(index);
        let expired: Vec<Settled> =
            self.settled.of(id).filter(|record| record.window == own.window && !is_final(context, record)).collect();
        expired.iter().for_each(|record| self.let_go_of(context, record));
        self.note_other_key(context, id, (own.window, window));
    }

    /// A publisher took the other id's back: the person's own ends, on every device.
    fn take_back_spread(&mut self, context: &mut Context<'_>, id: &EngagementId) {
        if context.settings.version < Version::SIXTH {
            return;
        }
        if let Some(own) = self.spreads.iter_mut().find(|own| own.is_of(id)) {
            if own.is_waiting() {
                context.report(
                    OutcomeKind::Withdrawn,
                    OutcomeSubject { reason: Some(Reason::Merged), ..OutcomeSubject::engagement(id.clone(), Some(own.window)) },
                );
            }
            own.ended = Some((State::Withdrawn, Reason::Publisher));
        }
        while let Some(index) = self.replay.position(|own| own.is_of(id) && own.device().is_some()) {
            self.settle(context, index, gone());
        }
    }
}
