//! Tests of the user actor between a fake ledger and fake connections.

use super::*;
use crate::interfaces::calls::CallError;
use crate::interfaces::calls::Users as _;
use crate::interfaces::{EffectSink as _, ProposeError};
use crate::ledger::Applied;
use crate::ledger::model::command::{Attach, By, Defer, Key, Visibility};
use crate::ledger::model::effect::{Action, CloseReason, WithdrawReason};
use crate::ledger::model::engagement::{Payload, Scope, Targets};
use crate::ledger::model::reply::{AckReply, AttachReply, Reply, State};
use crate::ledger::targeting::tags::Tags;
use crate::protocol::code::Code;
use crate::protocol::rejection::Rejection;
use crate::session::edge::session::ClientRequest;
use crate::session::edge::session_handle::SessionHandle;
use crate::session::limits::Limits;
use crate::session::messages::DeviceMessage;
use crate::session::testing::fakes::{
    FakeLedger, ack, attach, confirm, connection, device, effect, engagement, offer, success, success_with, until, user, window,
};
use crate::session::testing::harness::{FakeOutbox, ME, SHARD, TestNode, owner};

impl TestNode {
    /// Returns a short description of each command proposed so far.
    fn proposed(&self) -> Vec<String> {
        self.ledger.commands().iter().map(summary).collect()
    }

    /// Waits until the user's mailbox is empty.
    async fn wait_for_empty_mailbox(&self) {
        until("the mailbox is empty", || self.registry.has_empty_mailbox(&user("u1"))).await;
    }
}

fn send_requests(handle: &Arc<SessionHandle>, requests: Vec<ClientRequest>) {
    assert!(handle.submit(requests).is_empty());
}

fn summary(command: &Command) -> String {
    match command {
        Command::Attach { attach, .. } => format!("attach {}", attach.device),
        Command::Ack { ack, .. } => format!("ack {}", ack.id),
        Command::Dismiss { id, .. } => format!("dismiss {id}"),
        Command::Defer { .. } => "defer".to_owned(),
        Command::Visible { visibility, .. } => format!("{visibility:?}"),
        Command::Detach { device, departure, .. } => format!("detach {device} {departure:?}"),
        Command::Notice { id, outcome, .. } => format!("notice {id} {outcome:?}"),
        other => format!("{other:?}"),
    }
}

fn ack_request(name: &str, reference: i64) -> ClientRequest {
    ClientRequest { message: DeviceMessage::Ack { ack: ack(name), number: 0 }, reference: Some(reference) }
}

#[actix_web::test]
async fn response_precedes_effects_in_one_frame() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::new(|command| {
        let to = connection(1);
        let effects = match command {
            Command::Attach { .. } => {
                let withdraw =
                    Action::Withdraw { id: engagement("b"), window: window("w1"), reason: WithdrawReason::Moved, at: LedgerTime(1) };
                vec![effect(to, withdraw), effect(to, offer("a", Scope::User, 5)), effect(to, Action::CaughtUp)]
            }
            Command::Ack { .. } => vec![effect(to, offer("c", Scope::User, 5))],
            _ => Vec::new(),
        };
        Some(Ok(success_with(command, effects)))
    }));
    let (outbox, handle) = node.connect(attach("phone", 1));
    send_requests(&handle, vec![ack_request("a", 7)]);
    until("both responses arrive", || outbox.kinds().len() == 6).await;
    assert_eq!(outbox.kinds(), ["welcome", "withdraw", "offer", "caught_up", "confirm", "offer"]);
    assert_eq!(outbox.frame_count(), 2);
    let welcome = &outbox.messages()[0];
    assert_eq!((&welcome["user"], &welcome["connection"], &welcome["node"]), (&"u1".into(), &"1-1".into(), &"n1".into()));
    assert_eq!(outbox.messages()[4]["ref"], 7);
}

#[actix_web::test]
async fn early_messages_are_proposed_after_hello() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::new(|_| None));
    let (outbox, handle) = node.connect(attach("phone", 1));
    send_requests(&handle, vec![ack_request("a", 1), DeviceMessage::Visible(Visibility::Hidden).into()]);
    until("all commands are proposed", || node.ledger.held_count() == 3).await;
    assert_eq!(node.proposed(), ["attach phone", "ack a", "Hidden"]);
    assert!(outbox.kinds().is_empty());
    for _ in 0..3 {
        let next = node.ledger.commands()[3 - node.ledger.held_count()].clone();
        node.ledger.release(Ok(success(&next)));
    }
    until("the responses arrive", || outbox.kinds() == ["welcome", "confirm"]).await;
}

