//! Selects the node and API key for client commands. Missing options fall back to the local node's configuration and
//! generated secrets, so no options are needed on the node's machine. Those secrets are sent only to that node.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;

use anyhow::{anyhow, bail};
use clap::Args;
use reqwest::Url;

use super::value_parsers;
use crate::client::{Api, Claims};
use crate::config::secrets::{self, Secrets};
use crate::config::{ApiKey, Config, Role, Secret};
use crate::node;
use crate::util::local_address::is_local;

/// Options that locate the local node's configuration and secrets.
#[derive(Debug, Default, Args)]
pub(super) struct Local {
    /// Configuration file of the node [default: `ENGAGE_CONFIG`, if set]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Data directory that holds the node's secrets [default: node.data_dir from the configuration]
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
}

impl Local {
    /// Loads the local node's configuration.
    pub(super) fn load(&self) -> anyhow::Result<Config> {
        let mut config = Config::load(self.config.as_deref())?;
        if let Some(data_dir) = &self.data_dir {
            config.node.data_dir.clone_from(data_dir);
        }
        Ok(config)
    }

    /// Signs a token that the node will accept. `instead` is the alternative to suggest if no secret is found.
    pub(super) fn sign(&self, claims: Claims, instead: &str) -> anyhow::Result<String> {
        let auth = self.load()?.auth;
        let claims = claims.from_to(auth.issuer.into_iter().next(), auth.audience.into_iter().next());
        let secret = self.jwt_secret(instead)?;
        // The check expects the tags under their default name.
        node::check::token(&claims.sign(&secret)?, &secret)?;
        Ok(claims.sign_with_tags_claim(&secret, &auth.tags_claim)?)
    }

    /// Returns the token signing secret. `instead` is the alternative to suggest if none is found.
    pub(super) fn jwt_secret(&self, instead: &str) -> anyhow::Result<String> {
        let config = self.load()?;
        if let Some(secret) = &config.auth.jwt_secret {
            return Ok(secret.expose().to_owned());
        }
        if config.auth.has_token_key() {
            bail!("the node verifies tokens with a public key; hint: sign tokens where the private key is stored");
        }
        let secrets = generated_secrets(&config)?;
        let secrets = secrets.ok_or_else(|| no_secrets(&config, "cannot sign a token: auth.jwt_secret is not configured", instead))?;
        Ok(secrets.auth.jwt_secret.expose().to_owned())
    }
}

/// Options that select a node and an API key.
#[derive(Debug, Args)]
pub(super) struct Target {
    /// URL of the node [default: http.listen from the configuration, normally http://127.0.0.1:7400]
    #[arg(long)]
    url: Option<String>,
    /// API key; required if --url is not the local node [default: a key from the configuration, or the generated key]
    #[arg(long, env = "ENGAGE_API_KEY", hide_env_values = true, allow_hyphen_values = true, value_parser = value_parsers::secret)]
    key: Option<Secret>,
    #[command(flatten)]
    pub(super) local: Local,
}

/// The API access that a command needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Permission {
    Publish,
    Read,
    ManageCampaigns,
    Edit,
    /// An editor may reset only campaigns, so that key is the last choice.
    Reset,
    /// Every role may view campaigns and attributes.
    AnyRole,
    Admin,
}

impl Permission {
    /// The roles that grant this access, least privileged first.
    fn roles(self) -> &'static [Role] {
        match self {
            Permission::Publish => &[Role::Publish, Role::Admin],
            Permission::Read => &[Role::Read, Role::Editor, Role::Admin],
            Permission::ManageCampaigns => &[Role::Editor, Role::Publish, Role::Admin],
            Permission::Edit => &[Role::Editor, Role::Admin],
            Permission::Reset => &[Role::Publish, Role::Admin, Role::Editor],
            Permission::AnyRole => &[Role::Read, Role::Editor, Role::Publish, Role::Admin],
            Permission::Admin => &[Role::Admin],
        }
    }
}

