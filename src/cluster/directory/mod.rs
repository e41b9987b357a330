//! This node's view of the cluster: shard owners and their leases, reachable nodes, and node names.
//!
//! Start at [`Directory`]. [`heartbeat`] exchanges reports between nodes, [`crate::session::lease`] turns them into
//! leases, and `view` derives readiness. [`problems`] exchanges the problems that nodes report about themselves.

pub(super) mod names;
pub(super) mod view;
pub(crate) mod heartbeat;
pub(crate) mod problems;
mod catch_up;
pub(crate) mod lag_watch;
pub(super) mod transit;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use arc_swap::ArcSwap;
use tokio::sync::watch;

use self::catch_up::CatchUp;
use self::heartbeat::{Echo, Heartbeat, NodeReport, Owned};
use self::lag_watch::LagWatch;
use self::names::EdgeNames;
use self::problems::Reported;
use self::transit::TransitEstimate;
use super::meta::MetaState;
use super::meta::group::Meta;
use crate::interfaces::owners::{Owner, Owners};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::{EdgeId, ShardId, UserId};
use crate::ledger::model::time::Millis;
use crate::session::lease::{Claim, OwnerTerms, ProvenAt};
use crate::util::clock;

/// The inputs of [`Directory::new`].
pub struct DirectoryParts {
    pub me: NodeId,
    /// Identifies this run of the node.
    pub run: EdgeId,
    pub http: String,
    pub cluster: String,
    pub shard_count: u16,
    pub lease_ms: u64,
    pub shard_of: fn(&UserId, u16) -> ShardId,
    pub meta: Arc<Meta>,
}

/// Combines heartbeats, cluster metadata and local shard state. It sends no requests of its own.
pub struct Directory {
    pub(super) parts: DirectoryParts,
    /// Read on every send. Replaced on every heartbeat, under the `reports` lock.
    known: ArcSwap<OwnerTable>,
    reports: Mutex<PeerReports>,
    /// Counts owner changes.
    changed: watch::Sender<u64>,
    /// Counts events, other than ownership changes, that need an immediate heartbeat.
    news: watch::Sender<u64>,
    is_stopping: AtomicBool,
    /// When each shard was last seen with an owner, in monotonic time. 0 means never.
    pub(super) owned_at_ms: Box<[AtomicU64]>,
    pub(super) has_joined: AtomicBool,
    /// Catch-up progress of the local replicas, until the node has joined.
    pub(super) catch_ups: Mutex<BTreeMap<ShardId, CatchUp>>,
    pub(super) own_vote: OnceLock<OwnVote>,
    problems: Mutex<BTreeMap<NodeId, Reported>>,
}

/// Returns whether this node votes in the metadata group.
type OwnVote = Box<dyn Fn() -> bool + Send + Sync>;

/// The data needed on every send.
#[derive(Clone)]
pub(super) struct OwnerTable {
    terms: OwnerTerms,
    /// The link number of each linked node.
    pub links: BTreeMap<NodeId, u64>,
}

/// The latest reports of all nodes, including this one.
pub(super) struct PeerReports {
    pub nodes: BTreeMap<NodeId, PeerHeartbeat>,
    /// Holds the state that was last sent to peers.
    pub own: NodeReport,
    /// The owners at the last change notification.
    owners: Vec<Option<Owner>>,
    names: EdgeNames,
    /// The nodes that each peer last reported links to.
    links_of: BTreeMap<NodeId, BTreeSet<NodeId>>,
    lag_watches: BTreeMap<ShardId, LagWatch>,
}

impl PeerReports {
    fn observe_lags(&mut self, owned: &BTreeMap<ShardId, Owned>, now_ms: u64) {
        for (shard, report) in owned {
            self.lag_watches.entry(*shard).or_insert_with(|| LagWatch::new(report, now_ms)).observe(report, now_ms);
        }
    }
}

/// The latest heartbeat from a peer.
#[derive(Clone, Debug)]
pub(crate) struct PeerHeartbeat {
    /// The sender's timestamp.
    sent_at_ms: u64,
    pub about: NodeReport,
    transit: TransitEstimate,
}

impl Directory {
    /// Creates an empty directory.
    #[must_use]
    pub fn new(parts: DirectoryParts) -> Directory {
        let DirectoryParts { run, shard_count, lease_ms, .. } = parts;
        let own = NodeReport { run, http: parts.http.clone(), cluster: parts.cluster.clone(), ..NodeReport::default() };
        let owners = vec![None; usize::from(shard_count)];
        let owned_at_ms = (0..shard_count).map(|_| AtomicU64::new(0)).collect();
        let reports = PeerReports {
            nodes: BTreeMap::new(),
            own,
            owners,
            names: EdgeNames::default(),
            links_of: BTreeMap::new(),
            lag_watches: BTreeMap::new(),
        };
        Directory {
            known: ArcSwap::from_pointee(OwnerTable { terms: OwnerTerms::new(shard_count, lease_ms), links: BTreeMap::new() }),
            reports: Mutex::new(reports),
            changed: watch::Sender::new(0),
            news: watch::Sender::new(0),
            is_stopping: AtomicBool::new(false),
            owned_at_ms,
            has_joined: AtomicBool::new(false),
            catch_ups: Mutex::default(),
            own_vote: OnceLock::new(),
            problems: Mutex::default(),
            parts,
        }
    }