#[actix_web::test]
async fn hello_acks_keep_their_order_including_invalid_ones() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    let hello = Attach { acks: vec![ack("a"), ack("c")], ..attach("phone", 1) };
    let bad = |name: &str| Rejection::new(Code::BadMessage, "no").with_key(name, "?");
    let (outbox, _) = node.connect_to(FakeOutbox::new(), hello, vec![(1, bad("b")), (3, bad("d"))]);
    until("the welcome arrives", || !outbox.kinds().is_empty()).await;
    let acks = outbox.messages()[0]["acks"].clone();
    let ids: Vec<_> =
        acks.as_array().unwrap().iter().map(|response| (response["type"].as_str().unwrap(), response["id"].as_str().unwrap())).collect();
    assert_eq!(ids, [("confirm", "a"), ("error", "b"), ("confirm", "c"), ("error", "d")]);
}

#[actix_web::test]
async fn in_flight_and_queued_commands_are_limited() {
    tokio::time::pause();
    let node = TestNode::with(FakeLedger::new(|_| None), Limits { user_in_flight_max: 2, user_queue_max: 3, ..Limits::default() });
    let (outbox, handle) = node.connect(attach("phone", 1));
    until("the hello is proposed", || node.ledger.held_count() == 1).await;
    // Both devices share one queue.
    let (laptop, laptop_handle) = node.connect(attach("laptop", 2));
    until("the second hello is proposed", || node.ledger.held_count() == 2).await;
    let rejected = handle.submit((0..4).map(|at| ack_request("a", at)).collect());
    let rejected: Vec<_> = rejected.iter().map(|refusal| (refusal.code, refusal.reference)).collect();
    assert_eq!(rejected, [(Code::RateLimited, Some(3))]);
    send_requests(&laptop_handle, vec![ack_request("a", 7)]);
    until("the excess ack is rejected", || laptop.kinds() == ["error"]).await;
    let error = &laptop.messages()[0];
    assert_eq!((&error["code"], &error["ref"], &error["retry"]), (&"rate_limited".into(), &7.into(), &true.into()));
    until("two are in flight", || node.ledger.held_count() == 2).await;
    let hello = node.ledger.commands()[0].clone();
    node.ledger.release(Ok(success(&hello)));
    until("the next command is proposed", || node.ledger.commands().len() == 3).await;
    assert_eq!(node.proposed(), ["attach phone", "attach laptop", "ack a"]);
    assert_eq!(outbox.kinds(), ["welcome"]);
}

#[actix_web::test]
async fn page_view_may_wait_but_a_reattach_or_handover_may_not() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    let proposed = async |count: usize| until("the command is proposed", || node.ledger.commands().len() == count).await;
    let send = |handle, message| send_requests(handle, vec![ClientRequest { message, reference: None }]);
    let defer = DeviceMessage::Defer(Defer::new(Key { id: engagement("a"), window: window("w1") }, 1));
    let (_, phone) = node.connect(attach("phone", 1));
    proposed(1).await;
    send(&phone, defer.clone());
    proposed(2).await;
    send(&phone, DeviceMessage::Visible(Visibility::Hidden));
    proposed(3).await;

    node.registry.disowned(SHARD);
    node.registry.owned(SHARD, 2);
    node.owners.set(Some(owner(ME, 2)));
    proposed(4).await;
    let (_, laptop) = node.connect(attach("laptop", 2));
    proposed(5).await;
    send(&phone, defer);
    proposed(6).await;
    send(&phone, DeviceMessage::Visible(Visibility::Visible));
    proposed(7).await;
    node.sessions.close(&phone, Departure::Closed);
    proposed(8).await;
    node.sessions.close(&laptop, Departure::Closed);
    proposed(9).await;
    let page_views: Vec<_> = node.ledger.page_views().iter().map(summary).collect();
    assert_eq!(page_views, ["attach phone", "defer", "Hidden", "detach laptop Closed"]);
}

#[actix_web::test]
async fn slow_client_is_closed_and_detached() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    let (outbox, handle) = node.connect_to(FakeOutbox::full_after(1), attach("phone", 1), Vec::new());
    send_requests(&handle, vec![ack_request("a", 1)]);
    until("the connection is detached", || node.proposed().contains(&"detach phone Lost".to_owned())).await;
    assert_eq!(outbox.close_code(), Some(4440));
    // Closing the connection later has no further effect.
    node.sessions.close(&handle, Departure::Lost);
    send_requests(&handle, vec![ack_request("b", 1)]);
    node.wait_for_empty_mailbox().await;
    assert_eq!(node.proposed().last().unwrap(), "detach phone Lost");
}

