//! Merging users who have device-scoped deliveries. The merge rules apply to each device's two copies, without
//! affecting other devices.

use crate::delivery::merges::{merge, merge_from, step, user, visitor};
use crate::harness::*;
use engage::ledger::merge::MergeStep;
use engage::ledger::model::engagement::{Engagement, Scope, Targets};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::State;
use engage::ledger::model::time::Millis;
use engage::ledger::model::version::Version;
use engage::ledger::{Command, Reply};

fn sound() -> Engagement {
    Engagement { scope: Scope::Device, targets: Targets::All, ..tour("sound", 2) }
}

#[test]
fn device_is_recognized_under_both_ids() {
    let mut harness = visitor();
    let per_device = |id: &str| Engagement { scope: Scope::Device, targets: Targets::All, ..tour(id, 2) };
    harness.attach("laptop");
    harness.publish(per_device("push"));
    harness.ack("laptop", "push", 2);
    harness.publish(per_device("sound"));
    harness.ack("laptop", "sound", 1);
    harness.user = user("ann");
    merge(&mut harness);
    assert_eq!(harness.attach("laptop"), ["laptop: offer sound #2 step 2/2", "laptop: caught up"]);
    assert_eq!(harness.attach("phone"), ["phone: offer push #1 step 1/2", "phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn device_keeps_its_progress_when_both_ids_have_the_engagement() {
    let mut harness = visitor();
    harness.attach("laptop");
    harness.publish(sound());
    let answer = harness.build_ack("sound", 1, Some("[7]"));
    harness.ack_with("laptop", answer);
    harness.user = user("ann");
    harness.publish(sound());
    merge(&mut harness);
    assert_eq!(harness.attach("laptop"), ["laptop: offer sound #2 step 2/2 [7]", "laptop: caught up"]);
    assert_eq!(harness.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn offers_under_the_other_id_count_towards_max_offers() {
    let mut harness = visitor();
    harness.publish(sound());
    for _ in 0..3 {
        harness.attach("laptop");
    }
    harness.user = user("ann");
    harness.publish(Engagement { max_offers: 2, ..sound() });
    merge(&mut harness);
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
    assert!(
        harness.outcomes().iter().any(|line| line.starts_with("expired sound") && line.ends_with("MaxOffers")),
        "{:?}",
        harness.outcomes()
    );
    assert_eq!(harness.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn completion_blocks_for_the_lifetime_of_the_other_copy() {
    let mut harness = visitor();
    harness.attach("laptop");
    harness.publish(sound());
    harness.ack("laptop", "sound", 2);
    harness.advance(23 * HOUR);
    harness.user = user("ann");
    harness.attach("laptop");
    harness.publish(sound());
    merge(&mut harness);
    harness.attach("laptop");
    let effects = harness.advance(23 * HOUR);
    assert!(!effects.iter().any(|line| line.contains("offer")), "{effects:?}");
}

/// The laptop completes the engagement as a visitor. It and the phone are then offered it as `ann`, and the IDs are
/// merged. Returns the confirm of the phone's next ack.
fn phone_confirm_after_merge() -> String {
    let mut harness = Harness::new();
    harness.user = user("anon");
    harness.attach("laptop");
    harness.publish(sound());
    harness.ack("laptop", "sound", 2);
    harness.user = user("ann");
    harness.publish(sound());
    harness.attach("laptop");
    harness.attach("phone");
    assert_eq!(merge(&mut harness), ["laptop/1: close merged", "laptop: withdraw sound Moved"]);
    assert_eq!(confirmed(&harness.ack("laptop", "sound", 1).0), "Completed 2/2 yours");
    confirmed(&harness.ack("phone", "sound", 2).0)
}

#[test]
fn visitors_answers_of_step_0_replace_a_copy_that_was_only_shown() {
    for (version, is_kept) in [(Version::TENTH, false), (Version::NEWEST, true)] {
        let mut harness = Harness::with_version(version, Settings::default());
        for (name, data) in [("anon", Some("[9]")), ("ann", None)] {
            harness.user = user(name);
            harness.attach("laptop");
            harness.publish(sound());
            let ack = harness.build_ack("sound", 0, data);
            harness.ack_with("laptop", ack);
            harness.close("laptop");
        }
        merge(&mut harness);
        let lines = harness.attach("laptop");
        assert_eq!(lines[0].ends_with("step 1/2 [9]"), is_kept, "{lines:?}");
    }
}

#[test]
fn ack_counts_after_another_devices_copy_is_withdrawn() {
    assert_eq!(phone_confirm_after_merge(), "Completed 2/2 yours");
}

#[test]
fn visitors_completion_counts_for_a_device_without_the_users_copy() {
    let mut harness = visitor();
    harness.attach("laptop");
    harness.publish(sound());
    harness.ack("laptop", "sound", 2);
    harness.advance(23 * HOUR);
    harness.user = user("ann");
    harness.publish(sound());
    merge(&mut harness);
    harness.advance(23 * HOUR);
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(harness.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn users_completion_blocks_for_the_lifetime_of_the_visitors_copy() {
    let mut harness = visitor();
    harness.user = user("ann");
    harness.attach("laptop");
    harness.publish(sound());
    harness.advance(23 * HOUR);
    harness.ack("laptop", "sound", 2);
    harness.close("laptop");
    harness.user = user("anon");
    harness.publish(sound());
    harness.attach("laptop");
    harness.advance(2 * HOUR);
    merge(&mut harness);
    harness.advance(12 * HOUR);
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(harness.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn withdrawal_from_either_id_applies_to_all_devices() {
    for withdrawn_from in ["anon", "ann"] {
        let mut harness = visitor();
        for (name, device) in [("anon", "laptop"), ("ann", "phone")] {
            harness.user = user(name);
            harness.attach(device);
            harness.publish(sound());
        }
        harness.user = user(withdrawn_from);
        harness.withdraw("sound");
        let effects = merge(&mut harness);
        assert_eq!(effects.contains(&"phone: withdraw sound Moved".to_owned()), withdrawn_from == "anon", "{effects:?}");
        harness.close("phone");
        for device in ["laptop", "phone", "tablet"] {
            assert_eq!(harness.attach(device), [format!("{device}: caught up")]);
        }
        assert_eq!(harness.outcomes().iter().filter(|line| line.starts_with("withdrawn")).count(), 2, "{:?}", harness.outcomes());
    }
}

#[test]
fn open_copy_continues_after_the_users_copy_expired() {
    for is_begun in [true, false] {
        let mut harness = visitor();
        harness.user = user("ann");
        harness.attach("phone");
        harness.publish(Engagement { ttl: Some(Millis(HOUR)), ..sound() });
        harness.advance(2 * HOUR);
        harness.close("phone");
        harness.user = user("anon");
        harness.publish(sound());
        if is_begun {
            harness.attach("laptop");
            let answer = harness.build_ack("sound", 1, Some("[7]"));
            harness.ack_with("laptop", answer);
        }
        merge(&mut harness);
        let offer = if is_begun { "laptop: offer sound #2 step 2/2 [7]" } else { "laptop: offer sound #1 step 1/2" };
        assert_eq!(harness.attach("laptop"), [offer, "laptop: caught up"]);
        assert_eq!(harness.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
    }
}

#[test]
fn merge_does_not_block_the_next_round() {
    for is_done in [true, false] {
        let mut harness = visitor();
        harness.attach("laptop");
        harness.publish(sound());
        harness.advance(23 * HOUR);
        // If it is not done, the laptop still shows the first round when the second begins.
        harness.ack("laptop", "sound", if is_done { 2 } else { 1 });
        harness.advance(2 * HOUR);
        harness.publish(sound());
        merge(&mut harness);
        harness.advance(6 * HOUR);
        for device in ["laptop", "phone"] {
            assert_eq!(harness.attach(device), [format!("{device}: offer sound #1 step 1/2"), format!("{device}: caught up")]);
        }
    }
}

#[test]
fn copy_withdrawn_by_a_merge_is_not_offered_again() {
    let mut harness = visitor();
    harness.user = user("ann");
    harness.attach("laptop");
    harness.publish(sound());
    harness.advance(23 * HOUR);
    harness.ack("laptop", "sound", 2);
    harness.close("laptop");
    harness.advance(2 * HOUR);
    harness.user = user("anon");
    harness.publish(sound());
    harness.attach("laptop");
    merge(&mut harness);
    assert_eq!(harness.outcomes().last().unwrap(), "withdrawn sound on laptop Merged");
    harness.advance(12 * HOUR);
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
}

#[test]
fn withdrawal_waits_for_a_copy_in_transit() {
    for scope in [Scope::User, Scope::Device] {
        let mut harness = visitor();
        harness.publish(Engagement { scope, ..sound() });
        harness.user = user("ann");
        harness.publish(Engagement { scope, ttl: Some(Millis(HOUR)), ..sound() });
        harness.advance(2 * HOUR);
        harness.publish(engagement("banner"));
        step(&mut harness, ("ann", "anon"), MergeStep::Begin);
        let waits = |harness: &mut Harness, id| {
            harness.apply(Command::Withdraw { user: user("ann"), id: engagement(id).id }).reply == Reply::NotYet
        };
        assert!(waits(&mut harness, "sound") && waits(&mut harness, "banner"));
        // If the visitor's shard does not respond within a lease, an open delivery can be withdrawn.
        harness.advance(harness.ledger.settings().lease.0);
        assert!(waits(&mut harness, "sound") && !waits(&mut harness, "banner"));
        merge(&mut harness);
        assert_eq!(harness.withdraw("sound").0.unwrap().state, State::Withdrawn);
        assert_eq!(harness.attach("phone"), ["phone: caught up"]);
    }
}

#[test]
fn copy_expired_under_both_ids_is_not_offered_again() {
    let mut harness = visitor();
    harness.publish(Engagement { max_offers: 1, ..sound() });
    harness.attach("laptop");
    harness.attach("laptop");
    harness.user = user("ann");
    harness.publish(Engagement { ttl: Some(Millis(HOUR)), ..sound() });
    harness.attach("laptop");
    harness.advance(2 * HOUR);
    harness.close("laptop");
    merge(&mut harness);
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(harness.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn completion_survives_a_second_merge() {
    let mut harness = visitor();
    for name in ["anon", "ann"] {
        harness.user = user(name);
        harness.attach("laptop");
        harness.publish(Engagement { ttl: Some(Millis(HOUR)), ..sound() });
    }
    harness.ack("laptop", "sound", 2);
    harness.close("laptop");
    harness.advance(2 * HOUR);
    merge(&mut harness);
    harness.user = user("another");
    harness.attach("laptop");
    harness.publish(sound());
    merge_from(&mut harness, "another");
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
}
