//! The path or URL that `engage backup` and `engage restore` take.

use std::path::Path;

use crate::backup::{BackupError, Location};
use crate::config::BackupUrl;

/// The meaning of the argument.
pub(super) enum BackupArgument {
    /// A plain path, or a URL that ends in `.backup`.
    Single(Location),
    /// Any other URL.
    Directory(Location),
}

impl BackupArgument {
    pub(super) fn parse(argument: &Path) -> Result<BackupArgument, BackupError> {
        let Some(text) = argument.to_str().filter(|text| text.contains("://")) else {
            return Ok(BackupArgument::Single(Location::File(argument.to_owned())));
        };
        let url = text.parse::<BackupUrl>().map_err(BackupError::Url)?;
        if url.is_single_backup() {
            Location::new(url).map(BackupArgument::Single)
        } else {
            Location::new(url).map(BackupArgument::Directory)
        }
    }
}
