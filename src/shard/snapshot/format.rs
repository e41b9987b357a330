//! The snapshot format: a header, checksummed chunks of state, then an overall checksum. Files, memory and network
//! transfers all use it.

use std::io::{self, Read, Write};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use crate::ledger::model::ids::ShardId;
use crate::ledger::storage::snapshot::SnapshotError;
use crate::shard::state::content::{DetachedState, Rebuild};
use crate::shard::types::SnapshotMeta;

const MAGIC: [u8; 4] = *b"ENGS";
const VERSION: u16 = 1;
/// Far above any real chunk size. A longer chunk indicates damage.
const CHUNK_BYTES_MAX: u32 = 64 * 1024 * 1024;

/// Identifies the group and log position of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    pub shard: ShardId,
    pub meta: SnapshotMeta,
}

/// An error reading a snapshot.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("not a snapshot")]
    NoSnapshot,
    #[error("unsupported snapshot format version {0}")]
    Version(u16),
    #[error("{0} checksum mismatch")]
    Checksum(&'static str),
    #[error("cannot decode snapshot: {0}")]
    Encoding(String),
    #[error("snapshot belongs to shard {0}")]
    OtherShard(ShardId),
    #[error("unexpected data after the end of the snapshot")]
    TooLong,
    #[error("a newer snapshot already exists")]
    Stale,
    #[error("log ID does not match the expected ID")]
    OtherEntry,
}

impl From<SnapshotError> for ReadError {
    fn from(error: SnapshotError) -> Self {
        match error {
            SnapshotError::Version { found, .. } => ReadError::Version(found),
            SnapshotError::Damaged(what) => ReadError::Encoding(what.to_owned()),
        }
    }
}

/// Writes a snapshot and returns its length in bytes.
pub fn write(out: &mut (impl Write + ?Sized), header: &Header, chunks: impl Iterator<Item = Vec<u8>>) -> io::Result<u64> {
    let mut all = Xxh3::new();
    let mut bytes = 0;
    let header = postcard::to_stdvec(header).map_err(io::Error::other)?;
    out.write_all(&MAGIC)?;
    out.write_all(&VERSION.to_le_bytes())?;
    bytes += 6 + write_chunk(out, &mut all, &header)?;
    for chunk in chunks.filter(|chunk| !chunk.is_empty()) {
        bytes += write_chunk(out, &mut all, &chunk)?;
    }
    out.write_all(&0u32.to_le_bytes())?;
    out.write_all(&all.digest().to_le_bytes())?;
    Ok(bytes + 12)
}

fn write_chunk(out: &mut (impl Write + ?Sized), all: &mut Xxh3, chunk: &[u8]) -> io::Result<u64> {
    let length = u32::try_from(chunk.len())
        .ok()
        .filter(|length| *length <= CHUNK_BYTES_MAX)
        .ok_or_else(|| io::Error::other("snapshot chunk is too large"))?;
    let checksum = xxh3_64(chunk).to_le_bytes();
    all.update(&checksum);
    out.write_all(&length.to_le_bytes())?;
    out.write_all(&checksum)?;
    out.write_all(chunk)?;
    Ok(12 + u64::from(length))
}

/// Reads and verifies a whole snapshot of `shard`.
pub fn read(input: &mut impl Read, shard: ShardId, mut rebuild: Box<dyn Rebuild>) -> Result<(SnapshotMeta, DetachedState), ReadError> {
    let (mut reader, header) = ChunkReader::begin(input)?;
    if header.shard != shard {
        return Err(ReadError::OtherShard(header.shard));
    }
    while let Some(chunk) = reader.chunk("chunk")? {
        rebuild.push(&chunk)?;
    }
    reader.end()?;
    Ok((header.meta, rebuild.finish()?))
}

/// Verifies all checksums and returns the snapshot's metadata, without decoding the state.
pub fn verify(input: &mut impl Read, shard: ShardId) -> Result<SnapshotMeta, ReadError> {
    let (mut reader, header) = ChunkReader::begin(input)?;
    if header.shard != shard {
        return Err(ReadError::OtherShard(header.shard));
    }
    while reader.chunk("chunk")?.is_some() {}
    reader.end()?;
    Ok(header.meta)
}

struct ChunkReader<'i, R> {
    input: &'i mut R,
    all: Xxh3,
}

impl<'i, R: Read> ChunkReader<'i, R> {
    fn begin(input: &'i mut R) -> Result<(Self, Header), ReadError> {
        let mut reader = ChunkReader { input, all: Xxh3::new() };
        if reader.bytes::<4>()? != MAGIC {
            return Err(ReadError::NoSnapshot);
        }
        match u16::from_le_bytes(reader.bytes()?) {
            VERSION => {}
            other => return Err(ReadError::Version(other)),
        }
        let header = reader.chunk("header")?.ok_or(ReadError::NoSnapshot)?;
        let header = postcard::from_bytes(&header).map_err(|error| ReadError::Encoding(error.to_string()))?;
        Ok((reader, header))
    }

    fn bytes<const COUNT: usize>(&mut self) -> Result<[u8; COUNT], ReadError> {
        let mut bytes = [0; COUNT];
        self.input.read_exact(&mut bytes)?;
        Ok(bytes)
    }

    /// Returns `None` after the last chunk.
    fn chunk(&mut self, what: &'static str) -> Result<Option<Vec<u8>>, ReadError> {
        let length = u32::from_le_bytes(self.bytes()?);
        if length == 0 {
            return Ok(None);
        }
        if length > CHUNK_BYTES_MAX {
            return Err(ReadError::Encoding(format!("chunk of {length} bytes is too large")));
        }
        let checksum: [u8; 8] = self.bytes()?;
        let mut chunk = Vec::new();
        self.input.by_ref().take(u64::from(length)).read_to_end(&mut chunk)?;
        if chunk.len() != length as usize || xxh3_64(&chunk).to_le_bytes() != checksum {
            return Err(ReadError::Checksum(what));
        }
        self.all.update(&checksum);
        Ok(Some(chunk))
    }

    fn end(mut self) -> Result<(), ReadError> {
        if self.bytes::<8>()? != self.all.digest().to_le_bytes() {
            return Err(ReadError::Checksum("trailer"));
        }
        match self.input.read(&mut [0])? {
            0 => Ok(()),
            _ => Err(ReadError::TooLong),
        }
    }
}
