//! The client tokens that Engage issues itself: for the console's sample page, for links and for visitors.
//!
//! Each kind has its own key, derived from the cluster secret. The tokens therefore work with any `[auth]` setup, and
//! no other service that shares the app's token key accepts them.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use hmac::{Hmac, KeyInit as _, Mac as _};
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use serde::Serialize;
use sha2::Sha256;

use crate::ledger::model::ids::SAMPLE_USER;
use crate::ledger::model::ids::UserId;
use crate::ledger::model::time::Millis;
use crate::protocol::token::{IssuedKind, Verifier, short_link};
const SAMPLE_LIFETIME: Millis = Millis(600_000);
/// The longest time for which browsers keep a cookie.
const VISITOR_LIFETIME: Millis = Millis(400 * 24 * 3_600_000);

/// Signs with the first cluster secret, and verifies with any of them.
#[derive(Default)]
pub(crate) struct IssuedTokens {
    keys: ArcSwapOption<Keys>,
    /// `visitors.enabled`.
    accepts_visitors: bool,
}

/// The keys of one list of cluster secrets.
pub(crate) struct Keys {
    sample: Key,
    link: Key,
    visitor: Key,
}

struct Key {
    header: Header,
    signing: [u8; 32],
    verifier: Arc<Verifier>,
}

/// The campaign and the lifetime of a link.
pub(crate) struct Invitation {
    pub campaign_number: u64,
    pub lifetime: Millis,
}

#[derive(Serialize)]
struct Payload<'a> {
    sub: &'a str,
    iat: u64,
    exp: u64,
    /// The number of a link's campaign.
    #[serde(skip_serializing_if = "Option::is_none")]
    n: Option<u64>,
}

impl IssuedTokens {
    /// Like the default, but also accepts visitors' tokens.
    pub(crate) fn with_visitors() -> IssuedTokens {
        IssuedTokens { accepts_visitors: true, ..IssuedTokens::default() }
    }

    pub(crate) fn replace_secrets<'a>(&self, cluster_secrets: impl Iterator<Item = &'a str>) {
        let secrets: Vec<&str> = cluster_secrets.collect();
        self.keys.store(Keys::derive(&secrets).map(Arc::new));
    }

    /// Returns the current keys, or `None` without a cluster secret.
    pub(crate) fn keys(&self) -> Option<Arc<Keys>> {
        self.keys.load_full()
    }

    /// Returns the verifier for a token whose header marks it as one of these.
    pub(super) fn verifier_for(&self, token: &str) -> Option<Arc<Verifier>> {
        let kind = IssuedKind::of(token)?;
        let keys = self.keys()?;
        Some(match kind {
            IssuedKind::Sample => Arc::clone(&keys.sample.verifier),
            IssuedKind::Link => Arc::clone(&keys.link.verifier),
            IssuedKind::Visitor if self.accepts_visitors => Arc::clone(&keys.visitor.verifier),
            IssuedKind::Visitor => Arc::new(Verifier::of_nobody().for_issued(kind)),
        })
    }
}

impl Keys {
    fn derive(secrets: &[&str]) -> Option<Keys> {
        let key = |kind| Key::derive(secrets, kind);
        Some(Keys { sample: key(IssuedKind::Sample)?, link: key(IssuedKind::Link)?, visitor: key(IssuedKind::Visitor)? })
    }

    /// Returns a token for [`SAMPLE_USER`], and its expiry in ms since the epoch.
    pub(crate) fn sign_sample(&self, now_ms: u64) -> (String, u64) {
        let payload = Payload::new(SAMPLE_USER, now_ms, SAMPLE_LIFETIME);
        (self.sample.sign(&payload), payload.exp * 1_000)
    }

    pub(crate) fn sign_link(&self, user: &UserId, invitation: &Invitation, now_ms: u64) -> String {
        let payload = Payload::new(user.as_str(), now_ms, invitation.lifetime);
        short_link::sign(&self.link.signing, &Payload { n: Some(invitation.campaign_number), ..payload })
    }

    pub(crate) fn sign_visitor(&self, user: &str, now_ms: u64) -> String {
        self.visitor.sign(&Payload::new(user, now_ms, VISITOR_LIFETIME))
    }
}

impl Key {
    /// The token's type separates the key from the other kinds, and from other uses of the cluster secret.
    fn derive(secrets: &[&str], kind: IssuedKind) -> Option<Key> {
        let derive = |secret: &&str| -> [u8; 32] {
            let hmac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).expect("HMAC accepts keys of any length");
            hmac.chain_update(kind.token_type()).finalize().into_bytes().into()
        };
        let keys: Vec<[u8; 32]> = secrets.iter().map(derive).collect();
        let verifier = keys.iter().map(|key| Verifier::from_secret(key).expect("32 bytes are enough")).reduce(Verifier::or)?;
        let mut header = Header::new(Algorithm::HS256);
        header.typ = Some(kind.token_type().to_owned());
        Some(Key { header, signing: *keys.first()?, verifier: Arc::new(verifier.for_issued(kind)) })
    }

    fn sign(&self, payload: &Payload<'_>) -> String {
        let key = EncodingKey::from_secret(&self.signing).expect("a derived key is not empty");
        jsonwebtoken::encode(&self.header, payload, &key).expect("plain claims can be signed with a secret")
    }
}

