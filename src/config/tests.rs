//! Tests for loading the configuration from files and variables, and for its error messages.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use super::keys::{Keys, variable_of};
use super::ranges::RANGES;
use super::*;

const SHIPPED: &str = include_str!("../../config/engage.toml");
const NONE: [(&str, &str); 0] = [];

/// Loads `text` as a configuration file with the given environment.
fn load(text: &str, environment: &[(&str, &str)]) -> Result<Config, String> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("engage.toml");
    fs::write(&path, text).unwrap();
    let shown = format!("{}", path.display());
    Config::load_from(Some(&path), environment.iter().copied()).map_err(|error| error.to_string().replace(&shown, "engage.toml"))
}

fn error_of(text: &str, environment: &[(&str, &str)]) -> String {
    load(text, environment).expect_err(text)
}

#[track_caller]
fn assert_error_contains(text: &str, environment: &[(&str, &str)], parts: &[&str]) {
    let error = error_of(text, environment);
    for part in parts {
        assert!(error.contains(part), "{text:?} {environment:?} gave\n  {error}\nwhich does not contain\n  {part}");
    }
}

#[test]
fn empty_sources_give_defaults() {
    assert_eq!(Config::load_from(None, NONE).unwrap(), Config::default());
}

#[test]
fn shipped_file_matches_defaults() {
    assert_eq!(load(SHIPPED, &NONE).unwrap(), Config::default());
}

#[test]
fn shipped_file_documents_every_key() {
    let mut found = BTreeSet::new();
    let (mut section, mut has_comment) = ("", false);
    for line in SHIPPED.lines() {
        let bare = line.strip_prefix("# ").unwrap_or(line);
        let key = bare.split_once(" = ").map(|(key, _)| key).filter(|key| key.bytes().all(|b| b.is_ascii_lowercase() || b == b'_'));
        match key {
            _ if line.starts_with('[') => section = line.trim_matches(['[', ']']),
            Some(key) => {
                assert!(has_comment, "{section}.{key} has no comment above it");
                found.insert(format!("{section}.{key}"));
            }
            None => has_comment = line.starts_with('#'),
        }
    }
    assert_eq!(found, Keys::all().names().collect());
}

#[test]
fn ledger_defaults_match() {
    let (config, ledger) = (Config::default(), crate::ledger::model::limits::Settings::default());
    assert_eq!(config.window.length.ms(), ledger.window_length.0);
    assert_eq!(config.window.carry.ms(), ledger.window_carry.0);
    assert_eq!(config.cluster.lease.ms(), ledger.lease.0);
    assert_eq!(config.buffer.max_deliveries, ledger.buffer_deliveries_max);
    assert_eq!(config.buffer.max_bytes.bytes(), ledger.buffer_bytes_max);
    assert_eq!(config.buffer.overflow, ledger.overflow);
    assert_eq!(config.limits.records_per_user, ledger.records_max);
    assert_eq!(config.limits.connections_per_user, ledger.devices_max);
    assert_eq!(config.limits.outcomes_per_shard, ledger.outcomes_max);
    assert_eq!(config.limits.ledger_bytes_per_shard.bytes(), ledger.ledger_bytes_max);
    assert_eq!(config.outcomes.keep.ms(), ledger.outcomes_keep.0);
    assert_eq!(config.outcomes.max_bytes.bytes() / u64::from(config.cluster.shards), ledger.outcomes_bytes_max);
}

#[test]
fn shipped_file_states_in_memory_log_limit() {
    let mib = crate::shard::config::Tuning::in_memory().snapshot_log_bytes >> 20;
    assert!(SHIPPED.contains(&format!("at most {mib}MiB with in-memory storage")), "{mib}");
}

#[test]
fn ranges_cover_every_numeric_key() {
    let values = serde_json::to_value(Config::default()).unwrap();
    for name in Keys::all().names() {
        let value = name.split('.').fold(&values, |value, part| &value[part]);
        let is_measure =
            value.is_number() || value.as_str().is_some_and(|text| text.parse::<Span>().is_ok() || text.parse::<Size>().is_ok());
        assert_eq!(is_measure, RANGES.iter().any(|(ranged, _)| *ranged == name), "{name}");
    }
    Config::default().check().unwrap();
}

