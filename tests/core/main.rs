//! Tests of the ledger in isolation: one test per rule, and property tests over random commands.

mod harness;
#[path = "../support/seeded.rs"]
mod seeded;
mod delivery;
mod connections;
mod campaign;
mod audience;
mod formats;
mod random;
mod public_api;
