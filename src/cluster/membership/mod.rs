//! Joins, announces, drains and removes nodes.
//!
//! Start at [`Membership`]. Any node accepts a request and forwards it to the leader of the metadata group. All
//! requests are idempotent. They only change the metadata; the balancer then moves the replicas, and [`wipe`] deletes
//! the leftovers.

pub(super) mod decide;
pub(crate) mod wipe;
pub(crate) mod wire;
pub(crate) mod addresses;
pub(super) mod metric_series;
mod profile;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{Semaphore, watch};
use tracing::{debug, info, warn};

use self::decide::decide;
use self::metric_series::MetricSeries;
use self::wire::{Decision, DecisionError, JoinRequest, JoinResponse, Request, Welcome};
use super::directory::Directory;
use super::format;
use super::meta::command::{Introduction, MetaRejection, Reply};
use super::meta::group::MetaLog;
use super::meta::{MemberStatus, Settings};
use crate::interfaces::members::MembershipError;
use crate::interfaces::peers::{Lane, NodeId, PeerResponder, Peers, Serve, Service};
use crate::runtime::Runtime;
use crate::util::clock;

/// Timeout of one attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout of a request, including retries.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);
const PAUSE: Duration = Duration::from_millis(50);
/// Pause between retries of a whole request.
const ANNOUNCE_PAUSE: Duration = Duration::from_millis(200);
/// How long to wait for a pending announcement or leader transfer.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum concurrent requests from other nodes.
const REQUESTS_MAX: usize = 64;

/// The set of nodes to keep links with.
pub trait Roster: Send + Sync {
    /// Adds a member or updates its address.
    fn know(&self, node: NodeId, address: String);
    /// Reports an address at which a member was seen. It is not persisted; the cluster metadata stays authoritative.
    fn saw(&self, node: NodeId, address: &str);
    /// Removes a member permanently.
    fn forget(&self, node: NodeId);
}

/// The inputs of [`Membership::new`].
pub struct MembershipParts {
    pub cluster_id: String,
    pub directory: Arc<Directory>,
    pub log: Arc<dyn MetaLog>,
    pub peers: Arc<dyn Peers>,
    pub runtime: Runtime,
}

/// Submits membership requests, and handles those of [`Service::Join`] and [`Service::Meta`].
pub struct Membership {
    pub(super) parts: MembershipParts,
    permits: Arc<Semaphore>,
    standing: watch::Sender<Option<MemberStatus>>,
}

impl Membership {
    #[must_use]
    pub fn new(parts: MembershipParts) -> Arc<Membership> {
        let (permits, standing) = (Arc::new(Semaphore::new(REQUESTS_MAX)), watch::Sender::new(None));
        Arc::new(Membership { parts, permits, standing })
    }

    /// Watches this node's status, which [`Membership::follow`] updates. A draining node uses it to close its
    /// connections.
    #[must_use]
    pub(crate) fn standing(&self) -> watch::Receiver<Option<MemberStatus>> {
        self.standing.subscribe()
    }

    /// Keeps the roster and this node's status in sync with the cluster metadata until dropped.
    pub async fn follow(self: Arc<Self>, roster: Arc<dyn Roster>) {
        let me = self.parts.directory.node();
        let mut states = self.parts.directory.meta().watch();
        let mut series = MetricSeries::default();
        loop {
            let state = states.borrow_and_update().clone();
            for (node, member) in state.nodes.iter().filter(|(node, _)| **node != me) {
                match member.standing {
                    MemberStatus::Removed => roster.forget(*node),
                    _ => roster.know(*node, member.cluster.clone()),
                }
            }
            series.follow(&state, me);
            let standing = self.parts.directory.own_standing();
            self.standing.send_if_modified(|known| std::mem::replace(known, standing) != standing);
            if states.changed().await.is_err() {
                return;
            }
        }
    }

    /// Bootstraps the cluster with this node as its only member. Idempotent. Waits indefinitely for the metadata group.
    ///
    /// # Errors
    /// [`MetaRejection`]. Retrying does not help.
    pub async fn found(&self, introduction: Introduction, settings: Settings) -> Result<(), MetaRejection> {
        let node = self.parts.directory.node();
        self.request_until_decided(Request::Found { node, introduction, settings }).await.map(drop)
    }

