//! `engage restore`: creates the data directory of a new single-node cluster from a backup. Does not start the node.

use std::path::{Path, PathBuf};

use anyhow::bail;
use clap::Args;
use serde_json::json;

use super::output;
use super::progress::ProgressDisplay;
use crate::config::{Config, Storage};
use crate::node::backup;

#[derive(Debug, Args)]
pub(super) struct Restore {
    /// Backup file to restore
    file: PathBuf,
    /// Configuration file of the node that will serve the data [default: `ENGAGE_CONFIG`, if set]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Move any existing node data to the set-aside folder in the data directory
    #[arg(long)]
    set_aside: bool,
    /// Print the summary as JSON
    #[arg(long)]
    json: bool,
}

impl Restore {
    pub(super) fn run(&self) -> anyhow::Result<()> {
        let config = Config::load(self.config.as_deref())?;
        if config.node.storage == Storage::Memory {
            bail!("cannot restore with node.storage = \"memory\"; hint: set it to \"disk\"");
        }
        let data_dir = config.node.data_dir.display();
        if self.set_aside {
            self.make_room(&config)?;
        }
        output::note(format_args!("restoring {} into {data_dir}", self.file.display()));
        let mut shown = ProgressDisplay::new();
        let all = config.cluster.shards;
        let restored = backup::restore(&self.file, &config, |done| shown.count(done.into(), all.into(), "shards restored"));
        drop(shown);
        let summary = restored?;
        let from = &summary.header;
        if self.json {
            output::json(
                &json!({ "data_dir": config.node.data_dir, "from_cluster_id": from.cluster_id, "made_at": from.made_at_ms, "shards": from.shards,
                "users": summary.users, "buffered_deliveries": summary.buffered_deliveries }),
            )?;
        }
        output::note(format_args!(
            "{data_dir} now holds {} from cluster {} as of {}, ready to start as a new single-node cluster\n{}",
            output::count(summary.users, "user"),
            from.cluster_id,
            output::time(from.made_at_ms),
            next(self.config.as_deref(), &config.cluster_address(config.cluster.listen.port())),
        ));
        Ok(())
    }

    /// Sets the existing data aside, but only after verifying the backup. If the backup is unusable, the existing data
    /// is the best copy.
    fn make_room(&self, config: &Config) -> anyhow::Result<()> {
        let mut shown = ProgressDisplay::new();
        let all = config.cluster.shards;
        backup::check_for(&self.file, all, |done| shown.count(done.into(), all.into(), "shards read"))?;
        drop(shown);
        if let Some(place) = backup::make_room(&config.node.data_dir)? {
            output::note(format_args!("moved the old data from {} to {}", config.node.data_dir.display(), place.display()));
        }
        Ok(())
    }
}

/// Returns the commands to run next, on this machine and on the other nodes.
fn next(file: Option<&Path>, address: &str) -> String {
    let own = file.map(|file| format!(" --config {}", file.display())).unwrap_or_default();
    let others = file.map_or("", |_| " --config <its configuration>");
    format!("start it: engage serve{own}\nthen, on each other machine: engage join {address}{others} --set-aside")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_steps_repeat_the_config_option() {
        let told = next(Some(Path::new("node1.toml")), "n1:7401");
        assert!(told.contains("engage serve --config node1.toml\n"), "{told}");
        assert!(told.ends_with("engage join n1:7401 --config <its configuration> --set-aside"), "{told}");
        assert!(!next(None, "n1:7401").contains("--config"));
    }
}
