//! Frees what withdrawn campaigns leave behind in each user's state.
//!
//! | The campaign is | The scan frees |
//! |---|---|
//! | Ended | Event counts, listings, and records of deliveries that were never offered |
//! | Archived or deleted | Also all other records, assignments, imports, event values and remembered results |
//! | Removed | Also the moves of its responses, which could be deleted until then |
//!
//! The sweep skips cold users, who own most of this data. A separate, slower scan therefore visits all users after a
//! campaign is withdrawn, and after the responses' retention changes. In a nearly full ledger, it also evicts late
//! records.

use serde::{Deserialize, Serialize};

use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::capacity::Capacity;
use crate::ledger::features::participation::Participation;
use crate::ledger::features::{deliveries, event_values};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::{Effect, LedgerTime, Millis, UserId, Version};
use crate::ledger::user::{Context, Settled, User};

/// The wait before a scan. Acks that are in flight are still confirmed, and several deletions share one scan.
const START_DELAY: Millis = Millis(10_000);
/// The wait under the rule versions that leave open deliveries to the sweep.
const SWEEP_FIRST_DELAY: Millis = Millis(60_000);
/// The interval between steps. With the limits below, a shard frees up to 1,280 users per second.
const STEP_INTERVAL: Millis = Millis(100);
/// Maximum number of users and records that one step examines.
const EXAMINED_MAX: usize = 1_024;
/// Maximum number of users that one step changes.
const CHANGED_MAX: usize = 128;

/// The progress of a scan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cleanup {
    /// The last user that the scan examined.
    after: Option<UserId>,
    /// Whether another campaign was withdrawn during the scan, so that it must run again.
    is_repeated: bool,
    pub next_at: LedgerTime,
}

impl Ledger {
    /// Schedules a scan, or a repeat of the running one.
    pub(crate) fn schedule_cleanup(&mut self) {
        let version = self.settings.version;
        let next_at = self.now.plus(if version.frees_campaign_records() { START_DELAY } else { SWEEP_FIRST_DELAY });
        match &mut self.cleanup {
            _ if !version.limits_targeting_data() => {}
            Some(cleanup) if cleanup.after.is_none() && version.frees_campaign_records() => cleanup.next_at = cleanup.next_at.min(next_at),
            Some(cleanup) => cleanup.is_repeated = cleanup.after.is_some(),
            None => self.cleanup = Some(Cleanup { after: None, is_repeated: false, next_at }),
        }
    }

    /// Returns whether a scan is scheduled or running.
    pub(crate) fn is_cleaning_up(&self) -> bool {
        self.cleanup.is_some()
    }

    /// Runs the next step of the scan, if it is due.
    pub(crate) fn clean_up(&mut self, effects: &mut Vec<Effect>) {
        let Some(cleanup) = self.cleanup.take_if(|cleanup| cleanup.next_at <= self.now) else { return };
        let (mut found, mut examined, mut after) = (Vec::new(), 0, None);
        let evicts = self.evicts_late_records();
        for stored in self.users.iter_after(cleanup.after.as_ref()) {
            let user = stored.user(self.settings.window_carry);
            examined += 1 + user.settled.len() + user.late_records.len() + user.listings_count();
            if has_leftovers(&user, &self.campaigns, self.settings.version) || evicts && !user.late_records.is_empty() {
                found.push(stored.id().clone());
            }
            if found.len() >= CHANGED_MAX || examined >= EXAMINED_MAX {
                after = Some(stored.id().clone());
                break;
            }
        }
        // Users whose deliveries or event counts did not fit are evaluated again.
        if !found.is_empty() && self.capacity() >= Capacity::DeliveriesOnly && self.settings.version.frees_campaign_records() {
            self.campaigns.start_sweep();
        }
        for id in &found {
            self.load(id);
            let evicts = self.evicts_late_records();
            let evicted_count = self.with_user(id, effects, |user, context| {
                free_leftovers(user, context);
                if evicts { user.late_records.evict() } else { 0 }
            });
            self.storage_effects.evicted_late_records += evicted_count.unwrap_or(0) as u64;
            self.users.mark_packable(id);
        }
        if after.is_some() {
            self.cleanup = Some(Cleanup { after, next_at: self.now.plus(STEP_INTERVAL), ..cleanup });
        } else if cleanup.is_repeated {
            self.schedule_cleanup();
        }
    }
}

