//! `engage check`, and the configurations that `engage serve` rejects.

use std::path::PathBuf;

use crate::support::runner::{CommandOutput, run, run_unread};
use crate::support::token::SECRET;

fn config_file(text: &str) -> (tempfile::TempDir, PathBuf) {
    let home = tempfile::tempdir().expect("a temporary directory");
    let path = home.path().join("engage.toml");
    std::fs::write(&path, text).expect("a file can be written");
    (home, path)
}

fn check(text: &str, environment: &[(&str, &str)]) -> CommandOutput {
    let (_home, path) = config_file(text);
    run(&["check", path.to_str().expect("a UTF-8 path")], environment)
}

#[test]
fn valid_configuration_passes() {
    let text = "[node]\nname = \"n7\"\n[window]\nlength = \"12h\"\ncarry = \"90m\"\n[buffer]\noverflow = \"drop_oldest\"\n";
    let output = check(text, &[]);
    assert_eq!(output.code, 0, "{}{}", output.stdout, output.stderr);
    assert_eq!(check("", &[]).code, 0, "an empty file is all defaults");
}

#[test]
fn key_set_without_issuer_and_audience_fails_the_check_and_the_start() {
    let (home, path) = config_file("[auth]\njwks_url = \"http://127.0.0.1:1/keys\"\n");
    let (path, data_dir) = (path.to_str().expect("a UTF-8 path"), home.path().to_str().expect("a UTF-8 path"));
    for arguments in [&["check", path][..], &["serve"]] {
        let output = run(arguments, &[("ENGAGE_CONFIG", path), ("ENGAGE_NODE__DATA_DIR", data_dir)]);
        assert_eq!(output.code, 1, "{}", output.stderr);
        for part in ["auth.issuer is missing", "auth.audience is missing", "\"none\""] {
            assert!(output.stderr.contains(part), "{}", output.stderr);
        }
    }
}

#[test]
fn invalid_setting_is_reported_by_key() {
    let invalid = [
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
    for (text, key) in invalid {
        let output = check(text, &[]);
        assert_eq!(output.code, 1, "{text}: {}", output.stdout);
        let message = format!("{}{}", output.stdout, output.stderr);
        assert!(message.contains(key), "the error for {text} does not name {key}: {message}");
    }
    assert_eq!(check("[window\n", &[]).code, 1, "broken TOML");
    assert_eq!(run(&["check", "/no/such/file.toml"], &[]).code, 1);
}

#[test]
fn unusable_keys_and_certificates_are_reported() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let write_file = |name: &str, text: &str| {
        let path = home.path().join(name);
        std::fs::write(&path, text).expect("a file can be written");
        path
    };
    let long = write_file("long.pem", include_str!("../../support/keys/rsa8208.pub.pem"));
    let output = check(&format!("[auth]\njwt_public_key_file = {long:?}\nissuer = \"idp\"\naudience = \"app\"\n"), &[]);
    assert_eq!(output.code, 1, "{}", output.stderr);
    assert!(output.stderr.contains("auth.jwt_public_key_file") && output.stderr.contains("longer than 8192 bits"), "{}", output.stderr);

    for (expiry_year, code, message) in [(2020, 1, "expired"), (2999, 0, "is valid")] {
        let key = rcgen::KeyPair::generate().expect("a key");
        let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).expect("a name");
        (params.not_before, params.not_after) = (rcgen::date_time_ymd(2019, 1, 1), rcgen::date_time_ymd(expiry_year, 1, 1));
        let certificate = params.self_signed(&key).expect("a certificate");
        let (cert, key) = (write_file("cert.pem", &certificate.pem()), write_file("key.pem", &key.serialize_pem()));
        let output = check(&format!("[http]\ntls_cert = {cert:?}\ntls_key = {key:?}\n"), &[]);
        assert_eq!(output.code, code, "{}", output.stderr);
        assert!(output.stderr.contains(message), "{}", output.stderr);
    }
}

