//! Verifies client JWTs.
//!
//! Each key allows exactly one algorithm, so a token cannot choose another algorithm or `none`. The current time is
//! passed in.

mod claims;
mod tags;
mod issued;
pub(crate) mod short_link;

use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::{AlgorithmParameters, EllipticCurve, Jwk, KeyAlgorithm, KeyOperations, PublicKeyUse};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind, Validation};
use serde::Deserialize;
use serde_json::Value;
use std::collections::HashMap;
use std::ops::RangeInclusive;

pub(crate) use self::issued::IssuedKind;
use crate::ledger::model::ids::{DeviceId, IdError, UserId};
use crate::ledger::targeting::tags::Tags;

/// The claims of a verified token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claims {
    pub user: UserId,
    /// The only device that may use the token, or `None` for any device.
    pub device: Option<DeviceId>,
    /// Wall-clock ms since the epoch.
    pub expires_at_ms: u64,
    /// The `iat` claim, or else `nbf`, in whole seconds since the epoch. 0 if the token has neither.
    pub issued_at: u64,
    /// The user's tags, for campaign audiences.
    pub tags: Tags,
    pub access: Access,
}

/// What a token gives access to. It follows from the key that signed the token, so an application's token cannot
/// claim anything but [`Access::User`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Access {
    /// Everything that a signed-in user can do.
    #[default]
    User,
    /// The campaigns for visitors.
    Visitor,
    /// One campaign, on its reserved device.
    Link { campaign_number: u64 },
}

#[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
impl Access {
    /// Returns the number of the only campaign that the token can access, if it is a link's.
    pub(crate) fn link_campaign(self) -> Option<u64> {
        match self {
            Access::Link { campaign_number } => Some(campaign_number),
            Access::User | Access::Visitor => None,
        }
    }

    pub(crate) fn is_visitor(self) -> bool {
        match self {
            Access::Visitor => true,
            Access::User | Access::Link { .. } => false,
        }
    }
}

/// Why a token is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// The text is not a JWT, or its header is unreadable, as with `alg: none`.
    #[error("the token is not valid: it is not a signed JWT; hint: send its three dot-separated parts without quotes or a prefix")]
    Malformed,
    /// The header lists extensions that must be understood. None is supported.
    #[error("the token is not valid: its crit header is not supported")]
    Critical,
    /// The token has no `kid`, or the key set has no usable key with that ID.
    #[error("the token is not valid: its kid header names no known signing key; hint: check auth.jwks_url or auth.jwks_file")]
    UnknownKey,
    /// The token's algorithm is not that of its key.
    #[error(
        "the token is not valid: its alg {0:?} does not match the key; hint: use HS256 with a secret, and RS256, ES256 or EdDSA with a public key"
    )]
    Algorithm(Algorithm),
    /// The signature is wrong.
    #[error("the token is not valid: its signature is wrong; hint: sign it with the secret or key that is configured in [auth]")]
    Invalid,
    /// The identity provider's keys have not been fetched yet.
    #[error("the identity provider's keys have not been fetched yet; hint: try again in a few seconds")]
    NoKeyYet,
    /// The payload as a whole is malformed.
    #[error("the token's claims are not valid; hint: the payload must be a JSON object with one sub and one exp")]
    Claims,
    /// A required claim is absent or `null`.
    #[error("the token has no {claim} claim; hint: {hint}")]
    Missing { claim: &'static str, hint: &'static str },
    /// A claim has the wrong JSON type.
    #[error("the token's {claim} is {found}; hint: it must be {expected}")]
    WrongType { claim: &'static str, found: &'static str, expected: &'static str },
    /// `sub` or `device` is a string, but not a valid ID.
    #[error("the token's {claim} is not valid; hint: {error}")]
    Id { claim: &'static str, error: IdError },
    /// A time is in ms. Read as seconds, it would be thousands of years ahead.
    #[error("the token's {claim} is in ms; hint: exp, nbf and iat must be in seconds since the epoch")]
    InMs { claim: &'static str },
    /// The claim that holds the tags is malformed.
    #[error("the token's tags {0}; hint: {{\"plan\":\"pro\",\"lang\":\"de\"}}")]
    Tags(&'static str),
    /// `iss` does not match `auth.issuer`.
    #[error("the token has the wrong issuer; hint: its iss must be listed in auth.issuer")]
    Issuer,
    /// `aud` does not match `auth.audience`.
    #[error("the token has the wrong audience; hint: its aud must include a value from auth.audience")]
    Audience,
    /// `nbf` is in the future.
    #[error("the token is not valid yet: its nbf is in the future; hint: check the issuer's clock, or raise auth.leeway")]
    NotYet,
    /// `exp` has passed.
    #[error("the token has expired; hint: get a new one")]
    Expired,
    /// The token is a visitor's, and `visitors.enabled` is false.
    #[error("visitors are disabled; hint: set visitors.enabled on every node")]
    VisitorsDisabled,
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
    #[error(
        "the JWKS document has no usable key; hint: use RSA (2048 to 8192 bits), EC P-256 or Ed25519 signing keys, each with its own kid"
    )]
    NoKey,
}

/// Minimum length of an HS256 secret: the output size of the hash.
pub(crate) const SECRET_MIN_BYTES: usize = 32;
/// The default name of the claim that holds the tags.
pub(crate) const TAGS_CLAIM: &str = "tags";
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
    /// `None` for the application's tokens.
    issued: Option<IssuedKind>,
}

