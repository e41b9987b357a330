//! Checks of the properties that hold after every command. Used by property tests and the simulation, never while
//! applying a command.

use std::collections::BTreeSet;

use super::campaign::registry::CampaignFilter;
use super::features::{deliveries, eligibility};
use super::ledger::{Ledger, UserTotals};
use super::merge::{MergeItem, Stage};
use super::model::content::RecentContents;
use super::model::{State, UserId};
use super::outcomes::log::OutcomeLog;
use super::storage::due_index::DueIndex;
use super::storage::store::KnownUser;
use super::user::{Context, Delivery, Device, Settled, User};

/// Describes a violated invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvariantViolation(pub String);

fn is_behind(ledger: &Ledger, user: &User) -> bool {
    user.due.is_some_and(|due| due <= ledger.now)
}

fn ensure(condition: bool, what: impl Fn() -> String) -> Result<(), InvariantViolation> {
    if condition { Ok(()) } else { Err(InvariantViolation(what())) }
}

fn check_grace_periods(user: &User) -> Result<(), InvariantViolation> {
    for device in user.devices.iter() {
        let Some(period) = device.usage.grace_period else { continue };
        let may_have_one = device.usage.is_reported && user.devices.is_used_last(&device.id) && !device.is_visible();
        ensure(may_have_one, || format!("device {} has a grace period, but is visible or was not used last", device.id))?;
        ensure(!period.has_closed || !device.is_attached(), || format!("device {} is both closed and attached", device.id))?;
    }
    Ok(())
}

impl Ledger {
    /// Checks all invariants. This scans every user.
    ///
    /// # Errors
    /// Returns [`InvariantViolation`] for the first violation.
    pub fn check(&self) -> Result<(), InvariantViolation> {
        let mut expected = Ledger::default();
        for stored in self.users.iter() {
            let (id, user) = (stored.id(), stored.user(self.settings.window_carry));
            self.check_user(id, &user).map_err(|InvariantViolation(what)| InvariantViolation(format!("user {id}: {what}")))?;
            let is_hot = matches!(stored, KnownUser::Hot(..));
            ensure(is_hot || user.is_packable(), || format!("user {id} is cold but not idle"))?;
            expected.update_indexes(id, UserTotals::default(), UserTotals::of(&user));
            expected.index_merge_target(id, user.kept_ids().cloned());
        }
        expected.expiry = DueIndex::default();
        expected.expiry.apply(self.users.all_due_entries());
        ensure(expected.counts == self.counts, || {
            format!("stored counts are {:?}, but the users add up to {:?}", self.counts, expected.counts)
        })?;
        ensure(expected.late_bytes == self.late_bytes, || "the size of the late records does not match the users".to_string())?;
        self.check_totals()?;
        if self.cleanup.is_none() && self.settings.version.frees_campaign_records() {
            self.check_freed()?;
        }
        ensure(expected.expiry == self.expiry, || "the expiry index does not match the users' due times".to_string())?;
        ensure(expected.connected == self.connected, || "the index of connected users does not match the users".to_string())?;
        let merges = |ledger: &Ledger| (ledger.merging.clone(), ledger.merged_count, ledger.merge_targets.clone());
        ensure(merges(&expected) == merges(self), || "the merge indexes do not match the users".to_string())?;
        ensure(self.users.len() as u64 == self.counts.users, || "the store's user count does not match the ledger's".to_string())
    }

    /// Checks that no user has state of a deleted or archived campaign. This holds whenever no cleanup is pending.
    ///
    /// # Errors
    /// Returns [`InvariantViolation`] for the first such user.
    pub fn check_freed(&self) -> Result<(), InvariantViolation> {
        for stored in self.users.iter() {
            let user = stored.user(self.settings.window_carry);
            let open = user.buffer.iter().filter_map(|delivery| delivery.content.campaign());
            let records = user.settled.iter().filter_map(|record| Some(record.campaign_delivery?.campaign_number));
            let participations = user.participations.iter().filter(|own| own.has_leftovers(&self.campaigns)).map(|own| own.campaign_number);
            let listings = user.profile.iter().flat_map(|profile| &profile.listed).map(|listing| listing.campaign_number);
            let counts = user.targeting().into_iter().flat_map(|targeting| &targeting.progress).map(|progress| progress.campaign_number);
            let late = user.late_records.of_campaigns().map(|(_, number)| number);
            let mut numbers = open.chain(records).chain(late).chain(participations).chain(listings).chain(counts);
            if let Some(number) = numbers.find(|number| self.campaigns.frees_user_state(*number)) {
                return Err(InvariantViolation(format!("user {} has state of deleted or archived campaign number {number}", stored.id())));
            }
        }
        Ok(())
    }

