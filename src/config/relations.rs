//! Checks relations between configuration values and produces warnings. `check` and `ranges` validate single values.

use super::error::Problem;
use super::{Config, Outcomes, Responses, Secret, Span, Storage, address};
use crate::ledger::model::engagement::DATA_MAX_BYTES;
use crate::protocol::origin::Origin;

/// Collects all conflicts between values.
pub(super) fn check(config: &Config, problems: &mut Vec<Problem>) {
    check_timeouts(config, problems);
    check_limits(config, problems);
    check_addresses(config, problems);
}

/// Checks that the heartbeat is shorter than the election timeout, and that shorter than the lease and request timeout.
fn check_timeouts(config: &Config, problems: &mut Vec<Problem>) {
    let cluster = &config.cluster;
    let mut shorter = |key: &str, span: Span, than: &str, other: Span| {
        if span >= other {
            problems.push(Problem::of(key, format!("= {span} must be shorter than {than} = {other}")));
        }
    };
    // A single late heartbeat must not trigger an election.
    shorter(
        "twice cluster.heartbeat",
        Span::from_ms(2 * cluster.heartbeat.ms()),
        "cluster.election_timeout_min",
        cluster.election_timeout_min,
    );
    shorter("cluster.election_timeout_min", cluster.election_timeout_min, "cluster.election_timeout_max", cluster.election_timeout_max);
    shorter("cluster.election_timeout_max", cluster.election_timeout_max, "cluster.lease", cluster.lease);
    shorter("cluster.election_timeout_max", cluster.election_timeout_max, "http.request_timeout", config.http.request_timeout);
    let scrub_every = config.node.scrub_every;
    if (1..10_000).contains(&scrub_every.ms()) {
        problems.push(Problem::of("node.scrub_every", format!("= {scrub_every} must be at least 10s, or 0s to turn scrubbing off")));
    }
}

/// Checks that each limit is at least as large as the limits nested within it.
fn check_limits(config: &Config, problems: &mut Vec<Problem>) {
    let limits = &config.limits;
    if limits.records_per_user < config.buffer.max_deliveries {
        let message = format!("= {} must be at least buffer.max_deliveries = {}", limits.records_per_user, config.buffer.max_deliveries);
        problems.push(Problem::of("limits.records_per_user", message));
    }
    if limits.ledger_bytes_per_shard < config.buffer.max_bytes {
        let message = format!("= {} must be at least buffer.max_bytes = {}", limits.ledger_bytes_per_shard, config.buffer.max_bytes);
        problems.push(Problem::of("limits.ledger_bytes_per_shard", message));
    }
    if limits.max_bulk_body < limits.max_body {
        problems.push(Problem::of(
            "limits.max_bulk_body",
            format!("= {} must be at least limits.max_body = {}", limits.max_bulk_body, limits.max_body),
        ));
    }
    let hello_bytes = config.buffer.max_bytes.bytes().saturating_add(offers_bytes(config));
    if limits.outbox_bytes.bytes() < hello_bytes {
        let message = format!(
            "= {} must be at least {} KiB to hold the response to a hello: buffer.max_bytes = {} of payloads, plus the data and envelopes of the offers",
            limits.outbox_bytes,
            hello_bytes.div_ceil(1024),
            config.buffer.max_bytes
        );
        problems.push(Problem::of("limits.outbox_bytes", message));
    }
}

fn check_addresses(config: &Config, problems: &mut Vec<Problem>) {
    let cluster = &config.cluster;
    if config.http.listen == cluster.listen && cluster.listen.port() != 0 {
        problems
            .push(Problem::of("cluster.listen", format!("= {} is the same as http.listen; hint: use a different port", cluster.listen)));
    }
    if cluster.listen.ip().is_unspecified() && cluster.advertise.is_none() {
        let message = format!(
            "is missing: other nodes cannot connect to the wildcard address cluster.listen = {}; hint: set the host:port at which they reach this node",
            cluster.listen
        );
        problems.push(Problem::of("cluster.advertise", message));
    }
}

