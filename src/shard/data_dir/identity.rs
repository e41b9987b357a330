//! The node's identity, stored in `node.json`. An empty directory always means a new node, because a node that has lost
//! its votes must not vote again under the same ID.

use rand::RngExt as _;
use std::fs::{DirBuilder, File, TryLockError};
use std::io::Write;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::interfaces::peers::NodeId;
use crate::shard::error::ShardError;
use crate::shard::files;
use crate::util::rng::rng;

/// Format version of `node.json`. Version 2 had no checksum.
const VERSION: u32 = 3;
/// ID of the bootstrap node. The cluster assigns later IDs and never reuses one.
pub(crate) const FIRST_NODE: NodeId = NodeId(1);

/// The identity of a cluster member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// Generated at bootstrap. Nodes with a different cluster ID are rejected.
    pub cluster_id: String,
    /// Generated once per data directory.
    pub node_uuid: String,
    /// The node's Raft ID in every group.
    pub node_id: NodeId,
    /// Fixed when the cluster is bootstrapped.
    pub shards: u16,
}

/// The contents of `node.json`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum IdentityFile {
    /// A bootstrap node that has not written all its groups yet.
    Founding(Identity),
    /// The node has requested to join a cluster, or is about to.
    Joining { node_uuid: String },
    /// The cluster has accepted the node, which has not opened its log yet.
    Joined(Identity),
    /// A full member, whose log must exist.
    Member(Identity),
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
enum StoredState {
    Founding(Identity),
    Joining { node_uuid: String },
    Joined(Identity),
    Member(Identity),
}

#[derive(Serialize, Deserialize)]
struct Versioned {
    version: u32,
    #[serde(flatten)]
    stored: StoredState,
    /// Covers all other fields. An ID with a flipped bit would still parse, and would change the node's identity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    checksum: Option<String>,
}

impl Versioned {
    fn compute_checksum(&self) -> String {
        let plain = serde_json::to_vec(&(self.version, &self.stored)).expect("identity serializes to JSON");
        format!("{:016x}", xxh3_64(&plain))
    }
}

impl IdentityFile {
    /// Generates the identity of a bootstrap node.
    pub fn found(shard_count: u16) -> IdentityFile {
        IdentityFile::Founding(Identity { cluster_id: random_hex(), node_uuid: random_hex(), node_id: FIRST_NODE, shards: shard_count })
    }

    /// Generates the UUID of a joining node.
    pub fn join() -> IdentityFile {
        IdentityFile::Joining { node_uuid: random_hex() }
    }

    pub fn node_uuid(&self) -> &str {
        match self {
            IdentityFile::Founding(identity) | IdentityFile::Joined(identity) | IdentityFile::Member(identity) => &identity.node_uuid,
            IdentityFile::Joining { node_uuid } => node_uuid,
        }
    }

    pub fn identity(&self) -> Option<&Identity> {
        match self {
            IdentityFile::Founding(identity) | IdentityFile::Joined(identity) | IdentityFile::Member(identity) => Some(identity),
            IdentityFile::Joining { .. } => None,
        }
    }

    /// Reads the identity file in `folder`, if there is one.
    pub fn read(folder: &Path) -> Result<Option<IdentityFile>, ShardError> {
        let path = path_in(folder);
        let text = match std::fs::read_to_string(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(source) => return Err(ShardError::Io { what: "reading", path, source }),
        };
        parse(&text, &path).map(Some)
    }

    pub fn remove(folder: &Path) -> Result<(), ShardError> {
        let path = path_in(folder);
        std::fs::remove_file(&path).map_err(|source| ShardError::Io { what: "removing", path, source })
    }

    /// Atomically replaces the identity file in `folder`.
    pub fn write(&self, folder: &Path) -> Result<(), ShardError> {
        let stored = match self.clone() {
            IdentityFile::Founding(identity) => StoredState::Founding(identity),
            IdentityFile::Joining { node_uuid } => StoredState::Joining { node_uuid },
            IdentityFile::Joined(identity) => StoredState::Joined(identity),
            IdentityFile::Member(identity) => StoredState::Member(identity),
        };
        let mut versioned = Versioned { version: VERSION, stored, checksum: None };
        versioned.checksum = Some(versioned.compute_checksum());
        let json = serde_json::to_vec_pretty(&versioned).expect("identity serializes to JSON");
        let path = path_in(folder);
        files::replace(&path, |out| out.write_all(&json)).map_err(|source| ShardError::Io { what: "writing", path, source })
    }
}

impl IdentityFile {
    fn of(written: StoredState) -> IdentityFile {
        match written {
            StoredState::Founding(identity) => IdentityFile::Founding(identity),
            StoredState::Joining { node_uuid } => IdentityFile::Joining { node_uuid },
            StoredState::Joined(identity) => IdentityFile::Joined(identity),
            StoredState::Member(identity) => IdentityFile::Member(identity),
        }
    }
}

fn path_in(folder: &Path) -> PathBuf {
    folder.join("node.json")
}

