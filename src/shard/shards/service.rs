//! Dispatches incoming Raft messages to their groups.
//!
//! The service is called on a link's task, so it spawns each message on the consensus lane. Messages beyond a group's
//! concurrency limit are dropped, which the sender treats as message loss. The limit is per group, so a busy group (for
//! example, one installing a snapshot) does not block the others.

use bytes::Bytes;
use openraft::raft::{AppendEntriesRequest, AppendError, TransferLeaderRequest, VoteRequest};
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::sync::{Semaphore, oneshot};
use tracing::warn;

use super::healing;
use crate::interfaces::peers::{NodeId, PeerResponder, Serve};
use crate::ledger::model::ids::ShardId;
use crate::runtime::Runtime;
use crate::shard::group::groups::Groups;
use crate::shard::replication::endpoint::GroupEndpoint;
use crate::shard::replication::rejoin_guard::RejoinGuard;
use crate::shard::replication::snapshot_receiver::{ReceivedCopy, SnapshotReceiver};
use crate::shard::replication::wire;
use crate::shard::replication::wire::{GroupRejection, Kind, WireAppendResponse, WireVoteRequest};
use crate::shard::types::{TypeConfig, group_name};
use crate::util::throttle::LogThrottle;

/// Maximum number of concurrent messages per group: enough for a heartbeat, an append and a vote from several nodes.
const MESSAGES_PER_GROUP: usize = 32;

/// The service [`crate::interfaces::peers::Service::Raft`].
pub(crate) struct RaftService(Arc<ServiceParts>);

struct ServiceParts {
    groups: Arc<Groups>,
    runtime: Runtime,
    permits: BTreeMap<ShardId, Arc<Semaphore>>,
    snapshots: SnapshotReceiver,
    overload_log: LogThrottle,
    unreadable_log: LogThrottle,
}

impl RaftService {
    pub fn new(groups: Arc<Groups>, runtime: Runtime) -> RaftService {
        let permits = groups.ids().map(|group| (group, Arc::new(Semaphore::new(MESSAGES_PER_GROUP)))).collect();
        let (overload_log, unreadable_log) = (LogThrottle::default(), LogThrottle::default());
        let snapshots = SnapshotReceiver::new(runtime.clone());
        RaftService(Arc::new(ServiceParts { groups, runtime, permits, snapshots, overload_log, unreadable_log }))
    }

    /// See [`SnapshotReceiver::expect_copy`].
    pub fn expect_copy(&self, id: u64) -> oneshot::Receiver<ReceivedCopy> {
        self.0.snapshots.expect_copy(id)
    }
}

impl Serve for RaftService {
    fn told(&self, from: NodeId, body: Bytes) {
        if let Ok((group, Kind::SnapshotAbort, message)) = wire::parse(&body) {
            self.0.snapshots.abort(from, group, &message);
        }
    }

    fn asked(&self, from: NodeId, body: Bytes, responder: PeerResponder) {
        let inner = &self.0;
        let (group, kind, message) = match wire::parse(&body) {
            Ok(request) => request,
            Err(rejection) => return inner.reject(from, rejection, responder),
        };
        let Some(permits) = inner.permits.get(&group) else { return inner.reject(from, GroupRejection::NoGroup, responder) };
        let Ok(permit) = Arc::clone(permits).try_acquire_owned() else {
            if inner.overload_log.is_due() {
                warn!(shard = group_name(group), node = from.0, "too many concurrent Raft messages; dropping the excess");
            }
            return;
        };
        let serving = inner.clone();
        inner.runtime.consensus.spawn(async move {
            serving.serve(from, group, kind, message, responder).await;
            drop(permit);
        });
    }
}

impl ServiceParts {
    async fn serve(&self, from: NodeId, group: ShardId, kind: Kind, message: Bytes, responder: PeerResponder) {
        // These wait for the disk, so the transfer's task sends the response.
        match kind {
            Kind::SnapshotChunk => return self.snapshots.chunk(from, group, &message, responder),
            Kind::SnapshotEnd => return self.snapshots.end(from, group, &message, responder),
            _ => {}
        }
        match self.handle(from, group, kind, &message).await {
            Ok(body) => responder.send(body),
            Err(rejection) => self.reject(from, rejection, responder),
        }
    }

    fn reject(&self, from: NodeId, rejection: GroupRejection, responder: PeerResponder) {
        if matches!(rejection, GroupRejection::Version | GroupRejection::Unreadable) && self.unreadable_log.is_due() {
            warn!(node = from.0, refusal = %rejection, "Raft message rejected; hint: run the same version on all nodes");
        }
        responder.send(wire::encode_rejection(rejection));
    }

