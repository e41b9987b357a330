//! Configuration errors. A message names the key, the source of its value and the allowed values. It never contains a
//! secret.

use std::fmt;
use std::path::PathBuf;

/// An error in loading or validating the configuration.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("configuration file {} cannot be read: {error}", path.display())]
    File { path: PathBuf, error: std::io::Error },
    #[error("configuration file {} is not valid TOML: {message}", path.display())]
    Syntax { path: PathBuf, message: String },
    #[error("{}", lines(.0))]
    Invalid(Vec<Problem>),
}

/// One validation problem.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The key, such as `http.listen`, or the name of an unrecognised environment variable.
    pub key: String,
    /// The file or variable that set the value. `None` for defaults, or if the source is irrelevant.
    pub source: Option<String>,
    /// The description, phrased to follow the key.
    pub message: String,
}

impl Problem {
    /// Creates a problem without a source.
    pub(super) fn of(key: &str, message: impl Into<String>) -> Problem {
        Problem { key: key.to_owned(), source: None, message: message.into() }
    }

    /// Creates a problem for a value from the given file or variable.
    pub(super) fn from(source: impl Into<String>, key: &str, message: impl Into<String>) -> Problem {
        Problem { key: key.to_owned(), source: Some(source.into()), message: message.into() }
    }

    /// Fills in the source from `origins` if it is missing.
    pub(super) fn found_in(mut self, origins: &super::load::Origins) -> Problem {
        let key = self.key.split('[').next().unwrap_or_default();
        self.source = self.source.or_else(|| origins.get(key).cloned());
        self
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.source {
            Some(source) => write!(f, "{} ({source}) {}", self.key, self.message),
            None => write!(f, "{} {}", self.key, self.message),
        }
    }
}

fn lines(problems: &[Problem]) -> String {
    problems.iter().map(Problem::to_string).collect::<Vec<_>>().join("\n")
}

impl From<Problem> for ConfigError {
    fn from(problem: Problem) -> Self {
        ConfigError::Invalid(vec![problem])
    }
}
