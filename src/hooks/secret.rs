//! Secrets of hooks: how they are worded and sign, as Standard Webhooks have it, and how they lie encrypted in the ledger, from which logs, snapshots and backups are made.

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use std::sync::{PoisonError, RwLock, RwLockReadGuard};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, Mac};
use rand::Rng as _;
use sha2::Sha256;
use zeroize::Zeroizing;

use super::hook::SealedKey;
use crate::config::Secret;
use crate::ledger::model::ids::NoteName;
use crate::rng::rng;

/// What signs.
pub(super) type Key = Zeroizing<Vec<u8>>;

const PREFIX: &str = "whsec_";
const KEY_BYTES: std::ops::RangeInclusive<usize> = 24..=64;

/// A new one.
pub(super) fn draw() -> Key {
    let mut key = Zeroizing::new(vec![0; 32]);
    rng().fill_bytes(&mut key);
    key
}

/// As it is shown, once.
pub(super) fn worded(key: &Key) -> Secret {
    Secret::new(format!("{PREFIX}{}", STANDARD.encode(key)))
}

/// Reads one that somebody brings.
pub(super) fn read(text: &str) -> Result<Key, String> {
    let key = text.strip_prefix(PREFIX).and_then(|text| STANDARD.decode(text).ok());
    let key = key.ok_or_else(|| format!("must be `{PREFIX}` and base64; hint: leave it out, and one is made"))?;
    if KEY_BYTES.contains(&key.len()) {
        return Ok(Zeroizing::new(key));
    }
    Err(format!("has {} bytes, and must have {} to {}; hint: leave it out, and one is made", key.len(), KEY_BYTES.start(), KEY_BYTES.end()))
}

fn hmac(key: &[u8]) -> Hmac<Sha256> {
    Hmac::new_from_slice(key).expect("HMAC takes keys of any length")
}

/// The header `webhook-signature`: one signature for each key.
pub(super) fn signature(keys: &[Key], id: &str, seconds: u64, body: &str) -> String {
    let sign = |key: &Key| {
        let mut mac = hmac(key);
        mac.update(format!("{id}.{seconds}.").as_bytes());
        mac.update(body.as_bytes());
        format!("v1,{}", STANDARD.encode(mac.finalize().into_bytes()))
    };
    keys.iter().map(sign).collect::<Vec<_>>().join(" ")
}

/// Most secrets of the cluster under which one of a hook lies.
const COPIES_MAX: usize = 4;

/// Encrypts what is replicated, under `cluster.secret`. While that gives way to another one, it lies under both: some nodes have only the one yet, or only the other.
pub struct Sealer(RwLock<ClusterSecrets>);

struct ClusterSecrets {
    /// Invariant: there is one.
    current: Vec<Secret>,
    /// Those that the cluster had before, newest first: what lies under them can be read here until it is encrypted anew.
    earlier: Vec<Secret>,
}

impl ClusterSecrets {
    /// Those that encrypt.
    fn sealing(&self) -> &[Secret] {
        &self.current[..self.current.len().min(COPIES_MAX)]
    }
}

/// A key that follows from the cluster's secret, and serves for nothing else.
fn key_of(cluster: &Secret) -> LessSafeKey {
    let mut mac = hmac(cluster.expose().as_bytes());
    mac.update(b"engage: secrets of webhooks");
    let key = mac.finalize().into_bytes();
    LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &key).expect("SHA-256 gives as many bytes as AES-256 takes"))
}

impl Sealer {
    /// With the secrets that the cluster has.
    #[must_use]
    pub fn new(cluster: &[Secret]) -> Sealer {
        Sealer(RwLock::new(ClusterSecrets { current: cluster.to_vec(), earlier: Vec::new() }))
    }

    /// The cluster has others now.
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
        let mut copies = secrets.sealing().iter().map(|secret| seal_under(secret, name, key));
        let sealed = copies.next().expect("invariant: the cluster has a secret");
        SealedKey { sealed, also: copies.collect(), until: None }
    }

    /// `None`: it was sealed under other secrets, or for another hook.
    pub(super) fn open(&self, name: &NoteName, key: &SealedKey) -> Option<Key> {
        let secrets = self.secrets();
        let mut known = secrets.current.iter().chain(&secrets.earlier);
        known.find_map(|secret| key.copies().find_map(|copy| open_under(secret, name, copy)))
    }

    /// The same, under the secrets that the cluster has now. `None`: it lies under these already, or can't be read.
    pub(super) fn seal_anew(&self, name: &NoteName, key: &SealedKey) -> Option<SealedKey> {
        let lies_under = |secret: &Secret| key.copies().any(|copy| open_under(secret, name, copy).is_some());
        let is_current = {
            let secrets = self.secrets();
            key.copies().count() == secrets.sealing().len() && secrets.sealing().iter().all(lies_under)
        };
        if is_current {
            return None;
        }
        let open = self.open(name, key)?;
        Some(SealedKey { until: key.until, ..self.seal(name, &open) })
    }
}

