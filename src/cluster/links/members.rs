//! Whom this node may link with: the members, where they are reached, and which were removed. Pure state; dials nobody.
//!
//! Node ids are never used again, so what is kept of a removed one is a few bytes, and its number is bounded by the ids ever given out.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::sync::Notify;
use tokio::task::AbortHandle;

use super::hello::{Hello, Identity, OLDEST_VERSION, Role, VERSION};
use super::refusal::LinkRefusal;
use crate::ports::peers::NodeId;

/// More nodes than this never join while another one is away.
const JOINED_AWAY_MAX: u64 = 1_000;

/// What is known of one node.
#[derive(Debug, Default)]
pub struct PeerMember {
    /// Where it is reached, as the cluster has it. None when it was removed.
    pub address: Option<String>,
    /// Where it was seen last, by its own word or that of somebody who has a link to it. Newer than what the cluster has, or older.
    seen_at: Option<String>,
    /// The data directory behind the id, as it was proven first.
    uuid: Option<String>,
    /// Whether it has let this process in, or could not be asked. Not where it hears another one in its place.
    pub has_answered: bool,
    /// What it was called when it had a link last; none before the first.
    pub name: Option<String>,
    /// The newest version that it knew when it had a link last; none before the first.
    pub version: Option<u16>,
    /// Links there were so far.
    pub link_count: u64,
    /// How many there had been when its process was last told to have ended.
    pub ended_count: u64,
    /// The task that dials it, or knocks at it.
    pub dialer: Option<AbortHandle>,
    /// Makes the dialer try at once.
    pub wake: Arc<Notify>,
}

/// All nodes that this node was told of.
#[derive(Debug)]
pub struct Members {
    me: NodeId,
    by_id: BTreeMap<NodeId, PeerMember>,
    /// The newest node that the cluster has told of. Ids are given out in order, and it tells of all of them: what it has not told of is newer, or was removed.
    told: NodeId,
    /// No link is wanted any more.
    pub is_stopped: bool,
}

impl Members {
    /// Nobody is known yet.
    #[must_use]
    pub const fn new(me: NodeId) -> Members {
        Members { me, by_id: BTreeMap::new(), told: me, is_stopped: false }
    }

    /// A node's entry, made where there is none.
    pub fn entry(&mut self, node: NodeId) -> &mut PeerMember {
        self.by_id.entry(node).or_default()
    }

    /// The cluster has told of this node, and so of all before it.
    pub fn was_told_of(&mut self, node: NodeId) {
        self.told = self.told.max(node);
    }

    /// A member; not one that was removed.
    pub fn member(&mut self, node: NodeId) -> Option<&mut PeerMember> {
        self.by_id.get_mut(&node).filter(|member| member.address.is_some())
    }

    /// All addresses at which a member may be, the likeliest first.
    pub fn addresses(&self, node: NodeId) -> Vec<String> {
        let Some(member) = self.by_id.get(&node) else { return Vec::new() };
        let recorded = member.address.as_ref().filter(|address| Some(*address) != member.seen_at.as_ref());
        member.seen_at.iter().chain(recorded).cloned().collect()
    }

    /// A member was seen at this address. Its dialer looks there at once.
    pub fn saw(&mut self, node: NodeId, address: &str) {
        let Some(member) = self.member(node).filter(|_| !address.is_empty()) else { return };
        if member.seen_at.as_deref() != Some(address) {
            member.seen_at = Some(address.to_owned());
            member.wake.notify_one();
        }
    }

    /// Nobody has answered any more; all are asked at once.
    pub fn ask_anew(&mut self) {
        for member in self.by_id.values_mut() {
            member.has_answered = false;
            member.wake.notify_one();
        }
    }

    /// Whether all members have let this process in, or could not be asked.
    pub fn have_all_answered(&self) -> bool {
        self.by_id.values().all(|member| member.address.is_none() || member.has_answered)
    }

    /// The newest version that all members are known to have.
    pub fn version(&self) -> u16 {
        let members = self.by_id.values().filter(|member| member.address.is_some());
        members.map(|member| member.version.unwrap_or(OLDEST_VERSION)).min().unwrap_or(VERSION)
    }

    /// The newest version that a node had when it had a link last.
    pub fn version_of(&self, node: NodeId) -> u16 {
        self.by_id.get(&node).and_then(|member| member.version).unwrap_or(OLDEST_VERSION)
    }

    /// Whether there is anybody to link with.
    pub fn has_members(&self) -> bool {
        self.by_id.values().any(|member| member.address.is_some())
    }

    /// Takes all dialers out.
    pub fn take_dialers(&mut self) -> Vec<AbortHandle> {
        self.by_id.values_mut().filter_map(|member| member.dialer.take()).collect()
    }

    /// Whether a proven dialer may have what it wants.
    ///
    /// # Errors
    /// [`LinkRefusal`].
    pub fn judge(&mut self, hello: &Hello<'_>) -> Result<(), LinkRefusal> {
        if hello.role == Role::Guest {
            return Ok(());
        }
        if hello.to != self.me {
            return Err(LinkRefusal::WrongNode);
        }
        // Of a pair, the node with the higher id makes the link; the other one may only knock.
        let from = hello.from.node;
        let is_for_it_to_do = if hello.role == Role::Member { from > self.me } else { from < self.me };
        if from != self.me && !is_for_it_to_do {
            return Err(LinkRefusal::Broken);
        }
        self.admit_newer(&hello.from);
        self.recognise(from, hello.from.uuid)
    }

