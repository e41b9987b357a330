//! Campaigns, targeting and results across several nodes.

mod campaigns;
pub mod responses;
mod triggers;
mod audiences;
mod device_tags;
mod imports;
pub mod bulk;
mod experiments;
mod requests;
mod usage;
mod logouts;
