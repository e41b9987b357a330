//! Tests with valid and forged tokens. The keys below were generated for these tests and protect nothing.

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use jsonwebtoken::{EncodingKey, Header};
use serde_json::{Value, json};

use super::*;

const NOW_MS: u64 = 1_000_000_000;
const NOW_S: u64 = NOW_MS / 1000;
const SECRET: &[u8] = b"0123456789abcdef0123456789abcdef";

const RSA_PRIVATE: &str = "-----BEGIN PRIVATE KEY-----\n\
MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQCsafLYiCw8Updn\n\
8TYwaQkg1i7i8dZyWnY+AvZoSIoJd69hYdU+MRDnRtSI/XRSxQVS4VqAymo5laRe\n\
w95txEUWBYcGO94vo6wswqp0rUFCp9zd+IKuDt3bXq97o7gZ6lwnRSlSwA7SJ03m\n\
49BNaZAmJxK+s+JbbjVVEJOQnkVVTNDd9mHz5J8fYs2xTQ7zHYO7tSUvpxIaV4ya\n\
TBLgf+qDoL3qN+oILv5W6exDsavcHXacJJ4e/6OVijNfFbrxcYoPv4T6WTcN//lR\n\
YaimjXi9rlKtAncK0MSH+YXOxEne0pT0UKK1Gs6OmC+4nW7Dy+i/k5BnOuKqDgjk\n\
lod64qfFAgMBAAECggEAKkJ3zyIlcY2u5b/GT/xWy/EjoeWz8eiBZfa07d+l0ec/\n\
mgdwTKObKI0AaClzmxwGj4eD9uBmRAINPVsWCGKcqmalb146OgQMnhYC0MFspwld\n\
Bh007rPfJjdhnNUGuXdrqgZ2N/2yREl0+zxooKjYt7lJC2ws9csgEF8VRFO+28am\n\
rGdPc6glv29EH5QkooDwfvHEMVIonVZpS48x6HNfQCb2OLngW+udVKhiTVMJihlH\n\
nDjKQgN+xYy60+mEUzRbXast76rBz7mU/26REn+ddwMcK9qTuP+KZ2FFE5/eqhoN\n\
iJRhlLK/gJh8oYb1mJxiOEtFT3GoY26jnkG8caIVuwKBgQDb5PNayNlaRk/xFZB4\n\
IiXGPMHoWjqqsumGWHt9whzgKzZDOBMj1QKfrZ7+hmY4tQAanKEnWx9dUKHa+Cei\n\
QTuKrMTa6rdHrOUYdKTu6itgz3u5IUF6+dcailjken0pMOESY/fHAHK6u1iygsIg\n\
fBkdcytZ8MOpP9nGm1xrjA9RvwKBgQDIuTOKsdXh4SEl63znCBV0TN1exw8QOuTl\n\
AWoeH+eE+GbO0KUgoNWjUgkaQWOYnjBib7/rmcBPDLLbBn/Pcox6LcwowLHbMhnr\n\
KkbFBJ8ZlfqD88LXDVBGG8DMmWNvR6x+ZvoGJubhiALCLStxF8DF+xDo2Oxo7ckV\n\
XrZI+u/fewKBgG4W+wtJoSAEMcPGgxTSK81K393fRp3tguLi67izdVd56unOai63\n\
V1/wQbi2OvlLDSlFn50fjt1eIBqLwPQH6rJr+waLGoWE9xG+XFDM5jjKx+uQzcKu\n\
0NWVzBlfhcgYk6ZsbEGyZL4+S5LbyisPVlebMGoQEzVqJTK815F0hrrrAoGAX6l0\n\
WQt8RdTHuYzL0EfYAb+IWV1BXpjS8hmEe6r06jiAttxVdoFwkA/O6sZzMw9hO+jK\n\
bPyv3HzO2Pf1/eY38RrWjC2aFj+AfsV9SPR05vrFlBGesGNV+LPNZTVNYIGmQe/O\n\
BRSRQLdTqTth0tphM3n+ixqnQTLifN7QvWNq4vUCgYEAqb/PwTl5FJn64vJ92sG6\n\
CPQZ2sNuq0HOjpJmSmn1IcSUysmsD+FsYBLJ8NqM9gsJm4A3WCCzWaSiIT6oeBKh\n\
23CpCnDpABeKLBNEbqOdJzHC9ezVKM6+RMrHcTaMPQjoI7Nz146cHN0V4A1n53QB\n\
zJ6uc9+v/xLmwiBvfNd3qW4=\n\
-----END PRIVATE KEY-----";
const RSA_PUBLIC: &str = "-----BEGIN PUBLIC KEY-----\n\
MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEArGny2IgsPFKXZ/E2MGkJ\n\
INYu4vHWclp2PgL2aEiKCXevYWHVPjEQ50bUiP10UsUFUuFagMpqOZWkXsPebcRF\n\
FgWHBjveL6OsLMKqdK1BQqfc3fiCrg7d216ve6O4GepcJ0UpUsAO0idN5uPQTWmQ\n\
JicSvrPiW241VRCTkJ5FVUzQ3fZh8+SfH2LNsU0O8x2Du7UlL6cSGleMmkwS4H/q\n\
g6C96jfqCC7+VunsQ7Gr3B12nCSeHv+jlYozXxW68XGKD7+E+lk3Df/5UWGopo14\n\
va5SrQJ3CtDEh/mFzsRJ3tKU9FCitRrOjpgvuJ1uw8vov5OQZzriqg4I5JaHeuKn\n\
xQIDAQAB\n\
-----END PUBLIC KEY-----";
const EC_PRIVATE: &str = "-----BEGIN PRIVATE KEY-----\n\
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgU5mt1HZnoLuhECjb\n\
2qR4h6eWKBeRW/2WLl+ratweq6GhRANCAASf5+M7XxF3CbZG9XbDGC/C+FjpvKlF\n\
x+0hlIsttdTVZ7XJd1FjGwDz7fjF7y9frzHsoo7GgWH2D1Z4fEkz389B\n\
-----END PRIVATE KEY-----";
const EC_PUBLIC: &str = "-----BEGIN PUBLIC KEY-----\n\
MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEn+fjO18Rdwm2RvV2wxgvwvhY6byp\n\
RcftIZSLLbXU1We1yXdRYxsA8+34xe8vX68x7KKOxoFh9g9WeHxJM9/PQQ==\n\
-----END PUBLIC KEY-----";
const ED_PRIVATE: &str = "-----BEGIN PRIVATE KEY-----\n\
MC4CAQAwBQYDK2VwBCIEIAzXLurLuwUUJqV7Hqh6PWGzW/MHLCj2F5KlL9YTx0oc\n\
-----END PRIVATE KEY-----";
const ED_PUBLIC: &str = "-----BEGIN PUBLIC KEY-----\n\
MCowBQYDK2VwAyEADndcqJZOKf1DXqFx8qGPkWxECsNIkyTR97vD94APwBI=\n\
-----END PUBLIC KEY-----";

