//! The long scenarios, which `tests/chaos/run` runs one at a time.

use std::time::Duration;

use crate::fault_kind::FaultKind;
use crate::links;
use crate::membership;
use crate::scenario::{HEAVY_LOAD, run_scenario};

fn duration() -> Duration {
    Duration::from_secs(crate::support::number_from_env("ENGAGE_CHAOS_SECONDS", 60))
}

async fn run(name: &'static str, kinds: &[FaultKind]) {
    run_scenario(name, kinds, HEAVY_LOAD, duration()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn kills_and_pauses() {
    run("kills-and-pauses", &[FaultKind::Kill, FaultKind::Pause, FaultKind::Stutter]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cuts() {
    let kinds = [FaultKind::Cut, FaultKind::CutIn, FaultKind::CutOut, FaultKind::PartialCut, FaultKind::CutClients];
    run("cuts", &kinds).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn loss_and_delay() {
    run("loss-and-delay", &[FaultKind::Loss, FaultKind::Throttle]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn all_killed_at_once() {
    run("all-killed-at-once", &[FaultKind::KillAll]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn lost_disks() {
    run("lost-disks", &[FaultKind::Wipe, FaultKind::Kill]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn wrong_clocks() {
    run("wrong-clocks", &[FaultKind::ClockJump, FaultKind::Kill, FaultKind::Cut]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn bad_disks() {
    run("bad-disks", &[FaultKind::SlowDisk, FaultKind::BrokenDisk]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn slow_and_broken_links() {
    links::slow_and_broken("slow-and-broken-links", duration()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn membership_changes_during_faults() {
    membership::run_during_faults("changes-amid-faults", duration()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn everything() {
    use FaultKind::{ClockJump, Cut, CutClients, CutIn, CutOut, Kill, KillAll, Loss, PartialCut, Pause, SlowDisk, Stutter, Throttle, Wipe};
    let kinds = [Kill, KillAll, Pause, Stutter, Cut, CutIn, CutOut, PartialCut, CutClients, Loss, Throttle, Wipe, ClockJump, SlowDisk];
    run("everything", &kinds).await;
}
