//! Tests of sessions and user actors together, with local and remote owners.

mod admission;
mod holders;

use super::*;
use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::peers::{NodeId, Serve as _};
use crate::interfaces::testing::LoneLedger;
use crate::interfaces::{EffectSink as _, ProposeError};
use crate::ledger::Command;
use crate::ledger::model::command::{Attach, By, Greeting, Key, Visibility};
use crate::ledger::model::effect::{Action, CloseReason, WithdrawReason};
use crate::ledger::model::engagement::{Payload, Scope, Targets};
use crate::ledger::model::ids::EdgeId;
use crate::ledger::model::limits::Settings;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::targeting::tags::Tags;
use crate::session::edge::session::ClientRequest;
use crate::session::limits::Limits;
use crate::session::messages::{AttachRefused, Attempt, DeviceMessage, Item, NewToken};
use crate::session::payload_cache::PayloadCache;
use crate::session::testing::fakes::{
    FakeLedger, ack, attach, connection, device, effect, engagement, offer, success, success_with, until, user, window,
};
use crate::session::testing::harness::{FakeOutbox, ME, OTHER, SHARD, TestNode, owner};
use crate::session::wire::SessionMessage;
use futures_util::poll;
use std::time::Duration;

fn send_ack(handle: &Arc<SessionHandle>, name: &str) {
    let requests = vec![ClientRequest { message: DeviceMessage::Ack { ack: ack(name), number: 0 }, reference: Some(7) }];
    assert!(handle.submit(requests).is_empty());
}

/// Returns a ledger that offers `a` after every hello.
fn offering() -> Arc<FakeLedger> {
    FakeLedger::new(|command| match command {
        Command::Attach { attach, .. } if attach.greeting == Greeting::Hello => {
            Some(Ok(success_with(command, vec![effect(attach.connection, offer("a", Scope::User, 5))])))
        }
        _ => Some(Ok(success(command))),
    })
}

impl TestNode {
    async fn welcomed(&self) -> (Arc<FakeOutbox>, Arc<SessionHandle>) {
        let (outbox, handle) = self.connect(attach("phone", 1));
        until("the offer arrives", || outbox.kinds() == ["welcome", "offer"]).await;
        (outbox, handle)
    }

    fn attaches(&self) -> Vec<Attach> {
        let of = |command: &Command| if let Command::Attach { attach, .. } = command { Some(attach.clone()) } else { None };
        self.ledger.commands().iter().filter_map(of).collect()
    }

    fn detaches(&self) -> Vec<(ConnectionId, Departure)> {
        let of = |command: &Command| match command {
            Command::Detach { connection, departure, .. } => Some((*connection, *departure)),
            _ => None,
        };
        self.ledger.commands().iter().filter_map(of).collect()
    }

    fn receive(&self, message: ToOwner) {
        self.service.told(OTHER, SessionMessage::ToOwner(message).encode().into());
    }

    /// Receives a timestamped message with the given transit delay.
    fn receive_delayed(&self, delay: Millis, message: ToOwner) {
        self.owners.set_delay(delay);
        self.service.told(OTHER, SessionMessage::ToOwnerAt { sent_at_ms: 0, message }.encode().into());
    }

    /// Returns the messages sent to the other node's connections.
    fn sent(&self) -> Vec<ToEdge> {
        let to_edge = |(to, envelope): (NodeId, SessionMessage)| match envelope {
            SessionMessage::ToEdge(to_edge) | SessionMessage::ToEdgeCached { message: to_edge, .. } if to == OTHER => Some(to_edge),
            _ => None,
        };
        self.peers.take().into_iter().filter_map(to_edge).collect()
    }

    /// Waits for the next message to a connection on the other node.
    async fn next_sent(&self) -> ToEdge {
        let mut sent = Vec::new();
        until("a message is sent", || {
            sent = self.sent();
            !sent.is_empty()
        })
        .await;
        assert_eq!(sent.len(), 1, "{sent:?}");
        sent.remove(0)
    }
}