    /// Checks each campaign's `waiting` and `open` totals. Assumes that both IDs of every merge are on this shard.
    fn check_totals(&self) -> Result<(), InvariantViolation> {
        for view in self.campaigns.views(&CampaignFilter::All).iter().filter(|view| !view.campaign.is_withdrawn()) {
            let number = view.campaign.number;
            let profiles = || self.users.iter_hot().filter_map(|(_, user)| user.profile.as_ref());
            let moving = || self.users.iter_hot().flat_map(|(id, user)| self.untransferred_items(id, user));
            let moving_copies = || moving().filter_map(|item| if let MergeItem::Delivery(delivery) = item { Some(delivery) } else { None });
            let copies = || {
                let all = self.users.iter_hot().flat_map(|(_, user)| user.buffer.iter()).chain(moving_copies());
                all.filter(|copy| copy.content.campaign() == Some(number))
            };
            let moving_listings = moving().filter_map(|item| if let MergeItem::Listing(listing) = item { Some(listing) } else { None });
            let listings = profiles().flat_map(|profile| &profile.listed).chain(moving_listings);
            let named = listings.filter(|listing| listing.campaign_number == number && listing.is_waiting).count();
            let waiting = (copies().filter(|copy| copy.state == State::Queued).count() + named) as i64;
            let open = copies().filter(|copy| copy.state > State::Queued).count() as i64;
            let totals = &view.totals;
            ensure((totals.waiting, totals.open) == (waiting, open), || {
                format!(
                    "campaign {} counts {} waiting and {} open, but has {waiting} and {open}",
                    view.campaign.id(),
                    totals.waiting,
                    totals.open
                )
            })?;
        }
        Ok(())
    }

