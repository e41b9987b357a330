//! Tests of clock agreement and offset detection.

use super::*;
use crate::cluster::testing::{Net, directory, meta_of, until};
use crate::util::clock::{Agreement, Clocks};

const HOUR: i64 = 3_600_000;
/// The rounding error of a comparison without network delay.
const ROUNDING: u64 = 2;

/// A node whose wall clock is this many milliseconds ahead of the node under test.
struct Ahead(i64);

impl Serve for Ahead {
    fn told(&self, _from: NodeId, _body: Bytes) {}

    fn asked(&self, _from: NodeId, _body: Bytes, responder: PeerResponder) {
        responder.send(format::encode(&clock::wall_ms().saturating_add_signed(self.0)));
    }
}

/// Creates node 1 and compares its clock with peers at the given offsets, numbered from 2. The agreement is local to
/// this thread.
async fn compared(count: u64, others: &[i64]) -> (Arc<WallClocks>, Arc<Directory>) {
    let agreement: &'static Agreement = Box::leak(Box::default());
    clock::simulate(Some(Clocks { start: clock::monotonic(), wall_at_start_ms: 1_790_000_000_000, agreement }));
    let (net, directory) = (Arc::new(Net::default()), directory(1, &meta_of(count)));
    let clocks = WallClocks::new(Arc::clone(&directory), net.peers_of(1), Runtime::current());
    for (node, ahead) in (2..).zip(others) {
        net.serve(node, Service::Clock, Arc::new(Ahead(*ahead)));
        directory.link_up(NodeId(node), 1);
        clocks.met(NodeId(node));
        assert!(!clock::is_agreed(), "a leader waits for the first response");
    }
    until("all peers have responded", clock::is_agreed).await;
    (clocks, directory)
}

fn is_about(found: i64, expected: i64) -> bool {
    found.abs_diff(expected) <= ROUNDING
}

/// Returns how many milliseconds ledger time is ahead of this node's clock.
fn moved() -> i64 {
    clock::cluster_ms().cast_signed() - clock::wall_ms().cast_signed()
}

#[tokio::test(start_paused = true)]
async fn node_with_wrong_clock_follows_its_peers() {
    let (clocks, directory) = compared(3, &[-HOUR, 20 - HOUR]).await;
    assert!(is_about(moved(), 20 - HOUR), "{}", moved());
    assert!(is_about(clocks.offset_ms(NodeId(1)).unwrap(), HOUR - 20));
    assert!(is_about(clocks.offset_ms(NodeId(3)).unwrap(), 0));
    clocks.check_own_offset();
    assert!(clocks.is_off.load(Ordering::Relaxed));
    // Readings remain valid while the nodes are members.
    for node in [2, 3] {
        directory.link_down(NodeId(node), 1);
    }
    tokio::time::advance(Duration::from_secs(600)).await;
    assert!(is_about(moved(), 20 - HOUR), "{}", moved());
}

#[tokio::test(start_paused = true)]
async fn one_wrong_peer_clock_has_no_effect() {
    let (clocks, _) = compared(3, &[HOUR, -3]).await;
    assert_eq!(moved(), 0);
    assert!(is_about(clocks.offset_ms(NodeId(2)).unwrap(), HOUR));
    clocks.check_own_offset();
    assert!(!clocks.is_off.load(Ordering::Relaxed));
}

#[tokio::test(start_paused = true)]
async fn unresponsive_peer_is_ignored() {
    let (clocks, directory) = compared(3, &[HOUR]).await;
    directory.link_up(NodeId(3), 1);
    clocks.met(NodeId(3));
    until("the query has failed", clock::is_agreed).await;
    assert_eq!((moved(), clocks.offset_ms(NodeId(3))), (0, None), "of two clocks, the earlier one is used");
}
