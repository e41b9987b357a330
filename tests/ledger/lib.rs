//! The ledger, its unit tests and `tests/core` as one crate. `cargo test` runs the same tests against the whole server.
#![cfg(test)]

// `tests/core` imports the ledger from `engage`.
extern crate self as engage;

#[macro_use]
#[path = "../../src/mutant.rs"]
pub mod mutant;
#[path = "../../src/ledger/mod.rs"]
pub mod ledger;

#[path = "../support/seeded.rs"]
mod seeded;
#[path = "../core/harness.rs"]
mod harness;
#[path = "../core/delivery/mod.rs"]
mod delivery;
#[path = "../core/connections/mod.rs"]
mod connections;
#[path = "../core/campaign/mod.rs"]
mod campaign;
#[path = "../core/audience/mod.rs"]
mod audience;
#[path = "../core/formats/mod.rs"]
mod formats;
#[path = "../core/random/mod.rs"]
mod random;
