//! The configuration sections and their defaults. `config/engage.toml` documents the keys, and `ranges.rs` has the
//! allowed ranges.

use reqwest::Url;
use serde::{Deserialize, Deserializer, Serialize};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::network::Network;
use super::oidc::Oidc;
use super::secret::{ApiKey, Secret};
use super::units::{Size, Span};
use crate::ledger::model::limits::Overflow;
use crate::protocol::token::TAGS_CLAIM;
use crate::telemetry::LogFormat;

/// `[node]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Node {
    pub name: String,
    pub zone: Option<String>,
    pub data_dir: PathBuf,
    pub storage: Storage,
    pub disk_stall: Span,
    pub scrub_every: Span,
    /// Set by `engage join --edge`. It is not a key, because the role cannot change after the node has joined.
    #[serde(skip)]
    pub is_edge: bool,
}

impl Node {
    /// Returns the zone. An empty name means that there is none.
    #[must_use]
    pub fn zone(&self) -> Option<&str> {
        self.zone.as_deref().filter(|zone| !zone.is_empty())
    }

    /// Returns the data directory, or `None` with in-memory storage.
    #[must_use]
    pub(crate) fn written_dir(&self) -> Option<&Path> {
        (self.storage == Storage::Disk).then_some(self.data_dir.as_path())
    }
}

/// Where the ledger is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Storage {
    /// In a log under `data_dir`. The state survives a restart.
    Disk,
    /// In memory. A restarted node starts empty, and `data_dir` holds only secrets.
    Memory,
}

/// `[http]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Http {
    pub listen: SocketAddr,
    pub request_timeout: Span,
    pub allowed_origins: Vec<String>,
    pub trusted_proxies: Vec<Network>,
    pub access_log: AccessLog,
    pub manual_url: Option<String>,
    pub public_url: Option<String>,
    pub tls_cert: Option<PathBuf>,
    pub tls_key: Option<PathBuf>,
    pub workers: u16,
    pub backlog: u32,
    pub header_timeout: Span,
    pub body_timeout: Span,
    pub keep_alive: Span,
    /// `None` selects the default; see [`Http::shutdown_grace()`].
    pub shutdown_grace: Option<Span>,
}

impl Http {
    /// Returns the URL scheme of the HTTP port.
    #[must_use]
    pub fn scheme(&self) -> &'static str {
        if self.tls_cert.is_some() { "https" } else { "http" }
    }

    /// Returns `public_url` without a trailing slash.
    #[must_use]
    pub fn public_url(&self) -> Option<&str> {
        self.public_url.as_deref().map(|url| url.trim_end_matches('/'))
    }

    /// Returns `allowed_origins` and the origin of `public_url`, which a proxy may hide by rewriting the `Host` header.
    #[must_use]
    pub(crate) fn client_origins(&self) -> Vec<String> {
        let public = self.public_url().and_then(|url| Url::parse(url).ok()).map(|url| url.origin().ascii_serialization());
        self.allowed_origins.iter().cloned().chain(public).collect()
    }

    /// How long the port keeps serving after a stop signal. Defaults to 5 s so that load balancers can react, or to 0
    /// on loopback.
    #[must_use]
    pub fn shutdown_grace(&self) -> Duration {
        let by_default = if self.listen.ip().is_loopback() { Duration::ZERO } else { Duration::from_secs(5) };
        self.shutdown_grace.map_or(by_default, Span::duration)
    }
}

/// Which requests are logged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccessLog {
    Off,
    /// Requests with a response status of 400 or higher.
    Errors,
    All,
}

/// `[cluster]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Cluster {
    pub listen: SocketAddr,
    pub advertise: Option<String>,
    pub secret: Option<Secret>,
    pub secret_file: Option<PathBuf>,
    pub shards: u16,
    pub replication: u16,
    pub replace_after: Span,
    pub lease: Span,
    pub heartbeat: Span,
    pub election_timeout_min: Span,
    pub election_timeout_max: Span,
    pub quorum_wait: Span,
    pub commit_delay: Span,
    pub ack_delay: Span,
    pub snapshot_log_bytes: Size,
    pub snapshot_interval: Span,
    pub threads: u16,
    pub tls_cert: Option<PathBuf>,
    pub tls_key: Option<PathBuf>,
    pub tls_ca: Option<PathBuf>,
}

