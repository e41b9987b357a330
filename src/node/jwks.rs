//! Fetches an identity provider's keys from `auth.jwks_url`: at startup, when the cached keys expire, and when a token
//! has an unknown key ID. While the provider is unreachable, the last good keys stay in use, even across a restart.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use metrics::gauge;
use reqwest::header::{ACCEPT, CACHE_CONTROL};
use reqwest::redirect::{Action, Attempt, Policy};
use reqwest::{Client, Url};
use serde_json::{Map, Value};
use tokio::fs::DirBuilder;
use tracing::{info, warn};

use crate::config::shown_address;
use crate::edge::Edge;
use crate::edge::token_keys::REFRESH_INTERVAL_MIN;
use crate::protocol::token::{Rules, Verifier};
use crate::telemetry::names;

const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
const DOCUMENT_MAX_BYTES: usize = 1 << 20;
/// The default, minimum and maximum cache lifetime of the keys.
const MAX_AGE_DEFAULT: Duration = Duration::from_secs(3_600);
const MAX_AGE_MIN: Duration = Duration::from_secs(60);
const MAX_AGE_MAX: Duration = Duration::from_secs(24 * 3_600);
/// The cache file in the data directory.
pub(super) const FILE_NAME: &str = "jwks.json";
/// The member of the cache file that records the source URL. JWKS readers ignore unknown members.
const URL_MEMBER: &str = "engage_jwks_url";

/// The JWKS URL and the validation rules for tokens.
pub(super) struct JwksSource {
    pub(super) url: String,
    pub(super) rules: Rules,
    pub(super) data_dir: PathBuf,
}

impl JwksSource {
    /// Returns a verifier with the cached keys for this URL, or with no keys if none are cached.
    pub(super) fn cached_verifier(&self) -> Verifier {
        let cached = std::fs::read_to_string(self.file()).ok().filter(|document| self.may_be_source_of(document));
        let keys = cached.and_then(|document| Verifier::from_jwks(&document).ok());
        keys.unwrap_or_else(Verifier::of_nobody).by(self.rules.clone())
    }

    /// Whether a cached document may have come from this URL. Files from earlier builds do not record a URL.
    fn may_be_source_of(&self, document: &str) -> bool {
        let members: Map<String, Value> = serde_json::from_str(document).unwrap_or_default();
        members.get(URL_MEMBER).is_none_or(|address| *address == self.url)
    }

    fn file(&self) -> PathBuf {
        self.data_dir.join(FILE_NAME)
    }

    /// Keeps the edge's keys up to date. Runs until cancelled.
    pub(super) async fn keep_fresh(self, edge: Arc<Edge>) {
        let (mut current, mut last_error) = (String::new(), None::<String>);
        let url = shown_address(&self.url);
        record_state(&edge, None);
        loop {
            let age = match self.refresh(&edge, &mut current).await {
                Ok(age) => {
                    if last_error.take().is_some() {
                        info!(url, "JWKS endpoint is reachable again");
                    }
                    age
                }
                Err(error) => {
                    if last_error.as_ref() != Some(&error) {
                        warn!(url, error, "cannot fetch JWKS; cached keys stay in use, and without any no client can connect");
                    }
                    last_error = Some(error);
                    REFRESH_INTERVAL_MIN
                }
            };
            record_state(&edge, last_error.as_deref());
            edge.keys.answered();
            tokio::select! {
                () = tokio::time::sleep(age) => {}
                () = edge.keys.refresh_requested() => {}
            }
        }
    }

    /// Fetches the keys, installs them if they differ from the `current` document, and returns their cache lifetime.
    async fn refresh(&self, edge: &Edge, current: &mut String) -> Result<Duration, String> {
        let (document, age) = self.fetch().await?;
        let keys = Verifier::from_jwks(&document).map_err(|error| format!("invalid JWKS response: {error}"))?;
        if document != *current {
            let url = shown_address(&self.url);
            info!(url, "loaded token keys from JWKS endpoint");
            edge.keys.replace(keys.by(self.rules.clone()));
            if let Err(error) = self.write_cache(&document).await {
                warn!(path = %self.file().display(), %error, "cannot cache JWKS for the next start");
            }
            *current = document;
        }
        Ok(age)
    }

    async fn write_cache(&self, document: &str) -> std::io::Result<()> {
        // An in-memory node with configured secrets has no data directory yet.
        DirBuilder::new().recursive(true).mode(0o700).create(&self.data_dir).await?;
        let path = self.file();
        let temp_path = path.with_extension("json.new");
        let document = match serde_json::from_str::<Map<String, Value>>(document) {
            Ok(mut members) => {
                members.insert(URL_MEMBER.to_owned(), Value::from(self.url.as_str()));
                Value::from(members).to_string()
            }
            Err(_) => document.to_owned(),
        };
        tokio::fs::write(&temp_path, document).await?;
        tokio::fs::rename(&temp_path, path).await
    }

