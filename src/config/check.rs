//! Validates a whole configuration: ranges, relations between values, referenced files and secret strength. Collects
//! every problem so that the operator can fix them in one pass.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;

use super::address::{advertise_problem, is_base_url, is_web_address};
use super::error::{ConfigError, Problem};
use super::keys::variable_of;
use super::ranges::RANGES;
use super::secret::{Secret, shown_address};
use super::units::Span;
use super::{Auth, Cluster, Config, relations};
use crate::protocol::links;
use crate::protocol::origin::Origin;
use crate::protocol::token::NO_CLAIM;

/// The token secret signs for every user, so it must be at least as long as the HS256 hash.
const JWT_SECRET_MIN_BYTES: usize = 32;
const CLUSTER_SECRET_MIN_BYTES: usize = 32;
const API_KEY_MIN_BYTES: usize = 16;
const SECRET_MAX_BYTES: usize = 4_096;

/// Words that mark placeholder secrets in the documentation. Such values are public.
const EXAMPLE_WORDS: [&str; 5] = ["example", "change-me", "changeme", "make one", "openssl rand"];

/// Claims that have another meaning, and therefore cannot hold the tags.
const RESERVED_CLAIMS: [&str; 8] = ["sub", "exp", "nbf", "iat", "iss", "aud", "jti", "device"];

const SHUTDOWN_GRACE_MAX: Span = Span::from_secs(600);

pub(super) fn check(config: &Config) -> Result<(), ConfigError> {
    let mut problems = Vec::new();
    check_ranges(config, &mut problems);
    check_strings(config, &mut problems);
    relations::check(config, &mut problems);
    check_files(config, &mut problems);
    secrets(config, &mut problems);
    check_required_secrets(config, &mut problems);
    check_provider_claims(&config.auth, &mut problems);
    config.auth.oidc.check(&mut problems);
    if problems.is_empty() { Ok(()) } else { Err(ConfigError::Invalid(problems)) }
}

fn check_ranges(config: &Config, problems: &mut Vec<Problem>) {
    let values = serde_json::to_value(config).expect("a configuration is representable as JSON");
    for (key, range) in RANGES {
        let value = values.pointer(&format!("/{}", key.replace('.', "/"))).unwrap_or(&serde_json::Value::Null);
        if !range.holds(value) {
            problems.push(Problem::of(key, format!("= {value} is out of range; hint: {range}")));
        }
    }
    if let Some(grace) = config.http.shutdown_grace.filter(|grace| *grace > SHUTDOWN_GRACE_MAX) {
        problems.push(Problem::of("http.shutdown_grace", format!("= {grace} is out of range; hint: up to {SHUTDOWN_GRACE_MAX}")));
    }
}

