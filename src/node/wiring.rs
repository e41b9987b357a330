//! Translates the configuration into each module's settings. Contains no other logic.

use std::path::Path;
use std::sync::Arc;

use rand::RngExt as _;

use super::NodeError;
use super::clustered::Clustered;
use super::file_limit::SocketBudget;
use super::joining::JoiningNode;
use super::jwks::JwksSource;
use crate::cluster::directory::DirectoryParts;
use crate::cluster::known_disks::KnownDisks;
use crate::cluster::links::{LinkConfig, LinkSecret, LinkTls, LinkTlsFiles, LinkTuning};
use crate::cluster::meta;
use crate::cluster::meta::group::Meta;
use crate::config::{self, Auth, Config, Outcomes, Secret, Storage};
use crate::edge::issued_tokens::IssuedTokens;
use crate::edge::token_keys::TokenKeys;
use crate::http::api::outcomes;
use crate::http::middleware::auth::ApiKeys;
use crate::http::middleware::exchange::ExchangeSettings;
use crate::http::middleware::limits::Bounds;
use crate::http::server;
use crate::http::server::tls;
use crate::http::state::ApiParts;
use crate::interfaces::Read as _;
use crate::interfaces::owners::Owners;
use crate::ledger::model::ids::{EdgeId, ShardId};
use crate::ledger::model::limits::Settings;
use crate::ledger::model::time::Millis;
use crate::ledger::model::version::Version;
use crate::protocol::token::{KeyError, Rules, Verifier};
use crate::runtime::Runtime;
use crate::services::campaigns::{self, Campaigns};
use crate::services::merges::Merges;
use crate::services::webhooks::{self, Addresses, Hooks, HttpPost, Post, Sealer, SystemLookup};
use crate::session;
use crate::session::owner::registry::{ClusterUsers, OwnedShards, Shared};
use crate::shard::config::{ShardsConfig, Tuning};
use crate::shard::timeouts::link_silence;
use crate::shard::{Home, Identity, Shards, hash};
use crate::util::rng::rng;

/// Generates a random, unique ID for this process run.
pub(super) fn random_edge_id() -> EdgeId {
    EdgeId(rng().random())
}

/// Returns the initial keys for verifying client tokens.
pub(super) fn token_keys(config: &Config) -> Result<TokenKeys, NodeError> {
    let mut keys = match jwks_source(config) {
        Some(address) => TokenKeys::of_address(address.cached_verifier()),
        None => TokenKeys::new(verifier(&config.auth)?),
    };
    if config.visitors.enabled {
        keys.issued = Arc::new(IssuedTokens::with_visitors());
    }
    Ok(keys)
}

/// Returns the JWKS source if `auth.jwks_url` is set.
pub(super) fn jwks_source(config: &Config) -> Option<JwksSource> {
    // In-memory nodes also cache the keys on disk. Otherwise no client could connect while the provider is down.
    Some(JwksSource { url: config.auth.jwks_url.clone()?, rules: rules(&config.auth), data_dir: config.node.data_dir.clone() })
}

fn rules(auth: &Auth) -> Rules {
    let tags_claim = Some(auth.tags_claim.clone());
    Rules { issuers: auth.issuer.clone(), audiences: auth.audience.clone(), leeway_ms: auth.leeway.ms(), tags_claim }
}

/// Builds a verifier from the configuration and the current contents of its key files.
pub(super) fn verifier(auth: &Auth) -> Result<Verifier, NodeError> {
    keys_of(auth).map(|keys| keys.by(rules(auth)))
}

fn keys_of(auth: &Auth) -> Result<Verifier, NodeError> {
    if let Some(path) = &auth.jwt_public_key_file {
        let key = "auth.jwt_public_key_file";
        return Verifier::from_public_pem(&read(key, path)?).map_err(|error| NodeError::TokenKey { key, error });
    }
    if let Some(path) = &auth.jwks_file {
        let key = "auth.jwks_file";
        return Verifier::from_jwks(&read(key, path)?).map_err(|error| NodeError::TokenKey { key, error });
    }
    let key = auth.token_secrets_key();
    let key_error = |error| NodeError::TokenKey { key, error };
    let secrets = auth.token_secrets().map_err(|what| NodeError::SecretFile { key, what })?;
    let mut all = secrets.iter().map(|secret| Verifier::from_secret(secret.expose().as_bytes()).map_err(key_error));
    let first = all.next().unwrap_or(Err(key_error(KeyError::ShortSecret)))?;
    all.try_fold(first, |keys, more| Ok(keys.or(more?)))
}

