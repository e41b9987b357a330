//! A reconnect storm. Three nodes handle 1,000 deliveries per second, and the node with most of the clients is killed.
//! The job checks that those clients reconnect in time, that the others stay connected, and that the history checker
//! finds no violated guarantee.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use engage::tools::history::record::{Entry, Event, Fault, Key, is_settled};
use engage::tools::history::recorder::Recorder;
use engage::tools::history::{self, Verdict};
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use serde_json::Value;
use tokio::task::JoinSet;

use crate::nodes::{NODES, Nodes};
use crate::publisher::{Publisher, REQUEST_TIMEOUT_MS};
use crate::server::Storage;
use crate::user::{Recovery, Shared, User};
use crate::{Failures, Options, now, quantile_ms};

/// All clients must reconnect within this time.
const RECONNECT_DEADLINE: Duration = Duration::from_secs(30);
/// The default lease duration.
const LEASE_MS: u64 = 10_000;
/// The maximum number of concurrent connection attempts during setup.
const CONNECTING_MAX: usize = 200;
const CONNECT_DEADLINE: Duration = Duration::from_secs(90);
/// The ratio of clients on the killed node to clients on the other nodes.
const BYSTANDER_RATIO: usize = 10;
/// How long the load runs before the kill, and the minimum time that it runs afterwards.
const LOAD_BEFORE_KILL: Duration = Duration::from_secs(5);
const LOAD_AFTER_KILL: Duration = Duration::from_secs(10);
/// All accepted deliveries must settle within this time after draining starts.
const SETTLE_DEADLINE: Duration = Duration::from_secs(60);
/// All replicas must reach the same applied index within this time after the load stops.
const AGREE_DEADLINE: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(50);
/// The page size for reading the outcome feed.
const PAGE: usize = 10_000;
const SHOWN_MAX: usize = 5;

pub async fn run(options: &Options) -> Failures {
    let mut nodes = Nodes::start(Storage::Disk).await;
    let count = options.clients + options.clients / BYSTANDER_RATIO;
    let users: Arc<Vec<String>> = Arc::new((0..count).map(|number| format!("user-{number}")).collect());
    let shared = Arc::new(shared(&nodes, options.seed));
    let apis = nodes.servers.iter().map(|server| server.api.clone()).collect();
    let publisher = Publisher { apis, users: Arc::clone(&users), shared: Arc::clone(&shared), round: 0 };
    publisher.publish_tour().await;
    let mut user_tasks = connect_all(&nodes, &users, &shared, options).await;
    let publishing = tokio::spawn(publisher.run());
    tokio::time::sleep(LOAD_BEFORE_KILL).await;

    shared.history.fault(&format!("n{NODES}"), Fault::Kill);
    let killed = now();
    shared.killed.set(killed).expect("one node is killed");
    nodes.servers[NODES - 1].kill();
    let all_connected = || shared.connected.load(Ordering::Relaxed) >= users.len();
    while killed.elapsed() < LOAD_AFTER_KILL || (killed.elapsed() < RECONNECT_DEADLINE && !all_connected()) {
        tokio::time::sleep(POLL).await;
    }
    shared.draining.store(true, Ordering::Relaxed);
    publishing.await.expect("the publisher does not fail");
    let open = settle(&shared).await;
    shared.stop.store(true, Ordering::Relaxed);
    let mut recoveries = Vec::new();
    while let Some(ended) = user_tasks.join_next().await {
        recoveries.push(ended.expect("no user fails"));
    }
    read_feed(&nodes, &shared).await;
    replicas_agree(&nodes, &shared).await;
    let entries = shared.history.entries();
    let started = now();
    let verdict = history::check_history(&entries);
    let check_time = started.elapsed();
    print_summary(&recoveries, &entries, &verdict, check_time);
    let mut failures = failures_of(&recoveries, open, options.clients);
    if verdict.count("offer") < options.clients || verdict.count("confirm") < options.clients {
        failures.push(format!("too few offers or confirms: {:?}", verdict.counts));
    }
    failures.extend(report_violations(&verdict, &entries));
    failures
}

