//! Limits the rate of this node's chat messages per URL, because several webhooks and their tests can share a channel.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use xxhash_rust::xxh3::xxh3_64;

use crate::util::clock;

/// Slack accepts one message per second. The margin allows for varying latency.
pub(super) const CHAT_INTERVAL: Duration = Duration::from_millis(1_100);
/// The interval that [`Pace::Slowing`] approaches. A Microsoft 365 licence includes 6,000 workflow actions per day, and
/// each message runs several.
const SUSTAINED_INTERVAL: Duration = Duration::from_secs(120);
/// Number of recent messages at which the interval reaches [`SUSTAINED_INTERVAL`]. It keeps a burst below the 25 cards
/// that a Teams workflow may post in 5 minutes.
const RAMP_MESSAGES: u32 = 80;

/// How the messages to a URL are spaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Pace {
    /// By [`CHAT_INTERVAL`].
    Steady,
    /// In proportion to the number of recent messages. Teams accepts a message before it applies its quotas, so its
    /// responses do not show when to slow down.
    Slowing,
}

/// The schedule of each recently used URL, by hash.
#[derive(Default)]
pub(super) struct Pacer(Mutex<BTreeMap<(u64, Pace), Schedule>>);

struct Schedule {
    /// The earliest time of the next message.
    free_at: Instant,
    /// When no message counts as recent any more. One message stops counting every [`SUSTAINED_INTERVAL`].
    drained_at: Instant,
}

impl Schedule {
    /// Reserves the next free time and returns it.
    fn reserve(&mut self, now: Instant, pace: Pace) -> Instant {
        let at = self.free_at.max(now);
        self.drained_at = self.drained_at.max(at) + if pace == Pace::Slowing { SUSTAINED_INTERVAL } else { CHAT_INTERVAL };
        self.free_at = at + CHAT_INTERVAL.max((self.drained_at - at) / RAMP_MESSAGES);
        at
    }
}

impl Pacer {
    /// Waits until a message may be sent to `url`. Returns `false` immediately if that would take longer than `limit`.
    pub(super) async fn wait(&self, url: &[u8], pace: Pace, limit: Duration) -> bool {
        let delay = {
            let now = clock::monotonic();
            let mut by_url = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            by_url.retain(|_, schedule| schedule.drained_at > now);
            let schedule = by_url.entry((xxh3_64(url), pace)).or_insert(Schedule { free_at: now, drained_at: now });
            if schedule.free_at.saturating_duration_since(now) > limit {
                return false;
            }
            schedule.reserve(now, pace) - now
        };
        tokio::time::sleep(delay).await;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slowing_pace_keeps_the_teams_quotas_and_recovers() {
        let start = clock::monotonic();
        let mut schedule = Schedule { free_at: start, drained_at: start };
        let times: Vec<Instant> = (0..2_000).map(|_| schedule.reserve(start, Pace::Slowing)).collect();
        for (count, seconds) in [(25, 300), (800, 86_400)] {
            assert!(times.windows(count + 1).all(|run| run[count] - run[0] > Duration::from_secs(seconds)), "{count} in {seconds} s");
        }
        assert!(times.windows(2).all(|pair| pair[1] - pair[0] <= SUSTAINED_INTERVAL));
        let later = times[1_999] + Duration::from_secs(3 * 3_600);
        let delays = [(); 2].map(|()| schedule.reserve(later, Pace::Slowing) - later);
        assert_eq!(delays, [0, 1_500].map(Duration::from_millis));
    }
}
