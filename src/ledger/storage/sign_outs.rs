//! Erasures and sign-outs, stored under a keyed hash of the user's ID.
//!
//! An erasure is remembered for 90 days, which is the longest lifetime of a link. A sign-out moves here when its user is
//! erased, or after 90 days. It then stays, because the application's tokens can have any lifetime.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::ledger::model::limits::HashKey;
use crate::ledger::model::time::NEVER;
use crate::ledger::model::{LedgerTime, UserId};
use crate::ledger::user::state::profile::{SIGN_OUT_RETENTION, SignedOut};

/// Approximate memory use of one entry in both maps.
const ENTRY_BYTES: u64 = 96;
/// Maximum number of expired entries that one command removes.
const EXPIRED_MAX: usize = 1_024;

/// A truncated HMAC-SHA-256 of a user ID.
pub(crate) type HashedId = [u8; 16];

/// Sign-outs by hashed ID. Clones share their memory until one of them changes.
#[derive(Clone, Debug, Default)]
pub(crate) struct ErasedSignOuts(Arc<Entries>);

#[derive(Clone, Debug, Default)]
struct Entries {
    by_id: BTreeMap<HashedId, SignedOut>,
    /// Derived index for expiry.
    by_time: BTreeSet<(LedgerTime, HashedId)>,
}

/// The tokens that an entry rejects.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Revoked {
    AllTokens,
    /// The entry of an erasure. Its `at` is the time of that erasure.
    Links,
}

pub(crate) fn hash(key: HashKey, user: &UserId, revoked: Revoked) -> HashedId {
    match revoked {
        Revoked::AllTokens => key.hash(&[user.as_bytes()]),
        // No ID has this byte.
        Revoked::Links => key.hash(&[user.as_bytes(), &[0]]),
    }
}

impl ErasedSignOuts {
    pub fn is_empty(&self) -> bool {
        self.0.by_id.is_empty()
    }

    /// Returns the approximate memory use.
    pub fn bytes(&self) -> u64 {
        self.0.by_id.len() as u64 * ENTRY_BYTES
    }

    /// Stores a sign-out, combining it with an earlier one of the same ID.
    pub fn insert(&mut self, key: HashKey, user: &UserId, revoked: Revoked, signed_out: SignedOut) {
        self.restore(hash(key, user, revoked), signed_out);
    }

    /// Like [`ErasedSignOuts::insert`], for an ID that is already hashed. An entry whose `at` is [`NEVER`] stays.
    pub fn restore(&mut self, id: HashedId, mut signed_out: SignedOut) {
        let entries = Arc::make_mut(&mut self.0);
        if let Some(earlier) = entries.by_id.get(&id) {
            entries.by_time.remove(&(earlier.at, id));
            signed_out = SignedOut { before: signed_out.before.max(earlier.before), at: signed_out.at.max(earlier.at) };
        }
        if signed_out.at != NEVER {
            entries.by_time.insert((signed_out.at, id));
        }
        entries.by_id.insert(id, signed_out);
    }

    /// Returns the issue time before which the user's tokens are rejected.
    pub fn before(&self, key: HashKey, user: &UserId, revoked: Revoked, at: LedgerTime) -> Option<u64> {
        self.get(key, user, revoked, at).map(|signed_out| signed_out.before)
    }

    /// Returns when the user was last erased, if that was within the last 90 days.
    pub fn erased_at(&self, key: HashKey, user: &UserId, at: LedgerTime) -> Option<LedgerTime> {
        self.get(key, user, Revoked::Links, at).map(|erasure| erasure.at)
    }

    fn get(&self, key: HashKey, user: &UserId, revoked: Revoked, at: LedgerTime) -> Option<&SignedOut> {
        self.0.by_id.get(&hash(key, user, revoked)).filter(|signed_out| signed_out.at.plus(SIGN_OUT_RETENTION) > at)
    }

    /// Returns when the oldest entry expires.
    pub fn next_due(&self) -> Option<LedgerTime> {
        self.0.by_time.first().map(|(at, _)| at.plus(SIGN_OUT_RETENTION))
    }

    /// Removes a batch of expired entries.
    pub(crate) fn pass_time(&mut self, at: LedgerTime) {
        for _ in 0..EXPIRED_MAX {
            if self.next_due().is_none_or(|due| due > at) {
                return;
            }
            let entries = Arc::make_mut(&mut self.0);
            if let Some((_, id)) = entries.by_time.pop_first() {
                entries.by_id.remove(&id);
            }
        }
    }

    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&HashedId, &SignedOut)> {
        self.0.by_id.iter()
    }
}
