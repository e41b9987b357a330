//! What campaigns bring a person: deliveries like any other, made when their time has come, changed where they are, and ended when the campaign is taken back.

use super::registry::{Campaigns, Due, Listable, Presence};
use crate::ledger::model::effect::Action;
use crate::ledger::model::ids::EngagementId;
use crate::ledger::model::limits::Settings;
use crate::ledger::model::reply::{Bound, ListReply, State};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::version::Version;
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};
use crate::ledger::storage::content::Content;
use crate::ledger::user::context::{Context, OutcomeSubject};
use crate::ledger::user::delivery::{Delivery, Ending};
use crate::ledger::user::profile::Listing;
use crate::ledger::user::settled::{Settled, Turn};
use crate::ledger::user::spread::Spread;
use crate::ledger::user::state::User;

/// Most campaigns that a person is named for.
const LISTINGS_MAX: usize = 256;

impl User {
    /// Brings what campaigns have brought into line with what was changed or taken back since.
    pub fn follow_campaigns(&mut self, context: &mut Context<'_>) {
        if self.judged != context.campaigns.changes()
            && let Some(person) = &mut self.person
        {
            person.listed.retain(|listing| context.campaigns.has_number(&listing.id, listing.number));
        }
        let mut index = 0;
        while self.replay.copies_count() > 0 && index < self.replay.len() {
            let delivery = self.replay.get(index);
            match context.campaigns.due_of(&delivery.content) {
                Some(due) if delivery.is_of_campaign() && !is_as(delivery, &due, context.settings.window_length) => {
                    let mut delivery = self.replay.remove(index);
                    let has_new_content = delivery.content.revision() != due.content.revision();
                    let unseen_after = delivery.content.unseen_after();
                    (delivery.closes_at, delivery.expires_at) = ends(&due, delivery.published_at, context.settings.window_length);
                    delivery.content = due.content;
                    if context.settings.version >= Version::FIFTH {
                        delivery.time_unseen_anew(unseen_after, context.at);
                    }
                    if has_new_content {
                        self.tell_update(context, &delivery);
                    }
                    self.replay.insert(delivery);
                    // Its priority may have brought it elsewhere.
                    index = 0;
                }
                None if delivery.is_of_campaign() => self.settle(context, index, Ending::because(State::Withdrawn, Reason::Publisher)),
                _ => index += 1,
            }
        }
    }

    /// Whether something was changed that concerns the person and was not followed yet.
    pub fn is_behind_campaigns(&self, campaigns: &Campaigns, settings: &Settings, at: LedgerTime) -> bool {
        let may_get_more = self.judged != campaigns.changes()
            && (self.devices.attached_count() > 0 || self.has_news_by_name(campaigns, (at, settings.version)));
        may_get_more || self.has_outdated_copies(campaigns, settings.window_length)
    }

    /// Whether a campaign that the person is named for is to come to them though they are away, or is gone, so that its list can be forgotten.
    fn has_news_by_name(&self, campaigns: &Campaigns, (at, version): (LedgerTime, Version)) -> bool {
        let mut listed = self.person.iter().flat_map(|person| &person.listed);
        listed.any(|Listing { id, number, .. }| {
            let runs = || campaigns.runs_by_name(id, at) && !self.has_had(campaigns, (at, version), id);
            version < Version::FIFTH || !campaigns.has_number(id, *number) || runs()
        })
    }

    /// For how many campaigns the person is named.
    pub fn listings_count(&self) -> usize {
        self.person.as_ref().map_or(0, |person| person.listed.len())
    }

    /// Up to which change of campaigns somebody has looked at the person, whatever came of it.
    pub fn looked_at(&self) -> u64 {
        self.judged.min(!self.judged)
    }

    /// Notes of who is there that they were looked at, also where something can't come to them yet: the sweep goes on to others.
    pub fn note_look(&mut self, context: &Context<'_>) {
        let changes = context.campaigns.changes();
        if context.settings.version >= Version::FIFTH && !self.devices.is_empty() && self.judged != changes {
            self.judged = !changes;
        }
    }

    /// Whether something that a campaign has brought is not as that wants it now.
    pub fn has_outdated_copies(&self, campaigns: &Campaigns, window_length: Millis) -> bool {
        let is_outdated = |delivery: &Delivery| {
            delivery.is_of_campaign() && campaigns.due_of(&delivery.content).is_none_or(|due| !is_as(delivery, &due, window_length))
        };
        self.replay.copies_count() > 0 && self.replay.iter().any(is_outdated)
    }