fn user() -> UserId {
    UserId::parse("u1").unwrap()
}

fn good() -> Value {
    json!({"sub": "u1", "exp": NOW_S + 60})
}

fn signed(algorithm: Algorithm, key: &EncodingKey, claims: &Value) -> String {
    jsonwebtoken::encode(&Header::new(algorithm), claims, key).unwrap()
}

fn verify(claims: &Value) -> Result<Claims, TokenError> {
    Verifier::from_secret(SECRET).unwrap().verify(&signed(Algorithm::HS256, &EncodingKey::from_secret(SECRET).unwrap(), claims), NOW_MS)
}

fn raw_token(header: &Value, claims: &Value, signature: &str) -> String {
    format!("{}.{}.{signature}", BASE64.encode(header.to_string()), BASE64.encode(claims.to_string()))
}

#[test]
fn minted_token_is_valid_until_expiry() {
    let verifier = Verifier::from_secret(SECRET).unwrap();
    let device = DeviceId::parse("d1").unwrap();
    let token = mint_hs256(SECRET, &user(), Some(&device), NOW_S + 1);
    let claims = Claims {
        user: user(),
        device: Some(device),
        expires_at_ms: NOW_MS + 1000,
        issued_at: 0,
        tags: Tags::default(),
        access: Access::User,
    };
    assert_eq!(verifier.verify(&token, NOW_MS), Ok(claims));
    assert!(verifier.verify(&token, NOW_MS + 999).is_ok());
    assert_eq!(verifier.verify(&token, NOW_MS + 1000), Err(TokenError::Expired));
}

