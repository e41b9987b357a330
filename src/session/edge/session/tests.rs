//! Tests of a session across owner changes and timeouts.

use serde_json::Value;
use std::time::Duration;

use super::*;
use crate::ledger::Command;
use crate::ledger::model::command::{By, Greeting};
use crate::ledger::model::effect::{Action, CloseReason, WithdrawReason};
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::reply::{AckReply, State};
use crate::ledger::model::window::Window;
use crate::session::edge::outbox::Output;
use crate::session::limits::Limits;
use crate::session::messages::DeviceMessage;
use crate::session::messages::{AttachRefused, Hold, Item, NewToken};
use crate::session::testing::fakes::{ack, attach, confirm, device, engagement, offer, session as window_of, window};
use crate::session::testing::harness::{ME, OTHER, owner, verified};
use crate::util::clock;

const LEASE_MS: u64 = 10_000;

/// A session with a manual clock.
struct Fixture {
    session: Session,
    started: Instant,
    now: Instant,
    limits: Limits,
    /// The attach produced by the last `maintain`, if any.
    to_owner: Option<(Owner, ToOwner)>,
    close_code: Option<u16>,
    has_free_slot: bool,
}

impl Fixture {
    fn of(attach: Attach) -> Fixture {
        let now = clock::monotonic();
        let session = Session::new(verified(attach, Vec::new()), now);
        Fixture { session, started: now, now, limits: Limits::default(), to_owner: None, close_code: None, has_free_slot: true }
    }

    /// Creates a session whose hello lists these deliveries as open.
    fn new(open: &[&str]) -> Fixture {
        Fixture::of(Attach { open: open.iter().map(|name| key(name)).collect(), ..attach("phone", 1) })
    }

    /// Creates a session that the local node has welcomed in term 1.
    fn welcomed(open: &[&str]) -> Fixture {
        let mut fixture = Fixture::new(open);
        fixture.maintain(Some(owner(ME, 1)));
        assert_eq!(fixture.take(vec![welcome(), Item::Do(Action::CaughtUp)]), ["welcome", "caught_up"]);
        fixture
    }

    fn at(&mut self, ms: u64) {
        self.now = self.started + Duration::from_millis(ms);
    }

    /// Runs maintenance and returns the client's messages. Without an owner, the lease has expired.
    fn maintain(&mut self, owner: Option<Owner>) -> Vec<String> {
        self.maintain_with_lease(owner, if owner.is_some() { LEASE_MS } else { 0 })
    }

    fn maintain_with_lease(&mut self, owner: Option<Owner>, lease_left_ms: u64) -> Vec<String> {
        let mut output = Output::default();
        let (lease_left, has_free_slot) = (Duration::from_millis(lease_left_ms), self.has_free_slot);
        let observed = ShardObservation { owner, lease_left, now: self.now, limits: &self.limits, admits: &|_| has_free_slot };
        self.to_owner = self.session.maintain(&observed, &mut output);
        self.client_messages(output)
    }

    fn take(&mut self, items: Vec<Item>) -> Vec<String> {
        let mut output = Output::default();
        self.session.take(items, &EdgeContext { node: "n1", limits: &self.limits, now: self.now }, &mut output);
        self.client_messages(output)
    }

    fn client_messages(&mut self, output: Output) -> Vec<String> {
        let frames = output.batches.into_iter().map(|batch| serde_json::from_str::<Value>(&batch.into_list()).unwrap());
        let messages: Vec<Value> = frames.flat_map(|frame| frame.as_array().unwrap().clone()).collect();
        self.close_code = self.close_code.or(output.ending.map(|ending| ending.close));
        messages.iter().map(summary).collect()
    }

    fn ack(&mut self, name: &str, reference: i64) -> Option<(Owner, ToOwner)> {
        self.send_request(ClientRequest { message: DeviceMessage::Ack { ack: ack(name), number: 0 }, reference: Some(reference) })
    }

    fn send_request(&mut self, request: ClientRequest) -> Option<(Owner, ToOwner)> {
        let outcome = self.session.submit(vec![request], self.now, 3);
        assert!(outcome.refusals.is_empty());
        outcome.to_owner
    }

