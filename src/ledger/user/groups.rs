//! Groups and spacing: a user sees one engagement of a group at a time, with an optional minimum interval.
//! A requested delivery never waits for its group.

use super::{Context, Delivery, User};
use crate::ledger::model::LedgerTime;

/// Why a delivery's group holds it back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GroupWait {
    /// Another engagement of the group is on screen.
    OnScreen,
    /// Another engagement of the group was shown too recently. The wait ends at this time.
    Spacing(LedgerTime),
}

impl User {
    /// Returns why the delivery's group prevents an offer or a grant at `at`, if it does.
    pub(crate) fn group_wait(&self, delivery: &Delivery, at: LedgerTime) -> Option<GroupWait> {
        if self.is_group_on_screen(delivery) {
            return Some(GroupWait::OnScreen);
        }
        self.spaced_until(delivery).filter(|until| *until > at && !mutant!(SpacingIgnored)).map(GroupWait::Spacing)
    }

    /// Returns whether another delivery of the same group has a holder that has not deferred it.
    pub(crate) fn is_group_on_screen(&self, delivery: &Delivery) -> bool {
        let Some(group) = delivery.content.group_bytes().filter(|_| !delivery.is_exempt()) else { return false };
        let is_other = |other: &Delivery| other.sequence != delivery.sequence && other.content.group_bytes() == Some(group);
        self.buffer.iter().any(|other| other.may_be_on_screen() && is_other(other))
    }

    /// Returns when the spacing interval ends. Spacing no longer applies once the user has seen the delivery.
    pub(crate) fn spaced_until(&self, delivery: &Delivery) -> Option<LedgerTime> {
        let spacing = delivery.content.spacing().filter(|_| !delivery.is_seen() && !delivery.is_exempt())?;
        let group = delivery.content.group()?;
        let shown_at = self.profile.as_ref()?.other_shown_at(&group, &delivery.id())?;
        Some(shown_at.plus(spacing))
    }

    /// Starts the spacing interval of the delivery's group, because the user saw it for the first time.
    pub(super) fn start_spacing(&mut self, context: &Context<'_>, index: usize) {
        let &Delivery { ref content, published_at, .. } = self.buffer.get(index);
        let Some(group) = content.group() else { return };
        let (profile, id) = (self.profile.get_or_insert_default(), content.id());
        // Each device may have its own delivery. The interval starts when the first of them is shown.
        if !profile.was_shown_since(&group, &id, published_at) {
            profile.shown(group, id, context.at);
        }
    }
}
