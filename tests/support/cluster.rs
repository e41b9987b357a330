//! A cluster of real nodes on loopback. The nodes stop when the value is dropped. If the test failed, the end of each
//! node's log is printed.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, LazyLock, RwLock};
use std::time::Duration;

use tokio::sync::{Semaphore, SemaphorePermit};

use super::api::Api;
use super::host::Host;
use super::member::{Member, ProcessState};
use super::network::{Network, NodeIndex};
use super::node::{ADMIN_KEY, Address, Settings};
use super::runner::{self, CommandOutput, Running};
use super::view::View;
use super::wait;

/// The `cluster.secret` of all nodes.
const SECRET: &str = "the-secret-of-the-nodes-of-the-tests-0123456789";

/// How long a test waits for a membership or leadership change before it reports a hang.
pub const CHANGE_DEADLINE: Duration = Duration::from_secs(90);

/// The number of lines printed from each log when a test fails.
const LOG_LINES: usize = 40;

/// Clusters mostly wait, so several run concurrently. Too many would starve each other into elections.
static SLOTS: LazyLock<Semaphore> = LazyLock::new(|| Semaphore::new(1 + std::thread::available_parallelism().map_or(1, usize::from)));

/// Where replicas are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Storage {
    Disk,
    Memory,
}

/// The configuration of a test cluster.
#[derive(Clone)]
pub struct Plan {
    nodes: usize,
    settings: Settings,
    storage: Storage,
    replication: usize,
    has_network: bool,
    /// The hosts of the first nodes. Any further nodes run on loopback.
    hosts: Vec<Host>,
    zones: &'static [&'static str],
}

impl Plan {
    /// Plans a cluster with disk storage, few shards, a short lease and fast drains.
    pub fn of(nodes: usize) -> Plan {
        let settings = Settings::new()
            .with("cluster.secret", SECRET)
            .with("cluster.shards", "6")
            .with("cluster.lease", "3s")
            .with("cluster.heartbeat", "200ms")
            .with("cluster.election_timeout_min", "600ms")
            .with("cluster.election_timeout_max", "900ms")
            .with("limits.messages_per_second", "1000")
            .with("limits.drain_spread", "500ms");
        Plan { nodes, settings, storage: Storage::Disk, replication: 3, has_network: false, hosts: Vec::new(), zones: &[] }
    }

    /// Uses the product's Raft timeouts instead of the longer ones that save CPU time. A longer election could use up
    /// the request timeout.
    pub fn with_default_election_timeouts(mut self) -> Plan {
        for key in ["cluster.heartbeat", "cluster.election_timeout_min", "cluster.election_timeout_max"] {
            self.settings = self.settings.without(key);
        }
        self
    }

    /// Sets the election timeout above [`DEADLINE`](super::DEADLINE). A slow machine then causes no election, and a
    /// test that depends on an election timeout fails.
    pub fn without_election_timeouts(self) -> Plan {
        self.with("cluster.heartbeat", "500ms")
            .with("cluster.election_timeout_min", "45s")
            .with("cluster.election_timeout_max", "50s")
            .with("cluster.lease", "120s")
            .with("http.request_timeout", "60s")
    }

    /// Stores replicas in memory.
    pub fn in_memory(mut self) -> Plan {
        self.storage = Storage::Memory;
        self
    }

    /// Routes links through a [`Network`], which can inject faults.
    pub fn with_network(mut self) -> Plan {
        self.has_network = true;
        self
    }

    /// Runs the nodes on these hosts, in order.
    pub fn on_hosts(mut self, hosts: Vec<Host>) -> Plan {
        self.hosts = hosts;
        self
    }

    /// Assigns the nodes to these zones in turn.
    pub fn in_zones(self, zones: &'static [&'static str]) -> Plan {
        Plan { zones, ..self }
    }

    /// Reads the cluster secret from a file.
    pub fn secret_in(mut self, file: &Path) -> Plan {
        self.settings = self.settings.without("cluster.secret").with("cluster.secret_file", &file.display().to_string());
        self
    }

    /// Sets a key for all nodes.
    pub fn with(mut self, key: &str, value: &str) -> Plan {
        self.settings = self.settings.with(key, value);
        self
    }
}

/// The shared list of nodes that clients and publishers may connect to.
#[derive(Clone, Default)]
pub struct Roster(Arc<RwLock<Vec<(String, Address)>>>);

impl Roster {
    /// Returns each node's name and address.
    pub fn all(&self) -> Vec<(String, Address)> {
        self.0.read().expect("the lock is not poisoned").clone()
    }

    pub fn add(&self, name: &str, address: Address) {
        self.0.write().expect("the lock is not poisoned").push((name.to_owned(), address));
    }

