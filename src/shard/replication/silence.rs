//! Decides whether a replica may act on the silence of the others.
//!
//! openraft's timers also run while this node is stalled. After a stall of all nodes, every follower would start an
//! election although its leader is well. This file repeats the checks in the consensus lane's running time.
//!
//! It also makes a leader without a quorum go quiet. Otherwise the followers that it still reaches would never vote for
//! another. A leader first keeps sending for a while, because going quiet forces an election.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use openraft::metrics::SerdeInstant;

use super::members::quorum_age_ms;
use crate::runtime::{LagMeter, RunningTime};
use crate::shard::timeouts::Timeouts;
use crate::shard::types::{Metrics, TypeConfig};

/// The time at which a leader sent the last message that a quorum has acknowledged.
type QuorumAck = Option<SerdeInstant<openraft::alias::InstantOf<TypeConfig>>>;

/// The state of one replica.
pub(crate) struct Silence {
    timeouts: Timeouts,
    consensus: LagMeter,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The last message from the leader or, on the leader, the last response of a follower.
    contact_at: Option<RunningTime>,
    lease_expiry: Option<LeaseExpiry>,
}

/// When a leader first noticed that its lease has expired.
struct LeaseExpiry {
    term: u64,
    last_ack: QuorumAck,
    noticed_at: RunningTime,
}

impl Silence {
    pub fn new(timeouts: Timeouts, consensus: LagMeter) -> Silence {
        Silence { timeouts, consensus, state: Mutex::default() }
    }

    pub fn now(&self) -> RunningTime {
        self.consensus.running_time()
    }

    /// Records that the leader and a follower were in contact at `at`.
    pub fn record_contact(&self, at: RunningTime) {
        let mut state = self.state();
        state.contact_at = state.contact_at.max(Some(at));
    }

    /// Whether this replica may ask for pre-votes, once openraft's timer has expired.
    pub fn may_start_election(&self) -> bool {
        !self.is_own_stall(self.timeouts.election_earliest())
    }

    /// Whether this replica may grant a pre-vote, once openraft's lease has expired.
    pub fn may_support_election(&self) -> bool {
        !self.is_own_stall(self.timeouts.leader_lease())
    }

    /// Whether `timeout` can have passed since the last contact only because this node was stalled.
    fn is_own_stall(&self, timeout: Duration) -> bool {
        if mutant!(OwnStallCounts) {
            return false;
        }
        let now = self.now();
        self.state().contact_at.is_some_and(|contact_at| now.has_stalled_since(contact_at) && now.since(contact_at) < timeout)
    }

    /// Whether this leader must send nothing. Quiet and sending periods alternate until a quorum responds. Even a late
    /// response counts, because it shows that the quorum is reachable.
    pub fn is_leader_quiet(&self, metrics: &Metrics) -> bool {
        if quorum_age_ms(metrics).is_some_and(|age_ms| Duration::from_millis(age_ms) < self.timeouts.leader_lease()) {
            return false;
        }
        let (now, term, last_ack) = (self.now(), metrics.current_term, metrics.last_quorum_acked);
        let mut state = self.state();
        state.lease_expiry.take_if(|expiry| expiry.term != term || expiry.last_ack != last_ack);
        let expiry = state.lease_expiry.get_or_insert(LeaseExpiry { term, last_ack, noticed_at: now });
        let Some(since_first_period) = now.since(expiry.noticed_at).checked_sub(self.timeouts.quiet_after()) else { return false };
        let period = since_first_period.as_millis() / self.timeouts.quiet_period().as_millis();
        period.is_multiple_of(2)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
