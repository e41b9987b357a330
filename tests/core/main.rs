//! The ledger by itself: the rules of the contract, one test each, and properties over random commands.

mod person;
#[path = "../support/seeded.rs"]
mod seeded;
mod lifetimes;
mod windows;
mod states;
mod devices;
mod again;
mod takeover;
mod bounds;
mod spread;
mod campaigns;
mod targeting;
mod capacity;
mod audit;
mod groups;
mod merges;
mod merged_spreads;
mod outcomes;
mod responses;
mod offline;
mod show_on;
mod snapshots;
mod properties;
mod edges;
mod owner;
mod failover;
mod travel;
mod upgrades;
mod public_api;
