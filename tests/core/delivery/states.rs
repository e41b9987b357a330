//! Delivery states: how acks, dismissals, snoozes, expiry and withdrawal advance and settle a delivery.

use crate::harness::*;
use engage::ledger::Command;
use engage::ledger::model::effect::WithdrawReason;
use engage::ledger::model::engagement::{Engagement, SettleOn, Targets};
use engage::ledger::model::reply::{AckReply, EndState, PublishReply, State};
use engage::ledger::model::time::LedgerTime;
use engage::ledger::outcomes::outcome::Reason;

#[test]
fn shown_ack_settles_a_single_step_engagement() {
    let mut harness = Harness::new();
    harness.publish(engagement("nps"));
    assert_eq!(harness.attach("phone"), ["phone: offer nps #1 step 1/1", "phone: caught up"]);
    let (reply, effects) = harness.ack("phone", "nps", 0);
    assert_eq!(confirmed(&reply), "Completed 0/1 yours");
    assert!(effects.is_empty());
    assert_eq!(harness.outcomes(), ["shown nps on phone", "completed nps on phone"]);
    assert_eq!(harness.attach("phone"), ["phone/1: close replaced", "phone: caught up"]);
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
}

#[test]
fn delivery_resumes_after_the_highest_confirmed_step() {
    let mut harness = Harness::new();
    harness.publish(tour("tour", 5));
    harness.attach("phone");
    assert_eq!(confirmed(&harness.ack("phone", "tour", 0).0), "Shown 0/5");
    let ack = harness.build_ack("tour", 2, Some("{\"q\":9}"));
    assert_eq!(confirmed(&harness.ack_with("phone", ack).0), "InProgress 2/5");
    harness.close("phone");
    assert_eq!(harness.attach("laptop"), ["laptop: offer tour #2 step 3/5 {\"q\":9}", "laptop: caught up"]);
    assert_eq!(confirmed(&harness.ack("laptop", "tour", 5).0), "Completed 5/5 yours");
    assert_eq!(harness.outcomes(), ["shown tour on phone", "step tour on phone", "step tour on laptop", "completed tour on laptop"]);
}

#[test]
fn lower_ack_changes_neither_step_nor_data() {
    let mut harness = Harness::new();
    harness.publish(tour("tour", 5));
    harness.attach("phone");
    let ack = harness.build_ack("tour", 3, Some("3"));
    harness.ack_with("phone", ack);
    let late = harness.build_ack("tour", 1, Some("1"));
    assert_eq!(confirmed(&harness.ack_with("phone", late).0), "InProgress 3/5");
    let same = harness.build_ack("tour", 3, Some("33"));
    assert_eq!(confirmed(&harness.ack_with("phone", same).0), "InProgress 3/5");
    harness.close("phone");
    assert_eq!(harness.attach("phone")[0], "phone: offer tour #2 step 4/5 33");
}

#[test]
fn multi_step_engagement_can_settle_on_shown() {
    let mut harness = Harness::new();
    harness.publish(Engagement { settle_on: SettleOn::Shown, ..tour("tip", 3) });
    harness.attach("phone");
    assert_eq!(confirmed(&harness.ack("phone", "tip", 0).0), "Completed 0/3 yours");
}

#[test]
fn shown_but_incomplete_delivery_is_offered_again_on_reconnect() {
    let mut harness = Harness::new();
    harness.publish(Engagement { settle_on: SettleOn::Completed, ..engagement("nps") });
    harness.attach("phone");
    assert_eq!(confirmed(&harness.ack("phone", "nps", 0).0), "Shown 0/1");
    harness.close("phone");
    assert_eq!(harness.attach("phone")[0], "phone: offer nps #2 step 1/1");
    assert_eq!(confirmed(&harness.ack("phone", "nps", 1).0), "Completed 1/1 yours");
}

