//! The keys that verify client tokens. They can be replaced at runtime. If they come from a JWKS URL, a token with an
//! unknown key triggers a refresh.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use tokio::sync::{Notify, watch};

use super::issued_tokens::IssuedTokens;
use crate::protocol::token::{Claims, TokenError, Verifier};
use crate::util::clock;

/// Minimum interval between refreshes triggered by unknown keys.
pub(crate) const REFRESH_INTERVAL_MIN: Duration = Duration::from_secs(30);
/// Maximum time that a client waits for a refresh.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(5);

/// The current verifier and its refresh state.
pub struct TokenKeys {
    verifier: ArcSwap<Verifier>,
    refresh: Option<Refresh>,
    pub(crate) issued: Arc<IssuedTokens>,
}

/// State for on-demand key refreshes.
struct Refresh {
    requested: Notify,
    /// Number of completed fetches.
    fetch_count: watch::Sender<u64>,
    /// When an unknown key last triggered a refresh, in monotonic ms, or 0 if never.
    requested_at_ms: AtomicU64,
    /// A triggered refresh is in flight.
    is_in_flight: AtomicBool,
}

/// Resolves when a refresh completes or times out.
pub(crate) type RefreshDone = Pin<Box<dyn Future<Output = ()> + Send>>;

impl TokenKeys {
    /// Uses keys from the configuration.
    #[must_use]
    pub fn new(verifier: Verifier) -> TokenKeys {
        TokenKeys { verifier: ArcSwap::from_pointee(verifier), refresh: None, issued: Arc::default() }
    }

    /// Uses keys from a URL, starting with those in `verifier`. The fetching task waits on [`TokenKeys::wanted`] and
    /// calls [`TokenKeys::answered`] after each fetch.
    #[must_use]
    pub(crate) fn of_address(verifier: Verifier) -> TokenKeys {
        let refresh = Refresh {
            requested: Notify::new(),
            fetch_count: watch::Sender::new(0),
            requested_at_ms: AtomicU64::new(0),
            is_in_flight: AtomicBool::new(false),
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

    /// Returns the current verifier, or that of its kind if Engage issued `token`.
    pub(super) fn verifier_for(&self, token: Option<&str>) -> Arc<Verifier> {
        token.and_then(|token| self.issued.verifier_for(token)).unwrap_or_else(|| self.now())
    }

    /// See [`Verifier::verify`].
    ///
    /// # Errors
    /// [`TokenError`].
    pub fn verify(&self, token: &str, now_wall_ms: u64) -> Result<Claims, TokenError> {
        self.verifier_for(Some(token)).verify(token, now_wall_ms)
    }

    /// If the token's key is unknown and a refresh may supply it, returns a future to await before verifying the token.
    #[must_use]
    pub(crate) fn until_known(&self, token: &str) -> Option<RefreshDone> {
        let refresh = self.refresh.as_ref().filter(|_| !self.verifier.load().knows_key_of(token))?;
        let mut fetch_count = refresh.fetch_count.subscribe();
        let is_in_flight = *fetch_count.borrow() == 0 || refresh.is_in_flight.load(Ordering::Acquire);
        if !is_in_flight {
            let (requested_at_ms, now_ms) = (refresh.requested_at_ms.load(Ordering::Acquire), clock::monotonic_ms().max(1));
            if requested_at_ms > 0 && now_ms.saturating_sub(requested_at_ms) < REFRESH_INTERVAL_MIN.as_millis() as u64 {
                return None;
            }
            refresh.requested_at_ms.store(now_ms, Ordering::Release);
            refresh.is_in_flight.store(true, Ordering::Release);
            refresh.requested.notify_one();
        }
        // After the timeout, the token is verified with the existing keys.
        Some(Box::pin(async move { drop(tokio::time::timeout(REFRESH_TIMEOUT, fetch_count.changed()).await) }))
    }

    /// Waits until a token with an unknown key triggers a refresh.
    pub(crate) async fn refresh_requested(&self) {
        match &self.refresh {
            Some(refresh) => refresh.requested.notified().await,
            None => std::future::pending().await,
        }
    }

    /// Reports that a fetch succeeded or failed, and releases the waiting clients.
    pub fn answered(&self) {
        if let Some(refresh) = &self.refresh {
            refresh.is_in_flight.store(false, Ordering::Release);
            refresh.fetch_count.send_modify(|count| *count += 1);
        }
    }
}
