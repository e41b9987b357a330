//! Counts the operations of one kind that have started and not finished.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A count of unfinished operations. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct InProgress(Arc<AtomicUsize>);

/// Counts one operation until dropped.
#[derive(Debug)]
pub struct InProgressGuard(Arc<AtomicUsize>);

impl InProgress {
    #[must_use]
    pub fn enter(&self) -> InProgressGuard {
        self.0.fetch_add(1, Ordering::AcqRel);
        InProgressGuard(Arc::clone(&self.0))
    }

    #[must_use]
    pub(crate) fn is_busy(&self) -> bool {
        self.0.load(Ordering::Acquire) > 0
    }
}

impl Drop for InProgressGuard {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
    }
}
