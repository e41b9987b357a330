//! In-process links between nodes, with partitions and message loss.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use bytes::Bytes;
use openraft::raft::AppendEntriesRequest;
use tokio::sync::oneshot;

use crate::interfaces::peers::{Lane, NodeId, PeerError, PeerResponder, Peers, Serve, Service};
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::version::Version;
use crate::shard::replication::wire::{self, Kind};
use crate::shard::types::TypeConfig;
use crate::util::clock;

/// Decides whether to drop a request.
type DropFilter = Box<dyn Fn(&[u8]) -> bool + Send>;

/// All links.
#[derive(Default)]
pub struct Net(Mutex<State>);

#[derive(Default)]
struct State {
    services: BTreeMap<NodeId, Arc<dyn Serve>>,
    cut_off: BTreeSet<NodeId>,
    cut_between: BTreeSet<(NodeId, NodeId)>,
    /// Added latency for all appends, including heartbeats.
    append_delay: Duration,
    /// A node that can send but receives nothing.
    send_only: Option<NodeId>,
    drop_filter: Option<DropFilter>,
    /// Added latency for entries sent to one node.
    slow: Option<(NodeId, Duration)>,
    limited: Option<LimitedLink>,
    /// A replica that receives no requests.
    lost_group: Option<(NodeId, ShardId)>,
    append_counts: BTreeMap<NodeId, usize>,
    rolled_back: BTreeSet<NodeId>,
    /// The rule version that all nodes support. `None` means the newest.
    version: Option<Version>,
}

/// The link to one node, on which the other lanes overtake the snapshot lane.
#[derive(Clone, Debug)]
pub(crate) struct LimitedLink {
    to: NodeId,
    mbit: u32,
    round_trip: Duration,
    /// When the other lanes and the snapshot lane will be empty.
    free_at: [Instant; 2],
    pub urgent_bytes: usize,
    pub bulk_bytes: usize,
    pub longest_queue: Duration,
}

impl LimitedLink {
    /// Queues a request and returns its delay.
    fn send(&mut self, lane: Lane, bytes: usize) -> Duration {
        let (now, is_bulk) = (clock::monotonic(), lane == Lane::Snapshot);
        *if is_bulk { &mut self.bulk_bytes } else { &mut self.urgent_bytes } += bytes;
        let free_at = &mut self.free_at[usize::from(is_bulk)];
        *free_at = now.max(*free_at) + Duration::from_micros(8 * bytes as u64) / self.mbit;
        self.longest_queue = self.longest_queue.max(*free_at - now);
        *free_at - now + self.round_trip
    }
}

impl Net {
    /// Limits the bandwidth of the requests to a node, and delays them.
    pub fn limit(&self, to: NodeId, mbit: u32, round_trip: Duration) {
        let free_at = [clock::monotonic(); 2];
        self.0.lock().unwrap().limited =
            Some(LimitedLink { to, mbit, round_trip, free_at, urgent_bytes: 0, bulk_bytes: 0, longest_queue: Duration::ZERO });
    }

    pub(crate) fn limited_link(&self) -> LimitedLink {
        self.0.lock().unwrap().limited.clone().unwrap()
    }

    /// Drops the requests to one replica.
    pub(crate) fn lose_group(&self, node: NodeId, group: ShardId) {
        self.0.lock().unwrap().lost_group = Some((node, group));
    }

    pub(crate) fn plug(&self, node: NodeId, service: Arc<dyn Serve>) {
        self.0.lock().unwrap().services.insert(node, service);
    }

    pub(crate) fn unplug(&self, node: NodeId) {
        self.0.lock().unwrap().services.remove(&node);
    }

    /// Isolates a node in both directions.
    pub(crate) fn cut_off(&self, node: NodeId) {
        self.0.lock().unwrap().cut_off.insert(node);
    }

    pub(crate) fn cut_between(&self, one: NodeId, other: NodeId) {
        self.0.lock().unwrap().cut_between.extend([(one, other), (other, one)]);
    }

    pub(crate) fn delay_appends(&self, by: Duration) {
        self.0.lock().unwrap().append_delay = by;
    }

    /// Drops the requests and responses to a node, but delivers its own requests.
    pub(crate) fn cut_off_inbound(&self, node: NodeId) {
        self.0.lock().unwrap().send_only = Some(node);
    }

    pub fn heal(&self) {
        let mut state = self.0.lock().unwrap();
        state.cut_off.clear();
        state.cut_between.clear();
        (state.send_only, state.drop_filter, state.slow) = (None, None, None);
    }

    /// Delays the entries sent to `node`.
    pub fn slow_down(&self, node: NodeId, by: Duration) {
        self.0.lock().unwrap().slow = Some((node, by));
    }

