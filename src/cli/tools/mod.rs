//! The commands for trying, measuring, checking and packaging Engage.

pub(super) mod demo;
pub(super) mod bench;
pub(super) mod check_history;
pub(super) mod completions;
pub(super) mod manual;
