//! Delivery lifetimes: expiry, how long a delivery blocks a republish, and resets. Covers the current rules and those
//! that a shard uses until it is upgraded.

use crate::harness::*;
use bytes::Bytes;
use engage::ledger::model::engagement::{Engagement, Payload};
use engage::ledger::model::ids::{EngagementId, WindowId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::PublishReply;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::{Command, Ledger};

fn window_of(reply: &PublishReply) -> WindowId {
    match reply {
        PublishReply::Queued { window, .. } | PublishReply::Duplicate { window, .. } => *window,
        other => panic!("no window in {other:?}"),
    }
}

fn is_new(reply: &PublishReply) -> bool {
    matches!(reply, PublishReply::Queued { .. })
}

/// Returns a user whose phone acked the first of three steps an hour before the window closes.
fn on_tour() -> Harness {
    let mut harness = Harness::new();
    harness.publish(tour("tour", 3));
    harness.attach("phone");
    harness.advance(23 * HOUR);
    harness.ack("phone", "tour", 1);
    harness
}

#[test]
fn lifetime_starts_at_the_publish() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.close("phone");
    harness.advance(23 * HOUR);
    let PublishReply::Queued { closes_at, .. } = harness.publish(engagement("late")) else { panic!("not queued") };
    assert_eq!(closes_at.0, harness.now + 24 * HOUR);
    harness.advance(23 * HOUR);
    assert_eq!(harness.attach("phone")[0], "phone: offer late #1 step 1/1");
}

#[test]
fn delivery_in_progress_outlives_its_window() {
    let mut harness = on_tour();
    assert_eq!(harness.advance(2 * HOUR), ["phone: window"]);
    assert_eq!(confirmed(&harness.ack("phone", "tour", 2).0), "InProgress 2/3");
    assert_eq!(confirmed(&harness.ack("phone", "tour", 3).0), "Completed 3/3 yours");
}

#[test]
fn overdue_delivery_expires_after_the_carry() {
    let mut harness = on_tour();
    harness.advance(HOUR);
    assert!(harness.advance(6 * HOUR - 1).is_empty());
    assert_eq!(harness.advance(1), ["phone: withdraw tour Expired"]);
    assert_eq!(harness.outcomes().last().unwrap(), "expired tour WindowClosed");
}

#[test]
fn overdue_delivery_expires_when_its_holder_hides_or_leaves() {
    let mut harness = on_tour();
    harness.advance(2 * HOUR);
    harness.hide("phone");
    assert!(harness.advance(9_999).is_empty());
    harness.show("phone");
    harness.hide("phone");
    assert_eq!(harness.advance(10_000), ["phone: withdraw tour Expired"]);

    let mut harness = on_tour();
    harness.advance(2 * HOUR);
    harness.close("phone");
    harness.advance(1);
    assert_eq!(harness.outcomes().last().unwrap(), "expired tour WindowClosed");
}

#[test]
fn lost_offer_is_not_resent_after_its_window() {
    let mut harness = on_tour();
    harness.advance(2 * HOUR);
    assert!(harness.attach_with(harness.reattach("phone")).1.is_empty());
    harness.advance(1);
    assert_eq!(harness.outcomes().last().unwrap(), "expired tour WindowClosed");
}

#[test]
fn overdue_delivery_does_not_move_to_another_device() {
    let mut harness = on_tour();
    harness.attach_hidden("laptop");
    harness.advance(2 * HOUR);
    harness.show("laptop");
    assert!(harness.hide("phone").is_empty());
    assert_eq!(harness.advance(10_000), ["phone: withdraw tour Expired"]);
}

#[test]
fn ttl_expires_a_delivery_in_progress() {
    let mut harness = Harness::new();
    harness.publish(Engagement { ttl: Some(ms(5_000)), ..tour("tour", 3) });
    harness.attach("phone");
    harness.ack("phone", "tour", 1);
    assert_eq!(harness.advance(5_000), ["phone: withdraw tour Expired"]);
}

#[test]
fn ttl_longer_than_the_window_still_applies() {
    for (ttl, ends_after) in [(24, 24), (26, 26), (90, 30)] {
        let mut harness = Harness::new();
        harness.publish(Engagement { ttl: Some(ms(ttl * HOUR)), ..tour("tour", 3) });
        harness.attach("phone");
        harness.ack("phone", "tour", 1);
        assert!(!harness.advance(ends_after * HOUR - 1).contains(&"phone: withdraw tour Expired".to_owned()));
        assert!(harness.advance(1).contains(&"phone: withdraw tour Expired".to_owned()), "a ttl of {ttl} h");
        let reason = if ttl == ends_after { "Ttl" } else { "WindowClosed" };
        assert_eq!(*harness.outcomes().last().unwrap(), format!("expired tour {reason}"));
    }
}

#[test]
fn carry_blocks_a_republish_only_if_the_delivery_was_shown() {
    let mut harness = Harness::new();
    harness.publish(engagement("missed"));
    harness.advance(24 * HOUR - 1);
    assert!(!is_new(&harness.publish(engagement("missed"))));
    harness.advance(1);
    assert!(is_new(&harness.publish(engagement("missed"))));

    let mut harness = on_tour();
    harness.close("phone");
    harness.advance(HOUR);
    assert!(!is_new(&harness.publish(tour("tour", 3))));
    harness.advance(6 * HOUR);
    assert!(is_new(&harness.publish(tour("tour", 3))));
}

