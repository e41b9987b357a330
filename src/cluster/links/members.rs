//! The nodes that this node may link with: current members, their addresses, and removed nodes. Does no I/O.
//!
//! Node IDs are never reused. Each removed node keeps a small entry, so the map is limited by the number of IDs issued.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};
use tokio::task::AbortHandle;

use super::hello::{Hello, Identity, OLDEST_VERSION, Role, VERSION};
use super::mismatch::Mismatch;
use super::rejection::LinkRejection;
use crate::interfaces::peers::NodeId;

/// Maximum number of nodes assumed to join while this node is offline.
const UNKNOWN_NEWER_IDS_MAX: u64 = 1_000;

/// The link state of one node.
#[derive(Debug, Default)]
pub struct PeerMember {
    /// The address recorded by the cluster. `None` if the node was removed.
    pub address: Option<String>,
    /// The address last reported by the node or one of its peers. May be newer or older than `address`.
    seen_at: Option<String>,
    /// The data directory UUID from the first authenticated handshake with this ID.
    uuid: Option<String>,
    /// The node's name on its most recent link.
    pub name: Option<String>,
    /// The protocol version of its most recent link.
    pub version: Option<u16>,
    /// Number of links established so far.
    pub link_count: u64,
    /// The value of `link_count` when its process was last reported as ended.
    pub ended_count: u64,
    /// The task that dials or knocks.
    pub dialer: Option<AbortHandle>,
    /// Makes the dialer retry immediately.
    pub wake: Arc<Notify>,
    pub knocks: watch::Sender<Option<Knock>>,
    /// Set if the last handshake failed because of the two nodes' settings.
    pub mismatch: Option<Mismatch>,
}

/// An authenticated request to be dialed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Knock {
    pub advertised: String,
    /// The IP address that the member called from, with its advertised port.
    pub source: SocketAddr,
}

impl Knock {
    /// Returns `None` unless the member advertises a name, because only a name can resolve to an outdated address.
    pub fn new(advertised: &str, mut source: SocketAddr) -> Option<Knock> {
        source.set_port(advertised.rsplit_once(':')?.1.parse().ok()?);
        advertised.parse::<SocketAddr>().is_err().then(|| Knock { advertised: advertised.to_owned(), source })
    }
}

/// All known nodes.
#[derive(Debug)]
pub struct Members {
    me: NodeId,
    by_id: BTreeMap<NodeId, PeerMember>,
    /// The highest ID learned from the cluster state. IDs are issued in order, so an unknown node with a lower ID was
    /// removed.
    highest_known: NodeId,
    /// Set on shutdown to prevent new links.
    pub is_stopped: bool,
}

impl Members {
    #[must_use]
    pub const fn new(me: NodeId) -> Members {
        Members { me, by_id: BTreeMap::new(), highest_known: me, is_stopped: false }
    }

    /// Returns a node's entry, creating it if needed.
    pub fn entry(&mut self, node: NodeId) -> &mut PeerMember {
        self.by_id.entry(node).or_default()
    }

    /// Records that the cluster state covers all IDs up to `node`.
    pub(crate) fn raise_highest_known(&mut self, node: NodeId) {
        self.highest_known = self.highest_known.max(node);
    }

    /// Returns a member, or `None` if the node is unknown or removed.
    pub fn member(&mut self, node: NodeId) -> Option<&mut PeerMember> {
        self.by_id.get_mut(&node).filter(|member| member.address.is_some())
    }

    /// Returns the known addresses of a member, most likely first.
    pub fn addresses(&self, node: NodeId) -> Vec<String> {
        let Some(member) = self.by_id.get(&node) else { return Vec::new() };
        let recorded = member.address.as_ref().filter(|address| Some(*address) != member.seen_at.as_ref());
        member.seen_at.iter().chain(recorded).cloned().collect()
    }

    /// Records an address at which a member was seen, and wakes its dialer.
    pub(crate) fn saw(&mut self, node: NodeId, address: &str) {
        let Some(member) = self.member(node).filter(|_| !address.is_empty()) else { return };
        if member.seen_at.as_deref() != Some(address) {
            member.seen_at = Some(address.to_owned());
            member.wake.notify_one();
        }
    }

