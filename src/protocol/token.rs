//! Verifies client JWTs.
//!
//! Each key allows exactly one algorithm, so a token cannot choose another algorithm or `none`. The current time is
//! passed in.

use jsonwebtoken::jwk::{AlgorithmParameters, EllipticCurve, Jwk, JwkSet, KeyAlgorithm};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind, EncodingKey, Header, Validation};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::borrow::Cow;
use std::collections::HashMap;
use std::ops::{Range, RangeInclusive};

use crate::ledger::campaign::tags::{Tags, TagsError};
use crate::ledger::model::ids::{DeviceId, UserId};

/// The claims of a verified token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claims {
    pub user: UserId,
    /// The only device that may use the token, or `None` for any device.
    pub device: Option<DeviceId>,
    /// Wall-clock ms since the epoch.
    pub expires_at_ms: u64,
    /// The `iat` claim in whole seconds since the epoch, or 0 if absent.
    pub issued_at: u64,
    /// The user's tags, for campaign audiences.
    pub tags: Tags,
}

/// Why a token is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// The token is malformed, or its signature, algorithm or key is wrong.
    #[error("the token is not valid")]
    Invalid,
    /// The identity provider's keys have not been fetched yet.
    #[error("the identity provider's keys have not been fetched yet; hint: try again in a few seconds")]
    NoKeyYet,
    /// `exp` or `sub` is missing, or a claim is malformed.
    #[error("the token's claims are not valid; hint: sub (a user ID) and exp are required")]
    Claims,
    /// A time is in ms. Read as seconds, it would be thousands of years ahead.
    #[error("the token's {claim} is in ms; hint: exp, nbf and iat must be in seconds since the epoch")]
    InMs { claim: &'static str },
    /// The `tags` claim is malformed.
    #[error("the token's tags {0}; hint: {{\"plan\":\"pro\",\"lang\":\"de\"}}")]
    Tags(&'static str),
    /// `iss` does not match `auth.issuer`.
    #[error("the token has the wrong issuer; hint: its iss must be listed in auth.issuer")]
    Issuer,
    /// `aud` does not match `auth.audience`.
    #[error("the token has the wrong audience; hint: its aud must include a value from auth.audience")]
    Audience,
    /// `nbf` is in the future.
    #[error("the token is not valid yet")]
    NotYet,
    /// `exp` has passed.
    #[error("the token has expired; hint: get a new one")]
    Expired,
}

/// Why key material is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    #[error("the secret is too short; hint: use at least {SECRET_MIN_BYTES} bytes")]
    ShortSecret,
    /// A private key was given instead of a public key.
    #[error("this is a private key; hint: give the node the public key only")]
    Private,
    /// Not a PEM public key for RS256, ES256 or EdDSA.
    #[error("unsupported public key; hint: use a PEM file with an RSA (2048 to 8192 bits), EC P-256 or Ed25519 key")]
    Unusable,
    /// The verification library does not support longer keys, and would reject every token.
    #[error("RSA keys longer than 8192 bits cannot verify tokens; hint: use 2048 to 8192 bits")]
    LongRsa,
    /// The document is not a JWKS, or has no usable key.
    #[error("the JWKS document has no usable key; hint: use RSA (2048 to 8192 bits), EC P-256 or Ed25519 keys, each with its own kid")]
    NoKey,
}

/// Minimum length of an HS256 secret: the output size of the hash.
pub const SECRET_MIN_BYTES: usize = 32;
/// Timestamps in this range are assumed to be ms by mistake (the years 2001 to 5138). Larger values mean "never".
const MS_TAKEN_FOR_S: Range<f64> = 1e12..1e14;
/// Maximum number of keys read from a JWKS document.
const JWKS_KEYS_MAX: usize = 64;
const RSA_BITS: RangeInclusive<usize> = 2_048..=8_192;
const ED25519_BYTES: usize = 32;
/// Size of an uncompressed P-256 point.
const P256_POINT_BYTES: usize = 65;

/// Verifies tokens. Its `Debug` output omits the keys.
pub struct Verifier {
    keys: Keys,
    rules: Rules,
}

