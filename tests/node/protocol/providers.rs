//! Keys that others have, and keys that change: an identity provider that rotates them, fails and hangs; secrets in files that are read again.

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
use crate::support::member::Member;
use crate::support::node::{Node, Settings};
use crate::support::seat::Seat;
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

    /// As it stands in a JWKS document.
    fn public(&self) -> Value {
        // An uncompressed point: a byte, and two coordinates.
        let point = self.pair.der_bytes();
        let (x, y) = (URL_SAFE_NO_PAD.encode(&point[1..33]), URL_SAFE_NO_PAD.encode(&point[33..]));
        json!({"kty": "EC", "crv": "P-256", "use": "sig", "alg": "ES256", "kid": self.kid, "x": x, "y": y})
    }

    fn sign(&self, claims: &Value) -> String {
        let key = EncodingKey::from_ec_pem(self.pair.serialize_pem().as_bytes()).expect("a key to sign with");
        jsonwebtoken::encode(&Header { kid: Some(self.kid.to_owned()), ..Header::new(Algorithm::ES256) }, claims, &key).expect("claims")
    }
}

/// What an identity provider answers.
#[derive(Clone)]
enum Mood {
    Keys(Vec<Value>),
    Fails,
    /// Until it turns.
    Hangs,
}

/// An identity provider, on this machine.
struct Provider {
    url: String,
    mood: Arc<Mutex<Mood>>,
    asked: Arc<Mutex<usize>>,
}

impl Provider {
    async fn new(mood: Mood) -> Provider {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("an address");
        let url = format!("http://{}/.well-known/jwks.json", listener.local_addr().expect("an address"));
        let (mood, asked) = (Arc::new(Mutex::new(mood)), Arc::new(Mutex::new(0)));
        let provider = Provider { url, mood: mood.clone(), asked: asked.clone() };
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                *asked.lock().unwrap() += 1;
                let mood = mood.clone();
                tokio::spawn(async move {
                    let mut request = vec![0; 4096];
                    let _ = stream.read(&mut request).await;
                    let (status, body) = loop {
                        let now = mood.lock().unwrap().clone();
                        match now {
                            Mood::Keys(keys) => break ("200 OK", json!({ "keys": keys }).to_string()),
                            Mood::Fails => break ("500 Internal Server Error", String::new()),
                            Mood::Hangs => pass(Duration::from_millis(20)).await,
                        }
                    };
                    let head = format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\nconnection: close\r\n\r\n", body.len());
                    let _ = stream.write_all((head + &body).as_bytes()).await;
                });
            }
        });
        provider
    }

    fn turns(&self, mood: Mood) {
        *self.mood.lock().unwrap() = mood;
    }

    fn settings(&self) -> Settings {
        Settings::new().without("auth.jwt_secret").with("auth.jwks_url", &self.url)
    }
}

fn claims(more: &Value) -> Value {
    let mut claims = json!({"sub": "ann", "exp": seconds_from_now(3_600), "iss": "https://idp.example/", "aud": ["app", "https://idp.example/userinfo"]});
    claims.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    claims
}

async fn welcomed(node: &Node, token: &str) {
    let device = Hello::new("ann", "d1").with("token", json!(token)).connect(node).await;
    assert_eq!(device.welcome["user"], "ann");
}

