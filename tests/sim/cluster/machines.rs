//! The machines of the cluster, and the operations that faults perform on them. A machine has a disk and runs at most
//! one node at a time. [`FaultInjector`](crate::cluster::fault_injector::FaultInjector) decides when faults happen.

mod copies;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use engage::config::{ApiKey, Config, Role, Secret, Size, Span, Storage as ConfigStorage};
use engage::interfaces::peers::NodeId;
use engage::interfaces::replicas::ReplicaState;
use engage::ledger::Ledger;
use engage::ledger::model::ids::ShardId;
use engage::node::core::NodeCore;
use engage::shard::{Members, RamDisk, Shards};
use engage::tools::history::fault::Fault as HistoryFault;
use engage::tools::history::record::Event;
use engage::tools::history::recorder::Recorder;
use tempfile::TempDir;
use tracing::info;

use copies::{DiskCopy, Rollback, Twin};

use crate::checks::majority::Majorities;
use crate::checks::zone_spread::ZoneSpread;
use crate::cluster::host::Host;
use crate::cluster::node::{self, Exit, NodeSpec, Status};
use crate::coverage;
use crate::network::client_net::{ADMIN_KEY, ClientNet, JWT_SECRET, SocketEvent};
use crate::network::message::{Address, CLIENT_HOST, Message};
use crate::network::net::Net;
use crate::plan::Plan;
use crate::plan::cluster::{ClusterPlan, NodePlan, Storage};
use crate::plan::responses::ResponsePlan;
use crate::plan::zones::zone_of;

/// The true wall-clock time at the start of a run.
pub const WALL_MS: i64 = 1_900_000_000_000;
/// The delay before a node that failed or was rejected is restarted.
const RESTART_DELAY_US: u64 = 1_000_000;
/// The time that a client takes to notice that its node has lost power.
const POWER_LOSS_DETECTION_US: u64 = 1_500_000;
/// The interval at which the voters of each shard are sampled.
const MAJORITY_CHECK_US: u64 = 100_000;
/// The run fails if a node exits this many times with the same error.
const FAILURES_MAX: u64 = 200;

pub struct Machines {
    net: Net,
    client_net: ClientNet,
    history: Recorder,
    cluster: ClusterPlan,
    responses: ResponsePlan,
    root: TempDir,
    machines: Vec<Machine>,
    /// Processes that run on a copied disk, by the machine of the original.
    twins: BTreeMap<usize, Twin>,
    /// Scheduled starts, as `(time, machine)`.
    starts: BTreeMap<(u64, usize), ()>,
    violations: Vec<String>,
    majorities: Majorities,
    pub spread: ZoneSpread,
    had_majority: bool,
    failures: BTreeMap<String, u64>,
    /// The number of active faults on each node that end with a `Heal` entry.
    unhealed: RefCell<BTreeMap<String, u64>>,
}

struct Machine {
    name: String,
    plan: NodePlan,
    disk: RamDisk,
    host: Option<Host>,
    status: Rc<RefCell<Status>>,
    /// The ID of the current or most recent node.
    node: Option<NodeId>,
    run: u64,
    is_ready: bool,
    /// Whether the node joins an existing cluster instead of bootstrapping one.
    joins: bool,
    /// Whether the node was removed from the cluster. It is never restarted.
    is_removed: bool,
    /// An earlier copy of the disk, for a rollback.
    saved_disk: Option<DiskCopy>,
    /// Whether to copy the disk as soon as the node serves.
    awaits_copy: bool,
    /// Set from a rollback until the disk is replaced.
    rollback: Option<Rollback>,
    /// Whether a twin has run without being rejected. The other members may have accepted the twin, in which case they
    /// reject this process.
    may_be_superseded: bool,
    clock_offset_ms: i64,
    paused_since_us: Option<u64>,
    held: Vec<Message>,
    /// The delay before the restart that follows a graceful stop.
    restart_after_us: u64,
}

impl Machines {
    /// Returns the folder that has the machines' data directories.
    pub fn root(&self) -> &std::path::Path {
        self.root.path()
    }

