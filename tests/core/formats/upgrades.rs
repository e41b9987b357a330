//! Reads during and after an upgrade from rule version 1.

use engage::ledger::Command;
use engage::ledger::campaign::revisions::HistoryQuery;
use engage::ledger::model::engagement::Engagement;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::targeting::query::TargetingQuery;

use crate::formats::snapshots::{restored, snapshot_chunks};
use crate::harness::*;

fn upgrade(harness: &mut Harness, version: Version) {
    harness.apply(Command::Upgrade { settings: Settings { version, ..Settings::default() } });
}

#[test]
fn waiting_delivery_keeps_its_original_encoding_until_the_upgrade() {
    let mut harness = Harness::with_version(Version::RELEASED, Settings::default());
    let later = Engagement { not_before: Some(LedgerTime(harness.now + HOUR)), ..engagement("later") };
    harness.publish(later.clone());
    // The extended form starts with 0, which a node with rule version 1 cannot decode.
    let are_extended = |harness: &Harness| {
        let (single, _) = harness.ledger.engagement_parts(&harness.user, &later.id).unwrap();
        [single, harness.ledger.deliveries(&harness.user, 0, 10)].map(|views| postcard::to_vec(&views[0]).unwrap()[0] == 0)
    };
    assert_eq!(are_extended(&harness), [false, false]);
    upgrade(&mut harness, Version::NEWEST);
    assert_eq!(are_extended(&harness), [true, true]);
}

#[test]
fn history_of_a_user_erased_under_rule_version_1_stays_hidden() {
    let mut harness = Harness::with_version(Version::RELEASED, Settings::default());
    let history_len = |harness: &Harness| {
        let (past, outcomes) = harness.ledger.past(&harness.user);
        past.with_timeline(&outcomes, &harness.user, &engagement("offer").id).timeline.len()
    };
    harness.attach("phone");
    harness.publish(engagement("offer"));
    harness.ack("phone", "offer", 1);
    harness.apply(Command::Forget { user: harness.user.clone() });
    harness.advance(48 * HOUR);
    assert_eq!(history_len(&harness), 0);

    upgrade(&mut harness, Version::NEWEST);
    harness.ledger = restored(&snapshot_chunks(&harness.ledger)).unwrap();
    assert_eq!(history_len(&harness), 0);

    // Outcomes after the upgrade are readable, also after a later takeover.
    harness.publish(engagement("offer"));
    harness.advance(HOUR);
    harness.take_over();
    assert_eq!(history_len(&harness), 1);
}

#[test]
fn dry_run_needs_the_version_of_its_commands() {
    let dry_run = |command| TargetingQuery::History(HistoryQuery::DryRun(vec![command])).version();
    assert_eq!(dry_run(Command::Advance), Version::EIGHTH);
    assert_eq!(dry_run(Command::VisitorResponses { is_blocked: true }), Version::NINTH);
}
