//! `engage completions`: generates shell completion scripts.

use clap::{Arg, Args, Command};
use clap_complete::{Shell, generate};

use crate::cli::output;

#[derive(Debug, Args)]
pub(in crate::cli) struct Completions {
    /// Shell to generate the script for
    shell: Shell,
}

impl Completions {
    /// `arguments` is the top-level command.
    pub(in crate::cli) fn run(&self, arguments: Command) -> anyhow::Result<()> {
        output::data(self.script(arguments)?.trim_end())
    }

    fn script(&self, arguments: Command) -> anyhow::Result<String> {
        let mut script = Vec::new();
        generate(self.shell, &mut without_hidden_options(arguments), "engage", &mut script);
        Ok(String::from_utf8(script)?)
    }
}

/// Removes hidden options, which shells would otherwise complete. clap cannot remove an argument, so a command with
/// hidden options is rebuilt.
fn without_hidden_options(command: Command) -> Command {
    let command = command.mut_subcommands(without_hidden_options);
    if !command.get_arguments().any(Arg::is_hide_set) {
        return command;
    }
    // clap needs a `'static` name. The leak is harmless because the process exits after printing.
    let name: &'static str = command.get_name().to_owned().leak();
    Command::new(name)
        .about(command.get_about().cloned().unwrap_or_default())
        .args(command.get_arguments().filter(|argument| !argument.is_hide_set()).cloned())
        .subcommands(command.get_subcommands().cloned())
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum as _;

    use super::*;

    #[test]
    fn completions_omit_hidden_options() {
        for shell in Shell::value_variants() {
            let options = [Arg::new("config").long("config"), Arg::new("hidden").long("until-stdin-closes").hide(true)];
            let command = Command::new("engage").subcommand(Command::new("serve").about("Start a node").args(options));
            let script = Completions { shell: *shell }.script(command).expect("the script is generated");
            assert!(script.contains("serve") && script.contains("config") && !script.contains("until-stdin-closes"), "{script}");
        }
    }
}