    /// Creates the initial machines. The first bootstraps the cluster, and the others join it.
    pub fn new(plan: &Plan, net: Net, client_net: ClientNet, history: Recorder) -> Machines {
        let root = tempfile::Builder::new().prefix("engage-sim-").tempdir_in(temp_root()).expect("failed to create a directory");
        let mut machines = Machines {
            net,
            client_net,
            history,
            cluster: plan.cluster.clone(),
            responses: plan.responses,
            root,
            machines: Vec::new(),
            twins: BTreeMap::new(),
            starts: BTreeMap::new(),
            violations: Vec::new(),
            majorities: Majorities::default(),
            spread: ZoneSpread::default(),
            had_majority: true,
            failures: BTreeMap::new(),
            unhealed: RefCell::default(),
        };
        for (index, node) in plan.cluster.nodes.iter().enumerate() {
            machines.add(node.clone());
            // Stagger the starts, so that the bootstrap node is up before the first join request.
            machines.starts.insert((index as u64 * 300_000, index), ());
        }
        machines
    }

    /// Adds a machine without starting it, and returns its index.
    pub fn add(&mut self, plan: NodePlan) -> usize {
        let index = self.machines.len();
        let name = format!("n{}", index + 1);
        self.client_net.set_node(index, &name, None);
        let disk = RamDisk::default();
        disk.slow_down(Duration::from_micros(plan.sync_us));
        self.machines.push(Machine {
            name,
            plan,
            disk,
            host: None,
            status: Rc::default(),
            node: None,
            run: 0,
            is_ready: false,
            joins: index > 0,
            is_removed: false,
            saved_disk: None,
            awaits_copy: false,
            rollback: None,
            may_be_superseded: false,
            clock_offset_ms: 0,
            paused_since_us: None,
            held: Vec::new(),
            restart_after_us: 0,
        });
        index
    }

    pub fn count(&self) -> usize {
        self.machines.len()
    }

    pub fn name(&self, index: usize) -> String {
        self.machines[index].name.clone()
    }

    /// Returns whether a process is running on the machine.
    pub fn is_up(&self, index: usize) -> bool {
        self.machines.get(index).is_some_and(|machine| machine.host.is_some())
    }

    /// Returns the running processes, without twins.
    pub fn processes(&self) -> Vec<Address> {
        self.machines.iter().filter_map(|machine| machine.host.as_ref()).map(|host| host.address).collect()
    }

    /// Returns whether the node is serving and not paused.
    pub fn is_ready(&self, index: usize) -> bool {
        self.machines.get(index).is_some_and(|machine| machine.is_ready && machine.paused_since_us.is_none())
    }

    /// Schedules a start. It has no effect if the node is then running or removed.
    pub fn start_at(&mut self, at_us: u64, index: usize) {
        self.starts.insert((at_us, index), ());
    }

    /// Moves all scheduled starts to now.
    pub fn start_all_now(&mut self, now_us: u64) {
        let starts = std::mem::take(&mut self.starts);
        starts.into_keys().for_each(|(_, index)| {
            self.starts.insert((now_us, index), ());
        });
    }

    /// Delivers a message if its process is still running. A paused process receives it on resuming.
    pub fn deliver(&mut self, to: Address, message: Message) {
        let Some(machine) = self.machines.get_mut(to.machine) else { return self.deliver_to_twin(to, message) };
        match &machine.host {
            Some(host) if host.address == to && machine.paused_since_us.is_none() => host.deliver(message),
            Some(host) if host.address == to => machine.held.push(message),
            _ => {}
        }
    }

    /// Starts the nodes that are due, runs each node for one tick, and handles those that have exited.
    pub fn run(&mut self, now_us: u64, tick: Duration) {
        while let Some(((at_us, index), ())) = self.starts.first_key_value()
            && *at_us <= now_us
        {
            let (at_us, index) = (*at_us, *index);
            self.starts.remove(&(at_us, index));
            self.start(index, now_us);
        }
        for index in 0..self.machines.len() {
            let machine = &self.machines[index];
            if let Some(host) = machine.host.as_ref().filter(|_| machine.paused_since_us.is_none()) {
                host.run(now_us, tick);
                self.poll_status(index, now_us);
            }
        }
        self.run_twins(now_us, tick);
        if now_us.is_multiple_of(MAJORITY_CHECK_US) {
            self.record_majority(now_us);
        }
    }

