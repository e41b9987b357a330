//! Decides for how long a settled delivery keeps its campaign from the user, and when campaigns are evaluated again.

use super::cap;
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::model::{EngagementId, LedgerTime, State, Version};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::state::settled::{CampaignDelivery, Standing, Times};
use crate::ledger::user::state::settled_records::SettledRecords;
use crate::ledger::user::{Context, Delivery, Settled, User};

pub(crate) fn schedule_repeat(user: &mut User, record: &Settled, at: LedgerTime) {
    if record.campaign_delivery.is_some() && !record.times.is_forever() && record.times.closes_at > at {
        user.evaluate_campaigns_at(record.times.closes_at);
    }
}

/// Re-evaluates campaigns once `next_repeat_at` has passed.
pub(crate) fn process_due_repeats(user: &mut User, at: LedgerTime) {
    if user.next_repeat_at == LedgerTime(0) || user.next_repeat_at > at {
        return;
    }
    user.evaluated_change.invalidate();
    user.next_repeat_at = LedgerTime(0);
    let records: Vec<Settled> = user.settled.iter().filter(|record| record.campaign_delivery.is_some()).collect();
    records.iter().for_each(|record| schedule_repeat(user, record, at));
}

/// Makes the user due when the cap lets a delivery through, or when a message that a device holds ends.
pub(crate) fn schedule_campaign_timers(user: &mut User, context: &Context<'_>) {
    let due = |delivery: &Delivery| {
        let capped_until = cap::wait(user, context.campaigns, delivery, context.at, context.settings.version).and_then(|wait| wait.until);
        let ends_at = || context.campaigns.message_ends_at(&delivery.content, context.settings.version);
        capped_until.or_else(|| delivery.is_seen().then(ends_at).flatten())
    };
    if let Some(at) = user.buffer.iter().filter_map(due).filter(|at| *at > context.at).min() {
        user.evaluate_campaigns_at(at);
    }
}

/// Returns extended copies of the expiring records that must be kept because their campaign's window was
/// lengthened.
pub(crate) fn extended_records(settled: &SettledRecords, context: &Context<'_>) -> Vec<Settled> {
    let counts_until = |record: &Settled| context.campaigns.counts_until(record, context.settings.version);
    let counts = |record: &Settled| {
        record.is_of_campaign
            && record.times.forget_at(context.settings.window_carry) <= context.at
            && record.campaign_delivery.is_none_or(|past| past.was_seen)
            && counts_until(record) > context.at
            && context.campaigns.is_blocked_by(&record.id, record)
    };
    let extend = |record: Settled| Settled { times: Times { closes_at: counts_until(&record), ..record.times }, ..record };
    settled.iter().filter(counts).map(extend).collect()
}

impl Campaigns {
    /// Returns until when a seen delivery blocks its campaign, using the campaign's current window length.
    pub(crate) fn counts_until(&self, record: &Settled, version: Version) -> LedgerTime {
        let starts_at = if version.repeats_from_answer(record.state) { record.times.settled_at } else { record.window.opened_at() };
        let content = self.by_id.get(&record.id).filter(|stored| !stored.snapshot.campaign.is_withdrawn()).map(|stored| &stored.content);
        match content {
            Some(content) if content.is_forever() => LedgerTime(u64::MAX),
            Some(content) => {
                let snooze = content.snooze().filter(|_| record.state == State::Expired && version.snooze_delays_next_round());
                let snoozed_until = snooze.map(|snooze| record.times.closes_at.min(record.times.settled_at.plus(snooze)));
                content.window().map_or(record.times.closes_at, |window| starts_at.plus(window)).max(snoozed_until.unwrap_or_default())
            }
            None => record.times.closes_at,
        }
    }

    /// Returns whether a record counts against the current campaign and round with this ID.
    pub(crate) fn is_blocked_by(&self, id: &EngagementId, record: &Settled) -> bool {
        if let (Some(past), Some(stored)) = (&record.campaign_delivery, self.by_id.get(id)) {
            let campaign = &stored.snapshot.campaign;
            let is_current_round = past.campaign_number == campaign.number && past.round >= campaign.round;
            return record.standing() == Standing::Current && (is_current_round || mutant!(FormerTurnCounts));
        }
        let round_boundary = self.by_id.get(id).map(|stored| stored.snapshot.round_boundary).unwrap_or_default();
        // Window IDs of different shards are not comparable. In a merge, the source shard therefore voids the records
        // that no longer count.
        !record.is_of_campaign || record.standing() == Standing::Current && record.window > round_boundary
    }

    /// Returns whether a delivery expired unseen before the user's turn: before the campaign's current start time,
    /// at an end time that has since been postponed, or after a trigger. A provisional withdrawal counts too.
    pub(crate) fn expired_prematurely(&self, id: &EngagementId, record: &Settled) -> bool {
        let starts_at = self.by_id.get(id).and_then(|stored| stored.snapshot.campaign.spec().starts_at);
        let is_early = starts_at.is_some_and(|starts_at| record.times.settled_at < starts_at);
        let was_premature = match record.campaign_delivery {
            Some(past) => !past.was_seen && (is_early || past.is_cut_off),
            // Without a `campaign_delivery`, the record does not store whether the delivery was seen.
            None => is_early,
        };
        (record.state == State::Expired || record.is_withdrawn_provisionally()) && was_premature
    }
}

impl Settled {
    /// Returns whether a message that the user has seen and not answered expired with an end that has since moved, or
    /// before the campaign's current start. The user then gets it again, in a round of their own.
    fn is_interrupted_message(&self, campaigns: &Campaigns, version: Version) -> bool {
        if self.state != State::Expired || self.has_answers() || !version.follows_schedule_edits() {
            return false;
        }
        let Some(stored) = campaigns.by_id.get(&self.id).filter(|stored| stored.is_message()) else { return false };
        let is_early = stored.snapshot.campaign.spec().starts_at.is_some_and(|starts_at| self.times.settled_at < starts_at);
        self.campaign_delivery.is_some() && (is_early || self.reason == Some(Reason::CampaignEnded))
    }

    /// Returns whether the record keeps the campaign with its ID from being delivered again.
    pub(super) fn blocks_campaign(&self, campaigns: &Campaigns, at: LedgerTime, version: Version) -> bool {
        // A delivery that expired unseen before a postponed start does not count.
        let is_void = || campaigns.expired_prematurely(&self.id, self) || self.is_interrupted_message(campaigns, version);
        // A campaign delivery has its own window, so no carry applies.
        let until = |past: CampaignDelivery| if past.was_seen { campaigns.counts_until(self, version) } else { self.times.closes_at };
        let is_over = || self.campaign_delivery.is_some_and(|past| until(past) <= at);
        campaigns.is_blocked_by(&self.id, self) && !is_void() && !is_over() && !mutant!(CampaignAsksAgain)
    }
}
