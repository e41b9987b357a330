//! Assigns a user to a variant, and counts the user's showing and conversion.
//!
//! After a winner is set, an offer that a device already holds keeps its variant until it is offered again.

use super::participation::{Participation, Participations};
use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::assignment::{Assignment, Conversion, Crossed};
use crate::ledger::campaign::experiment::Arm;
use crate::ledger::model::reply::TrackReply;
use crate::ledger::targeting::trigger::Track;
use crate::ledger::user::{Context, User};

pub(crate) fn assignment_of(participations: &Participations, number: u64) -> Option<Assignment> {
    participations.get(number).assignment
}

/// Stores an assignment, and replaces the previous one in the counters.
pub(crate) fn set_assignment(participations: &mut Participations, context: &mut Context<'_>, number: u64, assignment: Assignment) {
    context.campaigns.count_assignment(number, assignment, 1, context.at);
    participations.update(number, |own| {
        if let Some(before) = own.assignment.replace(assignment) {
            context.campaigns.count_assignment(number, before, -1, context.at);
        }
    });
}

/// Returns the user's arm, and assigns one first if necessary.
pub(super) fn assign(participations: &mut Participations, context: &mut Context<'_>, campaign: &Campaign) -> Option<Arm> {
    if campaign.winner.is_some() {
        return arm_after_winner(participations, campaign);
    }
    // An arm disappears only if the first assignment raced with an edit of the variants.
    let has_arm = |own: &Assignment| campaign.variant(own.arm).is_some() || campaign.delivers_to(own.arm);
    if let Some(own) = assignment_of(participations, campaign.number).filter(has_arm) {
        return own.delivered_arm();
    }
    let arm = campaign.choose_arm(context.user);
    set_assignment(
        participations,
        context,
        campaign.number,
        Assignment { arm, at: context.at, is_shown: false, conversion: None, crossed: None },
    );
    arm
}

/// Returns the winner's arm, unless the user has seen a variant already. `None` if there is no winner.
pub(super) fn arm_after_winner(participations: &Participations, campaign: &Campaign) -> Option<Arm> {
    let winner = campaign.deliverable_arm(&campaign.winner.as_ref()?.variant);
    let seen = assignment_of(participations, campaign.number).filter(Assignment::has_seen).map(|own| own.delivered_arm());
    seen.filter(|arm| campaign.delivers_to(*arm)).unwrap_or(winner)
}

/// Gives the winner to a delivery that is about to be offered. One that a device holds keeps its variant, because it
/// may be on screen.
pub(crate) fn switch_to_winner(user: &mut User, context: &Context<'_>, index: usize) {
    let delivery = user.buffer.get(index);
    let campaign = delivery.content.campaign().filter(|_| delivery.arm.is_some()).and_then(|number| context.campaigns.by_number(number));
    let arm = campaign.and_then(|campaign| arm_after_winner(&user.participations, campaign));
    if arm.is_some()
        && arm != delivery.arm
        && !delivery.is_seen()
        && delivery.holders().is_empty()
        && let Some(due) = context.campaigns.due(&delivery.id(), arm)
    {
        let mut delivery = user.buffer.remove(index);
        delivery.arm = arm;
        delivery.replace_content(due.content, context.settings.version);
        user.buffer.insert(delivery);
    }
}

pub(crate) fn is_in_control(participations: &Participations, campaign: &Campaign) -> bool {
    let variant = || campaign.variant(assignment_of(participations, campaign.number)?.delivered_arm());
    campaign.is_experiment() && campaign.winner.is_none() && variant().is_some_and(|variant| variant.is_control)
}

/// Counts the user as shown, once. During a merge, a delivery can arrive before the assignment of its arm.
pub(crate) fn count_shown(participations: &mut Participations, context: &mut Context<'_>, campaign: Option<u64>, arm: Option<Arm>) {
    let Some((number, own)) = campaign.and_then(|number| Some((number, assignment_of(participations, number)?))) else { return };
    let crossed = own.crossed.map(|crossed| Crossed { is_seen: crossed.is_seen || crossed.arm == arm, ..crossed });
    let shown = Assignment { is_shown: own.is_shown || own.arm == arm, crossed, ..own };
    if shown != own {
        set_assignment(participations, context, number, shown);
    }
}

/// Converts the user for each goal that the event matches in time. This is idempotent, and works in a full ledger.
pub(crate) fn convert(participations: &mut Participations, context: &mut Context<'_>, track: &Track) -> TrackReply {
    let version = context.settings.version;
    for Participation { campaign_number: number, assignment, .. } in Vec::from_iter(participations.iter()) {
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
                Some(true) => set_assignment(participations, context, number, Assignment { conversion: Some(conversion), ..own }),
                None if campaign.open_goal(context.at).is_some() => return TrackReply::Stale,
                // Shard 0 lists a goal for late events only once it has upgraded its rules too.
                Some(false) | None => {}
            }
        }
    }
    TrackReply::Done
}

/// Subtracts an erased user from the counters.
pub(crate) fn leave_all(participations: &mut Participations, context: &mut Context<'_>) {
    std::mem::take(participations).iter().for_each(|own| own.subtract(context));
}

impl Participation {
    pub(crate) fn subtract(&self, context: &mut Context<'_>) {
        context.campaigns.count_imports(self.campaign_number, -i64::from(self.import.is_some()));
        if let Some(assignment) = self.assignment {
            context.campaigns.count_assignment(self.campaign_number, assignment, -1, context.at);
        }
    }
}
