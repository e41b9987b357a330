//! The storage operations that backups need, on a local path or an S3 key.
//!
//! Local files do not go through `object_store`, which would make them readable by every user and would hide the
//! leftovers of a crash from listings.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use bytes::{Buf as _, Bytes};
use tokio::fs;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::mpsc;

use super::catalog::{BackupName, Catalog, NAME_START, UNFINISHED};
use super::{BackupError, s3};
use crate::config::BackupUrl;
use crate::shard::backup::restore::{Input, RestoreError};

const FILE_CHUNK_BYTES: usize = 256 * 1024;
/// A file is synced in parts of this size. One large sync would stall the commits of a node on the same disk.
const SYNC_BYTES: usize = 4 * 1024 * 1024;
const READ: &str = "read the backup";

/// A file or directory, or an S3 object or prefix.
#[derive(Clone)]
pub enum Location {
    File(PathBuf),
    S3(s3::Object),
}

impl Location {
    /// Prepares access to `url`. Sends no request.
    ///
    /// # Errors
    /// Fails if the `AWS_*` variables are invalid.
    pub fn new(url: BackupUrl) -> Result<Location, BackupError> {
        match url {
            BackupUrl::File(path) => Ok(Location::File(path)),
            BackupUrl::S3 { bucket, key } => {
                let location = format!("s3://{bucket}/{key}");
                s3::Object::new(bucket, key).map(Location::S3).map_err(|cause| BackupError::Storage { action: "use", location, cause })
            }
        }
    }

    /// Returns the location of a file in this directory.
    #[must_use]
    pub fn join(&self, name: &str) -> Location {
        match self {
            Location::File(path) => Location::File(path.join(name)),
            Location::S3(object) => Location::S3(object.join(name)),
        }
    }

    /// Returns the directory of this file.
    #[must_use]
    pub fn parent(&self) -> Location {
        match self {
            Location::File(path) => Location::File(path.with_file_name(".")),
            Location::S3(object) => Location::S3(object.parent()),
        }
    }

    /// Returns the temporary location of this backup.
    pub(super) fn unfinished(&self) -> Location {
        match self {
            Location::File(path) => {
                let mut name = path.file_name().unwrap_or_default().to_os_string();
                name.push(UNFINISHED);
                Location::File(path.with_file_name(name))
            }
            Location::S3(object) => Location::S3(object.with_suffix(UNFINISHED)),
        }
    }

    /// Returns the verified backups in this directory, newest first.
    ///
    /// # Errors
    /// [`BackupError::Storage`].
    pub async fn backups(&self) -> Result<Vec<BackupName>, BackupError> {
        Ok(self.catalog().await?.backups)
    }

    pub(super) async fn catalog(&self) -> Result<Catalog, BackupError> {
        Ok(Catalog::new(&self.list(NAME_START).await?.into_keys().collect::<Vec<_>>()))
    }

    /// Returns the name and size of each file in this directory whose name begins with `start`.
    pub(super) async fn list(&self, start: &str) -> Result<BTreeMap<String, u64>, BackupError> {
        match self {
            Location::File(path) => list_directory(path, start).await.map_err(|error| self.failed("list", error)),
            Location::S3(object) => object.join(start).list().await.map_err(|cause| self.failed("list", cause)),
        }
    }