fn check_strings(config: &Config, problems: &mut Vec<Problem>) {
    if !is_name(&config.node.name) {
        problems.push(Problem::of(
            "node.name",
            format!("= {:?} is not a valid name; hint: 1 to 64 letters, digits, dots, hyphens or underscores", config.node.name),
        ));
    }
    if let Some(zone) = config.node.zone().filter(|zone| !is_name(zone)) {
        let message = format!("= {zone:?} is not a valid name; hint: 1 to 64 letters, digits, dots, hyphens or underscores");
        problems.push(Problem::of("node.zone", message));
    }
    if config.node.data_dir.as_os_str().is_empty() {
        problems.push(Problem::of("node.data_dir", "= \"\" is not a directory"));
    }
    for origin in &config.http.allowed_origins {
        if Origin::parse(origin).is_none() {
            problems.push(Problem::of("http.allowed_origins", format!("contains {origin:?}, which is not an origin; hint: use the scheme and host as a browser sends them, like https://app.example.com or capacitor://localhost, without a path or wildcard; use file:// for pages whose origin is null")));
        }
    }
    problems.extend(links::problem_with_schemes(&config.views.link_schemes).map(|problem| Problem::of("views.link_schemes", problem)));
    if let Some(advertise) = &config.cluster.advertise
        && let Some(problem) = advertise_problem(advertise)
    {
        problems.push(Problem::of("cluster.advertise", format!("= {advertise:?} {problem}")));
    }
    let claim = config.auth.tags_claim.as_str();
    if claim.is_empty() || claim.trim() != claim || RESERVED_CLAIMS.contains(&claim) {
        let message = format!("= {claim:?} cannot hold tags; hint: name a custom claim, like tags or https://example.com/tags");
        problems.push(Problem::of("auth.tags_claim", message));
    }
    if let Some(Err(reason)) = config.webhooks.proxy.as_ref().map(super::ProxyUrl::parse) {
        problems.push(Problem::of("webhooks.proxy", reason));
    }
    if let Some(url) = config.traces.otlp_url.as_ref().filter(|url| !is_web_address(url)) {
        problems.push(Problem::of(
            "traces.otlp_url",
            format!("= {:?} is not an HTTP URL; hint: use an OTLP/HTTP endpoint, like http://collector:4318", shown_address(url)),
        ));
    }
    if let Some(url) = config.http.manual_url.as_ref().filter(|url| !is_web_address(url)) {
        let message = format!("= {:?} is not an HTTP URL; hint: use one like https://docs.example.com/engage/", shown_address(url));
        problems.push(Problem::of("http.manual_url", message));
    }
    if let Some(url) = config.http.public_url.as_ref().filter(|url| !is_base_url(url)) {
        let hint = "hint: use one like https://example.com/engage, without credentials, a query or a fragment";
        problems.push(Problem::of("http.public_url", format!("= {:?} is not an HTTP base URL; {hint}", shown_address(url))));
    }
    problems.extend(config.backup.problem());
    if let Err(reason) = crate::telemetry::check_filter(&config.log.level) {
        problems.push(Problem::of(
            "log.level",
            format!("= {:?} is not a level: {reason}; hint: error, warn, info, debug or trace", config.log.level),
        ));
    }
}

fn is_name(name: &str) -> bool {
    (1..=64).contains(&name.len()) && name.bytes().all(|b| b.is_ascii_alphanumeric() || b".-_".contains(&b))
}

fn check_files(config: &Config, problems: &mut Vec<Problem>) {
    let Config { http, cluster, auth, .. } = config;
    let named = [
        ("http.tls_cert", &http.tls_cert),
        ("http.tls_key", &http.tls_key),
        ("cluster.tls_cert", &cluster.tls_cert),
        ("cluster.tls_key", &cluster.tls_key),
        ("cluster.tls_ca", &cluster.tls_ca),
        ("auth.jwt_public_key_file", &auth.jwt_public_key_file),
        ("auth.jwks_file", &auth.jwks_file),
    ];
    for (key, path) in named {
        if let Some(error) = path.as_deref().and_then(read_error) {
            problems.push(Problem::of(key, format!("= {:?} cannot be read: {error}", path.as_deref().unwrap_or(Path::new("")))));
        }
    }
    let certificates = [("http.tls_cert", &http.tls_cert), ("cluster.tls_cert", &cluster.tls_cert), ("cluster.tls_ca", &cluster.tls_ca)];
    for (key, path) in certificates {
        check_pem(key, path.as_deref(), "CERTIFICATE", "certificate", problems);
    }
    for (key, path) in [("http.tls_key", &http.tls_key), ("cluster.tls_key", &cluster.tls_key)] {
        check_pem(key, path.as_deref(), "PRIVATE KEY", "private key", problems);
    }
    check_all_or_none(problems, &[("http.tls_cert", http.tls_cert.is_some()), ("http.tls_key", http.tls_key.is_some())]);
    let cluster_tls = [
        ("cluster.tls_cert", cluster.tls_cert.is_some()),
        ("cluster.tls_key", cluster.tls_key.is_some()),
        ("cluster.tls_ca", cluster.tls_ca.is_some()),
    ];
    check_all_or_none(problems, &cluster_tls);
}

fn read_error(path: &Path) -> Option<std::io::Error> {
    match std::fs::metadata(path).and_then(|metadata| std::fs::File::open(path).map(|_| metadata)) {
        Ok(metadata) if metadata.is_dir() => Some(std::io::ErrorKind::IsADirectory.into()),
        Ok(_) => None,
        Err(error) => Some(error),
    }
}

