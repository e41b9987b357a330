//! Commands for trying out, measuring and checking a cluster. A serving node uses none of them.

pub mod bench;
pub mod demo;
pub mod history;
pub mod local_cluster;
