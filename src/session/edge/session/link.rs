//! Links follow merges. A link names the ID that it was issued for, so its session attaches to each ID of the chain in
//! turn. Each ID's ledger checks the token against its own sign-out.

use std::time::Instant;

use super::{Session, Stage};
use crate::ledger::model::ids::UserId;
use crate::session::edge::outbox::{Ending, Output};
use crate::session::messages::LinkRevocation;

/// Maximum length of a chain of merged IDs to follow.
const CHAIN_LENGTH_MAX: usize = 16;

impl Session {
    pub(super) fn is_link(&self) -> bool {
        self.device.link_campaign().is_some()
    }

    /// Whether the session's user is not the one that its token names.
    pub(crate) fn has_followed_merge(&self) -> bool {
        !self.merged_ids.is_empty()
    }

    /// Moves the session to the user that its current one was merged into.
    pub(super) fn follow_merge(&mut self, target: UserId, now: Instant, output: &mut Output) {
        // The earlier ID's ledger no longer has the connection.
        (self.requested_owner, self.accepting_owner) = (None, None);
        if self.merged_ids.len() >= CHAIN_LENGTH_MAX {
            self.stage = Stage::Ended;
            return output.end(Ending::unavailable());
        }
        self.merged_ids.push(std::mem::replace(&mut self.user, target));
        self.detach(now);
    }

    pub(super) fn is_revoked_by(&self, revocation: &LinkRevocation) -> bool {
        self.issued_at < revocation.before && self.merged_ids.contains(&revocation.merged_id)
    }
}
