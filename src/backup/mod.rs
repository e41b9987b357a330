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
mod s3;
mod schedule;
mod transfer;

pub use catalog::{BackupName, Origin, is_future};
pub use draft::{Draft, Published};
pub use error::BackupError;
pub use fetcher::Fetcher;
pub use inventory::{Inventory, StoredBackup};
pub use location::Location;
pub use schedule::{BackupProblem, Schedule};
pub use transfer::Exports;
