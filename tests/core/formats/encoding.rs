//! Ledger types and the messages between edges and owners survive a round trip through the wire encoding.

use crate::harness::*;
use bytes::Bytes;
use engage::ledger::model::command::{Ack, Attach, By, Departure, Greeting, Key, Visibility};
use engage::ledger::model::effect::{Action, CloseReason, Effect, WithdrawReason};
use engage::ledger::model::engagement::{Engagement, Payload, Scope};
use engage::ledger::model::ids::{DeviceId, EngagementId, ShardId, WindowId};
use engage::ledger::model::reply::{AckReply, AttachReply, Confirm, EndState, ExceededLimit, PublishReply, State};
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::view::{Counts, DeliveryView, EngagementView, UserView};
use engage::ledger::model::window::Window;
use engage::ledger::outcomes::outcome::{CursorExpired, NoticeOutcome, Outcome, OutcomeKind, Reason};
use engage::ledger::targeting::tags::Tags;
use engage::ledger::{Applied, Command, Reply};
use engage::session::messages::{AttachRefused, Attempt, DeviceMessage, Item, NewToken, ToEdge, ToOwner};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt::Debug;

fn assert_round_trip<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: &T) {
    let bytes = postcard::to_vec(value).unwrap();
    let (decoded, rest): (T, _) = postcard::take_from_bytes(&bytes).unwrap();
    assert_eq!((&decoded, rest.len()), (value, 0));
    assert!(postcard::from_bytes::<T>(&bytes[..bytes.len() - 1]).is_err(), "{value:?} still decodes without its last byte");
}

fn id() -> EngagementId {
    EngagementId::parse("ä survey / 1").unwrap()
}

fn window() -> WindowId {
    "wzz1".parse().unwrap()
}

fn open_window() -> Window {
    Window { id: window(), opened_at: LedgerTime(1), closes_at: LedgerTime(u64::MAX) }
}

fn data() -> Option<Payload> {
    Some(Payload(Bytes::from_static(b"{\"q\":[1,null]}")))
}

fn ack_replies() -> Vec<AckReply> {
    let (id, window) = (id(), window());
    let confirm = Confirm {
        id: id.clone(),
        window,
        step: 2,
        steps: 5,
        state: State::InProgress,
        yours: true,
        at: LedgerTime(1_700_000_000_000),
        stored: None,
    };
    let unknown = AckReply::Unknown { id: id.clone(), window };
    vec![AckReply::Confirm(confirm), unknown, AckReply::OutOfRange { id, window, steps: 100 }]
}

fn actions() -> Vec<Action> {
    // A real offer, with a payload and data.
    let mut harness = Harness::new();
    harness.publish(tour("a", 3));
    let ack = harness.build_ack("a", 1, Some("[1]"));
    harness.ack_with("laptop", ack);
    let attach = Command::Attach { user: harness.user.clone(), attach: harness.hello("phone") };
    let offer = harness.apply(attach).effects.remove(0).action;
    assert!(matches!(&offer, Action::Offer(offer) if offer.data.is_some()));
    let mut actions = vec![
        offer,
        Action::Progress { id: id(), window: window(), step: 3, data: data() },
        Action::Progress { id: id(), window: window(), step: 3, data: None },
        Action::Window(open_window()),
        Action::CaughtUp,
        Action::Close(CloseReason::Replaced),
        Action::Close(CloseReason::Forgotten),
    ];
    for reason in [WithdrawReason::Moved, WithdrawReason::DoneElsewhere, WithdrawReason::Withdrawn, WithdrawReason::Expired] {
        actions.push(Action::Withdraw { id: id(), window: window(), reason, at: LedgerTime(7) });
    }
    actions
}

