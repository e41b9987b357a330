//! Who a client is: its JWT, verified (CONTRACT §8). A key allows exactly one algorithm, chosen here and never by the token, so that no token can pick another or
//! none. Time comes in as an argument.

use jsonwebtoken::jwk::{AlgorithmParameters, EllipticCurve, Jwk, JwkSet, KeyAlgorithm};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind, EncodingKey, Header, Validation};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::borrow::Cow;
use std::collections::HashMap;
use std::ops::{Range, RangeInclusive};

use crate::ledger::campaign::tags::{Tags, TagsError};
use crate::ledger::model::ids::{DeviceId, UserId};

/// What a good token says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claims {
    pub user: UserId,
    /// The only device that it is good for; none: any.
    pub device: Option<DeviceId>,
    /// Ms since the epoch, by the wall clock.
    pub expires_at_ms: u64,
    /// When it was made, in whole seconds since the epoch; 0: it does not say.
    pub issued_at: u64,
    /// What it says of the person.
    pub tags: Tags,
}

/// Why a token is not taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// It is no token, or its signature, algorithm or key is not ours.
    #[error("the token is not valid")]
    Invalid,
    /// Those who make tokens have not been reached yet.
    #[error("the keys of the identity provider are not known yet; hint: try again in a few seconds")]
    NoKeyYet,
    /// It lacks `exp` or `sub`, or a claim is not what it should be.
    #[error("the token's claims are not valid; hint: it needs sub (a user) and exp")]
    Claims,
    /// A time in ms, which would be thousands of years ahead.
    #[error("the token's {claim} is in ms; hint: exp, nbf and iat are in seconds since the epoch")]
    InMs { claim: &'static str },
    /// `tags` are no tags.
    #[error("the token's tags {0}; hint: {{\"plan\":\"pro\",\"lang\":\"de\"}}")]
    Tags(&'static str),
    /// Another than `auth.issuer` made it.
    #[error("the token is of another issuer; hint: its iss must be one of auth.issuer")]
    Issuer,
    /// It is for others than `auth.audience`.
    #[error("the token is for another audience; hint: its aud must hold one of auth.audience")]
    Audience,
    /// `nbf` lies ahead.
    #[error("the token is not valid yet")]
    NotYet,
    /// `exp` has passed.
    #[error("the token has expired; hint: get a new one")]
    Expired,
}

/// Why key material is not taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// Too short to be a secret.
    #[error("the secret is too short; hint: it needs {SECRET_MIN_BYTES} bytes or more")]
    ShortSecret,
    /// A private key where a public one belongs.
    #[error("this is a private key; hint: give the node the public key only")]
    Private,
    /// Not a PEM public key for RS256, ES256 or EdDSA.
    #[error("this is no public key that can be used; hint: a PEM of RSA with 2048 to 8192 bits, EC P-256, or Ed25519")]
    Unusable,
    /// The library that verifies takes no longer ones: it would refuse every token.
    #[error("this RSA key is longer than 8192 bits, and no token could be verified with it; hint: 2048 to 8192 bits")]
    LongRsa,
    /// Not a JWKS document, or no key in it can be used.
    #[error("the JWKS document has no key that can be used; hint: RSA with 2048 to 8192 bits, EC P-256, or Ed25519, each with its own kid")]
    NoKey,
}

/// The shortest HS256 secret: the hash's own length.
pub const SECRET_MIN_BYTES: usize = 32;
/// Seconds since the epoch that are taken for ms: as such, they lie between the years 2001 and 5138. What is beyond means "for ever".
const MS_TAKEN_FOR_S: Range<f64> = 1e12..1e14;
/// Keys taken of a JWKS document.
const JWKS_KEYS_MAX: usize = 64;
const RSA_BITS: RangeInclusive<usize> = 2_048..=8_192;
const ED25519_BYTES: usize = 32;
/// An uncompressed point of P-256.
const P256_POINT_BYTES: usize = 65;

/// Verifies tokens. Its `Debug` shows no key.
pub struct Verifier {
    keys: Keys,
    rules: Rules,
}

/// What a token must be beside signed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rules {
    /// Who may have made it; empty: anybody who has the key.
    pub issuers: Vec<String>,
    /// For whom it may be; empty: for anybody.
    pub audiences: Vec<String>,
    /// So much the clock of who makes tokens may be off.
    pub leeway_ms: u64,
}

enum Keys {
    /// Any of them.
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
        // The claims are judged below, by our own clock.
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

    /// Takes no token yet: no key is known.
    #[must_use]
    pub fn of_nobody() -> Verifier {
        Verifier { keys: Keys::Named(HashMap::new()), rules: Rules::default() }
    }

    /// The same, and tokens that either of them takes: while one key takes the place of another.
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

    /// The same, and what else a token must be.
    #[must_use]
    pub fn by(self, rules: Rules) -> Verifier {
        Verifier { rules, ..self }
    }

    /// Whether the key is known that a token names. One that names none is not worth asking for.
    #[must_use]
    pub fn knows_key_of(&self, token: &str) -> bool {
        let Keys::Named(keys) = &self.keys else { return true };
        let kid = jsonwebtoken::decode_header(token).ok().and_then(|header| header.kid);
        kid.is_none_or(|kid| keys.contains_key(&kid))
    }

