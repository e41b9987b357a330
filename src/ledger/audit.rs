//! The audit log: which API key changed what, and when. Only shard 0 has entries.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::model::time::LedgerTime;
use super::storage::extensible::impl_extensible;

/// The number of entries that are kept. A new entry beyond it replaces the oldest.
pub const AUDIT_ENTRIES_MAX: usize = 10_000;

/// One successful request. It never contains a user ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct AuditEntry {
    /// Unique to the entry, so that a retried command adds it once.
    pub id: u64,
    /// Set by the ledger.
    pub at: LedgerTime,
    /// The name of the API key.
    pub key: String,
    pub action: String,
    pub target: String,
    pub request_id: String,
}
impl_extensible!(AuditEntry);

/// The newest entries, oldest first. Clones share memory.
#[derive(Clone, Debug, Default)]
pub(crate) struct AuditLog(Arc<VecDeque<Arc<AuditEntry>>>);

impl AuditLog {
    /// Appends an entry, unless it is already present.
    pub fn append(&mut self, entry: AuditEntry) {
        if self.iter().all(|known| known.id != entry.id) {
            self.restore(entry);
        }
    }

    /// Appends an entry from a snapshot.
    pub fn restore(&mut self, entry: AuditEntry) {
        let entries = Arc::make_mut(&mut self.0);
        if entries.len() >= AUDIT_ENTRIES_MAX {
            entries.pop_front();
        }
        entries.push_back(Arc::new(entry));
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &AuditEntry> + ExactSizeIterator {
        self.0.iter().map(Arc::as_ref)
    }
}