impl Payload<'_> {
    fn new(user: &str, now_ms: u64, lifetime: Millis) -> Payload<'_> {
        let now_s = now_ms / 1_000;
        Payload { sub: user, iat: now_s, exp: now_s + lifetime.0.div_ceil(1_000), n: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edge::token_keys::TokenKeys;
    use crate::protocol::token::{Access, TokenError};

    const NOW_MS: u64 = 1_800_000_000_000;

    fn token_keys(issued: IssuedTokens) -> TokenKeys {
        issued.replace_secrets(["old"].into_iter());
        let mut keys = TokenKeys::new(Verifier::of_nobody());
        keys.issued = Arc::new(issued);
        keys
    }

    const INVITATION: Invitation = Invitation { campaign_number: 7, lifetime: Millis(60_000) };

    /// Signs a link as 0.4.0 did. Such links are still in mailboxes.
    fn jwt_link(keys: &Keys) -> String {
        let now_s = NOW_MS / 1_000;
        let payload = serde_json::json!({"sub": "ann", "iat": now_s, "exp": now_s + 60, "campaign": "nps", "number": 7});
        jsonwebtoken::encode(&keys.link.header, &payload, &EncodingKey::from_secret(&keys.link.signing).unwrap()).unwrap()
    }

    fn sign_link(keys: &TokenKeys, user: &str, invitation: &Invitation) -> String {
        keys.issued.keys().unwrap().sign_link(&UserId::parse(user).unwrap(), invitation, NOW_MS)
    }

    fn link(keys: &TokenKeys) -> String {
        sign_link(keys, "ann", &INVITATION)
    }

    #[test]
    fn short_link_fits_160_characters() {
        let keys = token_keys(IssuedTokens::default());
        let invitation = Invitation { campaign_number: 999_999_999, ..INVITATION };
        assert_eq!(sign_link(&keys, &"u".repeat(36), &invitation).len(), 160);
    }

    #[test]
    fn short_link_rejects_every_cut_and_change() {
        let keys = token_keys(IssuedTokens::default());
        let token = link(&keys);
        for at in 0..token.len() {
            assert!(keys.verify(&token[..at], NOW_MS).is_err(), "cut at {at}");
            for other in ('!'..='~').filter(|other| !token[at..].starts_with(*other)) {
                assert!(keys.verify(&format!("{}{other}{}", &token[..at], &token[at + 1..]), NOW_MS).is_err(), "{other} at {at}");
            }
        }
    }

    #[test]
    fn token_ends_with_its_lifetime_or_secret() {
        let keys = token_keys(IssuedTokens::with_visitors());
        let signer = keys.issued.keys().unwrap();
        let tokens = [
            (signer.sign_sample(NOW_MS).0, SAMPLE_USER, Access::User, SAMPLE_LIFETIME),
            (link(&keys), "ann", Access::Link { campaign_number: 7 }, Millis(60_000)),
            (jwt_link(&signer), "ann", Access::Link { campaign_number: 7 }, Millis(60_000)),
            (signer.sign_visitor("v1", NOW_MS), "v1", Access::Visitor, VISITOR_LIFETIME),
        ];
        for (token, user, access, lifetime) in tokens {
            keys.issued.replace_secrets(["new", "old"].into_iter());
            let claims = keys.verify(&token, NOW_MS).unwrap();
            assert_eq!((claims.user.as_str(), claims.access), (user, access));
            assert_eq!(keys.verify(&token, NOW_MS + lifetime.0), Err(TokenError::Expired));
            keys.issued.replace_secrets(["new"].into_iter());
            assert_eq!(keys.verify(&token, NOW_MS), Err(TokenError::Invalid));
        }
    }

    #[test]
    fn each_kind_has_its_own_key() {
        let keys = token_keys(IssuedTokens::with_visitors());
        let signer = keys.issued.keys().unwrap();
        for other in [&signer.sample, &signer.visitor] {
            assert_eq!(other.verifier.verify(&jwt_link(&signer), NOW_MS), Err(TokenError::Invalid));
            let forged = short_link::sign(&other.signing, &Payload { n: Some(7), ..Payload::new("ann", NOW_MS, SAMPLE_LIFETIME) });
            assert_eq!(keys.verify(&forged, NOW_MS), Err(TokenError::Invalid));
        }
    }

    #[test]
    fn link_keeps_its_issue_time_on_a_slower_clock() {
        let keys = token_keys(IssuedTokens::default());
        assert_eq!(keys.verify(&link(&keys), NOW_MS - 5_000).unwrap().issued_at, NOW_MS / 1_000);
    }

    #[test]
    fn visitor_is_rejected_while_visitors_are_disabled() {
        let keys = token_keys(IssuedTokens::default());
        let token = keys.issued.keys().unwrap().sign_visitor("v1", NOW_MS);
        assert_eq!(keys.verify(&token, NOW_MS), Err(TokenError::VisitorsDisabled));
    }
}
