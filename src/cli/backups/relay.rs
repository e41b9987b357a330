//! Passes a shard from its owner to the backup, without making the owner wait for a slow destination.
//!
//! A node closes a connection that is not read for `limits.write_timeout`, and each shard of a cut can be read only
//! once. An upload can take longer, on a slow link or while S3 throttles it. The rest of the shard then goes through an
//! unnamed temporary file.

use std::pin::pin;
use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use tokio::fs::File;
use tokio::io::{AsyncReadExt as _, AsyncSeekExt as _, AsyncWriteExt as _};

/// Half of the default `limits.write_timeout`.
const PAUSE_MAX: Duration = Duration::from_secs(5);
const CHUNK_BYTES: usize = 256 * 1024;
const FILE_ERROR: &str = "the destination is slow, and the shard cannot be kept in a temporary file; hint: set TMPDIR to a \
                          directory with space for one shard";

/// Calls `write` with each chunk that `read` returns, in order.
pub(super) async fn relay(
    mut read: impl AsyncFnMut() -> anyhow::Result<Option<Bytes>>,
    mut write: impl AsyncFnMut(&[u8]) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let mut rest = loop {
        let Some(chunk) = read().await? else { return Ok(()) };
        let mut writing = pin!(write(&chunk));
        if let Ok(written) = tokio::time::timeout(PAUSE_MAX, &mut writing).await {
            written?;
            continue;
        }
        match tempfile::tempfile() {
            Ok(file) => break tokio::try_join!(writing, save(&mut read, File::from_std(file)))?.1,
            // A container may have no writable directory. The write can still finish before the owner gives up.
            Err(_) => writing.await?,
        }
    };
    let mut chunk = vec![0; CHUNK_BYTES];
    loop {
        match rest.read(&mut chunk).await.context(FILE_ERROR)? {
            0 => return Ok(()),
            length => write(&chunk[..length]).await?,
        }
    }
}

/// Writes the remaining chunks to `file`, and rewinds it.
async fn save(read: &mut impl AsyncFnMut() -> anyhow::Result<Option<Bytes>>, mut file: File) -> anyhow::Result<File> {
    while let Some(chunk) = read().await? {
        file.write_all(&chunk).await.context(FILE_ERROR)?;
    }
    // Only `flush` returns the error of the last write.
    file.flush().await.context(FILE_ERROR)?;
    file.rewind().await.context(FILE_ERROR)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use tokio::sync::Notify;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn shard_is_read_to_its_end_while_a_write_waits() {
        let is_read = Notify::new();
        let mut chunks = ["a", "b", "c", "d"].into_iter().map(Bytes::from);
        let mut written = Vec::new();
        let read = async || {
            let chunk = chunks.next();
            if chunk.is_none() {
                is_read.notify_one();
            }
            Ok(chunk)
        };
        let write = async |chunk: &[u8]| {
            if chunk == b"b" {
                is_read.notified().await;
            }
            written.extend_from_slice(chunk);
            Ok(())
        };
        relay(read, write).await.unwrap();
        assert_eq!(written, b"abcd");
    }
}
