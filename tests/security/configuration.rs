//! Unsafe configurations that prevent a node from starting, and their error messages.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use jsonwebtoken::Algorithm;
use serde_json::json;

use crate::certificates::{Authority, text};
use crate::expected::{Expected, expected_result};
use crate::issuer::Issuer;
use crate::support::runner::{CommandOutput, run};
use crate::support::token::SECRET;

/// Runs `serve` with these settings in a new data directory. If the node starts, the test fails with a timeout.
fn serve(settings: &[(&str, &str)]) -> CommandOutput {
    let dir = tempfile::tempdir().expect("a temporary directory");
    serve_in(&dir.path().join("data"), settings)
}

fn serve_in(data_dir: &Path, settings: &[(&str, &str)]) -> CommandOutput {
    let names: Vec<String> = settings.iter().map(|(key, _)| format!("ENGAGE_{}", key.replace('.', "__").to_uppercase())).collect();
    let mut environment =
        vec![("ENGAGE_NODE__DATA_DIR", text(data_dir)), ("ENGAGE_HTTP__LISTEN", "127.0.0.1:0"), ("ENGAGE_CLUSTER__LISTEN", "127.0.0.1:0")];
    for (name, (_, value)) in names.iter().zip(settings) {
        environment.retain(|(known, _)| known != name);
        environment.push((name, value));
    }
    run(&["serve"], &environment)
}

fn assert_rejected(expected: &Expected, settings: &[(&str, &str)], parts: &[&str]) {
    let output = serve(settings);
    println!("{settings:?}: {}", output.stderr);
    expected.assert_exit(&output, parts);
    for (_, value) in settings.iter().filter(|(key, _)| key.starts_with("auth.jwt_secret") || *key == "cluster.secret") {
        assert!(!output.stderr.contains(value), "stderr contains the secret: {}", output.stderr);
    }
}

const KEYS: &str = "a:0123456789abcdef0123456789abcdef:admin";

#[test]
fn non_loopback_node_requires_secrets_and_names_each_missing_key() {
    let expected = expected_result("exit 1");
    for listen in ["0.0.0.0:0", "[::]:0", "10.1.2.3:7400", "[::ffff:127.0.0.1]:0"] {
        let http = ("http.listen", listen);
        let (token_key, api_keys) = ("auth.jwt_secret is missing", "auth.api_keys is missing");
        assert_rejected(&expected, &[http], &[token_key, api_keys, "ENGAGE_AUTH__JWT_SECRET", "ENGAGE_AUTH__API_KEYS"]);
        assert_rejected(&expected, &[http, ("auth.jwt_secret", SECRET)], &[api_keys]);
        assert_rejected(&expected, &[http, ("auth.api_keys", KEYS)], &[token_key]);
        let cluster = [("cluster.listen", listen), ("cluster.advertise", "n1.example.com:7401")];
        assert_rejected(&expected, &cluster, &["cluster.secret is missing", "ENGAGE_CLUSTER__SECRET"]);
    }
}

#[test]
fn non_loopback_node_rejects_generated_secrets() {
    let expected = expected_result("exit 1");
    let dir = tempfile::tempdir().expect("a temporary directory");
    secrets_file(dir.path(), 0o600);
    let output = serve_in(dir.path(), &[("http.listen", "0.0.0.0:0")]);
    expected.assert_exit(&output, &["auth.jwt_secret is missing", "auth.api_keys is missing"]);
}

/// Writes a secrets file like the one generated on first start, with the given mode.
fn secrets_file(folder: &Path, mode: u32) -> std::path::PathBuf {
    let path = folder.join("secrets.toml");
    let content = format!(
        "[auth]\njwt_secret = \"{SECRET}\"\napi_keys = [{{ name = \"local\", key = \"{SECRET}\", role = \"admin\" }}]\n\n[cluster]\nsecret = \"{SECRET}\"\n"
    );
    std::fs::write(&path, content).expect("a file can be written");
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).expect("the mode can be set");
    path
}