    /// Fails if a local directory is missing, which may mean that its volume is not mounted. S3 always passes.
    pub(crate) async fn require_directory(&self) -> Result<(), BackupError> {
        let Location::File(path) = self else { return Ok(()) };
        match fs::metadata(path).await {
            Ok(metadata) if metadata.is_dir() => Ok(()),
            Ok(_) => Err(self.failed("use", "it is not a directory")),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                Err(self.failed("use", "the directory does not exist; hint: mount its volume, or create it"))
            }
            Err(error) => Err(self.failed("use", error)),
        }
    }

    /// Whether a file or object exists here. A prefix or directory does not count.
    ///
    /// # Errors
    /// Fails if the bucket is missing or cannot be listed.
    pub async fn is_file(&self) -> Result<bool, BackupError> {
        match self {
            Location::File(path) => Ok(fs::metadata(path).await.is_ok_and(|metadata| !metadata.is_dir())),
            Location::S3(object) => object.exists().await.map_err(|cause| self.failed("access", cause)),
        }
    }

    /// Creates a local directory if it is missing. For S3, checks that the bucket exists, because some servers would
    /// create a misspelt bucket on the first upload.
    ///
    /// # Errors
    /// [`BackupError::Storage`].
    pub(crate) async fn prepare_directory(&self) -> Result<(), BackupError> {
        let Location::File(path) = self else { return self.catalog().await.map(drop) };
        let mut builder = fs::DirBuilder::new();
        builder.recursive(true).mode(0o700);
        builder.create(path).await.map_err(|error| self.failed("create", error))
    }

    /// Deletes the file. A missing file is not an error.
    pub(super) async fn delete(&self) -> Result<(), BackupError> {
        let denied = || BackupError::DeleteDenied { location: self.to_string() };
        match self {
            Location::File(path) => match fs::remove_file(path).await {
                Err(error) if error.kind() == ErrorKind::PermissionDenied => Err(denied()),
                Err(error) if error.kind() != ErrorKind::NotFound => Err(self.failed("delete", error)),
                _ => Ok(()),
            },
            Location::S3(object) => object.delete().await.map_err(|error| match error {
                s3::DeleteError::Denied => denied(),
                s3::DeleteError::Failed(cause) => self.failed("delete", cause),
            }),
        }
    }

    /// Makes a file of `bytes` bytes appear at `to`, atomically and durably. The original may remain. Returns `false`
    /// if the storage cannot do that, so that the caller has to copy the data.
    pub(super) async fn promote(&self, to: &Location, bytes: u64) -> Result<bool, BackupError> {
        match (self, to) {
            (Location::File(from), Location::File(path)) => rename_file(from, path).await.map_err(|error| to.failed("create", error))?,
            (Location::S3(from), Location::S3(object)) if bytes <= s3::SERVER_COPY_BYTES_MAX => {
                from.copy_to(object, bytes).await.map_err(|cause| to.failed("create", cause))?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    pub(super) async fn upload(&self) -> Result<Upload, BackupError> {
        let sink = match self {
            Location::File(path) => {
                let mut options = fs::OpenOptions::new();
                options.write(true).create(true).truncate(true).mode(0o600);
                Sink::File { file: options.open(path).await.map_err(|error| self.failed("write", error))?, unsynced: 0 }
            }
            Location::S3(object) => Sink::S3(object.upload().await.map_err(|cause| self.failed("write", cause))?),
        };
        Ok(Upload { location: self.clone(), sink })
    }

    pub(super) async fn download(&self) -> Result<Download, BackupError> {
        let source = match self {
            Location::File(path) => Source::File(fs::File::open(path).await.map_err(|error| self.failed(READ, error))?),
            Location::S3(object) => Source::S3(object.download().await.map_err(|cause| self.failed(READ, cause))?),
        };
        Ok(Download { location: self.clone(), source })
    }

    /// Streams the backup to `work`, which runs on a thread that may block.
    ///
    /// # Errors
    /// Returns [`BackupError::Storage`] if the transfer fails, and [`BackupError::Restore`] if only `work` fails.
    pub async fn read<T, F>(&self, work: F) -> Result<T, BackupError>
    where
        T: Send + 'static,
        F: FnOnce(Input) -> Result<T, RestoreError> + Send + 'static,
    {
        let download = self.download().await?;
        let (sender, chunks) = mpsc::channel(1);
        let input = Input { name: self.to_string().into(), bytes: Box::new(ChunkReader { chunks, chunk: Bytes::new() }) };
        let working = tokio::task::spawn_blocking(move || work(input));
        let sent = download.send_to(sender).await;
        let result = working.await.map_err(|error| self.failed(READ, error))?;
        // To `work`, a failed transfer looks like a truncated backup, so the transfer's error comes first.
        sent?;
        result.map_err(BackupError::Restore)
    }

    pub(super) fn failed(&self, action: &'static str, cause: impl fmt::Display) -> BackupError {
        BackupError::Storage { action, location: self.to_string(), cause: cause.to_string() }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Location::File(path) => write!(f, "{}", path.display()),
            Location::S3(object) => write!(f, "{object}"),
        }
    }
}

/// A file that is being written.
pub(super) struct Upload {
    location: Location,
    sink: Sink,
}

enum Sink {
    File { file: fs::File, unsynced: usize },
    S3(s3::Upload),
}

impl Upload {
    pub(super) async fn write(&mut self, bytes: &[u8]) -> Result<(), BackupError> {
        let written = match &mut self.sink {
            Sink::File { file, unsynced } => write_file(file, unsynced, bytes).await.map_err(|error| error.to_string()),
            Sink::S3(upload) => upload.write(bytes).await,
        };
        written.map_err(|cause| self.location.failed("write", cause))
    }

    /// Stores the file durably.
    pub(super) async fn complete(&mut self) -> Result<(), BackupError> {
        let completed = match &mut self.sink {
            Sink::File { file, .. } => sync_file(file).await.map_err(|error| error.to_string()),
            Sink::S3(upload) => upload.complete().await,
        };
        completed.map_err(|cause| self.location.failed("write", cause))
    }

    /// Frees the parts of an incomplete S3 upload.
    pub(super) async fn abort(&mut self) -> Result<(), BackupError> {
        let Sink::S3(upload) = &mut self.sink else { return Ok(()) };
        let aborted = upload.abort().await;
        aborted.map_err(|cause| self.location.failed("abort the upload of", cause))
    }
}

/// A file that is being read.
pub(super) struct Download {
    location: Location,
    source: Source,
}

enum Source {
    File(fs::File),
    S3(s3::Download),
}

impl Download {
    /// Returns the next chunk, or `None` at the end of the file.
    pub(super) async fn next_chunk(&mut self) -> Result<Option<Bytes>, BackupError> {
        let read = match &mut self.source {
            Source::File(file) => read_file_chunk(file).await.map_err(|error| error.to_string()),
            Source::S3(download) => download.next_chunk().await,
        };
        read.map_err(|cause| self.location.failed(READ, cause))
    }

    /// Sends chunks until the file ends or the receiver is dropped.
    async fn send_to(mut self, sender: mpsc::Sender<Bytes>) -> Result<(), BackupError> {
        while let Some(chunk) = self.next_chunk().await? {
            if sender.send(chunk).await.is_err() {
                break;
            }
        }
        Ok(())
    }
}

/// A blocking reader for the chunks of a [`Download`].
struct ChunkReader {
    chunks: mpsc::Receiver<Bytes>,
    chunk: Bytes,
}

impl Read for ChunkReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.chunk.is_empty() {
            let Some(chunk) = self.chunks.blocking_recv() else { return Ok(0) };
            self.chunk = chunk;
        }
        let count = buffer.len().min(self.chunk.len());
        self.chunk.copy_to_slice(&mut buffer[..count]);
        Ok(count)
    }
}

