//! Snapshot bytes, in memory or in a file.

use std::fs::File;
use std::io::{self, BufReader, Read, Seek, Write};
use std::path::Path;

use bytes::{Buf, Bytes};

/// Maximum size of a transfer. A sender announces this length if the real one is not known in advance.
pub(crate) const LENGTH_MAX_BYTES: u64 = 1 << 41;

/// A snapshot's bytes, to be read once from the start.
pub enum SnapshotData {
    Memory(Bytes),
    File(File),
    /// A snapshot followed by a response section, which is produced while it is read.
    Stream(Box<dyn Read + Send>),
}

impl SnapshotData {
    /// The size in bytes, or [`LENGTH_MAX_BYTES`] for a stream.
    pub fn length(&self) -> io::Result<u64> {
        match self {
            SnapshotData::Memory(bytes) => Ok(bytes.len() as u64),
            SnapshotData::File(file) => Ok(file.metadata()?.len()),
            SnapshotData::Stream(_) => Ok(LENGTH_MAX_BYTES),
        }
    }

    /// Passes the bytes to `read`, then returns them rewound to the start.
    pub(crate) fn read_ahead<T>(self, read: impl FnOnce(&mut dyn Read) -> T) -> io::Result<(SnapshotData, T)> {
        match self {
            SnapshotData::Memory(bytes) => {
                let result = read(&mut bytes.clone().reader());
                Ok((SnapshotData::Memory(bytes), result))
            }
            SnapshotData::File(mut file) => {
                let result = read(&mut BufReader::with_capacity(256 * 1024, &file));
                file.rewind()?;
                Ok((SnapshotData::File(file), result))
            }
            SnapshotData::Stream(_) => Err(io::Error::other("a streamed snapshot cannot be read twice")),
        }
    }

    pub(crate) fn into_reader(self) -> Box<dyn Read + Send> {
        match self {
            SnapshotData::Memory(bytes) => Box::new(bytes.reader()),
            SnapshotData::File(file) => Box::new(BufReader::with_capacity(256 * 1024, file)),
            SnapshotData::Stream(stream) => stream,
        }
    }
}

/// A buffer for an incoming snapshot.
pub(crate) enum Spool {
    Memory(Vec<u8>),
    /// Already unlinked, so that a crash leaves nothing behind.
    File(File),
}

impl Spool {
    /// Creates a spool file next to `path`. Blocks.
    pub fn beside(path: &Path) -> io::Result<Spool> {
        let name = path.with_extension("incoming");
        let file = File::options().read(true).write(true).create(true).truncate(true).open(&name)?;
        std::fs::remove_file(&name)?;
        Ok(Spool::File(file))
    }

    /// Appends a chunk. Blocks.
    pub fn push(&mut self, chunk: &[u8]) -> io::Result<()> {
        match self {
            Spool::Memory(bytes) => bytes.write_all(chunk),
            Spool::File(file) => file.write_all(chunk),
        }
    }

    /// Returns the collected bytes. Blocks.
    pub fn finish(self) -> io::Result<SnapshotData> {
        match self {
            Spool::Memory(bytes) => Ok(SnapshotData::Memory(Bytes::from(bytes))),
            Spool::File(mut file) => {
                file.rewind()?;
                Ok(SnapshotData::File(file))
            }
        }
    }
}
