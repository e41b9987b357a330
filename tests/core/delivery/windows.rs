//! Session windows, the carry into the next window, and custom windows per engagement.

use crate::harness::*;
use engage::ledger::Command;
use engage::ledger::model::engagement::Engagement;
use engage::ledger::model::ids::WindowId;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AttachReply, PublishReply, State};
use engage::ledger::model::window::Window;

fn window_of(reply: &PublishReply) -> WindowId {
    match reply {
        PublishReply::Queued { window, .. } | PublishReply::Duplicate { window, .. } => *window,
        other => panic!("no window in {other:?}"),
    }
}

fn session_window(harness: &Harness) -> Option<Window> {
    harness.ledger.user(&harness.user).and_then(|user| user.window)
}

#[test]
fn first_publish_opens_a_window_that_later_ones_share() {
    let mut harness = Harness::new();
    let PublishReply::Queued { window, closes_at, .. } = harness.publish(engagement("a")) else { panic!("not queued") };
    assert_eq!(closes_at.0, harness.now + 24 * HOUR);
    harness.advance(HOUR);
    assert_eq!(window_of(&harness.publish(engagement("b"))), window);
}

#[test]
fn first_hello_opens_a_window() {
    let mut harness = Harness::new();
    let (reply, _) = harness.attach_with(harness.hello("phone"));
    let AttachReply::Attached { window, .. } = reply else { panic!("not attached") };
    assert_eq!((window.opened_at.0, window.closes_at.0), (harness.now, harness.now + 24 * HOUR));
    assert_eq!(window_of(&harness.publish(engagement("a"))), window.id);
}

#[test]
fn unsettled_delivery_expires_when_the_window_closes() {
    let mut harness = Harness::new();
    harness.publish(engagement("a"));
    harness.advance(24 * HOUR);
    assert_eq!(harness.outcomes(), ["expired a WindowClosed"]);
    assert!(session_window(&harness).is_none());
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
}

#[test]
fn connected_device_receives_the_next_window() {
    let mut harness = Harness::new();
    harness.publish(engagement("a"));
    harness.attach("phone");
    let first = session_window(&harness).unwrap();
    assert_eq!(harness.advance(24 * HOUR), ["phone: withdraw a Expired", "phone: window"]);
    let next = session_window(&harness).unwrap();
    assert!(next.id > first.id && next.opened_at == first.closes_at);
}

#[test]
fn recently_settled_delivery_blocks_until_the_carry_ends() {
    let mut harness = Harness::new();
    let first = window_of(&harness.publish(engagement("a")));
    harness.attach("phone");
    harness.advance(20 * HOUR);
    harness.ack("phone", "a", 0);
    harness.advance(5 * HOUR);
    let again = harness.publish(engagement("a"));
    assert!(matches!(again, PublishReply::Duplicate { window, state: State::Completed, .. } if window == first));
    // The key is in the old window, so other content is a duplicate too.
    let other = Engagement { fingerprint: 2, ..engagement("a") };
    assert!(matches!(harness.publish(other), PublishReply::Duplicate { .. }));
    harness.advance(HOUR - 1);
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Duplicate { window, .. } if window == first));
    harness.advance(1);
    let PublishReply::Queued { window, .. } = harness.publish(engagement("a")) else { panic!("carry has passed") };
    assert!(window > first);
}

#[test]
fn delivery_settled_before_the_carry_is_removed_at_the_close() {
    let mut harness = Harness::new();
    harness.publish(engagement("a"));
    harness.attach("phone");
    harness.ack("phone", "a", 0);
    harness.advance(23 * HOUR);
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Duplicate { .. }));
    assert_eq!(harness.advance(HOUR), ["phone: window"]);
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Queued { .. }));
}

#[test]
fn unseen_delivery_can_be_republished_in_the_next_window() {
    let mut harness = Harness::new();
    harness.publish(engagement("a"));
    harness.advance(24 * HOUR);
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Queued { .. }));
}

