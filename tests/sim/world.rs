//! The main loop of a run. On each tick it injects due faults, delivers due messages, and runs every host in turn.
//!
//! A run starts with the safety phase, in which faults are injected. Then all faults are healed, and every accepted
//! delivery must settle. Finally the replicas are compared and the history is checked.

mod retention;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Mutex;
use std::time::Duration;

use engage::ledger::model::ids::ShardId;
use engage::ledger::model::limits;
use engage::ledger::model::version::Version;
use engage::tools::history::record::{Clocks, Entry, Event, Overflow, Run};
use engage::tools::history::recorder::Recorder;
use engage::tools::history::{check_history, file};
use engage::util::rng;
use serde::{Deserialize, Serialize};

use crate::checks::final_checks::{self, Checks, Findings};
use crate::checks::holders::HolderCheck;
use crate::checks::planted::{self, PlantedViolation};
use crate::checks::stalls::StallCheck;
use crate::clients::users;
use crate::cluster::fault_injector::FaultInjector;
use crate::cluster::host::Host;
use crate::cluster::machines::Machines;
use crate::context::{Context, Phase};
use crate::coverage;
use crate::determinism::trace;
use crate::network::client_net::ClientNet;
use crate::network::message::CLIENT_HOST;
use crate::network::net::{LINK_MAINTENANCE_US, Net};
use crate::plan::Plan;
use crate::runner::child;
use crate::workloads::accounts;
use crate::workloads::backups;
use crate::workloads::campaigns;
use crate::workloads::cap;
use crate::workloads::experiment;
use crate::workloads::jobs;
use crate::workloads::lists;
use crate::workloads::publisher;
use crate::workloads::response_copy;
use crate::workloads::sign_ins;
use crate::workloads::triggers;
use crate::workloads::visitors;
use crate::workloads::webhook;
use crate::workloads::{imports, requests};
use crate::workloads::{survey, two_devices};

/// The virtual time that each host runs per turn.
const TICK: Duration = Duration::from_millis(2);
const TICK_US: u64 = 2_000;
/// Virtual time between two progress reports to the parent process.
const PROGRESS_US: u64 = 100_000;
/// Virtual time between two comparisons of the holders with the screens.
const HOLDER_CHECK_US: u64 = 250_000;
/// A run fails if it has not finished this long after the safety phase.
const FINISH_TIMEOUT_US: u64 = 400_000_000;
/// The longest wait for replicas to catch up before they are compared.
const CATCH_UP_TIMEOUT_US: u64 = 20_000_000;

static PANICS: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Settings that are not part of the plan.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Write the history to this file as JSONL.
    pub history: Option<PathBuf>,
    /// Insert a violation into the history before it is checked.
    pub planted: Option<PlantedViolation>,
}

/// The result of a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Report {
    pub violations: Vec<String>,
    pub counts: BTreeMap<String, u64>,
    pub trace_hash: u64,
    pub virtual_ms: u64,
    pub events: u64,
}

/// Runs a plan.
pub fn run(plan: Plan, options: Options) -> Report {
    std::panic::set_hook(Box::new(|panic| {
        let at = panic.location().map(ToString::to_string).unwrap_or_default();
        let payload = panic.payload();
        let what = payload.downcast_ref::<String>().map(String::as_str).or_else(|| payload.downcast_ref::<&str>().copied());
        let text = format!("panic at {at}: {}", what.unwrap_or("no message"));
        eprintln!("{text}\n{}", std::backtrace::Backtrace::capture());
        PANICS.lock().expect("lock poisoned").push(text);
    }));
    rng::simulate(plan.seed);
    let mut world = World::new(plan.clone());
    let mut findings = world.run_until_finished(&plan);
    world.compare_replicas();
    let mut entries = world.history.entries();
    if let Some(findings) = findings.as_mut().filter(|_| plan.has_retention) {
        findings.violations.extend(world.check_retention().err().map(|violation| format!("retention: {violation}")));
        world.compare_replicas();
        // Of this phase, the checker gets only the replicas' states.
        let end_us = entries.last().map_or(0, |last| last.t);
        let states = world.history.take().into_iter().skip(entries.len()).filter(|entry| matches!(entry.what, Event::Replica { .. }));
        entries.extend(states.map(|state| Entry::at(end_us, state.what)));
    }
    world.report(findings, entries, &options)
}

/// State shared between the main loop and the workloads.
#[derive(Default)]
struct Signals {
    /// Set by the main loop when the safety phase has ended.
    is_healed: Cell<bool>,
    findings: RefCell<Option<Findings>>,
}

