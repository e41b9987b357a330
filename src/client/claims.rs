//! Signs the HS256 tokens that devices connect with.

use jsonwebtoken::{Algorithm, EncodingKey, Header, encode};
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;

/// The claims of a device token (JWT).
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Claims {
    /// The user ID.
    #[serde(rename = "sub")]
    pub user: String,
    /// Binds the token to one device.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub device: Option<String>,
    #[serde(rename = "iat")]
    issued_at_s: u64,
    /// Expiry time in seconds since the Unix epoch.
    #[serde(rename = "exp")]
    pub expires_at_s: u64,
    /// Required if the server sets `auth.issuer`. Likewise `audience` for `auth.audience`.
    #[serde(rename = "iss", skip_serializing_if = "Option::is_none")]
    issuer: Option<String>,
    #[serde(rename = "aud", skip_serializing_if = "Option::is_none")]
    audience: Option<String>,
    /// Tags for campaign targeting. Each key can have several values.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub tags: BTreeMap<String, Vec<String>>,
}

impl Claims {
    /// Creates claims that are issued at `now_ms` (since the Unix epoch) and expire `ttl_ms` later.
    #[must_use]
    pub fn new(user: &str, device: Option<&str>, now_ms: u64, ttl_ms: u64) -> Claims {
        let expires_at_s = now_ms.saturating_add(ttl_ms).div_ceil(1_000);
        Claims {
            user: user.to_owned(),
            device: device.map(str::to_owned),
            issued_at_s: now_ms / 1_000,
            expires_at_s,
            issuer: None,
            audience: None,
            tags: BTreeMap::new(),
        }
    }

    /// Adds tags. Repeat a key to give it several values.
    #[must_use]
    pub fn with_tags(mut self, tags: impl IntoIterator<Item = (String, String)>) -> Claims {
        for (key, value) in tags {
            self.tags.entry(key).or_default().push(value);
        }
        self
    }

    /// Sets the `iss` and `aud` claims.
    #[must_use]
    pub fn from_to(self, issuer: Option<String>, audience: Option<String>) -> Claims {
        Claims { issuer, audience, ..self }
    }

    /// Signs the claims with HS256 and returns the token.
    ///
    /// # Errors
    /// Fails if `secret` is empty.
    pub fn sign(&self, secret: &str) -> Result<String, jsonwebtoken::errors::Error> {
        encode(&Header::new(Algorithm::HS256), self, &EncodingKey::from_secret(secret.as_bytes())?)
    }

    /// Like [`Claims::sign`], for a server whose `auth.tags_claim` is `tags_claim`.
    ///
    /// # Errors
    /// See [`Claims::sign`].
    pub fn sign_with_tags_claim(&self, secret: &str, tags_claim: &str) -> Result<String, jsonwebtoken::errors::Error> {
        let mut claims = serde_json::to_value(Claims { tags: BTreeMap::new(), ..self.clone() })?;
        if !self.tags.is_empty() {
            claims[tags_claim] = serde_json::to_value(&self.tags)?;
        }
        encode(&Header::new(Algorithm::HS256), &claims, &EncodingKey::from_secret(secret.as_bytes())?)
    }
}

/// A token or API key. Its `Debug` output is redacted.
#[derive(Clone, PartialEq, Eq, Serialize, serde::Deserialize)]
#[serde(transparent)]
pub struct Credential(String);

impl Credential {
    /// Wraps a token or API key.
    #[must_use]
    pub fn new(text: impl Into<String>) -> Self {
        Credential(text.into())
    }

    /// Returns the secret text. Do not log or print it.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[redacted]")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_tag_key_keeps_both_values() {
        let tags = [("plan", "pro"), ("lang", "de"), ("plan", "team")].map(|(key, value)| (key.to_owned(), value.to_owned()));
        let claims = serde_json::to_value(Claims::new("ann", None, 0, 1_000).with_tags(tags)).unwrap();
        assert_eq!(claims["tags"], serde_json::json!({"plan": ["pro", "team"], "lang": ["de"]}));
    }
}
