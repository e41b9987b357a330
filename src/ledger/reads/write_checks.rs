//! Tells whether a command of a bulk request would change anything, so that its caller can leave it out of the log.
//!
//! A nightly job repeats mostly the rows of the night before. A command is redundant only if applying it at the moment
//! of the read would leave the user's attributes and listings as they are. The read is linearizable, so it can stand in
//! for the command. In any doubt, the command is needed.

use serde::{Deserialize, Serialize};

use super::sample::Population;
use crate::ledger::campaign::registry::Listable;
use crate::ledger::features::targeting;
use crate::ledger::model::{Command, EngagementId};
use crate::ledger::user::User;

/// Whether a command has to be committed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriteCheck {
    Needed,
    Redundant,
    /// The user was merged into another ID. The answer is that for this command, which is addressed to that ID.
    Redirected(Box<Command>),
}

impl Population {
    /// Returns one entry for each command, without regard to the others.
    pub(crate) fn check_writes(&self, commands: &[Command]) -> Vec<WriteCheck> {
        commands.iter().map(|command| self.check_write(command)).collect()
    }

    fn check_write(&self, command: &Command) -> WriteCheck {
        let stored = command.user().and_then(|id| self.users.get(id));
        let user = stored.map(|stored| stored.user(self.carry)).unwrap_or_default();
        if let Some(redirected) = user.merged_into().and_then(|into| command.redirected(into)) {
            return WriteCheck::Redirected(Box::new(redirected));
        }
        // A due timer or a merge in progress is about to change the user.
        if user.due.is_some_and(|due| due <= self.at) || user.open_merges().next().is_some() {
            return WriteCheck::Needed;
        }
        let is_redundant = match command {
            Command::SetAttributes { patch, .. } => targeting::is_redundant(&user, patch, self.at),
            Command::List { campaign, .. } => self.is_listed(&user, campaign) == Some(true),
            Command::Unlist { campaign, .. } => self.is_listed(&user, campaign) == Some(false),
            _ => false,
        };
        if is_redundant { WriteCheck::Redundant } else { WriteCheck::Needed }
    }

    /// Returns `None` if the campaign's list cannot change. The command then reports why.
    fn is_listed(&self, user: &User, campaign: &EngagementId) -> Option<bool> {
        let Listable::Number(number) = self.campaigns.listing(campaign, self.at) else { return None };
        Some(user.profile.as_ref().is_some_and(|profile| profile.is_listed(number)))
    }
}
