//! `engage backup`: copies each shard from its owner into one file or S3 object, then reads it back to verify it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use clap::Args;
use serde_json::json;

use super::argument::BackupArgument;
use super::data_dirs;
use super::relay::relay;
use crate::backup::{BackupName, Draft, Location, Origin, Published};
use crate::cli::output;
use crate::cli::polling::{WaitLimit, is_transient};
use crate::cli::progress::ProgressDisplay;
use crate::cli::target::{Permission, Target};
use crate::client::{Api, ApiError, Copied, Pieces};
use crate::config::{Span, secrets};
use crate::node::backup::{BackupHeader, DataDirs};
use crate::util::clock;

/// How long to wait for a shard's owner to respond before the backup fails.
const OWNER_TIMEOUT: Span = Span::from_secs(30);
const OWNER_RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// A backup starts again if a shard changes its owner meanwhile, up to this many attempts.
const ATTEMPTS_MAX: u32 = 5;

#[derive(Debug, Args)]
pub(in crate::cli) struct Backup {
    /// Backup file to create, or an `s3://bucket/prefix` or `file:///directory` URL to create it under
    #[arg(required_unless_present_any = ["list", "verify"])]
    file: Option<PathBuf>,
    /// List the cluster, time and size of each backup in a directory or under a URL
    #[arg(long, value_name = "URL", conflicts_with_all = ["file", "verify"])]
    list: Option<PathBuf>,
    /// Check that a backup can be restored; for a directory or prefix, check its newest backup
    #[arg(long, value_name = "FILE_OR_URL", conflicts_with = "file")]
    verify: Option<PathBuf>,
    /// Read the data directory of a stopped node instead of a running cluster; repeat for each surviving node
    #[arg(long, value_name = "DIR", requires = "file", conflicts_with_all = ["list", "verify"])]
    from_data_dir: Vec<PathBuf>,
    /// Print the summary as JSON
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    target: Target,
}

/// Where the shards are read from.
enum Source {
    Cluster(Api),
    DataDirs(Arc<DataDirs>),
}

impl Backup {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        match (&self.file, &self.list, &self.verify) {
            (Some(path), _, _) => self.back_up(path).await,
            (_, Some(url), _) => self.list(url).await,
            (_, _, Some(path)) => self.verify(path).await,
            (None, None, None) => unreachable!("clap requires one of the three"),
        }
    }

    async fn back_up(&self, path: &Path) -> anyhow::Result<()> {
        let argument = BackupArgument::parse(path)?;
        if path.is_dir() {
            bail!("{} is a directory; hint: name a file in it, or pass its file:/// URL to get a generated name", path.display());
        }
        if let BackupArgument::Single(file) = &argument
            && (path.exists() || file.is_file().await?)
        {
            bail!("{file} already exists; hint: a backup never overwrites a file, choose another name");
        }
        let (header, source) = self.open_source().await?;
        let BackupHeader { cluster_id, shards: shard_count, made_at_ms, .. } = header.clone();
        let file = match argument {
            BackupArgument::Single(file) => file,
            BackupArgument::Directory(directory) => {
                directory.prepare_directory().await?;
                directory.join(&BackupName { made_at_ms, cluster_id: cluster_id.clone(), origin: Origin::Manual }.to_string())
            }
        };
        let shards = output::count(shard_count.into(), "shard");
        output::note(format_args!("copying {shards} of cluster {cluster_id} to {file}"));
        let Published { summary, bytes, cleanup_error } = create(&source, &file, &header).await?;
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
        if header.generated_secrets.is_some() {
            output::note(format_args!(
                "a restore also needs {} from the node's data directory; hint: keep a copy on another machine, apart from the backups",
                secrets::FILE_NAME
            ));
        }
        Ok(())
    }

    /// Returns the header of a backup that starts now, and the source of its shards.
    async fn open_source(&self) -> anyhow::Result<(BackupHeader, Source)> {
        let made_at_ms = clock::wall_ms();
        if let Some(first) = self.from_data_dir.first() {
            let directories = data_dirs::open(&self.from_data_dir).await?;
            let generated_secrets = data_dirs::generated_secrets(first);
            let header = BackupHeader {
                cluster_id: directories.cluster_id.clone(),
                shards: directories.shard_count(),
                made_at_ms,
                generated_secrets,
            };
            return Ok((header, Source::DataDirs(directories)));
        }
        let api = self.target.api(Permission::Admin)?;
        let status = api.cluster_status().await?;
        let shards = u16::try_from(status.cluster.shards.len()).context("the cluster reports too many shards")?;
        let header =
            BackupHeader { cluster_id: status.cluster.cluster_id, shards, made_at_ms, generated_secrets: status.generated_secrets };
        Ok((header, Source::Cluster(api)))
    }
}

