//! Signed cookies that expire. A value is `payload.tag` in base64url, where the payload is JSON and the tag is an HMAC.
//!
//! The cookies have no `Path`. The routes that set them are at the top level, so browsers scope them to the node's root
//! or to a proxy's path prefix.

use std::time::Duration;

use actix_web::http::header::{COOKIE, HeaderMap};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use cookie::{Cookie, SameSite};
use hmac::{Hmac, KeyInit as _, Mac};
use reqwest::Url;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::logouts::Session;
use crate::config::Secret;
use crate::util::clock;

/// The cookie that binds a login in progress to its browser.
pub(super) const LOGIN: &str = "engage_login";
pub(super) const SESSION: &str = "engage_session";

/// Separates the signing keys from other uses of the cluster secret.
const KEY_LABEL: &str = "engage sso cookie v1\0";
const ID_BYTES: usize = 12;

#[derive(Serialize, Deserialize)]
struct Payload<T> {
    expires_at_ms: u64,
    value: T,
}

/// A cookie whose signature is valid.
pub(super) struct Verified<T> {
    pub(super) value: T,
    /// A hash of the signed text.
    id: String,
    pub(super) expires_at_ms: u64,
}

impl<T> Verified<T> {
    /// Returns the session that this cookie holds.
    pub(super) fn session(&self, started_at_ms: u64) -> Session {
        Session { id: self.id.clone(), started_at_ms, expires_at_ms: self.expires_at_ms }
    }
}

/// Signs with the first cluster secret, and verifies with any of them.
pub(super) struct Signer {
    keys: Vec<[u8; 32]>,
}

impl Signer {
    /// The keys also depend on the client secret, so a new provider or client secret ends all sessions.
    pub(super) fn new(cluster_secrets: &[Secret], client_secret: &Secret) -> Signer {
        let derive = |secret: &Secret| -> [u8; 32] {
            hmac_of(secret.expose().as_bytes(), &[KEY_LABEL, client_secret.expose()]).finalize().into_bytes().into()
        };
        Signer { keys: cluster_secrets.iter().map(derive).collect() }
    }

    /// Returns the `Set-Cookie` value for a browser that reaches the node at `url`.
    pub(super) fn write(&self, name: &str, value: &impl Serialize, lifetime: Duration, url: &Url) -> String {
        let seconds = lifetime.as_secs();
        let payload = Payload { expires_at_ms: clock::cluster_ms() + seconds * 1_000, value };
        let payload = URL_SAFE_NO_PAD.encode(serde_json::to_vec(&payload).expect("strings and numbers always serialize"));
        let key = self.keys.first().expect("a running node has a cluster secret");
        let tag = URL_SAFE_NO_PAD.encode(hmac_of(key, &[name, "=", &payload]).finalize().into_bytes());
        let cookie = Cookie::build((name, format!("{payload}.{tag}")))
            .max_age(cookie::time::Duration::seconds(seconds.cast_signed()))
            .http_only(true)
            .same_site(SameSite::Lax)
            .secure(url.scheme() == "https");
        cookie.to_string()
    }

    /// Returns the first valid cookie with this name.
    pub(super) fn read<T: DeserializeOwned>(&self, name: &str, headers: &HeaderMap) -> Option<Verified<T>> {
        // Cookies of other apps on the same host can contain any bytes.
        let cookies = headers.get_all(COOKIE).flat_map(|header| Cookie::split_parse(String::from_utf8_lossy(header.as_bytes())));
        cookies.flatten().filter(|cookie| cookie.name() == name).find_map(|cookie| self.verify(name, cookie.value()))
    }

    /// Returns a keyed hash of a secret for each signing key, starting with the current one.
    pub(super) fn fingerprints(&self, digest: &[u8; 32]) -> impl Iterator<Item = String> {
        let digest = URL_SAFE_NO_PAD.encode(digest);
        self.keys.iter().map(move |key| URL_SAFE_NO_PAD.encode(hmac_of(key, &["fingerprint\0", &digest]).finalize().into_bytes()))
    }

    fn verify<T: DeserializeOwned>(&self, name: &str, text: &str) -> Option<Verified<T>> {
        let (payload, tag) = text.split_once('.')?;
        let tag = URL_SAFE_NO_PAD.decode(tag).ok()?;
        if !self.keys.iter().any(|key| hmac_of(key, &[name, "=", payload]).verify_slice(&tag).is_ok()) {
            return None;
        }
        let id = URL_SAFE_NO_PAD.encode(&Sha256::digest(payload)[..ID_BYTES]);
        let Payload { expires_at_ms, value } = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(payload).ok()?).ok()?;
        (clock::cluster_ms() < expires_at_ms).then_some(Verified { value, id, expires_at_ms })
    }
}

/// Returns the `Set-Cookie` value that removes a cookie.
pub(super) fn removal(name: &str) -> String {
    Cookie::build(name).max_age(cookie::time::Duration::ZERO).to_string()
}

fn hmac_of(key: &[u8], parts: &[&str]) -> Hmac<Sha256> {
    parts.iter().fold(Hmac::<Sha256>::new_from_slice(key).expect("HMAC accepts keys of any length"), Mac::chain_update)
}
