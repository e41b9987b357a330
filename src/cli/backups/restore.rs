//! `engage restore`: creates the data directory of a new single-node cluster from a backup. Does not start the node.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::bail;
use clap::Args;
use serde_json::json;

use super::argument::{Source, warn_if_future};
use super::restore_revocations::{self, Repeated};
use super::restore_secrets::SecretsOptions;
use crate::backup::{BackupError, Location, StoredBackup};
use crate::cli::progress::ProgressDisplay;
use crate::cli::{escape, output};
use crate::config::{Config, Storage};
use crate::node::backup::{self, RestoreError, Restored, Revocation, Summary};

const SKIPPED_REVOCATIONS: &str = "warning: later erasures, response deletions and sign-outs are undone; hint: repeat those that must stay";
const DATA_DIR_VARIABLE: &str = "ENGAGE_NODE__DATA_DIR";

#[derive(Debug, Args)]
pub(in crate::cli) struct Restore {
    /// Path or URL of the backup, or an `s3://bucket/prefix` or `file:///directory` URL to restore the newest backup from
    file: PathBuf,
    /// Configuration file of the node that will serve the data [default: `ENGAGE_CONFIG`, if set]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Move any existing node data to the set-aside folder in the data directory
    #[arg(long)]
    set_aside: bool,
    #[command(flatten)]
    secrets: SecretsOptions,
    /// Do not repeat the erasures, response deletions and sign-outs that are newer than the backup
    #[arg(long)]
    skip_revocations: bool,
    /// Print the summary as JSON
    #[arg(long)]
    json: bool,
}

impl Restore {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let config = Config::load(self.config.as_deref())?;
        if config.node.storage == Storage::Memory {
            bail!("cannot restore with node.storage = \"memory\"; hint: set it to \"disk\"");
        }
        let data_dir = config.node.data_dir.display();
        let file = self.choose(config.cluster.shards).await?;
        let header = file.read(backup::read_header).await?;
        self.secrets.provide(&config, header.generated_secrets.as_deref())?;
        let revocations = if self.skip_revocations { BTreeSet::new() } else { restore_revocations::find(&config, &file).await? };
        if self.set_aside
            && let Some(moved_to) = backup::make_room(&config.node.data_dir)?
        {
            output::note(format_args!("moved the old data from {data_dir} to {}", moved_to.display()));
        }
        output::note(format_args!("restoring {file} into {data_dir}"));
        let Restored { summary, contacts, repeated } = restore(&file, config.clone(), revocations).await?;
        let repeated = Repeated::count(&repeated);
        let from = &summary.header;
        warn_if_future(&file, from.made_at_ms);
        if self.json {
            output::json(
                &json!({ "data_dir": config.node.data_dir, "from_cluster_id": from.cluster_id, "made_at": from.made_at_ms, "shards": from.shards,
                "users": summary.users, "buffered_deliveries": summary.buffered_deliveries, "file": file.to_string(), "contacts": contacts,
                "repeated": repeated }),
            )?;
        }
        // Without the variable, the printed commands would start a node from the configured directory.
        let overridden_dir = std::env::var_os(DATA_DIR_VARIABLE).map(|_| config.node.data_dir.as_path());
        output::note(format_args!(
            "{data_dir} now holds {} from cluster {} as of {}, ready to start as a new single-node cluster\n{}\n{}{}",
            output::count(summary.users, "user"),
            from.cluster_id,
            output::time(from.made_at_ms),
            if self.skip_revocations { SKIPPED_REVOCATIONS.to_owned() } else { repeated.describe() },
            contact_lines(&contacts),
            next(self.config.as_deref(), overridden_dir, &config.cluster_address(config.cluster.listen.port())),
        ));
        Ok(())
    }

    /// Returns the backup to restore. With `--set-aside`, it has been verified: if the backup is unusable, the existing
    /// data is the best copy and must stay in place.
    async fn choose(&self, shard_count: u16) -> anyhow::Result<Location> {
        let file = match Source::find(&self.file).await? {
            Source::Single(file) => file,
            Source::Directory { directory, backups } => return newest_good(&directory, backups, shard_count).await,
        };
        if self.set_aside {
            check(&file, shard_count).await?;
        }
        Ok(file)
    }
}

