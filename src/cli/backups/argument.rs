//! The path or URL that `engage backup` and `engage restore` take.

use std::path::Path;

use crate::backup::{BackupError, BackupName, Location, is_future};
use crate::cli::output;
use crate::config::BackupUrl;
use crate::util::clock;

/// The meaning of the argument.
pub(in crate::cli) enum BackupArgument {
    /// A plain path, or a URL that ends in `.backup`.
    Single(Location),
    /// Any other URL.
    Directory(Location),
}

impl BackupArgument {
    pub(in crate::cli) fn parse(argument: &Path) -> Result<BackupArgument, BackupError> {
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

/// The existing backups that an argument refers to.
pub(in crate::cli) enum Source {
    Single(Location),
    /// `names` is ordered newest first, and omits backups that are dated in the future.
    Directory {
        directory: Location,
        names: Vec<BackupName>,
    },
}

impl Source {
    /// Lists the argument if it is a directory or prefix, and warns about each backup that it omits.
    pub(in crate::cli) async fn find(argument: &Path) -> Result<Source, BackupError> {
        let location = match BackupArgument::parse(argument)? {
            BackupArgument::Single(file) if !argument.is_dir() => return Ok(Source::Single(file)),
            BackupArgument::Single(location) | BackupArgument::Directory(location) => location,
        };
        let names = location.backups().await?;
        // A URL may also name a single backup whose name does not end in `.backup`.
        if names.is_empty() && location.is_file().await? {
            return Ok(Source::Single(location));
        }
        let now_ms = clock::wall_ms();
        let (future, names): (Vec<_>, Vec<_>) = names.into_iter().partition(|name| is_future(name.made_at_ms, now_ms));
        for name in future {
            output::note(format_args!(
                "warning: skipping {}, which is dated in the future; hint: check this machine's clock, or name that backup to use it",
                location.join(&name.to_string())
            ));
        }
        Ok(Source::Directory { directory: location, names })
    }
}

/// Warns if a backup's time shows that a clock is or was wrong.
pub(in crate::cli) fn warn_if_future(file: &Location, made_at_ms: u64) {
    if is_future(made_at_ms, clock::wall_ms()) {
        let time = output::time(made_at_ms);
        output::warnings(&[format!("{file} is dated in the future ({time}), so it may be older than other backups")]);
    }
}
