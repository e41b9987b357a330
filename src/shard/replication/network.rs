//! Implements openraft's network over [`Peers`]. Each Raft message is one request on the lane for its priority.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::Stream;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::stream_append_sequential;
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{AppendEntriesRequest, AppendResult, SnapshotResponse, VoteRequest, VoteResponse};
use openraft::raft::{TransferLeaderRequest, TransferLeaderResponse};
use openraft::{OptionalSend, RaftNetworkFactory, RaftNetworkV2};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tracing::warn;

use super::backlog::Backlog;
use super::in_transit::Sending;
use super::lost_entries::{GroupMetrics, LossDetector};
use super::postpone::postponed;
use super::silence::Silence;
use super::snapshot_sender::SnapshotSender;
use super::unsynced::UnsyncedAppends;
use super::wire::{self, GroupRejection, Kind, WireAppendResponse, WireVoteRequest};
use crate::interfaces::peers::{Lane, NodeId, PeerError, Peers, Service};
use crate::ledger::model::ids::ShardId;
use crate::shard::log::raft_log::LogShared;
use crate::shard::snapshot::data::SnapshotData;
use crate::shard::timeouts::Timeouts;
use crate::shard::types::{META_GROUP, Node, TypeConfig, Vote, group_name};
use crate::util::clock;
use crate::util::throttle::LogThrottle;

/// Pause before retrying an unreachable node. It can be short, because checking for a link is cheap.
const BACKOFF: Duration = Duration::from_millis(50);
/// Additional time for a chunk of a backlog, which waits for all other traffic on its link. A retry would only add to
/// that traffic, and a broken link fails the request immediately.
const BACKLOG_TIMEOUT: Duration = Duration::from_secs(30);

/// A follower's responses to appends.
type AppendResponses<'a> = BoxStream<'a, Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>>;

/// The network of one group.
#[derive(Clone)]
pub struct Network {
    pub group: ShardId,
    pub peers: Arc<dyn Peers>,
    pub log: Arc<LogShared>,
    pub(crate) timeouts: Timeouts,
    pub(crate) silence: Arc<Silence>,
    /// Shared with the group's maintenance task.
    pub sending: Sending,
    pub unsynced: Arc<UnsyncedAppends>,
    pub metrics: GroupMetrics,
    /// The last term in which this node began to transfer its leadership.
    pub transferred_term: Arc<AtomicU64>,
    pub version_mismatch_log: Arc<LogThrottle>,
}

/// A client for one remote replica of a group.
pub struct Client {
    network: Network,
    target: NodeId,
    backlog: Backlog,
    losses: LossDetector,
}

/// A failed request to another replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AskError {
    #[error(transparent)]
    Peer(#[from] PeerError),
    #[error(transparent)]
    Rejected(#[from] GroupRejection),
}

#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("replica lags too far behind and needs a snapshot")]
struct TooFarBehind;

#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the previous election is still being decided")]
struct ElectionPending;

#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("this node was stalled, and waits for its leader's next message")]
struct OwnStall;

#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("this leader has no quorum, and pauses so that another can be elected")]
struct NoQuorum;

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Client;

    async fn new_client(&mut self, target: u64, _node: &Node) -> Client {
        let losses = LossDetector::Appends { acknowledged: None };
        Client { network: self.clone(), target: NodeId(target), backlog: Backlog::default(), losses }
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &Node) -> Client {
        let losses = LossDetector::Heartbeats { metrics: self.metrics.clone(), first_conflict: None };
        Client { losses, ..self.new_client(target, node).await }
    }
}

impl Network {
    /// Whether this replica has only just synced a vote, and must neither request nor grant a pre-vote.
    ///
    /// openraft's election timer runs during the sync. On a slow disk it has expired by now, and each election would
    /// be replaced by the next before its votes are counted.
    pub(crate) fn awaits_election_result(&self) -> bool {
        self.log.has_synced_vote_within(self.timeouts.heartbeat)
    }

    /// Fails while this leader must send nothing, so that its followers can elect another.
    fn check_may_send(&self) -> Result<(), RPCError<TypeConfig>> {
        let metrics = self.metrics.get().expect("invariant: the metrics are set before the group runs");
        if self.silence.is_leader_quiet(&metrics.borrow_watched()) {
            return Err(RPCError::Unreachable(Unreachable::new(&NoQuorum)));
        }
        Ok(())
    }

    /// Sends a request to the group's replica on another node and decodes the response.
    pub async fn ask<R: DeserializeOwned>(&self, target: NodeId, lane: Lane, body: bytes::Bytes, timeout: Duration) -> Result<R, AskError> {
        let response = self.peers.ask(target, lane, Service::Raft, body, timeout).await?;
        let response = wire::parse_response(&response);
        if matches!(response, Err(GroupRejection::Version)) && self.version_mismatch_log.is_due() {
            warn!(
                shard = group_name(self.group),
                node = target.0,
                "peer uses a different Raft protocol version; hint: run the same version on all nodes"
            );
        }
        Ok(response?)
    }
}