    /// Makes all dialers retry immediately.
    pub(crate) fn wake_dialers(&self) {
        self.by_id.values().for_each(|member| member.wake.notify_one());
    }

    /// Returns the newest version that all members are known to support.
    pub fn version(&self) -> u16 {
        let members = self.by_id.values().filter(|member| member.address.is_some());
        members.map(|member| member.version.unwrap_or(OLDEST_VERSION)).min().unwrap_or(VERSION)
    }

    /// Returns the version of a node's most recent link.
    pub(crate) fn version_of(&self, node: NodeId) -> u16 {
        self.by_id.get(&node).and_then(|member| member.version).unwrap_or(OLDEST_VERSION)
    }

    /// Records the result of the last handshake with a member.
    pub(crate) fn set_mismatch(&mut self, node: NodeId, mismatch: Option<Mismatch>) {
        if let Some(member) = self.member(node) {
            member.mismatch = mismatch;
        }
    }

    /// Returns the members that have a mismatch.
    pub(crate) fn mismatches(&self) -> BTreeMap<NodeId, Mismatch> {
        let members = self.by_id.iter().filter(|(_, member)| member.address.is_some());
        members.filter_map(|(node, member)| Some((*node, member.mismatch.clone()?))).collect()
    }

    /// Whether there is any other member.
    pub(crate) fn has_members(&self) -> bool {
        self.by_id.values().any(|member| member.address.is_some())
    }

    /// Removes and returns all dialer handles.
    pub(crate) fn take_dialers(&mut self) -> Vec<AbortHandle> {
        self.by_id.values_mut().filter_map(|member| member.dialer.take()).collect()
    }

    /// Decides whether to admit an authenticated dialer.
    ///
    /// # Errors
    /// [`LinkRejection`].
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub fn check_hello(&mut self, hello: &Hello<'_>) -> Result<(), LinkRejection> {
        // The node with the higher ID makes the link. The other may only knock.
        let from = hello.from.node;
        let has_expected_role = match hello.role {
            Role::Joiner => return Ok(()),
            Role::Member => from > self.me,
            Role::Knock => from < self.me,
        };
        if hello.to != self.me {
            return Err(LinkRejection::WrongNode);
        }
        if from != self.me && !has_expected_role {
            return Err(LinkRejection::Broken);
        }
        self.admit_newer(&hello.from);
        self.verify_uuid(from, hello.from.uuid)
    }

    /// Admits a node that joined while this node was offline. It may now lead the metadata group, in which case nothing
    /// else would announce it. `highest_known` is not raised, because nodes with lower IDs may have joined too.
    fn admit_newer(&mut self, from: &Identity<'_>) {
        let is_newer = from.node > self.highest_known && from.node.0 - self.highest_known.0 <= UNKNOWN_NEWER_IDS_MAX;
        if is_newer && !self.by_id.contains_key(&from.node) {
            self.entry(from.node).address = Some(from.extension.address.to_owned());
        }
    }

