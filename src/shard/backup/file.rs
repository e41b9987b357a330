//! The backup file format: a header, each shard's snapshot in checksummed chunks, then an overall checksum. The
//! checksums detect a file that is truncated, corrupted or spliced from two backups.

use std::io::{self, Read, Write};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

const MAGIC: [u8; 4] = *b"ENGB";
const VERSION: u16 = 1;
/// Far above any real chunk size. A longer chunk indicates damage.
const CHUNK_BYTES_MAX: u32 = 16 * 1024 * 1024;

/// The header of a backup file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupHeader {
    /// The source cluster. A restored cluster gets a new ID.
    pub cluster_id: String,
    pub shards: u16,
    /// Creation time in ms since the Unix epoch, by the clock of the machine that wrote the file.
    pub made_at_ms: u64,
    /// The fingerprint of the cluster's secrets, if it generated them. It follows the other fields, where releases
    /// before 0.9.0 ignore it.
    #[serde(skip)]
    pub generated_secrets: Option<String>,
}

/// An error reading a backup file.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("{0}")]
    Io(io::Error),
    #[error("not a backup file")]
    NoBackup,
    #[error("file has format version {found}, but this program reads version {VERSION}; hint: restore it with the release that created it")]
    Version { found: u16 },
    #[error("file is truncated; hint: use another backup")]
    Cut,
    #[error("damaged {0}; hint: use another backup")]
    Damaged(&'static str),
    #[error("unexpected data after the end of the backup; hint: use another backup")]
    TooLong,
}

impl From<io::Error> for FileError {
    fn from(error: io::Error) -> Self {
        if error.kind() == io::ErrorKind::UnexpectedEof { FileError::Cut } else { FileError::Io(error) }
    }
}

/// Writes a backup, shard by shard.
pub struct Writer<W> {
    out: W,
    all: Xxh3,
}

impl<W: Write> Writer<W> {
    /// Writes the header.
    ///
    /// # Errors
    /// Returns any I/O error from `out`.
    pub fn begin(mut out: W, header: &BackupHeader) -> io::Result<Writer<W>> {
        out.write_all(&MAGIC)?;
        out.write_all(&VERSION.to_le_bytes())?;
        let mut writer = Writer { out, all: Xxh3::new() };
        writer.piece(&postcard::to_vec(&(header, &header.generated_secrets)).map_err(io::Error::other)?)?;
        Ok(writer)
    }

    /// Appends bytes to the current shard.
    ///
    /// # Errors
    /// Returns any I/O error from `out`.
    pub fn piece(&mut self, bytes: &[u8]) -> io::Result<()> {
        for bytes in bytes.chunks(CHUNK_BYTES_MAX as usize) {
            let length = u32::try_from(bytes.len()).expect("chunk length is at most CHUNK_BYTES_MAX");
            self.write_chunk_header(length, xxh3_64(bytes))?;
            self.out.write_all(bytes)?;
        }
        Ok(())
    }

    /// Ends the current shard.
    ///
    /// # Errors
    /// Returns any I/O error from `out`.
    pub fn end_shard(&mut self) -> io::Result<()> {
        self.write_chunk_header(0, 0)
    }

    /// Writes the overall checksum and returns the underlying writer.
    ///
    /// # Errors
    /// Returns any I/O error from `out`.
    pub fn finish(mut self) -> io::Result<W> {
        self.end()?;
        Ok(self.out)
    }

    /// Writes the overall checksum. Nothing may be written afterwards.
    pub(crate) fn end(&mut self) -> io::Result<()> {
        self.out.write_all(&self.all.digest().to_le_bytes())?;
        self.out.flush()
    }

    pub(crate) fn get_mut(&mut self) -> &mut W {
        &mut self.out
    }

    fn write_chunk_header(&mut self, length: u32, checksum: u64) -> io::Result<()> {
        let (length, checksum) = (length.to_le_bytes(), checksum.to_le_bytes());
        for bytes in [&length[..], &checksum] {
            self.all.update(bytes);
            self.out.write_all(bytes)?;
        }
        Ok(())
    }
}

/// Reads a backup, shard by shard.
pub(crate) struct BackupReader<R> {
    input: R,
    all: Xxh3,
}

impl<R: Read> BackupReader<R> {
    /// Reads the header.
    ///
    /// # Errors
    /// [`FileError`].
    pub fn begin(input: R) -> Result<(BackupReader<R>, BackupHeader), FileError> {
        let mut reader = BackupReader { input, all: Xxh3::new() };
        if reader.bytes::<4>().map_err(|_| FileError::NoBackup)? != MAGIC {
            return Err(FileError::NoBackup);
        }
        let found = u16::from_le_bytes(reader.bytes()?);
        if found != VERSION {
            return Err(FileError::Version { found });
        }
        let header = reader.chunk()?.ok_or(FileError::Damaged("header"))?;
        let (mut header, rest): (BackupHeader, _) = postcard::take_from_bytes(&header).map_err(|_| FileError::Damaged("header"))?;
        if !rest.is_empty() {
            header.generated_secrets = postcard::from_bytes(rest).map_err(|_| FileError::Damaged("header"))?;
        }
        Ok((reader, header))
    }

