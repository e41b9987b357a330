//! Campaigns, their history and their results.

pub mod campaigns;
pub mod experiments;
mod archives;
mod cap;
mod quotas;
mod schedules;
mod sample_user;
mod requests;
mod once_per_person;
mod imports;
mod lists;
mod event_values;
mod links;
mod visitors;
#[cfg(feature = "server")]
mod false_winners;
pub mod revisions;
pub mod responses;
mod picker;
mod missing_targets;
mod recorded_stops;
mod audit;