#[actix_web::test]
async fn unavailable_shard_yields_retryable_errors() {
    tokio::time::pause();
    let ledger = FakeLedger::new(|command| match command {
        Command::Ack { .. } => Some(Err(ProposeError::Unavailable)),
        Command::Attach { attach, .. } if attach.device.as_str() == "laptop" => Some(Err(ProposeError::Unavailable)),
        _ => Some(Ok(success(command))),
    });
    let node = TestNode::with(ledger, Limits { request_timeout_ms: 100, ..Limits::default() });
    let (phone, handle) = node.connect(attach("phone", 1));
    send_requests(&handle, vec![ack_request("a", 7)]);
    let (laptop, _) = node.connect(attach("laptop", 2));
    until("the laptop is rejected", || laptop.close_code().is_some()).await;
    until("the phone gets a response", || phone.kinds().len() == 2).await;
    let error = &phone.messages()[1];
    assert_eq!(
        (&error["code"], &error["retry"], &error["ref"], &error["id"]),
        (&"unavailable".into(), &true.into(), &7.into(), &"a".into())
    );
    assert_eq!((laptop.close_code(), laptop.final_message()["code"].as_str()), (Some(1011), Some("unavailable")));
    assert_eq!(phone.close_code(), None);
    let attaches = node.proposed().iter().filter(|summary| *summary == "attach laptop").count();
    assert!(attaches > 1, "{attaches} attach attempts");
    let call = node.registry.call(Command::Ack { user: user("u1"), by: By::posted(device("x")), ack: ack("a") });
    assert_eq!(call.await, Err(CallError::Unavailable));
}

#[actix_web::test]
async fn unknown_result_reattaches_all_devices() {
    tokio::time::pause();
    let mut has_failed = false;
    let node = TestNode::new(FakeLedger::new(move |command| match command {
        Command::Ack { .. } if !std::mem::replace(&mut has_failed, true) => Some(Err(ProposeError::Unknown)),
        _ => Some(Ok(success(command))),
    }));
    let (phone, handle) = node.connect(attach("phone", 1));
    let (laptop, _) = node.connect(attach("laptop", 2));
    send_requests(&handle, vec![ack_request("a", 7)]);
    until("all commands are repeated", || node.proposed().len() == 6).await;
    until("the ack is confirmed", || phone.kinds() == ["welcome", "confirm"]).await;
    assert_eq!((phone.close_code(), laptop.close_code(), laptop.kinds()), (None, None, vec!["welcome".to_owned()]));
    // The ack is proposed before its connection re-attaches.
    let proposed = node.proposed()[3..].to_vec();
    let (ack, phone) =
        (proposed.iter().position(|summary| summary == "ack a"), proposed.iter().position(|summary| summary == "attach phone"));
    assert!(ack.is_some() && ack < phone && proposed.contains(&"attach laptop".to_owned()), "{proposed:?}");
}

#[actix_web::test]
async fn detach_is_retried_until_applied() {
    tokio::time::pause();
    let mut failure_count = 0;
    let node = TestNode::with(
        FakeLedger::new(move |command| match command {
            Command::Detach { .. } if failure_count < 2 => {
                failure_count += 1;
                Some(Err(ProposeError::Unavailable))
            }
            _ => Some(Ok(success(command))),
        }),
        Limits { actor_idle_ms: 1, ..Limits::default() },
    );
    let (_, handle) = node.connect(attach("phone", 1));
    node.sessions.close(&handle, Departure::Closed);
    until("the detach is applied", || node.proposed().iter().filter(|summary| *summary == "detach phone Closed").count() == 3).await;
    until("the actor stops", || node.registry.actor_count() == 0).await;
}