impl Client {
    async fn send_request<R: DeserializeOwned>(
        &self,
        kind: Kind,
        message: &impl Serialize,
        timeout: Duration,
    ) -> Result<R, RPCError<TypeConfig>> {
        let body = wire::encode_request(self.network.group, kind, message);
        Ok(self.network.ask(self.target, Lane::Raft, body, timeout).await?)
    }

    /// Sends the entries of an append, or the first of them. Removes the others from `append`.
    async fn send_entries(&mut self, append: &mut AppendEntriesRequest<TypeConfig>) -> Result<WireAppendResponse, AskError> {
        let network = &self.network;
        let committed = network.log.committed();
        let has_uncommitted = network.log.last() > committed;
        let lane = if network.group == META_GROUP { Lane::Raft } else { self.backlog.prepare(append, committed) };
        let timeout = network.timeouts.response() + if lane == Lane::Raft { Duration::ZERO } else { BACKLOG_TIMEOUT };
        let started = clock::monotonic();
        network.unsynced.record_request(self.target);
        let response = network.ask(self.target, lane, wire::encode_request(network.group, Kind::Append, append), timeout).await?;
        if lane == Lane::Raft || append.last_log_id() >= committed {
            network.unsynced.record_response(self.target);
        }
        if matches!(response, WireAppendResponse::Success) {
            let is_awaited = has_uncommitted && network.log.committed() == committed;
            self.backlog.record_accepted(append, lane, clock::monotonic().saturating_duration_since(started), is_awaited);
        }
        Ok(response)
    }
}

impl From<AskError> for RPCError<TypeConfig> {
    fn from(error: AskError) -> Self {
        match error {
            // The request may have been processed, but repeating it is safe.
            AskError::Peer(PeerError::NoAnswer) => RPCError::Network(NetworkError::new(&error)),
            AskError::Peer(PeerError::NotSent) | AskError::Rejected(_) => RPCError::Unreachable(Unreachable::new(&error)),
        }
    }
}

impl RaftNetworkV2<TypeConfig> for Client {
    type SnapshotData = SnapshotData;

    async fn append_entries(
        &mut self,
        mut rpc: AppendEntriesRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        self.network.check_may_send()?;
        let response: WireAppendResponse = if rpc.entries.is_empty() {
            self.send_request(Kind::Append, &rpc, self.network.timeouts.response()).await?
        } else if self.network.sending.is_given_up(self.target) {
            return Err(RPCError::Unreachable(Unreachable::new(&TooFarBehind)));
        } else {
            self.send_entries(&mut rpc).await?
        };
        let result = response.into_result(&rpc).map_err(AskError::from)?;
        self.network.silence.record_contact(self.network.silence.now());
        self.losses.check(&*self.network.peers, self.target, rpc.vote, &result)?;
        Ok(result)
    }

    fn stream_append<'s, S>(&'s mut self, input: S, option: RPCOption) -> BoxFuture<'s, Result<AppendResponses<'s>, RPCError<TypeConfig>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        // Each retry would otherwise read an absent replica's backlog from the disk.
        if !self.network.peers.may_reach(self.target) {
            return Box::pin(std::future::ready(Err(AskError::from(PeerError::NotSent).into())));
        }
        if let Err(error) = self.network.check_may_send() {
            return Box::pin(std::future::ready(Err(error)));
        }
        // Every node waits for metadata commits, so they are never postponed.
        if self.network.group == META_GROUP {
            return stream_append_sequential(self, input, option);
        }
        stream_append_sequential(self, postponed(input), option)
    }

    async fn vote(&mut self, rpc: VoteRequest<TypeConfig>, _option: RPCOption) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.send_request(Kind::Vote, &WireVoteRequest::from(rpc), self.network.timeouts.response()).await
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        if self.network.awaits_election_result() {
            return Err(RPCError::Unreachable(Unreachable::new(&ElectionPending)));
        }
        if !self.network.silence.may_start_election() {
            return Err(RPCError::Unreachable(Unreachable::new(&OwnStall)));
        }
        self.send_request(Kind::PreVote, &WireVoteRequest::from(rpc), option.hard_ttl()).await
    }

    async fn transfer_leader(
        &mut self,
        req: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.network.transferred_term.fetch_max(req.from_leader().leader_id.term, Ordering::AcqRel);
        self.send_request(Kind::TransferLeader, &req, option.hard_ttl()).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: openraft::alias::SnapshotOf<TypeConfig, SnapshotData>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let sender = SnapshotSender::new(self.network.clone(), self.target, option.hard_ttl());
        sender.send(vote, snapshot, cancel).await
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(BACKOFF)))
    }
}