fn read(key: &'static str, path: &Path) -> Result<String, NodeError> {
    std::fs::read_to_string(path).map_err(|error| NodeError::TokenKeyFile { key, path: path.display().to_string(), error })
}

pub(super) fn server_settings(config: &Config, budget: SocketBudget) -> Result<server::Settings, NodeError> {
    let http = &config.http;
    let tls = match (&http.tls_cert, &http.tls_key) {
        (Some(cert), Some(key)) => Some(tls::Certificate::read(cert, key)?),
        _ => None,
    };
    Ok(server::Settings {
        backlog: http.backlog,
        tls,
        workers: usize::from(http.workers),
        sockets_max: usize::try_from(budget.sockets_max).unwrap_or(usize::MAX),
        header_timeout: http.header_timeout.duration(),
        body_timeout: http.body_timeout.duration(),
        keep_alive: http.keep_alive.duration(),
        manners: ExchangeSettings { trusted_proxies: http.trusted_proxies.clone(), access_log: http.access_log },
    })
}

fn ledger_settings(config: &Config) -> Settings {
    let Config { window, buffer, limits, cluster, .. } = config;
    Settings {
        window_length: Millis(window.length.ms()),
        window_carry: Millis(window.carry.ms()),
        lease: Millis(cluster.lease.ms()),
        buffer_deliveries_max: buffer.max_deliveries,
        buffer_bytes_max: buffer.max_bytes.bytes(),
        overflow: buffer.overflow,
        records_max: limits.records_per_user,
        devices_max: limits.connections_per_user,
        outcomes_max: limits.outcomes_per_shard,
        ledger_bytes_max: super::memory::ledger_limit(config),
        version: Version::FIRST,
        outcomes_keep: Millis(config.outcomes.keep.ms()),
        outcomes_bytes_max: outcomes_bytes(config) / u64::from(cluster.shards),
        omits_repeated_offers: !config.outcomes.repeated_offers,
        ..Settings::default()
    }
}

/// The size limit for the outcomes of all shards. In-memory storage has a lower cap.
pub(super) fn outcomes_bytes(config: &Config) -> u64 {
    let max_bytes = config.outcomes.max_bytes.bytes();
    if config.node.storage == Storage::Memory { max_bytes.min(Outcomes::IN_MEMORY_MAX.bytes()) } else { max_bytes }
}

pub(super) fn shards_config(config: &Config) -> ShardsConfig {
    let Config { node, cluster, limits, http, .. } = config;
    let (data_dir, base) = match node.storage {
        Storage::Disk => (Some(node.data_dir.clone()), Tuning::default()),
        Storage::Memory => (None, Tuning::in_memory()),
    };
    let snapshot_log_bytes = match node.storage {
        Storage::Disk => cluster.snapshot_log_bytes.bytes(),
        // The log itself uses memory here, so truncate it sooner.
        Storage::Memory => cluster.snapshot_log_bytes.bytes().min(base.snapshot_log_bytes),
    };
    let tuning = Tuning {
        queue_commands_max: as_usize(limits.shard_queue_commands),
        queue_bytes_max: limits.shard_queue_bytes.bytes(),
        commit_delay_ms: cluster.commit_delay.ms(),
        ack_delay_ms: cluster.ack_delay.ms(),
        quiet_delay_ms: (config.http.request_timeout.ms() / 5).min(1_000),
        user_in_flight_max: as_usize(limits.user_in_flight),
        heartbeat_ms: cluster.heartbeat.ms(),
        election_min_ms: cluster.election_timeout_min.ms(),
        election_max_ms: cluster.election_timeout_max.ms(),
        snapshot_log_bytes,
        snapshot_interval_ms: cluster.snapshot_interval.ms(),
        scrub_every_ms: config.node.scrub_every.ms(),
        erase_within_ms: config.privacy.erase_within.ms(),
        read_timeout_ms: http.request_timeout.ms(),
        stop_timeout_ms: SHARDS_STOP_TIMEOUT_MS,
        ..base
    };
    ShardsConfig { data_dir, shard_count: cluster.shards, settings: ledger_settings(config), node_name: node.name.clone(), tuning }
}