    /// Whether a campaign can reach the person now.
    pub fn may_get_campaigns(&self) -> bool {
        self.devices.attached_count() > 0 || self.person.as_ref().is_some_and(|person| !person.listed.is_empty())
    }

    /// Gives the person what runs and was not given yet.
    pub fn join_campaigns(&mut self, context: &mut Context<'_>) {
        if self.judged == context.campaigns.changes() || !self.may_get_campaigns() {
            return;
        }
        // The id that the person had before may have done them all: that is known in a moment.
        if self.takes_in_until(context.settings).is_some_and(|until| until > context.at) {
            return;
        }
        for id in context.campaigns.for_person(context.at, self.person.as_deref(), self.presence()) {
            if self.has_had(context.campaigns, (context.at, context.settings.version), &id) {
                continue;
            }
            // Looked at again with the next command: there may be room by then.
            if self.make_room_for_copy(context).is_err() {
                return;
            }
            self.get_copy(context, &id);
        }
        self.judged = context.campaigns.changes();
    }

    /// Whether the person is there.
    fn presence(&self) -> Presence {
        if self.devices.attached_count() > 0 { Presence::There } else { Presence::Away }
    }

    /// Whether a delivery that the person was not shown yet is still for them, and due: whom its campaign is for, and when, may have been changed since it came.
    pub fn is_still_meant(&self, context: &Context<'_>, delivery: &Delivery) -> bool {
        let is_beyond_edits = context.settings.version < Version::FOURTH || delivery.is_seen() || !delivery.is_of_campaign();
        is_beyond_edits
            || mutant!(EditNotHeeded)
            || context.campaigns.is_meant(&delivery.content, context.at, (self.person.as_deref(), self.presence()))
    }

    /// Whether the person has an engagement of this id, or had one that counts.
    fn has_had(&self, campaigns: &Campaigns, (at, version): (LedgerTime, Version), id: &EngagementId) -> bool {
        // What waited, and ended before a start that was put off, was nobody's turn.
        let is_void = |record: &Settled| version >= Version::FOURTH && campaigns.is_from_before(id, record, version);
        // A window of its own has no carry.
        let is_over = |record: &Settled| {
            let until = |turn: Turn| if turn.was_seen { campaigns.counts_until(record) } else { record.times.closes_at };
            record.turn.is_some_and(|turn| until(turn) <= at)
        };
        let is_heeded =
            |record: &Settled| campaigns.is_blocked_by(id, record) && !is_void(record) && !is_over(record) && !mutant!(CampaignAsksAgain);
        self.spreads.iter().any(|spread| spread.is_of(id))
            || self.replay.of(id).next().is_some()
            || self.settled.of(id).any(|record| is_heeded(&record))
    }

    /// Takes back that the campaign ended for the person before it was their turn. Whether it had been offered by then.
    fn take_back_end(&mut self, context: &Context<'_>, due: &Due) -> Option<bool> {
        let (id, version) = (due.content.id(), context.settings.version);
        let is_early = |record: &Settled| {
            record.turn.is_some_and(|turn| due.content.campaign() == Some(turn.campaign))
                && context.campaigns.is_from_before(&id, record, version)
        };
        let early = self.settled.of(&id).find(is_early)?;
        self.let_go_of(context, &early);
        early.turn.map(|turn| turn.was_offered)
    }

    fn get_copy(&mut self, context: &mut Context<'_>, id: &EngagementId) {
        let Some(due) = context.campaigns.due(id) else { return };
        let ended_early = self.take_back_end(context, &due);
        self.last_sequence += 1;
        let window = context.next_window();
        let (closes_at, expires_at) = ends(&due, context.at, context.settings.window_length);
        let spread = Spread {
            sequence: self.last_sequence,
            window,
            published_at: context.at,
            closes_at,
            expires_at,
            has_deliveries: false,
            ended: None,
            content: due.content.clone(),
        };
        self.replay.insert(spread.into_delivery());
        context.report(OutcomeKind::Published, OutcomeSubject::engagement(id.clone(), Some(window)));
        let listing = self.person.as_mut().and_then(|person| {
            person.listed.iter_mut().find(|listing| due.content.campaign() == Some(listing.number) && listing.is_waiting)
        });
        match listing {
            // Counted as waiting since.
            Some(listing) => {
                listing.is_waiting = false;
                context.campaigns.count(&due.content, |totals| {
                    totals.expired -= i64::from(ended_early.is_some());
                    totals.offered -= i64::from(ended_early == Some(true));
                });
            }
            None => context.campaigns.count(&due.content, |totals| match ended_early {
                // Each person is counted once.
                Some(was_offered) => {
                    totals.moved(State::Expired, State::Queued);
                    totals.offered -= i64::from(was_offered);
                }
                None => totals.waiting += 1,
            }),
        }
    }