    /// Returns the last attach.
    fn last_attach(&self) -> (Owner, Attach, Vec<u64>) {
        match &self.to_owner {
            Some((owner, ToOwner::Attach { attach, messages: pending, attempt, .. })) => {
                assert!(self.session.is_current(*attempt));
                (*owner, Attach::clone(attach), pending.iter().map(number).collect())
            }
            other => panic!("expected an attach, got {other:?}"),
        }
    }

    /// Drains the late requests and returns their engagement IDs.
    fn late(&mut self) -> Vec<String> {
        let (mut done, mut late) = (None, Vec::new());
        while let Some((number, command)) = self.session.next_late(done, self.now, &self.limits) {
            let Command::Ack { by, ack, .. } = command else { panic!("expected an ack, got {command:?}") };
            assert_eq!(by, By { issued_at: 1, ..By::posted(device("phone")) });
            late.push(ack.id.to_string());
            done = Some(number);
        }
        late
    }

    fn is_due_at(&self, ms: u64) -> bool {
        self.session.due(&self.limits) == Some(self.started + Duration::from_millis(ms))
    }
}

fn key(name: &str) -> Key {
    Key { id: engagement(name), window: window("w1") }
}

fn number(message: &DeviceMessage) -> u64 {
    message.number().expect("the message is an ack or dismiss")
}

fn summary(message: &Value) -> String {
    let field = |name: &str| message.get(name).map(|value| format!(" {}", value.to_string().trim_matches('"'))).unwrap_or_default();
    format!("{}{}{}{}{}", message["type"].as_str().unwrap(), field("id"), field("reason"), field("code"), field("ref"))
}

fn welcome() -> Item {
    Item::Welcome { window: window_of(), at: LedgerTime(7), acks: Vec::new() }
}

fn offered(name: &str, offer_number: u32) -> Item {
    let mut action = offer(name, Scope::User, 5);
    if let Action::Offer(offer) = &mut action {
        offer.offer = offer_number;
    }
    Item::Do(action)
}

fn progress(name: &str, step: u32) -> Item {
    let Key { id, window } = key(name);
    Item::Do(Action::Progress { id, window, step, data: None })
}

fn withdraw(name: &str, reason: WithdrawReason) -> Item {
    let Key { id, window } = key(name);
    Item::Do(Action::Withdraw { id, window, reason, at: LedgerTime(9) })
}

fn confirmed(number: u64, name: &str, state: State) -> Item {
    Item::Answer { number, reply: AckReply::Confirm(confirm(&engagement(name), window("w1"), state)) }
}

fn reported_state(attach: &Attach) -> (Vec<(String, u32)>, Option<String>, bool) {
    let Greeting::Again { window, steps, is_caught_up } = &attach.greeting else { panic!("expected a re-attach") };
    assert_eq!(steps.len(), attach.open.len());
    let held = attach.open.iter().map(|key| key.id.to_string()).zip(steps.iter().copied()).collect();
    (held, window.map(|window| window.to_string()), *is_caught_up)
}

#[test]
fn owner_change_before_welcome_repeats_hello() {
    let mut fixture = Fixture::of(Attach { acks: vec![ack("a")], open: vec![key("b")], ..attach("phone", 1) });
    fixture.maintain(Some(owner(ME, 1)));
    let (_, first, pending) = fixture.last_attach();
    assert_eq!((first.greeting.clone(), pending.len()), (Greeting::Hello, 0));
    assert!(fixture.ack("c", 1).is_some());
    assert!(fixture.maintain(Some(owner(OTHER, 2))).is_empty());
    let (target, second, pending) = fixture.last_attach();
    assert_eq!((target, &second, pending), (owner(OTHER, 2), &first, vec![0]));
    assert_eq!(fixture.take(vec![welcome()]), ["welcome"]);
}