/// Requirements on a token besides its signature.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rules {
    /// Accepted issuers. Empty accepts any issuer.
    pub issuers: Vec<String>,
    /// Accepted audiences. Empty accepts any audience.
    pub audiences: Vec<String>,
    /// Allowed clock skew of the issuer.
    pub leeway_ms: u64,
}

enum Keys {
    /// Any key may match.
    All(Vec<Key>),
    /// By `kid`.
    Named(HashMap<String, Key>),
}

struct Key {
    key: DecodingKey,
    validation: Validation,
}

impl Key {
    fn new(key: DecodingKey, algorithm: Algorithm) -> Key {
        let mut validation = Validation::new(algorithm);
        // `verify` checks the claims itself, using the time passed in.
        validation.required_spec_claims.clear();
        validation.validate_exp = false;
        validation.validate_aud = false;
        Key { key, validation }
    }
}

impl std::fmt::Debug for Verifier {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let count = match &self.keys {
            Keys::All(keys) => keys.len(),
            Keys::Named(keys) => keys.len(),
        };
        write!(f, "Verifier(<{count} keys>)")
    }
}

impl Verifier {
    /// HS256 with a shared secret.
    ///
    /// # Errors
    /// [`KeyError::ShortSecret`].
    pub fn from_secret(secret: &[u8]) -> Result<Verifier, KeyError> {
        if secret.len() < SECRET_MIN_BYTES {
            return Err(KeyError::ShortSecret);
        }
        Ok(Verifier::all(vec![Key::new(DecodingKey::from_secret(secret), Algorithm::HS256)]))
    }

    fn all(keys: Vec<Key>) -> Verifier {
        Verifier { keys: Keys::All(keys), rules: Rules::default() }
    }

    /// Creates a verifier that has no keys yet and rejects every token.
    #[must_use]
    pub fn of_nobody() -> Verifier {
        Verifier { keys: Keys::Named(HashMap::new()), rules: Rules::default() }
    }

    /// Also accepts tokens signed with the keys of `other`, for key rotation.
    #[must_use]
    pub fn or(self, other: Verifier) -> Verifier {
        let keys = match (self.keys, other.keys) {
            (Keys::All(mut keys), Keys::All(more)) => {
                keys.extend(more);
                Keys::All(keys)
            }
            (keys, _) => keys,
        };
        Verifier { keys, rules: self.rules }
    }

    /// Sets the rules for claims.
    #[must_use]
    pub fn by(self, rules: Rules) -> Verifier {
        Verifier { rules, ..self }
    }

    /// Whether the token's `kid` is known. Also `true` without a `kid`, because a refresh would not help.
    #[must_use]
    pub fn knows_key_of(&self, token: &str) -> bool {
        let Keys::Named(keys) = &self.keys else { return true };
        let kid = jsonwebtoken::decode_header(token).ok().and_then(|header| header.kid);
        kid.is_none_or(|kid| keys.contains_key(&kid))
    }

    /// Uses one or more PEM public keys. Each key's type selects RS256, ES256 or EdDSA.
    ///
    /// # Errors
    /// [`KeyError::Private`], [`KeyError::Unusable`].
    pub fn from_public_pem(pem: &str) -> Result<Verifier, KeyError> {
        if pem.contains("PRIVATE KEY") {
            return Err(KeyError::Private);
        }
        const BEGIN: &str = "-----BEGIN ";
        let starts: Vec<usize> = pem.match_indices(BEGIN).map(|(start, _)| start).collect();
        let ends = starts.iter().skip(1).copied().chain([pem.len()]);
        let keys: Vec<Key> = starts.iter().zip(ends).map(|(start, end)| key_of_pem(&pem[*start..end])).collect::<Result<_, _>>()?;
        if keys.is_empty() { Err(KeyError::Unusable) } else { Ok(Verifier::all(keys)) }
    }

