//! Ledger capacity: attributes, event counts, imports and lists cannot fill a ledger, and are freed when no longer needed.

use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::capacity::Capacity;
use engage::ledger::features::writes::Identify;
use engage::ledger::model::command::ImportChange;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AttributesReply, ImportReply, ListReply, PublishReply, TrackReply};
use engage::ledger::model::version::Version;
use engage::ledger::reads::explain::Cause;
use engage::ledger::targeting::Identity;
use engage::ledger::targeting::attributes::AttributePatch;
use engage::ledger::targeting::trigger::Track;
use engage::ledger::{Command, Reply};
use serde_json::json;

use crate::audience::targeting::{DAY, attributes, change, event, explain, patch, restart, send, triggered};
use crate::campaign::campaigns::{id, nps, put};
use crate::delivery::merges::{merge, user, visitor};
use crate::formats::snapshots::snapshot_chunks;
use crate::harness::*;

const LIMIT_BYTES: u64 = 100_000;
const ATTRIBUTES_REJECTED: Reply = Reply::Attributes(AttributesReply::Full);
const EVENT_REJECTED: Reply = Reply::Track(TrackReply::Full);
const EVENT_COUNTED: Reply = Reply::Track(TrackReply::Done);

fn small_ledger(version: Version) -> Harness {
    Harness::with_version(version, Settings { ledger_bytes_max: LIMIT_BYTES, ..Settings::default() })
}

/// Sets a `note` attribute on successive visitors until one is rejected. Returns the percentage of the limit in use.
fn fill_with_notes(harness: &mut Harness, note_bytes: usize) -> u64 {
    let is_rejected = |number: &u32| {
        harness.user = user(&format!("visitor-{number}"));
        patch(harness, &json!({"note": "x".repeat(note_bytes)})).reply == ATTRIBUTES_REJECTED
    };
    (0..1_000).find(is_rejected).expect("a note is rejected");
    harness.ledger.counts().ledger_bytes * 100 / LIMIT_BYTES
}

fn anonymous_attributes(harness: &Harness) -> Command {
    let patch = AttributePatch::from_json(json!({"source": "ad"}).as_object().unwrap()).unwrap();
    Command::Identify { user: harness.user.clone(), identify: Identify { patch, identity: Identity::Anonymous, occurred_at: None } }
}

#[test]
#[ignore = "slow"]
fn targeting_data_leaves_capacity_for_deliveries() {
    let mut harness = small_ledger(Version::NEWEST);
    put(&mut harness, triggered(9, 0));
    assert_eq!(fill_with_notes(&mut harness, 100), 75);
    assert_eq!(send(&mut harness, event(1)).reply, EVENT_REJECTED);
    assert_eq!(explain(&harness).0, Cause::Storage);
    harness.user = user("visitor-0");
    assert_eq!(send(&mut harness, event(1)).reply, EVENT_COUNTED);
    assert_eq!(explain(&harness).0, Cause::Trigger);

    assert_eq!(fill_with_notes(&mut harness, 500), 90);
    harness.user = user("visitor-0");
    assert_eq!([1, 2].map(|key| send(&mut harness, event(key)).reply), [EVENT_COUNTED, EVENT_REJECTED]);
    assert_eq!(explain(&harness).0, Cause::Storage);
    assert_ne!(patch(&mut harness, &json!({"note": "y".repeat(500)})).reply, ATTRIBUTES_REJECTED);

    harness.user = user("ann");
    harness.attach("phone");
    assert!(matches!(harness.publish(engagement("receipt")), PublishReply::Queued { .. }));
    assert_eq!(put(&mut harness, nps()), ["phone: offer nps #1 step 1/3"]);
}

#[test]
#[ignore = "slow"]
fn full_ledger_is_explained() {
    // Under rule version 7, attributes can still use the whole limit.
    let mut harness = small_ledger(Version::SEVENTH);
    harness.attach("phone");
    assert!(fill_with_notes(&mut harness, 1) >= 99);
    harness.user = user("u1");
    assert!(put(&mut harness, nps()).is_empty());
    assert_eq!((harness.ledger.capacity(), explain(&harness).0), (Capacity::Full, Cause::Storage));
}

/// Adds an event count, or an entry in the campaign's list, for each of 300 users.
fn populate(harness: &mut Harness, is_listed: bool) {
    put(harness, if is_listed { CampaignSpec { audience: Audience::Listed, ..nps() } } else { triggered(9, 0) });
    harness.bulk(|harness| {
        for number in 0..300 {
            let user = user(&format!("visitor-{number}"));
            harness.apply(if is_listed { Command::List { user, campaign: id() } } else { Command::Track { user, track: event(1) } });
        }
    });
    harness.advance(2 * DAY);
    assert_eq!(harness.ledger.counts().users, 300);
}

#[test]
#[ignore = "slow"]
fn withdrawn_campaign_frees_counts_and_lists() {
    for (is_listed, ending) in [(false, Change::TakeBack), (false, Change::End), (true, Change::TakeBack), (true, Change::End)] {
        let (mut harness, mut restarted) = (Harness::new(), Harness::new());
        for harness in [&mut harness, &mut restarted] {
            populate(harness, is_listed);
            change(harness, ending.clone());
            harness.advance(10_000);
            assert!((1..300).contains(&harness.ledger.counts().users), "the scan takes several steps");
        }
        restart(&mut restarted);
        harness.advance(HOUR);
        restarted.advance(HOUR);
        assert_eq!(harness.ledger.counts().ledger_bytes, 0, "listed: {is_listed}, {ending:?}");
        assert_eq!(snapshot_chunks(&restarted.ledger), snapshot_chunks(&harness.ledger));
    }
}