/// `[auth]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Auth {
    pub jwt_secret: Option<Secret>,
    pub jwt_secret_file: Option<PathBuf>,
    pub jwt_public_key_file: Option<PathBuf>,
    pub jwks_file: Option<PathBuf>,
    pub jwks_url: Option<String>,
    #[serde(deserialize_with = "one_or_several")]
    pub issuer: Vec<String>,
    #[serde(deserialize_with = "one_or_several")]
    pub audience: Vec<String>,
    pub leeway: Span,
    pub tags_claim: String,
    pub api_keys: Vec<ApiKey>,
    pub api_keys_file: Option<PathBuf>,
    pub editors_create_links: bool,
    pub oidc: Oidc,
    /// The 1-based line numbers of the trailing `api_keys` entries that came from `api_keys_file`.
    #[serde(skip)]
    pub(super) key_lines: Vec<usize>,
}

impl Default for Auth {
    fn default() -> Self {
        Auth {
            jwt_secret: None,
            jwt_secret_file: None,
            jwt_public_key_file: None,
            jwks_file: None,
            jwks_url: None,
            issuer: Vec::new(),
            audience: Vec::new(),
            leeway: Span::from_secs(30),
            tags_claim: TAGS_CLAIM.to_owned(),
            api_keys: Vec::new(),
            api_keys_file: None,
            editors_create_links: false,
            oidc: Oidc::default(),
            key_lines: Vec::new(),
        }
    }
}

/// Deserializes a string or a list of strings.
fn one_or_several<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "is not a string or a list of strings")]
    enum Texts {
        One(String),
        Several(Vec<String>),
    }
    let mut texts = match Texts::deserialize(deserializer)? {
        Texts::One(text) => vec![text],
        Texts::Several(texts) => texts,
    };
    // An empty string means "unset". Taken literally, it would match no token.
    texts.retain(|text| !text.is_empty());
    Ok(texts)
}

impl Auth {
    /// Whether a way to verify client tokens is configured.
    #[must_use]
    pub(crate) fn has_token_key(&self) -> bool {
        self.jwt_secret.is_some() || self.has_provider()
    }

    /// Whether tokens are verified with public keys, typically those of an identity provider.
    #[must_use]
    pub(crate) fn has_provider(&self) -> bool {
        self.jwt_public_key_file.is_some() || self.jwks_file.is_some() || self.jwks_url.is_some()
    }
}

/// `[window]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Window {
    pub length: Span,
    pub carry: Span,
}

/// `[outcomes]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Outcomes {
    pub keep: Span,
    pub max_bytes: Size,
    pub repeated_offers: bool,
}

impl Outcomes {
    /// The upper limit on `max_bytes` with in-memory storage.
    pub(crate) const IN_MEMORY_MAX: Size = Size::from_mib(128);
}

impl Default for Outcomes {
    fn default() -> Self {
        Outcomes { keep: Span::from_ms(7 * 24 * 3_600_000), max_bytes: Size::from_bytes(512 * 1024 * 1024), repeated_offers: true }
    }
}

/// `[campaigns]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Campaigns {
    pub archive_after: Span,
}

impl Default for Campaigns {
    fn default() -> Self {
        Campaigns { archive_after: Span::from_ms(0) }
    }
}

/// `[responses]`. See [`Config::responses_max_bytes`](super::Config::responses_max_bytes) for the limit that applies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Responses {
    pub max_bytes: Size,
    pub max_bytes_in_memory: Size,
}

impl Default for Responses {
    fn default() -> Self {
        Responses { max_bytes: Size::from_mib(4 * 1024), max_bytes_in_memory: Size::from_mib(256) }
    }
}

/// `[privacy]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Privacy {
    pub erase_within: Span,
}

impl Default for Privacy {
    fn default() -> Self {
        Privacy { erase_within: Span::from_secs(24 * 3_600) }
    }
}

/// `[webhooks]`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Webhooks {
    pub allowed_networks: Vec<Network>,
    /// A secret, because the URL may contain credentials.
    pub proxy: Option<Secret>,
}

/// `[views]`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Views {
    pub link_schemes: Vec<String>,
}

/// `[analytics]`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Analytics {
    pub merge_anonymous: bool,
}

/// `[visitors]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Visitors {
    pub enabled: bool,
    pub per_address: u32,
}

impl Default for Visitors {
    fn default() -> Self {
        Visitors { enabled: false, per_address: 60 }
    }
}

/// `[traces]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Traces {
    pub otlp_url: Option<String>,
    pub sample_percent: u8,
}

impl Default for Traces {
    fn default() -> Self {
        Traces { otlp_url: None, sample_percent: 100 }
    }
}

/// `[buffer]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Buffer {
    pub max_deliveries: u32,
    pub max_bytes: Size,
    pub overflow: Overflow,
}