    fn start(&mut self, index: usize, now_us: u64) {
        let config = self.config_for(index);
        let has_twin = self.twins.contains_key(&index);
        let machine = &mut self.machines[index];
        if machine.host.is_some() || machine.is_removed {
            return;
        }
        machine.run += 1;
        machine.may_be_superseded = has_twin;
        let address = Address { machine: index, run: machine.run };
        let status = Rc::new(RefCell::new(Status::default()));
        machine.status = Rc::clone(&status);
        let spec = NodeSpec {
            address,
            config,
            disk: machine.disk.clone(),
            joins: machine.joins,
            keep_log_bytes: self.cluster.keep_log_bytes,
            lone_copy: machine.rollback.as_ref().and_then(|rollback| rollback.lone_copy),
            net: self.net.clone(),
            status,
        };
        let wall_ms = WALL_MS
            + i64::try_from(now_us / 1_000).expect("virtual time fits in an i64")
            + machine.plan.wall_skew_ms
            + machine.clock_offset_ms;
        machine.host = Some(Host::start(address, (&machine.name, wall_ms), |messages| node::run(spec, messages)));
    }

    fn poll_status(&mut self, index: usize, now_us: u64) {
        let machine = &mut self.machines[index];
        let node = machine.status.borrow().inner.as_ref().map(|inner| inner.shards.node_id());
        if !machine.is_ready && node.is_some() {
            (machine.is_ready, machine.node) = (true, node);
            let address = machine.host.as_ref().map(|host| host.address);
            self.client_net.set_node(index, &machine.name, address);
            let name = machine.name.clone();
            self.record_fault(now_us, &name, HistoryFault::Start);
            self.disk_is_in_use(index);
        }
        self.check_lone_copy(index, now_us);
        let machine = &self.machines[index];
        let Some(ended) = machine.status.borrow_mut().exit.take() else { return };
        let name = machine.name.clone();
        info!(name, ?ended, "a node has ended by itself");
        let restart_after_us = machine.restart_after_us;
        self.tear_down(index, now_us, true);
        match ended {
            Exit::Stopped => self.start_at(now_us + restart_after_us, index),
            Exit::Removed => {
                coverage::count("removed_node_ended");
                self.machines[index].is_removed = true;
            }
            Exit::Unheard(why) => {
                info!(name, %why, "the others do not hear it");
                self.restart_rejected_node(index, now_us, why.is_permanent());
            }
            Exit::StillRejected => {
                coverage::count("old_disk_stayed_rejected");
                self.restart_rejected_node(index, now_us, true);
            }
            Exit::Failed(why) => {
                coverage::count("node_failed");
                let failures = self.failures.entry(format!("{name}: {why}")).or_default();
                *failures += 1;
                if *failures == FAILURES_MAX {
                    self.violations.push(format!("{name} keeps failing: {why}"));
                }
                self.start_at(now_us + RESTART_DELAY_US, index);
            }
        }
        self.record_majority(now_us);
    }

    /// Destroys a node's process and closes its connections. `is_powered` is false after a power loss.
    fn tear_down(&mut self, index: usize, now_us: u64, is_powered: bool) {
        let machine = &mut self.machines[index];
        let Some(host) = machine.host.take() else { return };
        let address = host.address;
        machine.status.borrow_mut().inner = None;
        drop(host);
        machine.is_ready = false;
        machine.held.clear();
        machine.paused_since_us = None;
        self.net.state().faults.paused.remove(&index);
        self.client_net.set_node(index, &machine.name, None);
        self.net.unregister(index, is_powered);
        self.drop_clients(index, if is_powered { now_us + 1_000 } else { now_us + POWER_LOSS_DETECTION_US });
        if is_powered {
            self.client_net.fail_requests(address);
        }
        if is_in_memory(&self.machines[index]) {
            self.machines[index].joins = index > 0 || self.machines.len() > 1;
        }
    }

    /// Drops all client connections of a machine. The clients notice at `at_us`.
    pub fn drop_clients(&mut self, index: usize, at_us: u64) {
        for socket in self.net.sockets_to(index) {
            self.net.state().queue.send(CLIENT_HOST, at_us, Message::ToClient { socket, event: SocketEvent::Lost });
            if let Some(host) = &self.machines[index].host {
                host.deliver(Message::ClientGone { socket, is_closed: false });
            }
            self.net.close_socket(socket);
        }
    }

