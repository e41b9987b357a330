//! State shared by all link tasks: members, established links and watchers. No lock is held across an await or a
//! callback.

use arc_swap::ArcSwap;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, watch};
use tracing::{error, warn};

use super::super::known_disks::DiskState;
use super::config::LinkConfig;
use super::dispatch::Services;
use super::handshake::{Me, Peer, RejectedDialer, RejectingPeer};
use super::hello::{HelloExtension, HistoryCheck, Identity};
use super::introductions;
use super::link::Link;
use super::members::Members;
use super::rejection::{LinkRejection, RejectionLog};
use super::socket::Duplex;
use crate::interfaces::network::{IdentityRejection, LinkUp, LinkWatch};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::EdgeId;
use crate::util::clock;

type LinkTable = BTreeMap<NodeId, Arc<Link>>;

/// The state behind [`super::Links`].
pub struct LinkState {
    pub config: LinkConfig,
    pub runtime: Handle,
    pub services: Services,
    pub rejections: RejectionLog,
    /// Slots for joiners that are waiting for a response.
    pub joiners: Arc<Semaphore>,
    members: Mutex<Members>,
    /// Modified only under the `members` lock. A link stays here until all watchers have seen it go down, so that its
    /// successor cannot come up earlier.
    established: ArcSwap<LinkTable>,
    watchers: Mutex<Vec<Arc<dyn LinkWatch>>>,
    changes: watch::Sender<u64>,
    removed: watch::Sender<bool>,
    /// The oldest protocol version that a member may use.
    least_version: AtomicU16,
    /// Whether every member has accepted this process, or was unreachable, since it was last without any link.
    is_accepted: AtomicBool,
    /// Set while members accept another process with this node's identity.
    conflict: Mutex<Option<IdentityConflict>>,
    identity_rejection: watch::Sender<Option<IdentityRejection>>,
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
enum Registration {
    Link(Arc<Link>),
    /// This older link must close first.
    Blocked(Arc<Link>),
    /// The node is no longer a member, or the links are stopped.
    NotNeeded,
}

impl LinkState {
    #[must_use]
    pub fn new(config: LinkConfig, runtime: Handle) -> LinkState {
        LinkState {
            runtime,
            services: Services::default(),
            rejections: RejectionLog::default(),
            joiners: Arc::new(Semaphore::new(config.tuning.guests_max)),
            members: Mutex::new(Members::new(config.me)),
            established: ArcSwap::default(),
            watchers: Mutex::new(Vec::new()),
            changes: watch::Sender::new(0),
            removed: watch::Sender::new(false),
            least_version: AtomicU16::new(0),
            is_accepted: AtomicBool::new(false),
            conflict: Mutex::new(None),
            identity_rejection: watch::Sender::new(None),
            config,
        }
    }

    /// Returns this node's handshake identity.
    pub fn me(&self) -> Me<'_> {
        let LinkConfig { cluster_id, me, node_uuid, run, name, secret, address, disks, .. } = &self.config;
        let extension = {
            let own = disks.own();
            let DiskState { began_at, sync_count, .. } = if self.is_accepted() { own } else { own.without_a_part() };
            HelloExtension { began_at, sync_count, address, ..HelloExtension::default() }
        };
        Me { identity: Identity { cluster_id, node: *me, uuid: node_uuid, run: *run, name, extension }, secret }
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
        self.established.load().get(&node).filter(|link| !link.is_ended()).map(Arc::clone)
    }

    /// Like [`LinkState::link_to`], but includes an ended link whose watchers have not all been notified.
    pub fn last_link_to(&self, node: NodeId) -> Option<Arc<Link>> {
        self.established.load().get(&node).map(Arc::clone)
    }

