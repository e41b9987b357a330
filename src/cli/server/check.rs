//! `engage check`: validates a configuration, its data directory and its certificates without starting a node.

use std::path::PathBuf;

use anyhow::bail;
use clap::Args;
use serde_json::{Value, json};

use crate::cli::output;
use crate::config::{Config, ConfigError, Problem};
use crate::node;
use crate::telemetry::{self, LOG_VARIABLE};

#[derive(Debug, Args)]
pub(in crate::cli) struct Check {
    /// Configuration file to validate
    config: PathBuf,
    /// Print the problems as JSON
    #[arg(long)]
    json: bool,
}

impl Check {
    pub(in crate::cli) fn run(&self) -> anyhow::Result<()> {
        let checked = Config::load(Some(&self.config)).and_then(|config| match node::check::check(&config) {
            problems if problems.is_empty() => Ok(config),
            problems => Err(ConfigError::Invalid(problems)),
        });
        let checked = match (checked, log_variable()) {
            (Ok(_), Some(problem)) => Err(ConfigError::Invalid(vec![problem])),
            (Err(ConfigError::Invalid(problems)), more) => Err(ConfigError::Invalid(problems.into_iter().chain(more).collect())),
            (checked, _) => checked,
        };
        if self.json {
            let problems = checked.as_ref().err().map(problems).unwrap_or_default();
            output::ignore_broken_pipe(output::json(&json!({ "valid": checked.is_ok(), "problems": problems })))?;
        }
        match checked {
            Ok(config) => {
                let of_machine =
                    [node::check::advice, node::check::backup_advice, node::check::memory_advice].map(|advise| advise(&config));
                for advice in config.advice().into_iter().chain(of_machine.into_iter().flatten()) {
                    output::note(format_args!("advice: {advice}"));
                }
                let file = self.config.display();
                output::note(format_args!("{file} is valid for the current user, working directory and environment"));
                Ok(())
            }
            Err(error) if self.json && !matches!(error, ConfigError::File { .. }) => {
                bail!("{} is not valid: {}", self.config.display(), count(&error))
            }
            Err(error @ ConfigError::File { .. }) => Err(error.into()),
            Err(error) => bail!("{} is not valid\n{error}", self.config.display()),
        }
    }
}

/// Validates `ENGAGE_LOG`. It is not a configuration key, but an invalid value stops a node from starting.
fn log_variable() -> Option<Problem> {
    let filter = std::env::var(LOG_VARIABLE).ok().filter(|filter| !filter.is_empty())?;
    let reason = telemetry::check_filter(&filter).err()?;
    let message = format!("= {filter:?} is not a level: {reason}; hint: error, warn, info, debug or trace");
    Some(Problem { key: LOG_VARIABLE.to_owned(), source: None, message })
}

fn problems(error: &ConfigError) -> Vec<Value> {
    match error {
        ConfigError::Invalid(problems) => {
            problems.iter().map(|problem| json!({ "key": problem.key, "source": problem.source, "message": problem.message })).collect()
        }
        other => vec![json!({ "key": null, "source": null, "message": other.to_string() })],
    }
}

fn count(error: &ConfigError) -> String {
    output::count(problems(error).len() as u64, "problem")
}
