//! Applies commands to the cluster metadata. Pure and deterministic.
//!
//! The commands move each member through its life cycle:
//!
//! | Command | From | To |
//! |---|---|---|
//! | `Found` | No cluster | `Ready` |
//! | `AddNode` | No entry | `Joining` |
//! | `Announce` | `Joining`, or `Draining` after a restart | `Ready` |
//! | `Drain` | `Joining` or `Ready` | `Draining` |
//! | `Remove` | `Draining`, or `Ready` and unreachable | `Leaving` |
//! | `Remove` | `Joining` | `Removed` |
//! | `Gone` | `Leaving` | `Removed` |
//!
//! A removal takes two commands, because the balancer must move the node's replicas between them. `AddNode` also starts
//! the removal of an unreachable member whose name the new node takes.

use super::command::{Command, Introduction, MetaRejection, Reach, Reply};
use super::{Member, MemberStatus, MetaState, NODES_MAX, NodeProfile, Settings, TOMBSTONES_MAX};
use crate::interfaces::peers::NodeId;

impl MetaState {
    /// Applies a command. Every command is idempotent.
    pub fn apply(&mut self, command: Command) -> Reply {
        let done = match command {
            Command::Found { node, introduction, settings } => self.bootstrap(node, introduction, settings),
            Command::AddNode { introduction, settings, replaces } => self.add(introduction, &settings, replaces),
            Command::Announce { node, introduction, settings } => self.announce(node, introduction, settings),
            Command::SetProfile { node, profile } => self.set_profile(node, profile),
            Command::Drain { node } => self.drain(node),
            Command::Remove { node, reach } => self.start_removal(node, reach),
            Command::Gone { node } => self.finish_removal(node),
            Command::SetPlacement { nodes_revision, .. } if nodes_revision != self.nodes_revision => Err(MetaRejection::Stale),
            Command::SetPlacement { nodes_revision, placement, meta_voters } => {
                self.placement = placement;
                self.meta_voters = meta_voters;
                self.placement_revision = nodes_revision;
                Ok(Reply::Done)
            }
        };
        done.unwrap_or_else(Reply::Refused)
    }

    /// Creates the cluster with `node` as its only member. Has no effect if the cluster exists.
    fn bootstrap(&mut self, node: NodeId, introduction: Introduction, settings: Settings) -> Result<Reply, MetaRejection> {
        if self.settings.is_some() {
            return Ok(Reply::Done);
        }
        self.settings = Some(settings);
        self.last_node = node.0;
        self.meta_voters = vec![node];
        self.nodes.insert(node, member(introduction, MemberStatus::Ready));
        self.nodes_revision += 1;
        Ok(Reply::Done)
    }

    /// Issues an ID to a new node, whose settings must all match the cluster's. A retry gets the same ID.
    fn add(&mut self, introduction: Introduction, settings: &Settings, replaces: Option<NodeId>) -> Result<Reply, MetaRejection> {
        let agreed = self.settings.as_ref().ok_or(MetaRejection::NotFounded)?;
        if let Some((node, known)) = self.nodes.iter().find(|(_, member)| member.uuid == introduction.uuid) {
            let is_removed = known.standing == MemberStatus::Removed || known.standing == MemberStatus::Leaving;
            return if is_removed { Err(MetaRejection::Removed) } else { Ok(Reply::Added { node: *node }) };
        }
        if let Some(difference) = agreed.difference(settings) {
            return Err(difference.into());
        }
        if self.members().count() >= NODES_MAX {
            return Err(MetaRejection::TooManyNodes { max: NODES_MAX });
        }
        self.free_name(&introduction.name, replaces)?;
        self.last_node = if mutant!(NodeIdReused) { self.members().map(|(id, _)| id.0).max().unwrap_or(0) + 1 } else { self.last_node + 1 };
        let node = NodeId(self.last_node);
        self.nodes.insert(node, member(introduction, MemberStatus::Joining));
        self.nodes_revision += 1;
        Ok(Reply::Added { node })
    }

