//! The audit log: which API key changed what, and when. Only shard 0 has entries.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::model::{LedgerTime, Millis, Version, impl_extensible};

/// The number of entries that are kept. A new entry beyond it replaces the oldest.
pub const AUDIT_ENTRIES_MAX: usize = 10_000;

/// Actions that scripts and dashboards repeat so often that they would evict all other entries.
const ROUTINE_ACTIONS: [&str; 3] = ["campaign.export", "campaign.add_users", "campaign.links"];
/// Routine from rule version 12.
const IMPORT_ACTIONS: [&str; 2] = ["campaign.mark_finished", "campaign.unmark_finished"];
/// Routine from rule version 14.
const LIST_REMOVAL_ACTION: &str = "campaign.remove_users";
/// How long after an entry a repeat of its routine action is added to it.
const REPEAT_PERIOD: Millis = Millis(3_600_000);
/// The number of an entry's newest repeats whose retried commands are recognized.
const REPEAT_IDS_MAX: usize = 32;

/// One successful request and its repeats. It never contains a user ID.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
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
    /// The number of later requests that this entry also represents. Set by the ledger.
    #[serde(default)]
    pub repeats: u64,
    /// The IDs of the newest repeats. Set by the ledger.
    #[serde(default)]
    pub repeat_ids: Vec<u64>,
}
impl_extensible!(AuditEntry, released: 0, first: u64, as_released: |_| false, until 6: |entry| entry.repeats == 0);

impl AuditEntry {
    fn is_repeat_of(&self, earlier: &AuditEntry, version: Version) -> bool {
        let action = self.action.as_str();
        let is_routine = ROUTINE_ACTIONS.contains(&action)
            || version >= Version::IMPORTS && IMPORT_ACTIONS.contains(&action)
            || version >= Version::LIST_REMOVALS && action == LIST_REMOVAL_ACTION;
        is_routine
            && (&self.key, &self.action, &self.target) == (&earlier.key, &earlier.action, &earlier.target)
            && self.at < earlier.at.plus(REPEAT_PERIOD)
    }
}

/// The newest entries, oldest first. Clones share memory.
#[derive(Clone, Debug, Default)]
pub(crate) struct AuditLog(Arc<VecDeque<Arc<AuditEntry>>>);

impl AuditLog {
    /// Appends an entry or counts it as a repeat, unless it is already present.
    pub fn append(&mut self, entry: AuditEntry, version: Version) {
        if self.iter().any(|known| known.id == entry.id || known.repeat_ids.contains(&entry.id)) {
            return;
        }
        let Some(index) = self.iter().rposition(|known| version.counts_audit_repeats() && entry.is_repeat_of(known, version)) else {
            return self.restore(entry);
        };
        let first = Arc::make_mut(&mut Arc::make_mut(&mut self.0)[index]);
        first.repeats += 1;
        if first.repeat_ids.len() >= REPEAT_IDS_MAX {
            first.repeat_ids.remove(0);
        }
        first.repeat_ids.push(entry.id);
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
