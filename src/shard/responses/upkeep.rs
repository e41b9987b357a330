//! The background task that flushes and compacts the response stores of all shards, one at a time.

use std::io;
use std::sync::Weak;
use std::time::Duration;

use tracing::error;

use crate::shard::group::groups::Groups;
use crate::shard::state::machine::blocking;

const PASS_INTERVAL: Duration = Duration::from_secs(1);

/// Runs until the groups are dropped or a store fails.
pub(crate) async fn tidy_all(groups: Weak<Groups>) {
    loop {
        tokio::time::sleep(PASS_INTERVAL).await;
        let Some(groups) = groups.upgrade() else { return };
        for group in groups.iter().filter(|group| group.responses.is_used()) {
            let store = group.responses.clone();
            if let Err(error) = blocking(move || store.tidy()).await
                && error.kind() != io::ErrorKind::Interrupted
            {
                error!(shard = group.shard().0, %error, "cannot write the response store; this node must stop; hint: check the free space in data_dir");
                return group.core.fail();
            }
        }
    }
}
