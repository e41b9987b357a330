//! What the tasks of all links share: who is a member, which links stand, and whom to tell of changes. No lock is held across a wait or a call out.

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
    /// Places for guests that wait for their answer.
    pub guests: Arc<Semaphore>,
    members: Mutex<Members>,
    /// Changed only under the members' lock. A link stays in until everybody was told that it went down, so that no other comes up before.
    standing: ArcSwap<Standing>,
    watchers: Mutex<Vec<Arc<dyn LinkWatch>>>,
    changes: watch::Sender<u64>,
    removed: watch::Sender<bool>,
    /// What a member must know by now.
    least_version: AtomicU16,
    /// Every member has let this process in, or could not be asked, since it had a link last.
    is_heard: AtomicBool,
    /// Members hear another process in this one's place.
    doubt: Mutex<Option<IdentityConflict>>,
    unheard: watch::Sender<Option<IdentityRejection>>,
}

/// That members hear another process in this one's place, or did a moment ago.
#[derive(Debug)]
struct IdentityConflict {
    /// The first and the last time, of those without a pause.
    first: Instant,
    last: Instant,
    /// The runs that said so.
    by: BTreeSet<EdgeId>,
}

/// What became of a connection that wants to be the link.
enum LinkBid {
    Link(Arc<Link>),
    /// This one has to go first.
    Behind(Arc<Link>),
    /// Its node is no member any more, or links are stopped.
    NotWanted,
}

