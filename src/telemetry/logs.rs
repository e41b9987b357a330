//! Logging to standard error, as text or JSON.

use serde::{Deserialize, Serialize};
use std::io::IsTerminal as _;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::LevelFilter;

use super::Stderr;

/// Environment variable that overrides the configured log level.
pub(crate) const LOG_VARIABLE: &str = "ENGAGE_LOG";

/// Log output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
}

/// An invalid log filter.
#[derive(Debug, thiserror::Error)]
#[error("{variable} = {filter:?} is not a level: {reason}; hint: error, warn, info, debug or trace", variable = LOG_VARIABLE)]
pub(crate) struct LogError {
    filter: String,
    reason: String,
}

/// Installs the global logger. Later calls have no effect. Call [`Stderr::drain`] before the process exits.
///
/// # Errors
/// Returns [`LogError`] if `ENGAGE_LOG` is invalid, or if it is unset and `level` is invalid.
pub(crate) fn install_logs(level: &str, format: LogFormat) -> Result<(), LogError> {
    let set = std::env::var(LOG_VARIABLE).ok().filter(|filter| !filter.is_empty());
    let filter = filter_of(set.as_deref().unwrap_or(level))?;
    Stderr::start_queue();
    // Drop lines that cannot be written (on a full disk, for example). Reporting the failure on stderr would panic in
    // the caller.
    let subscriber = tracing_subscriber::fmt().with_env_filter(filter).with_writer(|| Stderr).log_internal_errors(false);
    // An error means that a test or another node in this process has already installed a logger.
    let _ = match format {
        LogFormat::Text => subscriber.with_ansi(std::io::stderr().is_terminal()).try_init(),
        LogFormat::Json => subscriber.json().flatten_event(true).try_init(),
    };
    Ok(())
}

/// Validates a log level or filter.
///
/// # Errors
/// Returns the reason why the filter is invalid.
pub(crate) fn check_filter(filter: &str) -> Result<(), String> {
    filter_of(filter).map(drop).map_err(|error| error.reason)
}

/// Parses a level or filter. A plain level applies in full only to this crate; name other crates to see more.
///
/// Dependencies are limited to `warn`, because they log hundreds of `info` lines at startup and may log payloads at
/// `debug`. openraft is limited to `error`, because it warns about every message superseded by a newer vote. Its
/// `raft_inner` module is disabled, because it logs an error for messages sent to a stopped group.
fn filter_of(filter: &str) -> Result<EnvFilter, LogError> {
    let named = match filter.parse::<LevelFilter>() {
        Ok(level) => {
            let (others, openraft) = (level.min(LevelFilter::WARN), level.min(LevelFilter::ERROR));
            format!("{others},openraft={openraft},openraft::raft::raft_inner=off,engage={level}")
        }
        // `EnvFilter` would treat a misspelled level as a crate name, and nothing would be logged.
        Err(_) if filter.chars().all(char::is_alphanumeric) => {
            return Err(LogError { filter: filter.to_owned(), reason: "there is no such level".to_owned() });
        }
        Err(_) => filter.to_owned(),
    };
    EnvFilter::try_new(named).map_err(|error| LogError { filter: filter.to_owned(), reason: error.to_string() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_level_applies_to_this_crate() {
        let text = |filter: &str| filter_of(filter).expect("the filter should be valid").to_string();
        assert!(text("debug").contains("engage=debug") && text("debug").contains("openraft=error") && text("debug").ends_with("warn"));
        assert!(text("off").contains("engage=off") && text("off").ends_with("off"));
        assert_eq!(text("openraft=debug"), "openraft=debug");
    }

    #[test]
    fn invalid_filter_is_reported() {
        assert!(filter_of("info,engage::shard=debug").is_ok());
        let error = filter_of("engage=loud").unwrap_err().to_string();
        assert!(error.contains("ENGAGE_LOG = \"engage=loud\""), "{error}");
        assert!(filter_of("inf").unwrap_err().to_string().contains("there is no such level"));
    }
}