/// Catches a path that points at the wrong kind of file. The contents are fully validated at startup.
fn check_pem(key: &str, path: Option<&Path>, label: &str, what: &str, problems: &mut Vec<Problem>) {
    let Some((path, bytes)) = path.and_then(|path| std::fs::read(path).ok().map(|bytes| (path, bytes))) else { return };
    let text = String::from_utf8_lossy(&bytes);
    let is_begin_line = |line: &str| line.starts_with("-----BEGIN ") && line.trim_end().ends_with(&format!("{label}-----"));
    if !text.lines().any(is_begin_line) {
        problems.push(Problem::of(
            key,
            format!("= {path:?} contains no {what}; hint: expected a PEM file with a -----BEGIN {label}----- line"),
        ));
    }
}

/// Checks that either all or none of the keys are set.
fn check_all_or_none(problems: &mut Vec<Problem>, keys: &[(&str, bool)]) {
    let Some((set, _)) = keys.iter().find(|(_, is_set)| *is_set) else { return };
    for (key, _) in keys.iter().filter(|(_, is_set)| !is_set) {
        problems.push(Problem::of(key, format!("is missing: {set} is set; hint: set both or neither")));
    }
}

fn secrets(config: &Config, problems: &mut Vec<Problem>) {
    let Config { auth, cluster, .. } = config;
    let token_key_settings = [
        (auth.token_secrets_key(), auth.jwt_secret.is_some()),
        ("auth.jwt_public_key_file", auth.jwt_public_key_file.is_some()),
        ("auth.jwks_file", auth.jwks_file.is_some()),
        ("auth.jwks_url", auth.jwks_url.is_some()),
    ];
    let set: Vec<&str> = token_key_settings.iter().filter(|(_, is_set)| *is_set).map(|(key, _)| *key).collect();
    if set.len() > 1 {
        problems.push(Problem::of(set[1], format!("conflicts with {}; hint: configure only one way to verify tokens", set[0])));
    }
    token_secrets(auth, problems);
    if let Some(url) = auth.jwks_url.as_ref().filter(|url| !is_web_address(url)) {
        let message = format!("= {:?} is not an HTTP URL; hint: https://…/.well-known/jwks.json", shown_address(url));
        problems.push(Problem::of("auth.jwks_url", message));
    }
    // Errors in reading the file were reported when it was loaded.
    cluster_secrets(cluster, &cluster.secrets().unwrap_or_default(), problems);
    api_keys(auth, problems);
}

/// Requires an issuer and an audience with public keys, because a provider signs the tokens of many apps with them.
fn check_provider_claims(auth: &Auth, problems: &mut Vec<Problem>) {
    if !auth.has_provider() {
        return;
    }
    for (key, claim, accepted) in [("auth.issuer", "iss", &auth.issuer), ("auth.audience", "aud", &auth.audience)] {
        if accepted.is_empty() {
            let cause = "the same public keys can verify the tokens of other apps";
            let hint = format!("set it to the {claim} claim of your app's tokens, or to {NO_CLAIM:?} if they have no {claim}");
            problems.push(Problem::of(key, format!("is missing: {cause}; hint: {hint}")));
        }
    }
}

/// Validates the token secrets. An unreadable file is reported when it is loaded.
pub(super) fn token_secrets(auth: &Auth, problems: &mut Vec<Problem>) {
    for secret in auth.token_secrets().unwrap_or_default() {
        check_strength(auth.token_secrets_key(), &secret, JWT_SECRET_MIN_BYTES, problems);
    }
}