async fn create(source: &Source, file: &Location, header: &BackupHeader) -> anyhow::Result<Published> {
    let mut attempts = 1;
    loop {
        let mut draft = Draft::begin(file, header).await?;
        let error = match fill(source, header.shards, &mut draft).await {
            Ok(published) => return Ok(published),
            Err(error) => error,
        };
        if let Err(error) = draft.discard().await {
            output::note(format_args!("warning: {error}"));
        }
        if status_of(&error) != Some(404) {
            return Err(error);
        }
        if attempts == ATTEMPTS_MAX {
            bail!("shards kept changing their owners during the backup; hint: wait until engage status shows a stable cluster");
        }
        output::note(format_args!("a shard changed its owner; starting again"));
        attempts += 1;
    }
}

async fn fill(source: &Source, shard_count: u16, draft: &mut Draft) -> anyhow::Result<Published> {
    match source {
        Source::Cluster(api) => copy_all(api, shard_count, draft).await?,
        Source::DataDirs(directories) => data_dirs::copy_all(directories, draft).await?,
    }
    let mut display = ProgressDisplay::new();
    display.set_message("verifying the backup");
    Ok(draft.publish().await?)
}

async fn copy_all(api: &Api, shard_count: u16, draft: &mut Draft) -> anyhow::Result<()> {
    let mut display = ProgressDisplay::new();
    let cut = rand::random();
    for shard in 0..shard_count {
        display.count(shard.into(), shard_count.into(), "shards copied");
        copy_shard(api, shard.into(), cut, draft).await.with_context(|| format!("cannot copy shard {shard}"))?;
    }
    Ok(())
}

fn status_of(error: &anyhow::Error) -> Option<u16> {
    error.downcast_ref::<ApiError>()?.status()
}

async fn copy_shard(api: &Api, shard: u32, cut: u64, draft: &mut Draft) -> anyhow::Result<()> {
    let mut pieces = from_owner(api, shard, cut).await?;
    relay(async || Ok(pieces.next().await?), async |chunk: &[u8]| Ok(draft.write(chunk).await?)).await?;
    draft.end_shard();
    Ok(())
}

/// Requests a shard from its owner, following redirects. An unreachable owner may have died, so this retries through
/// the original node, which soon learns the new owner.
async fn from_owner(api: &Api, shard: u32, cut: u64) -> anyhow::Result<Pieces> {
    let wait_limit = WaitLimit::new(OWNER_TIMEOUT);
    let mut reported = String::new();
    loop {
        let url = match wait_limit.call(async || api.copy_shard_of_cut(shard, Some(cut)).await, is_transient).await? {
            Copied::Here(pieces) => return Ok(pieces),
            Copied::Elsewhere(url) => url,
        };
        let obstacle = match api.at(&url)?.copy_shard_of_cut(shard, Some(cut)).await {
            Ok(Copied::Here(pieces)) => return Ok(pieces),
            Ok(Copied::Elsewhere(_)) => "the shard is changing its owner".to_owned(),
            Err(error) if is_transient(&error) && !error.is_other_scheme() => without_hint(&error),
            Err(error) => return Err(of_owner(error)),
        };
        if wait_limit.is_over() {
            bail!(
                "gave up after {OWNER_TIMEOUT}: {obstacle}; hint: this machine must reach every node at the HTTP address that engage status shows"
            );
        }
        if obstacle != reported {
            output::note(format_args!("waiting for the owner of shard {shard}: {obstacle}"));
            reported = obstacle;
        }
        tokio::time::sleep(OWNER_RETRY_INTERVAL).await;
    }
}

/// Replaces the hints that suggest another `--url`. The owner's address comes from the cluster, so that cannot help.
fn of_owner(error: ApiError) -> anyhow::Error {
    let hint = if error.is_other_name() {
        "a node whose http.listen is 0.0.0.0 or [::] is reached by the host in its cluster.advertise; set that to a name in its certificate"
    } else if error.is_other_scheme() {
        "only some nodes have HTTP TLS; finish turning it on or off, then run the backup again"
    } else {
        return error.into();
    };
    anyhow!("{}; hint: {hint}", without_hint(&error))
}

fn without_hint(error: &ApiError) -> String {
    let message = error.to_string();
    message.split_once("; hint:").map_or(message.as_str(), |(cause, _)| cause).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_mismatch_hints_at_cluster_advertise() {
        let cause = "invalid peer certificate: certificate not valid for name \"10.0.0.2\"; certificate is only valid for DnsName(\"n2\")";
        let error = ApiError::NoAnswer { url: "https://10.0.0.2:7400".to_owned(), cause: cause.to_owned() };
        assert!(!is_transient(&error), "a retry would fail the same way");
        let message = of_owner(error).to_string();
        assert!(
            message.contains("https://10.0.0.2:7400") && message.contains("cluster.advertise") && !message.contains("--url"),
            "{message}"
        );
    }
}
