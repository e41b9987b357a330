//! State shared by all link tasks: members, established links and watchers. No lock is held across an await or a
//! callback.

use arc_swap::ArcSwap;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, watch};
use tracing::{error, warn};

use super::super::known_disks::DiskState;
use super::config::LinkConfig;
use super::handshake::{Me, Peer, RejectedDialer, RejectingPeer};
use super::hello::{HelloExtension, Identity};
use super::link::Link;
use super::members::Members;
use super::refusal::{LinkRefusal, Refusals};
use super::serving::Services;
use super::socket::Duplex;
use crate::clock;
use crate::ledger::model::ids::EdgeId;
use crate::ports::network::{IdentityRejection, LinkUp, LinkWatch};
use crate::ports::peers::NodeId;

type Standing = BTreeMap<NodeId, Arc<Link>>;

/// The state behind [`super::Links`].
pub struct LinkState {
    pub config: LinkConfig,
    pub runtime: Handle,
    pub services: Services,
    pub refusals: Refusals,
    /// Slots for guests that are waiting for a response.
    pub guests: Arc<Semaphore>,
    members: Mutex<Members>,
    /// Modified only under the `members` lock. A link stays here until all watchers have seen it go down, so that its
    /// successor cannot come up earlier.
    standing: ArcSwap<Standing>,
    watchers: Mutex<Vec<Arc<dyn LinkWatch>>>,
    changes: watch::Sender<u64>,
    removed: watch::Sender<bool>,
    /// The oldest protocol version that a member may use.
    least_version: AtomicU16,
    /// Whether every member has accepted this process, or was unreachable, since it was last without any link.
    is_heard: AtomicBool,
    /// Set while members accept another process with this node's identity.
    conflict: Mutex<Option<IdentityConflict>>,
    unheard: watch::Sender<Option<IdentityRejection>>,
}

/// Recent reports that members accept another process with this node's identity.
#[derive(Debug)]
struct IdentityConflict {
    /// The first and last report of an uninterrupted series.
    first: Instant,
    last: Instant,
    /// The runs that reported the conflict.
    by: BTreeSet<EdgeId>,
}

/// The result of trying to register a connection as a link.
enum LinkBid {
    Link(Arc<Link>),
    /// This older link must close first.
    Behind(Arc<Link>),
    /// The node is no longer a member, its version is too old, or the links are stopped.
    NotWanted,
}

impl LinkState {
    #[must_use]
    pub fn new(config: LinkConfig, runtime: Handle) -> LinkState {
        LinkState {
            runtime,
            services: Services::default(),
            refusals: Refusals::default(),
            guests: Arc::new(Semaphore::new(config.tuning.guests_max)),
            members: Mutex::new(Members::new(config.me)),
            standing: ArcSwap::default(),
            watchers: Mutex::new(Vec::new()),
            changes: watch::Sender::new(0),
            removed: watch::Sender::new(false),
            least_version: AtomicU16::new(0),
            is_heard: AtomicBool::new(false),
            conflict: Mutex::new(None),
            unheard: watch::Sender::new(None),
            config,
        }
    }

