//! CONTRACT §7, merge, with `scope: "device"`: what holds of a person's two copies holds of each device's, and what becomes of one device's concerns no other.

use crate::merges::{merge, merge_from, step, user, visitor};
use crate::person::*;
use engage::ledger::engagement::{Engagement, Scope, Targets};
use engage::ledger::limits::Settings;
use engage::ledger::merge::MergeStep;
use engage::ledger::reply::State;
use engage::ledger::time::Millis;
use engage::ledger::version::Version;
use engage::ledger::{Command, Reply};

fn sound() -> Engagement {
    Engagement { scope: Scope::Device, targets: Targets::All, ..tour("sound", 2) }
}

#[test]
fn what_each_device_gets_knows_the_same_device_under_both_ids() {
    let mut person = visitor();
    let each = |id: &str| Engagement { scope: Scope::Device, targets: Targets::All, ..tour(id, 2) };
    person.attach("laptop");
    person.publish(each("push"));
    person.ack("laptop", "push", 2);
    person.publish(each("sound"));
    person.ack("laptop", "sound", 1);
    person.user = user("ann");
    merge(&mut person);
    assert_eq!(person.attach("laptop"), ["laptop: offer sound #2 step 2/2", "laptop: caught up"]);
    assert_eq!(person.attach("phone"), ["phone: offer push #1 step 1/2", "phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn a_device_goes_on_where_it_was_though_the_person_had_the_same_under_the_other_id() {
    let mut person = visitor();
    person.attach("laptop");
    person.publish(sound());
    let answer = person.ack_of("sound", 1, Some("[7]"));
    person.ack_with("laptop", answer);
    person.user = user("ann");
    person.publish(sound());
    merge(&mut person);
    assert_eq!(person.attach("laptop"), ["laptop: offer sound #2 step 2/2 [7]", "laptop: caught up"]);
    assert_eq!(person.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn what_a_device_was_offered_under_the_other_id_counts_against_max_offers() {
    let mut person = visitor();
    person.publish(sound());
    for _ in 0..3 {
        person.attach("laptop");
    }
    person.user = user("ann");
    person.publish(Engagement { max_offers: 2, ..sound() });
    merge(&mut person);
    assert_eq!(person.attach("laptop"), ["laptop: caught up"]);
    assert!(
        person.outcomes().iter().any(|line| line.starts_with("expired sound") && line.ends_with("MaxOffers")),
        "{:?}",
        person.outcomes()
    );
    assert_eq!(person.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn what_a_device_has_done_under_one_id_is_done_for_as_long_as_the_other_was_to_have_it() {
    let mut person = visitor();
    person.attach("laptop");
    person.publish(sound());
    person.ack("laptop", "sound", 2);
    person.pass(23 * HOUR);
    person.user = user("ann");
    person.attach("laptop");
    person.publish(sound());
    merge(&mut person);
    person.attach("laptop");
    let said = person.pass(23 * HOUR);
    assert!(!said.iter().any(|line| line.contains("offer")), "{said:?}");
}

/// The laptop has done it as a visitor, and shows it as `ann` again, as her phone does. Then the two are merged, and the phone's answer comes.
fn answer_of_the_phone(version: Version) -> String {
    let mut person = Person::under(version, Settings::default());
    person.user = user("anon");
    person.attach("laptop");
    person.publish(sound());
    person.ack("laptop", "sound", 2);
    person.user = user("ann");
    person.publish(sound());
    person.attach("laptop");
    person.attach("phone");
    assert_eq!(merge(&mut person), ["laptop/1: close merged", "laptop: withdraw sound Moved"]);
    assert_eq!(confirmed(&person.ack("laptop", "sound", 1).0), "Completed 2/2 yours");
    confirmed(&person.ack("phone", "sound", 2).0)
}

#[test]
fn a_devices_answer_counts_though_the_copy_of_another_device_has_made_way() {
    assert_eq!(answer_of_the_phone(Version::NEWEST), "Completed 2/2 yours");
}

#[test]
fn a_replica_answers_as_one_of_the_version_before_until_the_rules_are_raised() {
    assert_eq!(answer_of_the_phone(Version::FIFTH), "unknown");
}

#[test]
fn what_a_device_has_done_as_a_visitor_is_done_though_it_never_had_the_persons() {
    let mut person = visitor();
    person.attach("laptop");
    person.publish(sound());
    person.ack("laptop", "sound", 2);
    person.pass(23 * HOUR);
    person.user = user("ann");
    person.publish(sound());
    merge(&mut person);
    person.pass(23 * HOUR);
    assert_eq!(person.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(person.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn what_a_device_has_done_for_the_person_is_done_for_as_long_as_the_visitors_lasts() {
    let mut person = visitor();
    person.user = user("ann");
    person.attach("laptop");
    person.publish(sound());
    person.pass(23 * HOUR);
    person.ack("laptop", "sound", 2);
    person.close("laptop");
    person.user = user("anon");
    person.publish(sound());
    person.attach("laptop");
    person.pass(2 * HOUR);
    merge(&mut person);
    person.pass(12 * HOUR);
    assert_eq!(person.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(person.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn what_a_publisher_took_back_from_one_id_comes_to_no_device_of_the_person() {
    for taken_from in ["anon", "ann"] {
        let mut person = visitor();
        for (name, device) in [("anon", "laptop"), ("ann", "phone")] {
            person.user = user(name);
            person.attach(device);
            person.publish(sound());
        }
        person.user = user(taken_from);
        person.withdraw("sound");
        let said = merge(&mut person);
        assert_eq!(said.contains(&"phone: withdraw sound Moved".to_owned()), taken_from == "anon", "{said:?}");
        person.close("phone");
        for device in ["laptop", "phone", "tablet"] {
            assert_eq!(person.attach(device), [format!("{device}: caught up")]);
        }
        assert_eq!(person.outcomes().iter().filter(|line| line.starts_with("withdrawn")).count(), 2, "{:?}", person.outcomes());
    }
}

#[test]
fn what_is_open_goes_on_though_the_persons_own_has_expired() {
    for is_begun in [true, false] {
        let mut person = visitor();
        person.user = user("ann");
        person.attach("phone");
        person.publish(Engagement { ttl: Some(Millis(HOUR)), ..sound() });
        person.pass(2 * HOUR);
        person.close("phone");
        person.user = user("anon");
        person.publish(sound());
        if is_begun {
            person.attach("laptop");
            let answer = person.ack_of("sound", 1, Some("[7]"));
            person.ack_with("laptop", answer);
        }
        merge(&mut person);
        let offer = if is_begun { "laptop: offer sound #2 step 2/2 [7]" } else { "laptop: offer sound #1 step 1/2" };
        assert_eq!(person.attach("laptop"), [offer, "laptop: caught up"]);
        assert_eq!(person.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
    }
}

#[test]
fn a_merge_keeps_no_device_from_the_next_round() {
    for is_done in [true, false] {
        let mut person = visitor();
        person.attach("laptop");
        person.publish(sound());
        person.pass(23 * HOUR);
        // Or the laptop still shows the first round when the second begins.
        person.ack("laptop", "sound", if is_done { 2 } else { 1 });
        person.pass(2 * HOUR);
        person.publish(sound());
        merge(&mut person);
        person.pass(6 * HOUR);
        for device in ["laptop", "phone"] {
            assert_eq!(person.attach(device), [format!("{device}: offer sound #1 step 1/2"), format!("{device}: caught up")]);
        }
    }
}

#[test]
fn a_copy_that_has_ended_in_a_merge_does_not_come_again() {
    let mut person = visitor();
    person.user = user("ann");
    person.attach("laptop");
    person.publish(sound());
    person.pass(23 * HOUR);
    person.ack("laptop", "sound", 2);
    person.close("laptop");
    person.pass(2 * HOUR);
    person.user = user("anon");
    person.publish(sound());
    person.attach("laptop");
    merge(&mut person);
    assert_eq!(person.outcomes().last().unwrap(), "withdrawn sound on laptop Merged");
    person.pass(12 * HOUR);
    assert_eq!(person.attach("laptop"), ["laptop: caught up"]);
}

#[test]
fn a_withdrawal_waits_for_the_copy_that_is_on_its_way() {
    for scope in [Scope::User, Scope::Device] {
        let mut person = visitor();
        person.publish(Engagement { scope, ..sound() });
        person.user = user("ann");
        person.publish(Engagement { scope, ttl: Some(Millis(HOUR)), ..sound() });
        person.pass(2 * HOUR);
        person.publish(engagement("banner"));
        step(&mut person, ("ann", "anon"), MergeStep::Begin);
        let waits =
            |person: &mut Person, id| person.apply(Command::Withdraw { user: user("ann"), id: engagement(id).id }).reply == Reply::NotYet;
        assert!(waits(&mut person, "sound") && waits(&mut person, "banner"));
        // The visitor's shard doesn't answer: what is open can be taken back after a lease.
        person.pass(person.ledger.settings().lease.0);
        assert!(waits(&mut person, "sound") && !waits(&mut person, "banner"));
        merge(&mut person);
        assert_eq!(person.withdraw("sound").0.unwrap().state, State::Withdrawn);
        assert_eq!(person.attach("phone"), ["phone: caught up"]);
    }
}

#[test]
fn what_has_expired_on_a_device_under_both_ids_does_not_come_again() {
    let mut person = visitor();
    person.publish(Engagement { max_offers: 1, ..sound() });
    person.attach("laptop");
    person.attach("laptop");
    person.user = user("ann");
    person.publish(Engagement { ttl: Some(Millis(HOUR)), ..sound() });
    person.attach("laptop");
    person.pass(2 * HOUR);
    person.close("laptop");
    merge(&mut person);
    assert_eq!(person.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(person.attach("phone"), ["phone: offer sound #1 step 1/2", "phone: caught up"]);
}

#[test]
fn what_a_device_has_done_stays_done_through_a_second_merge() {
    let mut person = visitor();
    for name in ["anon", "ann"] {
        person.user = user(name);
        person.attach("laptop");
        person.publish(Engagement { ttl: Some(Millis(HOUR)), ..sound() });
    }
    person.ack("laptop", "sound", 2);
    person.close("laptop");
    person.pass(2 * HOUR);
    merge(&mut person);
    person.user = user("another");
    person.attach("laptop");
    person.publish(sound());
    merge_from(&mut person, "another");
    assert_eq!(person.attach("laptop"), ["laptop: caught up"]);
}
