//! G5: a delivery is offered to a second device only after the first was sent a `withdraw`, closed its connection, or
//! lost its lease.
//!
//! The check depends on when the second offer was decided. If the clocks of clients and nodes agree, the offer's ledger
//! time is a close estimate of that. If clocks jumped or were apart, ledger time only orders offers and withdraws.
//! The offer then counts as decided when it was received, which excuses its time in flight.
//!
//! A lease is measured in ledger time, so a clock jump may end the lease of a *lost* connection early. For a live
//! connection on a node that cannot reach the owner, the lease is measured in real time regardless of clocks (G6).
//!
//! If the nodes' clocks are apart, ledger time also steps forward without a jump, whenever a later clock becomes the
//! median. A lost connection's lease may then end early by a small step, but must still be complete in ledger time.

use super::requests::has_requested;
use super::usage::reports_use;
use crate::tools::history::Violation;
use crate::tools::history::connection::Connection;
use crate::tools::history::facts::{Delivery, Facts};
use crate::tools::history::order::Highest;
use crate::tools::history::record::{Clocks, Entry, Event, Fault, Key, Leave, Run, Session, Targets};

/// Tolerance for wall clocks that are read with millisecond precision.
const ROUNDING_US: u64 = 2_000;

/// Maximum time in flight for a message or Close frame. It may be lost if the connection fails in that time.
const IN_FLIGHT_US: u64 = 500_000;

/// Maximum time for a broken link to recover and for the edge to report its connections again.
const RECOVERY_US: u64 = 1_000_000;

/// The largest forward step of ledger time that an owner accepts without restarting the leases.
const CLOCK_STEP_MAX_US: u64 = 500_000;

/// The lowest rate of ledger time, in percent of real time. It applies while ledger time is ahead of the clocks.
const LEDGER_RATE_MIN_PERCENT: u64 = 90;

/// An offer as the client received it.
#[derive(Clone, Copy, Debug)]
struct Offer {
    session: Session,
    t: u64,
    at: u64,
    position: usize,
}

/// Returns the violations and the total number of moves between devices.
#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> (Vec<Violation>, usize) {
    let (mut found, mut moves) = (Vec::new(), 0);
    for delivery in &facts.keys {
        if delivery.key.device.is_some() || facts.names[delivery.name].targets == Targets::All {
            continue;
        }
        let offers = offers(facts, delivery);
        let mut stamps = None;
        for pair in offers.windows(2) {
            let (Some(old), Some(new)) = (facts.connection(pair[0].session), facts.connection(pair[1].session)) else { continue };
            if old.device == new.device {
                continue;
            }
            moves += 1;
            let stamps = stamps.get_or_insert_with(|| stamps_of(facts, delivery));
            let handoff = Move { facts, stamps, key: delivery.key, old: pair[0], new: pair[1] };
            // The order of two offers in the same millisecond is unknown.
            let is_reversed = || pair[0].at == pair[1].at && Move { old: pair[1], new: pair[0], ..handoff }.was_free();
            if !handoff.was_free() && !is_reversed() {
                found.push(handoff.violation(old, new));
            }
        }
    }
    (found, moves)
}

/// Returns a delivery's offers in ledger time order.
fn offers(facts: &Facts<'_>, delivery: &Delivery<'_>) -> Vec<Offer> {
    let read = delivery.seen.iter().filter_map(|position| match &facts.entries[*position] {
        Entry { t, what: Event::Offer { session, at, .. }, .. } => Some(Offer { session: *session, t: *t, at: *at, position: *position }),
        _ => None,
    });
    let mut offers: Vec<Offer> = read.collect();
    offers.sort_by_key(|offer| offer.at);
    offers
}

/// Returns the highest ledger time observed for this delivery at each point in the history.
fn stamps_of(facts: &Facts<'_>, delivery: &Delivery<'_>) -> Highest {
    let mut stamps = Highest::default();
    for position in &delivery.seen {
        let Entry { t, what, .. } = &facts.entries[*position];
        if let Event::Offer { at, .. } | Event::Confirm { at, .. } | Event::Withdraw { at, .. } = what {
            stamps.push(*t, *at);
        }
    }
    stamps
}

/// A move of a delivery from one device to another.
#[derive(Clone, Copy)]
struct Move<'m, 'a> {
    facts: &'m Facts<'a>,
    stamps: &'m Highest,
    key: &'m Key,
    old: Offer,
    new: Offer,
}

impl Move<'_, '_> {
    fn violation(&self, holder: &Connection<'_>, second: &Connection<'_>) -> Violation {
        let (key, Offer { session, t, at, .. }) = (self.key, self.new);
        let text = format!(
            "{key} was offered to {} (session {session}) at ledger time {at}, while {} (session {} on {}) had held it since {}",
            second.device, holder.device, holder.session, holder.node, self.old.at
        );
        Violation::new("G5", t, text).of(key).on(session)
    }

