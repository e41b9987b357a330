//! S3 objects. Errors are returned as text, to which the caller adds the operation and the URL.

mod environment;
mod explain;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use object_store::aws::AmazonS3;
use object_store::list::{PaginatedListOptions, PaginatedListStore as _};
use object_store::path::Path;
use object_store::{MultipartUpload, ObjectStoreExt as _, PutPayload};

/// The size of an uploaded part and of a downloaded range. Some servers require all parts but the last to be equal.
const PART_BYTES: usize = 8 * 1024 * 1024;
/// S3's limit for one object.
const PARTS_MAX: usize = 10_000;
/// A server-side copy is one request, so it must fit the request timeout. S3 also rejects it above 5 GB.
pub(super) const SERVER_COPY_BYTES_MAX: u64 = 256 * 1024 * 1024;
/// The time limit, including retries, for a request that transfers no backup data.
const SHORT_TIMEOUT: Duration = Duration::from_secs(15);
/// A page has up to 1,000 names.
const LIST_PAGES_MAX: usize = 100;

struct Bucket {
    name: String,
    store: AmazonS3,
    /// The endpoint, for error messages.
    endpoint: String,
}

impl Bucket {
    fn explain(&self, error: &object_store::Error) -> String {
        explain::request_error(error, &self.name, &self.endpoint)
    }

    fn timed_out(&self) -> String {
        format!("{} did not respond within {SHORT_TIMEOUT:?}; hint: {}", self.endpoint, explain::ENDPOINT_HINT)
    }

    /// Fetches the credentials before a request needs them, so that their absence is not reported as an S3 failure.
    async fn check_credentials(&self) -> Result<(), String> {
        let cause = match tokio::time::timeout(SHORT_TIMEOUT, self.store.credentials().get_credential()).await {
            Ok(Ok(_)) => return Ok(()),
            Ok(Err(error)) => explain::cause(&error),
            Err(_) => format!("no response within {SHORT_TIMEOUT:?}"),
        };
        Err(format!("no AWS credentials: requesting a role's credentials failed: {cause}; hint: {}", explain::MISSING_CREDENTIALS_HINT))
    }
}

/// The reason why an object was not deleted.
pub(super) enum DeleteError {
    /// The credentials or a retention policy forbid it.
    Denied,
    Failed(String),
}

/// A key or prefix in a bucket.
#[derive(Clone)]
pub struct Object {
    bucket: Arc<Bucket>,
    key: String,
}

impl Object {
    /// Reads the endpoint and credentials from the environment. Sends no request.
    pub(super) fn new(bucket: String, key: String) -> Result<Object, String> {
        let (store, endpoint) = environment::Environment::of_process().connect(&bucket)?;
        Ok(Object { bucket: Arc::new(Bucket { name: bucket, store, endpoint }), key })
    }

    pub(super) fn join(&self, name: &str) -> Object {
        if self.key.is_empty() { self.with_suffix(name) } else { self.with_suffix(&format!("/{name}")) }
    }

    pub(super) fn parent(&self) -> Object {
        let key = self.key.rsplit_once('/').map_or("", |(parent, _)| parent);
        Object { bucket: Arc::clone(&self.bucket), key: key.to_owned() }
    }

    pub(super) fn with_suffix(&self, suffix: &str) -> Object {
        Object { bucket: Arc::clone(&self.bucket), key: format!("{}{suffix}", self.key) }
    }

    /// Returns the last segment and the size of each key that starts with this key and has no further slash.
    pub(super) async fn list(&self) -> Result<BTreeMap<String, u64>, String> {
        self.bucket.check_credentials().await?;
        let (mut files, mut page_token) = (BTreeMap::new(), None);
        for _ in 0..LIST_PAGES_MAX {
            let options = PaginatedListOptions { delimiter: Some("/".into()), page_token, ..PaginatedListOptions::default() };
            let listed = tokio::time::timeout(SHORT_TIMEOUT, self.bucket.store.list_paginated(Some(self.key.as_str()), options)).await;
            let page = listed.map_err(|_| self.bucket.timed_out())?.map_err(|error| self.bucket.explain(&error))?;
            for object in &page.result.objects {
                files.extend(object.location.filename().map(|name| (name.to_owned(), object.size)));
            }
            page_token = page.page_token;
            if page_token.is_none() {
                return Ok(files);
            }
        }
        Err(format!("the listing has more than {LIST_PAGES_MAX} pages; hint: delete old backups, or use another prefix"))
    }

    /// Uses a listing, because the response to a HEAD request does not distinguish a missing bucket from a missing key.
    pub(super) async fn exists(&self) -> Result<bool, String> {
        let path = self.path()?;
        let Some(name) = path.filename() else { return Ok(false) };
        Ok(self.list().await?.contains_key(name))
    }

