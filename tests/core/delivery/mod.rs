//! The life of a delivery, from its publish to its outcome.

mod lifetimes;
mod windows;
mod states;
mod limits;
mod groups;
mod offline;
mod late_records;
mod survey_answers;
mod outcomes;
pub mod merges;
mod timing;
mod jobs;
mod revocations;
