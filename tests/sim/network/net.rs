//! The simulated network: connectivity, latency, bandwidth and loss between nodes, and between nodes and clients.
//!
//! Like a TCP connection, a link either delivers messages in order or breaks. Nodes use the network through
//! [`SimPeers`](crate::network::peers::SimPeers).

mod bandwidth;
mod faults;
mod handshake;
mod slow_attaches;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use engage::cluster::known_disks::KnownDisks;
use engage::cluster::links::LinkTuning;
use engage::cluster::links::admission::Admission;
use engage::interfaces::network::IdentityRejection;
use engage::interfaces::peers::{Lane, NodeId, PeerError};
use engage::ledger::model::ids::EdgeId;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::sync::watch;

use bandwidth::Bottleneck;
use faults::NetFaults;
use slow_attaches::SlowAttaches;

use crate::coverage;
use crate::determinism::time::now_us;
use crate::network::message::{Address, CLIENT_HOST, Message, MessageQueue, PeerMessage, SocketId};
use crate::plan::cluster::{ClusterPlan, LinkPlan};

/// The interval at which the network connects links and times out silent ones.
pub const LINK_MAINTENANCE_US: u64 = 10_000;
/// The delay between two connection attempts.
const RETRY_US: std::ops::Range<u64> = 20_000..600_000;
/// The delay before a node first redials a peer whose link went down.
const REDIAL_US: std::ops::Range<u64> = 0..60_000;
/// A link counts as congested if its socket buffer delays a message by this much. No single publish does that.
const CONGESTED_US: u64 = 30_000;
/// A starting node that reaches no other member for this long starts serving anyway.
const ACCEPT_TIMEOUT_US: u64 = 1_000_000;

/// A process, identified by its node ID and its machine. A process on a copied disk has the same node ID as the
/// original, but another machine.
pub type Process = (NodeId, usize);
/// The two ends of a link, lower node ID first.
type Pair = (Process, Process);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A shared handle to the network.
#[derive(Clone)]
pub struct Net(Arc<Mutex<State>>);

/// The state behind a [`Net`].
pub struct State {
    pub queue: MessageQueue,
    plan: LinkPlan,
    /// A node closes a link on which it has received nothing for this long.
    link_silence_ms: u64,
    rng: StdRng,
    /// The running processes.
    peers: BTreeMap<Process, Peer>,
    links: BTreeMap<Pair, Link>,
    next_link: u64,
    /// The earliest time of each pair's next connection attempt.
    retry_us: BTreeMap<Pair, u64>,
    /// The number of links that each process has had to each node. A process sees this as the link's ID.
    link_counts: BTreeMap<(Process, NodeId), u64>,
    /// The links of each process to nodes whose machine lost power.
    half_open_links: BTreeMap<(Process, NodeId), HalfOpenLink>,
    pub faults: NetFaults,
    slow_attaches: SlowAttaches,
    /// For each client socket, the node and the arrival time of the last message in each direction.
    sockets: BTreeMap<SocketId, (Address, [u64; 2])>,
}

struct Peer {
    address: Address,
    run: EdgeId,
    name: String,
    disks: Arc<KnownDisks>,
    admission: Admission,
    /// When the process began its current connection attempts.
    dialing_since_us: u64,
    /// Whether the process has started its shards and accepts calls from nodes that it does not know.
    is_listening: bool,
    known_nodes: BTreeSet<NodeId>,
    removed_nodes: BTreeSet<NodeId>,
    /// The machine of each node to which the process has a link.
    linked: BTreeMap<NodeId, usize>,
}

/// A link that only its surviving end considers open.
struct HalfOpenLink {
    run: EdgeId,
    machine: usize,
    until_us: u64,
}

/// A connection between two nodes. `directions[0]` leads from the lower node ID to the higher.
struct Link {
    number: u64,
    directions: [LinkDirection; 2],
}

#[derive(Default)]
struct LinkDirection {
    /// How long the receiver has been running since this direction became silent.
    silent_us: u64,
    /// The messages that wait until this direction is open again.
    held: VecDeque<(Lane, Message)>,
    /// `None` if the bandwidth is unlimited.
    bottleneck: Option<Bottleneck<(Lane, Message)>>,
    /// The arrival time of the last message on each lane.
    last_due_us: [u64; 3],
}

