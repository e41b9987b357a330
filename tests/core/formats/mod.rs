//! Encodings, snapshots, upgrades of the rule version, and recordings of the released rules.

pub mod snapshots;
#[cfg(feature = "server")]
mod encoding;
mod upgrades;
pub mod recordings;
