//! Rule versions.
//!
//! During a rolling upgrade, the replicas of a shard run two consecutive releases and must still reach the same state.
//! A ledger therefore uses a rule version that all replicas support, and writes only formats that this version can
//! read. [`super::command::Command::Upgrade`] or the settings of a takeover raise the version. It never decreases.
//!
//! A shard serves only under [`Version::OLDEST_SERVED`] or newer rules. Older rules are applied to replay old logs, and
//! their gates are in `replay_only.rs`. The gates of newer rules belong here, each named for its feature. Use a
//! predicate to choose between behaviours, or a constant where a [`Version`] value is needed.

use serde::{Deserialize, Serialize};

/// A version of the ledger's rules and of the formats that a shard writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Version(pub u16);

impl Version {
    /// The original rules and formats.
    pub const FIRST: Version = Version(1);
    /// The rules of 0.8.0. A takeover raises older rules to these, and a peer must support them.
    pub const OLDEST_SERVED: Version = Version(13);
    /// The rules of 0.9.0, which are the newest that this build supports.
    pub const NEWEST: Version = Version(14);
}

impl Default for Version {
    /// A log that records no version was created under rule version 1.
    fn default() -> Version {
        Version::FIRST
    }
}