struct World {
    safety_us: u64,
    now_us: u64,
    net: Net,
    history: Recorder,
    context: Context,
    client_host: Host,
    signals: Rc<Signals>,
    machines: Machines,
    injector: FaultInjector,
}

impl World {
    fn new(plan: Plan) -> World {
        let net = Net::new(&plan.cluster, plan.seed ^ 0x6e65_7477);
        let client_net = ClientNet::new(net.clone());
        let cluster = &plan.cluster;
        let run = Run {
            lease_ms: cluster.lease_ms,
            request_timeout_ms: cluster.request_timeout_ms,
            seed: plan.seed,
            wall_ms: u64::try_from(crate::cluster::machines::WALL_MS).expect("the start time is after 1970"),
            // Each node's wall clock is skewed from the start.
            clocks: Clocks::Apart,
            buffer_max: Some(u64::from(cluster.buffer_deliveries)),
            overflow: match cluster.overflow {
                limits::Overflow::Reject => Overflow::Reject,
                limits::Overflow::DropOldest => Overflow::DropOldest,
            },
            carry_ms: Some(cluster.carry_ms),
            ..Run::default()
        };
        let history = Recorder::begin_at(run, crate::determinism::time::now_us);
        let context = Context::new(client_net.clone(), history.clone(), &plan);
        let machines = Machines::new(&plan, net.clone(), client_net.clone(), history.clone());
        let root = machines.root().to_owned();
        context.record(Event::Rules { version: Version::NEWEST.0 });
        let signals = Rc::new(Signals::default());
        let client_host = {
            let (client_net, context, signals, plan) = (client_net.clone(), context.clone(), Rc::clone(&signals), plan.clone());
            Host::start(CLIENT_HOST, ("outside", crate::cluster::machines::WALL_MS), |mut messages| async move {
                let receiver = client_net.clone();
                tokio::task::spawn_local(async move {
                    while let Some(message) = messages.recv().await {
                        receiver.handle(message);
                    }
                });
                run_workloads(context, signals, plan, root).await;
            })
        };
        let injector = FaultInjector::new(&plan, net.clone(), client_net.clone());
        World { safety_us: plan.safety_ms * 1_000, now_us: 0, net, history, context, client_host, signals, machines, injector }
    }

    /// Runs the main loop until the final checks are done. Returns `None` after a timeout or a panic.
    fn run_until_finished(&mut self, plan: &Plan) -> Option<Findings> {
        let mut healed_at_us = None;
        let mut holders = HolderCheck::default();
        let mut stalls = StallCheck::new(plan);
        loop {
            stalls.run(&self.context, &self.machines, self.now_us);
            if self.now_us >= self.safety_us && healed_at_us.is_none() {
                self.injector.heal_all(&mut self.machines, self.now_us, &self.client_host);
                healed_at_us = Some(self.now_us);
                self.signals.is_healed.set(true);
            }
            self.injector.run_due(&mut self.machines, self.now_us, &self.client_host);
            self.tick();
            if self.context.phase() == Phase::Settling && self.now_us.is_multiple_of(HOLDER_CHECK_US) {
                holders.run(&self.context, &self.machines, self.now_us);
            }
            if self.context.phase() == Phase::Finished && self.now_us.is_multiple_of(PROGRESS_US) {
                self.context.unfreed().set(Some(self.machines.unfreed()));
            }
            let findings = self.signals.findings.borrow_mut().take();
            if findings.is_some() {
                return findings;
            }
            if healed_at_us.is_some_and(|healed_at_us| self.now_us > healed_at_us + FINISH_TIMEOUT_US)
                || !PANICS.lock().expect("lock poisoned").is_empty()
            {
                return None;
            }
        }
    }

    fn tick(&mut self) {
        while let Some((to, message)) = { self.net.state().queue.next_due(self.now_us) } {
            match to {
                CLIENT_HOST => self.client_host.deliver(message),
                to => self.machines.deliver(to, message),
            }
        }
        self.client_host.run(self.now_us, TICK);
        self.machines.run(self.now_us, TICK);
        self.now_us += TICK_US;
        crate::determinism::time::set_now(self.now_us);
        if self.now_us.is_multiple_of(LINK_MAINTENANCE_US) {
            self.net.maintain_links();
        }
        if self.now_us.is_multiple_of(PROGRESS_US) {
            child::report_progress();
        }
    }

