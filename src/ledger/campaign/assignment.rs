//! Assigns each user one variant (G13), and decides when the user converts.
//!
//! Invariant: until its results are final, a campaign's counters, summed over all shards, equal its stored assignments.

use serde::{Deserialize, Serialize};

use super::Campaign;
use super::encoding::EncodedAssignment;
use super::experiment::{Arm, Goal};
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
#[serde(from = "EncodedAssignment", into = "EncodedAssignment")]
pub(crate) struct Assignment {
    /// The arm that the user counts under. `None` if the campaign has only a goal.
    pub arm: Option<Arm>,
    pub at: LedgerTime,
    /// Whether the user has seen that arm.
    pub is_shown: bool,
    pub conversion: Option<Conversion>,
    /// Set if merged IDs had different arms.
    pub crossed: Option<Crossed>,
}

/// A user's first goal event. One without a time sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Conversion {
    /// `None` if it was stored before rule version 9.
    pub at: Option<LedgerTime>,
}

/// The arm that a merged user gets, which is that of the surviving delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Crossed {
    arm: Option<Arm>,
    is_seen: bool,
}

impl Assignment {
    pub fn is_converted(&self) -> bool {
        self.conversion.is_some()
    }

    /// Returns the arm that decides what the user sees.
    pub fn delivered_arm(&self) -> Option<Arm> {
        self.crossed.map_or(self.arm, |crossed| crossed.arm)
    }

    fn has_seen(&self) -> bool {
        self.is_shown || self.crossed.is_some_and(|crossed| crossed.is_seen)
    }

    /// Returns whether rule version 8 can decode the assignment.
    pub fn fits_version_8(&self) -> bool {
        self.crossed.is_none() && self.conversion.is_none_or(|conversion| conversion.at.is_none())
    }

    /// Combines the assignments of two merged IDs. The person counts under the earlier one, because the survival of a
    /// delivery depends on the arm: a control user has none.
    fn merged(source: Assignment, target: Assignment, survivor: Option<CurrentDelivery>, goal: Option<&Goal>) -> Assignment {
        let (first, second) = if source.at <= target.at { (source, target) } else { (target, source) };
        let is_in_time = |conversion: &Conversion| conversion.at.zip(goal).is_none_or(|(at, goal)| at <= first.at.plus(goal.within));
        let is_crossed = first.arm != second.arm || first.crossed.is_some() || second.crossed.is_some();
        let arm = survivor.map_or(first.delivered_arm(), |survivor| survivor.arm);
        Assignment {
            is_shown: first.is_shown || second.is_shown && second.arm == first.arm,
            conversion: first.conversion.into_iter().chain(second.conversion.filter(is_in_time)).min(),
            crossed: is_crossed.then_some(Crossed { arm, is_seen: first.has_seen() || second.has_seen() }),
            ..first
        }
    }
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
        let delivery = self.replay.get(index);
        let campaign =
            delivery.content.campaign().filter(|_| delivery.arm.is_some()).and_then(|number| context.campaigns.by_number(number));
        let arm = campaign.and_then(|campaign| self.arm_after_winner(campaign));
        if arm.is_some()
            && arm != delivery.arm
            && !delivery.is_seen()
            && delivery.holders().is_empty()
            && let Some(due) = context.campaigns.due(&delivery.id(), arm)
        {
            let mut delivery = self.replay.remove(index);
            delivery.arm = arm;
            delivery.replace_content(due.content, context.settings.version);
            self.replay.insert(delivery);
        }
    }

    pub(super) fn is_in_control(&self, campaign: &Campaign) -> bool {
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

    /// Takes over a participation of a merged ID, whose delivery had this window.
    pub(crate) fn receive_participation(&mut self, context: &mut Context<'_>, mut other: Participation, window: Option<WindowId>) {
        let number = other.campaign_number;
        let survivor = self.current_delivery(context, number);
        let both = other.assignment.zip(self.assignment(number)).filter(|_| context.settings.version.counts_first_assignment());
        if let Some((source, target)) = both {
            let goal = context.campaigns.by_number(number).and_then(|campaign| campaign.spec().options.goal.as_ref());
            let merged = Assignment::merged(source, target, survivor, goal);
            self.set_assignment(context, number, merged);
        }
        self.participations.update(number, |own| {
            let takes_other = match (own.assignment.zip(other.assignment), survivor) {
                _ if both.is_some() => false,
                (None, _) => own.assignment.is_none(),
                // Under rule version 8, the surviving delivery's assignment stays, or else the earlier one.
                (Some((own, other)), Some(survivor)) if own.arm != other.arm => survivor.arm == other.arm,
                (Some(_), Some(survivor)) => Some(survivor.window) == window,
                (Some((own, other)), None) => other.at < own.at,
            };
            if takes_other {
                std::mem::swap(&mut own.assignment, &mut other.assignment);
            }
            own.moves.append(&mut other.moves);
            other.result.iter_mut().flat_map(|result| &mut result.source).for_each(|source| source.is_moved = true);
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
