//! Tests of the ledger in isolation: one test per rule, and property tests over random commands.

mod harness;
#[path = "../support/seeded.rs"]
mod seeded;
mod lifetimes;
mod windows;
mod states;
mod devices;
mod reattach;
mod takeover;
mod limits;
mod device_scope;
mod campaigns;
mod targeting;
mod write_times;
mod conditions;
mod eligibility;
mod samples;
mod capacity;
mod audit;
mod groups;
mod merges;
mod device_scope_merges;
mod outcomes;
mod responses;
mod revisions;
mod offline;
mod show_on;
mod snapshots;
mod properties;
mod edge_model;
mod owner_model;
mod failover;
mod encoding;
mod upgrades;
mod public_api;
