//! Commands for trying out, measuring and checking a cluster. A serving node uses none of them.

pub mod bench;
pub(crate) mod demo;
pub mod history;
pub(crate) mod local_cluster;
