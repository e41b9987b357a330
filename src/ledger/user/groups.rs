//! Not too much of it: one of a group is on a person's screens at a time, and the next comes only after a while.

use super::context::Context;
use super::delivery::Delivery;
use super::state::User;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::storage::content::Content;

/// Why a delivery of a group waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GroupWait {
    /// Another one of the group is on a screen.
    Turn,
    /// Another one was shown too short a time ago.
    Spacing(LedgerTime),
}

impl User {
    /// Why a delivery can't be offered now, as far as its group goes.
    pub fn group_wait(&self, delivery: &Delivery, at: LedgerTime) -> Option<GroupWait> {
        if self.is_group_on_screen(delivery) {
            return Some(GroupWait::Turn);
        }
        self.spaced_until(delivery).filter(|until| *until > at && !mutant!(SpacingIgnored)).map(GroupWait::Spacing)
    }

    /// Whether another delivery of its group is on a screen.
    pub fn is_group_on_screen(&self, delivery: &Delivery) -> bool {
        let Some(group) = delivery.content.group_bytes() else { return false };
        let is_other = |other: &Delivery| other.sequence != delivery.sequence && other.content.group_bytes() == Some(group);
        self.replay.iter().any(|other| !other.holders().is_empty() && is_other(other))
    }

    /// When the last one of its group is long enough ago. What was shown once waits no more.
    pub fn spaced_until(&self, delivery: &Delivery) -> Option<LedgerTime> {
        let spacing = delivery.content.spacing().filter(|_| !delivery.is_seen())?;
        let group = delivery.content.group()?;
        let shown_at = self.person.as_ref()?.other_shown_at(&group, &delivery.id())?;
        Some(shown_at.plus(spacing))
    }

    /// The person has seen a delivery for the first time, which was published then.
    pub fn note_shown(&mut self, context: &Context<'_>, content: &Content, published_at: LedgerTime) {
        let Some(group) = content.group() else { return };
        let (person, id) = (self.person.get_or_insert_default(), content.id());
        // Each device may have a delivery of its own, and others of the group wait from the first of them on.
        if context.settings.version < Version::FIFTH || !person.was_shown_since(&group, &id, published_at) {
            person.shown(group, id, context.at);
        }
    }
}
