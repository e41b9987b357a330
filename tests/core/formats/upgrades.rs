//! Reads after an upgrade from rule version 1.

use engage::ledger::Command;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::version::Version;

use crate::formats::snapshots::{restored, snapshot_chunks};
use crate::harness::*;

fn upgrade(harness: &mut Harness, version: Version) {
    harness.apply(Command::Upgrade { settings: Settings { version, ..Settings::default() } });
}

#[test]
fn history_of_a_user_erased_under_rule_version_1_stays_hidden() {
    let mut harness = Harness::with_version(Version::FIRST, Settings::default());
    let history_len = |harness: &Harness| {
        let (past, outcomes) = harness.ledger.past(&harness.user);
        past.with_timeline(&outcomes, &harness.user, &engagement("offer").id).timeline.len()
    };
    harness.attach("phone");
    harness.publish(engagement("offer"));
    harness.ack("phone", "offer", 1);
    harness.apply(Command::Forget { user: harness.user.clone() });
    harness.advance(48 * HOUR);

    upgrade(&mut harness, Version::NEWEST);
    harness.ledger = restored(&snapshot_chunks(&harness.ledger)).unwrap();
    assert_eq!(history_len(&harness), 0);

    // Outcomes after the upgrade are readable, also after a later takeover.
    harness.publish(engagement("offer"));
    harness.advance(HOUR);
    harness.take_over();
    assert_eq!(history_len(&harness), 1);
}
