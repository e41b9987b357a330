//! `engage backup`: copies each shard from its owner into one file, then reads the file back to verify it.

use std::fs::{self, OpenOptions};
use std::io::{BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail};
use clap::Args;
use serde_json::json;

use super::output;
use super::progress::ProgressDisplay;
use super::target::{Need, Target};
use super::waiting::{WaitLimit, is_transient};
use crate::client::{Api, ApiError, Cluster, Copied, Pieces};
use crate::clock;
use crate::config::Span;
use crate::node::backup::{self, BackupHeader, Summary, Writer};

/// How long to wait for a shard's owner to respond before the backup fails.
const OWNER_TIMEOUT: Span = Span::from_secs(30);
/// The maximum number of redirects to follow for one shard.
const HOPS_MAX: u32 = 10;

#[derive(Debug, Args)]
pub(super) struct Backup {
    /// Backup file to create
    file: PathBuf,
    /// Print the summary as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

impl Backup {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        if self.file.exists() {
            bail!("{} already exists; hint: a backup never overwrites a file, choose another name", self.file.display());
        }
        let api = self.target.api(Need::Admin)?;
        let cluster = api.cluster().await?;
        let shards = output::count(cluster.shards.len() as u64, "shard");
        output::note(format_args!("copying {shards} of cluster {} to {}", cluster.cluster_id, self.file.display()));
        let unfinished = Unfinished::beside(&self.file);
        copy(&api, &cluster, &unfinished.0).await?;
        let summary = read_back(unfinished.0.clone()).await?;
        let bytes = fs::metadata(&unfinished.0).map(|metadata| metadata.len()).context("cannot read the size of the backup file")?;
        fs::rename(&unfinished.0, &self.file).with_context(|| format!("cannot create {}", self.file.display()))?;
        if self.json {
            output::json(
                &json!({ "file": self.file, "cluster_id": cluster.cluster_id, "shards": summary.header.shards, "users": summary.users,
                "buffered_deliveries": summary.buffered_deliveries, "bytes": bytes }),
            )?;
        }
        let users = output::count(summary.users, "user");
        let (file, cluster_id, waiting) = (self.file.display(), &cluster.cluster_id, summary.buffered_deliveries);
        output::note(format_args!(
            "verified {file}: {shards} of cluster {cluster_id}, {users}, {waiting} unsettled direct deliveries, {bytes} bytes\nthe backup contains user data; store it securely"
        ));
        Ok(())
    }
}

/// A temporary file that is deleted on drop unless it has been renamed.
struct Unfinished(PathBuf);

impl Unfinished {
    fn beside(file: &Path) -> Unfinished {
        let mut name = file.file_name().unwrap_or_default().to_os_string();
        name.push(".unfinished");
        Unfinished(file.with_file_name(name))
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        // The file no longer exists if it was renamed.
        let _ = fs::remove_file(&self.0);
    }
}

async fn copy(api: &Api, cluster: &Cluster, path: &Path) -> anyhow::Result<()> {
    let file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path);
    let file = file.with_context(|| format!("cannot write {}", path.display()))?;
    let all = u16::try_from(cluster.shards.len()).context("the cluster reports too many shards")?;
    let header = BackupHeader { cluster_id: cluster.cluster_id.clone(), shards: all, made_at_ms: clock::wall_ms() };
    let mut writer = Writer::begin(BufWriter::new(file), &header)?;
    let mut shown = ProgressDisplay::new();
    for shard in 0..all {
        shown.count(shard.into(), all.into(), "shards copied");
        copy_shard(api, shard.into(), &mut writer).await.with_context(|| format!("cannot copy shard {shard}"))?;
    }
    let file = writer.finish()?.into_inner().map_err(|error| error.into_error())?;
    file.sync_all().with_context(|| format!("cannot write {}", path.display()))
}

async fn copy_shard(api: &Api, shard: u32, writer: &mut Writer<impl Write>) -> anyhow::Result<()> {
    let mut pieces = from_owner(api, shard).await?;
    while let Some(piece) = pieces.next().await? {
        writer.piece(&piece)?;
    }
    Ok(writer.end_shard()?)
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

async fn read_back(path: PathBuf) -> anyhow::Result<Summary> {
    let read = tokio::task::spawn_blocking(move || {
        let mut shown = ProgressDisplay::new();
        shown.say("verifying the backup");
        let summary = backup::check(&path, |_| {});
        drop(shown);
        summary
    });
    Ok(read.await??)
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
