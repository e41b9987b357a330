//! The long scenarios. Each runs for `ENGAGE_CHAOS_SECONDS`, which `tests/chaos/run` sets. Without that variable, each
//! reports that it was skipped.

use std::time::Duration;

use crate::fault_kind::FaultKind;
use crate::links;
use crate::membership;
use crate::output::print_uncaptured;
use crate::scenario::{HEAVY_LOAD, run_scenario};

/// The variable with each scenario's duration in seconds.
const SECONDS: &str = "ENGAGE_CHAOS_SECONDS";

/// Returns the scenario's duration, or reports a skip if the long scenarios were not requested.
fn requested_duration(name: &str) -> Option<Duration> {
    if std::env::var_os(SECONDS).is_none() {
        print_uncaptured(&format!("SKIPPED {name}: {SECONDS} is not set (run bash tests/chaos/run)"));
        return None;
    }
    Some(Duration::from_secs(crate::support::number_from_env(SECONDS, 60)))
}

async fn run_if_requested(name: &'static str, kinds: &[FaultKind]) {
    if let Some(span) = requested_duration(name) {
        run_scenario(name, kinds, HEAVY_LOAD, span).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kills_and_pauses() {
    run_if_requested("kills-and-pauses", &[FaultKind::Kill, FaultKind::Pause, FaultKind::Stutter]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cuts() {
    let kinds = [FaultKind::Cut, FaultKind::CutIn, FaultKind::CutOut, FaultKind::PartialCut, FaultKind::CutClients];
    run_if_requested("cuts", &kinds).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn loss_and_delay() {
    run_if_requested("loss-and-delay", &[FaultKind::Loss, FaultKind::Throttle]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_killed_at_once() {
    run_if_requested("all-killed-at-once", &[FaultKind::KillAll]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_disks() {
    run_if_requested("lost-disks", &[FaultKind::Wipe, FaultKind::Kill]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wrong_clocks() {
    run_if_requested("wrong-clocks", &[FaultKind::ClockJump, FaultKind::Kill, FaultKind::Cut]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bad_disks() {
    run_if_requested("bad-disks", &[FaultKind::SlowDisk, FaultKind::BrokenDisk]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_and_broken_links() {
    if let Some(span) = requested_duration("slow-and-broken-links") {
        links::slow_and_broken("slow-and-broken-links", span).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn membership_changes_during_faults() {
    if let Some(span) = requested_duration("changes-amid-faults") {
        membership::run_during_faults("changes-amid-faults", span).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn everything() {
    use FaultKind::{ClockJump, Cut, CutClients, CutIn, CutOut, Kill, KillAll, Loss, PartialCut, Pause, SlowDisk, Stutter, Throttle, Wipe};
    let kinds = [Kill, KillAll, Pause, Stutter, Cut, CutIn, CutOut, PartialCut, CutClients, Loss, Throttle, Wipe, ClockJump, SlowDisk];
    run_if_requested("everything", &kinds).await;
}
