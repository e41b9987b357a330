//! Encodings, snapshots and upgrades of the rule version.

pub mod snapshots;
#[cfg(feature = "server")]
mod encoding;
mod upgrades;
