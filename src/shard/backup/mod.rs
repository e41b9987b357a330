//! Backup.

pub(super) mod export;
pub mod file;
pub mod restore;