#[test]
fn environment_overrides_file_and_defaults() {
    let text = "[http]\nlisten = \"127.0.0.1:1000\"\nrequest_timeout = \"2s\"\n[limits]\nconnections = 7";
    let environment = [("ENGAGE_HTTP__LISTEN", "127.0.0.1:2000"), ("ENGAGE_LIMITS__CONNECTIONS", "9"), ("PATH", "/bin")];
    let config = load(text, &environment).unwrap();
    assert_eq!(config.http.listen.port(), 2000);
    assert_eq!(config.http.request_timeout, Span::from_secs(2));
    assert_eq!(config.limits.connections, 9);
    assert_eq!(config.cluster, Cluster::default());
}

#[test]
fn every_key_can_come_from_the_environment() {
    let values = serde_json::to_value(Config::default()).unwrap();
    for name in Keys::all().names() {
        let value = name.split('.').fold(&values, |value, part| &value[part]);
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        if value.is_null() || value.is_array() {
            continue;
        }
        let variable = variable_of(&name);
        let config = Config::load_from(None, [(variable.as_str(), text.as_str())]).unwrap_or_else(|error| panic!("{variable}: {error}"));
        assert_eq!(config, Config::default(), "{variable}");
    }
}

#[test]
fn lists_and_api_keys_are_comma_separated_in_the_environment() {
    let environment = [
        ("ENGAGE_HTTP__ALLOWED_ORIGINS", "https://a.example.com, http://localhost:3000"),
        ("ENGAGE_AUTH__API_KEYS", "shop:0123456789abcdef:publish,ops:fedcba9876543210:admin"),
        ("ENGAGE_AUTH__JWT_SECRET", "12345678901234567890123456789012"),
    ];
    let config = load("", &environment).unwrap();
    assert_eq!(config.http.allowed_origins, ["https://a.example.com", "http://localhost:3000"]);
    let roles: Vec<_> = config.auth.api_keys.iter().map(|key| (key.name.as_str(), key.role)).collect();
    assert_eq!(roles, [("shop", Role::Publish), ("ops", Role::Admin)]);
    assert_eq!(config.auth.jwt_secret, Some(Secret::new("12345678901234567890123456789012")));
}

#[test]
fn unknown_key_error_has_a_suggestion() {
    assert_error_contains("[http]\nlisen = \"x\"", &NONE, &["http.lisen (engage.toml) is not a known key", "did you mean http.listen?"]);
    assert_error_contains("[cluster]\nlenght = \"1h\"", &NONE, &["cluster.lenght", "window.length"]);
    assert_error_contains("[htp]\nlisten = \"x\"", &NONE, &["[htp] (engage.toml) is not a known section", "did you mean [http]?"]);
    assert_error_contains("data_dir = \"x\"", &NONE, &["data_dir (engage.toml) is not in a section", "node.data_dir"]);
    assert_error_contains(
        "",
        &[("ENGAGE_HTTP__LISTENER", "x")],
        &["ENGAGE_HTTP__LISTENER (environment) is not a known key", "did you mean ENGAGE_HTTP__LISTEN?"],
    );
    assert_error_contains(
        "",
        &[("ENGAGE_HTTP_LISTEN", "x")],
        &["ENGAGE_HTTP_LISTEN (environment)", "two underscores", "ENGAGE_HTTP__LISTEN"],
    );
    assert_error_contains(
        "[auth]\napi_keys = [{ name = \"a\", key = \"0123456789abcdef\", roll = \"read\" }]",
        &NONE,
        &["auth.api_keys", "unknown field roll"],
    );
}

#[test]
fn unknown_keys_are_reported_together() {
    assert_error_contains("[http]\na = 1\n[window]\nb = 2", &[("ENGAGE_NODE__C", "3")], &["http.a", "window.b", "ENGAGE_NODE__C"]);
}