    /// Returns a reader for the next shard's snapshot. It must be read to the end.
    pub fn shard(&mut self) -> Shard<'_, R> {
        Shard { reader: self, chunk: io::Cursor::new(Vec::new()), is_over: false }
    }

    /// Verifies the overall checksum. Call after reading all shards.
    ///
    /// # Errors
    /// [`FileError`].
    pub fn end(mut self) -> Result<(), FileError> {
        let digest = self.all.digest().to_le_bytes();
        if self.bytes::<8>()? != digest {
            return Err(FileError::Damaged("trailer"));
        }
        match self.input.read(&mut [0])? {
            0 => Ok(()),
            _ => Err(FileError::TooLong),
        }
    }

    /// Returns `None` at the end of a shard.
    fn chunk(&mut self) -> Result<Option<Vec<u8>>, FileError> {
        let (length, checksum) = (self.bytes::<4>()?, self.bytes::<8>()?);
        self.all.update(&length);
        self.all.update(&checksum);
        let length = u32::from_le_bytes(length);
        if length == 0 {
            return Ok(None);
        }
        if length > CHUNK_BYTES_MAX {
            return Err(FileError::Damaged("chunk length"));
        }
        let mut chunk = Vec::new();
        self.input.by_ref().take(u64::from(length)).read_to_end(&mut chunk)?;
        match chunk.len() == length as usize {
            false => Err(FileError::Cut),
            true if xxh3_64(&chunk).to_le_bytes() != checksum => Err(FileError::Damaged("chunk")),
            true => Ok(Some(chunk)),
        }
    }

    fn bytes<const COUNT: usize>(&mut self) -> Result<[u8; COUNT], FileError> {
        let mut bytes = [0; COUNT];
        self.input.read_exact(&mut bytes)?;
        Ok(bytes)
    }
}

/// A reader for one shard's snapshot.
pub struct Shard<'r, R> {
    reader: &'r mut BackupReader<R>,
    chunk: io::Cursor<Vec<u8>>,
    is_over: bool,
}

impl<R: Read> Read for Shard<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !self.is_over && self.chunk.position() == self.chunk.get_ref().len() as u64 {
            match self.reader.chunk().map_err(io::Error::other)? {
                Some(chunk) => self.chunk = io::Cursor::new(chunk),
                None => self.is_over = true,
            }
        }
        if self.is_over { Ok(0) } else { self.chunk.read(buffer) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header() -> BackupHeader {
        BackupHeader { cluster_id: "c1".to_owned(), shards: 2, made_at_ms: 7, generated_secrets: None }
    }

    fn file() -> Vec<u8> {
        let mut writer = Writer::begin(Vec::new(), &header()).unwrap();
        for chunk in ["all of ", "shard 0"] {
            writer.piece(chunk.as_bytes()).unwrap();
        }
        writer.end_shard().unwrap();
        writer.piece(b"shard 1").unwrap();
        writer.end_shard().unwrap();
        writer.finish().unwrap()
    }

    fn read(bytes: &[u8]) -> Result<Vec<String>, FileError> {
        let (mut reader, header) = BackupReader::begin(bytes)?;
        let mut shards = Vec::new();
        for _ in 0..header.shards {
            let mut bytes = Vec::new();
            let read = reader.shard().read_to_end(&mut bytes);
            read.map_err(|error| FileError::Io(io::Error::other(error)))?;
            shards.push(String::from_utf8(bytes).unwrap());
        }
        reader.end().map(|()| shards)
    }

    #[test]
    fn backup_round_trips() {
        assert_eq!(read(&file()).unwrap(), ["all of shard 0", "shard 1"]);
        assert_eq!(BackupReader::begin(&file()[..]).unwrap().1, header());
    }

    #[test]
    fn truncation_and_corruption_are_detected() {
        let file = file();
        for length in 0..file.len() {
            assert!(read(&file[..length]).is_err(), "cut at {length}");
        }
        for bit in 0..file.len() * 8 {
            let mut corrupted = file.clone();
            corrupted[bit / 8] ^= 1 << (bit % 8);
            assert!(read(&corrupted).is_err(), "bit {bit}");
        }
        let mut longer = file;
        longer.push(0);
        assert!(matches!(read(&longer), Err(FileError::TooLong)));
    }

    #[test]
    fn wrong_magic_and_version_are_reported() {
        assert!(matches!(read(b"PK"), Err(FileError::NoBackup)));
        assert!(matches!(read(b"something else"), Err(FileError::NoBackup)));
        let mut newer = file();
        newer[4] = 9;
        let error = read(&newer).unwrap_err().to_string();
        assert!(error.contains("format version 9") && error.contains("hint"), "{error}");
    }
}
