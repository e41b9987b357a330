//! Assigns a user to a variant, and counts the user's showing and conversion.

use super::participation::Participation;
use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::assignment::{Assignment, Conversion, Crossed};
use crate::ledger::campaign::experiment::Arm;
use crate::ledger::model::reply::TrackReply;
use crate::ledger::targeting::trigger::Track;
use crate::ledger::user::context::Context;
use crate::ledger::user::state::User;

impl User {
    pub(crate) fn assignment(&self, number: u64) -> Option<Assignment> {
        self.participations.get(number).assignment
    }

    /// Stores an assignment, and replaces the previous one in the counters.
    pub(crate) fn set_assignment(&mut self, context: &mut Context<'_>, number: u64, assignment: Assignment) {
        context.campaigns.count_assignment(number, assignment, 1, context.at);
        self.participations.update(number, |own| {
            if let Some(before) = own.assignment.replace(assignment) {
                context.campaigns.count_assignment(number, before, -1, context.at);
            }
        });
    }

    /// Returns the user's arm, and assigns one first if necessary.
    pub(super) fn assign(&mut self, context: &mut Context<'_>, campaign: &Campaign) -> Option<Arm> {
        if campaign.winner.is_some() {
            return self.arm_after_winner(campaign);
        }
        // An arm disappears only if the first assignment raced with an edit of the variants.
        let has_arm = |own: &Assignment| campaign.variant(own.arm).is_some() || campaign.delivers_to(own.arm);
        if let Some(own) = self.assignment(campaign.number).filter(has_arm) {
            return own.delivered_arm();
        }
        let arm = campaign.choose_arm(context.user);
        self.set_assignment(context, campaign.number, Assignment { arm, at: context.at, is_shown: false, conversion: None, crossed: None });
        arm
    }

    /// Returns the winner's arm, unless the user has seen a variant already. `None` if there is no winner.
    pub(super) fn arm_after_winner(&self, campaign: &Campaign) -> Option<Arm> {
        let winner = campaign.deliverable_arm(&campaign.winner.as_ref()?.variant);
        let seen = self.assignment(campaign.number).filter(Assignment::has_seen).map(|own| own.delivered_arm());
        seen.filter(|arm| campaign.delivers_to(*arm)).unwrap_or(winner)
    }

    /// Gives the winner to a delivery that is about to be offered. One that a device holds keeps its variant, because it
    /// may be on screen.
    pub(crate) fn switch_to_winner(&mut self, context: &Context<'_>, index: usize) {
        let delivery = self.buffer.get(index);
        let campaign =
            delivery.content.campaign().filter(|_| delivery.arm.is_some()).and_then(|number| context.campaigns.by_number(number));
        let arm = campaign.and_then(|campaign| self.arm_after_winner(campaign));
        if arm.is_some()
            && arm != delivery.arm
            && !delivery.is_seen()
            && delivery.holders().is_empty()
            && let Some(due) = context.campaigns.due(&delivery.id(), arm)
        {
            let mut delivery = self.buffer.remove(index);
            delivery.arm = arm;
            delivery.replace_content(due.content, context.settings.version);
            self.buffer.insert(delivery);
        }
    }

    pub(crate) fn is_in_control(&self, campaign: &Campaign) -> bool {
        let variant = || campaign.variant(self.assignment(campaign.number)?.delivered_arm());
        campaign.is_experiment() && campaign.winner.is_none() && variant().is_some_and(|variant| variant.is_control)
    }

    /// Counts the user as shown, once. During a merge, a delivery can arrive before the assignment of its arm.
    pub(crate) fn count_shown(&mut self, context: &mut Context<'_>, campaign: Option<u64>, arm: Option<Arm>) {
        let Some((number, own)) = campaign.and_then(|number| Some((number, self.assignment(number)?))) else { return };
        let crossed = own.crossed.map(|crossed| Crossed { is_seen: crossed.is_seen || crossed.arm == arm, ..crossed });
        let shown = Assignment { is_shown: own.is_shown || own.arm == arm, crossed, ..own };
        if shown != own {
            self.set_assignment(context, number, shown);
        }
    }

    /// Converts the user for each goal that the event matches in time. This is idempotent, and works in a full ledger.
    pub(crate) fn convert(&mut self, context: &mut Context<'_>, track: &Track) -> TrackReply {
        let version = context.settings.version;
        for Participation { campaign_number: number, assignment, .. } in Vec::from_iter(self.participations.iter()) {
            let Some((own, campaign)) = assignment.zip(context.campaigns.by_number(number)) else { continue };
            let Some(goal) = campaign.active_goal(context.at, version).filter(|goal| goal.event == track.event) else { continue };
            // After a merge, the assignment may be stamped by a clock that was ahead.
            let now = context.at.max(own.at);
            let occurred_at = track.occurred_at.map_or(now, |at| at.min(now));
            let conversion = Conversion { at: version.counts_first_assignment().then_some(occurred_at) };
            let is_in_time = (own.at..=own.at.plus(goal.within)).contains(&occurred_at);
            if own.is_converted() && mutant!(ConvertsTwice) {
                context.campaigns.count_assignment(number, own, 1, context.at);
                context.campaigns.count_assignment(number, Assignment { conversion: None, ..own }, -1, context.at);
            } else if is_in_time && own.conversion.is_none_or(|known| conversion < known) {
                match track.matches(&goal.to_trigger()) {
                    Some(true) => self.set_assignment(context, number, Assignment { conversion: Some(conversion), ..own }),
                    None if campaign.open_goal(context.at).is_some() => return TrackReply::Stale,
                    // Shard 0 lists a goal for late events only once it has upgraded its rules too.
                    Some(false) | None => {}
                }
            }
        }
        TrackReply::Done
    }

    /// Subtracts an erased user from the counters.
    pub(crate) fn leave_experiments(&mut self, context: &mut Context<'_>) {
        std::mem::take(&mut self.participations).iter().for_each(|own| own.subtract(context));
    }
}

impl Participation {
    pub(crate) fn subtract(&self, context: &mut Context<'_>) {
        if let Some(assignment) = self.assignment {
            context.campaigns.count_assignment(self.campaign_number, assignment, -1, context.at);
        }
    }
}
