//! `engage serve`: loads the configuration, starts a node and runs it until a signal arrives.

use std::ffi::OsString;
use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use anyhow::bail;
use clap::Args;
use tracing::Level;

use super::parent_watch::ParentWatch;
use super::slow_disk::SlowDisk;
use super::startup_message::{Greeting, NEW_CLUSTER, not_optimised, program};
use crate::cli::output;
use crate::config::secrets::Origin;
use crate::config::{self, Config, Storage};
use crate::mutant;
use crate::node::drill::{self, Mode};
use crate::node::{self, Node, RunEnd, Signals};
use crate::telemetry;
use crate::util::bundles;

#[derive(Debug, Args)]
pub(in crate::cli) struct Serve {
    /// Configuration file [default: `ENGAGE_CONFIG`, if set]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Serve a restored backup as a drill: send no webhooks or traces, write no backups, and call no identity provider
    #[arg(long)]
    drill: bool,
    #[command(flatten)]
    parent_watch: ParentWatch,
    #[command(flatten)]
    slow_disk: SlowDisk,
}

impl Serve {
    pub(in crate::cli) async fn run(self) -> anyhow::Result<()> {
        let mut signals = Signals::listen()?;
        self.parent_watch.start()?;
        self.slow_disk.apply();
        let config = load(self.config.as_deref())?;
        telemetry::install_logs(&config.log.level, config.log.format)?;
        let mode = if self.drill { Mode::Drill } else { Mode::Normal };
        if mode == Mode::Drill {
            drill::check_data(&config)?;
            output::note(format_args!("this is a drill: the node contacts nothing and writes no backups"));
        }
        let data_dir = config.node.data_dir.clone();
        let served = async move {
            let node = tokio::select! {
                biased;
                started = Node::start_in(mode, config) => started?,
                signal = signals.next() => bail!("received {signal} during startup; hint: run the same command again to resume"),
            };
            Started { node, file: file_of(self.config), signals }.serve().await
        };
        let served = served.await;
        node::leave_to_owner(&data_dir);
        served
    }
}

/// Loads the configuration of a starting node and prints any warnings.
pub(in crate::cli) fn load(file: Option<&Path>) -> anyhow::Result<Config> {
    let config = Config::load(file)?;
    if matches!(config.log.format, telemetry::LogFormat::Json) {
        output::use_json_log();
    }
    if let Some(warning) = mutant::warning()? {
        output::note_at(Level::WARN, format_args!("WARNING: {warning}"));
    }
    load_bundles()?;
    if let Some(notice) = not_optimised() {
        output::note(format_args!("{notice}"));
    }
    for advice in config.advice() {
        output::note(format_args!("advice: {advice}"));
    }
    for problem in node::check::expired(&config) {
        output::note_at(Level::WARN, format_args!("WARNING: {problem}"));
    }
    Ok(config)
}

/// Applies `ENGAGE_BUNDLES`, and prints a notice if it is set.
pub(in crate::cli) fn load_bundles() -> anyhow::Result<()> {
    if let Some(folder) = bundles::load_override()? {
        output::note(format_args!("ENGAGE_BUNDLES is set, so the console and the views are served from {}", folder.display()));
    }
    Ok(())
}

/// Returns the configuration file from the command line or the environment.
pub(in crate::cli) fn file_of(given: Option<PathBuf>) -> Option<PathBuf> {
    given.or_else(|| named_by(std::env::var_os(config::FILE_VARIABLE)))
}

/// An empty variable counts as unset, as in [`Config::load`].
fn named_by(variable: Option<OsString>) -> Option<PathBuf> {
    variable.filter(|name| !name.is_empty()).map(PathBuf::from)
}

/// A running node.
pub(in crate::cli) struct Started {
    pub(in crate::cli) node: Node,
    /// The configuration file, if any.
    pub(in crate::cli) file: Option<PathBuf>,
    /// Registered before the node started.
    pub(in crate::cli) signals: Signals,
}

impl Started {
    /// Prints the startup messages, serves until a signal arrives and reports how the node stopped.
    pub(in crate::cli) async fn serve(self) -> anyhow::Result<()> {
        let Started { node, file, mut signals } = self;
        let greeting = Greeting { config: node.config(), url: node.url(), file: file.as_deref(), program: program() };
        output::note(format_args!("{}", greeting.serves()));
        // Anything but a terminal may be a log, which must not contain the link.
        let login_link = std::io::stderr().is_terminal().then(|| node.create_login_link()).flatten();
        output::note(format_args!("{}", greeting.console(login_link)));
        if matches!(node.secrets(), Origin::Created(_)) {
            output::note(format_args!("{}", greeting.first_start()));
        }
        if node.has_made_cluster() {
            output::note(format_args!("{NEW_CLUSTER}"));
        }
        let storage = match node.config().node.storage {
            Storage::Disk => format!("its data is stored in {}", node.config().node.data_dir.display()),
            Storage::Memory => "with storage = \"memory\", it will restart empty".to_owned(),
        };
        let node_data_dir = node.config().node.data_dir.clone();
        let _pid_file = PidFile::write(&node.config().node.data_dir);
        let rejection = node.rejection();
        match node.run_until_signal(&mut signals).await {
            RunEnd::Stopped => {
                output::note(format_args!("engage has stopped; {storage}"));
                Ok(())
            }
            RunEnd::Removed => {
                output::note(format_args!(
                    "this node was removed from its cluster; to add it back as a new node, run engage join … --set-aside, which keeps the old data in {}",
                    node_data_dir.display()
                ));
                Ok(())
            }
            RunEnd::CutShort => bail!("shutdown was interrupted by a second signal; {storage}"),
            RunEnd::Failed => match rejection() {
                Some(error) => Err(error.into()),
                None => bail!("a component of the node failed permanently; hint: see the log for the cause, a restart may fix it"),
            },
        }
    }
}

/// `<data_dir>/pid`, for operators and scripts. It is not a lock; the node locks the directory separately.
struct PidFile(PathBuf);

impl PidFile {
    fn write(data_dir: &Path) -> PidFile {
        let path = data_dir.join("pid");
        match std::fs::write(&path, format!("{}\n", std::process::id())) {
            // An in-memory node with configured secrets has no data directory.
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                output::note(format_args!("cannot write {}: {error}", path.display()))
            }
            _ => {}
        }
        PidFile(path)
    }
}

impl Drop for PidFile {
    fn drop(&mut self) {
        // The file may never have been written.
        let _ = std::fs::remove_file(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_config_variable_is_unset() {
        assert_eq!(named_by(Some("".into())), None);
        assert_eq!(named_by(Some("engage.toml".into())), Some("engage.toml".into()));
    }
}
