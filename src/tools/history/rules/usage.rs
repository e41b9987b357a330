//! S1: a delivery stays with its user.
//!
//! - An offer does not pass over the device used last, while that is visible or in its grace period.
//! - A visible holder keeps a delivery once the user has used that holder.
//! - A delivery that has moved to an unused device moves on when the user uses another one.
//! - A device is asked to report its next use after another one was used, and a user's only device never is.
//!
//! The history does not show the order in which the ledger got the reports of two devices. A check therefore applies
//! only if its events are at least [`MARGIN_US`] apart, and no fault can have delayed them. It looks only at direct
//! publishes to the active device, and leaves out the IDs that are merged into another, with their engagements. A link
//! cannot get a direct publish, so no offer waits for it or moves to it.

mod timeline;

use std::collections::{BTreeMap, HashSet};

pub(super) use self::timeline::reports_use;
use self::timeline::{Timeline, is_link};
use super::merged::FinalIds;
use crate::tools::history::Violation;
use crate::tools::history::facts::{Delivery, Facts};
use crate::tools::history::record::{Entry, Event, Leave, Publish, Targets};

/// The first rule version that follows use.
const RULE_VERSION: u16 = 13;
/// The longest time from a client's message to its commit, or from a commit to the client, without faults.
const MARGIN_US: u64 = 1_000_000;
/// How long the effects of a fault may outlast it.
const RECOVERY_US: u64 = 5_000_000;
const GRACE_PERIOD_US: u64 = 7_000_000;
/// A lost connection may miss a probe after this time, which ends its grace period.
const PROBE_TIMEOUT_US: u64 = 3_000_000;
/// A hello counts as a use if the user has been idle for at most this long.
const RECENT_USE_US: u64 = 10_000_000;

pub(in crate::tools::history) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    // The order of uses depends on ledger time.
    if facts.rule_version < RULE_VERSION || facts.faults.has_jumps() {
        return Vec::new();
    }
    let ids = FinalIds::new(facts.entries);
    let is_merged = |user: &str| ids.of(user) != user;
    let merged_names = facts.names.iter().filter(|name| is_merged(name.user));
    let merged_engagements: HashSet<(&str, &str)> = merged_names.map(|name| (ids.of(name.user), name.id)).collect();
    // A link follows a merge, so the target has a device that its entries do not show.
    let merged_links = facts.connections.iter().filter(|connection| is_merged(connection.user) && is_link(facts, connection));
    let link_targets: HashSet<&str> = merged_links.map(|connection| ids.of(connection.user)).collect();
    let mut users: BTreeMap<&str, Vec<Timeline<'_, '_>>> = BTreeMap::new();
    for connection in facts.connections.iter().filter(|connection| !is_merged(connection.user) && !link_targets.contains(connection.user)) {
        users.entry(connection.user).or_default().push(Timeline::of(facts, connection));
    }
    let reporting = users.into_values().filter(|timelines| timelines.iter().any(|timeline| timeline.reports_use));
    reporting.flat_map(|timelines| UserCheck { facts, timelines, merged_engagements: &merged_engagements }.violations()).collect()
}

/// The connections of one user, in the order of their hellos.
struct UserCheck<'f, 'a> {
    facts: &'f Facts<'a>,
    timelines: Vec<Timeline<'f, 'a>>,
    /// Each user and engagement ID of which a merge may have brought another copy.
    merged_engagements: &'f HashSet<(&'a str, &'a str)>,
}

/// An offer of a direct publish to the active device.
struct Offer<'f, 'a> {
    delivery: &'f Delivery<'a>,
    holder: &'f Timeline<'f, 'a>,
    position: usize,
    t: u64,
    /// Ledger time.
    at: u64,
}

impl<'f, 'a> UserCheck<'f, 'a> {
    fn violations(&self) -> Vec<Violation> {
        let mut found = Vec::new();
        for timeline in &self.timelines {
            found.extend(self.needless_request(timeline));
            found.extend(timeline.used.iter().flat_map(|used| self.missing_requests(timeline, *used)));
            for offer in timeline.connection.seen.iter().filter_map(|position| self.offer_at(timeline, *position)) {
                let texts = [self.passes_over_device(&offer), self.leaves_used_holder(&offer), self.stays_unattended(&offer)];
                let violation = |text| Violation::new("S1", offer.t, text).of(offer.delivery.key).on(timeline.connection.session);
                found.extend(texts.into_iter().flatten().map(violation));
            }
        }
        found
    }