impl Net {
    pub fn new(cluster: &ClusterPlan, seed: u64) -> Net {
        Net(Arc::new(Mutex::new(State {
            queue: MessageQueue::default(),
            plan: cluster.link.clone(),
            link_silence_ms: cluster.link_silence_ms(),
            rng: StdRng::seed_from_u64(seed),
            peers: BTreeMap::new(),
            links: BTreeMap::new(),
            next_link: 1,
            retry_us: BTreeMap::new(),
            link_counts: BTreeMap::new(),
            half_open_links: BTreeMap::new(),
            faults: NetFaults::default(),
            slow_attaches: SlowAttaches::default(),
            sockets: BTreeMap::new(),
        })))
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("lock poisoned")
    }

    /// Adds a process that has just started.
    pub fn register(&self, node: NodeId, address: Address, (run, name, disks): (EdgeId, String, Arc<KnownDisks>)) {
        let mut state = self.state();
        let peer = Peer {
            address,
            run,
            name,
            disks,
            admission: Admission::new(LinkTuning { silent_ms: state.link_silence_ms, ..LinkTuning::default() }),
            dialing_since_us: now_us(),
            is_listening: false,
            known_nodes: BTreeSet::new(),
            removed_nodes: BTreeSet::new(),
            linked: BTreeMap::new(),
        };
        state.peers.insert((node, address.machine), peer);
    }

    pub fn add_known_node(&self, me: Process, node: NodeId) {
        let mut state = self.state();
        let Some(peer) = state.peers.get_mut(&me).filter(|_| node != me.0) else { return };
        peer.admission.add_member(node);
        if peer.known_nodes.insert(node) {
            // A new dialer starts without a backoff, but not before the end of an earlier link is reported.
            let soon_us = now_us() + RETRY_US.start + state.plan.delay_us;
            let retries = state.retry_us.iter_mut().filter(|((low, high), _)| [(*low, high.0), (*high, low.0)].contains(&(me, node)));
            retries.for_each(|(_, retry_us)| *retry_us = soon_us.min(*retry_us));
        }
    }

    pub fn is_admitted(&self, me: Process) -> bool {
        self.state().peers.get_mut(&me).is_some_and(|peer| peer.admission.is_admitted())
    }

    pub fn remove_known_node(&self, me: Process, node: NodeId) {
        let mut state = self.state();
        let Some(peer) = state.peers.get_mut(&me) else { return };
        peer.known_nodes.remove(&node);
        peer.removed_nodes.insert(node);
        peer.admission.remove_member(node);
        if let Some(other) = state.linked(me, node) {
            state.notify_removed(other);
            state.break_link(pair_of(me, other));
        }
    }

    pub fn reject_rolled_back(&self, me: Process, node: NodeId) {
        coverage::count("lost_entries_reported");
        let mut state = self.state();
        state.peers[&me].disks.mark_rolled_back(node);
        if let Some(other) = state.linked(me, node) {
            state.break_link(pair_of(me, other));
        }
    }