#[test]
fn unrelated_variables_are_ignored() {
    let environment = [
        ("ENGAGE_SERVICE_HOST", "10.0.0.1"),
        ("ENGAGE_PORT_7400_TCP", "x"),
        ("ENGAGE_API_KEY", "k"),
        ("ENGAGE_CONFIG", "f"),
        ("ENGAGE_LOG", "debug"),
    ];
    assert_eq!(load("", &environment).unwrap(), Config::default());
}

#[test]
fn wrong_type_is_not_called_out_of_range() {
    for (text, message) in [
        ("[cluster]\nshards = \"16\"", "cluster.shards (engage.toml) = \"16\" is a string, not a number; hint: remove the quotes"),
        ("[cluster]\nshards = \"many\"", "is not a whole number; hint: a whole number from 1 to 1024"),
        ("[cluster]\nshards = 1.5", "= 1.5 is not a whole number"),
        ("[visitors]\nenabled = \"true\"", "= \"true\" is a string, not a boolean; hint: remove the quotes"),
        ("[visitors]\nenabled = 1", "= 1 is not a boolean"),
        ("[node]\nname = 1", "= 1 is not a string"),
        ("[http]\nrequest_timeout = true", "is not a string with a number and a unit; hint: from 100ms to 1m"),
        ("[http]\nallowed_origins = \"https://a.example\"", "is not a list"),
        ("[http]\nallowed_origins = [1]", "= 1 is not a string"),
    ] {
        assert_error_contains(text, &NONE, &[message]);
    }
}