/// The value of `auth.issuer` or `auth.audience` that accepts tokens without that claim.
pub(crate) const NO_CLAIM: &str = "none";

/// Requirements on a token besides its signature.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rules {
    /// Accepted issuers. Empty accepts any issuer, and `none` accepts a token without one.
    pub issuers: Vec<String>,
    /// Accepted audiences. Empty accepts any audience, and `none` accepts a token without one.
    pub audiences: Vec<String>,
    /// Allowed clock skew of the issuer.
    pub leeway_ms: u64,
    /// The literal name of the claim that holds the tags. `None` selects [`TAGS_CLAIM`].
    pub tags_claim: Option<String>,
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

    fn secret(&self) -> Option<&[u8]> {
        if let DecodingKeyKind::SecretOrDer(secret) = self.key.kind() { Some(secret) } else { None }
    }
}

impl std::fmt::Debug for Verifier {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Verifier(<{} keys>)", self.key_count())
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
        let key = DecodingKey::from_secret(secret).expect("the secret is not empty");
        Ok(Verifier::all(vec![Key::new(key, Algorithm::HS256)]))
    }

    fn all(keys: Vec<Key>) -> Verifier {
        Verifier { keys: Keys::All(keys), rules: Rules::default(), issued: None }
    }

    /// Creates a verifier that has no keys yet and rejects every token.
    #[must_use]
    pub(crate) fn of_nobody() -> Verifier {
        Verifier { keys: Keys::Named(HashMap::new()), rules: Rules::default(), issued: None }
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
        Verifier { keys, rules: self.rules, issued: self.issued }
    }

    /// Sets the rules for claims.
    #[must_use]
    pub fn by(self, rules: Rules) -> Verifier {
        Verifier { rules, ..self }
    }

    /// Marks the keys as those of a kind of token that Engage issues.
    pub(crate) fn for_issued(self, kind: IssuedKind) -> Verifier {
        Verifier { issued: Some(kind), ..self }
    }

    /// Returns the number of usable keys.
    #[must_use]
    pub(crate) fn key_count(&self) -> usize {
        match &self.keys {
            Keys::All(keys) => keys.len(),
            Keys::Named(keys) => keys.len(),
        }
    }

    /// Whether the token's `kid` is known. Also `true` without a `kid`, because a refresh would not help.
    #[must_use]
    pub(crate) fn knows_key_of(&self, token: &str) -> bool {
        let Keys::Named(keys) = &self.keys else { return true };
        let kid = jsonwebtoken::decode_header(token).ok().and_then(|header| header.kid);
        kid.is_none_or(|kid| keys.contains_key(&kid))
    }

    /// Uses one or more PEM public keys. Each key's type selects RS256, ES256 or EdDSA.
    ///
    /// # Errors
    /// [`KeyError::Private`], [`KeyError::Unusable`].
    pub(crate) fn from_public_pem(pem: &str) -> Result<Verifier, KeyError> {
        if pem.contains("PRIVATE KEY") {
            return Err(KeyError::Private);
        }
        const BEGIN: &str = "-----BEGIN ";
        let starts: Vec<usize> = pem.match_indices(BEGIN).map(|(start, _)| start).collect();
        let ends = starts.iter().skip(1).copied().chain([pem.len()]);
        let keys: Vec<Key> = starts.iter().zip(ends).map(|(start, end)| key_of_pem(&pem[*start..end])).collect::<Result<_, _>>()?;
        if keys.is_empty() { Err(KeyError::Unusable) } else { Ok(Verifier::all(keys)) }
    }

    /// Uses the signing keys of a JWKS document, by `kid`. Symmetric keys are skipped, because the set is public.
    ///
    /// # Errors
    /// [`KeyError::NoKey`].
    pub(crate) fn from_jwks(document: &str) -> Result<Verifier, KeyError> {
        let keys: HashMap<String, Key> = signing_keys(document).filter_map(|jwk| key_of_set(&jwk)).take(JWKS_KEYS_MAX).collect();
        if keys.is_empty() {
            return Err(KeyError::NoKey);
        }
        Ok(Verifier { keys: Keys::Named(keys), rules: Rules::default(), issued: None })
    }

    /// Verifies a token at `now_wall_ms` (wall-clock ms since the epoch) and returns its claims.
    ///
    /// # Errors
    /// [`TokenError`].
    pub fn verify(&self, token: &str, now_wall_ms: u64) -> Result<Claims, TokenError> {
        if self.issued == Some(IssuedKind::Visitor) && self.key_count() == 0 {
            return Err(TokenError::VisitorsDisabled);
        }
        let payload = match &self.keys {
            Keys::All(keys) if self.issued == Some(IssuedKind::Link) && short_link::is_short_link(token) => {
                short_link::verify(token, keys.iter().filter_map(Key::secret))?
            }
            _ => self.verify_signature(token, now_wall_ms)?,
        };
        let claims = claims::read(&payload, &self.rules, now_wall_ms)?;
        match self.issued {
            Some(kind) => kind.grant(claims, &payload),
            None => Ok(claims),
        }
    }

    /// Returns the payload of a correctly signed token. The caller must validate all claims, including the expiry.
    pub(crate) fn verify_signature(&self, token: &str, now_wall_ms: u64) -> Result<Value, TokenError> {
        let header = jsonwebtoken::decode_header(token).map_err(|_| TokenError::Malformed)?;
        if header.crit.is_some() {
            return Err(TokenError::Critical);
        }
        let keys = match &self.keys {
            Keys::All(keys) => keys.as_slice(),
            Keys::Named(keys) if keys.is_empty() => return Err(TokenError::NoKeyYet),
            Keys::Named(keys) => std::slice::from_ref(header.kid.as_ref().and_then(|kid| keys.get(kid)).ok_or(TokenError::UnknownKey)?),
        };
        let mut rejection = TokenError::Algorithm(header.alg);
        for key in keys.iter().filter(|key| key.validation.algorithms.contains(&header.alg)) {
            match jsonwebtoken::decode::<Value>(token, &key.key, &key.validation) {
                Ok(decoded) => return Ok(decoded.claims),
                // The library parses the payload only after it has verified the signature.
                Err(error) if matches!(error.kind(), ErrorKind::Json(_)) => return Err(self.payload_error(token, now_wall_ms)),
                Err(_) => rejection = TokenError::Invalid,
            }
        }
        Err(rejection)
    }

    /// Finds the cause when the library rejects a payload, as it does if `sub` is a list or occurs twice.
    fn payload_error(&self, token: &str, now_wall_ms: u64) -> TokenError {
        let payload = jsonwebtoken::dangerous::insecure_decode_claims::<Value>(token).unwrap_or_default();
        claims::read(&payload, &self.rules, now_wall_ms).err().unwrap_or(TokenError::Claims)
    }
}

