//! The background task that flushes and compacts the response stores of all shards, one at a time.

use std::io;
use std::sync::Weak;
use std::time::Duration;

use tracing::warn;

use crate::shard::group::groups::Groups;
use crate::shard::state::machine::blocking;
use crate::shard::throttle::LogThrottle;

const ROUND: Duration = Duration::from_secs(1);

/// Runs until the groups are dropped.
pub(crate) async fn tidy_all(groups: Weak<Groups>) {
    let failures = LogThrottle::default();
    loop {
        tokio::time::sleep(ROUND).await;
        let Some(groups) = groups.upgrade() else { return };
        for group in groups.iter().filter(|group| group.responses.is_used()) {
            let store = group.responses.clone();
            // The next round retries. A flush that a snapshot needs stops the node if it fails.
            if let Err(error) = blocking(move || store.tidy()).await
                && error.kind() != io::ErrorKind::Interrupted
                && failures.is_due()
            {
                warn!(shard = group.shard().0, %error, "cannot write the response store; hint: check the free space in data_dir");
            }
        }
    }
}
