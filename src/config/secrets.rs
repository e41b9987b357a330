//! The secrets that a loopback-only node generates on first start and stores in `<data_dir>/secrets.toml`. The file is
//! never overwritten, and it is rejected if other users have access to it.

use rand::distr::{Alphanumeric, SampleString as _};
use serde::Deserialize;
use sha2::{Digest as _, Sha256};
use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use xxhash_rust::xxh3::xxh3_64;

use super::Config;
use super::secret::{ApiKey, Role, Secret};

/// The file's name in the data directory.
pub(crate) const FILE_NAME: &str = "secrets.toml";

/// The contents of the secrets file. Sections and keys match the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Secrets {
    /// A checksum of the other fields, so that corruption is detected. Optional in a hand-written file.
    #[serde(default)]
    check: Option<String>,
    pub auth: AuthSecrets,
    pub cluster: ClusterSecrets,
}

/// `[auth]`
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AuthSecrets {
    pub jwt_secret: Secret,
    pub api_keys: Vec<ApiKey>,
}

/// `[cluster]`
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterSecrets {
    pub secret: Secret,
}

/// The source of a node's secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// All secrets are in the configuration.
    Configured,
    /// Some secrets were read from this existing file.
    Kept(PathBuf),
    /// This file was just created, so this is the node's first start.
    Created(PathBuf),
}

