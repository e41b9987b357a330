//! `engage check`, and what `serve` refuses to start with.

use std::path::PathBuf;

use crate::support::runner::{Ran, run, run_unread};
use crate::support::token::SECRET;

fn file(text: &str) -> (tempfile::TempDir, PathBuf) {
    let home = tempfile::tempdir().expect("a temporary directory");
    let path = home.path().join("engage.toml");
    std::fs::write(&path, text).expect("a file can be written");
    (home, path)
}

fn check(text: &str, environment: &[(&str, &str)]) -> Ran {
    let (_home, path) = file(text);
    run(&["check", path.to_str().expect("a path of UTF-8")], environment)
}

#[test]
fn a_good_configuration_passes() {
    let text = "[node]\nname = \"n7\"\n[window]\nlength = \"12h\"\ncarry = \"90m\"\n[buffer]\noverflow = \"drop_oldest\"\n";
    let ran = check(text, &[]);
    assert_eq!(ran.code, 0, "{}{}", ran.stdout, ran.stderr);
    assert_eq!(check("", &[]).code, 0, "an empty file is all defaults");
}

#[test]
fn what_is_wrong_is_named_by_its_key() {
    let wrong = [
        ("[window]\nlength = \"soon\"\n", "window.length"),
        ("[window]\nlength = 24\n", "window.length"),
        ("[window]\nlenght = \"24h\"\n", "lenght"),
        ("[windows]\nlength = \"24h\"\n", "windows"),
        ("[buffer]\nmax_deliveries = 0\n", "buffer.max_deliveries"),
        ("[buffer]\noverflow = \"shrug\"\n", "buffer.overflow"),
        ("[http]\nlisten = \"localhost\"\n", "http.listen"),
        ("[node]\nstorage = \"tape\"\n", "node.storage"),
        ("[auth]\njwt_secret = \"short\"\n", "auth.jwt_secret"),
        ("[auth]\napi_keys = [{ name = \"a\", key = \"0123456789abcdef0123456789abcdef\", role = \"king\" }]\n", "api_keys"),
        ("[cluster]\nlease = \"100ms\"\n", "cluster.lease"),
        ("[http]\ntls_cert = \"/no/such/file.pem\"\n", "http.tls"),
        ("[http]\nworkers = 513\n", "http.workers"),
        ("[cluster]\nadvertise = \"http://127.0.0.1:7401\"\n", "cluster.advertise"),
        ("[auth]\njwks_url = \"https://${DOMAIN}/jwks.json\"\n", "auth.jwks_url"),
        ("[auth]\ntags_claim = \"sub\"\n", "auth.tags_claim"),
    ];
    for (text, key) in wrong {
        let ran = check(text, &[]);
        assert_eq!(ran.code, 1, "{text}: {}", ran.stdout);
        let said = format!("{}{}", ran.stdout, ran.stderr);
        assert!(said.contains(key), "{text} is answered without naming {key}: {said}");
    }
    assert_eq!(check("[window\n", &[]).code, 1, "broken TOML");
    assert_eq!(run(&["check", "/no/such/file.toml"], &[]).code, 1);
}

#[test]
fn keys_and_certificates_that_nobody_could_use_are_named() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let place = |name: &str, text: &str| {
        let path = home.path().join(name);
        std::fs::write(&path, text).expect("a file can be written");
        path
    };
    let long = place("long.pem", include_str!("../../support/keys/rsa8208.pub.pem"));
    let ran = check(&format!("[auth]\njwt_public_key_file = {long:?}\n"), &[]);
    assert_eq!(ran.code, 1, "{}", ran.stderr);
    assert!(ran.stderr.contains("auth.jwt_public_key_file") && ran.stderr.contains("longer than 8192 bits"), "{}", ran.stderr);

    for (ends, code, said) in [(2020, 1, "expired"), (2999, 0, "is valid")] {
        let key = rcgen::KeyPair::generate().expect("a key");
        let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).expect("a name");
        (params.not_before, params.not_after) = (rcgen::date_time_ymd(2019, 1, 1), rcgen::date_time_ymd(ends, 1, 1));
        let certificate = params.self_signed(&key).expect("a certificate");
        let (cert, key) = (place("cert.pem", &certificate.pem()), place("key.pem", &key.serialize_pem()));
        let ran = check(&format!("[http]\ntls_cert = {cert:?}\ntls_key = {key:?}\n"), &[]);
        assert_eq!(ran.code, code, "{}", ran.stderr);
        assert!(ran.stderr.contains(said), "{}", ran.stderr);
    }
}