    pub fn remove(&self, name: &str) {
        self.0.write().expect("the lock is not poisoned").retain(|(known, _)| known != name);
    }
}

/// A running cluster. Nodes are identified by their index, starting at 0.
pub struct Cluster {
    members: Vec<Member>,
    /// The nodes that are currently expected to be members.
    expected_members: BTreeSet<NodeIndex>,
    plan: Plan,
    roster: Roster,
    network: Option<Network>,
    _slot: SemaphorePermit<'static>,
}

impl Cluster {
    /// Waits for a free slot, starts all nodes, and waits until the cluster is healthy.
    pub async fn start(plan: Plan) -> Cluster {
        let slot = SLOTS.acquire().await.expect("the semaphore is never closed");
        let network = plan.has_network.then(Network::new);
        let mut cluster = Cluster {
            members: Vec::new(),
            expected_members: BTreeSet::new(),
            roster: Roster::default(),
            network,
            _slot: slot,
            plan: plan.clone(),
        };
        let first = cluster.add();
        cluster.bootstrap(first).await;
        for _ in 1..plan.nodes {
            let joiner = cluster.add();
            cluster.join(joiner);
        }
        cluster.until_healthy().await;
        cluster
    }

    /// Adds a node without starting it.
    pub fn add(&mut self) -> NodeIndex {
        let index = self.members.len();
        let storage = if self.plan.storage == Storage::Memory { "memory" } else { "disk" };
        let host = self.plan.hosts.get(index).cloned().unwrap_or_else(Host::on_loopback);
        let settings = self.plan.settings.clone().with("node.storage", storage);
        let mut member = Member::new(&format!("n{}", index + 1), settings, host);
        if let Some(zone) = self.plan.zones.iter().cycle().nth(index) {
            member.set("node.zone", zone);
        }
        if let Some(network) = &self.network {
            let listen = member.listen();
            member.advertise(network.add_proxy(index, listen));
        }
        self.members.push(member);
        index
    }

    /// Returns a node with the same name as a member but its own ports. It is not started or tracked by the cluster.
    pub fn duplicate_of(&self, index: NodeIndex) -> Member {
        Member::new(&self.name(index), self.plan.settings.clone().with("node.storage", "disk"), Host::on_loopback())
    }

    async fn bootstrap(&mut self, index: NodeIndex) {
        self.run(index, &["serve"]);
        self.expect_member(index);
        self.until_ready(index).await;
    }

    /// Starts a node that joins through a running member. Does not wait.
    pub fn join(&mut self, index: NodeIndex) {
        let peer = self.peer_for(index);
        self.run(index, &["join", &peer]);
        self.expect_member(index);
    }

    /// Runs `engage join` with the given peers and options. Does not wait.
    pub fn join_via(&mut self, index: NodeIndex, peers: &[NodeIndex], options: &[&str]) {
        let peers: Vec<String> = peers.iter().map(|peer| self.members[*peer].cluster_address()).collect();
        let arguments: Vec<&str> = ["join"].into_iter().chain(peers.iter().map(String::as_str)).chain(options.iter().copied()).collect();
        self.run(index, &arguments);
        self.expect_member(index);
    }

    /// Returns the cluster address of another running member.
    fn peer_for(&self, index: NodeIndex) -> String {
        let peer = self
            .running()
            .into_iter()
            .find(|peer| *peer != index && self.expected_members.contains(peer))
            .expect("another member is running");
        self.members[peer].cluster_address()
    }

    fn run(&mut self, index: NodeIndex, arguments: &[&str]) {
        self.members[index].start(arguments);
        if let (Some(network), Some(process)) = (&self.network, self.members[index].process_id()) {
            network.set_process(index, process);
        }
    }

    /// Expects the node to be a member from now on, and adds it to the roster.
    fn expect_member(&mut self, index: NodeIndex) {
        if self.expected_members.insert(index) {
            self.roster.add(&self.members[index].name, self.members[index].address());
        }
    }

    /// Removes a node from the roster. It may remain a member.
    pub fn hide_from_clients(&self, index: NodeIndex) {
        self.roster.remove(&self.members[index].name);
    }

    /// Stops expecting the node to be a member, and removes it from the roster.
    pub fn expect_removal(&mut self, index: NodeIndex) {
        self.expected_members.remove(&index);
        self.hide_from_clients(index);
    }

    pub fn member(&self, index: NodeIndex) -> &Member {
        &self.members[index]
    }

    pub fn member_mut(&mut self, index: NodeIndex) -> &mut Member {
        &mut self.members[index]
    }

    pub fn name(&self, index: NodeIndex) -> String {
        self.members[index].name.clone()
    }