#[test]
fn secrets_file_readable_by_others_is_rejected() {
    let expected = expected_result("exit 1");
    let dir = tempfile::tempdir().expect("a temporary directory");
    for mode in [0o644, 0o640, 0o604, 0o660] {
        let path = secrets_file(dir.path(), mode);
        expected.assert_exit(&serve_in(dir.path(), &[]), &["can be read by others", text(&path), "chmod 600"]);
        let token = run(&["token", "--user", "u", "--data-dir", text(dir.path())], &[]);
        expected.assert_exit(&token, &["can be read by others"]);
        let other = dir.path().join("other");
        let environment =
            [("ENGAGE_NODE__DATA_DIR", text(&other)), ("ENGAGE_HTTP__LISTEN", "127.0.0.1:0"), ("ENGAGE_CLUSTER__LISTEN", "127.0.0.1:0")];
        let join = run(&["join", "127.0.0.1:1", "--secrets", text(&path)], &environment);
        expected.assert_exit(&join, &["can be read by others"]);
    }
    secrets_file(dir.path(), 0o600);
    run(&["token", "--user", "u", "--data-dir", text(dir.path())], &[]).succeeds();
}

#[test]
fn short_secret_is_rejected() {
    let expected = expected_result("exit 1");
    let short = &"Zx9-".repeat(8)[..31];
    assert_rejected(&expected, &[("auth.jwt_secret", short)], &["auth.jwt_secret", "31 bytes"]);
    assert_rejected(&expected, &[("cluster.secret", short)], &["cluster.secret", "31 bytes"]);
    assert_rejected(&expected, &[("auth.api_keys", "a:0123456789abcde:admin")], &["auth.api_keys[0]", "15 bytes"]);
    assert_rejected(&expected, &[("auth.api_keys", "a::admin")], &["auth.api_keys[0]"]);
}

/// Returns the placeholders that `config/engage.toml` uses for secrets.
fn placeholder_secrets() -> Vec<String> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("config/engage.toml");
    let text = std::fs::read_to_string(path).expect("config/engage.toml exists");
    let lines = text.lines().filter(|line| line.contains("secret = \"") || line.contains("key = \"("));
    lines
        .filter_map(|line| line.split("key = \"").nth(1).or_else(|| line.split("secret = \"").nth(1))?.split('"').next().map(str::to_owned))
        .collect()
}

#[test]
fn placeholder_secret_is_rejected() {
    let expected = expected_result("exit 1");
    let placeholders = placeholder_secrets();
    assert!(placeholders.len() >= 3, "config/engage.toml must have a placeholder for each secret: {placeholders:?}");
    let more =
        ["change-me-change-me-change-me-change-me", "EXAMPLE-0123456789-0123456789-0123456789", "$(openssl rand -base64 32)-0123456789"];
    for value in placeholders.iter().map(String::as_str).chain(more) {
        assert_rejected(&expected, &[("auth.jwt_secret", value)], &["auth.jwt_secret"]);
        assert_rejected(&expected, &[("cluster.secret", value)], &["cluster.secret"]);
        assert_rejected(&expected, &[("auth.api_keys", &format!("a:{value}:admin"))], &["auth.api_keys[0]"]);
    }
}

#[test]
fn conflicting_api_keys_are_rejected() {
    let expected = expected_result("exit 1");
    let with = |second: &str| format!("{KEYS},{second}");
    assert_rejected(
        &expected,
        &[("auth.api_keys", &with("a:fedcba9876543210:read"))],
        &["auth.api_keys[1]", "the same name as another key"],
    );
    assert_rejected(
        &expected,
        &[("auth.api_keys", &with("b:0123456789abcdef0123456789abcdef:read"))],
        &["auth.api_keys[1]", "the same key"],
    );
    assert_rejected(&expected, &[("auth.api_keys", "a:0123456789abcdef0123456789abcdef:root")], &["publish, read, admin"]);
}

