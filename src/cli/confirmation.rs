//! Asks on a terminal before a command does something that cannot be undone. Scripts are never asked.

use std::io::{self, IsTerminal};

use anyhow::bail;

use super::output;

/// Returns whether a user can see a question and answer it.
pub(super) fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks whether to continue, and fails unless the answer is yes.
pub(super) fn ask() -> anyhow::Result<()> {
    output::note(format_args!("Continue? [y/N]"));
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    if !["y", "yes"].contains(&answer.trim().to_lowercase().as_str()) {
        bail!("cancelled; nothing was changed");
    }
    Ok(())
}