    /// Drops the requests for which `drop_filter` returns `true`.
    pub fn lose(&self, drop_filter: impl Fn(&[u8]) -> bool + Send + 'static) {
        self.0.lock().unwrap().drop_filter = Some(Box::new(drop_filter));
    }

    /// Sets the rule version that all nodes support.
    pub(crate) fn all_know(&self, version: Version) {
        self.0.lock().unwrap().version = Some(version);
    }

    /// Returns the nodes that a leader has reported as rolled back.
    pub fn rolled_back(&self) -> Vec<NodeId> {
        self.0.lock().unwrap().rolled_back.iter().copied().collect()
    }

    fn way(&self, from: NodeId, to: NodeId) -> Result<Arc<dyn Serve>, PeerError> {
        let state = self.0.lock().unwrap();
        if state.cut_between.contains(&(from, to))
            || state.cut_off.contains(&from)
            || state.cut_off.contains(&to)
            || state.send_only == Some(to)
        {
            return Err(PeerError::NotSent);
        }
        state.services.get(&to).cloned().ok_or(PeerError::NotSent)
    }

    /// How many messages with entries were sent to a node.
    pub(crate) fn append_count(&self, to: NodeId) -> usize {
        self.0.lock().unwrap().append_counts.get(&to).copied().unwrap_or(0)
    }

    /// Counts a message with entries and returns its delay.
    fn delay(&self, to: NodeId, body: &Bytes) -> Option<Duration> {
        let (_, Kind::Append, message) = wire::parse(body).ok()? else { return None };
        wire::message::<AppendEntriesRequest<TypeConfig>>(&message).ok()?.entries.first()?;
        let mut state = self.0.lock().unwrap();
        *state.append_counts.entry(to).or_default() += 1;
        state.slow.filter(|(node, _)| *node == to).map(|(_, by)| by)
    }

    fn drop_filter(&self, to: NodeId, body: &Bytes) -> bool {
        let state = self.0.lock().unwrap();
        wire::parse(body).is_ok_and(|(group, ..)| state.lost_group == Some((to, group)))
            || state.drop_filter.as_ref().is_some_and(|drop_filter| drop_filter(body))
    }
}

/// One node's end of the links.
pub(crate) struct Port {
    pub net: Arc<Net>,
    pub me: NodeId,
}

#[async_trait]
impl Peers for Port {
    fn version(&self) -> Version {
        self.net.0.lock().unwrap().version.unwrap_or(Version::NEWEST)
    }

    fn reject_rolled_back(&self, node: NodeId) {
        self.net.0.lock().unwrap().rolled_back.insert(node);
    }

    fn tell(&self, to: NodeId, _lane: Lane, _service: Service, body: Bytes) -> Result<(), PeerError> {
        self.net.way(self.me, to)?.told(self.me, body);
        Ok(())
    }

    async fn ask(&self, to: NodeId, lane: Lane, _service: Service, body: Bytes, timeout: Duration) -> Result<Bytes, PeerError> {
        let service = self.net.way(self.me, to)?;
        if let Some(delay) = self.net.delay(to, &body) {
            tokio::time::sleep(delay).await;
        }
        let append_delay = self.net.0.lock().unwrap().append_delay;
        if !append_delay.is_zero() && matches!(wire::parse(&body), Ok((_, Kind::Append, _))) {
            tokio::time::timeout(timeout, tokio::time::sleep(append_delay)).await.map_err(|_| PeerError::NoAnswer)?;
        }
        let queued = self.net.0.lock().unwrap().limited.as_mut().filter(|link| link.to == to).map(|link| link.send(lane, body.len()));
        if let Some(delay) = queued {
            tokio::time::timeout(timeout, tokio::time::sleep(delay)).await.map_err(|_| PeerError::NoAnswer)?;
        }
        let (sender, receiver) = oneshot::channel();
        // Keep the channel open, so that a lost request times out like a lost response.
        let kept = if self.net.drop_filter(to, &body) {
            Some(sender)
        } else {
            let send = move |body| {
                sender.send(body).ok();
            };
            service.asked(self.me, body, PeerResponder::new(send));
            None
        };
        let responder = tokio::time::timeout(timeout, receiver).await;
        drop(kept);
        if self.net.0.lock().unwrap().send_only == Some(self.me) {
            return Err(PeerError::NoAnswer);
        }
        // The link may have been cut during the request.
        self.net.way(self.me, to).map_err(|_| PeerError::NoAnswer)?;
        responder.map_err(|_| PeerError::NoAnswer)?.map_err(|_| PeerError::NoAnswer)
    }
}