    /// Checks that an authenticated node is the member it claims to be. The first UUID seen for an ID is binding.
    ///
    /// # Errors
    /// [`LinkRejection`].
    pub(crate) fn verify_uuid(&mut self, node: NodeId, uuid: &str) -> Result<(), LinkRejection> {
        if node == self.me {
            return Err(LinkRejection::WrongUuid);
        }
        let Some(member) = self.by_id.get_mut(&node) else { return Err(LinkRejection::Stranger) };
        if member.address.is_none() {
            return Err(LinkRejection::Removed);
        }
        match &member.uuid {
            Some(seen) if seen != uuid => Err(LinkRejection::WrongUuid),
            Some(_) => Ok(()),
            None => {
                member.uuid = Some(uuid.to_owned());
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::hello::HelloExtension;
    use super::*;
    use crate::ledger::model::ids::EdgeId;

    fn check_hello(members: &mut Members, role: Role, from: u64, uuid: &str) -> Result<(), LinkRejection> {
        let from = Identity { cluster_id: "c", node: NodeId(from), uuid, run: EdgeId(1), name: "n", extension: HelloExtension::default() };
        members.check_hello(&Hello { role, to: NodeId(5), from, nonce: [0; 32] })
    }

    fn know(members: &mut Members, node: u64, address: &str) {
        members.raise_highest_known(NodeId(node));
        members.entry(NodeId(node)).address = Some(address.to_owned());
    }

    #[test]
    fn only_members_with_higher_ids_may_dial() {
        let mut members = Members::new(NodeId(5));
        know(&mut members, 7, "h:1");
        assert_eq!(check_hello(&mut members, Role::Member, 6, "a"), Err(LinkRejection::Stranger));
        know(&mut members, 3, "h:2");
        assert_eq!(check_hello(&mut members, Role::Member, 7, "a"), Ok(()));
        assert_eq!(check_hello(&mut members, Role::Member, 3, "b"), Err(LinkRejection::Broken));
        assert_eq!(check_hello(&mut members, Role::Knock, 3, "b"), Ok(()));
        members.entry(NodeId(7)).address = None;
        assert_eq!(check_hello(&mut members, Role::Member, 7, "a"), Err(LinkRejection::Removed));
    }

    /// Otherwise a node that restarts while a newer node leads the metadata group never learns of that node (simulation
    /// seed 829589481295).
    #[test]
    fn member_that_joined_during_downtime_is_admitted() {
        let mut members = Members::new(NodeId(5));
        know(&mut members, 3, "h:2");
        assert_eq!(check_hello(&mut members, Role::Member, u64::MAX, "d"), Err(LinkRejection::Stranger), "implausibly high ID");
        assert_eq!(check_hello(&mut members, Role::Member, 7, "a"), Ok(()));
        assert_eq!(check_hello(&mut members, Role::Member, 7, "b"), Err(LinkRejection::WrongUuid));
        assert_eq!(check_hello(&mut members, Role::Member, 6, "c"), Ok(()), "another new member");
        know(&mut members, 9, "h:3");
        assert_eq!(check_hello(&mut members, Role::Member, 8, "e"), Err(LinkRejection::Stranger), "all members up to 9 are known");
        members.raise_highest_known(NodeId(12));
        members.entry(NodeId(12)).address = None;
        assert_eq!(check_hello(&mut members, Role::Member, 12, "f"), Err(LinkRejection::Removed));
        assert_eq!(
            check_hello(&mut members, Role::Member, 11, "g"),
            Err(LinkRejection::Stranger),
            "removed nodes also raise the highest known ID"
        );
    }

    #[test]
    fn addresses_include_seen_and_recorded() {
        let mut members = Members::new(NodeId(5));
        members.saw(NodeId(7), "new:1");
        assert!(members.addresses(NodeId(7)).is_empty(), "being seen does not make a member");
        know(&mut members, 7, "old:1");
        members.saw(NodeId(7), "new:1");
        members.saw(NodeId(7), "");
        assert_eq!(members.addresses(NodeId(7)), ["new:1", "old:1"]);
        know(&mut members, 7, "new:1");
        assert_eq!(members.addresses(NodeId(7)), ["new:1"]);
    }

    #[test]
    fn node_id_is_bound_to_one_uuid() {
        let mut members = Members::new(NodeId(5));
        know(&mut members, 7, "h:1");
        assert_eq!(check_hello(&mut members, Role::Member, 7, "a"), Ok(()));
        assert_eq!(check_hello(&mut members, Role::Member, 7, "other"), Err(LinkRejection::WrongUuid));
        assert_eq!(members.verify_uuid(NodeId(7), "other"), Err(LinkRejection::WrongUuid));
        assert_eq!(check_hello(&mut members, Role::Member, 5, "other"), Err(LinkRejection::WrongUuid), "peer claims this node's ID");
        assert_eq!(check_hello(&mut members, Role::Member, 7, "a"), Ok(()), "the first UUID is still accepted");
    }
}