#[test]
fn tags_accept_scalars_and_arrays() {
    let with = |tags: Value| {
        let mut claims = good();
        claims["tags"] = tags;
        verify(&claims)
    };
    let tags = with(json!({"plan": "pro", "seats": 5, "beta": true, "role": ["admin", "editor"]})).unwrap().tags;
    let values = |key: &'static str| tags.values(key).collect::<Vec<_>>();
    assert_eq!([values("plan"), values("seats"), values("beta"), values("role")].concat(), ["pro", "5", "true", "admin", "editor"]);
    for tags in [
        json!("pro"),
        json!(["pro"]),
        json!({"plan": [["pro"]]}),
        json!({"plan": {"a": 1}}),
        json!({"plan": "x".repeat(1_021)}),
        json!({"a": "\u{1}"}),
    ] {
        assert!(matches!(with(tags.clone()), Err(TokenError::Tags(_))), "{tags}");
    }
    assert!(with(json!({"plan": "x".repeat(1_020)})).is_ok() && with(Value::Null).is_ok());
}

#[test]
fn timestamp_in_ms_is_rejected_by_claim_name() {
    let with = |claim: &str, time: Value| {
        let mut claims = good();
        claims[claim] = time;
        verify(&claims)
    };
    for claim in ["exp", "nbf", "iat"] {
        let error = with(claim, json!(1_790_000_000_000_u64)).unwrap_err();
        assert_eq!(error, TokenError::InMs { claim });
        assert!(error.to_string().contains(claim) && error.to_string().contains("hint: "), "{error}");
    }
    // The year 9999, and values commonly used for "never".
    for far in [json!(253_402_300_799_u64), json!((1_u64 << 53) - 1), json!(i64::MAX)] {
        assert!(with("exp", far).is_ok());
    }
}

#[test]
fn none_accepts_only_tokens_without_the_claim() {
    let rules = Rules { issuers: vec![NO_CLAIM.into()], audiences: vec![NO_CLAIM.into()], ..Rules::default() };
    let verifier = Verifier::from_secret(SECRET).unwrap().by(rules);
    let error = |claims: Value| {
        let token = jsonwebtoken::encode(&Header::default(), &claims, &EncodingKey::from_secret(SECRET).unwrap());
        verifier.verify(&token.unwrap(), 1_000).err()
    };
    assert_eq!(error(json!({"sub": "ann", "exp": 60})), None);
    assert_eq!(error(json!({"sub": "ann", "exp": 60, "iss": "another tenant"})), Some(TokenError::Issuer));
    assert_eq!(error(json!({"sub": "ann", "exp": 60, "aud": "another app"})), Some(TokenError::Audience));
    assert_eq!(error(json!({"sub": "ann", "exp": 60, "aud": NO_CLAIM})), Some(TokenError::Audience));
}

