//! The addresses of the other members. They are passed to the links and stored in the data directory, because a
//! starting node must reach its peers before it can read the metadata group.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tracing::{error, warn};

use crate::cluster::directory::Directory;
use crate::cluster::membership::Roster;
use crate::config::{Config, Storage};
use crate::interfaces::network::Network;
use crate::interfaces::peers::NodeId;
use crate::util::blocking;

const FILE_NAME: &str = "members.json";
const VERSION: u32 = 1;

/// Implements [`Roster`] on top of the links and `members.json`.
pub(super) struct LinkRoster {
    links: Arc<dyn Network>,
    /// `None` with in-memory storage, where every start creates a new node.
    file: Option<PathBuf>,
    /// Locked only briefly.
    known: Mutex<Members>,
    /// The file's contents. Locked during a write, so that an older list cannot overwrite a newer one.
    stored: Mutex<Members>,
    /// Wakes [`LinkRoster::persist`] when there is a change to write.
    changed: Notify,
}

type Members = BTreeMap<NodeId, String>;

#[derive(Serialize, Deserialize)]
struct StoredMembers {
    version: u32,
    members: Members,
}

impl LinkRoster {
    /// Loads the stored members and passes them to the links. An unreadable file is harmless, because peers connect to
    /// this node or report the membership.
    pub(super) fn open(links: Arc<dyn Network>, data_dir: Option<PathBuf>) -> Arc<LinkRoster> {
        let file = data_dir.map(|folder| folder.join(FILE_NAME));
        let known = file.as_ref().map(read).unwrap_or_default();
        for (node, address) in &known {
            links.know(*node, address.clone());
        }
        Arc::new(LinkRoster { links, file, stored: Mutex::new(known.clone()), known: Mutex::new(known), changed: Notify::new() })
    }

    /// Whether the data directory lists other members.
    pub(super) fn has_others(config: &Config) -> bool {
        config.node.written_dir().is_some_and(|folder| !read(&folder.join(FILE_NAME)).is_empty())
    }

    /// Stores the members returned by a join. Call this before storing the identity: a node that knows its ID but no
    /// peers could never reconnect.
    pub(super) fn store_joined_members(config: &Config, members: &[(NodeId, String)]) {
        if config.node.storage == Storage::Disk {
            // `write_members` logs any error.
            write_members(&config.node.data_dir.join(FILE_NAME), members.iter().cloned().collect()).ok();
        }
    }

    /// Writes the members whenever they change, until cancelled. This is a separate task because changes are reported
    /// on threads that must not block on disk I/O.
    pub(super) async fn persist(self: Arc<Self>) {
        loop {
            self.changed.notified().await;
            self.persist_now().await;
        }
    }

    /// Writes any pending changes.
    pub(super) async fn persist_now(self: &Arc<Self>) {
        let roster = Arc::clone(self);
        // This fails only during shutdown. Peers then update the node after its next start.
        blocking::run(move || roster.write()).await.ok();
    }

    fn write(&self) {
        let Some(file) = &self.file else { return };
        let mut stored = self.stored.lock().unwrap_or_else(PoisonError::into_inner);
        let known = self.known().clone();
        if *stored != known && write_members(file, known.clone()).is_ok() {
            *stored = known;
        }
    }

    /// Whether a member has no link, or no members are known because the list may have been lost.
    pub(super) fn is_any_member_missing(&self, directory: &Directory) -> bool {
        let known = self.known();
        known.is_empty() || known.keys().any(|node| !directory.is_reachable(*node))
    }

    /// Records that a node authenticated as a cluster member at this address. Only addresses reported by the cluster
    /// itself are persisted.
    pub(super) fn found(&self, node: NodeId, address: &str, directory: &Directory) {
        let is_known = self.known().contains_key(&node);
        // The member list may have been lost, or the node joined while this one was down.
        if !is_known && node != directory.node() && !directory.meta().state().is_removed(node) {
            self.links.found(node, address.to_owned());
        }
        self.links.saw(node, address);
    }

    fn known(&self) -> MutexGuard<'_, Members> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Roster for LinkRoster {
    fn know(&self, node: NodeId, address: String) {
        self.links.know(node, address.clone());
        if self.known().insert(node, address.clone()).as_ref() != Some(&address) {
            self.changed.notify_one();
        }
    }

    fn saw(&self, node: NodeId, address: &str) {
        self.links.saw(node, address);
    }

    fn forget(&self, node: NodeId) {
        self.links.forget(node);
        if self.known().remove(&node).is_some() {
            self.changed.notify_one();
        }
    }
}

/// Writes the member list and logs any error.
fn write_members(file: &Path, members: Members) -> io::Result<()> {
    let text = serde_json::to_vec_pretty(&StoredMembers { version: VERSION, members }).expect("members are serializable");
    write(file, &text).inspect_err(|error| {
        error!(path = %file.display(), %error, "cannot store the member list; this node may not find its peers after a restart");
    })
}

fn read(file: &PathBuf) -> Members {
    let text = match fs::read(file) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return BTreeMap::new(),
        Err(error) => {
            warn!(path = %file.display(), %error, "cannot read the stored member list");
            return BTreeMap::new();
        }
    };
    match serde_json::from_slice::<StoredMembers>(&text) {
        Ok(stored) if stored.version == VERSION => stored.members,
        Ok(stored) => {
            warn!(path = %file.display(), version = stored.version, "ignoring a member list written by another version of engage");
            BTreeMap::new()
        }
        Err(error) => {
            warn!(path = %file.display(), %error, "cannot read the stored member list");
            BTreeMap::new()
        }
    }
}

/// Replaces a file atomically.
fn write(file: &Path, text: &[u8]) -> io::Result<()> {
    let temp_path = file.with_extension("json.new");
    let mut out = fs::File::create(&temp_path)?;
    out.write_all(text)?;
    out.sync_all()?;
    fs::rename(&temp_path, file)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use async_trait::async_trait;
    use tokio::sync::watch;

    use super::*;
    use crate::interfaces::network::LinkWatch;
    use crate::interfaces::peers::{Serve, Service};
    use crate::shard::alone::NoPeers;

    #[async_trait]
    impl Network for NoPeers {
        fn serve(&self, _: Service, _: Arc<dyn Serve>) {}
        fn on_change(&self, _: Arc<dyn LinkWatch>) {}
        fn know(&self, _: NodeId, _: String) {}
        fn forget(&self, _: NodeId) {}
        fn refused_as_removed(&self) -> watch::Receiver<bool> {
            watch::channel(false).1
        }
        async fn stop(&self) {}
    }

    #[tokio::test]
    async fn roster_writes_latest_members_in_background() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join(FILE_NAME);
        let roster = LinkRoster::open(Arc::new(NoPeers), Some(folder.path().to_owned()));
        for number in 2..5 {
            roster.know(NodeId(number), format!("n{number}:7401"));
        }
        roster.forget(NodeId(3));
        roster.know(NodeId(4), "elsewhere:7401".to_owned());
        assert!(!file.exists(), "the caller wrote the file itself");
        tokio::spawn(Arc::clone(&roster).persist());
        let expected = BTreeMap::from([(NodeId(2), "n2:7401".to_owned()), (NodeId(4), "elsewhere:7401".to_owned())]);
        let stored = async {
            while read(&file) != expected {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(30), stored).await.expect("the file is written");
    }
}