    /// Waits until the replicas of each shard have applied the same index, and records their state hashes.
    fn compare_replicas(&mut self) {
        let until_us = self.now_us + CATCH_UP_TIMEOUT_US;
        loop {
            let states = self.machines.replicas();
            let mut indexes: BTreeMap<ShardId, Vec<u64>> = BTreeMap::new();
            states.iter().for_each(|(_, state)| indexes.entry(state.shard).or_default().push(state.applied_index));
            let is_caught_up = indexes.values().all(|shard_indexes| shard_indexes.iter().all(|index| *index == shard_indexes[0]));
            if (is_caught_up && !states.is_empty()) || self.now_us > until_us || !PANICS.lock().expect("lock poisoned").is_empty() {
                coverage::add("replicas_compared", states.len() as u64);
                if !is_caught_up {
                    coverage::count("replicas_not_level");
                }
                for (node, state) in states {
                    let state_hash = format!("{:016x}", state.state_hash);
                    self.history.note_at(
                        self.now_us,
                        Event::Replica { node, shard: state.shard.0, applied_index: state.applied_index, state_hash },
                    );
                }
                return;
            }
            for _ in 0..50 {
                self.injector.run_due(&mut self.machines, self.now_us, &self.client_host);
                self.tick();
            }
        }
    }

    fn report(self, findings: Option<Findings>, mut entries: Vec<Entry>, options: &Options) -> Report {
        if let Some(planted) = options.planted {
            planted::plant(planted, &mut entries);
        }
        if let Some(path) = &options.history {
            file::write(path, &entries).unwrap_or_else(|error| panic!("{} could not be written: {error}", path.display()));
        }
        let mut violations: Vec<String> = check_history(&entries).violations.iter().map(ToString::to_string).collect();
        match findings {
            Some(findings) => {
                violations.extend(findings.unsettled.into_iter().map(|what| format!("not settled: {what}")));
                violations.extend(findings.violations);
            }
            None => violations.push("the run did not finish".to_owned()),
        }
        violations.extend(self.machines.violations());
        violations.extend(PANICS.lock().expect("lock poisoned").drain(..));
        let mut counts = coverage::take();
        coverage::history::count(&entries, &mut counts);
        let (trace_hash, events) = trace::finish();
        Report { violations, counts, trace_hash, virtual_ms: self.now_us / 1_000, events }
    }
}

/// Starts the users and the API workloads, and runs the final checks after the safety phase.
async fn run_workloads(context: Context, signals: Rc<Signals>, plan: Plan, root: PathBuf) {
    let Plan { seed, responses, trigger, .. } = plan.clone();
    let _devices = users::start(&context, seed ^ 0x7065_6f70, plan.has_accounts);
    // Only half of the seeds have a webhook, because its deliveries and commits double the run time.
    let has_webhook = seed.is_multiple_of(2);
    if has_webhook {
        tokio::task::spawn_local(webhook::run(context.clone(), seed ^ 0x686f_6f6b));
    }
    let follower = plan.has_response_copy.then(|| response_copy::start(&context, seed));
    let mut workloads = publisher::start(&context, seed ^ 0x7075_626c);
    let start_campaigns = if plan.has_experiment { experiment::start } else { campaigns::start };
    workloads.push(start_campaigns(&context, seed ^ 0x6361_6d70));
    workloads.push(sign_ins::start(&context, seed ^ 0x7669_7369));
    if responses.has_survey {
        workloads.push(survey::start(&context, seed ^ 0x7375_7276));
        workloads.push(two_devices::start(&context, seed ^ 0x7477_6f64));
    } else if seed % 2 == 1 {
        workloads.push(backups::start(&context, &plan, &root));
    }
    workloads.extend(trigger.map(|trigger| triggers::start(&context, trigger, seed ^ 0x7472_6967)));
    workloads.extend(plan.has_cap.then(|| cap::start(&context, seed ^ 0x6361_7073)));
    workloads.extend(plan.has_requests.then(|| requests::start(&context, &plan)));
    workloads.extend(plan.has_visitors.then(|| visitors::start(&context, seed)));
    workloads.extend(plan.has_accounts.then(|| accounts::start(&context, seed)));
    workloads.extend((seed % 5 == 2).then(|| imports::start(&context, seed)));
    workloads.extend((seed % 5 == 4).then(|| jobs::start(&context, &plan)));
    workloads.extend(plan.has_lists.then(|| lists::start(&context, seed)));
    while !signals.is_healed.get() {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let checks = Checks { feed: responses.feed_bytes.is_none(), webhook: has_webhook, deleted_campaigns: responses.store_bytes.is_none() };
    let mut findings = final_checks::run(&context, workloads, seed ^ 0x636c_6f73, checks).await;
    if let Some(follower) = follower {
        follower.await.expect("a workload panicked").finish().await;
        findings.violations = context.violations();
    }
    *signals.findings.borrow_mut() = Some(findings);
}