#[test]
fn wildcard_or_malformed_allowed_origin_is_rejected() {
    let expected = expected_result("exit 1");
    for origin in ["*", "https://*.example", "null", "app.example", "https://", "https://app.example/", "https://APP.example", "file://x"] {
        assert_rejected(&expected, &[("http.allowed_origins", origin)], &["http.allowed_origins", "not an origin"]);
    }
}

#[test]
fn two_token_verification_methods_are_rejected() {
    let expected = expected_result("exit 1");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let key = dir.path().join("key.pem");
    std::fs::write(&key, Issuer::new(Algorithm::EdDSA).public_pem).expect("a file can be written");
    assert_rejected(
        &expected,
        &[("auth.jwt_secret", SECRET), ("auth.jwt_public_key_file", text(&key))],
        &["auth.jwt_public_key_file", "auth.jwt_secret"],
    );
}

#[test]
fn private_or_unusable_token_key_is_rejected() {
    let expected = expected_result("exit 1");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("key");
    let with = |key: &str, content: &str, part: &str| {
        std::fs::write(&path, content).expect("a file can be written");
        assert_rejected(&expected, &[(key, text(&path)), ("auth.issuer", "idp"), ("auth.audience", "app")], &[key, part]);
    };
    for algorithm in [Algorithm::RS256, Algorithm::ES256, Algorithm::EdDSA] {
        with("auth.jwt_public_key_file", &Issuer::new(algorithm).private_pem, "private key");
    }
    let other_curve = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P384_SHA384).expect("a key pair").public_key_pem();
    with("auth.jwt_public_key_file", &other_curve, "unsupported public key");
    with("auth.jwt_public_key_file", "nothing", "unsupported public key");
    let symmetric = json!({"keys": [{"kty": "oct", "kid": "s", "alg": "HS256", "k": "c2VjcmV0LXNlY3JldC1zZWNyZXQtc2VjcmV0LXNlY3JldA"}]});
    with("auth.jwks_file", &symmetric.to_string(), "no usable key");
    let mut without_kid = Issuer::new(Algorithm::EdDSA).jwk("x");
    without_kid.as_object_mut().expect("an object").remove("kid");
    with("auth.jwks_file", &json!({"keys": [without_kid]}).to_string(), "no usable key");
}

#[test]
fn missing_incomplete_or_mismatched_tls_files_are_rejected() {
    let expected = expected_result("exit 1");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let authority = Authority::new();
    let (one, other) = (authority.issue(&dir.path().join("one")), authority.issue(&dir.path().join("other")));
    let (cert, key, ca) = (text(&one.cert), text(&one.key), text(&one.ca));
    let missing = dir.path().join("gone.pem");
    assert_rejected(&expected, &[("http.tls_cert", cert)], &["http.tls_key is missing"]);
    assert_rejected(&expected, &[("http.tls_key", key)], &["http.tls_cert is missing"]);
    assert_rejected(&expected, &[("http.tls_cert", text(&missing)), ("http.tls_key", key)], &["http.tls_cert", "cannot be read"]);
    assert_rejected(&expected, &[("http.tls_cert", key), ("http.tls_key", cert)], &["contains no certificate", "contains no private key"]);
    assert_rejected(&expected, &[("http.tls_cert", cert), ("http.tls_key", text(&other.key))], &["the key must match the certificate"]);
    assert_rejected(&expected, &[("cluster.tls_cert", cert), ("cluster.tls_key", key)], &["cluster.tls_ca is missing"]);
    assert_rejected(&expected, &[("cluster.tls_ca", ca)], &["cluster.tls_cert is missing", "cluster.tls_key is missing"]);
    let mismatched = [("cluster.tls_cert", cert), ("cluster.tls_key", text(&other.key)), ("cluster.tls_ca", ca)];
    assert_rejected(&expected, &mismatched, &["the key must match the certificate"]);
}
