//! Computes cluster time as the median of the nodes' wall clocks.
//!
//! A wrong clock cannot skew the median while a majority is correct. With an even number of nodes the lower median is
//! used, because an early expiry is irreversible and a late one is only a delay. In a two-node cluster, the clock that
//! is ahead therefore has no effect.

/// Offset of a wall clock from this process's monotonic time, in milliseconds.
pub type Reading = i64;

/// The range in which the local clock is the median. A reading outside it is clamped to the nearer end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Band {
    earliest: Reading,
    /// Invariant: not below `earliest`.
    latest: Reading,
}

impl Band {
    /// The band without any peer readings. The local clock is always used.
    pub const ALONE: Band = Band { earliest: Reading::MIN, latest: Reading::MAX };

    /// Computes the band from the peers' readings.
    #[must_use]
    pub fn of(others: impl IntoIterator<Item = Reading>) -> Band {
        let mut sorted: Vec<Reading> = others.into_iter().collect();
        sorted.sort_unstable();
        // Once the local reading is included, the median is either that reading or a neighbour of this index.
        let middle = sorted.len() / 2;
        let earliest = middle.checked_sub(1).map_or(Reading::MIN, |before| sorted[before]);
        Band { earliest, latest: sorted.get(middle).copied().unwrap_or(Reading::MAX) }
    }

    /// Returns the cluster's median, given the local reading.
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
    fn single_node_uses_own_clock() {
        assert_eq!((agreed(7, &[]), Band::of([])), (7, Band::ALONE));
        assert_eq!(agreed(-HOUR, &[]), -HOUR);
    }

    #[test]
    fn two_nodes_use_earlier_clock() {
        assert_eq!((agreed(HOUR, &[3]), agreed(3, &[HOUR])), (3, 3));
    }

    #[test]
    fn outlier_clock_is_ignored() {
        for off in [HOUR, -HOUR] {
            assert_eq!((agreed(off, &[2, 5]), agreed(2, &[off, 5])), if off > 0 { (5, 5) } else { (2, 2) });
            assert!((2..=5).contains(&agreed(off, &[5, 3, 2])) && (2..=5).contains(&agreed(3, &[5, off, 2])));
        }
        assert_eq!(agreed(4, &[HOUR, 2, -HOUR, 5]), 4);
    }

    proptest! {
        #![proptest_config(seeded())]

        #[test]
        fn nodes_agree_on_lower_median(mut readings in prop::collection::vec(-HOUR..HOUR, 1..12)) {
            let by_each: Vec<Reading> = (0..readings.len())
                .map(|own| agreed(readings[own], &[&readings[..own], &readings[own + 1..]].concat()))
                .collect();
            readings.sort_unstable();
            let median = readings[(readings.len() - 1) / 2];
            prop_assert!(by_each.iter().all(|agreed| *agreed == median), "{by_each:?} of {readings:?}");
        }
    }
}
