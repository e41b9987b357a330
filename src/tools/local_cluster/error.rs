//! Fleet errors.

use std::io;
use std::path::PathBuf;

use crate::client::ApiError;
use crate::config::secrets::SecretsError;

/// A local cluster failed to start.
#[derive(Debug, thiserror::Error)]
pub enum FleetError {
    #[error("cannot create a temporary directory in {}: {error}; hint: set TMPDIR to another location", place.display())]
    Folder { place: PathBuf, error: io::Error },
    #[error("cannot write {}: {error}", path.display())]
    File { path: PathBuf, error: io::Error },
    #[error("no free ports on 127.0.0.1: {0}")]
    NoPorts(io::Error),
    #[error("cannot start node {name}: {error}")]
    Spawn { name: String, error: io::Error },
    #[error("node {name} exited unexpectedly ({how}); last lines of its log:\n{log}")]
    NodeEnded { name: String, how: String, log: String },
    #[error("{what} took longer than {seconds} s; hint: this machine may be too busy")]
    TooSlow { what: &'static str, seconds: u64 },
    #[error(transparent)]
    Secrets(#[from] SecretsError),
    #[error(transparent)]
    Api(#[from] ApiError),
}
