//! Estimates the time that a commit takes without load.

use std::time::{Duration, Instant};

use crate::util::clock;

/// How long the fastest time is remembered.
const FASTEST_FOR: Duration = Duration::from_secs(10);

/// The fastest recent commit or attach of a shard, and when it ended.
#[derive(Debug, Default)]
pub(crate) struct Fastest(Option<(Duration, Instant)>);

impl Fastest {
    /// Records a duration, and returns the delay that the shard's disks and network explain. That allows for one entry
    /// before a command's own.
    pub fn record(&mut self, took: Duration) -> Duration {
        let now = clock::monotonic();
        let faster = self.0.filter(|(fastest, at)| *fastest < took && now < *at + FASTEST_FOR);
        let (fastest, _) = self.0.insert(faster.unwrap_or((took, now)));
        2 * *fastest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn explained_delay_follows_a_disk_that_stays_slow() {
        let (mut fastest, fast, slow) = (Fastest::default(), Duration::from_millis(1), Duration::from_millis(20));
        fastest.record(fast);
        assert_eq!(fastest.record(slow), 2 * fast);
        tokio::time::sleep(FASTEST_FOR).await;
        assert_eq!(fastest.record(slow), 2 * slow);
    }
}