#[test]
fn early_welcomed_hello_is_repeated_to_the_next_owner() {
    let mut fixture = Fixture::new(&[]);
    fixture.maintain(Some(owner(ME, 1)));
    let Item::Welcome { window, at, .. } = welcome() else { unreachable!() };
    assert_eq!(fixture.take(vec![Item::EarlyWelcome { window, at }]), ["welcome", "caught_up"]);

    assert!(fixture.maintain(Some(owner(OTHER, 2))).is_empty());
    let Some((_, ToOwner::Attach { attach, .. })) = &fixture.to_owner else { panic!("no attach was sent") };
    assert_eq!(attach.greeting, Greeting::Hello);
    assert!(fixture.take(vec![welcome(), Item::Do(Action::CaughtUp)]).is_empty(), "the client is welcomed once");
}

#[test]
fn owner_change_reports_held_state_silently() {
    let mut fixture = Fixture::welcomed(&["x"]);
    fixture.take(vec![offered("a", 1), offered("b", 1), offered("c", 1), offered("d", 1), progress("a", 2)]);
    fixture.take(vec![withdraw("c", WithdrawReason::Moved)]);
    fixture.ack("b", 7);
    assert_eq!(fixture.take(vec![confirmed(0, "b", State::InProgress)]), ["confirm b 7"]);
    fixture.ack("d", 8);
    assert_eq!(fixture.take(vec![confirmed(1, "d", State::Completed)]), ["confirm d 8"]);
    let next = Window { id: window("w2"), ..window_of() };
    fixture.take(vec![Item::Do(Action::Window(next))]);
    fixture.send_request(DeviceMessage::Visible(Visibility::Hidden).into());
    assert!(fixture.maintain(Some(owner(OTHER, 2))).is_empty());
    let (_, attach, _) = fixture.last_attach();
    let held = [("x", 0), ("a", 2), ("b", 1)].map(|(name, step)| (name.to_owned(), step)).to_vec();
    assert_eq!(reported_state(&attach), (held, Some("w2".to_owned()), true));
    assert_eq!(attach.visibility, Visibility::Hidden);
    assert!(fixture.take(vec![Item::Resumed]).is_empty());
    assert!(fixture.maintain(Some(owner(OTHER, 2))).is_empty() && fixture.to_owner.is_none());
}

#[test]
fn stale_attempt_or_term_is_ignored() {
    let mut fixture = Fixture::welcomed(&[]);
    let first = fixture.session.attempt();
    assert!(fixture.session.is_current(first) && fixture.session.is_of_term(1) && !fixture.session.is_of_term(2));
    fixture.maintain(Some(owner(OTHER, 2)));
    assert!(!fixture.session.is_current(first));
    let second = fixture.session.attempt();
    assert!(fixture.session.is_current(second) && fixture.session.is_of_term(2) && !fixture.session.is_of_term(1));
    fixture.session.detach(fixture.now);
    assert!(!fixture.session.is_current(second));
    assert!(fixture.take(vec![offered("a", 1)]).is_empty());
}

#[test]
fn new_link_to_same_owner_reattaches() {
    let mut fixture = Fixture::welcomed(&[]);
    assert!(fixture.maintain(Some(owner(ME, 1))).is_empty() && fixture.to_owner.is_none());
    fixture.maintain(Some(Owner { link: 1, ..owner(ME, 1) }));
    assert_eq!(fixture.last_attach().0.link, 1);
}

#[test]
fn pending_ack_is_resent_and_confirmed_once() {
    let mut fixture = Fixture::welcomed(&[]);
    fixture.take(vec![offered("a", 1)]);
    assert!(fixture.ack("a", 7).is_some());
    fixture.maintain(None);
    // Without an owner, the ack waits.
    assert!(fixture.ack("b", 8).is_none());
    fixture.maintain(Some(owner(OTHER, 2)));
    assert_eq!(fixture.last_attach().2, [0, 1]);
    assert_eq!(fixture.take(vec![confirmed(0, "a", State::Completed), confirmed(1, "b", State::Shown)]), ["confirm a 7", "confirm b 8"]);
    assert!(fixture.take(vec![confirmed(0, "a", State::Completed)]).is_empty());
    // The attach listed `a` before its ack was confirmed.
    let sent = fixture.take(vec![Item::Resumed, withdraw("a", WithdrawReason::DoneElsewhere)]);
    assert!(sent.is_empty(), "{sent:?}");
    fixture.maintain(Some(owner(ME, 3)));
    assert_eq!((fixture.last_attach().2, reported_state(&fixture.last_attach().1).0), (Vec::new(), Vec::new()));
}

