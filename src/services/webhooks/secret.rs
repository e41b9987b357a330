//! Webhook secrets. Their format and signatures follow the Standard Webhooks specification.
//!
//! Secrets are stored encrypted because the ledger is copied into logs, snapshots and backups.

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use std::sync::{PoisonError, RwLock, RwLockReadGuard};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit as _, Mac};
use rand::Rng as _;
use sha2::Sha256;
use zeroize::Zeroizing;

use super::hook::SealedKey;
use crate::config::Secret;
use crate::ledger::model::ids::NoteName;
use crate::util::rng::rng;

/// A signing key.
pub(super) type Key = Zeroizing<Vec<u8>>;

const PREFIX: &str = "whsec_";
const KEY_BYTES: std::ops::RangeInclusive<usize> = 24..=64;

/// Generates a random key.
pub(super) fn generate() -> Key {
    let mut key = Zeroizing::new(vec![0; 32]);
    rng().fill_bytes(&mut key);
    key
}

/// Encodes a key as `whsec_…`, the form in which it is shown once.
pub(super) fn encode(key: &Key) -> Secret {
    Secret::new(format!("{PREFIX}{}", STANDARD.encode(key)))
}

/// Parses a secret supplied by the caller.
pub(super) fn read(text: &str) -> Result<Key, String> {
    let key = text.strip_prefix(PREFIX).and_then(|text| STANDARD.decode(text).ok());
    let key = key.ok_or_else(|| format!("must be `{PREFIX}` followed by base64; hint: omit it to generate one"))?;
    if KEY_BYTES.contains(&key.len()) {
        return Ok(Zeroizing::new(key));
    }
    Err(format!("has {} bytes, but must have {} to {}; hint: omit it to generate one", key.len(), KEY_BYTES.start(), KEY_BYTES.end()))
}

fn hmac(key: &[u8]) -> Hmac<Sha256> {
    Hmac::new_from_slice(key).expect("HMAC accepts keys of any length")
}

/// Builds the `webhook-signature` header, with one signature per key.
pub(super) fn signature(keys: &[Key], id: &str, seconds: u64, body: &str) -> String {
    let sign = |key: &Key| {
        let mut mac = hmac(key);
        mac.update(format!("{id}.{seconds}.").as_bytes());
        mac.update(body.as_bytes());
        format!("v1,{}", STANDARD.encode(mac.finalize().into_bytes()))
    };
    keys.iter().map(sign).collect::<Vec<_>>().join(" ")
}

/// Maximum number of cluster secrets that a webhook secret is encrypted with.
const COPIES_MAX: usize = 4;

/// Encrypts webhook secrets with `cluster.secret`. During a rotation it encrypts with both the old and the new secret,
/// because some nodes may have only one of them.
pub struct Sealer(RwLock<ClusterSecrets>);

struct ClusterSecrets {
    /// Invariant: not empty.
    current: Vec<Secret>,
    /// Previous secrets, newest first, kept to decrypt keys that are not yet re-encrypted.
    earlier: Vec<Secret>,
}

impl ClusterSecrets {
    /// Returns the secrets used for encryption.
    fn sealing(&self) -> &[Secret] {
        &self.current[..self.current.len().min(COPIES_MAX)]
    }
}

/// Derives a key from a cluster secret, for encrypting webhook secrets only.
fn key_of(cluster: &Secret) -> LessSafeKey {
    let mut mac = hmac(cluster.expose().as_bytes());
    mac.update(b"engage: secrets of webhooks");
    let key = mac.finalize().into_bytes();
    LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &key).expect("a SHA-256 digest has the length of an AES-256 key"))
}

impl Sealer {
    /// Creates a sealer with the current cluster secrets.
    #[must_use]
    pub fn new(cluster: &[Secret]) -> Sealer {
        Sealer(RwLock::new(ClusterSecrets { current: cluster.to_vec(), earlier: Vec::new() }))
    }

    /// Replaces the cluster secrets, keeping the previous ones for decryption.
    pub(super) fn replace(&self, cluster: &[Secret]) {
        let mut secrets = self.0.write().unwrap_or_else(PoisonError::into_inner);
        let before = std::mem::replace(&mut secrets.current, cluster.to_vec());
        secrets.earlier.splice(..0, before.into_iter().filter(|secret| !cluster.contains(secret)));
        secrets.earlier.truncate(COPIES_MAX);
    }

