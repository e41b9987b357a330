//! Campaigns, targeting and results across several nodes.

mod campaigns;
pub mod responses;
mod triggers;
mod audiences;
mod imports;
mod experiments;
mod requests;