    /// Announces that this node has started, retrying until the cluster has recorded it.
    ///
    /// # Errors
    /// [`MetaRejection`]. Retrying does not help, and the node must not run.
    pub(crate) async fn announce(&self, introduction: Introduction, settings: Settings) -> Result<(), MetaRejection> {
        let node = self.parts.directory.node();
        let reply = self.request_until_decided(Request::Announce { node, introduction, settings }).await?;
        if let Reply::Announced { changed: Some(difference) } = reply {
            warn!(
                key = difference.key,
                before = difference.ours,
                now = difference.theirs,
                "this node changed a cluster setting; it must be the same on all nodes"
            );
        }
        Ok(())
    }

    async fn request_until_decided(&self, request: Request) -> Result<Reply, MetaRejection> {
        loop {
            match self.request(request.clone()).await {
                Ok(Reply::Refused(MetaRejection::NotFounded)) | Err(_) => tokio::time::sleep(ANNOUNCE_PAUSE).await,
                Ok(reply) => return reply.accepted(),
            }
        }
    }

    /// Submits a request to the leader of the metadata group, local or remote.
    pub(super) async fn request(&self, request: Request) -> Decision {
        let deadline = clock::monotonic() + REQUEST_TIMEOUT;
        let body = format::encode(&request);
        let mut hint = None;
        let mut turn = 0;
        while clock::monotonic() < deadline {
            let me = self.parts.directory.node();
            // A node that does not know the leader yet asks any peer.
            let decision = match self.parts.log.leader().or_else(|| hint.take()).or_else(|| self.next_linked_node(&mut turn)) {
                Some(leader) if leader == me => decide(&self.parts.directory, self.parts.log.as_ref(), request.clone()).await,
                Some(leader) => self.forward_to_leader(leader, body.clone()).await,
                None => Err(DecisionError::Unavailable),
            };
            match decision {
                Err(DecisionError::NotLeader { leader: Some(leader) }) if leader != me => hint = Some(leader),
                Err(DecisionError::NotLeader { .. } | DecisionError::Unavailable | DecisionError::Unsupported) => {
                    tokio::time::sleep(PAUSE).await
                }
                Ok(_) | Err(DecisionError::UnknownName | DecisionError::WouldLoseMajority { .. } | DecisionError::StillJoining) => {
                    return decision;
                }
            }
        }
        Err(DecisionError::Unavailable)
    }

    /// Picks linked nodes in turn. Returns `None` while there are no links, as at startup.
    fn next_linked_node(&self, turn: &mut usize) -> Option<NodeId> {
        let linked = self.parts.directory.linked();
        *turn += 1;
        linked.get(*turn % linked.len().max(1)).copied()
    }

    async fn forward_to_leader(&self, leader: NodeId, body: Bytes) -> Decision {
        let response = self.parts.peers.ask(leader, Lane::Raft, Service::Meta, body, ATTEMPT_TIMEOUT).await;
        let response = response.map_err(|_| DecisionError::Unavailable)?;
        format::decode::<Decision>(&response).unwrap_or(Err(DecisionError::Unavailable))
    }

    /// Handles a peer's request, or redirects it to the leader.
    async fn decide_or_redirect(&self, request: Request) -> Decision {
        let leader = self.parts.log.leader();
        if leader != Some(self.parts.directory.node()) {
            return Err(DecisionError::NotLeader { leader });
        }
        decide(&self.parts.directory, self.parts.log.as_ref(), request).await
    }

    async fn handle_join(&self, request: JoinRequest) -> JoinResponse {
        let name = request.introduction.name.clone();
        match self.request(Request::Join(request)).await {
            Ok(Reply::Added { node }) => {
                info!(node = node.0, name, "node joined");
                self.welcome(node).map_or(JoinResponse::NotNow, JoinResponse::Welcome)
            }
            Ok(Reply::Refused(MetaRejection::NotFounded)) => JoinResponse::NotNow,
            Ok(Reply::Refused(rejection)) => {
                warn!(name, refusal = %rejection, "join request rejected");
                JoinResponse::Refused(rejection)
            }
            Ok(Reply::Done | Reply::Announced { .. }) | Err(_) => JoinResponse::NotNow,
        }
    }

    fn welcome(&self, node: NodeId) -> Option<Welcome> {
        let state = self.parts.directory.meta().state();
        let settings = state.settings.clone()?;
        let others = state.members().filter(|(id, _)| *id != node);
        let members = others.map(|(id, member)| (id, member.cluster.clone())).collect();
        Some(Welcome { cluster_id: self.parts.cluster_id.clone(), node, settings, members })
    }

