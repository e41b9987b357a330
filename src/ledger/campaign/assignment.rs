//! Assigns each user one variant (G13), and decides when the user converts.
//!
//! Invariant: a campaign's counters, summed over all shards, equal its stored assignments.

use serde::{Deserialize, Serialize};

use super::Campaign;
use super::experiment::Arm;
use super::participation::Participation;
use crate::ledger::merge::{Moved, is_blocking, is_done};
use crate::ledger::model::ids::WindowId;
use crate::ledger::model::reply::TrackReply;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::targeting::trigger::Track;
use crate::ledger::user::context::Context;
use crate::ledger::user::state::User;

/// A user's membership in an experiment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Assignment {
    /// `None` if the campaign has only a goal.
    pub arm: Option<Arm>,
    pub at: LedgerTime,
    pub is_shown: bool,
    pub is_converted: bool,
}

/// A user's open delivery of a campaign, or else the record that blocks the next one.
#[derive(Clone, Copy)]
struct CurrentDelivery {
    arm: Option<Arm>,
    window: WindowId,
    is_seen: bool,
    /// When the user completed or dismissed it.
    done_at: Option<LedgerTime>,
}

impl User {
    fn assignment(&self, number: u64) -> Option<Assignment> {
        self.participations.get(number).assignment
    }

    /// Stores an assignment, and replaces the previous one in the counters.
    fn set_assignment(&mut self, context: &mut Context<'_>, number: u64, assignment: Assignment) {
        context.campaigns.count_assignment(number, assignment, 1, context.at);
        self.participations.update(number, |own| {
            if let Some(before) = own.assignment.replace(assignment) {
                context.campaigns.count_assignment(number, before, -1, context.at);
            }
        });
    }

    /// Returns the user's arm, and assigns one first if necessary.
    pub(super) fn assign(&mut self, context: &mut Context<'_>, campaign: &Campaign) -> Option<Arm> {
        // An arm disappears only if the first assignment raced with an edit of the variants.
        let has_arm = |own: &Assignment| campaign.variant(own.arm).is_some() || campaign.delivers_to(own.arm);
        if let Some(own) = self.assignment(campaign.number).filter(has_arm) {
            return own.arm;
        }
        let arm = campaign.choose_arm(context.user);
        self.set_assignment(context, campaign.number, Assignment { arm, at: context.at, is_shown: false, is_converted: false });
        arm
    }

    pub(super) fn is_in_control(&self, campaign: &Campaign) -> bool {
        let variant = || campaign.variant(self.assignment(campaign.number)?.arm);
        campaign.is_experiment() && variant().is_some_and(|variant| variant.is_control)
    }

    /// Counts the user as shown, once. During a merge, a delivery can arrive before the assignment of its arm.
    pub(crate) fn count_shown(&mut self, context: &mut Context<'_>, campaign: Option<u64>, arm: Option<Arm>) {
        if let Some(number) = campaign
            && let Some(own) = self.assignment(number).filter(|own| own.arm == arm && !own.is_shown)
        {
            self.set_assignment(context, number, Assignment { is_shown: true, ..own });
        }
    }

    /// Converts the user for each goal that the event matches in time. This needs no memory and is idempotent.
    pub(crate) fn convert(&mut self, context: &mut Context<'_>, track: &Track) -> TrackReply {
        for Participation { campaign_number: number, assignment, .. } in Vec::from_iter(self.participations.iter()) {
            let goal = context.campaigns.by_number(number).and_then(|campaign| campaign.active_goal(context.at));
            let Some((own, goal)) = assignment.zip(goal.filter(|goal| goal.event == track.event)) else { continue };
            // After a merge, the assignment may be stamped by a clock that was ahead.
            let now = context.at.max(own.at);
            let is_in_time = (own.at..=own.at.plus(goal.within)).contains(&track.occurred_at.map_or(now, |at| at.min(now)));
            if own.is_converted && mutant!(ConvertsTwice) {
                context.campaigns.count_assignment(number, own, 1, context.at);
                context.campaigns.count_assignment(number, Assignment { is_converted: false, ..own }, -1, context.at);
            } else if is_in_time && !own.is_converted {
                match track.matches(&goal.to_trigger()) {
                    Some(true) => self.set_assignment(context, number, Assignment { is_converted: true, ..own }),
                    Some(false) => {}
                    None => return TrackReply::Stale,
                }
            }
        }
        TrackReply::Done
    }

    /// Subtracts an erased user from the counters.
    pub(crate) fn leave_experiments(&mut self, context: &mut Context<'_>) {
        std::mem::take(&mut self.participations).iter().for_each(|own| own.subtract(context));
    }

    fn current_delivery(&self, context: &Context<'_>, number: u64) -> Option<CurrentDelivery> {
        let id = context.campaigns.by_number(number)?.id();
        if let Some(open) = self.replay.of(id).find(|open| open.content.campaign() == Some(number)) {
            return Some(CurrentDelivery { arm: open.arm, window: open.window, is_seen: open.is_seen(), done_at: None });
        }
        let record = self.settled.of(id).filter(|record| is_blocking(context, record)).last()?;
        let done_at = is_done(record.state).then_some(record.times.settled_at);
        Some(CurrentDelivery { arm: record.arm, window: record.window, is_seen: record.campaign_delivery?.was_seen, done_at })
    }

    /// Returns the participations as items of a merge, which must follow the deliveries and records.
    pub(crate) fn moved_participations(&self, context: &Context<'_>) -> Vec<Moved> {
        let moved = |participation: Participation| Moved::Participation {
            window: self.current_delivery(context, participation.campaign_number).map(|current| current.window),
            participation,
        };
        self.participations.iter().map(moved).collect()
    }

    /// Takes over a participation of a merged ID, whose delivery had this window. The surviving delivery's assignment
    /// stays, or else the earlier one.
    pub(crate) fn receive_participation(&mut self, context: &mut Context<'_>, mut other: Participation, window: Option<WindowId>) {
        let number = other.campaign_number;
        let survivor = self.current_delivery(context, number);
        self.participations.update(number, |own| {
            let takes_other = match (own.assignment.zip(other.assignment), survivor) {
                (None, _) => own.assignment.is_none(),
                (Some((own, other)), Some(survivor)) if own.arm != other.arm => survivor.arm == other.arm,
                (Some(_), Some(survivor)) => Some(survivor.window) == window,
                (Some((own, other)), None) => other.at < own.at,
            };
            if takes_other {
                std::mem::swap(&mut own.assignment, &mut other.assignment);
            }
            // Remembered answers stay with the surviving record.
            let done_at = survivor.and_then(|survivor| survivor.done_at);
            let results = [other.result.take(), own.result.take()];
            own.merge_results(results.into_iter().flatten().filter(|result| done_at.is_none_or(|at| result.at == at)), context);
        });
        if !mutant!(MergeCountsBothVariants) {
            other.subtract(context);
        }
        if let Some(survivor) = survivor.filter(|survivor| survivor.is_seen) {
            self.count_shown(context, Some(number), survivor.arm);
        }
    }
}

impl Participation {
    fn subtract(&self, context: &mut Context<'_>) {
        if let Some(assignment) = self.assignment {
            context.campaigns.count_assignment(self.campaign_number, assignment, -1, context.at);
        }
    }
}