fn parse(text: &str, path: &Path) -> Result<IdentityFile, ShardError> {
    let invalid = |reason: String| ShardError::Identity { path: path.to_owned(), reason };
    let damaged = |error: serde_json::Error| invalid(error.to_string());
    let value: serde_json::Value = serde_json::from_str(text).map_err(damaged)?;
    let has_checksum = value.get("checksum").is_some();
    match value["version"].as_u64() {
        // Format 1 supported only single-node clusters.
        Some(1) if !has_checksum => Ok(IdentityFile::Member(serde_json::from_value(value).map_err(damaged)?)),
        Some(version @ 1..=3) => {
            let written: Versioned = serde_json::from_value(value).map_err(damaged)?;
            // Verify any checksum that is present, so that a flipped version bit cannot bypass the check.
            if (has_checksum || version > 2) && written.checksum.as_ref() != Some(&written.compute_checksum()) {
                return Err(invalid("checksum mismatch".to_owned()));
            }
            Ok(IdentityFile::of(written.stored))
        }
        Some(found) if !has_checksum || found > u64::from(VERSION) => {
            Err(ShardError::OtherVersion { path: path.to_owned(), found: u32::try_from(found).unwrap_or(u32::MAX) })
        }
        Some(_) => Err(invalid("invalid version field".to_owned())),
        None => Err(invalid("missing version field".to_owned())),
    }
}

fn random_hex() -> String {
    format!("{:032x}", rng().random::<u128>())
}

/// An exclusive lock on the data directory, held while the node runs. The OS releases it when the process exits.
#[derive(Debug)]
pub(crate) struct FolderLock {
    _file: File,
}

impl FolderLock {
    /// Creates the folder if necessary and locks it.
    pub fn take(folder: &Path) -> Result<FolderLock, ShardError> {
        let io = |what, path: &Path| {
            let path: PathBuf = path.to_owned();
            move |source| ShardError::Io { what, path, source }
        };
        // The directory holds user data, so only its owner may read it.
        DirBuilder::new().recursive(true).mode(0o700).create(folder).map_err(io("creating", folder))?;
        let path = folder.join("lock");
        let file = File::options().create(true).truncate(false).write(true).open(&path).map_err(io("opening", &path))?;
        match file.try_lock() {
            Ok(()) => Ok(FolderLock { _file: file }),
            Err(TryLockError::WouldBlock) => Err(ShardError::InUse { path: folder.to_owned() }),
            Err(TryLockError::Error(source)) => Err(io("locking", &path)(source)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identity_file_round_trips() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(IdentityFile::read(folder.path()).unwrap(), None);
        let IdentityFile::Founding(identity) = IdentityFile::found(16) else { panic!("expected the Founding state") };
        for stored in [
            IdentityFile::Founding(identity.clone()),
            IdentityFile::join(),
            IdentityFile::Joined(identity.clone()),
            IdentityFile::Member(identity),
        ] {
            stored.write(folder.path()).unwrap();
            assert_eq!(IdentityFile::read(folder.path()).unwrap(), Some(stored));
        }
        assert_ne!(IdentityFile::found(16).node_uuid(), IdentityFile::found(16).node_uuid());
    }

    #[test]
    fn version_1_file_is_read_as_member() {
        let text = r#"{"version":1,"cluster_id":"c","node_uuid":"u","node_id":1,"shards":8}"#;
        let identity = Identity { cluster_id: "c".to_owned(), node_uuid: "u".to_owned(), node_id: NodeId(1), shards: 8 };
        assert_eq!(parse(text, Path::new("node.json")).unwrap(), IdentityFile::Member(identity));
    }

    #[test]
    fn invalid_file_error_gives_the_cause() {
        let error = |text: &str| parse(text, Path::new("node.json")).unwrap_err().to_string();
        assert!(error("{").contains("node.json is damaged"));
        assert!(error(r#"{"version":2,"state":"member"}"#).contains("node.json is damaged"));
        assert!(error(r#"{"version":3,"state":"joining","node_uuid":"u"}"#).contains("checksum mismatch"));
        assert!(error(r#"{"version":9,"state":"member"}"#).contains("another version of this program (format 9)"));
    }

    #[test]
    fn flipped_bit_never_changes_the_identity() {
        let folder = tempfile::tempdir().unwrap();
        let IdentityFile::Founding(identity) = IdentityFile::found(16) else { panic!("expected the Founding state") };
        let stored = IdentityFile::Member(identity);
        stored.write(folder.path()).unwrap();
        let good = std::fs::read(path_in(folder.path())).unwrap();
        for bit in 0..good.len() * 8 {
            let mut corrupted = good.clone();
            corrupted[bit / 8] ^= 1 << (bit % 8);
            let read = std::str::from_utf8(&corrupted).map(|text| parse(text, Path::new("node.json")));
            assert!(!matches!(read, Ok(Ok(other)) if other != stored), "bit {bit}");
        }
    }

    #[test]
    fn two_processes_cannot_share_a_data_directory() {
        let folder = tempfile::tempdir().unwrap();
        let held = FolderLock::take(folder.path()).unwrap();
        assert!(matches!(FolderLock::take(folder.path()), Err(ShardError::InUse { .. })));
        drop(held);
        assert!(FolderLock::take(folder.path()).is_ok());
    }
}
