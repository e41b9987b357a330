//! CONTRACT §7, outcomes: how long what happened is kept, and that nobody who reads it misses a number.

use crate::campaigns::{id, nps, put};
use crate::person::*;
use crate::snapshots::{bytes_of, restored};
use engage::ledger::Command;
use engage::ledger::campaign::Change;
use engage::ledger::campaigns::Which;
use engage::ledger::ids::ReaderName;
use engage::ledger::limits::Settings;
use engage::ledger::time::Millis;

const DAY: u64 = 24 * HOUR;

/// Outcomes are kept for a week.
fn with_a_week() -> Person {
    Person::with(Settings { outcomes_keep: Millis(7 * DAY), ..Settings::default() })
}

/// Somebody is asked something, and answers.
fn answer(person: &mut Person, id: &str) {
    person.publish(engagement(id));
    person.attach("phone");
    let answer = person.ack_of(id, 0, Some("[9]"));
    person.ack_with("phone", answer);
    person.close("phone");
}

/// How many there are, and that each has its number, however few are read at once.
fn kept_count(person: &Person) -> u64 {
    let outcomes = person.ledger.outcomes();
    let (oldest, last) = (outcomes.before_oldest(), outcomes.last());
    for limit in [97, 700, 5_000] {
        let mut after = oldest;
        while let Some((number, _)) = outcomes.after(after, limit).unwrap().last().cloned() {
            let numbers: Vec<u64> = outcomes.after(after, limit).unwrap().iter().map(|(number, _)| *number).collect();
            assert_eq!(numbers, (after + 1..=last.min(after + limit as u64)).collect::<Vec<_>>());
            after = number;
        }
        assert_eq!(after, last);
    }
    last - oldest
}

#[test]
fn where_little_happens_answers_go_too_when_their_time_is_over() {
    let mut person = with_a_week();
    answer(&mut person, "early");
    person.pass(4 * DAY);
    answer(&mut person, "late");
    person.pass(3 * DAY - 1);
    assert_eq!(person.outcomes(), ["shown early on phone", "completed early on phone", "shown late on phone", "completed late on phone"]);
    person.pass(3 * HOUR);
    assert_eq!(person.outcomes(), ["shown late on phone", "completed late on phone"]);
    person.pass(4 * DAY);
    assert_eq!(kept_count(&person), 0);
    assert!(person.ledger.outcomes().after(0, 1).is_err(), "who reads on from there is told that something is gone");
}

#[test]
fn of_thousands_those_go_whose_time_is_over_and_a_snapshot_has_the_others() {
    let mut person = with_a_week();
    person.bulk(|person| {
        for number in 0..1_500 {
            person.publish(engagement(&format!("e{number}")));
            person.withdraw(&format!("e{number}"));
            person.pass(DAY / 200);
        }
    });
    let kept = kept_count(&person);
    assert!((2 * 7 * 200..2 * 7 * 205).contains(&kept), "{kept} are kept");
    let copy = restored(&bytes_of(&person.ledger)).unwrap();
    assert_eq!(copy.outcomes(), person.ledger.outcomes());
    person.pass(8 * DAY);
    assert_eq!(kept_count(&person), 0);
}

#[test]
fn the_answers_of_a_campaign_are_kept_while_it_exists() {
    let mut person = with_a_week();
    answer(&mut person, "before");
    person.pass(2 * HOUR);
    put(&mut person, nps());
    person.attach("phone");
    person.ack("phone", "nps", 3);
    person.close("phone");
    person.pass(90 * DAY);
    assert_eq!(person.outcomes(), ["shown nps on phone", "step nps on phone", "completed nps on phone"]);
    person.apply(Command::ChangeCampaign { id: id(), change: Change::TakeBack });
    person.pass(HOUR);
    assert_eq!(person.outcomes().len(), 3, "whoever has taken it back can still read them");
    let number = person.ledger.campaigns(&Which::Brief(id())).remove(0).campaign.number;
    person.apply(Command::DropCampaign { id: id(), number });
    person.pass(0);
    assert_eq!(kept_count(&person), 0);
}

#[test]
fn what_a_reader_has_not_read_is_kept_for_it() {
    let mut person = with_a_week();
    answer(&mut person, "one");
    answer(&mut person, "two");
    let name = ReaderName::parse("warehouse").unwrap();
    let read = person.ledger.outcomes().last() - 1;
    person.apply(Command::Reader { name, after: Some(read) });
    person.pass(20 * DAY);
    assert_eq!(person.outcomes(), ["completed two on phone"]);
    // It was silent for too long. The next command sees it.
    person.pass(11 * DAY);
    answer(&mut person, "three");
    person.pass(0);
    assert_eq!(person.outcomes(), ["shown three on phone", "completed three on phone"]);
}

#[test]
fn a_corrected_answer_is_told_like_the_first() {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(tour("nps", 3));
    for data in ["3", "9", "9"] {
        let answer = person.ack_of("nps", 1, Some(data));
        person.ack_with("phone", answer);
    }
    let outcomes = person.ledger.outcomes();
    let all = outcomes.after(outcomes.before_oldest(), usize::MAX).unwrap();
    let told: Vec<_> = all.iter().filter_map(|(_, outcome)| outcome.data.as_ref()).map(|data| String::from_utf8_lossy(&data.0)).collect();
    assert_eq!(told, ["3", "9"]);
}

#[test]
fn a_small_store_is_seen_to_fill_before_it_loses_a_part_of_what_it_has() {
    const BYTES_MAX: u64 = 512 * 1024;
    for data_bytes in [1_000, 4_000] {
        let mut person = Person::with(Settings { outcomes_bytes_max: BYTES_MAX, ..Settings::default() });
        person.attach("phone");
        let (mut noise, mut lost_count) = (1_u64, 0);
        person.bulk(|person| {
            for number in 0..1_000 {
                let before = person.ledger.feed_state();
                let id = format!("e{number}");
                person.publish(engagement(&id));
                // Packed, it takes as much.
                let letters = std::iter::repeat_with(|| {
                    noise = noise.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                    char::from(b'0' + (noise >> 58) as u8)
                });
                let answer = person.ack_of(&id, 0, Some(&letters.take(data_bytes).collect::<String>()));
                person.ack_with("phone", answer);
                let gone = person.ledger.outcomes().before_oldest() - before.before_oldest;
                let kept = before.last - before.before_oldest;
                assert!(gone * 4 <= kept, "{gone} of {kept} are gone at once");
                assert!(gone == 0 || before.bytes * 100 / before.bytes_max >= 90, "{gone} are gone, and {} bytes were told", before.bytes);
                lost_count += gone;
            }
        });
        let bytes = person.ledger.feed_state().bytes;
        assert!(lost_count > 0 && (BYTES_MAX / 2..=BYTES_MAX).contains(&bytes), "{lost_count} are gone, and {bytes} bytes are left");
        assert_eq!(restored(&bytes_of(&person.ledger)).unwrap().outcomes(), person.ledger.outcomes());
        kept_count(&person);
    }
}
