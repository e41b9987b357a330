//! The commands that start a node or check its configuration.

pub(super) mod serve;
pub(super) mod join;
pub(super) mod check;
pub(super) mod parent_watch;
pub(super) mod slow_disk;
pub(super) mod startup_message;
