//! What always holds, after every command, as code: for property tests, the simulation, and whoever doubts. Never called on the way of a command.

use std::collections::BTreeSet;

use super::campaign::registry::CampaignFilter;
use super::ledger::{Ledger, UserTotals};
use super::merge::{Moved, Stage};
use super::model::ids::UserId;
use super::model::reply::State;
use super::model::version::Version;
use super::outcomes::log::OutcomeLog;
use super::storage::content::RecentContents;
use super::storage::store::KnownUser;
use super::user::context::Context;
use super::user::delivery::Delivery;
use super::user::due::Expiry;
use super::user::settled::Settled;
use super::user::state::User;

/// Which invariant is broken, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broken(pub String);

fn is_behind(ledger: &Ledger, user: &User) -> bool {
    user.due.is_some_and(|due| due <= ledger.now)
}

fn hold(is_so: bool, what: impl Fn() -> String) -> Result<(), Broken> {
    if is_so { Ok(()) } else { Err(Broken(what())) }
}

impl Ledger {
    /// Checks everything. Walks all users.
    ///
    /// # Errors
    /// [`Broken`], with the first invariant that does not hold.
    pub fn check(&self) -> Result<(), Broken> {
        let mut books = Ledger::default();
        for kept in self.users.iter() {
            let (id, user) = (kept.id(), kept.user(self.settings.window_carry));
            self.check_user(id, &user).map_err(|Broken(what)| Broken(format!("user {id}: {what}")))?;
            let is_awake = matches!(kept, KnownUser::Awake(..));
            hold(is_awake || user.may_sleep(), || format!("user {id} is asleep, and something waits"))?;
            books.keep_books(id, UserTotals::default(), UserTotals::of(&user));
        }
        books.expiry = Expiry::default();
        books.expiry.follow(Some(self.users.dues()));
        hold(books.counts == self.counts, || format!("the counts are {:?}, the users have {:?}", self.counts, books.counts))?;
        self.check_totals()?;
        hold(books.expiry == self.expiry, || "expiry holds other times than those that matter".to_string())?;
        hold(books.connected == self.connected, || "the books have other users with devices, or other looks at them".to_string())?;
        let merges = |ledger: &Ledger| (ledger.merging.clone(), ledger.merged_count);
        hold(merges(&books) == merges(self), || "others are merged than the books say".to_string())?;
        hold(self.users.len() as u64 == self.counts.users, || "the store counts other users".to_string())
    }

    /// A campaign counts as many who wait for it, and who have it, as there are. (Here, all who were merged lie on one shard.)
    fn check_totals(&self) -> Result<(), Broken> {
        for view in self.campaigns.views(&CampaignFilter::All).iter().filter(|view| !view.campaign.is_taken_back()) {
            let number = view.campaign.number;
            let people = || self.users.iter_awake().filter_map(|(_, user)| user.person.as_ref());
            let moving = || self.users.iter_awake().flat_map(|(id, user)| self.still_moving(id, user));
            let moving_copies = || moving().filter_map(|thing| if let Moved::Delivery(delivery) = thing { Some(delivery) } else { None });
            let copies = || {
                let all = self.users.iter_awake().flat_map(|(_, user)| user.replay.iter()).chain(moving_copies());
                all.filter(|copy| copy.content.campaign() == Some(number))
            };
            let moving_listings = moving().filter_map(|thing| if let Moved::Listing(listing) = thing { Some(listing) } else { None });
            let listings = people().flat_map(|person| &person.listed).chain(moving_listings);
            let named = listings.filter(|listing| listing.number == number && listing.is_waiting).count();
            let waiting = (copies().filter(|copy| copy.state == State::Queued).count() + named) as i64;
            let open = copies().filter(|copy| copy.state > State::Queued).count() as i64;
            let totals = &view.totals;
            hold((totals.waiting, totals.open) == (waiting, open), || {
                format!(
                    "campaign {} counts {} waiting and {} open, and has {waiting} and {open}",
                    view.campaign.id(),
                    totals.waiting,
                    totals.open
                )
            })?;
        }
        Ok(())
    }

