//! The sign-outs and revoked links of erased users, stored under a keyed hash of the ID.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hmac::{Hmac, KeyInit as _, Mac};
use sha2::Sha256;

use crate::ledger::model::limits::HashKey;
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
    Links,
}

fn hash(HashKey(key): HashKey, user: &UserId, revoked: Revoked) -> HashedId {
    let mut mac = Hmac::<Sha256>::new_from_slice(&key).expect("HMAC accepts keys of any length");
    mac.update(user.as_bytes());
    if revoked == Revoked::Links {
        // No ID has this byte.
        mac.update(&[0]);
    }
    let digest = mac.finalize().into_bytes();
    std::array::from_fn(|index| digest[index])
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

    /// Like [`ErasedSignOuts::insert`], for an ID that is already hashed.
    pub fn restore(&mut self, id: HashedId, mut signed_out: SignedOut) {
        let entries = Arc::make_mut(&mut self.0);
        if let Some(earlier) = entries.by_id.get(&id) {
            entries.by_time.remove(&(earlier.at, id));
            signed_out.before = signed_out.before.max(earlier.before);
        }
        entries.by_time.insert((signed_out.at, id));
        entries.by_id.insert(id, signed_out);
    }

    /// Returns the issue time before which the user's tokens are rejected.
    pub fn before(&self, key: HashKey, user: &UserId, revoked: Revoked, at: LedgerTime) -> Option<u64> {
        let signed_out = self.0.by_id.get(&hash(key, user, revoked))?;
        (signed_out.at.plus(SIGN_OUT_RETENTION) > at).then_some(signed_out.before)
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