    /// Fetches the document and returns it with its cache lifetime.
    async fn fetch(&self) -> Result<(String, Duration), String> {
        let describe_error = |error: reqwest::Error| {
            let error = error.without_url();
            let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
            causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
        };
        // This fails harmlessly if the same provider is already installed.
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let user_agent = concat!("engage/", env!("CARGO_PKG_VERSION"));
        let builder = || Client::builder().http1_only().timeout(FETCH_TIMEOUT).user_agent(user_agent).redirect(Policy::custom(redirect));
        let client = match builder().build() {
            // Building fails on a machine without CA certificates, which plain HTTP does not need. Try with them first,
            // because an HTTP URL may redirect to HTTPS.
            Err(_) if self.url.starts_with("http://") => builder().tls_certs_only([]).build(),
            built => built,
        };
        let client = client.map_err(describe_error)?;
        let response = client.get(&self.url).header(ACCEPT, "application/json").send().await.map_err(describe_error)?;
        if !response.status().is_success() {
            return Err(format!("the server returned status {}", response.status().as_u16()));
        }
        let cache_control = response.headers().get(CACHE_CONTROL).and_then(|value| value.to_str().ok()).map(str::to_owned);
        let (mut document, mut chunks) = (Vec::new(), response.bytes_stream());
        while let Some(chunk) = chunks.next().await {
            document.extend_from_slice(&chunk.map_err(describe_error)?);
            if document.len() > DOCUMENT_MAX_BYTES {
                return Err("the response is larger than 1 MiB".to_owned());
            }
        }
        let document = String::from_utf8(document).map_err(|_| "the response is not UTF-8".to_owned())?;
        Ok((document, cache_lifetime(cache_control.as_deref())))
    }
}

fn record_state(edge: &Edge, last_error: Option<&str>) {
    gauge!(names::JWKS_KEYS).set(edge.keys.now().key_count() as f64);
    gauge!(names::JWKS_STALE).set(f64::from(u8::from(last_error.is_some())));
}

/// Follows redirects as usual, unless they drop TLS. Anyone on the network path could then substitute the keys.
fn redirect(attempt: Attempt<'_>) -> Action {
    if drops_tls(attempt.previous(), attempt.url()) {
        attempt.error("a redirect from https to http is not followed; hint: set auth.jwks_url to the final https URL")
    } else {
        Policy::default().redirect(attempt)
    }
}

fn drops_tls(previous: &[Url], next: &Url) -> bool {
    next.scheme() != "https" && previous.iter().any(|url| url.scheme() == "https")
}

/// Returns the clamped `max-age` of a `Cache-Control` header. `no-store` and `no-cache` give the minimum.
fn cache_lifetime(cache_control: Option<&str>) -> Duration {
    let directives = cache_control.unwrap_or_default().to_ascii_lowercase();
    let seconds_of =
        |word: &str| if matches!(word, "no-store" | "no-cache") { Some(0) } else { word.strip_prefix("max-age=")?.parse().ok() };
    let seconds = directives.split(',').map(str::trim).filter_map(seconds_of).min();
    seconds.map_or(MAX_AGE_DEFAULT, Duration::from_secs).clamp(MAX_AGE_MIN, MAX_AGE_MAX)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[tokio::test]
    async fn key_cache_creates_the_data_dir() {
        let folder = tempfile::tempdir().unwrap();
        let address = JwksSource { url: String::new(), rules: Rules::default(), data_dir: folder.path().join("data") };
        address.write_cache("keys").await.unwrap();
        assert_eq!(std::fs::read_to_string(address.file()).unwrap(), "keys");
        assert_eq!(std::fs::metadata(&address.data_dir).unwrap().permissions().mode() & 0o777, 0o700);
    }

    #[tokio::test]
    async fn cached_keys_are_bound_to_their_url() {
        const DOCUMENT: &str =
            r#"{"keys":[{"kty":"OKP","crv":"Ed25519","alg":"EdDSA","kid":"k","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}"#;
        let folder = tempfile::tempdir().unwrap();
        let at = |url: &str| JwksSource { url: url.to_owned(), rules: Rules::default(), data_dir: folder.path().to_owned() };
        let (old, new) = (at("https://old.example/jwks.json"), at("https://new.example/jwks.json"));
        let cached = || [&old, &new].map(|address| format!("{:?}", address.cached_verifier()));
        old.write_cache(DOCUMENT).await.unwrap();
        assert_eq!(cached(), ["Verifier(<1 keys>)", "Verifier(<0 keys>)"]);
        // Earlier builds can read the file unchanged.
        assert!(Verifier::from_jwks(&std::fs::read_to_string(old.file()).unwrap()).is_ok());
        // They stored the response as it was, without the URL.
        std::fs::write(old.file(), DOCUMENT).unwrap();
        assert_eq!(cached(), ["Verifier(<1 keys>)", "Verifier(<1 keys>)"]);
    }

    #[test]
    fn redirect_may_not_drop_tls() {
        let url = |scheme: &str| Url::parse(&format!("{scheme}://idp.example/keys")).unwrap();
        assert!(drops_tls(&[url("https")], &url("http")) && drops_tls(&[url("http"), url("https")], &url("http")));
        for (from, to) in [("http", "http"), ("http", "https"), ("https", "https")] {
            assert!(!drops_tls(&[url(from)], &url(to)), "{from} to {to}");
        }
    }

    #[test]
    fn cache_lifetime_is_clamped_max_age() {
        for (cache_control, seconds) in [
            (None, 3_600),
            (Some("public, max-age=600"), 600),
            (Some("Public, Max-Age=70"), 70),
            (Some("max-age=1"), 60),
            (Some("no-store"), 60),
            (Some("max-age=600, no-cache"), 60),
            (Some("max-age=999999999"), 86_400),
        ] {
            assert_eq!(cache_lifetime(cache_control).as_secs(), seconds, "{cache_control:?}");
        }
    }
}