fn has_leftovers(user: &User, campaigns: &Campaigns, version: Version) -> bool {
    let mut counts = user.targeting().into_iter().flat_map(|targeting| &targeting.progress);
    let mut listings = user.profile.iter().flat_map(|profile| &profile.listed);
    let mut open = user.buffer.iter().filter_map(|delivery| delivery.content.campaign());
    counts.any(|progress| campaigns.is_gone(&progress.campaign, progress.campaign_number))
        || listings.any(|listing| campaigns.is_gone(&listing.id, listing.campaign_number))
        || user.participations.iter().any(|own| own.has_leftovers(campaigns))
        || event_values::is_outdated(user, campaigns, version)
        || user.settled.iter().any(|record| is_leftover(&record, campaigns, version))
        || user.late_records.of_campaigns().any(|(_, number)| campaigns.frees_user_state(number))
        || version.frees_campaign_records() && open.any(|number| campaigns.frees_user_state(number))
}

/// Frees the user's leftovers.
pub(crate) fn free_leftovers(user: &mut User, context: &mut Context<'_>) {
    let version = context.settings.version;
    if version.frees_campaign_records() {
        // A merge may just have brought an open delivery.
        deliveries::apply_campaign_changes(user, context);
    }
    if let Some(profile) = &mut user.profile {
        profile.listed.retain(|listing| !context.campaigns.is_gone(&listing.id, listing.campaign_number));
        if let Some(targeting) = &mut profile.targeting {
            targeting.progress.retain(|progress| !context.campaigns.is_gone(&progress.campaign, progress.campaign_number));
        }
    }
    user.participations = user.participations.iter().filter_map(|own| own.without_leftovers(context.campaigns)).collect();
    let freed: Vec<_> = user.late_records.of_campaigns().filter(|(_, number)| context.campaigns.frees_user_state(*number)).collect();
    for (key, _) in freed {
        user.late_records.remove(&key.id, Some(key.window));
    }
    let records: Vec<Settled> = user.settled.iter().filter(|record| is_leftover(record, context.campaigns, version)).collect();
    for record in &records {
        user.remove_record(context, record);
        if version.frees_campaign_records() {
            user.drop_unused_aliases(&record.id);
        }
    }
}

impl Participation {
    pub(crate) fn has_leftovers(&self, campaigns: &Campaigns) -> bool {
        campaigns.frees_user_state(self.campaign_number) && self.clone().without_leftovers(campaigns).as_ref() != Some(self)
    }

    fn without_leftovers(self, campaigns: &Campaigns) -> Option<Participation> {
        if !campaigns.frees_user_state(self.campaign_number) {
            return Some(self);
        }
        let keeps_moves = !self.moves.is_empty() && !campaigns.is_removed(self.campaign_number);
        keeps_moves.then(|| Participation { moves: self.moves, ..Participation::new(self.campaign_number) })
    }
}

/// An ended campaign keeps the records of offered deliveries, which confirm late acks and serve follow-ups.
fn is_leftover(record: &Settled, campaigns: &Campaigns, version: Version) -> bool {
    record.campaign_delivery.is_some_and(|past| {
        let is_unused = !past.was_offered && !past.was_seen || mutant!(EndedCampaignFreed);
        is_unused && campaigns.is_gone(&record.id, past.campaign_number)
            || version.frees_campaign_records() && campaigns.frees_user_state(past.campaign_number)
    })
}
