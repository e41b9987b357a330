//! `engage backup --list` and `engage backup --verify`: inspect stored backups. Neither needs a running node.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Context as _;
use serde_json::json;

use super::argument::{BackupArgument, Source, warn_if_future};
use super::backup::Backup;
use crate::backup::{Inventory, StoredBackup};
use crate::cli::output;
use crate::cli::progress::ProgressDisplay;
use crate::node::backup;

impl Backup {
    /// Prints the backups in a directory or under a prefix, newest first.
    pub(in crate::cli) async fn list(&self, argument: &Path) -> anyhow::Result<()> {
        let (BackupArgument::Single(directory) | BackupArgument::Directory(directory)) = BackupArgument::parse(argument)?;
        let Inventory { backups, unreadable } = Inventory::of(&directory).await?;
        output::warnings(&unreadable.iter().map(ToString::to_string).collect::<Vec<_>>());
        for backup in &backups {
            warn_if_future(&backup.file, backup.made_at_ms);
        }
        if self.json {
            let entry = |StoredBackup { file, cluster_id, made_at_ms, bytes }| {
                let file = file.to_string();
                json!({ "file": file, "cluster_id": cluster_id, "made_at": made_at_ms, "bytes": bytes })
            };
            return output::json(&json!({ "backups": backups.into_iter().map(entry).collect::<Vec<_>>() }));
        }
        if backups.is_empty() {
            output::note(format_args!("no backups in {directory}"));
            return Ok(());
        }
        let row =
            |backup: StoredBackup| [backup.cluster_id, output::time(backup.made_at_ms), backup.bytes.to_string(), backup.file.to_string()];
        output::escaped_table(["CLUSTER", "TIME", "BYTES", "FILE"], backups.into_iter().map(row))
    }

    /// Checks that a backup can be restored. In a directory, checks the newest backup and never falls back to an older one.
    pub(in crate::cli) async fn verify(&self, argument: &Path) -> anyhow::Result<()> {
        let file = match Source::find(argument).await? {
            Source::Single(file) => file,
            Source::Directory { directory, backups } => {
                let clusters: BTreeSet<&str> = backups.iter().map(|backup| backup.cluster_id.as_str()).collect();
                if clusters.len() > 1 {
                    output::note(format_args!(
                        "warning: {directory} holds backups of {} clusters, and only the newest backup is verified; hint: check its cluster below, or name one file",
                        clusters.len()
                    ));
                }
                let newest = backups.into_iter().next();
                newest.with_context(|| format!("no backup found in {directory}; hint: check the URL, or name one file"))?.file
            }
        };
        output::note(format_args!("verifying {file}"));
        let summary = file
            .read(|input| {
                let mut display = ProgressDisplay::new();
                backup::check(input, None, |done| display.set_message(format!("{} read", output::count(done.into(), "shard"))))
            })
            .await?;
        let header = &summary.header;
        warn_if_future(&file, header.made_at_ms);
        if self.json {
            output::json(&json!({ "file": file.to_string(), "cluster_id": header.cluster_id, "made_at": header.made_at_ms,
            "shards": header.shards, "users": summary.users, "buffered_deliveries": summary.buffered_deliveries }))?;
        }
        output::note(format_args!(
            "verified {file}: {} of cluster {} as of {}, {}",
            output::count(header.shards.into(), "shard"),
            header.cluster_id,
            output::time(header.made_at_ms),
            output::count(summary.users, "user"),
        ));
        Ok(())
    }
}