#[test]
fn replies_and_effects_round_trip() {
    let (window, at, closes_at) = (window(), LedgerTime(5), LedgerTime(9));
    let mut replies = vec![
        Reply::Publish(PublishReply::Queued { window, state: State::Offered, closes_at }),
        Reply::Publish(PublishReply::Duplicate { window, state: State::Completed, step: 4, closes_at }),
        Reply::Publish(PublishReply::Different { window, state: State::Dropped }),
        Reply::Attach(AttachReply::Attached { window: open_window(), acks: ack_replies() }),
        Reply::Attach(AttachReply::TooManyDevices { acks: ack_replies() }),
        Reply::Attach(AttachReply::Full),
        Reply::Attach(AttachReply::Replaced),
        Reply::Attach(AttachReply::Late),
        Reply::Publish(PublishReply::Expired),
        Reply::Exceeded(ExceededLimit::Records),
        Reply::Withdraw(None),
        Reply::Withdraw(Some(EndState { state: State::Expired, reason: Some(Reason::MaxOffers), step: 1 })),
        Reply::Done,
    ];
    replies.extend(
        [ExceededLimit::BufferDeliveries, ExceededLimit::BufferBytes, ExceededLimit::Records, ExceededLimit::Ledger]
            .map(|bound| Reply::Publish(PublishReply::Full(bound))),
    );
    replies.extend(ack_replies().into_iter().map(Reply::Ack));
    let harness = Harness::new();
    let connection = harness.hello("phone").connection;
    let effects: Vec<Effect> = actions().into_iter().map(|action| Effect { user: harness.user.clone(), connection, action }).collect();
    for reply in replies {
        assert_round_trip(&Applied { at, reply, effects: effects.clone() });
    }
}

fn new_token() -> NewToken {
    NewToken { expires_at_ms: 4, tags: Tags::new([("plan", "pro")]).unwrap(), issued_at: 3 }
}

#[test]
fn owner_to_edge_messages_round_trip() {
    let mut items = vec![
        Item::Welcome { window: open_window(), at: LedgerTime(3), acks: ack_replies() },
        Item::Resumed,
        Item::NotNow,
        Item::NotTaken { number: u64::MAX },
        Item::Notice { id: id(), payload: data().unwrap(), at: LedgerTime(3) },
        Item::NewToken(new_token()),
    ];
    for why in [AttachRefused::TooManyDevices, AttachRefused::Full, AttachRefused::Replaced, AttachRefused::Overloaded] {
        items.push(Item::Refused { why, acks: ack_replies() });
    }
    items.extend(ack_replies().into_iter().map(|reply| Item::Answer { number: 3, reply }));
    items.extend(actions().into_iter().map(Item::Do));
    let attempt = Attempt { connection: Harness::new().hello("phone").connection, number: 2 };
    for item in &items {
        assert_round_trip(&ToEdge { attempt, shard: ShardId(3), term: 4, items: vec![item.clone()] });
    }
    assert_round_trip(&ToEdge { attempt, shard: ShardId(3), term: 4, items });
}

#[test]
fn edge_to_owner_messages_round_trip() {
    let harness = Harness::new();
    let (user, device) = (harness.user.clone(), DeviceId::parse("phone").unwrap());
    let key = Key { id: id(), window: window() };
    let ack = Ack::new(id(), window(), 2, data());
    let messages = vec![
        DeviceMessage::Ack { ack: ack.clone(), number: 1 },
        DeviceMessage::dismiss(key.clone(), None),
        DeviceMessage::Visible(Visibility::Hidden),
        DeviceMessage::Seen(id()),
    ];
    let attempt = Attempt { connection: harness.hello("phone").connection, number: 2 };
    for greeting in [Greeting::Hello, Greeting::Again { window: Some(window()), steps: vec![0, 100], is_caught_up: false }] {
        let attach = Attach { greeting, acks: vec![ack.clone()], open: vec![key.clone()], ..harness.hello("phone") };
        assert_round_trip(&ToOwner::Attach { user: user.clone(), attempt, attach: Box::new(attach), messages: messages.clone() });
    }
    assert_round_trip(&ToOwner::Messages { user: user.clone(), attempt, messages: messages.clone() });
    assert_round_trip(&ToOwner::Gone {
        user: user.clone(),
        device: DeviceId::parse("phone").unwrap(),
        attempt,
        departure: Departure::Lost,
    });
    assert_round_trip(&ToOwner::Posted { user: user.clone(), device: device.clone(), messages });
    assert_round_trip(&ToOwner::NewToken { user, device, token: new_token() });
}

