//! Whose clock counts, and who is told to be off.

use super::*;
use crate::clock::{Agreement, Clocks};
use crate::cluster::testing::{Net, directory, meta_of, until};

const HOUR: i64 = 3_600_000;
/// What a comparison may be wrong by where nothing takes time.
const ROUNDING: u64 = 2;

/// A node whose wall clock is so many ms ahead of that of the node under test.
struct Ahead(i64);

impl Serve for Ahead {
    fn told(&self, _from: NodeId, _body: Bytes) {}

    fn asked(&self, _from: NodeId, _body: Bytes, answer: PeerAnswer) {
        answer.send(format::encode(&clock::wall_ms().saturating_add_signed(self.0)));
    }
}

/// Node 1 of a cluster, and the clocks of those that can be reached, from node 2 on. What this thread agrees on is nobody else's.
async fn compared(count: u64, others: &[i64]) -> (Arc<WallClocks>, Arc<Directory>) {
    let agreement: &'static Agreement = Box::leak(Box::default());
    clock::simulate(Some(Clocks { start: clock::monotonic(), wall_at_start_ms: 1_790_000_000_000, agreement }));
    let (net, directory) = (Arc::new(Net::default()), directory(1, &meta_of(count)));
    let clocks = WallClocks::new(Arc::clone(&directory), net.peers_of(1), Handle::current());
    for (node, ahead) in (2..).zip(others) {
        net.serve(node, Service::Clock, Arc::new(Ahead(*ahead)));
        directory.link_up(NodeId(node), 1);
        clocks.met(NodeId(node));
        assert!(!clock::is_agreed(), "a leader waits for the first answer");
    }
    until("all have answered", clock::is_agreed).await;
    (clocks, directory)
}

fn is_about(found: i64, expected: i64) -> bool {
    found.abs_diff(expected) <= ROUNDING
}

/// By how many ms ledger time is ahead of this node's own clock.
fn moved() -> i64 {
    clock::cluster_ms().cast_signed() - clock::wall_ms().cast_signed()
}

#[tokio::test(start_paused = true)]
async fn a_node_an_hour_ahead_goes_by_the_clocks_of_the_others_and_knows_that_it_is_off() {
    let (clocks, directory) = compared(3, &[-HOUR, 20 - HOUR]).await;
    assert!(is_about(moved(), 20 - HOUR), "{}", moved());
    assert!(is_about(clocks.offset_ms(NodeId(1)).unwrap(), HOUR - 20));
    assert!(is_about(clocks.offset_ms(NodeId(3)).unwrap(), 0));
    clocks.judge();
    assert!(clocks.is_off.load(Ordering::Relaxed));
    // What was heard counts for as long as they are members.
    for node in [2, 3] {
        directory.link_down(NodeId(node), 1);
    }
    tokio::time::advance(Duration::from_secs(600)).await;
    assert!(is_about(moved(), 20 - HOUR), "{}", moved());
}

#[tokio::test(start_paused = true)]
async fn another_one_that_is_off_moves_nothing() {
    let (clocks, _) = compared(3, &[HOUR, -3]).await;
    assert_eq!(moved(), 0);
    assert!(is_about(clocks.offset_ms(NodeId(2)).unwrap(), HOUR));
    clocks.judge();
    assert!(!clocks.is_off.load(Ordering::Relaxed));
}

#[tokio::test(start_paused = true)]
async fn who_gives_no_answer_is_not_counted_and_keeps_nobody_waiting() {
    let (clocks, directory) = compared(3, &[HOUR]).await;
    directory.link_up(NodeId(3), 1);
    clocks.met(NodeId(3));
    until("it is given up", clock::is_agreed).await;
    assert_eq!((moved(), clocks.offset_ms(NodeId(3))), (0, None), "of two, the earlier clock counts");
}
