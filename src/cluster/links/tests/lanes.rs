//! Tests of lane priority and limits over real links.

use bytes::Bytes;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};

use super::super::config::LaneLimit;
use super::super::*;
use super::support::{Forged, KEEP, LONG, Node, SOON, config, pair, reserve_port, skip_long_timeout, until};

const CHUNK_BYTES: usize = 1024 * 1024;

/// Both nodes share one thread, so the chunk count does not depend on scheduling.
/// `cargo bench -F benchmarks --bench shard -- lanes` measures the latency.
#[tokio::test]
async fn snapshot_does_not_delay_heartbeats() {
    let (one, two) = pair().await;
    let chunk = Bytes::from(vec![7; CHUNK_BYTES]);
    let take_received = || std::mem::take(&mut *two.join.messages.lock().unwrap()).len();
    let (mut sent, mut received) = (0, 0);
    while received < 30 {
        while one.links.tell(NodeId(2), Lane::Snapshot, Service::Join, chunk.clone()).is_ok() {
            sent += 1;
        }
        assert!(sent - received >= 7, "the snapshot lane is not full");
        assert_eq!(one.ask(2, b"heartbeat", SOON).await.unwrap(), "heartbeat");
        let ahead = take_received();
        assert!(ahead <= 3, "the heartbeat waited for {ahead} of {} queued chunks", sent - received);
        until("the next chunk", || !two.join.messages.lock().unwrap().is_empty()).await;
        received += ahead + take_received();
    }
}

#[tokio::test]
async fn large_response_does_not_delay_calls() {
    let (one, _two) = pair().await;
    let echo = |bytes| one.links.ask(NodeId(2), Lane::Session, Service::Raft, Bytes::from(vec![7; bytes]), SOON);
    let responses: FuturesUnordered<_> = [4 * CHUNK_BYTES, 10].into_iter().map(echo).collect();
    let lengths: Vec<usize> = responses.map(|response| response.unwrap().len()).collect().await;
    assert_eq!(lengths, [10, 4 * CHUNK_BYTES]);
}

/// Node 2 queues a large response to a request on `lane`, and then sends a chunk of a backlog. Returns whether the chunk
/// is acknowledged before the response has arrived.
async fn is_large_response_overtaken(one: &Node, two: &Node, lane: Lane) -> bool {
    let page = Bytes::from(vec![7; 8 * CHUNK_BYTES]);
    let mut read = one.links.ask(NodeId(2), lane, Service::Raft, Bytes::from_static(KEEP), SOON);
    assert_eq!((&mut read).now_or_never(), None);
    until("the read to arrive", || !two.raft.kept.lock().unwrap().is_empty()).await;
    two.raft.kept.lock().unwrap().remove(0).send(page.clone());
    let chunk = Bytes::from(vec![8; CHUNK_BYTES / 4]);
    assert_eq!(two.links.ask(NodeId(1), Lane::Snapshot, Service::Raft, chunk.clone(), SOON).await, Ok(chunk));
    let early_response = (&mut read).now_or_never();
    let is_overtaken = early_response.is_none();
    let response = match early_response {
        Some(response) => response,
        None => read.await,
    };
    assert!(response == Ok(page), "the large response is damaged");
    is_overtaken
}

#[tokio::test]
async fn large_response_does_not_delay_a_backlog() {
    let (one, two) = pair().await;
    assert!(is_large_response_overtaken(&one, &two, Lane::Session).await, "a read");
    assert!(is_large_response_overtaken(&one, &two, Lane::Snapshot).await, "a chunk of a backup");
}

#[tokio::test]
async fn lane_fills_and_stuck_peer_times_out() {
    let mut config = config(1);
    config.tuning.session_lane = LaneLimit { bytes: 1024 * 1024, frames: 1_000 };
    let node = Node::start(config);
    node.links.know(NodeId(9), reserve_port().to_string());
    let (_stuck, _) = Forged::MEMBER.dial(node.address).await.unwrap();
    node.until_linked(9).await;
    let body = Bytes::from(vec![1; 16 * 1024]);
    let mut taken = 0_usize;
    until("the lane to be full", || {
        while node.links.tell(NodeId(9), Lane::Session, Service::Session, body.clone()).is_ok() {
            taken += 1;
        }
        !node.is_linked_to(9) || taken > 64
    })
    .await;
    assert!(node.is_linked_to(9), "a full lane keeps the link up");
    // The lane's limit, plus one write and both kernel buffers, which grow to a few MiB.
    assert!(taken * body.len() < 32 * 1024 * 1024, "{taken}");
    assert_eq!(node.links.tell(NodeId(9), Lane::Raft, Service::Raft, Bytes::new()), Ok(()), "each lane has its own limit");
    skip_long_timeout().await;
    until("the link to time out", || !node.is_linked_to(9)).await;
}

#[tokio::test]
async fn pending_requests_are_limited() {
    let mut config = config(1);
    config.tuning.asks_max = 3;
    let node = Node::start(config);
    node.links.know(NodeId(9), reserve_port().to_string());
    let (_quiet, _) = Forged::MEMBER.dial(node.address).await.unwrap();
    node.until_linked(9).await;
    let ask = || node.links.ask(NodeId(9), Lane::Raft, Service::Raft, Bytes::new(), 10 * LONG);
    let mut asking: FuturesUnordered<_> = (0..3).map(|_| ask()).collect();
    assert_eq!(asking.next().now_or_never(), None, "the peer does not respond");
    assert_eq!(ask().await, Err(PeerError::NotSent));
    skip_long_timeout().await;
    while let Some(asked) = tokio::time::timeout(SOON, asking.next()).await.unwrap() {
        assert_eq!(asked, Err(PeerError::NoAnswer), "the link timeout fails the request");
    }
}