#[test]
fn what_would_keep_the_log_or_the_traces_from_starting_is_named() {
    let (traces, loud) = ("[traces]\notlp_url = \"http://[collector:4318\"\n", [("ENGAGE_LOG", "loud")]);
    let wrong = [
        (traces, &[][..], vec!["traces.otlp_url", "is not an HTTP URL"]),
        ("", &loud, vec!["ENGAGE_LOG = \"loud\" is not a level"]),
        ("[window]\nlength = \"1ms\"\n", &loud, vec!["window.length", "ENGAGE_LOG"]),
    ];
    for (text, environment, parts) in wrong {
        let ran = check(text, environment);
        assert_eq!(ran.code, 1, "{text}{environment:?}: {}", ran.stderr);
        assert!(parts.iter().all(|part| ran.stderr.contains(part)), "{parts:?}: {}", ran.stderr);
    }
    let good = check("[traces]\notlp_url = \"http://collector:4318\"\n", &[("ENGAGE_LOG", "warn,engage=info")]);
    assert_eq!(good.code, 0, "{}", good.stderr);
}

#[test]
fn a_configuration_is_refused_also_where_nobody_reads_why() {
    let (_home, path) = file("[window]\nlength = \"1ms\"\n");
    let ran = run_unread(&["check", "--json", path.to_str().expect("a path of UTF-8")], &[]);
    assert_eq!(ran.code, 1, "{}", ran.stderr);
}

#[test]
fn all_that_is_wrong_is_said_at_once() {
    let ran = check("[window]\nlength = \"1ms\"\n[buffer]\nmax_deliveries = 0\n", &[]);
    let said = format!("{}{}", ran.stdout, ran.stderr);
    assert!(said.contains("window.length") && said.contains("buffer.max_deliveries"), "{said}");
}

#[test]
fn a_secret_in_a_refused_configuration_is_not_printed() {
    let secret = "verysecretverysecretverysecretverysecret";
    let ran = check(&format!("[auth]\njwt_secret = \"{secret}\"\n[window]\nlength = \"1ms\"\n"), &[]);
    assert!(!format!("{}{}", ran.stdout, ran.stderr).contains(secret), "{}", ran.stderr);
}

#[test]
fn a_variable_that_names_no_key_is_refused() {
    let ran = run(&["serve"], &[("ENGAGE_WINDOW__LENGHT", "24h")]);
    assert_eq!(ran.code, 1, "{}", ran.stderr);
    assert!(ran.stderr.contains("ENGAGE_WINDOW__LENGHT") || ran.stderr.contains("window.lenght"), "{}", ran.stderr);
}

#[test]
fn without_secrets_a_node_listens_on_loopback_only() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let data_dir = home.path().join("data");
    let data_dir = data_dir.to_str().expect("a path of UTF-8");
    let open = ("ENGAGE_HTTP__LISTEN", "0.0.0.0:1");
    let keys = ("ENGAGE_AUTH__API_KEYS", "a:0123456789abcdef0123456789abcdef:admin");
    let refused = run(&["serve"], &[open, ("ENGAGE_NODE__DATA_DIR", data_dir), keys]);
    assert_eq!(refused.code, 1, "{}", refused.stderr);
    assert!(refused.stderr.contains("jwt_secret") || refused.stderr.contains("JWT_SECRET"), "{}", refused.stderr);
    let refused = run(&["serve"], &[open, ("ENGAGE_NODE__DATA_DIR", data_dir), ("ENGAGE_AUTH__JWT_SECRET", SECRET)]);
    assert_eq!(refused.code, 1, "{}", refused.stderr);
    assert!(refused.stderr.to_lowercase().contains("api_keys"), "{}", refused.stderr);
}

#[test]
fn a_port_that_is_taken_is_named() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = taken.local_addr().expect("its address").to_string();
    let home = tempfile::tempdir().expect("a temporary directory");
    let data_dir = home.path().join("data");
    let ran = run(&["serve"], &[("ENGAGE_HTTP__LISTEN", &address), ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().expect("a path of UTF-8"))]);
    assert_eq!(ran.code, 1, "{}", ran.stderr);
    assert!(ran.stderr.contains(&address), "{}", ran.stderr);
}
