//! Which node does what: links between nodes, who owns which shard, who is a member, and where replicas lie. It moves replicas and leaders; it never looks into a ledger.
//!
//! [`links`] carry everything. The meta group makes [`meta::MetaState`] of [`meta_command::Command`]s, the same on every node: members, settings, and where replicas are wanted,
//! which [`placement`] says. [`known_disks`] tells a disk that went back in time.
//! [`pulse`]s tell who owns what, and [`directory`] keeps it; [`forward`] finds the owner by it. [`membership`] changes the members,
//! [`balancer`] brings replicas and leaders to where they are wanted, [`wall_clocks`] finds the clock that is off, [`status`] shows all of it, [`figures`] what the nodes measure.
//!
//! Words of this room: a **group** is a shard's Raft group or the meta group; a node's **standing** is what it is in the cluster, its state is how it is.

pub mod known_disks;
pub mod links;
mod format;
pub mod meta;
pub mod balancer;
pub mod directory;
pub mod forward;
pub mod membership;
pub mod wall_clocks;
pub mod status;
pub mod metrics;
#[cfg(test)]
mod testing;
#[cfg(test)]
#[path = "../../tests/fuzz/checks/cluster.rs"]
mod fuzz_checks;

// Module paths of version 0.1.0.
#[doc(hidden)]
pub use self::balancer::{ops as balancer_ops, placement, step as balancer_step};
#[doc(hidden)]
pub use self::directory::{heartbeat as pulse, lease as directory_lease};
#[doc(hidden)]
pub use self::forward::serve as forward_serve;
#[doc(hidden)]
pub use self::membership::{addresses, wipe as membership_wipe, wire as membership_wire};
#[doc(hidden)]
pub use self::meta::{command as meta_command, group as meta_group};
#[doc(hidden)]
pub use self::metrics as figures;