    /// Uses the supported keys of a JWKS document, by `kid`. Symmetric keys are skipped, because the set is public.
    ///
    /// # Errors
    /// [`KeyError::NoKey`].
    pub fn from_jwks(document: &str) -> Result<Verifier, KeyError> {
        let set: JwkSet = serde_json::from_str(document).map_err(|_| KeyError::NoKey)?;
        let keys: HashMap<String, Key> = set.keys.iter().take(JWKS_KEYS_MAX).filter_map(key_of_set).collect();
        if keys.is_empty() {
            return Err(KeyError::NoKey);
        }
        Ok(Verifier { keys: Keys::Named(keys), rules: Rules::default() })
    }

    /// Verifies a token at `now_wall_ms` (wall-clock ms since the epoch) and returns its claims.
    ///
    /// # Errors
    /// [`TokenError`].
    pub fn verify(&self, token: &str, now_wall_ms: u64) -> Result<Claims, TokenError> {
        let header = jsonwebtoken::decode_header(token).map_err(|_| TokenError::Invalid)?;
        // Critical extensions must be understood, and none is supported.
        if header.crit.is_some() {
            return Err(TokenError::Invalid);
        }
        let keys = match &self.keys {
            Keys::All(keys) => keys.as_slice(),
            Keys::Named(keys) if keys.is_empty() => return Err(TokenError::NoKeyYet),
            Keys::Named(keys) => header.kid.as_ref().and_then(|kid| keys.get(kid)).map_or(&[][..], std::slice::from_ref),
        };
        let decoded = keys.iter().find_map(|key| jsonwebtoken::decode::<Value>(token, &key.key, &key.validation).ok());
        let decoded = decoded.ok_or(TokenError::Invalid)?;
        if let Some(claim) = ["exp", "nbf", "iat"].into_iter().find(|claim| is_in_ms(&decoded.claims[claim])) {
            return Err(TokenError::InMs { claim });
        }
        self.rules.check(&decoded.claims)?;
        let raw: RawClaims = serde_json::from_value(decoded.claims).map_err(|_| TokenError::Claims)?;
        let (mut expires_at_ms, leeway_ms) = (wall_ms(raw.exp)?, self.rules.leeway_ms);
        if expires_at_ms <= now_wall_ms {
            // Keep the connection open for as long as the token would still be accepted.
            expires_at_ms = expires_at_ms.saturating_add(leeway_ms);
        }
        if expires_at_ms <= now_wall_ms {
            return Err(TokenError::Expired);
        }
        if raw.nbf.map(wall_ms).transpose()?.is_some_and(|not_before_ms| not_before_ms > now_wall_ms.saturating_add(leeway_ms)) {
            return Err(TokenError::NotYet);
        }
        let user = UserId::parse(&raw.sub).map_err(|_| TokenError::Claims)?;
        let device = raw.device.as_deref().map(DeviceId::parse).transpose().map_err(|_| TokenError::Claims)?;
        // `iat` does not affect validity, so a malformed value counts as absent. The cast saturates and truncates. A
        // future `iat` also counts as absent, because it would outlive every sign-out.
        let now = now_wall_ms.saturating_add(leeway_ms) / 1_000;
        let issued_at = raw.iat.as_ref().and_then(Value::as_f64).map_or(0, |issued_at| issued_at as u64);
        let issued_at = if issued_at > now { 0 } else { issued_at };
        let tags = raw.tags.as_ref().map_or(Ok(Tags::default()), tags_of)?;
        Ok(Claims { user, device, expires_at_ms, issued_at, tags })
    }
}

impl Rules {
    /// Checks the issuer and audience.
    fn check(&self, claims: &Value) -> Result<(), TokenError> {
        // Issuers are often written with and without a trailing slash.
        let is_issuer = |issuer: &str| self.issuers.iter().any(|known| known.trim_end_matches('/') == issuer.trim_end_matches('/'));
        if !self.issuers.is_empty() && !claims["iss"].as_str().is_some_and(is_issuer) {
            return Err(TokenError::Issuer);
        }
        let is_ours = |audience: &Value| audience.as_str().is_some_and(|audience| self.audiences.iter().any(|known| known == audience));
        let said = &claims["aud"];
        if !self.audiences.is_empty() && !is_ours(said) && !said.as_array().is_some_and(|several| several.iter().any(is_ours)) {
            return Err(TokenError::Audience);
        }
        Ok(())
    }
}