#[test]
fn rejected_claim_is_named_with_its_cause() {
    let rules = Rules { issuers: vec!["idp".into()], audiences: vec!["app".into()], ..Rules::default() };
    let verifier = Verifier::from_secret(SECRET).unwrap().by(rules);
    for (claim, value, cause) in [
        ("sub", Value::Null, "has no sub claim"),
        ("sub", json!(1), "sub is a number; hint: it must be a string"),
        ("sub", json!(true), "sub is a boolean"),
        ("sub", json!(["u1"]), "sub is a list"),
        ("sub", json!({"id": 1}), "sub is an object"),
        ("sub", json!(""), "sub is not valid; hint: an ID must be 1 to"),
        ("sub", json!("a\nb"), "control characters"),
        ("device", json!(7), "device is a number"),
        ("device", json!(""), "device is not valid"),
        ("exp", Value::Null, "has no exp claim"),
        ("exp", json!("1900000000"), "exp is a string; hint: it must be a number"),
        ("exp", json!({"seconds": 1}), "exp is an object"),
        ("exp", json!(-1), "exp is negative"),
        ("nbf", json!("2026-01-01"), "nbf is a string"),
        ("iss", Value::Null, "has no iss claim"),
        ("iss", json!(["idp"]), "iss is a list"),
        ("iss", json!("other"), "wrong issuer"),
        ("aud", Value::Null, "has no aud claim"),
        ("aud", json!(7), "aud is a number"),
        ("aud", json!(["other"]), "wrong audience"),
    ] {
        let mut claims = json!({"sub": "u1", "exp": NOW_S + 60, "iss": "idp", "aud": "app"});
        claims[claim] = value;
        let error = verifier.verify(&signed(Algorithm::HS256, &EncodingKey::from_secret(SECRET).unwrap(), &claims), NOW_MS).unwrap_err();
        assert!(error.to_string().contains(cause), "{claims}: {error}");
    }
    assert_eq!(verify(&json!("u1")), Err(TokenError::Claims));
}

#[test]
fn null_tags_are_ignored() {
    let tags = |tags: Value| verify(&json!({"sub": "u1", "exp": NOW_S + 60, "tags": tags})).unwrap().tags;
    assert_eq!(tags(json!({"plan": null, "role": [null, "admin"], "team": [null]})), tags(json!({"role": "admin"})));
    assert_eq!([tags(Value::Null), tags(json!({"plan": null}))], [Tags::default(), Tags::default()]);
}

#[test]
fn tags_are_read_from_the_configured_claim_only() {
    const CLAIM: &str = "https://app.example/tags";
    let verifier = Verifier::from_secret(SECRET).unwrap().by(Rules { tags_claim: Some(CLAIM.into()), ..Rules::default() });
    let claims = json!({"sub": "u1", "exp": NOW_S + 60, "tags": ["unrelated"], CLAIM: {"plan": "pro"}});
    let verified = verifier.verify(&signed(Algorithm::HS256, &EncodingKey::from_secret(SECRET).unwrap(), &claims), NOW_MS).unwrap();
    assert_eq!(verified.tags.values("plan").collect::<Vec<_>>(), ["pro"]);
}

#[test]
fn provider_metadata_never_rejects_the_token() {
    let verifier = Verifier::from_secret(SECRET).unwrap().by(Rules { tags_claim: Some("app_metadata".into()), ..Rules::default() });
    let tags = |metadata: Value| {
        let claims = json!({"sub": "u1", "exp": NOW_S + 60, "app_metadata": metadata});
        verifier.verify(&signed(Algorithm::HS256, &EncodingKey::from_secret(SECRET).unwrap(), &claims), NOW_MS).unwrap().tags
    };
    assert_eq!(
        tags(json!({"plan": "pro", "billing": {"seats": 5, "card": {"valid": true}, "coupon": null}})),
        Tags::new([("billing.card.valid", "true"), ("billing.seats", "5"), ("plan", "pro")]).unwrap()
    );
    for unusable in [json!([{"id": 1}]), json!([["a"]]), json!("two\nlines"), json!("x".repeat(1_020)), json!({"b": "x".repeat(2_000)})] {
        assert_eq!(tags(json!({"a": unusable, "plan": "pro"})), Tags::new([("plan", "pro")]).unwrap(), "{unusable}");
    }
    assert_eq!(tags(json!([])), Tags::default());
    let long = "x".repeat(1_020);
    assert_eq!(tags(json!({"a": {"b": 1}, "plan": long})), Tags::new([("plan", long.as_str())]).unwrap());
}