    /// Names the person for a campaign.
    pub fn list(&mut self, context: &mut Context<'_>, id: &EngagementId) -> ListReply {
        let number = match context.campaigns.listing(id, context.at) {
            Listable::Number(number) => number,
            Listable::Unknown => return ListReply::Unknown,
            Listable::Ended => return ListReply::Ended,
            Listable::NotByName => return ListReply::NotByName,
        };
        let is_waiting = !self.has_had(context.campaigns, (context.at, context.settings.version), id);
        let person = self.person.get_or_insert_default();
        if person.is_listed(number) {
            return ListReply::Duplicate;
        }
        if person.listed.len() >= LISTINGS_MAX {
            return ListReply::Full;
        }
        person.listed.push(Listing { id: id.clone(), number, is_waiting });
        context.campaigns.count_of(id, number, |totals| {
            totals.listed += 1;
            totals.waiting += i64::from(is_waiting);
        });
        self.judged = 0;
        ListReply::Listed
    }

    /// Another id of the person was named for a campaign.
    pub fn take_listing(&mut self, context: &mut Context<'_>, Listing { id, number, is_waiting }: Listing) {
        let has_had = self.has_had(context.campaigns, (context.at, context.settings.version), &id);
        let person = self.person.get_or_insert_default();
        let is_new = !person.is_listed(number) && person.listed.len() < LISTINGS_MAX;
        let still_waits = is_waiting && is_new && !has_had;
        if is_waiting && !still_waits {
            context.campaigns.count_of(&id, number, |totals| totals.moved(State::Queued, State::Withdrawn));
        }
        if is_new {
            person.listed.push(Listing { id, number, is_waiting: still_waits });
        }
    }

    /// The person is forgotten: nobody waits any more.
    pub fn leave_lists(&mut self, context: &mut Context<'_>) {
        let listed = self.person.as_mut().map(|person| std::mem::take(&mut person.listed));
        for Listing { id, number, is_waiting } in listed.into_iter().flatten() {
            if is_waiting {
                context.campaigns.count_of(&id, number, |totals| totals.moved(State::Queued, State::Dropped));
            }
        }
    }

    /// Who has a delivery on the screen is told its payload.
    pub fn tell_update(&self, context: &mut Context<'_>, delivery: &Delivery) {
        for holder in delivery.holders() {
            if let Some(connection) = self.devices.connection_of(&holder.device)
                && !mutant!(UpdateNotTold)
            {
                context.tell(connection, update_of(delivery));
            }
        }
    }

    /// As for a publish, but for the replay buffer, in which it takes no place.
    pub(crate) fn make_room_for_copy(&mut self, context: &Context<'_>) -> Result<(), Bound> {
        self.make_record_room(context)?;
        if context.bytes_left < crate::ledger::user::state::DELIVERY_BYTES { Err(Bound::Ledger) } else { Ok(()) }
    }
}

/// What a holder is told of a delivery whose payload is another one.
pub(crate) fn update_of(delivery: &Delivery) -> Action {
    let content = &delivery.content;
    Action::Update { id: content.id(), window: delivery.window, payload: content.payload(), revision: content.revision() }
}

/// When a campaign's delivery can be offered no more, and when it expires.
fn ends(due: &Due, published_at: LedgerTime, window_length: Millis) -> (LedgerTime, LedgerTime) {
    let content: &Content = &due.content;
    let closes_at = published_at.plus(content.window().unwrap_or(window_length)).min(due.ends_at.unwrap_or(LedgerTime(u64::MAX)));
    let expires_at = content.ttl().map_or(closes_at, |ttl| published_at.plus(ttl));
    (closes_at, expires_at.min(closes_at))
}

/// Whether a delivery is as its campaign wants it now.
fn is_as(delivery: &Delivery, due: &Due, window_length: Millis) -> bool {
    delivery.content.revision() == due.content.revision() && delivery.closes_at == ends(due, delivery.published_at, window_length).0
}