    pub(super) async fn delete(&self) -> Result<(), DeleteError> {
        let path = self.path().map_err(DeleteError::Failed)?;
        match tokio::time::timeout(SHORT_TIMEOUT, self.bucket.store.delete(&path)).await {
            Ok(Ok(()) | Err(object_store::Error::NotFound { .. })) => Ok(()),
            Ok(Err(object_store::Error::PermissionDenied { .. })) => Err(DeleteError::Denied),
            Ok(Err(error)) => Err(DeleteError::Failed(self.bucket.explain(&error))),
            Err(_) => Err(DeleteError::Failed(self.bucket.timed_out())),
        }
    }

    /// Copies this object of `bytes` bytes on the server.
    pub(super) async fn copy_to(&self, to: &Object, bytes: u64) -> Result<(), String> {
        let (from_path, to_path) = (self.path()?, to.path()?);
        self.bucket.store.copy(&from_path, &to_path).await.map_err(|error| self.bucket.explain(&error))?;
        // S3 can report a failed copy with status 200.
        let copied = to.size().await?;
        if copied != bytes {
            let remains = if to.delete().await.is_ok() { "" } else { ", and the incomplete copy could not be deleted" };
            return Err(format!("the server copied {copied} of {bytes} bytes{remains}"));
        }
        Ok(())
    }

    /// Starts a multipart upload. The object does not exist until the upload completes.
    pub(super) async fn upload(&self) -> Result<Upload, String> {
        let path = self.path()?;
        let multipart = self.bucket.store.put_multipart(&path).await.map_err(|error| self.bucket.explain(&error))?;
        Ok(Upload { bucket: Arc::clone(&self.bucket), multipart, part: Vec::new(), part_count: 0, is_complete: false })
    }

    pub(super) async fn download(&self) -> Result<Download, String> {
        self.bucket.check_credentials().await?;
        let size = self.size().await?;
        Ok(Download { bucket: Arc::clone(&self.bucket), path: self.path()?, offset: 0, size })
    }

    async fn size(&self) -> Result<u64, String> {
        let path = self.path()?;
        match tokio::time::timeout(SHORT_TIMEOUT, self.bucket.store.head(&path)).await {
            Ok(Ok(meta)) => Ok(meta.size),
            Ok(Err(error)) => Err(self.bucket.explain(&error)),
            Err(_) => Err(self.bucket.timed_out()),
        }
    }

    fn path(&self) -> Result<Path, String> {
        Path::parse(&self.key).map_err(|error| error.to_string())
    }
}

impl fmt::Display for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "s3://{}/{}", self.bucket.name, self.key)
    }
}

/// A multipart upload that holds one part in memory.
pub(super) struct Upload {
    bucket: Arc<Bucket>,
    multipart: Box<dyn MultipartUpload>,
    part: Vec<u8>,
    part_count: usize,
    is_complete: bool,
}

impl Upload {
    pub(super) async fn write(&mut self, mut bytes: &[u8]) -> Result<(), String> {
        while !bytes.is_empty() {
            if self.part.len() == PART_BYTES {
                self.send_part().await?;
            }
            let (head, rest) = bytes.split_at(bytes.len().min(PART_BYTES - self.part.len()));
            self.part.extend_from_slice(head);
            bytes = rest;
        }
        Ok(())
    }

    pub(super) async fn complete(&mut self) -> Result<(), String> {
        self.send_part().await?;
        let completed = self.multipart.complete().await;
        completed.map_err(|error| self.bucket.explain(&error))?;
        self.is_complete = true;
        Ok(())
    }

    pub(super) async fn abort(&mut self) -> Result<(), String> {
        if self.is_complete {
            return Ok(());
        }
        let aborted = tokio::time::timeout(SHORT_TIMEOUT, self.multipart.abort()).await;
        aborted.map_err(|_| self.bucket.timed_out())?.map_err(|error| self.bucket.explain(&error))
    }

    async fn send_part(&mut self) -> Result<(), String> {
        if self.part_count == PARTS_MAX {
            return Err(format!("the backup exceeds {PARTS_MAX} parts of {PART_BYTES} bytes; hint: back up to a file"));
        }
        self.part_count += 1;
        let sent = self.multipart.put_part(PutPayload::from(std::mem::take(&mut self.part))).await;
        sent.map_err(|error| self.bucket.explain(&error))
    }
}

/// Reads an object in ranges, so that the request timeout limits neither its size nor the speed of the reader.
pub(super) struct Download {
    bucket: Arc<Bucket>,
    path: Path,
    offset: u64,
    size: u64,
}

impl Download {
    pub(super) async fn next_chunk(&mut self) -> Result<Option<Bytes>, String> {
        let range = self.offset..self.size.min(self.offset + PART_BYTES as u64);
        if range.is_empty() {
            return Ok(None);
        }
        self.offset = range.end;
        let read = self.bucket.store.get_range(&self.path, range).await;
        read.map(Some).map_err(|error| self.bucket.explain(&error))
    }
}