/// Returns the keys of a JWKS document that are meant for verifying signatures. A malformed key is skipped and does not
/// invalidate the others (RFC 7517, section 5).
fn signing_keys(document: &str) -> impl Iterator<Item = Jwk> {
    #[derive(Deserialize)]
    struct KeySet {
        keys: Vec<Value>,
    }
    let keys = serde_json::from_str(document).map_or_else(|_| Vec::new(), |set: KeySet| set.keys);
    keys.into_iter().filter_map(|key| serde_json::from_value::<Jwk>(key).ok()).filter(|jwk| {
        // A public key that was derived from an exported private key often still lists `sign`.
        let is_for_signatures = |operation: &KeyOperations| matches!(operation, KeyOperations::Verify | KeyOperations::Sign);
        let may_verify = jwk.common.key_operations.as_ref().is_none_or(|operations| operations.iter().any(is_for_signatures));
        may_verify && jwk.common.public_key_use != Some(PublicKeyUse::Encryption)
    })
}

/// Returns the `kid`s of the RSA keys that [`Verifier::from_jwks`] skips because they are too long.
#[must_use]
pub(crate) fn long_keys_of(document: &str) -> Vec<String> {
    let is_long = |key: &DecodingKey| modulus_bits(key).is_some_and(|bits| bits > *RSA_BITS.end());
    let is_rsa = |jwk: &Jwk| matches!(jwk.algorithm, AlgorithmParameters::RSA(_));
    signing_keys(document)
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

/// Signs an HS256 token that expires at `expires_at_s` (seconds since the epoch).
#[cfg(test)]
pub(crate) fn mint_hs256(secret: &[u8], user: &UserId, device: Option<&DeviceId>, expires_at_s: u64) -> String {
    #[derive(serde::Serialize)]
    struct Claims<'a> {
        sub: &'a str,
        #[serde(skip_serializing_if = "Option::is_none")]
        device: Option<&'a str>,
        exp: u64,
    }
    let claims = Claims { sub: user.as_str(), device: device.map(DeviceId::as_str), exp: expires_at_s };
    let key = jsonwebtoken::EncodingKey::from_secret(secret).expect("the secret is not empty");
    jsonwebtoken::encode(&jsonwebtoken::Header::new(Algorithm::HS256), &claims, &key).expect("plain claims can be signed with a secret")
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
