//! Tests of messages and requests between two nodes.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;

use super::super::*;
use super::support::{DROP, KEEP, LONG, SOON, config, linked, pair, until};
use crate::util::clock::testing::SteppedTime;

const COUNT: u32 = 5_000;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_arrive_in_order_both_ways() {
    let (one, two) = pair().await;
    for n in 0..COUNT {
        let body = Bytes::copy_from_slice(&n.to_le_bytes());
        one.links.tell(NodeId(2), Lane::Session, Service::Session, body.clone()).unwrap();
        two.links.tell(NodeId(1), Lane::Session, Service::Session, body).unwrap();
    }
    for (node, from) in [(&one, NodeId(2)), (&two, NodeId(1))] {
        until("all messages", || node.session.messages.lock().unwrap().len() == COUNT as usize).await;
        let messages = node.session.messages.lock().unwrap();
        assert!(messages.iter().zip(0..COUNT).all(|(messages, n)| *messages == (from, Bytes::copy_from_slice(&n.to_le_bytes()))));
    }
    assert!(one.raft.messages.lock().unwrap().is_empty(), "other services receive nothing");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn responses_match_their_requests() {
    let (one, two) = pair().await;
    let requests: Vec<Vec<u8>> = (0..200_u32).map(|n| vec![u8::try_from(n % 200).unwrap(); 1 + (n as usize * 997) % 200_000]).collect();
    let asked = join_all(requests.iter().enumerate().map(|(n, request)| {
        let (from, to) = if n % 2 == 0 { (&one, 2) } else { (&two, 1) };
        let lane = [Lane::Raft, Lane::Session][n / 2 % 2];
        let body = Bytes::copy_from_slice(request);
        async move { from.links.ask(NodeId(to), lane, Service::Raft, body, SOON).await }
    }));
    for (request, response) in requests.iter().zip(asked.await) {
        assert!(response.unwrap() == request);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kept_request_times_out_and_dropped_request_fails_early() {
    let (one, two) = pair().await;
    assert_eq!(one.ask(2, KEEP, Duration::from_millis(50)).await, Err(PeerError::NoAnswer));
    until("the request to arrive", || !two.raft.kept.lock().unwrap().is_empty()).await;
    let kept = two.raft.kept.lock().unwrap().pop().unwrap();
    kept.send(Bytes::from_static(b"too late"));
    let dropped = tokio::time::timeout(SOON, one.ask(2, DROP, LONG)).await.expect("the request fails before its own timeout");
    assert_eq!(dropped, Err(PeerError::NoAnswer));
    assert_eq!(one.ask(2, b"and on it goes", SOON).await.unwrap(), "and on it goes");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missing_service_differs_from_missing_link() {
    let (one, two) = pair().await;
    let ask = |to: u64, service: Service| one.links.ask(NodeId(to), Lane::Raft, service, Bytes::new(), SOON);
    assert_eq!(ask(2, Service::Meta).await, Err(PeerError::NoAnswer));
    assert_eq!(ask(1, Service::Raft).await, Err(PeerError::NotSent), "a node has no link to itself");
    assert_eq!(ask(7, Service::Raft).await, Err(PeerError::NotSent));
    let too_long = Bytes::from(vec![0; LinkTuning::default().frame_max_bytes + 1]);
    assert_eq!(one.links.tell(NodeId(2), Lane::Raft, Service::Raft, too_long), Err(PeerError::NotSent));
    assert!(two.is_linked_to(1));
}

#[tokio::test]
async fn idle_link_stays_up() {
    let _time = SteppedTime::start(1);
    let mut configs = [config(1), config(2)];
    for config in &mut configs {
        config.tuning.ping_ms = 20;
        config.tuning.silent_ms = 200;
    }
    let [one, two] = configs;
    let (one, two) = linked(one, two).await;
    // Ten times `silent_ms`.
    tokio::time::sleep(Duration::from_millis(2_000)).await;
    assert_eq!(one.links.up()[0].link, 1);
    assert_eq!(two.links.up()[0].link, 1);
}