#[test]
fn offer_is_not_repeated_without_withdraw() {
    let mut fixture = Fixture::welcomed(&[]);
    assert_eq!(fixture.take(vec![offered("a", 1), offered("a", 1)]), ["offer a"]);
    fixture.maintain(Some(owner(OTHER, 2)));
    assert!(fixture.take(vec![Item::Resumed, offered("a", 1)]).is_empty());
    assert_eq!(fixture.take(vec![withdraw("a", WithdrawReason::Moved), offered("a", 2)]), ["withdraw a moved", "offer a"]);
    // After a snooze, the delivery returns with the next offer number.
    fixture.send_request(DeviceMessage::dismiss(key("a"), None).into());
    assert_eq!(fixture.take(vec![confirmed(0, "a", State::Shown), offered("a", 3)]), ["confirm a", "offer a"]);
}

#[test]
fn posted_acks_update_held_state() {
    let mut fixture = Fixture::welcomed(&[]);
    fixture.take(vec![offered("a", 1), offered("b", 1)]);
    let noted = |name: &str, step, hold| Item::Noted { key: key(name), step, hold };
    assert!(fixture.take(vec![noted("a", 3, Hold::Over), noted("b", 2, Hold::Kept)]).is_empty());
    fixture.maintain(Some(owner(OTHER, 2)));
    assert_eq!(reported_state(&fixture.last_attach().1).0, [("b".to_owned(), 2)]);
}

#[test]
fn held_deliveries_are_withdrawn_when_lease_expires() {
    let mut fixture = Fixture::welcomed(&[]);
    fixture.take(vec![offered("a", 1), offered("b", 1)]);
    for ms in [200, 5_000, 9_900] {
        fixture.at(ms);
        assert!(fixture.maintain_with_lease(None, 9_800).is_empty(), "later lease renewals do not extend the deadline");
        assert!(fixture.is_due_at((ms + 200).min(10_000)), "the next check is scheduled in time");
    }
    fixture.at(10_000);
    assert_eq!(fixture.maintain_with_lease(None, 9_800), ["withdraw a moved", "withdraw b moved"]);
    fixture.at(20_000);
    assert!(fixture.maintain(None).is_empty());
    fixture.maintain(Some(owner(OTHER, 2)));
    assert_eq!(reported_state(&fixture.last_attach().1).0, []);
    // The ledger still considers the device the holder, so the offer is sent again.
    assert_eq!(fixture.take(vec![Item::Resumed, offered("a", 1)]), ["offer a"]);
    assert_eq!(fixture.close_code, None);
}

#[test]
fn lease_expires_while_attach_is_pending() {
    let mut fixture = Fixture::welcomed(&[]);
    fixture.take(vec![offered("a", 1)]);
    fixture.maintain(Some(owner(OTHER, 2)));
    fixture.at(LEASE_MS - 100);
    assert!(fixture.maintain(Some(owner(OTHER, 2))).is_empty());
    fixture.at(LEASE_MS);
    assert_eq!(fixture.maintain(Some(owner(OTHER, 2))), ["withdraw a moved"]);
    // The lease of an owner that never accepted the attach does not count, even after that owner is gone.
    let mut fixture = Fixture::welcomed(&[]);
    fixture.take(vec![offered("a", 1)]);
    fixture.maintain(Some(owner(OTHER, 2)));
    fixture.at(LEASE_MS - 100);
    assert!(fixture.maintain_with_lease(None, LEASE_MS).is_empty());
    fixture.at(LEASE_MS);
    assert_eq!(fixture.maintain_with_lease(None, LEASE_MS), ["withdraw a moved"]);
}

