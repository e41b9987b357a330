//! Admission control: decides which work gives way when a node cannot keep up.
//!
//! The signal is the commit delay: how much longer a user's command takes than the disks and the network explain. Each
//! kind of work gives way at a longer delay than the kind below it, so the order needs no setting.
//!
//! | Work | Gives way | How | File |
//! |---|---|---|---|
//! | Consensus | Never | It has its own lane. | |
//! | Acks, and re-attaches of devices that hold a delivery | Last | They have reserved capacity in a shard's queue, and go first in an edge's. | [`attaches`] |
//! | Publishes | When a shard's queue is full | They are rejected with a time to retry. | `shard::group::queue` |
//! | Other re-attaches, then hellos | From 100 ms | They wait at the edge. A hello that waits too long gets a time to retry. | [`attaches`] |
//! | New visitors, imports and reports | From 14 ms | Visitors get a time to retry. The others pause between steps. | [`overload`] |
//! | Campaigns | From 4.5 ms | Their sweeps take fewer steps. | [`sweep_rate`] |

pub(crate) mod attaches;
pub(crate) mod fastest;
pub(crate) mod overload;
pub(crate) mod sweep_rate;