/// Returns the ID of a connection on the other node.
fn remote(number: u64) -> ConnectionId {
    ConnectionId { edge: EdgeId(9), number }
}

fn attempt(number: u32) -> Attempt {
    Attempt { connection: remote(1), number }
}

fn remote_hello(number: u32) -> ToOwner {
    let attach = Attach { connection: remote(1), ..attach("laptop", 1) };
    ToOwner::Attach { user: user("u1"), attempt: attempt(number), attach: Box::new(attach), messages: Vec::new() }
}

#[actix_web::test]
async fn term_change_is_invisible_to_client() {
    tokio::time::pause();
    let node = TestNode::new(offering());
    let (outbox, handle) = node.welcomed().await;
    node.owners.set(None);
    node.registry.disowned(SHARD);
    send_ack(&handle, "a");
    node.registry.owned(SHARD, 2);
    node.owners.set(Some(owner(ME, 2)));
    until("the ack is confirmed", || outbox.kinds() == ["welcome", "offer", "confirm"]).await;
    until("the session re-attaches", || node.attaches().len() == 2).await;
    assert!(matches!(&node.attaches()[1].greeting, Greeting::Again { steps, .. } if steps.len() == 1));
    node.registry.dispatch_effects(vec![effect(connection(1), Action::CaughtUp)]);
    until("the effect arrives", || outbox.kinds().len() == 4).await;
    assert!(node.detaches().is_empty() && outbox.close_code().is_none());
}

#[actix_web::test]
async fn message_after_owner_lease_triggers_reattach() {
    tokio::time::pause();
    let node = TestNode::new(offering());
    let (outbox, _) = node.welcomed().await;
    node.owners.valid_from(2);
    node.registry.dispatch_effects(vec![effect(connection(1), offer("b", Scope::User, 5))]);
    until("the session re-attaches", || node.attaches().len() > 1).await;
    assert_eq!(outbox.kinds(), ["welcome", "offer"]);
    node.owners.valid_from(1);
    until("the attach succeeds", || {
        node.registry.dispatch_effects(vec![effect(connection(1), Action::CaughtUp)]);
        outbox.kinds().len() > 2
    })
    .await;
    assert_eq!(outbox.kinds()[2], "caught_up");
}

#[actix_web::test]
async fn expired_lease_withdraws_deliveries() {
    tokio::time::pause();
    let node = TestNode::new(offering());
    let (outbox, _) = node.welcomed().await;
    node.owners.set_lease_left(Duration::from_millis(300));
    node.owners.set(None);
    node.sessions.maintain_once().await;
    assert_eq!(outbox.kinds().len(), 2, "the lease is still valid");
    until("the delivery is withdrawn", || outbox.kinds().len() == 3).await;
    let withdraw = &outbox.messages()[2];
    assert_eq!((&withdraw["type"], &withdraw["id"], &withdraw["reason"]), (&"withdraw".into(), &"a".into(), &"moved".into()));
    assert_eq!(outbox.close_code(), None);
}

