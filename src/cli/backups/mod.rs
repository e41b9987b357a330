//! The commands that create, inspect and restore backups.

pub(super) mod backup;
pub(super) mod argument;
pub(super) mod data_dirs;
pub(super) mod inspect;
mod relay;
pub(super) mod restore;
mod restore_revocations;
mod restore_secrets;