    pub fn index_of(&self, name: &str) -> NodeIndex {
        self.members.iter().position(|member| member.name == name).unwrap_or_else(|| panic!("no node {name}"))
    }

    pub fn roster(&self) -> Roster {
        self.roster.clone()
    }

    /// Returns the network. Requires [`Plan::with_network`].
    pub fn network(&self) -> &Network {
        self.network.as_ref().expect("a plan with a network")
    }

    /// Returns the nodes that are currently expected to be members.
    pub fn expected_members(&self) -> Vec<NodeIndex> {
        self.expected_members.iter().copied().collect()
    }

    /// Returns the nodes that are running and not paused.
    pub fn running(&self) -> Vec<NodeIndex> {
        (0..self.members.len()).filter(|index| self.members[*index].state() == ProcessState::Up).collect()
    }

    /// Returns an admin client for a running member.
    pub fn admin(&self) -> Api {
        let index = self.running().into_iter().find(|index| self.expected_members.contains(index)).expect("a running member");
        self.members[index].admin()
    }

    /// Restarts a node with its data and waits until it is ready.
    pub async fn restart(&mut self, index: NodeIndex) {
        self.run(index, &["serve"]);
        self.until_ready(index).await;
    }

    /// Restarts a node with its data.
    pub fn restart_without_waiting(&mut self, index: NodeIndex) {
        self.run(index, &["serve"]);
    }

    /// Stops a node gracefully and returns how long that took.
    pub async fn stop(&mut self, index: NodeIndex) -> Duration {
        let start = engage::util::clock::monotonic();
        self.members[index].request_stop();
        let member = &mut self.members[index];
        let status = wait::until("the node exits", || std::future::ready(member.has_stopped())).await;
        assert!(status.success(), "expected exit code 0 after a stop, got {status}");
        engage::util::clock::monotonic() - start
    }

    /// Waits until a node reports that it is ready.
    pub async fn until_ready(&mut self, index: NodeIndex) {
        let member = &mut self.members[index];
        let name = member.name.clone();
        wait::until_with_deadline(
            CHANGE_DEADLINE,
            || std::future::ready(member.is_ready_now().then_some(())),
            || format!("{name} is ready"),
        )
        .await;
    }

    /// Returns the cluster status from one node, or `None` if the request fails.
    pub async fn view_of(&self, index: NodeIndex) -> Option<View> {
        let api = self.members[index].admin();
        let request = api.request(reqwest::Method::GET, "/v1/cluster").timeout(Duration::from_secs(2));
        let response = api.try_send(request).await.ok()?;
        (response.status == 200).then(|| View(response.json()))
    }

    /// Returns the cluster status from a running member.
    pub async fn view(&self) -> View {
        let index = self.running().into_iter().find(|index| self.expected_members.contains(index)).expect("a running member");
        wait::until(&format!("{} returns the cluster status", self.name(index)), || self.view_of(index)).await
    }

    /// Waits until every expected member reports a healthy cluster: exactly the expected nodes, all ready, and every
    /// shard with a leader, a full set of voters and no lagging replica.
    pub async fn until_healthy(&mut self) -> View {
        let names: Vec<String> = self.expected_members.iter().map(|index| self.name(*index)).collect();
        let voters = names.len().min(self.plan.replication);
        let start = engage::util::clock::monotonic();
        loop {
            let problem = match self.check_health(&names, voters).await {
                Ok(view) => return view,
                Err(problem) => problem,
            };
            assert!(
                engage::util::clock::monotonic() - start < CHANGE_DEADLINE,
                "the cluster is not healthy after {CHANGE_DEADLINE:?}: {problem}"
            );
            wait::pass(Duration::from_millis(100)).await;
        }
    }

    async fn check_health(&mut self, names: &[String], voters: usize) -> Result<View, String> {
        let indexes = self.expected_members.clone();
        // Check every process before fetching any status, so that an unexpected exit is reported immediately.
        let unready: Vec<NodeIndex> = indexes.iter().copied().filter(|index| !self.members[*index].is_ready_now()).collect();
        if let Some(index) = unready.first() {
            return Err(format!("{} is not ready", self.name(*index)));
        }
        let mut last_view = None;
        for index in indexes {
            let view = self.view_of(index).await.ok_or_else(|| format!("{} does not return the cluster status", self.name(index)))?;
            if let Some(problem) = view.health_problem(names, voters) {
                return Err(format!("according to {}: {problem}", self.name(index)));
            }
            last_view = Some(view);
        }
        Ok(last_view.expect("a cluster has nodes"))
    }

