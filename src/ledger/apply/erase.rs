//! The shard-wide part of erasing a user. `User::forget` erases the user's own state.

use crate::ledger::ledger::{Ledger, UserTotals};
use crate::ledger::model::reply::{AckReply, AttachReply, TrackReply};
use crate::ledger::model::{Command, Effect, Key, LedgerTime, Reply, UserId};
use crate::ledger::responses::StoreChange;
use crate::ledger::responses::revocation::RevocationKind;
use crate::ledger::storage::sign_outs::Revoked;
use crate::ledger::user::User;
use crate::ledger::user::state::profile::SignedOut;

impl Ledger {
    /// Removes what remains of a user after `User::forget`: outcomes, responses and the ID in a sign-out.
    pub(crate) fn finish_erasure(&mut self, id: &UserId) {
        self.storage_effects.has_erased = true;
        self.record_revocation(id, RevocationKind::Erasure);
        self.campaigns.collection.forget_user(id);
        if id.is_sample() {
            self.campaigns.forget_sample_user();
        }
        if self.settings.version.erase_anonymizes_outcomes() {
            self.outcomes.anonymize(id);
        }
        if !mutant!(ErasureKeepsResponses) {
            self.change_responses(StoreChange::EraseUser(id.clone()));
        }
        if self.settings.version.hashes_erased_sign_outs() {
            self.hash_sign_out(id);
        }
        // Issuing a link stores nothing, so any campaign that can still run may have one for this user.
        let may_have_links = self.settings.version.has_links() && self.campaigns.may_have_links();
        if may_have_links || self.settings.version.skips_erased_messages() {
            self.erased_sign_outs.insert(self.settings.hash_key, id, Revoked::Links, SignedOut::by_erasure(self.now));
        }
    }

    fn hash_sign_out(&mut self, id: &UserId) {
        let Some(user) = self.users.get_mut(id) else { return };
        let before = UserTotals::of(user);
        let Some(signed_out) = user.profile.as_mut().and_then(|profile| profile.signed_out.take()) else { return };
        let signed_out = if self.settings.version.keeps_sign_outs() { SignedOut::permanent(signed_out.before) } else { signed_out };
        self.erased_sign_outs.insert(self.settings.hash_key, id, Revoked::AllTokens, signed_out);
        user.drop_unused_state(self.settings.version);
        user.due = user.next_due(self.now, &self.settings);
        let after = UserTotals::of(user);
        if user.is_empty() {
            self.users.remove(id);
        }
        self.update_indexes(id, before, after);
    }

    /// Stores a sign-out under the hashed ID before it expires from the user's state.
    pub(crate) fn keep_expiring_sign_out(&mut self, id: &UserId, signed_out: Option<SignedOut>) {
        if let Some(SignedOut { before, .. }) = signed_out
            && self.settings.version.keeps_sign_outs()
            && !mutant!(SignOutExpires)
        {
            self.erased_sign_outs.insert(self.settings.hash_key, id, Revoked::AllTokens, SignedOut::permanent(before));
        }
    }

    /// Returns the reply to a command that a hashed sign-out or an erasure rejects.
    pub(crate) fn reject_revoked(&mut self, command: &Command) -> Option<Reply> {
        let id = command.user()?;
        if command.sender_token().is_some() {
            self.keep_expiring_sign_out(id, self.users.hot(id).and_then(|user| user.expiring_sign_out(self.now)));
        }
        if self.erased_sign_outs.is_empty() {
            return None;
        }
        let reply = self.reject_token(command).or_else(|| self.is_from_before_erasure(command).then_some(Reply::Erased))?;
        // The rejected command has written the ID to the log again.
        self.storage_effects.has_erased |= !self.settings.version.keeps_sign_outs() || self.erased_at(id, self.now).is_some();
        Some(reply)
    }

    /// Returns when the user was last erased, if that was within the last 90 days.
    pub(crate) fn erased_at(&self, id: &UserId, at: LedgerTime) -> Option<LedgerTime> {
        self.erased_sign_outs.erased_at(self.settings.hash_key, id, at)
    }

    fn is_from_before_erasure(&self, command: &Command) -> bool {
        let (id, occurred_at) = match command {
            Command::Identify { user, identify } | Command::Group { user, identify } => (user, identify.occurred_at),
            Command::Track { user, track } | Command::TrackWithValues { user, track, .. } => (user, track.occurred_at),
            _ => return false,
        };
        let Some(occurred_at) = occurred_at.filter(|_| self.settings.version.skips_erased_messages()) else { return false };
        self.erased_at(id, self.now).is_some_and(|erased_at| occurred_at < erased_at) && !mutant!(ErasedMessageApplied)
    }

    /// Rejects a token that a hashed sign-out has revoked, or an erased user's link.
    fn reject_token(&self, command: &Command) -> Option<Reply> {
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
        self.is_revoked_by_erasure(command.user()?, issued_at, command.is_from_link()).then_some(reply)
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