#[test]
fn ack_times_out_with_one_response() {
    let mut fixture = Fixture::welcomed(&[]);
    fixture.take(vec![offered("a", 1)]);
    fixture.at(1_000);
    fixture.ack("a", 7);
    assert!(fixture.is_due_at(6_000));
    fixture.at(5_999);
    assert!(fixture.maintain(Some(owner(ME, 1))).is_empty());
    fixture.at(6_000);
    assert_eq!(fixture.maintain(Some(owner(ME, 1))), ["error a unavailable 7"]);
    assert!(fixture.take(vec![confirmed(0, "a", State::Completed)]).is_empty());
    // The late confirm still updates the held state.
    fixture.maintain(Some(owner(OTHER, 2)));
    assert_eq!(reported_state(&fixture.last_attach().1).0, []);
}

#[test]
fn hello_times_out() {
    let mut fixture = Fixture::new(&["a"]);
    fixture.maintain(None);
    fixture.at(3_000);
    fixture.maintain(Some(owner(ME, 1)));
    assert!(fixture.is_due_at(5_000));
    fixture.at(5_000);
    assert!(fixture.maintain(Some(owner(ME, 1))).is_empty());
    assert_eq!(fixture.close_code, Some(1011));
    let (target, gone) = fixture.session.close(Departure::Lost).expect("the owner may have attached the connection");
    assert!(target == owner(ME, 1) && matches!(gone, ToOwner::Gone { departure: Departure::Lost, .. }));
    assert!(fixture.session.close(Departure::Lost).is_none());
    assert_eq!(fixture.session.due(&fixture.limits), None);
}

#[test]
fn excess_acks_are_rejected_with_their_key() {
    let mut fixture = Fixture::welcomed(&[]);
    let acks = (0..5).map(|at| ClientRequest { message: DeviceMessage::Ack { ack: ack("a"), number: 0 }, reference: Some(at) });
    let outcome = fixture.session.submit(acks.collect(), fixture.now, 3);
    let rejected: Vec<_> = outcome.refusals.iter().map(|refusal| (refusal.code, refusal.reference, refusal.id.as_deref())).collect();
    assert_eq!(rejected, [(Code::RateLimited, Some(3), Some("a")), (Code::RateLimited, Some(4), Some("a"))]);
    assert_eq!(fixture.take(vec![Item::NotTaken { number: 1 }]), ["error a rate_limited 1"]);
    fixture.maintain(Some(owner(OTHER, 2)));
    assert_eq!(fixture.last_attach().2, [0, 2]);
}

#[test]
fn renewed_claims_reattach_once_and_silently() {
    let mut fixture = Fixture::welcomed(&[]);
    fixture.session.renew((Tags::default(), 7), fixture.now);
    assert!(fixture.maintain(Some(owner(ME, 1))).is_empty());
    assert_eq!(fixture.last_attach().1.issued_at, 7);
    assert!(fixture.take(vec![Item::Resumed]).is_empty());
    fixture.session.renew((Tags::default(), 7), fixture.now);
    assert!(fixture.maintain(Some(owner(ME, 1))).is_empty() && fixture.to_owner.is_none());
}

#[test]
fn posted_token_reattaches_with_its_claims() {
    let mut fixture = Fixture::welcomed(&[]);
    let token = NewToken { expires_at_ms: 9, tags: Tags::new([("plan", "pro")]).expect("the tags are valid"), issued_at: 7 };
    assert!(fixture.take(vec![Item::NewToken(token.clone())]).is_empty());
    assert!(fixture.maintain(Some(owner(ME, 1))).is_empty());
    let (_, attach, _) = fixture.last_attach();
    assert_eq!((attach.tags, attach.issued_at), (token.tags, 7));
}

/// Otherwise the ledger would keep using the claims of the hello's token.
#[test]
fn renewal_before_welcome_reattaches_immediately() {
    let mut fixture = Fixture::new(&["a"]);
    fixture.maintain(Some(owner(ME, 1)));
    let (_, first, _) = fixture.last_attach();
    fixture.session.renew((Tags::default(), 7), fixture.now);
    fixture.maintain(Some(owner(ME, 1)));
    let (_, second, _) = fixture.last_attach();
    assert_eq!(second, Attach { issued_at: 7, ..first });
    assert_eq!(fixture.take(vec![welcome()]), ["welcome"]);
}

