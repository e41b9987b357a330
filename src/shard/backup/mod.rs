//! Backup and restore.
//!
//! `export` streams a shard's snapshot from its owner. [`mod@file`] defines the file that holds the snapshots of all
//! shards. [`restore`] turns that file into the data directory of a new single-node cluster, with the help of
//! `campaigns`. [`data_dir`] reads the shards from stopped nodes instead of from owners.

mod campaigns;
pub mod data_dir;
pub(super) mod export;
pub mod file;
pub mod restore;
