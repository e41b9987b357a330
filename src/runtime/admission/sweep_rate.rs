//! Adapts the speed of a node's campaign sweeps to the delay that users' commands see.
//!
//! The speed is a number of sweep steps per log entry. A late command lowers it, and a timely one raises it a little.
//! Below one step, the sweeps pause between entries instead.

use std::time::{Duration, Instant};

use crate::util::clock;

/// The lowest speed, at which the sweeps pause for four commit times after each step.
const STEPS_MIN: f64 = 0.2;
/// The highest speed at which a sweep starts beside users' commands. They say little about the capacity until it runs.
const STEPS_FIRST: f64 = 2.0;
const STEPS_MAX: f64 = 8.0;
/// With these factors, the speed is stable when about a fifth of the commands are late.
const SPEED_UP: f64 = 1.1;
const SLOW_DOWN: f64 = 0.7;
/// The delay that a sweep may add to a command.
pub(crate) const ADDED_DELAY_MAX: Duration = Duration::from_micros(4_500);
/// Commands and sweeps count as over after a gap of this length.
const IDLE_AFTER: Duration = Duration::from_secs(1);

/// The speed of all sweeps on a node.
#[derive(Default)]
pub(crate) struct SweepRate {
    /// The speed, and the time of the last command. Without recent commands, the speed is [`STEPS_MAX`].
    limit: Option<(f64, Instant)>,
    slowed_at: Option<Instant>,
    swept_at: Option<Instant>,
}

impl SweepRate {
    /// Records the result of a command that has waited since `since`.
    pub fn record_command(&mut self, since: Instant, delay_max: Duration) {
        let now = clock::monotonic();
        let mut steps = self.limit().unwrap_or(STEPS_FIRST);
        if now.saturating_duration_since(since) <= delay_max {
            steps *= SPEED_UP;
        } else if self.slowed_at.is_none_or(|slowed_at| slowed_at <= since) {
            // Otherwise one stall would lower the speed once for each command that it delayed.
            steps *= SLOW_DOWN;
            self.slowed_at = Some(now);
        }
        let steps_max = if self.swept_at.is_some_and(is_recent) { STEPS_MAX } else { STEPS_FIRST };
        self.limit = Some((steps.clamp(STEPS_MIN, steps_max), now));
    }

    /// Records the start of a sweep's entry, and returns how many steps it may have.
    pub fn start_entry(&mut self) -> usize {
        self.swept_at = Some(clock::monotonic());
        self.limit().unwrap_or(STEPS_MAX).round().max(1.0) as usize
    }

    /// Returns the pause after a step that took `commit_time`.
    pub fn pause_after(&self, commit_time: Duration) -> Duration {
        self.limit().filter(|steps| *steps < 1.0).map_or(Duration::ZERO, |steps| commit_time.mul_f64(1.0 / steps - 1.0))
    }

    fn limit(&self) -> Option<f64> {
        self.limit.filter(|(_, at)| is_recent(*at)).map(|(steps, _)| steps)
    }
}

fn is_recent(moment: Instant) -> bool {
    clock::monotonic() < moment + IDLE_AFTER
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const DELAY_MAX: Duration = Duration::from_millis(10);

    /// Records consecutive commands that each take `delay`.
    async fn record_commands(rate: &mut SweepRate, count: usize, delay: Duration) {
        for _ in 0..count {
            let since = clock::monotonic();
            sleep(delay).await;
            rate.record_command(since, DELAY_MAX);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn sweep_reaches_full_speed_beside_timely_commands() {
        let mut rate = SweepRate::default();
        record_commands(&mut rate, 20, DELAY_MAX).await;
        assert_eq!(rate.start_entry(), 2);
        record_commands(&mut rate, 20, DELAY_MAX).await;
        assert_eq!((rate.start_entry(), rate.pause_after(DELAY_MAX)), (8, Duration::ZERO));
    }

    #[tokio::test(start_paused = true)]
    async fn late_commands_slow_the_sweep_until_they_end() {
        let mut rate = SweepRate::default();
        record_commands(&mut rate, 20, 2 * DELAY_MAX).await;
        assert_eq!((rate.start_entry(), rate.pause_after(DELAY_MAX)), (1, 4 * DELAY_MAX));
        sleep(IDLE_AFTER).await;
        assert_eq!((rate.start_entry(), rate.pause_after(DELAY_MAX)), (8, Duration::ZERO));
        record_commands(&mut rate, 1, DELAY_MAX).await;
        assert_eq!(rate.start_entry(), 2, "the earlier overload is forgotten");
    }

    #[tokio::test(start_paused = true)]
    async fn one_stall_slows_the_sweep_once() {
        let (mut rate, since) = (SweepRate::default(), clock::monotonic());
        sleep(2 * DELAY_MAX).await;
        (0..20).for_each(|_| rate.record_command(since, DELAY_MAX));
        assert_eq!((rate.start_entry(), rate.pause_after(DELAY_MAX)), (1, Duration::ZERO));
    }
}
