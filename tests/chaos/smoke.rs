//! The short scenarios: mixed faults, killing all nodes, and wrong clocks. `tests/chaos/run` runs the long ones.

use std::time::Duration;

use crate::fault_kind::FaultKind;
use crate::load::Size;
use crate::scenario::run_scenario;

/// Network and process faults.
const MIXED: [FaultKind; 6] = [FaultKind::Kill, FaultKind::Pause, FaultKind::Cut, FaultKind::CutIn, FaultKind::PartialCut, FaultKind::Loss];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn mixed_faults_keep_all_guarantees() {
    run_scenario("smoke-mixed", &MIXED, Size::ERRATIC, Duration::from_secs(12)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn killing_all_nodes_loses_no_accepted_publish() {
    run_scenario("smoke-all-killed", &[FaultKind::KillAll], Size::ERRATIC, Duration::from_secs(5)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn clocks_an_hour_apart_keep_all_guarantees() {
    run_scenario("smoke-clocks", &[FaultKind::ClockJump], Size::ERRATIC, Duration::from_secs(6)).await;
}