    /// Returns this node's ID.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.parts.me
    }

    /// Returns the cluster metadata.
    #[must_use]
    pub fn meta(&self) -> &Arc<Meta> {
        &self.parts.meta
    }

    /// Returns `cluster.lease`.
    #[must_use]
    pub fn lease_ms(&self) -> u64 {
        self.parts.lease_ms
    }

    #[must_use]
    pub fn shard_count(&self) -> u16 {
        self.parts.shard_count
    }

    /// Sets the callback that returns whether this node votes in the metadata group. Until it is set, the node counts
    /// as a voter.
    pub(crate) fn ask_for_own_vote(&self, has_vote: impl Fn() -> bool + Send + Sync + 'static) {
        let _ = self.own_vote.set(Box::new(has_vote));
    }

    /// Changes when peers need an immediate heartbeat: a link came up, this node's state changed, or the voters of one
    /// of its shards changed.
    #[must_use]
    pub fn news(&self) -> watch::Receiver<u64> {
        self.news.subscribe()
    }

    /// Triggers an immediate heartbeat.
    pub(crate) fn spread_news(&self) {
        self.news.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Records a new link. For each node, the caller must report up, messages and down in that order before the next
    /// up.
    pub fn link_up(&self, node: NodeId, link: u64) {
        self.change_links(|links| {
            links.insert(node, link);
        });
        self.spread_news();
    }

    /// Records that a link went down.
    pub fn link_down(&self, node: NodeId, link: u64) {
        self.change_links(|links| {
            if links.get(&node) == Some(&link) {
                links.remove(&node);
            }
        });
    }

    fn change_links(&self, change: impl FnOnce(&mut BTreeMap<NodeId, u64>)) {
        let mut reports = self.reports();
        let mut known = OwnerTable::clone(&self.known.load());
        change(&mut known.links);
        reports.links_of.retain(|peer, _| known.links.contains_key(peer));
        self.known.store(Arc::new(known));
        self.refresh(&mut reports, clock::monotonic_ms());
    }

    /// Records the nodes that a linked peer has links to.
    pub(super) fn record_links_of(&self, peer: NodeId, nodes: BTreeSet<NodeId>) {
        self.reports().links_of.insert(peer, nodes);
    }

    /// Whether this node or one of its linked peers has a link to `node`.
    pub(crate) fn is_linked_to_any(&self, node: NodeId) -> bool {
        self.is_reachable(node) || self.reports().links_of.values().any(|nodes| nodes.contains(&node))
    }

    pub(super) fn known(&self) -> Arc<OwnerTable> {
        self.known.load_full()
    }

    /// Marks this node as shutting down and notifies its peers.
    pub fn stop(&self) {
        self.is_stopping.store(true, Ordering::Release);
        self.spread_news();
    }

    /// Whether this node is shutting down.
    #[must_use]
    pub(crate) fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::Acquire)
    }

    /// Tracks lease expiry, readiness and node names until dropped.
    pub(crate) async fn watch_over(self: Arc<Self>) {
        let mut meta = self.parts.meta.watch();
        let tick = Duration::from_millis((self.parts.lease_ms / 40).clamp(10, 250));
        loop {
            self.follow_members(&meta.borrow_and_update().clone());
            self.refresh(&mut self.reports(), clock::monotonic_ms());
            self.record_owned_times();
            if self.own_state() != self.reports().own.state {
                self.spread_news();
            }
            tokio::select! {
                Ok(()) = meta.changed() => {}
                () = tokio::time::sleep(tick) => {}
            }
        }
    }

    /// Returns each linked node with the timestamp to echo to it.
    pub(super) fn echoes(&self) -> Vec<(NodeId, Option<Echo>)> {
        let reports = self.reports();
        let echo = |neighbour: &PeerHeartbeat| Echo { run: neighbour.about.run, sent_at_ms: neighbour.sent_at_ms };
        self.known.load().links.keys().map(|node| (*node, reports.nodes.get(node).map(echo))).collect()
    }

    /// Records the shards that this node owns and returns its report.
    pub(super) fn record_own_report(&self, owned: BTreeMap<ShardId, Owned>, connection_count: u64, now_ms: u64) -> NodeReport {
        let me = self.parts.me;
        let mut reports = self.reports();
        self.update_terms(me, &reports.own.owned, &owned, |owned| {
            Some(Claim { node: me, term: owned.term, link: 0, proven: ProvenAt::new(now_ms, owned.quorum_age_ms) })
        });
        reports.observe_lags(&owned, now_ms);
        reports.own.owned = owned;
        reports.own.connection_count = connection_count;
        self.refresh(&mut reports, now_ms);
        drop(reports);
        let about = self.own();
        self.reports().own.state = about.state;
        about
    }

    /// Records a heartbeat from a peer.
    pub(super) fn record_heartbeat(&self, from: NodeId, heartbeat: Heartbeat, now_ms: u64) {
        let Some(link) = self.known.load().links.get(&from).copied() else { return };
        let Heartbeat { sent_at_ms, echo, about } = heartbeat;
        let mut reports = self.reports();
        let before = reports.nodes.get(&from);
        if before.is_some_and(|before| before.about.run == about.run && sent_at_ms < before.sent_at_ms) {
            return;
        }
        // An echo for an earlier run of this node refers to a different clock.
        let echo = echo.filter(|echo| echo.run == self.parts.run && echo.sent_at_ms <= now_ms);
        let transit = before
            .filter(|before| before.about.run == about.run)
            .map_or_else(|| TransitEstimate::new(link, sent_at_ms, now_ms), |before| before.transit.observe(link, sent_at_ms, now_ms));
        let owned_before = before.map(|before| before.about.owned.clone()).unwrap_or_default();
        self.update_terms(from, &owned_before, &about.owned, |owned| {
            // Round the age up, because it was truncated to whole milliseconds.
            let echoed_ms = if mutant!(LeaseFromReceipt) { now_ms } else { echo?.sent_at_ms };
            let proven = ProvenAt::new(echoed_ms, owned.quorum_age_ms.saturating_add(1));
            Some(Claim { node: from, term: owned.term, link, proven })
        });
        if let Some(name) = self.name_of(from) {
            reports.names.record(about.run, &name);
        }
        reports.observe_lags(&about.owned, now_ms);
        reports.nodes.insert(from, PeerHeartbeat { sent_at_ms, about, transit });
        self.refresh(&mut reports, now_ms);
    }

    fn update_terms(
        &self,
        node: NodeId,
        before: &BTreeMap<ShardId, Owned>,
        after: &BTreeMap<ShardId, Owned>,
        claim: impl Fn(&Owned) -> Option<Claim>,
    ) {
        let mut known = OwnerTable::clone(&self.known.load());
        for shard in before.keys().filter(|shard| !after.contains_key(shard)) {
            known.terms.disown(*shard, node);
        }
        for (shard, owned) in after {
            match claim(owned) {
                Some(claim) => known.terms.claim(*shard, claim),
                None => known.terms.saw_term(*shard, owned.term),
            }
        }
        self.known.store(Arc::new(known));
    }

    /// Notifies watchers if any owner has changed.
    fn refresh(&self, reports: &mut PeerReports, now_ms: u64) {
        let owners: Vec<Option<Owner>> = (0..self.parts.shard_count).map(|shard| self.owner_at(ShardId(shard), now_ms)).collect();
        if owners != reports.owners {
            reports.owners = owners;
            self.changed.send_modify(|count| *count = count.wrapping_add(1));
        }
    }

    pub(super) fn owner_at(&self, shard: ShardId, now_ms: u64) -> Option<Owner> {
        let known = self.known.load();
        let tenure = known.terms.owner(shard, now_ms)?;
        // A claim is valid only on the link that carried it.
        let is_linked = tenure.node == self.parts.me || known.links.get(&tenure.node) == Some(&tenure.link);
        is_linked.then_some(Owner { node: tenure.node, term: tenure.term, link: tenure.link })
    }

    /// Records the members' names, and drops the last heartbeat of each removed node.
    fn follow_members(&self, state: &MetaState) {
        let mut reports = self.reports();
        let known = self.known.load();
        reports.nodes.retain(|node, _| known.links.contains_key(node) || !state.is_removed(*node));
        for (_, member) in state.members() {
            reports.names.record(member.run, &member.name);
        }
    }

    pub(super) fn reports(&self) -> MutexGuard<'_, PeerReports> {
        self.reports.lock().expect("lock is not poisoned")
    }
}

