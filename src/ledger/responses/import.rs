//! Derives responses from outcomes. Before rule version 7, the outcome log was the only place that held answers.

use std::collections::{BTreeMap, BTreeSet};

use super::{Cause, Response, ResponseKey, ResponseRecord};
use crate::ledger::model::{EngagementId, LedgerTime, State, UserId, WindowId};
use crate::ledger::outcomes::log::OutcomeLog;
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind, Reason};

/// A shard's outcomes and campaigns at the time of the upgrade. Cheap to create; the store pays for the scan.
#[derive(Clone, Debug)]
pub struct Import {
    pub(crate) outcomes: OutcomeLog,
    pub(crate) campaigns: BTreeMap<EngagementId, Collector>,
    /// The open deliveries of the users who have begun to answer.
    pub(crate) open: BTreeSet<(UserId, WindowId)>,
}

impl Import {
    /// Returns the updates to store, oldest first.
    pub fn responses(&self) -> impl Iterator<Item = (Response, Cause)> + '_ {
        let updates = || self.outcomes.iter().filter_map(|outcome| self.response_of(outcome));
        // A delivery that is neither settled nor open was moved by a merge. Its response is stored under the new ID.
        let mut moved = BTreeSet::new();
        for (Response { key, record }, _) in updates() {
            if record.state.is_settled() {
                moved.remove(&key);
            } else if !self.open.contains(&(key.user.clone(), key.window)) {
                moved.insert(key);
            }
        }
        updates().filter(move |(response, _)| !moved.contains(&response.key))
    }

    fn response_of(&self, outcome: Outcome) -> Option<(Response, Cause)> {
        let Outcome { at, what, user, id, window, step, reason, data, is_anonymous, .. } = outcome;
        // An earlier campaign may have used the same ID.
        let campaign = self.campaigns.get(&id).filter(|campaign| at >= campaign.created_at && !is_anonymous)?;
        let (state, cause) = match what {
            OutcomeKind::Step => (State::InProgress, Cause::User),
            OutcomeKind::Completed => (State::Completed, Cause::User),
            OutcomeKind::Dismissed => (State::Dismissed, Cause::User),
            OutcomeKind::Expired => (State::Expired, Cause::Server),
            OutcomeKind::Withdrawn => (State::Withdrawn, Cause::Server),
            OutcomeKind::Dropped => (State::Dropped, Cause::Server),
            _ => return None,
        };
        let (revision, is_superseded) = (campaign.only_revision, reason == Some(Reason::Merged));
        let record = ResponseRecord {
            state,
            step,
            data,
            attributes: None,
            revision,
            started_at: at,
            at,
            changed_at: at,
            is_superseded,
            is_late: false,
            variant: None,
            sequence: 0,
        };
        let key = ResponseKey { campaign: campaign.campaign_number, user, window: window? };
        campaign.stores(&record).then_some((Response { key, record }, cause))
    }
}

/// The facts about a campaign that decide what is stored for it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Collector {
    pub campaign_number: u64,
    pub created_at: LedgerTime,
    pub asks_for_responses: bool,
    /// The revision that every user saw, or 0 if the engagement was edited.
    pub only_revision: u64,
}

impl Collector {
    /// Returns whether a record is stored. Progress without data is stored only if the campaign asks for responses, so
    /// that banners and tours do not fill the store.
    pub(crate) fn stores(&self, record: &ResponseRecord) -> bool {
        let has_progress = record.step > 0 || record.state.is_done();
        record.data.is_some() || has_progress && self.asks_for_responses
    }
}