#[test]
fn token_requires_sub_and_exp() {
    assert!(verify(&good()).is_ok());
    assert!(matches!(verify(&json!({"sub": "u1"})), Err(TokenError::Missing { claim: "exp", .. })));
    assert!(matches!(verify(&json!({"exp": NOW_S + 60})), Err(TokenError::Missing { claim: "sub", .. })));
    assert!(verify(&json!({"sub": "u1", "exp": NOW_S + 60, "nbf": null, "device": null})).is_ok());
    assert_eq!(verify(&json!({"sub": "u1", "exp": 1e300})).unwrap().expires_at_ms, u64::MAX);
    assert_eq!(verify(&json!({"sub": "u1", "exp": NOW_S + 60, "nbf": NOW_S + 1})), Err(TokenError::NotYet));
    assert!(verify(&json!({"sub": "u1", "exp": NOW_S as f64 + 0.5, "nbf": NOW_S, "aud": "any"})).is_ok());
}

#[test]
fn forged_token_is_rejected() {
    let verifier = Verifier::from_secret(SECRET).unwrap();
    let other = EncodingKey::from_secret(b"another secret of the same length").unwrap();
    assert_eq!(verifier.verify(&signed(Algorithm::HS256, &other, &good()), NOW_MS), Err(TokenError::Invalid));
    let token = mint_hs256(SECRET, &user(), None, NOW_S + 60);
    let (head, signature) = token.rsplit_once('.').unwrap();
    let (header, _) = head.split_once('.').unwrap();
    let swapped = format!("{header}.{}.{signature}", BASE64.encode(json!({"sub": "u2", "exp": NOW_S + 60}).to_string()));
    assert_eq!(verifier.verify(&swapped, NOW_MS), Err(TokenError::Invalid));
    for text in ["", ".", "..", "a.b.c", "a.b.c.d", head, &token[1..], &format!("Bearer {token}")] {
        assert_eq!(verifier.verify(text, NOW_MS), Err(TokenError::Malformed), "{text}");
    }
    assert_eq!(verifier.verify(&format!("{head}."), NOW_MS), Err(TokenError::Invalid));
    // The claims of a forged token are not examined.
    assert_eq!(verifier.verify(&signed(Algorithm::HS256, &other, &json!({"sub": ["u1"]})), NOW_MS), Err(TokenError::Invalid));
}

#[test]
fn token_cannot_choose_algorithm() {
    let secret = Verifier::from_secret(SECRET).unwrap();
    for algorithm in ["none", "None", "NONE", "HS257"] {
        assert_eq!(secret.verify(&raw_token(&json!({"alg": algorithm, "typ": "JWT"}), &good(), ""), NOW_MS), Err(TokenError::Malformed));
    }
    let key = EncodingKey::from_secret(SECRET).unwrap();
    assert_eq!(secret.verify(&signed(Algorithm::HS512, &key, &good()), NOW_MS), Err(TokenError::Algorithm(Algorithm::HS512)));
    // Algorithm confusion: the public key used as an HMAC secret.
    for public in [RSA_PUBLIC, EC_PUBLIC, ED_PUBLIC] {
        let confused = signed(Algorithm::HS256, &EncodingKey::from_secret(public.as_bytes()).unwrap(), &good());
        assert_eq!(Verifier::from_public_pem(public).unwrap().verify(&confused, NOW_MS), Err(TokenError::Algorithm(Algorithm::HS256)));
    }
    let rsa = EncodingKey::from_rsa_pem(RSA_PRIVATE.as_bytes()).unwrap();
    assert_eq!(
        Verifier::from_public_pem(RSA_PUBLIC).unwrap().verify(&signed(Algorithm::PS256, &rsa, &good()), NOW_MS),
        Err(TokenError::Algorithm(Algorithm::PS256))
    );
    let mut header = Header::new(Algorithm::HS256);
    header.crit = Some(vec!["exp".into()]);
    assert_eq!(secret.verify(&jsonwebtoken::encode(&header, &good(), &key).unwrap(), NOW_MS), Err(TokenError::Critical));
}