#[actix_web::test]
async fn visibility_retry_uses_latest_value() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::new(|command| match command {
        Command::Visible { .. } => None,
        _ => Some(Ok(success(command))),
    }));
    let (_, handle) = node.connect(attach("phone", 1));
    let (hidden, visible) = (|| DeviceMessage::Visible(Visibility::Hidden).into(), || DeviceMessage::Visible(Visibility::Visible).into());
    send_requests(&handle, vec![hidden(), visible(), hidden(), visible()]);
    until("the change is proposed", || node.ledger.held_count() == 1).await;
    node.ledger.release(Err(ProposeError::Unavailable));
    until("the change is retried", || node.ledger.held_count() == 1).await;
    assert_eq!(node.proposed(), ["attach phone", "Hidden", "Visible"]);
    let retried = node.ledger.commands()[2].clone();
    node.ledger.release(Ok(success(&retried)));
    node.wait_for_empty_mailbox().await;
    assert_eq!(node.proposed().len(), 3);
}

#[actix_web::test]
async fn replaced_connection_gets_bye_without_detach() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::new(|command| match command {
        Command::Attach { attach, .. } if attach.connection == connection(2) => {
            Some(Ok(success_with(command, vec![effect(connection(1), Action::Close(CloseReason::Replaced))])))
        }
        Command::Forget { .. } => Some(Ok(success_with(command, vec![effect(connection(2), Action::Close(CloseReason::Forgotten))]))),
        _ => Some(Ok(success(command))),
    }));
    let (first, handle) = node.connect(attach("phone", 1));
    let (second, _) = node.connect(attach("phone", 2));
    until("the first connection closes", || first.close_code().is_some()).await;
    let bye = first.final_message();
    assert_eq!(
        (first.close_code(), &bye["type"], &bye["code"], &bye["reconnect"]),
        (Some(4409), &"bye".into(), &"replaced".into(), &false.into())
    );
    node.sessions.close(&handle, Departure::Closed);
    assert!(node.registry.call(Command::Forget { user: user("u1") }).await.is_ok());
    until("the second connection closes", || second.close_code().is_some()).await;
    assert_eq!((second.close_code(), &second.final_message()["code"]), (Some(4403), &"forbidden".into()));
    assert!(!node.proposed().iter().any(|summary| summary.starts_with("detach")));
}

/// A signed-out client must not be able to ack or dismiss by sending right after its hello.
#[actix_web::test]
async fn acks_before_welcome_carry_token_issue_time() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::new(|command| match command {
        Command::Attach { .. } => None,
        _ => Some(Ok(success(command))),
    }));
    let issue_times = || -> Vec<u64> {
        let of = |command: &Command| match command {
            Command::Ack { by, .. } | Command::Dismiss { by, .. } => Some(by.issued_at),
            _ => None,
        };
        node.ledger.commands().iter().filter_map(of).collect()
    };
    let key = Key { id: engagement("b"), window: window("w1") };
    let (phone, handle) = node.connect(Attach { issued_at: 7, ..attach("phone", 1) });
    send_requests(&handle, vec![ack_request("a", 1), DeviceMessage::dismiss(key, None).into()]);
    until("both are proposed", || issue_times().len() == 2).await;
    let (_, without_iat) = node.connect(attach("laptop", 2));
    send_requests(&without_iat, vec![ack_request("a", 1)]);
    until("the ack is proposed", || issue_times().len() == 3).await;
    let hello = node.ledger.commands()[0].clone();
    node.ledger.release(Ok(success(&hello)));
    until("the phone is welcomed", || phone.kinds().contains(&"welcome".to_owned())).await;
    send_requests(&handle, vec![ack_request("a", 2)]);
    until("the ack is proposed", || issue_times().len() == 4).await;
    assert_eq!(issue_times(), [7, 7, 1, 0], "a token without iat counts as the oldest possible");
}

/// Otherwise the connection would stay attached in the ledger until the next owner change.
#[actix_web::test]
async fn signed_out_renewal_detaches_connection() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::new(|command| match command {
        Command::Attach { attach, .. } if attach.issued_at == 1 => {
            Some(Ok(Applied { reply: Reply::Attach(AttachReply::SignedOut), ..success(command) }))
        }
        _ => Some(Ok(success(command))),
    }));
    let (phone, handle) = node.connect(Attach { issued_at: 9, ..attach("phone", 1) });
    until("the welcome arrives", || !phone.kinds().is_empty()).await;
    handle.renew((Tags::default(), 1));
    until("the connection is detached", || node.proposed() == ["attach phone", "attach phone", "detach phone Closed"]).await;
    assert_eq!(phone.close_code(), Some(4401));
}

