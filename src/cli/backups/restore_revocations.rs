//! Finds the erasures, response deletions and sign-outs that a restore repeats, and reports them.

use std::collections::BTreeSet;

use anyhow::anyhow;
use serde::Serialize;

use crate::backup::{BackupError, Location, revocations};
use crate::cli::output;
use crate::config::{BackupUrl, Config};
use crate::node::backup::{Revocation, RevocationKind};

/// Reads the revocations in the data directory, beside the backup, and at `backup.url`.
pub(super) async fn find(config: &Config, backup: &Location) -> anyhow::Result<BTreeSet<Revocation>> {
    read_all(config, backup).await.map_err(|error| {
        anyhow!(
            "{error}\nthe restore needs those records to repeat later erasures and sign-outs; hint: fix that, or pass --skip-revocations"
        )
    })
}

async fn read_all(config: &Config, backup: &Location) -> Result<BTreeSet<Revocation>, BackupError> {
    let mut directories = vec![Location::File(config.node.data_dir.clone()), backup.parent()];
    if let Some(url) = &config.backup.url {
        let directory = Location::new(url.parse::<BackupUrl>().map_err(BackupError::Url)?)?;
        // A volume that is not mounted would look like a directory without revocations.
        directory.require_directory().await?;
        directories.push(directory);
    }
    directories.dedup_by_key(|directory| directory.to_string());
    let mut found = BTreeSet::new();
    for directory in directories {
        found.extend(revocations::read(&directory).await?);
    }
    Ok(found)
}

/// The number of repeated revocations of each kind. A merged user counts once for each ID.
#[derive(Default, Serialize)]
pub(super) struct Repeated {
    erasures: u64,
    response_deletions: u64,
    sign_outs: u64,
}

impl Repeated {
    pub(super) fn count(revocations: &[Revocation]) -> Repeated {
        let mut repeated = Repeated::default();
        for revocation in revocations {
            match revocation.kind {
                RevocationKind::Erasure => repeated.erasures += 1,
                RevocationKind::ResponseDeletion { is_moved, .. } => repeated.response_deletions += u64::from(!is_moved),
                RevocationKind::SignOut { .. } => repeated.sign_outs += 1,
            }
        }
        repeated
    }

    pub(super) fn describe(&self) -> String {
        if self.erasures + self.response_deletions + self.sign_outs == 0 {
            return "found no record of later erasures, response deletions or sign-outs; hint: if there were any, repeat them once the cluster is running".to_owned();
        }
        let erased = output::count(self.erasures, "ID");
        let deletions = output::count(self.response_deletions, "response deletion");
        format!("repeated the erasure of {erased}, {deletions} and {} from after the backup", output::count(self.sign_outs, "sign-out"))
    }
}