    /// What a user who goes by another id has and the other one has not taken.
    fn still_moving<'a>(&self, id: &UserId, user: &'a User) -> impl Iterator<Item = &'a Moved> + use<'a> {
        let merged = user.person.as_ref().and_then(|person| person.merged.as_ref());
        let person = merged.and_then(|merged| self.users.awake(&merged.into));
        let stage = person.and_then(|person| person.open_merges().find(|(from, _)| *from == id)).map(|(_, stage)| stage);
        let taken = if let Some(Stage::Taking(taken) | Stage::Forgotten(taken)) = stage { taken } else { 0 };
        merged.and_then(|merged| merged.moving.as_ref()).into_iter().flatten().skip(taken as usize)
    }

    fn check_user(&self, id: &UserId, user: &User) -> Result<(), Broken> {
        hold(!user.is_empty(), || "a user of whom nothing is kept is kept".to_string())?;
        // Users whom no command concerned may be behind until an `Advance` comes to them.
        hold(is_behind(self, user) || user.due == user.next_due(self.now, &self.settings), || "the next due time is another".to_string())?;
        let records: Vec<Settled> = user.settled.iter().collect();
        self.check_windows(user, &records)?;
        self.check_bounds(user)?;
        for delivery in user.replay.iter() {
            self.check_delivery(user, delivery).map_err(|Broken(what)| Broken(format!("delivery {}: {what}", delivery.id())))?;
        }
        self.check_settled(user, &records)?;
        self.check_nothing_waits(id, user)
    }

    fn check_windows(&self, user: &User, records: &[Settled]) -> Result<(), Broken> {
        let open = user.window.map(|window| window.id);
        // By the rules of later versions a delivery lives from its publish on, whatever the session window does.
        let is_bound = |delivery: &&Delivery| self.settings.version == Version::RELEASED && !delivery.content.has_own_window();
        for delivery in user.replay.iter().filter(is_bound) {
            hold(Some(delivery.window) == open, || format!("{} is unsettled in a window that is not open", delivery.id()))?;
        }
        let attached = user.devices.attached_count();
        hold(attached == 0 || open.is_some(), || "a device is attached and no window is open".to_string())?;
        let windows = user.replay.iter().map(|delivery| delivery.window).chain(records.iter().map(|record| record.window));
        hold(windows.chain(open).all(|window| window <= self.last_window), || "a window id is above the last one given out".to_string())
    }

    fn check_bounds(&self, user: &User) -> Result<(), Broken> {
        let bytes: u64 = user.replay.iter().map(Delivery::bytes).sum();
        hold(bytes == user.replay.bytes(), || format!("the buffer counts {} bytes and has {bytes}", user.replay.bytes()))?;
        let settings = &self.settings;
        let room = user.room(settings);
        hold(user.buffered_count() <= room.deliveries_max, || "the buffer passes its count".to_string())?;
        hold(user.buffered_bytes() <= room.bytes_max, || "the buffer passes its bytes".to_string())?;
        let records = user.records_count(settings.version);
        hold(records <= settings.records_max as usize, || format!("{records} deliveries are remembered"))?;
        hold(user.devices.len() <= 2 * settings.devices_max as usize, || "there are too many devices".to_string())?;
        let priorities: Vec<_> = user.replay.iter().map(|delivery| (-i16::from(delivery.content.priority()), delivery.sequence)).collect();
        hold(priorities.is_sorted(), || "the buffer is out of order".to_string())
    }

    fn check_delivery(&self, user: &User, delivery: &Delivery) -> Result<(), Broken> {
        hold(!delivery.state.is_settled(), || format!("it is {:?} and buffered", delivery.state))?;
        hold(delivery.step < delivery.content.steps(), || "it is done and not settled".to_string())?;
        let held_by = delivery.holders().iter().map(|holder| &holder.device);
        let distinct: BTreeSet<_> = held_by.clone().chain(delivery.former()).collect();
        let listed_count = delivery.holders().len() + delivery.former().len();
        hold(distinct.len() == listed_count, || "a device holds it twice, or was told to take off what it holds".to_string())?;
        hold(delivery.holders().len() <= 1 || !delivery.is_for_active(), || "more than one device holds it".to_string())?;
        hold(delivery.former().is_empty() || delivery.is_for_active(), || "it is shared, and some were told to take it off".to_string())?;
        let are_known = delivery.former().iter().all(|device| user.devices.get(device).is_some());
        hold(are_known, || "a device that was told to take it off is gone".to_string())?;
        hold(delivery.holders().iter().all(|holder| holder.offer <= delivery.offers), || "an offer of it is not counted".to_string())?;
        for holder in held_by {
            let device = user.devices.get(holder);
            hold(device.is_some(), || format!("device {holder} holds it and is gone"))?;
            hold(delivery.device().is_none_or(|own| own == holder), || format!("device {holder} holds another device's"))?;
        }
        let max = delivery.content.max_offers();
        // An edit may allow fewer than there were.
        let is_edited = delivery.content.revision() > 0;
        // One device's count may have come with a merge, from a copy that allowed more. No offer of this one has such a number.
        let offers = match delivery.device() {
            Some(_) => delivery.holders().iter().map(|holder| holder.offer).max().unwrap_or(0),
            None => delivery.offers,
        };
        hold(max == 0 || offers <= max || is_edited, || "it was offered too often".to_string())?;
        let twins = user.replay.iter().filter(|other| other.id() == delivery.id() && other.device() == delivery.device());
        hold(twins.count() == 1, || "its engagement waits twice".to_string())
    }

    fn check_settled(&self, user: &User, records: &[Settled]) -> Result<(), Broken> {
        let carry = self.settings.window_carry;
        for record in records {
            hold(record.state.is_settled(), || format!("{} is {:?} and settled", record.id, record.state))?;
            // A carried key blocks its engagement; other devices' deliveries of it go on.
            let blocks = |delivery: &Delivery| record.scope == delivery.content.scope() && record.device.as_ref() == delivery.device();
            // A campaign may ask again, in a window of its own.
            let is_next_round = |delivery: &Delivery| {
                // After a merge, the round before may have the later window.
                let is_later = delivery.window > record.window || !self.campaigns.is_blocked_by(&record.id, record);
                record.is_of_campaign && delivery.is_of_campaign() && is_later
            };
            let mut open = user.replay.of(&record.id).filter(|delivery| !is_next_round(delivery));
            let again = open.any(|delivery| blocks(delivery) || delivery.device().is_none() && record.device.is_none());
            hold(!(again && record.times.is_blocking(self.now, carry)), || format!("{} is settled and waits again", record.id))?;
        }
        let keys: Vec<_> = records.iter().map(|record| (&record.id, record.window, &record.device)).collect();
        hold(keys.is_sorted(), || "the settled deliveries are out of order".to_string())?;
        let due = records.iter().map(|record| record.times.forget_at(carry)).min();
        hold(due == user.settled.forget_due(), || "the settled deliveries are forgotten at another time".to_string())
    }

    /// No delivery waits while a fitting device has room, and no active holder is hidden while another device is visible.
    fn check_nothing_waits(&self, id: &UserId, user: &User) -> Result<(), Broken> {
        if is_behind(self, user)
            || self.campaigns.is_start_due(self.now)
            || user.is_behind_campaigns(&self.campaigns, &self.settings, self.now)
        {
            return Ok(());
        }
        let (mut last_window, mut outcomes, mut effects, mut lately) =
            (self.last_window, OutcomeLog::default(), Vec::new(), RecentContents::default());
        let mut campaigns = self.campaigns.clone();
        let context = Context {
            at: self.now,
            user: id,
            settings: &self.settings,
            last_window: &mut last_window,
            outcomes: &mut outcomes,
            lately: &mut lately,
            campaigns: &mut campaigns,
            effects: &mut effects,
            bytes_left: 0,
        };
        let places = user.places();
        for delivery in user.replay.iter() {
            let waits = places.iter().any(|place| user.fits(place, delivery, &context));
            hold(!waits || delivery.is_offered_out(), || format!("{} waits while a device has room", delivery.id()))?;
        }
        let Some(active) = user.devices.active() else { return Ok(()) };
        let may_move = |delivery: &&Delivery| delivery.is_for_active() && !delivery.is_past_its_time(self.now);
        for delivery in user.replay.iter().filter(may_move) {
            let hidden = delivery.holders().first().and_then(|holder| user.devices.get(&holder.device));
            let is_stuck = hidden.is_some_and(|holder| holder.is_attached() && !holder.is_in_sight());
            hold(!is_stuck, || format!("{} is held by a hidden device while {} is visible", delivery.id(), active.id))?;
        }
        Ok(())
    }
}