#[test]
fn invalid_log_and_trace_settings_are_reported() {
    let (traces, invalid_level) = ("[traces]\notlp_url = \"http://[collector:4318\"\n", [("ENGAGE_LOG", "loud")]);
    let invalid = [
        (traces, &[][..], vec!["traces.otlp_url", "is not an HTTP URL"]),
        ("", &invalid_level, vec!["ENGAGE_LOG = \"loud\" is not a level"]),
        ("[window]\nlength = \"1ms\"\n", &invalid_level, vec!["window.length", "ENGAGE_LOG"]),
    ];
    for (text, environment, parts) in invalid {
        let output = check(text, environment);
        assert_eq!(output.code, 1, "{text}{environment:?}: {}", output.stderr);
        assert!(parts.iter().all(|part| output.stderr.contains(part)), "{parts:?}: {}", output.stderr);
    }
    let good = check("[traces]\notlp_url = \"http://collector:4318\"\n", &[("ENGAGE_LOG", "warn,engage=info")]);
    assert_eq!(good.code, 0, "{}", good.stderr);
}

#[test]
fn invalid_configuration_fails_when_stdout_is_closed() {
    let (_home, path) = config_file("[window]\nlength = \"1ms\"\n");
    let output = run_unread(&["check", "--json", path.to_str().expect("a UTF-8 path")], &[]);
    assert_eq!(output.code, 1, "{}", output.stderr);
}

#[test]
fn all_errors_are_reported_together() {
    let output = check("[window]\nlength = \"1ms\"\n[buffer]\nmax_deliveries = 0\n", &[]);
    let message = format!("{}{}", output.stdout, output.stderr);
    assert!(message.contains("window.length") && message.contains("buffer.max_deliveries"), "{message}");
}

#[test]
fn errors_do_not_print_secrets() {
    let secret = "verysecretverysecretverysecretverysecret";
    let output = check(&format!("[auth]\njwt_secret = \"{secret}\"\n[window]\nlength = \"1ms\"\n"), &[]);
    assert!(!format!("{}{}", output.stdout, output.stderr).contains(secret), "{}", output.stderr);
}

#[test]
fn unknown_environment_variable_is_rejected() {
    let output = run(&["serve"], &[("ENGAGE_WINDOW__LENGHT", "24h")]);
    assert_eq!(output.code, 1, "{}", output.stderr);
    assert!(output.stderr.contains("ENGAGE_WINDOW__LENGHT") || output.stderr.contains("window.lenght"), "{}", output.stderr);
}

#[test]
fn non_loopback_address_requires_secrets() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let data_dir = home.path().join("data");
    let data_dir = data_dir.to_str().expect("a UTF-8 path");
    let open = ("ENGAGE_HTTP__LISTEN", "0.0.0.0:1");
    let keys = ("ENGAGE_AUTH__API_KEYS", "a:0123456789abcdef0123456789abcdef:admin");
    let rejected = run(&["serve"], &[open, ("ENGAGE_NODE__DATA_DIR", data_dir), keys]);
    assert_eq!(rejected.code, 1, "{}", rejected.stderr);
    assert!(rejected.stderr.contains("jwt_secret") || rejected.stderr.contains("JWT_SECRET"), "{}", rejected.stderr);
    let rejected = run(&["serve"], &[open, ("ENGAGE_NODE__DATA_DIR", data_dir), ("ENGAGE_AUTH__JWT_SECRET", SECRET)]);
    assert_eq!(rejected.code, 1, "{}", rejected.stderr);
    assert!(rejected.stderr.to_lowercase().contains("api_keys"), "{}", rejected.stderr);
}

#[test]
fn address_in_use_is_reported() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = taken.local_addr().expect("its address").to_string();
    let home = tempfile::tempdir().expect("a temporary directory");
    let data_dir = home.path().join("data");
    let output = run(&["serve"], &[("ENGAGE_HTTP__LISTEN", &address), ("ENGAGE_NODE__DATA_DIR", data_dir.to_str().expect("a UTF-8 path"))]);
    assert_eq!(output.code, 1, "{}", output.stderr);
    assert!(output.stderr.contains(&address), "{}", output.stderr);
}