#[test]
fn value_error_names_key_source_and_range() {
    assert_error_contains(
        "[http]\nrequest_timeout = \"5\"",
        &NONE,
        &["http.request_timeout (engage.toml) = \"5\" is not a duration", "90s"],
    );
    assert_error_contains("[http]\nrequest_timeout = 5", &NONE, &["http.request_timeout (engage.toml) = 5 is not a duration"]);
    assert_error_contains(
        "[http]\nrequest_timeout = \"9h\"",
        &NONE,
        &["http.request_timeout (engage.toml) = \"9h\" is out of range", "from 100ms to 1m"],
    );
    assert_error_contains("[http]\nlisten = \"here\"", &NONE, &["http.listen (engage.toml) = \"here\"", "127.0.0.1:7400"]);
    assert_error_contains("[limits]\nmax_frame = \"64KB\"", &NONE, &["limits.max_frame (engage.toml) = \"64KB\" is not a size", "64KiB"]);
    assert_error_contains(
        "[cluster]\ncommit_delay = \"25s\"",
        &NONE,
        &["cluster.commit_delay (engage.toml) = \"25s\" is out of range", "to 100ms"],
    );
    assert_error_contains("[cluster]\nshards = 0", &NONE, &["cluster.shards (engage.toml) = 0 is out of range", "from 1 to 1024"]);
    assert_error_contains("[cluster]\nshards = 70000", &NONE, &["cluster.shards (engage.toml) = 70000 is out of range", "from 1 to 1024"]);
    assert_error_contains("[cluster]\nshards = -1", &NONE, &["cluster.shards (engage.toml) = -1 is out of range"]);
    assert_error_contains(
        "",
        &[("ENGAGE_CLUSTER__SHARDS", "many")],
        &["cluster.shards (ENGAGE_CLUSTER__SHARDS) = \"many\" is not a whole number"],
    );
    assert_error_contains("", &[("ENGAGE_CLUSTER__SHARDS", "5000")], &["cluster.shards (ENGAGE_CLUSTER__SHARDS) = 5000 is out of range"]);
    assert_error_contains("", &[("ENGAGE_NODE__NAME", "")], &["node.name (ENGAGE_NODE__NAME) is empty"]);
    assert_error_contains("[node]\nstorage = \"tape\"", &NONE, &["node.storage (engage.toml) = \"tape\" is not one of disk, memory"]);
    assert_error_contains("[http]\naccess_log = true", &NONE, &["http.access_log (engage.toml) = true is not one of off, errors, all"]);
    assert_error_contains("[buffer]\noverflow = \"x\"", &NONE, &["buffer.overflow", "reject, drop_oldest"]);
    assert_error_contains("[node]\nname = \"a b\"", &NONE, &["node.name (engage.toml) = \"a b\" is not a valid name"]);
    assert_error_contains("[http]\nallowed_origins = [\"*\"]", &NONE, &["http.allowed_origins (engage.toml) contains \"*\""]);
    assert_error_contains("[http]\nallowed_origins = [\"https://a.b/c\"]", &NONE, &["which is not an origin"]);
    assert_error_contains(
        "[http]\ntrusted_proxies = [\"10.0.0.0/99\"]",
        &NONE,
        &["http.trusted_proxies", "\"10.0.0.0/99\"", "not a network", "10.0.0.0/8"],
    );
    assert_error_contains(
        "",
        &[("ENGAGE_HTTP__TRUSTED_PROXIES", "10.0.0.1,proxy")],
        &["http.trusted_proxies", "\"proxy\"", "not a network"],
    );
    assert_error_contains(
        "[http]\naccess_log = \"yes\"",
        &NONE,
        &["http.access_log (engage.toml) = \"yes\" is not one of off, errors, all"],
    );
    assert_error_contains("[cluster]\nadvertise = \"n1\"", &NONE, &["cluster.advertise (engage.toml) = \"n1\" is not host:port"]);
    assert_error_contains(
        "[cluster]\nadvertise = \"0.0.0.0:7401\"",
        &NONE,
        &["cluster.advertise (engage.toml)", "other nodes reach this node"],
    );
    assert_error_contains("[views]\nlink_schemes = [\"acme://\"]", &NONE, &["views.link_schemes (engage.toml)", "omit \"://\""]);
    assert_error_contains("", &[("ENGAGE_VIEWS__LINK_SCHEMES", "acme,javascript")], &["\"javascript\", which is never allowed"]);
    assert_error_contains("", &[("ENGAGE_VIEWS__LINK_SCHEMES", &["a"; 17].join(","))], &["has 17 entries, but the limit is 16"]);
    assert_error_contains("[log]\nlevel = \"loud=very\"", &NONE, &["log.level (engage.toml)", "debug"]);
    assert_error_contains("[log]\nlevel = \"loud\"", &NONE, &["log.level (engage.toml) = \"loud\" is not a level", "debug"]);
    assert_error_contains(
        "[http]\ntls_cert = \"/nowhere.pem\"\ntls_key = \"/nowhere.key\"",
        &NONE,
        &["http.tls_cert", "/nowhere.pem", "http.tls_key"],
    );
    assert_error_contains(
        "[auth]\njwks_file = \"/nowhere.json\"",
        &NONE,
        &["auth.jwks_file (engage.toml) = \"/nowhere.json\" cannot be read"],
    );
}

#[test]
fn problems_are_reported_together() {
    assert_error_contains(
        "[cluster]\nshards = 0\n[buffer]\nmax_bytes = \"1KiB\"\n[window]\nlength = \"0s\"",
        &NONE,
        &["cluster.shards", "buffer.max_bytes", "window.length"],
    );
    assert_error_contains(
        "[http]\nlisten = 7400\nworkers = \"x\"\n[buffer]\noverflow = \"x\"\nmax_bytes = 12\n[window]\nlength = \"24\"",
        &[("ENGAGE_NODE__STORAGE", "tape")],
        &[
            "http.listen (engage.toml) = 7400 is not valid",
            "http.workers",
            "buffer.overflow",
            "buffer.max_bytes (engage.toml) = 12",
            "window.length",
            "node.storage (ENGAGE_NODE__STORAGE)",
        ],
    );
}

