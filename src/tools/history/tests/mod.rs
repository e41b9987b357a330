//! Tests of the checker on synthetic histories.

mod cap;
mod clock_steps;
mod copy;
mod documented;
mod jobs;
mod large;
mod lists;
mod unusual;
mod planted;
mod posted;
mod requests;
mod responses;
pub(super) mod samples;
mod slow;
mod tags;
mod triggers;
mod variants;
mod usage;
