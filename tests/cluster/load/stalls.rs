//! Records the test machine's stalls as faults.
//!
//! A failover takes about ten disk syncs, so it fits in the request timeout only while syncs are fast. On a busy machine
//! they wait for the disk and the CPU. The load times syncs of its own, so that a slow node cannot excuse itself.

use std::io::Write;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use engage::tools::history::record::Fault;
use engage::tools::history::recorder::Recorder;

use crate::support::wait::pass;

const INTERVAL: Duration = Duration::from_millis(100);

/// A one-way cut takes three of the request timeout's five seconds to detect. The rest must suffice for ten syncs, each of
/// which may wait for an earlier one.
const SYNC_MAX: Duration = Duration::from_millis(100);

/// Watches the file system that has the nodes' data, until dropped.
pub(super) async fn watch_machine(history: Recorder) {
    let file = Arc::new(tempfile::tempfile().expect("a temporary file"));
    loop {
        let mut file = Arc::clone(&file);
        let sync = move || file.write_all(b".").and_then(|()| file.sync_data()).expect("the file can be synced");
        record_if_slow(&history, async { tokio::task::spawn_blocking(sync).await.expect("the sync does not panic") }).await;
    }
}

/// Runs `sync` after a pause, and records a slow disk for as long as it is overdue. A late wake-up counts too.
pub async fn record_if_slow(history: &Recorder, sync: impl Future<Output = ()>) {
    let mut synced = pin!(async {
        pass(INTERVAL).await;
        sync.await;
    });
    tokio::select! {
        biased;
        () = pass(INTERVAL + SYNC_MAX) => {}
        () = &mut synced => return,
    }
    history.fault("all", Fault::SlowDisk);
    synced.await;
    history.fault("all", Fault::Heal);
}