    /// Frees a name for a replacement node. The unreachable node that had the name has lost its disk, or had none, and
    /// leaves the cluster.
    fn free_name(&mut self, name: &str, replaces: Option<NodeId>) -> Result<(), MetaRejection> {
        let Some((node, old)) = self.named(name) else { return Ok(()) };
        if replaces != Some(node) {
            return Err(MetaRejection::NameTaken { name: name.to_owned() });
        }
        // A node that never started holds no replicas, so it is removed immediately.
        match old.standing {
            MemberStatus::Joining => self.turn_into_tombstone(node),
            MemberStatus::Ready | MemberStatus::Draining | MemberStatus::Leaving | MemberStatus::Removed => {
                self.set_standing(node, MemberStatus::Leaving)
            }
        }
        Ok(())
    }

    /// Records that a member has started, with its current name, addresses and settings.
    ///
    /// The member's settings replace the cluster's, because operators change a setting by restarting the nodes one at a
    /// time. The first node to restart necessarily differs from the cluster. Only a setting that is fixed at bootstrap
    /// must still match.
    fn announce(&mut self, node: NodeId, introduction: Introduction, settings: Settings) -> Result<Reply, MetaRejection> {
        let agreed = self.settings.as_ref().ok_or(MetaRejection::NotFounded)?;
        if self.is_removed(node) {
            return Err(MetaRejection::Removed);
        }
        if let Some(forbidden_change) = agreed.fixed_difference(&settings) {
            return Err(forbidden_change.into());
        }
        let allowed_change = agreed.difference(&settings);
        let is_name_taken =
            self.members().any(|(id, other)| id != node && other.name == introduction.name && other.standing != MemberStatus::Leaving);
        let known = self.nodes.get(&node).ok_or(MetaRejection::Unknown { node })?;
        // Another UUID means another data directory, so the caller is not the member that has this ID. Like a removed
        // node, it must not run under the ID.
        if known.uuid != introduction.uuid {
            return Err(MetaRejection::Removed);
        }
        if is_name_taken && known.name != introduction.name {
            return Err(MetaRejection::NameTaken { name: introduction.name });
        }
        let standing = match known.standing {
            MemberStatus::Joining => MemberStatus::Ready,
            // A restart ends the drain.
            MemberStatus::Draining if known.run != introduction.run => MemberStatus::Ready,
            other => other,
        };
        let announced = member(introduction, standing);
        if *known != announced || allowed_change.is_some() {
            self.nodes.insert(node, announced);
            self.settings = Some(settings);
            self.nodes_revision += 1;
        }
        Ok(Reply::Announced { changed: allowed_change })
    }

    /// Records a member's zone, and while the member is joining, also whether it is an edge node.
    fn set_profile(&mut self, node: NodeId, mut profile: NodeProfile) -> Result<Reply, MetaRejection> {
        if self.is_removed(node) {
            return Err(MetaRejection::Removed);
        }
        let (_, standing) = self.name_and_standing(node)?;
        // The role decides whether the node gets replicas, and is fixed once it has joined. A node that was restarted
        // with another role can still change its zone.
        if standing != MemberStatus::Joining {
            profile.is_edge = self.profile(node).is_edge;
        }
        if profile != *self.profile(node) {
            self.profiles.insert(node, profile);
            self.profiles.retain(|_, profile| *profile != NodeProfile::default());
            self.nodes_revision += 1;
        }
        Ok(Reply::Done)
    }

    /// Marks a member as draining, so that it leads no shard. Another member must be able to lead instead.
    fn drain(&mut self, node: NodeId) -> Result<Reply, MetaRejection> {
        let (name, standing) = self.name_and_standing(node)?;
        match standing {
            MemberStatus::Draining | MemberStatus::Leaving | MemberStatus::Removed => Ok(Reply::Done),
            MemberStatus::Joining | MemberStatus::Ready if self.may_lead_without(node) => {
                self.set_standing(node, MemberStatus::Draining);
                Ok(Reply::Done)
            }
            MemberStatus::Joining | MemberStatus::Ready => Err(MetaRejection::LastNode { name }),
        }
    }

