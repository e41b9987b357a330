//! Polls the cluster until a condition holds or a timeout expires, showing progress and retrying transient errors.

use std::cell::Cell;
use std::time::{Duration, Instant};

use anyhow::bail;

use super::output;
use super::progress::ProgressDisplay;
use crate::client::{Api, ApiError, Cluster};
use crate::config::Span;
use crate::util::clock;

const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The result of one poll: a final value, or a status line to show while waiting.
pub(super) enum PollResult<T> {
    Done(T),
    Pending(String),
}

/// The deadline of a command.
pub(super) struct WaitLimit {
    until: Instant,
    timeout: Span,
}

impl WaitLimit {
    /// Sets the deadline to `timeout` from now.
    pub(super) fn new(timeout: Span) -> WaitLimit {
        WaitLimit { until: clock::monotonic() + timeout.duration(), timeout }
    }

    pub(super) fn is_over(&self) -> bool {
        clock::monotonic() >= self.until
    }

    /// Retries `call` until the deadline, as long as `again` classifies its error as transient.
    pub(super) async fn call<T>(
        &self,
        call: impl AsyncFn() -> Result<T, ApiError>,
        again: impl Fn(&ApiError) -> bool,
    ) -> Result<T, ApiError> {
        loop {
            match call().await {
                Err(error) if again(&error) && !self.is_over() => tokio::time::sleep(POLL_INTERVAL).await,
                result => return result,
            }
        }
    }

    /// Polls the cluster until `poll` reports completion. The timeout error includes the last status line.
    pub(super) async fn until<T>(&self, api: &Api, poll: impl Fn(&Cluster) -> PollResult<T>) -> anyhow::Result<T> {
        let mut display = ProgressDisplay::new();
        loop {
            let line = match api.cluster().await {
                Ok(cluster) => match poll(&cluster) {
                    PollResult::Done(found) => return Ok(found),
                    PollResult::Pending(line) => line,
                },
                Err(error) if is_transient(&error) => error.to_string(),
                Err(error) => return Err(error.into()),
            };
            if self.is_over() {
                bail!(
                    "timed out after {}: {line}; hint: the operation continues in the background, and it is safe to run this command again",
                    self.timeout
                );
            }
            display.set_message(line);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

/// Whether retrying the request may succeed.
pub(super) fn is_transient(error: &ApiError) -> bool {
    (matches!(error, ApiError::NoAnswer { .. }) && !error.is_distrust()) || error.status() == Some(503) || error.status() == Some(429)
}

/// How long [`with_retries`] retries an unavailable node.
const RETRY_TIMEOUT: Span = Span::from_secs(60);

/// Sends one request of a long job, retrying while the node is unavailable.
pub(super) async fn with_retries<T>(send: impl AsyncFn() -> Result<T, ApiError>) -> Result<T, ApiError> {
    let has_warned = Cell::new(false);
    let again = |error: &ApiError| {
        if is_transient(error) && !has_warned.replace(true) {
            output::note(format_args!("retrying for up to {RETRY_TIMEOUT}: {error}"));
        }
        is_transient(error)
    };
    WaitLimit::new(RETRY_TIMEOUT).call(send, again).await
}
