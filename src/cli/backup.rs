//! `engage backup`: copies each shard from its owner into one file or S3 object, then reads it back to verify it.

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail};
use clap::Args;
use serde_json::json;

use super::backup_argument::BackupArgument;
use super::progress::ProgressDisplay;
use super::target::{Need, Target};
use super::waiting::{WaitLimit, is_transient};
use super::{backup_inspect, output};
use crate::backup::{BackupName, Draft, Location, Origin, Published};
use crate::client::{Api, ApiError, Copied, Pieces};
use crate::clock;
use crate::config::Span;
use crate::node::backup::BackupHeader;

/// How long to wait for a shard's owner to respond before the backup fails.
const OWNER_TIMEOUT: Span = Span::from_secs(30);
/// The maximum number of redirects to follow for one shard.
const HOPS_MAX: u32 = 10;

#[derive(Debug, Args)]
pub(super) struct Backup {
    /// Backup file to create, or an `s3://bucket/prefix` or `file:///directory` URL to create it under
    #[arg(required_unless_present_any = ["list", "verify"])]
    file: Option<PathBuf>,
    /// List the cluster, time and size of each backup in a directory or under a URL
    #[arg(long, value_name = "URL", conflicts_with_all = ["file", "verify"])]
    list: Option<PathBuf>,
    /// Check that a backup can be restored; for a directory or prefix, check its newest backup
    #[arg(long, value_name = "FILE_OR_URL", conflicts_with = "file")]
    verify: Option<PathBuf>,
    /// Print the summary as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

impl Backup {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        match (&self.file, &self.list, &self.verify) {
            (Some(path), _, _) => self.back_up(path).await,
            (_, Some(url), _) => backup_inspect::list(url, self.json).await,
            (_, _, Some(path)) => backup_inspect::verify(path, self.json).await,
            (None, None, None) => unreachable!("clap requires one of the three"),
        }
    }

    async fn back_up(&self, path: &Path) -> anyhow::Result<()> {
        let argument = BackupArgument::parse(path)?;
        if let BackupArgument::Single(file) = &argument
            && (path.exists() || file.is_file().await?)
        {
            bail!("{file} already exists; hint: a backup never overwrites a file, choose another name");
        }
        let api = self.target.api(Need::Admin)?;
        let cluster = api.cluster().await?;
        let (cluster_id, made_at_ms) = (&cluster.cluster_id, clock::wall_ms());
        let file = match argument {
            BackupArgument::Single(file) => file,
            BackupArgument::Directory(directory) => {
                directory.prepare_directory().await?;
                directory.join(&BackupName { made_at_ms, cluster_id: cluster_id.clone(), origin: Origin::Manual }.to_string())
            }
        };
        let shard_count = u16::try_from(cluster.shards.len()).context("the cluster reports too many shards")?;
        let shards = output::count(shard_count.into(), "shard");
        output::note(format_args!("copying {shards} of cluster {cluster_id} to {file}"));
        let header = BackupHeader { cluster_id: cluster_id.clone(), shards: shard_count, made_at_ms };
        let Published { summary, bytes, cleanup_error } = create(&api, &file, &header).await?;
        if let Some(error) = cleanup_error {
            output::note(format_args!("warning: {error}"));
        }
        if self.json {
            output::json(
                &json!({ "file": file.to_string(), "cluster_id": cluster_id, "shards": summary.header.shards, "users": summary.users,
                "buffered_deliveries": summary.buffered_deliveries, "bytes": bytes }),
            )?;
        }
        let (users, waiting) = (output::count(summary.users, "user"), summary.buffered_deliveries);
        output::note(format_args!(
            "verified {file}: {shards} of cluster {cluster_id}, {users}, {waiting} unsettled direct deliveries, {bytes} bytes\nthe backup contains user data; store it securely"
        ));
        Ok(())
    }
}

async fn create(api: &Api, file: &Location, header: &BackupHeader) -> anyhow::Result<Published> {
    let mut draft = Draft::begin(file, header).await?;
    let published = fill(api, header.shards, &mut draft).await;
    if published.is_err()
        && let Err(error) = draft.discard().await
    {
        output::note(format_args!("warning: {error}"));
    }
    published
}

async fn fill(api: &Api, shard_count: u16, draft: &mut Draft) -> anyhow::Result<Published> {
    let mut shown = ProgressDisplay::new();
    for shard in 0..shard_count {
        shown.count(shard.into(), shard_count.into(), "shards copied");
        copy_shard(api, shard.into(), draft).await.with_context(|| format!("cannot copy shard {shard}"))?;
    }
    drop(shown);
    let mut shown = ProgressDisplay::new();
    shown.say("verifying the backup");
    Ok(draft.publish().await?)
}

async fn copy_shard(api: &Api, shard: u32, draft: &mut Draft) -> anyhow::Result<()> {
    let mut pieces = from_owner(api, shard).await?;
    while let Some(chunk) = pieces.next().await? {
        draft.write(&chunk).await?;
    }
    draft.end_shard();
    Ok(())
}

/// Requests a shard from its owner, following redirects. An unreachable owner may have died, so this retries through
/// the original node, which soon learns the new owner.
async fn from_owner(api: &Api, shard: u32) -> anyhow::Result<Pieces> {
    let wait_limit = WaitLimit::new(OWNER_TIMEOUT);
    for _ in 0..HOPS_MAX {
        let url = match wait_limit.call(async || api.copy_shard(shard).await, is_transient).await? {
            Copied::Here(pieces) => return Ok(pieces),
            Copied::Elsewhere(url) => url,
        };
        match api.at(&url)?.copy_shard(shard).await {
            Ok(Copied::Here(pieces)) => return Ok(pieces),
            Ok(Copied::Elsewhere(_)) => {}
            Err(error) if is_transient(&error) => output::note(format_args!("{error}")),
            Err(error) => return Err(of_owner(error)),
        }
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    }
    bail!("the owner keeps changing or is unreachable from this machine; hint: engage status shows the current owner")
}

/// Replaces the hint of a certificate name mismatch. The owner's address comes from the cluster, so `--url` cannot fix
/// it.
fn of_owner(error: ApiError) -> anyhow::Error {
    if !error.is_other_name() {
        return error.into();
    }
    let told = error.to_string();
    let why = told.split_once("; hint:").map_or(told.as_str(), |(why, _)| why);
    anyhow!(
        "{why}; hint: a node whose http.listen is 0.0.0.0 or [::] is reached by the host in its cluster.advertise; set that to a name in its certificate"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_mismatch_hints_at_cluster_advertise() {
        let cause = "invalid peer certificate: certificate not valid for name \"10.0.0.2\"; certificate is only valid for DnsName(\"n2\")";
        let error = ApiError::NoAnswer { url: "https://10.0.0.2:7400".to_owned(), cause: cause.to_owned() };
        assert!(!is_transient(&error), "a retry would fail the same way");
        let told = of_owner(error).to_string();
        assert!(told.contains("https://10.0.0.2:7400") && told.contains("cluster.advertise") && !told.contains("--url"), "{told}");
    }
}
