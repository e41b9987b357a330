//! Demo errors.

use std::io;

use crate::client::ApiError;
use crate::tools::local_cluster::FleetError;

/// The demo failed to start or to handle a request from its page.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DemoError {
    #[error("cannot listen on 127.0.0.1:{port}: {error}; hint: choose another port with --port, or omit --port to use a free one")]
    Port { port: u16, error: io::Error },
    #[error(transparent)]
    Fleet(#[from] FleetError),
    #[error(transparent)]
    Api(#[from] ApiError),
    #[error("no free port on 127.0.0.1 for the demo page: {0}")]
    NoPort(io::Error),
    #[error("cannot sign a token: {0}")]
    Token(#[from] jsonwebtoken::errors::Error),
    #[error("the demo server failed: {0}")]
    Site(io::Error),
}