/// Otherwise the next attach would mark the device as visible again.
#[test]
fn posted_visibility_is_sent_to_next_owner() {
    let mut fixture = Fixture::welcomed(&[]);
    assert!(fixture.take(vec![Item::Visible(Visibility::Hidden)]).is_empty());
    fixture.maintain(Some(owner(OTHER, 2)));
    assert_eq!(fixture.last_attach().1.visibility, Visibility::Hidden);
}

#[test]
fn attach_retries_back_off() {
    let mut fixture = Fixture::welcomed(&[]);
    fixture.maintain(Some(owner(OTHER, 2)));
    let mut waits = Vec::new();
    for _ in 0..10 {
        fixture.take(vec![Item::NotNow]);
        let due = fixture.session.due(&fixture.limits).expect("a retry is scheduled");
        waits.push(due.saturating_duration_since(fixture.now).as_millis());
        fixture.maintain(Some(owner(OTHER, 2)));
        assert!(fixture.to_owner.is_none(), "the retry is delayed");
        fixture.now = due;
        fixture.maintain(Some(owner(OTHER, 2)));
        fixture.last_attach();
    }
    assert!((10..=20).contains(&waits[0]) && waits.iter().all(|wait| *wait <= 1_000) && waits[9] >= 500, "{waits:?}");
    // A different owner gets the attach immediately.
    fixture.take(vec![Item::NotNow]);
    fixture.maintain(Some(owner(ME, 3)));
    assert_eq!(fixture.last_attach().0, owner(ME, 3));
}

#[test]
fn attach_is_retried_after_timeout() {
    let mut fixture = Fixture::welcomed(&[]);
    fixture.maintain(Some(owner(OTHER, 2)));
    fixture.at(5_000);
    fixture.maintain(Some(owner(OTHER, 2)));
    assert!(fixture.session.is_detached());
    fixture.at(5_020);
    fixture.maintain(Some(owner(OTHER, 2)));
    fixture.last_attach();
}

#[test]
fn replaced_connection_closes_with_reason() {
    for last in [Item::Refused { why: AttachRefused::Replaced, acks: Vec::new() }, Item::Do(Action::Close(CloseReason::Replaced))] {
        let mut fixture = Fixture::welcomed(&[]);
        fixture.maintain(Some(owner(OTHER, 2)));
        assert!(fixture.take(vec![last, offered("a", 1)]).is_empty());
        assert_eq!(fixture.close_code, Some(4409));
        assert!(fixture.session.close(Departure::Closed).is_none(), "the owner already knows");
        assert!(fixture.ack("a", 1).is_none());
    }
}

/// The client gets no response to these acks and does not reconnect under the old ID, so they would be lost.
#[test]
fn merge_forwards_pending_acks() {
    for last in [Item::Refused { why: AttachRefused::Merged, acks: Vec::new() }, Item::Do(Action::Close(CloseReason::Merged))] {
        let mut fixture = Fixture::welcomed(&[]);
        fixture.ack("a", 1);
        fixture.ack("b", 2);
        assert_eq!(fixture.take(vec![confirmed(0, "a", State::Shown), last]), ["confirm a 1"]);
        assert_eq!(fixture.close_code, Some(4409));
        assert!(fixture.ack("c", 3).is_none(), "the owner has detached the connection");
        assert!(fixture.session.has_late() && fixture.session.close(Departure::Closed).is_none());
        assert_eq!(fixture.late(), ["b", "c"]);
        assert!(!fixture.session.has_late());
        // A late request outlives the request timeout, and is dropped one lease later.
        fixture.ack("d", 4);
        fixture.at(5_000);
        assert!(fixture.session.next_late(None, fixture.now, &fixture.limits).is_some());
        fixture.at(15_001);
        assert!(fixture.late().is_empty() && !fixture.session.has_late());
    }
    let mut replaced = Fixture::welcomed(&[]);
    replaced.ack("a", 1);
    replaced.take(vec![Item::Do(Action::Close(CloseReason::Replaced))]);
    assert!(!replaced.session.has_late(), "a replaced client resends its own acks");
}