impl Owners for Directory {
    fn me(&self) -> NodeId {
        self.parts.me
    }

    fn shard_of(&self, user: &UserId) -> ShardId {
        (self.parts.shard_of)(user, self.parts.shard_count)
    }

    fn owner_of(&self, shard: ShardId) -> Option<Owner> {
        self.owner_at(shard, clock::monotonic_ms())
    }

    fn is_valid(&self, shard: ShardId, term: u64) -> bool {
        self.known.load().terms.is_valid(shard, term, clock::monotonic_ms())
    }

    fn lease_left(&self, shard: ShardId, term: u64) -> Duration {
        Duration::from_millis(self.known.load().terms.lease_left_ms(shard, term, clock::monotonic_ms()))
    }

    fn delay_of(&self, node: NodeId, run: EdgeId, sent_at_ms: u64) -> Millis {
        let reports = self.reports();
        let neighbour = reports.nodes.get(&node).filter(|neighbour| neighbour.about.run == run);
        Millis(neighbour.map_or(0, |neighbour| neighbour.transit.delay_ms(sent_at_ms, clock::monotonic_ms())))
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }

    fn name_of_edge(&self, edge: EdgeId) -> Option<String> {
        self.reports().names.of(edge)
    }

    fn name_of(&self, node: NodeId) -> Option<String> {
        self.parts.meta.state().nodes.get(&node).map(|member| member.name.clone())
    }
}

#[cfg(test)]
mod tests;
