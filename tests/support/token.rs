//! Valid and forged client tokens.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use engage::util::clock;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use serde_json::{Value, json};

/// The JWT secret of every test node.
pub const SECRET: &str = "the-secret-of-the-tests-0123456789-abcdefghij";

/// Returns the Unix time `ahead` seconds from now.
pub fn seconds_from_now(ahead: i64) -> i64 {
    i64::try_from(clock::wall_ms() / 1000).expect("seconds fit in an i64") + ahead
}

/// Returns a token that is valid for a day, so that a node whose clock is hours ahead also accepts it.
pub fn token(user: &str) -> String {
    signed(&json!({"sub": user, "exp": seconds_from_now(86_400)}), Algorithm::HS256, SECRET)
}

/// Returns a token that is valid for one device only.
pub fn device_token(user: &str, device: &str) -> String {
    signed(&json!({"sub": user, "device": device, "exp": seconds_from_now(3600)}), Algorithm::HS256, SECRET)
}

/// Returns a token that expires in `seconds`. A negative value gives an expired token.
pub fn token_expiring_in(user: &str, seconds: i64) -> String {
    signed(&json!({"sub": user, "exp": seconds_from_now(seconds)}), Algorithm::HS256, SECRET)
}

/// Signs any claims with an HMAC algorithm.
pub fn signed(claims: &Value, algorithm: Algorithm, secret: &str) -> String {
    jsonwebtoken::encode(&Header::new(algorithm), claims, &EncodingKey::from_secret(secret.as_bytes()).expect("the secret is not empty"))
        .expect("claims can be signed")
}

/// Returns a token with `"alg": "none"` and no signature.
pub fn unsigned(user: &str) -> String {
    let claims = json!({"sub": user, "exp": seconds_from_now(3600)});
    format!("{}.{}.", part(&json!({"alg": "none", "typ": "JWT"})), part(&claims))
}

/// Returns a valid token's claims and signature with a header that names another algorithm.
pub fn relabelled(user: &str, algorithm: &str) -> String {
    let good = token(user);
    let (_, rest) = good.split_once('.').expect("a token has three parts");
    format!("{}.{rest}", part(&json!({"alg": algorithm, "typ": "JWT"})))
}

/// Returns the header and signature of `user`'s token with the claims of `victim`.
pub fn with_swapped_claims(user: &str, victim: &str) -> String {
    let good = token(user);
    let mut parts = good.split('.');
    let header = parts.next().expect("a header");
    let signature = parts.nth(1).expect("a signature");
    format!("{header}.{}.{signature}", part(&json!({"sub": victim, "exp": seconds_from_now(3600)})))
}

fn part(value: &Value) -> String {
    URL_SAFE_NO_PAD.encode(value.to_string())
}
