//! CONTRACT §3: how long something lives, what blocks it afterwards, and what "ask again" does. By the rules of today, and by those that a shard keeps until it is upgraded.

use crate::person::*;
use bytes::Bytes;
use engage::ledger::engagement::{Engagement, Payload};
use engage::ledger::ids::{EngagementId, WindowId};
use engage::ledger::limits::Settings;
use engage::ledger::reply::PublishReply;
use engage::ledger::time::{LedgerTime, Millis};
use engage::ledger::version::Version;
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

/// A person with a tour of three steps on the phone, whose first step was done an hour before its time is over.
fn on_tour() -> Person {
    let mut person = Person::new();
    person.publish(tour("tour", 3));
    person.attach("phone");
    person.pass(23 * HOUR);
    person.ack("phone", "tour", 1);
    person
}

#[test]
fn time_starts_at_the_publish_whenever_the_session_window_opened() {
    let mut person = Person::new();
    person.attach("phone");
    person.close("phone");
    person.pass(23 * HOUR);
    let PublishReply::Queued { closes_at, .. } = person.publish(engagement("late")) else { panic!("not queued") };
    assert_eq!(closes_at.0, person.now + 24 * HOUR);
    person.pass(23 * HOUR);
    assert_eq!(person.attach("phone")[0], "phone: offer late #1 step 1/1");
}

#[test]
fn what_a_person_works_on_is_not_taken_away_by_the_clock() {
    let mut person = on_tour();
    assert_eq!(person.pass(2 * HOUR), ["phone: window"]);
    assert_eq!(confirmed(&person.ack("phone", "tour", 2).0), "InProgress 2/3");
    assert_eq!(confirmed(&person.ack("phone", "tour", 3).0), "Completed 3/3 yours");
}

#[test]
fn past_its_time_it_goes_on_for_the_carry_at_most() {
    let mut person = on_tour();
    person.pass(HOUR);
    assert!(person.pass(6 * HOUR - 1).is_empty());
    assert_eq!(person.pass(1), ["phone: withdraw tour Expired"]);
    assert_eq!(person.outcomes().last().unwrap(), "expired tour WindowClosed");
}

#[test]
fn past_its_time_it_ends_when_it_is_hidden_for_longer_than_a_lease_or_its_holder_is_gone() {
    let mut person = on_tour();
    person.pass(2 * HOUR);
    person.hide("phone");
    assert!(person.pass(9_999).is_empty());
    person.show("phone");
    person.hide("phone");
    assert_eq!(person.pass(10_000), ["phone: withdraw tour Expired"]);

    let mut person = on_tour();
    person.pass(2 * HOUR);
    person.close("phone");
    person.pass(1);
    assert_eq!(person.outcomes().last().unwrap(), "expired tour WindowClosed");
}

#[test]
fn lost_offer_is_not_resent_after_its_window() {
    let mut person = on_tour();
    person.pass(2 * HOUR);
    assert!(person.attach_with(person.again("phone")).1.is_empty());
    person.pass(1);
    assert_eq!(person.outcomes().last().unwrap(), "expired tour WindowClosed");
}

#[test]
fn past_its_time_it_moves_to_no_other_device() {
    let mut person = on_tour();
    person.attach_hidden("laptop");
    person.pass(2 * HOUR);
    person.show("laptop");
    assert!(person.hide("phone").is_empty());
    assert_eq!(person.pass(10_000), ["phone: withdraw tour Expired"]);
}

#[test]
fn a_ttl_ends_it_whoever_works_on_it() {
    let mut person = Person::new();
    person.publish(Engagement { ttl: Some(ms(5_000)), ..tour("tour", 3) });
    person.attach("phone");
    person.ack("phone", "tour", 1);
    assert_eq!(person.pass(5_000), ["phone: withdraw tour Expired"]);
}

#[test]
fn a_ttl_that_reaches_beyond_the_window_is_heeded_too() {
    for (ttl, ends_after) in [(24, 24), (26, 26), (90, 30)] {
        let mut person = Person::new();
        person.publish(Engagement { ttl: Some(ms(ttl * HOUR)), ..tour("tour", 3) });
        person.attach("phone");
        person.ack("phone", "tour", 1);
        assert!(!person.pass(ends_after * HOUR - 1).contains(&"phone: withdraw tour Expired".to_owned()));
        assert!(person.pass(1).contains(&"phone: withdraw tour Expired".to_owned()), "a ttl of {ttl} h");
        let reason = if ttl == ends_after { "Ttl" } else { "WindowClosed" };
        assert_eq!(*person.outcomes().last().unwrap(), format!("expired tour {reason}"));
    }
}

#[test]
fn what_nobody_saw_blocks_until_its_time_is_over_and_what_was_seen_for_the_carry_too() {
    let mut person = Person::new();
    person.publish(engagement("missed"));
    person.pass(24 * HOUR - 1);
    assert!(!is_new(&person.publish(engagement("missed"))));
    person.pass(1);
    assert!(is_new(&person.publish(engagement("missed"))));

    let mut person = on_tour();
    person.close("phone");
    person.pass(HOUR);
    assert!(!is_new(&person.publish(tour("tour", 3))));
    person.pass(6 * HOUR);
    assert!(is_new(&person.publish(tour("tour", 3))));
}

