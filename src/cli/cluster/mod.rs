//! The commands that inspect and change a running cluster.

pub(super) mod status;
pub(super) mod drain;
pub(super) mod rebalance;
pub(super) mod remove;
pub(super) mod zone_warning;