    /// Waits until every running member reports a running leader for every shard.
    pub async fn until_all_led(&self) {
        let running: Vec<NodeIndex> = self.running().into_iter().filter(|index| self.expected_members.contains(index)).collect();
        let names: Vec<String> = running.iter().map(|index| self.name(*index)).collect();
        for index in running {
            let is_led = |view: View| view.shards().iter().all(|shard| names.iter().any(|name| shard["leader"] == name.as_str()));
            let poll = || async { self.view_of(index).await.filter(|view| is_led(view.clone())) };
            wait::until_with_deadline(CHANGE_DEADLINE, poll, || format!("{} reports a leader for every shard", self.name(index))).await;
        }
    }

    /// Waits until the members' leader counts differ by at most one.
    pub async fn until_balanced(&self) -> View {
        let names: Vec<String> = self.expected_members.iter().map(|index| self.name(*index)).collect();
        let is_even = |view: &View| {
            let counts = view.leaders(&names);
            let (most, least) = (counts.values().max().copied().unwrap_or(0), counts.values().min().copied().unwrap_or(0));
            counts.values().sum::<usize>() == view.shards().len() && most - least <= 1
        };
        let poll = || async { Some(self.view().await).filter(is_even) };
        wait::until_with_deadline(CHANGE_DEADLINE, poll, || "the nodes' leader counts differ by at most one".to_owned()).await
    }

    /// Waits until the cluster has this many zones and reports that it survives the loss of any one.
    pub async fn until_zone_safe(&self, zone_count: usize) {
        let is_safe = |zone: &serde_json::Value| zone["shards_at_risk"] == serde_json::json!([]) && zone["metadata_at_risk"] == false;
        let poll = || async {
            self.view().await.0["zones"].as_array().filter(|zones| zones.len() == zone_count && zones.iter().all(is_safe)).map(drop)
        };
        wait::until_with_deadline(CHANGE_DEADLINE, poll, || "the cluster survives the loss of any zone".to_owned()).await;
    }

    /// Waits until another member reports that the node has no leaders and no connections.
    pub async fn until_drained(&self, index: NodeIndex) {
        let (name, other) = (self.name(index), self.other_member(index));
        let count = |view: &View, field: &str| view.node(&name).map_or(0, |node| node[field].as_u64().unwrap_or(u64::MAX));
        let poll = || async {
            let view = self.view_of(other).await?;
            (count(&view, "leaders") == 0 && count(&view, "connections") == 0).then_some(())
        };
        wait::until_with_deadline(CHANGE_DEADLINE, poll, || format!("{name} is drained")).await;
    }

    /// Waits until no member has this name.
    pub async fn until_removed(&self, name: &str) {
        let poll = || async { self.view().await.node(name).is_none().then_some(()) };
        wait::until_with_deadline(CHANGE_DEADLINE, poll, || format!("{name} is removed")).await;
    }

    /// Stops a removed node, unless it has already exited.
    pub async fn stop_if_running(&mut self, index: NodeIndex) {
        let member = &mut self.members[index];
        if member.has_stopped().is_none() {
            member.request_stop();
            wait::until("the node exits", || std::future::ready(member.has_stopped())).await;
        }
    }

    fn other_member(&self, index: NodeIndex) -> NodeIndex {
        let mut others = self.running().into_iter().filter(|other| *other != index && self.expected_members.contains(other));
        others.next().expect("another running member")
    }

    /// Runs a CLI command to completion. The command connects to a running member other than `target`.
    pub async fn run_cli(&self, target: NodeIndex, arguments: &[&str]) -> CommandOutput {
        let arguments = self.with_connection_options(self.other_member(target), arguments);
        let run = move || runner::run_for(&arguments.iter().map(String::as_str).collect::<Vec<_>>(), &[], CHANGE_DEADLINE);
        tokio::task::spawn_blocking(run).await.expect("the command runs")
    }

    /// Starts a CLI command in the same way, and kills it after `cut_after`.
    pub async fn interrupt_cli(&self, target: NodeIndex, arguments: &[&str], cut_after: Duration) {
        let arguments = self.with_connection_options(self.other_member(target), arguments);
        let running = Running::start(&arguments.iter().map(String::as_str).collect::<Vec<_>>(), &[]);
        wait::pass(cut_after).await;
        drop(running);
    }

    fn with_connection_options(&self, index: NodeIndex, arguments: &[&str]) -> Vec<String> {
        let url = format!("http://{}", self.members[index].address().0);
        [arguments, &["--url", &url, "--key", ADMIN_KEY]].concat().into_iter().map(str::to_owned).collect()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            return;
        }
        for member in &self.members {
            eprintln!("--- end of the log of {} ({:?}):\n{}", member.name, member.state(), member.log_tail(LOG_LINES));
        }
    }
}
