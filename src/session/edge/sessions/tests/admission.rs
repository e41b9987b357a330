//! Tests of the order and the pace in which sessions attach.

use super::*;
use crate::runtime::admission::attaches::{FAILURE_PAUSE, RESERVED_SLOTS, SLOTS_FIRST};

type Connection = (Arc<FakeOutbox>, Arc<SessionHandle>);

/// Connects `count` clients, and then moves their shard to a node that has not responded yet. Idle sessions take all
/// ordinary slots.
async fn after_failover(count: u64, holders: u64) -> (TestNode, Vec<Connection>) {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::new(|command| Some(Ok(success(command)))));
    let connections: Vec<_> = (0..count).map(|number| node.connect(attach(&format!("d{number}"), number))).collect();
    until("all are welcomed", || connections.iter().all(|(outbox, _)| outbox.kinds() == ["welcome"])).await;
    node.registry.dispatch_effects((0..holders).map(|number| effect(connection(number), offer("a", Scope::User, 5))).collect());
    until("the holders have their offers", || {
        connections.iter().filter(|(outbox, _)| outbox.kinds().len() == 2).count() == holders as usize
    })
    .await;
    node.registry.disowned(SHARD);
    node.owners.set(Some(owner(OTHER, 2)));
    (node, connections)
}

/// Waits for the next attaches, and responds to them with `item`.
async fn next_attaches(node: &TestNode, item: Item) -> Vec<u64> {
    tokio::time::sleep(Duration::from_millis(30)).await;
    let attempts = sent_attaches(node);
    for attempt in &attempts {
        node.sessions.take(ToEdge { attempt: *attempt, shard: SHARD, term: 2, items: vec![item.clone()] });
    }
    attempts.iter().map(|attempt| attempt.connection.number).collect()
}

#[actix_web::test]
async fn acks_and_holders_attach_before_idle_sessions_and_hellos() {
    const HOLDERS: u64 = 100;
    const HELLO: u64 = 1_000;
    let (node, connections) = after_failover(300, HOLDERS).await;
    node.sessions.maintain_once().await;
    let first = sent_attaches(&node);
    assert_eq!(first.len(), SLOTS_FIRST + RESERVED_SLOTS);
    let is_waiting = |number: &u64| first.iter().all(|attempt| attempt.connection.number != *number);
    let acking = (0..HOLDERS).find(is_waiting).unwrap();
    let _hello = node.connect(attach("new", HELLO));
    send_ack(&connections[acking as usize].1, "a");
    for attempt in &first {
        node.sessions.take(ToEdge { attempt: *attempt, shard: SHARD, term: 2, items: vec![Item::Resumed] });
    }

    let mut order = Vec::new();
    while !order.contains(&HELLO) {
        order.extend(next_attaches(&node, Item::Resumed).await);
    }
    assert_eq!((order[0], order.len() + first.len()), (acking, 301), "each attaches once");
    assert!(order.is_sorted_by_key(|number| (*number >= HOLDERS, *number == HELLO)), "{order:?}");
}

#[actix_web::test]
async fn rejected_attaches_are_retried_within_a_budget() {
    let (node, _connections) = after_failover(500, 0).await;
    let started = clock::monotonic();
    let mut count = 0;
    for _ in 0..50 {
        count += next_attaches(&node, Item::NotNow).await.len();
    }
    let pauses = (clock::monotonic() - started).div_duration_f64(FAILURE_PAUSE).ceil() as usize;
    assert!(count > 2 * SLOTS_FIRST && count <= (pauses + 1) * SLOTS_FIRST, "{count} attaches");
}

#[actix_web::test]
async fn closed_connections_return_their_slots() {
    let (node, connections) = after_failover(100, 0).await;
    node.sessions.maintain_once().await;
    connections.iter().for_each(|(_, handle)| node.sessions.close(handle, Departure::Closed));
    assert_eq!(node.sessions.routes.schedule.waiting_count(), 0);
    node.peers.take();
    let _hellos: Vec<_> = (100..200).map(|number| node.connect(attach(&format!("d{number}"), number))).collect();
    assert_eq!(sent_attaches(&node).len(), SLOTS_FIRST);
}