#[test]
fn upgrade_frees_the_counts_of_campaigns_deleted_earlier() {
    let mut harness = Harness::with_version(Version::SEVENTH, Settings::default());
    populate(&mut harness, false);
    change(&mut harness, Change::TakeBack);
    harness.advance(DAY);
    assert_eq!(harness.ledger.counts().users, 300);
    harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    harness.advance(HOUR);
    assert_eq!(harness.ledger.counts().users, 0);
}

#[test]
fn cleanup_keeps_the_counts_of_other_campaigns() {
    let mut harness = Harness::new();
    put(&mut harness, triggered(9, 0));
    send(&mut harness, event(1));
    change(&mut harness, Change::TakeBack);
    put(&mut harness, triggered(9, 0));
    send(&mut harness, event(2));
    harness.advance(2 * DAY);
    assert_eq!(explain(&harness).1, "the user has sent 1 of 9 matching checkout events");
}

#[test]
fn anonymous_visitor_expires_after_30_days() {
    let mut harness = visitor();
    put(&mut harness, triggered(9, 0));
    for key in 0..2 {
        harness.apply(anonymous_attributes(&harness));
        send(&mut harness, Track { is_anonymous: true, ..event(key) });
        restart(&mut harness);
        harness.advance(30 * DAY - 1);
        assert_eq!(attributes(&harness), json!({"source": "ad"}));
    }
    harness.advance(1);
    assert_eq!(harness.ledger.counts().users, 0);
}

#[test]
fn identified_visitor_keeps_attributes() {
    let identifications: [fn(&mut Harness); 3] = [
        |harness| drop((harness.attach("phone"), harness.close("phone"))),
        |harness| drop(patch(harness, &json!({"source": "ad"}))),
        |harness| {
            merge(harness);
            harness.user = user("ann");
        },
    ];
    for identify in identifications {
        let mut harness = visitor();
        harness.apply(anonymous_attributes(&harness));
        identify(&mut harness);
        harness.advance(10 * DAY);
        harness.apply(anonymous_attributes(&harness));
        harness.advance(399 * DAY);
        assert_eq!(attributes(&harness), json!({"source": "ad"}));
    }
}

const IMPORT_REJECTED: Reply = Reply::Import(ImportReply::Full);
const LISTING_REJECTED: Reply = Reply::List(ListReply::Full);

fn import(number: u32) -> Command {
    Command::Import { user: user(&format!("former-{number}")), campaign: id(), change: ImportChange::Mark(None) }
}

fn list(number: u32) -> Command {
    Command::List { user: user(&format!("former-{number}")), campaign: id() }
}

/// Applies a command to successive users until one is rejected. Returns the percentage of the limit in use.
fn fill_in_bulk(harness: &mut Harness, command: fn(u32) -> Command) -> u64 {
    let is_rejected = |number: &u32| [IMPORT_REJECTED, LISTING_REJECTED].contains(&harness.apply(command(*number)).reply);
    (0..1_000).find(is_rejected).expect("a user is rejected");
    harness.ledger.counts().ledger_bytes * 100 / LIMIT_BYTES
}

fn small_ledger_with_list(version: Version) -> Harness {
    let mut harness = small_ledger(version);
    put(&mut harness, CampaignSpec { audience: Audience::Listed, ..nps() });
    harness
}

#[test]
fn imports_and_lists_stop_creating_users_at_90_percent_from_rules_13() {
    for command in [import, list] {
        assert!(fill_in_bulk(&mut small_ledger_with_list(Version(12)), command) >= 99);

        let mut harness = small_ledger_with_list(Version::NEWEST);
        assert_eq!(fill_in_bulk(&mut harness, command), 90);
        let user_count = harness.ledger.counts().users;
        // A restart changes which users are cold, which must not affect the result.
        restart(&mut harness);
        assert_eq!(fill_in_bulk(&mut harness, command), 90);
        assert_eq!(harness.ledger.counts().users, user_count);
        harness.user = user("newcomer");
        harness.attach("phone");
        assert!(matches!(harness.publish(engagement("receipt")), PublishReply::Queued { .. }));
    }
}

#[test]
fn list_of_known_users_leaves_room_for_deliveries() {
    let mut harness = small_ledger_with_list(Version::NEWEST);
    fill_in_bulk(&mut harness, import);
    assert_eq!(fill_in_bulk(&mut harness, list), 98);
    assert_eq!(harness.apply(list(0)).reply, Reply::List(ListReply::Duplicate));
    harness.user = user("newcomer");
    assert!(matches!(harness.publish(engagement("receipt")), PublishReply::Queued { .. }));
    let undo = Command::Import { user: user("former-200"), campaign: id(), change: ImportChange::Undo };
    assert_eq!(harness.apply(undo).reply, Reply::Import(ImportReply::Changed));
}
