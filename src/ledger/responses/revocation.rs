//! Revocations: the erasures, deletions of single responses and sign-outs that a restore must not undo (G17).
//!
//! The ledger emits one for each of those, and the nodes store them outside their backups. A revocation has neither an ID
//! nor an answer. It names its user by a hash under the shard's key, which a restored ledger has too.

use serde::{Deserialize, Serialize};

use crate::ledger::model::{LedgerTime, WindowId};

/// A change that a restore repeats. Its encoding is a stored format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Revocation {
    pub at: LedgerTime,
    /// Identifies the key of `user`, and thereby the shard and its backups.
    pub(crate) key_id: u64,
    /// The hash under which the ledger stores a sign-out, or else that of an erasure.
    pub(crate) user: [u8; 16],
    pub kind: RevocationKind,
}

/// What a revocation has removed. Add new variants at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RevocationKind {
    Erasure,
    /// `is_moved` means that a merge had brought the response's delivery to this user.
    ResponseDeletion {
        campaign: u64,
        window: WindowId,
        is_moved: bool,
    },
    /// `before` is in Unix seconds.
    SignOut {
        before: u64,
    },
}

impl Revocation {
    /// Returns whether it removes stored data.
    #[must_use]
    pub fn removes_data(&self) -> bool {
        matches!(self.kind, RevocationKind::Erasure | RevocationKind::ResponseDeletion { .. })
    }
}