    /// Returns the items of a merge source that the target has not received yet.
    fn untransferred_items<'a>(&self, id: &UserId, user: &'a User) -> impl Iterator<Item = &'a MergeItem> + use<'a> {
        let merged = user.profile.as_ref().and_then(|profile| profile.merged.as_ref());
        let target = merged.and_then(|merged| self.users.hot(&merged.into));
        let stage = target.and_then(|target| target.open_merges().find(|(from, _)| *from == id)).map(|(_, stage)| stage);
        let taken = if let Some(Stage::Taking(taken) | Stage::Forgotten(taken)) = stage { taken } else { 0 };
        merged.and_then(|merged| merged.moving.as_ref()).into_iter().flatten().skip(taken as usize)
    }

    fn check_user(&self, id: &UserId, user: &User) -> Result<(), InvariantViolation> {
        ensure(!user.is_empty(), || "an empty user is stored".to_string())?;
        // An overdue user's due time may be stale until an `Advance` or another command reaches the user.
        ensure(is_behind(self, user) || user.due == user.next_due(self.now, &self.settings), || {
            "the stored due time is wrong".to_string()
        })?;
        let records: Vec<Settled> = user.settled.iter().collect();
        self.check_windows(user, &records)?;
        self.check_bounds(user)?;
        check_grace_periods(user)?;
        let is_needless_copy =
            |device: &Device| device.own_tags.is_some() && (device.is_link || user.tags_of(device) == user.shared_tags());
        ensure(!user.devices.iter().any(is_needless_copy), || "a device has its own copy of the shared tags".to_string())?;
        for delivery in user.buffer.iter() {
            self.check_delivery(user, delivery)
                .map_err(|InvariantViolation(what)| InvariantViolation(format!("delivery {}: {what}", delivery.id())))?;
        }
        self.check_settled(user, &records)?;
        self.check_nothing_waits(id, user)
    }

    fn check_windows(&self, user: &User, records: &[Settled]) -> Result<(), InvariantViolation> {
        let open = user.window.map(|window| window.id);
        // From rule version 2, a delivery's lifetime starts at its publish and is independent of the session window.
        let shares_window =
            |delivery: &&Delivery| self.settings.version.delivery_shares_session_window() && !delivery.content.has_own_window();
        for delivery in user.buffer.iter().filter(shares_window) {
            ensure(Some(delivery.window) == open, || format!("{} is unsettled in a window that is not open", delivery.id()))?;
        }
        let attached = user.devices.attached_count();
        ensure(attached == 0 || open.is_some(), || "a device is attached and no window is open".to_string())?;
        let windows = user.buffer.iter().map(|delivery| delivery.window).chain(records.iter().map(|record| record.window));
        ensure(windows.chain(open).all(|window| window <= self.last_window), || {
            "a window ID is higher than the last one issued".to_string()
        })
    }

    fn check_bounds(&self, user: &User) -> Result<(), InvariantViolation> {
        let bytes: u64 = user.buffer.iter().map(Delivery::bytes).sum();
        ensure(bytes == user.buffer.bytes(), || format!("the buffer counts {} bytes and has {bytes}", user.buffer.bytes()))?;
        let settings = &self.settings;
        let limits = user.buffer_limits(settings);
        ensure(user.buffered_count() <= limits.deliveries_max, || "the buffer exceeds its delivery limit".to_string())?;
        ensure(user.buffered_bytes() <= limits.bytes_max, || "the buffer exceeds its size limit".to_string())?;
        let records = user.records_count();
        ensure(records <= settings.records_max as usize, || format!("{records} stored deliveries exceed the record limit"))?;
        ensure(user.devices.len() <= 2 * settings.devices_max as usize, || "there are too many devices".to_string())?;
        let priorities: Vec<_> = user.buffer.iter().map(|delivery| (-i16::from(delivery.content.priority()), delivery.sequence)).collect();
        ensure(priorities.is_sorted(), || "the buffer is out of order".to_string())
    }

    fn check_delivery(&self, user: &User, delivery: &Delivery) -> Result<(), InvariantViolation> {
        ensure(!delivery.state.is_settled(), || format!("state is {:?}, but it is still buffered", delivery.state))?;
        ensure(delivery.step < delivery.content.steps(), || "all steps are finished, but it is not settled".to_string())?;
        let held_by = delivery.holders().iter().map(|holder| &holder.device);
        let distinct: BTreeSet<_> = held_by.clone().chain(delivery.former()).collect();
        let listed_count = delivery.holders().len() + delivery.former().len();
        ensure(distinct.len() == listed_count, || "a device appears twice among its current and former holders".to_string())?;
        ensure(delivery.holders().len() <= 1 || !delivery.is_single_holder(), || "more than one device holds it".to_string())?;
        ensure(delivery.former().is_empty() || delivery.is_single_holder(), || {
            "it has former holders, but does not target the active device".to_string()
        })?;
        let are_known = delivery.former().iter().all(|device| user.devices.get(device).is_some());
        ensure(are_known, || "a former holder is not among the user's devices".to_string())?;
        ensure(delivery.holders().iter().all(|holder| holder.offer <= delivery.offers), || {
            "a holder's offer number exceeds the offer count".to_string()
        })?;
        for holder in held_by {
            let device = user.devices.get(holder);
            ensure(device.is_some(), || format!("holder {holder} is not among the user's devices"))?;
            ensure(delivery.device().is_none_or(|own| own == holder), || format!("device {holder} holds another device's delivery"))?;
        }
        let max = delivery.content.max_offers();
        // An edit may lower `max_offers` below the number of offers already made.
        let is_edited = delivery.content.revision() > 0;
        // A merge can bring a device's offer count from a copy with a higher limit, so check the holders' offer
        // numbers.
        let offers = match delivery.device() {
            Some(_) => delivery.holders().iter().map(|holder| holder.offer).max().unwrap_or(0),
            None => delivery.offers,
        };
        ensure(max == 0 || offers <= max || is_edited, || "it was offered too often".to_string())?;
        let duplicates = user
            .buffer
            .iter()
            .filter(|other| (other.id(), other.device(), other.is_test) == (delivery.id(), delivery.device(), delivery.is_test));
        ensure(duplicates.count() == 1, || "its engagement is buffered twice".to_string())
    }

    fn check_settled(&self, user: &User, records: &[Settled]) -> Result<(), InvariantViolation> {
        let carry = self.settings.window_carry;
        for record in records {
            ensure(record.state.is_settled(), || format!("{} has a settled record in state {:?}", record.id, record.state))?;
            // A carried record blocks only its own key. Other devices' deliveries of the engagement continue.
            let blocks = |delivery: &Delivery| record.scope == delivery.content.scope() && record.device.as_ref() == delivery.device();
            // A campaign's next round has its own window.
            let is_next_round = |delivery: &Delivery| {
                // After a merge, the earlier round may have the higher window ID.
                let is_later =
                    delivery.window > record.window || delivery.is_on_demand() || !self.campaigns.is_blocked_by(&record.id, record);
                record.is_of_campaign && delivery.is_of_campaign() && is_later
            };
            let mut open = user.buffer.of(&record.id).filter(|delivery| !is_next_round(delivery));
            let again = open.any(|delivery| blocks(delivery) || delivery.device().is_none() && record.device.is_none());
            ensure(!(again && record.times.is_blocking(self.now, carry)), || format!("{} is settled but buffered again", record.id))?;
        }
        let keys: Vec<_> = records.iter().map(|record| (&record.id, record.window, &record.device)).collect();
        ensure(keys.is_sorted(), || "the settled deliveries are out of order".to_string())?;
        let due = records.iter().map(|record| record.times.forget_at(carry)).min();
        ensure(due == user.settled.forget_due(), || "the stored expiry time of the settled records is wrong".to_string())
    }

    /// Checks that no delivery waits while an eligible device has capacity, that no hidden device holds a delivery
    /// for the active device while another device is visible, and that no attached device of an ineligible user holds
    /// one.
    fn check_nothing_waits(&self, id: &UserId, user: &User) -> Result<(), InvariantViolation> {
        if is_behind(self, user)
            || self.campaigns.is_start_due(self.now)
            || deliveries::is_behind_campaigns(user, &self.campaigns, &self.settings, self.now)
        {
            return Ok(());
        }
        let (mut last_window, mut outcomes, mut effects, mut recent) =
            (self.last_window, OutcomeLog::default(), Vec::new(), RecentContents::default());
        let mut campaigns = self.campaigns.clone();
        let context = Context {
            at: self.now,
            user: id,
            settings: &self.settings,
            last_window: &mut last_window,
            outcomes: &mut outcomes,
            recent: &mut recent,
            campaigns: &mut campaigns,
            effects: &mut effects,
            responses: &mut Vec::new(),
            bytes_left: 0,
            sender_tags: None,
        };
        for device in user.devices.iter() {
            ensure(!user.must_be_asked(&context, device), || format!("device {} was not asked to report its next use", device.id))?;
        }
        let candidates = user.candidates();
        for delivery in user.buffer.iter() {
            let found = user.find_candidate(&candidates, delivery, &context);
            ensure(found.is_none_or(|found| delivery.for_device(&candidates[found].device).has_reached_max_offers()), || {
                format!("{} is not offered although a device has capacity", delivery.id())
            })?;
            ensure(user.next_grant(&context, delivery).is_none(), || format!("{} is not granted although it may resume", delivery.id()))?;
            let mut attached = delivery.holders().iter().filter(|holder| user.devices.connection_of(&holder.device).is_some());
            ensure(!attached.any(|holder| eligibility::is_ineligible_for(user, &context, delivery, &holder.device)), || {
                format!("{} is held although the user or the device is no longer eligible", delivery.id())
            })?;
            ensure(user.hidden_holder(delivery, &context).is_none(), || {
                format!("{} is held by a hidden device while another device is visible", delivery.id())
            })?;
        }
        Ok(())
    }
}
