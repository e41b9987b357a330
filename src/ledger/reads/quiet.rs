//! Recognises *quiet* commands, which would send a client nothing new.
//!
//! Most page views attach and detach a user who has nothing to receive. A commit for each would be wasteful, so quiet
//! commands wait in the shard's queue and share a log entry. A command is quiet if the user is idle, and the command
//! is a detach, a visibility change or a routine attach.
//!
//! The prediction decides only when a command is committed. The command is then applied like any other. A quiet hello
//! is welcomed before its commit, so an attach that the ledger might reject must not count as quiet.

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
        if command.is_from_link() {
            return None;
        }
        let id = command.user()?;
        let user = self.users.hot(id)?;
        // The welcome contains the session window, and only a commit can open a new one.
        let window = user.window.filter(|window| !window.is_closed(at))?;
        if !self.is_user_idle(user, at) {
            return None;
        }
        let is_quiet = match command {
            Command::Attach { attach, .. } | Command::AttachWithUse { attach, .. } => {
                is_routine_attach(user, attach, at, self.settings.version)
                    && !self.is_token_revoked(id, user, attach, at)
                    && !self.has_campaign_for(id, user, attach, at)
            }
            Command::Detach { .. } | Command::Visible { .. } => true,
            _ => false,
        };
        is_quiet.then_some(window)
    }

    /// Returns whether the user has no pending work that a command would start.
    fn is_user_idle(&self, user: &User, at: LedgerTime) -> bool {
        // A spread is a device-scoped engagement. It creates a delivery for each new device that attaches.
        let has_device_scoped_engagement = !user.spreads.is_empty();
        // Every command first runs the user's timed work, which can offer or release deliveries.
        let has_due_work = user.due.is_some_and(|due| due <= at);
        // A merge moves deliveries from one user to another.
        let is_part_of_merge = user.merged_into().is_some() || user.open_merges().next().is_some();
        if has_device_scoped_engagement || has_due_work || is_part_of_merge {
            return false;
        }
        user.buffer.iter().all(|delivery| is_held_back(delivery, user, &self.campaigns, at, self.settings.version))
    }

    /// Returns whether a sign-out has revoked the token of the attach.
    fn is_token_revoked(&self, id: &UserId, user: &User, attach: &Attach, at: LedgerTime) -> bool {
        if user.is_signed_out(attach.issued_at) {
            return true;
        }
        // The sign-outs of erased users are stored separately, under a hash of the user ID.
        if self.erased_sign_outs.is_empty() {
            return false;
        }
        let revoked_before = self.erased_sign_outs.before(self.settings.hash_key, id, Revoked::AllTokens, at);
        revoked_before.is_some_and(|before| attach.issued_at < before)
    }

    /// Returns whether the attach would give the user a new delivery of a campaign.
    fn has_campaign_for(&self, id: &UserId, user: &User, attach: &Attach, at: LedgerTime) -> bool {
        let version = self.settings.version;
        let subject = Subject::connecting(id, user, attach, &self.campaigns, at, version);
        let matching_campaigns = self.campaigns.for_user(&subject);
        matching_campaigns.iter().any(|campaign| {
            deliveries::may_receive(user, &self.campaigns, at, version, campaign)
                && self.campaigns.device_filter(campaign, at, version).accepts(&attach.context)
        })
    }
}

/// Returns whether no device holds the delivery, and none can be offered it yet.
fn is_held_back(delivery: &Delivery, user: &User, campaigns: &Campaigns, at: LedgerTime, version: Version) -> bool {
    if !delivery.holders().is_empty() {
        return false;
    }
    // A delivery can wait for its time, for the app to request it, or for the frequency cap.
    delivery.is_waiting(at) || delivery.waits_for_request() || cap::wait(user, campaigns, delivery, at, version).is_some()
}

/// Returns whether the attach is an empty hello or a token renewal from the user's only device.
fn is_routine_attach(user: &User, attach: &Attach, at: LedgerTime, version: Version) -> bool {
    // Acks need confirms, and the deliveries that a client has open must be reconciled with the ledger.
    if !attach.acks.is_empty() || !attach.open.is_empty() {
        return false;
    }
    // The token and the ledger must agree on whether the user is a visitor.
    if attach.is_visitor != user.is_visitor() {
        return false;
    }
    // With further devices, the attach could exceed the device limit.
    let known_device = user.devices.get(&attach.device);
    let other_device_count = user.devices.len() - usize::from(known_device.is_some());
    if other_device_count > 0 {
        return false;
    }
    // The prediction of campaigns uses the token's tags, but rule version 13 ignores the tags of an older token.
    let device_issued_at = known_device.map_or(0, |device| device.issued_at);
    if !version.tags_belong_to_devices() && attach.issued_at < user.tags_issued_at.max(device_issued_at) {
        return false;
    }
    match attach.greeting {
        Greeting::Hello => {
            // The ledger rejects a delayed hello if the device has reconnected in the meantime.
            let has_reconnected = known_device.is_some_and(|device| at.since(device.connected_at) < attach.waited);
            !has_reconnected
        }
        Greeting::Again { window, is_caught_up, .. } => {
            // The ledger rejects a replaced connection, and sends a `caught_up` or a window that the client lacks.
            let is_current_connection = user.devices.connection_of(&attach.device) == Some(attach.connection);
            let has_current_window = window == user.window.map(|window| window.id);
            is_current_connection && is_caught_up && has_current_window
        }
    }
}
