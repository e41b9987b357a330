//! When a replica of this node has caught up with its owner, by that one's word: pure arithmetic.

/// A member that lacks no more entries than this is caught up: the rest comes within a round trip.
pub(crate) const CAUGHT_UP_LAG: u64 = 128;

/// How a replica follows its owner since this node has started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum CatchUp {
    /// The owner has said nothing yet.
    #[default]
    Begun,
    /// It lacked so many entries when the owner had applied up to that one.
    Under { way_to: u64, lacking: u64 },
    /// Once is enough: what comes later, any replica may lack for a moment.
    Over,
}

impl CatchUp {
    /// Takes what the owner says: what it has applied, and how many entries the replica lacks. It is over when those are next to none. Under a load that the replica can't keep up
    /// with, they never are: then it is over when the replica has all of a while ago, and lacks no less than it did then.
    #[must_use]
    pub(crate) fn goes_on(self, applied_index: u64, lag: u64) -> CatchUp {
        match self {
            CatchUp::Over => CatchUp::Over,
            _ if lag <= CAUGHT_UP_LAG => CatchUp::Over,
            CatchUp::Under { way_to, .. } if applied_index.saturating_sub(lag) < way_to => self,
            CatchUp::Under { lacking, .. } if lag >= lacking => CatchUp::Over,
            CatchUp::Begun | CatchUp::Under { .. } => CatchUp::Under { way_to: applied_index, lacking: lag },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A replica that lacks a million entries of two, and gets 1,000 a tick while `load` come; how many it lacks when it counts as caught up.
    fn lag_at_the_end(load: u64) -> u64 {
        let (mut pursuit, mut applied_index, mut has) = (CatchUp::default(), 2_000_000, 1_000_000);
        for _ in 0..1_000_000 {
            pursuit = pursuit.goes_on(applied_index, applied_index - has);
            if pursuit == CatchUp::Over {
                return applied_index - has;
            }
            applied_index += load;
            has = applied_index.min(has + 1_000);
        }
        panic!("it never catches up with {load} a tick");
    }

    #[test]
    fn a_replica_that_can_keep_up_has_caught_up_when_it_lacks_next_to_nothing() {
        for load in [0, 100, 900] {
            assert!(lag_at_the_end(load) <= CAUGHT_UP_LAG, "{load}");
        }
    }

    #[test]
    fn one_that_can_not_keep_up_does_not_wait_for_ever() {
        for load in [1_000, 1_500] {
            assert!(lag_at_the_end(load) >= 1_000_000, "{load}");
        }
    }
}