#[actix_web::test]
async fn session_follows_owner_to_other_node_and_back() {
    tokio::time::pause();
    let node = TestNode::new(offering());
    let (outbox, handle) = node.welcomed().await;
    node.registry.disowned(SHARD);
    node.owners.set(Some(owner(OTHER, 2)));
    let mut outgoing = Vec::new();
    until("the attach is sent to the other node", || {
        outgoing = node.peers.take();
        !outgoing.is_empty()
    })
    .await;
    let [(OTHER, SessionMessage::ToOwner(ToOwner::Attach { attempt, attach, .. }))] = &outgoing[..] else { panic!("{outgoing:?}") };
    assert!(matches!(attach.greeting, Greeting::Again { .. }) && attach.open.len() == 1);
    let send_item = |number, term, item| {
        let to_edge = ToEdge { attempt: Attempt { number, ..*attempt }, shard: SHARD, term, items: vec![item] };
        node.service.told(OTHER, SessionMessage::ToEdge(to_edge).encode().into());
    };
    send_item(attempt.number, 2, Item::Resumed);
    send_item(attempt.number - 1, 2, Item::Do(Action::CaughtUp));
    assert_eq!(outbox.kinds().len(), 2, "an earlier attempt is ignored");
    send_item(attempt.number, 2, Item::Do(Action::CaughtUp));
    assert_eq!(outbox.kinds().len(), 3);
    send_ack(&handle, "a");
    assert!(
        matches!(&node.peers.take()[..], [(OTHER, SessionMessage::ToOwner(ToOwner::Messages { messages, .. }))] if messages.len() == 1)
    );
    // A message from another term triggers a re-attach.
    send_item(attempt.number, 3, Item::Do(Action::CaughtUp));
    until(
        "the session re-attaches",
        || matches!(&node.peers.take()[..], [(OTHER, SessionMessage::ToOwner(ToOwner::Attach { messages, .. }))] if messages.len() == 1),
    )
    .await;
    assert_eq!(outbox.kinds().len(), 3);
    node.registry.owned(SHARD, 4);
    node.owners.set(Some(owner(ME, 4)));
    until("the local owner confirms the ack", || outbox.kinds().last().unwrap() == "confirm").await;
}

/// Returns the attaches that were sent to the other node since the last call.
fn sent_attaches(node: &TestNode) -> Vec<Attempt> {
    let of = |(_, message)| if let SessionMessage::ToOwner(ToOwner::Attach { attempt, .. }) = message { Some(attempt) } else { None };
    node.peers.take().into_iter().filter_map(of).collect()
}

#[actix_web::test]
async fn unknown_payload_causes_a_reattach() {
    tokio::time::pause();
    let node = TestNode::new(offering());
    let (outbox, _) = node.welcomed().await;
    node.registry.disowned(SHARD);
    node.owners.set(Some(owner(OTHER, 2)));
    node.sessions.maintain_once().await;
    let [attempt] = sent_attaches(&node)[..] else { panic!("expected one attach") };
    let Action::Offer(mut large) = offer("b", Scope::User, 5) else { unreachable!() };
    large.payload = Payload(format!("\"{}\"", "x".repeat(500)).into());
    let (cache, items) = (PayloadCache::default(), vec![Item::Resumed, Item::Do(Action::Offer(large))]);

    cache.send(ME, items.clone(), |_, _| Ok::<(), ()>(())).unwrap();
    let arrive = |items, payload: Option<_>| {
        let message = SessionMessage::ToEdgeCached { payload: payload.unwrap(), message: ToEdge { attempt, shard: SHARD, term: 2, items } };
        node.service.told(OTHER, message.encode().into());
        Ok::<(), ()>(())
    };
    cache.send(ME, items, arrive).unwrap();
    until("the session re-attaches", || !sent_attaches(&node).is_empty()).await;
    assert_eq!(outbox.kinds(), ["welcome", "offer"]);
}

#[actix_web::test]
async fn attach_is_retried_until_owner_is_reachable() {
    tokio::time::pause();
    let node = TestNode::new(offering());
    let (_, handle) = node.welcomed().await;
    node.registry.disowned(SHARD);
    node.peers.go_down();
    node.owners.set(Some(owner(OTHER, 2)));
    node.sessions.maintain_once().await;
    send_ack(&handle, "a");
    node.peers.come_up();
    until(
        "the attach is sent",
        || matches!(&node.peers.take()[..], [(OTHER, SessionMessage::ToOwner(ToOwner::Attach { messages, .. }))] if messages.len() == 1),
    )
    .await;
}