#[test]
fn conflicting_values_are_rejected() {
    assert_error_contains(
        "[cluster]\nheartbeat = \"300ms\"",
        &NONE,
        &["twice cluster.heartbeat = 600ms must be shorter", "election_timeout_min"],
    );
    assert_error_contains(
        "[cluster]\nelection_timeout_min = \"750ms\"",
        &NONE,
        &["cluster.election_timeout_min", "cluster.election_timeout_max"],
    );
    assert_error_contains("[cluster]\nelection_timeout_max = \"20s\"", &NONE, &["cluster.lease", "http.request_timeout"]);
    assert_error_contains("[limits]\nrecords_per_user = 100", &NONE, &["limits.records_per_user", "buffer.max_deliveries = 256"]);
    assert_error_contains(
        "[buffer]\nmax_bytes = \"1MiB\"",
        &NONE,
        &["limits.outbox_bytes", "at least 2176 KiB", "buffer.max_bytes = 1MiB"],
    );
    assert_error_contains("[limits]\nmax_bulk_body = \"32KiB\"", &NONE, &["limits.max_bulk_body", "limits.max_body"]);
    assert_error_contains("[cluster]\nlisten = \"127.0.0.1:7400\"", &NONE, &["cluster.listen", "http.listen"]);
    assert_error_contains("[http]\ntls_cert = \"/dev/null\"", &NONE, &["http.tls_key is missing", "http.tls_cert is set"]);
    assert_error_contains(
        "[auth]\njwt_secret = \"12345678901234567890123456789012\"\njwks_file = \"/dev/null\"",
        &NONE,
        &["auth.jwks_file", "auth.jwt_secret"],
    );
}

#[test]
fn wildcard_listen_requires_advertise() {
    let secret = [("ENGAGE_CLUSTER__SECRET", "0123456789abcdef0123456789abcdef")];
    assert_error_contains(
        "[cluster]\nlisten = \"0.0.0.0:7401\"",
        &secret,
        &["cluster.advertise is missing", "cluster.listen = 0.0.0.0:7401"],
    );
    let config = load("[cluster]\nlisten = \"0.0.0.0:7401\"\nadvertise = \"n1.example.com:7401\"", &secret).unwrap();
    assert_eq!((config.cluster_address(7401), config.http_address(7400)), ("n1.example.com:7401".to_owned(), "127.0.0.1:7400".to_owned()));
    let mut everywhere = config;
    everywhere.http.listen = "0.0.0.0:7400".parse().unwrap();
    assert_eq!(everywhere.http_address(7400), "n1.example.com:7400");
    assert_eq!(Config::default().cluster_address(7401), "127.0.0.1:7401");
}

#[test]
fn tls_file_of_wrong_kind_is_reported() {
    let dir = tempfile::tempdir().unwrap();
    let (cert, key) = (dir.path().join("cert.pem"), dir.path().join("key.pem"));
    fs::write(&cert, "-----BEGIN CERTIFICATE-----\nMII=\n-----END CERTIFICATE-----\n").unwrap();
    fs::write(&key, "-----BEGIN EC PRIVATE KEY-----\nMII=\n-----END EC PRIVATE KEY-----\n").unwrap();
    let text = |cert: &PathBuf, key: &PathBuf| format!("[cluster]\ntls_cert = {cert:?}\ntls_key = {key:?}\ntls_ca = {cert:?}");
    load(&text(&cert, &key), &NONE).unwrap();
    assert_error_contains(
        &text(&key, &cert),
        &NONE,
        &["cluster.tls_cert", "contains no certificate", "cluster.tls_key", "contains no private key", "cluster.tls_ca"],
    );
    assert_error_contains("[cluster]\ntls_ca = \"/dev/null\"", &NONE, &["cluster.tls_cert is missing", "cluster.tls_key is missing"]);
}

#[test]
fn risky_settings_produce_advice() {
    assert_eq!(Config::default().advice(), Vec::<String>::new());
    let config = load("[cluster]\nreplication = 4\nlease = \"2s\"\nelection_timeout_max = \"1500ms\"", &NONE).unwrap();
    let advice = config.advice().join("\n");
    for part in
        ["cluster.replication = 4 tolerates no more node failures than 3", "cluster.lease = 2s is shorter than a failover may take (3s)"]
    {
        assert!(advice.contains(part), "{advice}");
    }
    let mut reachable = Config::default();
    reachable.http.listen = "10.0.0.1:7400".parse().unwrap();
    reachable.cluster.listen = "10.0.0.1:7401".parse().unwrap();
    assert!(matches!(&reachable.advice()[..], [advice] if advice.starts_with("http.listen")), "{:?}", reachable.advice());
}