#[test]
fn ack_of_a_settled_delivery_returns_its_final_state() {
    let mut harness = Harness::new();
    harness.publish(tour("tour", 2));
    harness.attach("phone");
    harness.ack("phone", "tour", 2);
    assert_eq!(confirmed(&harness.ack("phone", "tour", 1).0), "Completed 2/2 yours");
    assert_eq!(confirmed(&harness.ack("laptop", "tour", 2).0), "Completed 2/2");
    assert_eq!(confirmed(&harness.dismiss("laptop", "tour").0), "Completed 2/2");
    assert_eq!(harness.outcomes().iter().filter(|line| line.starts_with("completed")).count(), 1);
}

#[test]
fn out_of_range_step_and_unknown_key_change_nothing() {
    let mut harness = Harness::new();
    harness.publish(tour("tour", 2));
    harness.attach("phone");
    assert_eq!(
        harness.ack("phone", "tour", 3).0,
        AckReply::OutOfRange { id: harness.key("tour").id, window: harness.key("tour").window, steps: 2 }
    );
    let mut ack = harness.build_ack("tour", 256, None);
    assert_eq!(confirmed(&harness.ack_with("phone", ack.clone()).0), "out of range");
    ack.id = engagement("other").id;
    assert_eq!(confirmed(&harness.ack_with("phone", ack).0), "unknown");
    harness.ack("phone", "tour", 2);
    assert_eq!(confirmed(&harness.ack("phone", "tour", 3).0), "out of range");
}

#[test]
fn dismissal_settles_a_delivery() {
    let mut harness = Harness::new();
    harness.publish(tour("tour", 3));
    harness.attach("phone");
    harness.ack("phone", "tour", 1);
    assert_eq!(confirmed(&harness.dismiss("phone", "tour").0), "Dismissed 1/3 yours");
    harness.close("phone");
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
}

#[test]
fn snoozed_delivery_returns_on_the_same_connection() {
    let mut harness = Harness::new();
    harness.publish(Engagement { snooze: Some(ms(4 * HOUR)), ..engagement("nps") });
    harness.attach("phone");
    assert_eq!(confirmed(&harness.dismiss("phone", "nps").0), "Offered 0/1");
    harness.advance(HOUR);
    assert_eq!(confirmed(&harness.dismiss("phone", "nps").0), "Offered 0/1");
    assert!(harness.advance(3 * HOUR - 1).is_empty());
    assert_eq!(harness.advance(1), ["phone: offer nps #2 step 1/1"]);
}

#[test]
fn snooze_withdraws_from_other_devices() {
    let mut harness = Harness::new();
    harness.publish(Engagement { targets: Targets::All, snooze: Some(ms(HOUR)), ..engagement("nps") });
    harness.attach("phone");
    harness.attach("laptop");
    let (_, effects) = harness.dismiss("phone", "nps");
    assert_eq!(effects, ["laptop: withdraw nps Moved"]);
    assert_eq!(harness.advance(HOUR), ["phone: offer nps #3 step 1/1", "laptop: offer nps #4 step 1/1"]);
}

#[test]
fn ttl_expires_a_held_delivery() {
    let mut harness = Harness::new();
    harness.publish(Engagement { ttl: Some(ms(5_000)), ..engagement("nps") });
    harness.attach("phone");
    assert!(harness.advance(4_999).is_empty());
    assert_eq!(harness.advance(1), ["phone: withdraw nps Expired"]);
    assert_eq!(harness.outcomes(), ["expired nps Ttl"]);
    assert_eq!(confirmed(&harness.ack("phone", "nps", 0).0), "Expired 0/1");
}

#[test]
fn not_before_delays_the_offer() {
    let mut harness = Harness::new();
    let not_before = Some(LedgerTime(harness.now + HOUR));
    harness.publish(Engagement { not_before, ..engagement("nps") });
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
    assert!(harness.advance(HOUR - 1).is_empty());
    assert_eq!(harness.advance(1), ["phone: offer nps #1 step 1/1"]);
}

