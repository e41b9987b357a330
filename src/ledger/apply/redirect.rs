//! Decides which commands for a merged ID are passed on to the user that it was merged into.
//!
//! Anyone may hold a visitor's token, such as the next person at a shared computer. After a merge, that token can only
//! finish the visitor's own deliveries, and only until the user signs out.

use crate::ledger::ledger::Ledger;
use crate::ledger::merge::Merged;
use crate::ledger::model::{Command, Key, UserId};

impl Ledger {
    /// Returns `Err` with a readdressed command if the user was merged into another ID, otherwise the command itself.
    pub(in crate::ledger) fn redirect(&self, command: Command) -> Result<Command, Box<Command>> {
        let Some(user) = command.user().filter(|_| self.merged_count > 0).and_then(|user| self.users.hot(user)) else {
            return Ok(command);
        };
        let Some(merged) = user.merged() else { return Ok(command) };
        // Sign-outs stay with the old ID, so it must reject its own tokens. A hello whose token has no issue time
        // counts as issued before any sign-out.
        if let Some(token) = command.sender_token()
            && (token.issued_at > 0 || token.is_from_hello)
            && user.is_signed_out(token.issued_at)
        {
            return Ok(command);
        }
        let is_limited = self.settings.version.limits_merged_visitors()
            && command.user().is_some_and(UserId::is_of_visitor)
            && !command.is_from_link()
            && !mutant!(MergedVisitorActsAsUser);
        let redirected = if is_limited { self.redirect_visitor(&command, merged) } else { command.redirected(&merged.into) };
        redirected.map_or(Ok(command), |redirected| Err(Box::new(redirected)))
    }

    /// Returns whether the visitor was merged, so that its events are rejected.
    pub(in crate::ledger) fn rejects_merged_visitor(&self, id: &UserId) -> bool {
        self.settings.version.limits_merged_visitors() && self.users.hot(id).is_some_and(|user| user.merged().is_some())
    }

    /// Returns `None` for a command that the visitor's token does not allow. The visitor's empty state then rejects it.
    fn redirect_visitor(&self, command: &Command, merged: &Merged) -> Option<Command> {
        let mut redirected = command.redirected(&merged.into)?;
        let (by, key) = match &mut redirected {
            Command::Ack { by, ack, .. } => (by, ack.key()),
            Command::Dismiss { by, id, window, .. } => (by, Key { id: id.clone(), window: *window }),
            Command::DismissWithData { by, key, .. } => (by, key.clone()),
            _ if matches!(command, Command::Track { track, .. } | Command::TrackWithValues { track, .. } if track.is_visitor) => {
                return None;
            }
            _ => return Some(redirected),
        };
        // The token counts as issued just before the merge, so that exactly the user's later sign-outs revoke it.
        // If that user is later merged into another, the other user's sign-outs do not.
        by.issued_at = (merged.at.0 / 1_000).saturating_sub(1).max(1);
        let is_own = match &merged.visitor_keys {
            Some(keys) => keys.contains(&key),
            None => self.campaigns.get(&key.id).is_some_and(|campaign| campaign.spec().options.is_for_visitors),
        };
        is_own.then_some(redirected)
    }
}