#[actix_web::test]
async fn device_over_limit_is_rejected_after_its_acks() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::new(|command| {
        let Command::Attach { attach, .. } = command else { return Some(Ok(success(command))) };
        let acks = attach.acks.iter().map(|ack| AckReply::Unknown { id: ack.id.clone(), window: ack.window }).collect();
        Some(Ok(Applied { reply: Reply::Attach(AttachReply::TooManyDevices { acks }), ..success(command) }))
    }));
    let (outbox, _) = node.connect(Attach { acks: vec![ack("a")], ..attach("phone", 1) });
    until("the connection closes", || outbox.close_code().is_some()).await;
    assert_eq!((outbox.close_code(), &outbox.final_message()["code"]), (Some(4429), &"too_many_connections".into()));
    assert_eq!(outbox.messages()[0]["code"], "unknown_delivery");
}

#[actix_web::test]
async fn notice_goes_to_active_device_and_is_seen_once() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    let send = |name: &str, targets| node.registry.notice(user("u1"), engagement(name), Payload("{}".into()), targets);
    assert_eq!(send("x", Targets::All).await, Ok(0));
    let (phone, handle) = node.connect(attach("phone", 1));
    let (laptop, laptop_handle) = node.connect(attach("laptop", 2));
    until("both are welcomed", || phone.kinds().len() + laptop.kinds().len() == 2).await;
    assert_eq!(send("flash", Targets::Active).await, Ok(1));
    assert_eq!(laptop.kinds(), ["welcome", "notice"]);
    send_requests(&laptop_handle, vec![DeviceMessage::Visible(Visibility::Hidden).into()]);
    assert_eq!(send("flash", Targets::Active).await, Ok(1));
    assert_eq!(phone.kinds(), ["welcome", "notice"]);
    send_requests(&handle, vec![DeviceMessage::Visible(Visibility::Hidden).into()]);
    // No device is visible, so the one that connected last gets the notice.
    assert_eq!(send("later", Targets::Active).await, Ok(1));
    assert_eq!(laptop.kinds().len(), 3);
    assert_eq!(send("all", Targets::All).await, Ok(2));
    let seen = || DeviceMessage::Seen(engagement("flash")).into();
    send_requests(&handle, vec![seen(), seen(), DeviceMessage::Seen(engagement("never")).into()]);
    node.wait_for_empty_mailbox().await;
    let counted = |outcome: &str| node.proposed().iter().filter(|summary| summary.ends_with(outcome)).count();
    until("the outcomes are recorded", || counted("Sent") == 5 && counted("flash Seen") == 1).await;
}

#[actix_web::test]
async fn offer_after_confirm_is_detected() {
    tokio::time::pause();
    let mut settled = RecentlySettled::default();
    settled.confirmed(&confirm(&engagement("a"), window("w1"), State::InProgress), &device("phone"));
    settled.confirmed(&confirm(&engagement("b"), window("w1"), State::Completed), &device("phone"));
    let forbids = |name: &str, scope, on: &str| match offer(name, scope, 1) {
        Action::Offer(offer) => settled.forbids(&offer, &device(on)),
        _ => unreachable!("expected an offer"),
    };
    assert!(!forbids("a", Scope::User, "phone"));
    assert!(forbids("b", Scope::User, "laptop"));
    assert!(forbids("b", Scope::Device, "phone"));
    assert!(!forbids("b", Scope::Device, "laptop"));
}

#[actix_web::test]
async fn timer_effects_reach_connected_devices() {
    tokio::time::pause();
    let node = TestNode::new(FakeLedger::accepting_all());
    let expired = || Action::Withdraw { id: engagement("a"), window: window("w1"), reason: WithdrawReason::Expired, at: LedgerTime(1) };
    node.registry.dispatch_effects(vec![effect(connection(1), expired())]);
    assert_eq!(node.registry.actor_count(), 0);
    let (outbox, handle) = node.connect(attach("phone", 1));
    until("the welcome arrives", || outbox.kinds().len() == 1).await;
    node.registry.dispatch_effects(vec![
        effect(connection(1), expired()),
        effect(connection(9), expired()),
        effect(connection(1), Action::CaughtUp),
    ]);
    node.wait_for_empty_mailbox().await;
    assert_eq!(outbox.kinds(), ["welcome", "withdraw", "caught_up"]);
    assert_eq!(outbox.frame_count(), 2);
    let key = Key { id: engagement("a"), window: window("w1") };
    send_requests(&handle, vec![DeviceMessage::dismiss(key, None).into()]);
    until("the dismiss is confirmed", || outbox.kinds().last().unwrap() == "confirm").await;
}