#[test]
fn public_keys_require_an_issuer_and_an_audience() {
    for keys in ["jwks_url = \"https://idp.example/keys\"", "jwks_file = \"/dev/null\"", "jwt_public_key_file = \"/dev/null\""] {
        assert_error_contains(&format!("[auth]\n{keys}"), &NONE, &["auth.issuer is missing", "auth.audience is missing", "\"none\""]);
    }
    let text = |claims: &str| format!("[auth]\njwks_url = \"https://idp.example/keys\"\n{claims}");
    assert_error_contains(&text("issuer = \"https://idp.example\""), &NONE, &["auth.audience is missing"]);
    assert_error_contains(&text("audience = \"app\""), &NONE, &["auth.issuer is missing"]);
    let config = load(&text("issuer = \"https://idp.example\"\naudience = \"none\""), &NONE).unwrap();
    assert_eq!(config.advice().concat(), "");
}

#[test]
fn advertise_that_misses_the_listener_produces_advice() {
    let advice = |advertise: &str| load("", &[("ENGAGE_CLUSTER__ADVERTISE", advertise)]).unwrap().advice().concat();
    assert!(advice("n1.example.com:7401").contains("accepts only local connections"));
    assert!(advice("localhost:7400").contains("has the port of http.listen"));
    assert_eq!(advice("127.0.0.1:17401"), "");
}

#[test]
fn secret_whitespace_is_kept_with_advice() {
    let (plain, ended) = ("0123456789abcdef0123456789abcdef", "0123456789abcdef0123456789abcdef\n");
    let of = |secret: &str| load("", &[("ENGAGE_AUTH__JWT_SECRET", secret), ("ENGAGE_CLUSTER__SECRET", secret)]).unwrap();
    assert_eq!(of(plain).advice(), Vec::<String>::new());
    let config = of(ended);
    assert_eq!(config.auth.jwt_secret, Some(ended.into()));
    let advice = config.advice();
    let [token, cluster] = &advice[..] else { panic!("{advice:?}") };
    assert!(token.starts_with("auth.jwt_secret begins or ends with whitespace") && cluster.starts_with("cluster.secret"), "{advice:?}");
    assert!(!advice.concat().contains(plain), "{advice:?}");
}

#[test]
fn example_nodes_set_only_name_data_and_addresses() {
    let shipped = [
        (include_str!("../../config/node1.toml"), ("n1", 7400)),
        (include_str!("../../config/node2.toml"), ("n2", 7410)),
        (include_str!("../../config/node3.toml"), ("n3", 7420)),
    ];
    for (text, (name, port)) in shipped {
        let config = load(text, &NONE).unwrap();
        assert_eq!((config.node.name.as_str(), config.node.data_dir.clone()), (name, PathBuf::from("data").join(name)));
        assert_eq!((config.http.listen.port(), config.cluster.listen.port()), (port, port + 1));
        let mut expected = Config::default();
        expected.node.name = name.to_owned();
        expected.node.data_dir.clone_from(&config.node.data_dir);
        expected.http.listen.set_port(port);
        expected.cluster.listen.set_port(port + 1);
        assert_eq!(config, expected);
    }
}

