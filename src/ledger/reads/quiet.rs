//! Predicts which commands would send a client nothing new, so that their commit can wait and share a log entry.
//!
//! The prediction decides only when a command is committed. The command is then applied like any other.

use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::features::selection::Subject;
use crate::ledger::features::{cap, deliveries};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::command::Greeting;
use crate::ledger::model::{Attach, Command, LedgerTime, UserId, Version, Window};
use crate::ledger::storage::sign_outs::Revoked;
use crate::ledger::user::{Delivery, User};

impl Ledger {
    /// Returns the user's session window if `command` is an attach, detach or visibility change that would succeed at
    /// `at` without offering or releasing anything.
    #[must_use]
    pub fn quiet_window(&self, command: &Command, at: LedgerTime) -> Option<Window> {
        let id = command.user().filter(|_| !command.is_from_link())?;
        let user = self.users.hot(id)?;
        let is_idle = has_nothing_to_show(user, &self.campaigns, at, self.settings.version)
            && user.spreads.is_empty()
            && user.due.is_none_or(|due| due > at)
            && user.merged_into().is_none()
            && user.open_merges().next().is_none();
        let is_quiet = match command {
            Command::Attach { attach, .. } | Command::AttachWithUse { attach, .. } => {
                let is_signed_out = !self.erased_sign_outs.is_empty()
                    && self
                        .erased_sign_outs
                        .before(self.settings.hash_key, id, Revoked::AllTokens, at)
                        .is_some_and(|before| attach.issued_at < before);
                is_idle && !is_signed_out && is_plain(user, attach, at) && !self.has_campaign_for(id, user, attach, at)
            }
            Command::Detach { .. } | Command::Visible { .. } => is_idle,
            _ => false,
        };
        user.window.filter(|window| is_quiet && !window.is_closed(at))
    }

    fn has_campaign_for(&self, id: &UserId, user: &User, attach: &Attach, at: LedgerTime) -> bool {
        let subject = Subject::connecting(id, user, attach, &self.campaigns, at, self.settings.version);
        let campaigns = self.campaigns.for_user(&subject);
        let is_new = |id| deliveries::may_receive(user, &self.campaigns, at, self.settings.version, id);
        campaigns.iter().any(|id| is_new(id) && self.campaigns.device_filter(id, at, self.settings.version).accepts(&attach.context))
    }
}

/// Whether an attach is an empty hello or a token renewal from the user's only device, and would be accepted.
fn is_plain(user: &User, attach: &Attach, at: LedgerTime) -> bool {
    let known = user.devices.get(&attach.device);
    let is_accepted = match attach.greeting {
        Greeting::Hello => known.is_none_or(|known| at.since(known.connected_at) >= attach.waited),
        Greeting::Again { window, is_caught_up, .. } => {
            let is_attached = user.devices.connection_of(&attach.device) == Some(attach.connection);
            is_attached && is_caught_up && window == user.window.map(|window| window.id)
        }
    };
    // The ledger would ignore the tags of a token that is older than the last one.
    let has_newest_token = attach.issued_at >= user.tags_issued_at.max(known.map_or(0, |known| known.issued_at));
    is_accepted
        && has_newest_token
        && attach.is_visitor == user.is_visitor()
        && user.devices.len() == usize::from(known.is_some())
        && attach.acks.is_empty()
        && attach.open.is_empty()
        && !user.is_signed_out(attach.issued_at)
}

/// Returns whether every delivery waits for its time, the cap or a request, and no device has one.
fn has_nothing_to_show(user: &User, campaigns: &Campaigns, at: LedgerTime, version: Version) -> bool {
    let waits = |delivery: &Delivery| {
        delivery.is_waiting(at) || delivery.waits_for_request() || cap::wait(user, campaigns, delivery, at, version).is_some()
    };
    user.buffer.iter().all(|delivery| delivery.holders().is_empty() && waits(delivery))
}
