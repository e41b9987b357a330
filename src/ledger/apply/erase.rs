//! The shard-wide part of erasing a user. `User::forget` erases the user's own state.

use crate::ledger::ledger::{Ledger, UserTotals};
use crate::ledger::model::reply::{AckReply, AttachReply, TrackReply};
use crate::ledger::model::{Command, Effect, Key, Reply, UserId};
use crate::ledger::responses::ResponseChange;
use crate::ledger::storage::sign_outs::Revoked;
use crate::ledger::user::User;
use crate::ledger::user::state::profile::SignedOut;

impl Ledger {
    /// Removes what remains of a user after `User::forget`: outcomes, responses and the ID in a sign-out.
    pub(crate) fn finish_erasure(&mut self, id: &UserId) {
        self.storage_effects.has_erased = true;
        self.campaigns.collection.forget_user(id);
        if id.is_sample() {
            self.campaigns.forget_sample_user();
        }
        if self.settings.version.erase_anonymizes_outcomes() {
            self.outcomes.anonymize(id);
        }
        if !mutant!(ErasureKeepsResponses) {
            self.change_responses(ResponseChange::EraseUser(id.clone()));
        }
        if self.settings.version.hashes_erased_sign_outs() {
            self.hash_sign_out(id);
        }
        // Issuing a link stores nothing, so any campaign that can still run may have one for this user.
        if self.settings.version.has_links() && self.campaigns.may_have_links() {
            let signed_out = SignedOut { before: self.now.0 / 1_000 + 1, at: self.now };
            self.erased_sign_outs.insert(self.settings.hash_key, id, Revoked::Links, signed_out);
        }
    }

    fn hash_sign_out(&mut self, id: &UserId) {
        let Some(user) = self.users.get_mut(id) else { return };
        let before = UserTotals::of(user);
        let Some(signed_out) = user.profile.as_mut().and_then(|profile| profile.signed_out.take()) else { return };
        self.erased_sign_outs.insert(self.settings.hash_key, id, Revoked::AllTokens, signed_out);
        user.drop_unused_state(self.settings.version);
        user.due = user.next_due(self.now, &self.settings);
        let after = UserTotals::of(user);
        if user.is_empty() {
            self.users.remove(id);
        }
        self.update_indexes(id, before, after);
    }

    /// Returns the rejection for a command whose token was signed out before its user was erased, or is an erased
    /// user's link.
    pub(crate) fn reject_erased_token(&mut self, command: &Command) -> Option<Reply> {
        if self.erased_sign_outs.is_empty() {
            return None;
        }
        let ack = |Key { id, window }| Reply::Ack(AckReply::SignedOut { id, window });
        let (issued_at, reply) = match command {
            Command::Attach { attach, .. } | Command::AttachWithUse { attach, .. } => {
                (attach.issued_at, Reply::Attach(AttachReply::SignedOut))
            }
            Command::Ack { by, ack: sent, .. } if by.issued_at > 0 => (by.issued_at, ack(Key { id: sent.id.clone(), window: sent.window })),
            Command::Dismiss { by, id, window, .. } if by.issued_at > 0 => (by.issued_at, ack(Key { id: id.clone(), window: *window })),
            Command::DismissWithData { by, key, .. } if by.issued_at > 0 => (by.issued_at, ack(key.clone())),
            Command::Track { track, .. } | Command::TrackWithValues { track, .. } if track.issued_at > 0 => {
                (track.issued_at, Reply::Track(TrackReply::SignedOut))
            }
            _ => return None,
        };
        let is_revoked = self.is_revoked_by_erasure(command.user()?, issued_at, command.is_from_link());
        // The rejected command has written the ID to the log again.
        self.storage_effects.has_erased |= is_revoked;
        is_revoked.then_some(reply)
    }

    pub(crate) fn is_revoked_by_erasure(&self, user: &UserId, issued_at: u64, is_link: bool) -> bool {
        let revokes =
            |kind| self.erased_sign_outs.before(self.settings.hash_key, user, kind, self.now).is_some_and(|before| issued_at < before);
        revokes(Revoked::AllTokens) || is_link && revokes(Revoked::Links)
    }

    pub(crate) fn forget(&mut self, id: &UserId, effects: &mut Vec<Effect>) -> Reply {
        // Part of the data may already have moved to the merge target.
        if self.users.hot(id).is_some_and(User::is_moving) {
            return Reply::NotYet;
        }
        self.with_user(id, effects, |user, context| user.forget(context));
        self.finish_erasure(id);
        Reply::Done
    }
}
