//! The state that the Raft groups replicate.
//!
//! Start at `machine::Machine`, openraft's state machine, which applies entries to a `content::Content`. For a shard,
//! the content is a `ledger_cell::LedgerCell`. For the metadata group, it is a [`replicated::Replicated`]. `spill`
//! moves outcomes from memory to mapped files, and `state_hash` hashes replicas for comparison.

pub(super) mod machine;
pub(super) mod content;
pub(super) mod ledger_cell;
pub mod replicated;
pub(super) mod spill;
pub(super) mod state_hash;
