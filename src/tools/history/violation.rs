//! Violations, and the entries that explain them.

use std::collections::HashSet;
use std::fmt;

use serde::Serialize;

use super::record::{Entry, Event, Key, Session};

/// A violation of a guarantee or another rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Violation {
    /// A guarantee number such as `G1`, or a rule name.
    pub rule: &'static str,
    /// Microseconds since the start of the history.
    pub t: u64,
    /// The affected delivery, if any.
    pub key: Option<Key>,
    /// The affected connection, if any.
    pub session: Option<Session>,
    pub text: String,
}

impl Violation {
    #[must_use]
    pub fn new(rule: &'static str, t: u64, text: String) -> Violation {
        Violation { rule, t, key: None, session: None, text }
    }

    /// Sets the affected delivery.
    #[must_use]
    pub fn of(self, key: &Key) -> Violation {
        Violation { key: Some(key.clone()), ..self }
    }

    /// Sets the affected connection.
    #[must_use]
    pub fn on(self, session: Session) -> Violation {
        Violation { session: Some(session), ..self }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {:.3} s: {}", self.rule, self.t as f64 / 1e6, self.text)
    }
}

/// Returns the entries that are relevant to a violation: those of its key or connection, the related calls, the
/// lifecycle of each connection that saw the key, and all faults.
#[must_use]
pub fn about<'a>(entries: &'a [Entry], violation: &Violation) -> Vec<&'a Entry> {
    let Some(key) = &violation.key else {
        let is_relevant =
            |entry: &&Entry| is_fault(&entry.what) || (violation.session.is_some() && session_of(&entry.what) == violation.session);
        return entries.iter().filter(is_relevant).collect();
    };
    let names = |user: &str, id: &str| user == key.user && id == key.id;
    let is_of_key = |what: &Event| what.key().is_some_and(|other| names(&other.user, &other.id));
    let seen_by: HashSet<Session> =
        entries.iter().filter(|entry| is_of_key(&entry.what)).filter_map(|entry| session_of(&entry.what)).collect();
    let calls: HashSet<u64> = entries
        .iter()
        .filter_map(|entry| match &entry.what {
            Event::Publish(publish) if names(&publish.user, &publish.id) => Some(publish.call),
            Event::TakeBack { call, user, id } if names(user, id) => Some(*call),
            _ => None,
        })
        .collect();
    let is_of_connection = |what: &Event| match what {
        Event::Hello { session, .. }
        | Event::Welcome { session, .. }
        | Event::Visible { session, .. }
        | Event::End { session, .. }
        | Event::Link { session, .. }
        | Event::Tags { session, .. }
        | Event::Idle { session, .. }
        | Event::ReportUse { session }
        | Event::Used { session }
        | Event::Release { session }
        | Event::Ended { session, .. } => seen_by.contains(session),
        Event::Request { session, id, .. } | Event::Requested { session, id, .. } => *id == key.id && seen_by.contains(session),
        _ => false,
    };
    let is_of_campaign_or_user = |what: &Event| match what {
        Event::Campaign { id, .. }
        | Event::EndCampaign { id }
        | Event::DeleteCampaign { id }
        | Event::Archive { id }
        | Event::Archived { id }
        | Event::Counted { id, .. }
        | Event::Export { id }
        | Event::Exported { id } => *id == key.id,
        Event::Erase { user } | Event::Erased { user } => *user == key.user,
        Event::Job { user, id, .. } => names(user, id),
        Event::Unlisted { campaign, user } => names(user, campaign),
        Event::Survey { campaign }
        | Event::Trigger { campaign, .. }
        | Event::Audience { campaign, .. }
        | Event::Requestable { campaign, .. }
        | Event::Imported { campaign, .. } => *campaign == key.id,
        Event::Track { campaign, user, .. } | Event::Tracked { campaign, user, .. } | Event::Variant { campaign, user, .. } => {
            names(user, campaign)
        }
        _ => false,
    };
    let is_relevant = |entry: &&Entry| {
        let what = &entry.what;
        is_fault(what)
            || is_of_campaign_or_user(what)
            || is_of_key(what)
            || call_of(what).is_some_and(|call| calls.contains(&call))
            || is_of_connection(what)
    };
    entries.iter().filter(is_relevant).collect()
}

fn is_fault(what: &Event) -> bool {
    matches!(what, Event::Fault { .. } | Event::Run(_))
}

/// The connection that an entry belongs to.
#[must_use]
pub(crate) fn session_of(what: &Event) -> Option<Session> {
    match what {
        Event::Hello { session, .. }
        | Event::Welcome { session, .. }
        | Event::CaughtUp { session }
        | Event::Window { session, .. }
        | Event::Offer { session, .. }
        | Event::Withdraw { session, .. }
        | Event::Ack { session, .. }
        | Event::Confirm { session, .. }
        | Event::Error { session, .. }
        | Event::Request { session, .. }
        | Event::Requested { session, .. }
        | Event::Link { session, .. }
        | Event::Visible { session, .. }
        | Event::End { session, .. }
        | Event::Tags { session, .. }
        | Event::Idle { session, .. }
        | Event::ReportUse { session }
        | Event::Used { session }
        | Event::Release { session }
        | Event::Ended { session, .. } => Some(*session),
        _ => None,
    }
}

/// The call that an entry belongs to.
#[must_use]
pub(crate) fn call_of(what: &Event) -> Option<u64> {
    match what {
        Event::Publish(publish) => Some(publish.call),
        Event::Published { call, .. }
        | Event::Refused { call, .. }
        | Event::Unanswered { call, .. }
        | Event::GaveUp { call, .. }
        | Event::TakeBack { call, .. }
        | Event::Withdrawn { call, .. } => Some(*call),
        _ => None,
    }
}
