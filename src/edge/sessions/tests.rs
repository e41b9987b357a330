//! What connections notice of owners that change, and what owners hear of connections, here and over links.

use super::*;
use crate::edge::session::ClientRequest;
use crate::edge::testing::fakes::{
    FakeLedger, ack, attach, connection, device, effect, engagement, offer, until, user, window, yes, yes_and,
};
use crate::edge::testing::harness::{FakeOutbox, ME, OTHER, SHARD, TestNode, owner};
use crate::ledger::Command;
use crate::ledger::campaign::tags::Tags;
use crate::ledger::model::command::{Attach, By, Greeting, Key, Visibility};
use crate::ledger::model::effect::{Action, CloseReason, WithdrawReason};
use crate::ledger::model::engagement::{Payload, Scope, Targets};
use crate::ledger::model::ids::EdgeId;
use crate::ledger::model::limits::Settings;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::owner::limits::Limits;
use crate::owner::session_message::SessionMessage;
use crate::ports::calls::CallError;
use crate::ports::calls::Users;
use crate::ports::peers::{NodeId, Serve as _};
use crate::ports::session::{AttachRefused, Attempt, DeviceMessage, Item, NewToken};
use crate::ports::testing::LoneLedger;
use crate::ports::{CarryOut as _, ProposeError};
use futures_util::poll;
use std::time::Duration;

fn say_ack(handle: &Arc<SessionHandle>, name: &str) {
    let heard = vec![ClientRequest { said: DeviceMessage::Ack { ack: ack(name), number: 0 }, reference: Some(7) }];
    assert!(handle.say(heard).is_empty());
}

/// A ledger that offers `a` to whom says hello.
fn offering() -> Arc<FakeLedger> {
    FakeLedger::new(|command| match command {
        Command::Attach { attach, .. } if attach.greeting == Greeting::Hello => {
            Some(Ok(yes_and(command, vec![effect(attach.connection, offer("a", Scope::User, 5))])))
        }
        _ => Some(Ok(yes(command))),
    })
}