    fn secrets(&self) -> RwLockReadGuard<'_, ClusterSecrets> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn seal(&self, name: &NoteName, key: &Key) -> SealedKey {
        let secrets = self.secrets();
        let mut copies = secrets.sealing().iter().map(|secret| seal_with(secret, name, key));
        let sealed = copies.next().expect("invariant: the cluster has a secret");
        SealedKey { sealed, also: copies.collect(), until: None }
    }

    /// Decrypts a key. Returns `None` if it was encrypted with unknown secrets or for another webhook.
    pub(super) fn open(&self, name: &NoteName, key: &SealedKey) -> Option<Key> {
        let secrets = self.secrets();
        let mut known = secrets.current.iter().chain(&secrets.earlier);
        known.find_map(|secret| key.copies().find_map(|copy| open_with(secret, name, copy)))
    }

    /// Re-encrypts a key with the current secrets. Returns `None` if it is up to date or cannot be decrypted.
    pub(super) fn reseal(&self, name: &NoteName, key: &SealedKey) -> Option<SealedKey> {
        let is_sealed_with = |secret: &Secret| key.copies().any(|copy| open_with(secret, name, copy).is_some());
        let is_current = {
            let secrets = self.secrets();
            key.copies().count() == secrets.sealing().len() && secrets.sealing().iter().all(is_sealed_with)
        };
        if is_current {
            return None;
        }
        let open = self.open(name, key)?;
        Some(SealedKey { until: key.until, ..self.seal(name, &open) })
    }
}

fn seal_with(secret: &Secret, name: &NoteName, key: &Key) -> String {
    let mut text = key.to_vec();
    // A random nonce is safe: a cluster encrypts far too few secrets for 96 bits to collide.
    let mut nonce = [0; NONCE_LEN];
    rng().fill_bytes(&mut nonce);
    let sealing = key_of(secret).seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(name.as_bytes()), &mut text);
    sealing.expect("a short text can be encrypted");
    STANDARD.encode([nonce.as_slice(), &text].concat())
}

fn open_with(secret: &Secret, name: &NoteName, sealed: &str) -> Option<Key> {
    let bytes = STANDARD.decode(sealed).ok()?;
    let (nonce, text) = bytes.split_at_checked(NONCE_LEN)?;
    let mut text = Zeroizing::new(text.to_vec());
    let key = key_of(secret).open_in_place(Nonce::try_assume_unique_for_key(nonce).ok()?, Aad::from(name.as_bytes()), &mut text).ok()?;
    Some(Zeroizing::new(key.to_vec()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses the example from the Standard Webhooks specification.
    #[test]
    fn signature_matches_the_specification() {
        let key = read("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").unwrap();
        let signed = signature(&[key], "msg_p5jXN8AQM9LWM0D4loKWxJek", 1_614_265_330, "{\"test\": 2432232314}");
        assert_eq!(signed, "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
    }

    #[test]
    fn sealed_secret_opens_only_for_its_hook_and_cluster() {
        let [one, another_one] = [Secret::new("one secret of a cluster"), Secret::new("another one")];
        let (sealer, other) = (Sealer::new(std::slice::from_ref(&one)), Sealer::new(std::slice::from_ref(&another_one)));
        let (name, another) = (NoteName::parse("webhook/a").unwrap(), NoteName::parse("webhook/b").unwrap());
        let key = generate();
        let sealed = sealer.seal(&name, &key);
        assert!(!sealed.sealed.contains(&STANDARD.encode(&key)));
        assert_eq!(sealer.open(&name, &sealed), Some(key.clone()));
        let broken = SealedKey { sealed: "x".to_owned(), ..sealed.clone() };
        assert_eq!((sealer.open(&another, &sealed), other.open(&name, &sealed), sealer.open(&name, &broken)), (None, None, None));
        assert_eq!(read(encode(&key).expose()).unwrap(), key);
    }

    #[test]
    fn sealed_secret_opens_with_either_secret_during_rotation() {
        let [old, new] = ["the old one", "the new one"].map(Secret::new);
        let [behind, ahead] = [&old, &new].map(|secret| Sealer::new(std::slice::from_ref(secret)));
        let (sealer, name, key) = (Sealer::new(std::slice::from_ref(&old)), NoteName::parse("webhook/a").unwrap(), generate());
        let first = SealedKey { until: Some(7), ..sealer.seal(&name, &key) };
        assert_eq!(sealer.reseal(&name, &first), None);
        sealer.replace(&[new.clone(), old]);
        let both = sealer.reseal(&name, &first).expect("the key is not yet encrypted with the new secret");
        assert_eq!(([&behind, &ahead].map(|node| node.open(&name, &both)), both.until), ([Some(key.clone()), Some(key.clone())], Some(7)));
        assert_eq!(sealer.reseal(&name, &both), None);
        // Remove the old secret, then reload the unchanged file.
        sealer.replace(std::slice::from_ref(&new));
        sealer.replace(&[new]);
        for sealed in [&first, &both] {
            let last = sealer.reseal(&name, sealed).expect("the key is still encrypted with the old secret");
            assert_eq!((ahead.open(&name, &last), behind.open(&name, &last)), (Some(key.clone()), None));
        }
    }

    #[test]
    fn invalid_secret_is_rejected_with_a_reason() {
        for (text, hint) in [("abc", "base64"), ("whsec_%%", "base64"), ("whsec_YWJj", "3 bytes")] {
            assert!(read(text).unwrap_err().contains(hint), "{text}");
        }
    }
}
