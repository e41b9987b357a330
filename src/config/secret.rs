//! Secrets, API keys and URL redaction. These types can be logged and serialized without revealing the secret.

use reqwest::Url;
use serde::{Deserialize, Serialize, Serializer};
use sha2::{Digest as _, Sha256};
use std::fmt;
use std::str::FromStr;
use subtle::ConstantTimeEq as _;

/// A string that is redacted in `Debug` and serialized output. Only [`Secret::expose`] reveals it. Comparison is
/// constant-time and leaks only the length.
#[derive(Clone, Eq, Deserialize)]
#[serde(transparent)]
pub struct Secret(String);

const REDACTED: &str = "[redacted]";

impl Secret {
    /// Wraps a secret string.
    #[must_use]
    pub fn new(text: impl Into<String>) -> Self {
        Secret(text.into())
    }

    /// Returns the secret for signing or verification. Never print it.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }

    /// Whether the secret starts or ends with whitespace, such as a copied newline.
    #[must_use]
    pub(crate) fn has_loose_ends(&self) -> bool {
        self.0.trim() != self.0
    }

    /// Returns the length in bytes.
    #[must_use]
    pub(crate) fn len_bytes(&self) -> usize {
        self.0.len()
    }
}

impl PartialEq for Secret {
    fn eq(&self, other: &Secret) -> bool {
        self.0.as_bytes().ct_eq(other.0.as_bytes()).into()
    }
}

impl From<&str> for Secret {
    fn from(text: &str) -> Secret {
        Secret::new(text)
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(REDACTED)
    }
}

impl Serialize for Secret {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(REDACTED)
    }
}

/// Returns a URL without the parts that may be secret: user name, password, query and fragment.
#[must_use]
pub(crate) fn shown_address(address: &str) -> String {
    let Some(mut url) = Url::parse(address).ok().filter(Url::has_host) else {
        // The URL cannot be parsed, so redact all of it if it might contain credentials.
        return if address.contains(['@', '?']) { REDACTED.to_owned() } else { address.to_owned() };
    };
    url.set_query(None);
    url.set_fragment(None);
    // These calls fail only for URLs that cannot have credentials.
    let _ = url.set_username("").and_then(|()| url.set_password(None));
    url.into()
}

/// The permissions of an API key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Publish and withdraw.
    Publish,
    /// Read deliveries, users and outcomes.
    Read,
    /// Everything.
    Admin,
    /// Everything that `Read` allows, plus managing campaigns.
    Editor,
}

impl Role {
    /// Returns the name used in the configuration.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Role::Publish => "publish",
            Role::Read => "read",
            Role::Admin => "admin",
            Role::Editor => "editor",
        }
    }

    /// Returns whether a key with this role may use a route that requires `required`.
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub(crate) fn satisfies(self, required: Role) -> bool {
        match self {
            Role::Admin => true,
            Role::Editor => required == Role::Editor || required == Role::Read,
            Role::Publish | Role::Read => required == self,
        }
    }
}

/// A key of the HTTP API.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApiKey {
    /// The name of the caller. It appears in logs.
    pub name: String,
    /// The key, or `sha256:` and its hash.
    pub key: Secret,
    pub role: Role,
}

const HASH_PREFIX: &str = "sha256:";

impl ApiKey {
    /// Whether only the key's hash is configured.
    #[must_use]
    pub(crate) fn is_hashed(&self) -> bool {
        self.hash().is_some()
    }

    fn hash(&self) -> Option<&str> {
        let (prefix, hash) = self.key.expose().split_at_checked(HASH_PREFIX.len())?;
        prefix.eq_ignore_ascii_case(HASH_PREFIX).then_some(hash)
    }

    /// Returns the configured hash, or `None` if the key is not hashed or the hash is malformed.
    #[must_use]
    pub fn digest(&self) -> Option<[u8; 32]> {
        let digits = self.hash()?;
        let mut digest = [0; 32];
        if digits.len() != 2 * digest.len() || !digits.is_ascii() {
            return None;
        }
        for (index, byte) in digest.iter_mut().enumerate() {
            *byte = u8::from_str_radix(&digits[2 * index..2 * index + 2], 16).ok()?;
        }
        Some(digest)
    }

    /// Returns the key's SHA-256 hash, computing it if necessary. `None` if a configured hash is malformed.
    pub(crate) fn own_digest(&self) -> Option<[u8; 32]> {
        if self.is_hashed() { self.digest() } else { Some(Sha256::digest(self.key.expose()).into()) }
    }
}

/// An error in parsing `name:key:role`. It never includes the input, which may contain a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ApiKeyError {
    #[error("is not a list of name:key:role; hint: name:key:publish,name:key:read,name:key:admin")]
    Form,
    #[error("has an unknown role; hint: the roles are publish, read, admin, editor")]
    Role,
}

impl FromStr for ApiKey {
    type Err = ApiKeyError;

    /// Parses `name:key:role`. The key may contain colons, but the name may not.
    fn from_str(text: &str) -> Result<Self, ApiKeyError> {
        let (name, rest) = text.split_once(':').ok_or(ApiKeyError::Form)?;
        let (key, role) = rest.rsplit_once(':').ok_or(ApiKeyError::Form)?;
        let role = match role {
            "publish" => Role::Publish,
            "read" => Role::Read,
            "admin" => Role::Admin,
            "editor" => Role::Editor,
            _ => return Err(ApiKeyError::Role),
        };
        Ok(ApiKey { name: name.to_owned(), key: Secret::new(key), role })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_is_redacted() {
        let key = ApiKey { name: "shop".to_owned(), key: Secret::new("planted-secret"), role: Role::Read };
        let shown = format!("{key:?} {}", serde_json::to_string(&key).unwrap());
        assert!(!shown.contains("planted"), "{shown}");
        assert_eq!(key.key.expose(), "planted-secret");
    }

    #[test]
    fn secrets_compare_in_full() {
        let secret = Secret::new("planted-secret");
        assert_eq!(secret, Secret::from("planted-secret"));
        for other in ["planted-secre", "planted-secret1", "Planted-secret", ""] {
            assert_ne!(secret, Secret::from(other), "{other}");
        }
    }

    #[test]
    fn address_omits_credentials_and_query() {
        for (address, shown) in [
            ("https://idp.example/.well-known/jwks.json", "https://idp.example/.well-known/jwks.json"),
            ("http://user:planted@127.0.0.1:8080/keys?key=planted#planted", "http://127.0.0.1:8080/keys"),
            ("http://planted@idp.example/@app/keys", "http://idp.example/@app/keys"),
            ("http://user:plan/ted@idp.example/", REDACTED),
            ("user:planted@idp.example", REDACTED),
            ("idp.example/keys?key=planted", REDACTED),
            ("idp.example/keys", "idp.example/keys"),
        ] {
            assert_eq!(shown_address(address), shown, "{address}");
        }
    }

    #[test]
    fn api_key_parses_name_key_role() {
        let key: ApiKey = "shop:a:b:c:publish".parse().unwrap();
        assert_eq!((key.name.as_str(), key.key.expose(), key.role), ("shop", "a:b:c", Role::Publish));
        assert_eq!("pm:abc:editor".parse::<ApiKey>().unwrap().role, Role::Editor);
        assert_eq!("shop:abc".parse::<ApiKey>(), Err(ApiKeyError::Form));
        assert_eq!("shop:abc:root".parse::<ApiKey>(), Err(ApiKeyError::Role));
    }
}