fn seal_under(secret: &Secret, name: &NoteName, key: &Key) -> String {
    let mut text = key.to_vec();
    // Drawn like the key itself; a cluster makes far fewer secrets than 96 bits can tell apart.
    let mut nonce = [0; NONCE_LEN];
    rng().fill_bytes(&mut nonce);
    let sealing = key_of(secret).seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(name.as_bytes()), &mut text);
    sealing.expect("a short text can be encrypted");
    STANDARD.encode([nonce.as_slice(), &text].concat())
}

fn open_under(secret: &Secret, name: &NoteName, sealed: &str) -> Option<Key> {
    let bytes = STANDARD.decode(sealed).ok()?;
    let (nonce, text) = bytes.split_at_checked(NONCE_LEN)?;
    let mut text = Zeroizing::new(text.to_vec());
    let key = key_of(secret).open_in_place(Nonce::try_assume_unique_for_key(nonce).ok()?, Aad::from(name.as_bytes()), &mut text).ok()?;
    Some(Zeroizing::new(key.to_vec()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of the specification.
    #[test]
    fn a_signature_is_that_of_the_specification() {
        let key = read("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").unwrap();
        let signed = signature(&[key], "msg_p5jXN8AQM9LWM0D4loKWxJek", 1_614_265_330, "{\"test\": 2432232314}");
        assert_eq!(signed, "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
    }

    #[test]
    fn a_sealed_secret_opens_for_its_hook_and_cluster_alone() {
        let [one, another_one] = [Secret::new("one secret of a cluster"), Secret::new("another one")];
        let (sealer, other) = (Sealer::new(std::slice::from_ref(&one)), Sealer::new(std::slice::from_ref(&another_one)));
        let (name, another) = (NoteName::parse("webhook/a").unwrap(), NoteName::parse("webhook/b").unwrap());
        let key = draw();
        let sealed = sealer.seal(&name, &key);
        assert!(!sealed.sealed.contains(&STANDARD.encode(&key)));
        assert_eq!(sealer.open(&name, &sealed), Some(key.clone()));
        let broken = SealedKey { sealed: "x".to_owned(), ..sealed.clone() };
        assert_eq!((sealer.open(&another, &sealed), other.open(&name, &sealed), sealer.open(&name, &broken)), (None, None, None));
        assert_eq!(read(worded(&key).expose()).unwrap(), key);
    }

    #[test]
    fn while_one_secret_gives_way_to_another_nodes_with_either_read_what_lies_under_them() {
        let [old, new] = ["the old one", "the new one"].map(Secret::new);
        let [behind, ahead] = [&old, &new].map(|secret| Sealer::new(std::slice::from_ref(secret)));
        let (sealer, name, key) = (Sealer::new(std::slice::from_ref(&old)), NoteName::parse("webhook/a").unwrap(), draw());
        let first = SealedKey { until: Some(7), ..sealer.seal(&name, &key) };
        assert_eq!(sealer.seal_anew(&name, &first), None);
        sealer.replace(&[new.clone(), old]);
        let both = sealer.seal_anew(&name, &first).expect("the new one is missing");
        assert_eq!(([&behind, &ahead].map(|node| node.open(&name, &both)), both.until), ([Some(key.clone()), Some(key.clone())], Some(7)));
        assert_eq!(sealer.seal_anew(&name, &both), None);
        // The old one was taken out; read again, the file says the same.
        sealer.replace(std::slice::from_ref(&new));
        sealer.replace(&[new]);
        for sealed in [&first, &both] {
            let last = sealer.seal_anew(&name, sealed).expect("it still lies under the old one");
            assert_eq!((ahead.open(&name, &last), behind.open(&name, &last)), (Some(key.clone()), None));
        }
    }

    #[test]
    fn a_secret_that_is_none_or_too_short_is_refused_in_words() {
        for (text, hint) in [("abc", "base64"), ("whsec_%%", "base64"), ("whsec_YWJj", "3 bytes")] {
            assert!(read(text).unwrap_err().contains(hint), "{text}");
        }
    }
}
