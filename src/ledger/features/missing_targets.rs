//! Counts the users who never found the target of a tour's stop.
//!
//! Only the current step can be missing, so a delivery needs one flag. The count remains if the delivery ends at that
//! step without the user's action.

use crate::ledger::responses::stops::is_stop_seen;
use crate::ledger::user::{Context, Delivery};

impl Delivery {
    /// Counts the target of `step`, which starts at 1, as missing. Ignores a repeated or outdated report.
    pub fn report_missing(&mut self, context: &mut Context<'_>, step: u8) {
        let was_found = (step == 1 && self.is_seen()) || self.is_current_stop_seen(context);
        if self.is_of_campaign() && step == self.step + 1 && !was_found && !self.is_target_missing {
            self.is_target_missing = true;
            context.campaigns.count(&self.content, |totals| totals.add_missing(self.step, 1));
        }
    }

    /// Returns whether the tour has recorded that the user saw the current stop.
    pub(crate) fn is_current_stop_seen(&self, context: &Context<'_>) -> bool {
        context.settings.version.seen_stop_is_found() && self.data().is_some_and(|data| is_stop_seen(data, usize::from(self.step)))
    }

    /// Reverts a report, because the user has seen the stop that follows `finished_step`.
    pub(crate) fn clear_missing(&mut self, context: &mut Context<'_>, finished_step: u8) {
        if std::mem::take(&mut self.is_target_missing) {
            context.campaigns.count(&self.content, |totals| totals.add_missing(finished_step, -1));
        }
    }
}