#[test]
fn public_keys_verify_only_their_own_tokens() {
    let pairs = [
        (Algorithm::RS256, EncodingKey::from_rsa_pem(RSA_PRIVATE.as_bytes()).unwrap(), RSA_PUBLIC),
        (Algorithm::ES256, EncodingKey::from_ec_pem(EC_PRIVATE.as_bytes()).unwrap(), EC_PUBLIC),
        (Algorithm::EdDSA, EncodingKey::from_ed_pem(ED_PRIVATE.as_bytes()).unwrap(), ED_PUBLIC),
    ];
    for (at, (algorithm, private, public)) in pairs.iter().enumerate() {
        let verifier = Verifier::from_public_pem(public).unwrap();
        assert_eq!(verifier.verify(&signed(*algorithm, private, &good()), NOW_MS).unwrap().user, user());
        let (algorithm, other, _) = &pairs[(at + 1) % pairs.len()];
        assert_eq!(verifier.verify(&signed(*algorithm, other, &good()), NOW_MS), Err(TokenError::Algorithm(*algorithm)));
    }
}

#[test]
fn jwks_key_is_selected_by_kid() {
    let rsa = EncodingKey::from_rsa_pem(RSA_PRIVATE.as_bytes()).unwrap();
    let ec = EncodingKey::from_ec_pem(EC_PRIVATE.as_bytes()).unwrap();
    let ed = EncodingKey::from_ed_pem(ED_PRIVATE.as_bytes()).unwrap();
    let jwk = |key: &EncodingKey, algorithm, kid: &str| {
        let mut jwk = Jwk::from_encoding_key(key, algorithm).unwrap();
        jwk.common.key_id = Some(kid.into());
        serde_json::to_value(jwk).unwrap()
    };
    let symmetric = json!({"kty": "oct", "kid": "s", "k": BASE64.encode(SECRET)});
    let short = json!({"kty": "OKP", "crv": "Ed25519", "kid": "short", "x": "AAAA"});
    let set = json!({"keys": [jwk(&rsa, Algorithm::RS256, "r"), jwk(&ec, Algorithm::ES256, "e"), jwk(&ed, Algorithm::EdDSA, "d"), symmetric, short]});
    let verifier = Verifier::from_jwks(&set.to_string()).unwrap();
    let token = |algorithm, key: &EncodingKey, kid: Option<&str>| {
        let mut header = Header::new(algorithm);
        header.kid = kid.map(str::to_owned);
        jsonwebtoken::encode(&header, &good(), key).unwrap()
    };
    assert!(verifier.verify(&token(Algorithm::RS256, &rsa, Some("r")), NOW_MS).is_ok());
    let mut padded = jwk(&rsa, Algorithm::RS256, "r");
    for name in ["n", "e"] {
        let number = BASE64.decode(padded[name].as_str().unwrap()).unwrap();
        padded[name] = json!(BASE64.encode([&[0], number.as_slice()].concat()));
    }
    let with_zeros = Verifier::from_jwks(&json!({"keys": [padded]}).to_string()).unwrap();
    assert!(with_zeros.verify(&token(Algorithm::RS256, &rsa, Some("r")), NOW_MS).is_ok());
    assert!(verifier.verify(&token(Algorithm::ES256, &ec, Some("e")), NOW_MS).is_ok());
    assert!(verifier.verify(&token(Algorithm::EdDSA, &ed, Some("d")), NOW_MS).is_ok());
    let secret = EncodingKey::from_secret(SECRET).unwrap();
    let rejected = [
        (token(Algorithm::RS256, &rsa, None), TokenError::UnknownKey),
        (token(Algorithm::RS256, &rsa, Some("e")), TokenError::Algorithm(Algorithm::RS256)),
        (token(Algorithm::RS256, &rsa, Some("x")), TokenError::UnknownKey),
        (token(Algorithm::HS256, &secret, Some("s")), TokenError::UnknownKey),
        (token(Algorithm::EdDSA, &ed, Some("short")), TokenError::UnknownKey),
    ];
    for (token, error) in rejected {
        assert_eq!(verifier.verify(&token, NOW_MS), Err(error));
    }
    for document in ["", "{}", r#"{"keys":[]}"#, &json!({"keys": [symmetric, short]}).to_string()] {
        assert_eq!(Verifier::from_jwks(document).err(), Some(KeyError::NoKey), "{document}");
    }
}

