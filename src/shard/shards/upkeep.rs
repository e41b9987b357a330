//! Background tasks that move data from memory to files, one shard at a time.

use std::io;
use std::sync::Weak;
use std::time::Duration;

use tracing::{error, warn};

use crate::ledger::model::time::LedgerTime;
use crate::shard::files::blocking;
use crate::shard::group::groups::Groups;
use crate::util::clock;

const TIDY_INTERVAL: Duration = Duration::from_secs(1);
const SPILL_INTERVAL: Duration = Duration::from_secs(2);

/// Flushes and compacts the response stores, until the groups are dropped or a store fails.
pub(crate) async fn tidy_all(groups: Weak<Groups>) {
    loop {
        tokio::time::sleep(TIDY_INTERVAL).await;
        let Some(groups) = groups.upgrade() else { return };
        for group in groups.iter().filter(|group| group.responses.is_used()) {
            let store = group.responses.clone();
            if let Err(error) = blocking(move || store.tidy(LedgerTime(clock::cluster_ms()))).await
                && error.kind() != io::ErrorKind::Interrupted
            {
                error!(shard = group.shard().0, %error, "cannot write the response store; this node must stop; hint: check the free space in data_dir");
                return group.core.fail();
            }
        }
    }
}

/// Periodically spills the outcomes of all shards until the groups are dropped.
pub(crate) async fn spill_all(groups: Weak<Groups>) {
    loop {
        tokio::time::sleep(SPILL_INTERVAL).await;
        let Some(groups) = groups.upgrade() else { return };
        for group in groups.iter() {
            let ledger = group.ledger.clone();
            if let Err(error) = crate::util::blocking::run(move || ledger.spill()).await {
                warn!(shard = group.shard().0, %error, "spilling outcomes was interrupted");
            }
        }
    }
}
