//! Connects the cluster metadata to its Raft group: [`Meta`] is the state machine, and [`MetaLog`] proposes commands.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use tokio::sync::watch;
use tracing::warn;

use super::MetaState;
use super::command::{Command, MetaRejection, Reply};
use crate::cluster::format::{self, Unreadable};
use crate::interfaces::ProposeError;
use crate::interfaces::peers::NodeId;
use crate::shard::{Replicated, SavedStateError};

/// This node's replica of the cluster metadata. Reads are cheap, and watchers are notified of changes.
#[derive(Debug)]
pub struct Meta {
    state: watch::Sender<Arc<MetaState>>,
}

impl Default for Meta {
    fn default() -> Self {
        Meta { state: watch::Sender::new(Arc::default()) }
    }
}

impl Meta {
    /// Returns the current state.
    #[must_use]
    pub fn state(&self) -> Arc<MetaState> {
        self.state.borrow().clone()
    }

    /// Subscribes to state changes.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<Arc<MetaState>> {
        self.state.subscribe()
    }

    fn change(&self, command: Command) -> Reply {
        let mut state = MetaState::clone(&self.state.borrow());
        let reply = state.apply(command);
        self.state.send_if_modified(|current| {
            let is_other = **current != state;
            if is_other {
                *current = Arc::new(state);
            }
            is_other
        });
        reply
    }
}

impl Replicated for Meta {
    /// Panics on a command from a newer version, because skipping it would make this replica diverge.
    fn apply(&self, command: &[u8]) -> Bytes {
        let reply = match format::decode::<Command>(command) {
            Ok(command) => self.change(command),
            Err(error @ Unreadable::Version { .. }) => {
                panic!("the metadata group contains a command that this version can't read: {error}")
            }
            Err(Unreadable::Damaged) => {
                // Every replica sees the same bytes, so all of them reject the command.
                warn!("failed to decode metadata command");
                Reply::Refused(MetaRejection::NotUnderstood)
            }
        };
        format::encode(&reply)
    }

    fn save(&self) -> Bytes {
        let state = self.state();
        if state.profiles.is_empty() { format::encode(state.as_ref()) } else { format::encode_extended(&(state.as_ref(), &state.profiles)) }
    }

    fn restore(&self, saved: &[u8]) -> Result<(), SavedStateError> {
        let state = if format::is_extended(saved) {
            format::decode(saved).map(|(state, profiles)| MetaState { profiles, ..state })
        } else {
            format::decode(saved)
        };
        self.state.send_replace(Arc::new(state.map_err(|error| SavedStateError(error.to_string()))?));
        Ok(())
    }
}

/// Access to the metadata group's log.
#[async_trait]
pub trait MetaLog: Send + Sync {
    /// Returns the leader, if known. This node is only returned once it has applied an entry of its own term.
    fn leader(&self) -> Option<NodeId>;
    /// Watches the term in which this node leads, set once it has applied an entry of that term.
    fn leading(&self) -> watch::Receiver<Option<u64>>;
    /// Whether the group may still count `node` towards its quorum, according to the local replica.
    fn may_need_vote_of(&self, _node: NodeId) -> bool {
        false
    }
    /// Commits and applies a command. This node must be the leader.
    async fn propose(&self, command: Bytes) -> Result<Bytes, ProposeError>;
}

/// Proposes a command and decodes the reply. This node must be the leader.
///
/// # Errors
/// [`ProposeError`].
#[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
pub(crate) async fn propose(log: &dyn MetaLog, command: &Command) -> Result<Reply, ProposeError> {
    let encoded = match command {
        Command::SetProfile { .. } => format::encode_extended(command),
        Command::Found { .. }
        | Command::AddNode { .. }
        | Command::Announce { .. }
        | Command::Drain { .. }
        | Command::Remove { .. }
        | Command::Gone { .. }
        | Command::SetPlacement { .. } => format::encode(command),
    };
    let reply = log.propose(encoded).await?;
    // This process encoded the reply, so decoding should not fail.
    format::decode(&reply).map_err(|_| ProposeError::Unknown)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::cluster::meta::command::Introduction;
    use crate::cluster::meta::{NodeProfile, Settings};
    use crate::ledger::model::ids::EdgeId;

    fn found() -> Command {
        let text = |text: &str| text.to_owned();
        let introduction = Introduction { uuid: text("u1"), name: text("n1"), http: text("h:1"), cluster: text("c:1"), run: EdgeId(1) };
        let settings = Settings { shards: 4, replication: 3, lease_ms: 10_000, ledger: BTreeMap::new() };
        Command::Found { node: NodeId(1), introduction, settings }
    }

    #[test]
    fn watchers_see_only_real_changes() {
        let meta = Meta::default();
        let mut changes = meta.watch();
        assert_eq!(format::decode(&meta.apply(&format::encode(&found()))), Ok(Reply::Done));
        assert!(changes.has_changed().unwrap());
        assert_eq!(changes.borrow_and_update().last_node, 1);
        let _ = meta.apply(&format::encode(&found()));
        assert!(!changes.has_changed().unwrap());
    }

    #[test]
    fn restore_round_trips_and_rejects_corrupt_data() {
        let (meta, other) = (Meta::default(), Meta::default());
        let _ = meta.apply(&format::encode(&found()));
        other.restore(&meta.save()).unwrap();
        assert_eq!(other.state(), meta.state());
        assert_eq!(other.restore(&[1, 2, 3]), Err(SavedStateError(Unreadable::Damaged.to_string())));
        assert_eq!(other.state(), meta.state());
    }

    #[test]
    fn only_profiles_need_the_extended_format() {
        let (meta, other) = (Meta::default(), Meta::default());
        let _ = meta.apply(&format::encode(&found()));
        assert!(!format::is_extended(&meta.save()));
        let profile = NodeProfile { zone: Some("a".to_owned()), is_edge: false };
        let _ = meta.apply(&format::encode_extended(&Command::SetProfile { node: NodeId(1), profile: profile.clone() }));
        assert!(format::is_extended(&meta.save()));
        other.restore(&meta.save()).unwrap();
        assert_eq!((other.state().profile(NodeId(1)), other.state()), (&profile, meta.state()));
    }

    #[test]
    fn corrupt_command_is_rejected() {
        let meta = Meta::default();
        assert_eq!(format::decode(&meta.apply(&[1, 250, 3])), Ok(Reply::Refused(MetaRejection::NotUnderstood)));
    }

    #[test]
    #[should_panic(expected = "can't read")]
    fn command_from_a_newer_version_panics() {
        let _ = Meta::default().apply(&[3]);
    }
}