    /// Returns whether the machine's disk can be lost without losing data. Every Raft group must have at least three
    /// voters, all of them healthy.
    pub fn can_lose_disk(&self, index: usize) -> bool {
        let nodes: Vec<_> = (0..self.machines.len())
            .filter(|other| *other != index && self.is_ready(*other) && !self.is_cut(*other) && !self.machines[*other].may_be_superseded)
            .filter_map(|other| self.machines[other].status.borrow().inner.clone())
            .collect();
        let me = self.machines[index].status.borrow().inner.as_ref().map(|inner| inner.shards.node_id());
        // A node that has restarted and is not linked yet lacks the latest entries.
        let healthy: Vec<_> =
            nodes.iter().filter(|inner| me.is_none_or(|me| inner.reaches(me))).map(|inner| inner.shards.node_id()).chain(me).collect();
        let is_replicated = |group: &dyn Fn(&Shards) -> Option<Members>| {
            let mut known = nodes.iter().filter_map(|inner| group(&inner.shards));
            let members = known.find(|members| members.is_leader || me.is_some_and(|me| members.leader == Some(me)));
            // A joint configuration also needs a majority of the old voters, of which there may be only two.
            let has_enough_voters = |members: &Members| members.voters.len() >= 3 && !members.is_joint;
            members.is_some_and(|members| has_enough_voters(&members) && members.voters.iter().all(|voter| healthy.contains(voter)))
        };
        is_replicated(&|shards| shards.meta().members())
            && (0..self.cluster.shards).all(|shard| is_replicated(&|shards| shards.members(ShardId(shard))))
    }

    /// Returns whether any direction to or from the machine is blocked.
    fn is_cut(&self, index: usize) -> bool {
        self.net.state().faults.cuts.iter().any(|(from, to)| *from == index || *to == index)
    }

    /// Kills the node. Unless `keeps_unsynced` is set, the machine loses power and its unsynced writes.
    pub fn crash(&mut self, index: usize, now_us: u64, keeps_unsynced: bool) {
        if !self.is_up(index) {
            return;
        }
        if is_in_memory(&self.machines[index]) && !self.can_lose_disk(index) {
            return coverage::count("memory_spared");
        }
        let name = self.name(index);
        self.record_fault(now_us, &name, HistoryFault::Kill);
        self.tear_down(index, now_us, keeps_unsynced);
        let lost_count = self.machines[index].disk.crash(if keeps_unsynced { usize::MAX } else { 0 });
        coverage::add("unsynced_lost", lost_count as u64);
        self.record_majority(now_us);
    }

    /// Kills the node and erases its disk. The machine restarts as a new node.
    pub fn wipe(&mut self, index: usize, now_us: u64) {
        self.crash(index, now_us, false);
        let name = self.name(index);
        self.record_fault(now_us, &name, HistoryFault::Wipe);
        self.replace_disk(index);
    }

    /// Freezes the node's process.
    pub fn pause(&mut self, index: usize, now_us: u64) {
        if self.is_up(index) && self.machines[index].paused_since_us.is_none() {
            self.machines[index].paused_since_us = Some(now_us);
            self.net.state().faults.paused.insert(index);
            let name = self.name(index);
            self.record_fault(now_us, &name, HistoryFault::Pause);
            self.record_majority(now_us);
        }
    }

    /// Resumes a paused node. Its clocks catch up, and it receives the messages that arrived during the pause.
    pub fn resume(&mut self, index: usize, now_us: u64) {
        let machine = &mut self.machines[index];
        let Some(since_us) = machine.paused_since_us.take() else { return };
        self.net.state().faults.paused.remove(&index);
        let held = std::mem::take(&mut machine.held);
        if let Some(host) = &machine.host {
            crate::determinism::time::set_now(now_us);
            host.advance_clocks(Duration::from_micros(now_us - since_us));
            held.into_iter().for_each(|message| host.deliver(message));
        }
        let name = self.name(index);
        self.record_fault(now_us, &name, HistoryFault::Resume);
        self.record_majority(now_us);
    }

    /// Stops the node gracefully, and restarts it `restart_after_us` after it has exited.
    pub fn stop(&mut self, index: usize, now_us: u64, restart_after_us: u64) {
        if !self.is_ready(index) {
            return;
        }
        if is_in_memory(&self.machines[index]) && !self.can_lose_disk(index) {
            return coverage::count("memory_spared");
        }
        let name = self.name(index);
        self.record_fault(now_us, &name, HistoryFault::Stop);
        let machine = &mut self.machines[index];
        machine.restart_after_us = restart_after_us;
        if let Some(host) = &machine.host {
            host.deliver(Message::Stop);
        }
    }

    pub fn slow_disk(&mut self, index: usize, sync: Option<Duration>) {
        if let Some(machine) = self.machines.get(index) {
            machine.disk.slow_down(sync.unwrap_or(Duration::from_micros(machine.plan.sync_us + machine.plan.sync_jitter_us / 2)));
        }
    }