#[test]
fn jwks_skips_encryption_keys_and_malformed_keys() {
    let key = |kid: &str, member: &str, value: Value| {
        let mut key = json!({"kty": "RSA", "kid": kid, "e": "AQAB", "n": BASE64.encode([0xff_u8; 256])});
        key[member] = value;
        key
    };
    let skipped = [key("a", "use", json!("enc")), key("b", "key_ops", json!(["encrypt"])), key("c", "x5c", json!(7)), Value::Null];
    assert_eq!(Verifier::from_jwks(&json!({"keys": skipped}).to_string()).err(), Some(KeyError::NoKey));
    let used = [key("d", "key_ops", json!(["sign"])), key("e", "key_ops", json!(["verify"]))];
    let keys: Vec<&Value> = skipped.iter().chain(&used).collect();
    assert_eq!(Verifier::from_jwks(&json!({"keys": keys}).to_string()).unwrap().key_count(), 2);
}

#[test]
fn invalid_key_material_is_rejected() {
    assert_eq!(Verifier::from_secret(b"short").err(), Some(KeyError::ShortSecret));
    for private in [RSA_PRIVATE, EC_PRIVATE, ED_PRIVATE] {
        assert_eq!(Verifier::from_public_pem(private).err(), Some(KeyError::Private));
    }
    assert_eq!(Verifier::from_public_pem("nothing").err(), Some(KeyError::Unusable));
    assert_eq!(format!("{:?}", Verifier::from_secret(SECRET).unwrap()), "Verifier(<1 keys>)");
}

#[test]
fn rsa_key_over_4096_bits_verifies() {
    let verifier = Verifier::from_public_pem(include_str!("../../../tests/support/keys/rsa4160.pub.pem")).unwrap();
    let token = include_str!("../../../tests/support/keys/rsa4160.token").trim_end();
    assert_eq!(verifier.verify(token, NOW_MS).unwrap().user.as_str(), "ann");
}

#[test]
fn rsa_key_over_8192_bits_is_rejected() {
    let long = include_str!("../../../tests/support/keys/rsa8208.pub.pem");
    assert_eq!(Verifier::from_public_pem(long).unwrap_err(), KeyError::LongRsa);
    let rsa = |kid: &str, bytes: usize| json!({"kty": "RSA", "kid": kid, "e": "AQAB", "n": BASE64.encode(vec![0xff; bytes])});
    let set = json!({"keys": [rsa("long", 1_025), rsa("longest", 1_024), rsa("short", 255)]}).to_string();
    assert_eq!(long_keys_of(&set), ["long"]);
    assert_eq!(format!("{:?}", Verifier::from_jwks(&set).unwrap()), "Verifier(<1 keys>)");
}