#[test]
fn edge_estimates_ledger_time() {
    let mut fixture = Fixture::welcomed(&[]);
    fixture.take(vec![offered("a", 1)]);
    fixture.at(10_000);
    assert_eq!(fixture.session.ledger_time(fixture.now), LedgerTime(10_007));
}

/// Otherwise a delayed hello would permanently close the device's newer connection.
#[test]
fn attach_includes_hello_delay() {
    let mut fixture = Fixture::of(Attach { waited: Millis(380), ..attach("phone", 1) });
    fixture.at(20);
    fixture.maintain(Some(owner(ME, 1)));
    assert_eq!(fixture.last_attach().1.waited, Millis(400));
}

#[test]
fn idle_session_is_small() {
    let bytes = std::mem::size_of::<Session>();
    assert!(bytes <= 512, "{bytes} bytes");
}

#[test]
fn hello_that_gets_no_turn_is_given_a_time_to_retry() {
    let mut fixture = Fixture { has_free_slot: false, ..Fixture::new(&[]) };
    fixture.maintain(Some(owner(ME, 1)));
    assert_eq!((fixture.session.attach_progress(), &fixture.to_owner), (AttachProgress::Waiting, &None));
    fixture.now = fixture.session.due(&fixture.limits).unwrap();
    assert_eq!(fixture.now - fixture.started, Duration::from_millis(fixture.limits.request_timeout_ms / 2));
    fixture.maintain(Some(owner(ME, 1)));
    assert_eq!(fixture.close_code, Code::RateLimited.meaning().close);
    assert!((1_000..5_000).contains(&fixture.session.turn_away().after_ms));
}

#[test]
fn holder_that_waits_for_its_turn_still_loses_its_lease() {
    let mut fixture = Fixture { has_free_slot: false, ..Fixture::welcomed(&["a"]) };
    assert_eq!(fixture.maintain_with_lease(Some(owner(OTHER, 2)), 3_000), [""; 0]);
    assert_eq!(fixture.session.due(&fixture.limits), Some(fixture.started + Duration::from_secs(3)));
    fixture.at(3_000);
    assert_eq!(fixture.maintain(Some(owner(OTHER, 2))).len(), 1);
    assert!(!fixture.session.is_holding() && fixture.to_owner.is_none());
}

#[test]
fn only_a_renewal_for_the_same_owner_needs_no_turn() {
    for (term, is_sent) in [(1, true), (2, false)] {
        let mut fixture = Fixture { has_free_slot: false, ..Fixture::welcomed(&[]) };
        fixture.session.renew((Tags::default(), 77), fixture.now);
        fixture.maintain(Some(owner(ME, term)));
        assert_eq!(fixture.to_owner.is_some(), is_sent);
    }
}

#[test]
fn early_welcome_ends_the_turn() {
    let mut fixture = Fixture::new(&[]);
    fixture.maintain(Some(owner(ME, 1)));
    assert_eq!(fixture.session.attach_progress(), AttachProgress::InFlight);
    let Item::Welcome { window, at, .. } = welcome() else { unreachable!() };
    fixture.take(vec![Item::EarlyWelcome { window, at }]);
    assert_eq!(fixture.session.attach_progress(), AttachProgress::Accepted);
}

#[test]
fn visitor_cannot_claim_a_higher_priority_than_a_new_user() {
    use crate::runtime::admission::attaches::Priority::{Ack, Hello, Holder, VisitorHello};
    for (is_visitor, expected) in [(false, [Hello, Holder, Ack]), (true, [VisitorHello, Hello, Hello])] {
        let new = Attach { is_visitor, ..attach("phone", 1) };
        let hellos = [new.clone(), Attach { open: vec![key("a")], ..new.clone() }, Attach { acks: vec![ack("a")], ..new }];
        assert_eq!(hellos.map(|hello| Fixture::of(hello).session.priority()), expected);
    }
}