async fn refused(node: &Node, token: &str, code: &str) -> Value {
    let mut device = Device::open(node).await;
    device.send(Hello::new("ann", "d1").with("token", json!(token)).message()).await;
    let error = device.expect_error(code).await;
    device.expect_closed(4401).await;
    error
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_of_an_identity_provider_are_followed_and_the_last_good_ones_outlive_it() {
    let (old, new, stranger) = (Key::new("2025"), Key::new("2026"), Key::new("stranger"));
    let provider = Provider::new(Mood::Keys(vec![old.public()])).await;
    let mut node = Node::start(provider.settings().with("auth.issuer", "https://idp.example").with("auth.audience", "app"));
    let any = json!({});
    welcomed(&node, &old.sign(&claims(&any))).await;
    for (claim, other) in [("aud", json!("another-app")), ("iss", json!("https://other.example/")), ("aud", Value::Null)] {
        let error = refused(&node, &old.sign(&claims(&json!({claim: other}))), "unauthorized").await;
        assert!(error["message"].as_str().unwrap().contains("hint"), "{error}");
    }
    // A token with a key that nobody knows has the provider asked, and its client waits for that.
    provider.turns(Mood::Keys(vec![old.public(), new.public()]));
    welcomed(&node, &new.sign(&claims(&any))).await;
    let asked = *provider.asked.lock().unwrap();
    for _ in 0..5 {
        refused(&node, &stranger.sign(&claims(&any)), "unauthorized").await;
    }
    assert_eq!(*provider.asked.lock().unwrap(), asked, "nobody can have it asked again and again");
    // It hangs, and the node starts anew: the keys that it knew are good.
    provider.turns(Mood::Hangs);
    node.stop_and_start_again();
    welcomed(&node, &new.sign(&claims(&any))).await;
}

/// A node that knows the old key, and its provider, who has a new one beside it from now on.
async fn rotated(old: &Key, new: &Key, settings: impl FnOnce(Settings) -> Settings) -> (Provider, Node) {
    let provider = Provider::new(Mood::Keys(vec![old.public()])).await;
    let node = Node::start(settings(provider.settings()));
    welcomed(&node, &old.sign(&claims(&json!({})))).await;
    provider.turns(Mood::Keys(vec![old.public(), new.public()]));
    (provider, node)
}

/// Its connection was closed, and its client didn't come back before it had another token.
#[tokio::test(flavor = "multi_thread")]
async fn a_token_with_a_new_key_renews_an_open_connection() {
    let (old, new) = (Key::new("2025"), Key::new("2026"));
    let (_provider, node) = rotated(&old, &new, |settings| settings).await;
    let ends_at = seconds_from_now(1 + MARGIN_MS.cast_signed() / 1_000);
    let first = old.sign(&claims(&json!({"exp": ends_at})));
    let mut device = Hello::new("ann", "d2").with("token", json!(first)).connect(&node).await;
    device.expect("caught_up").await;
    device.send(&json!({"type": "token", "token": new.sign(&claims(&json!({})))})).await;
    device.wait_for_server_time(u64::try_from(ends_at).expect("a time after the epoch") * 1_000 + 500).await;
    device.assert_silent().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_with_a_new_key_may_be_posted() {
    let (old, new) = (Key::new("2025"), Key::new("2026"));
    let (_provider, node) = rotated(&old, &new, |settings| settings).await;
    let [old, new] = [old, new].map(|key| key.sign(&claims(&json!({}))));
    let body = json!({"token": old, "device": "d1", "messages": [{"type": "token", "token": new}]});
    assert_eq!(Api::with_key(&node, None).post("/v1/messages", &body).await.ok(200), json!([]));
}

/// Any further word had its token judged by the keys of before, and the time in which a hello must come ran on.
#[tokio::test(flavor = "multi_thread")]
async fn a_hello_with_a_new_key_waits_for_the_provider_whatever_follows_it() {
    let (old, new) = (Key::new("2025"), Key::new("2026"));
    // The node waits 5 s for the provider. Half of that is the margin for the hello, and half for the response.
    let (provider, node) = rotated(&old, &new, |settings| settings.with("limits.hello_timeout", "2400ms")).await;
    provider.turns(Mood::Hangs);
    let asked = *provider.asked.lock().unwrap();
    let mut device = Device::open(&node).await;
    let mut silent = Device::open(&node).await;
    device.send(Hello::new("ann", "d2").with("token", json!(new.sign(&claims(&json!({}))))).message()).await;
    device.send(&json!({"type": "ping", "ref": 7})).await;
    until("the provider is asked", || ready((*provider.asked.lock().unwrap() > asked).then_some(()))).await;
    // This connection is the newer one, so the hello timeout of `device` has passed too.
    silent.expect_error("hello_timeout").await;
    provider.turns(Mood::Keys(vec![old.public(), new.public()]));
    assert_eq!(device.expect("welcome").await["user"], "ann");
    let mut then = [device.expect_any_of(&["caught_up", "pong"]).await, device.expect_any_of(&["caught_up", "pong"]).await];
    then.sort_by_key(|message| message["type"].to_string());
    assert_eq!((&then[0]["type"], &then[1]["ref"]), (&json!("caught_up"), &json!(7)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_starts_while_its_identity_provider_fails_and_takes_tokens_once_it_is_well() {
    let key = Key::new("k");
    let provider = Provider::new(Mood::Fails).await;
    let node = Node::start(provider.settings());
    until("the failure is told", || ready((node.log().contains("cannot fetch JWKS")).then_some(()))).await;
    provider.turns(Mood::Keys(vec![key.public()]));
    welcomed(&node, &key.sign(&claims(&json!({})))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn gauges_report_an_empty_or_stale_key_set() {
    let key = Key::new("k");
    let mut for_encryption = key.public();
    for_encryption["use"] = json!("enc");
    let provider = Provider::new(Mood::Keys(vec![for_encryption])).await;
    let mut node = Node::start(provider.settings());
    let gauges_are = async |node: &Node, expected: [f64; 2]| {
        let api = Api::with_key(node, None);
        let are_set =
            || async { ([api.metric("engage_jwks_keys").await, api.metric("engage_jwks_stale").await] == expected).then_some(()) };
        until("the gauges have the expected values", are_set).await;
    };
    gauges_are(&node, [0.0, 1.0]).await;
    provider.turns(Mood::Keys(vec![key.public()]));
    welcomed(&node, &key.sign(&claims(&json!({})))).await;
    gauges_are(&node, [1.0, 0.0]).await;
    provider.turns(Mood::Fails);
    node.stop_and_start_again();
    gauges_are(&node, [1.0, 1.0]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tags_come_from_the_configured_claim() {
    const CLAIM: &str = "https://app.example/tags";
    let secret = "one secret of a test, 32 bytes or more";
    let node = Node::start(Settings::new().with("auth.jwt_secret", secret).with("auth.tags_claim", CLAIM));
    let token = |more: Value| signed(&claims(&more), Algorithm::HS256, secret);
    welcomed(&node, &token(json!({"tags": "unrelated", CLAIM: {"plan": null, "lang": "de"}}))).await;
    let error = refused(&node, &token(json!({CLAIM: "pro"})), "unauthorized").await;
    assert!(error["message"].as_str().unwrap().contains("tags are not an object"), "{error}");
}

/// As in a small container. Without TLS they are of no use.
#[tokio::test(flavor = "multi_thread")]
async fn keys_are_asked_for_without_tls_on_a_machine_that_has_no_certificates() {
    let provider = Provider::new(Mood::Keys(vec![Key::new("k").public()])).await;
    let mut member = Member::new("n1", provider.settings(), Seat::on_loopback().with("SSL_CERT_FILE", "/dev/null"));
    member.start(&["serve"]);
    until("the provider has answered", || ready(member.log().contains("loaded token keys from JWKS endpoint").then_some(()))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_names_the_address_of_keys_without_the_secrets_in_it() {
    let provider = Provider::new(Mood::Keys(vec![Key::new("k").public()])).await;
    let url = format!("{}?key=planted", provider.url.replace("http://", "http://user:planted@"));
    let node = Node::start(provider.settings().with("auth.jwks_url", &url));
    until("the keys are told", || ready(node.log().contains("loaded token keys from JWKS endpoint").then_some(()))).await;
    let log = node.log();
    assert!(log.contains(&provider.url) && !log.contains("planted"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clock_that_is_a_little_off_keeps_nobody_out() {
    let secret = "one secret of a test, 32 bytes or more";
    let node = Node::start(Settings::new().with("auth.jwt_secret", secret));
    let token = |exp: i64, nbf: i64| {
        signed(&json!({"sub": "ann", "exp": seconds_from_now(exp), "nbf": seconds_from_now(nbf)}), Algorithm::HS256, secret)
    };
    welcomed(&node, &token(-10, -60)).await;
    welcomed(&node, &token(600, 20)).await;
    refused(&node, &token(-40, -60), "token_expired").await;
    refused(&node, &token(600, 60), "unauthorized").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_in_files_are_read_again_and_a_bad_file_changes_nothing() {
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
    welcomed(&node, &token(old)).await;
    refused(&node, &token(new), "unauthorized").await;
    assert_eq!(status("0123456789abcdef-old").await, 200);

    write("tokens", &format!("\u{feff}{new}\r\n{old}\r\n"));
    write("keys", "shop:0123456789abcdef-new:publish");
    node.hang_up();
    until("both were read", || ready((node.log().matches("files reloaded").count() >= 2).then_some(()))).await;
    for secret in [old, new] {
        welcomed(&node, &token(secret)).await;
    }
    assert_eq!((status("0123456789abcdef-old").await, status("0123456789abcdef-new").await), (401, 200));

    // Noticed by itself, too; what can't be used is told, and nothing is lost.
    write("keys", "no key at all");
    until("the bad file is told", || ready((node.log().contains("the previous value stays in use")).then_some(()))).await;
    assert!(node.log().contains("auth.api_keys_file = "), "it is told which file that is");
    assert_eq!(status("0123456789abcdef-new").await, 200);
    let told: BTreeMap<&str, bool> = ["0123456789abcdef", "secret of tokens"].map(|secret| (secret, node.log().contains(secret))).into();
    assert!(told.values().all(|is_told| !is_told), "{told:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn while_no_key_is_known_clients_are_told_to_come_again() {
    let key = Key::new("2026");
    let provider = Provider::new(Mood::Fails).await;
    let node = Node::start(provider.settings());
    let token = key.sign(&claims(&json!({})));
    let mut device = Device::open(&node).await;
    device.send(Hello::new("ann", "d1").with("token", json!(token)).message()).await;
    assert_eq!(device.expect_error("unavailable").await["retry"], true);
    device.expect_closed(1011).await;
}
