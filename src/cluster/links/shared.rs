//! State shared by all link tasks: members, established links and watchers. No lock is held across an await or a
//! call to a watcher.

use arc_swap::ArcSwap;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{Semaphore, watch};
use tracing::{error, warn};

use super::super::known_disks::DiskState;
use super::admission::{Admission, Candidate, Denial};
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
use crate::runtime::Runtime;
use crate::util::clock;

type LinkTable = BTreeMap<NodeId, Arc<Link>>;

/// The state behind [`super::Links`].
pub struct LinkState {
    pub config: LinkConfig,
    pub runtime: Runtime,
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
    /// Lock this after `members`.
    admission: Mutex<Admission>,
    identity_rejection: watch::Sender<Option<IdentityRejection>>,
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
    pub fn new(config: LinkConfig, runtime: Runtime) -> LinkState {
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
            admission: Mutex::new(Admission::new(config.tuning)),
            identity_rejection: watch::Sender::new(None),
            config,
        }
    }

    /// Returns this node's handshake identity.
    pub fn me(&self) -> Me<'_> {
        let LinkConfig { cluster_id, me, node_uuid, run, name, secret, address, disks, .. } = &self.config;
        let DiskState { began_at, sync_count, .. } = self.admission(|admission| admission.disk_state(disks));
        let extension = HelloExtension { began_at, sync_count, address, ..HelloExtension::default() };
        Me { identity: Identity { cluster_id, node: *me, uuid: node_uuid, run: *run, name, extension }, secret }
    }

    /// Locks the members. Do not hold the guard across an await or while calling into a link.
    pub fn members(&self) -> MutexGuard<'_, Members> {
        self.members.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a step of the admission rules, and publishes this process's rejection if there is one.
    pub fn admission<T>(&self, step: impl FnOnce(&mut Admission) -> T) -> T {
        let mut admission = self.admission.lock().unwrap_or_else(PoisonError::into_inner);
        let result = step(&mut admission);
        if let Some(reason) = admission.rejection() {
            self.identity_rejection.send_if_modified(|published| published.replace(reason.clone()).is_none());
        }
        result
    }

    /// Returns the link to a node if it is up.
    pub(crate) fn link_to(&self, node: NodeId) -> Option<Arc<Link>> {
        self.established.load().get(&node).filter(|link| !link.is_ended()).map(Arc::clone)
    }

    /// Like [`LinkState::link_to`], but includes an ended link whose watchers have not all been notified.
    pub(crate) fn last_link_to(&self, node: NodeId) -> Option<Arc<Link>> {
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
    pub(crate) fn was_removed(&self) {
        self.removed.send_replace(true);
    }

    /// Returns the check that a member must pass against its own run history.
    pub(crate) fn history_check(&self, node: NodeId) -> HistoryCheck {
        HistoryCheck { last_seen: self.config.disks.last_seen(node) }
    }

    /// See [`Admission::check_caller`].
    pub fn check_caller(&self, caller: &Identity<'_>) -> Result<(), RejectedDialer> {
        self.check(caller, |admission, caller| admission.check_caller(&self.config.disks, caller))
    }

    /// See [`Admission::check_own_disk`].
    pub fn check_own_disk(&self, member: &Identity<'_>) -> Result<(), RejectedDialer> {
        self.check(member, |admission, member| admission.check_own_disk(&self.config.disks, member))
    }

    /// See [`Admission::check_run`].
    pub fn check_run(&self, member: &Identity<'_>, version: u16) -> Result<(), RejectedDialer> {
        self.check(member, |admission, member| admission.check_run(&self.config.disks, member, version, clock::monotonic_ms()))
    }

    fn check(
        &self,
        peer: &Identity<'_>,
        rule: impl FnOnce(&mut Admission, &Candidate) -> Result<(), Denial>,
    ) -> Result<(), RejectedDialer> {
        let candidate = Candidate {
            node: peer.node,
            disk: peer.disk_state(),
            last_seen: peer.last_seen(),
            // A node that has joined advertises its address.
            has_joined: !peer.extension.address.is_empty(),
            linked_run: self.link_to(peer.node).map(|link| link.up.run),
        };
        self.admission(|admission| rule(admission, &candidate)).map_err(|denial| self.deny(peer, denial))
    }

    /// Logs a denial and runs its effects.
    fn deny(&self, peer: &Identity<'_>, denial: Denial) -> RejectedDialer {
        let Identity { node, name, extension: HelloExtension { address, .. }, .. } = *peer;
        let rejection = LinkRejection::from(denial);
        let should_log = || self.rejections.should_log(node, rejection);
        match denial {
            Denial::CallBack => {
                if should_log() {
                    warn!(%node, name, address, "a caller saw another history of this node's disk; hint: stop it if it is a replaced machine");
                }
                self.members().saw(node, address);
            }
            Denial::SecondProcess => {
                let other = self.members().member(node).and_then(|member| member.address.clone()).unwrap_or_default();
                if should_log() {
                    warn!(%node, name, other, newcomer = address, "a second process claims to be this member");
                }
                self.config.disks.refused_second_run();
                return RejectedDialer { rejection, other };
            }
            Denial::OldVersion if should_log() => {
                warn!(%node, name, "member's version is too old to read the cluster's data; hint: upgrade that node");
            }
            Denial::Unswitched if should_log() => warn!(
                %node,
                name,
                "member runs version 0.8.0, but this node's data has not switched to that release's formats; hint: start this node with 0.8.0 until `engage status` reports the switch, or stop all nodes and start them with the new version"
            ),
            Denial::RolledBack(why) if should_log() => error!(%node, name, address, %why, "the disk of a member has gone back in time"),
            Denial::OldVersion | Denial::Unswitched | Denial::RolledBack(_) | Denial::Stopping | Denial::Deferred => {}
        }
        rejection.into()
    }

    /// Set when members permanently reject this process's identity.
    pub(crate) fn identity_rejection(&self) -> watch::Receiver<Option<IdentityRejection>> {
        self.identity_rejection.subscribe()
    }

    /// Handles a rejection from an authenticated member.
    pub fn handle_rejection(&self, rejection: LinkRejection, by: RejectingPeer) {
        if rejection == LinkRejection::Removed {
            return self.was_removed();
        }
        self.admission(|admission| admission.handle_rejection(rejection, by, clock::monotonic_ms()));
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
                    self.runtime.consensus.spawn(Arc::clone(&link).run(Arc::clone(self), stream));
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
        self.config.disks.admit(peer.node, peer.disk_state);
        member.link_count += 1;
        self.admission(|admission| admission.link_up(peer.node));
        member.version = Some(peer.version);
        member.name = Some(peer.name.clone());
        member.mismatch = None;
        let up = LinkUp { node: peer.node, link: member.link_count, run: peer.run, name: peer.name.clone() };
        let link = Link::new(up, self);
        established.insert(peer.node, Arc::clone(&link));
        self.established.store(Arc::new(established));
        Registration::Link(link)
    }

    /// Notifies watchers that a link came up.
    pub(crate) fn notify_up(&self, up: &LinkUp) {
        for watcher in self.all_watchers() {
            watcher.up(up.clone());
        }
        self.changes.send_modify(|count| *count += 1);
    }

    /// Notifies watchers that a member's process has ended, after its port refused a connection. Fires at most once per
    /// link.
    pub(crate) fn notify_process_ended(&self, node: NodeId) {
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
    pub(crate) fn notify_down(&self, link: &Link) {
        for watcher in self.all_watchers() {
            watcher.down(link.up.node, link.up.link);
        }
        let members = self.members();
        let mut established = LinkTable::clone(&self.established.load());
        let gone = established.remove(&link.up.node);
        debug_assert!(gone.is_some_and(|gone| gone.up.link == link.up.link), "the registered link is not the one that ended");
        self.admission(Admission::link_down);
        if established.is_empty() {
            // Every member must accept this process again.
            members.wake_dialers();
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