#[test]
fn commands_round_trip() {
    let harness = Harness::new();
    let (user, device, connection) = (harness.user.clone(), DeviceId::parse("phone").unwrap(), harness.hello("phone").connection);
    let with_all_options = Engagement {
        window: Some(ms(1)),
        ttl: Some(ms(2)),
        not_before: Some(LedgerTime(3)),
        snooze: Some(ms(4)),
        priority: -100,
        ..tour("a", 3)
    };
    assert_round_trip(&Command::Publish { user: user.clone(), engagement: with_all_options.into() });
    assert_round_trip(&Command::Attach { user: user.clone(), attach: harness.hello("phone") });
    let departure = Departure::Closed;
    assert_round_trip(&Command::Detach { user: user.clone(), device: device.clone(), connection, departure });
    assert_round_trip(&Command::Visible { user: user.clone(), device: device.clone(), connection, visibility: Visibility::Visible });
    assert_round_trip(&Command::Ack { user: user.clone(), by: By::posted(device.clone()), ack: Ack::new(id(), window(), 0, None) });
    assert_round_trip(&Command::Dismiss { user: user.clone(), by: By::posted(device.clone()), id: id(), window: window() });
    assert_round_trip(&Command::Withdraw { user: user.clone(), id: id() });
    assert_round_trip(&Command::WithdrawBeforePublish { user: user.clone(), id: id() });
    let with_deadline = Engagement { expires_at: Some(LedgerTime(5)), ..tour("a", 3) };
    assert_round_trip(&Command::Publish { user: user.clone(), engagement: with_deadline.into() });
    assert_round_trip(&Command::Forget { user: user.clone() });
    assert_round_trip(&Command::Notice { user, id: id(), device: Some(device), outcome: NoticeOutcome::Seen });
    assert_round_trip(&Command::Advance);
    assert_round_trip(&Command::RenewLeases);
    assert_round_trip(&Command::take_over(harness.ledger.settings().clone()));
}

#[test]
fn read_results_round_trip() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(tour("a", 3));
    harness.publish(Engagement { scope: Scope::Device, ..engagement("b") });
    harness.publish(Engagement { not_before: Some(LedgerTime(harness.now + 5)), ..engagement("c") });
    let ack = harness.build_ack("a", 1, Some("[1]"));
    harness.ack_with("phone", ack);
    harness.ack("phone", "b", 0);
    harness.attach("laptop");
    harness.lose("laptop");
    let user: UserView = harness.ledger.user(&harness.user).unwrap();
    assert!(user.devices.iter().any(|device| device.lease_until.is_some()));
    assert_round_trip(&user);
    let deliveries: Vec<DeliveryView> = harness.ledger.deliveries(&harness.user, 0, 100);
    assert!(deliveries.iter().any(|view| view.settled_at.is_some()) && deliveries.iter().any(|view| view.open.is_some()));
    assert_round_trip(&deliveries);
    let (parts, outcomes) = harness.ledger.engagement_parts(&harness.user, &engagement("a").id).unwrap();
    assert_round_trip(&EngagementView::new(parts, &outcomes, &harness.user, &engagement("a").id));
    let (past, outcomes) = harness.ledger.past(&harness.user);
    assert_round_trip(&past.with_timeline(&outcomes, &harness.user, &engagement("a").id));
    let read: Vec<(u64, Outcome)> = harness.ledger.outcomes().after(0, 100).unwrap();
    assert_round_trip(&Ok::<_, CursorExpired>(read));
    assert_round_trip(&Err::<Vec<(u64, Outcome)>, _>(CursorExpired { oldest: 7 }));
    let counts: Counts = harness.ledger.counts();
    assert_round_trip(&counts);
    for what in OutcomeKind::ALL {
        assert_round_trip(&what);
    }
}