    /// Returns whether the old holder had released the delivery before the new offer. A device may hold a delivery
    /// across several connections.
    fn was_free(&self) -> bool {
        let Some(holder) = self.facts.connection(self.old.session) else { return true };
        let all = self.facts.connections_of(holder.user, holder.device);
        for (index, connection_index) in all.iter().enumerate().skip(holder.index) {
            let connection = &self.facts.connections[*connection_index];
            let is_later = index > holder.index;
            if is_later && !self.before_new(connection.hello) {
                break;
            }
            // A device that reconnects without the key in `open` no longer shows it.
            if self.was_withdrawn(connection) || self.was_snoozed(connection) || (is_later && !connection.open.contains(self.key)) {
                return true;
            }
            // A reconnecting device holds the key again once it is welcomed. Until then, a released key is free.
            let welcomed = all[index + 1..].iter().find_map(|next| self.facts.connections[*next].welcome);
            let is_in_time = welcomed.is_none_or(|welcomed| self.decided_us() <= welcomed.saturating_add(IN_FLIGHT_US));
            if is_in_time && self.was_given_up(connection) {
                return true;
            }
        }
        false
    }

    fn clocks_agree(&self) -> bool {
        self.facts.run.clocks == Clocks::Agree && !self.facts.faults.has_jumps()
    }

    /// Returns the best estimate of when the new offer was decided.
    fn decided_us(&self) -> u64 {
        let by_ledger = self.new.at.saturating_sub(self.facts.run.wall_ms).saturating_mul(1_000);
        if self.clocks_agree() { by_ledger } else { self.new.t }
    }

    /// Returns the latest time at which the new offer and its withdraw were sent. Both wait for the decision's commit,
    /// which can take any time.
    fn sent_us(&self) -> u64 {
        self.decided_us().max(self.new.t)
    }

    fn before_new(&self, t: u64) -> bool {
        t <= self.decided_us().saturating_add(ROUNDING_US)
    }

    fn lease_over(&self, t: u64) -> bool {
        self.before_new(t.saturating_add(self.facts.run.lease_ms.saturating_mul(1_000)))
    }

    /// Like `lease_over`, but for a lost connection, whose lease is measured only in ledger time.
    fn lost_lease_over(&self, connection: &Connection<'_>, lost: u64) -> bool {
        // A connection that began during a partition may have been on its lease already, waiting to re-attach.
        let t = if self.facts.faults.is_silenced(connection.node, connection.hello) { connection.hello } else { lost };
        let order = crate::tools::history::order::Order::of(&[]);
        let ledger = self.stamps.before(order, t).unwrap_or(self.old.at);
        let has_leapt =
            !self.clocks_agree() && self.facts.faults.has_jumps() && self.new.at >= ledger.saturating_add(self.facts.run.lease_ms);
        has_leapt || self.lease_over(t) || self.lease_over_by_clock_step(t)
    }

    /// Returns whether a lease that began at `t` is over in ledger time, and lacks at most one clock step in real time.
    fn lease_over_by_clock_step(&self, t: u64) -> bool {
        let Run { clocks, lease_ms, .. } = self.facts.run;
        let real_end = t.saturating_add(lease_ms.saturating_mul(1_000));
        clocks == Clocks::Apart
            && self.before_new(real_end.saturating_sub(CLOCK_STEP_MAX_US))
            && self.earliest_ledger_time(t).is_some_and(|start| start.saturating_add(lease_ms) <= self.new.at)
    }

    /// Returns a lower bound of the user's ledger time at `t`, from the last offer or confirm that was received by then.
    fn earliest_ledger_time(&self, t: u64) -> Option<u64> {
        let count = self.facts.entries.partition_point(|entry| entry.t <= t);
        self.facts.entries[..count].iter().rev().find_map(|entry| match &entry.what {
            Event::Offer { key, at, .. } | Event::Confirm { key, at, .. } if key.user == self.key.user => {
                let passed_ms = t.saturating_sub(entry.t) / 1_000;
                Some(at.saturating_add(passed_ms * LEDGER_RATE_MIN_PERCENT / 100))
            }
            _ => None,
        })
    }

    fn in_flight(&self, t: u64) -> bool {
        t <= self.sent_us().saturating_add(IN_FLIGHT_US)
    }

    fn was_withdrawn(&self, connection: &Connection<'_>) -> bool {
        let times = connection.withdraws.get(self.key).into_iter().flatten();
        let in_between = |at: u64| self.old.at <= at && at <= self.new.at;
        // An edge that withdraws on lease expiry only estimates ledger time, so it is enough that the withdraw was
        // received before the offer. The move may have been decided earlier, in which case the owner's withdraw found
        // the delivery already off the screen.
        times.clone().any(|(t, at)| in_between(*at) || (*t >= self.old.t && (self.before_new(*t) || *t <= self.new.t)))
    }

    /// Returns whether the holder snoozed the delivery. That releases it on commit, even if no confirm arrives.
    fn was_snoozed(&self, connection: &Connection<'_>) -> bool {
        let times = connection.dismisses.get(self.key).into_iter().flatten();
        times.into_iter().any(|t| *t >= self.old.t && self.before_new(*t))
    }

