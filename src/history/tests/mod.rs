//! Tests of the checker on synthetic histories.

mod documented;
mod large;
mod odd;
mod planted;
pub(super) mod samples;
