//! The short form of a link's token, which fits into a mail tool's merge field.
//!
//! It has the three base64url parts of a JWT, because clients read `sub` and `exp` from the second. The header names no
//! algorithm, and the signature is HMAC-SHA-256 cut to 128 bits. The claims do not have the campaign's ID, whose length
//! varies.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hmac::{Hmac, KeyInit as _, Mac as _};
use serde::Serialize;
use serde_json::Value;
use sha2::Sha256;

use super::TokenError;

/// The header, `{"v":2}`, and its dot. The survey page finds a token by this prefix and the signature's length.
const PREFIX: &str = "eyJ2IjoyfQ.";
const SIGNATURE_BYTES: usize = 16;

pub(super) fn is_short_link(token: &str) -> bool {
    token.starts_with(PREFIX)
}

pub(crate) fn sign(key: &[u8], claims: &impl Serialize) -> String {
    let message = format!("{PREFIX}{}", URL_SAFE_NO_PAD.encode(serde_json::to_vec(claims).expect("plain claims always serialize")));
    let digest = hmac(key, &message).finalize().into_bytes();
    format!("{message}.{}", URL_SAFE_NO_PAD.encode(&digest[..SIGNATURE_BYTES]))
}

/// Returns the claims of a token that one of the keys has signed. The caller must validate them.
pub(super) fn verify<'a>(token: &str, mut keys: impl Iterator<Item = &'a [u8]>) -> Result<Value, TokenError> {
    let (message, signature) = token.rsplit_once('.').ok_or(TokenError::Malformed)?;
    let claims = message.strip_prefix(PREFIX).ok_or(TokenError::Malformed)?;
    // `verify_truncated_left` accepts a signature of any length, down to one byte.
    let signature = URL_SAFE_NO_PAD.decode(signature).ok().filter(|bytes| bytes.len() == SIGNATURE_BYTES).ok_or(TokenError::Invalid)?;
    if !keys.any(|key| hmac(key, message).verify_truncated_left(&signature).is_ok()) {
        return Err(TokenError::Invalid);
    }
    URL_SAFE_NO_PAD.decode(claims).ok().and_then(|json| serde_json::from_slice(&json).ok()).ok_or(TokenError::Claims)
}

fn hmac(key: &[u8], message: &str) -> Hmac<Sha256> {
    Hmac::<Sha256>::new_from_slice(key).expect("HMAC accepts keys of any length").chain_update(message)
}
