//! Warns before `engage drain` or `engage remove` weakens the spread of replicas over zones.

use clap::Args;

use crate::cli::polling::{WaitLimit, is_transient};
use crate::cli::{confirmation, output};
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
        if !warnings.is_empty() && !self.yes && confirmation::is_interactive() {
            confirmation::ask()?;
        }
        Ok(warnings)
    }
}
