//! Finds what the ledger still knows about a user's past, for explanations.
//!
//! The ledger stores neither the end of a connection nor a complete history. Each function therefore reports only what
//! the remaining deliveries and records prove.

use crate::ledger::campaign::Campaign;
use crate::ledger::model::{LedgerTime, State};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::{Settled, User};

/// How far a user got with a campaign. A later variant outranks an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Milestone {
    Offered,
    Seen,
    /// The result was reset or deleted.
    Undone,
    Dismissed(LedgerTime),
    Completed(LedgerTime),
}

impl Milestone {
    /// Returns the furthest milestone in any round, or `None` if no offer is recorded.
    pub(super) fn furthest(user: &User, campaign: &Campaign) -> Option<Milestone> {
        let open = user.buffer.of(campaign.id()).filter(|delivery| !delivery.is_test && delivery.offers > 0);
        let open = open.map(|delivery| if delivery.is_seen() { Milestone::Seen } else { Milestone::Offered });
        let settled = user.settled.of(campaign.id()).filter_map(|record| Milestone::of_record(&record, campaign));
        let remembered = user.participations.get(campaign.number).result.and_then(|result| Milestone::finished(result.state, result.at));
        open.chain(settled).chain(remembered).max()
    }

    fn of_record(record: &Settled, campaign: &Campaign) -> Option<Milestone> {
        let finished = Milestone::finished(record.state, record.times.settled_at);
        // Records of the oldest rules do not store whether the delivery was seen.
        let Some(past) = record.campaign_delivery else { return finished.filter(|_| record.is_of_campaign) };
        if past.campaign_number != campaign.number {
            return None;
        }
        if record.state == State::Withdrawn && past.was_seen && matches!(record.reason, Some(Reason::Reset | Reason::ResponseDeleted)) {
            return Some(Milestone::Undone);
        }
        finished.or(past.was_seen.then_some(Milestone::Seen)).or(past.was_offered.then_some(Milestone::Offered))
    }

    fn finished(state: State, at: LedgerTime) -> Option<Milestone> {
        match state {
            State::Completed => Some(Milestone::Completed(at)),
            State::Dismissed => Some(Milestone::Dismissed(at)),
            _ => None,
        }
    }
}

/// Returns the latest time at or after which the user is known to have been connected.
pub(super) fn connected_since(user: &User) -> Option<LedgerTime> {
    let devices = user.devices.iter().map(|device| device.connected_at.max(device.usage.used_at));
    let offered = user.buffer.iter().filter(|delivery| delivery.offers > 0).map(|delivery| delivery.published_at);
    let finished = user.settled.iter().filter(|record| record.state.is_done()).map(|record| record.times.settled_at);
    // Only a connection or a publish opens a session window.
    let window = user.window.filter(|_| user.last_sequence == 0).map(|window| window.opened_at);
    devices.chain(offered).chain(finished).chain(window).max()
}
