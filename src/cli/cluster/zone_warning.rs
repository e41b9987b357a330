//! Warns before `engage drain` or `engage remove` weakens the spread of replicas over zones.

use std::io::{self, IsTerminal};

use anyhow::bail;
use clap::Args;

use crate::cli::output;
use crate::cli::polling::{WaitLimit, is_transient};
use crate::client::Api;

#[derive(Debug, Args)]
pub(in crate::cli) struct ZoneWarning {
    /// Do not ask for confirmation if the replicas would be spread over fewer zones
    #[arg(long, short)]
    yes: bool,
}

impl ZoneWarning {
    /// Prints and returns the warnings about taking `node` out. On a terminal, it also asks whether to continue.
    pub(in crate::cli) async fn confirm(&self, api: &Api, node: &str, wait_limit: &WaitLimit) -> anyhow::Result<Vec<String>> {
        let warnings = wait_limit.call(async || api.warnings_without(node).await, is_transient).await?;
        output::warnings(&warnings);
        if warnings.is_empty() || self.yes || !(io::stdin().is_terminal() && io::stderr().is_terminal()) {
            return Ok(warnings);
        }
        output::note(format_args!("Continue? [y/N]"));
        let mut answer = String::new();
        io::stdin().read_line(&mut answer)?;
        if !["y", "yes"].contains(&answer.trim().to_lowercase().as_str()) {
            bail!("cancelled; nothing was changed");
        }
        Ok(warnings)
    }
}