/// A path that is no directory has no files.
async fn list_directory(path: &Path, start: &str) -> io::Result<BTreeMap<String, u64>> {
    let mut files = BTreeMap::new();
    let mut entries = match fs::read_dir(path).await {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => return Ok(files),
        entries => entries?,
    };
    while let Some(entry) = entries.next_entry().await? {
        let Some(name) = entry.file_name().into_string().ok().filter(|name| name.starts_with(start)) else { continue };
        match fs::metadata(entry.path()).await {
            // Another node has just renamed or pruned the file.
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::StaleNetworkFileHandle) => {}
            metadata => files.extend([(name, metadata?.len())]),
        }
    }
    Ok(files)
}

async fn read_file_chunk(file: &mut fs::File) -> io::Result<Option<Bytes>> {
    let mut chunk = vec![0; FILE_CHUNK_BYTES];
    let count = file.read(&mut chunk).await?;
    chunk.truncate(count);
    Ok((count > 0).then(|| Bytes::from(chunk)))
}

async fn write_file(file: &mut fs::File, unsynced: &mut usize, bytes: &[u8]) -> io::Result<()> {
    file.write_all(bytes).await?;
    *unsynced += bytes.len();
    if *unsynced >= SYNC_BYTES {
        *unsynced = 0;
        sync_file(file).await?;
    }
    Ok(())
}

async fn sync_file(file: &mut fs::File) -> io::Result<()> {
    // Tokio writes in the background, and only `flush` returns the error of the last write.
    file.flush().await?;
    file.sync_all().await
}

/// Renames a file and syncs its directory, so that a power loss cannot undo the rename after older backups are pruned.
async fn rename_file(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to).await?;
    let directory = to.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let synced = match fs::File::open(directory).await {
        Ok(directory) => directory.sync_all().await,
        Err(error) => Err(error),
    };
    match synced {
        // Write-only directories and some network file systems cannot be synced.
        Err(error) if matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::InvalidInput | ErrorKind::Unsupported) => Ok(()),
        synced => synced,
    }
}