/// Returns the `kid`s of the RSA keys that [`Verifier::from_jwks`] skips because they are too long.
#[must_use]
pub fn long_keys_of(document: &str) -> Vec<String> {
    let keys = serde_json::from_str(document).map_or_else(|_| Vec::new(), |set: JwkSet| set.keys);
    let is_long = |key: &DecodingKey| modulus_bits(key).is_some_and(|bits| bits > *RSA_BITS.end());
    let is_rsa = |jwk: &Jwk| matches!(jwk.algorithm, AlgorithmParameters::RSA(_));
    keys.into_iter()
        .filter(|jwk| is_rsa(jwk) && DecodingKey::from_jwk(jwk).as_ref().is_ok_and(is_long))
        .map(|jwk| jwk.common.key_id.unwrap_or_default())
        .collect()
}

/// Parses one PEM public key and selects its algorithm.
fn key_of_pem(pem: &str) -> Result<Key, KeyError> {
    let pem = pem.as_bytes();
    let exactly = |key: &DecodingKey, bytes_count: usize| key.try_get_as_bytes().is_ok_and(|bytes| bytes.len() == bytes_count);
    let ec = DecodingKey::from_ec_pem(pem).ok().filter(|key| exactly(key, P256_POINT_BYTES)).map(|key| (key, Algorithm::ES256));
    let ed = || DecodingKey::from_ed_pem(pem).ok().filter(|key| exactly(key, ED25519_BYTES)).map(|key| (key, Algorithm::EdDSA));
    let (key, algorithm) = match ec.or_else(ed) {
        Some(found) => found,
        None => (rsa_of(pem)?, Algorithm::RS256),
    };
    Ok(Key::new(key, algorithm))
}

fn rsa_of(pem: &[u8]) -> Result<DecodingKey, KeyError> {
    let key = DecodingKey::from_rsa_pem(pem).map_err(|_| KeyError::Unusable)?;
    match modulus_bits(&key) {
        Some(bits) if RSA_BITS.contains(&bits) => Ok(key),
        Some(bits) if bits > *RSA_BITS.end() => Err(KeyError::LongRsa),
        _ => Err(KeyError::Unusable),
    }
}

/// Returns the size of an RSA key in bits.
fn modulus_bits(key: &DecodingKey) -> Option<usize> {
    let modulus = match key.kind() {
        DecodingKeyKind::RsaModulusExponent { n, .. } => n.as_slice(),
        // A DER sequence that starts with the modulus. From 2048 bits up, both length fields have two bytes.
        DecodingKeyKind::SecretOrDer(der) => {
            let [0x30, 0x82, _, _, 0x02, 0x82, high, low, rest @ ..] = der.as_slice() else { return None };
            rest.get(..usize::from(u16::from_be_bytes([*high, *low])))?
        }
    };
    let modulus = without_zeros(modulus);
    Some(modulus.len() * 8 - modulus.first()?.leading_zeros() as usize)
}

/// Strips leading zero bytes.
fn without_zeros(number: &[u8]) -> &[u8] {
    let start = number.iter().position(|byte| *byte != 0).unwrap_or(number.len());
    &number[start..]
}

/// Signs an HS256 token that expires at `expires_at_s` (seconds since the epoch). Used by the CLI and tests.
///
/// # Errors
/// [`KeyError::ShortSecret`].
pub fn mint_hs256(secret: &[u8], user: &UserId, device: Option<&DeviceId>, expires_at_s: u64) -> Result<String, KeyError> {
    if secret.len() < SECRET_MIN_BYTES {
        return Err(KeyError::ShortSecret);
    }
    let claims = MintedClaims { sub: user.as_str(), device: device.map(DeviceId::as_str), exp: expires_at_s };
    let key = EncodingKey::from_secret(secret);
    Ok(jsonwebtoken::encode(&Header::new(Algorithm::HS256), &claims, &key).expect("plain claims can be signed with a secret"))
}