impl TestNode {
    async fn welcomed(&self) -> (Arc<FakeOutbox>, Arc<SessionHandle>) {
        let (outbox, handle) = self.connect(attach("phone", 1));
        until("it has its offer", || outbox.kinds() == ["welcome", "offer"]).await;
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

    fn hear(&self, message: ToOwner) {
        self.service.told(OTHER, SessionMessage::ToOwner(message).encode().into());
    }

    /// The same, of a message that says when it was sent, and was held up for so long.
    fn hear_late(&self, delay: Millis, message: ToOwner) {
        self.owners.hold_up(delay);
        self.service.told(OTHER, SessionMessage::ToOwnerAt { sent_at_ms: 0, message }.encode().into());
    }

    /// Takes what was told to connections of the other node.
    fn sent(&self) -> Vec<ToEdge> {
        let words = |(to, letter): (NodeId, SessionMessage)| match letter {
            SessionMessage::ToEdge(words) if to == OTHER => Some(words),
            _ => None,
        };
        self.peers.take().into_iter().filter_map(words).collect()
    }

    /// The next that is told to a connection of the other node.
    async fn next_sent(&self) -> ToEdge {
        let mut sent = Vec::new();
        until("something is sent", || {
            sent = self.sent();
            !sent.is_empty()
        })
        .await;
        assert_eq!(sent.len(), 1, "{sent:?}");
        sent.remove(0)
    }
}

/// A connection of a device on the other node.
fn far(number: u64) -> ConnectionId {
    ConnectionId { edge: EdgeId(9), number }
}

fn attempt(number: u32) -> Attempt {
    Attempt { connection: far(1), number }
}

fn far_hello(number: u32) -> ToOwner {
    let attach = Attach { connection: far(1), ..attach("laptop", 1) };
    ToOwner::Attach { user: user("u1"), attempt: attempt(number), attach: Box::new(attach), said: Vec::new() }
}

#[actix_web::test]
async fn a_connection_notices_nothing_of_a_reign_that_ends_and_begins_again() {
    tokio::time::pause();
    let house = TestNode::new(offering());
    let (outbox, handle) = house.welcomed().await;
    house.owners.set(None);
    house.registry.disowned(SHARD);
    say_ack(&handle, "a");
    house.registry.owned(SHARD, 2);
    house.owners.set(Some(owner(ME, 2)));
    until("its ack is answered", || outbox.kinds() == ["welcome", "offer", "confirm"]).await;
    until("it is attached again", || house.attaches().len() == 2).await;
    assert!(matches!(&house.attaches()[1].greeting, Greeting::Again { steps, .. } if steps.len() == 1));
    house.registry.carry_out(vec![effect(connection(1), Action::CaughtUp)]);
    until("it hears effects", || outbox.kinds().len() == 4).await;
    assert!(house.detaches().is_empty() && outbox.close_code().is_none());
}

#[actix_web::test]
async fn what_an_owner_says_after_its_lease_is_dropped_and_asked_for_again() {
    tokio::time::pause();
    let house = TestNode::new(offering());
    let (outbox, _) = house.welcomed().await;
    house.owners.valid_from(2);
    house.registry.carry_out(vec![effect(connection(1), offer("b", Scope::User, 5))]);
    until("it asks again", || house.attaches().len() > 1).await;
    assert_eq!(outbox.kinds(), ["welcome", "offer"]);
    house.owners.valid_from(1);
    until("it is attached", || {
        house.registry.carry_out(vec![effect(connection(1), Action::CaughtUp)]);
        outbox.kinds().len() > 2
    })
    .await;
    assert_eq!(outbox.kinds()[2], "caught_up");
}

#[actix_web::test]
async fn what_is_held_is_taken_back_when_the_lease_has_run_out() {
    tokio::time::pause();
    let house = TestNode::new(offering());
    let (outbox, _) = house.welcomed().await;
    house.owners.leave(Duration::from_millis(300));
    house.owners.set(None);
    house.sessions.tend_once().await;
    assert_eq!(outbox.kinds().len(), 2, "the lease is on");
    until("it is taken back", || outbox.kinds().len() == 3).await;
    let withdraw = &outbox.messages()[2];
    assert_eq!((&withdraw["type"], &withdraw["id"], &withdraw["reason"]), (&"withdraw".into(), &"a".into(), &"moved".into()));
    assert_eq!(outbox.close_code(), None);
}

#[actix_web::test]
async fn a_connection_goes_on_with_an_owner_on_another_node_and_comes_back() {
    tokio::time::pause();
    let house = TestNode::new(offering());
    let (outbox, handle) = house.welcomed().await;
    house.registry.disowned(SHARD);
    house.owners.set(Some(owner(OTHER, 2)));
    let mut letters = Vec::new();
    until("the other node is asked", || {
        letters = house.peers.take();
        !letters.is_empty()
    })
    .await;
    let [(OTHER, SessionMessage::ToOwner(ToOwner::Attach { attempt, attach, .. }))] = &letters[..] else { panic!("{letters:?}") };
    assert!(matches!(attach.greeting, Greeting::Again { .. }) && attach.open.len() == 1);
    let tell = |number, term, item| {
        let words = ToEdge { attempt: Attempt { number, ..*attempt }, shard: SHARD, term, items: vec![item] };
        house.service.told(OTHER, SessionMessage::ToEdge(words).encode().into());
    };
    tell(attempt.number, 2, Item::Resumed);
    tell(attempt.number - 1, 2, Item::Do(Action::CaughtUp));
    assert_eq!(outbox.kinds().len(), 2, "an earlier attempt means nothing");
    tell(attempt.number, 2, Item::Do(Action::CaughtUp));
    assert_eq!(outbox.kinds().len(), 3);
    say_ack(&handle, "a");
    assert!(matches!(&house.peers.take()[..], [(OTHER, SessionMessage::ToOwner(ToOwner::Said { said, .. }))] if said.len() == 1));
    // What is said in another term makes it ask anew.
    tell(attempt.number, 3, Item::Do(Action::CaughtUp));
    until(
        "it is asked anew",
        || matches!(&house.peers.take()[..], [(OTHER, SessionMessage::ToOwner(ToOwner::Attach { said, .. }))] if said.len() == 1),
    )
    .await;
    assert_eq!(outbox.kinds().len(), 3);
    house.registry.owned(SHARD, 4);
    house.owners.set(Some(owner(ME, 4)));
    until("its ack is answered here", || outbox.kinds().last().unwrap() == "confirm").await;
}

#[actix_web::test]
async fn what_is_said_to_an_owner_is_whole_while_another_member_was_never_met() {
    tokio::time::pause();
    let house = TestNode::new(offering());
    house.owners.set(Some(owner(OTHER, 2)));
    let key = Key { id: engagement("a"), window: window("w1") };
    let said = vec![DeviceMessage::dismiss(key, Some(Payload("\"later\"".into())))];
    let posted = ToOwner::Posted { user: user("u1"), device: device("phone"), said };
    assert!(house.sessions.post(posted.clone()).is_ok());
    assert_eq!(house.peers.take(), [(OTHER, SessionMessage::ToOwner(posted))]);
}

#[actix_web::test]
async fn an_owner_that_can_not_be_reached_is_asked_until_it_can() {
    tokio::time::pause();
    let house = TestNode::new(offering());
    let (_, handle) = house.welcomed().await;
    house.registry.disowned(SHARD);
    house.peers.go_down();
    house.owners.set(Some(owner(OTHER, 2)));
    house.sessions.tend_once().await;
    say_ack(&handle, "a");
    house.peers.come_up();
    until(
        "it is asked",
        || matches!(&house.peers.take()[..], [(OTHER, SessionMessage::ToOwner(ToOwner::Attach { said, .. }))] if said.len() == 1),
    )
    .await;
}

#[actix_web::test]
async fn a_farewell_is_said_as_soon_as_it_can_be_or_not_at_all_to_another_owner() {
    tokio::time::pause();
    let house = TestNode::new(offering());
    let (_, handle) = house.welcomed().await;
    house.owners.set(None);
    house.sessions.close(&handle, Departure::Closed);
    house.sessions.tend_once().await;
    assert!(house.detaches().is_empty());
    house.owners.set(Some(owner(ME, 1)));
    until("it is said", || house.detaches() == [(connection(1), Departure::Closed)]).await;
    let (outbox, handle) = house.connect(attach("phone", 2));
    until("it is welcome", || !outbox.kinds().is_empty()).await;
    house.owners.set(None);
    house.sessions.close(&handle, Departure::Lost);
    house.owners.set(Some(owner(OTHER, 2)));
    house.sessions.tend_once().await;
    assert!(house.peers.take().is_empty() && house.detaches().len() == 1);
    assert_eq!(house.sessions.count(), 0);
}

#[actix_web::test]
async fn a_connection_of_another_node_is_served_like_one_of_this_node() {
    tokio::time::pause();
    let house = TestNode::new(offering());
    house.hear(far_hello(1));
    let welcome = house.next_sent().await;
    assert_eq!((welcome.attempt, welcome.shard, welcome.term), (attempt(1), SHARD, 1));
    assert!(matches!(&welcome.items[..], [Item::Welcome { .. }, Item::Do(Action::Offer(_))]));
    let said = vec![DeviceMessage::Ack { ack: ack("a"), number: 5 }];
    house.hear(ToOwner::Said { user: user("u1"), attempt: attempt(1), said });
    assert!(matches!(&house.next_sent().await.items[..], [Item::Answer { number: 5, .. }]));
    let notice = house.registry.notice(user("u1"), engagement("flash"), Payload("1".into()), Targets::All);
    assert_eq!(notice.await, Ok(1));
    assert!(matches!(&house.next_sent().await.items[..], [Item::Notice { .. }]));
    let hide = || ToOwner::Posted { user: user("u1"), device: device("laptop"), said: vec![DeviceMessage::Visible(Visibility::Hidden)] };
    house.hear(hide());
    assert_eq!(house.next_sent().await.items, [Item::Visible(Visibility::Hidden)]);
    let token = NewToken { expires_at_ms: 9, tags: Tags::default(), issued_at: 7 };
    house.hear(ToOwner::NewToken { user: user("u1"), device: device("laptop"), token: token.clone() });
    assert_eq!(house.next_sent().await.items, [Item::NewToken(token.clone())]);
    house.peers.grow_old();
    let renew = ToOwner::Renew { user: user("u1"), device: device("laptop"), expires_at_ms: 9 };
    for message in [ToOwner::NewToken { user: user("u1"), device: device("laptop"), token }, renew] {
        house.hear(message);
        assert_eq!(house.next_sent().await.items, [Item::Renew { expires_at_ms: 9 }], "a node of the version before knows no more");
    }
    house.hear(hide());
    // What it acks elsewhere, its edge must know.
    let posted = Command::Ack { user: user("u1"), by: By::posted(device("laptop")), ack: ack("a") };
    assert!(house.registry.call(posted).await.is_ok());
    assert!(matches!(&house.next_sent().await.items[..], [Item::Noted { step: 1, .. }]));
    house.hear(ToOwner::Gone { user: user("u1"), device: device("laptop"), attempt: attempt(1), departure: Departure::Closed });
    until("the ledger knows", || house.detaches() == [(far(1), Departure::Closed)]).await;
}

/// It ended the connection that the device had made elsewhere meanwhile, for good.
#[actix_web::test]
async fn a_hello_that_was_long_on_its_way_does_not_replace_a_newer_connection() {
    tokio::time::pause();
    let (ledger, now_ms) = (Arc::<LoneLedger>::default(), clock::cluster_ms());
    ledger.apply(Command::Attach { user: user("u1"), attach: attach("laptop", 7) }, LedgerTime(now_ms - 2_000));
    let asked = Arc::clone(&ledger);
    let house = TestNode::new(FakeLedger::new(move |command| Some(Ok(asked.apply(command.clone(), LedgerTime(clock::cluster_ms()))))));
    house.hear_late(Millis(5_000), far_hello(1));
    assert_eq!(house.next_sent().await.items, [Item::Refused { why: AttachRefused::Late, acks: Vec::new() }]);
    let devices = ledger.ledger().user(&user("u1")).unwrap().devices;
    assert_eq!(devices.iter().map(|device| (device.connection, device.lease_until)).collect::<Vec<_>>(), [(connection(7), None)]);
}

#[actix_web::test]
async fn a_short_delay_says_nothing_and_a_long_one_makes_a_hello_no_older_than_a_lease() {
    tokio::time::pause();
    let house = TestNode::new(FakeLedger::agreeable());
    for (number, delay) in (1..).zip([90, 2_000, 3_600_000].map(Millis)) {
        house.hear_late(delay, far_hello(number));
        house.next_sent().await;
    }
    let waited: Vec<Millis> = house.attaches().iter().map(|attach| attach.waited).collect();
    assert_eq!(waited, [0, 2_000, Limits::default().lease_ms].map(Millis));
}

#[actix_web::test]
async fn an_attach_tells_newer_nodes_when_it_was_sent() {
    tokio::time::pause();
    let house = TestNode::new(FakeLedger::agreeable());
    house.owners.set(Some(owner(OTHER, 2)));
    let _newer = house.connect(attach("phone", 1));
    let sent = house.peers.take_as_sent();
    let [(OTHER, SessionMessage::ToOwnerAt { sent_at_ms, message: ToOwner::Attach { .. } })] = &sent[..] else { panic!("{sent:?}") };
    assert!(*sent_at_ms <= clock::monotonic_ms());
    house.peers.grow_old();
    let _older = house.connect(attach("laptop", 2));
    assert!(matches!(&house.peers.take_as_sent()[..], [(OTHER, SessionMessage::ToOwner(ToOwner::Attach { .. }))]));
}

#[actix_web::test]
async fn what_is_posted_is_taken_or_its_device_told_that_it_is_not() {
    tokio::time::pause();
    let house = TestNode::new(FakeLedger::agreeable());
    let post = || {
        house.sessions.post(ToOwner::Posted {
            user: user("u1"),
            device: device("phone"),
            said: vec![DeviceMessage::Visible(Visibility::Hidden)],
        })
    };
    assert_eq!(post(), Ok(()));
    house.registry.disowned(SHARD);
    assert_eq!(post(), Err(CallError::Unavailable));
    house.owners.set(Some(owner(OTHER, 2)));
    assert_eq!(post(), Ok(()));
    house.peers.go_down();
    assert_eq!(post(), Err(CallError::Unavailable));
    house.owners.set(None);
    assert_eq!(post(), Err(CallError::Unavailable));
}

/// It was sent to nobody, though all of the person's devices were there.
#[actix_web::test]
async fn a_notice_waits_for_devices_that_a_new_owner_has_not_heard_of_yet() {
    tokio::time::pause();
    let ledger = FakeLedger::new(|command| match command {
        Command::Attach { .. } => None,
        _ => Some(Ok(yes(command))),
    });
    let house = TestNode::with(ledger, Limits { request_timeout_ms: 600_000, ..Limits::default() });
    let send = || house.registry.notice(user("u1"), engagement("flash"), Payload("1".into()), Targets::All);
    let known = Arc::clone(&house.ledger.readable);
    let report = || known.apply(Command::Attach { user: user("u1"), attach: attach("phone", 1) }, LedgerTime(1));
    report();
    known.apply(Command::take_over(Settings::default()), LedgerTime(1));
    assert_eq!(send().await, Err(CallError::Unavailable), "its edge is about to attach it");
    report();
    let (outbox, _) = house.connect(attach("phone", 1));
    until("it is being attached", || house.ledger.held_count() == 1).await;
    assert_eq!(send().await, Err(CallError::Unavailable));
    let attach = house.ledger.commands()[0].clone();
    house.ledger.release(Ok(yes(&attach)));
    until("it is welcome", || !outbox.kinds().is_empty()).await;
    assert_eq!(send().await, Ok(1));
    house.registry.disowned(SHARD);
    assert_eq!(send().await, Err(CallError::Unavailable));
}

#[actix_web::test]
async fn a_notice_does_not_wait_for_devices_that_do_not_come() {
    tokio::time::pause();
    let house = TestNode::with(FakeLedger::agreeable(), Limits { request_timeout_ms: 0, ..Limits::default() });
    let known = Arc::clone(&house.ledger.readable);
    known.apply(Command::Attach { user: user("u1"), attach: attach("phone", 1) }, LedgerTime(1));
    known.apply(Command::take_over(Settings::default()), LedgerTime(1));
    assert_eq!(house.registry.notice(user("u1"), engagement("flash"), Payload("1".into()), Targets::All).await, Ok(0));
}

#[actix_web::test]
async fn effects_before_the_answer_to_an_attach_are_left_to_the_ledger_to_tell_again() {
    tokio::time::pause();
    let house = TestNode::new(FakeLedger::new(|command| match command {
        Command::Attach { .. } => None,
        _ => Some(Ok(yes_and(command, vec![effect(far(1), Action::CaughtUp)]))),
    }));
    house.hear(far_hello(1));
    until("it is proposed", || house.ledger.held_count() == 1).await;
    house.registry.carry_out(vec![effect(far(1), Action::CaughtUp)]);
    house.hear(far_hello(2));
    until("it is proposed again", || house.ledger.held_count() == 2).await;
    for _ in 0..2 {
        let attach = house.ledger.commands()[0].clone();
        house.ledger.release(Ok(yes(&attach)));
    }
    // The first attempt is answered too; nobody waits for that.
    let welcome = house.next_sent().await;
    assert_eq!((welcome.attempt, welcome.items.len()), (attempt(2), 1));
    house.registry.carry_out(vec![effect(far(1), Action::CaughtUp)]);
    assert_eq!(house.next_sent().await.items, [Item::Do(Action::CaughtUp)]);
}

#[actix_web::test]
async fn acks_go_before_an_attach_that_is_done_again_and_after_a_first_one() {
    tokio::time::pause();
    let house = TestNode::new(FakeLedger::agreeable());
    let kinds = |house: &TestNode| -> Vec<&str> {
        let kind = |command: &Command| if matches!(command, Command::Ack { .. }) { "ack" } else { "attach" };
        house.ledger.commands().iter().map(kind).collect()
    };
    let with_ack = |message: ToOwner, greeting: Greeting| match message {
        ToOwner::Attach { user, attempt, attach, .. } => {
            let said = vec![DeviceMessage::Ack { ack: ack("a"), number: 0 }];
            ToOwner::Attach { user, attempt, attach: Box::new(Attach { greeting, ..*attach }), said }
        }
        other => other,
    };
    house.hear(with_ack(far_hello(1), Greeting::Hello));
    until("all is proposed", || kinds(&house) == ["attach", "ack"]).await;
    let again = Greeting::Again { window: None, steps: Vec::new(), is_caught_up: true };
    house.hear(with_ack(far_hello(2), again));
    until("all is proposed again", || kinds(&house) == ["attach", "ack", "ack", "attach"]).await;
    until("it is told", || house.sent().iter().any(|words| words.attempt.number == 2 && words.items == [Item::Resumed])).await;
}

#[actix_web::test]
async fn a_shard_that_is_not_owned_is_not_served() {
    tokio::time::pause();
    let house = TestNode::new(FakeLedger::agreeable());
    house.registry.disowned(SHARD);
    house.hear(far_hello(1));
    assert_eq!(house.next_sent().await.items, [Item::NotNow]);
    house.hear(ToOwner::Said { user: user("u1"), attempt: attempt(1), said: vec![DeviceMessage::Visible(Visibility::Hidden)] });
    assert_eq!(house.next_sent().await.items, [Item::NotNow]);
    assert!(house.ledger.commands().is_empty() && house.registry.actor_count() == 0);
}

#[actix_web::test]
async fn a_shard_that_is_lost_leaves_no_connection_and_no_caller_waiting() {
    tokio::time::pause();
    let ledger = FakeLedger::new(|command| match command {
        Command::Withdraw { .. } => None,
        _ => Some(Ok(yes(command))),
    });
    let house = TestNode::with(ledger, Limits { user_in_flight_max: 1, ..Limits::default() });
    house.hear(far_hello(1));
    house.next_sent().await;
    let call = || house.registry.call(Command::Withdraw { user: user("u1"), id: engagement("a") });
    let (mut proposed, mut waiting) = (call(), call());
    assert!(poll!(&mut proposed).is_pending() && poll!(&mut waiting).is_pending());
    until("one is in flight", || house.ledger.held_count() == 1).await;
    house.registry.disowned(SHARD);
    assert_eq!(waiting.await, Err(CallError::Unavailable));
    house.registry.owned(SHARD, 2);
    house.registry.carry_out(vec![effect(far(1), Action::CaughtUp)]);
    house.ledger.release(Err(ProposeError::Unknown));
    assert_eq!(proposed.await, Err(CallError::Unknown));
    // The connection is another reign's: it is neither told nor sent back.
    house.hear(far_hello(2));
    assert_eq!(house.next_sent().await.term, 2);
    assert!(house.detaches().is_empty());
}

#[actix_web::test]
async fn the_connections_of_a_node_whose_link_broke_are_lost_and_no_others() {
    tokio::time::pause();
    let house = TestNode::new(FakeLedger::agreeable());
    let (outbox, _) = house.connect(attach("phone", 1));
    house.hear(far_hello(1));
    until("both are welcome", || !outbox.kinds().is_empty() && !house.sent().is_empty()).await;
    house.registry.edge_lost(OTHER);
    until("the ledger knows", || house.detaches() == [(far(1), Departure::Lost)]).await;
    house.registry.carry_out(vec![effect(connection(1), Action::CaughtUp), effect(far(1), Action::CaughtUp)]);
    until("the other goes on", || outbox.kinds().len() == 2).await;
    assert!(house.sent().is_empty());
}

#[actix_web::test]
async fn acks_that_cross_the_end_of_an_old_id_count() {
    tokio::time::pause();
    let house = TestNode::new(offering());
    let everyone: Arc<dyn Users> = house.registry.clone();
    house.registry.lead_to(&everyone);
    let (outbox, handle) = house.welcomed().await;
    house.registry.carry_out(vec![effect(connection(1), Action::Close(CloseReason::Merged))]);
    // Its owner hears of this one when it has let the connection go.
    say_ack(&handle, "a");
    until("it is ended", || outbox.close_code() == Some(4409)).await;
    say_ack(&handle, "b");
    house.sessions.close(&handle, Departure::Closed);
    let posted = |command: &Command| match command {
        Command::Ack { by, ack, .. } if by.connection.is_none() => Some(ack.id.to_string()),
        _ => None,
    };
    until("both count", || house.ledger.commands().iter().filter_map(posted).eq(["a", "b"])).await;
    assert_eq!(outbox.kinds(), ["welcome", "offer"], "nobody is there to be answered");
}

#[actix_web::test]
async fn an_edge_that_missed_something_is_told_to_ask_anew_when_it_can_be() {
    tokio::time::pause();
    let house = TestNode::new(FakeLedger::agreeable());
    house.hear(far_hello(1));
    house.next_sent().await;
    house.peers.go_down();
    house.registry.carry_out(vec![effect(far(1), Action::CaughtUp)]);
    until("the ledger knows", || house.detaches() == [(far(1), Departure::Lost)]).await;
    house.peers.come_up();
    let words = house.next_sent().await;
    assert_eq!((words.attempt, &words.items[..]), (attempt(1), &[Item::NotNow][..]));
}

#[actix_web::test]
async fn the_connections_of_an_actor_that_dies_are_attached_anew_and_live_on() {
    let house = TestNode::new(offering());
    let dying = actix_rt::Arbiter::new();
    house.registry.place(dying.handle());
    let (outbox, handle) = house.welcomed().await;
    dying.stop();
    dying.join().unwrap();
    until("it is attached anew", || house.attaches().len() == 2).await;
    say_ack(&handle, "a");
    until("it is served", || outbox.kinds() == ["welcome", "offer", "confirm"]).await;
    assert_eq!(outbox.close_code(), None);
}

#[actix_web::test]
async fn a_big_step_goes_over_the_link_in_parts_and_in_order() {
    tokio::time::pause();
    let house = TestNode::new(FakeLedger::new(|command| match command {
        Command::Attach { .. } => {
            let mut effects: Vec<_> = (0..40).map(|at| effect(far(1), offer(&format!("a{at}"), Scope::User, 16_000))).collect();
            let reason = WithdrawReason::Moved;
            effects.push(effect(far(1), Action::Withdraw { id: engagement("z"), window: window("w1"), reason, at: LedgerTime(1) }));
            Some(Ok(yes_and(command, effects)))
        }
        _ => Some(Ok(yes(command))),
    }));
    house.hear(far_hello(1));
    let mut parts = Vec::new();
    until("all is sent", || {
        parts.extend(house.sent());
        parts.iter().map(|words| words.items.len()).sum::<usize>() == 42
    })
    .await;
    assert!((5..=8).contains(&parts.len()), "{}", parts.len());
    assert!(matches!(parts[0].items[0], Item::Welcome { .. }));
    assert!(matches!(parts.last().unwrap().items.last().unwrap(), Item::Do(Action::Withdraw { .. })));
    assert!(parts.iter().all(|words| SessionMessage::ToEdge(words.clone()).encode().len() < 160_000));
}