    pub fn jump_wall_clock(&mut self, index: usize, by_ms: i64) {
        let Some(machine) = self.machines.get_mut(index) else { return };
        machine.clock_offset_ms += by_ms;
        if let Some(host) = &mut machine.host {
            host.jump_wall_clock(by_ms);
        }
        let is_owner = machine.status.borrow().inner.as_ref().is_some_and(|inner| !inner.shards.ownership().is_empty());
        if is_owner {
            coverage::count("clock_jump_of_an_owner");
        }
    }

    /// Sets every wall clock to the true time plus `offset_ms`.
    pub fn set_wall_clocks(&mut self, offset_ms: i64) {
        for machine in &mut self.machines {
            let by_ms = offset_ms - machine.plan.wall_skew_ms - machine.clock_offset_ms;
            machine.clock_offset_ms += by_ms;
            if let Some(host) = &mut machine.host {
                host.jump_wall_clock(by_ms);
            }
        }
    }

    /// Calls `read` on the host of each ready node, and returns the results by machine.
    pub fn read_nodes<T>(&self, read: impl Fn(&NodeCore) -> Option<T>) -> BTreeMap<usize, T> {
        let result = |(index, machine): (usize, &Machine)| {
            let inner = machine.status.borrow().inner.clone().filter(|_| self.is_ready(index))?;
            Some((index, machine.host.as_ref()?.block_on(async { read(&inner) })?))
        };
        self.machines.iter().enumerate().filter_map(result).collect()
    }

    pub fn record_fault(&self, at_us: u64, name: &str, kind: HistoryFault) {
        if self.is_partial_heal(name, kind) {
            return;
        }
        self.history.note_at(at_us, Event::Fault { node: name.to_owned(), kind });
    }

    /// Counts a node's active faults, and returns whether `kind` is a heal that leaves others active. The history
    /// records only the last heal.
    fn is_partial_heal(&self, name: &str, kind: HistoryFault) -> bool {
        let mut unhealed = self.unhealed.borrow_mut();
        let count = unhealed.entry(name.to_owned()).or_default();
        if HistoryFault::Heal.ends().contains(&kind) {
            *count += 1;
        } else if kind == HistoryFault::Heal {
            *count = count.saturating_sub(1);
            return *count > 0;
        }
        false
    }

    /// Checks the zone spread, and records when a shard loses its majority or all shards have one again.
    ///
    /// A node with any blocked direction counts as unhealthy, because an observer cannot know which voters the leader
    /// still reaches.
    pub fn record_majority(&mut self, now_us: u64) {
        let nodes: Vec<_> = self.machines.iter().filter_map(|machine| machine.status.borrow().inner.clone()).collect();
        for shard in (0..self.cluster.shards).map(ShardId) {
            let known = nodes.iter().filter_map(|inner| inner.shards.members(shard));
            known.for_each(|members| self.majorities.observe(shard, &members));
            if let Some(voters) = self.majorities.settled_voters(shard).filter(|_| self.cluster.zones.has_zones) {
                let voters: Vec<usize> = (0..self.machines.len())
                    .filter(|index| self.machines[*index].node.is_some_and(|node| voters.contains(&node)))
                    .collect();
                self.spread.check(&self.cluster.zones, shard, &voters);
            }
        }
        let is_healthy = |index: &usize| self.is_ready(*index) && !self.is_cut(*index);
        let healthy: Vec<NodeId> = (0..self.machines.len()).filter(is_healthy).filter_map(|index| self.machines[index].node).collect();
        let has_majority = self.majorities.all_have_majority(|node| healthy.contains(&node));
        if has_majority != self.had_majority {
            self.had_majority = has_majority;
            self.record_fault(now_us, "all", if has_majority { HistoryFault::Majority } else { HistoryFault::NoMajority });
        }
    }

    /// Returns the state of every running replica, with the name of its node.
    pub fn replicas(&self) -> Vec<(String, ReplicaState)> {
        let mut states = Vec::new();
        for machine in &self.machines {
            let (Some(host), Some(inner)) = (&machine.host, machine.status.borrow().inner.clone()) else { continue };
            for shard in 0..self.cluster.shards {
                let state = host.block_on(async { inner.shards.state_hash(ShardId(shard)) });
                states.extend(state.map(|state| (machine.name.clone(), state)));
            }
        }
        states
    }

