//! Decides when a local replica has caught up, based on the lag that the shard's owner reports.

/// The lag that the entries in flight explain. Any larger lag may be a backlog, because an entry can hold 64 KiB.
pub(super) const IN_FLIGHT_LAG: u64 = 4;

/// The progress of a replica since this node started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum CatchUp {
    /// The owner has not reported yet.
    #[default]
    AwaitingReport,
    /// The replica was `initial_lag` entries behind when the owner had applied index `target_index`.
    InProgress { target_index: u64, initial_lag: u64 },
    /// Caught up. This is final, because any replica may lag briefly later.
    Done,
}

impl CatchUp {
    /// Advances the state with the owner's latest report. Catch-up ends when the replica has reached `target_index` and
    /// lacks only the entries in flight. So that a distant or overloaded replica does not wait forever, it also ends if
    /// the lag has not shrunk by then.
    #[must_use]
    pub(crate) fn advance(self, applied_index: u64, lag: u64) -> CatchUp {
        match self {
            CatchUp::Done => CatchUp::Done,
            _ if lag == 0 => CatchUp::Done,
            CatchUp::InProgress { target_index, .. } if applied_index.saturating_sub(lag) < target_index => self,
            CatchUp::InProgress { initial_lag, .. } if lag <= IN_FLIGHT_LAG || lag >= initial_lag => CatchUp::Done,
            CatchUp::AwaitingReport | CatchUp::InProgress { .. } => CatchUp::InProgress { target_index: applied_index, initial_lag: lag },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates a replica that starts a million entries behind and receives 1,000 per tick while `load` are added.
    /// Returns its lag when it counts as caught up.
    fn lag_at_the_end(load: u64) -> u64 {
        let (mut catch_up, mut applied_index, mut has) = (CatchUp::default(), 2_000_000, 1_000_000);
        for _ in 0..1_000_000 {
            catch_up = catch_up.advance(applied_index, applied_index - has);
            if catch_up == CatchUp::Done {
                return applied_index - has;
            }
            applied_index += load;
            has = applied_index.min(has + 1_000);
        }
        panic!("never caught up at {load} entries per tick");
    }

    #[test]
    fn fast_replica_catches_up_with_small_lag() {
        for load in [0, 100, 900] {
            assert!(lag_at_the_end(load) <= IN_FLIGHT_LAG, "{load}");
        }
    }

    #[test]
    fn overloaded_replica_does_not_wait_forever() {
        for load in [1_000, 1_500] {
            assert!(lag_at_the_end(load) >= 1_000_000, "{load}");
        }
    }
}
