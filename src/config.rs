//! Node configuration. Values come from the defaults, then one TOML file, then the environment. Later sources win.
//!
//! Start at [`Config::load`], which returns a validated [`Config`]. `sections.rs` defines the keys and their defaults,
//! and `config/engage.toml` documents them. Loading opens no sockets and generates no secrets; see [`secrets`] for
//! generated secrets.

mod address;
mod backup;
mod check;
mod env;
mod error;
mod keys;
mod load;
mod network;
mod oidc;
mod proxy;
mod ranges;
mod relations;
mod secret;
mod secret_files;
mod sections;
pub(crate) mod secrets;
mod units;

use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::path::Path;

pub(crate) use backup::{Backup, BackupUrl, BackupUrlError};
pub(crate) use error::ConfigError;
pub use error::Problem;
pub use network::Network;
pub(crate) use oidc::is_secure_url;
pub(crate) use oidc::{Oidc, OidcRoles};
pub(crate) use proxy::ProxyUrl;
pub use ranges::COMMIT_DELAY_MAX_MS;
pub(crate) use secret::shown_address;
pub use secret::{ApiKey, Role, Secret};
pub(crate) use sections::{
    AccessLog, Analytics, Auth, Buffer, Campaigns, Http, Log, Node, Outcomes, Privacy, Responses, Traces, Views, Visitors, Webhooks,
};
pub use sections::{Cluster, Limits, Storage, Window};
pub use units::{Size, Span};

/// The environment variable that names the configuration file when `--config` is not given.
pub(crate) const FILE_VARIABLE: &str = "ENGAGE_CONFIG";

/// All settings of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    pub node: Node,
    pub http: Http,
    pub cluster: Cluster,
    pub auth: Auth,
    pub window: Window,
    pub outcomes: Outcomes,
    pub campaigns: Campaigns,
    pub responses: Responses,
    pub privacy: Privacy,
    pub backup: Backup,
    pub webhooks: Webhooks,
    pub views: Views,
    pub analytics: Analytics,
    pub visitors: Visitors,
    pub buffer: Buffer,
    pub limits: Limits,
    pub log: Log,
    pub traces: Traces,
    /// Not a setting. The fingerprint of `secrets.toml`, if the token secret or the cluster secret came from there.
    #[serde(skip)]
    pub generated_secrets: Option<String>,
}

impl Config {
    /// Loads and validates the configuration. If `file` is `None`, reads the file named by `ENGAGE_CONFIG`, if set.
    ///
    /// # Errors
    /// Returns a [`ConfigError`] that names the file, key or variable and the allowed values.
    pub fn load(file: Option<&Path>) -> Result<Config, ConfigError> {
        let named = std::env::var_os(FILE_VARIABLE).filter(|name| !name.is_empty());
        let file = file.or(named.as_deref().map(Path::new));
        Config::load_from(file, std::env::vars_os())
    }

    /// Like [`Config::load`], but with an explicit environment.
    ///
    /// # Errors
    /// See [`Config::load`].
    pub(crate) fn load_from<N, V>(file: Option<&Path>, environment: impl IntoIterator<Item = (N, V)>) -> Result<Config, ConfigError>
    where
        N: AsRef<std::ffi::OsStr>,
        V: AsRef<std::ffi::OsStr>,
    {
        let (mut config, origins) = load::merge(file, environment)?;
        let mut problems = Vec::new();
        secret_files::fill(&mut config, &mut problems);
        let checked = if problems.is_empty() { config.check() } else { Err(ConfigError::Invalid(problems)) };
        match checked {
            Ok(()) => Ok(config),
            Err(ConfigError::Invalid(problems)) => {
                Err(ConfigError::Invalid(problems.into_iter().map(|problem| problem.found_in(&origins)).collect()))
            }
            Err(other) => Err(other),
        }
    }

    /// Returns the `host:port` at which publishers and clients reach this node, given its bound HTTP port. A node that
    /// listens on all interfaces uses the host from `cluster.advertise`.
    #[must_use]
    pub(crate) fn http_address(&self, port: u16) -> String {
        let listen = self.http.listen;
        let advertised = self.cluster.advertise.as_ref().and_then(|advertise| advertise.rsplit_once(':'));
        match advertised {
            Some((host, _)) if listen.ip().is_unspecified() => format!("{host}:{port}"),
            _ => SocketAddr::new(listen.ip(), port).to_string(),
        }
    }

    /// Returns the `host:port` at which other nodes reach this node, given its bound cluster port.
    #[must_use]
    pub fn cluster_address(&self, port: u16) -> String {
        let address = || SocketAddr::new(self.cluster.listen.ip(), port).to_string();
        self.cluster.advertise.clone().unwrap_or_else(address)
    }

    /// Returns the size limit of the response store that applies to this node's storage mode.
    #[must_use]
    pub(crate) fn responses_max_bytes(&self) -> u64 {
        let Responses { max_bytes, max_bytes_in_memory } = self.responses;
        match self.node.storage {
            Storage::Disk => max_bytes.bytes(),
            Storage::Memory => max_bytes.min(max_bytes_in_memory).bytes(),
        }
    }

    /// Validates each value and the relations between values. Secrets that a loopback-only node can generate may be
    /// missing.
    ///
    /// # Errors
    /// Returns [`ConfigError::Invalid`] with every problem found.
    pub fn check(&self) -> Result<(), ConfigError> {
        check::check(self)
    }

    /// Returns warnings about settings that are valid but probably unintended.
    #[must_use]
    pub fn advice(&self) -> Vec<String> {
        relations::advice(self)
    }
}

#[cfg(test)]
mod tests;
