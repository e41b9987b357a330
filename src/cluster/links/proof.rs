//! Proves knowledge of the cluster secret without revealing it. A proof is an HMAC-SHA256 over the prover's role and
//! the handshake transcript, which includes a nonce from each side. It cannot be reflected or replayed.

use hmac::{Hmac, KeyInit as _, Mac};
use sha2::Sha256;

use super::config::{Key, LinkSecret};

pub(crate) const PROOF_BYTES: usize = 32;

/// A proof in wire format.
pub(crate) type Proof = [u8; PROOF_BYTES];

/// The side that makes a proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Dialer,
    Acceptor,
}

impl Side {
    const fn label(self) -> &'static [u8] {
        match self {
            Side::Dialer => b"engage link 1, the dialer",
            Side::Acceptor => b"engage link 1, the acceptor",
        }
    }
}

fn mac(key: &Key, side: Side, transcript: &[&[u8]]) -> Hmac<Sha256> {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("invariant: HMAC takes a key of any length");
    for part in std::iter::once(side.label()).chain(transcript.iter().copied()) {
        // The length prefix makes the encoding unambiguous.
        mac.update(&u64::try_from(part.len()).unwrap_or(u64::MAX).to_le_bytes());
        mac.update(part);
    }
    mac
}

/// Computes the proof for a transcript.
#[must_use]
pub(crate) fn prove(secret: &LinkSecret, side: Side, transcript: &[&[u8]]) -> Proof {
    mac(&secret.current(), side, transcript).finalize().into_bytes().into()
}

/// Verifies a proof, comparing in constant time.
#[must_use]
pub(crate) fn verify(secret: &LinkSecret, side: Side, transcript: &[&[u8]], proof: &Proof) -> bool {
    matching_secret(secret, side, transcript, proof).is_some()
}

/// Returns the secret that a proof was made with, if it is known. Use it to respond: the peer may know no other.
#[must_use]
pub(crate) fn matching_secret(secret: &LinkSecret, side: Side, transcript: &[&[u8]], proof: &Proof) -> Option<LinkSecret> {
    let key = secret.all().into_iter().find(|key| mac(key, side, transcript).verify_slice(proof).is_ok())?;
    Some(LinkSecret::of(vec![key]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proof_is_bound_to_secret_side_and_transcript() {
        let secret = LinkSecret::new("s3cret");
        let transcript: [&[u8]; 2] = [b"hello", b"challenge"];
        let proof = prove(&secret, Side::Dialer, &transcript);
        assert!(verify(&secret, Side::Dialer, &transcript, &proof));
        assert!(!verify(&LinkSecret::new("other"), Side::Dialer, &transcript, &proof));
        assert!(!verify(&secret, Side::Acceptor, &transcript, &proof), "reflected proof");
        assert!(!verify(&secret, Side::Dialer, &[b"hello", b"challenge2"], &proof));
        assert!(!verify(&secret, Side::Dialer, &[b"helloc", b"hallenge"], &proof), "same bytes, split differently");
        assert!(!format!("{secret:?}").contains("s3cret"));
    }

    #[test]
    fn rotation_responds_with_the_proven_secret() {
        let (old, new, both) = (LinkSecret::new("old"), LinkSecret::new("new"), LinkSecret::new("old"));
        both.replace([b"old".to_vec(), b"new".to_vec()]);
        let transcript: [&[u8]; 1] = [b"hello"];
        for side in [&old, &new] {
            let matched =
                matching_secret(&both, Side::Dialer, &transcript, &prove(side, Side::Dialer, &transcript)).expect("secret is known");
            assert!(verify(side, Side::Acceptor, &transcript, &prove(&matched, Side::Acceptor, &transcript)));
        }
        assert!(!verify(&new, Side::Dialer, &transcript, &prove(&both, Side::Dialer, &transcript)));
        both.try_next_key();
        assert!(verify(&new, Side::Dialer, &transcript, &prove(&both, Side::Dialer, &transcript)), "switched to the other secret");
        both.replace([]);
        assert!(verify(&both, Side::Dialer, &transcript, &prove(&old, Side::Dialer, &transcript)), "an empty list is ignored");
    }
}
