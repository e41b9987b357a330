//! How long messages of another node are under way, by the monotonic clocks of both. Those count from moments of their own, so that what a pulse seems to take says nothing by itself:
//! the quickest of late is what others are compared with. Wall clocks would not do; they may be seconds apart.

/// For how long the quickest counts, at least. Two clocks that ntp bends apart as far as it can differ by 60 ms after two such spans.
const SPAN_MS: u64 = 30_000;

/// What the pulses over one link have shown, those of the last one or two spans.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TransitEstimate {
    link: u64,
    since_ms: u64,
    /// By how much this node's clock was ahead of the time in the quickest pulse of this span, and of the one before.
    quickest: [i64; 2],
}

fn ahead(sent_at_ms: u64, now_ms: u64) -> i64 {
    now_ms.cast_signed().saturating_sub(sent_at_ms.cast_signed())
}

impl TransitEstimate {
    /// The first pulse over a link, or the first of a run.
    pub fn new(link: u64, sent_at_ms: u64, now_ms: u64) -> TransitEstimate {
        TransitEstimate { link, since_ms: now_ms, quickest: [ahead(sent_at_ms, now_ms); 2] }
    }

    /// The next pulse. After a link broke, clocks may have stood still with their machine.
    pub fn heard(self, link: u64, sent_at_ms: u64, now_ms: u64) -> TransitEstimate {
        if link != self.link {
            return TransitEstimate::new(link, sent_at_ms, now_ms);
        }
        let (ahead, [quickest, before]) = (ahead(sent_at_ms, now_ms), self.quickest);
        if now_ms.saturating_sub(self.since_ms) >= SPAN_MS {
            return TransitEstimate { since_ms: now_ms, quickest: [ahead, quickest], ..self };
        }
        TransitEstimate { quickest: [ahead.min(quickest), before], ..self }
    }

    /// By how many ms a message was slower than the quickest.
    pub fn delay_ms(&self, sent_at_ms: u64, now_ms: u64) -> u64 {
        let [quickest, before] = self.quickest;
        u64::try_from(ahead(sent_at_ms, now_ms).saturating_sub(quickest.min(before))).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_as_late_as_it_is_slower_than_the_quickest_pulse_of_late() {
        let way = TransitEstimate::new(1, 5_000_000, 1_000).heard(1, 5_001_000, 1_990);
        assert_eq!(way.delay_ms(5_002_000, 2_990), 0);
        assert_eq!(way.delay_ms(5_002_000, 6_000), 3_010);
        assert_eq!(way.delay_ms(5_009_000, 2_990), 0, "quicker than any before");
    }

    #[test]
    fn clocks_that_drift_apart_make_nothing_late() {
        let ran = |ms: u64| ms + ms / 2_000;
        let way = (1..86_400).fold(TransitEstimate::new(1, 0, 0), |way, second| way.heard(1, 1_000 * second, ran(1_000 * second)));
        assert!(way.delay_ms(86_400_000, ran(86_400_000)) <= 60);
    }

    #[test]
    fn another_link_is_judged_by_its_own_pulses() {
        let way = TransitEstimate::new(1, 0, 0).heard(2, 1_000, 61_000);
        assert_eq!(way.delay_ms(1_010, 61_010), 0);
    }
}