#[test]
fn forever_means_never_again_seen_or_not() {
    let forever = |id: &str| Engagement { window: Some(ms(366 * 24 * HOUR)), is_forever: true, ..engagement(id) };
    let mut person = Person::new();
    person.attach("phone");
    person.publish(forever("terms"));
    person.ack("phone", "terms", 0);
    person.close("phone");
    person.publish(forever("news"));
    person.pass(365 * 24 * HOUR);
    assert_eq!(person.attach("phone")[0], "phone: offer news #1 step 1/1");
    person.close("phone");
    person.pass(3_000 * 24 * HOUR);
    assert!(!is_new(&person.publish(engagement("terms"))) && !is_new(&person.publish(forever("news"))));
}

#[test]
fn after_a_reset_the_next_publish_is_the_first_under_an_id_that_was_never_used() {
    let mut person = Person::new();
    let first = window_of(&person.publish(engagement("nps")));
    person.attach("phone");
    person.ack("phone", "nps", 0);
    let open = window_of(&person.publish(tour("tour", 3)));
    for id in ["nps", "tour", "never"] {
        person.apply(Command::Reset { user: person.user.clone(), id: EngagementId::parse(id).unwrap() });
    }
    assert_eq!(person.outcomes().last().unwrap(), "withdrawn tour Reset");
    for (id, before) in [("nps", first), ("tour", open)] {
        let (again, said) = person.publish_told(engagement(id));
        assert!(is_new(&again) && window_of(&again) != before, "{again:?}");
        assert_eq!(said, [format!("phone: offer {id} #1 step 1/1")]);
    }
}

fn answer(person: &mut Person, id: &str, step: u32, data: &str) {
    let ack = person.ack_of(id, step, Some(data));
    person.ack_with("phone", ack);
}

/// What the outcomes of a person say that was answered.
fn answers(person: &Person) -> Vec<String> {
    let all = person.ledger.outcomes().after(0, usize::MAX).unwrap();
    let answered = all.iter().filter_map(|(_, outcome)| Some((outcome.what, outcome.data.as_ref()?)));
    answered.map(|(what, data)| format!("{} {}", what.as_str(), String::from_utf8_lossy(&data.0))).collect()
}

#[test]
fn what_was_answered_stands_in_the_outcomes_whichever_way_it_ends() {
    let mut person = Person::new();
    person.attach("phone");
    for id in ["a", "b", "c"] {
        person.publish(tour(id, 3));
        answer(&mut person, id, 1, "[1]");
    }
    answer(&mut person, "a", 3, "[1,2]");
    person.withdraw("b");
    let (by, key) = (person.by("phone"), person.key("c"));
    person.apply(Command::DismissWithData { user: person.user.clone(), by, key, data: Payload(Bytes::from_static(b"\"why\"")) });
    let told = answers(&person);
    assert_eq!(told, ["step [1]", "step [1]", "step [1]", "step [1,2]", "completed [1,2]", "withdrawn [1]", "dismissed \"why\""]);
    person.publish(tour("d", 3));
    answer(&mut person, "d", 1, "[9]");
    person.apply(Command::Forget { user: person.user.clone() });
    assert!(!answers(&person).contains(&"dropped [9]".to_owned()), "a forgotten person's answers are gone");
}

#[test]
fn until_it_is_upgraded_a_shard_keeps_the_released_rules_and_what_it_holds_then_keeps_its_end() {
    let mut person = Person::under(Version::RELEASED, Settings::default());
    person.attach("phone");
    person.close("phone");
    person.pass(23 * HOUR);
    let PublishReply::Queued { closes_at, .. } = person.publish(engagement("old")) else { panic!("not queued") };
    assert_eq!(closes_at, LedgerTime(person.now + HOUR));
    person.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    let PublishReply::Queued { closes_at, .. } = person.publish(engagement("new")) else { panic!("not queued") };
    assert_eq!(closes_at, LedgerTime(person.now + 24 * HOUR));
    person.pass(HOUR);
    assert_eq!(person.outcomes(), ["expired old WindowClosed"]);
}

#[test]
fn settings_mean_the_same_to_who_proposed_them_and_to_who_read_them_from_a_log() {
    for version in [Version::RELEASED, Version::NEWEST] {
        let settings = Settings { version, outcomes_keep: Millis(77_000), outcomes_bytes_max: 77_777, ..Settings::default() };
        for command in [Command::take_over(settings.clone()), Command::Upgrade { settings }] {
            let read: Command = postcard::from_bytes(&postcard::to_allocvec(&command).unwrap()).unwrap();
            for before in [Version::RELEASED, Version::NEWEST] {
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
fn a_reset_of_what_was_settled_leaves_a_word_in_the_outcomes_once() {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(engagement("a"));
    person.ack("phone", "a", 0);
    let reset = Command::Reset { user: person.user.clone(), id: engagement("a").id };
    for _ in 0..2 {
        person.apply(reset.clone());
        assert_eq!(person.outcomes(), ["shown a on phone", "completed a on phone", "withdrawn a Reset"]);
    }
}