#[test]
fn weak_secrets_are_rejected_and_redacted() {
    let cases = [
        ("[auth]\njwt_secret = \"planted\"", "auth.jwt_secret (engage.toml) has 7 bytes; hint: 32"),
        ("[auth]\njwt_secret = \"planted-change-me-change-me-change-me\"", "is an example from the documentation"),
        ("[auth]\njwt_secret = [\"planted\"]", "auth.jwt_secret (engage.toml) has the wrong type"),
        ("[cluster]\nsecret = \"planted\"", "cluster.secret (engage.toml) has 7 bytes"),
        (
            "[auth]\napi_keys = [{ name = \"a\", key = \"planted\", role = \"read\" }]",
            "auth.api_keys[0] (engage.toml) has 7 bytes; hint: 16",
        ),
        ("[auth]\napi_keys = [{ name = \"a\", key = \"planted planted planted\", role = \"read\" }]", "not valid in an HTTP header"),
        ("[auth]\napi_keys = [{ name = \"a\", key = \"planted\", role = \"planted\" }]", "not one of publish, read, admin"),
        ("[auth]\napi_keys = \"planted\"", "auth.api_keys"),
    ];
    for (text, part) in cases {
        let error = error_of(text, &NONE);
        assert!(error.contains(part), "{error}");
        assert!(!error.contains("planted"), "{error}");
    }
    let error = error_of("", &[("ENGAGE_AUTH__API_KEYS", "a:planted-planted:root")]);
    assert!(
        error.contains("auth.api_keys (ENGAGE_AUTH__API_KEYS)") && error.contains("publish, read, admin") && !error.contains("planted"),
        "{error}"
    );
}

#[test]
fn oidc_settings_are_merged_validated_and_redacted() {
    let text = "[auth.oidc]\nissuer = \"https://idp.test\"\nclient_id = \"engage\"\nroles.admin = [\"ops\"]";
    let config = load(text, &[("ENGAGE_AUTH__OIDC__CLIENT_SECRET", "planted"), ("ENGAGE_AUTH__OIDC__ROLES__READ", "a,b")]).unwrap();
    assert_eq!((config.auth.oidc.roles.admin.len(), config.auth.oidc.roles.read.len()), (1, 2));
    assert!(!format!("{config:?}").contains("planted"));
    for (line, part) in [
        ("client_secret = \"planted\"", "auth.oidc.roles is missing"),
        ("client_secret = [\"planted\"]", "auth.oidc.client_secret (engage.toml) has the wrong type"),
        ("client_secert = \"planted\"", "did you mean auth.oidc.client_secret?"),
        ("issuer = \"http://idp.test\"", "HTTP is allowed only on loopback"),
        ("roles = [\"ops\"]", "is a section"),
        ("roles.read = [\"*@idp.test\"]", "a whole email address"),
    ] {
        let error = error_of(&format!("[auth.oidc]\n{line}"), &NONE);
        assert!(error.contains(part) && !error.contains("planted"), "{error}");
    }
}

#[test]
fn duplicate_api_keys_are_rejected() {
    let twice = |second: &str| format!("a:0123456789abcdef:read,{second}:publish");
    assert_error_contains(
        "",
        &[("ENGAGE_AUTH__API_KEYS", &twice("a:fedcba9876543210"))],
        &["auth.api_keys[1]", "has the same name as another key: a"],
    );
    let hashed = "b:sha256:9F9f5111f7b27a781f1f1ddde5ebc2dd2b796bfc7365c9c28b548e564176929f";
    for same in ["b:0123456789abcdef", hashed] {
        assert_error_contains("", &[("ENGAGE_AUTH__API_KEYS", &twice(same))], &["auth.api_keys[1]", "has the same key as another entry"]);
    }
}

#[test]
fn public_listen_requires_secrets() {
    let public = "[http]\nlisten = \"0.0.0.0:7400\"";
    assert_error_contains(
        public,
        &NONE,
        &["auth.jwt_secret is missing", "ENGAGE_AUTH__JWT_SECRET", "auth.api_keys is missing", "http.listen = 0.0.0.0:7400"],
    );
    assert_error_contains("[cluster]\nlisten = \"[::]:7401\"", &NONE, &["cluster.secret is missing", "ENGAGE_CLUSTER__SECRET"]);
    let secret = "0123456789abcdef0123456789abcdef";
    let environment = [("ENGAGE_AUTH__JWT_SECRET", secret), ("ENGAGE_AUTH__API_KEYS", "shop:0123456789abcdef:admin")];
    load(public, &environment).unwrap();
    load("[http]\nlisten = \"[::1]:7400\"", &NONE).unwrap();
}

#[test]
fn missing_or_invalid_file_is_reported() {
    let missing = Config::load_from(Some(&PathBuf::from("/nowhere/engage.toml")), NONE).unwrap_err().to_string();
    assert!(missing.contains("configuration file /nowhere/engage.toml cannot be read"), "{missing}");
    assert_error_contains("[http\nlisten", &NONE, &["configuration file engage.toml is not valid TOML", "line 1"]);
}

