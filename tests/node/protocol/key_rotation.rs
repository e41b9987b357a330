//! Key rotation: a JWKS endpoint that rotates keys, fails or hangs, and secret files that are reloaded.

use std::collections::BTreeMap;
use std::future::ready;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256, PublicKeyData as _};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

use crate::nodes::MARGIN_MS;
use crate::support::api::{Api, engagements};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::{Node, Settings};
use crate::support::token::{seconds_from_now, signed};
use crate::support::wait::{pass, until};

/// A key of an identity provider.
struct Key {
    kid: &'static str,
    pair: KeyPair,
}

impl Key {
    fn new(kid: &'static str) -> Key {
        Key { kid, pair: KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).expect("a key") }
    }

    /// Returns the public key as a JWKS entry.
    fn public(&self) -> Value {
        // An uncompressed point is one tag byte followed by two coordinates.
        let point = self.pair.der_bytes();
        let (x, y) = (URL_SAFE_NO_PAD.encode(&point[1..33]), URL_SAFE_NO_PAD.encode(&point[33..]));
        json!({"kty": "EC", "crv": "P-256", "use": "sig", "alg": "ES256", "kid": self.kid, "x": x, "y": y})
    }

    fn sign(&self, claims: &Value) -> String {
        let key = EncodingKey::from_ec_pem(self.pair.serialize_pem().as_bytes()).expect("a key to sign with");
        jsonwebtoken::encode(&Header { kid: Some(self.kid.to_owned()), ..Header::new(Algorithm::ES256) }, claims, &key).expect("claims")
    }
}

/// How the mock identity provider responds.
#[derive(Clone)]
enum Behavior {
    Keys(Vec<Value>),
    Fails,
    /// Holds each request until the behavior changes.
    Hangs,
}

/// A mock identity provider on loopback.
struct Provider {
    url: String,
    behavior: Arc<Mutex<Behavior>>,
    request_count: Arc<Mutex<usize>>,
}

impl Provider {
    async fn new(behavior: Behavior) -> Provider {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("an address");
        let url = format!("http://{}/.well-known/jwks.json", listener.local_addr().expect("an address"));
        let (behavior, request_count) = (Arc::new(Mutex::new(behavior)), Arc::new(Mutex::new(0)));
        let provider = Provider { url, behavior: behavior.clone(), request_count: request_count.clone() };
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                *request_count.lock().unwrap() += 1;
                let behavior = behavior.clone();
                tokio::spawn(async move {
                    let mut request = vec![0; 4096];
                    let _ = stream.read(&mut request).await;
                    let (status, body) = loop {
                        let current = behavior.lock().unwrap().clone();
                        match current {
                            Behavior::Keys(keys) => break ("200 OK", json!({ "keys": keys }).to_string()),
                            Behavior::Fails => break ("500 Internal Server Error", String::new()),
                            Behavior::Hangs => pass(Duration::from_millis(20)).await,
                        }
                    };
                    let head = format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\nconnection: close\r\n\r\n", body.len());
                    let _ = stream.write_all((head + &body).as_bytes()).await;
                });
            }
        });
        provider
    }

    fn set_behavior(&self, behavior: Behavior) {
        *self.behavior.lock().unwrap() = behavior;
    }

    fn settings(&self) -> Settings {
        let settings = Settings::new().without("auth.jwt_secret").with("auth.jwks_url", &self.url);
        settings.with("auth.issuer", "https://idp.example").with("auth.audience", "app")
    }
}

fn claims(extra: &Value) -> Value {
    let mut claims = json!({"sub": "ann", "exp": seconds_from_now(3_600), "iss": "https://idp.example/", "aud": ["app", "https://idp.example/userinfo"]});
    claims.as_object_mut().unwrap().extend(extra.as_object().unwrap().clone());
    claims
}

async fn assert_accepted(node: &Node, token: &str) {
    let device = Hello::new("ann", "d1").with("token", json!(token)).connect(node).await;
    assert_eq!(device.welcome["user"], "ann");
}

