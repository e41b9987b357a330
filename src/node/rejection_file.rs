//! Records that the other members have rejected this node's data, so that no restart can serve it again.

use std::io::{self, Write as _};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tracing::error;

use crate::config::Config;
use crate::interfaces::network::IdentityRejection;
use crate::shard::Identity;
use crate::shard::files;
use crate::util::blocking;

pub(super) const FILE_NAME: &str = "rejected.json";

#[derive(Serialize, Deserialize)]
struct StoredRejection {
    /// Earlier versions leave this file behind when they set the data aside. It then belongs to another node.
    node_uuid: String,
    reason: IdentityRejection,
}

/// The file of one node.
pub(super) struct RejectionFile {
    /// `None` with in-memory storage, where every start creates a new node.
    path: Option<PathBuf>,
    node_uuid: String,
}

impl RejectionFile {
    pub(super) fn of(config: &Config, identity: &Identity) -> RejectionFile {
        RejectionFile { path: config.node.written_dir().map(|dir| dir.join(FILE_NAME)), node_uuid: identity.node_uuid.clone() }
    }

    /// Returns the rejection of an earlier run. A damaged file counts as a rollback. Blocks briefly.
    pub(super) fn read(&self) -> Option<IdentityRejection> {
        let path = self.path.as_ref().filter(|path| path.exists())?;
        match std::fs::read(path).and_then(|text| Ok(serde_json::from_slice::<StoredRejection>(&text)?)) {
            Ok(stored) => (stored.node_uuid == self.node_uuid).then_some(stored.reason),
            Err(error) => {
                error!(path = %path.display(), %error, "cannot read why this node's data was rejected");
                Some(IdentityRejection::DiskWentBack)
            }
        }
    }

    /// Waits for a rejection, stores it if it is permanent, and only then passes it to `recorded`.
    pub(super) async fn record(
        self,
        mut rejection: watch::Receiver<Option<IdentityRejection>>,
        recorded: watch::Sender<Option<IdentityRejection>>,
    ) {
        let Ok(Some(reason)) = rejection.wait_for(Option::is_some).await.map(|reason| reason.clone()) else { return };
        if let Some(path) = self.path.filter(|_| reason.is_permanent()) {
            let stored = StoredRejection { node_uuid: self.node_uuid, reason: reason.clone() };
            let text = serde_json::to_vec_pretty(&stored).expect("a rejection is serializable");
            let written = blocking::run(move || files::replace(&path, |out| out.write_all(&text))).await;
            if let Err(error) = written.unwrap_or_else(|error| Err(io::Error::other(error))) {
                error!(file = FILE_NAME, %error, "cannot record that this node's data was rejected");
            }
        }
        recorded.send_replace(Some(reason));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_a_permanent_rejection_of_this_node_outlasts_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let file = |uuid: &str| RejectionFile { path: Some(folder.path().join(FILE_NAME)), node_uuid: uuid.to_owned() };
        let duplicate = IdentityRejection::RunsElsewhere { address: "n1:7401".to_owned() };
        for (reason, stored) in [(duplicate, None), (IdentityRejection::DiskWentBack, Some(IdentityRejection::DiskWentBack))] {
            let (recorded, received) = watch::channel(None);
            file("old").record(watch::channel(Some(reason.clone())).1, recorded).await;
            assert_eq!((received.borrow().clone(), file("old").read()), (Some(reason), stored));
        }
        assert_eq!(file("new").read(), None);
    }
}