/// `[limits]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    pub max_frame: Size,
    pub max_body: Size,
    pub max_bulk_body: Size,
    pub requests: u32,
    pub bulk_requests: u32,
    pub feeds: u32,
    pub connections: u32,
    pub connects_per_second: u32,
    pub connections_per_user: u32,
    pub messages_per_second: u32,
    pub publishes_per_second: u32,
    pub heartbeat: Span,
    pub hello_timeout: Span,
    pub close_timeout: Span,
    pub write_timeout: Span,
    pub send_buffer: Size,
    pub outbox_messages: u32,
    pub outbox_bytes: Size,
    pub users: u32,
    pub user_idle: Span,
    pub user_queue: u32,
    pub user_in_flight: u32,
    pub records_per_user: u32,
    pub outcomes_per_shard: u32,
    pub ledger_bytes_per_shard: Size,
    pub shard_queue_commands: u32,
    pub shard_queue_bytes: Size,
    pub drain_timeout: Span,
    pub drain_spread: Span,
    /// The memory available to the process. Not a configuration key: a starting node detects it.
    #[serde(skip)]
    pub available_memory: Option<Size>,
}

/// `[log]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Log {
    pub level: String,
    pub format: LogFormat,
}

impl Default for Node {
    fn default() -> Self {
        Node {
            name: "n1".to_owned(),
            zone: None,
            data_dir: PathBuf::from("data"),
            storage: Storage::Disk,
            disk_stall: Span::from_ms(20_000),
            scrub_every: Span::from_secs(24 * 3_600),
            is_edge: false,
        }
    }
}

impl Default for Http {
    fn default() -> Self {
        Http {
            listen: SocketAddr::from(([127, 0, 0, 1], 7400)),
            request_timeout: Span::from_secs(5),
            allowed_origins: Vec::new(),
            trusted_proxies: Vec::new(),
            access_log: AccessLog::Off,
            manual_url: None,
            public_url: None,
            tls_cert: None,
            tls_key: None,
            workers: 0,
            backlog: 4096,
            header_timeout: Span::from_secs(5),
            body_timeout: Span::from_secs(30),
            keep_alive: Span::from_secs(75),
            shutdown_grace: None,
        }
    }
}

impl Default for Cluster {
    fn default() -> Self {
        Cluster {
            listen: SocketAddr::from(([127, 0, 0, 1], 7401)),
            advertise: None,
            secret: None,
            secret_file: None,
            shards: 16,
            replication: 3,
            replace_after: Span::from_secs(600),
            lease: Span::from_secs(10),
            heartbeat: Span::from_ms(100),
            election_timeout_min: Span::from_ms(500),
            election_timeout_max: Span::from_ms(750),
            quorum_wait: Span::from_ms(0),
            commit_delay: Span::from_ms(0),
            ack_delay: Span::from_ms(25),
            snapshot_log_bytes: Size::from_mib(64),
            snapshot_interval: Span::from_secs(600),
            threads: 0,
            tls_cert: None,
            tls_key: None,
            tls_ca: None,
        }
    }
}

impl Default for Window {
    fn default() -> Self {
        Window { length: Span::from_secs(24 * 3_600), carry: Span::from_secs(6 * 3_600) }
    }
}

impl Default for Buffer {
    fn default() -> Self {
        Buffer { max_deliveries: 256, max_bytes: Size::from_kib(256), overflow: Overflow::Reject }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            max_frame: Size::from_kib(64),
            max_body: Size::from_kib(64),
            max_bulk_body: Size::from_mib(64),
            requests: 10_000,
            bulk_requests: 8,
            feeds: 64,
            connections: 100_000,
            connects_per_second: 0,
            connections_per_user: 16,
            messages_per_second: 50,
            publishes_per_second: 50_000,
            heartbeat: Span::from_secs(25),
            hello_timeout: Span::from_secs(5),
            close_timeout: Span::from_secs(2),
            write_timeout: Span::from_secs(10),
            send_buffer: Size::from_kib(64),
            outbox_messages: 1_024,
            outbox_bytes: Size::from_mib(2),
            users: 500_000,
            user_idle: Span::from_secs(10),
            user_queue: 1_024,
            user_in_flight: 64,
            records_per_user: 4_096,
            outcomes_per_shard: 50_000,
            ledger_bytes_per_shard: Size::from_mib(512),
            available_memory: None,
            shard_queue_commands: 16_384,
            shard_queue_bytes: Size::from_mib(16),
            drain_timeout: Span::from_ms(2_500),
            drain_spread: Span::from_secs(5),
        }
    }
}

impl Default for Log {
    fn default() -> Self {
        Log { level: "info".to_owned(), format: LogFormat::Text }
    }
}