#[test]
fn syntax_error_gives_line_but_not_contents() {
    let cases = [
        ("[auth]\njwt_secret = \"planted-planted-planted\n", "line 2, column "),
        ("[auth]\njwt_secret = \"planted-planted-planted", "line 2, column "),
        ("[auth]\n\njwt_secret = planted-planted\n[http]\n", "line 3, column "),
        ("[auth]\njwt_secret = \"planted-one\"\njwt_secret = \"planted-two\"\n", "line 3, column 1: duplicate key"),
    ];
    for (text, part) in cases {
        let error = error_of(text, &NONE);
        assert!(error.contains("is not valid TOML: line ") && error.contains(part), "{error}");
        assert!(!error.contains("planted") && !error.contains('\n'), "{error}");
    }
}

#[test]
fn empty_issuer_or_audience_is_unset() {
    let config = load("[auth]\nissuer = \"\"\naudience = [\"\", \"app\"]", &NONE).unwrap();
    assert_eq!((config.auth.issuer, config.auth.audience), (Vec::new(), vec!["app".to_owned()]));
}

#[test]
fn outcome_limit_above_memory_cap_produces_advice() {
    let advice =
        |outcomes: &str| load(&format!("[node]\nstorage = \"memory\"\n[outcomes]\n{outcomes}"), &NONE).unwrap().advice().join("\n");
    assert!(advice("max_bytes = \"2GiB\"").contains("outcomes.max_bytes = 2GiB exceeds the in-memory limit of 128MiB"));
    assert_eq!((advice(""), advice("max_bytes = \"64MiB\"")), (String::new(), String::new()));
    assert!(SHIPPED.contains(&format!("in memory, up to {}", Outcomes::IN_MEMORY_MAX)));
}

#[test]
fn response_limit_depends_on_storage() {
    let limit = |storage: &str, responses: &str| {
        load(&format!("[responses]\n{responses}"), &[("ENGAGE_NODE__STORAGE", storage)]).unwrap().responses_max_bytes()
    };
    assert_eq!((limit("disk", ""), limit("memory", "")), (4 << 30, 256 << 20));
    let (small, small_in_memory) = ("max_bytes = \"1KiB\"", "max_bytes_in_memory = \"1KiB\"");
    assert_eq!((limit("disk", small), limit("memory", small)), (1 << 10, 1 << 10));
    assert_eq!((limit("disk", small_in_memory), limit("memory", small_in_memory)), (4 << 30, 1 << 10));
}

#[test]
fn response_limit_above_memory_limit_produces_advice() {
    let advice = |storage: &str, max_bytes: &str| {
        load("", &[("ENGAGE_NODE__STORAGE", storage), ("ENGAGE_RESPONSES__MAX_BYTES", max_bytes)]).unwrap().advice().join("\n")
    };
    assert!(advice("memory", "1GiB").contains("responses.max_bytes = 1GiB exceeds responses.max_bytes_in_memory = 256MiB"));
    assert_eq!([advice("memory", "4GiB"), advice("memory", "256MiB"), advice("disk", "1GiB")], ["", "", ""]);
}

#[test]
fn response_and_privacy_ranges_are_enforced() {
    for key in ["max_bytes", "max_bytes_in_memory"] {
        assert_error_contains(&format!("[responses]\n{key} = \"1023B\""), &NONE, &[&format!("responses.{key} (engage.toml)"), "from 1KiB"]);
    }
    for outside in ["9999ms", "31d"] {
        assert_error_contains("", &[("ENGAGE_PRIVACY__ERASE_WITHIN", outside)], &["privacy.erase_within", "from 10s to 30d"]);
    }
    for inside in ["10s", "30d"] {
        let config = load("", &[("ENGAGE_PRIVACY__ERASE_WITHIN", inside)]).unwrap();
        assert_eq!(config.privacy.erase_within.to_string(), inside);
    }
}