impl LinkState {
    /// No member, no link.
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
            doubt: Mutex::new(None),
            unheard: watch::Sender::new(None),
            config,
        }
    }

    /// Who this node is, in a handshake.
    pub fn me(&self) -> Me<'_> {
        let LinkConfig { cluster_id, me, node_uuid, run, name, secret, address, disks, .. } = &self.config;
        let postscript = {
            let own = disks.own();
            let DiskState { began_at, sync_count, .. } = if self.is_heard() { own } else { own.without_a_part() };
            HelloExtension { began_at, sync_count, address, other: "" }
        };
        Me { identity: Identity { cluster_id, node: *me, uuid: node_uuid, run: *run, name, postscript }, secret }
    }

    /// The members. Not to be held across a wait, nor while links are told anything.
    pub fn members(&self) -> MutexGuard<'_, Members> {
        self.members.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// From now on a member has to know this version: the cluster writes what earlier ones can't read.
    pub fn require(&self, version: u16) {
        self.least_version.fetch_max(version, Ordering::Relaxed);
    }

    /// The link to a node, if it stands.
    pub fn link_to(&self, node: NodeId) -> Option<Arc<Link>> {
        self.standing.load().get(&node).filter(|link| !link.is_ended()).map(Arc::clone)
    }

    /// The link to a node, if it stands, or has ended and not told everybody yet.
    pub fn last_link_to(&self, node: NodeId) -> Option<Arc<Link>> {
        self.standing.load().get(&node).map(Arc::clone)
    }

    /// All links that have not told everybody that they ended.
    pub fn links(&self) -> Vec<Arc<Link>> {
        self.standing.load().values().map(Arc::clone).collect()
    }

    /// Changes with each up and down.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// True once a member has proven that this node was removed.
    pub fn removed(&self) -> watch::Receiver<bool> {
        self.removed.subscribe()
    }

    /// A member says that this node was removed.
    pub fn was_removed(&self) {
        self.removed.send_replace(true);
    }

    /// Whether a process is the member whose identity it has: no other one is heard in that place, and its disk has forgotten nothing.
    ///
    /// # Errors
    /// [`LinkRefusal::RunsElsewhere`], [`LinkRefusal::DiskWentBack`].
    pub fn judge_run(&self, from: &Identity<'_>) -> Result<(), RejectedDialer> {
        let (node, name) = (from.node, from.name);
        // One that was heard instead, and a member that has just started and does not know it: that one comes first. (The simulation found a copy that was quicker, seed 829589480793.)
        if self.gives_way_at(from.run) {
            return Err(LinkRefusal::Busy.into());
        }
        // One that has died without a word is given up soon, and the newcomer asks again.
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

    /// A member has let this process in, or could not be asked.
    pub fn has_answered(&self, node: NodeId) {
        if let Some(member) = self.members().member(node) {
            member.has_answered = true;
        }
    }

    /// A member hears another process in the place of this one.
    pub fn hears_another(&self, node: NodeId) {
        if let Some(member) = self.members().member(node) {
            member.has_answered = false;
        }
    }

    /// Whether every member has let this process in since its start, or could not be asked.
    pub fn is_heard(&self) -> bool {
        if self.is_heard.load(Ordering::Relaxed) {
            return true;
        }
        let members = self.members();
        let (is_alone, is_heard) = (!members.has_members(), members.have_all_answered());
        // Who knows nobody yet has asked nobody.
        self.is_heard.store(is_heard && !is_alone, Ordering::Relaxed);
        is_heard
    }

    /// Becomes something when members do not hear this process in the place that it claims.
    pub fn unheard(&self) -> watch::Receiver<Option<IdentityRejection>> {
        self.unheard.subscribe()
    }

    /// A member has proven itself, and refuses this node.
    pub fn was_refused(&self, refusal: LinkRefusal, by: RejectingPeer) {
        let why = match refusal {
            LinkRefusal::Removed => return self.was_removed(),
            LinkRefusal::DiskWentBack => IdentityRejection::DiskWentBack,
            LinkRefusal::RunsElsewhere if self.runs_elsewhere_for_long(by.run) => IdentityRejection::RunsElsewhere { address: by.other },
            _ => return,
        };
        // Who was heard goes on while anybody hears it: of two with one identity, the newcomer ends. Unless the newcomer has gone on for it.
        if why == IdentityRejection::DiskWentBack || !self.is_heard() || self.links().is_empty() {
            self.unheard.send_if_modified(|unheard| unheard.is_none() && unheard.replace(why).is_none());
        }
    }

    /// An earlier run of this node, dead without a word, is given up by the others within a moment.
    fn runs_elsewhere_for_long(&self, by: Option<EdgeId>) -> bool {
        let now = clock::monotonic();
        let mut doubt = self.doubt(now);
        let doubt = doubt.get_or_insert_with(|| IdentityConflict { first: now, last: now, by: BTreeSet::new() });
        doubt.last = now;
        doubt.by.extend(by);
        let tuning = &self.config.tuning;
        now.saturating_duration_since(doubt.first) >= Duration::from_millis(tuning.silent_ms + tuning.ping_ms)
    }

    /// Whether members hear another process in this one's place now.
    pub fn is_doubted(&self) -> bool {
        self.doubt(clock::monotonic()).is_some()
    }

    /// Whether another process may be heard in this one's place by a member that has not said so.
    fn gives_way_at(&self, run: EdgeId) -> bool {
        !self.is_heard.load(Ordering::Relaxed) && self.doubt(clock::monotonic()).as_ref().is_some_and(|doubt| !doubt.by.contains(&run))
    }

    /// Refusals that are further apart than two tries have nothing to do with each other.
    fn doubt(&self, now: Instant) -> MutexGuard<'_, Option<IdentityConflict>> {
        let tuning = &self.config.tuning;
        let pause = Duration::from_millis(2 * (tuning.backoff_max_ms + tuning.connect_timeout_ms));
        let mut doubt = self.doubt.lock().unwrap_or_else(PoisonError::into_inner);
        if doubt.as_ref().is_some_and(|doubt| now.saturating_duration_since(doubt.last) >= pause) {
            *doubt = None;
        }
        doubt
    }

    /// Somebody who wants to be told, from the next change on.
    pub fn watch(&self, watcher: Arc<dyn LinkWatch>) {
        self.lock_watchers().push(watcher);
    }

    /// Makes a proven connection the link to its node. It takes the place of an older one: the node would not have made it, if that were still good. None where no link is wanted.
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
            warn!(node = %peer.node, name = peer.name, "a member runs a version that can't read what the cluster writes now; hint: start the newer one there");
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

    /// Tells that a link came up.
    pub fn tell_up(&self, up: &LinkUp) {
        for watcher in self.all_watchers() {
            watcher.up(up.clone());
        }
        self.changes.send_modify(|count| *count += 1);
    }

    /// Nobody listens where a member was. Tells that its process has ended, once for each that there was a link to.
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

    /// Tells that a link went down, and makes room for the next.
    pub fn tell_down(&self, link: &Link) {
        for watcher in self.all_watchers() {
            watcher.down(link.up.node, link.up.link);
        }
        let mut members = self.members();
        let mut standing = Standing::clone(&self.standing.load());
        let gone = standing.remove(&link.up.node);
        debug_assert!(gone.is_some_and(|gone| gone.up.link == link.up.link), "another link stood in the place of the one that ended");
        if standing.is_empty() {
            // Another process may take its place meanwhile, and nobody could say so.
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