/// The maximum size of the offers sent after a hello, excluding payloads. If the outbox could not hold them, the client
/// would be disconnected on every attempt.
fn offers_bytes(config: &Config) -> u64 {
    const ENVELOPE_BYTES: u64 = 512;
    const OFFERS_MAX: u64 = 256;
    OFFERS_MAX.min(u64::from(config.buffer.max_deliveries)).saturating_mul(DATA_MAX_BYTES as u64 + ENVELOPE_BYTES)
}

/// Returns a warning if the advertised address leads to this node only through a proxy or a port mapping.
fn advertise_advice(config: &Config) -> Option<String> {
    let (advertise, listen) = (config.cluster.advertise.as_deref()?, config.cluster.listen);
    let port: u16 = advertise.rsplit_once(':')?.1.parse().ok()?;
    if listen.ip().is_loopback() && !address::is_loopback(advertise) {
        Some(format!(
            "cluster.advertise = {advertise:?} is not a loopback address, but cluster.listen = {listen} accepts only local connections; hint: listen on an address that other nodes can reach"
        ))
    } else if port == config.http.listen.port() && port != listen.port() {
        Some(format!("cluster.advertise = {advertise:?} has the port of http.listen; hint: use the port of cluster.listen = {listen}"))
    } else {
        None
    }
}

/// Returns warnings about settings that are valid but probably unintended.
pub(super) fn advice(config: &Config) -> Vec<String> {
    let mut advice = Vec::new();
    let cluster = &config.cluster;
    if cluster.replication.is_multiple_of(2) {
        let (even, odd) = (cluster.replication, cluster.replication - 1);
        advice.push(format!(
            "cluster.replication = {even} tolerates no more node failures than {odd} and commits more slowly; hint: use an odd number"
        ));
    }
    // A shard elects a new leader within about twice the maximum election timeout.
    let failover = Span::from_ms(2 * cluster.election_timeout_max.ms());
    if cluster.lease < failover {
        let lease = cluster.lease;
        advice.push(format!(
            "cluster.lease = {lease} is shorter than a failover may take ({failover}): devices would lose their deliveries on every failover; hint: use 10s"
        ));
    }
    if !config.http.listen.ip().is_loopback() && config.http.tls_cert.is_none() {
        advice.push("http.listen is reachable from other machines without TLS, so API keys and tokens are sent in plain text; hint: set http.tls_cert and tls_key, or use a proxy that terminates TLS".to_owned());
    }
    // Warn instead of trimming, because the token issuer may sign with the same untrimmed value.
    for (key, secret) in [
        ("auth.jwt_secret", &config.auth.jwt_secret),
        ("auth.oidc.client_secret", &config.auth.oidc.client_secret),
        ("cluster.secret", &config.cluster.secret),
    ] {
        if secret.as_ref().is_some_and(Secret::has_loose_ends) {
            advice.push(format!(
                "{key} begins or ends with whitespace, such as a newline, which counts as part of the secret here but not in {key}_file; hint: remove it everywhere the secret is used"
            ));
        }
    }
    advice.extend(advertise_advice(config));
    if config.auth.jwks_url.as_ref().is_some_and(|url| url.starts_with("http://")) {
        advice.push(
            "auth.jwks_url does not use TLS, so an attacker on the network path could substitute keys; hint: use https://".to_owned(),
        );
    }
    let (configured, max) = (config.outcomes.max_bytes, Outcomes::IN_MEMORY_MAX);
    // The default also exceeds the limit, but the operator did not choose it.
    if config.node.storage == Storage::Memory && configured > max && configured != Outcomes::default().max_bytes {
        advice.push(format!("outcomes.max_bytes = {configured} exceeds the in-memory limit of {max}; hint: set storage = \"disk\""));
    }
    let Responses { max_bytes, max_bytes_in_memory } = config.responses;
    if config.node.storage == Storage::Memory && max_bytes > max_bytes_in_memory && max_bytes != Responses::default().max_bytes {
        advice.push(format!(
            "responses.max_bytes = {max_bytes} exceeds responses.max_bytes_in_memory = {max_bytes_in_memory}, which applies instead; hint: raise that key too, or set storage = \"disk\""
        ));
    }
    if config.http.allowed_origins.iter().any(|origin| origin == Origin::FILE) {
        advice.push("http.allowed_origins contains file://, which also admits sandboxed frames of any site that have a user's token, because browsers send the origin null for both; hint: serve the app's pages from their own scheme or host".to_owned());
    }
    advice
}