    /// Waits until another member has accepted the process, as a real node does before it serves. A process without
    /// peers waits for `alone_after_us`.
    ///
    /// # Errors
    /// Returns the reason if the process is rejected.
    pub async fn wait_until_accepted(
        &self,
        me: Process,
        rejection: watch::Receiver<Option<IdentityRejection>>,
        alone_after_us: u64,
    ) -> Result<(), IdentityRejection> {
        let started_us = now_us();
        self.state().peers.get_mut(&me).expect("the process is running").is_listening = true;
        loop {
            if let Some(reason) = rejection.borrow().clone() {
                return Err(reason);
            }
            if self.state().may_serve(me, now_us() - started_us, alone_after_us) {
                return Ok(());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Sends a message to a peer, and returns the number of the link. Fails if there is no link.
    pub fn send(&self, (me, to): (Process, NodeId), lane: Lane, payload: PeerMessage) -> Result<u64, PeerError> {
        self.state().send((me, to), lane, payload)
    }

    /// Sends a response over the link and lane that carried the request. The response is lost if that link has broken.
    pub fn respond(&self, (me, to): (Process, NodeId), link: u64, lane: Lane, payload: PeerMessage) {
        let mut state = self.state();
        if state.is_link_current((me, to), link) {
            let _ = state.send((me, to), lane, payload);
        }
    }

    /// Returns whether `link` is still the open link between the two nodes.
    pub fn is_link_current(&self, to: Process, from: NodeId, link: u64) -> bool {
        self.state().is_link_current((to, from), link)
    }

    /// Sends a message that needs no link, with the latency of a client. Such messages may be reordered.
    pub fn send_unordered(&self, (from, to): (Address, Address), message: Message) {
        let mut state = self.state();
        let due_us = now_us() + state.client_delay_us(if from == CLIENT_HOST { to.machine } else { from.machine });
        state.queue.send(to, due_us, message);
    }

    /// Sends a message on a client socket, in order.
    pub fn send_on_socket(&self, socket: SocketId, (from, to): (Address, Address), message: Message) {
        let mut state = self.state();
        let node = if from == CLIENT_HOST { to } else { from };
        let due_us = now_us() + state.client_delay_us(node.machine);
        let (_, last_us) = state.sockets.entry(socket).or_insert((node, [0; 2]));
        let last_us = &mut last_us[usize::from(from == CLIENT_HOST)];
        *last_us = due_us.max(*last_us + 1);
        let due_us = *last_us;
        state.queue.send(to, due_us, message);
    }

    pub fn close_socket(&self, socket: SocketId) {
        self.state().sockets.remove(&socket);
    }

    /// Returns the client sockets that are connected to a machine.
    pub fn sockets_to(&self, machine: usize) -> Vec<SocketId> {
        self.state().sockets.iter().filter(|(_, (node, _))| node.machine == machine).map(|(socket, _)| *socket).collect()
    }

    /// Removes the process of a machine. If the machine is still on, its kernel closes the links and the peers notice
    /// immediately. After a power loss, they notice only when the links time out.
    pub fn unregister(&self, machine: usize, is_powered: bool) {
        let mut state = self.state();
        let gone: Vec<Process> = state.peers.keys().copied().filter(|(_, index)| *index == machine).collect();
        for process in gone {
            let pairs: Vec<_> = state.links.keys().copied().filter(|pair| pair.0 == process || pair.1 == process).collect();
            for pair in pairs {
                let other = if pair.0 == process { pair.1 } else { pair.0 };
                state.unlink(pair);
                let after_us = if is_powered { state.delay_us(machine, machine) } else { state.link_silence_ms * 1_000 };
                state.notify_link_down(other, process.0, now_us() + after_us);
                if is_powered {
                    state.notify_exited(other, process, now_us() + after_us);
                }
                state.retry_us.insert(pair, now_us() + 50_000);
                if !is_powered {
                    let link = HalfOpenLink { run: state.peers[&process].run, machine, until_us: now_us() + after_us };
                    state.half_open_links.insert((other, process.0), link);
                }
            }
            state.peers.remove(&process);
            state.half_open_links.retain(|(survivor, _), _| *survivor != process);
        }
    }

    /// Returns whether the machine `survivor` has yet to notice that its link to the machine `crashed` is dead.
    pub fn has_half_open_link(&self, survivor: usize, crashed: usize) -> bool {
        self.state().half_open_links.iter().any(|((process, _), link)| process.1 == survivor && link.machine == crashed)
    }

    /// Closes silent links, connects new ones and refills socket buffers. Must be called every [`LINK_MAINTENANCE_US`].
    pub fn maintain_links(&self) {
        let mut state = self.state();
        state.close_silent_links();
        state.connect_all();
        let pairs: Vec<Pair> = state.links.keys().copied().collect();
        for (low, high) in pairs {
            state.drain_bottleneck(low, high);
            state.drain_bottleneck(high, low);
        }
    }

    /// Breaks the link between two machines, if there is one.
    pub fn break_between(&self, a: usize, b: usize) {
        let mut state = self.state();
        let is_between = |pair: &Pair| [pair.0.1, pair.1.1] == [a, b] || [pair.0.1, pair.1.1] == [b, a];
        let pairs: Vec<_> = state.links.keys().copied().filter(is_between).collect();
        pairs.into_iter().for_each(|pair| state.break_link(pair));
    }

    /// Picks a running process on any other machine.
    pub fn random_peer_except(&self, machine: usize) -> Option<Address> {
        let mut state = self.state();
        let others: Vec<Address> = state.peers.values().map(|peer| peer.address).filter(|address| address.machine != machine).collect();
        if others.is_empty() {
            return None;
        }
        let index = state.rng.random_range(0..others.len());
        Some(others[index])
    }
}

fn pair_of(a: Process, b: Process) -> Pair {
    (a.min(b), a.max(b))
}

impl State {
    /// Returns the process at the other end of the link from `me` to `node`.
    pub fn linked(&self, me: Process, node: NodeId) -> Option<Process> {
        self.peers.get(&me)?.linked.get(&node).map(|machine| (node, *machine))
    }

    fn is_link_current(&self, (me, node): (Process, NodeId), link: u64) -> bool {
        let current = self.linked(me, node).and_then(|other| self.links.get(&pair_of(me, other)));
        current.is_some_and(|current| current.number == link)
    }

    /// Removes a link without notifying its ends. Returns whether it existed.
    fn unlink(&mut self, pair: Pair) -> bool {
        for (process, other) in [pair, (pair.1, pair.0)] {
            if let Some(peer) = self.peers.get_mut(&process)
                && peer.linked.remove(&other.0).is_some()
            {
                peer.admission.link_down();
                if peer.linked.is_empty() {
                    peer.dialing_since_us = now_us();
                }
            }
        }
        self.links.remove(&pair).is_some()
    }

    fn delay_us(&mut self, from: usize, to: usize) -> u64 {
        let extra_us: u64 = [from, to].iter().filter_map(|machine| self.faults.delays.get(machine)).sum();
        let extra_us = if extra_us == 0 { 0 } else { self.rng.random_range(0..=2 * extra_us) };
        self.plan.delay_us + self.rng.random_range(0..=self.plan.jitter_us) + extra_us
    }

    fn client_delay_us(&mut self, machine: usize) -> u64 {
        let extra_us = self.faults.delays.get(&machine).copied().unwrap_or(0);
        self.plan.client_delay_us + self.rng.random_range(0..=self.plan.client_jitter_us) + extra_us
    }

    fn send(&mut self, (me, to): (Process, NodeId), lane: Lane, payload: PeerMessage) -> Result<u64, PeerError> {
        let to = self.linked(me, to).ok_or(PeerError::NotSent)?;
        let pair = pair_of(me, to);
        let Some(link) = self.links.get_mut(&pair) else { return Err(PeerError::NotSent) };
        let number = link.number;
        let per_mille = [me.1, to.1].iter().filter_map(|machine| self.faults.losses.get(machine)).max().copied().unwrap_or(0);
        if per_mille > 0 && self.rng.random_ratio(per_mille.min(1000), 1000) {
            self.break_link(pair);
            return Ok(number);
        }
        let message = Message::Peer { link: number, from: me.0, payload };
        let direction = &mut link.directions[usize::from(me > to)];
        if !direction.held.is_empty() || self.faults.is_silent(me.1, to.1) {
            direction.held.push_back((lane, message));
            return Ok(number);
        }
        self.schedule((me, to), lane, message);
        Ok(number)
    }

    /// Passes a message to its link.
    fn schedule(&mut self, (me, to): (Process, Process), lane: Lane, message: Message) {
        if self.slow_attaches.delays(me, &message) {
            return self.slow_attaches.delayed.push(((me, to), message));
        }
        let Some(bottleneck) = self.bottleneck(me, to) else { return self.schedule_arrival((me, to), lane, message, now_us()) };
        let Message::Peer { payload, .. } = &message else { unreachable!("links carry only peer messages") };
        let (PeerMessage::OneWay { body, .. } | PeerMessage::Request { body, .. } | PeerMessage::Response { body, .. }) = payload;
        let body_bytes = body.len() as u64;
        bottleneck.push(lane as usize, (lane, message), body_bytes);
        self.drain_bottleneck(me, to);
    }

    fn bottleneck(&mut self, from: Process, to: Process) -> Option<&mut Bottleneck<(Lane, Message)>> {
        self.links.get_mut(&pair_of(from, to))?.directions[usize::from(from > to)].bottleneck.as_mut()
    }

    fn drain_bottleneck(&mut self, from: Process, to: Process) {
        if self.faults.is_silent(from.1, to.1) {
            return;
        }
        while let Some(((lane, message), sent_us)) = self.bottleneck(from, to).and_then(|bottleneck| bottleneck.pop(now_us())) {
            if sent_us > now_us() + CONGESTED_US {
                coverage::count(if lane == Lane::Snapshot { "congested_bulk_message" } else { "congested_live_message" });
            }
            self.schedule_arrival((from, to), lane, message, sent_us);
        }
    }

    /// Schedules a message's arrival, after all earlier messages on its lane and on higher ones.
    fn schedule_arrival(&mut self, (me, to): (Process, Process), lane: Lane, message: Message, sent_us: u64) {
        let Some(address) = self.peers.get(&to).map(|peer| peer.address) else { return };
        let delay_us = self.delay_us(me.1, to.1);
        let Some(link) = self.links.get_mut(&pair_of(me, to)) else { return };
        let last_us = &mut link.directions[usize::from(me > to)].last_due_us;
        let due_us = last_us[..=lane as usize].iter().fold(sent_us + delay_us, |due_us, last_us| due_us.max(last_us + 1));
        last_us[lane as usize] = due_us;
        self.queue.send(address, due_us, message);
    }

    fn notify_link_down(&mut self, process: Process, other: NodeId, due_us: u64) {
        if let Some(address) = self.peers.get(&process).map(|peer| peer.address) {
            self.queue.send(address, due_us, Message::LinkDown { node: other, link: self.link_counts[&(process, other)] });
        }
    }

    /// Models a redial that finds the port closed, which proves that the process has exited. This needs an open path in
    /// both directions.
    fn notify_exited(&mut self, process: Process, exited: Process, down_us: u64) {
        if self.faults.is_silent(process.1, exited.1) || self.faults.is_silent(exited.1, process.1) {
            return;
        }
        let due_us = down_us + self.rng.random_range(REDIAL_US);
        if let Some(address) = self.peers.get(&process).map(|peer| peer.address) {
            self.queue.send(address, due_us, Message::ProcessExited { node: exited.0 });
        }
    }

    fn notify_removed(&mut self, process: Process) {
        if let Some(address) = self.peers.get(&process).map(|peer| peer.address) {
            let due_us = now_us() + self.plan.delay_us;
            self.queue.send(address, due_us, Message::Removed);
        }
    }

    /// Breaks a link and notifies both ends. Messages in flight are lost.
    fn break_link(&mut self, pair: Pair) {
        if !self.unlink(pair) {
            return;
        }
        for (process, other) in [pair, (pair.1, pair.0)] {
            let due_us = now_us() + self.plan.delay_us;
            self.notify_link_down(process, other.0, due_us);
        }
        let retry_us = now_us() + self.plan.delay_us + self.rng.random_range(RETRY_US);
        self.retry_us.insert(pair, retry_us);
    }

    fn close_silent_links(&mut self) {
        let pairs: Vec<_> = self.links.keys().copied().collect();
        for pair in pairs {
            let (low, high) = (pair.0.1, pair.1.1);
            let mut is_timed_out = false;
            for (index, (from, to)) in [(low, high), (high, low)].into_iter().enumerate() {
                let is_silent = self.faults.is_silent(from, to);
                let Some(link) = self.links.get_mut(&pair) else { break };
                let direction = &mut link.directions[index];
                if !is_silent {
                    direction.silent_us = 0;
                    let ends = if index == 0 { pair } else { (pair.1, pair.0) };
                    for (lane, message) in std::mem::take(&mut direction.held) {
                        self.schedule(ends, lane, message);
                    }
                } else if !self.faults.paused.contains(&to) {
                    // A node's own stall does not count against its peers.
                    direction.silent_us += LINK_MAINTENANCE_US;
                    is_timed_out |= direction.silent_us > self.link_silence_ms * 1_000;
                }
            }
            if is_timed_out {
                self.break_link(pair);
            }
        }
    }

    /// Returns whether a starting process may serve: it is alone, has a link, or has waited without being rejected.
    fn may_serve(&self, me: Process, waited_us: u64, alone_after_us: u64) -> bool {
        let Some(peer) = self.peers.get(&me).filter(|peer| peer.admission.rejection().is_none()) else { return false };
        if peer.known_nodes.is_empty() {
            return waited_us >= alone_after_us;
        }
        !peer.linked.is_empty() || (waited_us >= ACCEPT_TIMEOUT_US && !peer.admission.is_doubted(now_us() / 1_000))
    }
}