    /// Returns this node's handshake identity.
    pub fn me(&self) -> Me<'_> {
        let LinkConfig { cluster_id, me, node_uuid, run, name, secret, address, disks, .. } = &self.config;
        let postscript = {
            let own = disks.own();
            let DiskState { began_at, sync_count, .. } = if self.is_heard() { own } else { own.without_a_part() };
            HelloExtension { began_at, sync_count, address, other: "" }
        };
        Me { identity: Identity { cluster_id, node: *me, uuid: node_uuid, run: *run, name, postscript }, secret }
    }

    /// Locks the members. Do not hold the guard across an await or while calling into a link.
    pub fn members(&self) -> MutexGuard<'_, Members> {
        self.members.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Raises the minimum version, because the cluster now writes data that earlier versions cannot read.
    pub fn require(&self, version: u16) {
        self.least_version.fetch_max(version, Ordering::Relaxed);
    }

    /// Returns the link to a node if it is up.
    pub fn link_to(&self, node: NodeId) -> Option<Arc<Link>> {
        self.standing.load().get(&node).filter(|link| !link.is_ended()).map(Arc::clone)
    }

    /// Like [`LinkState::link_to`], but includes an ended link whose watchers have not all been notified.
    pub fn last_link_to(&self, node: NodeId) -> Option<Arc<Link>> {
        self.standing.load().get(&node).map(Arc::clone)
    }

    /// Returns all links, including ended ones whose watchers have not all been notified.
    pub fn links(&self) -> Vec<Arc<Link>> {
        self.standing.load().values().map(Arc::clone).collect()
    }

    /// Changes whenever a link comes up or goes down.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// Becomes true when an authenticated member reports that this node was removed.
    pub fn removed(&self) -> watch::Receiver<bool> {
        self.removed.subscribe()
    }

    /// Records that this node was removed.
    pub fn was_removed(&self) {
        self.removed.send_replace(true);
    }

    /// Checks that no other process is linked under the same identity and that the peer's disk has not gone back in
    /// time.
    ///
    /// # Errors
    /// [`LinkRefusal::RunsElsewhere`], [`LinkRefusal::DiskWentBack`].
    pub fn judge_run(&self, from: &Identity<'_>) -> Result<(), RejectedDialer> {
        let (node, name) = (from.node, from.name);
        // This process may be a copy. A member that has just restarted does not know the original yet, so let the
        // original link to it first (simulation seed 829589480793).
        if self.gives_way_at(from.run) {
            return Err(LinkRefusal::Busy.into());
        }
        // If the linked process has crashed, its link soon times out and the newcomer's retry succeeds.
        if self.link_to(node).is_some_and(|link| link.up.run != from.run) && !mutant!(CopyIsHeard) {
            let other = self.members().member(node).and_then(|member| member.address.clone()).unwrap_or_default();
            if self.refusals.is_news(node, LinkRefusal::RunsElsewhere) {
                warn!(%node, name, other, newcomer = from.postscript.address, "a second process claims to be this member");
            }
            self.config.disks.refused_second_run();
            return Err(RejectedDialer { refusal: LinkRefusal::RunsElsewhere, other });
        }
        let said = DiskState { run: from.run, began_at: from.postscript.began_at, sync_count: from.postscript.sync_count };
        self.config.disks.judge(node, said).map_err(|why| {
            if self.refusals.is_news(node, LinkRefusal::DiskWentBack) {
                error!(%node, name, address = from.postscript.address, %why, "the disk of a member has gone back in time");
            }
            LinkRefusal::DiskWentBack.into()
        })
    }

    /// Records that a member accepted this process or was unreachable.
    pub fn has_answered(&self, node: NodeId) {
        if let Some(member) = self.members().member(node) {
            member.has_answered = true;
        }
    }

    /// Records that a member accepts another process with this node's identity.
    pub fn hears_another(&self, node: NodeId) {
        if let Some(member) = self.members().member(node) {
            member.has_answered = false;
        }
    }

    /// Whether every member has accepted this process, or was unreachable, since it was last without any link.
    pub fn is_heard(&self) -> bool {
        if self.is_heard.load(Ordering::Relaxed) {
            return true;
        }
        let members = self.members();
        let (is_alone, is_heard) = (!members.has_members(), members.have_all_answered());
        // Do not cache the result while no members are known, because none has been asked.
        self.is_heard.store(is_heard && !is_alone, Ordering::Relaxed);
        is_heard
    }

    /// Set when members permanently reject this process's identity.
    pub fn unheard(&self) -> watch::Receiver<Option<IdentityRejection>> {
        self.unheard.subscribe()
    }

    /// Handles a rejection from an authenticated member.
    pub fn was_refused(&self, refusal: LinkRefusal, by: RejectingPeer) {
        let why = match refusal {
            LinkRefusal::Removed => return self.was_removed(),
            LinkRefusal::DiskWentBack => IdentityRejection::DiskWentBack,
            LinkRefusal::RunsElsewhere if self.runs_elsewhere_for_long(by.run) => IdentityRejection::RunsElsewhere { address: by.other },
            _ => return,
        };
        // Of two processes with one identity, the newcomer stops. The accepted one continues while it has a link,
        // unless its disk is now behind the newcomer's.
        if why == IdentityRejection::DiskWentBack || !self.is_heard() || self.links().is_empty() {
            self.unheard.send_if_modified(|unheard| unheard.is_none() && unheard.replace(why).is_none());
        }
    }

    /// Records a conflict. Returns whether it has lasted longer than a stale link to a crashed run could.
    fn runs_elsewhere_for_long(&self, by: Option<EdgeId>) -> bool {
        let now = clock::monotonic();
        let mut conflict = self.conflict(now);
        let conflict = conflict.get_or_insert_with(|| IdentityConflict { first: now, last: now, by: BTreeSet::new() });
        conflict.last = now;
        conflict.by.extend(by);
        let tuning = &self.config.tuning;
        now.saturating_duration_since(conflict.first) >= Duration::from_millis(tuning.silent_ms + tuning.ping_ms)
    }

    /// Whether members currently accept another process with this node's identity.
    pub fn is_doubted(&self) -> bool {
        self.conflict(clock::monotonic()).is_some()
    }

    /// Whether to hold off linking with `run`, because there is an identity conflict that `run` has not reported.
    fn gives_way_at(&self, run: EdgeId) -> bool {
        !self.is_heard.load(Ordering::Relaxed)
            && self.conflict(clock::monotonic()).as_ref().is_some_and(|conflict| !conflict.by.contains(&run))
    }

    /// Locks the conflict state, clearing it if the last report is more than two dial attempts old.
    fn conflict(&self, now: Instant) -> MutexGuard<'_, Option<IdentityConflict>> {
        let tuning = &self.config.tuning;
        let pause = Duration::from_millis(2 * (tuning.backoff_max_ms + tuning.connect_timeout_ms));
        let mut conflict = self.conflict.lock().unwrap_or_else(PoisonError::into_inner);
        if conflict.as_ref().is_some_and(|conflict| now.saturating_duration_since(conflict.last) >= pause) {
            *conflict = None;
        }
        conflict
    }

    /// Registers a watcher for future changes.
    pub fn watch(&self, watcher: Arc<dyn LinkWatch>) {
        self.lock_watchers().push(watcher);
    }

    /// Turns an authenticated connection into the link to its node, or returns `None` if no link is needed. An existing
    /// link is replaced, because the peer would not have redialed if it still worked.
    pub async fn install(self: &Arc<LinkState>, peer: Peer, stream: Box<dyn Duplex>) -> Option<Arc<Link>> {
        loop {
            match self.place(&peer) {
                LinkBid::Link(link) => {
                    self.runtime.spawn(Arc::clone(&link).run(Arc::clone(self), stream));
                    return Some(link);
                }
                LinkBid::Behind(old) => {
                    old.close(None);
                    old.finished().await;
                }
                LinkBid::NotWanted => return None,
            }
        }
    }

    fn place(&self, peer: &Peer) -> LinkBid {
        let mut members = self.members();
        if members.is_stopped {
            return LinkBid::NotWanted;
        }
        if peer.version < self.least_version.load(Ordering::Relaxed) {
            warn!(node = %peer.node, name = peer.name, "member's version is too old to read the cluster's data; hint: upgrade that node");
            return LinkBid::NotWanted;
        }
        let Some(member) = members.member(peer.node) else { return LinkBid::NotWanted };
        let mut standing = Standing::clone(&self.standing.load());
        if let Some(old) = standing.get(&peer.node) {
            return LinkBid::Behind(Arc::clone(old));
        }
        member.link_count += 1;
        member.has_answered = true;
        member.version = Some(peer.version);
        member.name = Some(peer.name.clone());
        let up = LinkUp { node: peer.node, link: member.link_count, run: peer.run, name: peer.name.clone() };
        let link = Link::new(up, self);
        standing.insert(peer.node, Arc::clone(&link));
        self.standing.store(Arc::new(standing));
        LinkBid::Link(link)
    }

    /// Notifies watchers that a link came up.
    pub fn tell_up(&self, up: &LinkUp) {
        for watcher in self.all_watchers() {
            watcher.up(up.clone());
        }
        self.changes.send_modify(|count| *count += 1);
    }

    /// Notifies watchers that a member's process has ended, after its port refused a connection. Fires at most once per
    /// link.
    pub fn tell_ended(&self, node: NodeId) {
        let is_new = self.members().member(node).is_some_and(|member| {
            let ended_count = std::mem::replace(&mut member.ended_count, member.link_count);
            member.link_count > ended_count
        });
        if !is_new {
            return;
        }
        for watcher in self.all_watchers() {
            watcher.ended(node);
        }
    }

    /// Notifies watchers that a link went down, then frees its slot for the next link.
    pub fn tell_down(&self, link: &Link) {
        for watcher in self.all_watchers() {
            watcher.down(link.up.node, link.up.link);
        }
        let mut members = self.members();
        let mut standing = Standing::clone(&self.standing.load());
        let gone = standing.remove(&link.up.node);
        debug_assert!(gone.is_some_and(|gone| gone.up.link == link.up.link), "the registered link is not the one that ended");
        if standing.is_empty() {
            // While this node is isolated, another process could take over its identity unnoticed.
            self.is_heard.store(false, Ordering::Relaxed);
            members.ask_anew();
        }
        self.standing.store(Arc::new(standing));
        drop(members);
        self.changes.send_modify(|count| *count += 1);
    }

    fn all_watchers(&self) -> Vec<Arc<dyn LinkWatch>> {
        self.lock_watchers().clone()
    }

    fn lock_watchers(&self) -> MutexGuard<'_, Vec<Arc<dyn LinkWatch>>> {
        self.watchers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
