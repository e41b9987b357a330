//! Ensures that a restored node has the secrets that its cluster generated. With new ones, it would reject every link
//! and token, and could not decrypt its webhooks.

use std::path::{Path, PathBuf};

use anyhow::bail;
use clap::Args;

use crate::cli::output;
use crate::config::secrets::{self, FILE_NAME, Origin, SecretsError};
use crate::config::{Config, Secret};

#[derive(Debug, Args)]
pub(super) struct SecretsOptions {
    /// Your copy of the old node's secrets.toml, if that node generated its secrets
    #[arg(long, value_name = "FILE")]
    secrets: Option<PathBuf>,
    /// Restore without the old secrets, as for a drill; existing links, tokens and webhooks then fail
    #[arg(long, conflicts_with = "secrets")]
    new_secrets: bool,
}

impl SecretsOptions {
    /// Checks the secrets against the `fingerprint` in a backup, and copies the named file into the data directory.
    pub(super) fn provide(&self, config: &Config, fingerprint: Option<&str>) -> anyhow::Result<()> {
        if let Some(file) = &self.secrets {
            return adopt(config, file, fingerprint);
        }
        if self.new_secrets {
            return Ok(());
        }
        let stored = secrets::read(&config.node.data_dir)?;
        let Some(fingerprint) = fingerprint else {
            if stored.is_none() && secrets::would_generate(config) {
                output::note(format_args!(
                    "start the node with the old cluster's token key and cluster secret, or its {FILE_NAME}; otherwise existing links, tokens and webhooks fail"
                ));
            }
            return Ok(());
        };
        let mut available = config.cluster.good_secrets().map_err(anyhow::Error::msg)?;
        available.extend(stored.as_ref().map(|stored| stored.cluster.secret.clone()));
        if available.iter().any(|secret| is_of(secret, fingerprint)) {
            return Ok(());
        }
        let path = config.node.data_dir.join(FILE_NAME);
        let (cause, first_step) = match stored {
            Some(_) => (format!("{} has other secrets", path.display()), "move that file away, and "),
            None => (format!("{} does not exist", path.display()), ""),
        };
        bail!(
            "the backup's cluster generated its own secrets, but {cause}, so its links, tokens and webhooks would fail; hint: {first_step}pass --secrets with your copy of the old {FILE_NAME}; for a drill, or if it is lost, pass --new-secrets"
        )
    }
}

fn is_of(secret: &Secret, fingerprint: &str) -> bool {
    secrets::fingerprint(secret) == fingerprint
}

fn adopt(config: &Config, file: &Path, fingerprint: Option<&str>) -> anyhow::Result<()> {
    let copy = secrets::read_file(file.to_owned())?.ok_or_else(|| SecretsError::Missing { path: file.to_owned() })?;
    if fingerprint.is_some_and(|fingerprint| !is_of(&copy.cluster.secret, fingerprint)) {
        bail!("{} does not have the secrets of the backup's cluster; hint: use the {FILE_NAME} of that cluster", file.display());
    }
    if let Origin::Created(path) = secrets::adopt(config, file)? {
        output::note(format_args!("copied the secrets in {} to {}", file.display(), path.display()));
    }
    Ok(())
}
