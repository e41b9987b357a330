//! The version of the rules that a ledger goes by, and of the formats that its shard writes.
//!
//! Replicas of one shard may run on two neighbouring versions of the program. They must come to the same state, so a ledger goes by the rules that all of them know until a command
//! ([`super::Command::Upgrade`], or the settings of a takeover) raises it, for good. Before that, all is written so that the version before reads it.

use serde::{Deserialize, Serialize};

/// See the head of the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Version(pub u16);

impl Version {
    /// What commit 1f145af writes.
    pub const RELEASED: Version = Version(1);
    /// Times that begin with the publish, `forever`, answers in outcomes, readers, campaigns, merges.
    pub const SECOND: Version = Version(2);
    /// Outcomes go when their time is over, also where few happen, and stay while their campaign exists. A merge takes nothing away for want of room. A `ttl` ends what is on a screen,
    /// wherever the session window ends.
    pub const THIRD: Version = Version(3);
    /// An edit of a campaign concerns those, too, who wait for it. What a publisher took back from one id of a person ends the other's. Who puts something off has seen it.
    /// Nodes tell each other all that a newer token says, and what happened to an engagement that is remembered no more.
    pub const FOURTH: Version = Version(4);
    /// A campaign whose end is put off comes to those who were not shown it before; whoever is in the midst of one that asks again is asked once; what was done in one stays done when it
    /// asks more seldom, or the person gets another id. Who puts something off has seen it in every respect. The newest token's tags count though its device has gone.
    /// Changes of campaigns come first to those who are there. Outcomes take room before they are packed, too, and of a few pieces none goes whole.
    pub const FIFTH: Version = Version(5);
    /// Where both ids of a merge had an engagement for each device, every device's answer counts for its own copy; what a device has done, or a publisher has taken back, does not
    /// come from the other id; and what is open goes on though the person's own has expired. A withdrawal waits for a merge that is under way.
    pub const SIXTH: Version = Version(6);
    /// What this program knows.
    pub const NEWEST: Version = Version::SIXTH;
}

impl Default for Version {
    /// A log that says nothing of it was begun by the released version.
    fn default() -> Version {
        Version::RELEASED
    }
}