#[actix_web::test]
async fn detach_is_retried_until_an_owner_is_reachable() {
    tokio::time::pause();
    let node = TestNode::new(offering());
    let (_, handle) = node.welcomed().await;
    node.owners.set(None);
    node.sessions.close(&handle, Departure::Closed);
    node.sessions.maintain_once().await;
    assert!(node.detaches().is_empty());
    node.owners.set(Some(owner(ME, 1)));
    until("the detach is proposed", || node.detaches() == [(connection(1), Departure::Closed)]).await;
    let (outbox, handle) = node.connect(attach("phone", 2));
    until("the welcome arrives", || !outbox.kinds().is_empty()).await;
    node.owners.set(None);
    node.sessions.close(&handle, Departure::Lost);
    node.owners.set(Some(owner(OTHER, 2)));
    node.sessions.maintain_once().await;
    assert!(matches!(&node.peers.take()[..], [(OTHER, SessionMessage::ToOwner(ToOwner::Gone { .. }))]));
    assert_eq!(node.detaches().len(), 1);
    assert_eq!(node.sessions.count(), 0);
}

#[actix_web::test]
async fn remote_connection_is_served_like_local() {
    tokio::time::pause();
    let node = TestNode::new(offering());
    node.receive(remote_hello(1));
    let welcome = node.next_sent().await;
    assert_eq!((welcome.attempt, welcome.shard, welcome.term), (attempt(1), SHARD, 1));
    assert!(matches!(&welcome.items[..], [Item::Welcome { .. }, Item::Do(Action::Offer(_))]));
    let messages = vec![DeviceMessage::Ack { ack: ack("a"), number: 5 }];
    node.receive(ToOwner::Messages { user: user("u1"), attempt: attempt(1), messages });
    assert!(matches!(&node.next_sent().await.items[..], [Item::Answer { number: 5, .. }]));
    let notice = node.registry.notice(user("u1"), engagement("flash"), Payload("1".into()), Targets::All);
    assert_eq!(notice.await, Ok(1));
    assert!(matches!(&node.next_sent().await.items[..], [Item::Notice { .. }]));
    let hide =
        || ToOwner::Posted { user: user("u1"), device: device("laptop"), messages: vec![DeviceMessage::Visible(Visibility::Hidden)] };
    node.receive(hide());
    assert_eq!(node.next_sent().await.items, [Item::Visible(Visibility::Hidden)]);
    let token = NewToken { expires_at_ms: 9, tags: Tags::default(), issued_at: 7 };
    node.receive(ToOwner::NewToken { user: user("u1"), device: device("laptop"), token: token.clone() });
    assert_eq!(node.next_sent().await.items, [Item::NewToken(token)]);
    // The edge must learn of an ack posted outside the connection.
    let posted = Command::Ack { user: user("u1"), by: By::posted(device("laptop")), ack: ack("a") };
    assert!(node.registry.call(posted).await.is_ok());
    assert!(matches!(&node.next_sent().await.items[..], [Item::Noted { step: 1, .. }]));
    node.receive(ToOwner::Gone { user: user("u1"), device: device("laptop"), attempt: attempt(1), departure: Departure::Closed });
    until("the connection is detached", || node.detaches() == [(remote(1), Departure::Closed)]).await;
}

/// Otherwise the hello would permanently close the connection that the device has since opened elsewhere.
#[actix_web::test]
async fn delayed_hello_does_not_replace_newer_connection() {
    tokio::time::pause();
    let (ledger, now_ms) = (Arc::<LoneLedger>::default(), clock::cluster_ms());
    ledger.apply(Command::Attach { user: user("u1"), attach: attach("laptop", 7) }, LedgerTime(now_ms - 2_000));
    let shared_ledger = Arc::clone(&ledger);
    let node =
        TestNode::new(FakeLedger::new(move |command| Some(Ok(shared_ledger.apply(command.clone(), LedgerTime(clock::cluster_ms()))))));
    node.receive_delayed(Millis(5_000), remote_hello(1));
    assert_eq!(node.next_sent().await.items, [Item::Refused { why: AttachRefused::Late, acks: Vec::new() }]);
    let devices = ledger.ledger().user(&user("u1")).unwrap().devices;
    assert_eq!(devices.iter().map(|device| (device.connection, device.lease_until)).collect::<Vec<_>>(), [(connection(7), None)]);
}

