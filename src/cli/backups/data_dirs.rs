//! `engage backup --from-data-dir`: copies the shards from the data directories of stopped nodes.

use std::fs::Permissions;
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, anyhow};
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;

use crate::backup::Draft;
use crate::cli::output;
use crate::config::secrets;
use crate::node::backup::{DataDirs, ShardId};
use crate::util::clock;

const CHUNK_BYTES: usize = 256 * 1024;

pub(in crate::cli) async fn open(paths: &[PathBuf]) -> anyhow::Result<Arc<DataDirs>> {
    let paths = paths.to_vec();
    // The database panics on some kinds of damage.
    let opened = spawn_blocking(move || DataDirs::open(&paths)).await;
    let directories = opened.map_err(|_| anyhow!("a log is too damaged to open; hint: name the other directories without it"))??;
    warn_of_skipped(&directories.skipped);
    Ok(Arc::new(directories))
}

/// Returns the fingerprint of the secrets that a node generated. An unusable file must not prevent a recovery.
pub(in crate::cli) fn generated_secrets(data_dir: &Path) -> Option<String> {
    match secrets::read(data_dir) {
        Ok(stored) => stored.map(|stored| secrets::fingerprint(&stored.cluster.secret)),
        Err(error) => {
            output::note(format_args!("warning: {error}"));
            None
        }
    }
}

/// Appends every shard to `draft`.
pub(in crate::cli) async fn copy_all(directories: &Arc<DataDirs>, draft: &mut Draft) -> anyhow::Result<()> {
    let scratch = tempfile::Builder::new().permissions(Permissions::from_mode(0o700)).tempdir();
    let scratch = scratch.context("cannot create a temporary directory; hint: set TMPDIR")?;
    for shard in 0..directories.shard_count() {
        let (directories, scratch) = (Arc::clone(directories), scratch.path().to_owned());
        let recovered = spawn_blocking(move || directories.recover(ShardId(shard), &scratch)).await??;
        warn_of_skipped(&recovered.skipped);
        let last_entry = format!("{:.3}Z", clock::utc(recovered.last_entry_ms));
        output::note(format_args!("shard {shard}: last entry at {last_entry}, from {}", recovered.directory.display()));
        let (sender, mut chunks) = mpsc::channel(1);
        let writing = spawn_blocking(move || {
            let mut out = BufWriter::with_capacity(CHUNK_BYTES, ChunkSender(sender));
            recovered.write(&mut out).and_then(|()| out.flush())
        });
        while let Some(chunk) = chunks.recv().await {
            draft.write(&chunk).await?;
        }
        writing.await?.with_context(|| format!("cannot copy shard {shard}"))?;
        draft.end_shard();
    }
    output::note(format_args!("warning: the lost nodes may have confirmed more after these times; those deliveries may be shown again"));
    Ok(())
}

fn warn_of_skipped(causes: &[String]) {
    causes.iter().for_each(|cause| output::note(format_args!("warning: skipped an unreadable replica: {cause}")));
}

struct ChunkSender(mpsc::Sender<Vec<u8>>);

impl Write for ChunkSender {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.blocking_send(bytes.to_vec()).map(|()| bytes.len()).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