/// `exp` and `nbf` are seconds, which may have a fraction (RFC 7519).
#[derive(Deserialize)]
struct RawClaims {
    sub: String,
    exp: f64,
    nbf: Option<f64>,
    iat: Option<Value>,
    device: Option<String>,
    tags: Option<Value>,
}

#[derive(Serialize)]
struct MintedClaims<'a> {
    sub: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    device: Option<&'a str>,
    exp: u64,
}

/// Parses the `tags` claim. A key has one or more values. Numbers and booleans are converted to strings.
fn tags_of(tags: &Value) -> Result<Tags, TokenError> {
    let Value::Object(tags) = tags else { return Err(TokenError::Tags("are not an object")) };
    let mut words: Vec<(&str, Cow<'_, str>)> = Vec::new();
    for (key, value) in tags {
        let values = if let Value::Array(values) = value { values.as_slice() } else { std::slice::from_ref(value) };
        for value in values {
            words.push((key, word_of(value).ok_or(TokenError::Tags("have a value that is not a string"))?));
        }
    }
    // Sort, so that the order in the token does not matter.
    words.sort_unstable();
    Tags::new(words.iter().map(|(key, value)| (*key, value.as_ref()))).map_err(|error| {
        TokenError::Tags(match error {
            TagsError::Length => "exceed 1 KiB in total",
            TagsError::Control => "contain a control character",
        })
    })
}

fn word_of(value: &Value) -> Option<Cow<'_, str>> {
    match value {
        Value::String(text) => Some(Cow::Borrowed(text)),
        Value::Number(_) | Value::Bool(_) => Some(Cow::Owned(value.to_string())),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

fn is_in_ms(time: &Value) -> bool {
    time.as_f64().is_some_and(|time| MS_TAKEN_FOR_S.contains(&time))
}

fn wall_ms(seconds: f64) -> Result<u64, TokenError> {
    if !seconds.is_finite() || seconds < 0.0 {
        return Err(TokenError::Claims);
    }
    // The cast saturates, so a time too far ahead becomes `u64::MAX`.
    Ok((seconds * 1000.0) as u64)
}

fn key_of_set(jwk: &Jwk) -> Option<(String, Key)> {
    let kid = jwk.common.key_id.clone()?;
    let (algorithm, named) = match &jwk.algorithm {
        AlgorithmParameters::RSA(_) => (Algorithm::RS256, KeyAlgorithm::RS256),
        AlgorithmParameters::EllipticCurve(parameters) if parameters.curve == EllipticCurve::P256 => {
            (Algorithm::ES256, KeyAlgorithm::ES256)
        }
        AlgorithmParameters::OctetKeyPair(parameters) if parameters.curve == EllipticCurve::Ed25519 => {
            (Algorithm::EdDSA, KeyAlgorithm::EdDSA)
        }
        _ => return None,
    };
    if jwk.common.key_algorithm.is_some_and(|algorithm| algorithm != named) {
        return None;
    }
    let mut key = DecodingKey::from_jwk(jwk).ok()?;
    if let DecodingKeyKind::RsaModulusExponent { n, e } = key.kind() {
        // Some providers add leading zeros, which would make every verification fail.
        key = DecodingKey::from_rsa_raw_components(without_zeros(n), without_zeros(e));
    }
    // `jsonwebtoken` accepts keys of any length, and later slices Ed25519 keys without a length check.
    let is_usable = match key.kind() {
        DecodingKeyKind::RsaModulusExponent { .. } => modulus_bits(&key).is_some_and(|bits| RSA_BITS.contains(&bits)),
        DecodingKeyKind::SecretOrDer(bytes) if algorithm == Algorithm::EdDSA => bytes.len() == ED25519_BYTES,
        DecodingKeyKind::SecretOrDer(bytes) => bytes.len() == P256_POINT_BYTES,
    };
    is_usable.then(|| (kid, Key::new(key, algorithm)))
}

#[cfg(test)]
mod tests;
