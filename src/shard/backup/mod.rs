//! Backup files and restores.
//!
//! [`mod@file`] defines the file that holds the snapshots of all shards. [`restore`] turns that file into the data
//! directory of a new single-node cluster, with the help of `campaigns`. [`data_dir`] reads the shards from stopped
//! nodes, as `shards::export` does from running owners.

mod campaigns;
pub(crate) mod data_dir;
pub(crate) mod file;
pub(crate) mod restore;
