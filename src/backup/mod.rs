//! Stores backups in files or in S3, and takes them on a schedule. The file format is in [`crate::shard::backup`].
//!
//! A [`Draft`] is written under a temporary name, read back and verified. Only then does it get a backup's name. The
//! destination is therefore the only record of which backups exist, and nothing about them is replicated.

mod catalog;
mod cut;
mod draft;
mod error;
mod fetcher;
mod inventory;
mod location;
pub(crate) mod revocations;
mod s3;
mod schedule;
mod transfer;

pub(crate) use catalog::{BackupName, Origin, is_future};
pub(crate) use draft::{Draft, Published};
pub(crate) use error::BackupError;
pub(crate) use fetcher::Fetcher;
pub(crate) use inventory::{Inventory, StoredBackup};
pub(crate) use location::Location;
pub(crate) use schedule::{BackupProblem, Schedule};
pub(crate) use transfer::Exports;
