//! Simulates a slow disk on one node for `engage bench deliver --slow-disk`.

use clap::Args;

use crate::cli::input;
use crate::config::Span;
use crate::node;

/// A hidden option that the benchmark passes to the slow node.
#[derive(Debug, Args)]
pub(in crate::cli) struct SlowDisk {
    #[arg(long, hide = true, value_name = "SPAN", value_parser = input::span())]
    slower_syncs: Option<Span>,
}

impl SlowDisk {
    /// If the option is set, adds its delay to every sync in this process.
    pub(in crate::cli) fn apply(&self) {
        if let Some(delay) = self.slower_syncs {
            node::slow_down_disk(delay.duration());
        }
    }
}
