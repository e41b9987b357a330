//! Errors from reading history files.

use std::io;
use std::path::PathBuf;

/// The history files are unreadable, malformed or too large.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    #[error("cannot read {path}: {error}", path = path.display())]
    Io { path: PathBuf, error: io::Error },
    #[error("{path}:{line}: {reason}", path = path.display())]
    Line { path: PathBuf, line: usize, reason: String },
    #[error("{path} has a different {what} than {first}; hint: pass only files from the same run", path = path.display(), first = first.display())]
    OtherRun { path: PathBuf, first: PathBuf, what: &'static str },
    #[error("the files contain more than {max} entries; hint: check part of the run, or a shorter run")]
    TooLong { max: usize },
    #[error("more than {max} files given; hint: pass only files from the same run")]
    TooMany { max: usize },
}
