//! Client tokens for the console's sample page.
//!
//! Their key is derived from the cluster secret and signs only for [`SAMPLE_USER`]. They therefore work with any
//! `[auth]` setup, and no other service that shares the app's token key accepts them.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use hmac::{Hmac, Mac as _};
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use serde_json::json;
use sha2::Sha256;

use crate::protocol::token::Verifier;

pub(crate) const SAMPLE_USER: &str = "engage-sample-user";
const LIFETIME_S: u64 = 600;
/// The `typ` header that marks a sample token. It also separates the key from other uses of the cluster secret.
const TOKEN_TYPE: &str = "engage-sample+jwt";

/// Signs with the first cluster secret, and verifies with any of them.
#[derive(Default)]
pub(crate) struct SampleTokens(ArcSwapOption<Keys>);

struct Keys {
    signing: EncodingKey,
    verifier: Arc<Verifier>,
}

impl SampleTokens {
    pub(crate) fn replace_secrets<'a>(&self, cluster_secrets: impl Iterator<Item = &'a str>) {
        let keys: Vec<[u8; 32]> = cluster_secrets.map(derive_key).collect();
        let verifier = keys.iter().map(|key| Verifier::from_secret(key).expect("32 bytes are enough")).reduce(Verifier::or);
        let keys =
            keys.first().zip(verifier).map(|(key, verifier)| Keys { signing: EncodingKey::from_secret(key), verifier: Arc::new(verifier) });
        self.0.store(keys.map(Arc::new));
    }

    /// Returns a token and its expiry in ms since the epoch, or `None` without a cluster secret.
    pub(crate) fn create(&self, now_ms: u64) -> Option<(String, u64)> {
        let keys = self.0.load_full()?;
        let mut header = Header::new(Algorithm::HS256);
        header.typ = Some(TOKEN_TYPE.to_owned());
        let now_s = now_ms / 1_000;
        let expires_at_s = now_s + LIFETIME_S;
        let claims = json!({"sub": SAMPLE_USER, "iat": now_s, "exp": expires_at_s});
        let token = jsonwebtoken::encode(&header, &claims, &keys.signing).expect("plain claims can be signed with a secret");
        Some((token, expires_at_s * 1_000))
    }

    /// Returns the verifier for a token that is marked as a sample token.
    pub(super) fn verifier_for(&self, token: &str) -> Option<Arc<Verifier>> {
        jsonwebtoken::decode_header(token).ok().filter(|header| header.typ.as_deref() == Some(TOKEN_TYPE))?;
        self.0.load_full().map(|keys| Arc::clone(&keys.verifier))
    }
}

fn derive_key(cluster_secret: &str) -> [u8; 32] {
    let hmac = Hmac::<Sha256>::new_from_slice(cluster_secret.as_bytes()).expect("HMAC accepts keys of any length");
    hmac.chain_update(TOKEN_TYPE).finalize().into_bytes().into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edge::token_keys::TokenKeys;
    use crate::protocol::token::TokenError;

    const NOW_MS: u64 = 1_800_000_000_000;

    #[test]
    fn sample_token_ends_with_its_lifetime_or_secret() {
        let keys = TokenKeys::new(Verifier::of_nobody());
        keys.sample.replace_secrets(["old"].into_iter());
        let (token, expires_at_ms) = keys.sample.create(NOW_MS).unwrap();
        keys.sample.replace_secrets(["new", "old"].into_iter());
        assert_eq!(keys.verify(&token, NOW_MS).unwrap().user.as_str(), SAMPLE_USER);
        assert_eq!(keys.verify(&token, expires_at_ms), Err(TokenError::Expired));
        keys.sample.replace_secrets(["new"].into_iter());
        assert_eq!(keys.verify(&token, NOW_MS), Err(TokenError::Invalid));
    }
}