/// Validates the API keys.
pub(super) fn api_keys(auth: &Auth, problems: &mut Vec<Problem>) {
    let (mut roles, mut keys) = (BTreeMap::new(), BTreeSet::new());
    let inline_count = auth.api_keys.len() - auth.key_lines.len();
    for (index, key) in auth.api_keys.iter().enumerate() {
        let line = index.checked_sub(inline_count).map(|index| auth.key_lines[index]);
        let source = line.map_or_else(|| format!("auth.api_keys[{index}]"), |_| "auth.api_keys_file".to_owned());
        let known_count = problems.len();
        if !is_name(&key.name) {
            problems.push(Problem::of(&source, "has a name that is not 1 to 64 letters, digits, dots, hyphens or underscores"));
        } else if *roles.entry(&key.name).or_insert(key.role) != key.role {
            // Keys with the same name and role are allowed, so that a caller can rotate its key.
            let message = format!("has the same name as another key: {}; hint: keys that share a name must have the same role", key.name);
            problems.push(Problem::of(&source, message));
        }
        // Compare digests, so that a key and its hash count as duplicates.
        if key.own_digest().is_some_and(|digest| !keys.insert(digest)) {
            problems.push(Problem::of(&source, format!("({}) has the same key as another entry", key.name)));
        }
        if !key.key.expose().bytes().all(|b| b.is_ascii_graphic()) {
            problems.push(Problem::of(
                &source,
                format!("({}) has a key that is not valid in an HTTP header; hint: use printable ASCII without spaces", key.name),
            ));
        }
        if key.is_hashed() && key.digest().is_none() {
            problems.push(Problem::of(
                &source,
                format!(
                    "({}) has no valid SHA-256 hash after sha256:; hint: printf %s \"$KEY\" | sha256sum prints the 64 hex digits",
                    key.name
                ),
            ));
        }
        check_strength(&source, &key.key, API_KEY_MIN_BYTES, problems);
        if let (Some(line), Some(path)) = (line, &auth.api_keys_file) {
            for problem in &mut problems[known_count..] {
                problem.message = format!("= {path:?} line {line} {}", problem.message);
            }
        }
    }
}

/// Validates the cluster secrets.
pub(super) fn cluster_secrets(cluster: &Cluster, secrets: &[Secret], problems: &mut Vec<Problem>) {
    let key = if cluster.secret_file.is_some() { "cluster.secret_file" } else { "cluster.secret" };
    for secret in secrets {
        check_strength(key, secret, CLUSTER_SECRET_MIN_BYTES, problems);
    }
}

pub(super) fn is_placeholder(secret: &Secret) -> bool {
    let text = secret.expose().to_lowercase();
    EXAMPLE_WORDS.iter().any(|word| text.contains(word))
}

fn check_strength(key: &str, secret: &Secret, min_bytes: usize, problems: &mut Vec<Problem>) {
    if is_placeholder(secret) {
        problems.push(Problem::of(
            key,
            "is an example from the documentation and is not secret; hint: generate one with: openssl rand -base64 32",
        ));
    } else if !(min_bytes..=SECRET_MAX_BYTES).contains(&secret.len_bytes()) {
        let message = format!(
            "has {} bytes; hint: {min_bytes} to {SECRET_MAX_BYTES} are required; generate one with: openssl rand -base64 32",
            secret.len_bytes()
        );
        problems.push(Problem::of(key, message));
    }
}

/// Requires configured secrets on a node that listens beyond loopback. A loopback-only node generates its own.
fn check_required_secrets(config: &Config, problems: &mut Vec<Problem>) {
    let Config { auth, cluster, http, .. } = config;
    if !http.listen.ip().is_loopback() {
        if !auth.has_token_key() {
            require(
                "auth.jwt_secret",
                "http.listen",
                http.listen,
                " (or auth.jwt_public_key_file, or auth.jwks_file, or auth.jwks_url)",
                problems,
            );
        }
        if auth.api_keys.is_empty() {
            require("auth.api_keys", "http.listen", http.listen, "", problems);
        }
    }
    if !cluster.listen.ip().is_loopback() && cluster.secret.is_none() {
        require("cluster.secret", "cluster.listen", cluster.listen, "", problems);
    }
}

fn require(key: &str, listen_key: &str, listen: SocketAddr, or: &str, problems: &mut Vec<Problem>) {
    let hint = format!("hint: set {}, or listen on 127.0.0.1 to have the node generate it", variable_of(key));
    problems.push(Problem::of(key, format!("is missing{or}: {listen_key} = {listen} is reachable from other machines; {hint}")));
}
