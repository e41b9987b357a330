//! Client tokens that are verified with public keys, from a PEM file or a JWKS.

use std::sync::OnceLock;

use jsonwebtoken::Algorithm;
use serde_json::{Value, json};

use crate::expected::{Expected, expected_result};
use crate::issuer::{Issuer, claims, forged};
use crate::nodes::settings;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::node::Node;
use crate::support::token::{SECRET, seconds_from_now, signed, unsigned};

const ALGORITHMS: [Algorithm; 3] = [Algorithm::RS256, Algorithm::ES256, Algorithm::EdDSA];

/// A node that verifies tokens with keys from a file.
struct NodeWithKeys {
    node: Node,
    _dir: tempfile::TempDir,
}

fn start_with_keys(key: &str, content: &str) -> NodeWithKeys {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("keys");
    std::fs::write(&path, content).expect("a file can be written");
    let settings = settings().without("auth.jwt_secret").with(key, path.to_str().expect("a UTF-8 path"));
    NodeWithKeys { node: Node::start(settings.with("auth.issuer", "none").with("auth.audience", "none")), _dir: dir }
}

/// The issuers in a JWKS, by key ID, and a node that uses that JWKS.
struct KeySet {
    issuers: Vec<(String, Issuer)>,
    server: NodeWithKeys,
}

fn key_set() -> &'static KeySet {
    static KEY_SET: OnceLock<KeySet> = OnceLock::new();
    KEY_SET.get_or_init(|| {
        let issuers: Vec<(String, Issuer)> =
            ALGORITHMS.iter().map(|algorithm| (format!("{algorithm:?}"), Issuer::new(*algorithm))).collect();
        let mut keys: Vec<Value> = issuers.iter().map(|(kid, issuer)| issuer.jwk(kid)).collect();
        // The node must ignore a symmetric key in a JWKS.
        keys.push(json!({"kty": "oct", "kid": "symmetric", "alg": "HS256", "k": "c2VjcmV0LXNlY3JldC1zZWNyZXQtc2VjcmV0LXNlY3JldA"}));
        let server = start_with_keys("auth.jwks_file", &json!({"keys": keys}).to_string());
        KeySet { issuers, server }
    })
}

async fn assert_accepted(node: &Node, user: &str, token: &str) {
    let device = Hello::new(user, &fresh("device")).with("token", json!(token)).connect(node).await;
    assert_eq!(device.welcome["user"], user);
}

async fn assert_rejected(expected: &Expected, node: &Node, tokens: &[String]) {
    for token in tokens {
        println!("token: {token}");
        let mut device = Device::open(node).await;
        device.send(Hello::new("u", "d1").with("token", json!(token)).message()).await;
        expected.assert_closes(&mut device).await;
    }
}

#[tokio::test]
async fn token_signed_with_public_key_as_secret_is_rejected() {
    let expected = expected_result("4401 unauthorized");
    for algorithm in ALGORITHMS {
        let issuer = Issuer::new(algorithm);
        let NodeWithKeys { node, _dir } = start_with_keys("auth.jwt_public_key_file", &issuer.public_pem);
        assert_accepted(&node, "u", &issuer.token("u", None)).await;
        let pem = &issuer.public_pem;
        let der = pem_to_der(pem);
        let secrets = [pem.as_bytes(), pem.trim_end().as_bytes(), der.as_slice(), b""];
        let headers = [json!({"alg": "HS256", "typ": "JWT"}), json!({"alg": format!("{algorithm:?}"), "typ": "JWT"})];
        let mut tokens: Vec<String> =
            headers.iter().flat_map(|header| secrets.iter().map(|secret| forged(header, &claims("u"), secret))).collect();
        tokens.extend([unsigned("u"), signed(&claims("u"), Algorithm::HS256, SECRET)]);
        tokens.push(Issuer::new(algorithm).token("u", None));
        tokens.push(issuer.sign(&json!({"sub": "u"}), None));
        assert_rejected(&expected, &node, &tokens).await;
        let expired = issuer.sign(&json!({"sub": "u", "exp": seconds_from_now(-60)}), None);
        assert_rejected(&expected_result("4401 token_expired"), &node, &[expired]).await;
    }
}

/// Decodes the body of a PEM file.
fn pem_to_der(pem: &str) -> Vec<u8> {
    use base64::Engine as _;
    let text: String = pem.lines().filter(|line| !line.starts_with("-----")).collect();
    base64::engine::general_purpose::STANDARD.decode(text).expect("PEM holds base64")
}

#[tokio::test]
async fn token_with_unknown_key_id_is_rejected() {
    let expected = expected_result("4401 unauthorized");
    let KeySet { issuers, server } = key_set();
    for (kid, issuer) in issuers {
        assert_accepted(&server.node, "u", &issuer.token("u", Some(kid))).await;
        let others = [None, Some("unknown"), Some(""), Some("../../etc/passwd")];
        let tokens = others.map(|kid| issuer.token("u", kid));
        assert_rejected(&expected, &server.node, &tokens).await;
    }
}

#[tokio::test]
async fn token_with_mismatched_key_or_algorithm_is_rejected() {
    let expected = expected_result("4401 unauthorized");
    let KeySet { issuers, server } = key_set();
    let mut tokens = Vec::new();
    for (kid, _) in issuers {
        tokens.extend(issuers.iter().filter(|(other, _)| other != kid).map(|(_, issuer)| issuer.token("u", Some(kid))));
        let unknown_issuer = Issuer::new(Algorithm::EdDSA);
        tokens.push(unknown_issuer.token("u", Some(kid)));
        let (_, own) = issuers.iter().find(|(other, _)| other == kid).expect("the key ID has an issuer");
        tokens.push(forged(&json!({"alg": "HS256", "kid": kid}), &claims("u"), own.public_pem.as_bytes()));
        tokens.push(forged(&json!({"alg": "none", "kid": kid}), &claims("u"), b""));
    }
    // Tokens that refer to the symmetric key are rejected, however they are signed.
    let unknown_issuer = Issuer::new(Algorithm::EdDSA);
    tokens.push(unknown_issuer.token("u", Some("symmetric")));
    let symmetric = json!({"alg": "HS256", "kid": "symmetric"});
    tokens.push(forged(&symmetric, &claims("u"), b"secret-secret-secret-secret-secret"));
    assert_rejected(&expected, &server.node, &tokens).await;
}