/// Returns the first of `backups`, which are ordered newest first, that passes verification.
async fn newest_good(directory: &Location, backups: Vec<StoredBackup>, shard_count: u16) -> anyhow::Result<Location> {
    let (mut clusters, mut newest_of_each) = (BTreeSet::new(), Vec::new());
    for backup in &backups {
        if clusters.insert(&backup.cluster_id) {
            newest_of_each.push(format!("  {}", backup.file));
        }
    }
    // The newest backup might come from an empty cluster that started after the data was lost.
    if clusters.len() > 1 {
        let (count, list) = (clusters.len(), newest_of_each.join("\n"));
        bail!("{directory} holds backups of {count} clusters; hint: name the backup to restore. The newest of each cluster:\n{list}");
    }
    for StoredBackup { file, .. } in backups {
        match check(&file, shard_count).await {
            Ok(_) => return Ok(file),
            Err(BackupError::Restore(error @ (RestoreError::File { .. } | RestoreError::Shard { .. }))) => {
                output::note(format_args!("warning: skipping a backup: {error}"));
            }
            Err(error) => return Err(error.into()),
        }
    }
    bail!("no usable backup found in {directory}; hint: check the URL, or name one backup file")
}

async fn check(file: &Location, shard_count: u16) -> Result<Summary, BackupError> {
    file.read(move |input| {
        let mut display = ProgressDisplay::new();
        backup::check(input, Some(shard_count), |done| display.count(done.into(), shard_count.into(), "shards read"))
    })
    .await
}

async fn restore(file: &Location, config: Config, revocations: BTreeSet<Revocation>) -> Result<Restored, BackupError> {
    file.read(move |input| {
        let mut display = ProgressDisplay::new();
        backup::restore_with_contacts(input, &config, &revocations, |done| {
            display.count(done.into(), config.cluster.shards.into(), "shards restored")
        })
    })
    .await
}

/// Lists what the restored node will contact. Empty if it contacts nothing.
fn contact_lines(contacts: &[String]) -> String {
    if contacts.is_empty() {
        return String::new();
    }
    let list: String = contacts.iter().map(|contact| format!("  {}\n", escape::line(contact))).collect();
    format!("warning: unless you start it as a drill, the node acts as the real cluster and contacts:\n{list}")
}

/// Returns the commands to run next: for a recovery, on this machine and on the other nodes, and for a drill.
fn next(file: Option<&Path>, overridden_dir: Option<&Path>, address: &str) -> String {
    let variable = overridden_dir.map(|dir| format!("{DATA_DIR_VARIABLE}={} ", escape::quoted(dir))).unwrap_or_default();
    let own = file.map(|file| format!(" --config {}", escape::quoted(file))).unwrap_or_default();
    let others = file.map_or("", |_| " --config <its configuration>");
    format!(
        "for a drill that contacts nothing and writes no backups: {variable}engage serve --drill{own}\n\
         for a recovery, stop every node of the old cluster, then\n\
         start it: {variable}engage serve{own}\n\
         then, on each other machine: engage join {address}{others} --set-aside"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_steps_repeat_the_config_option() {
        let message = next(Some(Path::new("node1.toml")), None, "n1:7401");
        assert!(message.contains("engage serve --config node1.toml\n"), "{message}");
        assert!(message.ends_with("engage join n1:7401 --config <its configuration> --set-aside"), "{message}");
        assert!(!next(None, None, "n1:7401").contains("--config"));
    }

    #[test]
    fn next_steps_repeat_the_data_directory() {
        let message = next(None, Some(Path::new("/var/tmp/a test")), "n1:7401");
        assert!(message.contains(": ENGAGE_NODE__DATA_DIR='/var/tmp/a test' engage serve --drill\n"), "{message}");
    }
}