fn shared(nodes: &Nodes, seed: u64) -> Shared {
    Shared {
        history: Recorder::begin(LEASE_MS, REQUEST_TIMEOUT_MS, seed),
        nodes: nodes.servers.iter().enumerate().map(|(number, server)| (format!("n{}", number + 1), server.address)).collect(),
        connected: AtomicUsize::new(0),
        killed: OnceLock::new(),
        draining: AtomicBool::new(false),
        stop: AtomicBool::new(false),
    }
}

/// Connects the users gradually, so that the setup does not overload the machine.
async fn connect_all(nodes: &Nodes, users: &[String], shared: &Arc<Shared>, options: &Options) -> JoinSet<Recovery> {
    let mut user_tasks = JoinSet::new();
    let started = now();
    for (number, name) in users.iter().enumerate() {
        let rng = StdRng::seed_from_u64(options.seed.wrapping_mul(1_000_003).wrapping_add(number as u64));
        let credentials = (name.clone(), nodes.servers[0].token(name));
        let node_index = if number < options.clients { NODES - 1 } else { number % (NODES - 1) };
        user_tasks.spawn(User::new(credentials, node_index, Arc::clone(shared), rng).run());
        while number >= shared.connected.load(Ordering::Relaxed) + CONNECTING_MAX {
            assert!(started.elapsed() < CONNECT_DEADLINE, "only {:?} of {} users are connected", shared.connected, users.len());
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }
    while shared.connected.load(Ordering::Relaxed) < users.len() {
        assert!(started.elapsed() < CONNECT_DEADLINE, "only {:?} of {} users are connected", shared.connected, users.len());
        tokio::time::sleep(POLL).await;
    }
    user_tasks
}

/// Waits until clients have seen every accepted delivery settle. Returns the number still open at the deadline.
async fn settle(shared: &Shared) -> usize {
    let (mut open, mut settled) = (BTreeSet::new(), BTreeSet::new());
    let (mut position, started) = (0, now());
    loop {
        position = shared.history.since(position, |entry| match &entry.what {
            Event::Published { status: 200 | 201, key: Some(key), .. } => drop(open.insert(key.clone())),
            Event::Confirm { key, state, .. } if is_settled(state) => drop(settled.insert(key.clone())),
            _ => {}
        });
        open.retain(|key: &Key| !settled.contains(key));
        if open.is_empty() || started.elapsed() > SETTLE_DEADLINE {
            return open.len();
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Reads the whole outcome feed from a surviving node into the history.
async fn read_feed(nodes: &Nodes, shared: &Shared) {
    let mut after = String::new();
    loop {
        let text = nodes.servers[0].get_text(&format!("/v1/outcomes?limit={PAGE}{after}")).await.expect("the node responds");
        let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).expect("a line is JSON")).collect();
        let Some(last) = lines.last() else { return };
        after = format!("&after={}", last["cursor"].as_str().unwrap_or_else(|| panic!("no cursor in {last}")));
        for line in lines.iter().filter(|line| line["id"].is_string()) {
            let text = |field: &str| line[field].as_str().unwrap_or_else(|| panic!("no {field} in {line}")).to_owned();
            let outcome = text("outcome");
            let state = is_settled(&outcome).then(|| outcome.clone());
            let reason = line["reason"].as_str().map(str::to_owned);
            let key = Key::new(&text("user"), &text("id"), &text("window"));
            shared.history.note(Event::Outcome { key, outcome, state, cursor: text("cursor"), at: line["at"].as_u64(), reason });
        }
    }
}

/// Records the replicas of the surviving nodes until each shard's applied indexes match. The history checker compares
/// their state hashes.
async fn replicas_agree(nodes: &Nodes, shared: &Shared) {
    let started = now();
    loop {
        let mut applied: BTreeMap<u64, BTreeSet<u64>> = BTreeMap::new();
        for server in &nodes.servers[..NODES - 1] {
            let response = server.get("/v1/cluster/replicas").await.expect("the node responds");
            for replica in response["replicas"].as_array().unwrap_or_else(|| panic!("no replicas in {response}")) {
                let number = |field: &str| replica[field].as_u64().unwrap_or_else(|| panic!("no {field} in {replica}"));
                let text = |value: &Value| value.as_str().unwrap_or_else(|| panic!("{value} is not a string in {replica}")).to_owned();
                let (shard, applied_index) = (number("shard"), number("applied_index"));
                applied.entry(shard).or_default().insert(applied_index);
                let (node, state_hash) = (text(&response["node"]), text(&replica["state_hash"]));
                let shard = u16::try_from(shard).expect("the shard ID fits in a u16");
                shared.history.note(Event::Replica { node, shard, applied_index, state_hash });
            }
        }
        if !applied.is_empty() && applied.values().all(|indexes| indexes.len() == 1) {
            return;
        }
        assert!(started.elapsed() < AGREE_DEADLINE, "the replicas have different applied indexes: {applied:?}");
        tokio::time::sleep(POLL).await;
    }
}

fn print_summary(recoveries: &[Recovery], entries: &[Entry], verdict: &Verdict, check_time: Duration) {
    let mut reconnected_after: Vec<Duration> = recoveries.iter().filter_map(|recovery| recovery.reconnected_after).collect();
    let mut served_after: Vec<Duration> = recoveries.iter().filter_map(|recovery| recovery.served_after).collect();
    let count = |kind| verdict.count(kind);
    println!(
        "storm, {NODES} nodes, disk, {} clients: {} lost their connection, reconnected after p50 {:.0} ms, p99 {:.0} ms, all after {:.0} ms (limit {:.0} ms); \
         served again after p50 {:.0} ms, all after {:.0} ms; {} published, {} failed attempts, {} offers, {} confirms, {} errors; longest publish {} ms, \
         longest ack on a surviving node {} ms; {} violations in {} entries (checked in {:.1} s)",
        recoveries.len(),
        recoveries.iter().filter(|recovery| recovery.was_lost).count(),
        quantile_ms(&mut reconnected_after, 0.5),
        quantile_ms(&mut reconnected_after, 0.99),
        quantile_ms(&mut reconnected_after, 1.0),
        RECONNECT_DEADLINE.as_secs_f64() * 1_000.0,
        quantile_ms(&mut served_after, 0.5),
        quantile_ms(&mut served_after, 1.0),
        count("published"),
        count("unanswered"),
        count("offer"),
        count("confirm"),
        count("error"),
        verdict.longest_publish_ms,
        verdict.longest_ack_ms,
        verdict.violations.len(),
        entries.len(),
        check_time.as_secs_f64(),
    );
}

fn failures_of(recoveries: &[Recovery], open: usize, clients: usize) -> Failures {
    let mut failures = Failures::new();
    let lost: Vec<&Recovery> = recoveries.iter().filter(|recovery| recovery.was_lost).collect();
    if lost.len() != clients {
        failures.push(format!("{} clients lost their connection, but the killed node had {clients}", lost.len()));
    }
    let late = lost
        .iter()
        .filter(|recovery| recovery.reconnected_after.is_none_or(|reconnected_after| reconnected_after > RECONNECT_DEADLINE))
        .count();
    if late > 0 {
        failures.push(format!("{late} clients had not reconnected after {RECONNECT_DEADLINE:?}"));
    }
    let never = recoveries.iter().filter(|recovery| recovery.served_after.is_none()).count();
    if never > 0 {
        failures.push(format!("{never} users were never served again"));
    }
    if open > 0 {
        failures.push(format!("{open} accepted deliveries did not settle"));
    }
    failures
}

fn report_violations(verdict: &Verdict, entries: &[Entry]) -> Failures {
    let Some(first) = verdict.violations.first() else { return Failures::new() };
    let path = std::env::temp_dir().join(format!("storm-{}.jsonl", std::process::id()));
    history::file::write(&path, entries).expect("the history can be written");
    eprintln!("the history was saved to {}", path.display());
    for entry in history::about(entries, first).iter().take(40) {
        eprintln!("  {entry:?}");
    }
    let mut rules = BTreeMap::new();
    verdict.violations.iter().for_each(|violation| *rules.entry(violation.rule).or_insert(0) += 1);
    let mut failures = vec![format!("{} violations, by rule: {rules:?}", verdict.violations.len())];
    failures.extend(verdict.violations.iter().take(SHOWN_MAX).map(ToString::to_string));
    failures
}
