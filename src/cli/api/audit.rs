//! `engage audit`: prints the audit log.

use clap::Args;

use crate::cli::target::{Permission, Target};
use crate::cli::{input, output};

/// The number of entries that the cluster retains.
const ENTRIES_MAX: u32 = 10_000;

#[derive(Debug, Args)]
pub(in crate::cli) struct Audit {
    /// Print only this many of the newest entries [default: all; the cluster retains 10000]
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<u32>(1..=ENTRIES_MAX))]
    limit: Option<u32>,
    /// Print the entries as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

impl Audit {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let entries = self.target.api(Permission::Admin)?.audit(self.limit).await?;
        if self.json {
            return output::json(&entries);
        }
        if entries.is_empty() {
            output::note(format_args!("the audit log is empty"));
            return Ok(());
        }
        let rows = entries
            .into_iter()
            .map(|entry| [output::time(entry.at), entry.key, entry.action, entry.target, entry.request_id, entry.count.to_string()]);
        output::escaped_table(["TIME", "KEY", "ACTION", "TARGET", "REQUEST", "COUNT"], rows)
    }
}
