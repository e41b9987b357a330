//! The HTTP transport for webhook messages.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{Client, Url};

use super::addresses::Addresses;
use crate::clock;

/// Time limit for a whole request.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A signed message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outgoing {
    pub url: String,
    pub id: String,
    /// Seconds since the epoch.
    pub seconds: u64,
    pub signature: String,
    pub body: Bytes,
}

/// A receiver's response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Received {
    pub status: u16,
    pub retry_after: Option<Duration>,
}

/// Sends messages to webhook receivers.
#[async_trait]
pub trait Post: Send + Sync {
    /// Validates a webhook URL.
    ///
    /// # Errors
    /// Returns the reason that the URL is rejected.
    fn check(&self, url: &str) -> Result<(), String>;
    /// Sends a message once.
    ///
    /// # Errors
    /// Returns the reason that no response arrived, worded for the operator.
    async fn post(&self, outgoing: Outgoing) -> Result<Received, String>;
}

/// Implements [`Post`] over HTTP.
pub struct HttpPost {
    addresses: Addresses,
    secure: OnceLock<Client>,
    /// For URLs without TLS.
    plain: OnceLock<Client>,
}

impl HttpPost {
    /// Creates a transport that connects only where `addresses` allows.
    #[must_use]
    pub fn new(addresses: Addresses) -> HttpPost {
        HttpPost { addresses, secure: OnceLock::new(), plain: OnceLock::new() }
    }

    /// Builds the client on first use. A failure is not cached, because CA certificates may be installed later.
    fn client(&self, url: &Url) -> Result<&Client, String> {
        let is_plain = url.scheme() == "http";
        let kept = if is_plain { &self.plain } else { &self.secure };
        if let Some(client) = kept.get() {
            return Ok(client);
        }
        // The same provider may already be installed.
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let builder = Client::builder().redirect(Policy::none()).no_proxy().timeout(ANSWER_TIMEOUT).connect_timeout(CONNECT_TIMEOUT);
        let builder = builder.dns_resolver(Arc::new(self.addresses.clone())).user_agent(concat!("engage/", env!("CARGO_PKG_VERSION")));
        let builder = if is_plain { builder.tls_certs_only([]) } else { builder };
        let made = builder.build().map_err(|error| words_of(&error))?;
        Ok(kept.get_or_init(|| made))
    }
}

#[async_trait]
impl Post for HttpPost {
    fn check(&self, url: &str) -> Result<(), String> {
        self.addresses.check(url).map(drop)
    }

    async fn post(&self, outgoing: Outgoing) -> Result<Received, String> {
        let Outgoing { url, id, seconds, signature, body } = outgoing;
        let url = self.addresses.check(&url).map_err(|must| format!("the URL {must}"))?;
        let request = self.client(&url)?.post(url).header(CONTENT_TYPE, "application/json").header("webhook-id", id);
        let request = request.header("webhook-timestamp", seconds).header("webhook-signature", signature).body(body);
        let answer = request.send().await.map_err(|error| words_of(&error.without_url()))?;
        let retry_after = answer.headers().get(RETRY_AFTER).and_then(|value| wait_of(value.to_str().ok()?));
        Ok(Received { status: answer.status().as_u16(), retry_after })
    }
}

/// Parses a `Retry-After` value: seconds or an HTTP date.
fn wait_of(text: &str) -> Option<Duration> {
    if let Ok(seconds) = text.trim().parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date: actix_web::http::header::HttpDate = text.trim().parse().ok()?;
    let at = std::time::SystemTime::from(date).duration_since(std::time::UNIX_EPOCH).ok()?;
    Some(at.saturating_sub(Duration::from_millis(clock::cluster_ms())))
}

/// Formats an error with its causes. The outermost error only reports that sending failed.
fn words_of(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(Some(error), |error| error.source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