    /// Describes each running replica that holds user state of a deleted or archived campaign.
    pub fn unfreed(&self) -> Vec<String> {
        let mut found = Vec::new();
        for machine in &self.machines {
            let (Some(host), Some(inner)) = (&machine.host, machine.status.borrow().inner.clone()) else { continue };
            for shard in 0..self.cluster.shards {
                if let Some(Err(violation)) = host.block_on(async { inner.shards.read_replica(ShardId(shard), Ledger::check_freed) }) {
                    found.push(format!("shard {shard} on {}: {}", machine.name, violation.0));
                }
            }
        }
        found
    }

    /// Reads the ledger of each shard on its owner.
    pub fn read_owned_ledgers(&self, mut read: impl FnMut(&Ledger)) {
        for machine in &self.machines {
            let (Some(host), Some(inner)) = (&machine.host, machine.status.borrow().inner.clone()) else { continue };
            host.block_on(async {
                // An owner without a recent quorum may have been deposed.
                for owned in inner.shards.ownership().iter().filter(|owned| owned.quorum_age_ms < self.cluster.lease_ms) {
                    inner.shards.read_replica(owned.shard, &mut read);
                }
            });
        }
    }

    pub fn violations(&self) -> Vec<String> {
        self.violations.iter().cloned().chain(self.spread.violations()).collect()
    }

    fn config_for(&self, index: usize) -> Config {
        let (cluster, machine) = (&self.cluster, &self.machines[index]);
        let mut config = Config::default();
        config.node.name.clone_from(&machine.name);
        config.node.zone = cluster.zones.has_zones.then(|| format!("zone-{}", zone_of(index)));
        config.node.is_edge = cluster.zones.edge == Some(index);
        config.cluster.replace_after = cluster.zones.replace_after_ms.map_or(config.cluster.replace_after, Span::from_ms);
        config.node.data_dir = node::data_dir(self.root.path(), index);
        config.node.storage = if is_in_memory(machine) { ConfigStorage::Memory } else { ConfigStorage::Disk };
        config.http.request_timeout = Span::from_ms(cluster.request_timeout_ms);
        config.auth.jwt_secret = Some(Secret::new(JWT_SECRET));
        config.auth.api_keys = vec![ApiKey { name: "all".to_owned(), key: Secret::new(ADMIN_KEY), role: Role::Admin }];
        config.cluster.secret = Some(Secret::new("the nodes of a simulation know this"));
        config.cluster.shards = cluster.shards;
        config.cluster.replication = cluster.replication;
        config.cluster.lease = Span::from_ms(cluster.lease_ms);
        config.cluster.heartbeat = Span::from_ms(cluster.heartbeat_ms);
        config.cluster.election_timeout_min = Span::from_ms(cluster.election_min_ms);
        config.cluster.election_timeout_max = Span::from_ms(cluster.election_max_ms);
        config.cluster.commit_delay = Span::from_ms(cluster.commit_delay_ms);
        config.cluster.snapshot_log_bytes = Size::from_bytes(cluster.snapshot_log_bytes);
        config.cluster.snapshot_interval = Span::from_ms(cluster.snapshot_interval_ms);
        config.window.length = Span::from_ms(cluster.window_ms);
        config.window.carry = Span::from_ms(cluster.carry_ms);
        config.buffer.max_deliveries = cluster.buffer_deliveries;
        config.buffer.max_bytes = Size::from_bytes(cluster.buffer_bytes);
        config.buffer.overflow = cluster.overflow;
        config.outcomes.max_bytes = self.responses.feed_bytes.map_or(config.outcomes.max_bytes, Size::from_bytes);
        config.responses.max_bytes = self.responses.store_bytes.map_or(config.responses.max_bytes, Size::from_bytes);
        config.privacy.erase_within = self.responses.erase_within_ms.map_or(config.privacy.erase_within, Span::from_ms);
        config.visitors.enabled = true;
        config.limits.drain_spread = Span::from_ms(500);
        config.limits.drain_timeout = Span::from_ms(1_500);
        config
    }
}

fn is_in_memory(machine: &Machine) -> bool {
    machine.plan.storage == Storage::Memory
}

/// Returns the parent of the data directories. Prefers tmpfs, where syncing snapshot files is cheap.
pub fn temp_root() -> std::path::PathBuf {
    let shm = std::path::Path::new("/dev/shm");
    if shm.is_dir() { shm.to_owned() } else { std::env::temp_dir() }
}