    fn was_given_up(&self, connection: &Connection<'_>) -> bool {
        let by_client = connection.end.is_some_and(|(t, leave)| match leave {
            // A close between the decision and the receipt of the offer also counts, as the withdraw was in flight.
            Leave::Closed => self.before_new(t) || t <= self.new.t,
            Leave::Lost => self.lost_lease_over(connection, t),
        });
        let by_server =
            connection.ended.is_some_and(|(t, code)| if code.is_some() { self.in_flight(t) } else { self.lost_lease_over(connection, t) });
        // A request or a use moves a delivery without waiting, so the holder can close before its withdraw arrives.
        let closed_in_flight = connection.end.is_some_and(|(t, leave)| matches!(leave, Leave::Closed) && self.in_flight(t));
        by_client
            || by_server
            || closed_in_flight && self.may_leave_visible(connection)
            || self.was_free_by_fault(connection)
            || self.is_unseen(connection)
    }

    /// Returns whether the holder's node has been unreachable for a lease, or was asked to disconnect its clients.
    fn was_free_by_fault(&self, connection: &Connection<'_>) -> bool {
        let over = connection.over().unwrap_or(u64::MAX);
        let of_node = self.facts.faults.since(connection.node, connection.hello).take_while(|recorded| recorded.t <= over);
        let is_missed = |t: u64| self.lease_over(self.missed_since(connection, t));
        let frees = |kind: Fault, t: u64| (kind.silences() && is_missed(t)) || (kind.sends_away() && self.before_new(t));
        of_node.into_iter().any(|recorded| frees(recorded.kind, recorded.t))
    }

    /// Returns the earliest time at which the owner may have lost contact with a node that became unreachable at
    /// `silent`. With unreliable links, the lease may have started earlier, but not before the node received the offer.
    fn missed_since(&self, connection: &Connection<'_>, silent: u64) -> u64 {
        let last_contact = self.old.t.saturating_sub(IN_FLIGHT_US).max(connection.hello);
        self.facts.faults.shaky().since(silent, RECOVERY_US).map_or(silent, |broken| broken.max(last_contact).min(silent))
    }

    /// Returns whether a withdraw may have been sent but lost because the connection failed.
    fn is_unseen(&self, connection: &Connection<'_>) -> bool {
        // If only the receive time of the new offer is known, the withdraw was in flight before then.
        let earliest = if self.clocks_agree() { self.decided_us() } else { self.decided_us().saturating_sub(IN_FLIGHT_US) };
        let went_dead = |t: u64| t.saturating_add(1_000) > earliest && self.in_flight(t);
        let lost = match (connection.end, connection.ended) {
            (Some((t, Leave::Lost)), _) | (None, Some((t, None))) => Some(t),
            _ => None,
        };
        let silenced =
            self.facts.faults.since(connection.node, earliest.saturating_sub(1_000)).take_while(|recorded| self.in_flight(recorded.t));
        let node_died = silenced.into_iter().any(|recorded| recorded.kind.silences() && went_dead(recorded.t));
        let is_hidden = connection.hidden.is_some_and(|t| self.before_new(t) && connection.over().is_none_or(|over| t <= over));
        let was_dead = lost.is_some_and(|t| self.in_flight(t)) || (connection.over().is_some() && self.was_silent(connection));
        lost.is_some_and(went_dead)
            || node_died
            || (is_hidden || self.may_leave_visible(connection)) && (was_dead || self.may_have_lost_withdraw())
    }

    /// Returns whether the ledger may take the delivery from this holder while it is visible. If the delivery had moved
    /// there, any use of another device may do that (S1).
    fn may_leave_visible(&self, connection: &Connection<'_>) -> bool {
        let is_earlier_offer = |position: &usize| {
            *position != self.old.position && matches!(self.facts.entries[*position].what, Event::Offer { at, .. } if at <= self.old.at)
        };
        let may_have_moved = || {
            matches!(self.facts.entries[self.old.position].what, Event::Offer { offer: 2.., .. })
                || self.facts.delivery(self.key).is_some_and(|delivery| delivery.seen.iter().any(is_earlier_offer))
        };
        self.is_requested() || reports_use(self.facts, connection) && may_have_moved()
    }

    /// Returns whether the second device has requested the delivery, which takes it from a visible holder too.
    fn is_requested(&self) -> bool {
        self.facts.connection(self.new.session).is_some_and(|second| has_requested(self.facts, second, &self.key.id, self.new.position))
    }

    /// Returns whether a broken link between nodes may have lost the holder's withdraw. The withdraw then arrives
    /// when the link recovers, at the latest when the lease expires.
    fn may_have_lost_withdraw(&self) -> bool {
        let lease_us = self.facts.run.lease_ms.saturating_mul(1_000);
        self.facts.faults.of_links().meets(self.old.t, self.new.t, lease_us)
    }

    /// Returns whether the holder's node had a fault at the time of the new offer.
    fn was_silent(&self, connection: &Connection<'_>) -> bool {
        self.facts.faults.disturbs(connection.node, (self.new.t, self.new.t), IN_FLIGHT_US)
    }
}
