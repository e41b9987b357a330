//! The path or URL that `engage backup` and `engage restore` take.

use std::collections::BTreeSet;
use std::path::Path;

use crate::backup::{BackupError, Inventory, Location, StoredBackup, is_future};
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
    /// `backups` is ordered newest first, and omits those that [`candidates`] skips.
    Directory {
        directory: Location,
        backups: Vec<StoredBackup>,
    },
}

impl Source {
    /// Lists the argument if it is a directory or prefix, and warns about each backup that it omits.
    pub(in crate::cli) async fn find(argument: &Path) -> Result<Source, BackupError> {
        let location = match BackupArgument::parse(argument)? {
            BackupArgument::Single(file) if !argument.is_dir() => return Ok(Source::Single(file)),
            BackupArgument::Single(location) | BackupArgument::Directory(location) => location,
        };
        // A URL may also name a single backup whose name does not end in `.backup`.
        if location.backups().await?.is_empty() && location.is_file().await? {
            return Ok(Source::Single(location));
        }
        let Inventory { backups, unreadable } = Inventory::or_empty(&location).await?;
        for error in unreadable {
            output::note(format_args!("warning: skipping a backup: {error}"));
        }
        Ok(Source::Directory { directory: location, backups: candidates(backups) })
    }
}

/// Returns the backups to choose the newest from, and warns about each of the others.
///
/// A file that an operator named may be another cluster's, such as a copy from staging. It counts if it belongs to a
/// cluster that has a backup with a generated name here, or if no backup has such a name.
fn candidates(mut backups: Vec<StoredBackup>) -> Vec<StoredBackup> {
    let generated = backups.iter().filter(|backup| backup.has_generated_name());
    let clusters: BTreeSet<String> = generated.map(|backup| backup.cluster_id.clone()).collect();
    let now_ms = clock::wall_ms();
    backups.retain(|StoredBackup { file, cluster_id, made_at_ms, .. }| {
        if is_future(*made_at_ms, now_ms) {
            output::note(format_args!(
                "warning: skipping {file}, which is dated in the future; hint: check this machine's clock, or name that backup to use it"
            ));
            return false;
        }
        if !clusters.is_empty() && !clusters.contains(cluster_id) {
            let time = output::time(*made_at_ms);
            output::note(format_args!(
                "warning: skipping {file} of {time}, which belongs to another cluster ({cluster_id}) than the backups with generated names; hint: name that backup to use it"
            ));
            return false;
        }
        true
    });
    backups
}

/// Warns if a backup's time shows that a clock is or was wrong.
pub(in crate::cli) fn warn_if_future(file: &Location, made_at_ms: u64) {
    if is_future(made_at_ms, clock::wall_ms()) {
        let time = output::time(made_at_ms);
        output::warnings(&[format!("{file} is dated in the future ({time}), so it may be older than other backups")]);
    }
}
