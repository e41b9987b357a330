//! State.

pub(super) mod machine;
pub(super) mod content;
pub(super) mod ledger_cell;
pub mod replicated;
pub(super) mod spill;
pub(super) mod state_hash;