impl Target {
    /// Returns the node's URL.
    pub(super) fn url(&self) -> anyhow::Result<String> {
        match &self.url {
            Some(url) => Ok(url.clone()),
            None => Ok(url_of(&self.local.load()?)),
        }
    }

    /// Whether `--url` was given.
    pub(super) fn is_given(&self) -> bool {
        self.url.is_some()
    }

    /// Returns an API client with a key that grants `need`.
    pub(super) fn api(&self, need: Permission) -> anyhow::Result<Api> {
        Ok(Api::new(&self.url()?, Some(&self.key(need)?))?)
    }

    /// Returns an API key that grants `need`.
    pub(super) fn key(&self, need: Permission) -> anyhow::Result<String> {
        // An empty variable counts as unset.
        match self.key.as_ref().map(Secret::expose).filter(|key| !key.is_empty()) {
            Some(key) => Ok(key.to_owned()),
            None => self.local_key(need),
        }
    }

    /// Fails if `--url` is not the node in the local configuration. `instead` is the alternative to suggest.
    pub(super) fn require_local_node(&self, instead: &str) -> anyhow::Result<()> {
        let Some(url) = &self.url else { return Ok(()) };
        let listen = self.local.load()?.http.listen;
        if !leads_to(url, listen) {
            bail!(
                "--url is not the local node at http.listen = {listen}, so that node's credentials are not sent there; hint: {instead}, or select the node's configuration with --config or ENGAGE_HTTP__LISTEN"
            );
        }
        Ok(())
    }

    fn local_key(&self, need: Permission) -> anyhow::Result<String> {
        self.require_local_node("pass a key with --key or ENGAGE_API_KEY")?;
        let config = self.local.load()?;
        if let Some(key) = least_privileged_key(&config.auth.api_keys, need) {
            return Ok(key);
        }
        if !config.auth.api_keys.is_empty() {
            let roles: Vec<&str> = need.roles().iter().map(|role| role.as_str()).collect();
            bail!(
                "no configured API key has the required role, or only its hash is configured; hint: this command needs one of these roles: {}; pass a key with --key or ENGAGE_API_KEY",
                roles.join(", ")
            );
        }
        let secrets = generated_secrets(&config)?;
        secrets
            .and_then(|secrets| least_privileged_key(&secrets.auth.api_keys, need))
            .ok_or_else(|| no_secrets(&config, "no API key: auth.api_keys is not configured", "pass a key with --key or ENGAGE_API_KEY"))
    }
}

/// Returns the URL at which local commands reach the node.
pub(super) fn url_of(config: &Config) -> String {
    let listen = config.http.listen;
    let host = match listen.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => IpAddr::V4(Ipv4Addr::LOCALHOST),
        IpAddr::V6(ip) if ip.is_unspecified() => IpAddr::V6(Ipv6Addr::LOCALHOST),
        ip => ip,
    };
    format!("{}://{}", config.http.scheme(), SocketAddr::new(host, listen.port()))
}

/// Returns whether `url` leads to the listener at `listen` on this machine. Names are resolved, because a node with TLS
/// is called by a name in its certificate. Another port on loopback does not count, because it can be a tunnel.
fn leads_to(url: &str, listen: SocketAddr) -> bool {
    let addresses = Url::parse(url).ok().and_then(|url| url.socket_addrs(|| None).ok()).unwrap_or_default();
    let is_listener = |address: &SocketAddr| *address == listen || (listen.ip().is_unspecified() && address.port() == listen.port());
    addresses.iter().any(is_listener) && addresses.iter().all(|address| is_local(*address))
}

/// Returns the least privileged key that grants `need`, ignoring hashed keys.
fn least_privileged_key(keys: &[ApiKey], need: Permission) -> Option<String> {
    let of = |role: &Role| keys.iter().find(|key| key.role == *role && !key.is_hashed());
    need.roles().iter().find_map(of).map(|key| key.key.expose().to_owned())
}

