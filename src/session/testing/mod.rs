//! Test support for the edge and the owner. [`fakes`] has a scripted ledger and sample values. [`harness`] builds a
//! node around them.

pub(crate) mod fakes;
pub(crate) mod harness;
