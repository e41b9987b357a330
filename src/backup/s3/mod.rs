//! S3 objects. Errors are returned as text, to which the caller adds the operation and the URL.

mod container;
mod environment;
mod explain;
mod timeouts;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::StreamExt as _;
use object_store::aws::AmazonS3;
use object_store::list::{PaginatedListOptions, PaginatedListStore as _};
use object_store::multipart::{MultipartStore as _, PartId};
use object_store::path::Path;
use object_store::{GetOptions, MultipartId, ObjectStore as _, ObjectStoreExt as _, PutPayload};

use environment::Environment;
use timeouts::Timeouts;

/// The size of an uploaded part and of a downloaded range. Some servers require all parts but the last to be equal.
const PART_BYTES: usize = 8 * 1024 * 1024;
/// S3's limit for one object.
const PARTS_MAX: usize = 10_000;
/// A server-side copy is one request, so it must fit the request timeout. S3 also rejects it above 5 GB.
pub(super) const SERVER_COPY_BYTES_MAX: u64 = 256 * 1024 * 1024;
/// The longest time for which a write to an [`Upload`] waits.
pub(super) const WRITE_TIME_MAX: Duration = Timeouts::UPLOADS.total().saturating_add(Timeouts::CREDENTIALS.total());
const LIST_NAMES_MAX: usize = 100_000;
/// A page has up to 1,000 names, but may have none, for example among the delete markers of a versioned bucket.
const LIST_PAGES_MAX: usize = 10_000;

struct Bucket {
    name: String,
    store: AmazonS3,
    /// Like `store`, with long timeouts for the requests that store data.
    uploads: AmazonS3,
    /// The endpoint, for error messages.
    endpoint: String,
}

impl Bucket {
    fn explain(&self, error: &object_store::Error) -> String {
        explain::request_error(error, &self.name, &self.endpoint)
    }

    /// Fetches the credentials before a request needs them, so that their absence is not reported as an S3 failure.
    async fn check_credentials(&self) -> Result<(), String> {
        let Err(error) = self.store.credentials().get_credential().await else { return Ok(()) };
        let cause = explain::cause(&error);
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
        Ok(Object { bucket: Arc::new(Environment::of_process().connect(&bucket)?), key })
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
            let listed = self.bucket.store.list_paginated(Some(self.key.as_str()), options).await;
            let page = listed.map_err(|error| self.bucket.explain(&error))?;
            // The library removes the slash from a folder's own key, which would then look like a file in that folder.
            for object in page.result.objects.iter().filter(|object| object.location.as_ref().starts_with(&self.key)) {
                files.extend(object.location.filename().map(|name| (name.to_owned(), object.size)));
            }
            // Some servers end the listing with an empty token.
            page_token = page.page_token.filter(|token| !token.is_empty());
            if page_token.is_none() {
                return Ok(files);
            }
            if files.len() > LIST_NAMES_MAX {
                break;
            }
        }
        Err(format!(
            "the listing exceeds {LIST_NAMES_MAX} names or {LIST_PAGES_MAX} pages; hint: delete old backups, or use another prefix"
        ))
    }

    /// Uses a listing, because the response to a HEAD request does not distinguish a missing bucket from a missing key.
    pub(super) async fn exists(&self) -> Result<bool, String> {
        let path = self.path()?;
        let Some(name) = path.filename() else { return Ok(false) };
        Ok(self.list().await?.contains_key(name))
    }

    pub(super) async fn delete(&self) -> Result<(), DeleteError> {
        let path = self.path().map_err(DeleteError::Failed)?;
        match self.bucket.store.delete(&path).await {
            Ok(()) | Err(object_store::Error::NotFound { .. }) => Ok(()),
            Err(object_store::Error::PermissionDenied { .. }) => Err(DeleteError::Denied),
            Err(error) => Err(DeleteError::Failed(self.bucket.explain(&error))),
        }
    }

    /// Copies this object of `bytes` bytes on the server.
    pub(super) async fn copy_to(&self, to: &Object, bytes: u64) -> Result<(), String> {
        let (from_path, to_path) = (self.path()?, to.path()?);
        self.bucket.uploads.copy(&from_path, &to_path).await.map_err(|error| self.bucket.explain(&error))?;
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
        let id = self.bucket.store.create_multipart(&path).await.map_err(|error| self.bucket.explain(&error))?;
        Ok(Upload { bucket: Arc::clone(&self.bucket), path, id, part: Vec::new(), sent: Vec::new(), is_complete: false })
    }

    pub(super) async fn download(&self) -> Result<Download, String> {
        self.bucket.check_credentials().await?;
        let size = self.size().await?;
        Ok(Download { bucket: Arc::clone(&self.bucket), path: self.path()?, offset: 0, size, e_tag: None })
    }

    async fn size(&self) -> Result<u64, String> {
        let meta = self.bucket.store.head(&self.path()?).await.map_err(|error| self.bucket.explain(&error))?;
        Ok(meta.size)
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
    path: Path,
    id: MultipartId,
    part: Vec<u8>,
    sent: Vec<PartId>,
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
        let completed = self.bucket.uploads.complete_multipart(&self.path, &self.id, self.sent.clone()).await;
        completed.map_err(|error| self.bucket.explain(&error))?;
        self.is_complete = true;
        Ok(())
    }

    pub(super) async fn abort(&mut self) -> Result<(), String> {
        if self.is_complete {
            return Ok(());
        }
        self.bucket.store.abort_multipart(&self.path, &self.id).await.map_err(|error| self.bucket.explain(&error))
    }

    async fn send_part(&mut self) -> Result<(), String> {
        if self.sent.len() == PARTS_MAX {
            return Err(format!("the backup exceeds {PARTS_MAX} parts of {PART_BYTES} bytes; hint: back up to a file"));
        }
        let payload = PutPayload::from(std::mem::take(&mut self.part));
        let sent = self.bucket.uploads.put_part(&self.path, &self.id, self.sent.len(), payload).await;
        self.sent.push(sent.map_err(|error| self.bucket.explain(&error))?);
        Ok(())
    }
}

/// Reads an object in ranges. A range that breaks off is continued, so that the request timeout limits neither the
/// object's size nor the speed of the link or the reader.
pub(super) struct Download {
    bucket: Arc<Bucket>,
    path: Path,
    offset: u64,
    size: u64,
    /// The entity tag of the ranges so far.
    e_tag: Option<String>,
}

impl Download {
    pub(super) async fn next_chunk(&mut self) -> Result<Option<Bytes>, String> {
        let range = self.offset..self.size.min(self.offset + PART_BYTES as u64);
        if range.is_empty() {
            return Ok(None);
        }
        let mut chunk = BytesMut::with_capacity((range.end - range.start) as usize);
        let response = self.bucket.store.get_opts(&self.path, GetOptions::default().with_range(Some(range))).await;
        let response = response.map_err(|error| self.bucket.explain(&error))?;
        if response.meta.size != self.size || (self.offset > 0 && response.meta.e_tag != self.e_tag) {
            return Err("the object was replaced while it was being read; hint: try again".to_owned());
        }
        self.e_tag.clone_from(&response.meta.e_tag);
        let mut body = response.into_stream();
        while let Some(bytes) = body.next().await {
            match bytes {
                Ok(bytes) => chunk.extend_from_slice(&bytes),
                Err(error) if chunk.is_empty() => return Err(self.bucket.explain(&error)),
                Err(_) => break,
            }
        }
        if chunk.is_empty() {
            return Err(format!("{} returned an empty range", self.bucket.endpoint));
        }
        self.offset += chunk.len() as u64;
        Ok(Some(chunk.freeze()))
    }
}