    /// Returns all links, including ended ones whose watchers have not all been notified.
    pub fn links(&self) -> Vec<Arc<Link>> {
        self.established.load().values().map(Arc::clone).collect()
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

    /// Returns the check that a member must pass against its own run history.
    pub fn history_check(&self, node: NodeId) -> HistoryCheck {
        HistoryCheck { last_seen: self.config.disks.last_seen(node) }
    }

    /// Checks this node's disk against what an authenticated member knows about it.
    ///
    /// # Errors
    /// [`LinkRejection::Stopping`] if this member or an earlier one has caused this process to be rejected.
    pub fn check_own_disk(&self, member: &Identity<'_>) -> Result<(), LinkRejection> {
        // A node that has joined advertises its address.
        let has_joined = !member.extension.address.is_empty();
        if self.is_contradicted_by(member) || (has_joined && self.config.disks.has_missed_join_of(member.node)) {
            self.reject_self(IdentityRejection::DiskWentBack);
        }
        if self.is_rejected() { Err(LinkRejection::Stopping) } else { Ok(()) }
    }

    /// Postpones [`LinkState::check_own_disk`] for a caller that may be the outdated side itself.
    ///
    /// After a whole cluster was rolled back, its old and new machines contradict each other, and whichever checks its
    /// disk first stops. This node therefore calls back, which makes the caller check first. A caller that passes
    /// returns its record, and this node then stops.
    ///
    /// # Errors
    /// [`LinkRejection::Busy`].
    pub fn call_back_if_contradicted(&self, caller: &Identity<'_>) -> Result<(), LinkRejection> {
        let node = caller.node;
        let is_caller_unaccepted = caller.extension.began_at > 0 && caller.extension.sync_count == 0;
        let has_precedence = !self.links().is_empty() || is_caller_unaccepted;
        if !has_precedence || !self.is_contradicted_by(caller) || self.config.disks.has_missed_join_of(node) {
            return Ok(());
        }
        let address = caller.extension.address;
        if self.rejections.should_log(node, LinkRejection::Busy) {
            warn!(%node, name = caller.name, address, "a caller saw another history of this node's disk; hint: stop it if it is a replaced machine");
        }
        self.members().saw(node, address);
        Err(LinkRejection::Busy)
    }

    /// Handles a call from an authenticated member of another cluster. If this node is alone, it has probably lost its
    /// data and created a second cluster. After a restore, the caller belongs to the cluster that was replaced.
    pub fn handle_foreign_member(&self, caller: &Identity<'_>) {
        if self.config.disks.only_member().is_some_and(|only_member| !only_member.is_restored) {
            self.reject_self(IdentityRejection::FormerMember {
                peer: caller.name.to_owned(),
                address: caller.extension.address.to_owned(),
            });
        }
    }

    /// Checks that the peer can read the cluster's data, that no other process is linked under the same identity, and
    /// that the peer's disk has not gone back in time.
    ///
    /// # Errors
    /// [`LinkRejection::Version`], [`LinkRejection::RunsElsewhere`], [`LinkRejection::DiskWentBack`].
    pub fn check_run(&self, from: &Identity<'_>, version: u16) -> Result<(), RejectedDialer> {
        let (node, name) = (from.node, from.name);
        // Reject this in the handshake. A peer whose link closes after the handshake would redial without a pause.
        if version < self.least_version.load(Ordering::Relaxed) {
            if self.rejections.should_log(node, LinkRejection::Version) {
                warn!(%node, name, "member's version is too old to read the cluster's data; hint: upgrade that node");
            }
            return Err(LinkRejection::Version.into());
        }
        // This process may be a copy. A member that has just restarted does not know the original yet, so let the
        // original link to it first (simulation seed 829589480793).
        if self.should_defer_to(from.run) {
            return Err(LinkRejection::Busy.into());
        }
        // If the linked process has crashed, its link soon times out and the newcomer's retry succeeds.
        if self.is_second_process(from) && !mutant!(SecondProcessAccepted) {
            let other = self.members().member(node).and_then(|member| member.address.clone()).unwrap_or_default();
            if self.rejections.should_log(node, LinkRejection::RunsElsewhere) {
                warn!(%node, name, other, newcomer = from.extension.address, "a second process claims to be this member");
            }
            self.config.disks.refused_second_run();
            return Err(RejectedDialer { rejection: LinkRejection::RunsElsewhere, other });
        }
        self.config.disks.check(node, from.disk_state()).map_err(|why| {
            if self.rejections.should_log(node, LinkRejection::DiskWentBack) {
                error!(%node, name, address = from.extension.address, %why, "the disk of a member has gone back in time");
            }
            LinkRejection::DiskWentBack.into()
        })
    }

    /// Whether another process is linked under the peer's identity.
    fn is_second_process(&self, peer: &Identity<'_>) -> bool {
        self.link_to(peer.node).is_some_and(|link| link.up.run != peer.run)
    }

    /// Whether a member saw a sync that this disk did not make. The records of a second process do not count.
    fn is_contradicted_by(&self, member: &Identity<'_>) -> bool {
        !self.is_second_process(member) && self.config.disks.has_diverged(member.last_seen())
    }

    /// Records that a member accepted this process or was unreachable.
    pub fn record_accepted(&self, node: NodeId) {
        if let Some(member) = self.members().member(node) {
            member.has_accepted = true;
        }
    }

    /// Records that a member accepts another process with this node's identity.
    pub fn record_conflict(&self, node: NodeId) {
        if let Some(member) = self.members().member(node) {
            member.has_accepted = false;
        }
    }

    /// Whether every member has accepted this process, or was unreachable, since it was last without any link.
    pub fn is_accepted(&self) -> bool {
        if self.is_accepted.load(Ordering::Relaxed) {
            return true;
        }
        let members = self.members();
        let (is_alone, is_accepted) = (!members.has_members(), members.have_all_accepted());
        // Do not cache the result while no members are known, because none has been asked.
        self.is_accepted.store(is_accepted && !is_alone, Ordering::Relaxed);
        is_accepted
    }

    /// Set when members permanently reject this process's identity.
    pub fn identity_rejection(&self) -> watch::Receiver<Option<IdentityRejection>> {
        self.identity_rejection.subscribe()
    }

    /// Handles a rejection from an authenticated member.
    pub fn handle_rejection(&self, rejection: LinkRejection, by: RejectingPeer) {
        let why = match rejection {
            LinkRejection::Removed => return self.was_removed(),
            LinkRejection::DiskWentBack => IdentityRejection::DiskWentBack,
            LinkRejection::RunsElsewhere if self.runs_elsewhere_for_long(by.run) => IdentityRejection::RunsElsewhere { address: by.other },
            _ => return,
        };
        // Of two processes with one identity, the newcomer stops. The accepted one continues while it has a link,
        // unless its disk is now behind the newcomer's.
        if why == IdentityRejection::DiskWentBack || !self.is_accepted() || self.links().is_empty() {
            self.reject_self(why);
        }
    }

    /// Records that this process must stop. The first reason is kept.
    fn reject_self(&self, why: IdentityRejection) {
        self.identity_rejection.send_if_modified(|rejection| rejection.is_none() && rejection.replace(why).is_none());
    }

    /// Whether this process has been rejected. It must then take part in no group until it has exited.
    pub fn is_rejected(&self) -> bool {
        self.identity_rejection.borrow().is_some()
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
    fn should_defer_to(&self, run: EdgeId) -> bool {
        !self.is_accepted.load(Ordering::Relaxed)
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
    pub async fn install(self: &Arc<LinkState>, peer: Peer, stream: Box<dyn Duplex>, source: SocketAddr) -> Option<Arc<Link>> {
        loop {
            match self.try_register(&peer) {
                Registration::Link(link) => {
                    self.runtime.spawn(Arc::clone(&link).run(Arc::clone(self), stream));
                    introductions::send(self, &peer, source);
                    return Some(link);
                }
                Registration::Blocked(old) => {
                    old.close(None);
                    old.finished().await;
                }
                Registration::NotNeeded => return None,
            }
        }
    }

    fn try_register(&self, peer: &Peer) -> Registration {
        let mut members = self.members();
        if members.is_stopped {
            return Registration::NotNeeded;
        }
        let Some(member) = members.member(peer.node) else { return Registration::NotNeeded };
        let mut established = LinkTable::clone(&self.established.load());
        if let Some(old) = established.get(&peer.node) {
            return Registration::Blocked(Arc::clone(old));
        }
        self.config.disks.admit(peer.node, peer.disk_state, peer.history);
        member.link_count += 1;
        member.has_accepted = true;
        member.version = Some(peer.version);
        member.name = Some(peer.name.clone());
        let up = LinkUp { node: peer.node, link: member.link_count, run: peer.run, name: peer.name.clone() };
        let link = Link::new(up, self);
        established.insert(peer.node, Arc::clone(&link));
        self.established.store(Arc::new(established));
        Registration::Link(link)
    }

    /// Notifies watchers that a link came up.
    pub fn notify_up(&self, up: &LinkUp) {
        for watcher in self.all_watchers() {
            watcher.up(up.clone());
        }
        self.changes.send_modify(|count| *count += 1);
    }

    /// Notifies watchers that a member's process has ended, after its port refused a connection. Fires at most once per
    /// link.
    pub fn notify_process_ended(&self, node: NodeId) {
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
    pub fn notify_down(&self, link: &Link) {
        for watcher in self.all_watchers() {
            watcher.down(link.up.node, link.up.link);
        }
        let mut members = self.members();
        let mut established = LinkTable::clone(&self.established.load());
        let gone = established.remove(&link.up.node);
        debug_assert!(gone.is_some_and(|gone| gone.up.link == link.up.link), "the registered link is not the one that ended");
        if established.is_empty() {
            // While this node is isolated, another process could take over its identity unnoticed.
            self.is_accepted.store(false, Ordering::Relaxed);
            members.reset_acceptance();
        }
        self.established.store(Arc::new(established));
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
