//! Emits revocations, and turns them back into changes of a restored ledger.

use std::collections::{BTreeMap, BTreeSet};

use sha2::{Digest as _, Sha256};

use crate::ledger::features::deletion;
use crate::ledger::ledger::Ledger;
use crate::ledger::merge::MergeStep;
use crate::ledger::model::limits::HashKey;
use crate::ledger::model::{Command, Settings, UserId, Version};
use crate::ledger::responses::ResponseKey;
use crate::ledger::responses::deletion::{Deletion, Part};
use crate::ledger::responses::revocation::{Revocation, RevocationKind};
use crate::ledger::storage::sign_outs::{HashedId, Revoked, hash};
use crate::ledger::user::state::profile::SignedOut;

/// Stands for answers that only the response store and the outcomes have. A hash of 0 would mean no answers.
const UNKNOWN_ANSWERS: u32 = 1;

fn id_of(HashKey(key): HashKey) -> u64 {
    let digest = Sha256::digest(key);
    u64::from_le_bytes(std::array::from_fn(|index| digest[index]))
}

impl Ledger {
    pub(in crate::ledger) fn record_revocation(&mut self, id: &UserId, kind: RevocationKind) {
        let key = self.settings.hash_key;
        // Only a log of the first releases has no key, and the hash would then be easy to reverse.
        if key == HashKey::default() {
            return;
        }
        let revoked = if matches!(kind, RevocationKind::SignOut { .. }) { Revoked::AllTokens } else { Revoked::Links };
        self.storage_effects.revocations.push(Revocation { at: self.now, key_id: id_of(key), user: hash(key, id, revoked), kind });
    }

    /// Selects the revocations of this shard that are not older than its state. Repeating one is harmless.
    #[must_use]
    pub fn missed_revocations(&self, revocations: &BTreeSet<Revocation>) -> Vec<Revocation> {
        if mutant!(RestoreUndoesErasure) {
            return Vec::new();
        }
        let key_id = id_of(self.settings.hash_key);
        revocations.iter().filter(|revocation| revocation.key_id == key_id && revocation.at >= self.now).copied().collect()
    }

    /// Makes a restored ledger reject the tokens, links and messages that `missed` has revoked. This also covers users
    /// whom the backup does not have.
    pub fn restore_rejections(&mut self, missed: &[Revocation]) {
        for revocation in missed {
            match revocation.kind {
                RevocationKind::Erasure => self.erased_sign_outs.restore(revocation.user, SignedOut::by_erasure(revocation.at)),
                RevocationKind::SignOut { before } => self.erased_sign_outs.restore(revocation.user, SignedOut::permanent(before)),
                RevocationKind::ResponseDeletion { .. } => {}
            }
        }
    }

    /// Returns the commands that remove the data that `missed` has removed. `respondents` are the users in the response
    /// store. Visits every user and outcome.
    pub fn commands_to_repeat(&self, missed: &[Revocation], respondents: impl Iterator<Item = UserId>) -> Vec<Command> {
        let mut by_user: BTreeMap<HashedId, Vec<RevocationKind>> = BTreeMap::new();
        for revocation in missed.iter().filter(|revocation| revocation.removes_data()) {
            by_user.entry(revocation.user).or_default().push(revocation.kind);
        }
        if by_user.is_empty() {
            return Vec::new();
        }
        let kinds_of = |id: &UserId| by_user.get(&hash(self.settings.hash_key, id, Revoked::Links)).map_or(&[][..], Vec::as_slice);

        let mut merge_entries = BTreeSet::new();
        for known in self.users.iter() {
            for merge in known.user(self.settings.window_carry).merges() {
                if kinds_of(&merge.from).contains(&RevocationKind::Erasure) {
                    merge_entries.insert((known.id().clone(), merge.from.clone()));
                }
            }
        }
        let users = self.users.iter().map(|known| known.id().clone());
        let all_ids = users.chain(self.outcomes.iter().map(|outcome| outcome.user)).chain(respondents);
        let affected: BTreeSet<UserId> = all_ids.filter(|id| !kinds_of(id).is_empty()).collect();

        let unlink = |(user, other)| Command::Merge { user, other, step: MergeStep::Unlink };
        let mut commands: Vec<Command> = self.upgrade_command().into_iter().chain(merge_entries.into_iter().map(unlink)).collect();
        for id in affected {
            commands.extend(kinds_of(&id).iter().filter_map(|kind| self.command_to_repeat(&id, *kind)));
        }
        commands
    }

    /// An erasure or a deletion raises its shard's rules, so that old messages are skipped. Repeating it must do so too.
    fn upgrade_command(&self) -> Option<Command> {
        let can_upgrade = (Version::OLDEST_SERVED..Version::NEWEST).contains(&self.settings.version);
        can_upgrade.then(|| Command::Upgrade { settings: Settings { version: Version::NEWEST, ..self.settings.clone() } })
    }

    fn command_to_repeat(&self, id: &UserId, kind: RevocationKind) -> Option<Command> {
        match kind {
            RevocationKind::Erasure => Some(self.erasure_of(id)),
            RevocationKind::ResponseDeletion { campaign, window, is_moved } => {
                let deletion = self.deletion_of(ResponseKey { campaign, user: id.clone(), window }, is_moved);
                Some(Command::DeleteResponses { deletions: vec![deletion], expiry: None })
            }
            RevocationKind::SignOut { .. } => None,
        }
    }

    fn erasure_of(&self, id: &UserId) -> Command {
        // The backup may have caught the user in a merge, for which `Forget` would wait.
        match self.users.hot(id).filter(|user| user.is_moving()).and_then(|user| user.merged_into()) {
            Some(target) => Command::Merge { user: id.clone(), other: target.clone(), step: MergeStep::Forget { taken: u32::MAX } },
            None => Command::Forget { user: id.clone() },
        }
    }

    /// Describes whichever answers the ledger has under this key. They may be older than those that were deleted.
    fn deletion_of(&self, key: ResponseKey, is_moved: bool) -> Deletion {
        let user = self.users.get(&key.user).map(|known| known.user(self.settings.window_carry));
        let part = if is_moved {
            Part::MovedByMerge
        } else if user.as_ref().is_some_and(|user| user.merged_into().is_some()) {
            Part::LeftByMerge
        } else {
            Part::Whole
        };
        let mut deletion = Deletion { hash: UNKNOWN_ANSWERS, settled: key.window.opened_at()..=self.now, changed_at: self.now, part, key };
        if let Some((user, campaign)) = user.zip(self.campaigns.by_number(deletion.key.campaign)) {
            deletion.hash = deletion::hash_of_any_answers(&user, campaign, &deletion).unwrap_or(UNKNOWN_ANSWERS);
        }
        deletion
    }
}
