//! The state that the Raft groups replicate.
//!
//! Start at `content::Content`. For a shard, the content is a `ledger_cell::LedgerCell`. For the metadata group, it is
//! a [`replicated::Replicated`]. `spill` moves outcomes from memory to mapped files.

pub(super) mod content;
pub(super) mod ledger_cell;
pub(crate) mod replicated;
pub(super) mod spill;
