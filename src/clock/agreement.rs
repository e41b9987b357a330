//! What the wall clocks of a cluster agree on. Pure arithmetic on readings: by how many ms a wall clock is ahead of this process's monotonic time.
//!
//! It is the middle one of all, so that no clock that is off moves it as long as most are right. Of two in the middle it is the earlier: what time has ended early stays so for
//! good, and what ends late only ends late. So of two nodes the one that is ahead moves nothing.

/// By how many ms a wall clock is ahead of monotonic time.
pub type Reading = i64;

/// Where this node's own clock counts as it is; beyond it, the nearer end does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Band {
    earliest: Reading,
    /// Invariant: not below `earliest`.
    latest: Reading,
}

impl Band {
    /// Nobody else has told of a clock: this node's own counts, whatever it says.
    pub const ALONE: Band = Band { earliest: Reading::MIN, latest: Reading::MAX };

    /// By the readings of the others.
    #[must_use]
    pub fn of(others: impl IntoIterator<Item = Reading>) -> Band {
        let mut sorted: Vec<Reading> = others.into_iter().collect();
        sorted.sort_unstable();
        // With this node's own put among them, the middle one is its own, or the one before or after this place.
        let middle = sorted.len() / 2;
        let earliest = middle.checked_sub(1).map_or(Reading::MIN, |before| sorted[before]);
        Band { earliest, latest: sorted.get(middle).copied().unwrap_or(Reading::MAX) }
    }

    /// What all agree on, given what this node's own clock reads.
    #[must_use]
    pub fn middle(self, own: Reading) -> Reading {
        own.clamp(self.earliest, self.latest)
    }
}

#[cfg(test)]
mod tests {
    use crate::seeded::seeded;
    use proptest::prelude::*;

    use super::*;

    const HOUR: Reading = 3_600_000;

    fn agreed(own: Reading, others: &[Reading]) -> Reading {
        Band::of(others.iter().copied()).middle(own)
    }

    #[test]
    fn who_is_alone_goes_by_its_own_clock() {
        assert_eq!((agreed(7, &[]), Band::of([])), (7, Band::ALONE));
        assert_eq!(agreed(-HOUR, &[]), -HOUR);
    }

    #[test]
    fn of_two_the_one_that_is_ahead_moves_nothing() {
        assert_eq!((agreed(HOUR, &[3]), agreed(3, &[HOUR])), (3, 3));
    }

    #[test]
    fn one_of_three_or_more_that_is_off_moves_nothing() {
        for off in [HOUR, -HOUR] {
            assert_eq!((agreed(off, &[2, 5]), agreed(2, &[off, 5])), if off > 0 { (5, 5) } else { (2, 2) });
            assert!((2..=5).contains(&agreed(off, &[5, 3, 2])) && (2..=5).contains(&agreed(3, &[5, off, 2])));
        }
        assert_eq!(agreed(4, &[HOUR, 2, -HOUR, 5]), 4);
    }

    proptest! {
        #![proptest_config(seeded())]

        /// Every node reckons the same, and most of the clocks decide.
        #[test]
        fn all_agree_on_the_lower_median(mut readings in prop::collection::vec(-HOUR..HOUR, 1..12)) {
            let by_each: Vec<Reading> = (0..readings.len())
                .map(|own| agreed(readings[own], &[&readings[..own], &readings[own + 1..]].concat()))
                .collect();
            readings.sort_unstable();
            let median = readings[(readings.len() - 1) / 2];
            prop_assert!(by_each.iter().all(|agreed| *agreed == median), "{by_each:?} of {readings:?}");
        }
    }
}
