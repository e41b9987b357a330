//! Background supervision and signal handling. A periodic task detects failed Raft groups, passes the required rule
//! version to the links, and runs metrics upkeep.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;
use tokio::time::MissedTickBehavior;

use super::clustered::Clustered;
use crate::cluster::links::Links;
use crate::interfaces::network::Network as _;
use crate::runtime::Runtime;
use crate::shard::Shards;
use crate::telemetry;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
const UPKEEP_EVERY_POLLS: u32 = 10;

/// Starts the periodic task. The receiver becomes true at the first check after a group fails or `has_rejected_settings` is set.
/// The log has the cause.
pub(super) fn spawn(runtime: &Runtime, shards: &Arc<Shards>, links: &Arc<Links>, clustered: &Clustered) -> watch::Receiver<bool> {
    let (failed, receiver) = watch::channel(false);
    let has_rejected_settings = Arc::clone(&clustered.has_rejected_settings);
    runtime.background.spawn(supervise(Arc::downgrade(shards), Arc::clone(links), has_rejected_settings, failed));
    receiver
}

async fn supervise(shards: Weak<Shards>, links: Arc<Links>, has_rejected_settings: Arc<AtomicBool>, failed: watch::Sender<bool>) {
    let mut ticks = tokio::time::interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    for tick in 0_u32.. {
        ticks.tick().await;
        if tick % UPKEEP_EVERY_POLLS == 0 {
            telemetry::upkeep();
        }
        let Some(shards) = shards.upgrade() else { return };
        // Report a failure first, so that a failed component cannot block the report.
        if !shards.is_sound() || has_rejected_settings.load(Ordering::Relaxed) {
            failed.send_if_modified(|failed| !std::mem::replace(failed, true));
        }
        links.require(shards.version());
    }
}

/// Listens for SIGTERM and SIGINT. Create it once, inside a Tokio runtime, before starting anything else. From then on,
/// no signal is lost and none terminates the process directly. As PID 1 in a container, the process would ignore these
/// signals without a handler.
#[derive(Debug)]
pub(crate) struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    /// Registers the signal handlers.
    ///
    /// # Errors
    /// Fails if the operating system rejects the registration.
    pub fn listen() -> io::Result<Signals> {
        Ok(Signals { terminate: signal(SignalKind::terminate())?, interrupt: signal(SignalKind::interrupt())? })
    }

    /// Waits for the next signal and returns its name. Returns immediately if one is pending.
    pub async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }
}