    async fn handle(&self, from: NodeId, group: ShardId, kind: Kind, message: &[u8]) -> Result<Bytes, GroupRejection> {
        let endpoint = self.groups.endpoint(group).ok_or(GroupRejection::NoGroup)?;
        let GroupEndpoint { raft, leader_messages, network, .. } = &endpoint;
        // Count the message before it can be acknowledged, so that a concurrent wipe notices it.
        if matches!(kind, Kind::Append | Kind::SnapshotBegin) {
            leader_messages.fetch_add(1, Ordering::AcqRel);
        }
        match kind {
            Kind::Append => {
                let request: AppendEntriesRequest<TypeConfig> = wire::message(message)?;
                let received_at = network.silence.now();
                let result = raft.append_entries(request).await.map_err(|_| GroupRejection::Stopped)?;
                if !matches!(result, Err(AppendError::HigherVote(_))) {
                    network.silence.record_contact(received_at);
                }
                Ok(wire::encode_response(&WireAppendResponse::from(result)))
            }
            Kind::Vote => encode_result(raft.vote(read_vote_request(message, &endpoint).await?).await),
            Kind::PreVote => {
                let request = read_vote_request(message, &endpoint).await?;
                let mut response = raft.pre_vote(request).await.map_err(|_| GroupRejection::Stopped)?;
                // Checked afterwards, because the request may have waited for the sync of a vote.
                response.vote_granted &= !network.awaits_election_result() && network.silence.may_support_election();
                Ok(wire::encode_response(&response))
            }
            Kind::TransferLeader => {
                let request: TransferLeaderRequest<TypeConfig> = wire::message(message)?;
                encode_result(raft.handle_transfer_leader(request).await)
            }
            Kind::SnapshotBegin | Kind::CopyBegin => self.snapshots.begin(from, group, kind, message, endpoint).await,
            Kind::CopyRequest => {
                let replica = self.groups.shard(group).ok_or(GroupRejection::NoGroup)?;
                healing::send_copy(&replica, from, wire::message(message)?).await.map(|()| wire::encode_response(&()))
            }
            Kind::SnapshotChunk | Kind::SnapshotEnd | Kind::SnapshotAbort => Err(GroupRejection::Unreadable),
        }
    }
}

/// Decodes and checks a vote or pre-vote request.
///
/// The wire format does not name the leader that a transfer replaces, so this node's own vote is used instead. That
/// vote is either the replaced leader's, or an older one whose lease protects nothing, or too new for the candidate.
async fn read_vote_request(message: &[u8], endpoint: &GroupEndpoint) -> Result<VoteRequest<TypeConfig>, GroupRejection> {
    let request: WireVoteRequest = wire::message(message)?;
    let replaced = if request.leadership_transfer {
        Some(endpoint.raft.with_raft_state(|state| *state.vote_ref()).await.map_err(|_| GroupRejection::Stopped)?)
    } else {
        None
    };
    let request = request.into_request(replaced);
    check_candidate(&request, &endpoint.guard)?;
    Ok(request)
}

/// Rejects a candidate that is behind the position at which this node left the group. openraft's own check would
/// compare against the wiped log.
fn check_candidate(request: &VoteRequest<TypeConfig>, guard: &RejoinGuard) -> Result<(), GroupRejection> {
    let has_all = guard.left_at().is_none_or(|left_at| left_at.is_reached_by(request.last_log_id));
    if has_all { Ok(()) } else { Err(GroupRejection::NoGroup) }
}

/// The error is discarded, because a failed group logs its own cause.
fn encode_result<T: Serialize, E>(result: Result<T, E>) -> Result<Bytes, GroupRejection> {
    result.map(|value| wire::encode_response(&value)).map_err(|_| GroupRejection::Stopped)
}

#[test]
fn vote_is_denied_to_a_candidate_behind_the_guard() {
    use crate::shard::replication::rejoin_guard::LeftAt;
    use crate::shard::types::{CommittedLeader, LogId};
    let id = |(term, index)| LogId::new(CommittedLeader::new(term), index);
    let may = |guard: Option<u64>, last: Option<(u64, u64)>| {
        let left_at = guard.map(|index| LeftAt { index, held: Some(id((3, 30))) });
        let vote = openraft::alias::VoteOf::<TypeConfig>::new(9, 1);
        let request = VoteRequest::new(vote, last.map(id));
        check_candidate(&request, &RejoinGuard::in_memory(left_at)).is_ok()
    };
    assert!(may(None, None) && may(Some(41), Some((3, 41))) && may(Some(41), Some((4, 41))));
    assert!(!may(Some(41), None) && !may(Some(41), Some((3, 40))));
    assert!(!may(Some(41), Some((2, 90))), "a longer log from an older term must be rejected");
}
