//! The keys that verify client tokens. They can be replaced at runtime. If they come from a JWKS URL, a token with an
//! unknown key triggers a refresh.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use tokio::sync::{Notify, watch};

use crate::clock;
use crate::protocol::token::{Claims, TokenError, Verifier};

/// Minimum interval between refreshes triggered by unknown keys.
pub const ASK_EVERY: Duration = Duration::from_secs(30);
/// Maximum time that a client waits for a refresh.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// The current verifier and its refresh state.
pub struct TokenKeys {
    verifier: ArcSwap<Verifier>,
    refresh: Option<Refresh>,
}

/// State for on-demand key refreshes.
struct Refresh {
    requested: Notify,
    /// Number of completed fetches.
    answered: watch::Sender<u64>,
    /// When an unknown key last triggered a refresh, in monotonic ms, or 0 if never.
    asked_ms: AtomicU64,
    /// A triggered refresh is in flight.
    is_open: AtomicBool,
}

/// Resolves when a refresh completes or times out.
pub type Answered = Pin<Box<dyn Future<Output = ()> + Send>>;

impl TokenKeys {
    /// Uses keys from the configuration.
    #[must_use]
    pub fn new(verifier: Verifier) -> TokenKeys {
        TokenKeys { verifier: ArcSwap::from_pointee(verifier), refresh: None }
    }

    /// Uses keys from a URL, starting with those in `verifier`. The fetching task waits on [`TokenKeys::wanted`] and
    /// calls [`TokenKeys::answered`] after each fetch.
    #[must_use]
    pub fn of_address(verifier: Verifier) -> TokenKeys {
        let refresh = Refresh {
            requested: Notify::new(),
            answered: watch::Sender::new(0),
            asked_ms: AtomicU64::new(0),
            is_open: AtomicBool::new(false),
        };
        TokenKeys { refresh: Some(refresh), ..TokenKeys::new(verifier) }
    }

    pub fn replace(&self, verifier: Verifier) {
        self.verifier.store(Arc::new(verifier));
    }

    /// Returns the current verifier.
    #[must_use]
    pub fn now(&self) -> Arc<Verifier> {
        self.verifier.load_full()
    }

    /// See [`Verifier::verify`].
    ///
    /// # Errors
    /// [`TokenError`].
    pub fn verify(&self, token: &str, now_wall_ms: u64) -> Result<Claims, TokenError> {
        self.verifier.load().verify(token, now_wall_ms)
    }

    /// If the token's key is unknown and a refresh may supply it, returns a future to await before verifying the token.
    #[must_use]
    pub fn until_known(&self, token: &str) -> Option<Answered> {
        let refresh = self.refresh.as_ref().filter(|_| !self.verifier.load().knows_key_of(token))?;
        let mut answered = refresh.answered.subscribe();
        let is_in_flight = *answered.borrow() == 0 || refresh.is_open.load(Ordering::Acquire);
        if !is_in_flight {
            let (asked_ms, now_ms) = (refresh.asked_ms.load(Ordering::Acquire), clock::monotonic_ms().max(1));
            if asked_ms > 0 && now_ms.saturating_sub(asked_ms) < ASK_EVERY.as_millis() as u64 {
                return None;
            }
            refresh.asked_ms.store(now_ms, Ordering::Release);
            refresh.is_open.store(true, Ordering::Release);
            refresh.requested.notify_one();
        }
        // After the timeout, the token is verified with the existing keys.
        Some(Box::pin(async move { drop(tokio::time::timeout(ANSWER_TIMEOUT, answered.changed()).await) }))
    }

    /// Waits until a token with an unknown key triggers a refresh.
    pub async fn wanted(&self) {
        match &self.refresh {
            Some(refresh) => refresh.requested.notified().await,
            None => std::future::pending().await,
        }
    }

    /// Reports that a fetch succeeded or failed, and releases the waiting clients.
    pub fn answered(&self) {
        if let Some(refresh) = &self.refresh {
            refresh.is_open.store(false, Ordering::Release);
            refresh.answered.send_modify(|count| *count += 1);
        }
    }
}
