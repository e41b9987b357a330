//! `engage serve`: runs a node until it is told to stop. Reads the configuration and greets; the rest is the node's.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::bail;
use clap::Args;

use super::greeting::{Greeting, NEW_CLUSTER, not_optimised, program};
use super::output;
use super::parent_watch::ParentWatch;
use super::slow_disk::SlowDisk;
use crate::config::secrets::Origin;
use crate::config::{self, Config, Storage};
use crate::mutant;
use crate::node::{self, Node, RunEnd, Signals};
use crate::telemetry;

#[derive(Debug, Args)]
pub(super) struct Serve {
    /// The configuration file [default: what `ENGAGE_CONFIG` names; without it, none]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    leash: ParentWatch,
    #[command(flatten)]
    slow_disk: SlowDisk,
}

impl Serve {
    pub(super) async fn run(self) -> anyhow::Result<()> {
        let mut signals = Signals::listen()?;
        self.leash.put_on()?;
        self.slow_disk.put_in();
        let config = load(self.config.as_deref())?;
        telemetry::install_logs(&config.log.level, config.log.format)?;
        let data_dir = config.node.data_dir.clone();
        let served = async move {
            let node = tokio::select! {
                biased;
                started = Node::start(config) => started?,
                signal = signals.next() => bail!("{signal} came before the node served; hint: the same command goes on where it was"),
            };
            Started { node, file: file_of(self.config), signals }.serve().await
        };
        let served = served.await;
        node::leave_to_owner(&data_dir);
        served
    }
}

/// The configuration of a node that is to start, with a word on what is unwise in it.
pub(super) fn load(file: Option<&Path>) -> anyhow::Result<Config> {
    if let Some(warning) = mutant::warning()? {
        output::note(format_args!("WARNING: {warning}"));
    }
    let config = Config::load(file)?;
    if let Some(words) = not_optimised() {
        output::note(format_args!("{words}"));
    }
    for advice in config.advice() {
        output::note(format_args!("advice: {advice}"));
    }
    for problem in node::check::expired(&config) {
        output::note(format_args!("WARNING: {problem}"));
    }
    Ok(config)
}

/// The configuration file that was given, or named by the environment.
pub(super) fn file_of(given: Option<PathBuf>) -> Option<PathBuf> {
    given.or_else(|| named_by(std::env::var_os(config::FILE_VARIABLE)))
}

/// An empty variable names no file, as for [`Config::load`].
fn named_by(variable: Option<OsString>) -> Option<PathBuf> {
    variable.filter(|name| !name.is_empty()).map(PathBuf::from)
}

/// A node that runs.
pub(super) struct Started {
    pub(super) node: Node,
    /// Its configuration file, if there is one.
    pub(super) file: Option<PathBuf>,
    /// Listened for since before it started.
    pub(super) signals: Signals,
}

impl Started {
    /// Greets, serves until a signal, and says what is then true.
    pub(super) async fn serve(self) -> anyhow::Result<()> {
        let Started { node, file, mut signals } = self;
        let greeting = Greeting { config: node.config(), url: node.url(), file: file.as_deref(), program: program() };
        output::note(format_args!("{}", greeting.serves()));
        if node.has_made_cluster() {
            output::note(format_args!("{NEW_CLUSTER}"));
        }
        if matches!(node.secrets(), Origin::Made(_)) {
            output::note(format_args!("{}", greeting.first_start()));
        }
        let kept = match node.config().node.storage {
            Storage::Disk => format!("what it confirmed and accepted is kept in {}", node.config().node.data_dir.display()),
            Storage::Memory => "with storage = \"memory\" it starts empty next time".to_owned(),
        };
        let node_data_dir = node.config().node.data_dir.clone();
        let _pid_file = PidFile::write(&node.config().node.data_dir);
        match node.run_until_signal(&mut signals).await {
            RunEnd::Stopped => {
                output::note(format_args!("engage has stopped; {kept}"));
                Ok(())
            }
            RunEnd::Removed => {
                output::note(format_args!(
                    "this node was taken out of its cluster for good; engage join … --set-aside lets it in as a new one, and keeps what {} holds",
                    node_data_dir.display()
                ));
                Ok(())
            }
            RunEnd::CutShort => bail!("stopping was cut short by a second signal; {kept}"),
            RunEnd::Failed => bail!("a part of the node has failed for good; hint: the log says which, and a restart may mend it"),
        }
    }
}

/// `<data_dir>/pid`: which process serves from there, for people and scripts. What guards the directory against a second node is the node's own lock.
struct PidFile(PathBuf);

impl PidFile {
    fn write(data_dir: &Path) -> PidFile {
        let path = data_dir.join("pid");
        match std::fs::write(&path, format!("{}\n", std::process::id())) {
            // A node in memory whose secrets are configured has no folder.
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                output::note(format_args!("{} can't be written: {error}", path.display()))
            }
            _ => {}
        }
        PidFile(path)
    }
}

impl Drop for PidFile {
    fn drop(&mut self) {
        // Where it isn't, there is nothing to take away.
        let _ = std::fs::remove_file(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_variable_names_no_file_for_the_commands_that_are_shown() {
        assert_eq!(named_by(Some("".into())), None);
        assert_eq!(named_by(Some("engage.toml".into())), Some("engage.toml".into()));
    }
}
