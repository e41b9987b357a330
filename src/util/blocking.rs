//! Runs blocking work on Tokio's blocking pool. The single-threaded simulation runs it inline, in zero simulated time.

use tokio::task::JoinError;

use crate::util::clock;

/// Runs `work` and waits for its result.
///
/// # Errors
/// Returns [`JoinError`] if `work` panics or the runtime shuts down before it starts.
pub async fn run<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, JoinError> {
    if clock::is_simulated() {
        return Ok(work());
    }
    tokio::task::spawn_blocking(work).await
}
