//! Every timeout of failure detection. They derive from `cluster.heartbeat` (H), `cluster.election_timeout_min` (MIN),
//! `cluster.election_timeout_max` (MAX) and `cluster.lease`.
//!
//! | Event | Time until the cluster reacts | By default |
//! |---|---|---|
//! | A leader's process exits | Two round trips and two syncs | Milliseconds |
//! | A leader hangs, or receives nothing | MAX, and then between MIN and MAX | 1.25 to 1.5 s |
//! | A leader reaches some followers, but no quorum | MAX + MIN until it is quiet, and then the row above | 2.5 to 2.75 s |
//! | An election has no winner | Between MIN and MAX more | 0.5 to 0.75 s |
//! | A node sends nothing on a link | Half of the lease, between 2 and 5 s | 5 s |
//! | An edge hangs, and its devices keep their deliveries | The row above, and then the lease | 15 s |
//!
//! A stall of up to MAX + MIN - 2 H therefore causes no election, which is 1.05 s by default. A node does not count its
//! own stall against its peers, so all nodes together can stall for longer.

use std::time::Duration;

/// The limits of [`link_silence`].
const LINK_SILENCE_MIN: Duration = Duration::from_secs(2);
const LINK_SILENCE_MAX: Duration = Duration::from_secs(5);

/// The timeouts of a Raft group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timeouts {
    pub heartbeat: Duration,
    pub election_min: Duration,
    pub election_max: Duration,
}

impl Timeouts {
    /// How long a follower votes for no other node after a message from its leader. A leader accepts commands for as
    /// long after it has sent a message that a quorum acknowledged.
    pub fn leader_lease(self) -> Duration {
        self.election_max
    }

    /// The silence of a leader after which a follower starts an election at the earliest.
    pub fn election_earliest(self) -> Duration {
        self.leader_lease() + self.election_min
    }

    /// How long a leader keeps sending after its lease has expired.
    pub fn quiet_after(self) -> Duration {
        self.election_min
    }

    /// How long a leader without a quorum is then quiet. Every follower's timer expires within this time.
    pub fn quiet_period(self) -> Duration {
        self.leader_lease() + self.election_max + self.heartbeat
    }

    /// The timeout of a heartbeat, append or vote. A link loses no message without closing, so a repeated request would
    /// only wait for the same node or disk. It is longer than an election takes, so that a leader that receives nothing
    /// does not keep its followers from replacing it.
    pub fn response(self) -> Duration {
        (30 * self.heartbeat).max(2 * self.quiet_period())
    }

    /// How long a replica waits for the others after its leader's process has exited.
    pub fn succession_turn(self) -> Duration {
        self.election_min.min(5 * self.heartbeat)
    }

    /// The time after a quorum's acknowledgement for which an owner welcomes hellos before their commit. No election
    /// timeout expires that soon.
    pub fn early_welcome(self) -> Duration {
        self.election_min.min(3 * self.heartbeat)
    }
}

/// Returns the silence after which a link is closed. All connections that it served then attach again, so it should
/// outlast a stall. But the devices of a dead edge keep their deliveries for that much longer.
#[must_use]
pub fn link_silence(lease: Duration) -> Duration {
    (lease / 2).clamp(LINK_SILENCE_MIN, LINK_SILENCE_MAX)
}