    /// Marks a member as leaving, so that its replicas move to other nodes. A reachable member must be drained first. A
    /// joining member holds no replicas, so it is removed immediately.
    fn start_removal(&mut self, node: NodeId, reach: Reach) -> Result<Reply, MetaRejection> {
        let (name, standing) = self.name_and_standing(node)?;
        match standing {
            MemberStatus::Leaving | MemberStatus::Removed => return Ok(Reply::Done),
            MemberStatus::Joining => {
                self.turn_into_tombstone(node);
                return Ok(Reply::Done);
            }
            MemberStatus::Ready | MemberStatus::Draining if !self.may_lead_without(node) => return Err(MetaRejection::LastNode { name }),
            MemberStatus::Ready if reach == Reach::Reachable => return Err(MetaRejection::NotDrained { name }),
            MemberStatus::Ready | MemberStatus::Draining => {}
        }
        self.set_standing(node, MemberStatus::Leaving);
        Ok(Reply::Done)
    }

    /// Removes a leaving member that is no longer in the placement. The balancer proposes this once the member's
    /// replicas have moved.
    fn finish_removal(&mut self, node: NodeId) -> Result<Reply, MetaRejection> {
        match self.standing(node) {
            Some(MemberStatus::Leaving) if self.is_placed(node) => Err(MetaRejection::Stale),
            Some(MemberStatus::Leaving) => {
                self.turn_into_tombstone(node);
                Ok(Reply::Done)
            }
            Some(MemberStatus::Removed) => Ok(Reply::Done),
            // Its tombstone was evicted.
            None if self.is_removed(node) => Ok(Reply::Done),
            Some(_) | None => Err(MetaRejection::Unknown { node }),
        }
    }

    fn name_and_standing(&self, node: NodeId) -> Result<(String, MemberStatus), MetaRejection> {
        let member = self.nodes.get(&node).ok_or(MetaRejection::Unknown { node })?;
        Ok((member.name.clone(), member.standing))
    }

    /// Returns whether a drain or removal of the named node would be rejected as [`MetaRejection::LastNode`].
    pub(crate) fn is_last_node(&self, name: &str) -> bool {
        self.named(name).is_some_and(|(node, member)| member.standing == MemberStatus::Ready && !self.may_lead_without(node))
    }

    /// Returns whether another storage node is ready, and so can take over the leaderships of `node`.
    fn may_lead_without(&self, node: NodeId) -> bool {
        self.storage_nodes().any(|(id, member)| id != node && member.standing == MemberStatus::Ready)
    }

    fn set_standing(&mut self, node: NodeId, standing: MemberStatus) {
        let member = self.nodes.get_mut(&node).expect("the caller has looked it up");
        if member.standing != standing {
            member.standing = standing;
            self.nodes_revision += 1;
        }
    }

    /// Sets a member to `Removed`, which is the last step of every removal. Evicts the oldest tombstone if there are
    /// too many.
    fn turn_into_tombstone(&mut self, node: NodeId) {
        let member = self.nodes.get_mut(&node).expect("the caller has looked it up");
        member.standing = MemberStatus::Removed;
        member.http.clear();
        member.cluster.clear();
        self.profiles.remove(&node);
        self.nodes_revision += 1;
        let removed = |(id, member): (&NodeId, &Member)| (member.standing == MemberStatus::Removed).then_some(*id);
        if self.nodes.iter().filter_map(removed).count() > TOMBSTONES_MAX {
            let oldest = self.nodes.iter().find_map(removed).expect("the tombstone limit is exceeded");
            self.nodes.remove(&oldest);
        }
    }
}

fn member(introduction: Introduction, standing: MemberStatus) -> Member {
    let Introduction { uuid, name, http, cluster, run } = introduction;
    Member { uuid, name, http, cluster, run, standing }
}

impl Reply {
    /// Converts a rejection into an error.
    ///
    /// # Errors
    /// [`MetaRejection`].
    pub fn accepted(self) -> Result<Reply, MetaRejection> {
        match self {
            Reply::Refused(refusal) => Err(refusal),
            reply => Ok(reply),
        }
    }
}

#[cfg(test)]
mod tests;
