//! Tests.

mod documented;
mod large;
mod odd;
mod planted;
pub(super) mod samples;
