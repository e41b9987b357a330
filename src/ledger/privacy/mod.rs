//! Erasing and exporting a user.
//!
//! `erase` removes a user from the ledger, and `sign_outs` keeps an erased user's tokens invalid without keeping the
//! ID. [`export`] reads everything that the ledger holds about a user.

mod erase;
pub(super) mod sign_outs;
pub mod export;