    /// See [`crate::interfaces::members::Members::drain`].
    pub(super) async fn drain_named(&self, name: &str) -> Result<(), MembershipError> {
        // Wait for a pending announcement: that of a restart ends any drain, and a joining node cannot be drained.
        let deadline = clock::monotonic() + SETTLE_TIMEOUT;
        while !self.parts.directory.is_announced(name) && clock::monotonic() < deadline {
            tokio::time::sleep(PAUSE).await;
        }
        to_result(self.request(Request::Drain { name: name.to_owned() }).await)
    }

    /// See [`crate::interfaces::members::Members::remove`].
    pub(super) async fn remove_named(&self, name: &str) -> Result<(), MembershipError> {
        let deadline = clock::monotonic() + SETTLE_TIMEOUT;
        loop {
            match to_result(self.request(Request::Remove { name: name.to_owned() }).await) {
                // A shard briefly appears to have no quorum during a leader transfer.
                Err(MembershipError::WouldLoseMajority { .. }) if clock::monotonic() < deadline => tokio::time::sleep(ANNOUNCE_PAUSE).await,
                result => return result,
            }
        }
    }
}

fn to_result(decision: Decision) -> Result<(), MembershipError> {
    match decision {
        Ok(Reply::Refused(MetaRejection::NotDrained { .. })) => Err(MembershipError::NotDrained),
        Ok(Reply::Refused(MetaRejection::LastNode { .. })) => Err(MembershipError::LastNode),
        Ok(Reply::Refused(MetaRejection::Unknown { .. })) | Err(DecisionError::UnknownName) => Err(MembershipError::Unknown),
        Err(DecisionError::WouldLoseMajority { shard }) => Err(MembershipError::WouldLoseMajority { shard }),
        Err(DecisionError::StillJoining) => Err(MembershipError::StillJoining),
        Ok(Reply::Refused(_)) | Err(DecisionError::NotLeader { .. } | DecisionError::Unavailable | DecisionError::Unsupported) => {
            Err(MembershipError::Unavailable)
        }
        Ok(Reply::Done | Reply::Added { .. } | Reply::Announced { .. }) => Ok(()),
    }
}

/// Exposes [`Membership`] to peers. Non-members may only ask to join.
pub(crate) struct ServeMembership {
    membership: Arc<Membership>,
    caller_kind: CallerKind,
}

#[derive(Clone, Copy)]
enum CallerKind {
    Joiners,
    Members,
}

impl ServeMembership {
    /// For [`Service::Join`].
    #[must_use]
    pub fn join(membership: Arc<Membership>) -> ServeMembership {
        ServeMembership { membership, caller_kind: CallerKind::Joiners }
    }

    /// For [`Service::Meta`].
    #[must_use]
    pub fn meta(membership: Arc<Membership>) -> ServeMembership {
        ServeMembership { membership, caller_kind: CallerKind::Members }
    }
}

impl Serve for ServeMembership {
    fn told(&self, from: NodeId, _body: Bytes) {
        debug!(node = from.0, "dropped one-way message to the membership service");
    }

    fn asked(&self, from: NodeId, body: Bytes, responder: PeerResponder) {
        let Ok(permit) = self.membership.permits.clone().try_acquire_owned() else {
            debug!(node = from.0, "too many membership requests in flight");
            return;
        };
        let (membership, caller_kind) = (Arc::clone(&self.membership), self.caller_kind);
        self.membership.parts.runtime.background.spawn(async move {
            if let Some(body) = membership.handle_request(caller_kind, &body).await {
                responder.send(body);
            }
            drop(permit);
        });
    }
}

impl Membership {
    async fn handle_request(&self, caller_kind: CallerKind, body: &[u8]) -> Option<Bytes> {
        match caller_kind {
            CallerKind::Members => {
                let request = format::decode(body).inspect_err(|error| debug!(%error, "failed to decode membership request")).ok()?;
                Some(format::encode(&self.decide_or_redirect(request).await))
            }
            CallerKind::Joiners => {
                let response = match format::decode::<JoinRequest>(body) {
                    Ok(request) if request.is_valid() => self.handle_join(request).await,
                    Ok(_) | Err(_) => JoinResponse::Refused(MetaRejection::NotUnderstood),
                };
                Some(format::encode(&response))
            }
        }
    }
}

#[cfg(test)]
mod tests;