#[test]
fn forever_blocks_a_republish_even_if_never_shown() {
    let forever = |id: &str| Engagement { window: Some(ms(366 * 24 * HOUR)), is_forever: true, ..engagement(id) };
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(forever("terms"));
    harness.ack("phone", "terms", 0);
    harness.close("phone");
    harness.publish(forever("news"));
    harness.advance(365 * 24 * HOUR);
    assert_eq!(harness.attach("phone")[0], "phone: offer news #1 step 1/1");
    harness.close("phone");
    harness.advance(3_000 * 24 * HOUR);
    assert!(!is_new(&harness.publish(engagement("terms"))) && !is_new(&harness.publish(forever("news"))));
}

#[test]
fn reset_allows_a_republish_under_a_new_window_id() {
    let mut harness = Harness::new();
    let first = window_of(&harness.publish(engagement("nps")));
    harness.attach("phone");
    harness.ack("phone", "nps", 0);
    let open = window_of(&harness.publish(tour("tour", 3)));
    for id in ["nps", "tour", "never"] {
        harness.apply(Command::Reset { user: harness.user.clone(), id: EngagementId::parse(id).unwrap() });
    }
    assert_eq!(harness.outcomes().last().unwrap(), "withdrawn tour Reset");
    for (id, before) in [("nps", first), ("tour", open)] {
        let (again, effects) = harness.publish_with_effects(engagement(id));
        assert!(is_new(&again) && window_of(&again) != before, "{again:?}");
        assert_eq!(effects, [format!("phone: offer {id} #1 step 1/1")]);
    }
}

fn answer(harness: &mut Harness, id: &str, step: u32, data: &str) {
    let ack = harness.build_ack(id, step, Some(data));
    harness.ack_with("phone", ack);
}

/// Returns the outcomes that have data, as `kind data`.
fn answers(harness: &Harness) -> Vec<String> {
    let all = harness.ledger.outcomes().after(0, usize::MAX).unwrap();
    let answered = all.iter().filter_map(|(_, outcome)| Some((outcome.what, outcome.data.as_ref()?)));
    answered.map(|(what, data)| format!("{} {}", what.as_str(), String::from_utf8_lossy(&data.0))).collect()
}

#[test]
fn outcomes_include_answers_however_the_delivery_ends() {
    let mut harness = Harness::new();
    harness.attach("phone");
    for id in ["a", "b", "c"] {
        harness.publish(tour(id, 3));
        answer(&mut harness, id, 1, "[1]");
    }
    answer(&mut harness, "a", 3, "[1,2]");
    harness.withdraw("b");
    let (by, key) = (harness.by("phone"), harness.key("c"));
    harness.apply(Command::DismissWithData { user: harness.user.clone(), by, key, data: Payload(Bytes::from_static(b"\"why\"")) });
    let reported = answers(&harness);
    assert_eq!(reported, ["step [1]", "step [1]", "step [1]", "step [1,2]", "completed [1,2]", "withdrawn [1]", "dismissed \"why\""]);
    harness.publish(tour("d", 3));
    answer(&mut harness, "d", 1, "[9]");
    harness.apply(Command::Forget { user: harness.user.clone() });
    assert!(!answers(&harness).contains(&"dropped [9]".to_owned()), "an erased user's answers are not reported");
}

#[test]
fn upgrade_changes_the_lifetime_of_new_deliveries_only() {
    let mut harness = Harness::with_version(Version::FIRST, Settings::default());
    harness.attach("phone");
    harness.close("phone");
    harness.advance(23 * HOUR);
    let PublishReply::Queued { closes_at, .. } = harness.publish(engagement("old")) else { panic!("not queued") };
    assert_eq!(closes_at, LedgerTime(harness.now + HOUR));
    harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    let PublishReply::Queued { closes_at, .. } = harness.publish(engagement("new")) else { panic!("not queued") };
    assert_eq!(closes_at, LedgerTime(harness.now + 24 * HOUR));
    harness.advance(HOUR);
    assert_eq!(harness.outcomes(), ["expired old WindowClosed"]);
}

#[test]
fn settings_have_the_same_effect_after_a_log_round_trip() {
    for version in [Version::FIRST, Version::NINTH, Version::NEWEST] {
        let settings = Settings {
            version,
            outcomes_keep: Millis(77_000),
            outcomes_bytes_max: 77_777,
            omits_repeated_offers: true,
            ..Settings::default()
        };
        for command in [Command::take_over(settings.clone()), Command::Upgrade { settings }] {
            let read: Command = postcard::from_bytes(&postcard::to_vec(&command).unwrap()).unwrap();
            for before in [Version::FIRST, Version::NEWEST] {
                let mut ledgers = [Ledger::default(), Ledger::default()];
                for (ledger, command) in ledgers.iter_mut().zip([command.clone(), read.clone()]) {
                    let settings = Settings { version: before, ..Settings::default() };
                    ledger.apply(Command::take_over(settings), LedgerTime(1));
                    ledger.apply(command, LedgerTime(2));
                }
                assert_eq!(ledgers[0].settings(), ledgers[1].settings(), "{version:?} after {before:?}");
            }
        }
    }
}

#[test]
fn reset_of_a_settled_delivery_is_reported_once() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.ack("phone", "a", 0);
    let reset = Command::Reset { user: harness.user.clone(), id: engagement("a").id };
    for _ in 0..2 {
        harness.apply(reset.clone());
        assert_eq!(harness.outcomes(), ["shown a on phone", "completed a on phone", "withdrawn a Reset"]);
    }
}