#[test]
fn hello_is_quiet_until_a_scheduled_delivery_is_due() {
    let mut harness = Harness::new();
    harness.publish(Engagement { not_before: Some(LedgerTime(harness.now + HOUR)), ..engagement("nps") });
    let hello = Command::Attach { user: harness.user.clone(), attach: harness.hello("phone") };
    let is_quiet_after = |span_ms| harness.ledger.quiet_window(&hello, LedgerTime(harness.now + span_ms)).is_some();
    assert!(is_quiet_after(HOUR - 1) && !is_quiet_after(HOUR));
}

#[test]
fn offers_are_ordered_by_priority_then_publish() {
    let mut harness = Harness::new();
    for (id, priority) in [("a", 0), ("b", 5), ("c", 0), ("d", 100), ("e", -100)] {
        harness.publish(Engagement { priority, ..engagement(id) });
    }
    let order: Vec<String> = harness.attach("phone").iter().filter_map(|line| line.split(' ').nth(2).map(str::to_string)).collect();
    assert_eq!(order[..5], ["d", "b", "a", "c", "e"]);
}

#[test]
fn delivery_expires_after_max_offers() {
    let mut harness = Harness::new();
    harness.publish(Engagement { max_offers: 2, ..engagement("nps") });
    for number in 1..=2 {
        assert_eq!(harness.attach("phone")[0], format!("phone: offer nps #{number} step 1/1"));
        harness.close("phone");
    }
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
    assert_eq!(harness.outcomes(), ["expired nps MaxOffers"]);
}

#[test]
fn last_allowed_offer_stays_open_when_targeting_all_devices() {
    let mut harness = Harness::new();
    harness.publish(Engagement { max_offers: 1, targets: Targets::All, ..engagement("nps") });
    harness.attach("phone");
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(confirmed(&harness.ack("phone", "nps", 0).0), "Completed 0/1 yours");
}

#[test]
fn second_publish_returns_the_current_state_and_changes_nothing() {
    let mut harness = Harness::new();
    let PublishReply::Queued { window, state, closes_at } = harness.publish(tour("tour", 3)) else { panic!("not queued") };
    assert_eq!(state, State::Queued);
    let duplicate = |state, step| PublishReply::Duplicate { window, state, step, closes_at };
    assert_eq!(harness.publish(tour("tour", 3)), duplicate(State::Queued, 0));
    harness.attach("phone");
    harness.ack("phone", "tour", 2);
    assert_eq!(harness.publish(tour("tour", 3)), duplicate(State::InProgress, 2));
    let other = Engagement { fingerprint: 2, ..tour("tour", 3) };
    assert_eq!(harness.publish(other.clone()), PublishReply::Different { window, state: State::InProgress });
    harness.ack("phone", "tour", 3);
    assert_eq!(harness.publish(tour("tour", 3)), duplicate(State::Completed, 3));
    assert_eq!(harness.publish(other), PublishReply::Different { window, state: State::Completed });
}

#[test]
fn withdrawn_delivery_leaves_its_holder_permanently() {
    let mut harness = Harness::new();
    harness.publish(tour("tour", 3));
    harness.attach("phone");
    harness.ack("phone", "tour", 1);
    let withdrawn = Some(EndState { state: State::Withdrawn, reason: Some(Reason::Publisher), step: 1 });
    assert_eq!(harness.withdraw("tour"), (withdrawn.clone(), vec![format!("phone: withdraw tour {:?}", WithdrawReason::Withdrawn)]));
    assert_eq!(harness.withdraw("tour"), (withdrawn, vec![]));
    harness.close("phone");
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(confirmed(&harness.ack("laptop", "tour", 3).0), "Withdrawn 1/3");
    assert_eq!(harness.withdraw("other"), (None, vec![]));
}

#[test]
fn late_withdrawal_returns_the_final_state() {
    let mut harness = Harness::new();
    harness.publish(engagement("nps"));
    harness.attach("phone");
    harness.ack("phone", "nps", 0);
    assert_eq!(harness.withdraw("nps").0, Some(EndState { state: State::Completed, reason: None, step: 0 }));
    assert_eq!(harness.outcomes().len(), 2);
}