fn generated_secrets(config: &Config) -> anyhow::Result<Option<Secrets>> {
    Ok(secrets::read(&config.node.data_dir)?)
}

fn no_secrets(config: &Config, why: &str, instead: &str) -> anyhow::Error {
    let path = config.node.data_dir.join(secrets::FILE_NAME);
    anyhow!(
        "{why}, and {} does not exist; hint: {instead}, run this command in the node's working directory, or set --data-dir",
        path.display()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(role: Role) -> ApiKey {
        ApiKey { name: role.as_str().to_owned(), key: Secret::new(role.as_str()), role }
    }

    #[test]
    fn least_privileged_key_is_chosen() {
        let keys = [key(Role::Read), key(Role::Admin), key(Role::Publish)];
        assert_eq!(least_privileged_key(&keys, Permission::Publish).as_deref(), Some("publish"));
        assert_eq!(least_privileged_key(&keys[..2], Permission::Publish).as_deref(), Some("admin"));
        assert_eq!(least_privileged_key(&keys[..1], Permission::Publish), None);
        assert_eq!(least_privileged_key(&keys, Permission::Read).as_deref(), Some("read"));
        assert_eq!(least_privileged_key(&keys[1..], Permission::Read).as_deref(), Some("admin"));
        assert_eq!(least_privileged_key(&keys[..1], Permission::Admin), None);
        assert_eq!(least_privileged_key(&keys, Permission::AnyRole).as_deref(), Some("read"));
        assert_eq!(least_privileged_key(&keys[1..], Permission::AnyRole).as_deref(), Some("publish"));
    }

    #[test]
    fn editor_key_reads_and_manages_campaigns() {
        let needs = [Permission::Read, Permission::AnyRole, Permission::ManageCampaigns, Permission::Publish, Permission::Admin];
        assert_eq!(needs.map(|need| least_privileged_key(&[key(Role::Editor)], need).is_some()), [true, true, true, false, false]);
    }

    #[test]
    fn missing_key_error_lists_roles() {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let file = folder.path().join("engage.toml");
        let text = "[auth]\napi_keys = [{ name = \"shop\", key = \"0123456789abcdef\", role = \"publish\" }]";
        std::fs::write(&file, text).expect("the file is written");
        let target = Target { url: None, key: None, local: Local { config: Some(file), data_dir: None } };
        let error = target.key(Permission::Read).expect_err("a publish key cannot read").to_string();
        assert!(error.contains("needs one of these roles: read, editor, admin;"), "{error}");
    }

    #[test]
    fn only_the_configured_listener_is_local() {
        for (url, listen, expected) in [
            ("http://127.0.0.1:7400/", "127.0.0.1:7400", true),
            ("https://localhost:7400", "127.0.0.1:7400", true),
            ("http://127.0.0.2:7400", "0.0.0.0:7400", true),
            ("https://[::1]", "[::]:443", true),
            ("http://127.0.0.1:7500", "127.0.0.1:7400", false),
            ("http://127.0.0.1:7500", "0.0.0.0:7400", false),
            ("http://127.0.0.2:7400", "127.0.0.1:7400", false),
            ("http://127.0.0.1:7400@127.0.0.1:7500", "127.0.0.1:7400", false),
            ("no URL", "127.0.0.1:7400", false),
        ] {
            assert_eq!(leads_to(url, listen.parse().expect("the address is valid")), expected, "{url} and {listen}");
        }
    }

    #[test]
    fn wildcard_address_maps_to_loopback() {
        let mut config = Config::default();
        assert_eq!(url_of(&config), "http://127.0.0.1:7400");
        config.http.listen = "0.0.0.0:7500".parse().expect("the address is valid");
        assert_eq!(url_of(&config), "http://127.0.0.1:7500");
        config.http.listen = "[::]:7500".parse().expect("the address is valid");
        assert_eq!(url_of(&config), "http://[::1]:7500");
    }
}
