//! `engage manual`: generates man pages for packagers.

use std::path::PathBuf;

use anyhow::Context;
use clap::{Args, Command};

use crate::cli::output;

#[derive(Debug, Args)]
pub(in crate::cli) struct Manual {
    /// Output directory for engage.1 and one page per command
    folder: PathBuf,
}

impl Manual {
    /// `arguments` is the top-level command.
    pub(in crate::cli) fn run(&self, arguments: Command) -> anyhow::Result<()> {
        std::fs::create_dir_all(&self.folder)
            .and_then(|()| clap_mangen::generate_to(arguments, &self.folder))
            .with_context(|| format!("cannot write the man pages to {}", self.folder.display()))?;
        output::note(format_args!(
            "wrote the man pages to {}; read them with: man -l {}",
            self.folder.display(),
            self.folder.join("engage.1").display()
        ));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_has_a_page() {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let command = Command::new("engage").subcommand(Command::new("serve"));
        Manual { folder: folder.path().join("man1") }.run(command).expect("the pages are written");
        for page in ["engage.1", "engage-serve.1"] {
            assert!(folder.path().join("man1").join(page).exists(), "{page}");
        }
    }
}