    fn offer_at<'s>(&'s self, holder: &'s Timeline<'f, 'a>, position: usize) -> Option<Offer<'s, 'a>> {
        let Entry { t, what: Event::Offer { key, at, .. }, .. } = &self.facts.entries[position] else { return None };
        let delivery = self.facts.delivery(key)?;
        let name = &self.facts.names[delivery.name];
        let is_single_holder = key.device.is_none() && name.targets == Targets::Active;
        let is_direct = self.facts.publishes(name).next().is_some();
        let is_merged = self.merged_engagements.contains(&(name.user, name.id));
        (is_single_holder && is_direct && !is_merged).then_some(Offer { delivery, holder, position, t: *t, at: *at })
    }

    /// Checks rules 1 and 2.
    fn passes_over_device(&self, offer: &Offer<'_, 'a>) -> Option<String> {
        let decided = offer.t.checked_sub(MARGIN_US)?;
        let reported = self.timelines.iter().flat_map(|timeline| timeline.uses.iter().map(move |one| (timeline, one)));
        let (last, last_use) = reported.filter(|(_, one)| one.is_certain && one.reported <= decided).max_by_key(|(_, one)| one.t)?;
        if last.is_link {
            return None;
        }
        let device = last.connection.device;
        let is_rival = |other: &Timeline<'_, '_>| match other.connection.device == device {
            // A later connection replaces this one.
            true => other.connection.index > last.connection.index && other.connection.hello <= offer.t,
            false => other.uses.iter().any(|one| one.reported <= offer.t && one.t + MARGIN_US >= last_use.t),
        };
        if device == offer.holder.connection.device || self.timelines.iter().any(is_rival) || !self.is_calm(last_use.t, offer.t) {
            return None;
        }
        let period = last.visible.iter().rfind(|period| period.from <= decided)?;
        let is_known = last.connection.welcome.is_some_and(|welcome| welcome <= decided.min(period.until));
        let has_turn = period.until > offer.t || last_use.t <= period.until && self.is_in_grace_period(last, period.until, offer);
        let (key, holder) = (offer.delivery.key, offer.holder.connection.device);
        (is_known && has_turn).then(|| format!("{key} was offered to {holder}, although it was the turn of {device}, which was used last"))
    }

    /// Returns whether a device that hid or disconnected at `left` was certainly in its grace period during the offer.
    fn is_in_grace_period(&self, timeline: &Timeline<'_, '_>, left: u64, offer: &Offer<'_, '_>) -> bool {
        let length_us = match timeline.connection.end {
            Some((_, Leave::Lost)) => PROBE_TIMEOUT_US.min(self.facts.run.lease_ms.saturating_mul(1_000)),
            Some((_, Leave::Closed)) | None => GRACE_PERIOD_US,
        };
        let has_rival = offer.holder.is_open(left.saturating_sub(MARGIN_US), left);
        let is_given_up = timeline.releases.iter().any(|t| *t <= offer.t) || timeline.connection.ended.is_some();
        has_rival && !is_given_up && offer.t + MARGIN_US < left + length_us
    }

    /// Checks rule 4.
    fn leaves_used_holder(&self, offer: &Offer<'_, 'a>) -> Option<String> {
        let (moved, _) = self.withdraw_after(offer).filter(|(_, reason)| *reason == "moved")?;
        let decided = moved.checked_sub(MARGIN_US)?;
        let was_used = offer.holder.used.iter().any(|t| (offer.t..decided).contains(t));
        // Another device's dismiss can snooze the delivery.
        let may_be_snoozed = self.any_publish(offer.delivery, |publish| publish.snooze_ms.is_some());
        let must_stay = was_used && !may_be_snoozed && offer.holder.is_visible(decided, moved) && self.is_calm(offer.t, moved);
        must_stay.then(|| format!("{} moved from {}, which was visible and in use", offer.delivery.key, offer.holder.connection.device))
    }

    /// Checks rule 3.
    fn stays_unattended(&self, offer: &Offer<'_, 'a>) -> Option<String> {
        let holder = offer.holder.connection.device;
        let (earlier, earlier_device) = self.previous_offer(offer)?;
        let others = self.timelines.iter().filter(|other| other.connection.device != holder);
        let uses = others.flat_map(|other| other.used.iter().map(move |t| (other, *t)));
        let (user_device, used) = uses.filter(|(_, t)| *t > offer.t).min_by_key(|(_, t)| *t)?;
        let deadline = used + 2 * MARGIN_US;
        let is_unattended = offer.holder.reports_use
            && earlier_device != holder
            && !self.may_be_used(holder, earlier.saturating_sub(RECENT_USE_US + MARGIN_US), deadline);
        let can_move = offer.holder.is_open(offer.t, deadline)
            && !user_device.is_link
            && user_device.is_visible(used, deadline)
            && self.may_be_offered_until(offer, deadline)
            && self.is_calm(earlier, deadline);
        let has_left = self.withdraw_after(offer).is_some_and(|(t, _)| t <= deadline) || self.is_acked_by(offer, deadline);
        let (key, device) = (offer.delivery.key, user_device.connection.device);
        (is_unattended && can_move && !has_left).then(|| format!("{key} stayed on the unused {holder} after the user used {device}"))
    }

    /// Checks that the user's other devices are asked for their next use.
    fn missing_requests(&self, used_device: &Timeline<'_, '_>, used: u64) -> Vec<Violation> {
        let (from, deadline) = (used.saturating_sub(MARGIN_US), used + 2 * MARGIN_US);
        let is_missing = |other: &&Timeline<'_, '_>| {
            let answered = other.used.iter().copied().rfind(|t| *t < from).unwrap_or(0);
            other.reports_use
                && other.connection.device != used_device.connection.device
                && other.is_open(from, deadline)
                && !other.asked.iter().any(|t| (answered..=deadline).contains(t))
                && !self.may_be_used(other.connection.device, from, deadline)
        };
        let is_committed = used_device.is_open(used, deadline) && deadline <= self.facts.last && self.is_calm(from, deadline);
        let violation = |other: &Timeline<'_, '_>| {
            let text = format!("{} got no report_use after the user used {}", other.connection.device, used_device.connection.device);
            Violation::new("S1", used, text).on(other.connection.session)
        };
        self.timelines.iter().filter(|_| is_committed).filter(is_missing).map(violation).collect()
    }

    fn needless_request(&self, timeline: &Timeline<'_, '_>) -> Option<Violation> {
        let asked = *timeline.asked.first()?;
        let device = timeline.connection.device;
        let is_alone = self.timelines.iter().all(|other| other.connection.device == device);
        let text = || format!("{device} got report_use, but it is the user's only device or does not report use");
        (is_alone || !timeline.reports_use).then(|| Violation::new("S1", asked, text()).on(timeline.connection.session))
    }

    fn is_calm(&self, from: u64, to: u64) -> bool {
        !self.facts.faults.disturbs_any_node((from, to), RECOVERY_US)
    }

    /// Returns whether the device may have been used in this period.
    fn may_be_used(&self, device: &str, from: u64, to: u64) -> bool {
        let mut uses = self.timelines.iter().filter(|timeline| timeline.connection.device == device).flat_map(|timeline| &timeline.uses);
        uses.any(|one| one.t >= from && one.reported <= to)
    }

    fn any_publish(&self, delivery: &Delivery<'a>, has_option: impl Fn(&Publish) -> bool) -> bool {
        self.facts.publishes(&self.facts.names[delivery.name]).any(|(_, publish)| has_option(publish))
    }

    /// Returns the delivery's entries up to the time `until`, with their positions.
    fn entries_of(&self, delivery: &Delivery<'a>, until: u64) -> impl Iterator<Item = (usize, &'a Entry)> {
        let entries = self.facts.entries;
        delivery.seen.iter().map(move |position| (*position, &entries[*position])).take_while(move |(_, entry)| entry.t <= until)
    }

    /// Returns the time and reason of the withdraw that ended the offer.
    fn withdraw_after(&self, offer: &Offer<'_, 'a>) -> Option<(u64, &'a str)> {
        let mut later = self.entries_of(offer.delivery, u64::MAX).filter(|(position, _)| *position > offer.position);
        later.find_map(|(_, entry)| match &entry.what {
            Event::Withdraw { session, reason, .. } if *session == offer.holder.connection.session => Some((entry.t, reason.as_str())),
            _ => None,
        })
    }

    /// Returns the time and device of the delivery's previous offer.
    fn previous_offer(&self, offer: &Offer<'_, 'a>) -> Option<(u64, &'a str)> {
        let earlier = self.entries_of(offer.delivery, offer.t).filter(|(position, _)| *position < offer.position);
        let offers = earlier.filter_map(|(_, entry)| match entry.what {
            Event::Offer { session, at, .. } if at <= offer.at => Some((entry.t, self.facts.connection(session)?.device)),
            _ => None,
        });
        offers.last()
    }

    /// Returns whether the holder has sent an ack, which may have settled or snoozed the delivery.
    fn is_acked_by(&self, offer: &Offer<'_, 'a>, until: u64) -> bool {
        let is_ack = |entry: &Entry| matches!(entry.what, Event::Ack { session, .. } if session == offer.holder.connection.session);
        self.entries_of(offer.delivery, until).any(|(_, entry)| is_ack(entry))
    }

    /// Returns whether the delivery's window is open until this time, and it has no limit on offers.
    fn may_be_offered_until(&self, offer: &Offer<'_, 'a>, until: u64) -> bool {
        let at = offer.at + (until + MARGIN_US - offer.t) / 1_000;
        let is_open = |entry: &Entry| matches!(entry.what, Event::Published { closes_at: Some(closes_at), .. } if closes_at > at);
        until <= self.facts.last
            && self.entries_of(offer.delivery, u64::MAX).any(|(_, entry)| is_open(entry))
            && !self.any_publish(offer.delivery, |publish| publish.max_offers > 0)
    }
}
