//! The snapshot format: a header, checksummed chunks of state, then an overall checksum. Files, memory and network
//! transfers all use it.
//!
//! In a transfer or a backup, a shard's responses follow its snapshot. That section has the same framing, with its own
//! magic number and no header.

use std::io::{self, Read, Write};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use crate::ledger::Ledger;
use crate::ledger::model::ids::ShardId;
use crate::ledger::storage::snapshot::SnapshotError;
use crate::shard::state::content::{DetachedState, Frozen, Rebuild};
use crate::shard::types::SnapshotMeta;

const MAGIC: [u8; 4] = *b"ENGS";
const SECTION_MAGIC: [u8; 4] = *b"ENGR";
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
    #[error("unsupported snapshot format version {0}; hint: a newer release wrote it, so upgrade this program")]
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

/// The response section of a shard that has one.
pub(crate) type Section = Option<Box<dyn Read + Send>>;

/// Writes a shard as it appears in a backup, and returns its size. Blocks.
pub(crate) fn write_shard(out: &mut impl Write, header: &Header, view: Box<dyn Frozen>, section: Section) -> io::Result<u64> {
    let bytes = write(out, header, view.chunks())?;
    drop(view);
    Ok(bytes + section.map_or(Ok(0), |mut section| io::copy(&mut section, out))?)
}

/// Writes a snapshot and returns its length in bytes.
pub fn write(out: &mut (impl Write + ?Sized), header: &Header, chunks: impl Iterator<Item = Vec<u8>>) -> io::Result<u64> {
    let mut all = Xxh3::new();
    let mut bytes = 0;
    let header = postcard::to_vec(header).map_err(io::Error::other)?;
    out.write_all(&MAGIC)?;
    out.write_all(&VERSION.to_le_bytes())?;
    bytes += 6 + write_chunk(out, &mut all, &header)?;
    for chunk in chunks.filter(|chunk| !chunk.is_empty()) {
        bytes += write_chunk(out, &mut all, &chunk)?;
    }
    write_trailer(out, &all)?;
    Ok(bytes + 12)
}

fn write_trailer(out: &mut (impl Write + ?Sized), all: &Xxh3) -> io::Result<()> {
    out.write_all(&0u32.to_le_bytes())?;
    out.write_all(&all.digest().to_le_bytes())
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

/// Produces a response section from chunks, as it is read.
pub(crate) struct SectionStream<F> {
    /// Returns an empty chunk at the end.
    next_chunk: F,
    /// `None` once the trailer is in the buffer.
    all: Option<Xxh3>,
    buffer: io::Cursor<Vec<u8>>,
}

impl<F> SectionStream<F> {
    pub fn new(next_chunk: F) -> SectionStream<F> {
        SectionStream { next_chunk, all: Some(Xxh3::new()), buffer: io::Cursor::new([&SECTION_MAGIC[..], &VERSION.to_le_bytes()].concat()) }
    }
}

impl<F: FnMut() -> io::Result<Vec<u8>>> Read for SectionStream<F> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.buffer.position() == self.buffer.get_ref().len() as u64
            && let Some(all) = &mut self.all
        {
            let (chunk, mut framed) = ((self.next_chunk)()?, Vec::new());
            if chunk.is_empty() {
                write_trailer(&mut framed, all)?;
                self.all = None;
            } else {
                write_chunk(&mut framed, all, &chunk)?;
            }
            self.buffer = io::Cursor::new(framed);
        }
        self.buffer.read(into)
    }
}

/// Reads and verifies a snapshot of `shard` that nothing follows.
pub(crate) fn read(input: &mut impl Read, shard: ShardId, rebuild: Box<dyn Rebuild>) -> Result<(SnapshotMeta, DetachedState), ReadError> {
    let snapshot = read_before_section(input, shard, rebuild)?;
    expect_end(input)?;
    Ok(snapshot)
}

/// Reads and verifies a snapshot of `shard`, and leaves any response section unread.
pub(crate) fn read_before_section(
    input: &mut impl Read,
    shard: ShardId,
    mut rebuild: Box<dyn Rebuild>,
) -> Result<(SnapshotMeta, DetachedState), ReadError> {
    let meta = read_snapshot(input, shard, |chunk| rebuild.push(chunk))?;
    Ok((meta, rebuild.finish()?))
}

/// Verifies all checksums, including those of a response section, and returns the snapshot's metadata. Decodes nothing
/// else.
pub(crate) fn verify(input: &mut impl Read, shard: ShardId) -> Result<SnapshotMeta, ReadError> {
    let meta = read_snapshot(input, shard, |_| Ok(()))?;
    read_section(input, |_| Ok(()))?;
    Ok(meta)
}

fn read_snapshot(
    input: &mut impl Read,
    shard: ShardId,
    take: impl FnMut(&[u8]) -> Result<(), ReadError>,
) -> Result<SnapshotMeta, ReadError> {
    let mut reader = ChunkReader { input, all: Xxh3::new() };
    if reader.bytes::<4>()? != MAGIC {
        return Err(ReadError::NoSnapshot);
    }
    reader.version()?;
    let header = reader.chunk("header")?.ok_or(ReadError::NoSnapshot)?;
    let header: Header = postcard::from_bytes(&header).map_err(|_| ReadError::Encoding("the header is invalid".to_owned()))?;
    if header.shard != shard {
        return Err(ReadError::OtherShard(header.shard));
    }
    reader.rest(take)?;
    Ok(header.meta)
}

/// Reads the rest of the input after a snapshot, and passes the chunks of its response section to `take`. Returns
/// whether there was a section.
fn read_section(input: &mut impl Read, take: impl FnMut(&[u8]) -> Result<(), ReadError>) -> Result<bool, ReadError> {
    let mut magic = Vec::new();
    input.by_ref().take(SECTION_MAGIC.len() as u64).read_to_end(&mut magic)?;
    if magic != SECTION_MAGIC {
        return if magic.is_empty() { Ok(false) } else { Err(ReadError::TooLong) };
    }
    let mut reader = ChunkReader { input, all: Xxh3::new() };
    reader.version()?;
    reader.rest(take)?;
    expect_end(input)?;
    Ok(true)
}

/// Like `read_section`, but fails if `ledger` has stored responses and there is no section.
pub(crate) fn read_responses_of(
    ledger: &Ledger,
    input: &mut impl Read,
    take: impl FnMut(&[u8]) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let is_complete = read_section(input, take)? || ledger.response_sequence() == 0;
    if is_complete { Ok(()) } else { Err(ReadError::Encoding("the responses are missing".to_owned())) }
}

/// Fails if the input has more data.
pub(crate) fn expect_end(input: &mut impl Read) -> Result<(), ReadError> {
    if input.read(&mut [0])? == 0 { Ok(()) } else { Err(ReadError::TooLong) }
}

struct ChunkReader<'i, R> {
    input: &'i mut R,
    all: Xxh3,
}

impl<R: Read> ChunkReader<'_, R> {
    fn version(&mut self) -> Result<(), ReadError> {
        match u16::from_le_bytes(self.bytes()?) {
            VERSION => Ok(()),
            other => Err(ReadError::Version(other)),
        }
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

    /// Passes the remaining chunks to `take` and verifies the trailer.
    fn rest(mut self, mut take: impl FnMut(&[u8]) -> Result<(), ReadError>) -> Result<(), ReadError> {
        while let Some(chunk) = self.chunk("chunk")? {
            take(&chunk)?;
        }
        if self.bytes::<8>()? == self.all.digest().to_le_bytes() { Ok(()) } else { Err(ReadError::Checksum("trailer")) }
    }
}