/// Keeps the whole shutdown, including draining clients and stopping the server, under 5 s.
const SHARDS_STOP_TIMEOUT_MS: u64 = 1_000;

pub(super) fn actor_limits(config: &Config) -> session::limits::Limits {
    let limits = &config.limits;
    session::limits::Limits {
        frame_max_bytes: limits.max_frame.as_usize(),
        connections_max: as_usize(limits.connections),
        connects_per_second: limits.connects_per_second,
        messages_per_second: limits.messages_per_second,
        heartbeat_ms: limits.heartbeat.ms(),
        hello_timeout_ms: limits.hello_timeout.ms(),
        outbox_messages_max: as_usize(limits.outbox_messages),
        outbox_bytes_max: limits.outbox_bytes.as_usize(),
        user_queue_max: as_usize(limits.user_queue),
        user_in_flight_max: as_usize(limits.user_in_flight),
        actors_max: as_usize(limits.users),
        actor_idle_ms: limits.user_idle.ms(),
        close_timeout_ms: limits.close_timeout.ms(),
        write_timeout_ms: limits.write_timeout.ms(),
        request_timeout_ms: config.http.request_timeout.ms(),
        lease_ms: config.cluster.lease.ms(),
        send_buffer_bytes: limits.send_buffer.as_usize(),
        link_schemes: config.views.link_schemes.clone(),
    }
}

pub(super) fn shared(shards: Arc<Shards>, owners: Arc<dyn Owners>, limits: Arc<session::limits::Limits>) -> Shared {
    let terms = OwnedShards::new(shards.shard_count());
    Shared { propose: shards.clone(), read: shards, owners, limits, terms, cluster_users: ClusterUsers::default() }
}

pub(super) fn api(config: &Config, clustered: &Clustered, runtime: &Runtime) -> ApiParts {
    let Config { http, limits, auth, .. } = config;
    let request_timeout = http.request_timeout.duration();
    ApiParts {
        users: clustered.router.clone(),
        read: clustered.router.clone(),
        owners: clustered.directory.clone(),
        keys: ApiKeys::new(auth.api_keys.clone()),
        background: runtime.background.clone(),
        bounds: Bounds {
            publishes_per_second: limits.publishes_per_second,
            requests_max: as_usize(limits.requests),
            batches_max: as_usize(limits.bulk_requests),
            feeds_max: as_usize(limits.feeds),
            body_max_bytes: limits.max_body.as_usize(),
            batch_max_bytes: limits.max_bulk_body.as_usize(),
            body_timeout: http.body_timeout.duration(),
        },
        request_timeout,
        window_length: Millis(config.window.length.ms()),
        link_schemes: config.views.link_schemes.clone(),
        merges_anonymous: config.analytics.merge_anonymous,
        header_timeout: http.header_timeout.duration(),
    }
}

/// Builds the HTTP transport for webhooks.
pub(super) fn post(config: &Config) -> Arc<dyn Post> {
    let is_local = config.http.listen.ip().is_loopback();
    let addresses = Addresses { allowed: config.webhooks.allowed_networks.clone(), is_local, lookup: Arc::new(SystemLookup) };
    let proxy = config.webhooks.proxy.as_ref().map(|url| crate::config::ProxyUrl::parse(url).expect("the configuration was validated"));
    Arc::new(HttpPost::new(addresses, proxy))
}

pub(super) fn hooks(secrets: &[Secret], clustered: &Clustered, post: Arc<dyn Post>) -> Arc<Hooks> {
    Hooks::new(webhooks::HooksParts {
        users: clustered.router.clone(),
        read: clustered.router.clone(),
        owners: clustered.directory.clone(),
        post,
        sealer: Sealer::new(secrets),
        line: outcomes::webhook_line,
    })
}

pub(super) fn campaigns(config: &Config, clustered: &Clustered) -> Arc<Campaigns> {
    Campaigns::new(campaigns::CampaignsParts {
        users: clustered.router.clone(),
        read: clustered.router.clone(),
        owners: clustered.directory.clone(),
        keep: Millis(config.outcomes.keep.ms()),
        responses_max_bytes: config.responses_max_bytes(),
    })
}

pub(super) fn merges(clustered: &Clustered) -> Arc<Merges> {
    Merges::new(clustered.router.clone(), clustered.router.clone())
}