/// An error in reading or writing the secrets file.
#[derive(Debug, thiserror::Error)]
pub enum SecretsError {
    #[error("secrets file {} cannot be {verb}: {error}; hint: this process needs read and write access to node.data_dir", path.display())]
    File { path: PathBuf, verb: &'static str, error: io::Error },
    #[error("secrets file {} can be read by others (mode {mode:o}); hint: chmod 600 {}; anyone who has read it has the keys", path.display(), path.display())]
    Mode { path: PathBuf, mode: u32 },
    #[error("secrets file {} is not valid; hint: restore it from a copy or from another node of the cluster; if you delete it, a single node generates new keys and rejects all existing tokens and API keys", path.display())]
    Content { path: PathBuf },
    #[error("secrets file {} does not exist; hint: it is in the data_dir of a node that generated its own secrets", path.display())]
    Missing { path: PathBuf },
    #[error("the secrets in {} differ from {place}; hint: all nodes of a cluster share the same secrets, check the file and data_dir", from.display())]
    Differ { from: PathBuf, place: String },
}

/// Reads a node's generated secrets. Returns `None` if the file does not exist.
///
/// # Errors
/// Returns [`SecretsError`] if the file exists but is unusable.
pub(crate) fn read(data_dir: &Path) -> Result<Option<Secrets>, SecretsError> {
    read_file(data_dir.join(FILE_NAME))
}

pub(crate) fn read_file(path: PathBuf) -> Result<Option<Secrets>, SecretsError> {
    let failed = |error| SecretsError::File { path: path.clone(), verb: "read", error };
    let mut file = match fs::File::open(&path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(failed(error)),
    };
    let mode = file.metadata().map_err(failed)?.permissions().mode() & 0o777;
    if mode & 0o077 != 0 {
        return Err(SecretsError::Mode { path, mode });
    }
    let text = io::read_to_string(&mut file).map_err(failed)?;
    parse(&text).map(Some).ok_or(SecretsError::Content { path })
}

/// Whether all secrets are configured, so that none need to be stored in the data directory.
#[must_use]
pub(crate) fn are_configured(config: &Config) -> bool {
    config.auth.has_token_key() && !config.auth.api_keys.is_empty() && config.cluster.secret.is_some()
}

/// Whether the configuration lacks a secret on which tokens, links or webhooks depend.
pub(crate) fn would_generate(config: &Config) -> bool {
    !config.auth.has_token_key() || config.cluster.secret.is_none()
}

/// Identifies a set of generated secrets by its cluster secret, without revealing it.
pub(crate) fn fingerprint(cluster_secret: &Secret) -> String {
    let digest = Sha256::new_with_prefix("engage secrets fingerprint").chain_update(cluster_secret.expose()).finalize();
    data_encoding::HEXLOWER.encode(&digest[..8])
}

/// Fills in missing secrets from the secrets file, creating the file if necessary. Does no I/O if all secrets are
/// configured.
///
/// # Errors
/// Returns [`SecretsError`] if the file cannot be read or written.
pub fn fill(config: &mut Config) -> Result<Origin, SecretsError> {
    if are_configured(config) {
        return Ok(Origin::Configured);
    }
    let path = config.node.data_dir.join(FILE_NAME);
    let (secrets, origin) = match read(&config.node.data_dir)? {
        Some(stored) => (stored, Origin::Kept(path)),
        None => create(&config.node.data_dir, path)?,
    };
    if would_generate(config) {
        config.generated_secrets = Some(fingerprint(&secrets.cluster.secret));
    }
    if !config.auth.has_token_key() {
        config.auth.jwt_secret = Some(secrets.auth.jwt_secret);
    }
    if config.auth.api_keys.is_empty() {
        config.auth.api_keys = secrets.auth.api_keys;
    }
    config.cluster.secret.get_or_insert(secrets.cluster.secret);
    Ok(origin)
}

/// Copies the secrets that another node on this machine generated. Idempotent.
///
/// # Errors
/// Returns [`SecretsError::Differ`] if this node's file or configuration has different secrets, or another
/// [`SecretsError`] if a file is unusable.
pub(crate) fn adopt(config: &Config, from: &Path) -> Result<Origin, SecretsError> {
    let theirs = read_file(from.to_owned())?.ok_or_else(|| SecretsError::Missing { path: from.to_owned() })?;
    let differ = |place: String| SecretsError::Differ { from: from.to_owned(), place };
    let Config { auth, cluster, .. } = config;
    if cluster.secret.as_ref().is_some_and(|ours| *ours != theirs.cluster.secret) {
        return Err(differ("cluster.secret of the configuration".to_owned()));
    }
    if auth.jwt_secret.as_ref().is_some_and(|ours| *ours != theirs.auth.jwt_secret) {
        return Err(differ("auth.jwt_secret of the configuration".to_owned()));
    }
    let path = config.node.data_dir.join(FILE_NAME);
    let (stored, origin) = match read(&config.node.data_dir)? {
        Some(stored) => (stored, Origin::Kept(path.clone())),
        None => write(&config.node.data_dir, path.clone(), theirs.clone())?,
    };
    if stored == theirs { Ok(origin) } else { Err(differ(path.display().to_string())) }
}

fn create(data_dir: &Path, path: PathBuf) -> Result<(Secrets, Origin), SecretsError> {
    write(data_dir, path, generate())
}

/// Creates the file. If another process created it first, returns that process's secrets.
fn write(data_dir: &Path, path: PathBuf, secrets: Secrets) -> Result<(Secrets, Origin), SecretsError> {
    let failed = |error| SecretsError::File { path: path.clone(), verb: "written", error };
    DirBuilder::new().recursive(true).mode(0o700).create(data_dir).map_err(failed)?;
    // Write a temporary file and hard-link it. Readers never see a partial file, and a concurrent start cannot replace
    // secrets that are already in use.
    let temp_path = data_dir.join(format!(".{FILE_NAME}.{}", std::process::id()));
    let written = write_new(&temp_path, &text_of(&secrets)).and_then(|()| fs::hard_link(&temp_path, &path));
    let _ = fs::remove_file(&temp_path);
    match written {
        Ok(()) => {
            fs::File::open(data_dir).and_then(|dir| dir.sync_all()).map_err(failed)?;
            Ok((secrets, Origin::Created(path)))
        }
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => match read(data_dir)? {
            Some(stored) => Ok((stored, Origin::Kept(path))),
            None => Err(failed(error)),
        },
        Err(error) => Err(failed(error)),
    }
}

fn write_new(path: &Path, text: &str) -> io::Result<()> {
    let _ = fs::remove_file(path);
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

fn generate() -> Secrets {
    let admin = ApiKey { name: "local".to_owned(), key: random(), role: Role::Admin };
    Secrets { check: None, auth: AuthSecrets { jwt_secret: random(), api_keys: vec![admin] }, cluster: ClusterSecrets { secret: random() } }
}

/// 43 alphanumeric characters hold 256 random bits. They need no shell quoting and never look like an option.
const SECRET_CHARS: usize = 43;

pub(crate) fn random() -> Secret {
    Secret::new(Alphanumeric.sample_string(&mut rand::rng(), SECRET_CHARS))
}

fn text_of(secrets: &Secrets) -> String {
    let mut text = format!(
        "# Generated on first start for use on this machine. Keep this file private: it allows publishing, reading all\n\
         # data, acting as any user and joining the cluster.\n\
         check = \"{}\"\n\n\
         [auth]\njwt_secret = \"{}\"\n",
        checksum_of(secrets),
        secrets.auth.jwt_secret.expose()
    );
    let key = |key: &ApiKey| format!("{{ name = \"{}\", key = \"{}\", role = \"{}\" }}", key.name, key.key.expose(), key.role.as_str());
    let keys: Vec<String> = secrets.auth.api_keys.iter().map(key).collect();
    text += &format!("api_keys = [{}]\n", keys.join(", "));
    text + &format!("\n[cluster]\nsecret = \"{}\"\n", secrets.cluster.secret.expose())
}

fn checksum_of(secrets: &Secrets) -> String {
    let key = |key: &ApiKey| format!("{}\n{}\n{}\n", key.name, key.key.expose(), key.role.as_str());
    let keys: String = secrets.auth.api_keys.iter().map(key).collect();
    let all = format!("{}\n{keys}{}", secrets.auth.jwt_secret.expose(), secrets.cluster.secret.expose());
    format!("{:016x}", xxh3_64(all.as_bytes()))
}

fn parse(text: &str) -> Option<Secrets> {
    use figment::providers::{Format as _, Toml};
    let mut secrets: Secrets = figment::Figment::from(Toml::string(text)).extract().ok()?;
    let is_intact = secrets.check.take().is_none_or(|check| check == checksum_of(&secrets));
    is_intact.then_some(secrets)
}

#[cfg(test)]
mod tests;