#[actix_web::test]
async fn transit_delay_has_threshold_and_cap() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    for (number, delay) in (1..).zip([90, 2_000, 3_600_000].map(Millis)) {
        node.receive_delayed(delay, remote_hello(number));
        node.next_sent().await;
    }
    let waited: Vec<Millis> = node.attaches().iter().map(|attach| attach.waited).collect();
    assert_eq!(waited, [0, 2_000, Limits::default().lease_ms].map(Millis));
}

#[actix_web::test]
async fn attach_is_timestamped() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    node.owners.set(Some(owner(OTHER, 2)));
    let _phone = node.connect(attach("phone", 1));
    let sent = node.peers.take_as_sent();
    let [(OTHER, SessionMessage::ToOwnerAt { sent_at_ms, message: ToOwner::Attach { .. } })] = &sent[..] else { panic!("{sent:?}") };
    assert!(*sent_at_ms <= clock::monotonic_ms());
}

#[actix_web::test]
async fn post_fails_without_reachable_owner() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    let post = || {
        node.sessions.post(ToOwner::Posted {
            user: user("u1"),
            device: device("phone"),
            messages: vec![DeviceMessage::Visible(Visibility::Hidden)],
        })
    };
    assert_eq!(post(), Ok(()));
    node.registry.disowned(SHARD);
    assert_eq!(post(), Err(CallError::Unavailable));
    node.owners.set(Some(owner(OTHER, 2)));
    assert_eq!(post(), Ok(()));
    node.peers.go_down();
    assert_eq!(post(), Err(CallError::Unavailable));
    node.owners.set(None);
    assert_eq!(post(), Err(CallError::Unavailable));
}

/// Otherwise a notice sent just after a takeover would miss devices that are still connected.
#[actix_web::test]
async fn notice_waits_for_devices_after_takeover() {
    tokio::time::pause();
    let ledger = FakeLedger::new(|command| match command {
        Command::Attach { .. } => None,
        _ => Some(Ok(success(command))),
    });
    let node = TestNode::with(ledger, Limits { request_timeout_ms: 600_000, ..Limits::default() });
    let send = || node.registry.notice(user("u1"), engagement("flash"), Payload("1".into()), Targets::All);
    let readable = Arc::clone(&node.ledger.readable);
    let report = || readable.apply(Command::Attach { user: user("u1"), attach: attach("phone", 1) }, LedgerTime(1));
    report();
    readable.apply(Command::take_over(Settings::default()), LedgerTime(1));
    assert_eq!(send().await, Err(CallError::Unavailable), "the edge is about to re-attach the device");
    report();
    let (outbox, _) = node.connect(attach("phone", 1));
    until("the attach is proposed", || node.ledger.held_count() == 1).await;
    assert_eq!(send().await, Err(CallError::Unavailable));
    let attach = node.ledger.commands()[0].clone();
    node.ledger.release(Ok(success(&attach)));
    until("the welcome arrives", || !outbox.kinds().is_empty()).await;
    assert_eq!(send().await, Ok(1));
    node.registry.disowned(SHARD);
    assert_eq!(send().await, Err(CallError::Unavailable));
}

#[actix_web::test]
async fn notice_stops_waiting_for_absent_devices() {
    tokio::time::pause();
    let node = TestNode::with(FakeLedger::accepting_all(), Limits { request_timeout_ms: 0, ..Limits::default() });
    let readable = Arc::clone(&node.ledger.readable);
    readable.apply(Command::Attach { user: user("u1"), attach: attach("phone", 1) }, LedgerTime(1));
    readable.apply(Command::take_over(Settings::default()), LedgerTime(1));
    assert_eq!(node.registry.notice(user("u1"), engagement("flash"), Payload("1".into()), Targets::All).await, Ok(0));
}