    /// RS256, ES256 or EdDSA, whichever the public keys in this PEM text are for: one, or several of which each may have signed.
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

    /// A JWKS document: each key that can be used, by its `kid`. Symmetric keys are left out: a set of public keys has none.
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

    /// What the token says, if it is good at `now_wall_ms` (ms since the epoch, by the wall clock).
    ///
    /// # Errors
    /// [`TokenError`].
    pub fn verify(&self, token: &str, now_wall_ms: u64) -> Result<Claims, TokenError> {
        let header = jsonwebtoken::decode_header(token).map_err(|_| TokenError::Invalid)?;
        // What a token calls critical must be understood, and nothing of it is.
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
        self.rules.judge(&decoded.claims)?;
        let raw: RawClaims = serde_json::from_value(decoded.claims).map_err(|_| TokenError::Claims)?;
        let (mut expires_at_ms, leeway_ms) = (wall_ms(raw.exp)?, self.rules.leeway_ms);
        if expires_at_ms <= now_wall_ms {
            // A connection may last as long as the token would be taken anew.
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
        // It says nothing on whether the token is good, so that one that is no time counts as none. A float to an integer saturates, and leaves the fraction out.
        // None was made later than now: one that says so would outlive each sign-out, and counts as one that says nothing.
        let now = now_wall_ms.saturating_add(leeway_ms) / 1_000;
        let issued_at = raw.iat.as_ref().and_then(Value::as_f64).map_or(0, |issued_at| issued_at as u64);
        let issued_at = if issued_at > now { 0 } else { issued_at };
        let tags = raw.tags.as_ref().map_or(Ok(Tags::default()), tags_of)?;
        Ok(Claims { user, device, expires_at_ms, issued_at, tags })
    }
}

impl Rules {
    /// Who made a token, and for whom.
    fn judge(&self, claims: &Value) -> Result<(), TokenError> {
        // A slash at the end is left out as often as not.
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

/// The `kid`s of a JWKS document whose RSA keys are too long to verify anything: [`Verifier::from_jwks`] leaves them out.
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

/// The key in a PEM text, and what it is for.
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

/// The length of an RSA key.
fn modulus_bits(key: &DecodingKey) -> Option<usize> {
    let modulus = match key.kind() {
        DecodingKeyKind::RsaModulusExponent { n, .. } => n.as_slice(),
        // A sequence that begins with the modulus. From 2048 bits on, both lengths are of two bytes.
        DecodingKeyKind::SecretOrDer(der) => {
            let [0x30, 0x82, _, _, 0x02, 0x82, high, low, rest @ ..] = der.as_slice() else { return None };
            rest.get(..usize::from(u16::from_be_bytes([*high, *low])))?
        }
    };
    let modulus = without_zeros(modulus);
    Some(modulus.len() * 8 - modulus.first()?.leading_zeros() as usize)
}

/// A number without the zeros before it, which are no part of it.
fn without_zeros(number: &[u8]) -> &[u8] {
    let start = number.iter().position(|byte| *byte != 0).unwrap_or(number.len());
    &number[start..]
}

/// Signs an HS256 token that is good until `expires_at_s`, in seconds since the epoch: for the command line and the tests.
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

/// Keys with one value or several; numbers and booleans count as the words that they are written as.
fn tags_of(tags: &Value) -> Result<Tags, TokenError> {
    let Value::Object(tags) = tags else { return Err(TokenError::Tags("are no object")) };
    let mut words: Vec<(&str, Cow<'_, str>)> = Vec::new();
    for (key, value) in tags {
        let values = if let Value::Array(values) = value { values.as_slice() } else { std::slice::from_ref(value) };
        for value in values {
            words.push((key, word_of(value).ok_or(TokenError::Tags("have a value that is no text"))?));
        }
    }
    // In one order, however the token has them.
    words.sort_unstable();
    Tags::new(words.iter().map(|(key, value)| (*key, value.as_ref()))).map_err(|error| {
        TokenError::Tags(match error {
            TagsError::Length => "are longer than 1 KiB together",
            TagsError::Control => "hold a control character",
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
    // A float to an integer saturates: what is too far ahead is the end of time.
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
        // Some providers write zeros before them, and no token is verified with those.
        key = DecodingKey::from_rsa_raw_components(without_zeros(n), without_zeros(e));
    }
    // The crate takes key bytes of any length, and slices Ed25519 ones unchecked later.
    let is_usable = match key.kind() {
        DecodingKeyKind::RsaModulusExponent { .. } => modulus_bits(&key).is_some_and(|bits| RSA_BITS.contains(&bits)),
        DecodingKeyKind::SecretOrDer(bytes) if algorithm == Algorithm::EdDSA => bytes.len() == ED25519_BYTES,
        DecodingKeyKind::SecretOrDer(bytes) => bytes.len() == P256_POINT_BYTES,
    };
    is_usable.then(|| (kid, Key::new(key, algorithm)))
}

#[cfg(test)]
mod tests;