    /// A node above all that the cluster has told of joined while this one was away. It may lead the meta group by now, and then nobody else tells this node of it. Others that
    /// were let in so say nothing of it: several may have joined.
    fn admit_newer(&mut self, from: &Identity<'_>) {
        let is_newer = from.node > self.told && from.node.0 - self.told.0 <= JOINED_AWAY_MAX;
        if is_newer && !self.by_id.contains_key(&from.node) {
            self.entry(from.node).address = Some(from.postscript.address.to_owned());
        }
    }

    /// Whether a node that has proven the secret is the member that it claims to be: the first uuid that came with an id is the one that counts.
    ///
    /// # Errors
    /// [`LinkRefusal`].
    pub fn recognise(&mut self, node: NodeId, uuid: &str) -> Result<(), LinkRefusal> {
        if node == self.me {
            return Err(LinkRefusal::WrongUuid);
        }
        let Some(member) = self.by_id.get_mut(&node) else { return Err(LinkRefusal::Stranger) };
        if member.address.is_none() {
            return Err(LinkRefusal::Removed);
        }
        match &member.uuid {
            Some(seen) if seen != uuid => Err(LinkRefusal::WrongUuid),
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

    fn judge(members: &mut Members, role: Role, from: u64, uuid: &str) -> Result<(), LinkRefusal> {
        let from = Identity { cluster_id: "c", node: NodeId(from), uuid, run: EdgeId(1), name: "n", postscript: HelloExtension::default() };
        members.judge(&Hello { role, to: NodeId(5), from, nonce: [0; 32] })
    }

    fn know(members: &mut Members, node: u64, address: &str) {
        members.was_told_of(NodeId(node));
        members.entry(NodeId(node)).address = Some(address.to_owned());
    }

    #[test]
    fn only_members_are_let_in_and_only_the_higher_id_dials() {
        let mut members = Members::new(NodeId(5));
        know(&mut members, 7, "h:1");
        assert_eq!(judge(&mut members, Role::Member, 6, "a"), Err(LinkRefusal::Stranger));
        know(&mut members, 3, "h:2");
        assert_eq!(judge(&mut members, Role::Member, 7, "a"), Ok(()));
        assert_eq!(judge(&mut members, Role::Member, 3, "b"), Err(LinkRefusal::Broken));
        assert_eq!(judge(&mut members, Role::Knock, 3, "b"), Ok(()));
        members.entry(NodeId(7)).address = None;
        assert_eq!(judge(&mut members, Role::Member, 7, "a"), Err(LinkRefusal::Removed));
    }

    /// A node that was down while another one joined, and came back when that one led the meta group, never heard of it: the simulation found it, seed 829589481295.
    #[test]
    fn a_member_that_joined_while_this_node_was_away_is_let_in() {
        let mut members = Members::new(NodeId(5));
        know(&mut members, 3, "h:2");
        assert_eq!(judge(&mut members, Role::Member, u64::MAX, "d"), Err(LinkRefusal::Stranger), "nobody joins so often");
        assert_eq!(judge(&mut members, Role::Member, 7, "a"), Ok(()));
        assert_eq!(judge(&mut members, Role::Member, 7, "b"), Err(LinkRefusal::WrongUuid));
        assert_eq!(judge(&mut members, Role::Member, 6, "c"), Ok(()), "another one that joined meanwhile");
        know(&mut members, 9, "h:3");
        assert_eq!(judge(&mut members, Role::Member, 8, "e"), Err(LinkRefusal::Stranger), "the cluster has told of all members up to 9");
        members.was_told_of(NodeId(12));
        members.entry(NodeId(12)).address = None;
        assert_eq!(judge(&mut members, Role::Member, 12, "f"), Err(LinkRefusal::Removed));
        assert_eq!(judge(&mut members, Role::Member, 11, "g"), Err(LinkRefusal::Stranger), "and up to the last one that was removed");
    }

    #[test]
    fn a_member_is_looked_for_where_it_was_seen_and_where_the_cluster_has_it() {
        let mut members = Members::new(NodeId(5));
        members.saw(NodeId(7), "new:1");
        assert!(members.addresses(NodeId(7)).is_empty(), "nobody is a member by being seen");
        know(&mut members, 7, "old:1");
        members.saw(NodeId(7), "new:1");
        members.saw(NodeId(7), "");
        assert_eq!(members.addresses(NodeId(7)), ["new:1", "old:1"]);
        know(&mut members, 7, "new:1");
        assert_eq!(members.addresses(NodeId(7)), ["new:1"]);
    }

    #[test]
    fn one_id_has_one_data_directory() {
        let mut members = Members::new(NodeId(5));
        know(&mut members, 7, "h:1");
        assert_eq!(judge(&mut members, Role::Member, 7, "a"), Ok(()));
        assert_eq!(judge(&mut members, Role::Member, 7, "other"), Err(LinkRefusal::WrongUuid));
        assert_eq!(members.recognise(NodeId(7), "other"), Err(LinkRefusal::WrongUuid));
        assert_eq!(judge(&mut members, Role::Member, 5, "other"), Err(LinkRefusal::WrongUuid), "somebody claims this node's own id");
        assert_eq!(judge(&mut members, Role::Member, 7, "a"), Ok(()), "the first one still counts");
    }
}