/// Opens the node's storage.
pub(super) fn home(config: &Config) -> Result<Home, NodeError> {
    let data_dir = config.node.written_dir();
    Ok(Home::open(data_dir)?)
}

pub(super) fn link_tls(cluster: &config::Cluster) -> Result<Option<LinkTls>, NodeError> {
    let (Some(cert), Some(key), Some(ca)) = (&cluster.tls_cert, &cluster.tls_key, &cluster.tls_ca) else { return Ok(None) };
    let files = LinkTlsFiles { cert: cert.clone(), key: key.clone(), ca: ca.clone() };
    Ok(Some(LinkTls::read(&files)?))
}

/// The secret and TLS keys for cluster links. Clones share state, so a reload affects all of them.
#[derive(Clone)]
pub(super) struct LinkKeys {
    pub(super) secret: LinkSecret,
    pub(super) tls: Option<LinkTls>,
}

impl LinkKeys {
    pub(super) fn read(config: &Config) -> Result<LinkKeys, NodeError> {
        let secrets = cluster_secrets(config)?;
        let secret = LinkSecret::new(secrets.first().expect("secrets were filled in").expose().as_bytes());
        secret.replace(secrets.iter().map(|secret| secret.expose().as_bytes().to_vec()));
        Ok(LinkKeys { secret, tls: link_tls(&config.cluster)? })
    }
}

/// Returns the cluster secrets.
pub(super) fn cluster_secrets(config: &Config) -> Result<Vec<Secret>, NodeError> {
    config.cluster.secrets().map_err(|what| NodeError::SecretFile { key: "cluster.secret_file", what })
}

pub(super) fn link_config(joining_node: &JoiningNode<'_>, keys: LinkKeys, identity: &Identity, disks: Arc<KnownDisks>) -> LinkConfig {
    let config = joining_node.config;
    LinkConfig {
        cluster_id: identity.cluster_id.clone(),
        me: identity.node_id,
        node_uuid: identity.node_uuid.clone(),
        run: joining_node.run,
        name: config.node.name.clone(),
        address: joining_node.introduction(&identity.node_uuid).cluster,
        disks,
        secret: keys.secret,
        tls: keys.tls,
        tuning: LinkTuning { silent_ms: Millis::from(link_silence(config.cluster.lease.duration())).0, ..LinkTuning::default() },
    }
}

pub(super) fn directory(joining_node: &JoiningNode<'_>, identity: &Identity, meta: Arc<Meta>) -> DirectoryParts {
    let introduction = joining_node.introduction(&identity.node_uuid);
    DirectoryParts {
        me: identity.node_id,
        run: joining_node.run,
        http: introduction.http,
        cluster: introduction.cluster,
        shard_count: identity.shards,
        lease_ms: joining_node.config.cluster.lease.ms(),
        shard_of: hash::shard_of,
        meta,
    }
}

/// Returns the settings that must match on all nodes, named by their configuration keys.
pub(super) fn meta_settings(config: &Config) -> meta::Settings {
    let Config { window, buffer, limits, cluster, .. } = config;
    let ledger = [
        ("window.length", format!("{}ms", window.length.ms())),
        ("window.carry", format!("{}ms", window.carry.ms())),
        ("buffer.max_deliveries", buffer.max_deliveries.to_string()),
        ("buffer.max_bytes", buffer.max_bytes.bytes().to_string()),
        ("buffer.overflow", format!("{:?}", buffer.overflow)),
        ("limits.records_per_user", limits.records_per_user.to_string()),
        ("limits.connections_per_user", limits.connections_per_user.to_string()),
        ("limits.outcomes_per_shard", limits.outcomes_per_shard.to_string()),
        ("limits.ledger_bytes_per_shard", limits.ledger_bytes_per_shard.bytes().to_string()),
    ];
    meta::Settings {
        shards: cluster.shards,
        replication: cluster.replication,
        lease_ms: cluster.lease.ms(),
        ledger: ledger.into_iter().map(|(key, value)| (key.to_owned(), value)).collect(),
    }
}

/// Whether this node has a replica of every shard.
pub(super) fn has_every_shard(shards: &Shards) -> bool {
    let me = shards.node_id();
    (0..shards.shard_count()).all(|shard| shards.members(ShardId(shard)).is_some_and(|members| members.has(me)))
}

fn as_usize(count: u32) -> usize {
    usize::try_from(count).unwrap_or(usize::MAX)
}
