//! Campaigns, their history and their results.

pub mod campaigns;
pub mod experiments;
mod archives;
pub mod revisions;
pub mod responses;
mod picker;
mod missing_targets;
mod audit;