#[actix_web::test]
async fn effects_before_attach_result_are_dropped() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::new(|command| match command {
        Command::Attach { .. } => None,
        _ => Some(Ok(success_with(command, vec![effect(remote(1), Action::CaughtUp)]))),
    }));
    node.receive(remote_hello(1));
    until("the attach is proposed", || node.ledger.held_count() == 1).await;
    node.registry.dispatch_effects(vec![effect(remote(1), Action::CaughtUp)]);
    node.receive(remote_hello(2));
    until("the second attach is proposed", || node.ledger.held_count() == 2).await;
    for _ in 0..2 {
        let attach = node.ledger.commands()[0].clone();
        node.ledger.release(Ok(success(&attach)));
    }
    // The result of the first attempt is ignored.
    let welcome = node.next_sent().await;
    assert_eq!((welcome.attempt, welcome.items.len()), (attempt(2), 1));
    node.registry.dispatch_effects(vec![effect(remote(1), Action::CaughtUp)]);
    assert_eq!(node.next_sent().await.items, [Item::Do(Action::CaughtUp)]);
}

#[actix_web::test]
async fn acks_follow_hello_but_precede_reattach() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    let kinds = |node: &TestNode| -> Vec<&str> {
        let kind = |command: &Command| if matches!(command, Command::Ack { .. }) { "ack" } else { "attach" };
        node.ledger.commands().iter().map(kind).collect()
    };
    let with_ack = |message: ToOwner, greeting: Greeting| match message {
        ToOwner::Attach { user, attempt, attach, .. } => {
            let messages = vec![DeviceMessage::Ack { ack: ack("a"), number: 0 }];
            ToOwner::Attach { user, attempt, attach: Box::new(Attach { greeting, ..*attach }), messages }
        }
        other => other,
    };
    node.receive(with_ack(remote_hello(1), Greeting::Hello));
    until("the hello and ack are proposed", || kinds(&node) == ["attach", "ack"]).await;
    let again = Greeting::Again { window: None, steps: Vec::new(), is_caught_up: true };
    node.receive(with_ack(remote_hello(2), again));
    until("the ack and re-attach are proposed", || kinds(&node) == ["attach", "ack", "ack", "attach"]).await;
    until("the session resumes", || node.sent().iter().any(|to_edge| to_edge.attempt.number == 2 && to_edge.items == [Item::Resumed]))
        .await;
}

#[actix_web::test]
async fn unowned_shard_is_not_served() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    node.registry.disowned(SHARD);
    node.receive(remote_hello(1));
    assert_eq!(node.next_sent().await.items, [Item::NotNow]);
    node.receive(ToOwner::Messages { user: user("u1"), attempt: attempt(1), messages: vec![DeviceMessage::Visible(Visibility::Hidden)] });
    assert_eq!(node.next_sent().await.items, [Item::NotNow]);
    assert!(node.ledger.commands().is_empty() && node.registry.actor_count() == 0);
}

#[actix_web::test]
async fn lost_shard_releases_connections_and_callers() {
    tokio::time::pause();
    let ledger = FakeLedger::new(|command| match command {
        Command::Withdraw { .. } => None,
        _ => Some(Ok(success(command))),
    });
    let node = TestNode::with(ledger, Limits { user_in_flight_max: 1, ..Limits::default() });
    node.receive(remote_hello(1));
    node.next_sent().await;
    let call = || node.registry.call(Command::Withdraw { user: user("u1"), id: engagement("a") });
    let (mut proposed, mut waiting) = (call(), call());
    assert!(poll!(&mut proposed).is_pending() && poll!(&mut waiting).is_pending());
    until("one call is in flight", || node.ledger.held_count() == 1).await;
    node.registry.disowned(SHARD);
    assert_eq!(waiting.await, Err(CallError::Unavailable));
    node.registry.owned(SHARD, 2);
    node.registry.dispatch_effects(vec![effect(remote(1), Action::CaughtUp)]);
    node.ledger.release(Err(ProposeError::Unknown));
    assert_eq!(proposed.await, Err(CallError::Unknown));
    // The connection belongs to an earlier epoch, so it gets neither effects nor a re-attach request.
    node.receive(remote_hello(2));
    assert_eq!(node.next_sent().await.term, 2);
    assert!(node.detaches().is_empty());
}

