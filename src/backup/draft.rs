//! Writes one backup under a temporary name, verifies it, and only then gives it its final name.

use xxhash_rust::xxh3::Xxh3;

use super::BackupError;
use super::location::{Location, Upload};
use crate::shard::backup::file::{BackupHeader, Writer};
use crate::shard::backup::restore::{self, Summary};

const IN_MEMORY: &str = "writing to a vector cannot fail";

/// A backup that is being written. Call [`Draft::discard`] after any error.
pub struct Draft {
    target: Location,
    unfinished: Location,
    upload: Upload,
    /// Encodes the file into a buffer, which is emptied after every chunk.
    writer: Writer<Vec<u8>>,
    /// The checksum and size of the data passed to `upload`.
    checksum: Xxh3,
    bytes: u64,
}

/// A verified backup.
pub struct Published {
    pub summary: Summary,
    pub bytes: u64,
    /// The reason why the temporary file remains, if it does. The backup is usable anyway.
    pub cleanup_error: Option<BackupError>,
}

impl Draft {
    /// Starts a backup that will be stored at `target`.
    ///
    /// # Errors
    /// [`BackupError::Storage`].
    pub async fn begin(target: &Location, header: &BackupHeader) -> Result<Draft, BackupError> {
        let unfinished = target.unfinished();
        let upload = unfinished.upload().await?;
        let writer = Writer::begin(Vec::new(), header).expect(IN_MEMORY);
        Ok(Draft { target: target.clone(), unfinished, upload, writer, checksum: Xxh3::new(), bytes: 0 })
    }

    /// Appends a chunk to the current shard.
    ///
    /// # Errors
    /// [`BackupError::Storage`].
    pub async fn write(&mut self, chunk: &[u8]) -> Result<(), BackupError> {
        self.writer.piece(chunk).expect(IN_MEMORY);
        self.flush().await
    }

    /// Ends the current shard.
    pub fn end_shard(&mut self) {
        self.writer.end_shard().expect(IN_MEMORY);
    }

    /// Completes the file, reads it back, checks that it can be restored, and moves it to the target.
    ///
    /// # Errors
    /// [`BackupError::Storage`] and [`BackupError::Restore`].
    pub async fn publish(&mut self) -> Result<Published, BackupError> {
        self.writer.end().expect(IN_MEMORY);
        self.flush().await?;
        self.upload.complete().await?;
        let summary = self.unfinished.read(|input| restore::check(input, None, |_| {})).await?;
        if !self.unfinished.promote(&self.target, self.bytes).await? {
            self.copy_to_target().await?;
        }
        let cleanup_error = self.unfinished.delete().await.err();
        Ok(Published { summary, bytes: self.bytes, cleanup_error })
    }

    /// Removes the uploaded parts and the temporary file.
    ///
    /// # Errors
    /// Returns [`BackupError::Storage`] if something may remain. It never has the name of a backup.
    pub(crate) async fn discard(mut self) -> Result<(), BackupError> {
        let aborted = self.upload.abort().await;
        let deleted = self.unfinished.delete().await;
        aborted.and(deleted)
    }

    async fn flush(&mut self) -> Result<(), BackupError> {
        let encoded = std::mem::take(self.writer.get_mut());
        self.checksum.update(&encoded);
        self.bytes += encoded.len() as u64;
        self.upload.write(&encoded).await
    }

    /// Copies an object that is too large for a server-side copy. The target appears only if the data is unchanged.
    async fn copy_to_target(&mut self) -> Result<(), BackupError> {
        let mut download = self.unfinished.download().await?;
        self.upload = self.target.upload().await?;
        let mut checksum = Xxh3::new();
        while let Some(chunk) = download.next_chunk().await? {
            checksum.update(&chunk);
            self.upload.write(&chunk).await?;
        }
        if checksum.digest() != self.checksum.digest() {
            return Err(self.unfinished.failed("copy", "the data changed after it was verified"));
        }
        self.upload.complete().await
    }
}

impl Drop for Draft {
    /// Covers a node that stops during a backup. If the file remains, the next scheduled backup deletes it.
    fn drop(&mut self) {
        if let Location::File(path) = &self.unfinished {
            // The file no longer exists if the draft was published or discarded.
            let _ = std::fs::remove_file(path);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    async fn begin(target: &Path, shards: u16) -> Draft {
        let header = BackupHeader { cluster_id: "c1".to_owned(), shards, made_at_ms: 7, generated_secrets: None };
        Draft::begin(&Location::File(target.to_owned()), &header).await.unwrap()
    }

    #[tokio::test]
    async fn backup_that_fails_verification_is_not_published() {
        let folder = tempfile::tempdir().unwrap();
        let mut draft = begin(&folder.path().join("one.backup"), 1).await;
        draft.write(b"not a snapshot").await.unwrap();
        draft.end_shard();
        assert!(matches!(draft.publish().await, Err(BackupError::Restore(_))));
        draft.discard().await.unwrap();
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
    }

    #[tokio::test]
    async fn streamed_copy_accepts_only_the_written_data() {
        let folder = tempfile::tempdir().unwrap();
        let (target, unfinished) = (folder.path().join("one.backup"), folder.path().join("one.backup.unfinished"));
        let mut draft = begin(&target, 1).await;
        draft.write(&vec![7; 600_000]).await.unwrap();
        draft.upload.complete().await.unwrap();
        let written = std::fs::read(&unfinished).unwrap();
        draft.copy_to_target().await.unwrap();
        assert!(std::fs::read(&target).unwrap() == written);

        std::fs::write(&unfinished, &written[1..]).unwrap();
        let error = draft.copy_to_target().await.unwrap_err().to_string();
        assert!(error.contains("changed after it was verified"), "{error}");
    }
}
