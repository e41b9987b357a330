//! Indexes erasures, and removes erased users from a history.
//!
//! An erasure closes the user's connections, resets the deliveries and makes the outcomes anonymous. Only G11 can be
//! checked for such a user.

use std::collections::{HashMap, HashSet, VecDeque};

use super::merged::FinalIds;
use crate::tools::history::order::{Moment, Order};
use crate::tools::history::record::{Entry, Event, Publish};
use crate::tools::history::violation::{call_of, session_of};

/// A request to erase a user.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Erasure<'a> {
    /// The ID in the request.
    pub id: &'a str,
    pub sent: Moment,
    /// `None` if the result is unknown.
    pub finished: Option<Moment>,
}

/// Returns the erasures of each user, by final ID.
pub(crate) fn erasures<'a>(entries: &'a [Entry], order: Order, ids: &FinalIds<'a>) -> HashMap<&'a str, Vec<Erasure<'a>>> {
    let mut by_user: HashMap<&str, Vec<Erasure<'_>>> = HashMap::new();
    // Pairing each response with the oldest open request never overstates what was erased.
    let mut open: HashMap<&str, VecDeque<usize>> = HashMap::new();
    for (position, entry) in entries.iter().enumerate() {
        match &entry.what {
            Event::Erase { user } => {
                let of_user = by_user.entry(ids.of(user)).or_default();
                open.entry(user).or_default().push_back(of_user.len());
                of_user.push(Erasure { id: user, sent: order.moment(entries, position), finished: None });
            }
            Event::Erased { user } => {
                if let Some(index) = open.get_mut(user.as_str()).and_then(VecDeque::pop_front) {
                    by_user.entry(ids.of(user)).or_default()[index].finished = Some(order.moment(entries, position));
                }
            }
            _ => {}
        }
    }
    by_user
}

/// Returns the history without the users who may have been erased, or `None` if there are no such users.
pub(crate) fn without_erased(entries: &[Entry]) -> Option<Vec<Entry>> {
    let ids = FinalIds::new(entries);
    let erasures = erasures(entries, Order::of(entries), &ids);
    if erasures.is_empty() {
        return None;
    }
    let is_erased = |user: &str| erasures.contains_key(ids.of(user));
    let (mut sessions, mut calls, mut engagements) = (HashSet::new(), HashSet::new(), HashSet::new());
    let mut was_connected = false;
    for Entry { what, .. } in entries {
        match what {
            Event::Hello { session, user, .. } if is_erased(user) => {
                sessions.insert(*session);
            }
            Event::Publish(Publish { call, user, .. }) | Event::TakeBack { call, user, .. } if is_erased(user) => {
                calls.insert(*call);
            }
            Event::Variant { campaign, user, .. } if is_erased(user) => {
                engagements.insert(campaign.as_str());
            }
            Event::Welcome { session, .. } => was_connected |= sessions.contains(session),
            _ => {}
        }
        engagements.extend(what.key().filter(|key| is_erased(&key.user)).map(|key| key.id.as_str()));
    }
    let is_affected = |what: &Event| match what {
        // Totals still count an erased user. A connected user receives a campaign even without an offer.
        Event::Counted { id, .. } => was_connected || engagements.contains(id.as_str()),
        Event::Experiment { campaign, .. } => engagements.contains(campaign.as_str()),
        Event::Track { user, .. } | Event::Tracked { user, .. } | Event::Variant { user, .. } => is_erased(user),
        Event::Job { user, .. } => is_erased(user),
        _ => {
            what.key().is_some_and(|key| is_erased(&key.user))
                || session_of(what).is_some_and(|session| sessions.contains(&session))
                || call_of(what).is_some_and(|call| calls.contains(&call))
        }
    };
    Some(entries.iter().filter(|entry| !is_affected(&entry.what)).cloned().collect())
}
