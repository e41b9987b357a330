//! Estimates how much a peer's message was delayed in transit.
//!
//! The two monotonic clocks have unrelated origins, so a message is compared with the fastest recent heartbeat. Wall
//! clocks are unsuitable because they can be seconds apart.

/// Minimum time for which the fastest heartbeat is kept. At NTP's maximum slew rate, two clocks drift 60 ms apart in
/// two such spans.
const SPAN_MS: u64 = 30_000;

/// The fastest heartbeats on one link during the last one or two spans.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TransitEstimate {
    link: u64,
    since_ms: u64,
    /// The smallest difference between receive and send time in this span and in the previous one.
    fastest: [i64; 2],
}

fn clock_gap_ms(sent_at_ms: u64, now_ms: u64) -> i64 {
    now_ms.cast_signed().saturating_sub(sent_at_ms.cast_signed())
}

impl TransitEstimate {
    /// Starts from the first heartbeat of a link or run.
    pub fn new(link: u64, sent_at_ms: u64, now_ms: u64) -> TransitEstimate {
        TransitEstimate { link, since_ms: now_ms, fastest: [clock_gap_ms(sent_at_ms, now_ms); 2] }
    }

    /// Adds a heartbeat. A new link resets the estimate, because a suspended machine's clock may have stopped.
    pub fn observe(self, link: u64, sent_at_ms: u64, now_ms: u64) -> TransitEstimate {
        if link != self.link {
            return TransitEstimate::new(link, sent_at_ms, now_ms);
        }
        let (clock_gap_ms, [fastest, before]) = (clock_gap_ms(sent_at_ms, now_ms), self.fastest);
        if now_ms.saturating_sub(self.since_ms) >= SPAN_MS {
            return TransitEstimate { since_ms: now_ms, fastest: [clock_gap_ms, fastest], ..self };
        }
        TransitEstimate { fastest: [clock_gap_ms.min(fastest), before], ..self }
    }

    /// Returns how much slower a message was than the fastest heartbeat.
    pub fn delay_ms(&self, sent_at_ms: u64, now_ms: u64) -> u64 {
        let [fastest, before] = self.fastest;
        u64::try_from(clock_gap_ms(sent_at_ms, now_ms).saturating_sub(fastest.min(before))).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delay_is_relative_to_the_fastest_heartbeat() {
        let transit = TransitEstimate::new(1, 5_000_000, 1_000).observe(1, 5_001_000, 1_990);
        assert_eq!(transit.delay_ms(5_002_000, 2_990), 0);
        assert_eq!(transit.delay_ms(5_002_000, 6_000), 3_010);
        assert_eq!(transit.delay_ms(5_009_000, 2_990), 0, "faster than any heartbeat");
    }

    #[test]
    fn clock_drift_is_not_counted_as_delay() {
        let ran = |ms: u64| ms + ms / 2_000;
        let transit =
            (1..86_400).fold(TransitEstimate::new(1, 0, 0), |transit, second| transit.observe(1, 1_000 * second, ran(1_000 * second)));
        assert!(transit.delay_ms(86_400_000, ran(86_400_000)) <= 60);
    }

    #[test]
    fn new_link_resets_the_estimate() {
        let transit = TransitEstimate::new(1, 0, 0).observe(2, 1_000, 61_000);
        assert_eq!(transit.delay_ms(1_010, 61_010), 0);
    }
}
