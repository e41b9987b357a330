//! A user's assignment to one variant (G13). `features::experiments` creates it, and counts its conversion.
//!
//! Invariant: until its results are final, a campaign's counters, summed over all shards, equal its stored assignments.

use serde::{Deserialize, Serialize};

use super::encoding::EncodedAssignment;
use super::experiment::{Arm, Goal};
use crate::ledger::model::{LedgerTime, WindowId};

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
    pub(crate) arm: Option<Arm>,
    pub(crate) is_seen: bool,
}

impl Assignment {
    pub fn is_converted(&self) -> bool {
        self.conversion.is_some()
    }

    /// Returns the arm that decides what the user sees.
    pub(crate) fn delivered_arm(&self) -> Option<Arm> {
        self.crossed.map_or(self.arm, |crossed| crossed.arm)
    }

    pub(crate) fn has_seen(&self) -> bool {
        self.is_shown || self.crossed.is_some_and(|crossed| crossed.is_seen)
    }

    /// Returns whether rule version 8 can decode the assignment.
    pub(crate) fn fits_version_8(&self) -> bool {
        self.crossed.is_none() && self.conversion.is_none_or(|conversion| conversion.at.is_none())
    }

    /// Combines the assignments of two merged IDs. The person counts under the earlier one, because the survival of a
    /// delivery depends on the arm: a control user has none.
    pub(crate) fn merged(source: Assignment, target: Assignment, survivor: Option<CurrentDelivery>, goal: Option<&Goal>) -> Assignment {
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
pub(crate) struct CurrentDelivery {
    pub(crate) arm: Option<Arm>,
    pub(crate) window: WindowId,
    pub(crate) is_seen: bool,
    /// When the user completed or dismissed it.
    pub(crate) done_at: Option<LedgerTime>,
}
