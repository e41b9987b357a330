//! Sign-outs and erasures stay in force (G17).

use crate::formats::snapshots::{restored, snapshot_chunks};
use crate::harness::*;
use engage::ledger::model::command::Attach;
use engage::ledger::model::ids::EventName;
use engage::ledger::model::limits::{HashKey, Settings};
use engage::ledger::model::reply::AttachReply;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::targeting::trigger::Track;
use engage::ledger::{Command, Reply};

const DAY: u64 = 24 * HOUR;

fn sign_out(harness: &mut Harness) {
    assert_eq!(harness.apply(Command::SignOut { user: harness.user.clone(), before: 500 }).reply, Reply::Done);
}

fn is_rejected(harness: &mut Harness, issued_at: u64) -> bool {
    let attach = Attach { issued_at, ..harness.hello("phone") };
    harness.attach_with(attach).0 == AttachReply::SignedOut
}

#[test]
fn sign_out_outlasts_its_user() {
    let mut harness = Harness::new();
    sign_out(&mut harness);
    harness.advance(1_000 * DAY);
    assert_eq!(harness.ledger.counts().users, 0, "only a hash remains");
    harness.ledger = restored(&snapshot_chunks(&harness.ledger)).unwrap();
    assert!(is_rejected(&mut harness, 499) && is_rejected(&mut harness, 0));
    assert!(!is_rejected(&mut harness, 500));
}

#[test]
fn hello_that_comes_before_the_timer_is_rejected() {
    let mut harness = Harness::new();
    sign_out(&mut harness);
    harness.now += 91 * DAY;
    assert!(is_rejected(&mut harness, 499));
}

#[test]
fn sign_out_outlasts_an_erasure() {
    let mut harness = Harness::new();
    sign_out(&mut harness);
    harness.apply(Command::Forget { user: harness.user.clone() });
    harness.advance(1_000 * DAY);
    assert!(is_rejected(&mut harness, 499));
}

#[test]
fn sign_out_from_before_the_upgrade_stays() {
    let mut harness = Harness::with_version(Version::OLDEST_SERVED, Settings::default());
    sign_out(&mut harness);
    harness.advance(80 * DAY);
    harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..harness.ledger.settings().clone() } });
    harness.advance(80 * DAY);
    assert!(is_rejected(&mut harness, 499));
}

#[test]
fn event_from_before_an_erasure_is_skipped_for_90_days() {
    let mut harness = Harness::new();
    let erased_at = harness.now;
    harness.apply(Command::Forget { user: harness.user.clone() });
    let is_skipped = |harness: &mut Harness, occurred_at: Option<u64>| {
        let track = Track {
            event: EventName::parse("checkout").unwrap(),
            key: 1,
            evaluations: Vec::new(),
            issued_at: 0,
            is_anonymous: false,
            occurred_at: occurred_at.map(LedgerTime),
            is_visitor: false,
        };
        harness.apply(Command::Track { user: harness.user.clone(), track }).reply == Reply::Erased
    };
    harness.advance(89 * DAY);
    assert!(is_skipped(&mut harness, Some(erased_at - 1)));
    assert!(!is_skipped(&mut harness, Some(erased_at)) && !is_skipped(&mut harness, None));
    harness.advance(2 * DAY);
    assert!(!is_skipped(&mut harness, Some(erased_at - 1)));
}

#[test]
fn repeated_erasure_raises_the_rules_of_an_older_backup() {
    let settings = Settings { hash_key: HashKey([7; 16]), ..Settings::default() };
    let mut harness = Harness::with_version(Version::OLDEST_SERVED, settings);
    harness.publish(engagement("a"));
    let mut backup = harness.ledger.clone();
    harness.ledger.apply(Command::Forget { user: harness.user.clone() }, LedgerTime(harness.now + 1));
    let revocations = harness.ledger.take_storage_effects().revocations.into_iter().collect();

    for command in backup.commands_to_repeat(&backup.missed_revocations(&revocations), std::iter::empty()) {
        backup.apply(command, backup.now());
    }
    assert_eq!((backup.counts().users, backup.settings().version), (0, Version::NEWEST));
}
