//! Nodes join, drain and are removed during faults on other nodes. Each change starts during a fault, which may
//! interrupt it, and is repeated after the fault is healed.

use std::time::Duration;

use engage::tools::history::record::Fault;
use engage::util::clock;

use crate::UNAVAILABLE;
use crate::fault_kind::FaultKind;
use crate::injector::Injector;
use crate::load::Load;
use crate::report::Report;
use crate::scenario::{HEAVY_LOAD, HOST_COUNT, Needs, Testbed};
use crate::support::cluster::{CHANGE_DEADLINE, Cluster, Plan};
use crate::support::network::NodeIndex;
use crate::support::wait;

/// The faults that hit another node during a change.
const FAULTS: [FaultKind; 6] = [FaultKind::Kill, FaultKind::Pause, FaultKind::Cut, FaultKind::CutIn, FaultKind::CutOut, FaultKind::Loss];

/// In each iteration, a fourth node joins and the oldest node is removed, starting with the bootstrap node.
pub async fn run_during_faults(name: &'static str, span: Duration) {
    let testbed = Testbed::build(Needs::of(&FAULTS)).expect(UNAVAILABLE);
    let mut cluster = Cluster::start(Plan::of(3).with_default_election_timeouts().on_hosts(testbed.hosts())).await;
    let load = Load::start(name, &cluster, HEAVY_LOAD);
    load.until_warmed_up().await;
    let mut injector = Injector::new(&mut cluster, &load, &testbed);
    let until = clock::monotonic() + span;
    let mut iterations = 0;
    // Hosts limit the number of iterations, because a removed node's host is not reused.
    while iterations == 0 || (clock::monotonic() < until && iterations + 3 < HOST_COUNT) {
        join_during_fault(&mut injector, &load).await;
        let leaving = injector.cluster.expected_members()[0];
        remove_during_faults(&mut injector, &load, leaving).await;
        iterations += 1;
    }
    let injected = std::mem::take(&mut injector.injected);
    let report = Report::of(name, &injected).and("join", iterations).and("drain and removal", iterations);
    report.finish(load, (&cluster, &testbed)).await;
}

async fn join_during_fault(injector: &mut Injector<'_>, load: &Load) {
    injector.inject_one_of(&FAULTS, None).await;
    let joiner = injector.cluster.add();
    load.fault(&injector.cluster.name(joiner), Fault::Join);
    injector.cluster.join(joiner);
    injector.hold().await;
    injector.heal().await;
    injector.cluster.until_healthy().await;
    injector.record_recovery();
    load.fault(&injector.cluster.name(joiner), Fault::Start);
}

async fn remove_during_faults(injector: &mut Injector<'_>, load: &Load, leaving: NodeIndex) {
    let name = injector.cluster.name(leaving);
    load.fault(&name, Fault::Drain);
    injector.cluster.hide_from_clients(leaving);
    injector.inject_one_of(&FAULTS, Some(leaving)).await;
    injector.cluster.interrupt_cli(leaving, &["drain", &name], Duration::from_millis(300)).await;
    injector.hold().await;
    injector.heal().await;
    retry_cli(injector.cluster, leaving, "drain").await;
    injector.cluster.until_drained(leaving).await;
    injector.record_recovery();

    injector.cluster.expect_removal(leaving);
    load.fault(&name, Fault::Remove);
    injector.inject_one_of(&FAULTS, Some(leaving)).await;
    injector.cluster.interrupt_cli(leaving, &["remove", &name], Duration::from_millis(300)).await;
    injector.hold().await;
    injector.heal().await;
    retry_cli(injector.cluster, leaving, "remove").await;
    injector.cluster.until_removed(&name).await;
    injector.cluster.stop_if_running(leaving).await;
    injector.cluster.until_healthy().await;
    injector.record_recovery();
}

/// Retries a command until it succeeds, because other nodes may still be recovering.
async fn retry_cli(cluster: &Cluster, target: NodeIndex, verb: &str) {
    let name = cluster.name(target);
    let mut last = String::new();
    let start = clock::monotonic();
    while clock::monotonic() - start < CHANGE_DEADLINE {
        let output = cluster.run_cli(target, &[verb, &name]).await;
        let is_gone = verb == "remove" && cluster.view().await.node(&name).is_none();
        if output.code == 0 || is_gone {
            return;
        }
        last = format!("{}{}", output.stdout, output.stderr);
        wait::pass(Duration::from_millis(200)).await;
    }
    panic!("{verb} {name} kept failing for {CHANGE_DEADLINE:?}; last output: {last}");
}
