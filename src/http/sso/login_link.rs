//! The login link that a new node prints on a terminal. Its secret stands in for an API key, once, at `POST /session`.

use std::sync::{Mutex, PoisonError};

use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;

use crate::config::{Secret, secrets};

const LIFETIME_MS: u64 = 600_000;

/// The node's unused link, if any. It is only in memory, so a restart ends it.
#[derive(Default)]
pub(crate) struct LoginLink(Mutex<Option<Unused>>);

struct Unused {
    secret_digest: [u8; 32],
    key_digest: [u8; 32],
    expires_at_ms: u64,
}

impl LoginLink {
    /// Returns the secret of a new link for the API key with this digest. It replaces the previous link.
    pub(crate) fn create(&self, key_digest: [u8; 32], now_ms: u64) -> Secret {
        let secret = secrets::random();
        let unused = Unused { secret_digest: Sha256::digest(secret.expose()).into(), key_digest, expires_at_ms: now_ms + LIFETIME_MS };
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(unused);
        secret
    }

    /// Uses up the link if `presented` is its secret, and returns the digest of its API key.
    pub(super) fn redeem(&self, presented: &[u8], now_ms: u64) -> Option<[u8; 32]> {
        let digest: [u8; 32] = Sha256::digest(presented).into();
        let mut link = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let unused = link.take_if(|unused| bool::from(unused.secret_digest.ct_eq(&digest)))?;
        (now_ms < unused.expires_at_ms).then_some(unused.key_digest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_works_once_before_it_expires() {
        let link = LoginLink::default();
        let secret = link.create([7; 32], 0);
        assert_eq!(link.redeem(b"another secret", 0), None);
        assert_eq!(link.redeem(secret.expose().as_bytes(), LIFETIME_MS - 1), Some([7; 32]));
        assert_eq!(link.redeem(secret.expose().as_bytes(), 0), None);
        let secret = link.create([7; 32], 0);
        assert_eq!(link.redeem(secret.expose().as_bytes(), LIFETIME_MS), None);
    }
}