#[test]
fn unfinished_delivery_blocks_during_the_carry() {
    let mut harness = Harness::new();
    harness.publish(tour("tour", 3));
    harness.attach("phone");
    harness.advance(23 * HOUR);
    harness.ack("phone", "tour", 1);
    harness.close("phone");
    harness.advance(2 * HOUR);
    assert!(matches!(harness.publish(tour("tour", 3)), PublishReply::Duplicate { state: State::Expired, step: 1, .. }));
}

#[test]
fn late_ack_returns_expired_until_the_record_is_removed() {
    let mut harness = Harness::new();
    harness.publish(tour("tour", 3));
    harness.attach("phone");
    harness.advance(25 * HOUR);
    assert_eq!(confirmed(&harness.ack("phone", "tour", 3).0), "Expired 0/3");
    harness.advance(31 * 24 * HOUR);
    assert_eq!(confirmed(&harness.ack("phone", "tour", 3).0), "unknown");
}

#[test]
fn custom_window_outlives_the_session_window() {
    let mut harness = Harness::new();
    let own = Engagement { window: Some(ms(48 * HOUR)), ..engagement("yearly") };
    let PublishReply::Queued { window, closes_at, .. } = harness.publish(own.clone()) else { panic!("not queued") };
    assert_eq!(closes_at.0, harness.now + 48 * HOUR);
    assert_ne!(Some(window), session_window(&harness).map(|window| window.id));
    harness.advance(30 * HOUR);
    assert_eq!(harness.attach("phone")[0], "phone: offer yearly #1 step 1/1");
    harness.ack("phone", "yearly", 0);
    harness.advance(10 * HOUR);
    assert!(matches!(harness.publish(own.clone()), PublishReply::Duplicate { window: first, .. } if first == window));
    harness.advance(8 * HOUR);
    let PublishReply::Queued { window: next, .. } = harness.publish(own) else { panic!("the window has closed") };
    assert!(next > window);
}

#[test]
fn short_custom_window_closes_early_without_a_carry() {
    let mut harness = Harness::new();
    let own = Engagement { window: Some(ms(120_000)), ..engagement("code") };
    harness.publish(own.clone());
    harness.attach("phone");
    harness.ack("phone", "code", 0);
    harness.advance(119_999);
    assert!(matches!(harness.publish(own.clone()), PublishReply::Duplicate { .. }));
    harness.advance(1);
    let (reply, effects) = harness.publish_with_effects(own);
    assert!(matches!(reply, PublishReply::Queued { state: State::Offered, .. }));
    assert_eq!(effects, ["phone: offer code #1 step 1/1"]);
    assert_eq!(harness.advance(120_000), ["phone: withdraw code Expired"]);
}

#[test]
fn shortened_window_length_does_not_reuse_a_window_id() {
    let mut harness = Harness::new();
    harness.attach("phone");
    let settings = Settings { window_length: ms(HOUR), window_carry: ms(HOUR), ..harness.ledger.settings().clone() };
    harness.apply(Command::take_over(settings));
    let first = window_of(&harness.publish(engagement("nps")));
    harness.ack("phone", "nps", 1);
    harness.advance(3 * HOUR);
    let again = harness.publish(engagement("nps"));
    assert!(matches!(again, PublishReply::Queued { .. }), "{again:?}");
    assert_ne!(window_of(&again), first);
}

#[test]
fn window_ids_are_not_reused_after_the_user_is_removed() {
    let mut harness = Harness::with_settings(Settings { window_length: ms(1_000), window_carry: ms(0), ..Settings::default() });
    let mut last = None;
    for _ in 0..3 {
        let window = window_of(&harness.publish(engagement("a")));
        assert!(Some(window) > last);
        last = Some(window);
        harness.advance(1_000);
        assert!(harness.ledger.user(&harness.user).is_none());
    }
}

#[test]
fn idle_user_is_removed_only_without_a_connected_device() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.advance(100 * HOUR);
    assert!(session_window(&harness).is_some());
    harness.close("phone");
    harness.advance(100 * HOUR);
    assert_eq!(harness.ledger.counts(), engage::ledger::model::view::Counts::default());
}