async fn assert_rejected(node: &Node, token: &str, code: &str) -> Value {
    let mut device = Device::open(node).await;
    device.send(Hello::new("ann", "d1").with("token", json!(token)).message()).await;
    let error = device.expect_error(code).await;
    device.expect_closed(4401).await;
    error
}

/// A node uses its first keys while it still writes their cache. Until that ends, an unknown key triggers no new fetch.
async fn wait_for_first_fetch(node: &Node) {
    let api = Api::with_key(node, None);
    until("the first fetch has ended", || async { (api.metric("engage_jwks_keys").await > 0.0).then_some(()) }).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn jwks_rotation_is_followed_and_cached_keys_survive_an_outage() {
    let (old, new, unknown) = (Key::new("2025"), Key::new("2026"), Key::new("stranger"));
    let provider = Provider::new(Behavior::Keys(vec![old.public()])).await;
    let mut node = Node::start(provider.settings());
    let no_extra = json!({});
    assert_accepted(&node, &old.sign(&claims(&no_extra))).await;
    for (claim, other) in [("aud", json!("another-app")), ("iss", json!("https://other.example/")), ("aud", Value::Null)] {
        let error = assert_rejected(&node, &old.sign(&claims(&json!({claim: other}))), "unauthorized").await;
        assert!(error["message"].as_str().unwrap().contains("hint"), "{error}");
    }
    wait_for_first_fetch(&node).await;
    // An unknown key ID triggers a fetch, and the client waits for it.
    provider.set_behavior(Behavior::Keys(vec![old.public(), new.public()]));
    assert_accepted(&node, &new.sign(&claims(&no_extra))).await;
    let request_count = *provider.request_count.lock().unwrap();
    for _ in 0..5 {
        assert_rejected(&node, &unknown.sign(&claims(&no_extra)), "unauthorized").await;
    }
    assert_eq!(*provider.request_count.lock().unwrap(), request_count, "unknown keys must not trigger repeated fetches");
    // The node restarts while the provider hangs, and still accepts the cached keys.
    provider.set_behavior(Behavior::Hangs);
    node.stop_and_start_again();
    assert_accepted(&node, &new.sign(&claims(&no_extra))).await;
}

/// Starts a node that has fetched the old key, then adds the new key to its provider.
async fn start_and_rotate(old: &Key, new: &Key, settings: impl FnOnce(Settings) -> Settings) -> (Provider, Node) {
    let provider = Provider::new(Behavior::Keys(vec![old.public()])).await;
    let node = Node::start(settings(provider.settings()));
    assert_accepted(&node, &old.sign(&claims(&json!({})))).await;
    wait_for_first_fetch(&node).await;
    provider.set_behavior(Behavior::Keys(vec![old.public(), new.public()]));
    (provider, node)
}

/// A renewal with an unknown key must fetch the keys instead of closing the connection.
#[tokio::test(flavor = "multi_thread")]
async fn token_with_a_new_key_renews_a_connection() {
    let (old, new) = (Key::new("2025"), Key::new("2026"));
    let (_provider, node) = start_and_rotate(&old, &new, |settings| settings).await;
    let ends_at = seconds_from_now(1 + MARGIN_MS.cast_signed() / 1_000);
    let first = old.sign(&claims(&json!({"exp": ends_at})));
    let mut device = Hello::new("ann", "d2").with("token", json!(first)).connect(&node).await;
    device.expect("caught_up").await;
    device.send(&json!({"type": "token", "token": new.sign(&claims(&json!({})))})).await;
    device.wait_for_server_time(u64::try_from(ends_at).expect("a time after the epoch") * 1_000 + 500).await;
    device.assert_silent().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn token_with_a_new_key_may_be_posted() {
    let (old, new) = (Key::new("2025"), Key::new("2026"));
    let (_provider, node) = start_and_rotate(&old, &new, |settings| settings).await;
    let [old, new] = [old, new].map(|key| key.sign(&claims(&json!({}))));
    let body = json!({"token": old, "device": "d1", "messages": [{"type": "token", "token": new}]});
    assert_eq!(Api::with_key(&node, None).post("/v1/messages", &body).await.ok(200), json!([]));
}

/// While the fetch is in flight, neither a later message nor the hello timeout may cause the token to be rejected.
#[tokio::test(flavor = "multi_thread")]
async fn hello_with_a_new_key_waits_for_the_provider() {
    let (old, new) = (Key::new("2025"), Key::new("2026"));
    // The node waits 5 s for the provider. Half of that is the margin for the hello, and half for the response.
    let (provider, node) = start_and_rotate(&old, &new, |settings| settings.with("limits.hello_timeout", "2400ms")).await;
    provider.set_behavior(Behavior::Hangs);
    let request_count = *provider.request_count.lock().unwrap();
    let mut device = Device::open(&node).await;
    let mut silent = Device::open(&node).await;
    device.send(Hello::new("ann", "d2").with("token", json!(new.sign(&claims(&json!({}))))).message()).await;
    device.send(&json!({"type": "ping", "ref": 7})).await;
    until("the provider receives a request", || ready((*provider.request_count.lock().unwrap() > request_count).then_some(()))).await;
    // This connection is the newer one, so the hello timeout of `device` has passed too.
    silent.expect_error("hello_timeout").await;
    provider.set_behavior(Behavior::Keys(vec![old.public(), new.public()]));
    assert_eq!(device.expect("welcome").await["user"], "ann");
    let mut following = [device.expect_any_of(&["caught_up", "pong"]).await, device.expect_any_of(&["caught_up", "pong"]).await];
    following.sort_by_key(|message| message["type"].to_string());
    assert_eq!((&following[0]["type"], &following[1]["ref"]), (&json!("caught_up"), &json!(7)));
}

#[tokio::test(flavor = "multi_thread")]
async fn node_starts_during_a_provider_outage_and_recovers() {
    let key = Key::new("k");
    let provider = Provider::new(Behavior::Fails).await;
    let node = Node::start(provider.settings());
    until("the failure is logged", || ready((node.log().contains("cannot fetch JWKS")).then_some(()))).await;
    provider.set_behavior(Behavior::Keys(vec![key.public()]));
    assert_accepted(&node, &key.sign(&claims(&json!({})))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn gauges_report_an_empty_or_stale_key_set() {
    let key = Key::new("k");
    let mut for_encryption = key.public();
    for_encryption["use"] = json!("enc");
    let provider = Provider::new(Behavior::Keys(vec![for_encryption])).await;
    let mut node = Node::start(provider.settings());
    let gauges_are = async |node: &Node, expected: [f64; 2]| {
        let api = Api::with_key(node, None);
        let are_set =
            || async { ([api.metric("engage_jwks_keys").await, api.metric("engage_jwks_stale").await] == expected).then_some(()) };
        until("the gauges have the expected values", are_set).await;
    };
    gauges_are(&node, [0.0, 1.0]).await;
    provider.set_behavior(Behavior::Keys(vec![key.public()]));
    assert_accepted(&node, &key.sign(&claims(&json!({})))).await;
    gauges_are(&node, [1.0, 0.0]).await;
    provider.set_behavior(Behavior::Fails);
    node.stop_and_start_again();
    gauges_are(&node, [1.0, 1.0]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tags_come_from_the_configured_claim() {
    const CLAIM: &str = "https://app.example/tags";
    let secret = "one secret of a test, 32 bytes or more";
    let node = Node::start(Settings::new().with("auth.jwt_secret", secret).with("auth.tags_claim", CLAIM));
    let token = |extra: Value| signed(&claims(&extra), Algorithm::HS256, secret);
    assert_accepted(&node, &token(json!({"tags": "unrelated", CLAIM: {"plan": null, "lang": "de"}}))).await;
    let error = assert_rejected(&node, &token(json!({CLAIM: "pro"})), "unauthorized").await;
    assert!(error["message"].as_str().unwrap().contains("tags are not an object"), "{error}");
}

/// Minimal containers have no CA certificates, and plain HTTP does not need any.
#[tokio::test(flavor = "multi_thread")]
async fn jwks_over_http_needs_no_ca_certificates() {
    let provider = Provider::new(Behavior::Keys(vec![Key::new("k").public()])).await;
    let mut member = Member::new("n1", provider.settings(), Host::on_loopback().with("SSL_CERT_FILE", "/dev/null"));
    member.start(&["serve"]);
    until("the keys are loaded", || ready(member.log().contains("loaded token keys from JWKS endpoint").then_some(()))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn logged_jwks_url_omits_credentials() {
    let provider = Provider::new(Behavior::Keys(vec![Key::new("k").public()])).await;
    let url = format!("{}?key=planted", provider.url.replace("http://", "http://user:planted@"));
    let node = Node::start(provider.settings().with("auth.jwks_url", &url));
    until("the key fetch is logged", || ready(node.log().contains("loaded token keys from JWKS endpoint").then_some(()))).await;
    let log = node.log();
    assert!(log.contains(&provider.url) && !log.contains("planted"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn small_clock_skew_is_tolerated() {
    let secret = "one secret of a test, 32 bytes or more";
    let node = Node::start(Settings::new().with("auth.jwt_secret", secret));
    let token = |exp: i64, nbf: i64| {
        signed(&json!({"sub": "ann", "exp": seconds_from_now(exp), "nbf": seconds_from_now(nbf)}), Algorithm::HS256, secret)
    };
    assert_accepted(&node, &token(-10, -60)).await;
    assert_accepted(&node, &token(600, 20)).await;
    assert_rejected(&node, &token(-40, -60), "token_expired").await;
    assert_rejected(&node, &token(600, 60), "unauthorized").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_files_are_reloaded_and_invalid_ones_ignored() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = |name: &str| folder.path().join(name).to_str().expect("UTF-8").to_owned();
    let write = |name: &str, text: &str| std::fs::write(Path::new(&path(name)), text).expect("a file");
    let (old, new) = ("the old secret of tokens, 32 bytes", "the new secret of tokens, 32 bytes");
    write("tokens", old);
    write("keys", "shop:0123456789abcdef-old:publish\n");
    let settings = Settings::new().without("auth.jwt_secret").without("auth.api_keys");
    let node = Node::start(settings.with("auth.jwt_secret_file", &path("tokens")).with("auth.api_keys_file", &path("keys")));
    let token = |secret: &str| signed(&claims(&json!({})), Algorithm::HS256, secret);
    let status = async |key: &str| Api::with_key(&node, Some(key)).get(&engagements("ann")).await.status;
    assert_accepted(&node, &token(old)).await;
    assert_rejected(&node, &token(new), "unauthorized").await;
    assert_eq!(status("0123456789abcdef-old").await, 200);

    write("tokens", &format!("\u{feff}{new}\r\n{old}\r\n"));
    write("keys", "shop:0123456789abcdef-new:publish");
    node.send_sighup();
    until("both files are reloaded", || ready((node.log().matches("files reloaded").count() >= 2).then_some(()))).await;
    for secret in [old, new] {
        assert_accepted(&node, &token(secret)).await;
    }
    assert_eq!((status("0123456789abcdef-old").await, status("0123456789abcdef-new").await), (401, 200));

    // A change is also detected without SIGHUP. An invalid file is logged, and the previous keys stay in use.
    write("keys", "no key at all");
    until("the invalid file is logged", || ready((node.log().contains("the previous value stays in use")).then_some(()))).await;
    assert!(node.log().contains("auth.api_keys_file = "), "the log names the file");
    assert_eq!(status("0123456789abcdef-new").await, 200);
    let leaked: BTreeMap<&str, bool> = ["0123456789abcdef", "secret of tokens"].map(|secret| (secret, node.log().contains(secret))).into();
    assert!(leaked.values().all(|is_leaked| !is_leaked), "{leaked:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_get_a_retryable_error_until_keys_are_loaded() {
    let key = Key::new("2026");
    let provider = Provider::new(Behavior::Fails).await;
    let node = Node::start(provider.settings());
    let token = key.sign(&claims(&json!({})));
    let mut device = Device::open(&node).await;
    device.send(Hello::new("ann", "d1").with("token", json!(token)).message()).await;
    assert_eq!(device.expect_error("unavailable").await["retry"], true);
    device.expect_closed(1011).await;
}
