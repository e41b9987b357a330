//! Reads during and after an upgrade from rule version 1.

use engage::ledger::Command;
use engage::ledger::engagement::Engagement;
use engage::ledger::limits::Settings;
use engage::ledger::time::LedgerTime;
use engage::ledger::version::Version;

use crate::person::*;
use crate::snapshots::{bytes_of, restored};

fn upgrade(person: &mut Person, version: Version) {
    person.apply(Command::Upgrade { settings: Settings { version, ..Settings::default() } });
}

#[test]
fn waiting_delivery_keeps_its_original_encoding_until_the_upgrade() {
    let mut person = Person::under(Version::RELEASED, Settings::default());
    let later = Engagement { not_before: Some(LedgerTime(person.now + HOUR)), ..engagement("later") };
    person.publish(later.clone());
    // The extended form starts with 0, which a node with rule version 1 cannot decode.
    let are_extended = |person: &Person| {
        let (single, _) = person.ledger.engagement_parts(&person.user, &later.id).unwrap();
        [single, person.ledger.deliveries(&person.user, 0, 10)].map(|views| postcard::to_allocvec(&views[0]).unwrap()[0] == 0)
    };
    assert_eq!(are_extended(&person), [false, false]);
    upgrade(&mut person, Version::NEWEST);
    assert_eq!(are_extended(&person), [true, true]);
}

#[test]
fn history_of_a_user_erased_under_rule_version_1_stays_hidden() {
    let mut person = Person::under(Version::RELEASED, Settings::default());
    let history_len = |person: &Person| {
        let (past, outcomes) = person.ledger.past(&person.user);
        past.with_timeline(&outcomes, &person.user, &engagement("offer").id).timeline.len()
    };
    person.attach("phone");
    person.publish(engagement("offer"));
    person.ack("phone", "offer", 1);
    person.apply(Command::Forget { user: person.user.clone() });
    person.pass(48 * HOUR);
    assert_eq!(history_len(&person), 0);

    upgrade(&mut person, Version::NEWEST);
    person.ledger = restored(&bytes_of(&person.ledger)).unwrap();
    assert_eq!(history_len(&person), 0);

    // Outcomes after the upgrade are readable, also after a later takeover.
    person.publish(engagement("offer"));
    person.pass(HOUR);
    person.take_over();
    assert_eq!(history_len(&person), 1);
}
