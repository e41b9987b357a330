//! Encodings, snapshots and upgrades of the rule version.

pub mod snapshots;
mod encoding;
mod upgrades;
