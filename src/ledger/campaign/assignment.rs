//! A user's assignment to one variant (G13). `features::experiments` creates it, and counts its conversion.
//!
//! Invariant: until its results are final, a campaign's counters, summed over all shards, equal its stored assignments.
//!
//! A user normally counts under the arm that they get. A merge of two assigned IDs can separate the two:
//!
//! - The *counted arm* is that of the earlier assignment. The results use it.
//! - The *delivered arm* is that of the *surviving delivery*: the one that the user has once the merge has combined the
//!   deliveries and records of both IDs.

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
    /// Whether the user has seen the counted arm. The results report this as `shown`.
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

impl Conversion {
    /// Returns whether the conversion is early enough to count for an assignment at `assigned_at`.
    fn is_in_time(&self, assigned_at: LedgerTime, goal: Option<&Goal>) -> bool {
        match (self.at, goal) {
            (Some(at), Some(goal)) => at <= assigned_at.plus(goal.within),
            // There is nothing to compare, so the conversion is kept.
            (None, _) | (_, None) => true,
        }
    }
}

/// The state of a user whose merged IDs had different arms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Crossed {
    /// The delivered arm, which may equal the counted one.
    pub(crate) arm: Option<Arm>,
    /// Whether either ID had seen any arm before the merge, or the user has seen the delivered arm since.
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

    /// Returns whether the user has seen any arm, counted or not. Such a user is not switched to the winner.
    pub(crate) fn has_seen(&self) -> bool {
        self.is_shown || self.crossed.is_some_and(|crossed| crossed.is_seen)
    }

    /// Returns whether rule version 8 can decode the assignment.
    pub(crate) fn fits_version_8(&self) -> bool {
        self.crossed.is_none() && self.conversion.is_none_or(|conversion| conversion.at.is_none())
    }

    /// Combines the assignments of two merged IDs. `survivor` is the surviving delivery, if there is one.
    ///
    /// The person counts under the earlier assignment. Counting under the arm of `survivor` would bias the results: a
    /// control user has no delivery, so merges would move people out of the control group and never into it.
    pub(crate) fn merged(source: Assignment, target: Assignment, survivor: Option<CurrentDelivery>, goal: Option<&Goal>) -> Assignment {
        let (earlier, later) = if source.at <= target.at { (source, target) } else { (target, source) };
        let has_same_arm = earlier.arm == later.arm;

        // `is_shown` is about the counted arm, so a view of another arm does not set it.
        let is_shown = earlier.is_shown || (later.is_shown && has_same_arm);

        // A conversion counts from the assignment, whatever the person saw, so the later ID's arm does not matter.
        let later_conversion = later.conversion.filter(|conversion| conversion.is_in_time(earlier.at, goal));
        let first_conversion = [earlier.conversion, later_conversion].into_iter().flatten().min();

        let was_crossed = earlier.crossed.is_some() || later.crossed.is_some();
        let crossed = if was_crossed || !has_same_arm {
            let delivered_arm = survivor.map_or(earlier.delivered_arm(), |survivor| survivor.arm);
            Some(Crossed { arm: delivered_arm, is_seen: earlier.has_seen() || later.has_seen() })
        } else {
            None
        };
        Assignment { arm: earlier.arm, at: earlier.at, is_shown, conversion: first_conversion, crossed }
    }
}

/// A user's open delivery of a campaign, or else the record that blocks the next one.
#[derive(Clone, Copy)]
pub(crate) struct CurrentDelivery {
    pub(crate) arm: Option<Arm>,
    pub(crate) window: WindowId,
    /// Whether the user has seen this one delivery. An [`Assignment`] covers all of the user's deliveries.
    pub(crate) is_seen: bool,
    /// When the user completed or dismissed it.
    pub(crate) done_at: Option<LedgerTime>,
}