#[actix_web::test]
async fn broken_link_loses_only_its_connections() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    let (outbox, _) = node.connect(attach("phone", 1));
    node.receive(remote_hello(1));
    until("both are welcomed", || !outbox.kinds().is_empty() && !node.sent().is_empty()).await;
    node.registry.edge_lost(OTHER);
    until("the remote connection is detached", || node.detaches() == [(remote(1), Departure::Lost)]).await;
    node.registry.dispatch_effects(vec![effect(connection(1), Action::CaughtUp), effect(remote(1), Action::CaughtUp)]);
    until("the local connection gets its effect", || outbox.kinds().len() == 2).await;
    assert!(node.sent().is_empty());
}

#[actix_web::test]
async fn acks_racing_with_merge_are_applied() {
    tokio::time::pause();
    let node = TestNode::new(offering());
    let users: Arc<dyn Users> = node.registry.clone();
    node.registry.set_cluster_users(&users);
    let (outbox, handle) = node.welcomed().await;
    node.registry.dispatch_effects(vec![effect(connection(1), Action::Close(CloseReason::Merged))]);
    // The owner receives this ack after it has detached the connection.
    send_ack(&handle, "a");
    until("the connection closes", || outbox.close_code() == Some(4409)).await;
    send_ack(&handle, "b");
    node.sessions.close(&handle, Departure::Closed);
    let posted = |command: &Command| match command {
        Command::Ack { by, ack, .. } if by.connection.is_none() => Some(ack.id.to_string()),
        _ => None,
    };
    until("both acks are applied", || node.ledger.commands().iter().filter_map(posted).eq(["a", "b"])).await;
    assert_eq!(outbox.kinds(), ["welcome", "offer"], "late acks get no response");
}

#[actix_web::test]
async fn missed_message_triggers_reattach_when_link_recovers() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    node.receive(remote_hello(1));
    node.next_sent().await;
    node.peers.go_down();
    node.registry.dispatch_effects(vec![effect(remote(1), Action::CaughtUp)]);
    until("the connection is detached", || node.detaches() == [(remote(1), Departure::Lost)]).await;
    node.peers.come_up();
    let to_edge = node.next_sent().await;
    assert_eq!((to_edge.attempt, &to_edge.items[..]), (attempt(1), &[Item::NotNow][..]));
}

#[actix_web::test]
async fn connections_survive_actor_death() {
    let node = TestNode::new(offering());
    let dying = actix_rt::Arbiter::new();
    node.registry.place(dying.handle());
    let (outbox, handle) = node.welcomed().await;
    dying.stop();
    dying.join().unwrap();
    until("the session re-attaches", || node.attaches().len() == 2).await;
    send_ack(&handle, "a");
    until("the ack is confirmed", || outbox.kinds() == ["welcome", "offer", "confirm"]).await;
    assert_eq!(outbox.close_code(), None);
}

#[actix_web::test]
async fn large_step_is_split_in_order() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::new(|command| match command {
        Command::Attach { .. } => {
            let mut effects: Vec<_> = (0..40).map(|at| effect(remote(1), offer(&format!("a{at}"), Scope::User, 16_000))).collect();
            let reason = WithdrawReason::Moved;
            effects.push(effect(remote(1), Action::Withdraw { id: engagement("z"), window: window("w1"), reason, at: LedgerTime(1) }));
            Some(Ok(success_with(command, effects)))
        }
        _ => Some(Ok(success(command))),
    }));
    node.receive(remote_hello(1));
    let mut parts = Vec::new();
    until("all parts are sent", || {
        parts.extend(node.sent());
        parts.iter().map(|to_edge| to_edge.items.len()).sum::<usize>() == 42
    })
    .await;
    assert!((5..=8).contains(&parts.len()), "{}", parts.len());
    assert!(matches!(parts[0].items[0], Item::Welcome { .. }));
    assert!(matches!(parts.last().unwrap().items.last().unwrap(), Item::Do(Action::Withdraw { .. })));
    assert!(parts.iter().all(|to_edge| SessionMessage::ToEdge(to_edge.clone()).encode().len() < 160_000));
}
